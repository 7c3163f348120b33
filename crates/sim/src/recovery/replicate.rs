//! Writes, replication and deletion. `replication` decides on high watermarks, ISRs and truncation; this file mirrors
//! what `broker::partition` does with the logs.

use std::time::Duration;

use protocol::records::{BatchBuilder, Compression};
use replication::{
    EpochHistory, FollowerState, LeaderState, LogExtent, PartitionKey, ReconcileAction,
    ReplicationSession, SessionId,
};
use storage::{Log, ValidatedBatch};
use types::{Clock, LeaderEpoch, NodeId, Offset};

use super::cluster::RecoveryCluster;
use super::ledger::read_batches;

struct LogEpochs<'a>(&'a Log);

impl EpochHistory for LogEpochs<'_> {
    fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> (LeaderEpoch, Offset) {
        self.0.end_offset_for_epoch(epoch)
    }
}

fn position_of(log: &Log) -> LogExtent {
    LogExtent {
        log_start_offset: log.log_start_offset(),
        log_end_offset: log.log_end_offset(),
        last_epoch: log.latest_epoch(),
    }
}

/// How many truncations a follower may need before its log is a prefix of the leader's.
const TRUNCATIONS_MAX: usize = 32;

impl RecoveryCluster<'_> {
    pub(super) fn leading(&mut self, id: NodeId, key: PartitionKey) -> &mut LeaderState {
        let leader = self.replica_mut(id, key).leader.as_mut();
        leader.expect("the broker leads")
    }

    /// The leader appends one record, and returns the new log end offset.
    pub(super) fn append(
        &mut self,
        (id, key): (NodeId, PartitionKey),
        record_key: Option<&[u8]>,
        value: Option<&[u8]>,
    ) -> Offset {
        let (timestamp, is_durable) = (self.tick(), self.plan.is_durable);
        let mut builder = BatchBuilder::new(Compression::None);
        let built =
            (builder.append(timestamp, record_key, value, &[])).and_then(|_| builder.build());
        let batch = ValidatedBatch::new(&built.expect("a small record").bytes);
        let replica = self.replica_mut(id, key);
        let leader = replica.leader.as_mut().expect("the broker leads");
        let mut log = replica.log.lock();
        let appended =
            log.append_as_leader(&[batch.expect("a valid batch")], leader.leader_epoch());
        appended.expect("the disk works");
        let end = log.log_end_offset();
        leader.on_append(end);
        if is_durable {
            log.flush().expect("the disk works");
            leader.on_durable(end);
        }
        drop(log);
        let name = self.name(key);
        self.say(id, format_args!("appends to {name} up to {end}"));
        self.on_leader_progress(id, key);
        end
    }

    /// Everything below the leader's high watermark is acknowledged, and may have been read.
    pub(super) fn on_leader_progress(&mut self, id: NodeId, key: PartitionKey) {
        let high_watermark = self.leading(id, key).high_watermark();
        let acked_end = self.ledger(key).acked.last_key_value();
        let acked_end = acked_end.map_or(0, |(offset, _)| offset + 1);
        let replica = self.replica_mut(id, key);
        replica.high_watermark = high_watermark;
        let log = replica.log.lock();
        let batches = read_batches(&log, acked_end.max(log.log_start_offset()), high_watermark);
        drop(log);
        for header in batches.into_iter().map(|batch| batch.header) {
            let ledger = self.ledger(key);
            ledger
                .acked
                .insert(header.base_offset, header.max_timestamp);
            ledger.given_up.remove(&header.max_timestamp);
            self.acked_count += 1;
        }
    }

    /// The running followers of a partition whose leader runs.
    pub(super) fn followers_of(&self, key: PartitionKey) -> Vec<NodeId> {
        let Some(leader) = self.leader_of(key) else {
            return Vec::new();
        };
        let mut followers = self.partition(key).replicas.clone();
        followers.retain(|id| *id != leader && self.replica(*id, key).is_some());
        followers
    }

    /// All running followers copy all records and join the ISR. They do not learn the last high watermark.
    pub(super) fn catch_up(&mut self, key: PartitionKey) {
        // A reassignment that completes begins a new leader epoch, in which the followers have to report again.
        for _ in 0..2 {
            let before = self.partition(key);
            for follower in self.followers_of(key) {
                self.replicate(key, follower, Offset::MAX);
            }
            self.alter_isr(key, Duration::MAX);
            if self.partition(key).leader_epoch == before.leader_epoch {
                break;
            }
        }
    }

    /// A follower opens a session, truncates its log, and copies up to `count_max` records.
    pub(super) fn replicate(&mut self, key: PartitionKey, follower: NodeId, count_max: Offset) {
        let Some(id) = self.leader_of(key) else {
            return;
        };
        let session = ReplicationSession {
            id: SessionId(self.tick().unsigned_abs()),
            broker_epoch: self.process_mut(follower).epoch,
        };
        let opened = self.leading(id, key).on_open(follower, session);
        opened.expect("the follower is a replica");
        let leader_log = self.replica_mut(id, key).log.clone();
        let follower_log = self.replica_mut(follower, key).log.clone();
        for _ in 0..TRUNCATIONS_MAX {
            let position = position_of(&follower_log.lock());
            let source = leader_log.lock();
            let (start, epochs) = (source.log_start_offset(), LogEpochs(&source));
            let leader = self.leading(id, key);
            let response = leader.on_position(follower, session.id, &position, start, &epochs);
            let response = response.expect("the position fits the leader's log").0;
            let ReconcileAction::Follow { offset, offsets } = response else {
                drop(source);
                self.truncate(key, follower, response);
                continue;
            };
            let end = (source.log_end_offset()).min(offset.saturating_add(count_max));
            let mut log = follower_log.lock();
            for batch in read_batches(&source, offset, end) {
                log.append_as_follower(batch.bytes).expect("the disk works");
            }
            let moved = log.increment_log_start(offsets.log_start_offset.min(end));
            let has_moved = moved.expect("the disk works");
            if self.plan.is_durable {
                log.flush().expect("the disk works");
            }
            drop((source, log));
            if has_moved {
                self.store_log_start(follower, key);
            }
            let replica = self.replica_mut(follower, key);
            replica.high_watermark = replica.high_watermark.max(offsets.high_watermark.min(end));
            let acked = self.leading(id, key).on_ack(follower, session.id, end);
            acked.expect("the session is open");
            if offset < end {
                let name = self.name(key);
                self.say(follower, format_args!("copies {name} up to {end}"));
            }
            self.on_leader_progress(id, key);
            return self.check_follower(follower, key);
        }
        let text = format!("broker {follower} truncates {} without end", self.name(key));
        self.violated("followers catch up", text);
    }

    fn truncate(&mut self, key: PartitionKey, id: NodeId, request: ReconcileAction) {
        let (partition, session) = (self.partition(key), SessionId(0));
        let replica = self.replica_mut(id, key);
        let committed = replica.high_watermark;
        let mut follower = FollowerState::new(partition.leader_epoch, partition.leader, committed);
        let opened = follower.on_open(session, partition.leader_epoch);
        opened.expect("the epoch is current");
        let mut log = replica.log.lock();
        let (position, epochs) = (position_of(&log), LogEpochs(&log));
        let cut = match request {
            ReconcileAction::Truncate {
                leader_epoch,
                end_offset,
            } => follower.on_truncate(session, leader_epoch, end_offset, &position, &epochs),
            ReconcileAction::StartAt { offset } => follower.on_start_at(session, offset),
            ReconcileAction::Follow { .. } => return,
        };
        let cut = cut.expect("the follower knows the epoch");
        if cut.is_below_high_watermark {
            log.note_lost(cut.offset..committed);
        }
        let truncated = if matches!(request, ReconcileAction::StartAt { .. }) {
            log.truncate_fully_and_start_at(cut.offset)
        } else {
            log.truncate_to(cut.offset)
        };
        truncated.expect("the disk works");
        drop(log);
        replica.high_watermark = follower.high_watermark();
        self.say(id, format_args!("truncates {position:?} by {request:?}"));
        self.check_truncation(id, key, cut.offset..committed);
    }

    /// `DeleteRecords`, which is answered once all running replicas have stored the new log start offset.
    pub(super) fn delete_records(&mut self, key: PartitionKey) {
        let Some(id) = self.leader_of(key) else {
            return;
        };
        let high_watermark = self.leading(id, key).high_watermark();
        let before = (high_watermark - Offset::from(self.random.below(3))).max(0);
        let name = self.name(key);
        self.say(id, format_args!("deletes {name} before {before}"));
        let moved = self
            .replica_mut(id, key)
            .log
            .lock()
            .increment_log_start(before);
        if !moved.expect("the offset is in the log") {
            return;
        }
        let mut replicas = self.followers_of(key);
        for follower in &replicas {
            self.replicate(key, *follower, Offset::MAX);
        }
        replicas.push(id);
        for id in &replicas {
            self.store_log_start(*id, key);
        }
        let ledger = self.ledger(key);
        ledger.deletable_below = ledger.deletable_below.max(before);
        ledger.deleted = (before, replicas.into_iter().collect());
    }

    fn store_log_start(&mut self, id: NodeId, key: PartitionKey) {
        let names = [self.name(key)];
        let stored = self.process_mut(id).dirs.checkpoint_log_starts(&names);
        stored.expect("the disk works");
    }

    /// One round of storage's housekeeping: flush, retention and checkpoints, as far as they are due.
    pub(super) fn housekeep(&mut self, id: NodeId) {
        let now_ms = self.clock.wall_ms();
        let process = self.process(id).expect("the broker runs");
        let report =
            (process.dirs).housekeep(now_ms, &|name| process.high_watermark(&self.image, name));
        let starts = process.replicas.iter().map(|(key, replica)| {
            let start = replica.log.lock().log_start_offset();
            (*key, start.min(replica.high_watermark))
        });
        for (key, start) in starts.collect::<Vec<_>>() {
            let ledger = self.ledger(key);
            ledger.deletable_below = ledger.deletable_below.max(start);
        }
        let count = report.deleted_segments;
        self.say(
            id,
            format_args!("checkpoints, and deletes {count} segments"),
        );
    }
}
