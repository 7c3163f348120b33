//! Compares the controllers that a node's configuration lists with the voters that the quorum has stored.
//!
//! The configuration decides who votes only when a cluster is created. From then on the metadata log does, so editing
//! `controller.quorum.voters` does not merge nodes that have each run alone.

use std::fmt;

use types::NodeId;

use super::quorum::{BOOTSTRAP, QuorumVoters, VOTERS};

/// A difference between a node's configuration and the stored voters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoterMismatch {
    configured: ConfiguredVoters,
    /// Sorted, and never empty.
    stored: Vec<NodeId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum ConfiguredVoters {
    /// The sorted ids in `controller.quorum.voters`.
    Ids(Vec<NodeId>),
    /// The number of addresses in `controller.quorum.bootstrap.servers`.
    AddressCount(usize),
}

impl VoterMismatch {
    /// The difference, if there is one. Bootstrap servers need not list every voter, so they differ only if there are
    /// more of them than voters.
    #[must_use]
    pub fn find(configured: &QuorumVoters, stored_voters: &[NodeId]) -> Option<Self> {
        let stored = sorted(stored_voters.iter().copied());
        let configured = match configured {
            QuorumVoters::Embedded => None,
            QuorumVoters::Voters(voters) => {
                let ids = sorted(voters.iter().map(|voter| voter.node_id));
                (ids != stored).then_some(ConfiguredVoters::Ids(ids))
            }
            QuorumVoters::Bootstrap(servers) => (servers.len() > stored.len())
                .then_some(ConfiguredVoters::AddressCount(servers.len())),
        }?;
        (!stored.is_empty()).then_some(Self { configured, stored })
    }

    /// Whether the stored voters are no majority of the configured ones. The other configured voters can then form a
    /// second cluster, and clients get whichever one answers first.
    #[must_use]
    pub fn is_critical(&self) -> bool {
        let ConfiguredVoters::Ids(ids) = &self.configured else {
            return false;
        };
        let voting = ids.iter().filter(|id| self.stored.contains(id));
        voting.count() * 2 <= ids.len()
    }

    /// How to resolve the difference. It never advises deleting data: a restore and a deliberate change of the voters
    /// pass through the same states as nodes that ran alone.
    #[must_use]
    pub fn remedy(&self) -> String {
        let key = self.key();
        if self.stored.len() > 1 && !self.is_critical() {
            return format!(
                "update {key} on every node, or change the quorum with `kcli quorum add-voter` and `remove-voter`"
            );
        }
        format!(
            "if the voters were changed on purpose, update {key}; during a restore, wait for the other controllers. \
             If the nodes ran as separate clusters, keep one: start it first, then start the other nodes with new, \
             empty log.dirs, and run `kcli quorum add-voter ID` for each"
        )
    }

    const fn key(&self) -> &'static str {
        match self.configured {
            ConfiguredVoters::Ids(_) => VOTERS,
            ConfiguredVoters::AddressCount(_) => BOOTSTRAP,
        }
    }
}

impl fmt::Display for VoterMismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} lists ", self.key())?;
        match &self.configured {
            ConfiguredVoters::Ids(ids) => write!(f, "{}", list(ids))?,
            ConfiguredVoters::AddressCount(count) => write!(f, "{count} controllers")?,
        }
        match &self.stored[..] {
            [only] => write!(f, ", but the only voter of this cluster is {only}"),
            all => write!(f, ", but the voters of this cluster are {}", list(all)),
        }
    }
}

fn sorted(ids: impl Iterator<Item = NodeId>) -> Vec<NodeId> {
    let mut ids: Vec<NodeId> = ids.collect();
    ids.sort_unstable();
    ids
}

fn list(ids: &[NodeId]) -> String {
    let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
    ids.join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    const THREE: &str = "3@c:9093,1@a:9093,2@b:9093";

    fn find(voters: &str, bootstrap_servers: &str, stored: &[i32]) -> Option<VoterMismatch> {
        let quorum = QuorumVoters::parse(voters, bootstrap_servers).expect("valid");
        let stored: Vec<NodeId> = stored.iter().copied().map(NodeId).collect();
        VoterMismatch::find(&quorum, &stored)
    }

    #[test]
    fn a_mismatch_is_critical_when_the_stored_voters_are_no_majority_of_the_configured_ones() {
        for (voters, stored, expected) in [
            (THREE, &[2, 3, 1][..], None),
            (THREE, &[], None),
            (THREE, &[1], Some(true)),
            (THREE, &[1, 4, 5], Some(true)),
            (THREE, &[1, 2], Some(false)),
            (THREE, &[1, 2, 3, 4], Some(false)),
            ("1@a:9093,2@b:9093", &[1], Some(true)),
            ("1@a:9093", &[1, 2, 3], Some(false)),
            ("", &[1], None),
        ] {
            let found = find(voters, "", stored);
            let is_critical = found.map(|mismatch| mismatch.is_critical());
            assert_eq!(is_critical, expected, "{voters} and {stored:?}");
        }
    }

    #[test]
    fn bootstrap_servers_may_list_fewer_controllers_than_there_are_voters() {
        assert_eq!(find("", "a:9093", &[1, 2, 3]), None);
        let mismatch = find("", "a:9093,b:9093,c:9093", &[1]).expect("a mismatch");
        assert_eq!(
            mismatch.to_string(),
            "controller.quorum.bootstrap.servers lists 3 controllers, but the only voter of this cluster is 1"
        );
    }

    #[test]
    fn only_a_possible_split_suggests_empty_directories() {
        let remedy = |stored| find(THREE, "", stored).expect("a mismatch").remedy();
        assert!(remedy(&[1]).contains("add-voter") && remedy(&[1]).contains("empty"));
        assert!(remedy(&[1, 2]).contains("add-voter") && !remedy(&[1, 2]).contains("empty"));
    }
}
