//! The offsets of groups: read in the source, translated, and written to the target as checkpoints and as commits.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use client::admin::{CommittedOffset, GroupFilter, GroupType, ListedGroup, NewOffset};
use client::metadata::Cluster;
use client::{IsolationLevel, OffsetSpec};
use tokio::time::{Instant, sleep};
use types::{ErrorCode, OFFSETS_TOPIC, Offset, TopicPartition};

use crate::anchors::{AnchorLookup, OffsetAnchor, OffsetAnchors, OffsetRun};
use crate::flow_state::FlowState;
use crate::formats::{CopyPosition, GroupCheckpoint};
use crate::journal::{self, HistoryRetention, StateTopicWriter};
use crate::settings::NameFilter;
use crate::{AliasedCluster, ClusterPair, Error, Result, translate};

/// How often the groups are listed while coordinators move between brokers.
const LISTINGS_MAX: usize = 3;

/// A group with its committed offsets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct GroupWithOffsets {
    pub(crate) name: String,
    pub(crate) has_members: bool,
    pub(crate) offsets: BTreeMap<TopicPartition, CommittedOffset>,
}

/// The groups whose offsets could be read, and why others could not.
#[derive(Debug)]
pub(crate) struct GroupSurvey {
    /// The chosen groups that have committed offsets, by name.
    pub(crate) groups: Vec<GroupWithOffsets>,
    /// The chosen groups whose offsets could not be fetched.
    pub(crate) unreadable: BTreeMap<String, Error>,
    /// Set if groups may be missing from both lists, because their coordinator is offline.
    pub(crate) coordinator_error: Option<Error>,
}

impl GroupSurvey {
    /// The first reason why `groups` may be incomplete.
    fn error(&self) -> Option<Error> {
        let mut errors = self
            .coordinator_error
            .iter()
            .chain(self.unreadable.values());
        errors.next().cloned()
    }
}

/// The groups of all live coordinators. A live broker that does not respond is an error. The groups of a dead broker are
/// missing without an error; [`survey`] detects that.
pub(crate) async fn list(side: &AliasedCluster) -> Result<Vec<ListedGroup>> {
    let listing = side.admin.list_groups(&GroupFilter::default()).await;
    let mut listing = listing.map_err(side.blame())?;
    match listing.failed.pop() {
        Some((_broker, error)) => Err(side.blame()(error)),
        None => Ok(listing.groups),
    }
}

/// Brokers before 2.6 tell no state.
pub(crate) fn has_members(group: &ListedGroup) -> bool {
    !matches!(group.state.as_str(), "" | "Empty" | "Dead")
}

/// The chosen groups that have committed offsets, by name. Fails if one of them may be missing.
pub(crate) async fn read(
    side: &AliasedCluster,
    choice: &NameFilter,
) -> Result<Vec<GroupWithOffsets>> {
    let survey = survey(side, choice).await?;
    survey.error().map_or(Ok(survey.groups), Err)
}

/// Reads the offsets of the chosen groups. A group that fails does not affect the others.
pub(crate) async fn survey(side: &AliasedCluster, choice: &NameFilter) -> Result<GroupSurvey> {
    let (mut listed, coordinator_error) = list_checked(side).await?;
    listed.retain(|group| group.group_type != GroupType::Share && choice.has(&group.group_id));
    listed.sort_by(|a, b| a.group_id.cmp(&b.group_id));
    listed.dedup_by(|a, b| a.group_id == b.group_id);
    let names = listed.iter().map(|group| (&*group.group_id, None));
    let committed = side.admin.committed_offsets(&Vec::from_iter(names)).await;
    let mut committed = committed.map_err(side.blame())?;
    let (mut groups, mut unreadable) = (Vec::new(), BTreeMap::new());
    for group in listed {
        match committed_of(side, committed.remove(&group.group_id)) {
            Ok(offsets) if offsets.is_empty() => {}
            Ok(offsets) => groups.push(GroupWithOffsets {
                has_members: has_members(&group),
                name: group.group_id,
                offsets,
            }),
            Err(error) => drop(unreadable.insert(group.group_id, error)),
        }
    }
    Ok(GroupSurvey {
        groups,
        unreadable,
        coordinator_error,
    })
}

/// Lists the groups, and returns why the list may be incomplete. It is complete if each partition of [`OFFSETS_TOPIC`] had
/// the same leader before and after the listing.
async fn list_checked(side: &AliasedCluster) -> Result<(Vec<ListedGroup>, Option<Error>)> {
    let metadata = async || side.client().all_topics().await.map_err(side.blame());
    let leaders = |cluster: &Cluster| {
        let topic = cluster.topics.get(OFFSETS_TOPIC).into_iter();
        let partitions = topic.flat_map(|topic| &topic.partitions);
        Vec::from_iter(partitions.map(|partition| (partition.leader, partition.leader_epoch)))
    };
    let mut before = metadata().await?;
    let mut listed = Vec::new();
    for _ in 0..LISTINGS_MAX {
        listed = list(side).await?;
        let after = metadata().await?;
        if leaders(&before) == leaders(&after) {
            let problem = coordinator_problem(side, &after).await?;
            return Ok((listed, problem.map(|why| incomplete_listing(side, &why))));
        }
        before = after;
    }
    let why = format!("the leaders of {OFFSETS_TOPIC} keep changing");
    Ok((listed, Some(incomplete_listing(side, &why))))
}

/// Why a coordinator is offline, or may be.
async fn coordinator_problem(side: &AliasedCluster, cluster: &Cluster) -> Result<Option<String>> {
    if cluster.topics.contains_key(OFFSETS_TOPIC) {
        return Ok(offline_partitions(cluster, [OFFSETS_TOPIC]));
    }
    let partitions = cluster.topics.values().flat_map(|topic| &topic.partitions);
    let mut replicas = partitions.flat_map(|partition| &partition.replicas);
    let Some(dead) = replicas.find(|id| !cluster.brokers.contains_key(id)) else {
        return Ok(None);
    };
    match side.topic(OFFSETS_TOPIC).await {
        Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed) => {
            Ok(Some(format!(
                "broker {dead} is down and may be a coordinator; start it, or allow Describe on topic {OFFSETS_TOPIC}"
            )))
        }
        found => found.map(|_topic| None),
    }
}

/// A sentence about the partitions of these topics that have no leader, if there are any.
pub(crate) fn offline_partitions<'n>(
    cluster: &Cluster,
    names: impl IntoIterator<Item = &'n str>,
) -> Option<String> {
    let topics = names
        .into_iter()
        .filter_map(|name| cluster.topics.get(name));
    let mut offline = topics.flat_map(|topic| {
        let partitions = topic.partitions.iter();
        let offline = partitions.filter(|partition| !partition.has_leader());
        offline.map(move |partition| (&topic.name, partition))
    });
    let (topic, first) = offline.next()?;
    let (index, replicas) = (first.index, &first.replicas);
    Some(match offline.count() {
        0 => format!("{topic}-{index} (replicas {replicas:?}) has no leader; start its brokers"),
        more => format!(
            "{topic}-{index} (replicas {replicas:?}) and {more} more partitions have no leader; start their brokers"
        ),
    })
}

/// The error code is the one that a request for a missing group would get, so callers treat both alike.
fn incomplete_listing(side: &AliasedCluster, why: &str) -> Error {
    let code = ErrorCode::CoordinatorNotAvailable.to_wire();
    let what = "list all groups".to_owned();
    side.blame()(client::Error::refused(code, Some(why), what))
}

type Answered = client::Result<BTreeMap<TopicPartition, client::Result<CommittedOffset>>>;

fn committed_of(
    side: &AliasedCluster,
    answered: Option<Answered>,
) -> Result<BTreeMap<TopicPartition, CommittedOffset>> {
    let mut offsets = BTreeMap::new();
    let answered = match answered {
        Some(Err(error)) if error.code() == Some(ErrorCode::GroupIdNotFound) => None,
        other => other.transpose().map_err(side.blame())?,
    };
    for (partition, committed) in answered.unwrap_or_default() {
        let committed = committed.map_err(side.blame())?;
        offsets.extend((committed.offset >= 0).then_some((partition, committed)));
    }
    Ok(offsets)
}

/// The committed offsets of one group.
pub(crate) async fn committed(
    side: &AliasedCluster,
    group: &str,
) -> Result<BTreeMap<TopicPartition, CommittedOffset>> {
    let fetched = side.admin.committed_offsets(&[(group, None)]).await;
    committed_of(side, fetched.map_err(side.blame())?.remove(group))
}

/// What [`commit`] does with an offset that the group has already.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExistingOffsetPolicy {
    /// A later offset is kept if it is within the log: the group has read that far in this cluster.
    KeptIfLater,
    /// The existing offset is always replaced.
    Replaced,
}

/// Commits the checkpoints of one group without members. Returns the offset that the group has for each now.
pub(crate) async fn commit(
    side: &AliasedCluster,
    checkpoints: &[GroupCheckpoint],
    existing: ExistingOffsetPolicy,
    is_dry_run: bool,
) -> Result<Vec<Offset>> {
    let Some(group) = checkpoints.first().map(|it| it.group.as_str()) else {
        return Ok(Vec::new());
    };
    let committed = committed(side, group).await?;
    let partitions: Vec<_> = checkpoints.iter().map(|it| it.partition.clone()).collect();
    let offsets = |spec| side.offsets(&partitions, spec, IsolationLevel::ReadUncommitted);
    let (starts, ends) = (
        offsets(OffsetSpec::Earliest).await?,
        offsets(OffsetSpec::Latest).await?,
    );
    let (mut offsets, mut changes) = (Vec::new(), Vec::new());
    for checkpoint in checkpoints {
        // Before the log's start, `auto.offset.reset=latest` would skip all that is there.
        let start = starts.get(&checkpoint.partition).cloned().transpose()?;
        let wanted = checkpoint.offsets.downstream.max(start.unwrap_or(0));
        let end = ends.get(&checkpoint.partition).cloned().transpose()?;
        if end.is_some_and(|end| end < wanted) {
            return Err(Error::State(format!(
                "{}: {} ends before offset {wanted}; it was recreated, or has lost records",
                side.alias, checkpoint.partition
            )));
        }
        let had = committed.get(&checkpoint.partition).map(|it| it.offset);
        let is_kept = |had: &Offset| match existing {
            ExistingOffsetPolicy::KeptIfLater => {
                (wanted..=end.unwrap_or(Offset::MAX)).contains(had)
            }
            ExistingOffsetPolicy::Replaced => *had == wanted,
        };
        let kept = had.filter(is_kept);
        offsets.push(kept.unwrap_or(wanted));
        if kept.is_none() {
            let offset = NewOffset {
                metadata: checkpoint.metadata.clone(),
                ..NewOffset::from(wanted)
            };
            changes.push((checkpoint.partition.clone(), offset));
        }
    }
    if !is_dry_run && !changes.is_empty() {
        let altered = side.admin.alter_offsets(group, &changes).await;
        for altered in altered.map_err(side.blame())?.into_values() {
            altered.map_err(side.blame())?;
        }
    }
    Ok(offsets)
}

/// Translates the offsets of groups with what a running flow knows.
#[derive(Debug, Default)]
pub(crate) struct OffsetTranslator {
    /// The last result for each group and partition of the source that needed reading, with the ids of both topics.
    earlier: HashMap<(String, TopicPartition), (OffsetAnchor, Ids)>,
}

type Ids = (Option<String>, Option<String>);

/// What the flow state says about an offset.
enum Known {
    Downstream(Offset),
    /// The logs have to be read.
    Between(OffsetAnchors, Ids),
}

impl Known {
    fn of(upstream: Offset, position: &CopyPosition, anchors: &OffsetAnchors) -> Self {
        let end = position.anchor().unwrap_or(OffsetAnchor::ORIGIN);
        match anchors.find(upstream) {
            // A group that is ahead of the mirror goes on with the next record that is copied.
            _ if upstream >= end.upstream => Self::Downstream(end.downstream),
            AnchorLookup::Exact(downstream) if anchors.end_by(end.downstream) => {
                Self::Downstream(downstream)
            }
            AnchorLookup::After(anchor) if anchor.downstream == end.downstream => {
                Self::Downstream(end.downstream)
            }
            _ => {
                let mut anchors = anchors.clone();
                anchors.push(OffsetRun {
                    count: 0,
                    ..OffsetRun::of_record(end)
                });
                Self::Between(
                    anchors,
                    (position.source_id.clone(), position.target_id.clone()),
                )
            }
        }
    }
}

impl OffsetTranslator {
    /// The checkpoints of a group, for the partitions that are being copied.
    pub(crate) async fn checkpoints(
        &mut self,
        pair: &ClusterPair,
        flow_state: &FlowState,
        group: &GroupWithOffsets,
    ) -> Result<Vec<GroupCheckpoint>> {
        let mut checkpoints = Vec::new();
        for (partition, committed) in &group.offsets {
            let upstream = committed.offset;
            let translated = self.offset(pair, flow_state, &group.name, (partition, upstream));
            let Some(downstream) = translated.await? else {
                continue;
            };
            checkpoints.push(GroupCheckpoint {
                group: group.name.clone(),
                partition: pair.remote(partition),
                offsets: OffsetAnchor::new(upstream, downstream),
                metadata: committed.metadata.clone(),
            });
        }
        Ok(checkpoints)
    }

    /// Translates one offset of a group; `None` if the partition is not being copied.
    pub(crate) async fn offset(
        &mut self,
        pair: &ClusterPair,
        flow_state: &FlowState,
        group: &str,
        (partition, upstream): (&TopicPartition, Offset),
    ) -> Result<Option<Offset>> {
        let known = flow_state.resumed(partition, |at, anchors| Known::of(upstream, at, anchors));
        let (anchors, ids) = match known {
            None => return Ok(None),
            Some(Known::Downstream(downstream)) => return Ok(Some(downstream)),
            Some(Known::Between(anchors, ids)) => (anchors, ids),
        };
        let key = (group.to_owned(), partition.clone());
        let earlier = self.earlier.get(&key).filter(|(_, of)| *of == ids);
        let downstream = match earlier.map(|(anchor, _)| *anchor) {
            Some(same) if same.upstream == upstream => same.downstream,
            earlier => {
                let asked = (partition, upstream);
                Box::pin(translate::downstream(pair, asked, &anchors, earlier)).await?
            }
        };
        self.earlier
            .insert(key, (OffsetAnchor::new(upstream, downstream), ids));
        Ok(Some(downstream))
    }
}

/// Writes checkpoints, and commits them if the flow is to, for as long as it is polled.
pub(crate) async fn watch(pair: ClusterPair, flow_state: Arc<FlowState>, every: Duration) {
    let mut writer = Writer {
        pair,
        flow_state: Arc::clone(&flow_state),
        pen: None,
        translator: OffsetTranslator::default(),
        written: HashMap::new(),
        committed_at: Instant::now(),
    };
    loop {
        sleep(every).await;
        flow_state.on_outcome("checkpoints", Box::pin(writer.round()).await);
    }
}

struct Writer {
    pair: ClusterPair,
    flow_state: Arc<FlowState>,
    /// `None` until the topic exists.
    pen: Option<StateTopicWriter>,
    translator: OffsetTranslator,
    /// The last checkpoints of each group that were written.
    written: HashMap<String, Vec<GroupCheckpoint>>,
    committed_at: Instant,
}

impl Writer {
    /// A group that fails does not hold up the others.
    async fn round(&mut self) -> Result<()> {
        let (pair, rules) = (&self.pair, &self.pair.rules);
        let pen = match &self.pen {
            Some(pen) => pen,
            None => {
                let name = rules.naming.checkpoints(&pair.source.alias);
                journal::ensure(
                    &pair.target,
                    &name,
                    rules.own_topics.checkpoints_factor,
                    HistoryRetention::Short,
                )
                .await?;
                self.pen.insert(StateTopicWriter::new(&pair.target, &name)?)
            }
        };
        let survey = survey(&pair.source, &rules.groups).await?;
        let (mut outcome, groups) = (survey.error().map_or(Ok(()), Err), survey.groups);
        let exists = |name: &String| groups.binary_search_by(|it| it.name.cmp(name)).is_ok();
        self.translator.earlier.retain(|(name, _), _| exists(name));
        let (mut newest, mut entries) = (HashMap::new(), Vec::new());
        for group in &groups {
            match self
                .translator
                .checkpoints(pair, &self.flow_state, group)
                .await
            {
                Ok(checkpoints) => {
                    let written = self.written.get(&group.name).map_or(&[][..], Vec::as_slice);
                    let news = checkpoints
                        .iter()
                        .enumerate()
                        .filter(|(at, it)| written.get(*at) != Some(it));
                    entries.extend(news.map(|(_, it)| it.encode()));
                    newest.insert(group.name.clone(), checkpoints);
                }
                Err(error) => outcome = outcome.and(Err(error)),
            }
        }
        // Some of them may be written although that fails.
        self.written.clear();
        pen.write(entries).await?;
        self.written = newest;
        if rules
            .sync_group_offsets
            .is_some_and(|every| self.committed_at.elapsed() >= every)
        {
            self.committed_at = Instant::now();
            outcome = outcome.and(self.commit_idle().await);
        }
        outcome
    }

    /// Commits the checkpoints of the groups that have no members in the target. The target's offsets are fetched in each
    /// round, because it may lose them: they expire there, or the group is deleted.
    async fn commit_idle(&self) -> Result<()> {
        let target = &self.pair.target;
        let busy = list(target).await?.into_iter().filter(has_members);
        let busy: HashSet<String> = busy.map(|group| group.group_id).collect();
        let idle = || {
            self.written
                .iter()
                .filter(|(name, _)| !busy.contains(*name))
        };
        let names: Vec<_> = idle().map(|(name, _)| (name.as_str(), None)).collect();
        let fetched = target.admin.committed_offsets(&names).await;
        let mut fetched = fetched.map_err(target.blame())?;
        let mut outcome = Ok(());
        for (name, checkpoints) in idle() {
            let synced = async {
                let offsets = committed_of(target, fetched.remove(name))?;
                let is_reached = |checkpoint: &GroupCheckpoint| {
                    let committed = offsets.get(&checkpoint.partition);
                    committed.is_some_and(|had| had.offset >= checkpoint.offsets.downstream)
                };
                if !checkpoints.iter().all(is_reached) {
                    commit(
                        target,
                        checkpoints,
                        ExistingOffsetPolicy::KeptIfLater,
                        false,
                    )
                    .await?;
                }
                Ok(())
            };
            outcome = outcome.and(synced.await);
        }
        outcome
    }
}
