//! Opens connections to a peer.

use std::io;
use std::sync::Arc;

use metadata::SecurityProtocol;
use tokio::io::duplex;
use tonic::transport::{Channel, Endpoint};

use super::connect_task::lazy_channel;
use super::dialler::reach;
use super::{
    IncomingSender, NodeDialler, NodeHandshake, RpcConnection, TransportConfig, address,
    host_and_port,
};

/// Size of the buffer of a pipe within the process, in each direction.
const PIPE_BYTES: usize = 256 << 10;

/// Stands for the other end of a pipe.
const NO_HOST: &str = "raudal.invalid";

/// Connects to one peer. Cheap to clone.
#[derive(Debug, Clone)]
pub struct PeerConnector {
    target: Arc<Target>,
}

#[derive(Debug)]
enum Target {
    Tcp(String, NodeDialler),
    Pipe(IncomingSender),
}

impl PeerConnector {
    /// Connects to `host:port` over TCP, without TLS. The name is resolved for each connection.
    #[must_use]
    pub fn tcp(address: impl Into<String>) -> Self {
        NodeDialler::default().to(address)
    }

    /// Connects to `host:port` over TCP, with this handshake on each connection.
    #[must_use]
    pub fn with_handshake(host_and_port: &str, handshake: NodeHandshake) -> Self {
        // The dialler looks only whether there is a handshake for the protocol of the address.
        let protocol = SecurityProtocol::SaslSsl;
        let dialler = NodeDialler::new([(protocol, handshake)]);
        dialler.to(address(host_and_port, protocol))
    }

    pub(super) fn dialled(address: String, dialler: NodeDialler) -> Self {
        Self {
            target: Arc::new(Target::Tcp(address, dialler)),
        }
    }

    pub(super) fn in_process(sender: IncomingSender) -> Self {
        Self {
            target: Arc::new(Target::Pipe(sender)),
        }
    }

    /// The peer's [address](super::address()); `None` for a pipe within the process.
    #[must_use]
    pub fn address(&self) -> Option<&str> {
        match &*self.target {
            Target::Tcp(address, _) => Some(address),
            Target::Pipe(_) => None,
        }
    }

    /// The peer's `host:port`, by which a proxy on the way may find it.
    #[must_use]
    pub(crate) fn authority(&self) -> &str {
        self.address().map_or(NO_HOST, host_and_port)
    }

    /// A channel that connects at the first call, and again after the connection breaks. While the peer cannot be
    /// reached, calls fail with `UNAVAILABLE` within `connect_timeout`. Long-lived callers use
    /// [`PeerChannel`](super::PeerChannel).
    #[must_use]
    pub fn channel(&self, config: &TransportConfig) -> Channel {
        let connector = self.clone();
        lazy_channel(&self.endpoint(config), config.connect_timeout, move || {
            let connector = connector.clone();
            async move { connector.connect().await }
        })
    }

    /// Opens one connection.
    ///
    /// # Errors
    /// The error of the socket. `ConnectionRefused` means that no process listens there.
    pub async fn connect(&self) -> io::Result<RpcConnection> {
        match &*self.target {
            Target::Tcp(address, dialler) => dialler.connect(address).await,
            Target::Pipe(sender) => {
                let (near, far) = duplex(PIPE_BYTES);
                sender.send(far.into()).await?;
                Ok(near.into())
            }
        }
    }

    /// Whether no process listens there. Closes the connection at once if one does, without a handshake.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn is_refused(&self) -> bool {
        let reached = match &*self.target {
            Target::Tcp(address, _) => reach(address).await.map(drop),
            Target::Pipe(_) => self.connect().await.map(drop),
        };
        reached.is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
    }

    /// The settings of a connection.
    fn endpoint(&self, config: &TransportConfig) -> Endpoint {
        // The connector knows the address. This only fills the `:authority` header, which some addresses do not fit, such
        // as those with a zone.
        let endpoint = Endpoint::from_shared(format!("http://{}", self.authority()));
        let endpoint = endpoint.unwrap_or_else(|_| Endpoint::from_static("http://raudal.invalid"));
        endpoint
            .http2_keep_alive_interval(config.keepalive_interval)
            .keep_alive_timeout(config.keepalive_timeout)
            .keep_alive_while_idle(true)
            .initial_stream_window_size(config.stream_window_bytes)
            .initial_connection_window_size(config.connection_window_bytes)
            .max_frame_size(config.frame_bytes_max)
    }
}
