//! Finds the position topics of the flows that write into a cluster.

use std::collections::BTreeMap;

use client::admin::{GroupFilter, GroupListing};
use client::metadata::Cluster;
use tokio::time::timeout;

use super::{FLOWS_MAX, STEP_TIMEOUT};
use crate::AliasedCluster;
use crate::settings::OwnTopics;
use crate::settings::names::HEARTBEATS;

/// The states of a classic group with members.
const ACTIVE_STATES: [&str; 3] = ["PreparingRebalance", "CompletingRebalance", "Stable"];

/// Lists the groups that can belong to flows. Without a position topic of the default name, only those with members
/// matter, because nothing else reveals a flow with its own `offset.storage.topic`.
pub(super) async fn list_groups(
    target: &AliasedCluster,
    cluster: &Cluster,
) -> Option<GroupListing> {
    if cluster.topics.values().all(|topic| topic.is_internal) {
        return None;
    }
    let (mut filter, mut names) = (GroupFilter::default(), cluster.topics.keys());
    if !names.any(|name| OwnTopics::source_of(name).is_some()) {
        filter.states = ACTIVE_STATES.map(str::to_owned).into();
    }
    let listing = timeout(STEP_TIMEOUT, target.admin.list_groups(&filter)).await;
    listing.ok()?.ok()
}

/// The position topic of each source: the one that its running mirror subscribes to, or else the one with the default name.
pub(super) async fn position_topics(
    target: &AliasedCluster,
    topics: impl Iterator<Item = &str>,
    groups: Option<&GroupListing>,
) -> BTreeMap<String, String> {
    let mut found: BTreeMap<String, String> = topics
        .filter_map(|topic| Some((OwnTopics::source_of(topic)?.to_owned(), topic.to_owned())))
        .collect();
    let listed = groups.into_iter().flat_map(|listing| &listing.groups);
    let candidates: Vec<&str> = listed
        .filter(|group| crate::groups::has_members(group))
        .map(|group| &*group.group_id)
        .filter(|group| OwnTopics::source_of_group(group).is_some())
        .take(FLOWS_MAX)
        .collect();
    if candidates.is_empty() {
        return found;
    }
    let outcome = timeout(STEP_TIMEOUT, target.admin.describe_groups(&candidates)).await;
    let described = outcome.ok().and_then(Result::ok).unwrap_or_default();
    for group in described.into_values().flatten() {
        // The process of a disabled flow subscribes to the heartbeats.
        if let Some(source) = OwnTopics::source_of_group(&group.group_id)
            && let Some([topic]) = group.members.first().map(|member| &member.topics[..])
            && topic != HEARTBEATS
        {
            found.insert(source.to_owned(), topic.clone());
        }
    }
    found
}
