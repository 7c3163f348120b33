//! The promotion that loses nothing: a [`HandOver`] of the copies that a running mirror fills.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use client::IsolationLevel;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use types::Offset;

use super::record::{self, PromotionRecord};
use super::{PromoteOptions, PromotionOutcome, require_preserving};
use crate::anchors::OffsetAnchor;
use crate::continuity::{self, LazyPositions, MirroredPartition};
use crate::flow_state::FlowState;
use crate::formats::GroupCheckpoint;
use crate::groups::{self, CheckpointsByGroup, GroupWithOffsets};
use crate::hand_over::moved_groups::{self, MovedGroups};
use crate::hand_over::{HandOver, PartitionEnds, SourceClosing, ends, list_named};
use crate::mirror_topic::{self, AT_ONCE, MirrorLink};
use crate::offset_ledger::OffsetLedger;
use crate::pair::{partitions_of, topic_id};
use crate::settings::FlowConfig;
use crate::topics::{self, TopicToCopy, configs, handed_over, shortened};
use crate::{
    ClusterPair, Error, FlowNotice, Result, acl_sync, hidden_resources, schema_sync,
    skipped_records,
};

/// The producers of a source that stays open count as stopped when no record has arrived for this long.
const QUIET_PERIOD: Duration = Duration::from_secs(10);

/// Closes the source's topics, waits until the mirror has copied their last records, commits the offsets of their groups, and
/// opens the copies. `listener` is told what it waits for, and gets the warnings about groups before anything is closed.
///
/// # Errors
/// A step has failed or timed out. The error says so if the source's topics may be closed.
pub async fn promote(
    flow: &FlowConfig,
    options: &PromoteOptions,
    listener: &dyn Fn(FlowNotice),
) -> Result<PromotionOutcome> {
    require_preserving(flow)?;
    let pair = &ClusterPair::connect(flow).await?;
    let mut promotion = Box::pin(select(pair, &options.topics)).await?;
    let pending = promotion
        .topics
        .iter()
        .filter(|(_, was_promoted)| !**was_promoted);
    let names = Vec::from_iter(pending.map(|(name, _)| name.clone()));
    if names.is_empty() {
        return Ok(promotion);
    }
    let warnings = Arc::new(Mutex::new(BTreeSet::new()));
    let collected = Arc::clone(&warnings);
    let flow_state = &Arc::new(FlowState::new(Arc::new(move |notice| match notice {
        // The operator needs the former size limits to abandon the promotion.
        FlowNotice::News(text) if !text.contains(configs::SIZE_LIMIT) => {}
        FlowNotice::News(text) | FlowNotice::Warning(text) => _ = collected.lock().insert(text),
    })));
    let (closing, closing_key) = if options.leaves_open {
        (SourceClosing::LeaveOpen, None)
    } else if mirror_topic::is_supported(&pair.source).await? {
        (SourceClosing::Freeze, Some(config::MIRROR_SOURCE_CONFIG))
    } else {
        (SourceClosing::SizeLimit, Some(configs::SIZE_LIMIT))
    };
    let hand_over = HandOver {
        pair,
        flow_state,
        closing,
        syncs_schemas: flow.syncs_schemas,
        timeout: options.timeout,
        progress: &|reason| listener(FlowNotice::News(reason)),
    };
    let run = PromotionRun {
        flow,
        pair,
        hand_over,
        names,
    };
    let read = async || OffsetLedger::read(&pair.target, &pair.source.alias, &pair.rules).await;
    let ledger = &mut run.hand_over.retry(read).await?;
    let mut moved = Box::pin(run.check(ledger)).await?;
    promotion
        .warnings
        .extend(hidden_resources::warnings(pair).await);
    (promotion.warnings).extend(schema_sync::warning(flow, pair).await);
    if !options.is_dry_run {
        for warning in moved.warnings {
            listener(FlowNotice::Warning(warning));
        }
        run.require_acls().await?;
        let closed_at = Instant::now();
        moved = Box::pin(run.complete(ledger)).await.map_err(|error| {
            let (source, target) = (&pair.source.alias, &pair.target.alias);
            match closing_key {
                Some(key) => Error::State(format!(
                    "{error}; the topics may be closed in {source}, so run the promotion again, or reset {key} there for those \
                     that {target} has not opened"
                )),
                None => error,
            }
        })?;
        promotion.pause = (!options.leaves_open).then(|| closed_at.elapsed());
    }
    promotion.groups = moved.names;
    promotion.warnings.extend(moved.warnings);
    promotion
        .warnings
        .extend(std::mem::take(&mut *warnings.lock()));
    Ok(promotion)
}

/// An outcome with the topics, and with a warning for each that is skipped.
async fn select(pair: &ClusterPair, names: &[String]) -> Result<PromotionOutcome> {
    let listed = list_named(pair, names).await?;
    let all = topics::source_names(&listed);
    let (closed, links) = (
        handed_over::closed_names(pair, &listed).await?,
        mirror_topic::links(&pair.target, &all).await?,
    );
    let own_links = mirror_topic::links(&pair.source, &all).await?;
    mirror_topic::require_current(&pair.target, &links).await?;
    let mut selected = PromotionOutcome::default();
    let (source, target) = (&pair.source.alias, &pair.target.alias);
    for topic in &listed {
        let (name, is_closed) = (&topic.remote, closed.contains(&topic.remote));
        if is_closed && topic.target.is_none() {
            let text = format!(
                "{name} was deleted in {target}, and is not copied again; {source} still has it, read-only unless it was left open"
            );
            if !names.is_empty() {
                return Err(Error::State(text));
            }
            selected.warnings.push(text);
            continue;
        }
        let was_promoted = is_closed && links.get(name) == Some(&None);
        if let Some(refusal) = topic.refusal.clone().filter(|_| !was_promoted) {
            // The copies of the opposite flow are among all topics.
            if names.is_empty() && is_closed {
                continue;
            }
            return Err(refusal);
        }
        if !is_closed && own_links.get(name).is_some_and(Option::is_some) {
            return Err(Error::State(format!(
                "{name} is a mirror topic in {source} too; promote it there first"
            )));
        }
        selected.topics.insert(name.clone(), was_promoted);
    }
    Ok(selected)
}

struct PromotionRun<'a> {
    flow: &'a FlowConfig,
    pair: &'a ClusterPair,
    hand_over: HandOver<'a>,
    /// The topics that are still mirror topics.
    names: Vec<String>,
}

impl PromotionRun<'_> {
    async fn list(&self) -> Result<Vec<TopicToCopy>> {
        list_named(self.pair, &self.names).await
    }

    /// Changes nothing.
    async fn check(&self, ledger: &mut OffsetLedger) -> Result<MovedGroups> {
        let (pair, hand_over) = (self.pair, &self.hand_over);
        let progress = |done, count| {
            (hand_over.progress)(format!(
                "{done} of {count} compacted partitions are compared"
            ));
        };
        let comparing = hand_over.retry(async || {
            let listed = self.list().await?;
            hand_over.require_closable(&listed).await?;
            hand_over
                .compare(&listed, |_, is_compacted| is_compacted, progress)
                .await
        });
        if let Some((_name, why)) = comparing.await?.differences.pop_first() {
            return Err(Error::Diverged(why));
        }
        let mut first_ends = None;
        let checking = hand_over.retry(async || {
            let listed = self.list().await?;
            let (groups, mut checkpoints) = Box::pin(self.read_groups(&listed)).await?;
            let all = checkpoints.values().flatten();
            let (all, positions) = (all.map(|known| (known.clone(), 0)), BTreeMap::new());
            let skipped = skipped_records::of_checkpoints(pair, &listed, &positions, all.collect());
            if let Some(sentence) = Box::pin(skipped).await?.pop() {
                return Err(Error::State(sentence));
            }
            let ends = match &first_ends {
                Some(ends) => ends,
                None => first_ends
                    .insert(ends(&pair.source, &listed, IsolationLevel::ReadUncommitted).await?),
            };
            self.require_copied(&listed, ends).await?;
            moved_groups::limit(&mut checkpoints, ends);
            hand_over
                .move_groups(ledger, &listed, (&groups, checkpoints), true)
                .await
        });
        checking.await
    }

    /// A sync of the ACLs that fails only after the source is closed would keep the producers waiting.
    async fn require_acls(&self) -> Result<()> {
        let sync = async || acl_sync::sync_once(self.pair, self.hand_over.flow_state).await;
        self.hand_over.retry(sync).await.map_err(|error| {
            Error::State(format!(
                "{error}; to promote without the ACLs, set sync.topic.acls.enabled = false"
            ))
        })
    }

    /// The source's groups with their offsets in these topics, and where they would resume there. Fails while one has members.
    async fn read_groups(
        &self,
        listed: &[TopicToCopy],
    ) -> Result<(Vec<GroupWithOffsets>, CheckpointsByGroup)> {
        let source = &self.pair.source;
        let is_moving = |partition: &_| moved_groups::find(listed, partition).is_some();
        let groups = groups::with_offsets_in(
            groups::read(source, &self.pair.rules.groups).await?,
            is_moving,
        );
        let (mut all, mut epoch_ends) = (CheckpointsByGroup::new(), HashMap::new());
        for group in &groups {
            let name = &group.name;
            if group.has_members {
                let alias = &source.alias;
                return Err(Error::State(format!(
                    "group {name} has members in {alias}; stop them"
                )));
            }
            for (partition, committed) in &group.offsets {
                let topic = moved_groups::find(listed, partition);
                let Some(leader) =
                    topic.and_then(|topic| topic.source.partition(partition.partition))
                else {
                    continue;
                };
                // An unclean election may have replaced the records before the committed offset.
                let epoch_end = match epoch_ends.entry((partition, committed.leader_epoch)) {
                    Entry::Occupied(known) => *known.get(),
                    Entry::Vacant(unknown) => *unknown.insert(
                        source
                            .epoch_end(partition, leader, committed.leader_epoch)
                            .await?,
                    ),
                };
                let offset = committed.offset.min(epoch_end.unwrap_or(Offset::MAX));
                all.entry(name.clone()).or_default().push(GroupCheckpoint {
                    group: name.clone(),
                    partition: partition.clone(),
                    offsets: OffsetAnchor::new(offset, offset),
                    metadata: committed.metadata.clone(),
                    is_share: group.is_share,
                    target_id: topic.and_then(|topic| topic_id(topic.target.as_ref()?)),
                });
            }
        }
        Ok((groups, all))
    }

    /// Shows that the mirror works, that no transaction hangs, and that the copies have kept their records.
    async fn require_copied(
        &self,
        listed: &[TopicToCopy],
        source_ends: &PartitionEnds,
    ) -> Result<()> {
        let pair = self.pair;
        let partitions = MirroredPartition::all_of(pair, listed)?;
        let copy_ends = &ends(&pair.target, listed, IsolationLevel::ReadUncommitted).await?;
        let positions = &LazyPositions::new();
        let checks = stream::iter(partitions).map(async |partition| {
            let name = partition.source.name();
            let [end, source_end] = [copy_ends, source_ends].map(|ends| ends.get(&name).copied().unwrap_or(0));
            // It fails below `min.insync.replicas`.
            let link = MirrorLink::to(&pair.source, &partition.source.topic);
            mirror_topic::log_end(&pair.target, &partition.target, &link).await?;
            continuity::check_stored(pair, &partition, end, positions).await?;
            if end < source_end {
                return Err(Error::State(format!(
                    "{name} is copied only up to offset {end} of {source_end}; see `kcli mirror status`"
                )));
            }
            Ok(())
        });
        checks.buffer_unordered(AT_ONCE).try_collect::<()>().await?;
        // A former source may have deleted more than the topic that it now copies.
        match Box::pin(shortened::find(pair, copy_ends))
            .await?
            .pop_first()
        {
            Some((partition, offset)) => Err(Error::Diverged(format!(
                "{} has deleted offset {offset} of {partition}, which {} still keeps",
                pair.target.alias, pair.source.alias
            ))),
            None => Ok(()),
        }
    }

    /// The producers have no writable topic while this runs.
    async fn complete(&self, ledger: &mut OffsetLedger) -> Result<MovedGroups> {
        let (target, hand_over) = (&self.pair.target, &self.hand_over);
        let is_left_open = hand_over.closing == SourceClosing::LeaveOpen;
        Box::pin(hand_over.close(&self.names)).await?;
        let syncing = hand_over.retry(async || {
            let listed = self.list().await?;
            let ends = hand_over.final_ends(&listed).await?;
            if is_left_open {
                (hand_over.progress)("the source must stay idle".to_owned());
                sleep(QUIET_PERIOD).await;
                self.require_idle(&listed, &ends).await?;
            }
            hand_over.sync(&listed, &ends).await?;
            let (groups, mut checkpoints) = Box::pin(self.read_groups(&listed)).await?;
            moved_groups::limit(&mut checkpoints, &ends);
            let moved = hand_over
                .move_groups(ledger, &listed, (&groups, checkpoints), false)
                .await?;
            if is_left_open {
                self.require_idle(&listed, &ends).await?;
            }
            Ok((listed, ends, moved))
        });
        let (listed, ends, moved) = syncing.await?;
        let mut records = BTreeMap::new();
        for topic in &listed {
            let ends = partitions_of(&topic.source).filter_map(|partition| ends.get(&partition));
            let record = PromotionRecord {
                source_id: topic.source.id.to_string(),
                target_id: (topic.target.as_ref())
                    .map(|copy| copy.id.to_string())
                    .unwrap_or_default(),
                gaps: ends.map(|end| *end..*end).collect(),
                is_left_open,
            };
            records.insert(topic.remote.clone(), record);
        }
        let opening = hand_over.retry(async || {
            let records = records.iter().map(|(name, record)| (name, Some(record)));
            record::write(self.flow, target, records).await?;
            hand_over.open(&listed, BTreeMap::new()).await
        });
        opening.await.map(|()| moved)
    }

    async fn require_idle(&self, listed: &[TopicToCopy], earlier: &PartitionEnds) -> Result<()> {
        let mut ends = self.hand_over.final_ends(listed).await?.into_iter();
        match ends.find(|(partition, end)| earlier.get(partition) != Some(end)) {
            Some((partition, _end)) => Err(Error::State(format!(
                "{}: {partition} has new records; stop its producers",
                self.pair.source.alias
            ))),
            None => Ok(()),
        }
    }
}
