//! Accepts connections, counts them, and owns their tasks until they end.

use std::collections::BTreeSet;
use std::fmt;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rustix::net::sockopt::set_socket_keepalive;
use security::Principal;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::{Id, JoinError};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{debug, error, warn};
use types::canonical_peer;

use super::connection::{ConnectionExit, ListenerState, ServerConnection};
use super::open_connections::OpenConnections;
use super::parked_connections::{ConnectionHistory, ParkedConnection};
use super::rejection_log::log_refused_frame;
use super::sasl_authenticator::SaslAuthenticator;
use super::sasl_sessions::REVOKED;
use super::tls_connection::{self, AcceptedConnection};
use super::{
    CloseReason, ConnectionContext, ConnectionCounts, ConnectionPermit, ListenerCounters,
    ListenerLimits, PrefaceHandler, RequestService, ServerSocket, descriptors,
};
use crate::tls::ReloadingTlsAcceptor;

/// Pause after an accept error that says that the machine has run out of a resource.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

static NEXT_CONNECTION_ID: AtomicU64 = AtomicU64::new(1);

/// An ID that is higher than those of all connections so far.
pub fn next_connection_id() -> u64 {
    NEXT_CONNECTION_ID.fetch_add(1, Ordering::Relaxed)
}

/// Serves until `stop`: [`SocketServer::serve`] with a listener named PLAINTEXT, without HTTP/2 and with fixed limits.
pub async fn serve<S: RequestService>(
    listener: TcpListener,
    limits: ListenerLimits,
    service: Arc<S>,
    stop: CancellationToken,
) {
    SocketServer::new("PLAINTEXT", limits, service)
        .serve(listener, stop)
        .await;
}

/// Accepts and serves the connections of one listener.
pub struct SocketServer<S> {
    name: Arc<str>,
    service: Arc<S>,
    shared: Arc<ListenerState>,
    preface: Option<Arc<dyn PrefaceHandler>>,
    tls: Option<Arc<ReloadingTlsAcceptor>>,
    counters: Arc<ListenerCounters>,
    connection_counts: watch::Receiver<ConnectionCounts>,
    credential_versions: watch::Receiver<u64>,
}

impl<S> fmt::Debug for SocketServer<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SocketServer")
            .field("name", &self.name)
            .field("counters", &self.counters)
            .finish_non_exhaustive()
    }
}

impl<S: RequestService> SocketServer<S> {
    /// A server for the listener called `name`.
    pub fn new(name: impl Into<Arc<str>>, limits: ListenerLimits, service: Arc<S>) -> Self {
        // No sender: the counts never change.
        let (_, connection_counts) = watch::channel(limits.connections.clone());
        let shared = ListenerState::new(limits);
        let counters = Arc::clone(&shared.counters);
        Self {
            name: name.into(),
            service,
            shared: Arc::new(shared),
            preface: None,
            tls: None,
            counters,
            connection_counts,
            credential_versions: watch::channel(0).1,
        }
    }

    /// Takes the limits on connections from `counts`, which may change, instead of from [`ListenerLimits`].
    #[must_use]
    pub fn with_connection_counts(mut self, counts: watch::Receiver<ConnectionCounts>) -> Self {
        self.connection_counts = counts;
        self
    }

    /// Closes the connections of revoked credentials whenever `versions` changes.
    #[must_use]
    pub fn with_credential_versions(mut self, versions: watch::Receiver<u64>) -> Self {
        self.credential_versions = versions;
        self
    }

    /// Hands HTTP/2 connections to `handler` instead of closing them.
    #[must_use]
    pub fn with_preface(mut self, handler: Arc<dyn PrefaceHandler>) -> Self {
        self.preface = Some(handler);
        self.configured(|shared| shared.accepts_preface = true)
    }

    /// Encrypts all connections. They never rest, because the state of a TLS session cannot leave its task.
    #[must_use]
    pub fn with_tls(mut self, tls: Arc<ReloadingTlsAcceptor>) -> Self {
        self.tls = Some(tls);
        self.configured(|shared| shared.may_rest = false)
    }

    /// Lets clients in only after a login.
    #[must_use]
    pub fn with_authenticator(self, authenticator: SaslAuthenticator) -> Self {
        self.configured(|shared| {
            // The end of a session is not kept while a connection rests.
            shared.may_rest &= authenticator.session_max.is_none();
            shared.authenticator = Some(authenticator);
        })
    }

    /// Lets clients whose certificates name these principals act as another user, through SASL EXTERNAL. Has no effect
    /// on a listener with a gate.
    #[must_use]
    pub fn with_impersonation(self, allowed: BTreeSet<Principal>) -> Self {
        self.configured(|shared| {
            shared.impersonation = Some((allowed, SaslAuthenticator::for_impersonation()));
        })
    }

    fn configured(mut self, change: impl FnOnce(&mut ListenerState)) -> Self {
        change(Arc::get_mut(&mut self.shared).expect("there is no connection yet"));
        self
    }

    /// The listener's metrics.
    #[must_use]
    pub fn counters(&self) -> Arc<ListenerCounters> {
        Arc::clone(&self.counters)
    }

    /// Accepts and serves connections until `stop`. Then requests in flight have `limits.drain` to finish, and all
    /// connections are closed.
    ///
    /// # Cancel safety
    /// Dropping the future closes every connection at once.
    pub async fn serve(self, listener: TcpListener, stop: CancellationToken) {
        let mut connections = OpenConnections::new();
        let sweep_interval = self.shared.limits.sweep_interval();
        let mut sweep = pin!(sleep(sweep_interval));
        let mut counts = self.connection_counts.clone();
        let mut credential_versions = self.credential_versions.clone();
        let mut had_room = true;
        loop {
            let max_count = counts.borrow_and_update().max;
            let has_room = connections.len() < max_count;
            if had_room && !has_room {
                warn!(listener = %self.name, max_count, "too many connections (max.connections); new clients wait");
            }
            had_room = has_room;
            let paused_until = connections.arrivals.paused_until();
            let may_accept = has_room && paused_until.is_none();
            tokio::select! {
                biased;
                () = stop.cancelled() => break,
                Ok(()) = credential_versions.changed() => self.close_revoked(&mut connections),
                Some(ended) = connections.tasks.join_next_with_id() => {
                    self.on_ended(&mut connections, ended);
                }
                woken = connections.resting.woken() => {
                    self.on_woken(&mut connections, woken, &stop);
                }
                () = &mut sweep, if !connections.resting.is_empty() => {
                    self.sweep(&mut connections);
                    sweep.as_mut().reset(Instant::now() + sweep_interval);
                }
                // `max.connections` may have been raised.
                Ok(()) = counts.changed() => {}
                () = sleep_until(paused_until.unwrap_or_else(Instant::now)), if paused_until.is_some() => {}
                accepted = listener.accept(), if may_accept => match accepted {
                    Ok((stream, peer)) => self.on_accepted(&mut connections, stream, peer, &stop),
                    Err(error) => self.on_accept_error(&mut connections, &error).await,
                },
            }
        }
        drop(listener);
        self.close_resting(&mut connections, Instant::now(), &CloseReason::Stopping);
        let drained = async {
            while let Some(ended) = connections.tasks.join_next_with_id().await {
                self.on_ended(&mut connections, ended);
                self.close_resting(&mut connections, Instant::now(), &CloseReason::Stopping);
            }
        };
        if timeout(self.shared.limits.drain, drained).await.is_err() {
            warn!(listener = %self.name, "closing connections with requests still in flight");
            connections.tasks.shutdown().await;
        }
    }

    fn on_accepted(
        &self,
        connections: &mut OpenConnections,
        stream: TcpStream,
        peer: SocketAddr,
        stop: &CancellationToken,
    ) {
        let peer = canonical_peer(peer);
        let ip = peer.ip();
        let max_count = self.connection_counts.borrow().of(ip);
        if connections.count_of(ip) >= max_count {
            self.counters.refused.fetch_add(1, Ordering::Relaxed);
            warn!(
                listener = %self.name,
                address = %ip,
                max_count,
                "rejected a client: too many connections from its address (max.connections.per.ip)"
            );
            return;
        }
        let arrived = {
            let counts = self.connection_counts.borrow();
            connections.arrivals.on_accepted(&counts.rates, ip)
        };
        if let Err(pause) = arrived {
            self.counters.refused.fetch_add(1, Ordering::Relaxed);
            warn!(
                listener = %self.name,
                address = %ip,
                "rejected a client: too many new connections from its address \
                 (connection_creation_rate)"
            );
            connections.hold(stream, pause);
            return;
        }
        // The peer may have closed already; then the first read fails too.
        let Ok(local) = stream.local_addr() else {
            return;
        };
        if let Err(error) = set_options(&stream, &self.shared.limits) {
            debug!(%peer, %error, "cannot set all socket options");
        }
        let id = next_connection_id();
        let context = ConnectionContext {
            id,
            peer,
            local,
            listener: Arc::clone(&self.name),
            opened: Some(Instant::now()),
            principal: None,
            has_delegation_token: false,
            entry: Some(self.counters.connections.register(id, peer)),
        };
        if descriptors::is_spare(&stream)
            && !self.free_connection_slot(connections)
            && self.tls.is_some()
        {
            // Connections with TLS never rest, so none can be closed for this one, and logs need the rest.
            self.counters.refused.fetch_add(1, Ordering::Relaxed);
            warn!(
                listener = %self.name,
                address = %ip,
                "rejected a client: too many files are open; raise LimitNOFILE or ulimit -Hn"
            );
            return;
        }
        self.counters.accepted.fetch_add(1, Ordering::Relaxed);
        self.counters.open.fetch_add(1, Ordering::Relaxed);
        connections.on_opened(ip);
        match &self.tls {
            None => {
                connections.spawn(
                    ip,
                    self.run(stream, context, ConnectionHistory::NEW, stop.child_token()),
                );
            }
            Some(tls) => {
                let newcomer = AcceptedConnection {
                    socket: stream,
                    context,
                    service: Arc::clone(&self.service),
                    shared: Arc::clone(&self.shared),
                    preface: self.preface.clone(),
                };
                connections.spawn(
                    ip,
                    tls_connection::run(newcomer, Arc::clone(tls), stop.child_token()),
                );
            }
        }
    }

    /// The task of one connection. Returns the connection if it becomes idle. `stop` is the task's own child token,
    /// because every poll of a token locks it.
    fn run(
        &self,
        stream: TcpStream,
        context: ConnectionContext,
        history: ConnectionHistory,
        stop: CancellationToken,
    ) -> impl Future<Output = Option<ParkedConnection>> + use<S> {
        let shared = Arc::clone(&self.shared);
        let service = Arc::clone(&self.service);
        let mut connection = ServerConnection::new(stream, service, context, history, shared);
        let preface = self.preface.clone();
        async move {
            match (connection.run(&stop).await, preface) {
                (ConnectionExit::Closed(reason), _) => {
                    if let CloseReason::Frame(error) = reason {
                        log_refused_frame(&connection.context, error);
                    }
                    log_close(connection.context.id, connection.context.peer, &reason);
                }
                (ConnectionExit::Resting, _) => return rest(connection),
                (ConnectionExit::Preface, Some(handler)) => {
                    hand_over(connection, &*handler, stop)?.await;
                }
                (ConnectionExit::Preface, None) => {}
            }
            None
        }
    }

    fn on_ended(
        &self,
        connections: &mut OpenConnections,
        ended: Result<(Id, Option<ParkedConnection>), JoinError>,
    ) {
        let id = match &ended {
            Ok((id, _left)) => *id,
            Err(failed) => failed.id(),
        };
        let Some(ip) = connections.on_task_ended(id) else {
            return;
        };
        match ended {
            Ok((_id, Some(resting))) => return self.on_resting(connections, resting),
            Err(failed) if failed.is_panic() => {
                self.counters.panicked.fetch_add(1, Ordering::Relaxed);
                error!(listener = %self.name, %failed, "closed a connection because its task panicked");
            }
            Ok(_) | Err(_) => {}
        }
        self.on_closed(connections, ip);
    }

    fn on_closed(&self, connections: &mut OpenConnections, ip: IpAddr) {
        self.counters.open.fetch_sub(1, Ordering::Relaxed);
        connections.on_closed(ip);
    }

    fn on_resting(&self, connections: &mut OpenConnections, resting: ParkedConnection) {
        let ip = resting.ip();
        // The credential may have been revoked after the connection's task ended.
        if resting.is_revoked() {
            return self.on_closed(connections, ip);
        }
        match connections.resting.insert(resting) {
            Ok(()) => {
                self.counters.resting.fetch_add(1, Ordering::Relaxed);
            }
            Err(error) => self.on_lost(connections, ip, &error),
        }
    }

    fn on_lost(&self, connections: &mut OpenConnections, ip: IpAddr, error: &io::Error) {
        warn!(listener = %self.name, %ip, %error, "lost an idle connection");
        self.on_closed(connections, ip);
    }

    fn on_woken(
        &self,
        connections: &mut OpenConnections,
        woken: Vec<u64>,
        stop: &CancellationToken,
    ) {
        for id in woken {
            if let Some(resting) = connections.resting.remove(id) {
                self.counters.resting.fetch_sub(1, Ordering::Relaxed);
                self.resume(connections, resting, stop);
            }
        }
    }

    /// Starts a task for a connection that was idle.
    fn resume(
        &self,
        connections: &mut OpenConnections,
        resting: ParkedConnection,
        stop: &CancellationToken,
    ) {
        let (ip, history) = (resting.ip(), resting.history.clone());
        match resting.resume(&self.name) {
            Ok((stream, context)) => {
                connections.spawn(ip, self.run(stream, context, history, stop.child_token()));
            }
            Err(error) => self.on_lost(connections, ip, &error),
        }
    }

    /// Closes connections that have been idle for `connections.max.idle.ms`.
    fn sweep(&self, connections: &mut OpenConnections) {
        let idle = self.shared.limits.idle;
        // The machine has been up for less than `idle`, so no connection can be due.
        let Some(then) = Instant::now().checked_sub(idle) else {
            return;
        };
        self.close_resting(connections, then, &CloseReason::Idle(idle));
    }

    /// Closes the resting connections without traffic since `then`.
    fn close_resting(
        &self,
        connections: &mut OpenConnections,
        then: Instant,
        reason: &CloseReason,
    ) {
        for resting in connections
            .resting
            .take_if(|parked| parked.last_traffic <= then)
        {
            self.on_rest_ended(connections, &resting, reason);
        }
    }

    /// Closes the connections whose credentials are revoked. Those with a task close themselves.
    fn close_revoked(&self, connections: &mut OpenConnections) {
        if let Some(sasl) = &self.shared.authenticator
            && self.shared.sessions.revoke(&*sasl.accounts, &self.name)
        {
            for resting in connections.resting.take_if(ParkedConnection::is_revoked) {
                self.on_rest_ended(connections, &resting, &CloseReason::Refused(REVOKED));
            }
        }
    }

    async fn on_accept_error(&self, connections: &mut OpenConnections, error: &io::Error) {
        // Only this connection failed in the kernel's queue; the next one can be accepted.
        if matches!(
            error.kind(),
            io::ErrorKind::ConnectionAborted | io::ErrorKind::ConnectionReset
        ) {
            return;
        }
        warn!(listener = %self.name, %error, "temporarily unable to accept connections");
        if !descriptors::are_used_up(error) || !self.free_connection_slot(connections) {
            sleep(ACCEPT_PAUSE).await;
        }
    }

    /// Closes the connection that has been silent for longest, so that a new one can be served; its client reconnects
    /// when it has something to send. Returns whether there was such a connection.
    fn free_connection_slot(&self, connections: &mut OpenConnections) -> bool {
        let Some(resting) = connections.resting.take_most_silent() else {
            return false;
        };
        warn!(
            listener = %self.name,
            "too many files are open, so the longest-idle connections are closed; raise \
             LimitNOFILE or ulimit -Hn"
        );
        self.on_rest_ended(connections, &resting, &CloseReason::Crowded);
        true
    }

    fn on_rest_ended(
        &self,
        connections: &mut OpenConnections,
        resting: &ParkedConnection,
        reason: &CloseReason,
    ) {
        self.counters.resting.fetch_sub(1, Ordering::Relaxed);
        log_close(resting.id, resting.peer, reason);
        self.on_closed(connections, resting.ip());
    }
}

/// Sets the options of an accepted socket.
fn set_options(stream: &TcpStream, limits: &ListenerLimits) -> io::Result<()> {
    // Otherwise a response would wait until the peer has acknowledged the previous one.
    stream.set_nodelay(true)?;
    // A client that lost power never closes its connection, and `connections.max.idle.ms` may be off.
    set_socket_keepalive(stream, true)?;
    limits.send_buffer.apply(stream)
}

/// Gives a connection to the handler of HTTP/2. It counts until the handler drops its `ConnectionPermit`, which the future waits for.
/// That is boxed because the tasks of all other connections would be larger by its size.
fn hand_over<S: RequestService>(
    connection: ServerConnection<TcpStream, S>,
    handler: &dyn PrefaceHandler,
    stop: CancellationToken,
) -> Option<Pin<Box<dyn Future<Output = ()> + Send>>> {
    let (permit, is_free) = ConnectionPermit::take();
    // Without a descriptor the connection ends here.
    let guarding = connection
        .session_end()
        .guard(&connection.io, is_free)
        .ok()?;
    let (socket, context) = connection.into_preface();
    handler.take_over(socket.map(ServerSocket::Plain), context, permit);
    Some(Box::pin(async move {
        let _free = stop.run_until_cancelled(guarding).await;
    }))
}

/// Keeps of a connection what it needs while it rests.
fn rest<S: RequestService>(connection: ServerConnection<TcpStream, S>) -> Option<ParkedConnection> {
    let history = connection.history();
    // If the socket cannot leave the runtime, the connection is closed.
    let socket = connection.io.into_std().ok()?;
    Some(ParkedConnection {
        socket,
        id: connection.context.id,
        peer: connection.context.peer,
        principal: connection.context.principal,
        entry: connection.context.entry,
        history,
        last_traffic: connection.last_traffic,
    })
}

pub(super) fn log_close(id: u64, peer: SocketAddr, reason: &CloseReason) {
    debug!(connection = id, %peer, %reason, "connection closed");
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::{SendBufferSize, bind};
    use rustix::net::sockopt::{socket_keepalive, socket_send_buffer_size};

    /// Returns both ends of a connection, the client's first.
    async fn pair() -> (TcpStream, TcpStream) {
        let listener = bind(([127, 0, 0, 1], 0).into()).expect("bound");
        let address = listener.local_addr().expect("bound");
        let (connected, accepted) = tokio::join!(TcpStream::connect(address), listener.accept());
        (connected.expect("connected"), accepted.expect("accepted").0)
    }

    #[tokio::test]
    async fn the_kernel_buffers_no_more_of_a_reply_than_the_limits_allow() {
        let (_peer, stream) = pair().await;
        let limits = ListenerLimits {
            send_buffer: SendBufferSize::Fixed(50_000),
            ..ListenerLimits::default()
        };
        set_options(&stream, &limits).expect("set");
        // Linux reports twice the bytes that were set, because it counts its own overhead.
        assert_eq!(socket_send_buffer_size(&stream), Ok(100_000));
        assert!(stream.nodelay().expect("asked"));
        assert_eq!(socket_keepalive(&stream), Ok(true));
    }

    #[tokio::test]
    async fn the_default_send_buffer_is_autotuned_and_limits_only_unsent_bytes() {
        let (_peer, stream) = pair().await;
        let socket = socket2::SockRef::from(&stream);
        socket.set_tcp_congestion(b"reno").expect("always allowed");
        let autotuned = socket_send_buffer_size(&stream);
        set_options(&stream, &ListenerLimits::default()).expect("set");
        assert_eq!(socket_send_buffer_size(&stream), autotuned);
        assert_eq!(socket.tcp_notsent_lowat().expect("asked"), 256 * 1024);
    }

    struct Silent;

    impl RequestService for Silent {
        fn dispatch(
            &self,
            _connection: &ConnectionContext,
            _frame: bytes::Bytes,
        ) -> crate::server::ServiceReply {
            crate::server::ServiceReply::None
        }
    }

    #[tokio::test]
    async fn an_active_connection_needs_little_memory_besides_its_buffers() {
        let (_peer, stream) = pair().await;
        let server = SocketServer::new("TEST", ListenerLimits::default(), Arc::new(Silent));
        let context = ConnectionContext {
            id: 1,
            peer: stream.peer_addr().expect("connected"),
            local: stream.local_addr().expect("connected"),
            listener: "TEST".into(),
            opened: Some(Instant::now()),
            principal: None,
            has_delegation_token: false,
            entry: None,
        };
        let task = server.run(
            stream,
            context,
            ConnectionHistory::NEW,
            CancellationToken::new(),
        );
        assert!(size_of_val(&task) <= 840, "{}", size_of_val(&task));
        assert!(size_of::<ParkedConnection>() <= 96);
    }

    #[tokio::test]
    async fn without_a_limit_the_system_chooses_the_buffer_size() {
        let (peer, stream) = pair().await;
        let limits = ListenerLimits {
            send_buffer: SendBufferSize::System,
            ..ListenerLimits::default()
        };
        let before = socket_send_buffer_size(&stream);
        set_options(&stream, &limits).expect("set");
        assert_eq!(socket_send_buffer_size(&stream), before);
        drop(peer);
    }
}
