//! Waits for resources that may appear late while a machine boots: disks, addresses and DNS names.
//!
//! A service logs one line and waits. A node that is started by hand exits, so that its operator
//! sees at once what is missing.

use std::fmt::Display;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use config::server::{ListenerConfig, ServerConfig};
use tokio::net::{TcpSocket, lookup_host};
use tokio::task::spawn_blocking;
use tokio::time::sleep;
use tracing::{info, warn};

use crate::data;
use crate::failure::FatalError;
use crate::supervisor::SystemdSupervisor;

const LOOK_EVERY: Duration = Duration::from_secs(1);

/// Returns when the node can start.
///
/// # Errors
/// A disk is missing and the node was started by hand, or the disk is there now and belongs to another user: a service is
/// given its folder when it starts anew.
///
/// # Cancel safety
/// Cancel-safe.
pub(super) async fn wait(
    config: &Arc<ServerConfig>,
    supervisor: &SystemdSupervisor,
) -> Result<(), FatalError> {
    let mut notice = Notice::new(supervisor);
    while let Some(missing) = look(config, data::missing_disk).await? {
        if !supervisor.is_there() {
            return Err(FatalError::Data(missing.to_string()));
        }
        notice.wait_for(missing).await;
    }
    if notice.said.is_some() && !look(config, data::may_write).await? {
        let reason = "the disk is mounted now; restarting to get access to its directory";
        return Err(FatalError::Other(reason.to_owned()));
    }
    if supervisor.is_there() {
        let listeners = &config.listeners;
        for listener in listeners.broker.iter().chain(&listeners.controller) {
            while let Some(missing) = missing_address(listener).await {
                notice.wait_for(missing).await;
            }
        }
    }
    notice.end();
    Ok(())
}

/// Looks at the data folders, on a thread that may wait for a disk.
async fn look<T: Send + 'static>(
    config: &Arc<ServerConfig>,
    at: impl FnOnce(&ServerConfig) -> T + Send + 'static,
) -> Result<T, FatalError> {
    let config = Arc::clone(config);
    let seen = spawn_blocking(move || at(&config)).await;
    seen.map_err(|error| FatalError::Other(error.to_string()))
}

/// Says once what is waited for.
struct Notice<'a> {
    supervisor: &'a SystemdSupervisor,
    said: Option<String>,
}

impl<'a> Notice<'a> {
    const fn new(supervisor: &'a SystemdSupervisor) -> Self {
        Self {
            supervisor,
            said: None,
        }
    }

    async fn wait_for(&mut self, missing: impl Display) {
        let missing = missing.to_string();
        if self.said.as_ref() != Some(&missing) {
            warn!("waiting: {missing}");
            self.supervisor.status(format!("waiting: {missing}"));
            self.said = Some(missing);
        }
        sleep(LOOK_EVERY).await;
    }

    fn end(self) {
        if self.said.is_some() {
            info!("everything needed for startup is now available; starting");
        }
    }
}

/// Why the listener's address does not exist yet; `None` if it does, or if anything else is wrong with it, which binding
/// it will tell.
async fn missing_address(listener: &ListenerConfig) -> Option<String> {
    let endpoint = &listener.bind;
    if endpoint.host.is_empty() || endpoint.is_wildcard() {
        return None;
    }
    let name = format!("listeners: {}://{endpoint}", listener.name);
    let remedy = "if it is wrong, correct listeners and restart the service";
    match lookup_host((endpoint.host.as_str(), 0)).await {
        Err(error) => Some(format!(
            "{name}: the host name cannot be resolved yet ({error}); {remedy}"
        )),
        Ok(addresses) => {
            let results: Vec<_> = addresses.map(can_bind).collect();
            let is_missing = |result: &io::Result<()>| matches!(result, Err(e) if e.kind() == ErrorKind::AddrNotAvailable);
            let are_missing = !results.is_empty() && results.iter().all(is_missing);
            are_missing
                .then(|| format!("{name}: this machine does not have that address yet; {remedy}"))
        }
    }
}

/// Whether a socket gets the address, with any port.
fn can_bind(address: SocketAddr) -> io::Result<()> {
    let socket = match address {
        SocketAddr::V4(_) => TcpSocket::new_v4(),
        SocketAddr::V6(_) => TcpSocket::new_v6(),
    };
    socket?.bind(address)
}

#[cfg(test)]
mod tests {
    use config::server::ListenerProtocol;
    use types::HostPort;

    use super::*;

    async fn missing(host: &str) -> Option<String> {
        let listener = ListenerConfig {
            name: "PLAINTEXT".to_owned(),
            protocol: ListenerProtocol::Plaintext,
            bind: HostPort {
                host: host.to_owned(),
                port: 9092,
            },
        };
        missing_address(&listener).await
    }

    #[tokio::test]
    async fn only_an_address_that_the_machine_lacks_is_waited_for() {
        for host in ["", "0.0.0.0", "::", "127.0.0.1", "localhost"] {
            assert_eq!(missing(host).await, None, "{host}");
        }
        // Set aside for documentation, so no machine has it.
        let said = missing("192.0.2.1").await.expect("is missing");
        assert!(said.contains("PLAINTEXT://192.0.2.1:9092"), "{said}");
        // Too long for a name, so that no name server is asked.
        let said = missing(&"a".repeat(64)).await.expect("is missing");
        assert!(said.contains("cannot be resolved yet"), "{said}");
    }
}
