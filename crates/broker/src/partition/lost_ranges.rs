//! Offsets whose segment files were removed. Reads of the log skip them, so readers check them here.

use std::ops::Range;

use storage::OffsetRanges;
use storage::{Log, ReadError, ReadResult};
use types::Offset;

/// The ranges that a log has lost. Nearly always empty.
#[derive(Clone, Debug, Default)]
pub(crate) struct LostRanges(OffsetRanges);

impl LostRanges {
    pub(super) fn of(log: &Log) -> Self {
        Self(log.lost())
    }

    /// Checks a read that began at `offset` and continues at `next_offset`. Both are equal if nothing has been read.
    ///
    /// # Errors
    /// The read begins in a gap, or has skipped one.
    pub(crate) fn check(&self, offset: Offset, next_offset: Offset) -> Result<(), ReadError> {
        let is_skipped = |gap: &&Range<Offset>| {
            gap.contains(&offset) || (offset..next_offset).contains(&gap.start)
        };
        self.0
            .as_slice()
            .iter()
            .find(is_skipped)
            .map_or(Ok(()), |gap| {
                let reason = format!("this replica lacks the records at offsets {gap:?}");
                Err(storage::Error::Invalid(reason).into())
            })
    }

    /// Runs a read that begins at `offset`, with a [`check`](Self::check) before and after it.
    ///
    /// # Errors
    /// Those of the checks, and of the read.
    pub(crate) fn checked_read(
        &self,
        offset: Offset,
        read: impl FnOnce() -> Result<ReadResult, ReadError>,
    ) -> Result<ReadResult, ReadError> {
        self.check(offset, offset)?;
        let result = read()?;
        self.check(offset, result.next_offset).map(|()| result)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_must_neither_begin_in_a_gap_nor_cross_one() {
        let gaps = LostRanges([10..20, 40..50].into_iter().collect());
        for (offset, next_offset) in [(0, 10), (9, 9), (20, 20), (20, 40)] {
            gaps.check(offset, next_offset).expect("no gap");
        }
        for (offset, next_offset) in [(10, 10), (19, 30), (8, 21), (20, 60)] {
            gaps.check(offset, next_offset).expect_err("a gap");
        }
    }
}
