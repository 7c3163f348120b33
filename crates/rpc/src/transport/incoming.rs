//! The connections that a server accepts.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures_util::future::{AbortHandle, abortable};
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::{self, error::TrySendError};
use tokio::time::{Sleep, sleep, timeout};
use tokio_stream::Stream;
use types::canonical_peer;

use super::RpcConnection;
use super::first_bytes::FirstBytes;
use super::log_throttle::should_log;

/// How long a caller may take for its handshake.
const HANDSHAKE_MAX: Duration = Duration::from_secs(10);
/// Handshakes at once. For one more, the oldest is given up: those of nodes take milliseconds, and each open one costs
/// the process a file.
const HANDSHAKES_MAX: usize = 256;
/// Pause after an error that says that the machine has run out of a resource, most often of open files.
const PAUSE: Duration = Duration::from_millis(50);

/// Connections to be served, in the order in which they arrived.
#[derive(Debug)]
pub struct IncomingConnections {
    source: Source,
}

#[derive(Debug)]
enum Source {
    Tcp(Listener),
    Guarded(Box<Guarded>),
    Queue(mpsc::Receiver<RpcConnection>),
}

/// A listening socket.
#[derive(Debug)]
struct Listener {
    socket: TcpListener,
    /// Until when nothing is accepted, after a failure.
    pause: Option<Pin<Box<Sleep>>>,
}

impl Listener {
    fn new(socket: TcpListener) -> Self {
        Self {
            socket,
            pause: None,
        }
    }

    fn poll_accept(&mut self, cx: &mut Context<'_>) -> Poll<(TcpStream, SocketAddr)> {
        loop {
            if let Some(pause) = &mut self.pause {
                ready!(pause.as_mut().poll(cx));
                self.pause = None;
            }
            match ready!(self.socket.poll_accept(cx)) {
                Ok((socket, peer)) => {
                    // It fails if the caller has gone.
                    if socket.set_nodelay(true).is_ok() {
                        return Poll::Ready((socket, canonical_peer(peer)));
                    }
                }
                Err(error) => {
                    if should_log("", &error.to_string()) {
                        tracing::warn!(
                            %error,
                            "cannot accept connections from other nodes at the moment"
                        );
                    }
                    self.pause = Some(Box::pin(sleep(PAUSE)));
                }
            }
        }
    }
}

/// A server's handshake in progress. It yields `None` if the client was rejected or has
/// disconnected.
pub type AcceptFuture = Pin<Box<dyn Future<Output = Option<RpcConnection>> + Send>>;

/// A handshake with its number in [`Guarded::order`].
type Handshake = Pin<Box<dyn Future<Output = (u64, Option<RpcConnection>)> + Send>>;

/// A listening socket whose callers have to encrypt, to log in, or both.
struct Guarded {
    listener: Listener,
    accept: Box<dyn Fn(TcpStream, SocketAddr) -> AcceptFuture + Send + Sync>,
    /// All at once, so that a silent caller delays no other.
    handshakes: FuturesUnordered<Handshake>,
    /// Ends handshakes, the oldest first.
    order: BTreeMap<u64, AbortHandle>,
    accepted: u64,
}

impl Guarded {
    fn poll_next(&mut self, cx: &mut Context<'_>) -> Poll<RpcConnection> {
        loop {
            while let Poll::Ready(Some((number, accepted))) = self.handshakes.poll_next_unpin(cx) {
                self.order.remove(&number);
                if let Some(connection) = accepted {
                    return Poll::Ready(connection);
                }
            }
            let (socket, peer) = ready!(self.listener.poll_accept(cx));
            if self.order.len() >= HANDSHAKES_MAX
                && let Some((_number, oldest)) = self.order.pop_first()
            {
                oldest.abort();
            }
            self.begin(socket, peer);
        }
    }

    fn begin(&mut self, socket: TcpStream, peer: SocketAddr) {
        let number = self.accepted;
        self.accepted += 1;
        let in_time = timeout(HANDSHAKE_MAX, (self.accept)(socket, peer));
        let (accepting, handle) = abortable(in_time);
        self.order.insert(number, handle);
        self.handshakes.push(Box::pin(async move {
            let accepted = accepting.await.ok().and_then(Result::ok).flatten();
            let expecting = |it: RpcConnection| it.expecting(FirstBytes::OfCaller(peer));
            (number, accepted.map(expecting))
        }));
    }
}

impl fmt::Debug for Guarded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Guarded")
            .field("listener", &self.listener)
            .finish_non_exhaustive()
    }
}

/// Passes connections to an [`IncomingConnections`]: pipes of this process, or sockets that a Kafka listener has accepted and that
/// speak HTTP/2.
#[derive(Debug, Clone)]
pub struct IncomingSender(mpsc::Sender<RpcConnection>);

impl IncomingSender {
    /// Passes a connection on. Waits while too many are waiting already.
    ///
    /// # Errors
    /// `ConnectionRefused` if the server has stopped.
    pub async fn send(&self, connection: RpcConnection) -> io::Result<()> {
        let gone = |_| io::Error::new(io::ErrorKind::ConnectionRefused, "the server has stopped");
        self.0.send(connection).await.map_err(gone)
    }

    /// Passes a connection on without waiting.
    ///
    /// # Errors
    /// `WouldBlock` if too many are waiting already, `ConnectionRefused` if the server has stopped. The connection is
    /// closed.
    pub fn try_send(&self, connection: RpcConnection) -> io::Result<()> {
        self.0.try_send(connection).map_err(|error| match error {
            TrySendError::Full(_) => io::Error::from(io::ErrorKind::WouldBlock),
            TrySendError::Closed(_) => io::Error::from(io::ErrorKind::ConnectionRefused),
        })
    }
}

impl IncomingConnections {
    /// Accepts connections from a listening socket.
    #[must_use]
    pub fn tcp(listener: TcpListener) -> Self {
        Self {
            source: Source::Tcp(Listener::new(listener)),
        }
    }

    /// Accepts connections from a listening socket, each once `accept` has made its handshake. That may take ten seconds.
    #[must_use]
    pub fn guarded(
        listener: TcpListener,
        accept: impl Fn(TcpStream, SocketAddr) -> AcceptFuture + Send + Sync + 'static,
    ) -> Self {
        Self {
            source: Source::Guarded(Box::new(Guarded {
                listener: Listener::new(listener),
                accept: Box::new(accept),
                handshakes: FuturesUnordered::new(),
                order: BTreeMap::new(),
                accepted: 0,
            })),
        }
    }

    /// Accepts connections from the returned sender, of which `capacity` may wait.
    #[must_use]
    pub fn queue(capacity: usize) -> (IncomingSender, Self) {
        let (sender, receiver) = mpsc::channel(capacity);
        let source = Source::Queue(receiver);
        (IncomingSender(sender), Self { source })
    }
}

impl Stream for IncomingConnections {
    type Item = io::Result<RpcConnection>;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        match &mut self.get_mut().source {
            Source::Tcp(listener) => listener.poll_accept(cx).map(|(socket, peer)| {
                let connection = RpcConnection::from(socket);
                Some(Ok(connection.expecting(FirstBytes::OfCaller(peer))))
            }),
            Source::Guarded(guarded) => guarded.poll_next(cx).map(|it| Some(Ok(it))),
            Source::Queue(receiver) => receiver.poll_recv(cx).map(|c| c.map(Ok)),
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    #[tokio::test]
    async fn an_ipv4_client_of_an_ipv6_socket_has_its_ipv4_address() -> io::Result<()> {
        let Ok(socket) = TcpListener::bind("[::ffff:127.0.0.1]:0").await else {
            // This machine has no IPv6.
            return Ok(());
        };
        let client = TcpStream::connect(("127.0.0.1", socket.local_addr()?.port())).await?;
        let mut listener = Listener::new(socket);
        let (_socket, peer) = std::future::poll_fn(|cx| listener.poll_accept(cx)).await;
        assert_eq!(peer, client.local_addr()?);
        Ok(())
    }

    #[tokio::test]
    async fn a_thousand_silent_callers_delay_no_other() -> io::Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;
        let mut incoming = IncomingConnections::guarded(listener, |mut socket, _peer| {
            Box::pin(async move {
                socket.read_u8().await.ok()?;
                Some(socket.into())
            })
        });
        // Accepted meanwhile, because a listener has a place for some of them only.
        let calling = async {
            let mut silent = Vec::new();
            for _ in 0..1000 {
                silent.push(TcpStream::connect(address).await?);
            }
            let mut caller = TcpStream::connect(address).await?;
            caller.write_all(b"hi").await?;
            Ok::<_, io::Error>((silent, caller))
        };
        let (called, accepted) = tokio::join!(calling, incoming.next());
        let _callers = called?;
        let mut accepted = accepted.expect("the listener goes on")?;
        assert_eq!(accepted.read_u8().await?, b'i');
        let Source::Guarded(guarded) = &incoming.source else {
            panic!("it has handshakes");
        };
        assert!(guarded.order.len() <= HANDSHAKES_MAX);
        Ok(())
    }
}
