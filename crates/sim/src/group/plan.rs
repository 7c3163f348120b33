//! What differs in a run with groups: a log for them, a topic to read, members; less of the rest.

use coordinator::{GroupConfigBounds, GroupCoordinatorConfig};
use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;
use types::NodeId;

use super::{OFFSETS, READ};
use crate::plan::{FAULTS_END, GroupPlan, MemberPlan, RunPlan, SimFault};
use crate::random::{SimRandom, ms};

/// Draws of groups do not disturb those of the plan.
const SALT: u64 = 0x67_72_6f_75_70_73;

impl RunPlan {
    /// The plan of a seed, with groups.
    #[must_use]
    pub fn with_groups(seed: u64) -> Self {
        let mut plan = Self::of(seed);
        let mut random = SimRandom::new(Xoshiro256PlusPlus::seed_from_u64(seed ^ SALT));
        plan.producer_count = 1;
        // The groups' log is as good a target as any other, but for what would take records from it.
        for (_, fault) in &mut plan.faults {
            if let SimFault::Reassign { topic, .. } | SimFault::Cancel { topic } = fault
                && random.one_in(2)
            {
                *topic = OFFSETS;
            }
        }
        let factor = u8::try_from(plan.broker_count).unwrap_or(u8::MAX).min(3);
        let waits_for_topic = seed % 7 == 6;
        if waits_for_topic {
            plan.create_while_nothing_can_be_written(READ);
        }
        let topics = [OFFSETS, READ].into_iter();
        for topic in topics.filter(|topic| *topic != READ || !waits_for_topic) {
            let create = SimFault::Create {
                topic,
                factor,
                min_isr: factor.min(2),
            };
            // Twice, since there may be no active controller at that moment.
            plan.faults.extend([1500, 2300].map(|at| (ms(at), create)));
        }
        for _ in 0..random.below(7) {
            let fault = plan.trouble_for_coordinators(&mut random);
            plan.faults
                .push((random.duration(ms(3000), FAULTS_END), fault));
        }
        plan.faults.sort_by_key(|(at, _)| *at);
        plan.groups = Some(GroupPlan::of(&mut random));
        plan
    }
}

impl RunPlan {
    /// The topic is created when one broker is left: its coordinators hear of it, and have too few replicas in sync
    /// to act on it.
    fn create_while_nothing_can_be_written(&mut self, topic: u8) {
        let mut random = SimRandom::new(Xoshiro256PlusPlus::seed_from_u64(self.seed ^ !SALT));
        let at = random.duration(ms(4000), FAULTS_END - ms(3000));
        let left = NodeId(1 + random.below(self.broker_count));
        let down = ms(2500);
        let others = self.brokers().filter(|node| *node != left);
        let kills: Vec<_> = others
            .map(|node| (at, SimFault::Kill { node, down }))
            .collect();
        self.faults.extend(kills);
        let create = SimFault::Create {
            topic,
            factor: 1,
            min_isr: 1,
        };
        // More than once, since there may be no active controller at that moment.
        let times = [at + ms(1000), at + ms(2000), FAULTS_END];
        self.faults.extend(times.map(|at| (at, create)));
    }

    /// What makes coordinators move, or believe that they are still needed.
    fn trouble_for_coordinators(&self, random: &mut SimRandom) -> SimFault {
        let node = NodeId(1 + random.below(self.broker_count));
        let lasts = *random.of(&[ms(300), ms(1500), ms(3000)]);
        match random.below(6) {
            0 | 1 => SimFault::Kill {
                node,
                down: ms(300),
            },
            2 => SimFault::Isolate { node, lasts },
            3 => SimFault::Pause { node, pause: lasts },
            4 => SimFault::BreakSession { node },
            _ => SimFault::Elect,
        }
    }
}

impl GroupPlan {
    fn of(random: &mut SimRandom) -> Self {
        let mut members = Vec::new();
        for group in 0..2 {
            let is_modern = group == 1;
            for _ in 0..random.between(2, 3) {
                let is_static = !is_modern && random.one_in(2);
                members.push(MemberPlan {
                    group,
                    is_modern,
                    is_static,
                });
            }
        }
        Self {
            members,
            settings: settings(random),
            session_timeout_ms: *random.of(&[1500, 5000]),
            rebalance_timeout_ms: *random.of(&[800, 2000]),
            load_max: *random.of(&[ms(1), ms(50), ms(800), ms(3000)]),
            trouble: *random.of(&[40, 150, 1000]),
        }
    }
}

/// Everything ten times as fast as usual, so that a run of some seconds has many generations.
fn settings(random: &mut SimRandom) -> GroupCoordinatorConfig {
    let choice = |default| GroupConfigBounds {
        default,
        min: ms(0),
        max: ms(60_000),
    };
    GroupCoordinatorConfig {
        min_session_timeout: ms(100),
        initial_rebalance_delay: *random.of(&[ms(0), ms(300)]),
        consumer_session_timeout: choice(*random.of(&[ms(900), ms(1800)])),
        consumer_heartbeat_interval: choice(ms(200)),
        consumer_assignment_interval: choice(*random.of(&[ms(0), ms(200)])),
        commit_timeout: ms(1000),
        ..GroupCoordinatorConfig::default()
    }
}
