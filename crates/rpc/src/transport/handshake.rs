//! The TLS handshake and SASL authentication that precede HTTP/2 on a new connection. This crate
//! decides when they run, and its callers supply the implementation.

use std::future::Future;
use std::pin::Pin;
use std::{fmt, io};

use tokio::net::TcpStream;

use super::RpcConnection;
use super::first_bytes::ErrorExplainer;

/// A client's handshake in progress. The message of an error says what to change.
pub type HandshakeFuture = Pin<Box<dyn Future<Output = io::Result<RpcConnection>> + Send>>;

type Shake = Box<dyn Fn(String, TcpStream) -> HandshakeFuture + Send + Sync>;

/// The client side of the handshake with other nodes.
pub struct NodeHandshake {
    shake: Shake,
    /// Explains why the peer closed the connection right after the handshake.
    pub(super) explain: ErrorExplainer,
}

impl NodeHandshake {
    /// `shake` makes the handshake with the node at the host of that name. `explain` says in words why the other end
    /// closed the connection right after it.
    #[must_use]
    pub fn new(
        shake: impl Fn(String, TcpStream) -> HandshakeFuture + Send + Sync + 'static,
        explain: fn(&io::Error) -> String,
    ) -> Self {
        Self {
            shake: Box::new(shake),
            explain,
        }
    }

    pub(super) async fn make(&self, host: &str, socket: TcpStream) -> io::Result<RpcConnection> {
        (self.shake)(host.to_owned(), socket).await
    }
}

impl fmt::Debug for NodeHandshake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeHandshake").finish_non_exhaustive()
    }
}
