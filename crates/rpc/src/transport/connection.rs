//! A connection, accepted or opened by this process.

use std::any::Any;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use std::{fmt, io};

use bytes::{Buf, Bytes};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};
use tokio::net::TcpStream;
use tonic::transport::server::Connected;

use super::first_bytes::FirstBytes;
use super::idle_timer::IdleTimer;
use super::isolation;

/// A bidirectional byte stream between two nodes.
#[derive(Debug)]
pub struct RpcConnection {
    /// Bytes that were read to recognise the protocol, and are read again first.
    read: Bytes,
    socket: Socket,
    /// Dropped when the connection ends, or when [`release`](Self::release) says that it belongs to another node.
    held: Vec<ConnectionGuard>,
    idle: Option<Box<IdleTimer>>,
    /// Set until the peer has sent its first bytes.
    first_bytes: Option<Box<FirstBytes>>,
    carries_only_replication: bool,
    refuses_audits: bool,
}

/// What the peer of a connection is allowed to do.
#[derive(Clone, Copy, Debug)]
pub struct PeerPermissions {
    /// Whether the peer may audit replicas, which reveals information about all topics.
    pub may_audit: bool,
}

/// Anything that counts the connection until it is dropped.
type ConnectionGuard = Box<dyn Any + Send + Sync>;

/// An encrypted stream. As with a socket, written bytes must be sent without a flush.
pub trait EncryptedStream:
    AsyncRead + AsyncWrite + fmt::Debug + Unpin + Send + Sync + 'static
{
}

impl<T: AsyncRead + AsyncWrite + fmt::Debug + Unpin + Send + Sync + 'static> EncryptedStream for T {}

#[derive(Debug)]
enum Socket {
    Tcp(TcpStream),
    /// A pipe within the process.
    Pipe(DuplexStream),
    Encrypted(Box<dyn EncryptedStream>),
}

impl From<TcpStream> for RpcConnection {
    fn from(socket: TcpStream) -> Self {
        Self::new(Socket::Tcp(socket))
    }
}

impl From<DuplexStream> for RpcConnection {
    fn from(pipe: DuplexStream) -> Self {
        Self::new(Socket::Pipe(pipe))
    }
}

impl RpcConnection {
    const fn new(socket: Socket) -> Self {
        Self {
            read: Bytes::new(),
            socket,
            held: Vec::new(),
            idle: None,
            first_bytes: None,
            carries_only_replication: false,
            refuses_audits: false,
        }
    }

    /// A connection over an encrypted stream.
    #[must_use]
    pub fn encrypted(stream: impl EncryptedStream) -> Self {
        Self::new(Socket::Encrypted(Box::new(stream)))
    }

    /// Checks what the other end sends first.
    pub(super) fn expecting(mut self, first_bytes: FirstBytes) -> Self {
        self.first_bytes = Some(Box::new(first_bytes));
        self
    }

    /// Refuses everything but replication and requests by brokers with a token, for a listener on which brokers do not
    /// expect each other.
    #[must_use]
    pub const fn only_for_replication(mut self) -> Self {
        self.carries_only_replication = true;
        self
    }

    /// Refuses audits, for a caller that may not see what is in all topics.
    #[must_use]
    pub const fn without_audits(mut self) -> Self {
        self.refuses_audits = true;
        self
    }

    pub(crate) const fn carries_only_replication(&self) -> bool {
        self.carries_only_replication
    }

    /// Keeps `held` until the connection ends, or is known to belong to another node.
    #[must_use]
    pub fn holding(mut self, held: impl Any + Send + Sync) -> Self {
        self.held.push(Box::new(held));
        self
    }

    /// Drops what counts the connection, because it belongs to another node.
    pub(crate) fn release(&mut self) {
        self.held = Vec::new();
    }

    /// Makes the connection fail after it has been idle for `idle_max`.
    pub(crate) fn ending_after(mut self, idle_max: Duration) -> Self {
        self.idle = Some(Box::new(IdleTimer::new(idle_max)));
        self
    }

    /// Pending while a drill isolates this process.
    fn poll_connected(&self, cx: &Context<'_>) -> Poll<()> {
        match self.socket {
            Socket::Pipe(_) => Poll::Ready(()),
            Socket::Tcp(_) | Socket::Encrypted(_) => isolation::poll_connected(cx),
        }
    }

    fn on_bytes(&mut self, count: usize) {
        if let Some(idle) = &mut self.idle {
            idle.on_bytes(count);
        }
    }

    /// Puts all bytes back that were read, in front of those that were put back earlier and have not been read yet.
    #[must_use]
    pub fn put_back(self, read: Bytes) -> Self {
        let read = [read, self.read].concat().into();
        Self { read, ..self }
    }
}

impl AsyncRead for RpcConnection {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let connection = self.get_mut();
        ready!(connection.poll_connected(cx));
        let read = &mut connection.read;
        if read.has_remaining() {
            if let Some(expected) = connection.first_bytes.take() {
                expected.check(read)?;
            }
            let n = read.remaining().min(buf.remaining());
            buf.put_slice(&read.split_to(n));
            return Poll::Ready(Ok(()));
        }
        let before = buf.filled().len();
        let polled = match &mut connection.socket {
            Socket::Tcp(s) => Pin::new(s).poll_read(cx, buf),
            Socket::Pipe(s) => Pin::new(s).poll_read(cx, buf),
            Socket::Encrypted(s) => Pin::new(s).poll_read(cx, buf),
        };
        if polled.is_ready() {
            connection.on_bytes(buf.filled().len() - before);
            if let Some(expected) = connection.first_bytes.take() {
                return Poll::Ready(match polled {
                    Poll::Ready(Err(error)) => Err(expected.explain(error)),
                    _ => expected.check(buf.filled().get(before..).unwrap_or_default()),
                });
            }
            return polled;
        }
        let Some(idle) = &mut connection.idle else {
            return Poll::Pending;
        };
        ready!(idle.poll(cx));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl AsyncWrite for RpcConnection {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        let connection = self.get_mut();
        ready!(connection.poll_connected(cx));
        let polled = match &mut connection.socket {
            Socket::Tcp(s) => Pin::new(s).poll_write(cx, buf),
            Socket::Pipe(s) => Pin::new(s).poll_write(cx, buf),
            Socket::Encrypted(s) => Pin::new(s).poll_write(cx, buf),
        };
        if let Poll::Ready(Ok(count)) = polled {
            connection.on_bytes(count);
        }
        polled
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.get_mut().socket {
            Socket::Tcp(s) => Pin::new(s).poll_flush(cx),
            Socket::Pipe(s) => Pin::new(s).poll_flush(cx),
            Socket::Encrypted(s) => Pin::new(s).poll_flush(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.get_mut().socket {
            Socket::Tcp(s) => Pin::new(s).poll_shutdown(cx),
            Socket::Pipe(s) => Pin::new(s).poll_shutdown(cx),
            Socket::Encrypted(s) => Pin::new(s).poll_shutdown(cx),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let connection = self.get_mut();
        ready!(connection.poll_connected(cx));
        let polled = match &mut connection.socket {
            Socket::Tcp(s) => Pin::new(s).poll_write_vectored(cx, bufs),
            Socket::Pipe(s) => Pin::new(s).poll_write_vectored(cx, bufs),
            Socket::Encrypted(s) => Pin::new(s).poll_write_vectored(cx, bufs),
        };
        if let Poll::Ready(Ok(count)) = polled {
            connection.on_bytes(count);
        }
        polled
    }

    fn is_write_vectored(&self) -> bool {
        match &self.socket {
            Socket::Tcp(s) => s.is_write_vectored(),
            Socket::Pipe(s) => s.is_write_vectored(),
            Socket::Encrypted(s) => s.is_write_vectored(),
        }
    }
}

impl Connected for RpcConnection {
    type ConnectInfo = PeerPermissions;

    fn connect_info(&self) -> PeerPermissions {
        PeerPermissions {
            may_audit: !self.refuses_audits,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    #[tokio::test]
    async fn bytes_that_were_put_back_are_read_first() -> io::Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let mut dialled = TcpStream::connect(listener.local_addr()?).await?;
        let (socket, _) = listener.accept().await?;
        dialled.write_all(b" * HTTP/2.0").await?;
        dialled.shutdown().await?;

        let mut connection = RpcConnection::from(socket).put_back(Bytes::from_static(b"PRI"));
        let mut all = Vec::new();
        connection.read_to_end(&mut all).await?;
        assert_eq!(all, b"PRI * HTTP/2.0");
        Ok(())
    }

    #[tokio::test(start_paused = true)]
    async fn pings_alone_do_not_keep_a_connection_open() {
        const TIMEOUT: Duration = Duration::from_secs(60);
        let (mut near, far) = tokio::io::duplex(1 << 10);
        let held = std::sync::Arc::new(());
        let far = RpcConnection::from(far).holding(std::sync::Arc::clone(&held));
        let mut far = far.ending_after(TIMEOUT);
        let mut buffer = [0; 100];
        let began = tokio::time::Instant::now();
        tokio::time::sleep(TIMEOUT / 2).await;
        near.write_all(&[0; 100]).await.expect("open");
        far.read_exact(&mut buffer).await.expect("open");
        for _ in 0..3 {
            tokio::time::sleep(TIMEOUT / 8).await;
            near.write_all(&[0; 17]).await.expect("open");
            far.read_exact(&mut buffer[..17]).await.expect("open");
        }
        let ended = far.read_u8().await.expect_err("idle");
        assert_eq!(ended.kind(), io::ErrorKind::TimedOut);
        assert!(began.elapsed() >= TIMEOUT * 3 / 2 && began.elapsed() < TIMEOUT * 2);
        far.release();
        assert_eq!(std::sync::Arc::strong_count(&held), 1);
    }

    #[tokio::test]
    async fn bytes_that_are_put_back_twice_keep_their_order() -> io::Result<()> {
        let (socket, _) = tokio::io::duplex(1);
        let mut connection = RpcConnection::from(socket).put_back("abcd".into());
        let mut start = [0; 2];
        connection.read_exact(&mut start).await?;
        let mut connection = connection.put_back(Bytes::copy_from_slice(&start));
        let mut all = String::new();
        connection.read_to_string(&mut all).await?;
        assert_eq!(all, "abcd");
        Ok(())
    }
}
