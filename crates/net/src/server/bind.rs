//! Binds the addresses that a node listens on.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use tokio::net::{TcpListener, TcpSocket};

/// Length of the kernel's queue of new connections: enough for thousands of clients that reconnect at once.
const BACKLOG: u32 = 4096;

/// Binds and listens, with the options that [`SocketServer::serve`](super::SocketServer::serve) needs.
///
/// # Errors
/// The errors of `bind` and `listen`.
pub fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() {
        TcpSocket::new_v4()
    } else {
        TcpSocket::new_v6()
    }?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

/// Listens on every address of this machine, as [`bind`] does on one.
///
/// # Errors
/// The errors of [`bind`].
pub fn bind_everywhere(port: u16) -> io::Result<TcpListener> {
    bind_everywhere_with(bind, port)
}

fn bind_everywhere_with<T>(bind: impl Fn(SocketAddr) -> io::Result<T>, port: u16) -> io::Result<T> {
    // One IPv6 socket takes IPv4 as well, on machines that have IPv6.
    bind((Ipv6Addr::UNSPECIFIED, port).into())
        .or_else(|_| bind((Ipv4Addr::UNSPECIFIED, port).into()))
}

#[cfg(test)]
mod tests {
    use rustix::io::Errno;

    use super::*;

    #[test]
    fn a_machine_without_ipv6_listens_on_its_ipv4_addresses() {
        let without_ipv6 = |address: SocketAddr| match address.is_ipv6() {
            true => Err(Errno::AFNOSUPPORT.into()),
            false => Ok(address.to_string()),
        };
        let bound = bind_everywhere_with(without_ipv6, 9093);
        assert_eq!(bound.expect("bound"), "0.0.0.0:9093");
    }

    #[test]
    fn one_ipv6_socket_takes_both_kinds_of_connections() {
        let bound = bind_everywhere_with(|address| Ok(address.to_string()), 9093);
        assert_eq!(bound.expect("bound"), "[::]:9093");
    }
}
