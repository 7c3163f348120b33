//! Parks idle connections: each keeps its socket and its address, but has no task.
//!
//! A task with its timer and its entry in the runtime's tables takes more than a kilobyte, which
//! adds up for ten thousand idle connections. A connection that has been idle for
//! [`ListenerLimits::rest`](super::ListenerLimits::rest) is therefore moved here, and gets a task
//! again when its next byte arrives:
//!
//! ```text
//!                 silent for `rest`
//!   task  ─────────────────────────────►  parked    ───► closed after `idle`
//!         ◄─────────────────────────────
//!          something to read, or the end
//! ```
//!
//! A separate epoll instance watches the parked sockets, and the runtime watches only that
//! instance.

use std::collections::BTreeMap;
use std::fmt;
use std::future::pending;
use std::io;
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::os::fd::OwnedFd;
use std::sync::Arc;

use rustix::buffer::spare_capacity;
use rustix::event::{Timespec, epoll};
use rustix::io::retry_on_intr;
use security::Principal;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::time::Instant;

use super::sasl_sessions::RevocationToken;
use super::{ConnectionContext, ConnectionEntry};

/// How many connections are woken at once before the listener's task does other work.
const WOKEN_MAX: usize = 64;
const AT_ONCE: Timespec = Timespec {
    tv_sec: 0,
    tv_nsec: 0,
};

/// What the server keeps of an idle connection that has no task.
#[derive(Debug)]
pub(super) struct ParkedConnection {
    /// In non-blocking mode.
    pub(super) socket: TcpStream,
    pub(super) id: u64,
    pub(super) peer: SocketAddr,
    pub(super) principal: Option<Arc<Principal>>,
    pub(super) entry: Option<Arc<ConnectionEntry>>,
    pub(super) history: ConnectionHistory,
    pub(super) last_traffic: Instant,
}

/// The state of a connection that is kept across parking and resuming.
#[derive(Clone, Debug)]
pub(super) struct ConnectionHistory {
    /// Whether nothing has been read yet, so that the client may still send the HTTP/2 preface.
    pub(super) is_new: bool,
    /// How often the idle time before parking has doubled. It doubles each time the connection is
    /// parked, and each time its timer finds it active.
    pub(super) doublings: u8,
    /// Set if the client's credential can be revoked.
    pub(super) revocation: Option<RevocationToken>,
}

impl ConnectionHistory {
    /// For a connection that was just accepted.
    pub(super) const NEW: Self = Self {
        is_new: true,
        doublings: 0,
        revocation: None,
    };
}

impl ParkedConnection {
    /// The client address under which the connection is counted.
    pub(super) fn ip(&self) -> IpAddr {
        self.peer.ip()
    }

    pub(super) fn is_revoked(&self) -> bool {
        let revocation = self.history.revocation.as_ref();
        revocation.is_some_and(|token| token.is_cancelled())
    }

    /// The socket and context for a new task. Fails if the runtime cannot watch the socket.
    pub(super) fn resume(
        self,
        listener: &Arc<str>,
    ) -> io::Result<(tokio::net::TcpStream, ConnectionContext)> {
        let context = ConnectionContext {
            id: self.id,
            peer: self.peer,
            local: self.socket.local_addr()?,
            listener: Arc::clone(listener),
            opened: None,
            principal: self.principal,
            // A connection whose session ends does not rest.
            has_delegation_token: false,
            entry: self.entry,
        };
        Ok((tokio::net::TcpStream::from_std(self.socket)?, context))
    }
}

/// The parked connections of one listener. The listener's task owns them.
pub(super) struct ParkedConnections {
    epoll: Option<AsyncFd<OwnedFd>>,
    /// By connection id. Ids are never reused.
    connections: BTreeMap<u64, ParkedConnection>,
}

impl ParkedConnections {
    /// An empty set. If no file descriptor is left for the epoll instance, the set accepts no connections: they are
    /// closed instead of resting, which frees descriptors.
    pub(super) fn new() -> Self {
        Self {
            epoll: watched_epoll().ok(),
            connections: BTreeMap::new(),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.connections.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.connections.is_empty()
    }

    /// Adds a connection. If bytes have arrived meanwhile, it wakes at once.
    ///
    /// # Errors
    /// The kernel cannot watch it. The connection is closed.
    pub(super) fn insert(&mut self, connection: ParkedConnection) -> io::Result<()> {
        let Some(epoll) = &self.epoll else {
            return Err(io::ErrorKind::Unsupported.into());
        };
        let key = epoll::EventData::new_u64(connection.id);
        let readable = epoll::EventFlags::IN | epoll::EventFlags::RDHUP;
        epoll::add(epoll.get_ref(), &connection.socket, key, readable)?;
        self.connections.insert(connection.id, connection);
        Ok(())
    }

    /// Waits for connections that have something to read or were closed by the client, and returns their ids.
    ///
    /// The caller must [remove](Self::remove) them before the next call, or it gets them again.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing: the next call returns the same connections.
    pub(super) async fn woken(&self) -> Vec<u64> {
        let Some(epoll) = &self.epoll else {
            return pending().await;
        };
        loop {
            let Ok(mut ready) = epoll.readable().await else {
                return pending().await;
            };
            let mut events = Vec::with_capacity(WOKEN_MAX);
            // It fails only for an invalid descriptor or buffer, and both are valid here.
            let _count = retry_on_intr(|| {
                epoll::wait(epoll.get_ref(), spare_capacity(&mut events), Some(&AT_ONCE))
            });
            if events.len() < WOKEN_MAX {
                ready.clear_ready();
            }
            if !events.is_empty() {
                return events.iter().map(|event| event.data.u64()).collect();
            }
        }
    }

    /// Removes a connection.
    pub(super) fn remove(&mut self, id: u64) -> Option<ParkedConnection> {
        let connection = self.connections.remove(&id)?;
        if let Some(epoll) = &self.epoll {
            // This cannot fail: the socket is open and was added.
            let _removed = epoll::delete(epoll.get_ref(), &connection.socket);
        }
        Some(connection)
    }

    /// Removes the connection that has been silent for longest.
    pub(super) fn take_most_silent(&mut self) -> Option<ParkedConnection> {
        let connections = self.connections.values();
        let id = connections.min_by_key(|one| one.last_traffic)?.id;
        self.remove(id)
    }

    /// Removes the connections that are to be closed.
    pub(super) fn take_if(
        &mut self,
        is_due: impl Fn(&ParkedConnection) -> bool,
    ) -> Vec<ParkedConnection> {
        // The caller closes them, and the kernel removes closed sockets from the epoll instance by itself.
        let due = self
            .connections
            .extract_if(.., |_id, connection| is_due(connection));
        due.map(|(_id, connection)| connection).collect()
    }
}

#[expect(
    deprecated,
    reason = "it is for types that may change their descriptor, which an OwnedFd does not; what replaces it is \
              unsafe for the sake of those"
)]
fn watched_epoll() -> io::Result<AsyncFd<OwnedFd>> {
    let epoll = epoll::create(epoll::CreateFlags::CLOEXEC)?;
    AsyncFd::with_interest(epoll, Interest::READABLE)
}

impl fmt::Debug for ParkedConnections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ParkedConnections")
            .field("len", &self.len())
            .finish_non_exhaustive()
    }
}
