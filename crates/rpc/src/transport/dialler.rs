//! Connects to other nodes by address, with TLS and SASL if the address's security protocol has
//! them.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use metadata::SecurityProtocol;
use tokio::net::TcpStream;

use super::first_bytes::FirstBytes;
use super::log_throttle::warn_unreachable;
use super::{NodeHandshake, PeerConnector, RpcConnection, address};

/// Connects to nodes by their addresses. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct NodeDialler {
    handshakes: Arc<BTreeMap<SecurityProtocol, NodeHandshake>>,
}

impl NodeDialler {
    /// Calls listeners of these protocols with their handshakes, and plain ones without any. The default calls only plain
    /// ones.
    #[must_use]
    pub fn new(handshakes: impl IntoIterator<Item = (SecurityProtocol, NodeHandshake)>) -> Self {
        Self {
            handshakes: Arc::new(handshakes.into_iter().collect()),
        }
    }

    /// The way to the node at this [address](super::address()). The name is resolved for each connection.
    #[must_use]
    pub fn to(&self, address: impl Into<String>) -> PeerConnector {
        PeerConnector::dialled(address.into(), self.clone())
    }

    /// Opens a connection.
    pub(super) async fn connect(&self, address: &str) -> io::Result<RpcConnection> {
        let socket = reach(address).await?;
        let protocol = address::protocol(address);
        if protocol == SecurityProtocol::Plaintext {
            return Ok(
                RpcConnection::from(socket).expecting(FirstBytes::of_listener(address, None))
            );
        }
        let Some(handshake) = self.handshakes.get(&protocol) else {
            let reason = format!(
                "the remote listener uses {0}, but this node has no listener with {0} in \
                 controller.listener.names or as its inter.broker.listener.name",
                address::name(protocol)
            );
            warn_unreachable(address, &reason);
            return Err(io::Error::new(io::ErrorKind::Unsupported, reason));
        };
        match handshake.make(address::host(address), socket).await {
            Ok(connection) => {
                let expected = FirstBytes::of_listener(address, Some(handshake.explain));
                Ok(connection.expecting(expected))
            }
            Err(error) => {
                warn_unreachable(address, &error.to_string());
                Err(error)
            }
        }
    }
}

/// Opens a socket to the address.
pub(super) async fn reach(address: &str) -> io::Result<TcpStream> {
    let socket = TcpStream::connect(address::host_and_port(address)).await?;
    socket.set_nodelay(true)?;
    Ok(socket)
}
