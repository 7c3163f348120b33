//! What differs in a run with transactions: a log for their coordinators, producers, compaction; few groups have members.

use coordinator::transaction::{TransactionSettings, TransactionVersion};
use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;
use types::NodeId;

use super::{OUTPUT, TRANSACTIONS};
use crate::group::{OFFSETS, READ};
use crate::plan::{FAULTS_END, IdPlan, RunPlan, SimFault, TransactionPlan};
use crate::random::{SimRandom, ms};

/// Draws of transactions do not disturb those of the plan.
const SALT: u64 = 0x74_78_6e_73;

impl RunPlan {
    /// The plan of a seed, with transactions.
    #[must_use]
    pub fn with_transactions(seed: u64) -> Self {
        let mut plan = Self::with_groups(seed);
        let mut random = SimRandom::new(Xoshiro256PlusPlus::seed_from_u64(seed ^ SALT));
        let transactions = TransactionPlan::of(&mut random);
        if let Some(groups) = &mut plan.groups {
            groups.load_max = transactions.load_max;
            if !random.one_in(8) {
                groups.members.clear();
            }
        }
        let factor = u8::try_from(plan.broker_count).unwrap_or(u8::MAX).min(3);
        for topic in [TRANSACTIONS, OUTPUT, OFFSETS, READ] {
            let create = SimFault::Create {
                topic,
                factor,
                min_isr: factor.min(2),
            };
            // More than once, since there may be no active controller at that moment.
            let times = [ms(1500), ms(2300), FAULTS_END];
            plan.faults.extend(times.map(|at| (at, create)));
        }
        if random.one_in(6) {
            let level = *random.of(&[0, 1]);
            let raised_at = random.duration(ms(4000), FAULTS_END);
            plan.faults.extend([
                (ms(1500), SimFault::SetTransactionVersion { level }),
                (raised_at, SimFault::SetTransactionVersion { level: 2 }),
            ]);
        }
        for _ in 0..random.below(5) {
            plan.move_leader(&mut random, factor);
        }
        for _ in 0..random.below(6) {
            plan.leave_the_one_that_is_behind(&mut random);
        }
        if random.one_in(4) {
            plan.recreate(&mut random, factor);
        }
        plan.faults.sort_by_key(|(at, _)| *at);
        plan.transactions = Some(transactions);
        plan
    }

    /// One broker hears nothing from the others, which die one after the other: what they had not committed is gone.
    fn leave_the_one_that_is_behind(&mut self, random: &mut SimRandom) {
        let at = random.duration(ms(2500), FAULTS_END - ms(1000));
        let (left, lasts) = (NodeId(1 + random.below(self.broker_count)), ms(500));
        for node in self.brokers().filter(|node| *node != left) {
            let cut = SimFault::Cut {
                from: node,
                to: left,
                both_ways: false,
                lasts,
            };
            let dies_at = at + random.duration(ms(10), ms(250));
            let kill = SimFault::Kill { node, down: lasts };
            self.faults.extend([(at, cut), (dies_at, kill)]);
        }
    }

    /// A topic is deleted, and another one gets its name: transactions know partitions by name.
    fn recreate(&mut self, random: &mut SimRandom, factor: u8) {
        let at = random.duration(ms(3000), FAULTS_END - ms(500));
        let create = SimFault::Create {
            topic: 0,
            factor,
            min_isr: factor.min(2),
        };
        let delete = SimFault::Delete { topic: 0 };
        self.faults.extend([(at, delete), (at + ms(150), create)]);
    }

    /// A partition gets another leader while the former one is alive and well.
    fn move_leader(&mut self, random: &mut SimRandom, count: u8) {
        let at = random.duration(ms(3000), FAULTS_END - ms(500));
        let reassign = SimFault::Reassign {
            topic: *random.of(&[TRANSACTIONS, TRANSACTIONS, OFFSETS, OUTPUT]),
            index: random.below(2),
            from: u8::try_from(random.below(self.broker_count)).unwrap_or(0),
            count,
        };
        self.faults
            .extend([(at, reassign), (at + ms(400), SimFault::Elect)]);
    }
}

impl TransactionPlan {
    fn of(random: &mut SimRandom) -> Self {
        let protocols: &[TransactionVersion] = match random.below(3) {
            0 => &[TransactionVersion::V1],
            1 => &[TransactionVersion::V2],
            _ => &[TransactionVersion::V1, TransactionVersion::V2],
        };
        let count = random.between(2, 4);
        let ids = (0..count).map(|_| IdPlan {
            protocol: *random.of(protocols),
            is_chain: random.one_in(2),
            timeout_ms: *random.of(&[600, 1500, 4000]),
            old_epoch: *random.of(&[None, None, Some(i16::MAX - 4), Some(i16::MAX - 12)]),
        });
        Self {
            ids: ids.collect(),
            settings: TransactionSettings {
                timeout_max: ms(60_000),
                id_expiration: *random.of(&[ms(1500), ms(3_600_000), ms(3_600_000)]),
                commit_timeout: ms(1000),
            },
            load_max: *random.of(&[ms(1), ms(1), ms(50), ms(800)]),
            trouble: *random.of(&[15, 60, 400]),
            late: *random.of(&[0, 10, 50]),
            compacts: random.one_in(2),
            producer_expiration_ms: random.one_in(4).then_some(500),
        }
    }
}
