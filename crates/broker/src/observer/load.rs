//! The first image: which logs on disk are this broker's.

use std::collections::HashMap;
use std::sync::Arc;

use config::topic::outvoted_min_insync_replicas;
use events::Code;
use metadata::{Delta, MetadataImage, PartitionRegistration, ResourceKind, TopicImage};
use parking_lot::Mutex;
use storage::{LoadDecision, Restart};
use tracing::{error, info, warn};
use types::{DirectoryId, TopicId, TopicPartition};

use crate::error::BrokerError;
use crate::local_events;
use crate::state::BrokerState;

/// Opens the logs that the image assigns to this broker, creates those that are missing, sets aside
/// those that belong to no partition of its, and shows the image to requests.
pub(crate) fn load(state: &BrokerState, image: MetadataImage) -> Result<(), BrokerError> {
    // After a restore from an older backup, which did not know them.
    state
        .log_dirs
        .bring_back_strays(&|topic_partition, topic_id| {
            let found = partition_of(&image, topic_partition, Some(topic_id));
            found.is_some_and(|(_, it)| it.awaits_logs() && it.replicas.contains(&state.node_id()))
        });
    let settings_by_topic = Mutex::new(HashMap::new());
    let report = state.log_dirs.load(&|topic_partition, topic_id| {
        let Some((topic, partition)) = partition_of(&image, topic_partition, topic_id) else {
            return LoadDecision::Stray;
        };
        let of_topic = || state.topic_settings(&image, topic.name());
        let settings = Arc::clone(
            settings_by_topic
                .lock()
                .entry(topic.id())
                .or_insert_with(of_topic),
        );
        if !partition.replicas.contains(&state.node_id()) {
            if !partition.lacks_complete_replica() {
                return LoadDecision::Stray;
            }
            let key = (topic.id(), topic_partition.partition);
            state.unclaimed.add(key, topic_partition.clone());
            return LoadDecision::Open(settings.log.clone());
        }
        match partition.directory_of(state.node_id()) {
            DirectoryId::ZERO => LoadDecision::Open(settings.log.clone()),
            directory => LoadDecision::OpenIn(directory, settings.log.clone()),
        }
    });
    for (partition, recovery) in &report.opened {
        if recovery.cut_bytes > 0 {
            warn!(%partition, ?recovery, event = %Code::LogRepaired, "unfinished records at the end of the log were cut off");
        }
    }
    for (partition, error) in &report.failed {
        error!(%partition, %error, event = %Code::LogOffline, "log cannot be opened; the partition is offline here");
    }
    let restart = state.log_dirs.restart();
    for event in local_events::of_load(state.node_id(), restart, &report) {
        state.events.tell(event);
    }
    let recovered = (!matches!(restart, Restart::Clean { .. })).then_some(Code::LogsRecovered);
    for path in &report.strays {
        warn!(path = %path.display(), "no partition of this broker; set aside");
    }
    info!(
        logs = report.opened.len(),
        metadata_offset = image.offset(),
        event = recovered.map(tracing::field::display),
        "logs are open"
    );
    let cluster = image.config(ResourceKind::Broker, "", "min.insync.replicas");
    if let Some(message) = outvoted_min_insync_replicas(&state.config.properties, cluster) {
        warn!(key = "min.insync.replicas", "{message}");
    }
    let delta = Delta::between(&MetadataImage::empty(), &image);
    state.apply(image, &delta);
    if state
        .log_dirs
        .status()
        .iter()
        .all(|dir| dir.offline.is_some())
    {
        return Err(BrokerError::NoLogDir);
    }
    Ok(())
}

/// The partition that a log belongs to. One without an id is as old as its folder's name.
fn partition_of<'a>(
    image: &'a MetadataImage,
    topic_partition: &TopicPartition,
    topic_id: Option<TopicId>,
) -> Option<(&'a TopicImage, &'a PartitionRegistration)> {
    let topic = image.topic(&topic_partition.topic)?;
    let is_same = topic_id.is_none_or(|id| id == topic.id());
    let partition = topic.partition(topic_partition.partition);
    let partition = partition.filter(|_| is_same)?;
    Some((topic, partition))
}
