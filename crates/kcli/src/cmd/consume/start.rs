//! The range of offsets to read from each partition.

use std::collections::BTreeMap;

use client::consumer::{OffsetQuery, ResolvedOffsets};
use client::{Client, IsolationLevel, OffsetSpec};
use types::{Offset, TopicPartition};

use super::args::ConsumeArgs;
use crate::failure::{CommandFailure, Result};
use crate::notation::PartitionSelector;
use crate::offset_spec::{LogPoint, OffsetRangeSpec};
use crate::topics;

/// The range to read from one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct PartitionReadRange {
    /// Where to begin reading.
    pub(super) from: Offset,
    /// The first wanted offset. Larger than `from` if that offset has not been written yet.
    pub(super) first: Offset,
    /// The end of the range (exclusive).
    pub(super) to: Option<Offset>,
    /// The log start offset.
    pub(super) log_start: Offset,
    /// The last stable offset and the high watermark, if both were looked up.
    pub(super) stable_and_end: Option<(Offset, Offset)>,
}

/// The partitions of all topics asked for.
pub(super) async fn partitions(
    consume: &ConsumeArgs,
    client: &Client,
) -> Result<Vec<TopicPartition>> {
    let mut names = consume.topics.clone();
    if let Some(regex) = &consume.regex {
        let cluster = client.all_topics().await?;
        let matching = cluster
            .topics
            .values()
            .filter(|t| !t.is_internal && regex.is_match(&t.name));
        names.extend(matching.map(|topic| topic.name.to_string()));
        names.sort();
        names.dedup();
    }
    let mut partitions = Vec::new();
    for name in &names {
        let selector = PartitionSelector::parse(name).map_err(CommandFailure::usage)?;
        let selector = selector.resolved(client).await;
        partitions.extend(topics::select(client, &selector, consume.partitions.as_deref()).await?);
    }
    if partitions.is_empty() {
        return Err(CommandFailure::failed("no topic matches"));
    }
    Ok(partitions)
}

/// The offsets that are looked up to find where reading a partition begins and ends.
#[derive(Debug)]
pub(super) struct RangeQueries {
    range: OffsetRangeSpec,
    isolation_level: IsolationLevel,
    queries: Vec<OffsetQuery>,
}

impl RangeQueries {
    /// With `checks_transactions`, the end is looked up at both isolation levels.
    pub(super) fn new(
        range: OffsetRangeSpec,
        isolation_level: IsolationLevel,
        checks_transactions: bool,
    ) -> Self {
        let mut queries = vec![(OffsetSpec::Earliest, isolation_level)];
        // In this order, so that records which arrive in between do not look held back.
        for level in [
            IsolationLevel::ReadUncommitted,
            IsolationLevel::ReadCommitted,
        ] {
            if checks_transactions || level == isolation_level {
                queries.push((OffsetSpec::Latest, level));
            }
        }
        for point in [Some(range.from), range.to] {
            if let Some(LogPoint::Time(ms)) = point {
                queries.push((OffsetSpec::Timestamp(ms), isolation_level));
            }
        }
        Self {
            range,
            isolation_level,
            queries,
        }
    }

    pub(super) fn all(&self) -> &[OffsetQuery] {
        &self.queries
    }

    /// A partition's range, from the results of all queries.
    pub(super) fn range(&self, resolved: &ResolvedOffsets) -> PartitionReadRange {
        let index = |query| self.queries.iter().position(|other| *other == query);
        let offset = |query| index(query).map(|index| resolved.offsets[index]);
        let at_time = |point| match point {
            LogPoint::Time(ms) => offset((OffsetSpec::Timestamp(ms), self.isolation_level)),
            _ => None,
        };
        let log_start = resolved.offsets[0];
        let end_index = index((OffsetSpec::Latest, self.isolation_level));
        let end_index = end_index.expect("the end is always looked up");
        let end = resolved.offsets[end_index];
        let resolve = |point: LogPoint, end| point.resolve(at_time(point), log_start, end);
        let from = match self.range.from {
            point @ (LogPoint::End | LogPoint::BeforeEnd(_)) => {
                resolve(point, resolved.start(end_index))
            }
            point => resolve(point, end),
        };
        let stable = offset((OffsetSpec::Latest, IsolationLevel::ReadCommitted));
        let high_watermark = offset((OffsetSpec::Latest, IsolationLevel::ReadUncommitted));
        PartitionReadRange {
            from,
            first: match self.range.from {
                LogPoint::At(offset) => offset.max(from),
                _ => from,
            },
            to: self.range.to.map(|to| resolve(to, end)),
            log_start,
            stable_and_end: stable.zip(high_watermark),
        }
    }
}

/// A remark for users who asked for offsets beyond the end of a log.
pub(super) fn not_written_yet(
    parts: &BTreeMap<TopicPartition, PartitionReadRange>,
) -> Option<String> {
    let mut late = parts.iter().filter(|(_, part)| part.first > part.from);
    let (partition, part) = late.next()?;
    let others = match late.count() {
        0 => String::new(),
        1 => ", and another partition ends before it".to_owned(),
        count => format!(", and {count} other partitions end before it"),
    };
    Some(format!(
        "offset {} is not written yet: {partition} ends at {}{others}",
        part.first, part.from
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_offset_behind_the_end_is_told_with_the_end() {
        let part = |from, first| PartitionReadRange {
            from,
            first,
            to: None,
            log_start: 0,
            stable_and_end: None,
        };
        let parts = |all: &[PartitionReadRange]| {
            let named = (0..).zip(all);
            let named = named.map(|(index, part)| (TopicPartition::new("t", index), *part));
            not_written_yet(&named.collect())
        };
        assert_eq!(parts(&[part(5, 5), part(0, 0)]), None);
        let one = parts(&[part(5, 5), part(7, 50)]).expect("it ends at 7");
        assert_eq!(one, "offset 50 is not written yet: t-1 ends at 7");
        let two = parts(&[part(8, 50), part(7, 50)]).expect("both end before");
        assert!(
            two.ends_with("ends at 8, and another partition ends before it"),
            "{two}"
        );
    }
}
