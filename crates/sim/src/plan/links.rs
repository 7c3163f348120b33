//! The plan of a run in which links between one broker and its peers fail for good.

use std::time::Duration;

use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;

use super::{FIRST_WIDE_TOPIC, RunPlan, SimFault};
use crate::random::{SimRandom, ms};

/// The settings of a run with broken links.
#[derive(Clone, Copy, Debug)]
pub struct BrokenLinksPlan {
    /// When the links fail.
    pub cut_at: Duration,
    /// Whether heartbeats carry health reports. Only the control test turns them off.
    pub reports_health: bool,
}

impl RunPlan {
    /// The plan of a seed with broken links. Controllers and clients reach every broker throughout.
    #[must_use]
    pub fn with_broken_links(seed: u64) -> Self {
        let random = &mut SimRandom::new(Xoshiro256PlusPlus::seed_from_u64(!seed));
        let cut_at = ms(4200);
        let create = SimFault::Create {
            topic: FIRST_WIDE_TOPIC,
            factor: 3,
            min_isr: 2,
        };
        let mut plan = Self {
            broker_count: *random.of(&[3, 3, 4, 5]),
            // The ISR shrinks before the demotion, at about the same time, or not by itself.
            lag_max: *random.of(&[ms(1000), ms(3000), ms(30_000)]),
            // No delay may amount to a second fault.
            late: 0,
            latency_max: ms(5),
            apply_lag_max: *random.of(&[ms(1), ms(20), ms(300)]),
            session_timeout: ms(1500),
            has_stray_address: false,
            acks_one: 0,
            producer_count: 8,
            produce_pause_max: ms(300),
            retention_ms: None,
            broken_links: Some(BrokenLinksPlan {
                cut_at,
                reports_health: true,
            }),
            faults: vec![(ms(3000), create)],
            ..Self::of(seed)
        };
        let sick = plan.broker(random);
        let peer_count = *random.of(&[1, 2, usize::MAX, usize::MAX]);
        for peer in plan.brokers().filter(|id| *id != sick).take(peer_count) {
            let (from, to) = *random.of(&[(sick, peer), (peer, sick)]);
            let cut = SimFault::Cut {
                from,
                to,
                both_ways: random.one_in(2),
                // Longer than any run.
                lasts: Duration::from_hours(1),
            };
            plan.faults.push((cut_at, cut));
        }
        plan
    }
}
