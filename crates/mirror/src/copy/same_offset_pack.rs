//! Converts what a fetch has returned into a `MirrorAppend`. Batches keep their offsets and their records byte for byte.

use std::ops::Range;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use protocol::mirror_batch::{self, NO_EPOCH};
use protocol::records::{Batch, BatchBuilder, TimestampType, with_log_append_time};
use types::Offset;

use super::outbound::{MirrorAppendFields, PackedRecords};
use crate::mirror_topic::MirrorLink;
use crate::records::{PositionedRecord, PositionedRecords};
use crate::{Error, Result};

/// Smaller records are copied beside their header, because that costs less than a piece of their own.
const SHARED_BYTES_MIN: usize = 4 * 1024;

/// Packs the fetches of one partition, in order.
#[derive(Debug)]
pub(super) struct SameOffsetPacker {
    link: Arc<str>,
    /// The bounds of the copy once all that is packed is appended. The start is 0 until the first trim.
    log: Range<Offset>,
    /// The leader epoch under which the source is fetched.
    fetch_epoch: i32,
}

impl SameOffsetPacker {
    pub(super) fn new(link: &MirrorLink, end: Offset, fetch_epoch: i32) -> Self {
        Self {
            link: link.to_string().into(),
            log: 0..end,
            fetch_epoch,
        }
    }

    /// Packs the committed batches within `offsets`, whose last batch of any kind has `last_epoch`. `None` if the copy need not
    /// change. After an error the packer must not be used again.
    pub(super) fn pack(
        &mut self,
        batches: &[Batch],
        offsets: Range<Offset>,
        last_epoch: i32,
        source_start: Offset,
    ) -> Result<Option<PackedRecords>> {
        let start = source_start.clamp(self.log.start, offsets.end);
        if self.log == (start..offsets.end) {
            return Ok(None);
        }
        let mut writer = PieceWriter {
            end: self.log.end,
            ..PieceWriter::default()
        };
        for batch in batches.iter().filter(|it| it.header.record_count > 0) {
            if batch.header.base_offset < offsets.start {
                for run in runs_from(batch, offsets.start)? {
                    writer.add(&run);
                }
            } else {
                let checked = batch.check_crc();
                checked.map_err(|error| Error::batch(batch.header.base_offset, &error))?;
                writer.add(batch);
            }
        }
        if writer.end < offsets.end {
            let last = batches.last().map(|batch| &batch.header);
            writer.small.extend(match last {
                Some(empty) if empty.is_empty() && empty.next_offset() == offsets.end => {
                    mirror_batch::copy_of_empty(empty)
                }
                _ => mirror_batch::gap(offsets.end, last_epoch),
            });
        }
        writer.flush();
        let before = std::mem::replace(&mut self.log, start..offsets.end);
        Ok(Some(PackedRecords {
            size_bytes: writer.pieces.iter().map(Bytes::len).sum(),
            pieces: writer.pieces,
            record_count: writer.record_count,
            sequence: 0,
            is_expired: false,
            offsets: std::iter::once(before.end..offsets.end).collect(),
            leader_epoch: if last_epoch == NO_EPOCH {
                self.fetch_epoch
            } else {
                last_epoch
            },
            mirror_append: Some(MirrorAppendFields {
                link: Arc::clone(&self.link),
                expected_end: before.end,
                log_start_offset: (start > before.start).then_some(start),
            }),
        }))
    }
}

#[derive(Default)]
struct PieceWriter {
    pieces: Vec<Bytes>,
    /// What follows the pieces.
    small: BytesMut,
    record_count: u64,
    end: Offset,
}

impl PieceWriter {
    fn add(&mut self, original: &Batch) {
        let (header, payload) = (mirror_batch::header(original), original.payload());
        self.small.extend_from_slice(&header.encode());
        if payload.len() < SHARED_BYTES_MIN {
            self.small.extend_from_slice(&payload);
        } else {
            self.flush();
            self.pieces.push(payload);
        }
        self.record_count += u64::from(header.record_count.unsigned_abs());
        self.end = header.next_offset();
    }

    fn flush(&mut self) {
        if !self.small.is_empty() {
            self.pieces.push(self.small.split().freeze());
        }
    }
}

/// The records of a batch from an offset on, as one batch for each run of consecutive offsets. A log can begin within a batch.
fn runs_from(batch: &Batch, from: Offset) -> Result<Vec<Batch>> {
    let header = &batch.header;
    let compression = header.compression();
    let compression = compression.map_err(|error| Error::batch(header.base_offset, &error))?;
    let mut records: Vec<PositionedRecord> =
        PositionedRecords::of(batch)?.collect::<Result<_>>()?;
    records.retain(|record| record.offset >= from);
    let runs = records.chunk_by(|one, next| one.offset + 1 == next.offset);
    let built = runs.map(|run| {
        let mut builder = BatchBuilder::new(compression);
        builder
            .set_base_offset(run.first().map_or(from, |first| first.offset))
            .set_leader_epoch(header.partition_leader_epoch);
        for PositionedRecord {
            timestamp_ms,
            record,
            ..
        } in run
        {
            let (key, value) = (record.key.as_deref(), record.value.as_deref());
            builder.append(*timestamp_ms, key, value, &record.headers)?;
        }
        let built = builder.build()?;
        Ok(match header.timestamp_type() {
            TimestampType::LogAppendTime => with_log_append_time(&built, header.max_timestamp),
            TimestampType::CreateTime => built,
        })
    });
    let built: Result<_, protocol::records::BuildError> = built.collect();
    built.map_err(|error| Error::batch(header.base_offset, &error))
}

#[cfg(test)]
mod tests {
    use protocol::records::{Compression, empty_batch, split_batches};
    use types::LeaderEpoch;

    use super::*;
    use crate::testing::{batch, values};

    fn packer(end: Offset) -> SameOffsetPacker {
        SameOffsetPacker::new(&MirrorLink::parse("source"), end, 9)
    }

    fn sent(outbound: &PackedRecords) -> Vec<Batch> {
        let batches =
            Vec::from_iter(split_batches(outbound.records().to_bytes()).map(Result::unwrap));
        for batch in &batches {
            batch.check_crc().unwrap();
        }
        batches
    }

    fn spans(batches: &[Batch]) -> Vec<(Offset, Offset, Option<i32>)> {
        let headers = batches.iter().map(|batch| &batch.header);
        let spans = headers.map(|it| {
            (
                it.base_offset,
                it.next_offset(),
                mirror_batch::source_epoch(it),
            )
        });
        spans.collect()
    }

    #[test]
    fn a_transactions_batch_keeps_its_offsets_and_bytes_and_its_marker_becomes_a_gap() {
        let mut builder = BatchBuilder::new(Compression::None);
        builder
            .set_base_offset(70)
            .set_leader_epoch(LeaderEpoch(3))
            .set_transactional(true);
        builder
            .append(5, None, Some(&[0; SHARED_BYTES_MIN]), &[])
            .unwrap();
        let original = [builder.build().unwrap()];
        let outbound = packer(60).pack(&original, 60..72, 4, 0).unwrap().unwrap();
        assert_eq!(outbound.pieces[1].as_ptr(), original[0].payload().as_ptr());
        let batches = sent(&outbound);
        assert_eq!(spans(&batches), [(70, 71, Some(3)), (71, 72, Some(4))]);
        assert!(!batches[0].header.is_transactional() && !batches[0].header.has_producer());
        assert_eq!(outbound.mirror_append.unwrap().expected_end, 60);
    }

    #[test]
    fn only_the_gap_of_a_marker_passes_for_one() {
        let emptied = empty_batch(&batch(8, &["a"]).header).1.to_vec().into();
        let mut undated = batch(8, &["a"]).header;
        undated.max_timestamp = -1;
        for (last, is_marker) in [
            (emptied, false),
            (empty_batch(&undated).1.to_vec().into(), false),
            (mirror_batch::gap(9, NO_EPOCH), false),
            (mirror_batch::gap(9, 2), true),
        ] {
            let mut last = Batch::parse(&last).unwrap();
            last.header.partition_leader_epoch = LeaderEpoch(4);
            let outbound = packer(5).pack(&[last], 5..9, 4, 0).unwrap().unwrap();
            let copy = sent(&outbound)[0].header;
            assert_eq!(copy.next_offset(), 9);
            assert_eq!(mirror_batch::replaces_marker(&copy), is_marker);
        }
    }

    #[test]
    fn a_log_that_begins_within_a_batch_is_copied_from_there_and_trimmed_once() {
        let (mut packer, original) = (packer(0), [batch(10, &["a", "b", "c"])]);
        let mut outbound = packer.pack(&[], 11..11, NO_EPOCH, 11).unwrap().unwrap();
        assert_eq!(outbound.leader_epoch, 9);
        outbound.extend(
            packer
                .pack(&original, 11..13, NO_EPOCH, 11)
                .unwrap()
                .unwrap(),
        );
        assert_eq!(values(&sent(&outbound)), ["b", "c"]);
        assert_eq!(
            spans(&sent(&outbound)),
            [(10, 11, Some(-1)), (11, 13, Some(-1))]
        );
        let fields = outbound.mirror_append.unwrap();
        assert_eq!(
            (fields.expected_end, fields.log_start_offset),
            (0, Some(11))
        );
        assert!(packer.pack(&[], 13..13, NO_EPOCH, 11).unwrap().is_none());
        let trim = packer.pack(&[], 13..13, NO_EPOCH, 13).unwrap().unwrap();
        assert!(trim.pieces.is_empty());
        assert_eq!(trim.mirror_append.unwrap().log_start_offset, Some(13));
    }

    #[test]
    fn a_damaged_batch_does_not_get_a_right_checksum() {
        let mut bytes = batch(3, &["abc"]).bytes.to_vec();
        bytes[68] ^= 1;
        let damaged = [Batch::parse(&bytes.into()).unwrap()];
        let refused = packer(3).pack(&damaged, 3..4, 0, 0);
        assert!(matches!(refused, Err(Error::Batch { offset: 3, .. })));
    }
}
