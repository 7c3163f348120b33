//! The requests that brokers and the operator send to the controller. Each is decided and committed at once.

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::derive::ReplicaLoss;
use metadata::recovery::{LogDamage, LogPosition, LogReport, RecoveryState, ReportedLog};
use metadata::v1::Restart;
use metadata::{ManifestCounts, MetadataRecord};
use protocol::messages::elect_leaders::TopicPartitions;
use replication::{IsrLimits, IsrProposalFailure, LeaderState};
use rpc::log_reports::BrokerLogReport;
use rpc::{HeartbeatState, IsrMember, PartitionUpdate, RegistrationParams, ReplicaDamage};
use storage::{IntegrityState, ReplicaDuty};
use types::{BrokerEpoch, NodeId, Uuid};

use super::history::Event;
use super::world::{TOPIC, World};
use crate::decide::testing::{registration, settings};
use crate::decide::{self, DamagedReplicas, LeaderElectionType, LogReports, ProposingBroker};

/// The counts of a broker's only manifest.
pub(super) fn counts(node: NodeId, count: u64) -> ManifestCounts {
    ManifestCounts::from_iter([(registration(node.0).log_dirs[0], count)])
}

impl World {
    fn sender(&self, broker: NodeId) -> ProposingBroker {
        let epoch = self.image.broker(broker).unwrap().epoch;
        ProposingBroker { broker, epoch }
    }

    pub(super) fn fence(&mut self, node: NodeId) {
        let decision = decide::fence(&self.image, node, self.sender(node).epoch);
        self.commit(&decision.unwrap().records);
    }

    /// Registers a new process whose manifest has that count, and unfences it.
    pub(super) fn register(&mut self, node: NodeId, restart: Restart, count: u64) {
        let request = RegistrationParams {
            incarnation_id: Uuid::from_bytes(i128::from(self.image.offset()).to_le_bytes()),
            manifest_counts: counts(node, count),
            restart,
            ..registration(node.0)
        };
        if decide::outdated_dirs(&self.image, &request) != ManifestCounts::default() {
            let broker = self.broker_mut(node);
            (broker.log.is_end_unknown, broker.loss) = (true, Some(ReplicaLoss::Everything));
            self.event = Some(Event::FoundRevertedDisk);
        }
        self.commit(
            &decide::register_broker(&self.image, &request, false)
                .unwrap()
                .records,
        );
        self.broker_mut(node).is_running = true;
        let state = HeartbeatState {
            metadata_offset: self.image.offset(),
            want_fence: false,
            want_shutdown: false,
            offline_log_dirs: Vec::new(),
            cordoned_log_dirs: Vec::new(),
            image_hash: None,
            health: None,
        };
        let decision = decide::heartbeat(&self.image, node, self.sender(node).epoch, &state);
        self.commit(&decision.unwrap().records);
    }

    /// Decides with the damage that the heartbeats of the running brokers report.
    fn with_damage<T>(&self, decide: impl FnOnce(&DamagedReplicas<'_>) -> T) -> T {
        let reports = self.running().filter_map(|broker| {
            let damage = match broker.log.state() {
                IntegrityState::Complete => return None,
                IntegrityState::Damaged | IntegrityState::Unavailable => {
                    ReplicaDamage::MissingRecords
                }
                IntegrityState::ProducersUnknown => ReplicaDamage::ProducersUnknown,
                IntegrityState::EndUnknown => ReplicaDamage::EndUnknown,
            };
            Some((broker.id, BTreeMap::from([((self.topic_id, 0), damage)])))
        });
        let reports: Vec<_> = reports.collect();
        decide(&DamagedReplicas {
            reported: reports.iter().map(|(id, report)| (*id, report)).collect(),
            unheard: Vec::new(),
        })
    }

    /// Returns whether the partition has changed.
    fn alter(&mut self, isr: &[NodeId], incomplete: Vec<NodeId>, stays_eligible: bool) -> bool {
        let broker_epoch = BrokerEpoch::NONE;
        let update = PartitionUpdate {
            topic_id: self.topic_id,
            index: 0,
            leader_epoch: self.partition.leader_epoch,
            partition_epoch: self.partition.partition_epoch,
            isr: isr
                .iter()
                .map(|&node| IsrMember { node, broker_epoch })
                .collect(),
            incomplete,
            stays_eligible,
            silent: Vec::new(),
        };
        let sender = self.sender(self.partition.leader.unwrap());
        let decision = self.with_damage(|damaged| {
            decide::alter_partition(&self.image, sender, &[update], &|_, _| false, damaged).unwrap()
        });
        self.commit(&decision.records);
        !decision.records.is_empty()
    }

    /// No time passes, so no follower leaves the ISR because it lags.
    pub(super) fn check_isr(&mut self, node: NodeId) {
        let (image, partition) = (self.image.clone(), self.partition.clone());
        let limits = IsrLimits::new(Duration::MAX, Duration::MAX);
        let is_eligible = |node, epoch| image.may_join_isr(&partition, node, epoch);
        let leader = self
            .broker_mut(node)
            .replica
            .leading_mut()
            .unwrap()
            .leader
            .wake();
        if let Some(proposal) = leader.propose(Duration::ZERO, limits, &is_eligible) {
            let isr: Vec<_> = proposal.isr.iter().map(|(node, _)| *node).collect();
            self.alter(&isr, proposal.incomplete.clone(), false);
            (self.broker_mut(node).replica).on_answer(
                &proposal,
                IsrProposalFailure::NotApplied,
                &mut (),
            );
        } else if leader.incomplete().any(|it| partition.elr.contains(&it)) {
            let incomplete = leader.incomplete().collect();
            self.alter(&partition.isr, incomplete, false);
        }
    }

    /// As `broker::replica::giving_up`.
    pub(super) fn give_up(&mut self, node: NodeId) {
        let (broker, partition) = (self.broker(node), &self.partition);
        let successor = broker.leader().and_then(LeaderState::successor);
        let mut incomplete = broker.replica.incomplete();
        incomplete.push(node);
        let may_lead = |it: &NodeId| {
            successor.is_none_or(|successor| successor == *it)
                && !incomplete.contains(it)
                && self.image.is_replica_live(partition, *it)
        };
        let isr: Vec<_> = partition.isr.iter().copied().filter(may_lead).collect();
        let has_candidate = !isr.is_empty() || partition.elr.iter().any(may_lead);
        let stays_eligible = successor.is_none() && broker.allows(ReplicaDuty::StayEligible);
        if has_candidate && !self.alter(&isr, incomplete, stays_eligible) {
            self.event = Some(Event::KeptLeader);
        }
    }

    fn log_reports(&self) -> LogReports {
        let mut reports = LogReports::default();
        for broker in self.running() {
            let (log, high_watermark) = (&broker.log, broker.replica.high_watermark());
            let position = LogPosition::new(0, log.end(), high_watermark, &log.epochs());
            let is_end_known = broker.allows(ReplicaDuty::StayEligible);
            let log = match broker.allows(ReplicaDuty::CountAsComplete) {
                true => ReportedLog::Intact(position),
                false => ReportedLog::Damaged(LogDamage {
                    position,
                    is_end_known,
                }),
            };
            let report = BrokerLogReport {
                state: RecoveryState {
                    loss: broker.loss,
                    ..RecoveryState::default()
                },
                logs: vec![(
                    (self.topic_id, 0),
                    LogReport {
                        log,
                        is_durable: false,
                    },
                )],
            };
            reports.add(&self.image, self.sender(broker.id), report);
        }
        reports
    }

    /// A round of log recovery that may give up unflushed records.
    pub(super) fn recover(&mut self) {
        let mut settings = settings();
        settings.elections.auto_recovery_enable = true;
        let mut round = decide::recover(&self.image, &settings, &self.log_reports());
        round
            .lossless
            .extend(round.lossy.into_iter().map(|it| it.0));
        self.event = round.lossless.first().map(|_| Event::Recovered);
        self.commit(&round.lossless);
    }

    /// The records of the operator's unclean election.
    pub(super) fn unclean_election(&self) -> Vec<MetadataRecord> {
        let named = [TopicPartitions {
            topic: TOPIC.into(),
            partitions: vec![0],
        }];
        let (reports, unclean) = (self.log_reports(), LeaderElectionType::Unclean);
        self.with_damage(|damaged| {
            decide::elect_leaders(&self.image, (&reports, damaged), unclean, Some(&named)).records
        })
    }
}
