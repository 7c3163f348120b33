//! T1 and T3, at their cause: an outcome that has reached a partition cannot be lost by its coordinator.

use coordinator::transaction::{TransactionPhase, TransactionRecord, TxnMarkerBatch};
use types::NodeId;

use crate::message::SimPartitionKey;
use crate::world::SimWorld;

/// Its name in reports.
pub const NAME: &str = "markers follow a committed outcome";

impl SimWorld {
    /// A coordinator sends markers: the id's newest committed record in its log has prepared that outcome.
    pub fn check_decided(&mut self, id: NodeId, key: SimPartitionKey, markers: &TxnMarkerBatch) {
        let high_watermark = self.high_watermark(id, key);
        let records = self.records_below(id, key, high_watermark);
        let newest = records.iter().rev().find_map(|record| {
            let entries = record.entries(&self.groups.batches);
            let decoded = entries.filter_map(|(_, (key, value))| {
                TransactionRecord::decode(key, value.as_ref()).ok()?
            });
            decoded.filter(|it| it.id == markers.id).last()
        });
        let known = newest.and_then(|it| it.transaction);
        let known = known.map(|it| (it.producer, it.phase));
        let marker = markers.marker;
        if known
            != Some((
                marker.producer,
                TransactionPhase::Prepare(marker.end.outcome),
            ))
        {
            let text = format!("{id} sends {marker:?}, and has committed {known:?}");
            self.truth.violated_by_transaction(NAME, text);
        }
    }
}
