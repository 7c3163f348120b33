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
use super::connection::{CloseReason, Connection, End, Shared};
use super::refused::log_refused_frame;
use super::resting::History;
use super::{ConnectionContext, Limits, Service};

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
}

/// Serves the connections from `admitted` until all its senders are dropped. Beyond `limits.connections.max` the oldest
/// connection is closed, so that idle clients cannot lock out a new one.
///
/// # Cancel safety
/// Dropping the future closes every connection.
pub async fn serve_admitted<IO, S>(
    mut admitted: mpsc::Receiver<AdmittedConnection<IO>>,
    limits: Limits,
    service: Arc<S>,
) where
    IO: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    S: Service,
{
    let count_max = limits.connections.max;
    let shared = Arc::new(Shared {
        may_rest: false,
        ..Shared::new(limits)
    });
    let mut tasks = JoinSet::new();
    let mut oldest_first = VecDeque::<AbortHandle>::new();
    while let Some(new) = admitted.recv().await {
        while tasks.try_join_next().is_some() {}
        oldest_first.retain(|task| !task.is_finished());
        if oldest_first.len() >= count_max
            && let Some(oldest) = oldest_first.pop_front()
        {
            oldest.abort();
        }
        let context = ConnectionContext {
            id: next_connection_id(),
            peer: new.peer,
            local: new.local,
            listener: new.listener,
            opened: Some(Instant::now()),
            principal: new.principal.map(Arc::new),
            has_delegation_token: false,
        };
        let (service, shared) = (Arc::clone(&service), Arc::clone(&shared));
        let mut connection = Connection::new(new.io, service, context, History::NEW, shared);
        oldest_first.push_back(tasks.spawn(async move {
            if let End::Closed(reason) = connection.run(&CancellationToken::new()).await {
                if let CloseReason::Frame(error) = reason {
                    log_refused_frame(&connection.context, error);
                }
                log_close(connection.context.id, connection.context.peer, &reason);
            }
        }));
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use protocol::wire::Segments;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};

    use super::*;
    use crate::server::Reply;

    struct Echo;

    impl Service for Echo {
        fn dispatch(&self, _connection: &ConnectionContext, frame: Bytes) -> Reply {
            Reply::Now(Segments::from(frame).into())
        }
    }

    #[tokio::test]
    async fn the_number_of_connections_and_the_size_of_requests_are_bounded() {
        let mut limits = Limits {
            max_frame_bytes: 1,
            ..Limits::default()
        };
        limits.connections.max = 2;
        let (sender, admitted) = mpsc::channel(1);
        tokio::spawn(serve_admitted(admitted, limits, Arc::new(Echo)));
        let connect = async || {
            let (mut client, io) = duplex(64);
            let address = SocketAddr::from(([127, 0, 0, 1], 1));
            let connection = AdmittedConnection {
                io,
                listener: "TEST".into(),
                peer: address,
                local: address,
                principal: None,
            };
            sender.send(connection).await.expect("served");
            client.write_all(&[0, 0, 0, 1, 7]).await.expect("open");
            assert_eq!(client.read_u8().await.expect("a response"), 7);
            client
        };
        let (mut first, mut second, _third) = (connect().await, connect().await, connect().await);
        first.read_u8().await.expect_err("the oldest is closed");
        second.write_all(&[0, 0, 0, 2, 7, 7]).await.expect("open");
        second.read_u8().await.expect_err("too large");
    }
}
