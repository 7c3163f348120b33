//! The plan of a run with the balancer.

use std::time::Duration;

use balance::settings::{BalanceMode, BalanceSettings};
use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;

use super::{FAULTS_END, FIRST_WIDE_TOPIC, MoveInterference, OutageKind, RunPlan, SimFault};
use crate::random::{SimRandom, ms};

const MEGABYTE: u64 = 1_000_000;
/// The capacity of a disk that no placement can fill.
pub const LARGE_DISK: u64 = 100_000 * MEGABYTE;

/// The balancer's settings and the sizes of the disks.
#[derive(Clone, Debug)]
pub struct BalancingPlan {
    /// The `raudal.balance.*` keys.
    pub settings: BalanceSettings,
    /// The capacity of each broker's disk, in the order of the IDs.
    pub capacities: Vec<u64>,
    /// The longest time between the start of a round and the submission of its proposals.
    pub planning_max: Duration,
    /// Of 1000 load reports, how many are lost until the faults end.
    pub lost_reports: u32,
}

impl RunPlan {
    /// The plan of a seed with the balancer: a larger cluster with the usual faults and with changes of membership.
    #[must_use]
    pub fn with_balancer(seed: u64) -> Self {
        let mut plan = Self::of(seed);
        let random = &mut SimRandom::new(Xoshiro256PlusPlus::seed_from_u64(!seed));
        plan.broker_count = *random.of(&[4, 4, 5, 6]);
        plan.rack_count = *random.of(&[0, 0, 2, 3]);
        plan.faults.clear();
        plan.draw_faults(random);
        plan.draw_accident(seed);
        for topic in FIRST_WIDE_TOPIC..FIRST_WIDE_TOPIC + 2 {
            // With a lower minimum, no broker could lose data within the guarantees.
            let create = SimFault::Create {
                topic,
                factor: *random.of(&[2, 3]),
                min_isr: 2,
            };
            plan.faults.push((ms(1500), create));
        }
        plan.draw_membership(random);
        for _ in 0..random.below(5) {
            let fault = SimFault::AtNextMove(*random.of(&MoveInterference::ALL));
            plan.faults
                .push((random.duration(ms(2000), ms(9000)), fault));
        }
        plan.faults.sort_by_key(|(at, _)| *at);
        let small_disks = [800, 1200, 2000, 3000].map(|size| size * MEGABYTE);
        let sizes: &[u64] = if random.one_in(2) {
            &small_disks
        } else {
            &[LARGE_DISK]
        };
        plan.balancing = Some(BalancingPlan {
            settings: BalanceSettings {
                mode: *random.of(&[
                    BalanceMode::Advise,
                    BalanceMode::Heal,
                    BalanceMode::Auto,
                    BalanceMode::Auto,
                    BalanceMode::Auto,
                ]),
                dead_after: *random.of(&[ms(1000), ms(2000)]),
                moves_per_broker: *random.of(&[1, 2, 5]),
                interval: ms(50),
                ..BalanceSettings::default()
            },
            capacities: plan.brokers().map(|_| *random.of(sizes)).collect(),
            planning_max: *random.of(&[ms(2), ms(50), ms(400)]),
            lost_reports: *random.of(&[0, 50, 700]),
        });
        plan
    }

    fn draw_membership(&mut self, random: &mut SimRandom) {
        let time = |random: &mut SimRandom| random.duration(ms(2000), ms(9000));
        if random.one_in(2) {
            let node = self.broker(random);
            self.faults.push((time(random), SimFault::Join { node }));
        }
        for _ in 0..*random.of(&[0, 0, 1, 1, 2]) {
            let (node, kind) = (self.broker(random), *random.of(&OutageKind::ALL));
            self.faults
                .push((time(random), SimFault::Outage { node, kind }));
        }
        for key in [metadata::BROKER_LEAVING, "raudal.broker.drain"] {
            if random.one_in(3) {
                let (node, at) = (self.broker(random), time(random));
                let set = |value| SimFault::SetBrokerFlag { node, key, value };
                self.faults.push((at, set(true)));
                if key != metadata::BROKER_LEAVING || random.one_in(4) {
                    self.faults
                        .push((random.duration(at, FAULTS_END), set(false)));
                }
            }
        }
    }
}
