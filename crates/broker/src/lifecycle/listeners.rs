//! The broker's listeners. They are bound early, so that ports are known and conflicts are
//! reported, and accept connections only later.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use config::server::{ListenerConfig, ServerConfig};
use net::server::{ListenerLimits, SendBufferSize, SocketServer, bind, bind_everywhere};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use types::HostPort;

use crate::api::KafkaService;
use crate::error::BrokerError;
use crate::lifecycle::inter_broker::InterBrokerAcceptor;
use crate::state::BrokerState;

use super::connections;
use crate::access::dynamic_security::ListenerSecurity;
use crate::access::{certificates, logins};
use crate::executor::workers::run_blocking;

/// How long requests in flight may take once the broker stops.
const DRAIN: Duration = Duration::from_secs(3);

/// A listener that clients can connect to, though their connections are not accepted yet.
#[derive(Debug)]
pub(crate) struct BoundClientListener {
    pub(crate) name: String,
    pub(crate) address: SocketAddr,
    listener: TcpListener,
    security: ListenerSecurity,
}

/// Binds all of the broker's listeners, and reads their certificates.
///
/// # Errors
/// [`BrokerError::Listen`], [`BrokerError::Certificate`].
pub(crate) async fn bind_all(
    config: &Arc<ServerConfig>,
) -> Result<Vec<BoundClientListener>, BrokerError> {
    let mut bound = Vec::new();
    for listener in &config.listeners.broker {
        let (shared, one) = (Arc::clone(config), listener.clone());
        let tls = run_blocking(move || certificates::read(&shared, &one)).await??;
        bound.push(bind_one(listener, ListenerSecurity::new(config, listener, tls)).await?);
    }
    Ok(bound)
}

/// Applies the dynamic security configs of the current image, so that no connection is made with those of the file.
pub(crate) async fn apply_dynamic_security(bound: &mut [BoundClientListener], state: &BrokerState) {
    for one in bound {
        one.security.catch_up(&state.core).await;
    }
}

async fn bind_one(
    listener: &ListenerConfig,
    security: ListenerSecurity,
) -> Result<BoundClientListener, BrokerError> {
    let failed = |source: std::io::Error| BrokerError::Listen {
        address: format!("{}://{}", listener.name, listener.bind),
        source: Arc::new(source),
    };
    let socket = bind_endpoint(&listener.bind).await.map_err(failed)?;
    Ok(BoundClientListener {
        name: listener.name.clone(),
        address: socket.local_addr().map_err(failed)?,
        listener: socket,
        security,
    })
}

async fn bind_endpoint(endpoint: &HostPort) -> std::io::Result<TcpListener> {
    let port = endpoint.port;
    if endpoint.host.is_empty() {
        return bind_everywhere(port);
    }
    // IPv4 first, as Java's clients expect of `localhost`.
    let resolved = tokio::net::lookup_host((endpoint.host.as_str(), port)).await?;
    let mut addresses: Vec<SocketAddr> = resolved.collect();
    addresses.sort_by_key(SocketAddr::is_ipv6);
    let mut last = std::io::Error::from(std::io::ErrorKind::AddrNotAvailable);
    for address in addresses {
        match bind(address) {
            Ok(listener) => return Ok(listener),
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// Accepts clients on every listener until `stop`. The tasks end once their connections have.
pub(crate) fn serve_all(
    bound: Vec<BoundClientListener>,
    state: &Arc<BrokerState>,
    service: &Arc<KafkaService>,
    inter_broker: &InterBrokerAcceptor,
    stop: &CancellationToken,
) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    for one in bound {
        let preface = match one.name == state.core.config.listeners.inter_broker_name {
            true => inter_broker.clone(),
            false => inter_broker.for_other_listener(),
        };
        let (sender, counts) = watch::channel(connections::counts(state, &one.name));
        let name = one.name.clone();
        tasks.spawn(connections::follow(
            Arc::clone(state),
            name.clone(),
            sender,
            stop.clone(),
        ));
        let mut server =
            SocketServer::new(one.name, limits(&state.core.config), Arc::clone(service))
                .with_connection_counts(counts)
                .with_preface(Arc::new(preface));
        state.metrics.listeners.add(&name, server.counters());
        if let Some(logins) = state.core.config.logins.get(&name) {
            let plain_users = Arc::clone(&one.security.plain_users);
            server = server
                .with_authenticator(logins::gate(&state.core, &name, logins, plain_users))
                .with_credential_versions(state.core.metadata_cache.credential_versions());
        } else if let Some(policy) = &state.core.config.access {
            server = server.with_impersonation(policy.super_users.clone());
        }
        let tls = one.security.acceptor.clone();
        if tls.is_some() || state.core.config.logins.contains_key(&name) {
            tasks.spawn(one.security.follow(Arc::clone(&state.core), stop.clone()));
        }
        if let Some(tls) = tls {
            let shown = Arc::clone(&tls);
            let expiry_ms = move || Some(shown.validity_ms()?.1);
            state.metrics.registry.add_certificate(&name, expiry_ms);
            tasks.spawn(certificates::follow(Arc::clone(&tls), name, stop.clone()));
            server = server.with_tls(tls);
        }
        tasks.spawn(server.serve(one.listener, stop.clone()));
    }
    tasks
}

fn limits(config: &ServerConfig) -> ListenerLimits {
    let sockets = &config.sockets;
    let ours = ListenerLimits::default();
    // Negative numbers say "no limit", which here means our own.
    let or_ours = |configured: i64, ours: usize| usize::try_from(configured).unwrap_or(ours);
    let send_buffer = if config.properties.get("socket.send.buffer.bytes").is_some() {
        // -1 is the system's choice here, as in Kafka.
        usize::try_from(sockets.socket_send_buffer_bytes)
            .map_or(SendBufferSize::System, SendBufferSize::Fixed)
    } else {
        ours.send_buffer
    };
    ListenerLimits {
        max_frame_bytes: or_ours(
            sockets.socket_request_max_bytes.into(),
            ours.max_frame_bytes,
        ),
        send_buffer,
        max_listener_bytes: config.memory.request_bytes,
        idle: sockets.connections_max_idle,
        drain: DRAIN,
        ..ours
    }
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, Ipv4Addr};

    use super::*;

    #[tokio::test]
    async fn localhost_is_reached_over_ipv4() {
        let endpoint = HostPort {
            host: "localhost".to_owned(),
            port: 0,
        };
        let bound = bind_endpoint(&endpoint).await.expect("bound");
        assert!(bound.local_addr().expect("bound").is_ipv4());
    }

    #[tokio::test]
    async fn no_host_means_every_address() {
        let endpoint = HostPort {
            host: String::new(),
            port: 0,
        };
        let bound = bind_endpoint(&endpoint).await.expect("bound");
        let address = bound.local_addr().expect("bound");
        assert!(address.ip().is_unspecified());
        let v4 = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), address.port());
        tokio::net::TcpStream::connect(v4)
            .await
            .expect("reached over IPv4");
    }

    #[test]
    fn no_limit_for_requests_that_wait_is_the_servers_own() {
        let of = |text| {
            let config = crate::tests::server_config(&[("queued.max.request.bytes", text)]);
            limits(&config).max_listener_bytes
        };
        let ours = ListenerLimits::default().max_listener_bytes;
        assert_eq!(["-1", "0", "200000000"].map(of), [ours, ours, 200_000_000]);
    }

    #[test]
    fn the_send_buffer_follows_the_round_trip_unless_it_is_configured() {
        let of = |properties: &[(&str, &str)]| {
            limits(&crate::tests::server_config(properties)).send_buffer
        };
        let key = "socket.send.buffer.bytes";
        assert_eq!(of(&[]), SendBufferSize::InFlightPlus(256 * 1024));
        assert_eq!(of(&[(key, "262144")]), SendBufferSize::Fixed(262_144));
        assert_eq!(of(&[(key, "-1")]), SendBufferSize::System);
    }
}
