//! A state of the model, and the steps that lead from it. Brokers apply metadata as soon as they are committed.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use metadata::derive::ReplicaLoss;
use metadata::v1::Restart;
use metadata::{MetadataImage, MetadataRecord, PartitionRegistration, replay};
use storage::ReplicaDuty;
use types::{NodeId, TopicId};

use super::broker::Broker;
use super::history::{Event, History, Violation};
use super::log::{Condition, Entry, Log};
use super::requests::counts;
use crate::decide::testing::Cluster;

pub(super) const TOPIC: &str = "t";
/// The count that the metadata have for each manifest.
const COUNT: u64 = 2;

/// What a disk has lost while its broker was down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loss {
    /// The record at this offset, which the manifest lists, and the producer state.
    Range(usize),
    /// The last record, without a trace.
    Tail,
    /// The last record, in a power cut.
    Unflushed,
    /// The last record, and entries of the manifest.
    Reverted,
}

/// The numbers are broker IDs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Start(i32),
    Connect(i32),
    Send(i32),
    Repair(i32),
    CheckIsr,
    GiveUp,
    Recover,
    Write,
    AcceptLoss,
    Kill(i32),
    StartAfter(i32, Loss),
    /// A running broker loses the record at this offset, and keeps its producer state.
    Damage(i32, usize),
}

/// How many more steps of each kind may happen.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(super) struct Budget {
    pub(super) writes: u8,
    pub(super) acceptances: u8,
    pub(super) faults: u8,
}

#[derive(Clone, Debug)]
pub(super) struct World {
    pub(super) image: Arc<MetadataImage>,
    pub(super) topic_id: TopicId,
    pub(super) partition: Arc<PartitionRegistration>,
    pub(super) min_isr: usize,
    pub(super) brokers: [Arc<Broker>; 3],
    pub(super) history: History,
    pub(super) budget: Budget,
    /// What the last step has done.
    pub(super) event: Option<Event>,
}

impl Hash for World {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.fingerprint(), self.event).hash(hasher);
    }
}

impl PartialEq for World {
    fn eq(&self, other: &Self) -> bool {
        self.fingerprint() == other.fingerprint()
    }
}

impl World {
    /// Three brokers with empty logs, of which the first leads.
    pub(super) fn new(min_isr: usize) -> Self {
        let mut cluster = Cluster::of(3);
        cluster.create(TOPIC, &[&[1, 2, 3]]);
        cluster.set_min_isr(TOPIC, &min_isr.to_string());
        let ids = [1, 2, 3].map(NodeId);
        let mut world = Self {
            topic_id: cluster.image.topic(TOPIC).unwrap().id(),
            partition: Arc::new(cluster.partition(TOPIC, 0)),
            image: Arc::new(cluster.image),
            min_isr,
            brokers: ids.map(|id| Arc::new(Broker::stopped(id, Log::default(), 0))),
            history: History::default(),
            budget: Budget::default(),
            event: None,
        };
        ids.into_iter()
            .for_each(|id| world.broker_mut(id).is_running = true);
        world.commit(&ids.map(|id| counts(id, COUNT).record(id, None).unwrap()));
        world
    }

    fn fingerprint(&self) -> u64 {
        let (mut hasher, it) = (DefaultHasher::new(), &self.partition);
        (it.leader, it.leader_epoch, it.accepted_loss_epoch).hash(&mut hasher);
        (&it.isr, &it.elr, &it.last_known_elr, it.fallback_replica).hash(&mut hasher);
        (self.min_isr, &self.brokers, &self.history, self.budget).hash(&mut hasher);
        hasher.finish()
    }

    pub(super) fn broker(&self, node: NodeId) -> &Broker {
        &self.brokers[usize::try_from(node.0 - 1).unwrap()]
    }

    pub(super) fn broker_mut(&mut self, node: NodeId) -> &mut Broker {
        Arc::make_mut(&mut self.brokers[usize::try_from(node.0 - 1).unwrap()])
    }

    pub(super) fn running(&self) -> impl Iterator<Item = &Broker> {
        self.brokers
            .iter()
            .map(|it| &**it)
            .filter(|it| it.is_running)
    }

    /// The elected broker, unless it cannot lead.
    pub(super) fn leading(&self) -> Option<&Broker> {
        Some(self.broker(self.partition.leader?)).filter(|it| it.leader().is_some())
    }

    pub(super) fn commit(&mut self, records: &[MetadataRecord]) {
        if records.is_empty() {
            return;
        }
        self.image = Arc::new(
            replay(&self.image, self.image.offset() + 1, records)
                .unwrap()
                .0,
        );
        let partition = Arc::clone(self.image.partition(self.topic_id, 0).unwrap());
        if partition.accepted_loss_epoch != self.partition.accepted_loss_epoch {
            let log = self.broker(partition.leader.unwrap()).log.clone();
            self.history.on_acceptance(&log);
        }
        for broker in self.brokers.iter_mut().filter(|it| it.is_running) {
            Arc::make_mut(broker).assign(&partition, self.min_isr);
        }
        self.partition = partition;
    }

    /// The steps that the cluster takes by itself.
    pub(super) fn own_steps(&self, steps: &mut Vec<Step>) {
        let isr = &self.partition.isr;
        for broker in &self.brokers {
            let id = broker.id.0;
            if !broker.is_running {
                steps.push(Step::Start(id));
                continue;
            }
            steps.extend(broker.log.lacks_records().then_some(Step::Repair(id)));
            let leader = broker.leader();
            if self.partition.leader == Some(broker.id) {
                let gives_up = leader.is_some_and(|it| it.successor().is_some())
                    || !broker.allows(ReplicaDuty::Lead)
                    || (isr.len() > 1
                        && (broker.may_be_repairable() || broker.lacks_uncommitted()));
                steps.extend(gives_up.then_some(Step::GiveUp));
                let may_change =
                    leader.is_some_and(|it| it.has_candidate() || it.incomplete().count() > 0);
                steps.extend(may_change.then_some(Step::CheckIsr));
            } else if let Some(leading) = self.leading() {
                let progress = leading.leader().and_then(|it| it.follower(broker.id));
                let is_connected = progress.is_some_and(|it| it.session().is_some());
                let next = leading.log.split(broker.log.end()).1.first();
                let is_behind = broker.replica.high_watermark() < leading.replica.high_watermark();
                let repairs_first = broker.may_be_repairable()
                    && !isr.contains(&broker.id)
                    && isr.len() >= self.min_isr;
                if is_connected && !next.is_some_and(Entry::is_missing) {
                    steps.extend((next.is_some() || is_behind).then_some(Step::Send(id)));
                } else if !repairs_first {
                    steps.push(Step::Connect(id));
                }
            }
        }
        steps.extend(
            self.image
                .needs_log_reports(&self.partition)
                .then_some(Step::Recover),
        );
    }

    /// The steps of clients and of the operator, and the faults. These spare the first record.
    pub(super) fn outside_steps(&self, steps: &mut Vec<Step>) {
        let leading = self.leading();
        steps.extend((self.budget.writes > 0 && leading.is_some()).then_some(Step::Write));
        let has_loss = leading.is_none_or(|it| it.log.lacks_records());
        steps.extend((self.budget.acceptances > 0 && has_loss).then_some(Step::AcceptLoss));
        for broker in self.brokers.iter().filter(|_| self.budget.faults > 0) {
            let (id, entries) = (broker.id.0, &broker.log.entries);
            let is_intact = |offset: &usize| entries[*offset].condition == Condition::Intact;
            let intact = (1..entries.len()).filter(is_intact);
            let has_tail = intact.clone().any(|offset| offset + 1 == entries.len());
            if broker.is_running {
                steps.push(Step::Kill(id));
                steps.extend(intact.map(|offset| Step::Damage(id, offset)));
                continue;
            }
            steps.extend(intact.map(|offset| Step::StartAfter(id, Loss::Range(offset))));
            if has_tail {
                let losses = [Loss::Tail, Loss::Unflushed, Loss::Reverted];
                steps.extend(losses.map(|loss| Step::StartAfter(id, loss)));
            }
        }
    }

    pub(super) fn after(&self, step: Step) -> Self {
        let mut next = Self {
            event: None,
            ..self.clone()
        };
        let budget = &mut next.budget;
        match step {
            Step::Write => budget.writes = budget.writes.saturating_sub(1),
            Step::AcceptLoss => budget.acceptances = budget.acceptances.saturating_sub(1),
            Step::Kill(_) | Step::StartAfter(..) | Step::Damage(..) => {
                budget.faults = budget.faults.saturating_sub(1);
            }
            _ => {}
        }
        if let Err(violation) = next.take(step) {
            next.event = Some(Event::Violated(violation));
        }
        next
    }

    fn take(&mut self, step: Step) -> Result<(), Violation> {
        let leader = self.partition.leader;
        match step {
            Step::Start(id) => self.register(NodeId(id), Restart::ProcessCrash, COUNT),
            Step::StartAfter(id, loss) => self.start_after(NodeId(id), loss),
            Step::Connect(id) => self.connect(leader.unwrap(), NodeId(id))?,
            Step::Send(id) => {
                let mut follower = self.broker(NodeId(id)).clone();
                self.broker_mut(leader.unwrap()).send(&mut follower);
                *self.broker_mut(NodeId(id)) = follower;
            }
            Step::Repair(id) => self.repair(NodeId(id)),
            Step::CheckIsr => self.check_isr(leader.unwrap()),
            Step::GiveUp => self.give_up(leader.unwrap()),
            Step::Recover => self.recover(),
            Step::Write => {
                let record = self.history.on_write(self.leading().unwrap().log.end());
                self.broker_mut(leader.unwrap()).write(record);
            }
            Step::AcceptLoss => self.commit(&self.unclean_election()),
            Step::Kill(id) => self.kill(NodeId(id)),
            Step::Damage(id, offset) => {
                let broker = self.broker_mut(NodeId(id));
                broker.log.entries[offset].condition = Condition::Lost;
                broker.is_unrepairable = false;
            }
        }
        let leading = self.brokers.iter().find(|it| it.leader().is_some());
        leading.map_or(Ok(()), |it| {
            self.history
                .on_commit(it.log.split(it.replica.high_watermark()).0)
        })
    }

    fn connect(&mut self, leader: NodeId, node: NodeId) -> Result<(), Violation> {
        let (mut leading, mut follower) = (self.broker(leader).clone(), self.broker(node).clone());
        self.history.on_handshake(&leading.log, &follower.log);
        self.event = leading.connect(&mut follower, &self.history)?;
        *self.broker_mut(leader) = leading;
        *self.broker_mut(node) = follower;
        if self.event == Some(Event::HandedOver) {
            self.check_isr(leader);
            if self.partition.accepted_loss_epoch == Some(self.partition.leader_epoch) {
                self.event = Some(Event::HandedOverAfterAcceptance);
            }
        }
        Ok(())
    }

    fn repair(&mut self, node: NodeId) {
        let mut broker = self.broker(node).clone();
        broker
            .log
            .repair(&self.running().map(|it| &it.log).collect::<Vec<_>>());
        broker.is_unrepairable = broker.log.lacks_records() && self.partition.leader.is_some();
        broker.assign(&self.partition, self.min_isr);
        *self.broker_mut(node) = broker;
    }

    fn kill(&mut self, node: NodeId) {
        self.broker_mut(node).stop();
        if let Some(leader) = self.partition.leader {
            self.broker_mut(leader).disconnect(node);
        }
        self.history.on_kill();
        self.fence(node);
    }

    fn start_after(&mut self, node: NodeId, loss: Loss) {
        let broker = self.broker_mut(node);
        let last = *broker.log.entries.last().unwrap();
        if let Loss::Range(offset) = loss {
            broker.log.entries[offset].condition = Condition::Lost;
            broker.log.are_producers_unknown = true;
        } else {
            broker.log.truncate(broker.log.end() - 1);
            broker.stop();
        }
        let (mut restart, mut count) = (Restart::ProcessCrash, COUNT);
        match loss {
            Loss::Range(_) => {}
            Loss::Tail => self.history.on_unseen_loss(last),
            Loss::Unflushed => {
                broker.loss = broker.loss.max(Some(ReplicaLoss::Unflushed));
                restart = Restart::Lossy;
            }
            Loss::Reverted => count -= 1,
        }
        self.register(node, restart, count);
    }
}
