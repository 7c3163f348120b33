//! Looks at the log bounds that copying does not reveal: the end of an idle copy, and the start of the source.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use client::IsolationLevel::ReadUncommitted;
use client::OffsetSpec;
use tokio::time::sleep;
use types::{Offset, TopicPartition};

use crate::ClusterPair;
use crate::flow_state::FlowState;

const INTERVAL: Duration = Duration::from_secs(5);

/// Checks these partitions of the source after a pause. Each has a label, and the offset that its copy has reached.
/// Returns the labels of the copies that end before it. A failed request is left to the next check.
pub(super) async fn run<T: Copy>(
    pair: ClusterPair,
    flow_state: Arc<FlowState>,
    positions: BTreeMap<TopicPartition, (T, Offset)>,
) -> Vec<T> {
    sleep(INTERVAL).await;
    let originals = Vec::from_iter(positions.keys().cloned());
    let starts = pair
        .source
        .offsets(&originals, OffsetSpec::Earliest, ReadUncommitted);
    for (partition, start) in starts.await.unwrap_or_default() {
        flow_state.track(&partition, |copy_state| {
            copy_state.on_source_start(start.unwrap_or(0));
        });
    }
    let copies = Vec::from_iter(originals.iter().map(|original| pair.remote(original)));
    let ends = pair
        .target
        .offsets(&copies, OffsetSpec::Latest, ReadUncommitted);
    let ends = ends.await.unwrap_or_default();
    let truncated = copies
        .iter()
        .zip(positions.into_values())
        .filter(|(copy, (_, reached))| matches!(ends.get(copy), Some(Ok(end)) if end < reached));
    truncated.map(|(_, (label, _))| label).collect()
}
