//! How the broker introduces itself to the controllers.

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use config::server::{AdvertisedListener, ServerConfig};
use metadata::feature::FEATURES;
use metadata::v1;
use metadata::{RegisteredListener, SecurityProtocol, SupportedLevels};
use rpc::client::{ControllerClient, RegistrationParams, RegistrationResult};
use storage::{LogDirs, RestartKind};
use tokio::time::{Instant, sleep, timeout};
use tracing::info;
use types::{BrokerEpoch, ErrorCode, Uuid};

use super::listeners::BoundClientListener;
use crate::random::random_uuid;

/// Before a controller that still has a session of this broker's is asked again.
const TAKEN_PAUSE: Duration = Duration::from_millis(500);
/// How often the log says that the broker still waits.
const TELL_INTERVAL: Duration = Duration::from_secs(10);

/// The registration of this start of the process.
pub(crate) fn registration(
    config: &ServerConfig,
    cluster_id: Option<String>,
    incarnation_id: Option<Uuid>,
    log_dirs: &LogDirs,
    bound: &[BoundClientListener],
) -> RegistrationParams {
    let (restart, previous_broker_epoch) = match log_dirs.restart() {
        RestartKind::Clean { broker_epoch } => (v1::Restart::Clean, BrokerEpoch(broker_epoch)),
        RestartKind::ProcessCrash => (v1::Restart::ProcessCrash, BrokerEpoch::NONE),
        RestartKind::MachineCrash => (v1::Restart::Lossy, BrokerEpoch::NONE),
    };
    let (online, offline): (Vec<_>, Vec<_>) = log_dirs
        .status()
        .into_iter()
        .partition(|dir| dir.offline.is_none());
    RegistrationParams {
        broker_id: config.node_id,
        incarnation_id: incarnation_id.unwrap_or_else(random_uuid),
        cluster_id,
        listeners: listeners(config, bound),
        rack: config.rack.clone(),
        features: FEATURES
            .iter()
            .map(|feature| {
                let levels = SupportedLevels {
                    min: feature.min_level,
                    max: feature.max_level,
                };
                (Arc::from(feature.name), levels)
            })
            .collect(),
        log_dirs: online.iter().map(|dir| dir.directory_id).collect(),
        has_offline_log_dir: !offline.is_empty(),
        manifest_counts: log_dirs.manifest_counts_at_start().into_iter().collect(),
        previous_broker_epoch,
        restart,
    }
}

/// Registers. While the session of this broker's former process lives, the controller refuses, as it
/// must: it may not be able to tell that the process is dead. It is asked again, as Kafka's broker
/// does, until `deadline` is over.
///
/// # Errors
/// Refusals and failures of the last try.
pub(crate) async fn register(
    controllers: &ControllerClient,
    registration: &RegistrationParams,
    deadline: Duration,
) -> Result<RegistrationResult, rpc::Error> {
    let deadline = Instant::now() + deadline;
    let mut has_told = false;
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        let mut asking = pin!(controllers.register(registration, left));
        let answer = loop {
            match timeout(TELL_INTERVAL, &mut asking).await {
                Ok(answer) => break answer,
                Err(_) => info!(
                    calling = controllers.addresses().join(","),
                    "waiting for an active controller; a majority of the voters must be up \
                     and reach each other"
                ),
            }
        };
        let is_taken =
            |error: &rpc::Error| error.code() == Some(ErrorCode::DuplicateBrokerRegistration);
        if !answer.as_ref().is_err_and(is_taken) || Instant::now() + TAKEN_PAUSE >= deadline {
            return answer;
        }
        if !std::mem::replace(&mut has_told, true) {
            info!(
                "another process is registered with this broker's id; waiting for its session to end. If that is \
                 another broker, give each one its own node.id or broker.id"
            );
        }
        sleep(TAKEN_PAUSE).await;
    }
}

/// What clients are told, with the real ports of listeners that asked for any.
fn listeners(config: &ServerConfig, bound: &[BoundClientListener]) -> Vec<RegisteredListener> {
    let advertised = config.listeners.advertised.iter();
    advertised
        .map(|listener| advertised_listener(listener, bound))
        .collect()
}

fn advertised_listener(
    listener: &AdvertisedListener,
    bound: &[BoundClientListener],
) -> RegisteredListener {
    let actual = bound.iter().find(|one| one.name == listener.name);
    let port = match (listener.endpoint.port, actual) {
        (0, Some(BoundClientListener { address, .. })) => SocketAddr::port(address),
        (port, _) => port,
    };
    let protocol = u32::try_from(listener.protocol.to_wire()).ok();
    RegisteredListener {
        name: listener.name.as_str().into(),
        host: listener.endpoint.host.as_str().into(),
        port,
        security_protocol: protocol
            .and_then(SecurityProtocol::from_wire)
            .unwrap_or_default(),
    }
}
