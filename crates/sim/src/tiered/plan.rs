//! What is decided before a run with tiered storage: its configuration and its faults.

use std::fmt;

use metadata::TieringMode;
use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;
use tiering::{RetentionLimits, TieringPolicy};

use crate::random::SimRandom;

/// The number of steps during which faults happen.
pub(super) const STEPS: u32 = 1_000;

/// A fault of a run with tiered storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TieringFault {
    /// A replica from the ISR is elected.
    CleanElection,
    /// Any replica is elected.
    UncleanElection,
    /// A broker receives neither metadata nor records for a while. A leader is deposed, and keeps running.
    Isolate,
    /// A broker is killed and starts again.
    Kill,
    /// A broker loses writes that it has not flushed.
    PowerCut,
    /// A broker starts with an empty disk.
    LoseDisk,
    /// All requests to the bucket fail for a while.
    BucketOutage,
    /// An administrator deletes records.
    DeleteRecords,
    /// The retention limits and `remote.log.copy.disable` change.
    ChangeLimits,
    /// Tiering is switched off or on, or a compacted topic becomes a tiered one.
    ChangeMode,
    /// A new generation with empty disks is restored from the bucket. The original returns after the take-over.
    Restore,
    /// `kcli remote take-over`.
    TakeOver,
    /// A snapshot of all disks and of the metadata starts beside the original.
    CloneCluster,
    /// Disks become full, and the bucket stays down for a while.
    FillDisks,
}

/// Each fault with its weight.
const FAULTS: [(TieringFault, u32); 14] = [
    (TieringFault::CleanElection, 4),
    (TieringFault::UncleanElection, 2),
    (TieringFault::Isolate, 4),
    (TieringFault::Kill, 2),
    (TieringFault::PowerCut, 2),
    (TieringFault::LoseDisk, 2),
    (TieringFault::BucketOutage, 1),
    (TieringFault::DeleteRecords, 1),
    (TieringFault::ChangeLimits, 1),
    (TieringFault::ChangeMode, 1),
    (TieringFault::Restore, 1),
    (TieringFault::TakeOver, 1),
    (TieringFault::CloneCluster, 1),
    (TieringFault::FillDisks, 1),
];

/// Faults that often accompany another one, each with its distance in steps.
const fn companions(fault: TieringFault) -> &'static [(i32, TieringFault)] {
    match fault {
        TieringFault::FillDisks => &[(-80, TieringFault::BucketOutage)],
        // An empty disk stands for an added replica.
        TieringFault::ChangeMode => &[
            (-60, TieringFault::LoseDisk),
            (80, TieringFault::CleanElection),
        ],
        TieringFault::Restore => &[(100, TieringFault::TakeOver)],
        _ => &[],
    }
}

/// The plan of a run with tiered storage.
#[derive(Clone, Debug)]
pub struct TieringPlan {
    /// The seed.
    pub seed: u64,
    /// The first settings of the topic.
    pub policy: TieringPolicy,
    /// Whether the topic begins as a compacted one.
    pub is_compacted: bool,
    /// `follower.fetch.last.tiered.offset.enable`.
    pub skips_uploaded: bool,
    /// How many of a thousand requests to the bucket and to the controller fail or arrive late.
    pub loss: u32,
    /// The faults, each with the number of the step that it precedes, in order.
    pub faults: Vec<(u32, TieringFault)>,
}

impl TieringPlan {
    /// The plan that the seed stands for. Most runs lack several kinds of faults, so that the others pile up.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        let mut random = SimRandom::new(Xoshiro256PlusPlus::seed_from_u64(seed));
        let weights = FAULTS.map(|(_, weight)| weight * random.of(&[0, 1, 3]));
        let mut faults: Vec<_> = (0..random.between(4, 24))
            .filter_map(|_| {
                Some((
                    random.between(0, STEPS - 1),
                    FAULTS[random.weighted(&weights)?].0,
                ))
            })
            .collect();
        for (step, fault) in faults.clone() {
            let others = companions(fault).iter().filter(|_| random.one_in(2));
            faults.extend(
                others.map(|(distance, other)| (step.saturating_add_signed(*distance), *other)),
            );
        }
        faults.sort_by_key(|(step, _)| *step);
        let is_compacted = random.one_in(3);
        let policy = TieringPolicy {
            mode: Some(enabled_mode(is_compacted)),
            uploads: true,
            retention: retention(&mut random),
            local_retention: local_retention(&mut random),
            copy_lag: RetentionLimits {
                ms: Some(*random.of(&[0, 0, 500])),
                bytes: None,
            },
            roll_ms: *random.of(&[400, 2_000]),
            delete_delay_ms: *random.of(&[0, 200, 1_000]),
            erasure_ms: 3_000,
            retention_check_ms: 100,
            backoff_ms: 20,
            backoff_ms_max: 200,
            merged_bytes_max: *random.of(&[0, 1_000]),
            page_segments: *random.of(&[1, 3, 100]),
        };
        Self {
            seed,
            policy,
            is_compacted,
            skips_uploaded: !random.one_in(4),
            loss: *random.of(&[0, 30, 150]),
            faults,
        }
    }
}

pub(super) const fn enabled_mode(is_compacted: bool) -> TieringMode {
    if is_compacted {
        TieringMode::Copied
    } else {
        TieringMode::Tiered
    }
}

pub(super) fn retention(random: &mut SimRandom) -> RetentionLimits {
    RetentionLimits {
        ms: *random.of(&[None, None, None, Some(1_000), Some(4_000)]),
        bytes: *random.of(&[None, None, None, Some(1_000), Some(3_000)]),
    }
}

/// No limits stand for the default, with which the disks keep everything.
pub(super) fn local_retention(random: &mut SimRandom) -> RetentionLimits {
    if random.one_in(4) {
        return RetentionLimits::default();
    }
    RetentionLimits {
        ms: *random.of(&[None, Some(300)]),
        bytes: *random.of(&[None, Some(1), Some(800)]),
    }
}

impl fmt::Display for TieringPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:?}, followers skip uploaded records: {}, {}‰ lost",
            self.policy, self.skips_uploaded, self.loss
        )
    }
}
