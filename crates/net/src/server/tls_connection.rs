//! The task of a connection on a TLS listener: it checks the first byte, performs the handshake,
//! and then serves requests.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;

use super::accept::log_close;
use super::connection::{ConnectionExit, ListenerState, ServerConnection};
use super::parked_connections::{ConnectionHistory, ParkedConnection};
use super::rejection_log::{log_refused_frame, log_refused_handshake, log_refused_plain};
use super::{
    CloseReason, ConnectionContext, ConnectionPermit, PrefaceHandler, RequestService, ServerSocket,
};
use crate::send_queue::CHUNK_BYTES;
use crate::tls::{
    FAREWELL_MAX, FlushingTlsStream, HANDSHAKE, ReloadingTlsAcceptor, is_of_tls, part,
    why_client_failed,
};

/// Bytes by which other protocols are told apart in the log: a frame's length and the header of a request.
const HEAD_BYTES: usize = 84;

type Encrypted = Box<FlushingTlsStream<TlsStream<TcpStream>>>;

/// A connection that was just accepted.
pub(super) struct AcceptedConnection<S> {
    pub(super) socket: TcpStream,
    pub(super) context: ConnectionContext,
    pub(super) service: Arc<S>,
    pub(super) shared: Arc<ListenerState>,
    pub(super) preface: Option<Arc<dyn PrefaceHandler>>,
}

/// Serves the connection until its end.
pub(super) async fn run<S: RequestService>(
    newcomer: AcceptedConnection<S>,
    tls: Arc<ReloadingTlsAcceptor>,
    stop: CancellationToken,
) -> Option<ParkedConnection> {
    let deadline = Instant::now() + newcomer.shared.limits.handshake;
    let greeted = timeout_at(deadline, speaks_tls(&newcomer));
    if let Some(Ok(true)) = stop.run_until_cancelled(greeted).await {
        // Both futures are large. Boxed, none takes memory before its time or after it.
        let AcceptedConnection {
            socket,
            mut context,
            service,
            shared,
            preface,
        } = newcomer;
        let failed = &shared.counters.failed_logins;
        let shaken = Box::pin(shake_hands(socket, &context, &tls, deadline, failed, &stop)).await;
        if let Some(stream) = shaken {
            if shared.authenticator.is_none() {
                context.principal = tls.principal_of(&stream).map(Arc::new);
            }
            let connection =
                ServerConnection::new(stream, service, context, ConnectionHistory::NEW, shared);
            Box::pin(serve(connection, preface, &stop)).await;
        }
    }
    None
}

/// Whether the first byte belongs to TLS. Waits for it, and leaves it in the socket.
async fn speaks_tls<S>(newcomer: &AcceptedConnection<S>) -> bool {
    let mut head = [0; HEAD_BYTES];
    let socket = &newcomer.socket;
    let head = match socket.peek(&mut head).await {
        Ok(len) => head.get(..len).unwrap_or_default(),
        Err(_lost) => return false,
    };
    match head.first() {
        Some(&HANDSHAKE) => true,
        // Monitoring connects and closes.
        None => false,
        Some(_) => {
            log_refused_plain(&newcomer.context, head);
            // With unread bytes the client would see a reset instead of the end.
            let _read = socket.try_read(&mut [0; 4096]);
            false
        }
    }
}

/// The encrypted stream, unless the client is refused, gives up, or takes too long.
async fn shake_hands(
    socket: TcpStream,
    context: &ConnectionContext,
    tls: &ReloadingTlsAcceptor,
    deadline: Instant,
    failed: &AtomicU64,
    stop: &CancellationToken,
) -> Option<Encrypted> {
    let accepting = timeout_at(deadline, tls.accept(socket));
    match stop.run_until_cancelled(accepting).await? {
        Ok(Ok(mut stream)) => {
            // A whole chunk of a response is encrypted at once, and written with one system call.
            stream
                .get_mut()
                .get_mut()
                .1
                .set_buffer_limit(Some(CHUNK_BYTES));
            return Some(Box::new(stream));
        }
        Ok(Err((error, socket))) => {
            // Clients that dial all bootstrap servers at once hang up on the slower ones: that is no failed login.
            failed.fetch_add(is_of_tls(&error).into(), Ordering::Relaxed);
            log_refused_handshake(context, &why_client_failed(&error));
            part(socket).await;
        }
        Err(_elapsed) => {
            log_refused_handshake(context, "it did not complete the TLS handshake");
        }
    }
    None
}

async fn serve<S: RequestService>(
    mut connection: ServerConnection<Encrypted, S>,
    preface: Option<Arc<dyn PrefaceHandler>>,
    stop: &CancellationToken,
) {
    // A throttled connection does not poll its stream, and may hold requests that it has already read.
    let revoked = connection.io.revoked();
    let exit = tokio::select! {
        biased;
        () = revoked => ConnectionExit::Closed(CloseReason::Refused("the certificate was revoked")),
        exit = connection.run(stop) => exit,
    };
    match (exit, preface) {
        (ConnectionExit::Closed(reason), _) => {
            if let CloseReason::Frame(error) = reason {
                log_refused_frame(&connection.context, error);
            }
            log_close(connection.context.id, connection.context.peer, &reason);
        }
        (ConnectionExit::Preface, Some(handler)) => {
            let socket = connection.io.get_ref().get_ref().0;
            let (permit, is_free) = ConnectionPermit::take();
            let Ok(guarding) = connection.session_end().guard(socket, is_free) else {
                return;
            };
            let (stream, context) = connection.into_preface();
            let socket = stream.map(ServerSocket::Encrypted);
            handler.take_over(socket, context, permit);
            let _free = stop.run_until_cancelled(Box::pin(guarding)).await;
            return;
        }
        (ConnectionExit::Preface, None) | (ConnectionExit::Resting, _) => {}
    }
    // Tells the client that this is the end, and that nothing was cut off. It may be gone already.
    drop(timeout(FAREWELL_MAX, connection.io.shutdown()).await);
}
