//! The active controller: each request goes to `controller::decide`, and its records are committed at once.

use std::time::Duration;

use controller::decide::{self, LeaderElectionType, LogReports, ProposingBroker, TopicToDelete};
use metadata::v1::Restart as RegisteredRestart;
use metadata::{MetadataRecord, RegisteredListener, SecurityProtocol, replay, restored};
use protocol::Str;
use protocol::messages::alter_partition_reassignments::{ReassignablePartition, ReassignableTopic};
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use replication::{IsrLimits, IsrProposalFailure, PartitionKey};
use rpc::{HeartbeatState, IsrMember, PartitionUpdate, RegistrationParams};
use storage::{LogDirs, RestartKind};
use types::{BrokerEpoch, Clock, NodeId, TopicId};

use super::cluster::{CLUSTER_ID, CONTROLLER, RecoveryCluster, TOPIC};
use super::ledger::{ElectionClaim, PartitionLedger};

impl RecoveryCluster<'_> {
    pub(super) fn activate(&mut self) {
        let (random, id) = (self.random.random(), Some(CLUSTER_ID));
        let decision = decide::activate(&self.image, &self.settings, random, CONTROLLER, id);
        self.commit(&decision.expect("a new cluster").records);
    }

    fn commit(&mut self, records: &[MetadataRecord]) {
        self.commit_election(records, ElectionClaim::InSync);
    }

    /// Commits one entry, and lets the running brokers apply it. `claim` is what it says of the leaders that it elects.
    fn commit_election(&mut self, records: &[MetadataRecord], claim: ElectionClaim) {
        if records.is_empty() {
            return;
        }
        let replayed = replay(&self.image, self.image.offset() + 1, records);
        let before = std::mem::replace(&mut self.image, replayed.expect("decisions replay").0);
        for key in self.keys() {
            let (partition, min_isr) = (self.partition(key), self.min_isr(key));
            if before.partition(key.0, key.1) == Some(&partition) {
                continue;
            }
            let ledger = self.ledger(key);
            ledger.lowest_min_isr = Some(min_isr.min(ledger.lowest_min_isr.unwrap_or(min_isr)));
            if claim != ElectionClaim::InSync {
                ledger.claim = claim;
            }
            let (name, epoch) = (self.name(key), partition.leader_epoch);
            let (leader, replicas) = (partition.leader, &partition.replicas);
            let (isr, elr, last) = (&partition.isr, &partition.elr, &partition.last_known_elr);
            self.say(
                CONTROLLER,
                format_args!(
                    "{name}: leader {leader:?} in epoch {epoch}, replicas {replicas:?}, ISR {isr:?}, ELR {elr:?}, last {last:?}"
                ),
            );
        }
        for id in self.running() {
            self.apply(id);
        }
    }

    pub(super) fn register(&mut self, id: NodeId, dirs: &LogDirs) {
        let (restart, previous_broker_epoch) = match dirs.restart() {
            RestartKind::Clean { broker_epoch } => {
                (RegisteredRestart::Clean, BrokerEpoch(broker_epoch))
            }
            RestartKind::ProcessCrash => (RegisteredRestart::ProcessCrash, BrokerEpoch::NONE),
            RestartKind::MachineCrash => (RegisteredRestart::Lossy, BrokerEpoch::NONE),
        };
        let listener = RegisteredListener {
            name: "PLAINTEXT".into(),
            host: format!("broker{id}").into(),
            port: 9092,
            security_protocol: SecurityProtocol::Plaintext,
        };
        let registration = RegistrationParams {
            broker_id: id,
            incarnation_id: self.uuid(),
            cluster_id: None,
            listeners: vec![listener],
            rack: None,
            features: crate::broker::process::features(),
            log_dirs: dirs.status().iter().map(|dir| dir.directory_id).collect(),
            previous_broker_epoch,
            restart,
        };
        let decision = decide::register_broker(&self.image, &registration, false);
        self.commit(&decision.expect("the registration is valid").records);
    }

    fn sender(&mut self, broker: NodeId) -> ProposingBroker {
        let epoch = self.process_mut(broker).epoch;
        ProposingBroker { broker, epoch }
    }

    pub(super) fn unfence(&mut self, id: NodeId) {
        let state = HeartbeatState {
            metadata_offset: self.image.offset(),
            want_fence: false,
            want_shutdown: false,
            offline_log_dirs: Vec::new(),
            cordoned_log_dirs: Vec::new(),
            image_hash: None,
            health: None,
        };
        let epoch = self.sender(id).epoch;
        let decision = decide::heartbeat(&self.image, id, epoch, &state);
        self.commit(&decision.expect("the broker is registered").records);
    }

    /// The session of a stopped broker expires.
    pub(super) fn fence(&mut self, id: NodeId) {
        if let Some(broker) = self.image.broker(id).filter(|broker| broker.is_live()) {
            let decision = decide::fence(&self.image, id, broker.epoch);
            self.commit(&decision.expect("the broker is registered").records);
        }
    }

    pub(super) fn unregister(&mut self, id: NodeId) {
        if let Ok(decision) = decide::unregister_broker(&self.image, id) {
            self.say(id, format_args!("is unregistered"));
            self.commit(&decision.records);
        }
    }

    /// The running brokers report their directories and logs, and the controller runs a round of recovery.
    pub(super) fn run_controller(&mut self) {
        for id in self.running() {
            let (sender, assignments) = (self.sender(id), self.directory_assignments(id));
            let decision = decide::assign_directories(&self.image, sender, &assignments);
            self.commit(&decision.expect("the broker is registered").records);
        }
        for id in self.running() {
            if let Some(report) = self.report_logs(id) {
                let (state, sender) = (&report.state, self.sender(id));
                let logs: Vec<_> = report.logs.iter().map(|(_, log)| &log.position).collect();
                let (loss, peers) = (state.loss, &state.brokers);
                self.say(id, format_args!("reports {loss:?}, {peers:?}, {logs:?}"));
                self.reports.add(&self.image, sender, report);
            }
        }
        let round = decide::recover(&self.image, &self.settings, &self.reports);
        self.commit_election(&round.lossless, ElectionClaim::Lossless);
        for (record, offset) in round.lossy {
            self.commit_election(&[record], ElectionClaim::MayLackFrom(offset));
        }
    }

    pub(super) fn elect_unclean(&mut self) {
        for id in self.stopped() {
            self.fence(id);
        }
        self.run_controller();
        let decision = decide::elect_leaders(
            &self.image,
            &self.reports,
            LeaderElectionType::Unclean,
            None,
        );
        self.commit_election(&decision.records, ElectionClaim::Unclean);
    }

    /// The leader proposes the ISR that it sees. Followers leave it once they have lagged for `lag_max`.
    pub(super) fn alter_isr(&mut self, key: PartitionKey, lag_max: Duration) {
        let Some(id) = self.leader_of(key) else {
            return;
        };
        let (image, partition) = (self.image.clone(), self.partition(key));
        let (sender, now) = (self.sender(id), self.clock.monotonic());
        let limits = IsrLimits {
            lag_max,
            disconnected_max: lag_max,
        };
        let is_eligible = |node, epoch| {
            let is_process = |found: BrokerEpoch| epoch == BrokerEpoch::NONE || epoch == found;
            image.is_replica_live(&partition, node)
                && image
                    .broker(node)
                    .is_some_and(|found| is_process(found.epoch))
        };
        let leader = self.leading(id, key);
        let Some(proposal) = leader.propose(now, limits, &is_eligible) else {
            return;
        };
        let member = |&(node, broker_epoch): &_| IsrMember { node, broker_epoch };
        let update = PartitionUpdate {
            topic_id: key.0,
            index: key.1,
            leader_epoch: proposal.leader_epoch,
            partition_epoch: proposal.partition_epoch,
            isr: proposal.isr.iter().map(member).collect(),
            incomplete: proposal.incomplete.clone(),
        };
        let decision = decide::alter_partition(&image, sender, &[update]);
        let records = decision.expect("the broker is registered").records;
        if records.is_empty() {
            leader.on_answer(&proposal, IsrProposalFailure::NotApplied);
        }
        self.commit(&records);
    }

    pub(super) fn create_topic(&mut self, name: &str) {
        let factor = self.running().len().min(*self.random.of(&[1, 2, 3, 3, 3]));
        let min_isr = CreatableTopicConfig {
            name: Str::from("min.insync.replicas"),
            value: Some(Str::from(self.plan.min_isr.to_string())),
        };
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: Str::from(name),
                num_partitions: 1,
                replication_factor: i16::try_from(factor).expect("few replicas"),
                configs: vec![min_isr],
                ..CreatableTopic::default()
            }],
            ..CreateTopicsRequest::default()
        };
        let random = self.random.random();
        let decision = decide::create_topics(&self.image, &self.settings, random, &request);
        self.commit(&decision.records);
    }

    pub(super) fn delete_topic(&mut self) {
        let Some(id) = self.image.topic(TOPIC).map(metadata::TopicImage::id) else {
            return;
        };
        // A restore may bring the topic back, with the logs of the brokers that were down.
        for (_, ledger) in self.ledgers.iter_mut().filter(|(key, _)| key.0 == id) {
            *ledger = PartitionLedger {
                is_forked: true,
                ..PartitionLedger::default()
            };
        }
        let targets = [TopicToDelete {
            name: Some(Str::from(TOPIC)),
            id: TopicId::ZERO,
        }];
        self.commit(&decide::delete_topics(&self.image, &self.settings, &targets, 0).records);
    }

    pub(super) fn add_partition(&mut self) {
        let Some(topic) = self.image.topic(TOPIC) else {
            return;
        };
        let index = i32::try_from(topic.partition_count()).expect("few partitions");
        let key = (topic.id(), index);
        let request = CreatePartitionsRequest {
            topics: vec![CreatePartitionsTopic {
                name: Str::from(TOPIC),
                count: (index + 1).min(3),
                assignments: None,
            }],
            ..CreatePartitionsRequest::default()
        };
        let random = self.random.random();
        let decision = decide::create_partitions(&self.image, &self.settings, random, &request);
        if !decision.records.is_empty()
            && let Some(mut former) = self.ledgers.remove(&key)
        {
            former.give_up_from(0);
            let now_ms = Some(self.tick());
            *self.ledger(key) = PartitionLedger {
                given_up: former.given_up,
                is_forked: true,
                added_again_ms: now_ms,
                stale_commits_ms: now_ms,
                has_pending_tombstones: self.has_uncommitted_offsets(),
                ..PartitionLedger::default()
            };
            self.count("partitions added again after a restore");
        }
        self.commit(&decision.records);
    }

    pub(super) fn reassign(&mut self, key: PartitionKey, replicas: &[NodeId]) {
        let topics = [ReassignableTopic {
            name: Str::from(&*self.name(key).topic),
            partitions: vec![ReassignablePartition {
                partition_index: key.1,
                replicas: Some(replicas.iter().map(|id| id.0).collect()),
            }],
        }];
        self.commit(&decide::alter_partition_reassignments(&self.image, &topics, true).records);
    }

    /// Replaces the metadata by one of the backups. No broker runs.
    pub(super) fn restore(&mut self) {
        let Some((taken_ms, backup)) = self.random.maybe_of(&self.backups).cloned() else {
            return;
        };
        self.say(
            CONTROLLER,
            format_args!("restores the backup of {taken_ms}"),
        );
        // Restored epochs count the clock's seconds, and must exceed those of the lost cluster.
        self.clock.advance(Duration::from_mins(10));
        let image = restored(&backup, CONTROLLER, self.clock.wall_ms());
        (self.image, self.reports) = (
            image.expect("the counters have room"),
            LogReports::default(),
        );
        for (key, ledger) in &mut self.ledgers {
            ledger.stale_commits_ms = None;
            let is_former = ledger.added_again_ms.is_some_and(|added| added > taken_ms);
            if is_former && backup.partition(key.0, key.1).is_some() {
                // The operator has gone back to the partition that this one replaced.
                ledger.acked.clear();
                ledger.given_up.clear();
                ledger.deleted.0 = 0;
            }
        }
    }
}
