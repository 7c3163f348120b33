//! The flows that write into a cluster, as far as that cluster alone knows them.
//!
//! This needs no mirror file and never contacts a source. The lag is therefore unknown, and flows are found only under
//! the default names of their position topic and group.

mod stored_state;
#[cfg(test)]
mod tests;

use std::time::Duration;

use client::admin::{GroupFilter, GroupListing};
use tokio::time::{Instant, timeout, timeout_at};
use types::{Offset, TimestampMs, TopicPartition};

use crate::settings::OwnTopics;
use crate::status::{FlowRunner, runner_among};
use crate::{AliasedCluster, Error, Result, journal};
use stored_state::StoredFlowState;

/// The most position topics that are read.
const FLOWS_MAX: usize = 20;
/// The time limit for listing the groups, and for reading one position topic.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
/// The time limit for reading all position topics.
const TOTAL_TIMEOUT: Duration = Duration::from_secs(30);

/// The flows that write into a cluster.
#[derive(Clone, Debug)]
pub struct InboundFlowListing {
    /// The flows, ordered by the name of their position topic.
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
    /// The group whose member runs the flow.
    pub group: String,
    /// What that group shows.
    pub membership: FlowMembership,
    /// The conclusion from the group and the position topic.
    pub health: InboundFlowHealth,
    /// When a mirror last wrote the status record. `None` under MirrorMaker 2, which writes none.
    pub reported_at_ms: Option<TimestampMs>,
    /// The errors of the mirror's failing tasks; at most 100.
    pub problems: Vec<String>,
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

/// The stored position of a source partition.
#[derive(Clone, Debug)]
pub struct InboundPartition {
    /// The partition of the source.
    pub partition: TopicPartition,
    /// The first offset of the source that is not copied.
    pub copied_end: Offset,
    /// When the position was stored. It is not stored again while the partition is idle.
    pub stored_at_ms: TimestampMs,
    /// Why the partition is not being copied.
    pub trouble: Option<String>,
}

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
    let topics = cluster.topics.keys();
    let mut names: Vec<&str> = topics
        .filter_map(|topic| OwnTopics::source_of(topic))
        .collect();
    names.sort_unstable();
    let mut listing = InboundFlowListing {
        flows: Vec::new(),
        omitted_count: names.len().saturating_sub(FLOWS_MAX),
    };
    if names.is_empty() {
        return Ok(listing);
    }
    names.truncate(FLOWS_MAX);
    let (target, filter) = (
        AliasedCluster::new("target", client),
        GroupFilter::default(),
    );
    let groups = timeout(STEP_TIMEOUT, Box::pin(target.admin.list_groups(&filter))).await;
    let groups = groups.ok().and_then(Result::ok);
    let deadline = Instant::now() + TOTAL_TIMEOUT;
    for name in names {
        let own = OwnTopics::of(name);
        let membership = membership(groups.as_ref(), &own.group, may_list_group(&own.group));
        match Box::pin(read(&target, &own.positions, deadline)).await {
            // MirrorMaker 2 also creates the topic for a disabled flow, which only writes heartbeats.
            Ok(stored) if stored.is_empty() => {}
            Ok(stored) => listing
                .flows
                .push(stored.into_flow(name, membership, now_ms)),
            Err(error) => listing.flows.push(InboundFlow {
                read_error: Some(error),
                ..StoredFlowState::default().into_flow(name, membership, now_ms)
            }),
        }
    }
    Ok(listing)
}

fn membership(listing: Option<&GroupListing>, group: &str, may_list: bool) -> FlowMembership {
    let Some(listing) = listing else {
        return FlowMembership::Unknown;
    };
    match runner_among(&listing.groups, group) {
        Some(runner) => FlowMembership::Member(runner),
        None if may_list && listing.failed.is_empty() => FlowMembership::Empty,
        None => FlowMembership::Unknown,
    }
}

async fn read(target: &AliasedCluster, topic: &str, deadline: Instant) -> Result<StoredFlowState> {
    let mut stored = StoredFlowState::default();
    let reading = journal::try_read(target, topic, |item| {
        let (key, value) = journal::parts(&item);
        stored.apply(key, value, item.timestamp_ms)
    });
    let outcome = timeout_at(deadline.min(Instant::now() + STEP_TIMEOUT), reading).await;
    outcome.unwrap_or_else(|_elapsed| Err(Error::State("the read timed out".to_owned())))?;
    Ok(stored)
}
