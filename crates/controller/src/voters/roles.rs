//! The role of each controller in the quorum, used to report what a request has changed.

use std::collections::{BTreeMap, BTreeSet};

use metadata::v1::{QuorumRole, VoterChange};
use types::NodeId;

use crate::quorum::QuorumNode;

/// The members of the quorum at one moment.
#[derive(Debug)]
pub(crate) struct QuorumRoles(BTreeMap<NodeId, QuorumRole>);

impl QuorumRoles {
    pub(crate) fn of(quorum: &QuorumNode) -> Self {
        let members = quorum.members().into_iter();
        let roles = members.map(|member| match member.is_voter {
            true => (member.node_id, QuorumRole::Voter),
            false => (member.node_id, QuorumRole::Observer),
        });
        Self(roles.collect())
    }

    /// What is different at a later moment.
    pub(crate) fn changes_until(&self, later: &Self) -> Vec<VoterChange> {
        let nodes: BTreeSet<_> = self.0.keys().chain(later.0.keys()).collect();
        let changes = nodes.into_iter().map(|node| VoterChange {
            node_id: node.0,
            before: self.role(*node).into(),
            after: later.role(*node).into(),
        });
        changes.filter(|it| it.before != it.after).collect()
    }

    fn role(&self, node: NodeId) -> QuorumRole {
        self.0.get(&node).copied().unwrap_or(QuorumRole::None)
    }
}
