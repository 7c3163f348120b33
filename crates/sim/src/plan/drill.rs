//! The plan of a run that compares a what-if forecast with the outcome.

use std::time::Duration;

use balance::whatif::FailureTarget;
use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;
use types::NodeId;

use super::{FIRST_WIDE_TOPIC, OutageKind, RunPlan, SimFault};
use crate::random::{SimRandom, ms};

/// When the faults before the drill have ended.
pub const HISTORY_END: Duration = ms(3500);

/// The failure that is forecast and then injected.
#[derive(Clone, Debug)]
pub struct DrillPlan {
    /// The targets in the query.
    pub targets: Vec<FailureTarget>,
    /// The nodes that those targets stand for.
    pub nodes: Vec<NodeId>,
    /// How they go down.
    pub kind: OutageKind,
    /// The longest time between the failures of two brokers.
    pub spread: Duration,
}

impl RunPlan {
    /// The plan of a seed with a drill. Its history may leave nodes down and reassignments unfinished.
    #[must_use]
    pub fn with_drill(seed: u64) -> Self {
        let random = &mut SimRandom::new(Xoshiro256PlusPlus::seed_from_u64(!seed));
        let mut plan = Self {
            broker_count: *random.of(&[3, 4, 5, 6]),
            controller_count: *random.of(&[1, 3, 3]),
            rack_count: *random.of(&[0, 2, 3]),
            // No delay may be long enough to fence a broker or shrink an ISR.
            late: 0,
            latency_max: ms(5),
            apply_lag_max: ms(20),
            lag_max: ms(500),
            session_timeout: ms(1500),
            producer_count: 2,
            produce_pause_max: ms(120),
            faults: Vec::new(),
            ..Self::of(seed)
        };
        for topic in [0, 1, FIRST_WIDE_TOPIC] {
            let (factor, min_isr) = (*random.of(&[1, 2, 3, 3]), *random.of(&[1, 2, 2, 3]));
            plan.faults.push((
                ms(1500),
                SimFault::Create {
                    topic,
                    factor,
                    min_isr,
                },
            ));
        }
        for _ in 0..random.below(6) {
            let fault = plan.draw_history(random);
            plan.faults
                .push((random.duration(ms(2000), HISTORY_END - ms(300)), fault));
        }
        plan.faults.sort_by_key(|(at, _)| *at);
        plan.drill = Some(plan.draw_drill(random));
        plan
    }

    fn draw_history(&self, random: &mut SimRandom) -> SimFault {
        let (node, kind) = (self.broker(random), *random.of(&OutageKind::ALL));
        let topic = *random.of(&[0, 1, FIRST_WIDE_TOPIC]);
        match random.below(7) {
            0 => SimFault::Outage { node, kind },
            1 if self.controller_count > 1 => SimFault::Outage {
                node: NodeId(101),
                kind,
            },
            2 => SimFault::Kill {
                node,
                down: ms(300),
            },
            3 => SimFault::SetMinIsr {
                topic,
                min_isr: *random.of(&[1, 2, 3]),
            },
            4 => SimFault::SetBrokerFlag {
                node,
                key: "raudal.broker.drain",
                value: true,
            },
            _ => SimFault::Reassign {
                topic,
                index: 0,
                from: *random.of(&[0, 1, 2, 3]),
                count: *random.of(&[1, 2, 3, 4]),
            },
        }
    }

    fn draw_drill(&self, random: &mut SimRandom) -> DrillPlan {
        let (mut targets, mut nodes) = (Vec::new(), Vec::new());
        for _ in 0..random.between(1, 3) {
            let node = self.node(random);
            if let Some(rack) = self.rack(node).filter(|_| random.one_in(3)) {
                nodes.extend(self.brokers().filter(|id| self.rack(*id) == Some(rack)));
                targets.push(FailureTarget::Rack(rack.to_owned()));
            } else {
                nodes.push(node);
                targets.push(FailureTarget::Broker(node.0));
            }
        }
        DrillPlan {
            targets,
            nodes,
            kind: *random.of(&OutageKind::ALL),
            spread: *random.of(&[ms(1), ms(500)]),
        }
    }
}
