//! What a forced promotion gives up, as far as the target has stored it or the source still tells.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;
use types::TopicPartition;

use super::{PromoteOptions, forced, record, require_preserving};
use crate::settings::FlowConfig;
use crate::topics::{self, retention};
use crate::{AliasedCluster, ClusterPair, Result, journal, mirror_topic, schema_sync, status};

/// The source is probably down, and must not delay the failover.
const SOURCE_TIMEOUT: Duration = Duration::from_secs(2);
const STATUS_TIMEOUT: Duration = Duration::from_secs(15);

/// A partition's uncopied offsets, and why it is not being copied.
type PartitionLoss = (Option<i64>, Option<String>);

/// Describes the uncopied records and the problems that [`promote_by_force`](super::promote_by_force) would accept. It
/// changes nothing.
///
/// # Errors
/// The target cannot be read, or lacks a named topic.
pub async fn forced_losses(flow: &FlowConfig, options: &PromoteOptions) -> Result<Vec<String>> {
    require_preserving(flow)?;
    let (source, target) = (
        &flow.source.alias,
        &AliasedCluster::connect(&flow.target).await?,
    );
    let records = record::read(flow, target).await?;
    let selected = Box::pin(forced::select(flow, target, &options.topics, &records)).await?;
    if selected.values().all(Option::is_none) {
        return Ok(Vec::new());
    }
    let is_pending = |topic: &str| selected.get(topic).is_some_and(Option::is_some);
    let positions = journal::positions(target, source, &flow.rules).await?;
    let stored = positions.into_iter().map(|(partition, position)| {
        let lag = (position.source_end).map(|end| end.saturating_sub(position.copied_end()).max(0));
        (partition, (lag, position.trouble))
    });
    let stored = stored.filter(|(partition, _)| is_pending(&partition.topic));
    let mut partitions = BTreeMap::from_iter(stored);
    // The status leaves out an expired record, but the mirror may have been lost together with the source.
    let reported = status::read_status_record(flow, target).await?;
    let reported = reported.into_iter().flat_map(|(problems, _at_ms)| problems);
    let mut problems = Vec::from_iter(reported.map(|(task, why)| format!("{task}: {why}")));

    let mut is_lag_current = false;
    let (quick, mut differences) = (&with_short_timeouts(flow), Vec::new());
    if let Ok(Ok(status)) = timeout(STATUS_TIMEOUT, Box::pin(status::status(quick))).await {
        if status.source_error.is_none() {
            let names = selected.keys().filter(|name| is_pending(name)).cloned();
            let comparing = Box::pin(compare(quick, target, names.collect()));
            differences = match timeout(STATUS_TIMEOUT, comparing).await {
                Ok(Ok(found)) => found,
                Ok(Err(error)) => vec![format!("the topics' configs are not compared: {error}")],
                Err(_elapsed) => vec!["the topics' configs are not compared in time".to_owned()],
            };
        }
        problems.retain(|problem| !status.problems.contains(problem));
        problems.extend(status.problems);
        for current in status.partitions {
            let topic = &*current.partition.topic;
            let has_no_copy = options.topics.is_empty() && !selected.contains_key(topic);
            if current.source_end.is_some() && (is_pending(topic) || has_no_copy) {
                partitions.insert(current.partition, (current.lag, current.trouble));
                is_lag_current = true;
            }
        }
    }
    // The status sums up the stalled partitions, which are listed by topic here.
    let troubles = Vec::from_iter(partitions.values().filter_map(|(_, why)| why.as_ref()));
    problems.retain(|problem| !troubles.iter().any(|why| problem.ends_with(*why)));
    let mut losses = of_topics(&partitions);
    if !is_lag_current {
        losses.push(format!(
            "all records that {source} has accepted since the mirror last fetched from it are given up; their number is unknown"
        ));
    }
    losses.extend(differences);
    losses.extend(problems);
    Ok(losses)
}

/// What opening these copies does that the source would not: remove records, bring back a topic, or use other schemas.
async fn compare(
    flow: &FlowConfig,
    target: &AliasedCluster,
    mut names: Vec<String>,
) -> Result<Vec<String>> {
    let source = AliasedCluster::connect(&flow.source).await?;
    let pair = &ClusterPair::of(flow, source, target.clone());
    let (from, to) = (&pair.source.alias, &target.alias);
    let existing = mirror_topic::link_results(&pair.source, &names).await?;
    let deleted = names.extract_if(.., |name| !existing.contains_key(name));
    let mut found = Vec::from_iter(deleted.map(|name| {
        format!(
            "{name} was deleted in {from}, but its copy is opened, and a flow {to}->{from} copies it back; delete it in {to} \
             if it is not needed"
        )
    }));
    let originals = topics::describe(&pair.source, names.clone()).await?;
    let copies = topics::describe(target, names.clone()).await?;
    for ((name, original), copy) in names.iter().zip(originals).zip(copies) {
        match original.and_then(|original| Ok((original, copy?))) {
            Ok((original, copy)) => {
                found.extend(retention::shortfalls(&original, &copy).map(|(key, kept, own)| {
                    format!("{name} loses records with {key}={own} in {to}: it has {kept} in {from}; set that in {to} first")
                }));
            }
            Err(error) => found.push(format!("the configs of {name} are not compared: {error}")),
        }
    }
    found.extend(schema_sync::warning(flow, pair).await);
    Ok(found)
}

fn with_short_timeouts(flow: &FlowConfig) -> FlowConfig {
    let mut flow = flow.clone();
    let config = &mut flow.source.config;
    for limit in [
        &mut config.connect_timeout,
        &mut config.request_timeout,
        &mut config.api_timeout,
    ] {
        *limit = SOURCE_TIMEOUT.min(*limit);
    }
    flow
}

/// For each topic, its lag and the first reason why it is not being copied.
fn of_topics(partitions: &BTreeMap<TopicPartition, PartitionLoss>) -> Vec<String> {
    let mut topics = BTreeMap::<&Arc<str>, (i64, Option<String>)>::new();
    for (partition, (lag, trouble)) in partitions {
        let (sum, first) = topics.entry(&partition.topic).or_default();
        *sum = sum.saturating_add(lag.unwrap_or(0));
        if let Some(why) = trouble {
            first.get_or_insert_with(|| format!("{partition} is not being copied: {why}"));
        }
    }
    let sentences = topics.into_iter().flat_map(|(topic, (lag, trouble))| {
        let lag = (lag > 0).then(|| format!("{lag} uncopied offsets of {topic} are given up"));
        lag.into_iter().chain(trouble)
    });
    sentences.collect()
}
