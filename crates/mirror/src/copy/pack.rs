//! Converts the source's batches into batches for the target.
//!
//! A batch gets a new header and keeps its records byte for byte, compressed or not. It is built anew only if a broker
//! would refuse it or change its times, or if it is small: a request has room for one batch of each partition.

use std::ops::Range;

use bytes::Bytes;
use protocol::records::{
    Batch, BatchBuilder, BatchHeader, BuildError, Compression, TimestampType, header_for_producer,
    next_sequence,
};
use types::{Offset, ProducerIdAndEpoch, TimestampMs};

use super::outbound::PackedRecords;
use crate::records::{PositionedRecord, PositionedRecords};
use crate::topics::TopicRoute;
use crate::{Error, Result};

/// Smaller batches are joined if several come at once.
const SMALL_BYTES: usize = 4 * 1024;
/// With fewer records that are not compressed, larger ones are joined too.
const FEW_RECORDS: i32 = 100;
/// The size up to which records are joined, before compression.
const JOINED_BYTES: usize = 256 * 1024;

/// An idempotent producer, and the sequence of its next record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ProducerSequence {
    pub(super) producer: ProducerIdAndEpoch,
    pub(super) next_sequence: i32,
}

/// Packs the batches of one partition, in order.
#[derive(Debug)]
pub(super) struct BatchPacker {
    writer: ProducerSequence,
    /// The target's `max.message.bytes`.
    batch_bytes_max: usize,
    is_compacted: bool,
    /// The target may forget a producer whose last batch is older.
    pub(super) expiry_ms: TimestampMs,
    open: Option<Open>,
    /// Whether the next batch begins a new producer epoch. No sequence makes its append conditional, so it has only one record.
    is_fencing: bool,
}

/// A batch that is being built.
#[derive(Debug)]
struct Open {
    builder: BatchBuilder,
    compression: Compression,
    offsets: Vec<Range<Offset>>,
    leader_epoch: i32,
}

impl BatchPacker {
    pub(super) const fn new(writer: ProducerSequence, route: &TopicRoute) -> Self {
        Self {
            writer,
            batch_bytes_max: route.batch_bytes_max,
            is_compacted: route.is_compacted,
            expiry_ms: TimestampMs::MIN,
            open: None,
            is_fencing: writer.producer.epoch.0 > 0 && writer.next_sequence == 0,
        }
    }

    /// Packs the records from this offset on. After an error the packer must not be used again.
    pub(super) fn pack(&mut self, batches: &[Batch], from: Offset) -> Result<Vec<PackedRecords>> {
        let mut outbound_batches = Vec::new();
        let mut left_bytes: usize = batches.iter().map(|batch| batch.bytes.len()).sum();
        for batch in batches {
            let (header, expected_bytes) = (&batch.header, left_bytes);
            left_bytes -= batch.bytes.len();
            let is_worth_joining = batches.len() > 1 && self.is_small(header);
            let is_split = header.base_offset < from || self.is_fencing;
            if is_split || is_worth_joining || !self.may_pass(header) {
                self.rebuild(batch, from, expected_bytes, &mut outbound_batches)?;
                continue;
            }
            self.close(&mut outbound_batches)?;
            let checked = batch.check_crc();
            checked.map_err(|error| Error::batch(header.base_offset, &error))?;
            let offsets = std::iter::once(header.base_offset..header.next_offset()).collect();
            outbound_batches.push(self.seal(batch, offsets, header.partition_leader_epoch.0));
        }
        self.close(&mut outbound_batches)?;
        Ok(outbound_batches)
    }

    /// Whether its records cost less to write again than a request of their own does.
    fn is_small(&self, header: &BatchHeader) -> bool {
        let has_few =
            header.record_count < FEW_RECORDS && header.compression() == Ok(Compression::None);
        let is_sent_alone = self.is_compacted || header.max_timestamp < self.expiry_ms;
        header.size_in_bytes()
            < if has_few {
                JOINED_BYTES / 4
            } else if is_sent_alone {
                JOINED_BYTES / 2
            } else {
                SMALL_BYTES
            }
    }

    /// Whether the target would store the records as the source shows them.
    fn may_pass(&self, header: &BatchHeader) -> bool {
        i64::from(header.record_count) == header.next_offset() - header.base_offset
            && header.timestamp_type() == TimestampType::CreateTime
            && !header.has_delete_horizon()
            && header.size_in_bytes() <= self.batch_bytes_max
    }

    /// `expected_bytes`: this batch and those after it, so that a new one is allocated once.
    fn rebuild(
        &mut self,
        batch: &Batch,
        from: Offset,
        expected_bytes: usize,
        outbound_batches: &mut Vec<PackedRecords>,
    ) -> Result<()> {
        let header = &batch.header;
        let compression = header.compression();
        let compression = compression.map_err(|error| Error::batch(header.base_offset, &error))?;
        // Half of the limit, because compression makes random bytes a little longer.
        let room = JOINED_BYTES.min(self.batch_bytes_max / 2);
        for item in PositionedRecords::of(batch)? {
            let item = item?;
            if item.offset < from {
                continue;
            }
            let (key, value) = (item.record.key.as_deref(), item.record.value.as_deref());
            let size = BatchBuilder::record_size_max(key, value, &item.record.headers);
            let open = self.open.as_mut();
            let open = open.filter(|it| it.compression == compression);
            let open = open.filter(|it| it.builder.size_in_bytes() + size <= room);
            // A time that is too far from the first one's needs a batch of its own, too.
            if open.is_none_or(|open| open.add(&item, header).is_err()) {
                self.close(outbound_batches)?;
                let open = Open::new(compression, expected_bytes.min(room));
                let added = self.open.insert(open).add(&item, header);
                added.map_err(|error| Error::batch(header.base_offset, &error))?;
            }
            if std::mem::take(&mut self.is_fencing) {
                self.close(outbound_batches)?;
            }
        }
        Ok(())
    }

    fn close(&mut self, outbound_batches: &mut Vec<PackedRecords>) -> Result<()> {
        let Some(open) = self.open.take() else {
            return Ok(());
        };
        let offset = open.offsets.first().map_or(-1, |first| first.start);
        let batch = open.builder.build();
        let batch = batch.map_err(|error| Error::batch(offset, &error))?;
        outbound_batches.push(self.seal(&batch, open.offsets, open.leader_epoch));
        Ok(())
    }

    fn seal(
        &mut self,
        batch: &Batch,
        offsets: Vec<Range<Offset>>,
        leader_epoch: i32,
    ) -> PackedRecords {
        let header = header_for_producer(batch, self.writer.producer, self.writer.next_sequence);
        self.writer.next_sequence = next_sequence(header.last_sequence());
        PackedRecords {
            pieces: vec![Bytes::copy_from_slice(&header.encode()), batch.payload()],
            size_bytes: header.size_in_bytes(),
            record_count: header.record_count.unsigned_abs().into(),
            sequence: header.base_sequence,
            offsets,
            leader_epoch,
            is_expired: header.max_timestamp < self.expiry_ms,
            mirror_append: None,
        }
    }
}

impl Open {
    fn new(compression: Compression, capacity_bytes: usize) -> Self {
        Self {
            builder: BatchBuilder::with_capacity(compression, capacity_bytes),
            compression,
            offsets: Vec::new(),
            leader_epoch: -1,
        }
    }

    fn add(&mut self, item: &PositionedRecord, header: &BatchHeader) -> Result<(), BuildError> {
        let (key, value) = (item.record.key.as_deref(), item.record.value.as_deref());
        let headers = &item.record.headers;
        self.builder
            .append(item.timestamp_ms, key, value, headers)?;
        match self.offsets.last_mut() {
            Some(last) if last.end == item.offset => last.end += 1,
            _ => self.offsets.push(item.offset..item.offset + 1),
        }
        self.leader_epoch = header.partition_leader_epoch.0;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{batch, route, values};

    fn packer(batch_bytes_max: usize) -> BatchPacker {
        let writer = ProducerSequence {
            producer: ProducerIdAndEpoch::new(9, 0),
            next_sequence: i32::MAX - 1,
        };
        BatchPacker::new(writer, &route(false, batch_bytes_max))
    }

    fn whole(outbound: &PackedRecords) -> Batch {
        Batch::parse(&outbound.records().to_bytes()).unwrap()
    }

    #[test]
    fn a_compressed_batch_of_a_transaction_keeps_its_bytes_and_gets_the_mirrors_producer() {
        let mut builder = BatchBuilder::new(Compression::Zstd);
        builder.set_base_offset(70).set_transactional(true);
        for _ in 0..3 {
            builder.append(5, None, Some(b"x"), &[]).unwrap();
        }
        let original = builder.build().unwrap();
        let mut packer = packer(1 << 20);
        let outbound_batches = packer.pack(std::slice::from_ref(&original), 70).unwrap();
        assert_eq!(
            outbound_batches[0].pieces[1].as_ptr(),
            original.payload().as_ptr()
        );
        let sent = whole(&outbound_batches[0]);
        sent.check_crc().unwrap();
        assert!(!sent.header.is_transactional());
        assert_eq!((sent.header.producer_id.0, sent.header.base_offset), (9, 0));
        assert_eq!(packer.writer.next_sequence, 1, "sequences wrap");
    }

    #[test]
    fn small_batches_are_joined_from_the_position_on() {
        let batches = [batch(0, &["a", "b"]), batch(5, &["c"])];
        let outbound_batches = packer(1 << 20).pack(&batches, 1).unwrap();
        assert_eq!(outbound_batches.len(), 1);
        assert_eq!(outbound_batches[0].offsets, [1..2, 5..6]);
        assert_eq!(values(&[whole(&outbound_batches[0])]), ["b", "c"]);
    }

    #[test]
    fn a_batch_that_the_target_would_refuse_for_its_size_is_split() {
        let value = "v".repeat(100);
        let outbound_batches = packer(1000).pack(&[batch(0, &[&*value; 50])], 0).unwrap();
        let sent: Vec<Batch> = outbound_batches.iter().map(whole).collect();
        assert!(sent.iter().all(|batch| batch.bytes.len() <= 1000));
        assert_eq!(values(&sent).len(), 50);
    }

    #[test]
    fn the_time_of_the_sources_broker_becomes_that_of_each_record() {
        let stamped = protocol::records::with_log_append_time(&batch(0, &["a", "b"]), 777);
        let outbound_batches = packer(1 << 20).pack(&[stamped], 0).unwrap();
        let items = PositionedRecords::of(&whole(&outbound_batches[0])).unwrap();
        let times = items.map(|item| item.map(|it| (it.timestamp_ms, it.is_stamped)).unwrap());
        assert_eq!(times.collect::<Vec<_>>(), [(777, false); 2]);
    }

    #[test]
    fn a_damaged_batch_does_not_get_a_right_checksum() {
        let mut bytes = batch(3, &["abc"]).bytes.to_vec();
        bytes[68] ^= 1;
        let damaged = Batch::parse(&bytes.into()).unwrap();
        let refused = packer(1 << 20).pack(&[damaged], 3);
        assert!(matches!(refused, Err(Error::Batch { offset: 3, .. })));
    }
}
