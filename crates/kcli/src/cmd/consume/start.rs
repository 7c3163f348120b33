//! The range of offsets to read from each partition.

use std::collections::BTreeMap;

use client::{Admin, IsolationLevel, OffsetSpec};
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
}

/// The partitions of all topics asked for.
pub(super) async fn partitions(
    consume: &ConsumeArgs,
    admin: &Admin,
) -> Result<Vec<TopicPartition>> {
    let mut names = consume.topics.clone();
    if let Some(regex) = &consume.regex {
        let cluster = admin.client().all_topics().await?;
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
        let selector = selector.resolved(admin.client()).await;
        partitions.extend(
            topics::select(admin.client(), &selector, consume.partitions.as_deref()).await?,
        );
    }
    if partitions.is_empty() {
        return Err(CommandFailure::failed("no topic matches"));
    }
    Ok(partitions)
}

/// Where each partition's reading begins and ends.
pub(super) async fn parts(
    admin: &Admin,
    partitions: &[TopicPartition],
    range: OffsetRangeSpec,
    isolation_level: IsolationLevel,
) -> Result<BTreeMap<TopicPartition, PartitionReadRange>> {
    let look_up = async |spec| offsets(admin, partitions, spec, isolation_level).await;
    let starts = look_up(OffsetSpec::Earliest).await?;
    let ends = look_up(OffsetSpec::Latest).await?;
    let time_of = |point: Option<LogPoint>| match point {
        Some(LogPoint::Time(ms)) => Some(OffsetSpec::Timestamp(ms)),
        _ => None,
    };
    let from_times = match time_of(Some(range.from)) {
        Some(spec) => look_up(spec).await?,
        None => BTreeMap::new(),
    };
    let to_times = match time_of(range.to) {
        Some(spec) => look_up(spec).await?,
        None => BTreeMap::new(),
    };
    let part = |partition: &TopicPartition| {
        let (start, end) = (starts[partition], ends[partition]);
        let from = range
            .from
            .resolve(from_times.get(partition).copied(), start, end);
        let to = range
            .to
            .map(|to| to.resolve(to_times.get(partition).copied(), start, end));
        let first = match range.from {
            LogPoint::At(offset) => offset.max(from),
            _ => from,
        };
        PartitionReadRange {
            from,
            first,
            to,
            log_start: start,
        }
    };
    Ok(partitions
        .iter()
        .map(|partition| (partition.clone(), part(partition)))
        .collect())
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

pub(super) async fn offsets(
    admin: &Admin,
    partitions: &[TopicPartition],
    spec: OffsetSpec,
    isolation_level: IsolationLevel,
) -> Result<BTreeMap<TopicPartition, Offset>> {
    let asked: Vec<_> = partitions.iter().map(|p| (p.clone(), spec)).collect();
    let mut found = admin.list_offsets(&asked, isolation_level).await?;
    let mut offsets = BTreeMap::new();
    for partition in partitions {
        let result = found.remove(partition);
        let result =
            result.ok_or_else(|| CommandFailure::failed(format!("no offsets of {partition}")))?;
        offsets.insert(partition.clone(), result?.offset);
    }
    Ok(offsets)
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
