//! Decides requests, with a method for each kind, and prepares their responses.

use std::time::Duration;

use metadata::{PartitionRegistration, RegisteredListener, v1};
use protocol::ApiKey;
use rand::RngExt;
use rpc::alter_partitions::IsrProposals;
use rpc::log_reports::BrokerLogReport;
use rpc::proto::control::v1::{AppliedOffset, RecordLogoutResponse};
use rpc::{
    AlterPartitionError, AlterPartitionOutcome, AssignDirectoryOutcome, DirectoryAssignment,
    ForwardRequest, ForwardResult, HeartbeatResult, HeartbeatState, PartitionState,
    PartitionUpdate, ProducerIdBlock, QuorumStatus, RegistrationParams, RegistrationResult,
    ReplicaProgress,
};
use security::Principal;
use security::quota::Kind;
use types::{BrokerEpoch, DirectoryId, ErrorCode, NodeId, TimestampMs};

use super::balancer::decisions::{on_proposals, on_unpin};
use super::batch::{BatchAppendError, DecisionBatch};
use super::cause;
use super::check::BackgroundCheck;
use super::engine::{ControllerEngine, fence, record};
use super::event::{ControllerEvent, ControllerReplySender, ControllerRequestError, answer};
use super::remote_storage;
use crate::api::{self, AdminRequestContext, ControllerMutationQuota};
use crate::decide::{
    self, BrokerHeartbeatError, BrokerRegistrationError, ProposingBroker, QuorumMember,
    RegistrantKind,
};
use crate::session::LastContact;

/// A wall clock this close to the cluster time is used as it is.
const CLOCK_TOLERANCE_MS: u64 = 10_000;
/// A logout outlasts its session by this much, for brokers whose clocks are behind.
const LOGOUT_GRACE_MS: TimestampMs = 600_000;

/// The time at which an event is decided.
#[derive(Clone, Copy, Debug)]
pub struct DecisionTime {
    /// The monotonic time.
    pub monotonic: Duration,
    /// The wall-clock time, used in reports and for the expiry of delegation tokens.
    pub wall_ms: TimestampMs,
}

impl ControllerEngine {
    /// Decides one event on the batch's image, which contains the decisions before it. Returns what to check in the
    /// background because of it.
    pub fn decide(
        &mut self,
        batch: &mut DecisionBatch,
        event: ControllerEvent,
        now: DecisionTime,
    ) -> Option<BackgroundCheck> {
        self.backlog.on_read();
        batch.set_time(now.wall_ms);
        self.remove_expired_tokens(batch, now);
        match event {
            ControllerEvent::Heartbeat {
                broker,
                epoch,
                state,
                reply,
            } => return self.on_heartbeat(batch, (broker, epoch), &state, reply, now),
            ControllerEvent::SessionBroken { broker, epoch } => {
                return self.on_session_broken(batch, broker, epoch);
            }
            ControllerEvent::DialRefused { broker, epoch } => {
                if self.sessions.on_refused(broker, epoch, now.monotonic) {
                    let lost_at_ms = self.lost_at_ms.remove(&broker);
                    self.manifest_counts.on_session_end(batch, broker);
                    fence(batch, (broker, epoch), "its process is gone", lost_at_ms);
                }
            }
            ControllerEvent::ControllerCopyRejected {
                controller,
                address,
            } => {
                record_copy(batch, controller, false, &address);
            }
            ControllerEvent::Register {
                registration,
                reply,
            } => self.on_register(batch, &registration, reply, now.monotonic),
            ControllerEvent::Forward {
                request,
                quorum,
                reply,
            } => self.on_forward(batch, request, &quorum, reply, now),
            ControllerEvent::AlterPartitions { proposals, reply } => {
                self.on_isr_proposals(batch, &proposals, reply, now.monotonic);
            }
            ControllerEvent::AssignDirectories {
                sender,
                assignments,
                reply,
            } => on_assign_directories(batch, sender, &assignments, reply),
            ControllerEvent::ReportReplicaLogs {
                sender,
                report,
                reply,
            } => self.on_replica_log_report(batch, sender, report, reply),
            ControllerEvent::AlterRemoteStorage { request, reply } => {
                let settings = &self.config.settings;
                remote_storage::on_request(batch, settings, &mut self.random, *request, reply);
            }
            ControllerEvent::Balance { proposals, reply } => {
                let damaged =
                    (self.demotions.detector).damaged_replicas(batch.image(), &self.sessions);
                on_proposals(batch, &damaged, &proposals, reply);
            }
            ControllerEvent::Unpin {
                request,
                cause,
                reply,
            } => on_unpin(batch, &request, cause, reply),
            ControllerEvent::AllocateProducerIds {
                broker,
                epoch,
                reply,
            } => on_allocate_producer_ids(batch, &mut self.random, broker, epoch, reply),
            ControllerEvent::RecordLogout { logout, reply } => {
                self.on_logout(batch, logout, now, reply);
            }
            ControllerEvent::DescribeQuorum { controllers, reply } => {
                self.on_describe_quorum(batch, controllers, reply);
            }
        }
        None
    }

    /// The wall clock, or the cluster time if they disagree. `None` while there is no cluster time.
    fn trusted_time_ms(&self, batch: &DecisionBatch, now: DecisionTime) -> Option<TimestampMs> {
        let detector = &self.demotions.detector;
        let cluster_ms = detector.cluster_time_ms(batch.image(), now.wall_ms, now.monotonic)?;
        let agrees = cluster_ms.abs_diff(now.wall_ms) <= CLOCK_TOLERANCE_MS;
        Some(if agrees { now.wall_ms } else { cluster_ms })
    }

    /// Heartbeats come all the time, so this needs no timer.
    fn remove_expired_tokens(&mut self, batch: &mut DecisionBatch, now: DecisionTime) {
        if now.monotonic < self.next_tokens || batch.image().token_count() == 0 {
            return;
        }
        let Some(now_ms) = self.trusted_time_ms(batch, now) else {
            return;
        };
        let interval = self
            .config
            .settings
            .tokens
            .delegation_token_expiry_check_interval;
        self.next_tokens = now.monotonic.saturating_add(interval);
        let removed = decide::remove_expired_tokens(batch.image(), now_ms);
        record(batch, removed, "removing expired delegation tokens");
    }

    fn on_isr_proposals(
        &mut self,
        batch: &mut DecisionBatch,
        proposals: &IsrProposals,
        reply: ControllerReplySender<Vec<AlterPartitionOutcome>>,
        now: Duration,
    ) {
        if self.newest_proposals.have_overtaken(proposals) {
            return answer(reply, Err(ControllerRequestError::Busy));
        }
        let may_still_lead = |broker, update: &PartitionUpdate| {
            let applied = (broker, self.sessions.applied_offset(broker));
            self.leased_images
                .may_still_lead(applied, (update.topic_id, update.index), now)
        };
        let damaged = (self.demotions.detector).damaged_replicas(batch.image(), &self.sessions);
        on_alter_partitions(batch, proposals, &may_still_lead, &damaged, reply);
    }

    fn on_register(
        &mut self,
        batch: &mut DecisionBatch,
        registration: &RegistrationParams,
        reply: ControllerReplySender<RegistrationResult>,
        now: Duration,
    ) {
        let broker = registration.broker_id;
        self.manifest_counts.on_session_end(batch, broker);
        if reply.is_closed() && decide::is_outdated(batch.image(), registration) {
            // The process that sent this has ended. Its registration would make the cluster believe that the broker's
            // disks lack records which they have.
            return;
        }
        if !batch.register(broker) {
            return answer(reply, Err(ControllerRequestError::Busy));
        }
        let known = batch.image().broker(broker);
        if known.is_some() {
            self.sessions.on_registration_attempt(broker, now);
        }
        let is_stopping = known.is_some_and(|known| known.in_controlled_shutdown);
        let kind = RegistrantKind::of(batch.image(), registration, self.is_registrant_controller);
        let decided = match kind {
            RegistrantKind::PossibleCopy if self.sessions.has_session(broker, now) => {
                Err(self.refuse_same_disk(batch, registration, now))
            }
            RegistrantKind::Restart if self.sessions.is_alive(broker, now) && !is_stopping => {
                Err(self.refuse_same_disk(batch, registration, now))
            }
            RegistrantKind::PossibleCopy | RegistrantKind::Restart => {
                decide::register_broker(batch.image(), registration, false)
            }
            RegistrantKind::Other => {
                let must_wait = self.sessions.has_session(broker, now);
                decide::register_broker(batch.image(), registration, must_wait)
            }
        };
        let decision = match decided {
            Ok(decision) => decision,
            Err(refusal) => return batch.refuse_at_commit(reply, registration_refused(&refusal)),
        };
        let outdated_dirs = decide::outdated_dirs(batch.image(), registration);
        if let Err(error) = batch.record(decision.records) {
            return answer(reply, Err(not_recorded(&error)));
        }
        batch.must_confirm();
        batch.answer_at_commit(reply, move |commit| {
            let broker_epoch = match decision.response {
                decide::RegistrationEpoch::Already(epoch) => epoch,
                decide::RegistrationEpoch::AtCommit => BrokerEpoch(commit.offset),
            };
            tracing::info!(%broker, %broker_epoch, "broker registered");
            Ok(RegistrationResult {
                broker_epoch,
                cluster_id: commit.image.cluster_id().unwrap_or_default().to_owned(),
                outdated_dirs,
            })
        });
    }

    /// A process with the disk of a registered one waits, until the heartbeats of that one show that both are running.
    fn refuse_same_disk(
        &mut self,
        batch: &mut DecisionBatch,
        registration: &RegistrationParams,
        now: Duration,
    ) -> BrokerRegistrationError {
        let broker = registration.broker_id;
        if !self
            .sessions
            .on_contender(broker, registration.incarnation_id, now)
        {
            return BrokerRegistrationError::Duplicate;
        }
        let address = first_address(&registration.listeners);
        tracing::error!(%broker, address, "rejected a process that runs on a copy of a live broker's disk");
        record_copy(batch, broker, true, &address);
        let original = batch.image().broker(broker);
        let original_address = original.map(|known| first_address(&known.listeners));
        BrokerRegistrationError::Copy(broker, original_address.unwrap_or_default())
    }

    fn on_heartbeat(
        &mut self,
        batch: &mut DecisionBatch,
        (broker, epoch): (NodeId, BrokerEpoch),
        state: &HeartbeatState,
        reply: ControllerReplySender<HeartbeatResult>,
        now: DecisionTime,
    ) -> Option<BackgroundCheck> {
        let decision = match decide::heartbeat(batch.image(), broker, epoch, state) {
            Ok(decision) => decision,
            Err(refusal) => {
                batch.refuse_at_commit(reply, heartbeat_refused(&refusal));
                return None;
            }
        };
        let contact = LastContact {
            metadata_offset: state.metadata_offset,
            wall_ms: now.wall_ms,
        };
        let now = now.monotonic;
        self.sessions.on_heartbeat(broker, epoch, now, contact);
        self.lost_at_ms.remove(&broker);
        batch.heartbeats.push((broker, epoch));
        let comparison = state
            .image_hash
            .and_then(|theirs| self.image_check.begin(broker, theirs, now));
        let check = comparison.map(BackgroundCheck::Image);
        let reason = match state.want_fence {
            true => "it requested fencing because its disk is full",
            false => "",
        };
        if let Err(error) = batch.record_for(decision.records, cause::of_reason(reason)) {
            answer(reply, Err(not_recorded(&error)));
            return check;
        }
        self.check_health(batch, (broker, epoch), state, now);
        let mut response = decision.response;
        let detector = &self.demotions.detector;
        response.cluster_time_ms = detector.cluster_time_ms(batch.image(), batch.wall_ms(), now);
        // Without a cluster time, for example just after a failover, a wrong clock could end a maintenance early.
        if let Some(now_ms) = response.cluster_time_ms {
            let ended = decide::end_maintenance(batch.image(), now_ms);
            record(batch, ended, "the end of a maintenance");
        }
        if state.want_shutdown {
            response.should_shutdown &= self.have_seen_leave(batch, broker, epoch);
        }
        response.session_timeout = Some(self.config.session_timeout);
        batch.answer_at_commit(reply, move |commit| {
            // If this node certainly leads, the broker may rely on its metadata for another session timeout.
            response.proven_offset = commit.has_leader_lease.then_some(commit.offset);
            Ok(response)
        });
        check
    }

    /// Whether all other live brokers know the new leaders of the partitions that the stopping broker led.
    fn have_seen_leave(
        &mut self,
        batch: &DecisionBatch,
        broker: NodeId,
        epoch: BrokerEpoch,
    ) -> bool {
        let image = batch.image();
        let others = image
            .brokers()
            .filter(|other| other.is_live() && other.id != broker);
        let others: Vec<_> = others.map(|other| other.id).collect();
        self.sessions
            .have_seen_leave(broker, epoch, batch.offset(), others)
    }

    fn on_session_broken(
        &mut self,
        batch: &DecisionBatch,
        broker: NodeId,
        epoch: BrokerEpoch,
    ) -> Option<BackgroundCheck> {
        if !self.sessions.on_broken(broker, epoch) {
            return None;
        }
        self.lost_at_ms.entry(broker).or_insert(batch.wall_ms());
        let registered = batch.image().broker(broker).filter(|it| it.epoch == epoch);
        registered.map(|it| BackgroundCheck::of_process(it, &self.config.settings.file))
    }

    fn on_forward(
        &mut self,
        batch: &mut DecisionBatch,
        request: ForwardRequest,
        quorum: &[QuorumMember],
        reply: ControllerReplySender<ForwardResult>,
        now: DecisionTime,
    ) {
        let Some(key) = ApiKey::from_wire(request.api_key) else {
            let message = format!("unknown API key {}", request.api_key);
            return answer(reply, Err(ControllerRequestError::Invalid(message)));
        };
        // What brokers ask for themselves has no user, and no quota.
        let user = Principal::parse(&request.principal);
        let quotas = batch.image().quotas();
        let share = user
            .as_ref()
            .and_then(|user| quotas.of_client(Kind::Mutations, user.name(), &request.client_id));
        let principal = user.unwrap_or_else(Principal::anonymous);
        let saved = self.config.settings.mutations_saved_seconds;
        // The lifetimes of tokens and of a deleted topic's objects are counted from this time.
        let now_ms = self.trusted_time_ms(batch, now).unwrap_or(now.wall_ms);
        let context = AdminRequestContext {
            settings: &self.config.settings,
            controller: self.node_id,
            quorum,
            reports: self.recovery.reports(),
            damaged: (self.demotions.detector).damaged_replicas(batch.image(), &self.sessions),
            via: None,
            seed: self.random.random(),
            principal: &principal,
            now_ms,
            mutation_quota: share.as_ref().map(|share| ControllerMutationQuota {
                bucket: self
                    .mutations
                    .bucket(Kind::Mutations, share, now.monotonic, saved),
                limit: share.limit.get(),
                saved_seconds: saved,
                now: now.monotonic,
            }),
        };
        let cause = cause::of_request(&request);
        let (version, body) = (request.api_version, request.body);
        let evaluated = match api::evaluate(batch.image(), &context, key, version, body) {
            Ok(evaluated) => evaluated,
            Err(error) => {
                return answer(
                    reply,
                    Err(ControllerRequestError::Invalid(error.to_string())),
                );
            }
        };
        if let (Some(share), Some(used)) = (&share, evaluated.mutation_quota) {
            let now = now.monotonic;
            self.mutations
                .keep(Kind::Mutations, share, used.bucket, now, saved);
        }
        if let Err(error) = batch.record_for(evaluated.records, cause) {
            return answer(reply, Err(not_recorded(&error)));
        }
        batch.must_confirm();
        batch.answer_at_commit(reply, move |commit| {
            Ok(ForwardResult {
                body: evaluated.response,
                metadata_offset: commit.offset,
            })
        });
    }

    fn on_replica_log_report(
        &mut self,
        batch: &mut DecisionBatch,
        sender: ProposingBroker,
        report: BrokerLogReport,
        reply: ControllerReplySender<Vec<String>>,
    ) {
        if let Err(error) = decide::registered_as(batch.image(), sender.broker, sender.epoch) {
            return batch.refuse_at_commit(reply, heartbeat_refused(&error));
        }
        self.recovery.on_report(batch.image(), sender, report);
        answer(reply, Ok(self.recovery.blockers().to_vec()));
    }

    fn on_logout(
        &self,
        batch: &mut DecisionBatch,
        mut logout: v1::Logout,
        now: DecisionTime,
        reply: ControllerReplySender<RecordLogoutResponse>,
    ) {
        logout.purge_before_ms =
            self.trusted_time_ms(batch, now).unwrap_or(now.wall_ms) - LOGOUT_GRACE_MS;
        if !batch.image().logouts().has_room_for(&logout) {
            let message = "The cluster has too many logouts of unexpired sessions.".to_owned();
            let code = ErrorCode::PolicyViolation;
            return batch.refuse_at_commit(reply, ControllerRequestError::Code { code, message });
        }
        if !batch.image().logouts().contains(&logout)
            && let Err(error) = batch.record(vec![logout.into()])
        {
            return answer(reply, Err(not_recorded(&error)));
        }
        let brokers = self.sessions.contacts().map(|(id, contact)| AppliedOffset {
            broker_id: id.0,
            metadata_offset: contact.metadata_offset,
        });
        let brokers = brokers.collect();
        batch.answer_at_commit(reply, move |commit| {
            Ok(RecordLogoutResponse {
                metadata_offset: commit.image.offset(),
                brokers,
            })
        });
    }

    fn on_describe_quorum(
        &self,
        batch: &mut DecisionBatch,
        mut description: QuorumStatus,
        reply: ControllerReplySender<QuorumStatus>,
    ) {
        let controllers = description.voters.iter().chain(&description.observers);
        let controllers: Vec<_> = controllers.map(|it| it.node_id).collect();
        let newest = batch.base_offset();
        let brokers = self.sessions.contacts();
        let brokers = brokers.filter(|(id, _)| !controllers.contains(id));
        let brokers = brokers.map(|(node_id, contact)| ReplicaProgress {
            node_id,
            // A broker keeps no metadata log. The zero id distinguishes it from a controller that could vote.
            directory_id: DirectoryId::ZERO,
            log_end_offset: contact.metadata_offset + 1,
            last_fetch_timestamp_ms: contact.wall_ms,
            last_caught_up_timestamp_ms: match contact.metadata_offset >= newest {
                true => contact.wall_ms,
                false => -1,
            },
            address: String::new(),
        });
        description.observers.extend(brokers);
        batch.must_confirm();
        batch.answer_at_commit(reply, move |commit| {
            let controller = commit.image.controller();
            description.leader_epoch = controller.map_or(-1, |c| c.epoch);
            description.high_watermark = commit.image.offset() + 1;
            Ok(description)
        });
    }
}

fn first_address(listeners: &[RegisteredListener]) -> String {
    let first = listeners.first();
    first.map_or_else(String::new, |listener| {
        format!("{}:{}", listener.host, listener.port)
    })
}

fn record_copy(batch: &mut DecisionBatch, node: NodeId, is_broker: bool, address: &str) {
    let copy = v1::RejectedCopy {
        node_id: node.0,
        is_broker,
        address: cause::truncated(address),
    };
    record(batch, vec![copy.into()], "a copy of a live node");
}

fn on_alter_partitions(
    batch: &mut DecisionBatch,
    proposals: &IsrProposals,
    may_still_lead: &dyn Fn(NodeId, &PartitionUpdate) -> bool,
    damaged: &decide::DamagedReplicas<'_>,
    reply: ControllerReplySender<Vec<AlterPartitionOutcome>>,
) {
    let sender = ProposingBroker {
        broker: proposals.broker,
        epoch: proposals.broker_epoch,
    };
    let decision = match decide::alter_partition(
        batch.image(),
        sender,
        &proposals.updates,
        may_still_lead,
        damaged,
    ) {
        Ok(decision) => decision,
        Err(refusal) => return batch.refuse_at_commit(reply, heartbeat_refused(&refusal)),
    };
    if let Err(error) = batch.record(decision.records) {
        return answer(reply, Err(not_recorded(&error)));
    }
    // After a refusal the leader may forget its proposal. So only a controller that is certainly active may refuse.
    batch.must_confirm();
    let places = proposals
        .updates
        .iter()
        .map(|update| (update.topic_id, update.index));
    let places: Vec<_> = places.collect();
    batch.answer_at_commit(reply, move |commit| {
        let answers = decision.response.into_iter().zip(places);
        let answers = answers.map(|(answer, (topic_id, index))| {
            answer?;
            // Later requests of the batch may have changed or removed the partition.
            let partition = commit.image.partition(topic_id, index);
            partition.map_or(Err(AlterPartitionError::UnknownTopicId), |p| {
                Ok(state_of(p))
            })
        });
        Ok(answers.collect())
    });
}

fn state_of(partition: &PartitionRegistration) -> PartitionState {
    PartitionState {
        leader: partition.leader,
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        replicas: partition.replicas.clone(),
        isr: partition.isr.clone(),
        elr: partition.elr.clone(),
    }
}

fn on_assign_directories(
    batch: &mut DecisionBatch,
    sender: ProposingBroker,
    assignments: &[DirectoryAssignment],
    reply: ControllerReplySender<Vec<AssignDirectoryOutcome>>,
) {
    let decision = match decide::assign_directories(batch.image(), sender, assignments) {
        Ok(decision) => decision,
        Err(refusal) => return batch.refuse_at_commit(reply, heartbeat_refused(&refusal)),
    };
    if let Err(error) = batch.record(decision.records) {
        return answer(reply, Err(not_recorded(&error)));
    }
    batch.answer_at_commit(reply, move |_commit| Ok(decision.response));
}

fn on_allocate_producer_ids(
    batch: &mut DecisionBatch,
    random: &mut dyn rand::Rng,
    broker: NodeId,
    epoch: BrokerEpoch,
    reply: ControllerReplySender<ProducerIdBlock>,
) {
    let decision = match decide::allocate_producer_ids(batch.image(), random, broker, epoch) {
        Ok(decision) => decision,
        Err(refusal) => return batch.refuse_at_commit(reply, heartbeat_refused(&refusal)),
    };
    if let Err(error) = batch.record(decision.records) {
        return answer(reply, Err(not_recorded(&error)));
    }
    batch.answer_at_commit(reply, move |_commit| Ok(decision.response));
}

fn registration_refused(error: &BrokerRegistrationError) -> ControllerRequestError {
    let code = match error {
        BrokerRegistrationError::ClusterId { .. } => ErrorCode::InconsistentClusterId,
        BrokerRegistrationError::Duplicate => ErrorCode::DuplicateBrokerRegistration,
        BrokerRegistrationError::Feature { .. } => ErrorCode::UnsupportedVersion,
        BrokerRegistrationError::Copy(..) => ErrorCode::DuplicateResource,
        BrokerRegistrationError::Invalid(_) => ErrorCode::InvalidRegistration,
    };
    ControllerRequestError::code(code, error)
}

pub(super) fn heartbeat_refused(error: &BrokerHeartbeatError) -> ControllerRequestError {
    let code = match error {
        BrokerHeartbeatError::NotRegistered(_) => ErrorCode::BrokerIdNotRegistered,
        BrokerHeartbeatError::Restored(_) | BrokerHeartbeatError::StaleEpoch { .. } => {
            ErrorCode::StaleBrokerEpoch
        }
    };
    ControllerRequestError::code(code, error)
}

/// The answer if the records of a decision cannot be added to the batch. Records that do not fit the image are a
/// mistake of the controller; too many bytes are a mistake of the request. Only this request fails.
pub(super) fn not_recorded(error: &BatchAppendError) -> ControllerRequestError {
    let code = match error {
        BatchAppendError::Image(error) => {
            tracing::error!(
                %error,
                "a decision cannot be applied to the metadata image it was made on"
            );
            ErrorCode::UnknownServerError
        }
        BatchAppendError::TooLarge(_) => ErrorCode::PolicyViolation,
    };
    ControllerRequestError::code(code, error)
}

#[cfg(test)]
mod tests {
    use super::super::batch::{BatchCommit, BatchRequirement};
    use super::super::event::reply;
    use super::*;
    use crate::decide::testing::Cluster;

    /// The answer that a former process of broker 1 gets to its proposals. It must not get one before the quorum has
    /// confirmed that this controller is still active.
    fn told(
        commit: Option<&BatchCommit<'_>>,
    ) -> Result<Vec<AlterPartitionOutcome>, ControllerRequestError> {
        let cluster = Cluster::of(1);
        let offset = cluster.image.offset();
        let mut batch = DecisionBatch::new(&cluster.image, offset + 1).expect("replays");
        let proposals = IsrProposals {
            broker: NodeId(1),
            broker_epoch: BrokerEpoch(0),
            number: 1,
            updates: Vec::new(),
        };
        let (reply, mut answered) = reply();
        let damaged = decide::DamagedReplicas::default();
        on_alter_partitions(&mut batch, &proposals, &|_, _| false, &damaged, reply);
        assert_eq!(batch.close(), BatchRequirement::Confirmation);
        assert!(
            answered.try_recv().is_err(),
            "the quorum has not confirmed it yet"
        );
        batch.settle(commit);
        answered.try_recv().expect("answered")
    }

    #[test]
    fn a_broker_is_turned_away_only_by_a_controller_that_is_surely_active() {
        assert_eq!(told(None), Err(ControllerRequestError::NotActive));
        let commit = BatchCommit {
            image: &Cluster::of(1).image,
            offset: 0,
            has_leader_lease: true,
        };
        let refused = told(Some(&commit)).expect_err("a former process");
        assert!(matches!(
            refused,
            ControllerRequestError::Code {
                code: ErrorCode::StaleBrokerEpoch,
                ..
            }
        ));
    }
}
