//! A TCP proxy in front of all ports that nodes use among themselves, with a rule for each direction of each link.
//!
//! ```text
//! node 1 ──dials──▶ gate of node 2 ══ pipe, rule 1→2 ══▶ node 2
//!                                  ◀══ pipe, rule 2→1 ══
//! ```
//!
//! A gate is the `ProxyListener` in front of one port of a node.
//! All nodes get the same address for a node. The gate finds out which node has connected from the kernel's list of
//! sockets ([`owner`]). So each pair of nodes has its own rules in each direction, without changes to the nodes and
//! without root.
//!
//! A cut holds the bytes back and delivers them later, as TCP would. The end of a connection is held back, too, so a
//! node behind a cut does not notice that the other one has died (half open). The gate accepts new connections
//! through a cut but does not forward them: the node that connects gets no response, where a real network gives a
//! connect timeout. A gate listens only while its node does, so a dead node refuses connections.

mod listener;
mod owner;
mod pipe;
mod rules;

use std::collections::HashMap;
use std::sync::Arc;

use lab::ports::ReservedPort;
use parking_lot::RwLock;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

pub use rules::{TrafficFlow, TrafficPlane, TrafficRule, TrafficRules};

use listener::ProxyListener;

/// The node id that stands for all clients.
pub const OUTSIDE: i32 = 0;

/// The state that all listeners of a proxy share.
#[derive(Debug, Default)]
struct ProxyState {
    rules: TrafficRules,
    /// The node of each process id.
    nodes: RwLock<HashMap<u32, i32>>,
}

/// The proxy listeners of a cluster. Dropping it closes all connections through it.
#[derive(Debug)]
pub struct FaultProxy {
    shared: Arc<ProxyState>,
    gates: HashMap<(i32, TrafficPlane), GateHandle>,
    _tasks: JoinSet<()>,
    stop: CancellationToken,
}

#[derive(Debug)]
struct GateHandle {
    /// Keeps the port reserved while the listener is closed.
    _port: ReservedPort,
    is_up: tokio::sync::watch::Sender<bool>,
}

impl Default for FaultProxy {
    fn default() -> Self {
        Self {
            shared: Arc::default(),
            gates: HashMap::new(),
            _tasks: JoinSet::new(),
            stop: CancellationToken::new(),
        }
    }
}

impl FaultProxy {
    /// Adds a gate in front of a node's port, and returns the gate's port. It is closed at first.
    pub fn add_gate(&mut self, node: i32, plane: TrafficPlane, upstream: u16) -> u16 {
        let port = ReservedPort::reserve();
        let number = port.number();
        let (is_up, up) = tokio::sync::watch::channel(false);
        let proxy_listener = ProxyListener {
            shared: Arc::clone(&self.shared),
            node,
            plane,
            listen: number,
            upstream,
        };
        let stop = self.stop.clone();
        self._tasks.spawn(proxy_listener.run(up, stop));
        self.gates
            .insert((node, plane), GateHandle { _port: port, is_up });
        number
    }

    /// A node was started as this process. Its gates open once it listens.
    pub fn on_start(&self, node: i32, pid: u32) {
        let mut nodes = self.shared.nodes.write();
        nodes.retain(|_, other| *other != node);
        nodes.insert(pid, node);
        drop(nodes);
        self.set_up(node, true);
    }

    /// A node has ended. Its gates refuse connections.
    pub fn on_stop(&self, node: i32) {
        self.set_up(node, false);
    }

    /// The rules for all flows.
    #[must_use]
    pub fn rules(&self) -> &TrafficRules {
        &self.shared.rules
    }

    fn set_up(&self, node: i32, is_up: bool) {
        let own = self.gates.iter().filter(|((of, _), _)| *of == node);
        for (_, gate) in own {
            gate.is_up.send_replace(is_up);
        }
    }
}

impl Drop for FaultProxy {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

#[cfg(test)]
mod tests;
