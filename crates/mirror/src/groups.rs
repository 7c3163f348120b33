//! The offsets of groups: read in the source, and committed in the target.
//!
//! A share group's start offsets take the place of committed offsets. Clients can neither read nor write what it has
//! finished above them, so those records are delivered again.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::{CommittedOffset, GroupFilter, GroupType, ListedGroup, NewOffset, ShareOffset};
use client::metadata::Cluster;
use client::{IsolationLevel, OffsetSpec};
use types::{ErrorCode, OFFSETS_TOPIC, Offset, TopicPartition, Uuid};

use crate::anchors::OffsetAnchor;
use crate::formats::GroupCheckpoint;
use crate::pair::partitions_of;
use crate::settings::NameFilter;
use crate::{AliasedCluster, Error, Result};

/// How often the groups are listed while coordinators move between brokers.
const LISTINGS_MAX: usize = 3;
/// The start offset of a share group that has not fetched from a partition yet. It is the same in both clusters.
pub(crate) const NOT_STARTED: Offset = -1;

type ShareOffsets =
    BTreeMap<String, client::Result<BTreeMap<TopicPartition, client::Result<ShareOffset>>>>;
pub(crate) type GroupOffsets = BTreeMap<TopicPartition, CommittedOffset>;
pub(crate) type CheckpointsByGroup = BTreeMap<String, Vec<GroupCheckpoint>>;

/// A group with its committed offsets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct GroupWithOffsets {
    pub(crate) name: String,
    pub(crate) has_members: bool,
    pub(crate) is_share: bool,
    pub(crate) offsets: GroupOffsets,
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
    pub(crate) fn error(&self) -> Option<Error> {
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

/// A group whose state is unknown may have members.
pub(crate) fn has_members(group: &ListedGroup) -> bool {
    !matches!(group.state.as_str(), "Empty" | "Dead")
}

pub(crate) fn is_share(group: &ListedGroup) -> bool {
    group.group_type == GroupType::Share
}

/// Whether the checkpoints of one group are those of a share group.
pub(crate) fn are_share(checkpoints: &[GroupCheckpoint]) -> bool {
    checkpoints.first().is_some_and(|first| first.is_share)
}

/// The chosen groups that have committed offsets, by name. Fails if one of them may be missing.
pub(crate) async fn read(
    side: &AliasedCluster,
    choice: &NameFilter,
) -> Result<Vec<GroupWithOffsets>> {
    let survey = survey(side, choice).await?;
    survey.error().map_or(Ok(survey.groups), Err)
}

/// Keeps the offsets in some partitions, and the groups that have any.
pub(crate) fn with_offsets_in(
    mut groups: Vec<GroupWithOffsets>,
    is_chosen: impl Fn(&TopicPartition) -> bool,
) -> Vec<GroupWithOffsets> {
    for group in &mut groups {
        group.offsets.retain(|partition, _| is_chosen(partition));
    }
    groups.retain(|group| !group.offsets.is_empty());
    groups
}

/// Reads the offsets of the chosen groups. A group that fails does not affect the others.
pub(crate) async fn survey(side: &AliasedCluster, choice: &NameFilter) -> Result<GroupSurvey> {
    let (mut listed, coordinator_error) = list_checked(side).await?;
    listed.retain(|group| choice.has_group(&group.group_id));
    listed.sort_by(|a, b| a.group_id.cmp(&b.group_id));
    listed.dedup_by(|a, b| a.group_id == b.group_id);
    let names = Vec::from_iter(
        listed
            .iter()
            .map(|group| (group.group_id.clone(), is_share(group))),
    );
    let mut committed = fetch_offsets(side, &names).await?;
    let (mut groups, mut unreadable) = (Vec::new(), BTreeMap::new());
    for group in listed {
        match committed
            .remove(&group.group_id)
            .transpose()
            .map(Option::unwrap_or_default)
        {
            Ok(offsets) if offsets.is_empty() => {}
            Ok(offsets) => groups.push(GroupWithOffsets {
                has_members: has_members(&group),
                is_share: is_share(&group),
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
    let metadata = async || side.all_topics().await;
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

/// The offsets of groups, each of which is given with whether it is a share group.
pub(crate) async fn fetch_offsets(
    side: &AliasedCluster,
    groups: &[(String, bool)],
) -> Result<BTreeMap<String, Result<GroupOffsets>>> {
    let (mut shares, mut others, mut all) = (Vec::new(), Vec::new(), BTreeMap::new());
    for (name, is_share) in groups {
        if *is_share {
            shares.push(name.as_str());
        } else {
            others.push((name.as_str(), None));
        }
    }
    let committed = side.admin.committed_offsets(&others).await;
    for (name, fetched) in committed.map_err(side.blame())? {
        let if_committed = |found: CommittedOffset| (found.offset >= 0).then_some(found);
        all.insert(name, offsets_of(side, fetched, if_committed));
    }
    if shares.is_empty() {
        return Ok(all);
    }
    // An offline share coordinator must not hold up the other groups.
    let started = Box::pin(share_offsets(side, &shares))
        .await
        .unwrap_or_else(|error| {
            let failed = shares
                .iter()
                .map(|name| ((*name).to_owned(), Err(error.clone())));
            failed.collect()
        });
    for (name, fetched) in started {
        let as_committed = |found: ShareOffset| {
            Some(CommittedOffset {
                offset: found.start_offset.unwrap_or(NOT_STARTED),
                leader_epoch: -1,
                metadata: String::new(),
            })
        };
        all.insert(name, offsets_of(side, fetched, as_committed));
    }
    Ok(all)
}

/// Kafka's stored start offset trails the last acknowledgement. If the lag is 0, the end offset therefore replaces it. The
/// lag is read again after the end offset, so that it covers every record below that.
async fn share_offsets(side: &AliasedCluster, groups: &[&str]) -> client::Result<ShareOffsets> {
    let mut offsets = side.admin.share_offsets(groups).await?;
    let partitions: BTreeSet<_> = without_lag(&mut offsets)
        .map(|(key, _)| key.clone())
        .collect();
    if partitions.is_empty() {
        return Ok(offsets);
    }
    let asked = Vec::from_iter(partitions.into_iter().map(|key| (key, OffsetSpec::Latest)));
    let ends = side
        .admin
        .list_offsets(&asked, IsolationLevel::ReadCommitted)
        .await?;
    offsets = side.admin.share_offsets(groups).await?;
    for (partition, start_offset) in without_lag(&mut offsets) {
        if let Some(Ok(end)) = ends.get(partition) {
            *start_offset = end.offset.max(*start_offset);
        }
    }
    Ok(offsets)
}

/// The start offsets in the partitions whose records are all finished.
fn without_lag(offsets: &mut ShareOffsets) -> impl Iterator<Item = (&TopicPartition, &mut Offset)> {
    let partitions = offsets.values_mut().flatten().flatten();
    partitions.filter_map(|(partition, found)| {
        let found = found.as_mut().ok().filter(|found| found.lag == Some(0))?;
        Some((partition, found.start_offset.as_mut()?))
    })
}

fn offsets_of<T>(
    side: &AliasedCluster,
    fetched: client::Result<BTreeMap<TopicPartition, client::Result<T>>>,
    convert: impl Fn(T) -> Option<CommittedOffset>,
) -> Result<GroupOffsets> {
    let mut offsets = BTreeMap::new();
    let fetched = match fetched {
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => return Ok(offsets),
        other => other.map_err(side.blame())?,
    };
    for (partition, found) in fetched {
        offsets.extend(convert(found.map_err(side.blame())?).map(|offset| (partition, offset)));
    }
    Ok(offsets)
}

/// The committed offsets or start offsets of one group.
pub(crate) async fn committed(
    side: &AliasedCluster,
    group: &str,
    is_share: bool,
) -> Result<GroupOffsets> {
    let mut fetched = fetch_offsets(side, &[(group.to_owned(), is_share)]).await?;
    Ok(fetched.remove(group).transpose()?.unwrap_or_default())
}

/// Adds offset 0 for the partitions that a share group's topics have gained since it last had members. It would read them
/// from the beginning in its own cluster, but `share.auto.offset.reset` would apply in a cluster where the topic is new to it.
pub(crate) async fn add_new_partitions(
    side: &AliasedCluster,
    checkpoints: &mut Vec<GroupCheckpoint>,
) -> Result<()> {
    let Some(first) = checkpoints.first().filter(|first| first.is_share).cloned() else {
        return Ok(());
    };
    let known: BTreeSet<_> = checkpoints
        .iter()
        .map(|known| known.partition.clone())
        .collect();
    let names: BTreeSet<&str> = known.iter().map(|partition| &*partition.topic).collect();
    for name in names {
        let Some(topic) = side.topic(name).await? else {
            continue;
        };
        let new = partitions_of(&topic).filter(|partition| !known.contains(partition));
        checkpoints.extend(new.map(|partition| GroupCheckpoint {
            partition,
            offsets: OffsetAnchor::ORIGIN,
            target_id: None,
            ..first.clone()
        }));
    }
    Ok(())
}

/// Commits the checkpoints of one group without members, except where it has a later offset: it has read that far in this
/// cluster. Returns the offset that the group has for each now.
pub(crate) async fn advance(
    side: &AliasedCluster,
    checkpoints: &[GroupCheckpoint],
    is_dry_run: bool,
) -> Result<Vec<Offset>> {
    if checkpoints.is_empty() {
        return Ok(Vec::new());
    }
    let planned = plan_commit(side, checkpoints, |_, _, is_later| is_later).await?;
    let offsets = planned.offsets.clone();
    if !is_dry_run {
        planned.apply(side).await?;
    }
    Ok(offsets)
}

/// What committing the checkpoints of one group would do.
pub(crate) struct PlannedCommit<'c> {
    pub(crate) group: &'c str,
    pub(crate) is_share: bool,
    checkpoints: &'c [GroupCheckpoint],
    pub(crate) existing: GroupOffsets,
    /// The offset that the group has for each checkpoint afterwards.
    pub(crate) offsets: Vec<Offset>,
    pub(crate) changes: Vec<(TopicPartition, NewOffset)>,
}

/// `checkpoints` must not be empty. `is_kept` decides about an existing offset up to the end of the log, and is told whether
/// that is the later one.
pub(crate) async fn plan_commit<'c>(
    side: &AliasedCluster,
    checkpoints: &'c [GroupCheckpoint],
    is_kept: impl Fn(&GroupCheckpoint, &CommittedOffset, bool) -> bool,
) -> Result<PlannedCommit<'c>> {
    let group = checkpoints.first().map_or("", |first| first.group.as_str());
    let is_share = are_share(checkpoints);
    let committed = committed(side, group, is_share).await?;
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
        let wanted = match checkpoint.offsets.downstream {
            NOT_STARTED => NOT_STARTED,
            offset => offset.max(start.unwrap_or(0)),
        };
        let end = ends.get(&checkpoint.partition).cloned().transpose()?;
        if end.is_some_and(|end| end < wanted) {
            return Err(Error::State(format!(
                "{}: {} ends before offset {wanted}; it was recreated, or has lost records",
                side.alias, checkpoint.partition
            )));
        }
        let is_kept = |had: &&CommittedOffset| {
            had.offset == wanted
                || (had.offset <= end.unwrap_or(Offset::MAX)
                    && is_kept(checkpoint, had, had.offset > wanted))
        };
        let had = committed.get(&checkpoint.partition);
        let kept = had.filter(is_kept).map(|had| had.offset);
        offsets.push(kept.unwrap_or(wanted));
        if kept.is_none() {
            let offset = NewOffset {
                metadata: checkpoint.metadata.clone(),
                ..NewOffset::from(wanted)
            };
            changes.push((checkpoint.partition.clone(), offset));
        }
    }
    Ok(PlannedCommit {
        group,
        is_share,
        checkpoints,
        existing: committed,
        offsets,
        changes,
    })
}

impl PlannedCommit<'_> {
    /// The group must have no members.
    pub(crate) async fn apply(self, side: &AliasedCluster) -> Result<()> {
        let mut changes = self.changes;
        if changes.is_empty() {
            return Ok(());
        }
        let ids = self.checkpoints.iter().filter_map(|checkpoint| {
            let id = checkpoint.target_id.as_ref()?.parse().ok()?;
            Some((&*checkpoint.partition.topic, id))
        });
        let (ids, target) = (ids.collect(), (side, self.group, self.is_share));
        let altered = Box::pin(alter(target, &changes, &ids)).await;
        // A request that has failed as a whole may still have been applied.
        changes.retain(|(partition, _)| {
            !matches!(&altered, Ok(results) if results.get(partition).is_some_and(Result::is_err))
        });
        Box::pin(revert_if_recreated(target, changes, &ids)).await?;
        altered?
            .into_values()
            .collect::<client::Result<()>>()
            .map_err(side.blame())
    }
}

/// A cluster, the name of a group there, and whether that is a share group.
type TargetGroup<'a> = (&'a AliasedCluster, &'a str, bool);

async fn alter(
    (side, group, is_share): TargetGroup<'_>,
    changes: &[(TopicPartition, NewOffset)],
    topic_ids: &BTreeMap<&str, Uuid>,
) -> Result<BTreeMap<TopicPartition, client::Result<()>>> {
    let altered = if is_share {
        let starts = Vec::from_iter(changes.iter().map(|(key, new)| (key.clone(), new.offset)));
        Box::pin(side.admin.alter_share_offsets(group, &starts)).await
    } else {
        Box::pin(side.admin.alter_offsets_by_id(group, changes, topic_ids)).await
    };
    altered.map_err(side.blame())
}

/// Share groups and older brokers take offsets by the topic's name. If the topic was recreated just before, the group would
/// skip the first records of the new one, so its offsets there are set to 0, and the commit fails.
async fn revert_if_recreated(
    target: TargetGroup<'_>,
    mut changes: Vec<(TopicPartition, NewOffset)>,
    topic_ids: &BTreeMap<&str, Uuid>,
) -> Result<()> {
    let (side, group, _is_share) = target;
    changes.retain(|(_, new)| new.offset > 0);
    let mut recreated = Vec::new();
    for (name, id) in topic_ids {
        if changes.iter().any(|(key, _)| *key.topic == **name)
            && side.topic(name).await?.is_some_and(|topic| topic.id != *id)
        {
            recreated.push(*name);
        }
    }
    if recreated.is_empty() {
        return Ok(());
    }
    changes.retain(|(key, _)| recreated.contains(&&*key.topic));
    for (_, new) in &mut changes {
        *new = NewOffset::from(0);
    }
    let reverted = alter(target, &changes, &BTreeMap::new()).await;
    let outcome = if reverted.is_ok_and(|results| results.values().all(Result::is_ok)) {
        "the group now reads it from its start"
    } else {
        "reset the group there with `kcli group reset`, or it skips records"
    };
    Err(Error::State(format!(
        "{}: {} was recreated while the offsets of group {group} were committed; {outcome}",
        side.alias,
        recreated.join(", ")
    )))
}
