//! Keeps this node out of a running cluster that is too old for a rolling upgrade. It only reads, and runs before the
//! data directories are opened, so that the former version can start on them again.

use std::sync::Arc;
use std::time::Duration;

use config::server::ServerConfig;
use controller::Controller;
use futures_util::future::join_all;
use metadata::feature::{FULL_STOP, RAUDAL_VERSION, RaudalVersion};
use metadata::{Kind, MetadataRecord};
use rpc::client::ControllerEndpoint;
use rpc::transport::NodeDialler;
use rpc::{ControllerClient, TailEvent};
use storage::LogDeps;
use tokio::time::timeout;
use types::NodeId;

use crate::data::blocking;
use crate::failure::FatalError;
use crate::quorum;

/// A controller that takes longer to respond counts as stopped.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
/// The limit for reading a controller's metadata log.
const READ_TIMEOUT: Duration = Duration::from_mins(1);

const REQUIRED_LEVEL: i32 = RaudalVersion::OLDEST.level() as i32;
const VIA_PREVIOUS_RELEASE: &str = "first run `kcli cluster upgrade` while all nodes run 0.5.0";

/// Another controller that has responded.
struct RunningController {
    client: ControllerClient,
    address: String,
    /// The lowest and the highest level of `raudal.version` that it supports.
    min_level: i32,
    max_level: i32,
}

/// Fails if other nodes run an older version, unless the cluster is at the level that this one requires.
pub(super) async fn check(
    config: &Arc<ServerConfig>,
    dialler: &NodeDialler,
    deps: &LogDeps,
) -> Result<(), FatalError> {
    let mut running = running_controllers(config, dialler).await;
    // Without another controller, only the heartbeats of brokers show that the cluster runs.
    if running.is_empty()
        && may_have_older_brokers(config, deps).await?
        && quorum::has_running_broker(config).await?
    {
        // Controllers that have started meanwhile may have migrated the cluster.
        running = running_controllers(config, dialler).await;
        if running.is_empty() {
            return Err(refusal(&format!(
                "a broker still runs below level {REQUIRED_LEVEL} of {RAUDAL_VERSION}. Either {FULL_STOP}, or {VIA_PREVIOUS_RELEASE}"
            )));
        }
    }
    let oldest = running
        .iter()
        .filter(|controller| controller.min_level < REQUIRED_LEVEL)
        .min_by_key(|controller| controller.max_level);
    let Some(oldest) = oldest else {
        return Ok(());
    };
    let address = &oldest.address;
    let reason = match cluster_level(&running).await {
        Some(REQUIRED_LEVEL..) => return Ok(()),
        _ if oldest.max_level < REQUIRED_LEVEL => format!(
            "the controller at {address} runs a version before 0.5.0. Either {FULL_STOP}, or {VIA_PREVIOUS_RELEASE}"
        ),
        // The cluster is being created, and will start at the required level.
        Some(0) => return Ok(()),
        Some(level) => format!(
            "the controller at {address} runs 0.5.0 at level {level} of {RAUDAL_VERSION}, and a rolling upgrade \
             needs level {REQUIRED_LEVEL}. Either {FULL_STOP}, or {VIA_PREVIOUS_RELEASE}"
        ),
        None => {
            return Err(FatalError::Other(format!(
                "cannot read the cluster's level of {RAUDAL_VERSION} from the controller at {address}; start this \
                 node again"
            )));
        }
    };
    Err(refusal(&reason))
}

fn refusal(reason: &str) -> FatalError {
    FatalError::Cluster(format!(
        "cannot join the running cluster: {reason}. This node's data is unchanged"
    ))
}

/// Whether this node is a controller whose stored metadata has other brokers, and is below the required level. That is
/// assumed for a store that cannot be read before it is opened, such as one of version 0.1.0.
async fn may_have_older_brokers(
    config: &Arc<ServerConfig>,
    deps: &LogDeps,
) -> Result<bool, FatalError> {
    if !config.roles.controller {
        return Ok(false);
    }
    let (config, disk) = (Arc::clone(config), Arc::clone(&deps.disk));
    blocking(move || {
        let Ok(stored) = Controller::stored_image(&config, &*disk) else {
            return Ok(true);
        };
        Ok(stored.is_some_and(|image| {
            RaudalVersion::of(&image) < RaudalVersion::OLDEST
                && image.brokers().any(|broker| broker.id != config.node_id)
        }))
    })
    .await
}

async fn running_controllers(
    config: &ServerConfig,
    dialler: &NodeDialler,
) -> Vec<RunningController> {
    let endpoints = quorum::other_controllers(config, dialler).into_iter();
    let responses = join_all(endpoints.map(|endpoint| introduce(config, dialler, endpoint))).await;
    responses.into_iter().flatten().collect()
}

async fn introduce(
    config: &ServerConfig,
    dialler: &NodeDialler,
    endpoint: ControllerEndpoint,
) -> Option<RunningController> {
    let address = endpoint.connector.address()?.to_owned();
    let client = quorum::client_of(config, dialler, vec![endpoint]);
    let features = timeout(RESPONSE_TIMEOUT, client.supported_features());
    let features = features.await.ok()?.ok()?;
    let own = features
        .iter()
        .find(|feature| feature.name == RAUDAL_VERSION);
    // Version 0.1.0 reports no features.
    let (min_level, max_level) = own.map_or((1, 1), |own| (own.min_level, own.max_level));
    Some(RunningController {
        client,
        address,
        min_level,
        max_level,
    })
}

/// The highest level that one of the controllers has committed, since the others may lag. `None` if none that supports the
/// required level can be read.
async fn cluster_level(controllers: &[RunningController]) -> Option<i32> {
    let mut highest = None;
    let capable = controllers
        .iter()
        .filter(|controller| controller.max_level >= REQUIRED_LEVEL);
    for controller in capable {
        if let Ok(Ok(level)) = timeout(READ_TIMEOUT, committed_level(&controller.client)).await {
            highest = highest.max(Some(level));
        }
        if highest >= Some(REQUIRED_LEVEL) {
            break;
        }
    }
    highest
}

/// Reads the metadata log until it ends or has the required level. 0 if it has no level yet.
async fn committed_level(client: &ControllerClient) -> Result<i32, rpc::Error> {
    let mut tail = client.tail(0, NodeId::NONE);
    let mut level = 0;
    while level < REQUIRED_LEVEL {
        match tail.next().await? {
            TailEvent::Snapshot { records, .. } | TailEvent::Entry { records, .. } => {
                level = records.iter().filter_map(level_of).fold(level, i32::max);
            }
            TailEvent::HighWatermark(last) if last < tail.next_offset() => break,
            TailEvent::HighWatermark(_) => {}
        }
    }
    Ok(level)
}

fn level_of(record: &MetadataRecord) -> Option<i32> {
    match &record.kind {
        Some(Kind::FeatureLevel(feature)) if feature.name == RAUDAL_VERSION => Some(feature.level),
        _ => None,
    }
}
