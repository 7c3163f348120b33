//! A node of the quorum. Its interface hides openraft.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use metadata::MetadataOffset;
use openraft::error::{ClientWriteError, RaftError};
use rpc::LeaderHint;
use rpc::proto::quorum::v1::quorum_server::QuorumServer;
use storage::disk::Disk;
use tokio::sync::{broadcast, watch};
use tokio::time::{Instant, timeout};
use types::{DirectoryId, NodeId, Uuid};

use super::change::{self, MembershipChangeError};
use super::config::{ClusterCreationPolicy, QuorumConfig};
use super::contact::LeaderContact;
use super::copies::{self, CopyDetector};
use super::durable::{DurableStore, OpenStoreError, RecoveredStore};
use super::errors::{QuorumError, QuorumStopReason};
use super::followers::FollowerContacts;
use super::introduce::{self, ForeignController};
use super::lead;
use super::leadership::{LeadershipWatch, QuorumLeadership, leadership};
use super::local::{
    ChangeLock, LocalQuorumNode, NOBODY, NodeUptime, ProbationStage, RaftTaskPulse, VoterProbation,
};
use super::log_store::{RaftLogStore, SnapshotCoverage};
use super::network::{AppendCounters, QuorumNetwork};
use super::peers::{QuorumPeers, incarnation_of};
use super::published_metadata::{KnownClusterId, PublishedMetadata};
use super::raft_types::{ApplyOutcome, ProposedRecords, Raft, VoterNode, node_id, raft_id};
use super::records::{self, RecordVoterDisksError};
use super::service::QuorumService;
use super::snapshots::{make_snapshots, purge_log};
use super::start::{
    first_stage, forget_reign, found, is_pristine, join, open_store, raft_failed,
    stored_memberships, stored_voters, wait_for_stored_membership,
};
use super::state_machine::{MetadataStateMachine, SnapshotBacklog};
use super::tasks::QuorumTasks;
use super::view::QuorumNodeView;
use super::{discovery, election, follow, member_features, readiness, replacement};
use crate::decide::QuorumMember;

/// How long a leader that leaves waits for another one.
const HAND_OVER_MAX: Duration = Duration::from_secs(1);

/// A running quorum node, shared by all tasks that propose, read or serve requests.
pub(crate) struct QuorumNode {
    local: LocalQuorumNode,
    published: PublishedMetadata,
    config: QuorumConfig,
    /// The voters that the store had at the start.
    stored_voters: Vec<NodeId>,
    /// Why this node must stop, if it must.
    stop_reason: watch::Sender<Option<QuorumStopReason>>,
}

/// Why a proposal has no effect, or may have none.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ProposeError {
    /// Another node leads, or none does. The entry may still be committed by the next leader.
    #[error("this node is no longer the quorum leader")]
    NotLeader,
    /// The log had moved on: the entry is in the log and has no effect.
    #[error("the entry was appended at a different index than expected")]
    Void,
    /// This node has stopped, because it was told to or because its store failed.
    #[error("this node has stopped: {0}")]
    Stopped(String),
}

/// One node as the leader sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MemberState {
    pub(crate) node_id: NodeId,
    pub(crate) directory_id: DirectoryId,
    pub(crate) address: String,
    pub(crate) is_voter: bool,
    /// One past the last offset it is known to have; `None` if this node cannot know.
    pub(crate) log_end_offset: Option<MetadataOffset>,
    /// How long ago it was heard, `None` for never.
    pub(crate) heard_ago: Option<Duration>,
    /// How long ago it had everything, `None` for never.
    pub(crate) caught_up_ago: Option<Duration>,
}

impl QuorumNode {
    /// Opens the store, or makes one if that is allowed, and takes part in the quorum.
    ///
    /// # Errors
    /// The store is lost, damaged or another node's. The node has not voted then.
    pub(crate) async fn start(
        config: QuorumConfig,
        disk: Arc<dyn Disk>,
    ) -> Result<Self, QuorumError> {
        let opening = config.clone();
        let opened = tokio::task::spawn_blocking(move || open_store(&opening, disk)).await;
        let (store, recovered) = opened.map_err(|e| QuorumError::Raft(e.to_string()))??;
        Self::start_on(Arc::new(store), recovered, config).await
    }

    /// Takes part in the quorum with an open store.
    pub(crate) async fn start_on(
        store: Arc<dyn DurableStore>,
        mut recovered: RecoveredStore,
        config: QuorumConfig,
    ) -> Result<Self, QuorumError> {
        let raft_config = config.to_openraft();
        let id = raft_id(config.identity.node_id);
        let is_pristine = is_pristine(&recovered);
        if is_pristine && config.is_alone() && config.creation == ClusterCreationPolicy::Never {
            return Err(QuorumError::CreationDisabled);
        }
        let stored_voters = stored_voters(&recovered);
        let replacement_status = replacement::initial_status(config.replacement.as_ref()).await;
        let replacement_status = replacement_status.map_err(OpenStoreError::Io)?;
        let step = first_stage(&config, is_pristine, &stored_voters);
        let former_reign = match step {
            ProbationStage::Returning => forget_reign(&mut recovered, id),
            ProbationStage::OnProbation | ProbationStage::Votes => None,
        };
        let mut log_store = RaftLogStore::new(&recovered, Arc::clone(&store));
        let log = log_store.shared();
        let state_machine =
            MetadataStateMachine::new(&recovered, Arc::clone(&store), Arc::clone(&log));
        let state_machine = state_machine.map_err(OpenStoreError::Unreadable)?;
        let coverage = state_machine.covered();
        log_store.purge_only_covered(coverage.clone());
        let (published, backlog) = (state_machine.published(), state_machine.backlog());
        let cluster_id = KnownClusterId {
            formatted: config.cluster_id.clone(),
            published: published.clone(),
        };
        let peers = QuorumPeers::new(&config, cluster_id.clone(), stored_memberships(&recovered));
        let (followers, is_founded) = (FollowerContacts::default(), watch::Sender::new(false));
        let tasks = QuorumTasks::default();
        let exchanged = Arc::<AppendCounters>::default();
        let network = QuorumNetwork {
            exchanged: Arc::clone(&exchanged),
            peers: peers.clone(),
            followers: followers.clone(),
            log: Arc::clone(&log),
            snapshot: state_machine.current_snapshot(),
            tasks: tasks.clone(),
            is_founded: is_founded.subscribe(),
        };
        let raft = Raft::new(id, Arc::new(raft_config), network, log_store, state_machine).await;
        let raft = raft.map_err(|e| QuorumError::Raft(e.to_string()))?;
        if !stored_voters.is_empty() {
            wait_for_stored_membership(&raft).await;
        }
        let local = LocalQuorumNode {
            raft,
            log,
            store,
            identity: config.identity.clone(),
            timing: config.timing,
            beats_since: Instant::now(),
            uptime: NodeUptime::start(),
            cluster_id,
            contact: LeaderContact::new(),
            probation: VoterProbation::new(step, recovered.rolled_back_from),
            former_reign,
            followers,
            pulse: RaftTaskPulse::new(),
            peers,
            copies: CopyDetector::new(),
            exchanged,
            changes: ChangeLock::new(),
            own_address: config.own_address.clone(),
            creation: config.creation,
            creation_status: watch::Sender::new(None),
            replacement: config.replacement.clone(),
            replacement_requests: replacement::ReplacementRequests::default(),
            replacement_status: watch::Sender::new(replacement_status),
            listening_since: watch::Sender::new(None),
            leader_commit: watch::Sender::new(None),
            tasks,
            resigned: watch::Sender::new(None),
        };
        let quorum = Self {
            local,
            published,
            config,
            stored_voters,
            stop_reason: watch::Sender::new(None),
        };
        quorum.spawn_snapshots(backlog, coverage);
        quorum.spawn_signs(is_founded);
        quorum.join_in(is_pristine).await?;
        Ok(quorum)
    }

    /// A lone voter begins at once. Any other node with an empty store first finds out what it is.
    async fn join_in(&self, is_pristine: bool) -> Result<(), QuorumError> {
        if is_pristine && self.config.is_alone() {
            return found(&self.local, &self.config.voters).await;
        }
        let (local, config) = (self.local.clone(), self.config.clone());
        let stop_reason = self.stop_reason.clone();
        self.local.tasks.spawn(async move {
            let known = config.other_controllers(is_pristine);
            let reason = tokio::select! {
                Err(reason) = join(&local, &config, is_pristine) => reason,
                reason = copies::until_rejected(&local, &known) => reason,
            };
            stop_reason.send_replace(Some(reason));
        });
        Ok(())
    }

    /// Stops this node if the original of its disk answers at a configured address. No peer would tell the only voter.
    pub(crate) fn look_for_original(&self) {
        let (local, known) = (self.local.clone(), self.config.other_controllers(false));
        self.local
            .tasks
            .spawn(async move { copies::look_for_original(&local, &known).await });
    }

    /// The id of this process.
    pub(crate) fn incarnation_id(&self) -> Uuid {
        self.local.peers.incarnation_id()
    }

    /// Whether the process with this incarnation id has answered at the address of controller `id`.
    pub(crate) fn is_confirmed(&self, id: NodeId, incarnation_id: Uuid) -> bool {
        u64::try_from(id.0)
            .is_ok_and(|id| copies::is_confirmed(&self.local, id, incarnation_of(incarnation_id)))
    }

    /// Receives the node id and address of each copy that reports itself from now on.
    pub(crate) fn rejected_copies(&self) -> broadcast::Receiver<(NodeId, String)> {
        self.local.copies.reports.subscribe()
    }

    /// Whether the whole quorum has new addresses, which the membership does not record yet.
    pub(crate) fn has_moved(&self) -> bool {
        self.local.has_moved()
    }

    /// Records the addresses at which this leader calls the members. Committed when this returns.
    ///
    /// # Errors
    /// See [`MembershipChangeError`].
    pub(crate) async fn record_move(&self) -> Result<(), MembershipChangeError> {
        change::record_move(&self.local).await
    }

    fn spawn_signs(&self, is_founded: watch::Sender<bool>) {
        let local = || self.local.clone();
        self.local.tasks.spawn(lead::feel_pulse(local()));
        self.local.tasks.spawn(lead::check_majority(local()));
        self.local.tasks.spawn(follow::follow_leaders(local()));
        self.local.tasks.spawn(election::stand_when_due(local()));
        let bootstrap = self.config.observed.clone();
        self.local
            .tasks
            .spawn(discovery::discover_members(local(), bootstrap));
        self.local
            .tasks
            .spawn(records::keep_records(local(), is_founded));
    }

    fn spawn_snapshots(
        &self,
        backlog: Arc<SnapshotBacklog>,
        coverage: watch::Receiver<SnapshotCoverage>,
    ) {
        let (raft, offset) = (self.local.raft.clone(), self.published.offset());
        let policy = self.config.snapshots;
        self.local
            .tasks
            .spawn(async move { make_snapshots(&raft, &backlog, offset, policy).await });
        let (raft, log) = (self.local.raft.clone(), Arc::clone(&self.local.log));
        self.local.tasks.spawn(async move {
            purge_log(&raft, &log, coverage, policy).await;
        });
    }

    /// What is committed and applied here.
    pub(crate) const fn published(&self) -> &PublishedMetadata {
        &self.published
    }

    /// The folder's owner.
    pub(crate) const fn node_id(&self) -> NodeId {
        self.config.identity.node_id
    }

    /// The voters that the store had at the start.
    pub(crate) fn stored_voters(&self) -> &[NodeId] {
        &self.stored_voters
    }

    /// Asks each configured controller once, and returns one that belongs to another cluster. Only for a node that is
    /// its cluster's only voter.
    pub(crate) async fn find_foreign_controller(&self) -> Option<ForeignController> {
        introduce::find_foreign(&self.local, &self.config.other_controllers(false)).await
    }

    /// The cluster, once this node knows it.
    pub(crate) fn cluster_id(&self) -> Option<String> {
        self.local.cluster_id.get()
    }

    /// What the controllers' listener is called.
    pub(crate) fn listener_name(&self) -> &str {
        &self.config.listener_name
    }

    /// Who leads.
    pub(crate) fn leadership(&self) -> QuorumLeadership {
        leadership(&self.local.raft.server_metrics().borrow())
    }

    /// How this node sees the quorum.
    pub(crate) fn view(&self) -> QuorumNodeView {
        QuorumNodeView::of(&self.local)
    }

    pub(crate) fn exchanged(&self) -> &AppendCounters {
        &self.local.exchanged
    }

    /// Follows who leads.
    pub(crate) fn watch_leadership(&self) -> LeadershipWatch {
        LeadershipWatch(self.local.raft.server_metrics())
    }

    /// The node with an address that says how it is called: controllers have listeners of one kind.
    pub(crate) fn called_alike(&self, node: VoterNode) -> VoterNode {
        let protocol = rpc::transport::protocol(&self.config.own_address);
        VoterNode {
            address: rpc::transport::address(&node.address, protocol),
            ..node
        }
    }

    /// Where the leader is, for those who asked the wrong node.
    pub(crate) fn leader_hint(&self) -> Option<LeaderHint> {
        let metrics = self.local.raft.server_metrics();
        let metrics = metrics.borrow();
        let leader = metrics.current_leader?;
        let node = metrics.membership_config.membership().get_node(&leader);
        Some(LeaderHint {
            node_id: node_id(leader),
            address: node.map_or_else(String::new, |node| {
                self.local.peers.address(leader, &node.address)
            }),
        })
    }

    /// When this node wakes next in any case.
    pub(crate) fn next_beat(&self) -> Instant {
        self.local.next_beat()
    }

    /// The offset that the next proposal will get, if nothing comes between.
    pub(crate) fn next_offset(&self) -> MetadataOffset {
        let last = self.local.log.read().last_log_id();
        let next = last.map_or(0, |id| id.index + 1);
        MetadataOffset::try_from(next).unwrap_or(MetadataOffset::MAX)
    }

    /// Proposes records that were decided for this offset and this term. Committed and applied here
    /// when this returns.
    ///
    /// # Errors
    /// The records have no effect, or whether they have is unknown: see [`ProposeError`].
    ///
    /// # Cancel safety
    /// A dropped proposal may be committed.
    pub(crate) async fn propose(
        &self,
        term: u64,
        offset: MetadataOffset,
        records: Bytes,
    ) -> Result<(), ProposeError> {
        let decision = ProposedRecords {
            index: u64::try_from(offset).unwrap_or(0),
            term,
            records,
        };
        match self.local.raft.client_write(decision).await {
            Ok(written) => match written.data {
                ApplyOutcome::Applied => Ok(()),
                ApplyOutcome::Void => Err(ProposeError::Void),
            },
            Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_))) => {
                Err(ProposeError::NotLeader)
            }
            Err(error) => Err(ProposeError::Stopped(error.to_string())),
        }
    }

    /// Returns once everything that was committed anywhere before the call is applied here, and
    /// this node still leads.
    ///
    /// # Errors
    /// Another node leads, or a majority could not be asked.
    pub(crate) async fn catch_up(&self) -> Result<(), ProposeError> {
        self.put_own_disk_on_record().await?;
        match self.local.raft.ensure_linearizable().await {
            Ok(_read_at) => Ok(()),
            Err(RaftError::APIError(_not_leader)) => Err(ProposeError::NotLeader),
            Err(RaftError::Fatal(error)) => Err(ProposeError::Stopped(error.to_string())),
        }
    }

    /// Nothing is decided before the disks of the first voters are on record.
    async fn put_own_disk_on_record(&self) -> Result<(), ProposeError> {
        if self.local.known_directory_id() != Some(DirectoryId::ZERO) {
            return Ok(());
        }
        let recorded = records::record_disks(&self.local).await;
        recorded.map_err(|error| match error {
            RecordVoterDisksError::NotLeader | RecordVoterDisksError::Busy => {
                ProposeError::NotLeader
            }
            RecordVoterDisksError::Stopped(error) => ProposeError::Stopped(error),
        })
    }

    /// Makes a voter of a controller, once it has the log.
    ///
    /// # Errors
    /// See [`MembershipChangeError`].
    ///
    /// # Cancel safety
    /// A change that was begun may be committed.
    pub(crate) async fn add_voter(
        &self,
        id: NodeId,
        node: VoterNode,
        deadline: Instant,
    ) -> Result<(), MembershipChangeError> {
        change::add_voter(&self.local, id, node, deadline).await
    }

    /// Takes a voter's vote.
    ///
    /// # Errors
    /// See [`MembershipChangeError`].
    ///
    /// # Cancel safety
    /// A change that was begun may be committed.
    pub(crate) async fn remove_voter(
        &self,
        id: NodeId,
        directory_id: DirectoryId,
        deadline: Instant,
    ) -> Result<(), MembershipChangeError> {
        change::remove_voter(&self.local, id, directory_id, deadline).await
    }

    /// Forgets a controller without a vote.
    ///
    /// # Errors
    /// See [`MembershipChangeError`].
    ///
    /// # Cancel safety
    /// A change that was begun may be committed.
    pub(crate) async fn forget_observer(
        &self,
        id: NodeId,
        deadline: Instant,
    ) -> Result<(), MembershipChangeError> {
        change::forget_observer(&self.local, id, deadline).await
    }

    /// Whether no other node can have been elected by now: a majority has heard of this leader so lately
    /// that it refuses to vote for another one. Sends nothing; says no if in doubt.
    pub(crate) fn has_leader_lease(&self) -> bool {
        let LocalQuorumNode { followers, .. } = &self.local;
        // The rest is for what differs between the clocks.
        let within = self.local.timing.election_timeout_min * 4 / 5;
        let now = self.local.uptime.now();
        // Right after the start nothing is old enough to be too old.
        let since = now.saturating_sub(within);
        self.leadership().is_self
            && followers.has_proof(&self.local.membership(), self.local.id(), since)
    }

    /// Waits until openraft's task has turned, or has stopped, which [`QuorumNode::failed`] reports.
    pub(crate) async fn core_turns(&self) {
        while let Ok(false) = self.local.core_responds().await {}
    }

    /// As [`DurableStore::counts`].
    pub(crate) fn stored_counts(&self) -> (u64, u64) {
        self.local.store.counts()
    }

    /// Lets another voter lead, if this node does, and waits a moment until one is known. Does nothing
    /// while the others could not elect one. Returns whether this node has resigned.
    pub(crate) async fn hand_over(&self) -> bool {
        self.resign(HAND_OVER_MAX).await
    }

    /// As [`hand_over`](Self::hand_over), but waits for the successor at most this long.
    pub(crate) async fn resign(&self, successor_timeout: Duration) -> bool {
        let LocalQuorumNode { followers, .. } = &self.local;
        let within = self.local.timing.election_timeout_max;
        let can_go_on = followers.has_majority(&self.local.membership(), NOBODY, within);
        if !self.leadership().is_self || !can_go_on {
            return false;
        }
        let own = self.local.id();
        let mut metrics = self.local.metrics();
        let taken_over = async {
            let image = self.published().image();
            let fitness = |id| (!image.is_in_maintenance(id), !image.avoids_leadership(id));
            change::step_down(&self.local, fitness).await;
            let other = metrics.wait_for(|m| m.current_leader.is_some_and(|id| id != own));
            timeout(successor_timeout, other).await.is_ok()
        };
        // No other node has to take over, and openraft may wait for the disk: the shutdown goes on all the same.
        let _in_time = timeout(HAND_OVER_MAX, taken_over).await;
        true
    }

    /// The leader whose process this node found gone within the last elections, and how long ago. Told once.
    pub(crate) fn lost_leader(&self) -> Option<(NodeId, Duration)> {
        let ((_term, id), ago) = self.local.contact.take_gone()?;
        // An older loss was followed by another leader, and that node may have come back since.
        (ago <= self.local.timing.election_timeout_max * 4).then_some((node_id(id), ago))
    }

    /// The time since the last contact with a member, or `None` if there was none. Only meaningful on the leader.
    pub(crate) fn silence_of(&self, member: NodeId) -> Option<Duration> {
        let id = u64::try_from(member.0).ok()?;
        if id == self.local.id() {
            return Some(Duration::ZERO);
        }
        Some(self.local.followers.get(id).beat_at?.elapsed())
    }

    /// The time since openraft's task last responded. It does not while it waits for the disk.
    pub(crate) fn raft_silence(&self) -> Duration {
        self.local.pulse.silence()
    }

    /// Every voter, and whether it is in contact and has caught up. Only meaningful on the leader.
    pub(crate) fn voters_in_sync(&self) -> Vec<(NodeId, bool)> {
        let state = |id| (node_id(id), readiness::is_in_sync(&self.local, id));
        self.local.membership().voter_ids().map(state).collect()
    }

    /// What this node waits for; `None` if it has caught up and, unless it is meant to be an observer, votes.
    pub(crate) fn wait_reason(&self) -> Option<String> {
        let is_configured_voter = self.config.names_voters && self.config.may_found();
        readiness::wait_reason(&self.local, is_configured_voter)
    }

    /// Why this node, whose store is empty, creates no cluster.
    pub(crate) fn creation_status(&self) -> watch::Receiver<Option<String>> {
        self.local.creation_status.subscribe()
    }

    /// Whether this node has a new disk that has yet to become a voter.
    pub(crate) fn is_replacing(&self) -> bool {
        self.local.is_replacing()
    }

    /// Returns as soon as [`is_replacing`](Self::is_replacing) is true, or the node has stopped.
    pub(crate) fn until_replacing(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut status = self.local.replacement_status.subscribe();
        async move { drop(status.wait_for(Option::is_some).await) }
    }

    /// The new disks that wait to replace a voter. They are not members yet.
    pub(crate) fn waiting_disks(&self) -> Vec<MemberState> {
        self.local
            .replacement_requests
            .waiting_disks(&self.local.membership())
    }

    /// Every member, and how far it is.
    pub(crate) fn members(&self) -> Vec<MemberState> {
        let metrics = self.local.raft.metrics();
        let metrics = metrics.borrow();
        let membership = metrics.membership_config.membership();
        let end = |index: u64| MetadataOffset::try_from(index + 1).unwrap_or(MetadataOffset::MAX);
        let log_end_offset = |id: &u64| {
            if *id == metrics.id {
                return Some(metrics.last_log_index.map_or(0, end));
            }
            let matching = metrics.replication.as_ref()?.get(id)?.as_ref();
            Some(matching.map_or(0, |log_id| end(log_id.index)))
        };
        let voters: Vec<u64> = membership.voter_ids().collect();
        let ago = |id: &u64, at: Option<Instant>| match *id == metrics.id {
            true => Some(Duration::ZERO),
            false => at.map(|at| at.elapsed()),
        };
        let members = membership.nodes().map(|(id, node)| {
            let follower = self.local.followers.get(*id);
            MemberState {
                node_id: node_id(*id),
                directory_id: node.directory_id,
                address: self.local.peers.address(*id, &node.address),
                is_voter: voters.contains(id),
                log_end_offset: log_end_offset(id),
                heard_ago: ago(id, follower.fetch_at),
                caught_up_ago: ago(id, follower.caught_up_at),
            }
        });
        members.collect()
    }

    /// Asks every controller, voter or observer, what it serves.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(crate) async fn ask_what_members_serve(&self) -> Vec<QuorumMember> {
        member_features::ask_what_members_serve(&self.local).await
    }

    /// A controller that responds, and runs an older version than this one.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(crate) async fn find_older_member(&self) -> Option<NodeId> {
        member_features::find_older_member(&self.local).await
    }

    /// Serves the other voters.
    pub(crate) fn service(&self) -> QuorumServer<QuorumService> {
        let size = self.config.transport.message_bytes_max;
        let service = QuorumService::new(self.local.clone());
        QuorumServer::new(service)
            .max_decoding_message_size(size)
            .max_encoding_message_size(size)
    }

    /// Resolves when the node cannot go on, with the reason. Never after an orderly shutdown.
    pub(crate) fn failed(&self) -> impl Future<Output = QuorumStopReason> + Send + 'static {
        let (reports, last) = (self.local.metrics(), self.local.raft.metrics());
        let raft_failed = raft_failed(reports, last, self.local.tasks.clone());
        let panicked = self.local.tasks.panicked();
        let mut stop_reason = self.stop_reason.subscribe();
        async move {
            tokio::select! {
                reason = raft_failed => reason,
                message = panicked => QuorumStopReason::Raft(format!("a task of the quorum panicked: {message}")),
                Ok(reason) = stop_reason.wait_for(Option::is_some) => {
                    reason.clone().unwrap_or_else(|| QuorumStopReason::Raft(String::new()))
                }
            }
        }
    }

    /// Leaves the quorum. What was acknowledged is durable already.
    pub(crate) async fn shutdown(&self) {
        self.local.tasks.stop().await;
        self.local.store.close();
        if let Err(error) = self.local.raft.shutdown().await {
            tracing::error!(%error, "raft did not shut down cleanly");
        }
    }

    #[cfg(test)]
    pub(super) const fn local(&self) -> &LocalQuorumNode {
        &self.local
    }

    #[cfg(test)]
    pub(crate) async fn make_snapshot(&self) {
        self.local
            .raft
            .trigger()
            .snapshot()
            .await
            .expect("a running node");
        let mut metrics = self.local.raft.metrics();
        let applied = metrics.borrow().last_applied;
        metrics
            .wait_for(|m| m.purged >= applied)
            .await
            .expect("a running node");
    }
}
