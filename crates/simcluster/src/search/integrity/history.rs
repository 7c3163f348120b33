//! The steps of a run. They are drawn in advance, and each one is valid in any state, so `--without` can omit any of them.

use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;

use super::plan::DamageSearchPlan;
use crate::search::choose_with;
use crate::search::file_damage::{DamageKind, DamageTarget};

#[derive(Clone, Copy, Debug)]
pub(super) enum HistoryStep {
    /// Writes a few batches to each topic.
    Write,
    /// Reads each topic from each running replica.
    Read,
    DeleteRecords,
    /// Time for syncs, checkpoints, compaction and retention.
    Wait,
    CheckHealth,
    /// Keeps a copy of the broker's disk, for a later revert.
    Snapshot(i32),
    TakeDown(i32, OutageKind),
    Start(i32),
    StartAll,
    /// The broker appends records that no follower gets, and is killed.
    LoseUncommittedTail(i32),
    /// The broker becomes the leader wherever it is in sync.
    Elect(i32),
    Reassign,
    ReplaceDisk(i32),
    /// The last field is the seed that chooses the file and the place in it.
    Damage(i32, DamageTarget, DamageKind, u16),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OutageKind {
    Stop,
    Kill,
    PowerCut,
}

impl HistoryStep {
    pub(super) const fn is_damage(self) -> bool {
        matches!(self, Self::Damage(..))
    }
}

pub(super) fn draw(random: &mut StdRng, plan: &DamageSearchPlan) -> Vec<HistoryStep> {
    let ids = |ids: &[u8]| ids.iter().map(|&id| i32::from(id)).collect::<Vec<_>>();
    let mut brokers = ids(&plan.brokers);
    brokers.shuffle(random);
    let mut history = HistoryBuilder {
        // With a single fragile broker, the cluster has to recover by itself.
        fragile: brokers[..choose_with(random, &[1, brokers.len()])].to_vec(),
        brokers,
        controllers: ids(&plan.controllers),
        steps: vec![HistoryStep::Write],
        random,
    };
    let snapshots = history.fragile.iter().map(|&id| HistoryStep::Snapshot(id));
    history.steps.extend(snapshots);
    history.steps.push(HistoryStep::Write);
    for _ in 0..history.random.random_range(2..=4) {
        history.add_episode();
    }
    history.steps
}

struct HistoryBuilder<'a> {
    random: &'a mut StdRng,
    brokers: Vec<i32>,
    /// The brokers whose disks may be damaged or replaced.
    fragile: Vec<i32>,
    controllers: Vec<i32>,
    steps: Vec<HistoryStep>,
}

impl HistoryBuilder<'_> {
    fn add_episode(&mut self) {
        let victim = choose_with(self.random, &self.fragile);
        match self.random.random_range(0..14) {
            0 | 1 => self.add_damage(victim),
            2 | 3 => self.add_restart(victim),
            4..=6 => self.add_total_outage(victim),
            7 | 8 => self.add_absence(victim, false),
            9..=11 => self.add_absence(victim, true),
            12 => self.steps.push(HistoryStep::Reassign),
            _ => self.add_replacement(victim),
        }
        self.maybe(0.4, HistoryStep::Elect(victim));
        self.maybe(0.2, HistoryStep::Wait);
        self.maybe(0.5, HistoryStep::Read);
        self.maybe(0.15, HistoryStep::Reassign);
        self.maybe(0.2, HistoryStep::Snapshot(victim));
        self.maybe(0.7, HistoryStep::Write);
        self.maybe(0.3, HistoryStep::DeleteRecords);
    }

    fn add_damage(&mut self, victim: i32) {
        for _ in 0..choose_with(self.random, &[1, 1, 2]) {
            let target = choose_with(self.random, DamageTarget::WEIGHTED);
            self.add_damage_of(victim, target);
        }
    }

    /// Another fragile broker may get the same damage.
    fn add_damage_of(&mut self, victim: i32, target: DamageTarget) {
        let kind = choose_with(self.random, target.kinds());
        let (seed, other) = (
            self.random.random(),
            choose_with(self.random, &self.fragile),
        );
        self.steps
            .push(HistoryStep::Damage(victim, target, kind, seed));
        if other != victim {
            self.maybe(0.7, HistoryStep::Damage(other, target, kind, seed));
        }
    }

    fn add_restart(&mut self, victim: i32) {
        self.maybe(0.4, HistoryStep::Wait);
        self.add_outage(victim);
        self.add_damage(victim);
        self.steps.push(HistoryStep::Start(victim));
    }

    fn add_replacement(&mut self, victim: i32) {
        self.steps
            .extend([HistoryStep::ReplaceDisk(victim), HistoryStep::Start(victim)]);
    }

    /// The victim is often the last leader and the first to return, because its log then decides.
    fn add_total_outage(&mut self, victim: i32) {
        self.maybe(0.5, HistoryStep::Wait);
        let mut order = self.brokers.clone();
        order.shuffle(self.random);
        if self.random.random_bool(0.7) {
            order.sort_by_key(|&id| id == victim);
        }
        let mut nodes = order.clone();
        let kind = self.draw_outage_kind();
        let dedicated = self.controllers.iter().filter(|id| !order.contains(id));
        match self.random.random_range(0..4) {
            0 => nodes.extend(dedicated),
            1 if kind != OutageKind::Stop => drop(nodes.splice(..0, dedicated.copied())),
            _ => {}
        }
        let outages = nodes.iter().map(|&id| HistoryStep::TakeDown(id, kind));
        self.steps.extend(outages);
        self.add_damage(victim);
        if self.random.random_bool(0.3) {
            order.shuffle(self.random);
        }
        let controllers = self.controllers.iter().filter(|id| !order.contains(id));
        self.steps
            .extend(controllers.map(|&id| HistoryStep::Start(id)));
        for id in order.into_iter().rev() {
            self.steps.push(HistoryStep::Start(id));
            self.maybe(0.3, HistoryStep::Read);
            self.maybe(0.1, HistoryStep::Write);
        }
    }

    /// Another broker is down while the victim's log changes, and has to reconcile its own log afterwards.
    fn add_absence(&mut self, victim: i32, has_tail: bool) {
        let others: Vec<_> = self.brokers.iter().filter(|&&id| id != victim).collect();
        let absent = if others.is_empty() {
            victim
        } else {
            *choose_with(self.random, &others)
        };
        if has_tail {
            self.steps.extend([
                HistoryStep::Elect(absent),
                HistoryStep::LoseUncommittedTail(absent),
            ]);
            self.steps.extend([HistoryStep::Write; 2]);
        } else {
            self.add_outage(absent);
        }
        match self.random.random_range(0..3) {
            0 if has_tail => {
                self.steps
                    .extend([HistoryStep::Wait, HistoryStep::DeleteRecords]);
                self.add_replacement(victim);
            }
            1 if has_tail => {
                self.add_outage(victim);
                let damage = HistoryStep::Damage(
                    victim,
                    DamageTarget::LeaderEpochs,
                    DamageKind::Flip,
                    self.random.random(),
                );
                self.steps.extend([damage, HistoryStep::Start(victim)]);
            }
            0 | 1 => {
                self.add_damage_of(victim, DamageTarget::ClosedSegment);
                self.steps
                    .extend([HistoryStep::Read, HistoryStep::CheckHealth]);
                self.add_outage(victim);
                self.steps
                    .extend([HistoryStep::Start(victim), HistoryStep::CheckHealth]);
            }
            _ => self.add_restart(victim),
        }
        self.maybe(0.8, HistoryStep::Elect(victim));
        self.maybe(0.5, HistoryStep::Read);
        self.maybe(0.8, HistoryStep::StartAll);
    }

    fn add_outage(&mut self, id: i32) {
        let kind = self.draw_outage_kind();
        self.steps.push(HistoryStep::TakeDown(id, kind));
    }

    fn draw_outage_kind(&mut self) -> OutageKind {
        use OutageKind::{Kill, PowerCut, Stop};
        choose_with(self.random, &[Stop, Stop, Kill, Kill, PowerCut])
    }

    fn maybe(&mut self, probability: f64, step: HistoryStep) {
        if self.random.random_bool(probability) {
            self.steps.push(step);
        }
    }
}
