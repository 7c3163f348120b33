//! The sizes of topics and their growth, from offsets and log directories, which Apache Kafka reports too.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use client::admin::TieredOffsetSpec;
use client::metadata::Topic;
use client::{IsolationLevel, OffsetSpec};
use futures_util::future::{join, join3};
use tokio::time::{Instant, sleep, timeout};
use types::TopicPartition;

use crate::offsets::{OffsetLookupResults, known};
use crate::survey::{ANSWER_WITHIN, ClusterSurvey};

/// The start offsets, end offsets and sizes that brokers reported for the logs of some topics.
#[derive(Debug)]
pub struct TopicLogReports {
    /// The log start offsets.
    pub starts: OffsetLookupResults,
    /// The high watermarks.
    pub ends: OffsetLookupResults,
    sizes: Option<HashMap<TopicPartition, i64>>,
}

/// An amount of data in a topic, without replication. A field is `None` if it is unknown for any partition.
///
/// Volumes are ordered by bytes and then by records, and an unknown amount is the smallest.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct TopicVolume {
    /// Bytes as stored, after compression.
    pub bytes: Option<i64>,
    /// The number of offsets. Compaction and transaction markers make it larger than the number of records.
    pub records: Option<i64>,
}

/// Two reports on the same topics, and the time between them.
#[derive(Debug)]
pub struct TopicGrowth {
    first: TopicLogReports,
    second: TopicLogReports,
    /// The time in which the topics grew. It exceeds the requested interval by the duration of the first report.
    pub elapsed: Duration,
}

impl TopicGrowth {
    /// Takes two reports, with a pause of `interval` between them.
    pub async fn measure(survey: &ClusterSurvey, topics: &[&Topic], interval: Duration) -> Self {
        // Healthy brokers respond at the start of a report, however long it then waits for one that hangs.
        let started = Instant::now();
        let first = Box::pin(TopicLogReports::of_disks(survey, topics)).await;
        sleep(interval).await;
        let elapsed = started.elapsed();
        let second = Box::pin(TopicLogReports::of_disks(survey, topics)).await;
        Self {
            first,
            second,
            elapsed,
        }
    }

    /// Whether any broker reported sizes.
    pub fn has_sizes(&self) -> bool {
        self.first.has_sizes()
    }

    /// What was appended to a topic between the two reports.
    pub fn appended(&self, topic: &Topic) -> TopicVolume {
        let (first, second, keys) = (&self.first, &self.second, || all_keys(topic));
        TopicVolume {
            bytes: keys().map(|key| second.new_bytes(first, &key)).sum(),
            records: keys().map(|key| second.new_records(first, &key)).sum(),
        }
    }
}

impl TopicLogReports {
    /// Requests the offsets from the leaders, and the sizes from all brokers.
    pub async fn of(survey: &ClusterSurvey, topics: &[&Topic]) -> Self {
        let keys: BTreeSet<_> = topics.iter().copied().flat_map(all_keys).collect();
        // All requests are sent at once, so that offsets and sizes are of the same moment even if a broker hangs.
        let offsets = |spec| survey.offsets(&keys, spec, IsolationLevel::ReadUncommitted);
        let (starts, ends) = (offsets(OffsetSpec::Earliest), offsets(OffsetSpec::Latest));
        let (starts, ends, sizes) = join3(starts, ends, survey.sizes()).await;
        Self {
            starts,
            ends,
            sizes,
        }
    }

    /// The same with the local start offsets, if they are known in time. Sizes do not include tiered storage, so only these
    /// offsets give the average record size.
    async fn of_disks(survey: &ClusterSurvey, topics: &[&Topic]) -> Self {
        let keys: Vec<_> = topics.iter().copied().flat_map(all_keys).collect();
        let starts = survey
            .admin()
            .list_tiered_offsets(&keys, TieredOffsetSpec::EarliestLocal);
        let (mut reports, starts) =
            join(Self::of(survey, topics), timeout(ANSWER_WITHIN, starts)).await;
        if let Ok(Ok(Some(starts))) = starts {
            let found = starts
                .into_iter()
                .filter_map(|(key, found)| Some((key, Ok(found.ok()?.offset))));
            reports.starts.extend(found);
        }
        reports
    }

    /// Whether any broker reported sizes, which requires the Describe permission on the cluster.
    pub fn has_sizes(&self) -> bool {
        self.sizes.is_some()
    }

    /// The size of a partition's largest replica. A log that was never written to has no directory.
    pub fn size_bytes(&self, key: &TopicPartition) -> Option<i64> {
        let size = self.sizes.as_ref()?.get(key).copied();
        size.or_else(|| self.records(key).filter(|count| *count == 0))
    }

    /// What a topic holds.
    pub fn stored(&self, topic: &Topic) -> TopicVolume {
        TopicVolume {
            bytes: all_keys(topic).map(|key| self.size_bytes(&key)).sum(),
            records: all_keys(topic).map(|key| self.records(&key)).sum(),
        }
    }

    fn records(&self, key: &TopicPartition) -> Option<i64> {
        Some((known(&self.ends, key)? - known(&self.starts, key)?).max(0))
    }

    fn new_records(&self, earlier: &Self, key: &TopicPartition) -> Option<i64> {
        Some((known(&self.ends, key)? - known(&earlier.ends, key)?).max(0))
    }

    /// The growth of a log. If retention or compaction removed data meanwhile, the growth does not show what was
    /// appended, which is then estimated from the log's average record size.
    fn new_bytes(&self, earlier: &Self, key: &TopicPartition) -> Option<i64> {
        let (size, new_records) = (self.size_bytes(key)?, self.new_records(earlier, key)?);
        let growth = size - earlier.size_bytes(key)?;
        if growth >= 0 && known(&self.starts, key) == known(&earlier.starts, key) {
            return Some(growth);
        }
        let average = size / self.records(key)?.max(1);
        Some(average.saturating_mul(new_records))
    }
}

fn all_keys(topic: &Topic) -> impl Iterator<Item = TopicPartition> {
    let partitions = topic.partitions.iter();
    partitions.map(|partition| TopicPartition::new(topic.name.clone(), partition.index))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removed_data_does_not_hide_the_bytes_that_were_appended() {
        let key = TopicPartition::new("t", 0);
        let report = |start: i64, end: i64, size: Option<i64>| TopicLogReports {
            starts: [(key.clone(), Ok(start))].into(),
            ends: [(key.clone(), Ok(end))].into(),
            sizes: size.map(|size| [(key.clone(), size)].into()),
        };
        let earlier = report(0, 100, Some(1000));
        for (later, expected) in [
            (report(0, 110, Some(1500)), Some(500)),
            // Retention deleted 50 records, and 60 were appended.
            (report(50, 160, Some(1100)), Some(600)),
            // Compaction shrank an idle log.
            (report(0, 100, Some(400)), Some(0)),
            (report(0, 110, None), None),
        ] {
            assert_eq!(later.new_bytes(&earlier, &key), expected, "{later:?}");
        }
    }
}
