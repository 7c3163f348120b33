//! The broker's part of `kcli remote status` and of the cluster's health. It sends no request to the bucket.

use std::collections::HashMap;
use std::sync::Arc;

use config::remote::REPLICATION_ENABLE;
use metadata::ConfigResourceType;
use metadata::TieringMode;
use security::acl::{CLUSTER, Operation, ResourceKind};
use tiering::queries::{
    RemoteBrokerStatus, RemotePartitionPage, RemotePartitionQuery, RemotePartitionStatus,
};

use super::{manager, on_worker};
use crate::api::ask::{Asking, Refused};
use crate::partition::Partition;
use crate::remote::ArchiveStatus;

/// With these limits, a page stays far below the largest response.
const PAGE_PARTITIONS_MAX: usize = 2000;
const ERROR_CHARS_MAX: usize = 600;

const REPAIRING: &str = "unavailable until the leader has repaired its log from the bucket";

pub(in crate::api::ask) async fn of_broker(asking: Asking) -> Result<RemoteBrokerStatus, Refused> {
    asking.require(Operation::Describe, ResourceKind::Cluster, CLUSTER)?;
    if asking.state.remote.manager.is_none() {
        let image = asking.state.core.image();
        let wants_bucket = image.remote_generation().is_some()
            && image.topics().any(|topic| {
                let value =
                    image.config(ConfigResourceType::Topic, topic.name(), REPLICATION_ENABLE);
                value.is_some_and(|value| value.eq_ignore_ascii_case("true"))
            });
        return Ok(RemoteBrokerStatus {
            replication_error: wants_bucket
                .then(|| "the broker has no raudal.remote.url".to_owned()),
            ..RemoteBrokerStatus::default()
        });
    }
    let state = Arc::clone(&asking.state);
    let job = move || {
        let remote = manager(&state)?;
        let partitions = remote.partition_status();
        Ok(state.metrics.remote.status(&state, remote, &partitions))
    };
    on_worker(&asking.state, job).await?
}

pub(in crate::api::ask) async fn of_partitions(
    asking: Asking,
    query: RemotePartitionQuery,
) -> Result<RemotePartitionPage, Refused> {
    asking.require(Operation::Describe, ResourceKind::Cluster, CLUSTER)?;
    let state = Arc::clone(&asking.state);
    on_worker(&state, move || page(&asking, &query)).await?
}

fn page(asking: &Asking, query: &RemotePartitionQuery) -> Result<RemotePartitionPage, Refused> {
    let state = &*asking.state;
    let archives = manager(state)?.partition_status().into_iter();
    let archives: HashMap<_, _> = archives
        .map(|(partition, status)| (partition.key(), status))
        .collect();
    let image = Arc::clone(&state.core.image());
    let authorizer = asking.identity.guard(&state.core, &image);
    let from = (query.from.0.as_str(), query.from.1);
    let mut page = RemotePartitionPage::default();
    for topic in image.topics_from(query.topic.as_deref().unwrap_or(from.0)) {
        let name: &str = topic.name();
        if query.topic.as_ref().is_some_and(|wanted| wanted != name) {
            break;
        }
        if !authorizer.authorize(Operation::Describe, ResourceKind::Topic, name) {
            continue;
        }
        for (index, registration) in topic.partitions() {
            if registration.leader != Some(state.core.node_id()) || (name, index) < from {
                continue;
            }
            if page.partitions.len() == PAGE_PARTITIONS_MAX {
                page.next = Some((name.to_owned(), index));
                return Ok(page);
            }
            if let Some(partition) = state.core.partitions.get(topic.id(), index) {
                let archive = archives.get(&partition.key());
                page.partitions
                    .push(describe(&partition, state.core.node_id().0, archive));
            }
        }
    }
    Ok(page)
}

fn describe(
    partition: &Partition,
    leader: i32,
    archive: Option<&ArchiveStatus>,
) -> RemotePartitionStatus {
    let (name, log) = (partition.topic_partition(), partition.log_stats());
    let pointer = *partition.tiered_state().unwrap_or_default();
    // A partition gets its pointer only with its first record.
    let mode = match pointer.mode {
        TieringMode::Disabled => partition.settings().tiering_mode.unwrap_or_default(),
        committed => committed,
    };
    let mode = match mode {
        TieringMode::Disabled => RemotePartitionStatus::LOCAL,
        TieringMode::Copied => "copied",
        TieringMode::Tiered => "tiered",
    };
    RemotePartitionStatus {
        topic: name.topic.to_string(),
        partition: name.partition,
        leader: Some(leader),
        mode: Some(mode.to_owned()),
        log_start_offset: log.map(|log| log.start_offset),
        local_start_offset: log.map(|log| log.start_offset.max(partition.log_start_offset())),
        tiered_end_offset: (!pointer.is_empty()).then_some(pointer.end_offset),
        log_end_offset: log.map(|log| log.end_offset),
        local_bytes: log.map(|log| log.size_bytes),
        remote_bytes: Some(pointer.bytes),
        lag_bytes: Some(archive.map_or(0, |archive| archive.lag_bytes)),
        error: archive.and_then(error),
    }
}

fn error(archive: &ArchiveStatus) -> Option<String> {
    let cause = archive.error.as_ref();
    let cause: Option<String> = cause.map(|error| error.chars().take(ERROR_CHARS_MAX).collect());
    if !archive.is_repairing {
        return cause;
    }
    Some(cause.map_or_else(
        || REPAIRING.to_owned(),
        |cause| format!("{REPAIRING}: {cause}"),
    ))
}
