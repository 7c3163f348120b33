//! The open connections of one listener: active ones with a task, and parked ones.

use std::collections::HashMap;
use std::net::IpAddr;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::task::{Id, JoinSet};
use tokio::time::sleep;

use super::connection_rate::ConnectionRateLimiter;
use super::parked_connections::{ParkedConnection, ParkedConnections};
use crate::threads::balanced;

/// Maps with a smaller capacity are never shrunk.
const SHRINK_ABOVE: usize = 64;

/// The open connections, and their number by client address. The listener's task owns it.
pub(super) struct OpenConnections {
    /// Each task returns its connection if the connection is to be parked.
    pub(super) tasks: JoinSet<Option<ParkedConnection>>,
    pub(super) resting: ParkedConnections,
    /// The client addresses of the connections that have a task.
    addresses: HashMap<Id, IpAddr>,
    counts: HashMap<IpAddr, usize>,
    pub(super) arrivals: ConnectionRateLimiter,
    /// Connections that are about to be closed. They do not count towards the limits.
    held: JoinSet<()>,
}

/// More refused connections are closed at once: they need file descriptors.
const HELD_MAX: usize = 100;

impl OpenConnections {
    pub(super) fn new() -> Self {
        Self {
            tasks: JoinSet::new(),
            resting: ParkedConnections::new(),
            addresses: HashMap::new(),
            counts: HashMap::new(),
            arrivals: ConnectionRateLimiter::new(),
            held: JoinSet::new(),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.tasks.len() + self.resting.len()
    }

    pub(super) fn count_of(&self, ip: IpAddr) -> usize {
        self.counts.get(&ip).copied().unwrap_or(0)
    }

    /// Counts a new connection from this address.
    pub(super) fn on_opened(&mut self, ip: IpAddr) {
        *self.counts.entry(ip).or_default() += 1;
    }

    /// Counts a closed connection from this address.
    pub(super) fn on_closed(&mut self, ip: IpAddr) {
        if let Some(count) = self.counts.get_mut(&ip) {
            *count -= 1;
            if *count == 0 {
                self.counts.remove(&ip);
            }
        }
    }

    /// Closes a connection after a pause: its client would be back at once.
    pub(super) fn hold(&mut self, socket: TcpStream, pause: Duration) {
        while self.held.try_join_next().is_some() {}
        if self.held.len() < HELD_MAX {
            self.held.spawn(async move {
                sleep(pause).await;
                drop(socket);
            });
        }
    }

    /// Starts the task of a connection.
    pub(super) fn spawn(
        &mut self,
        ip: IpAddr,
        task: impl Future<Output = Option<ParkedConnection>> + Send + 'static,
    ) {
        let id = self.tasks.spawn(balanced(task)).id();
        self.addresses.insert(id, ip);
    }

    /// Forgets the task. Returns the client address of its connection, which may rest now.
    pub(super) fn on_task_ended(&mut self, id: Id) -> Option<IpAddr> {
        let ip = self.addresses.remove(&id);
        let len = self.addresses.len();
        if self.addresses.capacity() > SHRINK_ABOVE.max(4 * len) {
            self.addresses.shrink_to(2 * len);
        }
        ip
    }
}
