//! What a connection needs of its stream besides reading and writing.

use std::os::fd::AsFd as _;
use std::pin::Pin;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;

use crate::tls::FlushingTlsStream;

/// The stream of a client connection.
pub(super) trait ConnectionStream: AsyncRead + AsyncWrite + Unpin {
    /// The socket, if responses go there unencrypted.
    fn plain_socket(&self) -> Option<&TcpStream> {
        None
    }

    fn socket_mut(&mut self) -> Option<&mut TcpStream> {
        None
    }

    /// Registers the socket with the current thread's epoll instead of that of the thread which the task has left. If
    /// that fails for lack of a descriptor, the former thread keeps waking the task.
    fn register_with_current_thread(&mut self) {
        if let Some(socket) = self.socket_mut()
            && let Ok(duplicate) = socket.as_fd().try_clone_to_owned()
            && let Ok(registered) = TcpStream::from_std(duplicate.into())
        {
            *socket = registered;
        }
    }
}

impl ConnectionStream for TcpStream {
    fn plain_socket(&self) -> Option<&TcpStream> {
        Some(self)
    }

    fn socket_mut(&mut self) -> Option<&mut TcpStream> {
        Some(self)
    }
}

impl ConnectionStream for Box<FlushingTlsStream<TlsStream<TcpStream>>> {
    fn socket_mut(&mut self) -> Option<&mut TcpStream> {
        Some(self.get_mut().get_mut().0)
    }
}

/// A stream that other code has accepted.
impl<IO: AsyncRead + AsyncWrite> ConnectionStream for Pin<Box<IO>> {}
