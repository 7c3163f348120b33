//! The nodes of a cluster, where they run, and what their absence would cost. Sends no requests to the cluster.

use std::collections::BTreeMap;

use client::Address;
use client::metadata::Partition;
use inspect::ClusterSnapshot;

use super::control::{NodeControlArgs, NodeControlMethod};
use crate::machines::NodeLocation;

/// A node: a broker, a voter, or both.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ClusterMember {
    pub(super) id: i32,
    pub(super) address: Option<Address>,
    /// `broker.rack`.
    pub(super) rack: Option<String>,
    pub(super) is_broker: bool,
    pub(super) is_voter: bool,
}

impl ClusterMember {
    /// Its roles as in `process.roles`.
    pub(super) fn roles(&self) -> &'static str {
        match (self.is_broker, self.is_voter) {
            (true, true) => "broker,controller",
            (true, false) => "broker",
            _ => "controller",
        }
    }
}

/// All brokers and voters, by id.
pub(super) fn all(snapshot: &ClusterSnapshot) -> Vec<ClusterMember> {
    let mut members: BTreeMap<i32, ClusterMember> = BTreeMap::new();
    for broker in &snapshot.cluster.brokers {
        let member = ClusterMember {
            id: broker.broker.id,
            address: Some(broker.broker.address.clone()),
            rack: broker.broker.rack.clone(),
            is_broker: true,
            is_voter: false,
        };
        members.insert(member.id, member);
    }
    let quorum = snapshot
        .quorum
        .as_ref()
        .and_then(|quorum| quorum.as_ref().ok());
    for voter in quorum.iter().flat_map(|quorum| &quorum.voters) {
        let listeners = quorum.iter().flat_map(|quorum| &quorum.listeners);
        let mut own = listeners.filter(|it| it.node_id == voter.node_id);
        let member = members
            .entry(voter.node_id)
            .or_insert_with(|| ClusterMember {
                id: voter.node_id,
                address: own.next().map(|it| it.address.clone()),
                rack: None,
                is_broker: false,
                is_voter: false,
            });
        member.is_voter = true;
    }
    members.into_values().collect()
}

/// `reach` with the zones of these members, where gcloud needs them and the options leave them open.
pub(super) async fn with_zones(
    reach: &NodeControlArgs,
    members: &[ClusterMember],
) -> NodeControlArgs {
    let mut reach = reach.clone();
    if reach.method == Some(NodeControlMethod::Gcloud) {
        let nodes = members.iter().map(|member| NodeLocation {
            id: member.id,
            host: member.address.as_ref().map_or("", |address| &address.host),
            rack: member.rack.as_deref(),
        });
        let nodes: Vec<_> = nodes.collect();
        reach.machines.look_up_zones(&nodes).await;
    }
    reach
}

/// The active controller.
pub(super) fn active_controller(snapshot: &ClusterSnapshot) -> Option<i32> {
    let quorum = snapshot.quorum.as_ref()?.as_ref().ok()?;
    (quorum.leader_id >= 0).then_some(quorum.leader_id)
}

/// Whether the voters have a majority without this one.
pub(super) fn decides_without(snapshot: &ClusterSnapshot, id: i32) -> bool {
    let Some(Ok(quorum)) = &snapshot.quorum else {
        return true;
    };
    let total = quorum.voters.len();
    let left = quorum.voters.iter().filter(|it| it.node_id != id).count();
    left > total / 2
}

/// What does not work while one of these nodes is away, though everything is in sync now.
pub(super) fn costs(snapshot: &ClusterSnapshot, members: &[ClusterMember]) -> Vec<String> {
    let mut costs = Vec::new();
    let without = members.iter().map(|member| member.id);
    let voters: Vec<String> = without
        .filter(|id| !decides_without(snapshot, *id))
        .map(|id| id.to_string())
        .collect();
    if !voters.is_empty() {
        let which = voters.join(" or ");
        costs.push(format!(
            "while node {which} is down, the controller quorum has no majority: metadata cannot \
             change"
        ));
    }
    let is_struck = |partition: &Partition, min: usize| {
        let mut nodes = members.iter().map(|member| member.id);
        nodes.any(|id| {
            let left = partition.replicas.iter().filter(|it| **it != id).count();
            left < partition.replicas.len() && left < min
        })
    };
    let (mut offline, mut closed) = (Vec::new(), Vec::new());
    for (topic, partition, _) in snapshot.partitions() {
        let name = || format!("{topic}/{}", partition.index);
        let min = snapshot.min_isrs.get(topic).copied().unwrap_or(1);
        if is_struck(partition, 1) {
            offline.push(name());
        } else if is_struck(partition, min) {
            closed.push(name());
        }
    }
    costs.extend(summarize_partitions(
        &offline,
        "offline while the only replica is down",
    ));
    costs.extend(summarize_partitions(
        &closed,
        "under min.insync.replicas while one replica is down, so writes with acks=all are rejected",
    ));
    costs
}

fn summarize_partitions(partitions: &[String], what: &str) -> Option<String> {
    let first = partitions.first()?;
    let others = match partitions.len() {
        1 => String::new(),
        count => format!(" and {} more partitions", count - 1),
    };
    Some(format!("{first}{others}: {what}"))
}
