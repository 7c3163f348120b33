//! What the deciding task does while this node leads the quorum, in one Raft term.

use std::sync::Arc;
use std::time::Duration;

use config::topic::outvoted_min_insync_replicas;
use metadata::feature::{FULL_STOP, RaudalVersion};
use metadata::{ConfigResourceType, MetadataImage, MetadataOffset, MetadataRecord, v1};
use rpc::batch;
use types::TimestampMs;

use super::batch::{BatchRequirement, DecisionBatch};
use super::cause;
use super::check::BackgroundCheck;
use super::decisions::DecisionTime;
use super::description::describe_controllers;
use super::event::{ControllerEvent, ControllerReplySender, ControllerRequestError};
use super::mailbox::MailboxMessage;
use super::task::ActiveTask;
use crate::decide::{self, demotion};
use crate::long_work::LongWork;
use crate::quorum::{ProposeError, QuorumNode};
use crate::session::until_refused;

/// The pause before an activation is retried.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// How long a controller whose node is sick waits for its last commit.
const LAST_COMMIT_TIMEOUT: Duration = Duration::from_millis(300);
/// How long it then waits to learn of its successor, which its fault may prevent. The brokers' requests wait as well.
const SUCCESSOR_TIMEOUT: Duration = Duration::from_millis(100);

/// A batch takes no further request after this time. On two processors the same thread gives the quorum's signs of life,
/// and the registration of one broker may change 30,000 partitions.
const DECIDING_MAX: Duration = Duration::from_millis(30);

/// Why the term of this controller ends or does not begin.
enum End {
    /// The quorum has another term or leader, or the controller is stopping.
    Deposed,
    /// The log has an entry that this node has not applied yet. Activating again resolves that.
    Retry,
    /// Raft has stopped on this node.
    Stopped,
    /// The node cannot continue.
    Fatal(String),
}

impl From<ProposeError> for End {
    fn from(error: ProposeError) -> Self {
        match error {
            ProposeError::NotLeader | ProposeError::Void => Self::Retry,
            ProposeError::Stopped(_) => Self::Stopped,
        }
    }
}

impl ActiveTask {
    /// Activates this controller and decides requests until the quorum has another leader.
    pub(super) async fn lead_in_term(&mut self, term: u64) {
        let _checking = self.start_self_check();
        let end = match self.activate(term).await {
            Ok(()) => {
                let _balancing = self.start_balancer();
                self.decide_until_deposed(term).await
            }
            Err(end) => end,
        };
        self.balancer.end_term();
        match end {
            End::Deposed => tracing::info!(term, "no longer the active controller"),
            End::Retry => self.pause().await,
            End::Stopped => self.refuse_until_stopped().await,
            End::Fatal(reason) => {
                tracing::error!(term, reason, "this node must not be the active controller");
                self.failure.send_replace(Some(reason));
                self.refuse_until_stopped().await;
            }
        }
    }

    async fn pause(&mut self) {
        tokio::select! {
            () = tokio::time::sleep(RETRY_PAUSE) => {}
            () = self.leadership.changed() => {}
            () = self.stop.cancelled() => {}
        }
    }

    /// Applies all entries of former leaders, then records that this controller is active.
    async fn activate(&mut self, term: u64) -> Result<(), End> {
        let quorum = Arc::clone(&self.quorum);
        self.unless_deposed(term, quorum.catch_up()).await??;
        let base = quorum.published().image();
        if decide::needs_migration(&base) {
            if let Some(id) = self
                .unless_deposed(term, quorum.find_older_member())
                .await?
            {
                return Err(End::Fatal(format!(
                    "controller {id} runs an older version, so the cluster cannot be migrated; {FULL_STOP}"
                )));
            }
            let (from, to) = (RaudalVersion::of(&base), RaudalVersion::OLDEST);
            tracing::info!(
                from = from.level(),
                to = to.level(),
                "raising raudal.version"
            );
        }
        let activation = self.engine.activate(&base);
        let activation = activation.map_err(|e| End::Fatal(e.to_string()))?;
        let mut records = activation.records;
        let has_moved = quorum.has_moved();
        let mut why = v1::Cause::default();
        if has_moved {
            // The registered addresses may be those of the cluster that this one is a copy of. No client must be sent there.
            let fencings = base
                .brokers()
                .map(|broker| decide::fence(&base, broker.id, broker.epoch));
            records.extend(fencings.flatten().flat_map(|fencing| fencing.records));
            why = cause::of_reason("the controllers have new addresses");
        }
        records.push(cause::record(why, self.clock.wall_ms()));
        let began = self.clock.monotonic();
        self.commit(term, base.offset() + 1, records).await?;
        self.activation_time = self.clock.monotonic().saturating_sub(began);
        if has_moved {
            let recorded = self.unless_deposed(term, quorum.record_move()).await?;
            if let Err(error) = recorded {
                tracing::debug!(%error, "cannot record the new addresses yet");
                return Err(End::Retry);
            }
        }
        let epoch = activation.response.epoch;
        tracing::info!(term, epoch, "this is the active controller");
        let image = quorum.published().image();
        self.warn_of_overridden_configs(&image);
        let checks = self.engine.begin_term(&image, self.clock.monotonic());
        if has_moved {
            self.engine.sessions.begin([], self.clock.monotonic());
        } else {
            checks.into_iter().for_each(|check| self.start_check(check));
        }
        if let Some((node, ago)) = quorum.lost_leader() {
            let ago_ms = TimestampMs::try_from(ago.as_millis()).unwrap_or(0);
            let lost_at_ms = self.clock.wall_ms() - ago_ms;
            self.engine.lost_at_ms.insert(node, lost_at_ms);
        }
        Ok(())
    }

    /// Starts a check in the background.
    fn start_check(&self, check: BackgroundCheck) {
        match check {
            BackgroundCheck::Process {
                broker,
                epoch,
                addresses,
            } => {
                let (mailbox, stop) = (self.own_mailbox.clone(), self.stop.clone());
                // After that time the session has ended anyway.
                let at_most = self.config.engine.session_timeout;
                self.checks.spawn(async move {
                    let probe = stop.run_until_cancelled(until_refused(addresses, at_most));
                    if probe.await == Some(true) {
                        mailbox.send_event(ControllerEvent::DialRefused { broker, epoch });
                    }
                });
            }
            BackgroundCheck::Image(comparison) => {
                self.checks.spawn_blocking(move || comparison.run());
            }
        }
    }

    /// Warns if the cluster's `min.insync.replicas` overrides the one in this node's file. On a combined node the
    /// broker does it.
    fn warn_of_overridden_configs(&self, image: &MetadataImage) {
        let file = &self.config.engine.settings.file;
        let is_broker = file
            .get("process.roles")
            .is_some_and(|it| it.contains("broker"));
        let cluster = image.config(ConfigResourceType::Broker, "", "min.insync.replicas");
        if let Some(message) = outvoted_min_insync_replicas(file, cluster).filter(|_| !is_broker) {
            tracing::warn!(key = "min.insync.replicas", "{message}");
        }
    }

    async fn decide_until_deposed(&mut self, term: u64) -> End {
        loop {
            let first = match self.next_message(term).await {
                Ok(first) => first,
                Err(end) => return end,
            };
            if let Err(end) = self.decide_batch(term, first).await {
                return end;
            }
        }
    }

    /// The next message; `None` if the engine wants to decide without one.
    async fn next_message(&mut self, term: u64) -> Result<Option<MailboxMessage>, End> {
        loop {
            let wake = self.engine.next_wake();
            let until = wake.saturating_sub(self.clock.monotonic());
            tokio::select! {
                biased;
                () = self.stop.cancelled() => return Err(End::Deposed),
                () = self.leadership.changed() => {
                    if !self.still_leads(term) {
                        return Err(End::Deposed);
                    }
                }
                message = self.mailbox.recv() => {
                    return message.map(Some).ok_or(End::Deposed);
                }
                () = tokio::time::sleep(until) => return Ok(None),
            }
        }
    }

    /// Has this message and all others that wait decided, and commits the decisions as one entry.
    async fn decide_batch(&mut self, term: u64, first: Option<MailboxMessage>) -> Result<(), End> {
        let offset = self.quorum.next_offset();
        let image = self.quorum.published().image();
        let now = self.clock.monotonic();
        let waiting_count = self.mailbox.session_count() + usize::from(first.is_some());
        let opened = self.engine.open_batch(&image, offset, waiting_count, now);
        let Some(mut batch) = opened.map_err(|e| End::Fatal(e.to_string()))? else {
            if let Some(message) = first {
                message.refuse(ControllerRequestError::NotActive);
            }
            return Err(End::Retry);
        };
        self.engine.on_stall(self.self_check.take_stall(), now);
        self.engine.has_successor = self.has_successor(&image);
        batch.set_time(self.clock.wall_ms());
        let long_work = LongWork::on(&image);
        let needs = long_work.run(|| self.fill(&mut batch, first, now));
        if !self.mailbox.is_empty() {
            tokio::task::yield_now().await;
        }
        let resigns = std::mem::take(&mut self.engine.demotions.wants_resignation);
        let quorum = Arc::clone(&self.quorum);
        let may_demote = demotion::is_enabled(&image, &self.config.engine.settings);
        let disk_hangs = self.until_own_disk_hangs();
        let done = {
            let mut providing = std::pin::pin!(self.provide(term, offset, needs));
            if resigns {
                resign_after(&quorum, providing).await
            } else {
                tokio::select! {
                    biased;
                    done = &mut providing => done,
                    () = disk_hangs, if may_demote => resign_after(&quorum, providing).await,
                }
            }
        };
        match &done {
            Ok(()) => {
                let image = self.quorum.published().image();
                let surely_leads = self.quorum.has_leader_lease();
                let now = self.clock.monotonic();
                long_work.run(|| self.engine.on_committed(batch, &image, surely_leads, now));
            }
            Err(_) => self.engine.on_lost(batch),
        }
        done
    }

    /// Decides messages while the batch has room, and closes it.
    fn fill(
        &mut self,
        batch: &mut DecisionBatch,
        first: Option<MailboxMessage>,
        begun: Duration,
    ) -> BatchRequirement {
        let mut next = first;
        while let Some(message) = next {
            self.decide(batch, message);
            let took = self.clock.monotonic().saturating_sub(begun);
            next = match batch.has_capacity() && took < DECIDING_MAX {
                true => self.mailbox.try_recv(),
                false => None,
            };
        }
        let (now, has_heard_all) = (self.clock.monotonic(), self.mailbox.session_count() == 0);
        self.engine.close_batch(batch, has_heard_all, now)
    }

    fn decide(&mut self, batch: &mut DecisionBatch, message: MailboxMessage) {
        let now = DecisionTime {
            monotonic: self.clock.monotonic(),
            wall_ms: self.clock.wall_ms(),
        };
        let event = match message {
            MailboxMessage::Event(event) => {
                if let ControllerEvent::Register { registration, .. } = &event {
                    self.engine.is_registrant_controller = (self.quorum)
                        .is_confirmed(registration.broker_id, registration.incarnation_id);
                }
                event
            }
            MailboxMessage::DescribeQuorum { reply } => ControllerEvent::DescribeQuorum {
                controllers: describe_controllers(&self.quorum, now.wall_ms),
                reply,
            },
            MailboxMessage::PermitShutdown { request, reply } => {
                return self.on_shutdown_request(batch, request, reply, now.monotonic);
            }
            MailboxMessage::VotersChanged {
                changes,
                cause,
                reply,
            } => return record_voters(batch, changes, cause, reply),
        };
        if let Some(check) = self.engine.decide(batch, event, now) {
            self.start_check(check);
        }
    }

    /// Does what a batch needs before its requests are answered.
    async fn provide(
        &mut self,
        term: u64,
        offset: MetadataOffset,
        needs: BatchRequirement,
    ) -> Result<(), End> {
        match needs {
            BatchRequirement::Commit(records) => self.commit(term, offset, records).await,
            BatchRequirement::Confirmation => {
                let quorum = Arc::clone(&self.quorum);
                Ok(self.unless_deposed(term, quorum.catch_up()).await??)
            }
            BatchRequirement::Nothing => Ok(()),
        }
    }

    async fn commit(
        &mut self,
        term: u64,
        offset: MetadataOffset,
        records: Vec<MetadataRecord>,
    ) -> Result<(), End> {
        let quorum = Arc::clone(&self.quorum);
        let (before, begun) = (quorum.published().image(), self.clock.monotonic());
        let entry = batch::encode(records);
        let proposal = quorum.propose(term, offset, entry.clone());
        self.unless_deposed(term, proposal).await??;
        let took = self.clock.monotonic().saturating_sub(begun);
        let (measured, after) = (
            Arc::clone(&self.controller_metrics),
            quorum.published().image(),
        );
        // On another thread: a fencing may change 100,000 partitions, and the next decisions must not wait for a count.
        let count = move || measured.on_committed(took, entry, (&before, &after));
        self.checks.spawn_blocking(count);
        Ok(())
    }

    /// Waits for `work`, but only while this node leads in that term.
    async fn unless_deposed<T>(
        &mut self,
        term: u64,
        work: impl Future<Output = T>,
    ) -> Result<T, End> {
        let mut work = std::pin::pin!(work);
        loop {
            tokio::select! {
                biased;
                done = &mut work => return Ok(done),
                () = self.stop.cancelled() => return Err(End::Deposed),
                () = self.leadership.changed() => {
                    if !self.still_leads(term) {
                        return Err(End::Deposed);
                    }
                }
            }
        }
    }

    fn still_leads(&mut self, term: u64) -> bool {
        let leadership = self.leadership.current();
        leadership.is_self && leadership.term == term
    }
}

/// Lets another voter lead after the commit, or without it if this node's fault delays it.
async fn resign_after(
    quorum: &QuorumNode,
    commit: impl Future<Output = Result<(), End>>,
) -> Result<(), End> {
    let mut commit = std::pin::pin!(commit);
    let in_time = tokio::time::timeout(LAST_COMMIT_TIMEOUT, &mut commit).await;
    let has_resigned = quorum.resign(SUCCESSOR_TIMEOUT).await;
    match in_time {
        Ok(done) => done,
        Err(_) if has_resigned => Err(End::Retry),
        Err(_) => commit.await,
    }
}

/// Tells brokers of a change that the quorum has made already.
fn record_voters(
    batch: &mut DecisionBatch,
    changes: Vec<v1::VoterChange>,
    cause: v1::Cause,
    reply: ControllerReplySender<()>,
) {
    let records = changes.into_iter().map(Into::into).collect();
    if let Err(error) = batch.record_for(records, cause) {
        tracing::warn!(%error, "cannot record a voter change in the event history");
    }
    batch.answer_at_commit(reply, |_commit| Ok(()));
}
