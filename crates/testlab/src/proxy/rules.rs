//! The rules for each link and direction.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::RwLock;
use tokio::sync::watch;

/// The purpose of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum TrafficPlane {
    /// Between brokers, for records.
    Brokers,
    /// To a controller, for votes, metadata and sessions.
    Controllers,
}

/// One direction of a link: the bytes from one node to another, no matter which of them opened the connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct TrafficFlow {
    /// The node that sends.
    pub from: i32,
    /// The node that receives.
    pub to: i32,
    /// The purpose of the connections.
    pub plane: TrafficPlane,
}

/// A rule for the bytes of a flow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TrafficRule {
    /// No byte is delivered, nor the end of a connection.
    Cut,
    /// All bytes are delivered later.
    Delay(Duration),
    /// At most this many bytes per second are delivered.
    Throttle(u64),
}

/// All current rules. Flows without a rule are not restricted.
#[derive(Debug)]
pub struct TrafficRules {
    /// Locked for map operations only.
    table: RwLock<HashMap<TrafficFlow, TrafficRule>>,
    /// Counts the changes of the table.
    changes: watch::Sender<u64>,
    /// Counts the resets. Each closes the connections between two nodes.
    resets: watch::Sender<ConnectionResetRequest>,
}

/// A request to close the connections between two nodes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct ConnectionResetRequest {
    pub(super) count: u64,
    pub(super) pair: (i32, i32),
}

impl Default for TrafficRules {
    fn default() -> Self {
        Self {
            table: RwLock::default(),
            changes: watch::Sender::new(0),
            resets: watch::Sender::new(ConnectionResetRequest::default()),
        }
    }
}

impl TrafficRules {
    /// Sets a rule for these flows.
    pub fn set(&self, flows: impl IntoIterator<Item = TrafficFlow>, rule: TrafficRule) {
        let mut table = self.table.write();
        table.extend(flows.into_iter().map(|flow| (flow, rule)));
        drop(table);
        self.changed();
    }

    /// Removes the rules of these flows. Bytes that were held back are delivered.
    pub fn clear(&self, flows: impl IntoIterator<Item = TrafficFlow>) {
        let mut table = self.table.write();
        for flow in flows {
            table.remove(&flow);
        }
        drop(table);
        self.changed();
    }

    /// Removes all rules.
    pub fn clear_all(&self) {
        self.table.write().clear();
        self.changed();
    }

    /// Closes all connections between two nodes with a TCP reset.
    pub fn reset(&self, a: i32, b: i32) {
        self.resets.send_modify(|reset| {
            reset.count += 1;
            reset.pair = (a, b);
        });
    }

    pub(super) fn get(&self, flow: TrafficFlow) -> Option<TrafficRule> {
        self.table.read().get(&flow).copied()
    }

    pub(super) fn resets(&self) -> watch::Receiver<ConnectionResetRequest> {
        self.resets.subscribe()
    }

    /// Waits until the flow is not cut.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(super) async fn passable(&self, flow: TrafficFlow) {
        let mut changes = self.changes.subscribe();
        while self.get(flow) == Some(TrafficRule::Cut) {
            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    fn changed(&self) {
        self.changes.send_modify(|count| *count += 1);
    }
}

impl TrafficFlow {
    /// Both directions between two nodes, for connections with this purpose.
    #[must_use]
    pub fn both(a: i32, b: i32, plane: TrafficPlane) -> [Self; 2] {
        let flow = |from, to| Self { from, to, plane };
        [flow(a, b), flow(b, a)]
    }

    /// One direction between two nodes, for all connections.
    #[must_use]
    pub fn one_way(from: i32, to: i32) -> [Self; 2] {
        [TrafficPlane::Brokers, TrafficPlane::Controllers].map(|plane| Self { from, to, plane })
    }

    /// Both directions between two nodes, for all connections.
    #[must_use]
    pub fn between(a: i32, b: i32) -> [Self; 4] {
        let ([w, x], [y, z]) = (Self::one_way(a, b), Self::one_way(b, a));
        [w, x, y, z]
    }
}
