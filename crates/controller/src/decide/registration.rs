//! Registers brokers, and decides whether their disks may lack records.

use metadata::ManifestCounts;
use metadata::derive::{ReplicaLoss, after_loss};
use metadata::{BrokerRegistration, MetadataImage, MetadataRecord, v1};
use rpc::RegistrationParams;
use types::{BrokerEpoch, DirectoryId, NodeId};

use super::ControllerResult;
use super::fields::id_bytes;
use super::partition_change::change;

/// The epoch of an accepted registration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegistrationEpoch {
    /// A new registration. Its epoch is the metadata offset at which its record is committed.
    AtCommit,
    /// The same process has registered before and keeps its epoch.
    Already(BrokerEpoch),
}

/// Why a registration is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BrokerRegistrationError {
    /// The broker's disks belong to another cluster.
    #[error("Expected cluster ID {expected}, but got cluster ID {given}")]
    ClusterId {
        /// The id of this cluster.
        expected: String,
        /// The id of the broker's cluster.
        given: String,
    },
    /// Another process with that id is alive.
    #[error(
        "Another broker is registered with that broker id. If the broker was recently restarted this \
         should self-resolve once the session of its former process ends."
    )]
    Duplicate,
    /// The registered process, which advertises this address, is running with the same log directory.
    #[error(
        "This node's disk is a copy: broker {0} is running at {1} with the same directory id. To start a clone, give it \
         controllers of its own. To move the broker, stop the original first."
    )]
    Copy(NodeId, String),
    /// The broker does not support the finalized level of a feature.
    #[error(
        "Unable to register because the broker does not support finalized version {level} of \
         {feature}. {}", supported_text(.supported)
    )]
    Feature {
        /// The feature.
        feature: String,
        /// The feature's finalized level.
        level: i16,
        /// The levels that the broker supports.
        supported: Option<metadata::SupportedLevels>,
    },
    /// A field of the registration is invalid.
    #[error("{0}")]
    Invalid(&'static str),
}

#[expect(
    clippy::trivially_copy_pass_by_ref,
    reason = "thiserror hands fields by reference"
)]
fn supported_text(supported: &Option<metadata::SupportedLevels>) -> String {
    supported.map_or_else(
        || "The broker does not support this feature.".to_owned(),
        |levels| {
            format!(
                "The broker wants a version between {} and {}, inclusive.",
                levels.min, levels.max
            )
        },
    )
}

/// How a process that wants to register is related to the registered one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegistrantKind {
    /// It has the same disk, and either the registered process has shut down cleanly, or the new one has the same listeners
    /// and answers at the address of that node's controller.
    Restart,
    /// It has the same disk, and nothing shows that the registered process has ended.
    PossibleCopy,
    /// It has another disk, or is the registered process, or there is none.
    Other,
}

impl RegistrantKind {
    /// Compares the request with the broker's registration. `is_controller` says whether its process has answered
    /// at the address of that node's controller.
    #[must_use]
    pub fn of(image: &MetadataImage, broker: &RegistrationParams, is_controller: bool) -> Self {
        let known = image.broker(broker.broker_id);
        let Some(known) = known.filter(|known| {
            known.incarnation != broker.incarnation_id && shares_a_disk(known, broker)
        }) else {
            return Self::Other;
        };
        let has_shut_down =
            broker.restart == v1::Restart::Clean && !claims_older_shutdown(known, broker);
        if has_shut_down || (is_controller && known.listeners == broker.listeners) {
            Self::Restart
        } else {
            Self::PossibleCopy
        }
    }
}

fn shares_a_disk(known: &BrokerRegistration, broker: &RegistrationParams) -> bool {
    (known.log_dirs.iter()).any(|dir| broker.log_dirs.contains(dir))
}

/// Decides the registration of a broker's process. The broker is fenced until its heartbeats unfence it.
///
/// `must_wait` says whether the registered process may still be alive, so that another one has to wait for its end.
/// Only the sessions of the active controller tell that.
///
/// # Errors
/// The registration is refused.
pub fn register_broker(
    image: &MetadataImage,
    broker: &RegistrationParams,
    must_wait: bool,
) -> Result<ControllerResult<RegistrationEpoch>, BrokerRegistrationError> {
    check_cluster_id(image, broker)?;
    check_shape(broker)?;
    check_features(image, broker)?;
    let Some(known) = image.broker(broker.broker_id) else {
        let record = record(broker, true, restart_of_unknown(broker));
        return Ok(registered(record, RegistrationEpoch::AtCommit));
    };
    if known.incarnation == broker.incarnation_id {
        return Ok(amended(known, broker));
    }
    if must_wait && !known.in_controlled_shutdown {
        return Err(BrokerRegistrationError::Duplicate);
    }
    let restart = restart(known, broker);
    let mut records = match restart {
        v1::Restart::ProcessCrash => losses_on_returned_disks(image, known, broker),
        // Replay handles a lossy restart. After a clean shutdown all disks were in order.
        v1::Restart::Clean | v1::Restart::Lossy => Vec::new(),
    };
    records.extend(addition_of_disks(known, broker));
    let outdated = outdated_dirs(image, broker);
    let mut record = record(broker, true, restart);
    record
        .outdated_dirs
        .extend(outdated.iter().map(|(dir, _)| id_bytes(dir.0)));
    records.push(record.into());
    Ok(ControllerResult {
        records,
        response: RegistrationEpoch::AtCommit,
    })
}

/// The broker's log directories that are known to have had a higher count, with that count.
#[must_use]
pub fn outdated_dirs(image: &MetadataImage, broker: &RegistrationParams) -> ManifestCounts {
    let stored = image.manifest_counts(broker.broker_id);
    stored
        .map(|stored| stored.above(&broker.manifest_counts))
        .unwrap_or_default()
}

/// Whether the broker reports an older state than the last registered process had.
#[must_use]
pub fn is_outdated(image: &MetadataImage, broker: &RegistrationParams) -> bool {
    let known = image.broker(broker.broker_id);
    known.is_some_and(|known| {
        known.incarnation != broker.incarnation_id
            && (claims_older_shutdown(known, broker)
                || outdated_dirs(image, broker).iter().next().is_some())
    })
}

fn check_cluster_id(
    image: &MetadataImage,
    broker: &RegistrationParams,
) -> Result<(), BrokerRegistrationError> {
    match (image.cluster_id(), &broker.cluster_id) {
        (Some(expected), Some(given)) if expected != given => {
            Err(BrokerRegistrationError::ClusterId {
                expected: expected.to_owned(),
                given: given.clone(),
            })
        }
        _ => Ok(()),
    }
}

fn check_shape(broker: &RegistrationParams) -> Result<(), BrokerRegistrationError> {
    let invalid = |text| Err(BrokerRegistrationError::Invalid(text));
    if broker.broker_id.0 < 0 {
        return invalid("The broker id is negative.");
    }
    if broker.incarnation_id.is_zero() {
        return invalid("The broker has no incarnation id.");
    }
    if broker.listeners.is_empty() {
        return invalid("The broker has no listener.");
    }
    if broker.log_dirs.is_empty() {
        return invalid("No directories specified in request");
    }
    let mut dirs = broker.log_dirs.clone();
    dirs.sort_unstable();
    dirs.dedup();
    if dirs.len() != broker.log_dirs.len() {
        return invalid("The broker lists a log directory twice.");
    }
    Ok(())
}

fn check_features(
    image: &MetadataImage,
    broker: &RegistrationParams,
) -> Result<(), BrokerRegistrationError> {
    for (feature, level) in image.features() {
        let supported = broker.features.get(feature).copied();
        if !supported.is_some_and(|levels| (levels.min..=levels.max).contains(&level)) {
            return Err(BrokerRegistrationError::Feature {
                feature: feature.to_owned(),
                level,
                supported,
            });
        }
    }
    Ok(())
}

/// What may have happened to the broker's data since its last registration. If it reports the clean shutdown of an
/// earlier registration, its data are older than the cluster assumes. (Replay handles missing disks.)
fn restart(known: &BrokerRegistration, broker: &RegistrationParams) -> v1::Restart {
    if claims_older_shutdown(known, broker) {
        return v1::Restart::Lossy;
    }
    broker.restart
}

/// Whether the broker reports the clean shutdown of another registration than the known one.
fn claims_older_shutdown(known: &BrokerRegistration, broker: &RegistrationParams) -> bool {
    broker.restart == v1::Restart::Clean && broker.previous_broker_epoch != known.epoch
}

/// What may have happened to the data of a broker without a registration. Partitions may still have it as a replica,
/// and the cluster cannot tell whether the reported shutdown was its last one.
fn restart_of_unknown(broker: &RegistrationParams) -> v1::Restart {
    match broker.restart {
        v1::Restart::ProcessCrash => v1::Restart::ProcessCrash,
        v1::Restart::Clean | v1::Restart::Lossy => v1::Restart::Lossy,
    }
}

/// The disks that had failed and are back. They may lack the last records, even if the machine was not restarted.
/// Their replicas leave ISR and ELR. Replicas on the broker's other disks have lost nothing.
fn losses_on_returned_disks(
    image: &MetadataImage,
    known: &BrokerRegistration,
    broker: &RegistrationParams,
) -> Vec<MetadataRecord> {
    let id = broker.broker_id;
    let is_back =
        |dir: &DirectoryId| broker.log_dirs.contains(dir) && !known.log_dirs.contains(dir);
    if !broker.log_dirs.iter().any(is_back) {
        return Vec::new();
    }
    let mut records = Vec::new();
    for (topic, index, partition) in image.partitions_of(id) {
        if is_back(&partition.directory_of(id)) {
            let after = after_loss(partition, id, ReplicaLoss::Unflushed);
            records.extend(after.and_then(|it| change(topic.id(), index, partition, &it)));
        }
    }
    records
}

/// Replay takes a registration with only new disks for the loss of the former ones. If the broker has an offline
/// directory, they may return, so the new disks are first added to the former registration.
fn addition_of_disks(
    known: &BrokerRegistration,
    broker: &RegistrationParams,
) -> Option<MetadataRecord> {
    if shares_a_disk(known, broker) || !broker.has_offline_log_dir {
        return None;
    }
    let all = known.log_dirs.iter().chain(&broker.log_dirs);
    let change = v1::BrokerChange {
        broker_id: known.id.0,
        broker_epoch: known.epoch.0,
        // The former process must not be elected for a replica on one of these disks.
        fenced: Some(true),
        log_dirs: Some(v1::DirectoryList {
            directories: all.map(|dir| id_bytes(dir.0)).collect(),
        }),
        ..v1::BrokerChange::default()
    };
    Some(change.into())
}

/// The same process registers again, because the first response was lost or its address has changed.
fn amended(
    known: &BrokerRegistration,
    broker: &RegistrationParams,
) -> ControllerResult<RegistrationEpoch> {
    let answer = RegistrationEpoch::Already(known.epoch);
    let is_same = known.listeners == broker.listeners
        && known.rack.as_deref() == broker.rack.as_deref()
        && known.features == broker.features
        && known.log_dirs == broker.log_dirs;
    if is_same {
        return ControllerResult::only(answer);
    }
    let mut record = record(broker, known.fenced, v1::Restart::Clean);
    record.in_controlled_shutdown = known.in_controlled_shutdown;
    registered(record, answer)
}

fn registered(
    record: v1::RegisterBroker,
    response: RegistrationEpoch,
) -> ControllerResult<RegistrationEpoch> {
    let records = vec![record.into()];
    ControllerResult { records, response }
}

fn record(broker: &RegistrationParams, fenced: bool, restart: v1::Restart) -> v1::RegisterBroker {
    let listeners = broker.listeners.iter().map(|listener| v1::Listener {
        name: listener.name.to_string(),
        host: listener.host.to_string(),
        port: u32::from(listener.port),
        security_protocol: listener.security_protocol.to_wire(),
    });
    let features = broker
        .features
        .iter()
        .map(|(name, levels)| v1::SupportedFeature {
            name: name.to_string(),
            min_level: i32::from(levels.min),
            max_level: i32::from(levels.max),
        });
    v1::RegisterBroker {
        broker_id: broker.broker_id.0,
        incarnation: id_bytes(broker.incarnation_id),
        epoch: None,
        listeners: listeners.collect(),
        rack: broker.rack.clone(),
        features: features.collect(),
        log_dirs: broker.log_dirs.iter().map(|dir| id_bytes(dir.0)).collect(),
        fenced,
        in_controlled_shutdown: false,
        restart: restart.into(),
        outdated_dirs: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::testing::{Cluster, restarted};

    #[test]
    fn a_crashed_node_is_a_possible_copy_until_its_controller_is_admitted() {
        let image = Cluster::of(3).image;
        for id in 1..=3 {
            for restart in [v1::Restart::ProcessCrash, v1::Restart::Lossy] {
                let registration = restarted(id, BrokerEpoch::NONE, restart);
                let kind = |is_controller| RegistrantKind::of(&image, &registration, is_controller);
                assert_eq!(kind(true), RegistrantKind::Restart);
                assert_eq!(kind(false), RegistrantKind::PossibleCopy);
                let mut elsewhere = registration.clone();
                elsewhere.listeners[0].port += 1;
                let kind = RegistrantKind::of(&image, &elsewhere, true);
                assert_eq!(kind, RegistrantKind::PossibleCopy);
            }
        }
    }
}
