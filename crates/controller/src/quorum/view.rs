//! How this node sees the quorum, for metrics.

use metadata::MetadataOffset;
use openraft::ServerState;
use types::NodeId;

use super::local::LocalQuorumNode;
use super::raft_types::node_id;

/// This node's state in the quorum at one moment, for metrics.
#[derive(Debug)]
pub(crate) struct QuorumNodeView {
    /// Kafka's name for the node's role.
    pub(crate) state: &'static str,
    pub(crate) term: u64,
    pub(crate) leader: Option<NodeId>,
    pub(crate) vote: Option<NodeId>,
    /// The offset after the last entry.
    pub(crate) log_end_offset: MetadataOffset,
    /// Each voter, and whether it is this node or has responded within an election timeout, which only a leader knows.
    pub(crate) voters: Vec<(NodeId, bool)>,
}

impl QuorumNodeView {
    pub(super) fn of(local: &LocalQuorumNode) -> Self {
        let metrics = local.raft.metrics().borrow().clone();
        let vote = &metrics.vote.leader_id;
        let is_alive = |id: &u64| {
            let beat_at = local.followers.get(*id).beat_at;
            let within = local.timing.election_timeout_max;
            *id == metrics.id || beat_at.is_some_and(|at| at.elapsed() < within)
        };
        let end = metrics.last_log_index.map_or(0, |last| last + 1);
        let voters = metrics.membership_config.membership().voter_ids();
        Self {
            state: match metrics.state {
                ServerState::Leader => "leader",
                ServerState::Candidate => "candidate",
                ServerState::Learner => "observer",
                ServerState::Follower if metrics.current_leader.is_some() => "follower",
                ServerState::Follower | ServerState::Shutdown => "unattached",
            },
            term: vote.term,
            leader: metrics.current_leader.map(node_id),
            // Before the first term openraft names node 0.
            vote: (vote.term > 0).then(|| node_id(vote.node_id)),
            log_end_offset: MetadataOffset::try_from(end).unwrap_or(MetadataOffset::MAX),
            voters: voters.map(|id| (node_id(id), is_alive(&id))).collect(),
        }
    }
}
