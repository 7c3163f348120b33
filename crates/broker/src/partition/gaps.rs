//! Offsets whose segment files were removed. Reads of the log skip them, so readers check them here.

use std::ops::Range;

use storage::{Log, ReadError, ReadResult};
use types::Offset;

/// The ranges that a log has lost, and in which another replica may still have records. Nearly always empty.
#[derive(Clone, Debug, Default)]
pub(crate) struct RepairableGaps(Vec<Range<Offset>>);

impl RepairableGaps {
    /// Leaves out the gaps that lie within an `accepted` range.
    pub(super) fn of(log: &Log, accepted: &[Range<Offset>]) -> Self {
        let mut gaps = log.lost();
        gaps.retain(|gap| !is_within(gap, accepted));
        Self(gaps)
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Checks a read that began at `offset` and continues at `next_offset`. Both are equal if nothing has been read.
    ///
    /// # Errors
    /// The read begins in a gap, or has skipped one.
    pub(crate) fn check(&self, offset: Offset, next_offset: Offset) -> Result<(), ReadError> {
        let is_skipped = |gap: &&Range<Offset>| {
            gap.contains(&offset) || (offset..next_offset).contains(&gap.start)
        };
        self.0.iter().find(is_skipped).map_or(Ok(()), |gap| {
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

pub(super) fn is_within(range: &Range<Offset>, others: &[Range<Offset>]) -> bool {
    range.is_empty()
        || (others.iter()).any(|other| other.start <= range.start && range.end <= other.end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_must_neither_begin_in_a_gap_nor_cross_one() {
        let gaps = RepairableGaps(vec![10..20, 40..50]);
        for (offset, next_offset) in [(0, 10), (9, 9), (20, 20), (20, 40)] {
            gaps.check(offset, next_offset).expect("no gap");
        }
        for (offset, next_offset) in [(10, 10), (19, 30), (8, 21), (20, 60)] {
            gaps.check(offset, next_offset).expect_err("a gap");
        }
    }
}
