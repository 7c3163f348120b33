//! One task sends all ISR changes to the controller. Kafka: `AlterPartitionManager`.
//!
//! An ISR expands as soon as a follower has caught up, and shrinks at a periodic check. That check covers only the
//! partitions in [`IsrWatch`], so an idle broker has nothing to do, however many partitions it leads.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use metadata::PartitionRegistration;
use parking_lot::Mutex;
use replication::{IsrLimits, IsrProposal, IsrProposalFailure, IsrWatch, PartitionKey};
use rpc::Error;
use rpc::alter_partitions::{AlterPartitionOutcome, IsrMember, PartitionUpdate, UPDATES_MAX};
use tokio::sync::Notify;
use tokio::task::yield_now;
use tokio::time::{Instant, MissedTickBehavior, interval_at, sleep};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};
use types::{BrokerEpoch, ErrorCode, NodeId, PartitionEpoch};

use super::ReplicationState;
use crate::error::BrokerError;
use crate::partition::Partition;
use crate::partition::map::LocalPartitions;
use crate::replica::giving_up::give_up;

/// The interval between two checks for lagging followers.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// A check of this many partitions takes half a millisecond. Requests are served in between.
const CHECKS_PER_TURN: usize = 512;
/// See [`IsrLimits::disconnected_max`]. The controller usually fences a dead follower sooner.
const DISCONNECTED_MAX: Duration = Duration::from_millis(1500);
/// How long a request may look for a controller before it is made again.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// Before a request that failed is made again.
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// So many changes of one request get a line each in the log, and the others one line together.
const LINES_MAX: usize = 20;

/// A proposal and its partition.
struct Asked {
    partition: Arc<Partition>,
    proposal: IsrProposal,
}

/// Keeps the ISRs of all partitions led here as they should be, until `stop`.
///
/// # Errors
/// None: what fails is tried again.
pub(crate) async fn keep_isrs(
    state: Arc<ReplicationState>,
    stop: CancellationToken,
) -> Result<(), BrokerError> {
    let mut looks = interval_at(Instant::now() + CHECK_INTERVAL, CHECK_INTERVAL);
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let isr = &state.isr;
    let mut turn = 0;
    // Proposals that a controller has refused to look at.
    let mut refused = Vec::new();
    let mut reported = Reported::default();
    loop {
        let is_turn = tokio::select! {
            () = stop.cancelled() => return Ok(()),
            _ = looks.tick() => true,
            () = isr.news.notified() => false,
        };
        let now = state.core.clock.monotonic();
        let partitions = if is_turn {
            turn += 1;
            isr.turn(&state.core.partitions, now, turn)
        } else {
            isr.take(&state.core.partitions, now)
        };
        let (mut asked, mut unfit) = (Vec::new(), Vec::new());
        for (index, some) in partitions.chunks(CHECKS_PER_TURN).enumerate() {
            if index > 0 {
                yield_now().await;
            }
            let (more_asked, more_unfit) = proposals(&state, some, state.core.clock.monotonic());
            asked.extend(more_asked);
            unfit.extend(more_unfit);
        }
        if is_turn {
            asked.append(&mut refused);
        }
        for some in unfit.chunks(UPDATES_MAX) {
            tokio::select! {
                () = stop.cancelled() => return Ok(()),
                () = report(&state, some, &mut reported) => {}
            }
        }
        let send = |updates: Vec<PartitionUpdate>| {
            let state = Arc::clone(&state);
            async move {
                let (node, epoch) = (state.core.node_id(), state.core.broker_epoch());
                let controllers = &state.core.controllers;
                let sent = controllers.alter_partitions(node, epoch, &updates, REQUEST_TIMEOUT);
                sent.await
            }
        };
        for some in isr.take_given_up().chunks(UPDATES_MAX) {
            tokio::select! {
                () = stop.cancelled() => return Ok(()),
                () = give_up(&state, some, &send) => {}
            }
        }
        while !asked.is_empty() {
            let later = asked.split_off(asked.len().min(UPDATES_MAX));
            let changed_count = AtomicUsize::new(0);
            let on_answer = |one: &Asked, answer| on_answer(&state, one, answer, &changed_count);
            tokio::select! {
                () = stop.cancelled() => return Ok(()),
                again = ask(asked, &send, on_answer) => {
                    refused.extend(again);
                }
            }
            if let count @ 1.. = changed_count.into_inner().saturating_sub(LINES_MAX) {
                info!(count, "isr changed for more partitions");
            }
            asked = later;
        }
    }
}

/// What should become of the ISRs, and what the controller should know where they stay as they are.
fn proposals(
    state: &ReplicationState,
    partitions: &[Arc<Partition>],
    now: Duration,
) -> (Vec<Asked>, Vec<PartitionUpdate>) {
    let mut unfit = Vec::new();
    let (image, config) = (state.core.image(), &state.core.config);
    let lag_max = config.replication.replica_lag_time_max;
    let (suspects, sick) = (state.suspects.current(now), image.sick_brokers());
    let brokers = image.brokers().map(|broker| broker.id);
    let in_maintenance: Vec<_> = brokers.filter(|id| image.is_in_maintenance(*id)).collect();
    let limits = IsrLimits {
        lag_max,
        disconnected_max: lag_max.min(DISCONNECTED_MAX),
        stall_max: config.replication.replica_stall_time_max,
        transit_max: Duration::ZERO,
        suspects: &suspects,
        sick: &sick,
        in_maintenance: &in_maintenance,
    };
    let led = partitions
        .iter()
        .filter(|partition| partition.begin_isr_check(now));
    let asked = led.filter_map(|partition| {
        let index = partition.topic_partition().partition;
        let Some(known) = image.partition(partition.topic_id(), index) else {
            partition.defer_isr_check();
            return None;
        };
        let is_eligible = |node, epoch| image.may_join_isr(known, node, epoch);
        let objects = state.objects.as_ref();
        let objects = objects.filter(|_| partition.settings().config.remote.replication_enable);
        let limits = IsrLimits {
            transit_max: objects.map_or(Duration::ZERO, |objects| objects.transit_max()),
            ..limits
        };
        let Some(proposal) = partition.propose_isr(now, limits, &is_eligible) else {
            if partition.successor().is_some() {
                state.isr.give_up(partition.key());
            }
            unfit.extend(unfit_heirs(partition, known));
            return None;
        };
        Some(Asked {
            partition: Arc::clone(partition),
            proposal,
        })
    });
    let asked = asked.collect();
    (asked, unfit)
}

/// Names replicas that would be elected if no replica in sync were left, although they came back with less than
/// is committed. The ISR stays as it is.
pub(crate) fn unfit_heirs(
    partition: &Partition,
    known: &PartitionRegistration,
) -> Option<PartitionUpdate> {
    if known.elr.is_empty() {
        return None;
    }
    let incomplete = partition.incomplete_replicas();
    let member = |node: &NodeId| IsrMember {
        node: *node,
        broker_epoch: BrokerEpoch::NONE,
    };
    let is_heir = incomplete.iter().any(|node| known.elr.contains(node));
    is_heir.then(|| PartitionUpdate {
        topic_id: partition.topic_id(),
        index: partition.topic_partition().partition,
        leader_epoch: known.leader_epoch,
        partition_epoch: known.partition_epoch,
        isr: known.isr.iter().map(member).collect(),
        incomplete,
        stays_eligible: false,
        silent: Vec::new(),
    })
}

/// Tells the controller of [`unfit_heirs`]. Nothing waits for it: the next look tells whether to say it again.
async fn report(state: &ReplicationState, unfit: &[PartitionUpdate], reported: &mut Reported) {
    let (node, epoch) = (state.core.node_id(), state.core.broker_epoch());
    let told = state
        .core
        .controllers
        .alter_partitions(node, epoch, unfit, REQUEST_TIMEOUT);
    match told.await {
        Ok(answers) => {
            reported
                .forget(|(topic_id, index)| state.core.partitions.get(topic_id, index).is_none());
            let count = reported.count_new(unfit, &answers);
            if count > 0 {
                warn!(
                    count,
                    "eligible replicas came back without committed records and must not lead"
                );
            }
        }
        Err(error) => warn!(%error, "cannot report replicas that lack committed records yet"),
    }
}

/// The partitions whose [`unfit_heirs`] a controller has taken note of, each with the partition epoch in which it
/// did.
#[derive(Debug, Default)]
struct Reported(HashMap<PartitionKey, PartitionEpoch>);

impl Reported {
    fn forget(&mut self, is_gone: impl Fn(PartitionKey) -> bool) {
        self.0.retain(|key, _| !is_gone(*key));
    }

    /// Adds what was not refused. Returns how many partitions were not in it in their present epoch.
    fn count_new(&mut self, unfit: &[PartitionUpdate], answers: &[AlterPartitionOutcome]) -> usize {
        let answered = unfit.iter().zip(answers);
        let taken = answered.filter(|(_, answer)| answer.is_ok());
        let new = taken.filter(|(update, _)| {
            let (key, epoch) = ((update.topic_id, update.index), update.partition_epoch);
            self.0.insert(key, epoch) != Some(epoch)
        });
        new.count()
    }
}

/// Asks until there is an answer to each, or newer metadata have made it needless.
///
/// A request may be refused as a whole because of one proposal in it. That one is found by halves, so that the
/// others get their answers, and returned: it may have been applied before, so it stays in flight and is to be asked
/// again later.
async fn ask<F: Future<Output = Result<Vec<AlterPartitionOutcome>, Error>>>(
    asked: Vec<Asked>,
    send: impl Fn(Vec<PartitionUpdate>) -> F,
    on_answer: impl Fn(&Asked, AlterPartitionOutcome),
) -> Vec<Asked> {
    let mut refused = Vec::new();
    let mut requests = vec![asked];
    while let Some(mut asked) = requests.pop() {
        asked.retain(|one| one.partition.is_in_flight(&one.proposal));
        if asked.is_empty() {
            continue;
        }
        match send(asked.iter().map(update).collect()).await {
            Ok(answers) => {
                for (one, answer) in asked.iter().zip(answers) {
                    on_answer(one, answer);
                }
                // What stays in flight was answered with "wait for newer metadata".
            }
            Err(Error::Rejected { code, message }) => {
                if asked.len() == 1 || is_about_sender(code) {
                    let partition = asked[0].partition.topic_partition();
                    warn!(
                        %partition, count = asked.len(), %code, message,
                        "the controller rejected an isr change; retrying later"
                    );
                    refused.append(&mut asked);
                } else {
                    let half = asked.split_off(asked.len() / 2);
                    requests.extend([half, asked]);
                }
            }
            Err(error) => {
                warn!(%error, count = asked.len(), "no response to isr changes; retrying");
                sleep(RETRY_PAUSE).await;
                requests.push(asked);
            }
        }
    }
    refused
}

/// Whether each proposal of this broker would be refused.
const fn is_about_sender(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::StaleBrokerEpoch | ErrorCode::BrokerIdNotRegistered
    )
}

fn update(one: &Asked) -> PartitionUpdate {
    let member = |(node, broker_epoch): &(NodeId, BrokerEpoch)| IsrMember {
        node: *node,
        broker_epoch: *broker_epoch,
    };
    PartitionUpdate {
        topic_id: one.partition.topic_id(),
        index: one.partition.topic_partition().partition,
        leader_epoch: one.proposal.leader_epoch,
        partition_epoch: one.proposal.partition_epoch,
        isr: one.proposal.isr.iter().map(member).collect(),
        incomplete: one.proposal.incomplete.clone(),
        stays_eligible: false,
        silent: one.proposal.silent.clone(),
    }
}

fn on_answer(
    state: &ReplicationState,
    one: &Asked,
    answer: AlterPartitionOutcome,
    changed_count: &AtomicUsize,
) {
    let partition = one.partition.topic_partition();
    let failure = match answer {
        Ok(changed) => {
            // Else another broker leads by now.
            if changed.leader == Some(state.core.node_id())
                && changed_count.fetch_add(1, Ordering::Relaxed) < LINES_MAX
            {
                info!(%partition, isr = %list(&changed.isr), "isr changed");
            }
            // It counts once the image brings it: with fewer in sync the high watermark may move only
            // under the `min.insync.replicas` that the controller decided under, and that may be news.
            IsrProposalFailure::Unknown
        }
        Err(refusal) => {
            let proposed: Vec<NodeId> = one.proposal.isr.iter().map(|(node, _)| *node).collect();
            debug!(%partition, %refusal, proposed = %list(&proposed), "isr change failed");
            if refusal.proves_not_applied() {
                IsrProposalFailure::NotApplied
            } else {
                IsrProposalFailure::Unknown
            }
        }
    };
    one.partition.on_isr_answer(&one.proposal, failure);
}

fn list(nodes: &[NodeId]) -> String {
    let nodes: Vec<_> = nodes.iter().map(ToString::to_string).collect();
    nodes.join(",")
}

/// Every 25th check also covers a twelfth of the partitions that are not watched, and so all of them within a minute.
/// This finds a partition that should be watched and is not.
const RESTING_TURNS: usize = 25;
const RESTING_PARTS: usize = 12;

/// The partitions whose ISR should be checked now. Each is queued at most once.
#[derive(Debug, Default)]
pub(crate) struct IsrQueue {
    /// The partitions that every periodic check covers.
    pub(crate) watch: Arc<IsrWatch>,
    wanted: Mutex<Wanted>,
    pub(super) news: Notify,
}

#[derive(Debug, Default)]
struct Wanted {
    partitions: Vec<Arc<Partition>>,
    everything: bool,
    given_up: BTreeSet<PartitionKey>,
}

impl IsrQueue {
    /// A follower of the partition may join the ISR, or must leave it.
    pub(crate) fn add(&self, partition: &Arc<Partition>) {
        if partition.queue_isr() {
            self.wanted.lock().partitions.push(Arc::clone(partition));
            self.news.notify_one();
        }
    }

    /// Brokers came or went: which replicas may be in sync has changed wherever one can join or leave.
    pub(crate) fn add_all(&self) {
        self.wanted.lock().everything = true;
        self.news.notify_one();
    }

    /// This broker is to lead the partition and cannot: another one should.
    pub(crate) fn give_up(&self, partition: PartitionKey) {
        self.wanted.lock().given_up.insert(partition);
        self.news.notify_one();
    }

    /// Takes the partitions whose leadership was given up since the last call.
    pub(crate) fn take_given_up(&self) -> Vec<PartitionKey> {
        let given_up = std::mem::take(&mut self.wanted.lock().given_up);
        given_up.into_iter().collect()
    }

    pub(super) fn take(&self, all: &LocalPartitions, now: Duration) -> Vec<Arc<Partition>> {
        let (mut partitions, everything) = {
            let mut wanted = self.wanted.lock();
            let partitions = std::mem::take(&mut wanted.partitions);
            (partitions, std::mem::take(&mut wanted.everything))
        };
        if everything {
            partitions.extend(self.watched(all, now));
        }
        partitions
    }

    /// The partitions whose ISR may change by time alone.
    fn watched(
        &self,
        all: &LocalPartitions,
        now: Duration,
    ) -> impl Iterator<Item = Arc<Partition>> {
        let watched = self.watch.begin_check(now).into_iter();
        watched.filter_map(|(topic_id, index)| all.get(topic_id, index))
    }

    /// The partitions for the periodic check with this number.
    pub(super) fn turn(
        &self,
        all: &LocalPartitions,
        now: Duration,
        number: usize,
    ) -> Vec<Arc<Partition>> {
        let mut partitions: Vec<_> = self.watched(all, now).collect();
        if number.is_multiple_of(RESTING_TURNS) {
            let part = number / RESTING_TURNS % RESTING_PARTS;
            partitions.extend(all.every(RESTING_PARTS, part));
        }
        partitions
    }
}

#[cfg(test)]
mod tests;
