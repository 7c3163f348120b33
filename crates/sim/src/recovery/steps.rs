//! Plays the steps of a plan.

use std::time::Duration;

use controller::decide::LogReports;
use coordinator::OFFSETS_TOPIC;
use replication::PartitionKey;
use types::{NodeId, Offset};

use super::cluster::{DiskDamage, RETENTION, RecoveryCluster, TOPIC};
use super::machine::ProcessEnd;
use super::plan::{RecoveryAction, draw_of};

const BROKERS_MAX: usize = 5;

impl RecoveryCluster<'_> {
    pub(super) fn play(&mut self) {
        self.activate();
        for _ in 0..self.plan.broker_count {
            self.add_broker();
        }
        if self.plan.has_group {
            self.create_topic(OFFSETS_TOPIC);
        }
        for step in &self.plan.steps {
            self.random = draw_of(step.seed);
            self.step(step.action);
        }
        self.step(RecoveryAction::ReturnAll);
        self.step(RecoveryAction::CatchUp);
    }

    fn step(&mut self, action: RecoveryAction) {
        if self.violation.is_some() {
            return;
        }
        self.trace.step_count += 1;
        self.say(NodeId(0), format_args!("* {action:?}"));
        self.act(action);
        self.run_controller();
        self.run_coordinator();
        for (key, ledger) in &mut self.ledgers {
            let is_absent = self.image.partition(key.0, key.1).is_none();
            ledger.was_absent_after_damage |= is_absent && self.damage.is_any();
        }
        let is_in_sync = |key: &PartitionKey| {
            let partition = self.partition(*key);
            partition.isr.len() == partition.replicas.len()
        };
        if self.stopped().is_empty() && self.keys().iter().all(is_in_sync) {
            self.damage = DiskDamage::default();
        }
    }

    fn act(&mut self, action: RecoveryAction) {
        let running = self.random.maybe_of(&self.running()).copied();
        let stopped = self.random.maybe_of(&self.stopped()).copied();
        let key = self.random.maybe_of(&self.topic_keys()).copied();
        match (action, key, running, stopped) {
            (RecoveryAction::WriteToAll, Some(key), ..) => {
                self.write(key);
                self.catch_up(key);
            }
            (RecoveryAction::WriteToSome, Some(key), ..) => self.write_to_some(key),
            (RecoveryAction::CatchUp, ..) => {
                for key in self.keys() {
                    self.catch_up(key);
                }
            }
            (RecoveryAction::ShrinkIsr, Some(key), ..) => {
                self.alter_isr(key, Duration::MAX);
                self.tick();
                self.alter_isr(key, Duration::ZERO);
            }
            (RecoveryAction::LoseTwoLeaders, Some(key), ..) => self.lose_two_leaders(key),
            (RecoveryAction::Housekeep, _, Some(id), _) => {
                self.clock
                    .advance(Duration::from_secs(*self.random.of(&[6, 61])));
                self.housekeep(id);
            }
            (RecoveryAction::Expire, ..) => {
                self.clock.advance(RETENTION * 2);
                for id in self.running() {
                    self.housekeep(id);
                }
            }
            (RecoveryAction::DeleteRecords, Some(key), ..) => self.delete_records(key),
            (RecoveryAction::Stop, _, Some(id), _) => self.stop(id),
            (RecoveryAction::Start, _, _, Some(id)) => self.start(id),
            (RecoveryAction::FailToStart, _, _, Some(id)) => self.fail_to_start(id),
            (RecoveryAction::Restart, _, Some(id), _) => {
                self.stop(id);
                self.start(id);
            }
            (RecoveryAction::AddBroker, ..) if self.machines.len() < BROKERS_MAX => {
                self.add_broker();
            }
            (RecoveryAction::RetireBroker, _, Some(id), _) => self.retire(id),
            (RecoveryAction::Reassign, Some(key), ..) => self.reassign_at_random(key),
            (RecoveryAction::RecreateTopic, ..) => {
                self.delete_topic();
                self.create_topic(TOPIC);
            }
            // A client that asks for a missing topic creates it.
            (RecoveryAction::WriteToAll, None, ..) => self.create_topic(TOPIC),
            (RecoveryAction::AddPartition, ..) => self.add_partition(),
            (RecoveryAction::CommitOffsets, ..) => self.commit_offsets(),
            (RecoveryAction::Backup, ..) => self.backups.push((self.tick(), self.image.clone())),
            (RecoveryAction::PowerCut, ..) => self.cut_power(),
            (RecoveryAction::Restore, ..) if !self.backups.is_empty() => {
                for id in self.running() {
                    let end = *self.random.of(&[ProcessEnd::Kill, ProcessEnd::Shutdown]);
                    self.end_process(id, end);
                }
                self.restore();
            }
            (RecoveryAction::ReplaceDisk, _, _, Some(id)) => self.replace_disk(id),
            (RecoveryAction::ElectUnclean, ..) => self.elect_unclean(),
            (RecoveryAction::ReturnAll, ..) => self.return_all(),
            // The step has nothing to act on.
            _ => {}
        }
    }

    /// The partitions of the topic that producers write to.
    pub(super) fn topic_keys(&self) -> Vec<PartitionKey> {
        let mut keys = self.keys();
        keys.retain(|key| &*self.name(*key).topic == TOPIC);
        keys
    }

    fn write(&mut self, key: PartitionKey) {
        if let Some(id) = self.leader_of(key) {
            for _ in 0..self.random.between(1, 3) {
                self.append((id, key), None, Some(b"v"));
            }
        }
    }

    fn write_to_some(&mut self, key: PartitionKey) {
        self.write(key);
        for follower in self.followers_of(key) {
            if self.random.one_in(2) {
                let count_max = *self.random.of(&[1, 2, Offset::MAX]);
                self.replicate(key, follower, count_max);
            }
        }
    }

    /// Leaves logs that diverge, and a third leader that commits records of the first without writing any.
    fn lose_two_leaders(&mut self, key: PartitionKey) {
        let Some(first) = self.leader_of(key) else {
            return;
        };
        self.write_to_some(key);
        self.stop(first);
        if let Some(second) = self.leader_of(key) {
            self.write(key);
            self.stop(second);
        }
        self.start(first);
        self.catch_up(key);
    }

    fn stop(&mut self, id: NodeId) {
        let end = *(self.random).of(&[ProcessEnd::Kill, ProcessEnd::Kill, ProcessEnd::Shutdown]);
        self.end_process(id, end);
        self.fence(id);
    }

    /// Operators retire a broker only while the cluster is healthy enough to show that it holds nothing.
    fn retire(&mut self, id: NodeId) {
        let is_unused = self.image.partitions_of(id).next().is_none();
        let has_all = (self.ledgers.keys()).all(|key| self.image.partition(key.0, key.1).is_some());
        if is_unused && has_all && !self.image.is_restore_pending() && self.machines.len() > 1 {
            self.stop(id);
            self.unregister(id);
            self.machines.remove(&id);
            self.retired.insert(id);
        }
    }

    fn reassign_at_random(&mut self, key: PartitionKey) {
        let mut brokers = self.running();
        brokers.sort_by_cached_key(|_| self.random.number());
        let factor = self.partition(key).replication_factor();
        brokers.truncate(*self.random.of(&[factor, factor, 1, 2, 3]));
        self.reassign(key, &brokers);
        if !self.random.one_in(4) {
            self.catch_up(key);
        }
    }

    fn cut_power(&mut self) {
        let ids: Vec<_> = self.machines.keys().copied().collect();
        for id in &ids {
            self.end_process(*id, ProcessEnd::PowerCut);
        }
        self.reports = LogReports::default();
        self.damage.has_lost_unflushed |= !self.plan.is_durable;
        // The controller returns first, and some sessions expire before their brokers are back.
        for id in ids {
            if self.random.one_in(2) {
                self.fence(id);
            }
        }
    }

    fn return_all(&mut self) {
        while let Some(id) = self.random.maybe_of(&self.stopped()).copied() {
            self.start(id);
        }
        // A backup may know brokers that have been retired since.
        for id in self.retired.clone() {
            self.unregister(id);
        }
        self.run_controller();
        self.check_blockers();
        self.elect_unclean();
    }
}
