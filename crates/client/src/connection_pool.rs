//! A client's connections to the brokers of the metadata.
//!
//! A broker answers the requests of one connection in order. A client therefore either pipelines its requests on one
//! connection for each broker and [`ConnectionPurpose`], or gives each request a connection that owes no response.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep};

use crate::Address;
use crate::client::ConnectionPurpose;
use crate::connection::BrokerConnection;

/// The most connections for one broker and purpose without pipelining. Further requests wait for the first idle one.
const CONNECTIONS_MAX: usize = 32;
/// The most idle ones among them. The next request closes the others.
const IDLE_CONNECTIONS_MAX: usize = 4;
/// How long a request waits for an idle connection before it opens another. Most responses arrive sooner than a login
/// would complete, so a healthy cluster needs few connections.
const OPEN_AFTER: Duration = Duration::from_millis(25);
const IDLE_POLL_INTERVAL: Duration = Duration::from_millis(1);

/// A purpose and a node ID.
pub(crate) type PoolKey = (ConnectionPurpose, i32);

/// The connections of a client. Its lock is held for map operations only.
#[derive(Debug, Default)]
pub(crate) struct ConnectionPool {
    slots: Mutex<HashMap<PoolKey, Vec<ConnectionSlot>>>,
    /// Whether a connection is lent to one caller at a time.
    pub(crate) is_exclusive: bool,
}

/// A broker's address and a connection to it. Tasks that share a slot wait for the same connection to be opened.
#[derive(Debug, Clone)]
pub(crate) struct ConnectionSlot {
    address: Address,
    pub(crate) connection: Arc<OnceCell<Arc<BrokerConnection>>>,
}

impl ConnectionSlot {
    /// Whether no caller is opening or holding the connection.
    fn is_unused(&self) -> bool {
        let connection = self.connection.get();
        Arc::strong_count(&self.connection) == 1
            && connection.is_none_or(|connection| Arc::strong_count(connection) == 1)
    }

    /// A request stays in flight after its caller has timed out.
    fn is_idle(&self) -> bool {
        let connection = self.connection.get();
        self.is_unused() && connection.is_none_or(|connection| !connection.owes_response())
    }
}

impl ConnectionPool {
    /// A pool for a client without pipelining.
    pub(crate) fn exclusive() -> Self {
        Self {
            is_exclusive: true,
            ..Self::default()
        }
    }

    /// The slot for a request; a new one if the address has changed or the connection has broken.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(crate) async fn slot(&self, key: PoolKey, address: &Address) -> ConnectionSlot {
        let open_at = Instant::now() + OPEN_AFTER;
        loop {
            if let Some(slot) = self.try_slot(key, address, Instant::now() >= open_at) {
                return slot;
            }
            sleep(IDLE_POLL_INTERVAL).await;
        }
    }

    fn try_slot(&self, key: PoolKey, address: &Address, may_add: bool) -> Option<ConnectionSlot> {
        let mut all = self.slots.lock();
        let slots = all.entry(key).or_default();
        let count = slots.len();
        slots.retain(|slot| {
            slot.address == *address && slot.connection.get().is_none_or(|open| open.is_open())
        });
        if slots.len() < count {
            // A broker that has lost its lease closes each older connection at its next request, which would cost a retry each.
            slots.retain(|slot| !slot.is_idle());
        }
        let mut idle_count = 0;
        slots.retain(|slot| {
            let is_idle = slot.is_idle();
            idle_count += usize::from(is_idle);
            !is_idle || idle_count <= IDLE_CONNECTIONS_MAX
        });
        let usable = slots
            .iter()
            .find(|slot| !self.is_exclusive || slot.is_idle());
        if let Some(slot) = usable {
            return Some(slot.clone());
        }
        if !may_add && !slots.is_empty() {
            return None;
        }
        if slots.len() >= CONNECTIONS_MAX {
            // Closes a connection whose response nobody awaits.
            let abandoned = slots.iter().position(ConnectionSlot::is_unused)?;
            slots.remove(abandoned);
        }
        slots.push(ConnectionSlot {
            address: address.clone(),
            connection: Arc::default(),
        });
        slots.last().cloned()
    }

    /// The connections that have been opened for the keys that `is_wanted` selects. They may have broken since.
    pub(crate) fn opened(&self, is_wanted: impl Fn(PoolKey) -> bool) -> Vec<Arc<BrokerConnection>> {
        let all = self.slots.lock();
        let wanted = all.iter().filter(|(key, _)| is_wanted(**key));
        wanted.flat_map(|(_, slots)| connections(slots)).collect()
    }

    /// Removes the slots of a key, and returns their connections.
    pub(crate) fn remove(&self, key: PoolKey) -> Vec<Arc<BrokerConnection>> {
        let slots = self.slots.lock().remove(&key);
        connections(&slots.unwrap_or_default()).collect()
    }
}

fn connections(slots: &[ConnectionSlot]) -> impl Iterator<Item = Arc<BrokerConnection>> {
    slots
        .iter()
        .filter_map(|slot| slot.connection.get().cloned())
}
