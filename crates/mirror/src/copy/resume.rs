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
    /// Whether records that a compacted copy may have already are copied again.
    pub(super) is_repeating: bool,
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
    };
    let mut target = RecordCursor::new(watched, anchor.downstream..resume_input.target_end);
    let compared = compare(&mut source, &mut target, TargetRemainder::Read).await?;
    // With a key's values a, b, a of which the source has kept only the last, the first copy would pass for it, and b
    // would stay the newest. So compacted logs have to agree in every record, or all since the anchor is copied again.
    let is_doubtful =
        resume_input.is_compacted && compared.earlier_count + compared.other_count > 0;
    let reached = compared.reached.filter(|_| !is_doubtful).unwrap_or(anchor);
    let target_end = resume_input.target_end;
    let found_writer = target.into_batches().writer;
    let (writer, writer_end) =
        found_writer.unwrap_or_else(|| (family.beginning_at(target_end), target_end));
    let is_found = compared.reached == Some(reached) && reached.upstream >= resume_input.copied_end;
    Ok(ResumePoint {
        found_count: if is_doubtful { 0 } else { compared.same_count },
        is_repeating: is_doubtful,
        leader_epoch: if is_found { compared.leader_epoch } else { -1 },
        anchor: match reached.upstream < resume_input.copied_end {
            true => OffsetAnchor::new(resume_input.copied_end, reached.downstream),
            false => reached,
        },
        writer,
        writer_end,
    })
}

/// The target's batches, and the producer and the end of the last one that a mirror of this source wrote.
struct Watched<B> {
    batches: B,
    family: MirrorProducerIds,
    writer: Option<(ProducerSequence, Offset)>,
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
        }
        Ok(batch)
    }
}
