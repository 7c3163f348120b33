//! Positions in logs, and their offsets.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::FoundOffset;
use client::metadata::Cluster;
use client::{Admin, Error, IsolationLevel, OffsetSpec, Result};
use types::{ErrorCode, Offset, TimestampMs, TopicPartition};

/// Offsets by partition, or the error for it.
pub type OffsetLookupResults = BTreeMap<TopicPartition, Result<Offset>>;

/// A position in a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogPoint {
    /// The log start offset.
    Start,
    /// The log end offset when reading begins.
    End,
    /// A given offset.
    At(i64),
    /// This many records before the end.
    BeforeEnd(i64),
    /// This many records after the start.
    AfterStart(i64),
    /// The first record at or after this time.
    Time(TimestampMs),
}

impl LogPoint {
    /// The offset for a partition. `answer` is the broker's answer for a time; without a record at or after the time,
    /// it is the end of the log.
    pub fn resolve(self, answer: Option<i64>, log_start: i64, log_end: i64) -> i64 {
        let answered = answer.filter(|offset| *offset >= 0);
        let offset = match self {
            Self::Start => log_start,
            Self::End => log_end,
            Self::At(offset) => offset,
            Self::BeforeEnd(count) => log_end.saturating_sub(count),
            Self::AfterStart(count) => log_start.saturating_add(count),
            Self::Time(_) => answered.unwrap_or(log_end),
        };
        offset.clamp(log_start, log_end.max(log_start))
    }
}

/// The offset of a partition, if its leader has told it.
pub fn known(offsets: &OffsetLookupResults, partition: &TopicPartition) -> Option<Offset> {
    offsets.get(partition)?.as_ref().ok().copied()
}

/// The offsets for a position in each log, or the error for each; -1 if there is no such record. Partitions that do
/// not exist are left out.
///
/// # Errors
/// No broker sent metadata within `default.api.timeout.ms`, or a leader rejected the request as a whole.
pub async fn offsets_at(
    admin: &Admin,
    partitions: &BTreeSet<TopicPartition>,
    place: OffsetSpec,
) -> Result<OffsetLookupResults> {
    let cluster = admin.client().all_topics().await?;
    let (led, mut offsets) = by_leader(&cluster, partitions);
    let led = led.into_values().flatten();
    let asked: Vec<_> = led.map(|key| (key, place)).collect();
    let found = admin.list_offsets(&asked, IsolationLevel::ReadUncommitted);
    match found.await {
        Ok(found) => offsets.extend(only_offsets(found)),
        Err(error @ Error::TimedOut { .. }) => {
            offsets.extend(asked.into_iter().map(|(key, _)| (key, Err(error.clone()))));
        }
        Err(error) => return Err(error),
    }
    Ok(offsets)
}

/// The partitions of each leader, and an error for each partition without one.
pub(crate) fn by_leader(
    cluster: &Cluster,
    partitions: &BTreeSet<TopicPartition>,
) -> (BTreeMap<i32, Vec<TopicPartition>>, OffsetLookupResults) {
    let (mut led, mut leaderless) = (BTreeMap::<_, Vec<_>>::new(), OffsetLookupResults::new());
    for key in partitions {
        let topic = cluster.topics.get(&key.topic);
        match topic.and_then(|topic| topic.partition(key.partition)) {
            None => {}
            Some(it) if it.has_leader() => led.entry(it.leader).or_default().push(key.clone()),
            Some(_) => {
                let code = ErrorCode::LeaderNotAvailable.to_wire();
                let error = Error::refused(code, None, format!("list offsets of {key}"));
                leaderless.insert(key.clone(), Err(error));
            }
        }
    }
    (led, leaderless)
}

/// The offsets of a leader's answer.
pub(crate) fn only_offsets(
    found: BTreeMap<TopicPartition, Result<FoundOffset>>,
) -> OffsetLookupResults {
    let found = found.into_iter();
    let offsets = found.map(|(key, result)| (key, result.map(|found| found.offset)));
    offsets.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn points_stay_within_the_log() {
        assert_eq!(LogPoint::BeforeEnd(10).resolve(None, 5, 8), 5);
        assert_eq!(LogPoint::AfterStart(10).resolve(None, 5, 8), 8);
        assert_eq!(LogPoint::Time(1).resolve(Some(-1), 5, 8), 8);
        assert_eq!(LogPoint::Time(1).resolve(Some(6), 5, 8), 6);
        assert_eq!(LogPoint::At(7).resolve(None, 5, 8), 7);
        assert_eq!(LogPoint::At(100).resolve(None, 5, 8), 8);
    }
}
