//! What is decided before a run with a share group: its configuration and its faults.

use std::fmt;

use delivery::DeliveryConfig;
use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;

use crate::random::{SimRandom, ms};

/// The number of steps during which faults happen.
pub(super) const STEPS: u32 = 2_000;

/// A fault of a run with a share group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShareFault {
    /// The partition's leader is killed.
    KillLeader,
    /// Another leader is elected, and the former one keeps running.
    DeposeLeader,
    /// The new leader lacks the last batches, and the former one keeps running.
    UncleanElection,
    /// The leader gives up on its call to the share coordinator, and drops the share partition.
    CallTimeout,
    /// The share coordinator moves. Records that were not committed may be lost.
    ShareCoordinatorFailover,
    /// The group coordinator moves, and repeats its last initialization.
    GroupCoordinatorFailover,
    /// The group's offsets are reset.
    ResetOffsets,
    /// The dead-letter topic is deleted, or created again.
    ToggleDeadLetterTopic,
    /// Compaction removes a batch or a record.
    Compact,
    /// The log start offset moves.
    Retention,
}

const FAULTS: [ShareFault; 10] = [
    ShareFault::KillLeader,
    ShareFault::DeposeLeader,
    ShareFault::UncleanElection,
    ShareFault::CallTimeout,
    ShareFault::ShareCoordinatorFailover,
    ShareFault::GroupCoordinatorFailover,
    ShareFault::ResetOffsets,
    ShareFault::ToggleDeadLetterTopic,
    ShareFault::Compact,
    ShareFault::Retention,
];

/// The plan of a run with a share group.
#[derive(Clone, Debug)]
pub struct SharePlan {
    /// The seed.
    pub seed: u64,
    /// The group's configuration.
    pub config: DeliveryConfig,
    /// Whether `share.isolation.level` is `read_committed`.
    pub read_committed: bool,
    /// Whether `share.auto.offset.reset` is `latest`.
    pub starts_at_latest: bool,
    /// How many of a thousand messages are lost. As many are duplicated.
    pub loss: u32,
    /// The faults, each with the number of the step that it precedes, in order.
    pub faults: Vec<(u32, ShareFault)>,
}

impl SharePlan {
    /// The plan that the seed stands for. Most runs lack several kinds of faults, so that the others pile up.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        let mut random = SimRandom::new(Xoshiro256PlusPlus::seed_from_u64(seed));
        let weights = FAULTS.map(|_| *random.of(&[0, 0, 1, 4]));
        // In some runs all faults hit a group that is just starting.
        let last_step = *random.of(&[STEPS / 8, STEPS - 1, STEPS - 1]);
        let mut faults: Vec<_> = (0..random.between(2, 30))
            .filter_map(|_| {
                Some((
                    random.between(0, last_step),
                    FAULTS[random.weighted(&weights)?],
                ))
            })
            .collect();
        faults.sort_by_key(|(step, _)| *step);
        let config = DeliveryConfig {
            lock_duration: ms(*random.of(&[300, 3_000])),
            delivery_limit: *random.of(&[2, 3, 5, 10]),
            max_locks: *random.of(&[4, 20, 100]),
            renew: true,
            dead_letters: random.one_in(2),
            backoff: ms(*random.of(&[0, 0, 50])),
            max_backoff: ms(400),
            delay: ms(*random.of(&[0, 0, 0, 200])),
            order_by_key: random.one_in(4),
        };
        Self {
            seed,
            config,
            read_committed: random.one_in(2),
            starts_at_latest: random.one_in(2),
            loss: *random.of(&[0, 30, 200]),
            faults,
        }
    }
}

impl fmt::Display for SharePlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:?}, read_committed: {}, latest: {}, {}‰ lost",
            self.config, self.read_committed, self.starts_at_latest, self.loss
        )
    }
}
