//! Binds a configured address.

use std::io;
use std::net::SocketAddr;

use tokio::net::TcpListener;
use types::HostPort;

/// The socket, and its address with the port that it got.
pub(crate) async fn bind(endpoint: &HostPort) -> io::Result<(TcpListener, SocketAddr)> {
    let socket = match endpoint.is_wildcard() {
        true => net::server::bind_everywhere(endpoint.port)?,
        false => TcpListener::bind((endpoint.host.as_str(), endpoint.port)).await?,
    };
    let address = socket.local_addr()?;
    Ok((socket, address))
}
