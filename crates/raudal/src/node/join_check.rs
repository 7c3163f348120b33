//! Keeps this node out of a running cluster that is too old for a rolling upgrade. It only reads, and runs before the
//! data directories are opened, so that the former version can start on them again.

use std::time::Duration;

use config::server::ServerConfig;
use futures_util::future::join_all;
use metadata::feature::{RAUDAL_VERSION, RaudalVersion};
use metadata::{Kind, MetadataRecord};
use rpc::client::ControllerEndpoint;
use rpc::transport::NodeDialler;
use rpc::{ControllerClient, TailEvent};
use tokio::time::timeout;
use types::NodeId;

use crate::failure::FatalError;
use crate::quorum;

/// A controller that takes longer to respond counts as stopped.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
/// The limit for reading a controller's metadata log.
const READ_TIMEOUT: Duration = Duration::from_mins(1);

const REQUIRED_LEVEL: i32 = RaudalVersion::OLDEST.level() as i32;
const FULL_STOP: &str = "stop all nodes before you start any of them with this version";

/// Another controller that has responded.
struct RunningController {
    client: ControllerClient,
    address: String,
    /// The lowest and the highest level of `raudal.version` that it supports.
    min_level: i32,
    max_level: i32,
}

/// Fails if a configured controller runs an older version, unless the cluster is at the level that this one requires.
pub(super) async fn check(config: &ServerConfig, dialler: &NodeDialler) -> Result<(), FatalError> {
    let endpoints = quorum::other_controllers(config, dialler).into_iter();
    let responses = join_all(endpoints.map(|endpoint| introduce(config, dialler, endpoint))).await;
    let running: Vec<RunningController> = responses.into_iter().flatten().collect();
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
            "the controller at {address} runs a version before 0.5.0. Either {FULL_STOP}, or first upgrade all \
             nodes to 0.5.0 and run `kcli cluster upgrade`"
        ),
        // The cluster is being created, and will start at the required level.
        Some(0) => return Ok(()),
        Some(level) => format!(
            "the controller at {address} runs 0.5.0 at level {level} of {RAUDAL_VERSION}, and a rolling upgrade \
             needs level {REQUIRED_LEVEL}. Either {FULL_STOP}, or first run `kcli cluster upgrade` while all \
             nodes run 0.5.0"
        ),
        None => {
            return Err(FatalError::Other(format!(
                "cannot read the cluster's level of {RAUDAL_VERSION} from the controller at {address}; start this \
                 node again"
            )));
        }
    };
    Err(FatalError::Cluster(format!(
        "cannot join the running cluster: {reason}. This node's data is unchanged"
    )))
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
