//! How a broker's audit service is reached: at the address that clients use, with the same encryption and login. The
//! broker decides who may audit.

use client::{Address, Client};
use rpc::audit::AuditClient;
use rpc::transport::{
    HandshakeFuture, NodeHandshake, PeerConnector, RpcConnection, TransportConfig,
};
use tokio::net::TcpStream;

/// The audit service of the broker at that address. Connects at the first call, and needs a tokio runtime.
#[must_use]
pub fn audit_service(client: &Client, at: &Address) -> AuditClient {
    AuditClient::new(&connector(client, at), &TransportConfig::default())
}

fn connector(client: &Client, at: &Address) -> PeerConnector {
    if !client.is_encrypted() && !client.has_login() {
        return PeerConnector::tcp(at.to_string());
    }
    let client = client.clone();
    let secure = move |host: String, socket: TcpStream| -> HandshakeFuture {
        let client = client.clone();
        Box::pin(async move {
            let stream = client.secure(&host, socket).await?;
            Ok(RpcConnection::encrypted(stream))
        })
    };
    PeerConnector::with_handshake(
        &at.to_string(),
        NodeHandshake::new(secure, ToString::to_string),
    )
}
