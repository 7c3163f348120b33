//! Control batches, which brokers write into the log for their own use, and not for applications.
//!
//! ```text
//! key   | version i16 | type i16 |
//! value | version i16 | coordinator epoch i32 | …   (transaction markers)
//! ```

use bytes::{Buf, BufMut};
use types::{ProducerEpoch, ProducerId, ProducerIdAndEpoch, TimestampMs};

use super::batch::Batch;
use super::builder::{BatchBuilder, BuildError};
use super::compression::Compression;
use super::error::BatchError;

/// Control records have a few bytes. Larger ones are refused.
const CONTROL_BYTES_MAX: usize = 64 * 1024;
const VERSION: i16 = 0;
const ABORT: i16 = 0;
const COMMIT: i16 = 1;

/// The outcome of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(alias = "TransactionResult")]
pub enum Outcome {
    /// Consumers ignore its records.
    Abort,
    /// Its records are valid.
    Commit,
}

/// The end of a producer's transaction in one partition. The batch's header has the producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EndTxnMarker {
    /// The outcome.
    pub outcome: Outcome,
    /// Epoch of the transaction coordinator that has ended it. Older coordinators are fenced.
    pub coordinator_epoch: i32,
}

/// The marker that a transaction coordinator asks to have written to each partition of a completed
/// transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TxnMarkerEntry {
    /// The producer whose transaction ends.
    pub producer: ProducerIdAndEpoch,
    /// The contents of the control record.
    pub end: EndTxnMarker,
    /// Whether the epoch is above that of the transaction's records, as in `transaction.version` 2. Such a marker never
    /// ends a transaction of its own epoch: that is the next one.
    pub bumps_epoch: bool,
}

impl TxnMarkerEntry {
    /// The control batch.
    pub fn to_batch(self, timestamp: TimestampMs) -> Result<Batch, BuildError> {
        let ProducerIdAndEpoch { id, epoch } = self.producer;
        self.end.to_batch(id, epoch, timestamp)
    }
}

/// The contents of a control batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ControlRecord {
    /// A transaction ended.
    EndTxn(EndTxnMarker),
    /// Another type: leader changes and snapshots in Kafka's metadata log.
    Other {
        /// The type field.
        control_type: i16,
    },
}

impl Batch {
    /// The contents of a control batch. `None` for other batches, or if there are no records.
    pub fn control_record(&self) -> Result<Option<ControlRecord>, BatchError> {
        if !self.header.is_control() {
            return Ok(None);
        }
        let Some(record) = self.records(CONTROL_BYTES_MAX)?.next().transpose()? else {
            return Ok(None);
        };
        let fault = |reason| BatchError::Record { index: 0, reason };
        let control_type = read_type(record.key.as_deref().unwrap_or_default())
            .ok_or(fault("a control record's key is too short"))?;
        let outcome = match control_type {
            ABORT => Outcome::Abort,
            COMMIT => Outcome::Commit,
            control_type => return Ok(Some(ControlRecord::Other { control_type })),
        };
        let coordinator_epoch = read_epoch(record.value.as_deref().unwrap_or_default())
            .ok_or(fault("a transaction marker's value is too short"))?;
        Ok(Some(ControlRecord::EndTxn(EndTxnMarker {
            outcome,
            coordinator_epoch,
        })))
    }
}

impl EndTxnMarker {
    /// The control batch that ends this producer's transaction.
    pub fn to_batch(
        self,
        producer_id: ProducerId,
        producer_epoch: ProducerEpoch,
        timestamp: TimestampMs,
    ) -> Result<Batch, BuildError> {
        let mut key = Vec::with_capacity(4);
        key.put_i16(VERSION);
        key.put_i16(match self.outcome {
            Outcome::Abort => ABORT,
            Outcome::Commit => COMMIT,
        });
        let mut value = Vec::with_capacity(6);
        value.put_i16(VERSION);
        value.put_i32(self.coordinator_epoch);
        let mut builder = BatchBuilder::new(Compression::None);
        builder
            .set_producer(producer_id, producer_epoch, -1)
            .set_transactional(true)
            .set_control(true)
            .append(timestamp, Some(&key), Some(&value), &[])?;
        builder.build()
    }
}

/// The version is ignored, because later versions may only add fields.
fn read_type(mut key: &[u8]) -> Option<i16> {
    key.try_get_i16().ok()?;
    key.try_get_i16().ok()
}

fn read_epoch(mut value: &[u8]) -> Option<i32> {
    value.try_get_i16().ok()?;
    value.try_get_i32().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_end_marker_is_read_back_as_written() {
        for outcome in [Outcome::Abort, Outcome::Commit] {
            let marker = EndTxnMarker {
                outcome,
                coordinator_epoch: 7,
            };
            let batch = marker
                .to_batch(ProducerId(5), ProducerEpoch(2), 1000)
                .unwrap();
            assert!(batch.header.is_control() && batch.header.is_transactional());
            assert_eq!(batch.header.last_sequence(), -1);
            let read = batch.control_record().unwrap();
            assert_eq!(read, Some(ControlRecord::EndTxn(marker)));
        }
    }

    #[test]
    fn a_data_batch_has_no_control_record() {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.append(1, Some(b"k"), None, &[]).unwrap();
        assert_eq!(builder.build().unwrap().control_record(), Ok(None));
    }

    #[test]
    fn a_control_record_too_short_is_refused() {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.set_control(true);
        builder.append(1, Some(&[0, 0, 0]), None, &[]).unwrap();
        assert!(builder.build().unwrap().control_record().is_err());
    }
}
