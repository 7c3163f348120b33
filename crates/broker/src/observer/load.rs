//! The first image: which logs on disk are this broker's.

use std::collections::HashMap;

use config::topic::outvoted_min_insync_replicas;
use events::EventCode;
use metadata::derive::ReplicaLoss;
use metadata::feature::RaudalVersion;
use metadata::recovery::{LogPlacement, wanted_stray};
use metadata::{ConfigResourceType, MetadataDelta, MetadataImage};
use parking_lot::Mutex;
use storage::{LoadDecision, RestartKind};
use tracing::{error, info, warn};
use types::DirectoryId;

use crate::directory_moves::resume_for_operator;
use crate::error::BrokerError;
use crate::local_events;
use crate::state::BrokerState;

/// Opens the logs that the image assigns to this broker, creates those that are missing, sets aside
/// those that belong to no partition of its, and shows the image to requests.
pub(crate) fn load(state: &BrokerState, image: MetadataImage) -> Result<(), BrokerError> {
    state.remote.require_bucket(&image)?;
    let local = state.core.node_id();
    state
        .replication
        .recovery
        .on_start(&state.core.log_dirs, &image, local);
    let log_dirs = &state.core.log_dirs;
    log_dirs.set_rollback_possible(!RaudalVersion::of(&image).protects_replicas());
    for (directory, count) in state.replication.recovery.outdated_dirs.lock().iter() {
        // First, because the next start will not find the directory outdated.
        state.replication.recovery.update(log_dirs, |recovery| {
            recovery.loss.replace(ReplicaLoss::Everything) != Some(ReplicaLoss::Everything)
        });
        log_dirs.on_outdated(directory, count);
    }
    if image.is_restore_pending() {
        let wanted = |topic_id, index| wanted_stray(&image, topic_id, index);
        if let Err(error) = state.core.log_dirs.bring_back_strays(&wanted) {
            error!(%error, "logs that were set aside cannot be opened again");
            // One of them may be the only copy of its partition.
            state
                .replication
                .recovery
                .update(&state.core.log_dirs, |recovery| {
                    recovery.loss = Some(ReplicaLoss::Everything);
                    true
                });
        }
    }
    state.apply_broker_configs(&image);
    if let Some(cluster_ms) = state.core.cluster_clock.expiry_ms() {
        let expiry_ms = cluster_ms.min(state.core.clock.wall_ms());
        state
            .core
            .log_dirs
            .producer_limit()
            .set_expiry_ms(expiry_ms);
    }
    let settings_by_topic = Mutex::new(HashMap::new());
    let report = state.core.log_dirs.load(&|name, topic_id| {
        let Some((topic, placement)) = LogPlacement::of(&image, local, name, topic_id) else {
            return LoadDecision::Stray;
        };
        let of_topic = || state.core.topic_settings(&image, topic.name());
        let config = (settings_by_topic.lock().entry(topic.id()))
            .or_insert_with(of_topic)
            .log
            .clone();
        match placement {
            LogPlacement::Replica(DirectoryId::ZERO) => LoadDecision::Open(config),
            LogPlacement::Replica(directory) => LoadDecision::OpenIn(directory, config),
            LogPlacement::Candidate => {
                state
                    .replication
                    .unclaimed
                    .add((topic.id(), name.partition), name.clone());
                LoadDecision::Open(config)
            }
            LogPlacement::Unassigned | LogPlacement::UnknownPartition => LoadDecision::Displaced {
                config,
                may_be_copied: placement == LogPlacement::Unassigned,
            },
        }
    });
    for (partition, recovery) in &report.opened {
        if recovery.cut_bytes > 0 {
            warn!(
                %partition, ?recovery, event = %EventCode::LogRepaired,
                "truncated incomplete records at the end of the log"
            );
        }
    }
    for (partition, error) in &report.failed {
        error!(%partition, %error, event = %EventCode::LogOffline, "log cannot be opened; the partition is offline here");
    }
    let restart = state.core.log_dirs.restart();
    for event in local_events::of_load(state.core.node_id(), restart, &report) {
        state.core.events.record(event);
    }
    let recovered =
        (!matches!(restart, RestartKind::Clean { .. })).then_some(EventCode::LogsRecovered);
    for path in &report.strays {
        warn!(
            path = %path.display(),
            "stray log set aside: this broker is not a replica of the partition"
        );
    }
    info!(
        logs = report.opened.len(),
        metadata_offset = image.offset(),
        event = recovered.map(tracing::field::display),
        "logs are open"
    );
    let cluster = image.config(ConfigResourceType::Broker, "", "min.insync.replicas");
    if let Some(message) = outvoted_min_insync_replicas(&state.core.config.properties, cluster) {
        warn!(key = "min.insync.replicas", "{message}");
    }
    let delta = MetadataDelta::between(&MetadataImage::empty(), &image);
    state.apply(image, &delta);
    for (name, target) in &report.interrupted_moves {
        resume_for_operator(&state.directory_moves, name, *target);
    }
    if state
        .core
        .log_dirs
        .status()
        .iter()
        .all(|dir| dir.offline.is_some())
    {
        return Err(BrokerError::NoLogDir);
    }
    Ok(())
}
