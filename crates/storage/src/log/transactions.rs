//! What a log knows of transactions: who may write, and how far their outcomes are known.

use protocol::records::{ControlRecord, TxnMarkerEntry};
use types::{Offset, ProducerIdAndEpoch, TimestampMs};

use super::replay::replay;
use super::{Log, ValidatedBatch};
use crate::producers::{ProducerExpiryFilter, ProducerStateManager, producer_of};
use crate::{AppendError, AppendOrigin, ProducerStatus};

/// Whole segments that [`Log::recall_markers`] reads at most. A high watermark that lags further was lost with its
/// checkpoint, and the markers count as replicated, as they always do in Kafka.
const RECALLED_BYTES_MAX: u64 = 256 << 20;

impl Log {
    /// Where this producer stands. Unless its transaction is open here, its coordinator has to be asked before a
    /// transactional batch is appended.
    #[must_use]
    pub fn producer_status(&self, producer: ProducerIdAndEpoch) -> ProducerStatus {
        self.producers.producer_status(producer)
    }

    /// Whether the producer has an open transaction in this log, in any of its epochs.
    #[must_use]
    pub fn has_open_transaction(&self, producer_id: types::ProducerId) -> bool {
        let producer = self.producers.get(producer_id);
        producer.is_some_and(|producer| producer.transaction_start.is_some())
    }

    /// Notes that the coordinator has not confirmed the batch with this first sequence. Later batches of the
    /// epoch are out of order until that one is appended, a marker comes, or `producer.id.expiration.ms` has passed.
    pub fn on_unverified(&mut self, producer: ProducerIdAndEpoch, base_sequence: i32) {
        let now_ms = self.now_ms();
        self.producers
            .on_unverified(producer, base_sequence, now_ms);
    }

    /// End of the records that a `read_committed` consumer may read, for this high watermark. Exclusive.
    #[must_use]
    pub fn last_stable_offset(&self, high_watermark: Offset) -> Offset {
        self.producers
            .last_stable_offset(self.log_start_offset, high_watermark)
    }

    /// Frees what was kept of the transactions whose markers are below the high watermark.
    pub fn on_high_watermark(&mut self, high_watermark: Offset) {
        self.producers.on_high_watermark(high_watermark);
        self.markers_known_from = self.markers_known_from.max(high_watermark);
    }

    /// Makes [`last_stable_offset`](Self::last_stable_offset) exact from this high watermark on. Call it after the log
    /// was opened or truncated: the producers then come from a snapshot, which does not have the transactions that
    /// ended between the high watermark and itself. Reads the log only if that may be the case.
    pub fn recall_markers(&mut self, high_watermark: Offset) {
        let end = self.markers_known_from.min(self.log_end_offset);
        if high_watermark >= end || !self.aborts.is_kept || self.is_offline() {
            return self.on_high_watermark(high_watermark);
        }
        let filter = ProducerExpiryFilter::open_transactions();
        let mut snapshots = self.snapshots.range(..=high_watermark).rev();
        let (from, mut earlier) = snapshots
            .find_map(|offset| Some((*offset, self.read_snapshot(*offset, &filter)?)))
            .unwrap_or((self.first_base_offset(), ProducerStateManager::default()));
        let between = self.segments.iter().take(self.segment_of(end));
        let between = between.skip(self.segment_of(from) + 1);
        if between.map(|it| it.size_bytes()).sum::<u64>() > RECALLED_BYTES_MAX {
            return;
        }
        match replay(&self.segments, from..end, &mut earlier, &filter, |_, _| {}) {
            Ok(()) => {
                earlier.on_high_watermark(high_watermark);
                self.producers.recall_ended(&earlier, end);
                self.markers_known_from = high_watermark;
            }
            Err(error) => {
                tracing::warn!(partition = %self.topic_partition, %error, "markers above the high watermark cannot be read");
            }
        }
    }

    /// When the oldest open transaction began.
    #[must_use]
    pub fn oldest_transaction_ms(&self) -> Option<TimestampMs> {
        self.producers.oldest_transaction_ms()
    }

    /// Checks the marker of an append, if it has one.
    pub(super) fn check_markers(&self, batches: &[ValidatedBatch]) -> Result<(), AppendError> {
        let Some(control) = batches.iter().find(|batch| batch.header().is_control()) else {
            return Ok(());
        };
        let malformed = |reason: String| AppendError::Malformed {
            offset: self.log_end_offset,
            reason,
        };
        if batches.len() > 1 {
            return Err(malformed(
                "a control batch must be appended on its own".to_owned(),
            ));
        }
        let record = control.batch.control_record();
        let record = record.map_err(|error| malformed(error.to_string()))?;
        let Some(ControlRecord::EndTxn(end)) = record else {
            return Ok(());
        };
        self.producers.check_marker(TxnMarkerEntry {
            producer: producer_of(control.header()),
            end,
            bumps_epoch: control.origin == AppendOrigin::Marker { bumps_epoch: true },
        })
    }
}
