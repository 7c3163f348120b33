//! Three replicas of one partition, joined by queues that may break at any time. Each learns of a new
//! leader when it does, so that old leaders go on for a while.
//!
//! What is checked all the time: what one leader showed as committed is what every later leader shows,
//! and in a durable topic everybody has it on disk; what a client was told is deleted is gone from every log, and would
//! be after a restart.
//! In the end: everybody has the same bytes.

mod deletions;
mod step;

use std::collections::VecDeque;

use protocol::records::split_batches;
use replication::MessageToLeader;
use rpc::replication::WireMessageToFollower;
use storage::LogReader;

use super::messages::{ack, append, report, say};
use super::*;
use crate::partition::{LateAcks, ReplicationPayload};
use deletions::Deletions;
use step::{Step, step};

const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

/// A connection from one node to another, with one partition on it.
#[derive(Default)]
struct Wire {
    /// The session of the leader's end and, once it is there, of the follower's.
    leader: Option<SessionId>,
    follower: Option<SessionId>,
    forth: VecDeque<WireMessageToFollower>,
    back: VecDeque<MessageToLeader>,
    /// What the follower acknowledges once it is synced.
    late: Arc<LateAcks>,
}

struct Cluster {
    partitions: Vec<Partition>,
    wires: Vec<Vec<Wire>>,
    registration: PartitionRegistration,
    sessions: u64,
    /// What was shown as committed: one batch for each offset.
    committed: Vec<Bytes>,
    /// The largest high watermark that any replica had.
    high_watermark: Offset,
    is_durable: bool,
    deletions: Deletions,
}

impl Cluster {
    fn new(config: &TopicConfig) -> Self {
        let partition = |node| on_disk(node, &empty_disk(), config.clone());
        let mut cluster = Self {
            partitions: NODES.map(partition).into(),
            wires: (0..3)
                .map(|_| (0..3).map(|_| Wire::default()).collect())
                .collect(),
            registration: PartitionRegistration {
                replicas: NODES.to_vec(),
                isr: NODES.to_vec(),
                leader: Some(NODES[0]),
                leader_epoch: LeaderEpoch(0),
                partition_epoch: PartitionEpoch(0),
                ..PartitionRegistration::default()
            },
            sessions: 0,
            committed: Vec::new(),
            high_watermark: 0,
            is_durable: config.flush_messages == 1,
            deletions: Deletions::default(),
        };
        (0..3).for_each(|node| cluster.learn(node));
        cluster
    }

    fn run(&mut self, step: Step) {
        match step {
            Step::Produce { node, bytes } => {
                let records = batch(bytes);
                drop(self.partitions[node].append(None, &records, false, true, NOW_MS));
            }
            Step::Send {
                from,
                to,
                bytes_max,
            } => self.send(from, to, bytes_max),
            Step::Deliver { from, to } => self.deliver(from, to),
            Step::Answer { from, to } => self.answer(from, to),
            Step::Calm => self.calm(),
            Step::Break { from, to } => self.break_off(from, to),
            Step::Elect { node } => {
                self.registration.leader = Some(NODES[node]);
                self.registration.leader_epoch = self.registration.leader_epoch.next();
                self.registration.partition_epoch = self.registration.partition_epoch.next();
            }
            Step::Learn { node } => self.learn(node),
            Step::Sync { node } => self.sync(node),
            Step::Delete { node, share } => self.delete(node, share),
            Step::KeepStart { node } => self.keep_start(node),
        }
        for node in 0..3 {
            self.check_committed(node);
        }
        self.check_deleted();
        if self.is_durable {
            self.check_durable();
        }
    }

    fn sync(&mut self, node: usize) {
        self.partitions[node].sync();
        self.tell_late(node);
    }

    fn tell_late(&mut self, node: usize) {
        for wires in &mut self.wires {
            let wire = &mut wires[node];
            for (_, late) in wire.late.take() {
                if wire.follower == Some(late.session) {
                    wire.back.extend(ack(late.acked));
                }
            }
        }
    }

    /// Everybody is in sync all the time: what one counts as committed, each of them has on disk.
    fn check_durable(&mut self) {
        for partition in &self.partitions {
            self.high_watermark = self.high_watermark.max(partition.high_watermark());
        }
        for (node, partition) in NODES.iter().zip(&self.partitions) {
            let durable = partition.log().lock().recovery_point();
            let committed = self.high_watermark;
            assert!(durable >= committed, "{node}: {durable} of {committed}");
        }
    }

    fn learn(&mut self, node: usize) {
        let assignment = LocalPartitionAssignment {
            epoch_write: EpochWrite::AtOnce,
            local: NODES[node],
            registration: &self.registration,
            min_isr: 2,
        };
        self.partitions[node]
            .assign(assignment)
            .expect("takes it up");
    }

    fn session(&mut self) -> SessionId {
        self.sessions += 1;
        SessionId(self.sessions)
    }

    fn send(&mut self, from: usize, to: usize, bytes_max: usize) {
        let new = self.session();
        let partition = &self.partitions[from];
        let wire = &mut self.wires[from][to];
        let Some(session) = wire.leader else {
            let connection = FollowerConnection::new(
                NODES[to],
                BrokerEpoch(1),
                ReplicationLane::Live,
                Arc::default(),
            );
            if let OpenDecision::Open(leader_epoch) = partition.open_stream(&connection, new, 0) {
                wire.leader = Some(new);
                wire.forth.push_back(WireMessageToFollower::Open {
                    handle: 0,
                    topic_id: partition.topic_id(),
                    partition: 0,
                    leader_epoch,
                    lost_end: 0,
                });
            }
            return;
        };
        match partition.take(session, bytes_max) {
            ReplicationPayload::Records(records) => wire.forth.push_back(append(
                records.base_offset,
                records.offsets,
                records.batches,
            )),
            ReplicationPayload::Read { reader, from, .. } => {
                let end = reader.log_end_offset();
                let read = reader.read(from, bytes_max, end, true).expect("readable");
                let sent = partition
                    .on_read(session, from, read.next_offset)
                    .expect("still open");
                let pieces = vec![read.bytes];
                wire.forth.push_back(append(from, sent.offsets, pieces));
            }
            ReplicationPayload::Offsets(offsets) => wire
                .forth
                .push_back(WireMessageToFollower::Offsets { handle: 0, offsets }),
            ReplicationPayload::Nothing => {}
            ReplicationPayload::Gone => self.break_off(from, to),
        }
    }

    fn calm(&mut self) {
        (0..3).for_each(|node| self.learn(node));
        let leader = NODES
            .iter()
            .position(|node| self.registration.leader == Some(*node));
        let from = leader.expect("one of them");
        for round in 0..6 {
            for to in (0..3).filter(|to| *to != from) {
                self.send(from, to, 1 << 20);
                self.deliver(from, to);
                self.answer(from, to);
                if round > 2 {
                    self.keep_start(to);
                }
            }
            self.check_deleted();
        }
    }

    fn deliver(&mut self, from: usize, to: usize) {
        let new = self.session();
        let partition = &self.partitions[to];
        let wire = &mut self.wires[from][to];
        let Some(message) = wire.forth.pop_front() else {
            return;
        };
        let session = wire.follower.unwrap_or(new);
        let is_cut = matches!(
            message,
            WireMessageToFollower::Reconcile {
                reconcile: ReconcileAction::Truncate { .. } | ReconcileAction::StartAt { .. },
                ..
            }
        );
        let answer = match message {
            WireMessageToFollower::Open { leader_epoch, .. } => {
                wire.follower = Some(new);
                let route = AckRoute::new(&wire.late, 0);
                partition
                    .open_as_follower(new, NODES[from], leader_epoch, route)
                    .map(|position| Some(report(&position)))
            }
            WireMessageToFollower::LeaderLog { .. } => unreachable!("not sent here"),
            WireMessageToFollower::Reconcile { reconcile, .. } => match reconcile {
                ReconcileAction::Truncate {
                    leader_epoch,
                    end_offset,
                } => partition
                    .truncate(session, leader_epoch, end_offset)
                    .map(|position| Some(report(&position))),
                ReconcileAction::StartAt { offset } => partition
                    .cut_as_follower(
                        session,
                        (replication::LogCut::StartAt { offset }, None),
                        None,
                    )
                    .map(|position| Some(report(&position))),
                ReconcileAction::Skip { .. } => unreachable!("no log is damaged"),
                ReconcileAction::Follow { offset, offsets } => {
                    partition.follow(session, offset, offsets, None).map(ack)
                }
            },
            WireMessageToFollower::Append {
                base_offset,
                offsets,
                batches,
                ..
            } => partition
                .append_as_follower(session, base_offset, &batches, offsets)
                .map(ack),
            WireMessageToFollower::Offsets { offsets, .. } => {
                partition.on_leader_offsets(session, offsets).map(|()| None)
            }
            WireMessageToFollower::StartWithProducers { .. } => panic!("the topic is not tiered"),
            WireMessageToFollower::Close { .. } => Ok(None),
        };
        if is_cut {
            self.on_cut(to);
        }
        match answer {
            Ok(answer) => self.wires[from][to].back.extend(answer),
            Err(FollowPartitionError::Malformed(error)) => panic!("malformed: {error}"),
            Err(FollowPartitionError::Storage(error)) => panic!("disk: {error}"),
            Err(_refused) => self.break_off(from, to),
        }
    }

    fn answer(&mut self, from: usize, to: usize) {
        let partition = &self.partitions[from];
        let wire = &mut self.wires[from][to];
        let (Some(session), Some(message)) = (wire.leader, wire.back.pop_front()) else {
            return;
        };
        let heard = match message {
            MessageToLeader::Position { position, .. } => partition
                .on_position(NODES[to], session, &position, true)
                .map(|heard| wire.forth.push_back(say(heard))),
            MessageToLeader::Ack { acked, .. } => {
                partition.on_ack(NODES[to], session, acked).map(drop)
            }
            MessageToLeader::Refused { .. } => Ok(()),
        };
        if heard.is_err() {
            self.break_off(from, to);
        }
    }

    fn break_off(&mut self, from: usize, to: usize) {
        let wire = std::mem::take(&mut self.wires[from][to]);
        if let Some(session) = wire.leader {
            self.partitions[from].close_stream(session);
        }
        if let Some(session) = wire.follower {
            self.partitions[to].close_as_follower(session);
        }
    }

    /// What the node shows to readers agrees with what was shown before by anyone.
    fn check_committed(&mut self, node: usize) {
        let Ok(readable) = self.partitions[node].readable_anywhere(LeaderEpoch::NONE) else {
            return;
        };
        let (start, end) = (readable.log_start_offset, readable.high_watermark);
        for (offset, batch) in (start..).zip(batches(&readable.reader, start, end)) {
            let index = usize::try_from(offset).expect("small");
            match self.committed.get(index) {
                Some(known) => assert_eq!(*known, batch, "node {node} shows something else"),
                None => {
                    assert_eq!(index, self.committed.len(), "node {node} shows no gap");
                    self.committed.push(batch);
                }
            }
        }
    }

    /// No more faults: everybody learns, and all messages arrive.
    fn heal(&mut self) {
        (0..3).for_each(|node| self.learn(node));
        for _ in 0..3 {
            for from in 0..3 {
                for to in (0..3).filter(|to| *to != from) {
                    self.break_off(from, to);
                }
            }
        }
        for _ in 0..200 {
            for node in 0..3 {
                self.sync(node);
                self.keep_start(node);
            }
            for from in 0..3 {
                for to in (0..3).filter(|to| *to != from) {
                    self.send(from, to, 1 << 20);
                    self.deliver(from, to);
                    self.answer(from, to);
                }
            }
        }
        // A follower may have deleted more than its leader, which heard of no such wish.
        let starts = self.partitions.iter().map(Partition::log_start_offset);
        let start = starts.max().expect("three");
        let all = |node: usize| {
            let log = self.partitions[node].log().lock();
            batches(&log.reader(), start, log.log_end_offset())
        };
        let bytes = all(0);
        assert_eq!(bytes, all(1));
        assert_eq!(bytes, all(2));
        (0..3).for_each(|node| self.check_committed(node));
        let end = Offset::try_from(self.committed.len()).expect("small");
        self.check_deleted();
        assert_eq!(self.deletions.open, [], "all clients have been answered");
        for partition in &self.partitions {
            assert_eq!(partition.log().lock().log_end_offset(), end);
            assert_eq!(partition.high_watermark(), end, "everything is committed");
        }
    }
}

/// What the log has between the offsets. Each batch has one record.
fn batches(reader: &LogReader, start: Offset, end: Offset) -> Vec<Bytes> {
    let read = reader.read(start, 1 << 20, end, true).expect("readable");
    let batches = split_batches(read.bytes);
    batches.map(|batch| batch.expect("whole").bytes).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(192))]

    #[test]
    fn replicas_agree_whoever_leads_and_whatever_is_lost(
        steps in prop::collection::vec(step(), 1..250),
        is_durable: bool,
    ) {
        let flush_messages = if is_durable { 1 } else { Offset::MAX };
        let config = TopicConfig { flush_messages, ..topic_config() };
        let mut cluster = Cluster::new(&config);
        for step in steps {
            cluster.run(step);
        }
        cluster.heal();
    }
}

/// A leader that was replaced without knowing goes on alone: its followers refuse it, so nothing of what
/// it takes is ever committed, and it is cut off later.
#[test]
fn a_leader_that_was_replaced_commits_nothing() {
    let mut cluster = Cluster::new(&topic_config());
    cluster.run(Step::Produce { node: 0, bytes: 10 });
    let exchange = |cluster: &mut Cluster, from: usize| {
        for _ in 0..10 {
            for to in (0..3).filter(|to| *to != from) {
                cluster.run(Step::Send {
                    from,
                    to,
                    bytes_max: 1000,
                });
                cluster.run(Step::Deliver { from, to });
                cluster.run(Step::Answer { from, to });
            }
        }
    };
    exchange(&mut cluster, 0);
    assert_eq!(cluster.partitions[0].high_watermark(), 1);
    cluster.run(Step::Elect { node: 1 });
    cluster.run(Step::Learn { node: 1 });
    cluster.run(Step::Produce { node: 0, bytes: 20 });
    // The third node still believes in the old leader, and takes what it sends.
    exchange(&mut cluster, 0);
    assert_eq!(cluster.partitions[2].log().lock().log_end_offset(), 2);
    assert_eq!(cluster.partitions[0].high_watermark(), 1);
    cluster.run(Step::Produce { node: 1, bytes: 30 });
    cluster.heal();
    assert_eq!(cluster.partitions[0].high_watermark(), 2);
}
