//! Splits the batches of a coordinator's log into the entries that a shard replays.

use bytes::Bytes;
use protocol::records::{Batch, BatchError, ControlRecord, Outcome};
use types::{Offset, ProducerId};

/// The largest decompressed batch. Raudal does not compress these batches, but Kafka may have.
const BATCH_BYTES_MAX: usize = 100 * 1024 * 1024;

/// One entry of the log. Keys and values are slices of the read buffer, and keep all of it in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplayEntry<'a> {
    /// A key and its value, `None` for a tombstone.
    Record(&'a Bytes, Option<&'a Bytes>),
    /// A record in the producer's transaction. It takes effect if the transaction commits.
    Pending(ProducerId, &'a Bytes, Option<&'a Bytes>),
    /// The end of the producer's transaction.
    Marker(ProducerId, Outcome),
}

/// Calls `act` with each entry of the batch at or above the offset `from`.
///
/// # Errors
/// The batch is corrupt. `act` may have seen some of its entries.
pub fn read_entries(
    batch: &Batch,
    from: Offset,
    mut act: impl FnMut(ReplayEntry<'_>),
) -> Result<(), BatchError> {
    batch.check_crc()?;
    let header = &batch.header;
    if header.is_control() {
        if let Some(ControlRecord::EndTxn(marker)) = batch.control_record()? {
            act(ReplayEntry::Marker(header.producer_id, marker.outcome));
        }
        return Ok(());
    }
    for record in batch.records(BATCH_BYTES_MAX)? {
        let record = record?;
        let offset = header.base_offset + Offset::from(record.offset_delta);
        let Some(key) = record.key.as_ref().filter(|_| offset >= from) else {
            continue;
        };
        act(if header.is_transactional() {
            ReplayEntry::Pending(header.producer_id, key, record.value.as_ref())
        } else {
            ReplayEntry::Record(key, record.value.as_ref())
        });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use protocol::records::{BatchBuilder, Compression, EndTxnMarker};
    use types::ProducerEpoch;

    use super::*;

    fn read(batch: &Batch, from: Offset) -> Vec<String> {
        let mut seen = Vec::new();
        read_entries(batch, from, |entry| seen.push(format!("{entry:?}"))).expect("whole");
        seen
    }

    #[test]
    fn records_say_whose_transaction_they_are_in_and_those_below_the_beginning_are_passed_over() {
        let mut builder = BatchBuilder::new(Compression::None);
        builder
            .set_producer(ProducerId(7), ProducerEpoch(0), 0)
            .set_transactional(true)
            .set_base_offset(5);
        builder
            .append(0, Some(b"a"), Some(b"1"), &[])
            .expect("short");
        builder.append(0, Some(b"b"), None, &[]).expect("short");
        let batch = builder.build().expect("short");
        assert_eq!(read(&batch, 6), [r#"Pending(ProducerId(7), b"b", None)"#]);
        let marker = EndTxnMarker {
            outcome: Outcome::Abort,
            coordinator_epoch: 0,
        };
        let batch = marker
            .to_batch(ProducerId(7), ProducerEpoch(0), 0)
            .expect("short");
        assert_eq!(read(&batch, 0), ["Marker(ProducerId(7), Abort)"]);
    }
}
