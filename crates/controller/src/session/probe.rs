//! Checks whether a broker's process still exists after its stream broke.

use std::time::Duration;

use rpc::transport::PeerConnector;
use tokio::time::timeout;

/// How long one connection attempt may take. On the same machine, a refusal comes within microseconds.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(300);

/// The pauses between two checks. A process that ends closes its sockets one by one, so its port may still accept
/// connections when its stream has ended. After the last pause, the checks continue at that interval.
const PAUSES_MS: [u64; 9] = [0, 2, 5, 10, 20, 50, 100, 200, 400];

/// Repeats the check until all of these `host:port` refuse connections, for at most `at_most`. Returns whether they
/// did.
///
/// A single address that does not refuse is enough to assume that the process exists. For example, a broker on
/// another machine may advertise `localhost`, where this machine refuses connections.
///
/// # Cancel safety
/// Cancel-safe.
pub(crate) async fn until_refused(addresses: Vec<String>, at_most: Duration) -> bool {
    let looking = async {
        let last = PAUSES_MS.last().copied();
        for pause_ms in PAUSES_MS
            .into_iter()
            .chain(std::iter::repeat_with(|| last.unwrap_or(400)))
        {
            tokio::time::sleep(Duration::from_millis(pause_ms)).await;
            if all_refuse(&addresses).await {
                return;
            }
        }
    };
    timeout(at_most, looking).await.is_ok()
}

async fn all_refuse(addresses: &[String]) -> bool {
    for address in addresses {
        if !dial_is_refused(address.clone()).await {
            return false;
        }
    }
    !addresses.is_empty()
}

/// Whether this `host:port` refuses connections: the host is up, but no process listens. Any other result, in
/// particular silence, proves nothing.
async fn dial_is_refused(address: String) -> bool {
    let looked = timeout(CONNECT_TIMEOUT, PeerConnector::tcp(address).is_refused()).await;
    looked.unwrap_or(false)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::net::{TcpListener, TcpSocket};

    #[tokio::test]
    async fn a_listening_port_is_alive_and_a_closed_one_is_not() -> std::io::Result<()> {
        // Bound without listening, so that no other process gets the port meanwhile.
        let socket = TcpSocket::new_v4()?;
        socket.bind(([127, 0, 0, 1], 0).into())?;
        let closed = socket.local_addr()?.to_string();
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let alive = listener.local_addr()?.to_string();
        assert!(!dial_is_refused(alive.clone()).await);
        assert!(dial_is_refused(closed.clone()).await);
        assert!(!all_refuse(&[closed.clone(), alive]).await);
        assert!(!all_refuse(&[]).await);
        assert!(until_refused(vec![closed], CONNECT_TIMEOUT).await);
        Ok(())
    }
}
