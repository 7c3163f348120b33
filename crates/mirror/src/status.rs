//! The progress and the problems of a flow. Works whether a mirror or MirrorMaker 2 runs it, and while its source is down.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use client::admin::{GroupFilter, ListedGroup};
use client::{IsolationLevel, OffsetSpec};
use futures_util::future::join_all;
use tokio::time::{Instant, sleep, timeout};
use types::{Clock as _, Offset, SystemClock, TimestampMs, TopicPartition};

use crate::flow_state::FLOW_SUBJECT;
use crate::formats::{self, CopyPosition};
use crate::pair::partitions_of;
use crate::records::PositionedRecord;
use crate::schema_sync::{self, SchemaComparison};
use crate::settings::FlowConfig;
use crate::topics::{self, TopicToCopy, shortened};
use crate::{
    AliasedCluster, ClusterPair, Error, Result, failover_watch, groups, hidden_resources, journal,
    skipped_records,
};

/// How long [`status`] waits for a running mirror to pick up a new topic or schema before it reports it as not copied.
const PICKUP_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// How long a broker of the target may take to accept a connection.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// The time limit for each request to the target while one of its brokers does not respond.
const DEGRADED_TIMEOUT: Duration = Duration::from_secs(3);
/// A mirror rewrites its status record every 10 s. The rest of this time allows for elections and clock skew.
const STATUS_RECORD_EXPIRY_MS: i64 = 120_000;

/// The program that runs a flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FlowRunner {
    /// `kcli mirror run`, or a broker.
    Raudal,
    /// MirrorMaker 2.
    MirrorMaker,
}

/// The state of a flow.
#[derive(Clone, Debug)]
pub struct FlowStatus {
    /// `None` if no process runs it, or if that is unknown.
    pub runner: Option<FlowRunner>,
    /// Whether the target has told who runs the flow.
    pub is_runner_known: bool,
    /// Why the source could not be asked.
    pub source_error: Option<Error>,
    /// The partitions of the source, in order.
    pub partitions: Vec<PartitionStatus>,
    /// When each group got its last checkpoint. `None` if the checkpoints could not be read.
    pub checkpoints: Option<BTreeMap<String, TimestampMs>>,
    /// `None` if the flow copies no schemas, or the registries could not be compared.
    pub schemas: Option<SchemaComparison>,
    /// Every reason why something is not being copied, why a copy is wrong, or why a group would skip records. Empty if the flow is healthy.
    pub problems: Vec<String>,
    /// The brokers of the target that do not respond, and what the source's ACLs may hide from the flow.
    pub warnings: Vec<String>,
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
    /// The source's high watermark. Records behind an open transaction are not copied yet, and would be lost with it.
    pub source_end: Option<Offset>,
    /// The offsets that are left to copy.
    pub lag: Option<i64>,
    /// Why it is not being copied.
    pub trouble: Option<String>,
}

/// Queries both clusters. Takes up to 10 s longer while a running mirror has not picked up a new topic or schema.
///
/// What the target cannot tell is a problem in the status.
///
/// # Errors
/// No broker of the target can be reached.
pub async fn status(flow: &FlowConfig) -> Result<FlowStatus> {
    let mut target = AliasedCluster::connect(&flow.target).await?;
    let unresponsive = unresponsive_brokers(&target).await;
    if !unresponsive.is_empty() {
        let mut config = target.client().config().clone();
        config.api_timeout = config.api_timeout.min(DEGRADED_TIMEOUT);
        config.request_timeout = config.request_timeout.min(DEGRADED_TIMEOUT);
        target = Box::pin(target.again_with(config)).await?;
    }
    let deadline = Instant::now() + PICKUP_TIMEOUT;
    loop {
        let (status, is_final) = Box::pin(observe(flow, &target, &unresponsive)).await;
        if is_final || !unresponsive.is_empty() || Instant::now() >= deadline {
            return Ok(status);
        }
        sleep(RETRY_INTERVAL).await;
    }
}

/// Without a quorum, dead brokers stay in the metadata, and each request to one would be retried until its timeout.
async fn unresponsive_brokers(target: &AliasedCluster) -> BTreeSet<i32> {
    let limit = PROBE_TIMEOUT.min(target.client().config().api_timeout);
    let cluster = target.client().cluster();
    let probes = cluster.brokers.keys().map(|&id| async move {
        let probed = timeout(limit, target.admin.api_versions(Some(id))).await;
        (!matches!(probed, Ok(Ok(_)))).then_some(id)
    });
    join_all(probes).await.into_iter().flatten().collect()
}

/// Adds a problem if a part of the flow's state could not be read.
fn known<T>(what: &str, result: Result<T>, problems: &mut Vec<String>) -> Option<T> {
    let report = |error| problems.push(format!("cannot read {what}: {error}"));
    result.map_err(report).ok()
}

/// Returns the status, and `false` if its only problems are ones that the mirror may be about to resolve.
async fn observe(
    flow: &FlowConfig,
    target: &AliasedCluster,
    unresponsive: &BTreeSet<i32>,
) -> (FlowStatus, bool) {
    let (alias, rules) = (&flow.source.alias, &flow.rules);
    let (runner, stored_checkpoints, positions, record, is_stopped) = tokio::join!(
        Box::pin(runner(target, &rules.own_topics.group)),
        Box::pin(journal::checkpoints(target, alias, rules)),
        Box::pin(journal::positions(target, alias, rules)),
        Box::pin(read_status_record(flow, target)),
        Box::pin(failover_watch::is_recorded(flow, target)),
    );
    let mut unread = Vec::new();
    let runner = known("who runs the flow", runner, &mut unread);
    let (is_runner_known, runner) = (runner.is_some(), runner.flatten());
    let stored_checkpoints = known("the checkpoints", stored_checkpoints, &mut unread);
    let stored = positions.and_then(|positions| Ok((positions, record?, is_stopped?)));
    let stored = known("the position topic", stored, &mut unread);
    let has_positions = stored.is_some();
    let (positions, record, is_stopped) = stored.unwrap_or_default();
    let checkpoints = stored_checkpoints.as_ref().map(|all| {
        let mut times = BTreeMap::new();
        for (checkpoint, at_ms) in all {
            let newest = times.entry(checkpoint.group.clone()).or_insert(*at_ms);
            *newest = (*at_ms).max(*newest);
        }
        times
    });
    let stored_checkpoints = stored_checkpoints.unwrap_or_default();
    let (mut problems, expiry) = reported_problems(record, runner, SystemClock::new().wall_ms());
    let mut is_final =
        runner != Some(FlowRunner::Raudal) || !problems.is_empty() || !unread.is_empty();
    problems.extend(expiry.map(|reason| ("status".to_owned(), reason)));
    if is_stopped {
        let reason = failover_watch::stopped(alias, &target.alias).to_string();
        problems.insert(FLOW_SUBJECT.to_owned(), reason);
        is_final = true;
    }

    let compared = async {
        let source = AliasedCluster::connect(&flow.source).await?;
        let pair = ClusterPair::of(flow, source, target.clone());
        let listed = topics::list(&pair).await?;
        let stored = has_positions.then_some(&positions);
        let partitions = compare_logs(flow, &pair, &listed, stored, runner, unresponsive);
        let partitions = Box::pin(partitions).await?;
        let skipped =
            skipped_records::of_checkpoints(&pair, &listed, &positions, stored_checkpoints);
        let skipped = Box::pin(skipped).await;
        let mut skipped = skipped.unwrap_or_else(|error| vec![format!("groups: {error}")]);
        skipped.extend(Box::pin(shortened_summary(&pair, &partitions)).await);
        problems.extend(doubts(&pair, &listed, &positions));
        Ok::<_, Error>((partitions, skipped, pair))
    };
    let (partitions, skipped, pair, source_error) = match compared.await {
        Ok((partitions, skipped, pair)) => (partitions, skipped, Some(pair), None),
        Err(error) => {
            let known = positions.iter().map(|(partition, position)| {
                let source = SourcePartition::unknown(partition.clone());
                source.status(flow, Some(position), Ok(0), runner)
            });
            let current = positions
                .iter()
                .filter(|(_, position)| !position.is_dropped);
            problems.extend(current.filter_map(doubt).take(formats::STATUS_PROBLEMS_MAX));
            let is_of_target =
                matches!(&error, Error::Cluster { alias, .. } if *alias == target.alias);
            unread.extend(is_of_target.then(|| format!("cannot read the remote topics: {error}")));
            let source_error = (!is_of_target).then_some(error);
            (known.collect(), Vec::new(), None, source_error)
        }
    };
    is_final |= !skipped.is_empty();
    let name = |id| format!("{}: broker {id} does not respond", target.alias);
    let mut warnings = Vec::from_iter(unresponsive.iter().map(name));
    if let Some(pair) = &pair {
        warnings.extend(hidden_resources::warnings(pair).await);
        warnings.extend(schema_sync::warning(flow, pair).await);
    }
    let mut schemas = None;
    if let Some(pair) = pair.filter(|_| flow.syncs_schemas) {
        let task = schema_sync::TASK.to_owned();
        match Box::pin(schema_sync::compare(&pair)).await {
            Ok(comparison) => schemas = comparison,
            Err(error) => drop(problems.insert(task.clone(), error.to_string())),
        }
        if let Some(conflict) = schemas
            .as_ref()
            .and_then(SchemaComparison::conflict_summary)
        {
            problems.insert(task, conflict);
            is_final = true;
        } else if let Some(count @ 1..) = schemas.as_ref().map(|found| found.missing_count) {
            let missing = || format!("{} lacks {count} schema versions", target.alias);
            problems.entry(task).or_insert_with(missing);
        }
    }

    let mut stored = partitions
        .iter()
        .filter_map(|status| positions.get(&status.partition));
    is_final |= source_error.is_some() || stored.any(|position| position.trouble.is_some());
    let is_idle = is_runner_known && runner.is_none();
    let of_runner = is_idle.then(|| "no process runs the flow".to_owned());
    let of_source = source_error
        .as_ref()
        .map(|error| format!("source: {error}"));
    let of_tasks = problems.iter().map(|(task, why)| format!("{task}: {why}"));
    let problems = of_runner
        .into_iter()
        .chain(unread)
        .chain(of_source)
        .chain(of_tasks);
    let problems = problems.chain(stalled_summary(&partitions));
    let problems: Vec<String> = problems.chain(skipped).collect();
    is_final |= problems.is_empty();
    let status = FlowStatus {
        runner,
        is_runner_known,
        source_error,
        partitions,
        checkpoints,
        schemas,
        problems,
        warnings,
    };
    (status, is_final)
}

/// The status of each partition that the flow has to copy. A stored position counts only as far as the copy confirms it.
/// `positions` is `None` if they could not be read.
async fn compare_logs(
    flow: &FlowConfig,
    pair: &ClusterPair,
    listed: &[TopicToCopy],
    positions: Option<&BTreeMap<TopicPartition, CopyPosition>>,
    runner: Option<FlowRunner>,
    unresponsive: &BTreeSet<i32>,
) -> Result<Vec<PartitionStatus>> {
    let sources = source_partitions(pair, listed).await?;
    let topics = listed
        .iter()
        .flat_map(|topic| topic.source.partitions.iter().map(move |_| topic));
    let online = sources.iter().zip(topics.clone());
    let unresponsive_leader = |topic: &TopicToCopy, index: i32| {
        let leader = topic.target.as_ref()?.partition(index)?.leader;
        unresponsive.contains(&leader).then_some(leader)
    };
    let online = online.filter(|(source, topic)| {
        let index = source.partition.partition;
        topic.is_copy_online(index) && unresponsive_leader(topic, index).is_none()
    });
    let copies = Vec::from_iter(online.map(|(source, _)| pair.remote(&source.partition)));
    let ends = pair
        .target
        .offsets(&copies, OffsetSpec::Latest, IsolationLevel::ReadUncommitted);
    let mut ends = ends.await?;
    let statuses = sources.into_iter().zip(topics).map(|(source, topic)| {
        let position = positions.and_then(|stored| stored.get(&source.partition));
        let position = position.filter(|stored| topic.has(stored) || stored.trouble.is_some());
        let expected = position.and_then(|stored| stored.target_end).unwrap_or(0);
        let copy = pair.remote(&source.partition);
        let offline = || {
            let alias = &pair.target.alias;
            Err(Error::State(
                match unresponsive_leader(topic, copy.partition) {
                    Some(id) => {
                        format!("{alias}: broker {id}, the leader of {copy}, does not respond")
                    }
                    None => format!("{alias}: {copy} has no leader"),
                },
            ))
        };
        let end = ends.remove(&copy).unwrap_or_else(offline);
        let copied_end = end.clone().ok().filter(|_| flow.preserves_offsets());
        let lost_count = end.map(|end| (expected - end).max(0));
        let lag = source.lag(copied_end);
        // Without the positions, a missing one proves neither a lag nor that the mirror has not started.
        let mut status = source.status(flow, position, lost_count, positions.and(runner));
        status.lag = positions.and(status.lag);
        if let Some(refusal) = &topic.refusal {
            (status.trouble, status.lag) = (Some(refusal.to_string()), None);
        } else if copied_end.is_some() && status.trouble.is_none() {
            (status.copied_end, status.lag) = (copied_end, lag);
        }
        status
    });
    Ok(statuses.collect())
}

/// The copies that the mirror has found wrong or has yet to compare, and mirror topics with too many partitions, by subject.
fn doubts(
    pair: &ClusterPair,
    listed: &[TopicToCopy],
    positions: &BTreeMap<TopicPartition, CopyPosition>,
) -> Vec<(String, String)> {
    let mut doubts = Vec::new();
    for topic in listed {
        let surplus = topic
            .surplus_partitions()
            .filter(|_| pair.rules.preserves_offsets);
        doubts.extend(surplus.map(|text| (topic.remote.clone(), text)));
        doubts.extend(partitions_of(&topic.source).filter_map(|partition| {
            let position = positions.get(&partition).filter(|it| topic.has(it))?;
            doubt((&partition, position))
        }));
    }
    doubts.truncate(formats::STATUS_PROBLEMS_MAX);
    doubts
}

fn doubt((partition, position): (&TopicPartition, &CopyPosition)) -> Option<(String, String)> {
    let pending = "the copy may have missed tombstones, and its keys are not compared yet";
    let pending = position.compare_keys_at.map(|_| pending.to_owned());
    let damage = position.damage(SystemClock::new().wall_ms());
    Some((partition.to_string(), damage.or(pending)?))
}

async fn shortened_summary(pair: &ClusterPair, partitions: &[PartitionStatus]) -> Option<String> {
    let healthy = partitions.iter().filter(|status| status.trouble.is_none());
    let ends = healthy.filter_map(|status| Some((status.partition.clone(), status.copied_end?)));
    let ends = BTreeMap::from_iter(ends);
    let found = match shortened::find(pair, &ends).await {
        Ok(found) => found,
        Err(error) => return Some(format!("cannot check the retention of the copies: {error}")),
    };
    let (first, offset) = found.first_key_value()?;
    let more = match found.len() - 1 {
        0 => String::new(),
        count => format!(", and records of {count} more partitions"),
    };
    let (source, target) = (&pair.source.alias, &pair.target.alias);
    Some(format!(
        "{first}: {target} has deleted the copy of offset {offset}, which {source} still keeps{more}"
    ))
}

/// A broker that does not respond matters only if no other broker has the flow's group.
async fn runner(target: &AliasedCluster, group_id: &str) -> Result<Option<FlowRunner>> {
    let listing = target.admin.list_groups(&GroupFilter::default()).await;
    let mut listing = listing.map_err(target.blame())?;
    let runner = runner_among(&listing.groups, group_id);
    match (runner, listing.failed.pop()) {
        (None, Some((_broker, error))) => Err(target.blame()(error)),
        _ => Ok(runner),
    }
}

/// The program that is a member of the flow's group. `None` if the group is not listed or has no members.
pub(crate) fn runner_among(listed: &[ListedGroup], group_id: &str) -> Option<FlowRunner> {
    let mut listed = listed.iter();
    let own = listed.find(|group| group.group_id == group_id && groups::has_members(group))?;
    Some(if own.protocol_type == "connect" {
        FlowRunner::MirrorMaker
    } else {
        FlowRunner::Raudal
    })
}

/// The errors of a mirror's failing tasks, and when it wrote them.
type StatusRecord = (BTreeMap<String, String>, TimestampMs);

/// `None` if the last mirror stopped cleanly, or is of a version that writes no such record.
pub(crate) async fn read_status_record(
    flow: &FlowConfig,
    target: &AliasedCluster,
) -> Result<Option<StatusRecord>> {
    let (key, mut newest) = (formats::status_key(&flow.source.alias), None);
    let on_item = |item: PositionedRecord| {
        if item.record.key.as_ref() == Some(&key) {
            let value = item.record.value.unwrap_or_default();
            newest = formats::decode_status(&value).map(|problems| (problems, item.timestamp_ms));
        }
    };
    journal::read(target, &flow.rules.own_topics.positions, on_item).await?;
    Ok(newest)
}

/// The problems in the record that still apply, and a reason if the record of a running mirror has expired.
///
/// A recent record applies without a runner too: a mirror that fails to start gives the flow up between its attempts.
pub(crate) fn reported_problems(
    record: Option<StatusRecord>,
    runner: Option<FlowRunner>,
    now_ms: TimestampMs,
) -> (BTreeMap<String, String>, Option<String>) {
    let Some((problems, at_ms)) = record.filter(|_| runner != Some(FlowRunner::MirrorMaker)) else {
        return (BTreeMap::new(), None);
    };
    let age_ms = now_ms.saturating_sub(at_ms);
    if age_ms < STATUS_RECORD_EXPIRY_MS {
        return (problems, None);
    }
    let reason = format!(
        "the mirror last reported {} s ago; check its log and its clock",
        age_ms / 1000
    );
    (BTreeMap::new(), runner.map(|_raudal| reason))
}

fn stalled_summary(partitions: &[PartitionStatus]) -> Option<String> {
    let mut stalled = partitions
        .iter()
        .filter_map(|status| Some((&status.partition, status.trouble.as_ref()?)));
    let (first, reason) = stalled.next()?;
    Some(match stalled.count() {
        0 => format!("{first} is not being copied: {reason}"),
        more => format!("{first} and {more} more partitions are not being copied: {reason}"),
    })
}

/// A partition that the flow has to copy.
pub(crate) struct SourcePartition {
    pub(crate) partition: TopicPartition,
    /// From the log start offset to the high watermark. `None` if the source is down.
    bounds: Option<Result<Range<Offset>>>,
    is_copy_missing: bool,
}

impl SourcePartition {
    const fn unknown(partition: TopicPartition) -> Self {
        Self {
            partition,
            bounds: None,
            is_copy_missing: false,
        }
    }

    fn offsets(&self) -> Option<&Range<Offset>> {
        self.bounds.as_ref()?.as_ref().ok()
    }

    /// The offsets that are left to copy, if the source reported its own.
    pub(crate) fn lag(&self, copied_end: Option<Offset>) -> Option<i64> {
        let offsets = self.offsets()?;
        let copied_end = copied_end.filter(|_| !self.is_copy_missing).unwrap_or(0);
        Some((offsets.end - copied_end.max(offsets.start)).max(0))
    }

    /// `lost_count` is the number of offsets by which the copy ends before the position.
    fn status(
        self,
        flow: &FlowConfig,
        position: Option<&CopyPosition>,
        lost_count: Result<i64>,
        runner: Option<FlowRunner>,
    ) -> PartitionStatus {
        let naming = &flow.rules.naming;
        let remote = naming.remote(&flow.source.alias, &self.partition.topic);
        let trouble = if self.is_copy_missing {
            let (alias, index) = (&flow.target.alias, self.partition.partition);
            Some(format!("{remote}-{index} does not exist in {alias}"))
        } else if let Some(reason) = position.and_then(|stored| stored.trouble.clone()) {
            Some(reason)
        } else if let Some(Err(error)) = &self.bounds {
            Some(error.to_string())
        } else if let Err(error) = &lost_count {
            Some(error.to_string())
        } else if let Ok(count @ 1..) = lost_count {
            Some(format!(
                "{} has lost the last {count} records",
                flow.target.alias
            ))
        } else {
            // MirrorMaker 2 stores positions only once a minute, and none for an empty partition.
            let is_unstarted = position.is_none() && runner == Some(FlowRunner::Raudal);
            is_unstarted.then(|| "the mirror has not stored a position for it".to_owned())
        };
        let copied_end =
            position.map(|stored| (stored.copied_end() - lost_count.unwrap_or(0)).max(0));
        PartitionStatus {
            remote,
            copied_end,
            source_end: self.offsets().map(|offsets| offsets.end),
            lag: self.lag(copied_end),
            trouble,
            partition: self.partition,
        }
    }
}

/// The partitions that the flow has to copy, in order.
pub(crate) async fn source_partitions(
    pair: &ClusterPair,
    listed: &[TopicToCopy],
) -> Result<Vec<SourcePartition>> {
    let (mut partitions, mut are_missing) = (Vec::new(), Vec::new());
    for topic in listed {
        for partition in partitions_of(&topic.source) {
            are_missing.push(!topic.has_partition(partition.partition));
            partitions.push(partition);
        }
    }
    let offsets = |spec| {
        pair.source
            .offsets(&partitions, spec, IsolationLevel::ReadUncommitted)
    };
    let mut starts = offsets(OffsetSpec::Earliest).await?;
    let mut ends = offsets(OffsetSpec::Latest).await?;
    let described = partitions.into_iter().zip(are_missing);
    let described = described.map(|(partition, is_copy_missing)| {
        let both = starts.remove(&partition).zip(ends.remove(&partition));
        SourcePartition {
            bounds: both.map(|(start, end)| Ok(start?..end?)),
            partition,
            is_copy_missing,
        }
    });
    Ok(described.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_record_applies_until_it_expires_and_never_to_mirror_maker() {
        let problems = BTreeMap::from([("topics".to_owned(), "denied".to_owned())]);
        for (runner, age_ms, expected) in [
            (Some(FlowRunner::Raudal), 0, (1, false)),
            (None, 0, (1, false)),
            (Some(FlowRunner::MirrorMaker), 0, (0, false)),
            (Some(FlowRunner::Raudal), STATUS_RECORD_EXPIRY_MS, (0, true)),
            (None, STATUS_RECORD_EXPIRY_MS, (0, false)),
        ] {
            let (applying, expiry) = reported_problems(Some((problems.clone(), 0)), runner, age_ms);
            let found = (applying.len(), expiry.is_some());
            assert_eq!(found, expected, "{runner:?} after {age_ms} ms");
        }
    }
}
