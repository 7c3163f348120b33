//! What a seed stands for: a cluster, its history, and one to three disasters.

use std::fmt;

use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;

use crate::random::SimRandom;

/// What happens in a step. The step chooses its broker or partition when it runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryAction {
    /// A leader appends records, and all running followers copy them.
    WriteToAll,
    /// A leader appends records, and some followers copy some of them.
    WriteToSome,
    /// The followers of all partitions catch up and join the ISR.
    CatchUp,
    /// A leader removes the followers that lag from the ISR.
    ShrinkIsr,
    /// Two leaders in a row append records and are killed; then the first one returns.
    LoseTwoLeaders,
    /// A broker flushes its logs and checkpoints its high watermarks.
    Housekeep,
    /// The retention time passes.
    Expire,
    /// `DeleteRecords`.
    DeleteRecords,
    /// A broker is killed or shut down.
    Stop,
    /// A stopped broker starts.
    Start,
    /// A stopped broker registers, and is killed before it opens its logs.
    FailToStart,
    /// A broker stops and starts again.
    Restart,
    /// A new broker joins.
    AddBroker,
    /// A broker without replicas is shut down for good and unregistered.
    RetireBroker,
    /// A partition gets other, more or fewer replicas.
    Reassign,
    /// The topic is created, after its deletion if it exists.
    RecreateTopic,
    /// The topic gets another partition.
    AddPartition,
    /// The group commits an offset for each partition.
    CommitOffsets,
    /// The metadata are backed up.
    Backup,
    /// All machines lose power.
    PowerCut,
    /// All brokers stop, and the metadata are restored from any backup.
    Restore,
    /// A stopped broker gets an empty disk in place of one of its own.
    ReplaceDisk,
    /// The operator asks for unclean elections, although brokers may be missing.
    ElectUnclean,
    /// All brokers return, one by one. The operator then elects what still has no leader.
    ReturnAll,
}

/// An action, with the seed of its own choices: leaving a step out does not change the draws of the others.
#[derive(Clone, Copy, Debug)]
pub struct RecoveryStep {
    /// What happens.
    pub action: RecoveryAction,
    /// The seed of its choices.
    pub seed: u64,
}

/// Everything that is decided before a run.
#[derive(Clone, Debug)]
pub struct RecoveryPlan {
    /// The seed.
    pub seed: u64,
    /// The number of brokers at the beginning.
    pub broker_count: u32,
    /// The topics' `min.insync.replicas`.
    pub min_isr: u32,
    /// Whether the topics have `flush.messages=1`.
    pub is_durable: bool,
    /// `raudal.auto.recovery.enable`.
    pub auto_recovery_enable: bool,
    /// Whether there is a consumer group, and `__consumer_offsets`.
    pub has_group: bool,
    /// The steps.
    pub steps: Vec<RecoveryStep>,
}

/// The actions of normal operation, each with its weight.
const HISTORY: [(RecoveryAction, u32); 18] = [
    (RecoveryAction::WriteToAll, 8),
    (RecoveryAction::WriteToSome, 5),
    (RecoveryAction::CatchUp, 4),
    (RecoveryAction::ShrinkIsr, 1),
    (RecoveryAction::LoseTwoLeaders, 2),
    (RecoveryAction::Housekeep, 3),
    (RecoveryAction::Expire, 2),
    (RecoveryAction::DeleteRecords, 2),
    (RecoveryAction::Stop, 3),
    (RecoveryAction::Start, 3),
    (RecoveryAction::Restart, 1),
    (RecoveryAction::AddBroker, 3),
    (RecoveryAction::RetireBroker, 1),
    (RecoveryAction::Reassign, 5),
    (RecoveryAction::RecreateTopic, 1),
    (RecoveryAction::AddPartition, 2),
    (RecoveryAction::CommitOffsets, 3),
    (RecoveryAction::Backup, 2),
];

impl RecoveryPlan {
    /// The plan of a seed.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        let random = &mut draw_of(seed);
        // Each run lacks some actions, so that the others pile up.
        let weights = HISTORY.map(|(action, weight)| {
            let is_absent = action != RecoveryAction::WriteToAll && random.one_in(3);
            if is_absent { 0 } else { weight }
        });
        let history = |random: &mut SimRandom, count_max| -> Vec<_> {
            let indexes =
                (0..random.between(0, count_max)).filter_map(|_| random.weighted(&weights));
            indexes.map(|index| HISTORY[index].0).collect()
        };
        let mut actions = Vec::new();
        if random.one_in(4) {
            // This backup does not know the topic.
            actions.push(RecoveryAction::Backup);
        }
        actions.push(RecoveryAction::RecreateTopic);
        actions.extend(history(random, 6));
        actions.push(RecoveryAction::Backup);
        let grows = random.one_in(4);
        if grows {
            actions.extend(GROWTH);
        }
        for count_max in [30, 12, 12].into_iter().take(*random.of(&[1, 1, 2, 2, 3])) {
            actions.extend(history(random, count_max));
            actions.extend(disaster(random));
            for _ in 0..random.between(0, 4) {
                actions.push(*random.of(&RETURNS));
                actions.extend(history(random, 1));
            }
            if random.one_in(6) {
                actions.push(RecoveryAction::ElectUnclean);
                actions.extend(history(random, 5));
            }
            if grows {
                actions.extend(GROWTH);
            }
            if !random.one_in(5) {
                actions.push(RecoveryAction::ReturnAll);
            }
        }
        actions.extend(history(random, 6));
        let steps = actions.into_iter().map(|action| RecoveryStep {
            action,
            seed: random.number(),
        });
        Self {
            seed,
            steps: steps.collect(),
            broker_count: *random.of(&[1, 2, 3, 3, 3, 4]),
            min_isr: *random.of(&[1, 2, 2]),
            is_durable: random.one_in(2),
            auto_recovery_enable: random.one_in(2),
            has_group: random.one_in(3),
        }
    }
}

/// A partition is added and used. After a restore, it may be one that the backup lacks.
const GROWTH: [RecoveryAction; 4] = [
    RecoveryAction::AddPartition,
    RecoveryAction::WriteToAll,
    RecoveryAction::WriteToAll,
    RecoveryAction::CommitOffsets,
];

/// What happens while brokers return.
const RETURNS: [RecoveryAction; 5] = [
    RecoveryAction::Start,
    RecoveryAction::Start,
    RecoveryAction::Start,
    RecoveryAction::FailToStart,
    RecoveryAction::Restart,
];

fn disaster(random: &mut SimRandom) -> Vec<RecoveryAction> {
    let mut actions = match random.below(5) {
        0 | 1 => vec![RecoveryAction::Restore],
        2 | 3 => vec![RecoveryAction::PowerCut],
        _ => vec![RecoveryAction::PowerCut, RecoveryAction::Restore],
    };
    if random.one_in(5) {
        actions.push(RecoveryAction::ReplaceDisk);
    }
    actions
}

pub(super) fn draw_of(seed: u64) -> SimRandom {
    SimRandom::new(Xoshiro256PlusPlus::seed_from_u64(seed))
}

impl fmt::Display for RecoveryPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} brokers, min ISR {}, durable: {}, automatic recovery: {}, group: {}",
            self.broker_count,
            self.min_isr,
            self.is_durable,
            self.auto_recovery_enable,
            self.has_group
        )
    }
}
