//! Maps a group id to its partition of `__consumer_offsets`.
//!
//! ```text
//!  as Kafka                        absolute value of the id's hash  ┐
//!  Raudal, raudal.version 1 and 2  the id's hash without its sign   ┘  modulo the number of partitions
//! ```
//!
//! The two differ for negative hashes alone, which half of all ids have. Those that one partition keeps now were all
//! kept by one other partition before, see [`GroupPartitioner::former`].

use metadata::MetadataImage;
use metadata::feature::RaudalVersion;
use types::PartitionIndex;

pub use types::OFFSETS_TOPIC;

use crate::runtime::{java_hash, kafka_partition};

/// Maps group ids to partitions by the rule that the cluster uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupPartitioner {
    /// At least 1.
    partition_count: PartitionIndex,
    rule: PartitioningRule,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PartitioningRule {
    /// By the hash without its sign, as ever below level 3 of `raudal.version`.
    WithoutSign,
    /// As Kafka, but the topic is older than level 3: groups with a negative hash have moved.
    Moved,
    /// As Kafka, since the topic was created.
    Kafka,
}

impl GroupPartitioner {
    /// The partitioner for that image, or `None` while the topic does not exist.
    #[must_use]
    pub fn of(image: &MetadataImage) -> Option<Self> {
        let topic = image.topic(OFFSETS_TOPIC)?;
        let partition_count = PartitionIndex::try_from(topic.partition_count()).ok()?;
        let rule = if RaudalVersion::at_creation_of(topic).places_groups_as_kafka() {
            PartitioningRule::Kafka
        } else if RaudalVersion::of(image).places_groups_as_kafka() {
            PartitioningRule::Moved
        } else {
            PartitioningRule::WithoutSign
        };
        (partition_count > 0).then_some(Self {
            partition_count,
            rule,
        })
    }

    /// The partition that keeps the group.
    #[must_use]
    pub fn partition_of(&self, group_id: &str) -> PartitionIndex {
        let hash = java_hash(group_id);
        match self.rule {
            PartitioningRule::WithoutSign => self.without_sign(hash),
            PartitioningRule::Moved | PartitioningRule::Kafka => self.absolute(hash),
        }
    }

    /// Whether groups moved to other partitions when the cluster reached level 3.
    #[must_use]
    pub fn have_moved(&self) -> bool {
        self.rule == PartitioningRule::Moved
    }

    /// Whether another partition kept that group before.
    #[must_use]
    pub fn has_moved(&self, group_id: &str) -> bool {
        let hash = java_hash(group_id);
        self.have_moved() && self.without_sign(hash) != self.absolute(hash)
    }

    /// The partition that kept the groups which moved to `index`: `None` if none did.
    #[must_use]
    pub fn former(&self, index: PartitionIndex) -> Option<PartitionIndex> {
        if !self.have_moved() {
            return None;
        }
        // Without its sign bit, -a is 2^31 - a.
        let former = ((1 << 31) - i64::from(index)).rem_euclid(i64::from(self.partition_count));
        let former = PartitionIndex::try_from(former).ok()?;
        (former != index).then_some(former)
    }

    fn without_sign(&self, hash: i32) -> PartitionIndex {
        (hash & i32::MAX) % self.partition_count
    }

    fn absolute(&self, hash: i32) -> PartitionIndex {
        kafka_partition(hash, self.partition_count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partitioner(partition_count: i32, rule: PartitioningRule) -> GroupPartitioner {
        GroupPartitioner {
            partition_count,
            rule,
        }
    }

    // The numbers are those of a JVM.
    #[test]
    fn texts_hash_as_in_java() {
        assert_eq!(java_hash(""), 0);
        assert_eq!(java_hash("hello"), 99_162_322);
        assert_eq!(java_hash("polygenelubricants"), i32::MIN);
        assert_eq!(java_hash("\u{1f600}"), 1_772_899);
    }

    // Read off Apache Kafka and off Raudal's first release.
    #[test]
    fn groups_are_kept_where_kafka_keeps_them() {
        let [kafka, former] = [PartitioningRule::Kafka, PartitioningRule::WithoutSign]
            .map(|rule| partitioner(50, rule));
        for (group, in_kafka, in_first_release) in [
            ("my-group", 12, 36),
            ("orders", 31, 17),
            ("group1", 40, 8),
            ("consumer-group", 38, 10),
            ("billing", 9, 39),
            ("analytics", 10, 38),
            ("test", 48, 48),
            ("payments", 13, 13),
            ("test-group", 12, 12),
            ("polygenelubricants", 0, 0),
        ] {
            assert_eq!(kafka.partition_of(group), in_kafka, "{group}");
            assert_eq!(former.partition_of(group), in_first_release, "{group}");
        }
    }

    #[test]
    fn the_groups_that_moved_to_a_partition_come_from_one_other() {
        for partition_count in 1..60 {
            let before = partitioner(partition_count, PartitioningRule::WithoutSign);
            let now = partitioner(partition_count, PartitioningRule::Moved);
            for group in (0..2_000).map(|n| format!("group-{n}")) {
                let (from, to) = (before.partition_of(&group), now.partition_of(&group));
                assert_eq!(now.has_moved(&group), from != to);
                if from != to {
                    assert_eq!(now.former(to), Some(from), "{group}");
                }
            }
            assert_eq!(before.former(0), None);
        }
    }
}
