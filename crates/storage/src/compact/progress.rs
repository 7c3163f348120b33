//! Determines how far all replicas of a partition had compacted at one instant.

use types::Offset;

use crate::log::CompactionProgress;

/// The lowest clean offset of the replicas, which `collect` queries in a fixed order.
///
/// A repair can copy a deleted value from a replica that has yet to report to one that has reported. So the replicas are
/// queried twice, and the result is `None` if any was repaired in between.
pub fn common_clean_offset(
    mut collect: impl FnMut() -> Option<Vec<CompactionProgress>>,
) -> Option<Offset> {
    let (first, second) = (collect()?, collect()?);
    let mut reports = first.iter().zip(&second);
    reports.try_fold(Offset::MAX, |lowest, (before, after)| {
        (before.generation == after.generation)
            .then(|| lowest.min(before.clean_offset).min(after.clean_offset))
    })
}
