//! The subject `usage`: this broker's traffic and storage, for the estimate of the cloud bill.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use balance::model::DirectoryModel;
use balance::usage::{BrokerUsage, BrokerUsageQuery, SUGGESTED_LOCAL_RETENTION_MS};
use security::acl::{CLUSTER, Operation, ResourceKind};
use types::InternalTopic;

use super::remote::on_worker;
use super::{Asking, Refused};
use crate::api::fetch::has_rack_selector;
use crate::directory_moves::directory_models;
use crate::state::BrokerState;

/// For a client that may describe the cluster, as `/metrics` is.
pub(super) async fn answer(
    asking: Asking,
    query: BrokerUsageQuery,
) -> Result<BrokerUsage, Refused> {
    asking.require(Operation::Describe, ResourceKind::Cluster, CLUSTER)?;
    let (state, window) = (
        Arc::clone(&asking.state),
        Duration::from_secs(query.window_seconds),
    );
    on_worker(&asking.state, move || measure(&state, window)).await
}

/// Visits all replicas, and queries the file systems.
fn measure(state: &BrokerState, window: Duration) -> BrokerUsage {
    let image = Arc::clone(&state.core.image());
    let racks: BTreeSet<_> = image
        .brokers()
        .filter_map(|broker| broker.rack.as_ref())
        .collect();
    let (window, counters) = state.metrics.usage.recent(state, window);
    let window_start = state.core.clock.monotonic().saturating_sub(window);
    let mut usage = BrokerUsage {
        zone_count: racks.len() as u64,
        window_ms: u64::try_from(window.as_millis()).unwrap_or(u64::MAX),
        counters,
        disk_bytes: capacity_bytes(&directory_models(&state.core)),
        has_rack_selector: has_rack_selector(&state.core.config),
        resolves_client_racks: state.core.zones.client_racks.uses_dns(),
        clients_not_redirected: state.core.zones.not_redirected.seen_since(window_start),
        ..BrokerUsage::default()
    };
    let now_ms = state.core.cluster_clock.now_ms();
    for (topic, index, known) in image.partitions_of(state.core.node_id()) {
        let partition = state.core.partitions.get(topic.id(), index);
        let Some(partition) = partition.filter(|local| !state.core.is_on_failed_disk(local)) else {
            continue;
        };
        let is_leader = known.leader == Some(state.core.node_id());
        if is_leader {
            usage.bucket_bytes += partition.tiered_state().map_or(0, |pointer| pointer.bytes);
        }
        let settings = partition.settings();
        let is_tierable = !settings.config.remote.storage_enable
            && !settings.config.cleanup_compact
            && InternalTopic::named(topic.name()).is_none();
        if is_tierable
            && let Some((old_bytes, log_bytes)) =
                partition.old_and_total_bytes(SUGGESTED_LOCAL_RETENTION_MS, now_ms)
        {
            usage.tierable_bytes += old_bytes;
            if is_leader && old_bytes > 0 {
                usage.untiered_leader_bytes += log_bytes;
            }
        }
    }
    usage
}

/// Directories on one file system count once.
fn capacity_bytes(directories: &[DirectoryModel]) -> u64 {
    let mut counted = BTreeSet::new();
    let distinct = directories
        .iter()
        .filter(|directory| directory.file_system.is_none_or(|id| counted.insert(id)));
    distinct.map(|directory| directory.capacity_bytes).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directories_on_one_file_system_count_as_one_disk() {
        let directories =
            [Some(1), Some(2), Some(1), None, None].map(|file_system| DirectoryModel {
                file_system,
                capacity_bytes: 10,
                ..DirectoryModel::default()
            });
        assert_eq!(capacity_bytes(&directories), 40);
    }
}
