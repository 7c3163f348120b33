//! Accidents that change what a run is about. Most runs have none, and they are drawn from a generator of
//! their own: a new kind disturbs only the runs that have it.

use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;

use super::{FAULTS_END, RunPlan, SimFault};
use crate::random::{SimRandom, ms};

/// Draws of accidents do not disturb those of the plan. Any number would do; with this one, the seeds that show other
/// mistakes have no accident.
const SALT: u64 = 6097;
/// One run in so many has an accident of each kind.
const RUNS: i32 = 12;

impl RunPlan {
    /// The accident of that seed, if it has one.
    pub(super) fn draw_accident(&mut self, seed: u64) {
        let mut random = SimRandom::new(Xoshiro256PlusPlus::seed_from_u64(seed ^ SALT));
        match random.below(RUNS) {
            0 => self.lose_first_controller(&mut random),
            1 => self.let_clocks_be_wrong(&mut random),
            2 => self.fill_disks(&mut random),
            _ => return,
        }
        self.faults.sort_by_key(|(at, _)| *at);
    }

    fn lose_first_controller(&mut self, random: &mut SimRandom) {
        self.controller_count = 3;
        let down = *random.of(&[ms(20), ms(300), ms(2500)]);
        let at = random.duration(ms(2000), FAULTS_END);
        self.faults
            .push((at, SimFault::LoseFirstController { down }));
    }

    /// Old records go, and some clocks do not know what is old.
    fn let_clocks_be_wrong(&mut self, random: &mut SimRandom) {
        self.retention_ms = Some(*random.of(&[2000, 5000]));
        for _ in 0..random.between(1, 5) {
            // Up to an hour is a difference that a record's timestamp may have.
            let off_ms = *random.of(&[-6_000, -1_800_000, -10_800_000, 6_000, 10_800_000]);
            let wrong = SimFault::WrongClock {
                node: self.broker(random),
                off_ms,
                lasts: *random.of(&[ms(500), ms(2000), ms(5000)]),
            };
            self.faults
                .push((random.duration(ms(1500), FAULTS_END), wrong));
        }
    }

    /// Disks are full, and their brokers may be stopped meanwhile. Old records go, which often is all that makes
    /// room.
    fn fill_disks(&mut self, random: &mut SimRandom) {
        self.retention_ms = Some(*random.of(&[2000, 5000]));
        self.produce_pause_max = ms(5);
        // Producers that wait for no replica write on with too few in sync. None of that is committed, so retention would
        // leave it, and it may be more than a disk holds.
        self.acks_one = 0;
        self.housekeeping_max = ms(1000);
        for _ in 0..random.between(1, 3) {
            let node = self.broker(random);
            let at = random.duration(ms(4000), FAULTS_END);
            let lasts = random.one_in(3).then_some(ms(2500));
            self.faults.push((at, SimFault::FillDisk { node, lasts }));
            let down = *random.of(&[ms(20), ms(300)]);
            let stop = match random.below(4) {
                0 | 1 => SimFault::Kill { node, down },
                2 => SimFault::Shutdown { node, down },
                _ => continue,
            };
            self.faults
                .push((at + random.duration(ms(20), ms(1500)), stop));
        }
    }
}
