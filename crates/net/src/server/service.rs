//! The interface between a server and the code that answers requests.

use std::fmt;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use protocol::wire::Segments;
use security::Principal;
use tokio::time::Instant;

use super::{ClientLibrary, ConnectionEntry};

/// How long a connection counts as new.
const YOUTH: Duration = Duration::from_secs(1);

/// A connection, as the service sees it.
#[derive(Clone, Debug)]
pub struct ConnectionContext {
    /// Unique within the process; never reused.
    pub id: u64,
    /// The client's address, which is never IPv4-mapped.
    pub peer: SocketAddr,
    /// The server's address.
    pub local: SocketAddr,
    /// Name of the listener that accepted the connection, as in `listeners`.
    pub listener: Arc<str>,
    /// When the connection was opened; `None` after it has rested.
    pub opened: Option<Instant>,
    /// Who the client has shown to be; `None` for one that was not asked.
    pub principal: Option<Arc<Principal>>,
    /// Whether it has shown that with a delegation token.
    pub has_delegation_token: bool,
    /// The connection's entry in its listener's table; `None` for HTTP/2 and on a controller's listener.
    pub entry: Option<Arc<ConnectionEntry>>,
}

impl ConnectionContext {
    /// Whether the connection was opened less than a second ago. Its client is only looking for the leaders, and cannot
    /// just have lost one.
    pub fn is_young(&self) -> bool {
        self.opened.is_some_and(|at| at.elapsed() < YOUTH)
    }

    /// The library that the client has named.
    pub fn library(&self) -> ClientLibrary {
        let entry = self.entry.as_ref();
        entry.map(|entry| entry.library()).unwrap_or_default()
    }

    pub(super) fn count_request(&self, bytes: usize) {
        if let Some(entry) = &self.entry {
            entry.count_request(bytes, self.principal.as_ref());
        }
    }

    pub(super) fn count_sent(&self, bytes: usize) {
        if let Some(entry) = &self.entry {
            entry.count_sent(bytes);
        }
    }
}

/// Answers requests. One instance serves all connections of a listener. It keeps no state per connection, because most
/// connections are idle most of the time.
pub trait RequestService: Send + Sync + 'static {
    /// Takes one frame: a request header and body without the length in front.
    ///
    /// Called in the order in which frames arrived, in the connection's task: it must not block. Work that a
    /// [`ServiceReply::Later`] waits for must be started here, because its future is polled only after all earlier responses
    /// of the connection are complete.
    fn dispatch(&self, connection: &ConnectionContext, frame: Bytes) -> ServiceReply;
}

/// A response, and how long the connection is muted after it.
#[derive(Debug, Default)]
pub struct ResponseFrame {
    /// The complete frame, including its length.
    pub frame: Segments,
    /// Nothing is read from the connection for this long, because the client has exceeded a quota.
    pub pause: Duration,
}

impl From<Segments> for ResponseFrame {
    fn from(frame: Segments) -> Self {
        let pause = Duration::ZERO;
        Self { frame, pause }
    }
}

/// A response that is completed later. `None` closes the connection without a response.
pub type ReplyFuture = Pin<Box<dyn Future<Output = Option<ResponseFrame>> + Send>>;

/// A reply that is not known yet.
pub type DeferredReply = Pin<Box<dyn Future<Output = ServiceReply> + Send>>;

/// The response to one frame.
pub enum ServiceReply {
    /// The response is ready.
    Now(ResponseFrame),
    /// The response is completed later. The future is dropped if the connection ends first.
    Later(ReplyFuture),
    /// As [`ServiceReply::Later`], for a request that waits for replicas or other clients and keeps no part of its frame. Only
    /// what it holds stays charged to the listener, so that a slow follower does not keep other requests from being read.
    Waiting {
        /// About how much memory the wait takes.
        held_bytes: usize,
        /// The response.
        response_frame: ReplyFuture,
    },
    /// The request cannot take effect yet. The future is polled at once, and no later request of the connection is
    /// dispatched before it has returned the reply: records that wait for their transaction are not overtaken.
    Deferred(DeferredReply),
    /// No response: Produce with `acks=0`.
    None,
    /// Closes the connection after the earlier responses were sent.
    Close(&'static str),
}

impl fmt::Debug for ServiceReply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Now(_) => f.write_str("Now"),
            Self::Later(_) => f.write_str("Later"),
            Self::Waiting { .. } => f.write_str("Waiting"),
            Self::Deferred(_) => f.write_str("Deferred"),
            Self::None => f.write_str("None"),
            Self::Close(reason) => f.debug_tuple("Close").field(reason).finish(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_connection_is_young_for_a_moment_and_never_again_once_it_has_rested() {
        let mut context = ConnectionContext {
            id: 1,
            peer: SocketAddr::from(([127, 0, 0, 1], 1)),
            local: SocketAddr::from(([127, 0, 0, 1], 2)),
            listener: "TEST".into(),
            opened: Some(Instant::now()),
            principal: None,
            has_delegation_token: false,
            entry: None,
        };
        assert!(context.is_young());
        tokio::time::advance(YOUTH).await;
        assert!(!context.is_young());
        context.opened = None;
        assert!(!context.is_young());
    }
}
