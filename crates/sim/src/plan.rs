//! The plan that a seed generates: the cluster's size and settings, and the schedule of faults.
//!
//! Everything is drawn before the run begins and written down, so that a fault can be left out to
//! see whether a failure needs it (`--without`). The weights are drawn per run as well (swarm
//! testing): a run that has only two kinds of faults reaches states that a run with all of them
//! never does.

mod accidents;
mod balancing;
mod drill;
mod fault;
mod links;
mod transactions;
mod traps;

use std::fmt;
use std::time::Duration;

use coordinator::GroupCoordinatorConfig;
use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;
use types::NodeId;

use crate::random::{SimRandom, ms};
pub use balancing::{BalancingPlan, LARGE_DISK};
pub use drill::{DrillPlan, HISTORY_END};
pub use fault::{MoveInterference, OutageKind, SimFault};
pub use links::BrokenLinksPlan;
pub use transactions::{IdPlan, TransactionPlan};
use traps::TRAPS;

/// When faults end and the world begins to heal.
pub const FAULTS_END: Duration = ms(12_000);
/// When everything must be well again.
pub const HEALED_BY: Duration = ms(40_000);
/// The number of the topic that transactional chains write to. It is never deleted.
pub const OUTPUT: u8 = 6;
/// The number of the topic that group members read.
pub const READ: u8 = 7;
/// The partition count of [`READ`].
pub const READ_PARTITIONS: i32 = 4;
/// The number of `__transaction_state`.
pub const TRANSACTIONS: u8 = 8;
/// The number of `__consumer_offsets`.
pub const OFFSETS: u8 = 9;
/// Topics from this number on have four partitions.
pub const FIRST_WIDE_TOPIC: u8 = 10;

/// The settings and the fault schedule of one run.
#[derive(Clone, Debug)]
pub struct RunPlan {
    /// The seed for the random decisions made during the run.
    pub seed: u64,
    /// The number of brokers. Their ids start at 1.
    pub broker_count: i32,
    /// The number of controllers. Their ids start at 101.
    pub controller_count: i32,
    /// The number of racks, at most 3. With 0, brokers have no rack.
    pub rack_count: usize,
    /// The longest usual delay of a message.
    pub latency_max: Duration,
    /// Of 1000 messages without a stream, how many are late by up to three seconds.
    pub late: u32,
    /// `broker.session.timeout.ms`.
    pub session_timeout: Duration,
    /// `replica.lag.time.max.ms`.
    pub lag_max: Duration,
    /// The longest delay before a broker acts on metadata that it has received.
    pub apply_lag_max: Duration,
    /// The longest time between two checkpoints of high watermarks.
    pub housekeeping_max: Duration,
    /// Whether brokers have the address of another cluster's controller among those of their own.
    pub has_stray_address: bool,
    /// Whether topics are synced before they are acknowledged.
    pub is_durable: bool,
    /// Of 16 producers, how many use `acks=1`.
    pub acks_one: u8,
    /// How many producers there are.
    pub producer_count: u32,
    /// The longest pause between two records of a producer.
    pub produce_pause_max: Duration,
    /// `retention.ms` of all topics, if records do not stay for ever.
    pub retention_ms: Option<i64>,
    /// The groups, in a run with groups.
    pub groups: Option<GroupPlan>,
    /// The transactions, in a run with transactions.
    pub transactions: Option<TransactionPlan>,
    /// The balancer, in a run that has one.
    pub balancing: Option<BalancingPlan>,
    /// The drill, in a run with a what-if forecast.
    pub drill: Option<DrillPlan>,
    /// The settings of a run with links that never heal.
    pub broken_links: Option<BrokenLinksPlan>,
    /// The faults with their times, in order.
    pub faults: Vec<(Duration, SimFault)>,
}

/// The groups of a run.
#[derive(Clone, Debug)]
pub struct GroupPlan {
    /// The members, in the order of their numbers.
    pub members: Vec<MemberPlan>,
    /// The coordinators' settings.
    pub settings: GroupCoordinatorConfig,
    /// Members of classic groups that are silent for so long are given up.
    pub session_timeout_ms: i32,
    /// How long they may take to join again.
    pub rebalance_timeout_ms: i32,
    /// How long a coordinator takes to read its log, at most.
    pub load_max: Duration,
    /// How often members hang, die or leave: once in so many of their looks around.
    pub trouble: u32,
}

/// A member to be.
#[derive(Clone, Copy, Debug)]
pub struct MemberPlan {
    /// Of which group: each has a partition of the log to itself.
    pub group: u8,
    /// Which protocol it speaks.
    pub is_modern: bool,
    /// Whether it keeps its place when it restarts. Classic only.
    pub is_static: bool,
}

impl RunPlan {
    /// The plan of a seed.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        let mut random = SimRandom::new(Xoshiro256PlusPlus::seed_from_u64(seed));
        let broker_count = *random.of(&[2, 3, 3, 3, 4, 5]);
        let controller_count = *random.of(&[1, 3, 3, 3]);
        let mut plan = Self {
            seed: random.number(),
            broker_count,
            controller_count,
            rack_count: 0,
            latency_max: *random.of(&[ms(1), ms(5), ms(50)]),
            late: *random.of(&[0, 0, 5, 50, 200]),
            session_timeout: *random.of(&[ms(600), ms(1500)]),
            lag_max: *random.of(&[ms(300), ms(1000), ms(3000)]),
            apply_lag_max: *random.of(&[ms(1), ms(20), ms(300), ms(1500)]),
            housekeeping_max: *random.of(&[ms(1000), ms(2000), ms(30_000)]),
            has_stray_address: random.one_in(8),
            is_durable: random.one_in(5),
            acks_one: *random.of(&[0, 0, 4]),
            producer_count: random.between(2, 6),
            produce_pause_max: *random.of(&[ms(5), ms(30), ms(120)]),
            retention_ms: None,
            groups: None,
            transactions: None,
            balancing: None,
            drill: None,
            broken_links: None,
            faults: Vec::new(),
        };
        plan.draw_faults(&mut random);
        plan.draw_accident(seed);
        plan
    }

    /// All brokers.
    pub fn brokers(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.broker_count).map(NodeId)
    }

    /// All controllers.
    pub fn controllers(&self) -> impl Iterator<Item = NodeId> + use<> {
        (101..101 + self.controller_count).map(NodeId)
    }

    /// The node's `broker.rack`.
    #[must_use]
    pub fn rack(&self, node: NodeId) -> Option<&'static str> {
        let position = self.brokers().position(|id| id == node)?;
        Some(["a", "b", "c"][position.checked_rem(self.rack_count)?])
    }

    /// The disk capacity that the broker reports to the balancer.
    #[must_use]
    pub fn capacity(&self, node: NodeId) -> u64 {
        let position = self.brokers().position(|id| id == node);
        self.balancing
            .as_ref()
            .zip(position)
            .map_or(0, |(plan, position)| plan.capacities[position])
    }

    fn draw_faults(&mut self, random: &mut SimRandom) {
        for topic in 0..random.between(1, 2) {
            let create = self.create(random, u8::try_from(topic).unwrap_or(0));
            self.faults.push((ms(1500), create));
        }
        let weights: Vec<u32> = (0..KINDS + TRAPS).map(|_| swarm_weight(random)).collect();
        let count = *random.of(&[4, 10, 20, 40]);
        let mut times: Vec<Duration> = (0..count)
            .map(|_| random.duration(ms(2000), FAULTS_END))
            .collect();
        times.sort_unstable();
        for at in times {
            if let Some(kind) = random.weighted(&weights) {
                self.draw_at(random, at, kind);
            }
        }
        self.faults.sort_by_key(|(at, _)| *at);
    }

    fn draw_at(&mut self, random: &mut SimRandom, at: Duration, kind: usize) {
        let Some(trap) = kind.checked_sub(KINDS) else {
            let fault = self.draw_fault(random, kind);
            return self.faults.push((at, fault));
        };
        let faults = self.draw_trap(random, at, trap);
        self.faults.extend(faults);
    }

    fn node(&self, random: &mut SimRandom) -> NodeId {
        if random.one_in(4) {
            return NodeId(101 + random.below(self.controller_count));
        }
        self.broker(random)
    }

    fn broker(&self, random: &mut SimRandom) -> NodeId {
        NodeId(1 + random.below(self.broker_count))
    }

    fn create(&self, random: &mut SimRandom, topic: u8) -> SimFault {
        let factor = *random.of(&[1, 2, 3, 3, 3, 3]);
        let factor = factor.min(u8::try_from(self.broker_count).unwrap_or(u8::MAX));
        let min_isr = *random.of(&[1, 2, 2, 2, 2]);
        SimFault::Create {
            topic,
            factor,
            min_isr: min_isr.min(factor),
        }
    }

    fn draw_fault(&self, random: &mut SimRandom, kind: usize) -> SimFault {
        let down = *random.of(&[ms(20), ms(300), ms(2500)]);
        let lasts = *random.of(&[ms(100), ms(900), ms(3000)]);
        let topic = u8::try_from(random.below(3)).unwrap_or(0);
        let index = random.below(2);
        let survives = *random.of(&[0, 0, 128, 255]);
        match kind {
            0 | 1 => SimFault::Kill {
                node: self.node(random),
                down,
            },
            2 => SimFault::KillAll {
                controllers: random.one_in(2),
                down,
            },
            3 | 4 => SimFault::PowerCut {
                node: self.node(random),
                down,
                survives,
                is_torn: random.one_in(2),
            },
            5 => SimFault::Wipe {
                node: self.broker(random),
                down,
            },
            6 => SimFault::Blackout { down, survives },
            7 => SimFault::Shutdown {
                node: self.broker(random),
                down,
            },
            8 | 9 => SimFault::Pause {
                node: self.node(random),
                pause: lasts,
            },
            10 | 11 => SimFault::Cut {
                from: self.node(random),
                to: self.node(random),
                both_ways: random.one_in(2),
                lasts,
            },
            12 => SimFault::Isolate {
                node: self.node(random),
                lasts,
            },
            13 => SimFault::BreakStreams {
                a: self.broker(random),
                b: self.broker(random),
            },
            14 => SimFault::BreakSession {
                node: self.broker(random),
            },
            15 => self.create(random, topic),
            16 => SimFault::Delete { topic },
            17 => SimFault::Reassign {
                topic,
                index,
                from: u8::try_from(random.below(self.broker_count)).unwrap_or(0),
                count: *random.of(&[1, 2, 3, 3]),
            },
            18 => SimFault::Cancel { topic },
            19 => SimFault::SetMinIsr {
                topic,
                min_isr: *random.of(&[1, 2, 2, 3]),
            },
            20 => SimFault::Elect,
            21 => SimFault::Rollback {
                node: self.broker(random),
                down,
            },
            22 => SimFault::FailSync {
                node: self.broker(random),
                down,
                survives,
            },
            23 => SimFault::Replace {
                node: self.broker(random),
                lasts,
            },
            24 => SimFault::Reboot { down },
            _ => SimFault::DeleteRecords {
                topic,
                index,
                share: *random.of(&[64, 200, 255]),
            },
        }
    }
}

const KINDS: usize = 26;

/// Most kinds are rare or absent in a run, a few are frequent.
fn swarm_weight(random: &mut SimRandom) -> u32 {
    *random.of(&[0, 0, 0, 1, 2, 8])
}

impl fmt::Display for RunPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} brokers, {} controllers, latency to {:?}, {}‰ late, session {:?}, lag {:?}, apply lag to \
             {:?}, {}, {} producers every {:?} at most",
            self.broker_count,
            self.controller_count,
            self.latency_max,
            self.late,
            self.session_timeout,
            self.lag_max,
            self.apply_lag_max,
            if self.is_durable {
                "durable"
            } else {
                "replicated"
            },
            self.producer_count,
            self.produce_pause_max,
        )?;
        if let Some(balancing) = &self.balancing {
            write!(f, ", {} racks, {balancing:?}", self.rack_count)?;
        }
        if let Some(drill) = &self.drill {
            write!(f, ", {} racks, {drill:?}", self.rack_count)?;
        }
        Ok(())
    }
}

/// The number in a topic's name.
#[must_use]
pub fn topic_number(name: &str) -> u8 {
    name.trim_start_matches('t').parse().unwrap_or(u8::MAX)
}

/// The name of a topic's number.
#[must_use]
pub fn topic_name(number: u8) -> String {
    format!("t{number}")
}
