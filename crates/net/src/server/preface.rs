//! HTTP/2 on a Kafka listener. Its connections begin with "PRI ". Read as the length of a Kafka frame that would be 1.3
//! GB, which is never valid, so one port can serve both.

use std::fmt;
use std::io::{self, IoSlice};
use std::os::fd::AsFd as _;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::{Buf as _, Bytes};
use rustix::net::Shutdown;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until};

use super::sasl_sessions::RevocationToken;
use super::{ConnectionContext, ServerSocket};

/// The first four bytes of an HTTP/2 connection.
pub const PREFACE: &[u8; 4] = b"PRI ";

/// Takes over connections that speak HTTP/2.
pub trait PrefaceHandler: fmt::Debug + Send + Sync + 'static {
    /// Receives the socket, with the bytes that were already read in front. The handler owns it from here on. It must
    /// not block, but serve the socket in a task of its own.
    ///
    /// The listener counts the connection until `place` is dropped.
    fn take_over(
        &self,
        socket: PrefixedStream<ServerSocket>,
        connection: ConnectionContext,
        permit: ConnectionPermit,
    );
}

/// Keeps a connection counted towards `max.connections` and `max.connections.per.ip` until it is dropped.
#[derive(Debug)]
pub struct ConnectionPermit {
    /// The listener waits until this sender is dropped.
    _taken: oneshot::Sender<()>,
}

impl ConnectionPermit {
    /// A place, and a receiver that fails once the place is dropped.
    pub(super) fn take() -> (Self, oneshot::Receiver<()>) {
        let (taken, free) = oneshot::channel();
        (Self { _taken: taken }, free)
    }
}

/// What ends the SASL session of a connection that was handed over.
pub(super) struct SessionEnd {
    /// When the client's token expires.
    pub(super) expiry: Option<Instant>,
    pub(super) revocation: Option<RevocationToken>,
}

impl SessionEnd {
    /// Returns a future that closes the socket when the session ends. It completes once the handler has dropped its
    /// [`ConnectionPermit`].
    ///
    /// # Errors
    /// No file descriptor is left.
    pub(super) fn guard(
        self,
        socket: &TcpStream,
        mut is_free: oneshot::Receiver<()>,
    ) -> io::Result<impl Future<Output = ()> + Send + use<>> {
        // A duplicate of the descriptor, because the handler owns the socket.
        let can_end = self.expiry.is_some() || self.revocation.is_some();
        let socket = can_end
            .then(|| socket.as_fd().try_clone_to_owned())
            .transpose()?;
        Ok(async move {
            if let Some(socket) = socket {
                let revocation = self.revocation.unwrap_or_default();
                let expiry = sleep_until(self.expiry.unwrap_or_else(Instant::now));
                tokio::select! {
                    biased;
                    _free = &mut is_free => return,
                    () = revocation.cancelled() => {}
                    () = expiry, if self.expiry.is_some() => {}
                }
                // The client may have closed it just now.
                let _closed = rustix::net::shutdown(&socket, Shutdown::Both);
            }
            let _free = is_free.await;
        })
    }
}

/// A stream with bytes in front that were already read from it.
#[derive(Debug)]
pub struct PrefixedStream<IO> {
    prefix: Bytes,
    io: IO,
}

impl<IO> PrefixedStream<IO> {
    pub(crate) fn new(prefix: Bytes, io: IO) -> Self {
        Self { prefix, io }
    }

    /// The same bytes in front of another form of the stream.
    pub(crate) fn map<T>(self, form: impl FnOnce(IO) -> T) -> PrefixedStream<T> {
        PrefixedStream {
            prefix: self.prefix,
            io: form(self.io),
        }
    }

    /// The bytes in front that were not read again yet, and the stream itself.
    pub fn into_parts(self) -> (Bytes, IO) {
        (self.prefix, self.io)
    }
}

impl<IO: AsyncRead + Unpin> AsyncRead for PrefixedStream<IO> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.prefix.is_empty() {
            return Pin::new(&mut self.io).poll_read(cx, buf);
        }
        let count = self.prefix.len().min(buf.remaining());
        buf.put_slice(&self.prefix[..count]);
        self.prefix.advance(count);
        Poll::Ready(Ok(()))
    }
}

impl<IO: AsyncWrite + Unpin> AsyncWrite for PrefixedStream<IO> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.io.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(cx)
    }
}
