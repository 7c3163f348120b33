//! The task of a flow that writes the checkpoints and configs of groups, and syncs idle groups to the target.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use client::producer::Record;
use tokio::time::{Instant, sleep};

use crate::anchors::OffsetAnchor;
use crate::flow_state::FlowState;
use crate::foreign_records::{BlockingRecords, CopyProgress, ForeignRecordCheck};
use crate::formats::{self, GroupCheckpoint, GroupConfigValues, MirrorStateRecord};
use crate::group_configs::{self, ConfigsByGroup, GroupConfigWriter};
use crate::groups::{self, CheckpointsByGroup, GroupWithOffsets, NOT_STARTED};
use crate::journal::{self, HistoryRetention, StateTopicWriter};
use crate::offset_ledger::OffsetLedger;
use crate::offset_translator::OffsetTranslator;
use crate::{ClusterPair, Result};

/// How often group configs are read if topic configs are not synced. Otherwise both have the same interval.
const CONFIGS_INTERVAL: Duration = Duration::from_secs(30);

/// Writes checkpoints, and commits them if the flow is to, for as long as it is polled.
pub(super) async fn watch(pair: ClusterPair, flow_state: Arc<FlowState>, every: Duration) {
    let mut writer = CheckpointWriter {
        pair,
        flow_state: Arc::clone(&flow_state),
        topics: None,
        translator: OffsetTranslator::default(),
        written: CheckpointsByGroup::new(),
        committed_at: Instant::now(),
        configs: ConfigsByGroup::new(),
        configs_read_at: Instant::now(),
        synced_configs: HashMap::new(),
        blocking: HashMap::new(),
        ledger: None,
        consuming: HashSet::new(),
    };
    let mut rewritten_at = Instant::now();
    loop {
        sleep(every).await;
        if rewritten_at.elapsed() >= journal::REPAIR_INTERVAL {
            rewritten_at = Instant::now();
            writer.written.clear();
        }
        flow_state.on_outcome("checkpoints", Box::pin(writer.round()).await);
    }
}

struct CheckpointTopics {
    checkpoints: StateTopicWriter,
    /// Takes what MirrorMaker 2 has no format for: the checkpoints of share groups, and group configs.
    positions: StateTopicWriter,
}

struct CheckpointWriter {
    pair: ClusterPair,
    flow_state: Arc<FlowState>,
    /// `None` until the checkpoint topic exists.
    topics: Option<Arc<CheckpointTopics>>,
    translator: OffsetTranslator,
    /// The last checkpoints of each group that were written.
    written: CheckpointsByGroup,
    committed_at: Instant,
    /// The last configs of each group that were written.
    configs: ConfigsByGroup,
    configs_read_at: Instant,
    /// What this process has set in the target. It sets only changes, so that two opposite flows do not undo one.
    synced_configs: HashMap<String, SyncedGroupConfigs>,
    /// Where the last sync of each group had to stop.
    blocking: HashMap<String, BlockingRecords>,
    /// `None` until it is read. A translating flow has none.
    ledger: Option<OffsetLedger>,
    /// The groups whose own offsets in the target were reported.
    consuming: HashSet<String>,
}

#[derive(Default)]
struct SyncedGroupConfigs {
    /// During retries, also the keys that are still to be deleted.
    values: GroupConfigValues,
    /// The failures of the last attempt, if it is to be retried.
    warnings: Vec<String>,
}

impl CheckpointWriter {
    /// A group that fails does not hold up the others.
    async fn round(&mut self) -> Result<()> {
        let topics = self.open_topics().await?;
        let (sync_interval, mut outcome) = (self.pair.rules.sync_group_offsets, Ok(()));
        if self.pair.rules.preserves_offsets && sync_interval.is_some() {
            // The ledger is read before the source, so that it knows no offset that is newer than the checkpoints. It would
            // also take a checkpoint of this round for that of an older mirror.
            outcome = Box::pin(self.update_ledger()).await;
        }
        let pair = &self.pair;
        let began_at = Instant::now();
        let is_rewound = |partition| self.flow_state.is_rewound_since(partition, began_at);
        let mut survey = groups::survey(&pair.source, &pair.rules.groups).await?;
        if pair.rules.preserves_offsets {
            // A group may have read records with which the source has replaced the copied ones.
            let listed = Box::pin(crate::topics::list(pair)).await?;
            let mirrored = listed.iter().filter(|topic| topic.is_mirror_topic());
            let sources =
                HashMap::<_, _>::from_iter(mirrored.map(|it| (&it.source.name, &it.source)));
            for group in &mut survey.groups {
                group.offsets.retain(|partition, _| {
                    let topic = sources.get(&partition.topic);
                    topic.is_some_and(|topic| self.flow_state.is_fetching_from(partition, topic))
                });
            }
        }
        outcome = survey.error().map_or(outcome, Err);
        self.translator.retain(&survey.groups);
        let (mut newest, mut of_consumers, mut of_shares) =
            (CheckpointsByGroup::new(), Vec::new(), Vec::new());
        for group in &survey.groups {
            match self
                .translator
                .checkpoints(pair, &self.flow_state, group)
                .await
            {
                Ok(checkpoints)
                    if checkpoints.is_empty() || group.offsets.keys().any(is_rewound) => {}
                Ok(checkpoints) => {
                    let written = self.written.get(&group.name).map_or(&[][..], Vec::as_slice);
                    let changed = (checkpoints.iter().enumerate())
                        .filter(|(index, new)| written.get(*index) != Some(new));
                    if group.is_share {
                        of_shares.extend(
                            changed
                                .map(|(_, new)| record(new, new.encode_share(&pair.source.alias))),
                        );
                    } else {
                        of_consumers.extend(changed.map(|(_, new)| record(new, new.encode())));
                    }
                    newest.insert(group.name.clone(), checkpoints);
                }
                Err(error) => outcome = outcome.and(Err(error)),
            }
        }
        // The configs come first, so that a failover finds them with a group's first checkpoint.
        outcome = outcome.and(self.store_configs(&topics.positions, &newest).await);
        // Some of them may be written although that fails.
        self.written.clear();
        topics.checkpoints.write_records(of_consumers).await?;
        topics.positions.write_records(of_shares).await?;
        self.written = newest;
        if sync_interval.is_some_and(|every| self.committed_at.elapsed() >= every) {
            self.committed_at = Instant::now();
            outcome = outcome.and(Box::pin(self.sync_idle(&survey.groups)).await);
        }
        outcome
    }

    async fn update_ledger(&mut self) -> Result<()> {
        let pair = &self.pair;
        let ledger = match &mut self.ledger {
            Some(ledger) => ledger,
            unread => unread
                .insert(OffsetLedger::read(&pair.target, &pair.source.alias, &pair.rules).await?),
        };
        ledger.catch_up().await?;
        ledger.complete().await
    }

    async fn open_topics(&mut self) -> Result<Arc<CheckpointTopics>> {
        if let Some(topics) = &self.topics {
            return Ok(Arc::clone(topics));
        }
        let (target, rules) = (&self.pair.target, &self.pair.rules);
        let name = rules.naming.checkpoints(&self.pair.source.alias);
        let factor = rules.own_topics.checkpoints_factor;
        journal::ensure(target, &name, factor, HistoryRetention::Short).await?;
        let topics = CheckpointTopics {
            checkpoints: StateTopicWriter::new(target, &name)?,
            positions: StateTopicWriter::new(target, &rules.own_topics.positions)?,
        };
        Ok(Arc::clone(self.topics.insert(Arc::new(topics))))
    }

    /// Stores the configs of new groups, and periodically those that have changed. Unreadable configs are a warning only for
    /// a share group: other groups rarely have any, and MirrorMaker 2 needs no permission to read them.
    async fn store_configs(
        &mut self,
        topic: &StateTopicWriter,
        groups: &CheckpointsByGroup,
    ) -> Result<()> {
        let (source, rules) = (&self.pair.source, &self.pair.rules);
        self.configs.retain(|name, _| groups.contains_key(name));
        let mut names = Vec::from_iter(groups.keys().cloned());
        if self.configs_read_at.elapsed() >= rules.sync_configs.unwrap_or(CONFIGS_INTERVAL) {
            self.configs_read_at = Instant::now();
        } else {
            names.retain(|name| !self.configs.contains_key(name));
        }
        let read = group_configs::read(source, rules, &names).await;
        let mut records = Vec::new();
        for (name, values) in &read {
            let stored = self.configs.remove(name);
            if let Err(error) = values
                && stored.as_ref().is_none_or(Result::is_ok)
                && groups.get(name).is_some_and(|all| groups::are_share(all))
            {
                self.flow_state.warn(format!(
                    "the configs of share group {name} are not copied: {error}"
                ));
            }
            if let Ok(values) = values
                && stored.and_then(Result::ok).as_ref() != Some(values)
            {
                records.push(formats::group_configs_record(&source.alias, name, values));
            }
        }
        topic.write(records).await?;
        self.configs.extend(read);
        Ok(())
    }

    /// Syncs the groups that have no members in the target. The target's offsets are fetched in each round, because it may
    /// lose them: they expire there, or the group is deleted. `in_source` is sorted by name.
    async fn sync_idle(&mut self, in_source: &[GroupWithOffsets]) -> Result<()> {
        let (pair, flow_state) = (&self.pair.clone(), &*Arc::clone(&self.flow_state));
        flow_state.failover.require_none(pair).await?;
        let target = &pair.target;
        let mut check = ForeignRecordCheck {
            source_alias: &pair.source.alias,
            target,
            rules: &pair.rules,
            pair: Some(pair),
            progress: CopyProgress::Running(flow_state),
            anchors: None,
        };
        let listed = groups::list(target).await?;
        let busy = listed.into_iter().filter(groups::has_members);
        let busy: HashSet<String> = busy.map(|group| group.group_id).collect();
        let idle: Vec<_> = (self.written.iter())
            .filter(|(name, _)| !busy.contains(*name))
            .map(|(name, checkpoints)| (name.clone(), groups::are_share(checkpoints)))
            .collect();
        let mut fetched = groups::fetch_offsets(target, &idle).await?;
        let copies = target.all_topics().await?;
        self.synced_configs
            .retain(|name, _| self.written.contains_key(name));
        self.blocking
            .retain(|name, _| self.written.contains_key(name));
        self.consuming
            .retain(|name| self.written.contains_key(name));
        let mut outcome = Ok(());
        for (name, is_share) in &idle {
            self.sync_configs(name, *is_share).await;
            let mut checkpoints = self.written.get(name).cloned().unwrap_or_default();
            checkpoints.retain(|checkpoint| !checkpoint.is_outdated(&copies));
            let synced = async {
                let offsets = fetched.remove(name).transpose()?.unwrap_or_default();
                let blocking = self.blocking.entry(name.clone()).or_default();
                if !pair.rules.preserves_offsets {
                    for warning in check.limit(&mut checkpoints, &offsets, blocking).await? {
                        flow_state.warn(warning);
                    }
                }
                let is_reached = |checkpoint: &GroupCheckpoint| {
                    let committed = offsets.get(&checkpoint.partition);
                    committed.is_some_and(|had| {
                        had.offset >= checkpoint.offsets.downstream
                            && self
                                .ledger
                                .as_ref()
                                .is_none_or(|it| !it.is_reset(checkpoint, had))
                    })
                };
                if !checkpoints.iter().all(is_reached) {
                    groups::add_new_partitions(target, &mut checkpoints).await?;
                    if let Ok(index) = in_source.binary_search_by(|group| group.name.cmp(name)) {
                        keep_unstarted(pair, &in_source[index], &mut checkpoints);
                    }
                    if !pair.rules.preserves_offsets {
                        groups::advance(target, &checkpoints, false).await?;
                    } else if let Some(ledger) = &self.ledger
                        && !Box::pin(sync_copied(ledger, &checkpoints)).await?
                        && self.consuming.insert(name.clone())
                    {
                        flow_state.warn(format!(
                            "group {name} has committed offsets in {} itself, and these are not synced; delete them there \
                             to resume the sync",
                            target.alias
                        ));
                    }
                }
                Ok(())
            };
            outcome = outcome.and(synced.await);
        }
        outcome
    }

    /// A failure is one warning, and is retried for a share group.
    async fn sync_configs(&mut self, group: &str, is_share: bool) {
        let Some(Ok(values)) = self.configs.get(group) else {
            return;
        };
        let synced = self.synced_configs.entry(group.to_owned()).or_default();
        if synced.values == *values && synced.warnings.is_empty() {
            return;
        }
        let writer = GroupConfigWriter::of(&self.pair, false);
        let warnings = writer.write(group, values, &synced.values).await;
        for warning in warnings.iter().filter(|it| !synced.warnings.contains(it)) {
            self.flow_state.warn(warning.clone());
        }
        synced.warnings = if is_share { warnings } else { Vec::new() };
        if synced.warnings.is_empty() {
            synced.values.clear();
        }
        synced.values.extend(values.clone());
    }
}

/// Moves the offsets that no consumer has committed. Returns whether the group has reached all checkpoints.
async fn sync_copied(ledger: &OffsetLedger, checkpoints: &[GroupCheckpoint]) -> Result<bool> {
    let planned = groups::plan_commit(&ledger.target, checkpoints, |checkpoint, had, is_later| {
        (is_later && !ledger.is_reset(checkpoint, had)) || ledger.is_of_consumer(checkpoint, had)
    });
    let planned = planned.await?;
    let mut both = checkpoints.iter().zip(&planned.offsets);
    let is_reached = both.all(|(checkpoint, offset)| *offset >= checkpoint.offsets.downstream);
    ledger.commit(planned).await.map(|()| is_reached)
}

fn record(checkpoint: &GroupCheckpoint, (key, value): MirrorStateRecord) -> Record {
    Record {
        key: Some(key),
        value: Some(value),
        headers: checkpoint.headers(),
        ..Record::default()
    }
}

/// A partition that the flow is not copying yet has no checkpoint, and passes for a new one. If the group has not started
/// there, offset 0 would override `share.auto.offset.reset`, and no later sync would move it back.
fn keep_unstarted(
    pair: &ClusterPair,
    group: &GroupWithOffsets,
    checkpoints: &mut [GroupCheckpoint],
) {
    let unstarted: HashSet<_> = (group.offsets.iter())
        .filter(|(_, start)| start.offset == NOT_STARTED)
        .map(|(partition, _)| pair.remote(partition))
        .collect();
    for checkpoint in checkpoints {
        if unstarted.contains(&checkpoint.partition) {
            checkpoint.offsets = OffsetAnchor::new(NOT_STARTED, NOT_STARTED);
        }
    }
}
