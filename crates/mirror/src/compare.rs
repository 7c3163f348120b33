//! Finds the records of the source in the target, in their order.
//!
//! This tells a mirror what has been copied, whichever program copied it and however that program
//! stopped. A record counts as copied only if the target has an equal record after the copy of the
//! preceding one. Other records in the target are skipped: those of other producers, and
//! MirrorMaker 2's duplicates.

use types::Offset;

use crate::Result;
use crate::anchors::OffsetAnchor;
use crate::records::{BatchSource, RecordCursor};

/// The result of reading the target to its end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LogComparison {
    /// The offsets after the last record that both logs have.
    pub(crate) reached: Option<OffsetAnchor>,
    /// That record's leader epoch in the source.
    pub(crate) leader_epoch: i32,
    /// Records that both have.
    pub(crate) same_count: u64,
    /// Records of the target before the first one that both have.
    pub(crate) earlier_count: u64,
    /// Other records of the target.
    pub(crate) other_count: u64,
    /// The first record of the source that was not found.
    pub(crate) missing: Option<Offset>,
}

/// What to do with the target when the source has no further record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TargetRemainder {
    /// Its records are counted.
    Read,
    /// The comparison ends.
    Ignored,
}

/// Compares two stretches. `source` is left after the record that is missing.
pub(crate) async fn compare(
    source: &mut RecordCursor<impl BatchSource>,
    target: &mut RecordCursor<impl BatchSource>,
    rest: TargetRemainder,
) -> Result<LogComparison> {
    let mut result = LogComparison::default();
    let mut wanted = source.next().await?;
    while (wanted.is_some() || rest == TargetRemainder::Read)
        && let Some(copy) = target.next().await?
    {
        match wanted.as_ref().filter(|original| copy.is_copy_of(original)) {
            Some(original) => {
                result.reached = Some(OffsetAnchor::new(original.offset + 1, copy.offset + 1));
                result.leader_epoch = original.leader_epoch;
                result.same_count += 1;
                wanted = source.next().await?;
            }
            None if result.reached.is_none() => result.earlier_count += 1,
            None => result.other_count += 1,
        }
    }
    result.missing = wanted.map(|original| original.offset);
    Ok(result)
}
