//! The sender's connections to brokers, with the requests in flight on each.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use types::TopicPartition;

use crate::connection::BrokerConnection;

/// Whether a batch can be sent to a broker now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RouteState {
    /// A batch can be sent.
    Open,
    /// Not before a response has arrived, or the connection is open.
    Busy,
    /// A connection must be opened first.
    Unconnected,
    /// No batch can be sent before this time: the last connection failed, or the broker throttles
    /// the client.
    Resting(Instant),
}

#[derive(Debug, Default)]
struct Route {
    connection: Option<Arc<BrokerConnection>>,
    is_connecting: bool,
    retry_at: Option<Instant>,
    /// Requests without a response, oldest first.
    in_flight: VecDeque<InFlight>,
}

#[derive(Debug)]
struct InFlight {
    sent: Instant,
    partitions: Vec<TopicPartition>,
}

/// The routes to all brokers.
#[derive(Debug, Default)]
pub(super) struct BrokerRoutes {
    by_node: HashMap<i32, Route>,
}

impl BrokerRoutes {
    /// Whether a batch can be sent to the broker now.
    pub(super) fn way(&self, node_id: i32, in_flight_max: usize, now: Instant) -> RouteState {
        let Some(route) = self.by_node.get(&node_id) else {
            return RouteState::Unconnected;
        };
        if route.is_connecting {
            return RouteState::Busy;
        }
        match (&route.connection, route.retry_at) {
            (_, Some(until)) if until > now => RouteState::Resting(until),
            (Some(connection), _) if connection.is_open() => {
                match route.in_flight.len() < in_flight_max {
                    true => RouteState::Open,
                    false => RouteState::Busy,
                }
            }
            // Its login ends soon. On another connection, batches could overtake those that are on their way.
            (Some(connection), _) if !connection.is_closed() && !route.in_flight.is_empty() => {
                RouteState::Busy
            }
            _ => RouteState::Unconnected,
        }
    }

    pub(super) fn on_connecting(&mut self, node_id: i32) {
        self.by_node.entry(node_id).or_default().is_connecting = true;
    }

    pub(super) fn on_connected(&mut self, node_id: i32, connection: Arc<BrokerConnection>) {
        let route = self.by_node.entry(node_id).or_default();
        route.is_connecting = false;
        route.retry_at = None;
        route.connection = Some(connection);
    }

    /// The connection failed. The broker is not dialled again before `retry_at`.
    pub(super) fn on_failed(&mut self, node_id: i32, retry_at: Instant) {
        let route = self.by_node.entry(node_id).or_default();
        route.is_connecting = false;
        route.connection = None;
        route.retry_at = Some(retry_at);
    }

    /// The broker reads nothing more before that time, because the client has used up a quota.
    pub(super) fn on_pause(&mut self, node_id: i32, until: Instant) {
        if let Some(route) = self.by_node.get_mut(&node_id) {
            route.retry_at = route.retry_at.max(Some(until));
            for request in &mut route.in_flight {
                request.sent = request.sent.max(until);
            }
        }
    }

    /// The open connection to the broker.
    pub(super) fn connection(&self, node_id: i32) -> Option<Arc<BrokerConnection>> {
        self.by_node.get(&node_id)?.connection.clone()
    }

    pub(super) fn on_sent(&mut self, node_id: i32, sent: Instant, partitions: Vec<TopicPartition>) {
        let route = self.by_node.entry(node_id).or_default();
        route.in_flight.push_back(InFlight { sent, partitions });
    }

    /// The oldest request has its response: a broker answers in order.
    pub(super) fn on_answered(&mut self, node_id: i32) {
        if let Some(route) = self.by_node.get_mut(&node_id) {
            route.in_flight.pop_front();
        }
    }

    /// When the first broker will have been silent for `patience`; `None` without requests in flight.
    pub(super) fn silent_at(&self, timeout: Duration) -> Option<Instant> {
        let oldest = self.by_node.values().filter_map(|r| r.in_flight.front());
        oldest.map(|request| request.sent + timeout).min()
    }

    /// The brokers that have been silent since that time, with the partitions that wait for them.
    pub(super) fn silent_since(
        &self,
        moment: Instant,
    ) -> impl Iterator<Item = (i32, &[TopicPartition])> {
        self.by_node.iter().filter_map(move |(node_id, route)| {
            let oldest = route.in_flight.front().filter(|r| r.sent <= moment)?;
            Some((*node_id, oldest.partitions.as_slice()))
        })
    }
}
