//! The state machine of the active controller, without a clock, a network or tasks. It takes events
//! and the time, and returns actions. The deciding task performs them on the quorum.
//!
//! ```text
//! activate ─▶ records, committed ─▶ begin_term ─┐
//!                                               ▼
//!   ┌─▶ open_batch ─▶ decide, … ─▶ close_batch ─▶ BatchRequirement ─▶ on_committed ─▶ responses
//!   │                    └─▶ BackgroundCheck              └─────────▶ on_lost: "try again"
//!   └── at the next event, or at next_wake
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::recovery::LOSSLESS_REASON;
use metadata::{MetadataImage, MetadataOffset, MetadataRecord, ReplayError, v1};
use rand::SeedableRng;
use rand::rngs::StdRng;
use security::quota::QuotaBuckets;
use types::{BrokerEpoch, NodeId, TimestampMs};

use super::backlog::MailboxBacklog;
use super::batch::{BatchCommit, BatchRequirement, DecisionBatch};
use super::cause;
use super::check::BackgroundCheck;
use super::demotion::DemotionProgress;
use super::former_leaders::LeasedImages;
use super::image_check::ImageCheck;
use super::manifest_counts::ReportedManifestCounts;
use super::proposals::NewestProposals;
use super::recovery::RecoverySchedule;
use super::shutdown::ShutdownPermits;
use super::upkeep::UpkeepSchedule;
use crate::decide::{
    self, ActivationError, ControllerActivation, ControllerResult, ControllerSettings,
};
use crate::session::BrokerSessionTable;

/// The configuration of the engine.
#[derive(Debug, Clone)]
pub struct EngineConfig {
    /// The configuration that decisions depend on.
    pub settings: ControllerSettings,
    /// The id of the cluster that this node was formatted for.
    pub cluster_id: Option<String>,
    /// The id for the new cluster, if this node founds one.
    pub new_cluster_id: Option<String>,
    /// `broker.session.timeout.ms`.
    pub session_timeout: Duration,
}

/// The decision logic and state of the active controller, like Kafka's `QuorumController`. Times
/// are monotonic.
#[derive(Debug)]
pub struct ControllerEngine {
    pub(super) node_id: NodeId,
    pub(super) config: EngineConfig,
    pub(super) random: StdRng,
    pub(super) backlog: MailboxBacklog,
    pub(super) sessions: BrokerSessionTable,
    upkeep: UpkeepSchedule,
    pub(super) demotions: DemotionProgress,
    pub(super) manifest_counts: ReportedManifestCounts,
    pub(super) leased_images: LeasedImages,
    /// When this controller last resigned, in any term.
    pub(super) resigned_at: Option<Duration>,
    /// Whether another voter could take over.
    pub(super) has_successor: bool,
    /// Whether the process that sent the latest registration has answered as that node's controller.
    pub(super) is_registrant_controller: bool,
    pub(super) image_check: ImageCheck,
    pub(super) newest_proposals: NewestProposals,
    /// The clients' usage of their controller mutation quotas.
    pub(super) mutations: QuotaBuckets,
    /// The time of the next check for expired delegation tokens.
    pub(super) next_tokens: Duration,
    pub(super) recovery: RecoverySchedule,
    pub(super) shutdown_permits: ShutdownPermits,
    /// When the connection to a registered broker broke, until its next heartbeat. Only for the history.
    pub(super) lost_at_ms: BTreeMap<NodeId, TimestampMs>,
}

impl ControllerEngine {
    /// An engine that waits for its first term. The same seed and the same events give the same decisions.
    #[must_use]
    pub fn new(node_id: NodeId, config: EngineConfig, seed: [u8; 32], now: Duration) -> Self {
        Self {
            node_id,
            random: StdRng::from_seed(seed),
            backlog: MailboxBacklog::default(),
            sessions: BrokerSessionTable::new(config.session_timeout),
            upkeep: UpkeepSchedule::begin(&config.settings.elections, now),
            image_check: ImageCheck::default(),
            newest_proposals: NewestProposals::default(),
            mutations: QuotaBuckets::default(),
            next_tokens: now,
            demotions: DemotionProgress::begin(node_id, now),
            manifest_counts: ReportedManifestCounts::default(),
            leased_images: LeasedImages::default(),
            resigned_at: None,
            has_successor: false,
            is_registrant_controller: false,
            recovery: RecoverySchedule::begin(now),
            shutdown_permits: ShutdownPermits::begin(config.session_timeout, now),
            lost_at_ms: BTreeMap::new(),
            config,
        }
    }

    /// Decides the records with which this controller becomes active. The image must have all entries of former
    /// leaders.
    ///
    /// # Errors
    /// This node must not become active.
    pub fn activate(
        &mut self,
        image: &MetadataImage,
    ) -> Result<ControllerResult<ControllerActivation>, ActivationError> {
        let config = &self.config;
        let new_cluster_id = config.new_cluster_id.as_deref();
        let new_cluster_id = new_cluster_id.filter(|_| image.cluster_id().is_none());
        let cluster_id = config.cluster_id.as_deref().or(new_cluster_id);
        decide::activate(
            image,
            &config.settings,
            &mut self.random,
            self.node_id,
            cluster_id,
        )
    }

    /// The records of the activation are committed. Returns the brokers whose processes are to be checked: one that
    /// died together with the former controller should be fenced before its session times out.
    pub fn begin_term(&mut self, image: &MetadataImage, now: Duration) -> Vec<BackgroundCheck> {
        let brokers = image.brokers().map(|broker| (broker.id, broker.epoch));
        self.sessions.begin(brokers, now);
        self.upkeep = UpkeepSchedule::begin(&self.config.settings.elections, now);
        self.recovery = RecoverySchedule::begin(now);
        self.shutdown_permits = ShutdownPermits::begin(self.config.session_timeout, now);
        self.demotions = DemotionProgress::begin(self.node_id, now);
        self.leased_images = LeasedImages::default();
        let (first, lease) = (Arc::new(image.clone()), self.config.session_timeout);
        self.leased_images.on_committed(&first, lease, now);
        self.lost_at_ms.clear();
        let file = &self.config.settings.file;
        let check = image
            .brokers()
            .map(|broker| BackgroundCheck::of_process(broker, file));
        check.collect()
    }

    /// When a batch is due even if no event comes: a session ends, or upkeep is due.
    #[must_use]
    pub fn next_wake(&self) -> Duration {
        let upkeep = self.upkeep.next();
        let others = [
            self.sessions.next_end(),
            self.recovery.next(),
            self.demotions.cut_off_recheck,
        ];
        others.into_iter().flatten().fold(upkeep, Duration::min)
    }

    /// This process was suspended for that long. All sessions are extended by it, because heartbeats may wait to be
    /// read.
    pub fn on_stall(&mut self, stall: Duration, now: Duration) {
        if !stall.is_zero() {
            tracing::warn!(
                ?stall,
                "the controller was suspended; heartbeats missed during that time do not fence \
                 brokers"
            );
            self.sessions.excuse(stall, now);
        }
    }

    /// Begins a batch on the committed image. All heartbeats that wait now are among the next `waiting_count` events.
    /// `offset` is the one that the next entry of the log will get. `None`: the log has an entry that is not applied
    /// yet, from another leader or from a proposal that was given up.
    ///
    /// # Errors
    /// Nothing can be decided on this image.
    pub fn open_batch(
        &mut self,
        image: &MetadataImage,
        offset: MetadataOffset,
        waiting_count: usize,
        now: Duration,
    ) -> Result<Option<DecisionBatch>, ReplayError> {
        if offset != image.offset() + 1 {
            return Ok(None);
        }
        self.backlog.on_waiting(waiting_count, now);
        DecisionBatch::new(image, offset).map(Some)
    }

    /// Ends a batch: fences silent brokers and adds the upkeep that is due. `has_read_all`: no heartbeat waits.
    pub fn close_batch(
        &mut self,
        batch: &mut DecisionBatch,
        has_read_all: bool,
        now: Duration,
    ) -> BatchRequirement {
        // Waiting events may contain heartbeats, so only the time up to which they were read counts.
        let heard_up_to = match has_read_all {
            true => now,
            false => self.backlog.read_up_to(),
        };
        self.check_own_node(batch.image(), heard_up_to, now);
        for (broker, epoch) in self.sessions.expire(heard_up_to) {
            if batch.image().is_live(broker)
                && decide::demotion::is_enabled(batch.image(), &self.config.settings)
            {
                self.on_session_timeout(broker, now);
            }
            let timeout_ms = self.config.session_timeout.as_millis();
            let heard_ms = TimestampMs::try_from(timeout_ms).map(|ms| batch.wall_ms() - ms);
            let lost_at_ms = self.lost_at_ms.remove(&broker).or(heard_ms.ok());
            self.manifest_counts.on_session_end(batch, broker);
            fence(batch, (broker, epoch), "session timed out", lost_at_ms);
        }
        self.run_upkeep(batch, now);
        batch.close()
    }

    /// What a batch needed is there. Answers its requests. `has_leader_lease`: no other controller can have become active
    /// by now, so that brokers may rely on their metadata for another session timeout.
    pub fn on_committed(
        &mut self,
        mut batch: DecisionBatch,
        image: &Arc<MetadataImage>,
        has_leader_lease: bool,
        now: Duration,
    ) {
        self.image_check.on_image(image);
        self.leased_images
            .on_committed(image, self.config.session_timeout, now);
        let applied = (image.brokers()).map(|broker| self.sessions.applied_offset(broker.id));
        self.leased_images
            .on_applied_by_all(applied.min().unwrap_or(-1));
        let commit = BatchCommit {
            image,
            offset: batch.offset(),
            has_leader_lease,
        };
        batch.settle(Some(&commit));
        for broker in batch.registered {
            if let Some(broker) = image.broker(broker) {
                self.sessions.on_registered(broker.id, broker.epoch, now);
            }
        }
        for (broker, epoch) in batch.heartbeats {
            self.sessions.on_answered(broker, epoch, now);
        }
    }

    /// A batch is not committed, or this controller does not know whether it is. Its requesters are told that this
    /// controller is not active.
    pub fn on_lost(&mut self, mut batch: DecisionBatch) {
        batch.settle(None);
    }

    /// Makes the decisions that no request asks for: moves, grows and elects what is due.
    fn run_upkeep(&mut self, batch: &mut DecisionBatch, now: Duration) {
        let round = self.recovery.run(batch.image(), &self.config.settings, now);
        record(batch, round.lossless, LOSSLESS_REASON);
        for (election, offset) in round.lossy {
            let reason = format!("a recovery; records from offset {offset} on may be missing");
            record(batch, vec![election], &reason);
        }
        self.upkeep.on_offset(batch.base_offset(), now);
        let due = self.upkeep.take_due(batch.base_offset(), now);
        if due.follow_up {
            self.upkeep.report_offline(batch.image());
            let relieved = decide::relieve_draining(batch.image());
            record(batch, relieved, "relieving a draining broker");
            let damaged = (self.demotions.detector).damaged_replicas(batch.image(), &self.sessions);
            let completed = decide::complete_reassignments(batch.image(), &damaged);
            // The end of a repair changes no metadata.
            if (batch.image().reassigning_partitions()).any(|(topic, index, partition)| {
                damaged.delay_completion(batch.image(), (topic.id(), index), partition)
            }) {
                self.upkeep.follow_up_soon(now);
            }
            record(batch, completed, "completing a reassignment");
            let grown = decide::grow_internal_topics(batch.image(), &mut self.random);
            record(batch, grown, "growing an internal topic");
            let reports = self.recovery.reports();
            let elected = decide::elect_unclean(batch.image(), &self.config.settings, reports);
            record(batch, elected, "an unclean election");
        }
        if due.balance {
            let (balanced, has_more) = decide::balance_leaders(batch.image());
            if !balanced.is_empty() {
                tracing::info!(
                    count = balanced.len(),
                    "moving leadership to preferred replicas"
                );
            }
            record(batch, balanced, "balancing leaders");
            if has_more {
                self.upkeep.balance_soon(now);
            }
        }
    }
}

/// Adds a decision that answers no request.
pub(super) fn record(batch: &mut DecisionBatch, records: Vec<MetadataRecord>, what: &str) {
    if let Err(error) = batch.record_for(records, cause::of_reason(what)) {
        tracing::error!(
            %error,
            what,
            "a decision cannot be applied to the metadata image it was made on"
        );
    }
}

/// Fences a broker, unless its registration was replaced or removed.
pub(super) fn fence(
    batch: &mut DecisionBatch,
    (broker, epoch): (NodeId, BrokerEpoch),
    why: &'static str,
    lost_at_ms: Option<TimestampMs>,
) {
    let Ok(decision) = decide::fence(batch.image(), broker, epoch) else {
        return;
    };
    if decision.records.is_empty() {
        return;
    }
    let registered = batch.image().broker(broker);
    let is_leaving = registered.is_some_and(|b| b.in_controlled_shutdown);
    let cause = v1::Cause {
        lost_at_ms,
        ..cause::of_reason(why)
    };
    match batch.record_for(decision.records, cause) {
        Ok(()) if is_leaving => tracing::info!(%broker, %epoch, "broker has shut down"),
        Ok(()) => tracing::warn!(%broker, %epoch, why, "broker fenced"),
        Err(error) => {
            tracing::error!(%broker, %error, "fencing cannot be applied to the metadata image");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::decisions::DecisionTime;
    use super::super::event::{ControllerEvent, ControllerRequestError, reply};
    use super::*;
    use crate::decide::testing::{CONTROLLER, Cluster, registration};

    const SESSION: Duration = Duration::from_secs(9);

    /// An engine that has just begun its term.
    fn engine(cluster: &Cluster) -> ControllerEngine {
        let config = EngineConfig {
            settings: cluster.settings.clone(),
            cluster_id: None,
            new_cluster_id: None,
            session_timeout: SESSION,
        };
        let mut engine = ControllerEngine::new(CONTROLLER, config, [1; 32], Duration::ZERO);
        engine.begin_term(&cluster.image, Duration::ZERO);
        engine
    }

    fn open(engine: &mut ControllerEngine, cluster: &Cluster, now: Duration) -> DecisionBatch {
        let offset = cluster.image.offset() + 1;
        let opened = engine.open_batch(&cluster.image, offset, 2, now);
        opened.expect("replays").expect("everything is applied")
    }

    #[test]
    fn nothing_is_decided_while_the_log_has_an_entry_that_is_not_applied() {
        let cluster = Cluster::of(1);
        let offset = cluster.image.offset() + 2;
        let opened = engine(&cluster).open_batch(&cluster.image, offset, 0, Duration::ZERO);
        assert!(opened.expect("replays").is_none());
    }

    #[test]
    fn a_broker_registers_once_in_a_batch_and_hears_of_it_after_the_commit() {
        let mut cluster = Cluster::empty();
        let mut engine = engine(&cluster);
        let mut batch = open(&mut engine, &cluster, Duration::ZERO);
        let now = DecisionTime {
            monotonic: Duration::ZERO,
            wall_ms: 0,
        };
        let mut responses = Vec::new();
        for _process in 0..2 {
            let (reply, response) = reply();
            let registration = Box::new(registration(1));
            let event = ControllerEvent::Register {
                registration,
                reply,
            };
            assert!(engine.decide(&mut batch, event, now).is_none());
            responses.push(response);
        }
        assert_eq!(
            responses[1].try_recv().expect("answered"),
            Err(ControllerRequestError::Busy)
        );
        let BatchRequirement::Commit(records) =
            engine.close_batch(&mut batch, true, Duration::ZERO)
        else {
            panic!("a registration is recorded");
        };
        assert!(responses[0].try_recv().is_err(), "not committed yet");
        cluster.commit(&records);
        let image = Arc::new(cluster.image.clone());
        engine.on_committed(batch, &image, true, Duration::ZERO);
        let registered = responses[0].try_recv().expect("answered");
        let epoch = registered.expect("a good registration").broker_epoch;
        assert_eq!(epoch, BrokerEpoch(image.offset()));
    }

    #[test]
    fn a_silent_broker_is_fenced_when_its_session_ends_unless_this_process_was_suspended() {
        let cluster = Cluster::of(1);
        let fences = |stall: Duration| {
            let mut engine = engine(&cluster);
            let mut batch = open(&mut engine, &cluster, SESSION);
            engine.on_stall(stall, SESSION);
            let needs = engine.close_batch(&mut batch, true, SESSION);
            assert_ne!(needs, BatchRequirement::Confirmation);
            batch.image().broker(NodeId(1)).is_some_and(|it| it.fenced)
        };
        assert!(fences(Duration::ZERO));
        assert!(!fences(Duration::from_secs(1)));
    }
}
