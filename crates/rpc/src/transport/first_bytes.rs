//! Detects from the peer's first bytes that the security protocols differ: only one end uses TLS or
//! SASL. Without this check, both ends would log only a protocol violation.

use std::io;
use std::net::SocketAddr;

use super::log_throttle::{should_log, warn_unreachable};

/// TLS begins with a record of this type.
const HANDSHAKE: u8 = 0x16;
/// A listener with TLS answers other protocols with a record of this type.
const ALERT: u8 = 0x15;
/// The length and the type of the HTTP/2 frame with which a listener refuses a caller: GOAWAY. Any other connection begins
/// with the settings.
const GOAWAY: [u8; 4] = [0, 0, 8, 7];
/// The error code of a GOAWAY, and the one for callers that have logged in. The others should.
const CODE: std::ops::Range<usize> = 13..17;
const REFUSED_STREAM: [u8; 4] = 7_u32.to_be_bytes();

/// Explains an error of a connection after its handshake.
pub(super) type ErrorExplainer = fn(&io::Error) -> String;

/// What is known of a connection before the other end has said anything.
#[derive(Debug)]
pub(super) enum FirstBytes {
    /// This node has called the listener at that address. After a handshake, the function says why it closed the
    /// connection.
    OfListener(String, Option<ErrorExplainer>),
    /// This node was called.
    OfCaller(SocketAddr),
}

impl FirstBytes {
    pub(super) fn of_listener(address: &str, explain: Option<ErrorExplainer>) -> Self {
        Self::OfListener(address.to_owned(), explain)
    }

    /// Looks at the first bytes that were read.
    ///
    /// # Errors
    /// The other end speaks another protocol, or refuses this one. That was logged.
    pub(super) fn check(&self, first: &[u8]) -> io::Result<()> {
        let reason = match (self, first) {
            (Self::OfListener(_, None), [ALERT, ..]) => {
                "the remote port uses TLS, but this node connected without it: the first of \
                 controller.listener.names must be the listener that controller.quorum.voters or \
                 controller.quorum.bootstrap.servers points to, with SSL or SASL_SSL in \
                 listener.security.protocol.map"
            }
            (Self::OfListener(..), _) if first.starts_with(&GOAWAY) => match first.get(CODE) {
                Some(code) if code == REFUSED_STREAM => {
                    "the remote node does not authorize this node as a cluster member: its \
                     super.users must list the principals of all nodes"
                }
                _ => {
                    "the remote port requires SASL authentication, but this node connected \
                     without it: the first of controller.listener.names must be the listener \
                     that controller.quorum.voters or controller.quorum.bootstrap.servers points \
                     to, with SASL_PLAINTEXT or SASL_SSL in listener.security.protocol.map"
                }
            },
            (Self::OfCaller(_), [HANDSHAKE, ..]) => {
                "the peer uses TLS, but this port does not: on the peer, make the first of \
                 controller.listener.names a PLAINTEXT listener, or use the port of the SSL \
                 listener"
            }
            _ => return Ok(()),
        };
        match self {
            Self::OfListener(address, _) => warn_unreachable(address, reason),
            Self::OfCaller(peer) => {
                if should_log(&peer.ip().to_string(), reason) {
                    tracing::warn!(%peer, reason, "rejected a connection from another node");
                }
            }
        }
        Err(io::Error::new(io::ErrorKind::InvalidData, reason))
    }

    /// Explains why there are no first bytes.
    pub(super) fn explain(&self, error: io::Error) -> io::Error {
        let Self::OfListener(address, Some(explain)) = self else {
            return error;
        };
        // A listener looks at the certificate of a caller when that has finished its part of the handshake.
        let reason = explain(&error);
        if should_log(address, &reason) {
            tracing::warn!(
                address,
                reason,
                "another node rejected this node's connection"
            );
        }
        io::Error::new(error.kind(), reason)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::{TcpListener, TcpStream};
    use tokio_stream::StreamExt as _;

    use super::super::{IncomingConnections, PeerConnector, RpcConnection};
    use super::*;

    #[tokio::test]
    async fn both_ends_notice_that_only_the_other_one_has_tls_or_logins() -> io::Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;
        let connector = PeerConnector::tcp(address.to_string());
        let goaway = |code| [0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, code];
        for (answer, reason) in [
            (&[ALERT, 3, 3, 0, 2, 2, 10][..], "uses TLS"),
            (&goaway(12), "requires SASL authentication"),
            (&goaway(7), "super.users"),
        ] {
            let (called, accepted) = tokio::join!(connector.connect(), listener.accept());
            let (mut called, (mut socket, _)) = (called?, accepted?);
            socket.write_all(answer).await?;
            let refused = called.read(&mut [0; 64]).await.expect_err(reason);
            assert!(refused.to_string().contains(reason), "{refused}");
        }

        let mut incoming = IncomingConnections::tcp(listener);
        let mut caller = TcpStream::connect(address).await?;
        caller.write_all(&[HANDSHAKE, 3, 1]).await?;
        let mut accepted = incoming.next().await.expect("it goes on")?;
        let refused = accepted.read_u8().await.expect_err("no TLS").to_string();
        assert!(refused.contains("uses TLS"), "{refused}");

        // Bytes that were put back are checked as well.
        let accepted = RpcConnection::from(tokio::io::duplex(1).0).put_back(vec![HANDSHAKE].into());
        let mut accepted = accepted.expecting(FirstBytes::OfCaller(address));
        accepted.read_u8().await.expect_err("no TLS");
        Ok(())
    }
}
