//! Offsets whose segment files were removed. Reads of the log skip them, so readers check them here.

use std::ops::Range;

use replication::LeaderRanges;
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

/// Where a follower can truncate its log in order to get records from its leader, without giving up any that the leader
/// lacks. `missing` are its gaps and damaged segments, and `lost` only its gaps.
pub(super) fn recopy_offset(
    missing: &[Range<Offset>],
    lost: &[Range<Offset>],
    leader: &LeaderRanges,
) -> Option<Offset> {
    let wanted = missing.iter().map(|gap| from(gap, leader.log_start_offset));
    let wanted = wanted.filter(|gap| !is_within(gap, &leader.missing));
    wanted
        .map(|gap| gap.start)
        .find(|&start| (leader.missing.iter()).all(|gap| is_within(&from(gap, start), lost)))
}

fn from(range: &Range<Offset>, start: Offset) -> Range<Offset> {
    range.start.max(start)..range.end
}

fn is_within(range: &Range<Offset>, others: &[Range<Offset>]) -> bool {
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

    /// The gaps of a log of six offsets, whose bits say which are lost.
    fn ranges(bits: u8) -> Vec<Range<Offset>> {
        let lost: Vec<Offset> = (0..6).filter(|offset| (bits >> offset) & 1 == 1).collect();
        let runs = lost.chunk_by(|a, b| a + 1 == *b);
        runs.map(|run| run[0]..run[run.len() - 1] + 1).collect()
    }

    #[test]
    fn two_replicas_that_lead_in_turn_end_with_only_the_gaps_that_they_share() {
        for (first, second) in (0..64).flat_map(|first| (0..64).map(move |second| (first, second)))
        {
            let (mut leader, mut follower) = (first, second);
            for _ in 0..16 {
                let offered = LeaderRanges {
                    log_start_offset: 0,
                    missing: ranges(leader),
                    is_certain: Some(true),
                };
                let lost = ranges(follower);
                if let Some(offset) = recopy_offset(&lost, &lost, &offered) {
                    let copied = u8::MAX << offset;
                    assert_eq!(leader & copied & !follower, 0, "records are given up");
                    follower = (follower & !copied) | (leader & copied);
                } else if leader == follower {
                    break;
                }
                (leader, follower) = (follower, leader);
            }
            assert_eq!(
                [leader, follower],
                [first & second; 2],
                "{first:b}, {second:b}"
            );
        }
    }
}
