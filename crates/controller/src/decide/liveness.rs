//! Heartbeats, fencing and removal of brokers.

use balance::settings::{LEAVING_KEY, LEAVING_RATE_KEY};
use metadata::{BrokerRegistration, ConfigResourceType, MetadataImage, MetadataRecord, v1};
use rpc::{HeartbeatResult, HeartbeatState};
use types::{BrokerEpoch, DirectoryId, NodeId};

use super::ControllerResult;
use super::fields::id_bytes;

/// Why a heartbeat is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BrokerHeartbeatError {
    /// The broker must register first.
    #[error("Broker ID {0} is not currently registered")]
    NotRegistered(NodeId),
    /// No process has registered with that id since the metadata were restored.
    #[error("The metadata were restored from a backup, so broker {0} must be restarted")]
    Restored(NodeId),
    /// Another process has registered with that id since.
    #[error("Expected broker epoch {current}, but got broker epoch {given}")]
    StaleEpoch {
        /// The epoch of the registration.
        current: BrokerEpoch,
        /// The epoch of the heartbeat.
        given: BrokerEpoch,
    },
}

/// Decides what a heartbeat changes. A broker that has applied its own registration is unfenced. A broker that asks
/// for it is fenced, or starts its controlled shutdown. Replicas on failed disks go out of service.
///
/// The response describes the broker as it will be once the records are committed.
///
/// # Errors
/// The heartbeat is not from the registered process.
pub fn heartbeat(
    image: &MetadataImage,
    broker: NodeId,
    epoch: BrokerEpoch,
    state: &HeartbeatState,
) -> Result<ControllerResult<HeartbeatResult>, BrokerHeartbeatError> {
    let known = registered_as(image, broker, epoch)?;
    let has_caught_up = state.metadata_offset >= epoch.0;
    let mut next = Liveness::of(known);
    if state.want_shutdown {
        next.in_controlled_shutdown |= !known.fenced;
    } else if state.want_fence {
        next.fenced = true;
    } else if known.fenced && has_caught_up {
        next.fenced = false;
    }
    let failed = &state.offline_log_dirs;
    next.log_dirs.retain(|dir| !failed.contains(dir));
    let online = next.log_dirs.iter().copied();
    next.cordoned_log_dirs = online
        .filter(|dir| state.cordoned_log_dirs.contains(dir))
        .collect();
    let records = next.record_after(known);
    let answer = HeartbeatResult {
        fenced: next.fenced,
        should_shutdown: state.want_shutdown && may_stop(image, broker),
        caught_up: has_caught_up,
        proven_offset: None,
        session_timeout: None,
        cluster_time_ms: None,
    };
    Ok(ControllerResult {
        records: records.into_iter().collect(),
        response: answer,
    })
}

/// Decides to fence a broker whose session has ended.
///
/// # Errors
/// The broker is not registered with that epoch.
pub fn fence(
    image: &MetadataImage,
    broker: NodeId,
    epoch: BrokerEpoch,
) -> Result<ControllerResult<()>, BrokerHeartbeatError> {
    let known = registered_as(image, broker, epoch)?;
    let fenced = Liveness {
        fenced: true,
        ..Liveness::of(known)
    };
    Ok(ControllerResult {
        records: fenced.record_after(known).into_iter().collect(),
        response: (),
    })
}

/// Decides to remove a broker's registration. A process that is still running has to register again.
///
/// # Errors
/// The broker is not registered.
pub fn unregister_broker(
    image: &MetadataImage,
    broker: NodeId,
) -> Result<ControllerResult<()>, BrokerHeartbeatError> {
    let known = image.broker(broker);
    let known = known.ok_or(BrokerHeartbeatError::NotRegistered(broker))?;
    let record = v1::UnregisterBroker {
        broker_id: broker.0,
        broker_epoch: known.epoch.0,
    };
    let mut records = vec![record.into()];
    // Otherwise, a new broker with this id would stay empty.
    let name = broker.to_string();
    for key in [LEAVING_KEY, LEAVING_RATE_KEY] {
        if image
            .config(ConfigResourceType::Broker, &name, key)
            .is_some()
        {
            let deletion = v1::Config {
                resource_type: v1::ResourceType::Broker.into(),
                resource_name: name.clone(),
                key: key.to_owned(),
                value: None,
            };
            records.push(deletion.into());
        }
    }
    Ok(ControllerResult {
        records,
        response: (),
    })
}

/// The registration of the process with that epoch.
pub(crate) fn registered_as(
    image: &MetadataImage,
    broker: NodeId,
    epoch: BrokerEpoch,
) -> Result<&BrokerRegistration, BrokerHeartbeatError> {
    let known = image.broker(broker);
    let known = known.ok_or(BrokerHeartbeatError::NotRegistered(broker))?;
    if known.is_of_backup() {
        return Err(BrokerHeartbeatError::Restored(broker));
    }
    if known.epoch != epoch {
        return Err(BrokerHeartbeatError::StaleEpoch {
            current: known.epoch,
            given: epoch,
        });
    }
    Ok(known)
}

/// The state that a `BrokerChange` record can change.
struct Liveness {
    fenced: bool,
    in_controlled_shutdown: bool,
    /// The log directories that are online.
    log_dirs: Vec<DirectoryId>,
    cordoned_log_dirs: Vec<DirectoryId>,
}

impl Liveness {
    fn of(broker: &BrokerRegistration) -> Self {
        Self {
            fenced: broker.fenced,
            in_controlled_shutdown: broker.in_controlled_shutdown,
            log_dirs: broker.log_dirs.clone(),
            cordoned_log_dirs: broker.cordoned_log_dirs.clone(),
        }
    }

    fn record_after(&self, known: &BrokerRegistration) -> Option<MetadataRecord> {
        let fenced = self.fenced != known.fenced;
        let shutdown = self.in_controlled_shutdown != known.in_controlled_shutdown;
        let disks = self.log_dirs != known.log_dirs;
        let cordons = self.cordoned_log_dirs != known.cordoned_log_dirs;
        let list = |dirs: &[DirectoryId]| v1::DirectoryList {
            directories: dirs.iter().map(|dir| id_bytes(dir.0)).collect(),
        };
        let record = v1::BrokerChange {
            broker_id: known.id.0,
            broker_epoch: known.epoch.0,
            fenced: fenced.then_some(self.fenced),
            in_controlled_shutdown: shutdown.then_some(self.in_controlled_shutdown),
            log_dirs: disks.then(|| list(&self.log_dirs)),
            cordoned_log_dirs: cordons.then(|| list(&self.cordoned_log_dirs)),
            demotion: None,
        };
        (fenced || shutdown || disks || cordons).then(|| record.into())
    }
}

/// Whether a stopping broker can end its process, according to the image: it leads no partition any more, or no other
/// broker is live that could take over. The active controller also waits until the others know the new leaders.
fn may_stop(image: &MetadataImage, broker: NodeId) -> bool {
    let mut others = image.brokers().filter(|other| other.id != broker);
    let has_heirs = others.any(|other| other.is_live());
    let mut partitions = image.partitions_of(broker);
    !has_heirs || partitions.all(|(_, _, partition)| partition.leader != Some(broker))
}
