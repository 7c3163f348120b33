//! The follower's end of a stream. Connections that open a replication stream, or a stream of requests, are separated
//! from all others.
//!
//! ```text
//!   connection ─► detect ─┬─ Replicate ─► Hello ─► IncomingStream ─► accept | refuse
//!                         ├─ Exchange ──► Hello ─► InterBrokerHandler
//!                         └─ anything else ─► IncomingConnections, for tonic's server
//! ```
//!
//! Clients can connect here as well as brokers. Until a call is accepted, the bytes kept of its connection and the number
//! of such connections are bounded.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_stream::StreamExt as _;
use tokio_util::sync::CancellationToken;
use tonic::Status;

use super::decode::decode;
use super::model::{FollowerFrame, LeaderFrame, StreamHello, StreamWelcome};
use super::pending_connections::{EvictionSignal, PendingConnections};
use super::stream::{ReplicationStreamError, StreamReceiver, StreamSender};
use super::wire::{self as convert, MalformedFrameError};
use crate::http2::{DetectedConnection, Http2Link, StreamingMethod, detect};
use crate::proto::replication::v1 as wire;
use crate::requests::{AdmittedStream, InterBrokerHandler, InterBrokerServer};
use crate::transport::{self, IncomingSender, RpcConnection, TransportConfig};
use wire::follower_message::Message as FromFollower;
use wire::leader_message::Message as FromLeader;

/// Sessions that may wait to be accepted. There is one for each peer and lane, so more of them are a malfunction.
const SESSIONS_WAITING_MAX: usize = 64;
/// Connections for tonic's server. `kcli audit` opens one to each broker.
const OTHERS_MAX: usize = 16;
/// How long a connection for tonic's server may be idle. Longer than it takes to read the part of a log that one answer
/// covers.
const OTHERS_IDLE_MAX: Duration = Duration::from_mins(10);
/// How long a client may take to send its `StreamHello`.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);

/// Receives the leader's frames.
pub type FrameReceiver = StreamReceiver<LeaderFrame>;
/// Sends the follower's frames.
pub type AckSender = StreamSender<FollowerFrame>;

/// Routes accepted connections by the call that they open. [`listen`] creates it, and
/// [`run`](Self::run) runs it.
#[derive(Debug)]
pub struct ReplicationListener {
    connections: transport::IncomingConnections,
    config: Arc<TransportConfig>,
    destinations: Destinations,
}

/// Where a connection goes, depending on its first call.
#[derive(Clone, Debug)]
struct Destinations {
    sessions: mpsc::Sender<IncomingStream>,
    callee: Option<Arc<InterBrokerServer>>,
    others: Others,
}

/// A call whose `StreamHello` has arrived.
enum Opened {
    /// The channel closes if the call is refused.
    Replication(oneshot::Receiver<()>),
    Requests(AdmittedStream),
}

/// Passes connections on to tonic's server.
#[derive(Clone, Debug)]
struct Others {
    connections: IncomingSender,
    free: Arc<Semaphore>,
}

/// Separates the connections of leaders from all others. Returns the listener, the leaders' sessions, and the other
/// connections.
///
/// When the receiver of sessions is dropped, further sessions are refused.
#[must_use]
pub fn listen(
    config: &TransportConfig,
    connections: transport::IncomingConnections,
) -> (
    ReplicationListener,
    mpsc::Receiver<IncomingStream>,
    transport::IncomingConnections,
) {
    let (sessions, receiver) = mpsc::channel(SESSIONS_WAITING_MAX);
    let (connections_of_others, rest) = transport::IncomingConnections::queue(OTHERS_MAX);
    let others = Others {
        connections: connections_of_others,
        free: Arc::new(Semaphore::new(OTHERS_MAX)),
    };
    let listener = ReplicationListener {
        connections,
        config: Arc::new(config.clone()),
        destinations: Destinations {
            sessions,
            callee: None,
            others,
        },
    };
    (listener, receiver, rest)
}

impl ReplicationListener {
    /// Passes the [requests](crate::requests) of other brokers to `handler`. Without one, their calls are refused.
    #[must_use]
    pub fn serving(mut self, handler: Arc<dyn InterBrokerHandler>) -> Self {
        self.destinations.callee = Some(Arc::new(InterBrokerServer::new(handler)));
        self
    }

    /// Accepts connections until `stop`, then waits until the sessions are over. The owners of the sessions must watch
    /// the same signal. Streams of requests end with it.
    ///
    /// # Cancel safety
    /// Dropping the future breaks the sessions.
    pub async fn run(mut self, stop: &CancellationToken) {
        let mut tasks = JoinSet::new();
        let mut unaccepted = PendingConnections::default();
        loop {
            let connection = tokio::select! {
                () = stop.cancelled() => break,
                Some(ended) = tasks.join_next() => {
                    // A panic ends only its own connection. It was logged already.
                    drop(ended);
                    continue;
                }
                connection = self.connections.next() => connection,
            };
            match connection {
                Some(Ok(connection)) => {
                    let (config, to) = (Arc::clone(&self.config), self.destinations.clone());
                    tasks.spawn(serve(
                        connection,
                        config,
                        to,
                        unaccepted.admit(),
                        stop.clone(),
                    ));
                }
                // The connection broke before it was accepted.
                Some(Err(error)) => tracing::debug!(%error, "cannot accept a connection"),
                None => break,
            }
        }
        // Connections without an accepted call are closed at once.
        drop(unaccepted);
        while tasks.join_next().await.is_some() {}
    }
}

impl Others {
    fn take(&self, connection: RpcConnection) {
        if connection.carries_only_replication() {
            return tracing::debug!(
                "closing an HTTP/2 connection: it arrived on the wrong listener"
            );
        }
        let Ok(place) = Arc::clone(&self.free).try_acquire_owned() else {
            return tracing::debug!("closing an HTTP/2 connection: too many connections");
        };
        let connection = connection.holding(place).ending_after(OTHERS_IDLE_MAX);
        if let Err(error) = self.connections.try_send(connection) {
            tracing::debug!(%error, "an HTTP/2 connection was closed");
        }
    }
}

/// Serves a connection until it ends, unless it is for tonic's server.
async fn serve(
    connection: RpcConnection,
    config: Arc<TransportConfig>,
    to: Destinations,
    mut eviction: EvictionSignal,
    stop: CancellationToken,
) {
    let needs_token = connection.carries_only_replication();
    let detected = tokio::select! {
        detected = detect(connection, &config) => detected,
        _evicted = &mut eviction => return,
    };
    let (method, link) = match detected {
        DetectedConnection::Own(method, link) => (method, Arc::<Http2Link>::from(link)),
        DetectedConnection::Other(connection) => return to.others.take(connection),
    };
    let opening = async {
        match (method, &to.callee) {
            (StreamingMethod::Replicate, _) => open(&link, &to.sessions, needs_token)
                .await
                .map(Opened::Replication),
            (StreamingMethod::Exchange, Some(callee)) => {
                callee.admit(&link, &stop).await.map(Opened::Requests)
            }
            (StreamingMethod::Exchange, None) => Err(Status::unimplemented(
                "this listener does not serve inter-broker requests",
            )),
        }
    };
    let mut keeping = pin!(link.keep(&config));
    let opened = tokio::select! {
        biased;
        opened = timeout(HELLO_TIMEOUT, opening) => opened,
        () = &mut keeping => return,
        _evicted = &mut eviction => return,
    };
    let late = |_elapsed| {
        Err(Status::deadline_exceeded(
            "timed out waiting for the hello message",
        ))
    };
    let is_accepted = match opened.unwrap_or_else(late) {
        // The receiver of sessions decides at once. The connection is not evicted meanwhile, because an accepted call
        // needs its keeper.
        Ok(Opened::Replication(accepted)) => accepted.await.is_ok(),
        Ok(Opened::Requests(admitted)) => {
            drop(eviction);
            tokio::join!(biased; keeping, admitted.serve(&link));
            return;
        }
        Err(status) => {
            link.refuse(&status);
            false
        }
    };
    if is_accepted {
        drop(eviction);
        return keeping.await;
    }
    tokio::select! {
        () = keeping => {}
        _evicted = eviction => {}
    }
}

/// Reads the `StreamHello` and passes the session to the receiver. The returned channel closes if the call is refused.
async fn open(
    link: &Arc<Http2Link>,
    sessions: &mpsc::Sender<IncomingStream>,
    needs_token: bool,
) -> Result<oneshot::Receiver<()>, Status> {
    let first = poll_fn(|cx| link.poll_next(cx, decode)).await?;
    let Some(FromLeader::Hello(hello)) = first.and_then(|message| message.message) else {
        return Err(Status::invalid_argument(
            "the first message must be a hello",
        ));
    };
    let malformed = |error: MalformedFrameError| Status::invalid_argument(error.to_string());
    let hello = convert::hello_from_wire(hello).map_err(malformed)?;
    if needs_token && hello.token.is_none() {
        return Err(Status::failed_precondition(
            "the leader must present its token on this listener",
        ));
    }
    let room = sessions.reserve().await;
    let room = room.map_err(|_closed| Status::unavailable(STOPPING))?;
    let (accepted, is_accepted) = oneshot::channel();
    room.send(IncomingStream {
        hello,
        link: Some(Arc::clone(link)),
        accepted: Some(accepted),
    });
    Ok(is_accepted)
}

const STOPPING: &str = "the follower is stopping";

/// A stream that a leader wants to open. Dropping it tells the leader that the follower is
/// stopping.
#[derive(Debug)]
pub struct IncomingStream {
    hello: StreamHello,
    /// `None` once the leader has been answered.
    link: Option<Arc<Http2Link>>,
    accepted: Option<oneshot::Sender<()>>,
}

impl IncomingStream {
    /// The leader's ids and epochs.
    #[must_use]
    pub const fn hello(&self) -> &StreamHello {
        &self.hello
    }

    /// Accepts the session. If the leader is gone by now, both halves return an error when they are used.
    #[must_use]
    pub fn accept(mut self, _welcome: StreamWelcome) -> (AckSender, FrameReceiver) {
        let link = self.link.take().expect("there until it is answered");
        link.accept();
        if let Some(accepted) = self.accepted.take() {
            // The task that serves the connection may have ended with it.
            let _ended = accepted.send(());
        }
        put(&link, FromFollower::Welcome(wire::Welcome {}));
        let acks = AckSender::new(Arc::clone(&link), put_frame);
        (acks, FrameReceiver::new(link, poll_frame))
    }

    /// Refuses the session. The caller may not be a broker at all, so the reason must not help an attacker to guess. A
    /// leader tries again when its metadata changes, or after a pause.
    pub fn refuse(mut self, reason: impl Into<String>) {
        self.answer(&Status::failed_precondition(reason));
    }

    fn answer(&mut self, error: &Status) {
        if let Some(link) = self.link.take() {
            link.refuse(error);
        }
    }
}

impl Drop for IncomingStream {
    fn drop(&mut self) {
        self.answer(&Status::unavailable(STOPPING));
    }
}

fn put(link: &Http2Link, message: FromFollower) {
    link.send_copied(&wire::FollowerMessage {
        message: Some(message),
    });
}

fn put_frame(link: &Http2Link, frame: FollowerFrame) {
    put(
        link,
        FromFollower::Frame(convert::follower_frame_to_wire(frame)),
    );
}

fn poll_frame(
    link: &Http2Link,
    cx: &mut Context<'_>,
) -> Poll<Result<LeaderFrame, ReplicationStreamError>> {
    let message = ready!(link.poll_next(cx, decode));
    let message = message.map_err(|status| ReplicationStreamError::from_status(&status))?;
    Poll::Ready(
        match message.ok_or(ReplicationStreamError::Ended)?.message {
            Some(FromLeader::Frame(frame)) => Ok(convert::leader_frame_from_wire(frame)?),
            Some(FromLeader::Hello(_)) => {
                Err(MalformedFrameError::Field("duplicate hello message").into())
            }
            None => Err(MalformedFrameError::Field("a message without content").into()),
        },
    )
}
