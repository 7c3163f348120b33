//! The rules for shutdown permits.
//!
//! Permits are kept in memory. A holder stops at once, which the metadata or the quorum soon shows. Until that time has
//! passed, a new active controller assumes that every other node holds a permit from its predecessor.
//!
//! A permit cannot itself begin the controlled shutdown, because a broker must close its coordinators before it loses
//! its leaderships.

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::MetadataImage;
use rpc::{SHUTDOWN_TRY_TIMEOUT, ShutdownRequest, ShutdownVerdict};
use types::{BrokerEpoch, NodeId};

use crate::decide::{BrokerHeartbeatError, registered_as};

/// How long all running brokers must have been waiting before they stop together. A broker that was only restarted
/// can return in this time, and the others then stop one by one.
pub(super) const CLUSTER_STOP_DELAY: Duration = Duration::from_secs(10);
/// Waiting nodes retry more often than this, so a longer gap means that no node was waiting.
const REQUEST_GAP_MAX: Duration = Duration::from_secs(5);

/// The state of the cluster on which a request is decided.
pub(super) struct ShutdownContext<'a> {
    pub(super) image: &'a MetadataImage,
    /// Each voter, and whether it is in contact and has caught up.
    pub(super) voters: &'a [(NodeId, bool)],
    /// Whether a broker sends heartbeats, which it also does while it is fenced during startup.
    pub(super) has_session: &'a dyn Fn(NodeId) -> bool,
    /// The time of a broker's last heartbeat, or of the last contact with a dedicated controller.
    pub(super) heard_at: &'a dyn Fn(NodeId) -> Option<Duration>,
    /// The brokers that are to blame for stalled links. They stay in the ISRs until they delay a commit.
    pub(super) stalled: Vec<NodeId>,
    pub(super) now: Duration,
}

/// A stop that is safe according to the metadata, and waits for heartbeats of the nodes that it relies on.
#[derive(Debug)]
struct PendingPermit {
    safe_since: Duration,
    requested_at: Duration,
}

/// What the active controller knows about stopping nodes in one term.
#[derive(Debug)]
pub(in crate::active) struct ShutdownPermits {
    term_began_at: Duration,
    /// Within this time, a permit has reached its holder and the controller has noticed the stop.
    notice_time: Duration,
    /// The broker processes that have requested a permit. A process never withdraws its request.
    requesters: BTreeMap<NodeId, BrokerEpoch>,
    /// The broker processes that hold a permit.
    broker_permits: BTreeMap<NodeId, BrokerEpoch>,
    /// When the permits of dedicated controllers expire. They have no epoch that would reveal a restart.
    controller_permits: BTreeMap<NodeId, Duration>,
    pending: BTreeMap<NodeId, PendingPermit>,
    last_request_at: Duration,
    all_stopping_since: Option<Duration>,
}

impl ShutdownPermits {
    pub(in crate::active) fn begin(session_timeout: Duration, now: Duration) -> Self {
        Self {
            term_began_at: now,
            notice_time: SHUTDOWN_TRY_TIMEOUT + session_timeout,
            requesters: BTreeMap::new(),
            broker_permits: BTreeMap::new(),
            controller_permits: BTreeMap::new(),
            pending: BTreeMap::new(),
            last_request_at: now,
            all_stopping_since: None,
        }
    }

    /// # Errors
    /// The request is not from the broker's registered process.
    pub(super) fn decide(
        &mut self,
        context: &ShutdownContext<'_>,
        request: ShutdownRequest,
    ) -> Result<ShutdownVerdict, BrokerHeartbeatError> {
        let node = request.node_id;
        if let Some(epoch) = request.broker_epoch {
            registered_as(context.image, node, epoch)?;
            self.requesters.insert(node, epoch);
        }
        let now = context.now;
        self.pending
            .retain(|_, pending| now <= pending.requested_at + REQUEST_GAP_MAX);
        let pending = self.pending.remove(&node);
        let safe_since = pending.map_or(now, |pending| pending.safe_since);
        let verdict = if self.track_cluster_stop(context) {
            ShutdownVerdict::ClusterStopping
        } else if let Some(reason) = self.obstacle(context, node) {
            return Ok(ShutdownVerdict::Denied(reason));
        } else if self.relies_on_silent_node(context, node, safe_since) {
            let pending = PendingPermit {
                safe_since,
                requested_at: now,
            };
            self.pending.insert(node, pending);
            let reason = "a node that has to keep running has not sent its next heartbeat yet";
            return Ok(ShutdownVerdict::Denied(reason.to_owned()));
        } else {
            ShutdownVerdict::Granted
        };
        if let Some(epoch) = request.broker_epoch {
            self.broker_permits.insert(node, epoch);
        } else if context.is_voter(node) {
            self.controller_permits.insert(node, now + self.notice_time);
        }
        Ok(verdict)
    }

    /// Returns whether all running brokers have been stopping for [`CLUSTER_STOP_DELAY`].
    fn track_cluster_stop(&mut self, context: &ShutdownContext<'_>) -> bool {
        let now = context.now;
        let are_all_stopping = context.image.brokers().all(|broker| {
            let is_down = broker.fenced && !(context.has_session)(broker.id);
            is_down
                || broker.in_controlled_shutdown
                || self.requesters.get(&broker.id) == Some(&broker.epoch)
        });
        let is_continuous = now <= self.last_request_at + REQUEST_GAP_MAX;
        let since = self
            .all_stopping_since
            .filter(|_| is_continuous)
            .unwrap_or(now);
        self.all_stopping_since = are_all_stopping.then_some(since);
        self.last_request_at = now;
        are_all_stopping && now >= since + CLUSTER_STOP_DELAY
    }

    fn obstacle(&self, context: &ShutdownContext<'_>, node: NodeId) -> Option<String> {
        let risk = context.risk(node, &|other| self.stays(context, other));
        risk.or_else(|| {
            let is_new = context.now < self.term_began_at + self.notice_time;
            (is_new && context.risk(node, &|_other| false).is_some()).then(|| {
                "the active controller is new, and does not know yet which nodes are stopping"
                    .to_owned()
            })
        })
    }

    /// A node that hangs stays in the ISRs until its session times out, so only a heartbeat from `since` on shows that it runs.
    fn relies_on_silent_node(
        &self,
        context: &ShutdownContext<'_>,
        node: NodeId,
        since: Duration,
    ) -> bool {
        let runs =
            |other: NodeId| self.stays(context, other) && (context.heard_at)(other) >= Some(since);
        context.risk(node, &runs).is_some()
    }

    /// Whether a node would need a further permit to stop.
    fn stays(&self, context: &ShutdownContext<'_>, node: NodeId) -> bool {
        if let Some(broker) = context.image.broker(node) {
            // A broker that is not live may still be starting, and then a signal stops it without a permit.
            return broker.is_live() && self.broker_permits.get(&node) != Some(&broker.epoch);
        }
        let expiry = self.controller_permits.get(&node);
        expiry.is_none_or(|expiry| *expiry <= context.now)
    }
}

impl ShutdownContext<'_> {
    fn is_voter(&self, node: NodeId) -> bool {
        self.voters.iter().any(|(id, _)| *id == node)
    }

    fn risk(&self, node: NodeId, stays: &dyn Fn(NodeId) -> bool) -> Option<String> {
        self.partition_at_risk(node, stays)
            .or_else(|| self.quorum_at_risk(node, stays))
    }

    fn quorum_at_risk(&self, node: NodeId, stays: &dyn Fn(NodeId) -> bool) -> Option<String> {
        let tolerated = self.voters.len().saturating_sub(1) / 2;
        // One or two voters lose their majority with any stop, however long it waits.
        if tolerated == 0 || !self.is_voter(node) {
            return None;
        }
        let others = self.voters.iter().filter(|(id, _)| *id != node);
        let missing = others.filter(|&&(id, is_in_sync)| !is_in_sync || !stays(id));
        let missing: Vec<String> = missing.map(|(id, _)| id.to_string()).collect();
        (missing.len() >= tolerated).then(|| {
            format!(
                "the metadata quorum would lose its majority (voters down, behind or stopping: {})",
                missing.join(", ")
            )
        })
    }

    /// Describes the first partition that needs the replica on `node`.
    fn partition_at_risk(&self, node: NodeId, stays: &dyn Fn(NodeId) -> bool) -> Option<String> {
        let image = self.image;
        // Writes that wait for these brokers may never complete, even if they are in the ISR.
        let sick = [self.stalled.clone(), image.sick_brokers()].concat();
        image
            .partitions_of(node)
            .find_map(|(topic, index, partition)| {
                let is_in_sync = |id: NodeId| {
                    partition.isr.contains(&id) && image.is_replica_live(partition, id)
                };
                let remains = |id: &NodeId| is_in_sync(*id) && stays(*id) && !sick.contains(id);
                let others = partition.replicas.iter().copied().filter(|id| *id != node);
                let remaining = others.clone().filter(remains).count();
                let (name, replicas) = (topic.name(), partition.replication_factor());
                // Waiting can achieve no more than that all other replicas are in sync.
                if remaining >= replicas - 1 || !is_in_sync(node) {
                    return None;
                }
                let min_isr = image.min_insync_replicas(name, replicas);
                if remaining >= min_isr {
                    return None;
                }
                let consequence = if remaining == 0 {
                    "go offline".to_owned()
                } else {
                    format!("be below min.insync.replicas={min_isr}")
                };
                let missing: Vec<String> = others
                    .filter(|id| !remains(id))
                    .map(|id| id.to_string())
                    .collect();
                Some(format!(
                    "partition {name}-{index} would {consequence} (replicas out of sync \
                 or stopping: {})",
                    missing.join(", ")
                ))
            })
    }
}
