//! The state that the tasks of one quorum node share.

use std::sync::Arc;
use std::time::Duration;

use openraft::error::Fatal;
use openraft::metrics::RaftServerMetrics;
use openraft::raft::VoteRequest;
use openraft::{CommittedLeaderId, ServerState};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};
use types::clock::suspended;
use types::{DirectoryId, NodeId};

use super::change::MembershipChangeError;
use super::config::{ClusterCreationPolicy, QuorumTiming};
use super::contact::LeaderContact;
use super::copies::CopyDetector;
use super::durable::{DurableStore, VoterIdentity};
use super::followers::FollowerContacts;
use super::log_store::SharedRaftLog;
use super::peers::QuorumPeers;
use super::published_metadata::KnownClusterId;
use super::raft_types::{LogId, Membership, Raft, Vote, VoterNode, raft_id};
use super::replacement::{ReplacementConfig, ReplacementRequests};

pub(crate) type ServerMetrics = RaftServerMetrics<u64, VoterNode>;

/// How long openraft's task may be busy with one thing, such as a flush, before it counts as stuck.
const CORE_SILENCE_MAX: Duration = Duration::from_secs(5);

use super::network::AppendCounters;
use super::tasks::QuorumTasks;

/// The shared state of this quorum node. Cheap to clone.
#[derive(Clone)]
pub(crate) struct LocalQuorumNode {
    pub(crate) raft: Raft,
    pub(crate) log: SharedRaftLog,
    pub(crate) store: Arc<dyn DurableStore>,
    pub(crate) identity: VoterIdentity,
    pub(crate) timing: QuorumTiming,
    /// The origin of the heartbeat schedule: periodic work runs at multiples of the interval from
    /// it.
    pub(crate) beats_since: Instant,
    pub(crate) uptime: NodeUptime,
    pub(crate) cluster_id: KnownClusterId,
    pub(crate) contact: LeaderContact,
    pub(crate) probation: VoterProbation,
    /// The vote with which the node was leader when it stopped. It must be elected again.
    pub(crate) former_reign: Option<Vote>,
    pub(crate) followers: FollowerContacts,
    pub(crate) pulse: RaftTaskPulse,
    pub(crate) peers: QuorumPeers,
    pub(crate) copies: CopyDetector,
    pub(crate) exchanged: Arc<AppendCounters>,
    /// The node's background tasks.
    pub(crate) tasks: QuorumTasks,
    /// Held while the membership is being changed.
    pub(crate) changes: ChangeLock,
    /// The address of this node's controller listener, as others call it.
    pub(crate) own_address: String,
    pub(crate) creation: ClusterCreationPolicy,
    /// Why this node, whose store is empty, creates no cluster; `None` unless it has waited for a while.
    pub(crate) creation_status: watch::Sender<Option<String>>,
    /// `None` unless `raudal.quorum.auto.replace.enable` is set.
    pub(crate) replacement: Option<ReplacementConfig>,
    pub(crate) replacement_requests: ReplacementRequests,
    /// What this node's own replacement waits for; `None` if none is in progress.
    pub(crate) replacement_status: watch::Sender<Option<String>>,
    /// The last vote with which this node led, and since when it has done so without a long pause.
    pub(crate) listening_since: watch::Sender<Option<(Vote, Instant)>>,
    /// The highest commit index that a leader has sent since this node started.
    pub(crate) leader_commit: watch::Sender<Option<LogId>>,
    /// The last term in which this node resigned, and its preferred successor.
    pub(crate) resigned: watch::Sender<Option<LeaderResignation>>,
}

/// The time since the node started. It includes machine suspension, during which the clocks of
/// other nodes advance too.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NodeUptime {
    started: Instant,
    suspended_before: Duration,
}

impl NodeUptime {
    pub(crate) fn start() -> Self {
        Self {
            started: Instant::now(),
            suspended_before: suspended(),
        }
    }

    pub(crate) fn now(&self) -> Duration {
        self.started.elapsed() + suspended().saturating_sub(self.suspended_before)
    }
}

/// A leader's resignation, with its preferred successor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LeaderResignation {
    pub(crate) term: u64,
    pub(crate) successor: Option<NodeId>,
}

impl LocalQuorumNode {
    pub(crate) fn id(&self) -> u64 {
        raft_id(self.identity.node_id)
    }

    pub(crate) fn metrics(&self) -> watch::Receiver<ServerMetrics> {
        self.raft.server_metrics()
    }

    /// The newest membership in this node's log, committed or not.
    pub(crate) fn membership(&self) -> Membership {
        let metrics = self.metrics();
        let metrics = metrics.borrow();
        metrics.membership_config.membership().clone()
    }

    /// The directory under which the membership knows this node; `None` if it is no member.
    pub(crate) fn known_directory_id(&self) -> Option<DirectoryId> {
        let membership = self.membership();
        membership.get_node(&self.id()).map(|n| n.directory_id)
    }

    /// Whether the whole quorum has new addresses, which the membership does not record yet.
    pub(crate) fn has_moved(&self) -> bool {
        let membership = self.membership();
        self.peers.addresses().is_obsolete(&membership)
    }

    /// The next beat, the same for everything that beats here: the node wakes once for all of it.
    pub(crate) fn next_beat(&self) -> Instant {
        Instant::now() + until_multiple(self.beats_since.elapsed(), self.timing.heartbeat_interval)
    }

    /// Whether this node has a new disk that has yet to become a voter.
    pub(crate) fn is_replacing(&self) -> bool {
        self.replacement_status.borrow().is_some()
    }

    /// The end of this node's log.
    pub(crate) fn last_log_id(&self) -> Option<LogId> {
        self.log.read().last_log_id()
    }

    /// Whether openraft's task gets on. A slow disk holds it up for a while.
    ///
    /// # Errors
    /// It has stopped.
    pub(crate) async fn core_responds(&self) -> Result<bool, Fatal<u64>> {
        let looking = self.raft.with_raft_state(|_state| ());
        match timeout(CORE_SILENCE_MAX, looking).await {
            Ok(looked) => looked.map(|()| true),
            Err(_elapsed) => Ok(false),
        }
    }

    /// Gives up leading in the term: openraft 0.9 has no word for it, but it follows every higher
    /// vote. The one used here belongs to the same term and to no node, so no term is spent, and
    /// it wins no election: no node ever asks for it.
    ///
    /// # Errors
    /// openraft has stopped.
    pub(crate) async fn resign(
        &self,
        vote: Vote,
        successor: Option<NodeId>,
    ) -> Result<(), Fatal<u64>> {
        let term = vote.leader_id.term;
        self.resigned
            .send_replace(Some(LeaderResignation { term, successor }));
        let nobody = Vote::new(term, NOBODY);
        let everything = LogId::new(CommittedLeaderId::new(u64::MAX, u64::MAX), u64::MAX);
        loop {
            let request = VoteRequest::new(nobody, Some(everything));
            match self.raft.vote(request).await {
                // openraft refuses votes for a millisecond after a leader was heard.
                Ok(reply) if !reply.vote_granted && reply.vote == vote => sleep(LEASE * 2).await,
                Ok(_granted_or_deposed) => return Ok(()),
                Err(error) => return error.into_fatal().map_or(Ok(()), Err),
            }
        }
    }
}

/// What openraft's lease is set to, see `QuorumConfig::to_openraft`.
const LEASE: Duration = Duration::from_millis(1);

/// A node that no cluster has: ids are smaller.
pub(crate) const NOBODY: u64 = u64::MAX;

/// Whether the vote is that of a leader which has stepped down.
pub(crate) const fn is_nobodys(vote: &Vote) -> bool {
    vote.leader_id.node_id == NOBODY
}

/// The vote of this node's reign, if it leads.
pub(crate) fn leading_vote(metrics: &ServerMetrics) -> Option<Vote> {
    let leads = metrics.state == ServerState::Leader
        && metrics.vote.committed
        && metrics.vote.leader_id.node_id == metrics.id;
    leads.then_some(metrics.vote)
}

/// Whether this node may take part in elections.
///
/// ```text
///   empty store ─▶ on probation ─▶ first start ─────────────▶ votes
///                        └──────── lost its disk ───────────▶ stops, or is replaced
///   other store ─▶ returning ─┬─── has all that it had ─────▶ votes
///                             └─── was set back with its disk ▶ votes for those who have what it had
/// ```
///
/// A node cannot determine this alone; it depends on the other nodes' answers.
#[derive(Debug, Clone)]
pub(crate) struct VoterProbation(Arc<Mutex<State>>);

#[derive(Debug, Clone, Copy)]
struct State {
    step: ProbationStage,
    /// How far this node once had the log, if it was told.
    had: Option<LogId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ProbationStage {
    OnProbation,
    Returning,
    Votes,
}

impl VoterProbation {
    pub(crate) fn new(step: ProbationStage, had: Option<LogId>) -> Self {
        Self(Arc::new(Mutex::new(State { step, had })))
    }

    pub(crate) fn is_on_probation(&self) -> bool {
        self.0.lock().step == ProbationStage::OnProbation
    }

    pub(crate) fn votes(&self) -> bool {
        self.0.lock().step == ProbationStage::Votes
    }

    pub(crate) fn confirm(&self) {
        self.0.lock().step = ProbationStage::Votes;
    }

    /// This node once had the log up to there.
    pub(crate) fn remember(&self, had: LogId) {
        let mut state = self.0.lock();
        state.had = state.had.max(Some(had));
    }

    /// How far this node once had the log, if it was told.
    pub(crate) fn had(&self) -> Option<LogId> {
        self.0.lock().had
    }

    /// Whether a log that ends there has all that this node ever said it had.
    pub(crate) fn is_enough(&self, last_log_id: Option<LogId>) -> bool {
        last_log_id >= self.0.lock().had
    }
}

/// Without a pulse for so long there are no more signs of life.
const PULSE_SILENCE_MAX: Duration = Duration::from_secs(6);
/// Tracks whether openraft's task makes progress. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct RaftTaskPulse(Arc<Mutex<Instant>>);

impl RaftTaskPulse {
    pub(crate) fn new() -> Self {
        Self(Arc::new(Mutex::new(Instant::now())))
    }

    pub(super) fn is_alive(&self) -> bool {
        self.silence() < PULSE_SILENCE_MAX
    }

    pub(super) fn silence(&self) -> Duration {
        self.0.lock().elapsed()
    }

    pub(super) fn feel(&self) {
        *self.0.lock() = Instant::now();
    }
}

/// Its one permit is held while a change is under way. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct ChangeLock(Arc<Semaphore>);

impl ChangeLock {
    pub(crate) fn new() -> Self {
        Self(Arc::new(Semaphore::new(1)))
    }

    pub(super) fn try_lock(&self) -> Option<SemaphorePermit<'_>> {
        self.0.try_acquire().ok()
    }

    /// # Errors
    /// Another change is still under way at the deadline.
    pub(super) async fn lock(
        &self,
        deadline: Instant,
    ) -> Result<SemaphorePermit<'_>, MembershipChangeError> {
        let permit = timeout_at(deadline, self.0.acquire()).await;
        (permit.ok().and_then(Result::ok)).ok_or(MembershipChangeError::Busy)
    }
}

/// From a time to the next multiple of the interval: never zero, never more than the interval.
fn until_multiple(time: Duration, interval: Duration) -> Duration {
    let interval = interval.max(Duration::from_millis(1));
    let past = time.as_nanos() % interval.as_nanos();
    let rest = interval.as_nanos().saturating_sub(past);
    Duration::from_nanos(u64::try_from(rest).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_asks_when_the_next_beat_is_gets_the_same_answer_within_an_interval() {
        let ms = Duration::from_millis;
        for time in [300, 301, 342, 399] {
            assert_eq!(ms(time) + until_multiple(ms(time), ms(100)), ms(400));
        }
        assert_eq!(until_multiple(ms(400), ms(100)), ms(100));
        assert_eq!(until_multiple(ms(7), Duration::ZERO), ms(1));
    }
}
