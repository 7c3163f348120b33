//! How far a flow is, whether a mirror or MirrorMaker 2 runs it, and also while its source is down.

use std::collections::BTreeMap;

use client::OffsetSpec;
use types::{Offset, TimestampMs, TopicPartition};

use crate::pair::partitions_of;
use crate::settings::Flow;
use crate::{Error, Pair, Result, Side, groups, journal, topics};

/// The program that runs a flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Runner {
    /// `kcli mirror run`, or a broker.
    Raudal,
    /// MirrorMaker 2.
    MirrorMaker,
}

/// The state of a flow.
#[derive(Clone, Debug)]
pub struct Status {
    /// `None` if no process runs it.
    pub runner: Option<Runner>,
    /// Why the source could not be asked.
    pub source_error: Option<Error>,
    /// The partitions of the source, in order.
    pub partitions: Vec<PartitionStatus>,
    /// When each group got its last checkpoint.
    pub checkpoints: BTreeMap<String, TimestampMs>,
}

/// How far a partition is copied.
#[derive(Clone, Debug)]
pub struct PartitionStatus {
    /// The partition of the source.
    pub partition: TopicPartition,
    /// The name of its topic's copy.
    pub remote: String,
    /// The offset from which on it is not copied, as last written down.
    pub copied_end: Option<Offset>,
    /// Where the source ends for the flow.
    pub source_end: Option<Offset>,
    /// The offsets that are left to copy.
    pub lag: Option<i64>,
    /// Why it stands still.
    pub trouble: Option<String>,
}

/// Asks both clusters.
///
/// # Errors
/// The target cannot be asked.
pub async fn status(flow: &Flow) -> Result<Status> {
    let (alias, rules) = (&flow.source.alias, &flow.rules);
    let target = Side::connect(&flow.target).await?;
    let mut listed = groups::list(&target).await?.into_iter();
    let group = listed.find(|it| it.group_id == rules.own_topics.group && groups::has_members(it));
    let runner = group.map(|group| match group.protocol_type.as_str() {
        "connect" => Runner::MirrorMaker,
        _ => Runner::Raudal,
    });
    let mut checkpoints = BTreeMap::new();
    for (checkpoint, at_ms) in journal::checkpoints(&target, alias, rules).await? {
        let newest = checkpoints.entry(checkpoint.group).or_insert(at_ms);
        *newest = at_ms.max(*newest);
    }
    let positions = journal::positions(&target, alias, rules).await?;
    let (bounds, source_error) = match source_bounds(flow, target).await {
        Ok(bounds) => (bounds, None),
        Err(error) => (
            positions.keys().map(|it| (it.clone(), None)).collect(),
            Some(error),
        ),
    };
    let partitions = bounds.into_iter().map(|(partition, bounds)| {
        let position = positions.get(&partition);
        let copied_end = position.map(|it| it.copied_end());
        PartitionStatus {
            remote: rules.naming.remote(alias, &partition.topic),
            partition,
            copied_end,
            source_end: bounds.map(|(_, end)| end),
            lag: bounds.map(|(start, end)| (end - copied_end.unwrap_or(0).max(start)).max(0)),
            trouble: position.and_then(|it| it.trouble.clone()),
        }
    });
    Ok(Status {
        runner,
        source_error,
        partitions: partitions.collect(),
        checkpoints,
    })
}

/// The start and the end of each partition that is to be copied, if its leader tells them.
async fn source_bounds(
    flow: &Flow,
    target: Side,
) -> Result<Vec<(TopicPartition, Option<(Offset, Offset)>)>> {
    let pair = Pair::of(flow, Side::connect(&flow.source).await?, target);
    let listed = topics::list(&pair).await?;
    let partitions: Vec<_> = listed
        .iter()
        .flat_map(|it| partitions_of(&it.source))
        .collect();
    let isolation_level = flow.rules.isolation_level;
    let starts = pair
        .source
        .offsets(&partitions, OffsetSpec::Earliest, isolation_level)
        .await?;
    let ends = pair
        .source
        .offsets(&partitions, OffsetSpec::Latest, isolation_level)
        .await?;
    let with_bounds = partitions.into_iter().map(|partition| {
        let of = |all: &BTreeMap<_, Result<Offset>>| all.get(&partition)?.as_ref().ok().copied();
        let bounds = of(&starts).zip(of(&ends));
        (partition, bounds)
    });
    Ok(with_bounds.collect())
}
