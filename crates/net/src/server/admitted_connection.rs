//! Serves connections that other code has accepted and authenticated: those of Kafka clients on a controller's listener.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;

use security::Principal;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::accept::{log_close, next_connection_id};
use super::connection::{CloseReason, ConnectionExit, ListenerState, ServerConnection};
use super::parked_connections::ConnectionHistory;
use super::rejection_log::log_refused_frame;
use super::{ConnectionContext, ListenerLimits, RequestService};

/// A connection whose TLS handshake and login are complete, if its listener has them.
#[derive(Debug)]
pub struct AdmittedConnection<IO> {
    /// The stream, positioned at the start of a request. Writes must not need a flush.
    pub io: IO,
    /// The name of the listener.
    pub listener: Arc<str>,
    /// The client's address.
    pub peer: SocketAddr,
    /// The server's address.
    pub local: SocketAddr,
    /// The authenticated principal, if there is one.
    pub principal: Option<Principal>,
    /// Whether the service will serve this client. If not, the connection is kept only to return an error.
    pub is_authorized: bool,
}

/// Serves the connections from `admitted` until all its senders are dropped. Beyond `limits.connections.max` the oldest
/// connection is closed, so that idle clients cannot lock out a new one. Unauthorized connections are closed first, and
/// never replace an authorized one.
///
/// # Cancel safety
/// Dropping the future closes every connection.
pub async fn serve_admitted<IO, S>(
    mut admitted: mpsc::Receiver<AdmittedConnection<IO>>,
    limits: ListenerLimits,
    service: Arc<S>,
) where
    IO: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    S: RequestService,
{
    let count_max = limits.connections.max;
    let shared = Arc::new(ListenerState {
        may_rest: false,
        ..ListenerState::new(limits)
    });
    let mut tasks = JoinSet::new();
    let mut oldest_first = VecDeque::<(AbortHandle, bool)>::new();
    while let Some(new) = admitted.recv().await {
        while tasks.try_join_next().is_some() {}
        oldest_first.retain(|(task, _)| !task.is_finished());
        if oldest_first.len() >= count_max {
            let unauthorized = oldest_first
                .iter()
                .position(|(_, is_authorized)| !is_authorized);
            if unauthorized.is_none() && !new.is_authorized {
                continue;
            }
            if let Some((task, _)) = oldest_first.remove(unauthorized.unwrap_or(0)) {
                task.abort();
            }
        }
        let context = ConnectionContext {
            id: next_connection_id(),
            peer: new.peer,
            local: new.local,
            listener: new.listener,
            opened: Some(Instant::now()),
            principal: new.principal.map(Arc::new),
            has_delegation_token: false,
            entry: None,
        };
        let (service, shared) = (Arc::clone(&service), Arc::clone(&shared));
        let io = Box::pin(new.io);
        let mut connection =
            ServerConnection::new(io, service, context, ConnectionHistory::NEW, shared);
        let task = tasks.spawn(async move {
            if let ConnectionExit::Closed(reason) = connection.run(&CancellationToken::new()).await
            {
                if let CloseReason::Frame(error) = reason {
                    log_refused_frame(&connection.context, error);
                }
                log_close(connection.context.id, connection.context.peer, &reason);
            }
        });
        oldest_first.push_back((task, new.is_authorized));
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use protocol::wire::Segments;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};

    use super::*;
    use crate::server::ServiceReply;

    struct Echo;

    impl RequestService for Echo {
        fn dispatch(&self, _connection: &ConnectionContext, frame: Bytes) -> ServiceReply {
            ServiceReply::Now(Segments::from(frame).into())
        }
    }

    type Sender = mpsc::Sender<AdmittedConnection<DuplexStream>>;

    /// Serves two connections at a time, and requests of one byte.
    fn serve() -> Sender {
        let mut limits = ListenerLimits {
            max_frame_bytes: 1,
            ..ListenerLimits::default()
        };
        limits.connections.max = 2;
        let (sender, admitted) = mpsc::channel(1);
        tokio::spawn(serve_admitted(admitted, limits, Arc::new(Echo)));
        sender
    }

    async fn connect(server: &Sender, is_authorized: bool) -> DuplexStream {
        let (client, io) = duplex(64);
        let address = SocketAddr::from(([127, 0, 0, 1], 1));
        let connection = AdmittedConnection {
            io,
            listener: "TEST".into(),
            peer: address,
            local: address,
            principal: None,
            is_authorized,
        };
        server.send(connection).await.expect("served");
        client
    }

    async fn is_served(client: &mut DuplexStream) -> bool {
        client.write_all(&[0, 0, 0, 1, 7]).await.is_ok() && client.read_u8().await.is_ok()
    }

    #[tokio::test]
    async fn the_number_of_connections_and_the_size_of_requests_are_bounded() {
        let server = serve();
        let mut first = connect(&server, true).await;
        let mut second = connect(&server, true).await;
        assert!(is_served(&mut first).await);
        assert!(is_served(&mut connect(&server, true).await).await);
        first.read_u8().await.expect_err("the oldest is closed");
        assert!(is_served(&mut second).await);
        second.write_all(&[0, 0, 0, 2, 7, 7]).await.expect("open");
        second.read_u8().await.expect_err("too large");
    }

    #[tokio::test]
    async fn an_unauthorized_client_never_replaces_an_authorized_one() {
        let server = serve();
        let mut admin = connect(&server, true).await;
        let mut stranger = connect(&server, false).await;
        assert!(is_served(&mut stranger).await);
        let mut second_admin = connect(&server, true).await;
        assert!(is_served(&mut second_admin).await);
        assert!(!is_served(&mut stranger).await);
        assert!(!is_served(&mut connect(&server, false).await).await);
        assert!(is_served(&mut admin).await && is_served(&mut second_admin).await);
    }
}
