//! Merges state batches. A merged list is sorted by offset, and its batches do not overlap.

use protocol::data::share_snapshot::StateBatch;
use types::Offset;

pub(super) const AVAILABLE: i8 = 0;
pub(super) const ACKNOWLEDGED: i8 = 2;
pub(super) const ARCHIVING: i8 = 3;
pub(super) const ARCHIVED: i8 = 4;

/// Whether the batch can be stored. Acquisitions are not stored.
pub(super) fn is_valid(batch: &StateBatch) -> bool {
    (0..=batch.last_offset).contains(&batch.first_offset)
        && batch.last_offset < Offset::MAX
        && batch.delivery_count >= 0
        && [AVAILABLE, ACKNOWLEDGED, ARCHIVING, ARCHIVED].contains(&batch.delivery_state)
}

const fn is_finished(batch: &StateBatch) -> bool {
    matches!(batch.delivery_state, ACKNOWLEDGED | ARCHIVED)
}

/// Of two batches that cover an offset, the one with the greater progress is the newer one.
const fn progress(batch: &StateBatch) -> (i8, i16) {
    if is_finished(batch) {
        (ARCHIVED, 0)
    } else {
        (batch.delivery_state, batch.delivery_count)
    }
}

/// Merges a valid batch into the list.
pub(super) fn merge(batches: &mut Vec<StateBatch>, new: &StateBatch) {
    // The window includes adjacent batches, which may be joined with the new one.
    let from = batches.partition_point(|old| old.last_offset + 1 < new.first_offset);
    let to = batches.partition_point(|old| old.first_offset <= new.last_offset + 1);
    let mut merged = Vec::new();
    let mut next = new.first_offset;
    for old in &batches[from..to] {
        if progress(old) >= progress(new) {
            push(&mut merged, new, next, old.first_offset - 1);
            push(&mut merged, old, 0, Offset::MAX);
        } else {
            push(&mut merged, old, 0, new.first_offset - 1);
            push(&mut merged, new, next, old.last_offset);
            push(&mut merged, old, new.last_offset + 1, Offset::MAX);
        }
        next = old.last_offset + 1;
    }
    push(&mut merged, new, next, Offset::MAX);
    batches.splice(from..to, merged);
}

/// Appends the part of the batch within `first..=last`.
///
/// Adjacent finished batches are always joined. The length of the list then depends only on the unfinished records,
/// however many records are finished behind one that is not.
fn push(batches: &mut Vec<StateBatch>, batch: &StateBatch, first: Offset, last: Offset) {
    let (first_offset, last_offset) = (first.max(batch.first_offset), last.min(batch.last_offset));
    if first_offset > last_offset {
        return;
    }
    match batches.last_mut() {
        Some(previous)
            if previous.last_offset + 1 == first_offset
                && progress(previous) == progress(batch) =>
        {
            previous.last_offset = last_offset;
            previous.delivery_state = previous.delivery_state.max(batch.delivery_state);
            previous.delivery_count = previous.delivery_count.max(batch.delivery_count);
        }
        _ => batches.push(StateBatch {
            first_offset,
            last_offset,
            ..*batch
        }),
    }
}

/// Removes the offsets below `start_offset`.
pub(super) fn remove_below(batches: &mut Vec<StateBatch>, start_offset: Offset) {
    batches.drain(..batches.partition_point(|batch| batch.last_offset < start_offset));
    if let Some(first) = batches.first_mut() {
        first.first_offset = first.first_offset.max(start_offset);
    }
}

/// Removes the offsets from `end_offset` on.
pub(super) fn remove_from(batches: &mut Vec<StateBatch>, end_offset: Offset) {
    batches.truncate(batches.partition_point(|batch| batch.first_offset < end_offset));
    if let Some(last) = batches.last_mut() {
        last.last_offset = last.last_offset.min(end_offset - 1);
    }
}

/// Kafka's `DeliveryCompleteCount`: the number of offsets that will not be delivered again.
pub(super) fn finished_count(batches: &[StateBatch]) -> i32 {
    let finished = batches.iter().filter(|batch| is_finished(batch));
    let lengths = finished.map(|batch| batch.last_offset - batch.first_offset + 1);
    i32::try_from(lengths.sum::<i64>()).unwrap_or(i32::MAX)
}
