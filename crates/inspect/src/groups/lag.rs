//! The progress of a group: committed offsets, log end offsets, and the members that read each partition.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::{CommittedOffset, GroupDescription};
use client::{Admin, Error, OffsetSpec, Result};
use types::{ErrorCode, Offset, TopicPartition};

use crate::offsets::{OffsetLookupResults, known, offsets_at};

/// Offsets that groups have committed, by partition.
pub type OffsetsByPartition = BTreeMap<TopicPartition, CommittedOffset>;

/// A group and its progress.
#[derive(Debug, Clone)]
pub struct GroupLag {
    /// The group and its members.
    pub group: GroupDescription,
    /// Partitions with a committed offset and partitions assigned to a member, by topic and index.
    pub partitions: Vec<PartitionProgress>,
}

/// The progress of a group in one partition.
#[derive(Debug, Clone)]
pub struct PartitionProgress {
    /// The partition.
    pub partition: TopicPartition,
    /// The committed offset, if there is one.
    pub committed: Option<CommittedOffset>,
    /// The end offset of the log (exclusive), as a consumer sees it. `None` if the partition has no leader, or the
    /// topic is deleted.
    pub log_end: Option<Offset>,
    /// Whether the log has no records: none was ever written, or all have expired.
    is_empty: bool,
    /// Whether the partition was deleted, so that there is nothing left to read.
    pub is_gone: bool,
    /// The index of the member that reads it.
    reader: Option<usize>,
}

impl GroupLag {
    /// The member that reads a partition.
    pub fn reader(&self, progress: &PartitionProgress) -> Option<&client::admin::GroupMember> {
        self.group.members.get(progress.reader?)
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
    /// The lag. `None` if nothing is committed or the end offset is unknown.
    pub fn lag(&self) -> Option<i64> {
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
    let groups: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut described = admin.describe_groups(&groups).await?;
    let mut committed = committed(admin, &groups).await?;
    let ends = offsets_at(admin, &read(&described, &committed), OffsetSpec::Latest).await?;
    // The start offsets are requested after the end offsets, so that records which expire in between do not count as
    // unread.
    let uncommitted = uncommitted(&described, &committed);
    let starts = match uncommitted.is_empty() {
        true => OffsetLookupResults::new(),
        false => offsets_at(admin, &uncommitted, OffsetSpec::Earliest).await?,
    };
    let results = names.iter().map(|name| {
        let group = described
            .remove(name)
            .unwrap_or_else(|| Err(not_there(name)));
        let offsets = committed
            .remove(name)
            .unwrap_or_else(|| Err(not_there(name)));
        let standing = group.and_then(|group| Ok(group_lag(group, offsets?, &ends, &starts)));
        (name.clone(), standing)
    });
    Ok(results.collect())
}

fn not_there(group: &str) -> Error {
    Error::refused(
        ErrorCode::GroupIdNotFound.to_wire(),
        None,
        format!("group {group}"),
    )
}

/// Partitions with a committed offset, and partitions that are assigned to a member.
pub(super) fn read(
    described: &BTreeMap<String, Result<GroupDescription>>,
    committed: &BTreeMap<String, Result<OffsetsByPartition>>,
) -> BTreeSet<TopicPartition> {
    let members = described.values().flatten().flat_map(|it| &it.members);
    let assigned = members.flat_map(|member| &member.assignment);
    let with_offset = committed
        .values()
        .flatten()
        .flat_map(OffsetsByPartition::keys);
    with_offset.chain(assigned).cloned().collect()
}

/// Partitions that are assigned to a member, but have no committed offset.
pub(super) fn uncommitted(
    described: &BTreeMap<String, Result<GroupDescription>>,
    committed: &BTreeMap<String, Result<OffsetsByPartition>>,
) -> BTreeSet<TopicPartition> {
    let mut uncommitted = BTreeSet::new();
    for (name, group) in described {
        let (Ok(group), Some(Ok(committed))) = (group, committed.get(name)) else {
            continue;
        };
        let read = group.members.iter().flat_map(|it| &it.assignment);
        uncommitted.extend(read.filter(|it| !committed.contains_key(it)).cloned());
    }
    uncommitted
}

pub(super) fn group_lag(
    group: GroupDescription,
    mut committed: OffsetsByPartition,
    ends: &OffsetLookupResults,
    starts: &OffsetLookupResults,
) -> GroupLag {
    let mut readers = BTreeMap::new();
    for (index, member) in group.members.iter().enumerate() {
        readers.extend(
            member
                .assignment
                .iter()
                .map(|partition| (partition.clone(), index)),
        );
    }
    let all: BTreeSet<_> = committed.keys().chain(readers.keys()).cloned().collect();
    let partitions = all.into_iter().map(|partition| {
        let (start, end) = (known(starts, &partition), known(ends, &partition));
        PartitionProgress {
            committed: committed.remove(&partition),
            log_end: end,
            is_empty: start.zip(end).is_some_and(|(start, end)| start >= end),
            is_gone: !ends.contains_key(&partition),
            reader: readers.get(&partition).copied(),
            partition,
        }
    });
    GroupLag {
        partitions: partitions.collect(),
        group,
    }
}

/// The committed offsets of several groups, or the error for each. Offsets of open transactions are not included.
pub async fn committed(
    admin: &Admin,
    groups: &[&str],
) -> Result<BTreeMap<String, Result<OffsetsByPartition>>> {
    let asked: Vec<_> = groups.iter().map(|group| (*group, None)).collect();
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
            log_end,
            is_empty: false,
            is_gone: false,
            reader: None,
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
            group_type: client::admin::GroupType::Classic,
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
        let standing = group_lag(group, OffsetsByPartition::new(), &ends, &starts);
        let is_unknown: Vec<_> = standing
            .partitions
            .iter()
            .map(PartitionProgress::is_unknown)
            .collect();
        assert_eq!(is_unknown, [false, false, true]);
    }
}
