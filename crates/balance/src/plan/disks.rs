//! The space of file systems. Sums are `i128`, so that no reported size can overflow them.
//!
//! ```text
//! 70 % relieved   relief stops, and only evacuation and the relief of a disk above the limit or of a fenced broker add data
//! 80 % limit      relief starts, and no goal adds data
//! 90 % critical   relief takes any room below the limit
//! ```
//!
//! These bounds must also hold if a target's partitions return to their recent peak sizes. Otherwise each trough
//! would bring back the replicas that each peak drives away. Only evacuation and critical relief are exempt.

use crate::model::{DirectoryModel, PartitionModel};
use crate::steps::PlanRules;

/// A disk is relieved until it is this many percentage points below the limit.
const RELIEF_PERCENT: u8 = 10;
/// The target of relief stays this many percentage points below a source that is above the limit.
const GAIN_PERCENT: i128 = 2;
/// A smaller partition counts as empty.
const EMPTY_BYTES: u64 = 64 << 10;

/// A file system with one or more log directories of one broker.
pub(super) struct PlannedDisk<'a> {
    pub broker: usize,
    /// The first log directory, which names the disk.
    pub model: &'a DirectoryModel,
    /// Zero if it is unknown.
    pub capacity: i128,
    /// The usage after all moves have completed and their sources are deleted.
    pub used: i128,
    /// What `used` gains if all partitions return to their recent peak sizes.
    pub regrowth: i128,
    /// The usage if all moves complete before anything is deleted.
    pub peak: i128,
    /// The usage that no move may exceed, and above which relief starts.
    pub limit: i128,
    /// The usage at which relief stops.
    pub relieved: i128,
    pub needs_relief: bool,
}

impl<'a> PlannedDisk<'a> {
    pub(super) fn new(broker: usize, model: &'a DirectoryModel, rules: &PlanRules) -> Self {
        let capacity = i128::from(model.capacity_bytes);
        let share = |percent: u8| {
            if capacity == 0 {
                i128::MAX / 2
            } else {
                capacity * i128::from(percent) / 100
            }
        };
        let percent = rules.disk_percent;
        Self {
            broker,
            model,
            capacity,
            used: model.used_bytes.into(),
            regrowth: 0,
            peak: i128::from(model.used_bytes) + i128::from(model.deleted_bytes),
            limit: share(percent),
            relieved: share(relieved_percent(percent)),
            needs_relief: false,
        }
    }

    /// Adds another log directory of the same file system.
    pub(super) fn merge(&mut self, other: &Self) {
        self.used = self.used.min(other.used);
        self.peak = self.peak.max(other.peak);
    }

    /// Whether the usage is closer to the capacity than to the limit.
    pub(super) const fn is_critical(&self) -> bool {
        self.used - self.limit > self.capacity - self.used
    }

    /// How much earlier relief stops while partitions are below their peaks. Their deleted segments may still be part
    /// of `used`, and replicas that left for this space would return once it is released.
    pub(super) fn deletion_allowance(&self) -> i128 {
        self.regrowth.min((self.limit - self.relieved) / 2)
    }

    /// Whether relief that can wait would leave `target` almost as full as this disk is. A few deleted segments would
    /// then send the replica back.
    pub(super) fn gains_too_little(&self, target: &Self, bytes: i128) -> bool {
        let after = ((target.used + bytes) * 1_000_000).checked_div(target.capacity);
        self.used > self.limit
            && !self.is_critical()
            && after.is_some_and(|after| after + GAIN_PERCENT * 10_000 > self.share_with(0))
    }

    /// `peak` as a share of the capacity, rounded up.
    pub(super) fn peak_percent(&self) -> Option<u8> {
        let percent = (self.peak * 100 + self.capacity - 1).checked_div(self.capacity)?;
        Some(percent.try_into().unwrap_or(u8::MAX))
    }

    /// The used share in millionths after `bytes` were added. Disks of unknown size compare by their bytes.
    pub(super) fn share_with(&self, bytes: u64) -> i128 {
        (self.used + i128::from(bytes)) * 1_000_000 / self.capacity.max(1)
    }
}

/// The usage at which relief stops. No disk exceeds a limit of 100 %, so that limit needs no margin.
#[must_use]
pub fn relieved_percent(limit: u8) -> u8 {
    if limit == 100 {
        limit
    } else {
        limit - RELIEF_PERCENT.min(limit / 2)
    }
}

/// The space that a new replica needs, including what is produced while it is copied.
pub(super) fn needed_bytes(partition: &PartitionModel, rules: &PlanRules) -> i128 {
    let seconds = partition.bytes.div_ceil(rules.bytes_per_second.max(1));
    i128::from(partition.bytes) + i128::from(partition.bytes_in.saturating_mul(seconds))
}

pub(super) const fn is_empty(partition: &PartitionModel) -> bool {
    partition.bytes < EMPTY_BYTES
}
