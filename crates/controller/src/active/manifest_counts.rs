//! Stores the counts that heartbeats carry, by which a registration reveals a reverted disk (ADR 40).

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::ManifestCounts;
use metadata::feature::RaudalVersion;
use types::NodeId;

use super::batch::DecisionBatch;
use super::engine::record;

/// A count that no metadata record has is lost with the controller.
const STORE_INTERVAL: Duration = Duration::from_mins(1);

/// The last counts of each broker, and when they are due to be stored.
#[derive(Debug, Default)]
pub(super) struct ReportedManifestCounts(BTreeMap<NodeId, (ManifestCounts, Duration)>);

impl ReportedManifestCounts {
    /// Takes the counts of a heartbeat, and stores them if that is due or if the broker `is_stopping`.
    pub(super) fn on_report(
        &mut self,
        batch: &mut DecisionBatch,
        broker: NodeId,
        counts: &ManifestCounts,
        is_stopping: bool,
        now: Duration,
    ) {
        let (known, due) = self.0.entry(broker).or_default();
        known.clone_from(counts);
        if (is_stopping || now >= *due) && store(batch, broker, counts) {
            *due = now + STORE_INTERVAL;
        }
    }

    /// The broker is fenced or registers, so its last counts may be its final ones.
    pub(super) fn on_session_end(&mut self, batch: &mut DecisionBatch, broker: NodeId) {
        if let Some((counts, _)) = self.0.remove(&broker) {
            store(batch, broker, &counts);
        }
    }
}

/// Returns whether there was anything to store.
fn store(batch: &mut DecisionBatch, broker: NodeId, counts: &ManifestCounts) -> bool {
    let image = batch.image();
    let is_kept = RaudalVersion::of(image).protects_replicas() && image.broker(broker).is_some();
    let change = counts
        .record(broker, image.manifest_counts(broker))
        .filter(|_| is_kept);
    change
        .map(|change| record(batch, vec![change], "the counts of manifests"))
        .is_some()
}
