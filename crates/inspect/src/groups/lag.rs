//! The progress of a group: committed offsets or start offsets, log end offsets, and the members that read each partition.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::{CommittedOffset, GroupDescription, GroupType, MemberTasks, ShareOffset};
use client::{Admin, Error, OffsetSpec, Result};
use futures_util::future::try_join;
use types::{Offset, TopicPartition};

use super::describe::{AnyGroupDescription, ByGroup, describe, take};
use super::topic::TopicScope;
use crate::offsets::{OffsetLookupResults, known, offsets_at};

/// Offsets that groups have committed, by partition.
pub type OffsetsByPartition = BTreeMap<TopicPartition, CommittedOffset>;

/// A group and its progress.
#[derive(Debug, Clone)]
pub struct GroupLag {
    /// The group and its members.
    pub group: GroupDescription,
    /// The tasks of each member of a streams group, by member ID. Empty for other groups.
    pub tasks: BTreeMap<String, MemberTasks>,
    /// Partitions with an offset and partitions assigned to a member, by topic and index.
    pub partitions: Vec<PartitionProgress>,
}

/// The progress of a group in one partition.
#[derive(Debug, Clone)]
pub struct PartitionProgress {
    /// The partition.
    pub partition: TopicPartition,
    /// The committed offset, if there is one.
    pub committed: Option<CommittedOffset>,
    /// The start offset and the lag, if the group is a share group.
    pub share: Option<ShareOffset>,
    /// The end offset of the log (exclusive), as a consumer sees it. `None` if the partition has no leader, or the
    /// topic is deleted.
    pub log_end: Option<Offset>,
    /// Why the leader has not reported the end offset.
    pub log_end_error: Option<Error>,
    /// Whether the log has no records: none was ever written, or all have expired.
    is_empty: bool,
    /// Whether the partition was deleted, so that there is nothing left to read.
    pub is_gone: bool,
    /// The indexes of the members that read it.
    readers: Vec<usize>,
}

impl GroupLag {
    /// Whether it is a share group.
    pub fn is_share(&self) -> bool {
        self.group.group_type == GroupType::Share
    }

    /// The member that reads a partition. `None` if several members of a share group do.
    pub fn reader(&self, progress: &PartitionProgress) -> Option<&client::admin::GroupMember> {
        if self.is_share() && progress.member_count() > 1 {
            return None;
        }
        self.group.members.get(*progress.readers.last()?)
    }

    /// The progress in the partitions of one topic.
    pub fn in_topic(&self, topic: &str) -> Vec<&PartitionProgress> {
        let all = self.partitions.iter();
        all.filter(|it| *it.partition.topic == *topic).collect()
    }

    /// The lag over all partitions.
    pub fn total_lag(&self) -> TotalLag {
        self.partitions.iter().collect()
    }
}

/// The lag over several partitions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TotalLag {
    /// The sum over partitions whose lag is known, so the least that the total can be. `None` if it is known of no
    /// partition.
    pub known: Option<i64>,
    /// The number of partitions whose lag is unknown.
    pub unknown_count: usize,
}

impl TotalLag {
    /// The sum of two totals.
    pub fn plus(self, other: Self) -> Self {
        let both = self.known.into_iter().chain(other.known);
        Self {
            known: both.reduce(|sum, lag| sum + lag),
            unknown_count: self.unknown_count + other.unknown_count,
        }
    }
}

impl<'a> FromIterator<&'a PartitionProgress> for TotalLag {
    fn from_iter<I: IntoIterator<Item = &'a PartitionProgress>>(all: I) -> Self {
        all.into_iter().fold(Self::default(), |total, progress| {
            total.plus(Self {
                known: progress.lag(),
                unknown_count: usize::from(progress.is_unknown()),
            })
        })
    }
}

impl PartitionProgress {
    /// The number of members to which the partition is assigned.
    pub fn member_count(&self) -> usize {
        self.readers.len()
    }

    /// The start offset, if the group is a share group that has fetched from the partition.
    pub fn start_offset(&self) -> Option<Offset> {
        self.share?.start_offset
    }

    /// The committed offset, or the start offset of a share group.
    pub fn position(&self) -> Option<Offset> {
        let committed = self.committed.as_ref().map(|committed| committed.offset);
        committed.or(self.start_offset())
    }

    /// The lag. `None` if nothing is committed or the end offset is unknown. The lag of a share group comes from the
    /// broker, which alone knows the finished records above the start offset.
    pub fn lag(&self) -> Option<i64> {
        if let Some(share) = self.share {
            return share.lag;
        }
        let committed = self.committed.as_ref()?.offset;
        Some((self.log_end? - committed).max(0))
    }

    /// Whether there may be events to read whose number is unknown: the partition has no leader, or the group has
    /// committed nothing and will start according to `auto.offset.reset`.
    fn is_unknown(&self) -> bool {
        self.lag().is_none() && !self.is_empty && !self.is_gone
    }
}

/// The progress of several groups, or the error for each.
pub async fn group_lags(
    admin: &Admin,
    names: &[String],
) -> Result<Vec<(String, Result<GroupLag>)>> {
    group_lags_in(admin, names, None).await
}

/// As [`group_lags`]. With a scope, the groups have only the partitions of that topic.
pub async fn group_lags_in(
    admin: &Admin,
    names: &[String],
    scope: Option<&TopicScope>,
) -> Result<Vec<(String, Result<GroupLag>)>> {
    let groups: Vec<&str> = names.iter().map(String::as_str).collect();
    let of_types = async {
        let described = Box::pin(describe(admin, &groups)).await?;
        let shared = Box::pin(share_offsets_of(admin, &described)).await?;
        Ok::<_, Error>((described, shared))
    };
    // At the same time, so that a coordinator that cannot answer is waited for only once.
    let requested = scope.and_then(|scope| scope.requested(groups.len()));
    let committed = Box::pin(committed_in(admin, &groups, requested));
    let ((described, shared), committed) = try_join(Box::pin(of_types), committed).await?;
    let stored = StoredProgress::of_all(described, committed, shared, scope);
    let mut lags = Box::pin(lags_of_stored(admin, stored)).await?;
    let in_order = names
        .iter()
        .map(|name| (name.clone(), take(&mut lags, name)));
    Ok(in_order.collect())
}

/// As [`group_lags_in`], for groups that have been described.
pub async fn lags_of_described(
    admin: &Admin,
    described: BTreeMap<String, Result<AnyGroupDescription>>,
    scope: Option<&TopicScope>,
) -> Result<BTreeMap<String, Result<GroupLag>>> {
    let (_, others) = share_groups_and_others(&described);
    let requested = scope.and_then(|scope| scope.requested(others.len()));
    let committed = committed_in(admin, &others, requested).await?;
    let shared = share_offsets_of(admin, &described).await?;
    let stored = StoredProgress::of_all(described, committed, shared, scope);
    lags_of_stored(admin, stored).await
}

/// The offsets of the share groups among these groups.
async fn share_offsets_of(
    admin: &Admin,
    described: &ByGroup<AnyGroupDescription>,
) -> Result<ByGroup<BTreeMap<TopicPartition, Result<ShareOffset>>>> {
    let (share_groups, _) = share_groups_and_others(described);
    if share_groups.is_empty() {
        return Ok(ByGroup::new());
    }
    admin.share_offsets(&share_groups).await
}

/// Adds the offsets of the logs to what the coordinators have reported.
async fn lags_of_stored(
    admin: &Admin,
    stored: ByGroup<StoredProgress>,
) -> Result<ByGroup<GroupLag>> {
    let (read, unpositioned) = StoredProgress::partitions_of_all(&stored);
    let ends = offsets_at(admin, &read, OffsetSpec::Latest).await?;
    // The start offsets are requested after the end offsets, so that records which expire in between do not count as
    // unread.
    let starts = match unpositioned.is_empty() {
        true => OffsetLookupResults::new(),
        false => offsets_at(admin, &unpositioned, OffsetSpec::Earliest).await?,
    };
    let results = stored
        .into_iter()
        .map(|(name, stored)| (name, stored.map(|stored| stored.into_lag(&ends, &starts))));
    Ok(results.collect())
}

/// The IDs of the share groups, and of the other groups that could be described.
pub(super) fn share_groups_and_others(
    described: &ByGroup<AnyGroupDescription>,
) -> (Vec<&str>, Vec<&str>) {
    let (mut share_groups, mut others) = (Vec::new(), Vec::new());
    for AnyGroupDescription { group, .. } in described.values().flatten() {
        match group.group_type {
            GroupType::Share => share_groups.push(group.group_id.as_str()),
            _ => others.push(group.group_id.as_str()),
        }
    }
    (share_groups, others)
}

/// What its coordinator reports of a group.
#[derive(Debug)]
pub(super) struct StoredProgress {
    description: AnyGroupDescription,
    committed: OffsetsByPartition,
    shared: BTreeMap<TopicPartition, ShareOffset>,
}

impl StoredProgress {
    /// Joins the descriptions with the offsets that belong to each type of group.
    pub(super) fn of_all(
        described: ByGroup<AnyGroupDescription>,
        mut committed: ByGroup<OffsetsByPartition>,
        mut shared: ByGroup<BTreeMap<TopicPartition, Result<ShareOffset>>>,
        scope: Option<&TopicScope>,
    ) -> ByGroup<Self> {
        let mut join = |name: &str, description: AnyGroupDescription| {
            let mut stored = Self {
                description,
                committed: OffsetsByPartition::new(),
                shared: BTreeMap::new(),
            };
            if stored.description.group.group_type == GroupType::Share {
                // A partition fails if its leader or its share coordinator is down. Its lag is unknown then.
                let found = take(&mut shared, name)?.into_iter();
                let found = found.map(|(key, offset)| (key, offset.unwrap_or_default()));
                stored.shared = found.collect();
            } else {
                stored.committed = take(&mut committed, name)?;
            }
            if let Some(scope) = scope {
                stored.retain_topic(&scope.name);
            }
            Ok(stored)
        };
        let joined = described.into_iter().map(|(name, description)| {
            let stored = description.and_then(|description| join(&name, description));
            (name, stored)
        });
        joined.collect()
    }

    fn retain_topic(&mut self, topic: &str) {
        self.committed.retain(|key, _| *key.topic == *topic);
        self.shared.retain(|key, _| *key.topic == *topic);
        for member in &mut self.description.group.members {
            member.assignment.retain(|key| *key.topic == *topic);
        }
    }

    /// The partitions that the groups have offsets or members for, and those of them in which a group has no offset.
    pub(super) fn partitions_of_all(
        all: &ByGroup<Self>,
    ) -> (BTreeSet<TopicPartition>, BTreeSet<TopicPartition>) {
        let (mut read, mut unpositioned) = (BTreeSet::new(), BTreeSet::new());
        for stored in all.values().flatten() {
            for partition in stored.partitions() {
                let start_offset = stored.shared.get(partition).and_then(|it| it.start_offset);
                if start_offset.is_none() && !stored.committed.contains_key(partition) {
                    unpositioned.insert(partition.clone());
                }
                read.insert(partition.clone());
            }
        }
        (read, unpositioned)
    }

    fn partitions(&self) -> BTreeSet<&TopicPartition> {
        let members = self.description.group.members.iter();
        let assigned = members.flat_map(|member| &member.assignment);
        let with_offset = self.committed.keys().chain(self.shared.keys());
        with_offset.chain(assigned).collect()
    }

    /// Adds the end offsets and the start offsets of the logs.
    pub(super) fn into_lag(
        mut self,
        ends: &OffsetLookupResults,
        starts: &OffsetLookupResults,
    ) -> GroupLag {
        let group = &mut self.description.group;
        let is_share = group.group_type == GroupType::Share;
        let mut readers = BTreeMap::<_, Vec<_>>::new();
        for (index, member) in group.members.iter_mut().enumerate() {
            if group.group_type == GroupType::Streams {
                // A subtopology has as many tasks as its largest topic has partitions.
                member.assignment.retain(|key| ends.contains_key(key));
            }
            for partition in &member.assignment {
                readers.entry(partition.clone()).or_default().push(index);
            }
        }
        let all: Vec<_> = self.partitions().into_iter().cloned().collect();
        let partitions = all.into_iter().map(|partition| {
            let (start, end) = (known(starts, &partition), known(ends, &partition));
            PartitionProgress {
                committed: self.committed.remove(&partition),
                share: is_share.then(|| self.shared.remove(&partition).unwrap_or_default()),
                log_end: end,
                log_end_error: ends.get(&partition).and_then(|end| end.clone().err()),
                is_empty: start.zip(end).is_some_and(|(start, end)| start >= end),
                is_gone: !ends.contains_key(&partition),
                readers: readers.remove(&partition).unwrap_or_default(),
                partition,
            }
        });
        GroupLag {
            partitions: partitions.collect(),
            group: self.description.group,
            tasks: self.description.tasks,
        }
    }
}

/// The committed offsets of several groups, or the error for each. Offsets of open transactions are not included.
pub async fn committed(
    admin: &Admin,
    groups: &[&str],
) -> Result<BTreeMap<String, Result<OffsetsByPartition>>> {
    committed_in(admin, groups, None).await
}

/// As [`committed`], for some partitions or for all.
pub(super) async fn committed_in(
    admin: &Admin,
    groups: &[&str],
    partitions: Option<&[TopicPartition]>,
) -> Result<ByGroup<OffsetsByPartition>> {
    if groups.is_empty() {
        return Ok(ByGroup::new());
    }
    let asked: Vec<_> = groups.iter().map(|group| (*group, partitions)).collect();
    let answered = admin.committed_offsets(&asked).await?;
    let groups = answered.into_iter().map(|(group, result)| {
        let offsets = result.and_then(|by_partition| {
            let each = by_partition.into_iter();
            each.map(|(partition, result)| Ok((partition, result?)))
                .collect()
        });
        (group, offsets)
    });
    Ok(groups.collect())
}

#[cfg(test)]
mod tests {
    use client::admin::GroupMember;

    use super::*;

    fn progress(committed: Option<i64>, log_end: Option<i64>) -> PartitionProgress {
        PartitionProgress {
            partition: TopicPartition::new("t", 0),
            committed: committed.map(|offset| CommittedOffset {
                offset,
                leader_epoch: -1,
                metadata: String::new(),
            }),
            share: None,
            log_end,
            log_end_error: None,
            is_empty: false,
            is_gone: false,
            readers: Vec::new(),
        }
    }

    #[test]
    fn lag_is_known_where_both_ends_are() {
        assert_eq!(progress(Some(3), Some(10)).lag(), Some(7));
        assert_eq!(progress(None, Some(10)).lag(), None);
        assert_eq!(progress(Some(3), None).lag(), None);
        // An unclean election has truncated the log below the committed offset: there is nothing to read.
        assert_eq!(progress(Some(12), Some(10)).lag(), Some(0));
    }

    #[test]
    fn the_lag_of_a_share_group_is_the_brokers() {
        let mut share = ShareOffset::default();
        share.start_offset = Some(3);
        let of = |share| PartitionProgress {
            share: Some(share),
            ..progress(None, Some(10))
        };
        assert!(of(share).is_unknown());
        share.lag = Some(2);
        assert_eq!((of(share).position(), of(share).lag()), (Some(3), Some(2)));
    }

    #[test]
    fn a_total_counts_what_is_known_and_says_how_many_partitions_are_not() {
        let total = |all: &[PartitionProgress]| all.iter().collect::<TotalLag>();
        let (behind, leaderless) = (progress(Some(3), Some(10)), progress(Some(10), None));
        let seven = TotalLag {
            known: Some(7),
            unknown_count: 0,
        };
        assert_eq!(total(&[]), TotalLag::default());
        assert_eq!(total(std::slice::from_ref(&behind)), seven);
        let partly = total(&[behind.clone(), leaderless.clone()]);
        assert_eq!((partly.known, partly.unknown_count), (Some(7), 1));
        // Without a committed offset, the group will start according to `auto.offset.reset`.
        let unread = total(&[progress(None, Some(5)), leaderless.clone()]);
        assert_eq!((unread.known, unread.unknown_count), (None, 2));
        // A deleted partition has no lag.
        let gone = PartitionProgress {
            is_gone: true,
            ..leaderless
        };
        assert_eq!(total(&[behind, gone]), seven);
    }

    #[test]
    fn a_partition_is_empty_if_its_log_ends_where_it_starts() {
        let member = GroupMember {
            member_id: "m".to_owned(),
            instance_id: None,
            rack: None,
            client_id: "c".to_owned(),
            client_host: "/127.0.0.1".to_owned(),
            epoch: None,
            topics: vec!["t".to_owned()],
            topic_regex: None,
            assignment: (0..3).map(|it| TopicPartition::new("t", it)).collect(),
            target: None,
            is_modern: None,
        };
        let group = GroupDescription {
            group_id: "g".to_owned(),
            group_type: GroupType::Classic,
            state: "Stable".to_owned(),
            protocol_type: "consumer".to_owned(),
            assignor: "range".to_owned(),
            group_epoch: None,
            assignment_epoch: None,
            coordinator: None,
            members: vec![member],
        };
        let offsets = |all: [i64; 3]| {
            let all = (0..).zip(all);
            let all = all.map(|(index, offset)| (TopicPartition::new("t", index), Ok(offset)));
            all.collect::<OffsetLookupResults>()
        };
        // One log was never written to, one has expired as a whole, and one has 10 records without a committed
        // offset.
        let (starts, ends) = (offsets([0, 500, 490]), offsets([0, 500, 500]));
        let stored = StoredProgress {
            description: group.into(),
            committed: OffsetsByPartition::new(),
            shared: BTreeMap::new(),
        };
        let standing = stored.into_lag(&ends, &starts);
        let is_unknown: Vec<_> = standing
            .partitions
            .iter()
            .map(PartitionProgress::is_unknown)
            .collect();
        assert_eq!(is_unknown, [false, false, true]);
    }
}
