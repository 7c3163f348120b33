//! The flows that write into a cluster, as far as that cluster alone knows them.
//!
//! This needs no mirror file and never contacts a source. The lag is therefore the one that the mirror last stored.

mod discovery;
mod stored_state;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use client::admin::GroupListing;
use config::MIRROR_SOURCE_CONFIG;
use tokio::time::{Instant, timeout_at};
use types::{Offset, TimestampMs, TopicPartition};

use crate::mirror_topic::MirrorLink;
use crate::settings::OwnTopics;
use crate::status::{FlowRunner, runner_among};
use crate::topics::configs;
use crate::{AliasedCluster, Error, Result, journal};
use stored_state::StoredFlowState;

/// The most position topics that are read.
const FLOWS_MAX: usize = 20;
/// The time limit for listing the groups, for reading one position topic, and for describing the topics of one flow.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
/// The time limit for reading all position topics and describing their topics.
const TOTAL_TIMEOUT: Duration = Duration::from_secs(30);

/// The flows that write into a cluster.
#[derive(Clone, Debug)]
pub struct InboundFlowListing {
    /// The flows, ordered by the name of their source.
    pub flows: Vec<InboundFlow>,
    /// The number of position topics that were not read, because there are more than 20.
    pub omitted_count: usize,
}

/// A flow as its target knows it.
#[derive(Clone, Debug)]
pub struct InboundFlow {
    /// The alias of the source, or its name in `clusters` if no record was read.
    pub source: String,
    /// The topic with the flow's positions and its status record.
    pub position_topic: String,
    /// The group whose member runs the flow. It is the default one unless the status record names another.
    pub group: String,
    /// What that group shows.
    pub membership: FlowMembership,
    /// The conclusion from the group and the position topic.
    pub health: InboundFlowHealth,
    /// When a mirror last wrote the status record. `None` under MirrorMaker 2, which writes none.
    pub reported_at_ms: Option<TimestampMs>,
    /// The errors of the mirror's failing tasks; at most 100.
    pub problems: Vec<String>,
    /// The lag of all partitions that the flow has not dropped.
    pub lag: InboundLag,
    /// The first 1,000 topics with a stored position, stalled ones first.
    pub topics: Vec<InboundTopic>,
    /// The first 1,000 partitions with a stored position, stalled ones first.
    pub partitions: Vec<InboundPartition>,
    /// The number of partitions with a stored position.
    pub partition_count: usize,
    /// The number of topics that they belong to.
    pub topic_count: usize,
    /// Why the position topic could not be read. The fields that come from it are then empty.
    pub read_error: Option<Error>,
}

/// Whether a process is a member of a flow's group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FlowMembership {
    /// This program is a member.
    Member(FlowRunner),
    /// The group has no members, or does not exist.
    Empty,
    /// The principal may not describe the group, or a broker did not list its groups.
    Unknown,
}

/// Whether a flow is copying.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InboundFlowHealth {
    /// A mirror runs the flow and has recently reported no problem.
    Running,
    /// The mirror reports a failing task or a stalled partition.
    Failing,
    /// The status record has expired, although the mirror did not shut down cleanly.
    Unresponsive,
    /// No process runs the flow.
    Stopped,
    /// The target has too little evidence for any other state.
    Unknown,
}

/// The sum of the lags of several partitions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct InboundLag {
    /// The sum of the known lags. `None` if no partition has one.
    pub known: Option<i64>,
    /// The number of partitions whose lag is unknown.
    pub unknown_count: usize,
}

/// A topic of the source with at least one stored position.
#[derive(Clone, Debug)]
pub struct InboundTopic {
    /// Its name in the source.
    pub name: Arc<str>,
    /// The conclusion from its positions, the config of its copy, and the state of the flow.
    pub state: InboundTopicState,
    /// Why its first stalled partition is not being copied.
    pub trouble: Option<String>,
    /// Whether the copy has the offsets of the source.
    pub preserves_offsets: bool,
    /// The number of its partitions with a stored position.
    pub partition_count: usize,
    /// The lag of its partitions that the flow has not dropped.
    pub lag: InboundLag,
}

/// Whether a topic is being copied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InboundTopicState {
    /// The flow is running, and no partition is stalled.
    Copying,
    /// The mirror has reported a stalled partition.
    Stalled,
    /// A promotion has frozen the copy, which accepts records from neither mirrors nor producers.
    Frozen,
    /// The copy is no longer a mirror topic, and accepts records from producers.
    Promoted,
    /// The flow no longer copies the topic, for example because it was deleted or excluded.
    Dropped,
    /// No process runs the flow, or the flow cannot start.
    Stopped,
    /// It is unknown whether the flow is running.
    Unknown,
}

/// The stored position of a source partition.
#[derive(Clone, Debug)]
pub struct InboundPartition {
    /// The partition of the source.
    pub partition: TopicPartition,
    /// The first offset of the source that is not copied.
    pub copied_end: Offset,
    /// When the position was stored. It is not stored again while the partition is idle.
    pub stored_at_ms: TimestampMs,
    /// The offsets that were left to copy at that time. `None` if the partition is dropped, or if the position lacks the
    /// source's end, as those of older mirrors and MirrorMaker 2 do.
    pub lag: Option<i64>,
    /// Whether the flow no longer copies the topic, because it was promoted, deleted or excluded.
    pub is_dropped: bool,
    /// Why the partition is stalled. `None` if it is dropped.
    pub trouble: Option<String>,
}

/// The `raudal.mirror.source` of each copy that could be described; `None` for a writable one.
type CopyLinks = BTreeMap<String, Option<MirrorLink>>;

/// Lists the flows whose position topic the client's principal may describe. It only sends requests to the client's cluster.
///
/// `may_list_group` tells whether the principal may see a group. Brokers silently omit the other groups, whose flows would
/// otherwise appear to be stopped.
///
/// # Errors
/// The topics cannot be listed.
pub async fn inbound_flows(
    client: client::Client,
    may_list_group: impl Fn(&str) -> bool + Send,
    now_ms: TimestampMs,
) -> client::Result<InboundFlowListing> {
    let cluster = client.all_topics().await?;
    let target = AliasedCluster::new("target", client);
    let groups = Box::pin(discovery::list_groups(&target, &cluster)).await;
    let topics = cluster.topics.keys().map(|topic| &**topic);
    let found = Box::pin(discovery::position_topics(&target, topics, groups.as_ref())).await;
    let mut listing = InboundFlowListing {
        flows: Vec::new(),
        omitted_count: found.len().saturating_sub(FLOWS_MAX),
    };
    let deadline = Instant::now() + TOTAL_TIMEOUT;
    for (name, position_topic) in found.into_iter().take(FLOWS_MAX) {
        let own = OwnTopics::of(&name);
        // Flows from several sources can share a topic that is not the default one.
        let only_alias = (position_topic != own.positions).then_some(&*name);
        let reading = Box::pin(read(&target, &position_topic, only_alias, deadline));
        let (stored, read_error) = match reading.await {
            // MirrorMaker 2 also creates the topic for a disabled flow, which only writes heartbeats.
            Ok(stored) if stored.is_empty() => continue,
            Ok(stored) => (stored, None),
            Err(error) => (StoredFlowState::default(), Some(error)),
        };
        let copies = stored.preserved_copies(|name| Some(cluster.topics.get(name)?.id));
        let links = Box::pin(read_links(&target, &copies, deadline)).await;
        let group = stored.group().unwrap_or(&own.group);
        let has_older_mirror_reported = stored.has_recent_status_without_group(now_ms);
        let membership = membership(
            groups.as_ref(),
            group,
            may_list_group(group),
            has_older_mirror_reported,
        );
        listing.flows.push(InboundFlow {
            read_error,
            ..stored.into_flow(&name, &position_topic, membership, &links, now_ms)
        });
    }
    Ok(listing)
}

/// Older mirrors do not name their group. If one has reported recently although the default `group` does not exist, it is a
/// member of another group.
fn membership(
    listing: Option<&GroupListing>,
    group: &str,
    may_list: bool,
    has_older_mirror_reported: bool,
) -> FlowMembership {
    let Some(listing) = listing else {
        return FlowMembership::Unknown;
    };
    let exists = listing.groups.iter().any(|listed| listed.group_id == group);
    match runner_among(&listing.groups, group) {
        Some(runner) => FlowMembership::Member(runner),
        None if !may_list || !listing.failed.is_empty() => FlowMembership::Unknown,
        None if has_older_mirror_reported && !exists => FlowMembership::Member(FlowRunner::Raudal),
        None => FlowMembership::Empty,
    }
}

/// Omits the topics that cannot be described, so that one missing ACL does not hide the state of the others.
async fn read_links(target: &AliasedCluster, names: &[String], deadline: Instant) -> CopyLinks {
    let describing = target.admin.topic_configs(names, &[MIRROR_SOURCE_CONFIG]);
    let outcome = timeout_at(deadline.min(Instant::now() + STEP_TIMEOUT), describing).await;
    let described = outcome.ok().and_then(Result::ok).unwrap_or_default();
    let links = described.into_iter().filter_map(|(name, entries)| {
        let entries = entries.ok()?;
        let value = configs::own_value(&entries, MIRROR_SOURCE_CONFIG);
        Some((
            name,
            value.filter(|text| !text.is_empty()).map(MirrorLink::parse),
        ))
    });
    links.collect()
}

async fn read(
    target: &AliasedCluster,
    topic: &str,
    only_alias: Option<&str>,
    deadline: Instant,
) -> Result<StoredFlowState> {
    let mut stored = StoredFlowState::new(only_alias);
    let reading = journal::try_read(target, topic, |item| {
        let (key, value) = journal::parts(&item);
        stored.apply(key, value, &item.record.headers, item.timestamp_ms)
    });
    let outcome = timeout_at(deadline.min(Instant::now() + STEP_TIMEOUT), reading).await;
    outcome.unwrap_or_else(|_elapsed| Err(Error::State("the read timed out".to_owned())))?;
    Ok(stored)
}
