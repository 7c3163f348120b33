//! The identity and the traffic of each open Kafka connection, for `kcli broker connections`.
//!
//! An entry has a fixed size. A request locks only the entry of its own connection and allocates nothing. The table
//! is locked when a connection opens or closes, and for a listing.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use security::Principal;
use serde::{Deserialize, Serialize};
use types::{Clock as _, SystemClock, TimestampMs};

use super::ClientLibrary;

const CLIENT_ID_BYTES_MAX: usize = 128;
/// The limit for the name of the client's software, and for its version.
const SOFTWARE_BYTES_MAX: usize = 32;
const PRINCIPAL_BYTES_MAX: usize = 256;
/// Keeps a listing below the size limit of a broker query's response, even if JSON escapes every byte of every name.
const LISTED_MAX: usize = 5000;

/// The open connections of one listener, by connection ID.
#[derive(Debug, Default)]
pub struct ConnectionTable(Mutex<BTreeMap<u64, Weak<ConnectionEntry>>>);

/// What is known about one connection. Dropping the entry removes it from its table.
#[derive(Debug)]
pub struct ConnectionEntry {
    table: Arc<ConnectionTable>,
    id: u64,
    peer: SocketAddr,
    opened_at: TimestampMs,
    activity: Mutex<Activity>,
}

/// Is notified when a connection has closed.
pub trait ConnectionCloseListener: Send + Sync {
    /// Called once, with the connection's ID, on any thread. Must not block.
    fn on_closed(&self, connection_id: u64);
}

#[derive(Clone, Debug, Default)]
struct Activity {
    close_listener: Option<Weak<dyn ConnectionCloseListener>>,
    principal: Option<Arc<Principal>>,
    client_id: InlineName<CLIENT_ID_BYTES_MAX>,
    software_name: InlineName<SOFTWARE_BYTES_MAX>,
    software_version: InlineName<SOFTWARE_BYTES_MAX>,
    library: ClientLibrary,
    requests: u64,
    bytes_in: u64,
    bytes_out: u64,
}

/// The open connections of one broker at one time.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ConnectionListing {
    /// The broker's ID.
    pub node_id: i32,
    /// The time of the listing, on the broker's clock.
    pub at: TimestampMs,
    /// The number of open connections. It exceeds the length of `connections` if the listing was truncated.
    pub total: usize,
    /// The connections that have transferred the most bytes, at most 5,000.
    pub connections: Vec<ConnectionStatistics>,
}

/// A connection in a listing. A name that was truncated ends with `…`.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ConnectionStatistics {
    /// Unique within the broker's process.
    pub id: u64,
    /// The name of the listener.
    pub listener: String,
    /// The client's IP address and port.
    pub address: String,
    /// When the connection was accepted, on the broker's clock.
    pub opened_at: TimestampMs,
    /// `None` before the first request.
    pub principal: Option<String>,
    /// The client ID of the latest request.
    pub client_id: Option<String>,
    /// The name of the client's software, from `ApiVersions` (KIP-511).
    pub software_name: Option<String>,
    /// The version of the client's software.
    pub software_version: Option<String>,
    /// The number of requests since the connection was opened.
    pub requests: u64,
    /// The bytes of these requests, without the overhead of TLS.
    pub bytes_in: u64,
    /// The bytes of the responses, without the overhead of TLS.
    pub bytes_out: u64,
}

impl ConnectionTable {
    /// Adds a connection, which stays in the table until the returned entry is dropped.
    pub(super) fn register(self: &Arc<Self>, id: u64, peer: SocketAddr) -> Arc<ConnectionEntry> {
        let entry = Arc::new(ConnectionEntry {
            table: Arc::clone(self),
            id,
            peer,
            opened_at: SystemClock::new().wall_ms(),
            activity: Mutex::default(),
        });
        self.0.lock().insert(id, Arc::downgrade(&entry));
        entry
    }

    /// No entry may be dropped while the table is locked, because its `drop` locks the table.
    fn entries(&self) -> Vec<Arc<ConnectionEntry>> {
        self.0.lock().values().filter_map(Weak::upgrade).collect()
    }
}

impl ConnectionEntry {
    /// Records the client ID of a request.
    pub fn set_client_id(&self, client_id: Option<&str>) {
        let client_id = client_id.unwrap_or_default();
        self.activity.lock().client_id.set(client_id);
    }

    /// Sets the listener that is notified when the connection has closed. It replaces an earlier one.
    pub fn set_close_listener(&self, listener: Weak<dyn ConnectionCloseListener>) {
        self.activity.lock().close_listener = Some(listener);
    }

    /// Records the software that an `ApiVersions` request names.
    pub fn set_software(&self, name: &str, version: &str) {
        let mut activity = self.activity.lock();
        activity.software_name.set(name);
        activity.software_version.set(version);
        activity.library = ClientLibrary::identify(name, version);
    }

    pub(super) fn library(&self) -> ClientLibrary {
        self.activity.lock().library
    }

    /// The name and the version of the client's software, or else its client ID.
    #[must_use]
    pub fn client_name(&self) -> Option<String> {
        let activity = self.activity.lock();
        let software = (activity.software_name.text()).zip(activity.software_version.text());
        software
            .map(|(name, version)| format!("{name} {version}"))
            .or_else(|| activity.client_id.text())
    }

    /// Counts a request, and records the principal that the connection has after it.
    pub(super) fn count_request(&self, bytes: usize, principal: Option<&Arc<Principal>>) {
        let mut activity = self.activity.lock();
        activity.requests += 1;
        activity.bytes_in += bytes as u64;
        if activity.principal.as_ref().map(Arc::as_ptr) != principal.map(Arc::as_ptr) {
            activity.principal = principal.cloned();
        }
    }

    pub(super) fn count_sent(&self, bytes: usize) {
        self.activity.lock().bytes_out += bytes as u64;
    }

    fn transferred_bytes(&self) -> u64 {
        let activity = self.activity.lock();
        activity.bytes_in + activity.bytes_out
    }

    fn statistics(&self, listener: &str) -> ConnectionStatistics {
        let activity = self.activity.lock().clone();
        let anonymous = Principal::anonymous();
        let mut principal = InlineName::<PRINCIPAL_BYTES_MAX>::default();
        if activity.requests > 0 {
            principal.set(activity.principal.as_deref().unwrap_or(&anonymous).as_str());
        }
        ConnectionStatistics {
            id: self.id,
            listener: listener.to_owned(),
            address: self.peer.to_string(),
            opened_at: self.opened_at,
            principal: principal.text(),
            client_id: activity.client_id.text(),
            software_name: activity.software_name.text(),
            software_version: activity.software_version.text(),
            requests: activity.requests,
            bytes_in: activity.bytes_in,
            bytes_out: activity.bytes_out,
        }
    }
}

impl Drop for ConnectionEntry {
    fn drop(&mut self) {
        self.table.0.lock().remove(&self.id);
        let listener = self.activity.get_mut().close_listener.take();
        if let Some(listener) = listener.as_ref().and_then(Weak::upgrade) {
            listener.on_closed(self.id);
        }
    }
}

impl ConnectionListing {
    /// The subject of the broker query that returns a listing.
    pub const SUBJECT: &str = "connection statistics";

    /// Lists the connections of the named listeners. It visits every connection, so it should not run on a request thread.
    #[must_use]
    pub fn of(node_id: i32, listeners: &[(String, Arc<ConnectionTable>)]) -> Self {
        let at = SystemClock::new().wall_ms();
        let mut all = Vec::new();
        for (name, table) in listeners {
            all.extend(table.entries().into_iter().map(|entry| (name, entry)));
        }
        // The keys are cached because the counters change during the sort.
        all.sort_by_cached_key(|(_, entry)| Reverse(entry.transferred_bytes()));
        let listed = all.iter().take(LISTED_MAX);
        Self {
            node_id,
            at,
            total: all.len(),
            connections: listed.map(|(name, entry)| entry.statistics(name)).collect(),
        }
    }
}

/// The first `N` bytes of a name, stored without an allocation.
#[derive(Clone, Debug)]
struct InlineName<const N: usize> {
    bytes: [u8; N],
    len: u16,
    is_truncated: bool,
}

impl<const N: usize> Default for InlineName<N> {
    fn default() -> Self {
        Self {
            bytes: [0; N],
            len: 0,
            is_truncated: false,
        }
    }
}

impl<const N: usize> InlineName<N> {
    fn set(&mut self, name: &str) {
        let len = name.floor_char_boundary(N);
        self.bytes[..len].copy_from_slice(&name.as_bytes()[..len]);
        self.len = u16::try_from(len).unwrap_or(0);
        self.is_truncated = len < name.len();
    }

    /// The name, or `None` if it is empty.
    fn text(&self) -> Option<String> {
        let kept = String::from_utf8_lossy(&self.bytes[..usize::from(self.len)]);
        let mark = if self.is_truncated { "…" } else { "" };
        (self.len > 0).then(|| format!("{kept}{mark}"))
    }
}

#[cfg(test)]
mod tests {
    use protocol::broker_query::ANSWER_BYTES_MAX;

    use super::*;

    fn register(table: &Arc<ConnectionTable>, id: u64) -> Arc<ConnectionEntry> {
        table.register(id, SocketAddr::from(([127, 0, 0, 1], 1)))
    }

    fn list(table: &Arc<ConnectionTable>) -> ConnectionListing {
        ConnectionListing::of(1, &[("TEST".to_owned(), Arc::clone(table))])
    }

    #[test]
    fn an_entry_is_small_truncates_names_between_characters_and_leaves_when_dropped() {
        assert!(size_of::<ConnectionEntry>() <= 320);
        let table = Arc::default();
        let entry = register(&table, 1);
        entry.set_client_id(Some(&"€".repeat(10_000)));
        let expected = format!("{}…", "€".repeat(42));
        assert_eq!(list(&table).connections[0].client_id, Some(expected));
        entry.set_client_id(Some("a"));
        assert_eq!(list(&table).connections[0].client_id.as_deref(), Some("a"));
        drop(entry);
        assert!(table.0.lock().is_empty());
    }

    #[test]
    fn a_truncated_listing_keeps_the_busiest_connections_and_fits_into_a_response() {
        let table = Arc::default();
        let escaped = "\0".repeat(1000);
        let principal = Arc::new(Principal::user(&escaped));
        let mut entries = Vec::new();
        for bytes in 0..=LISTED_MAX {
            let entry = register(&table, bytes as u64);
            entry.count_request(bytes, Some(&principal));
            entry.set_client_id(Some(&escaped));
            entry.set_software(&escaped, &escaped);
            entries.push(entry);
        }
        let listing = list(&table);
        assert_eq!(listing.total, entries.len());
        assert_eq!(listing.connections.len(), LISTED_MAX);
        assert!(listing.connections.iter().all(|listed| listed.id != 0));
        assert!(serde_json::to_vec(&listing).expect("JSON").len() < ANSWER_BYTES_MAX);
    }
}
