//! Determines the offsets and the producer id with which copying resumes.

use protocol::records::{Batch, crc32c, next_sequence};
use types::{Offset, ProducerId, ProducerIdAndEpoch};

use super::pack::ProducerSequence;
use crate::Result;
use crate::anchors::OffsetAnchor;
use crate::compare::{TargetRemainder, compare};
use crate::records::{BatchSource, RecordCursor};

/// The low bits of a producer id, which tell the producers of a family apart.
const MEMBER_BITS: u32 = 40;

/// The producer ids with which mirrors of one source write. They are above 2⁶², where no cluster hands any out, so all
/// mirrors know them without asking each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MirrorProducerIds(i64);

impl MirrorProducerIds {
    pub(crate) fn of(source_alias: &str) -> Self {
        let hash = crc32c(source_alias.as_bytes()) >> 10;
        Self(1 << 22 | i64::from(hash))
    }

    pub(crate) const fn has(self, id: ProducerId) -> bool {
        id.0 >> MEMBER_BITS == self.0
    }

    /// The producer that begins where a log ends. Two mirrors that see the same end are the same producer.
    pub(super) fn beginning_at(self, end: Offset) -> ProducerSequence {
        let id = self.0 << MEMBER_BITS | end & ((1 << MEMBER_BITS) - 1);
        ProducerSequence {
            producer: ProducerIdAndEpoch::new(id, 0),
            next_sequence: 0,
        }
    }
}

/// What is known before the logs are compared.
#[derive(Clone, Copy, Debug)]
pub(super) struct ResumeInput {
    /// The comparison begins here.
    pub(super) anchor: OffsetAnchor,
    /// The source's records before this offset are copied, to unknown target offsets. MirrorMaker 2
    /// stores no more than that.
    pub(super) copied_end: Offset,
    /// The target's high watermark.
    pub(super) target_end: Offset,
    /// Whether one of the topics is compacted.
    pub(super) is_compacted: bool,
}

/// The offsets and the producer state with which copying resumes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ResumePoint {
    pub(super) anchor: OffsetAnchor,
    pub(super) writer: ProducerSequence,
    /// The offset after the writer's last batch, or the end of the target if the writer is new.
    pub(super) writer_end: Offset,
    /// The leader epoch of the source's record before the anchor; -1 if the comparison did not find
    /// that record.
    pub(super) leader_epoch: i32,
    /// The records that are not sent again, because the comparison found them in the target.
    pub(super) found_count: u64,
    /// Whether the comparison has found records in the target that the source lacks, or has in another order.
    pub(super) has_unmatched: bool,
    /// Whether records that a compacted copy may have already are copied again.
    pub(super) is_repeating: bool,
    /// The records that mirrors have written after the anchor of the comparison, whether or not the source still has them.
    pub(super) mirrored_count: i64,
    /// Whether the last record of the writer began its epoch, and a late batch had copied that record just before.
    pub(super) has_duplicate: bool,
    /// If the next batch begins a new epoch, the ends of both logs at the comparison.
    pub(super) fence_ends: Option<OffsetAnchor>,
}

impl ResumePoint {
    /// Moves the writer to a new epoch if the source has just lost uncopied records, or if the copy has no batch of the
    /// stored epoch yet. Returns the epoch, which the position must keep until then.
    pub(super) fn fence(
        &mut self,
        has_lost_records: bool,
        stored_epoch: Option<i16>,
        ends: OffsetAnchor,
    ) -> Option<i16> {
        let ProducerSequence {
            producer,
            next_sequence,
        } = self.writer;
        let known = producer.epoch.0.max(stored_epoch.unwrap_or(0));
        let epoch = known.saturating_add(has_lost_records.into());
        // No batch follows the first one of a new producer until that has been read back.
        if next_sequence == 0 || epoch == producer.epoch.0 || epoch == i16::MAX {
            return None;
        }
        self.writer = ProducerSequence {
            producer: ProducerIdAndEpoch::new(producer.id.0, epoch),
            next_sequence: 0,
        };
        self.fence_ends = Some(ends);
        Some(epoch)
    }
}

/// Compares the logs from the anchor on. `target` begins one offset earlier, with the last batch that is known to be
/// copied.
pub(super) async fn resume(
    family: MirrorProducerIds,
    resume_input: ResumeInput,
    mut source: RecordCursor<impl BatchSource>,
    target: impl BatchSource,
) -> Result<ResumePoint> {
    let ResumeInput { anchor, .. } = resume_input;
    let watched = Watched {
        batches: target,
        family,
        writer: None,
        counted_from: anchor.downstream,
        mirrored_count: 0,
        has_foreign: false,
    };
    let mut target = RecordCursor::new(watched, anchor.downstream..resume_input.target_end);
    let compared = compare(&mut source, &mut target, TargetRemainder::Read).await?;
    let watched = target.into_batches();
    // With a key's values a, b, a of which the source has kept only the last, the first copy would pass for it, and b
    // would stay the newest. The caller looks for that among a mirror's records. After those of MirrorMaker 2 or another
    // producer, all since the anchor is copied again.
    let has_unmatched = compared.earlier_count + compared.other_count > 0;
    let is_doubtful = resume_input.is_compacted && has_unmatched && watched.has_foreign;
    let reached = compared.reached.filter(|_| !is_doubtful).unwrap_or(anchor);
    let target_end = resume_input.target_end;
    let new_writer = || (family.beginning_at(target_end), target_end);
    let (writer, writer_end) = watched.writer.unwrap_or_else(new_writer);
    let ends_with_fence = writer.producer.epoch.0 > 0 && writer.next_sequence == 1;
    let is_found = compared.reached == Some(reached) && reached.upstream >= resume_input.copied_end;
    Ok(ResumePoint {
        found_count: if is_doubtful { 0 } else { compared.same_count },
        has_unmatched,
        is_repeating: is_doubtful,
        leader_epoch: if is_found { compared.leader_epoch } else { -1 },
        anchor: match reached.upstream < resume_input.copied_end {
            true => OffsetAnchor::new(resume_input.copied_end, reached.downstream),
            false => reached,
        },
        writer,
        writer_end,
        mirrored_count: watched.mirrored_count,
        has_duplicate: ends_with_fence
            && compared
                .reached
                .is_some_and(|last| last.downstream < writer_end),
        fence_ends: None,
    })
}

/// The target's batches, and the producer and the end of the last one that a mirror of this source wrote.
struct Watched<B> {
    batches: B,
    family: MirrorProducerIds,
    writer: Option<(ProducerSequence, Offset)>,
    /// The offset from which on `mirrored_count` counts the records of such batches.
    counted_from: Offset,
    mirrored_count: i64,
    /// Whether there is any other batch from that offset on.
    has_foreign: bool,
}

impl<B: BatchSource> BatchSource for Watched<B> {
    async fn next_batch(&mut self) -> Result<Option<Batch>> {
        let batch = self.batches.next_batch().await?;
        let header = batch.as_ref().map(|batch| batch.header);
        if let Some(header) = header.filter(|header| self.family.has(header.producer_id)) {
            let writer = ProducerSequence {
                producer: ProducerIdAndEpoch::new(header.producer_id.0, header.producer_epoch.0),
                next_sequence: next_sequence(header.last_sequence()),
            };
            self.writer = Some((writer, header.next_offset()));
            let start = header.base_offset.max(self.counted_from);
            self.mirrored_count += (header.next_offset() - start).max(0);
        } else if let Some(header) = header {
            self.has_foreign |= header.record_count > 0 && header.next_offset() > self.counted_from;
        }
        Ok(batch)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;
    use crate::copy::pack::BatchPacker;
    use crate::testing::{batch, route, values};

    impl BatchSource for VecDeque<Batch> {
        async fn next_batch(&mut self) -> Result<Option<Batch>> {
            Ok(self.pop_front())
        }
    }

    /// The batches that a mirror writes for these records, from this offset of the target on.
    fn written(writer: ProducerSequence, mut offset: Offset, records: &[&str]) -> Vec<Batch> {
        let mut packer = BatchPacker::new(writer, &route(false, 1 << 20));
        let packed = packer.pack(&[batch(0, records)], 0).unwrap();
        let stored = packed.iter().map(|outbound| {
            let mut bytes = outbound.records().to_bytes().to_vec();
            bytes[..8].copy_from_slice(&offset.to_be_bytes());
            offset += outbound.record_count.cast_signed();
            Batch::parse(&bytes.into()).unwrap()
        });
        stored.collect()
    }

    /// Compares the copy with a source that has deleted `a` and `b`, from a position after `a`.
    async fn resume_after_deletion(copy: &[Batch]) -> ResumePoint {
        let input = ResumeInput {
            anchor: OffsetAnchor::new(1, 1),
            copied_end: 1,
            target_end: copy.last().unwrap().header.next_offset(),
            is_compacted: false,
        };
        let source = RecordCursor::new(VecDeque::from([batch(2, &["c", "d", "e"])]), 2..5);
        let target = VecDeque::from(copy.to_vec());
        let resumed = resume(MirrorProducerIds::of("A"), input, source, target);
        resumed.await.unwrap()
    }

    #[tokio::test]
    async fn a_fence_duplicates_at_most_one_record_and_the_next_comparison_finds_it() {
        let copy = written(MirrorProducerIds::of("A").beginning_at(0), 0, &["a"]);
        let mut resumed = resume_after_deletion(&copy).await;
        let former = resumed.writer;
        assert_eq!(resumed.fence(true, None, OffsetAnchor::new(5, 1)), Some(1));
        for (late, has_duplicate, copied_end) in
            [(&["b"][..], false, 3), (&["b", "c", "d"][..], true, 4)]
        {
            let end = 1 + Offset::try_from(late.len()).unwrap();
            let fence = &written(resumed.writer, end, &["c", "d", "e"])[..1];
            assert_eq!(values(fence), ["c"]);
            let copy = [&copy[..], &written(former, 1, late)[..], fence].concat();
            let mut next = resume_after_deletion(&copy).await;
            assert_eq!(next.has_duplicate, has_duplicate);
            assert_eq!(next.anchor.upstream, copied_end);
            assert_eq!(next.mirrored_count, end);
            assert_eq!(next.fence(false, Some(1), OffsetAnchor::ORIGIN), None);
        }
    }
}
