//! What a running broker does with metadata. Mirrors `broker::observer::apply` and `broker::replica::log_reports`.

use coordinator::OFFSETS_TOPIC;
use metadata::recovery::{LogPosition, LogReport};
use replication::{CommittedPartition, LeaderStart, LeaderState, PartitionKey};
use rpc::DirectoryAssignment;
use rpc::log_reports::BrokerLogReport;
use types::NodeId;

use super::cluster::{RecoveryCluster, StoredReplica, log_config};
use super::ledger::LogContents;

impl RecoveryCluster<'_> {
    /// The broker acts on the current image.
    pub(super) fn apply(&mut self, id: NodeId) {
        let image = self.image.clone();
        let process = self.process_mut(id);
        if process.state.add_brokers(&image) {
            assert!((process.dirs).write_recovery_state(&process.state.to_string()));
        }
        let is_removed = |key: &PartitionKey, _: &mut StoredReplica| {
            let partition = image.partition(key.0, key.1);
            partition.is_none_or(|partition| !partition.replicas.contains(&id))
        };
        let removed = process.replicas.extract_if(.., is_removed);
        let removed = removed.map(|(_, replica)| replica.name);
        let deleted =
            (process.unclaimed).extract_if(.., |key, _| image.topic_by_id(key.0).is_none());
        for name in removed.chain(deleted.map(|(_, name)| name)) {
            process.dirs.delete_log(&name).expect("the disk works");
        }
        for key in self.keys() {
            let partition = self.partition(key);
            if partition.replicas.contains(&id) {
                self.process_mut(id).unclaimed.remove(&key);
                self.assign(id, key);
            } else if !partition.awaits_logs() {
                self.set_aside_unclaimed(id, key);
            }
        }
    }

    fn set_aside_unclaimed(&mut self, id: NodeId, key: PartitionKey) {
        let process = self.process_mut(id);
        if let Some(name) = process.unclaimed.remove(&key) {
            let set_aside = process.dirs.set_aside_stray(&name);
            let offsets = set_aside.expect("the disk works");
            self.say(id, format_args!("sets {name} aside with {offsets:?}"));
        }
    }

    fn assign(&mut self, id: NodeId, key: PartitionKey) {
        if self.replica(id, key).is_none() && !self.open_replica(id, key) {
            return;
        }
        let (partition, is_durable) = (self.partition(key), self.plan.is_durable);
        let registration = CommittedPartition {
            partition_epoch: partition.partition_epoch,
            replicas: partition.replicas.clone(),
            isr: partition.isr.clone(),
            min_isr: self.min_isr(key),
        };
        let replica = self.replica_mut(id, key);
        let leader_epoch = partition.leader_epoch;
        (replica.leader).take_if(|leader| leader.leader_epoch() != leader_epoch);
        if partition.leader != Some(id) {
            return;
        }
        if let Some(leader) = &mut replica.leader {
            leader.on_registration(registration);
            return self.on_leader_progress(id, key);
        }
        let mut log = replica.log.lock();
        let log_end_offset = log.log_end_offset();
        let assigned = log.assign_epoch_start(leader_epoch, log_end_offset);
        assigned.expect("the epoch is later than those of the log");
        if is_durable {
            log.flush().expect("the disk works");
        }
        replica.leader = Some(LeaderState::new(LeaderStart {
            local: id,
            leader_epoch,
            registration,
            log_end_offset,
            high_watermark: replica.high_watermark,
            durable_offset: is_durable.then_some(log_end_offset),
        }));
        let contents = LogContents::of(&log);
        drop(log);
        self.check_new_leader(id, key, &contents);
        self.on_leader_progress(id, key);
        if &*self.name(key).topic == OFFSETS_TOPIC {
            self.load_coordinator(id, key);
        }
    }

    /// Returns whether the replica has a log now.
    fn open_replica(&mut self, id: NodeId, key: PartitionKey) -> bool {
        let (name, partition) = (self.name(key), self.partition(key));
        let process = self.process_mut(id);
        let dirs = &process.dirs;
        let follows = partition.leader.is_some_and(|leader| leader != id);
        if !follows && partition.replicas.len() > 1 && dirs.has_lost_folder(&name) {
            return false;
        }
        let mut directories = dirs.status().into_iter().map(|dir| dir.directory_id);
        let directory = directories.find(|found| *found == partition.directory_of(id));
        let log = dirs.create_log(&name, key.0, log_config(&name.topic), directory);
        let log = log.expect("the log opens");
        let checkpointed = dirs.checkpointed_high_watermark(&name);
        let high_watermark = {
            let log = log.lock();
            checkpointed.clamp(log.log_start_offset(), log.log_end_offset())
        };
        let replica = StoredReplica {
            name,
            log,
            high_watermark,
            leader: None,
        };
        process.replicas.insert(key, replica);
        true
    }

    /// The replicas that are in another directory than the metadata say.
    pub(super) fn directory_assignments(&self, id: NodeId) -> Vec<DirectoryAssignment> {
        let process = self.process(id).expect("the broker runs");
        let assignments = process.replicas.iter().filter_map(|(key, replica)| {
            let directory = process.dirs.directory_of(&replica.name)?;
            (directory != self.partition(*key).directory_of(id)).then_some(DirectoryAssignment {
                topic_id: key.0,
                index: key.1,
                directory,
                pins: false,
            })
        });
        assignments.collect()
    }

    /// Updates the recovery state, and reports the partitions that lack a complete replica, if there are any.
    pub(super) fn report_logs(&mut self, id: NodeId) -> Option<BrokerLogReport> {
        let image = self.image.clone();
        let process = self.process_mut(id);
        if process.state.remove_outdated(&image, id) {
            assert!((process.dirs).write_recovery_state(&process.state.to_string()));
        }
        let state = process.state.clone();
        let mut keys = self.keys();
        keys.retain(|key| self.partition(*key).lacks_complete_replica());
        let report = |key: PartitionKey| LogReport {
            position: self.position(id, key),
            is_durable: self.plan.is_durable,
        };
        let logs: Vec<_> = keys.into_iter().map(|key| (key, report(key))).collect();
        (!logs.is_empty()).then_some(BrokerLogReport { state, logs })
    }

    fn position(&self, id: NodeId, key: PartitionKey) -> Option<LogPosition> {
        let (dirs, name) = (&self.process(id)?.dirs, self.name(key));
        let Some(log) = dirs.log(&name) else {
            let is_replica = self.partition(key).replicas.contains(&id);
            return (!is_replica).then(LogPosition::default);
        };
        let high_watermark = dirs.checkpointed_high_watermark(&name);
        let log = log.lock();
        let (start, end) = (log.log_start_offset(), log.log_end_offset());
        let is_readable = !log.is_offline() && log.missing().is_empty();
        is_readable.then(|| LogPosition::new(start, end, high_watermark, log.epochs()))
    }
}
