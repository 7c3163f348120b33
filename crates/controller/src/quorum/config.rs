//! The configuration of a quorum node.

use std::path::PathBuf;
use std::time::Duration;

use rpc::transport::{NodeDialler, PeerConnector, TransportConfig};
use types::NodeId;

use super::durable::VoterIdentity;
use super::raft_types::VoterNode;
use super::replacement::ReplacementConfig;

/// Everything about one node of the quorum.
#[derive(Debug, Clone)]
pub(crate) struct QuorumConfig {
    /// Who this node is.
    pub(crate) identity: VoterIdentity,
    /// Folder of its store.
    pub(crate) dir: PathBuf,
    /// What to do if there is no store.
    pub(crate) missing_store: MissingStore,
    /// The address of this node's controller listener, as others call it.
    pub(crate) own_address: String,
    /// The addresses of its other controller listeners, such as the former one while TLS is being enabled.
    pub(crate) other_own_addresses: Vec<String>,
    /// What the first listener is called; every controller calls it alike.
    pub(crate) listener_name: String,
    /// Whether this node becomes a voter by itself once it has the log.
    pub(crate) joining: AutoJoinPolicy,
    /// The voters that the cluster begins with. Later ones are in the log.
    pub(crate) voters: Vec<VoterConfig>,
    /// Whether `controller.quorum.voters` names them, so that the operator keeps their addresses up to date. Otherwise
    /// they are those that this node was formatted with.
    pub(crate) names_voters: bool,
    /// When voters with empty stores may found the quorum.
    pub(crate) creation: ClusterCreationPolicy,
    /// `None` unless `raudal.quorum.auto.replace.enable` is set.
    pub(crate) replacement: Option<ReplacementConfig>,
    /// The configured controllers other than `voters`, such as the bootstrap servers.
    pub(crate) observed: Vec<PeerConnector>,
    /// The cluster that this node was formatted for.
    pub(crate) cluster_id: Option<String>,
    /// How patient the voters are with each other.
    pub(crate) timing: QuorumTiming,
    /// When to make a snapshot.
    pub(crate) snapshots: SnapshotPolicy,
    /// Calls other controllers.
    pub(crate) dialler: NodeDialler,
    /// Settings of the connections between voters.
    pub(crate) transport: TransportConfig,
}

/// When voters with empty stores create a cluster: `raudal.auto.create.cluster.enable`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClusterCreationPolicy {
    /// The key is `false`.
    Never,
    /// The key is not set. An absent voter may hold an existing cluster, so all must respond.
    AllVoters,
    /// The key is `true`.
    Majority,
}

/// Whether a node that is not a voter asks to become one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AutoJoinPolicy {
    /// Only an operator adds the node.
    Never,
    /// The node joins once, and does not rejoin after it is removed.
    Once,
    /// The node joins whenever it is not a voter.
    Always,
}

/// What to do if there is no store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MissingStore {
    /// Make an empty one: this node has never voted.
    Format,
    /// Refuse to start: the node was formatted before, so the store is lost.
    Refuse,
}

/// A voter and the connector that reaches it.
#[derive(Debug, Clone)]
pub(crate) struct VoterConfig {
    pub(crate) node_id: NodeId,
    pub(crate) node: VoterNode,
    pub(crate) connector: PeerConnector,
}

/// The heartbeat interval and election timeouts of the quorum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct QuorumTiming {
    /// The interval between a leader's heartbeats.
    pub(crate) heartbeat_interval: Duration,
    /// The minimum time that a follower waits for its leader.
    pub(crate) election_timeout_min: Duration,
    /// The maximum time that a follower waits for its leader.
    pub(crate) election_timeout_max: Duration,
    /// The seed for the random part of the election timeout. It should differ between nodes.
    pub(crate) luck: u64,
}

/// How often a leader shows that it lives, and this process looks whether it runs.
pub(crate) const BEAT_INTERVAL: Duration = Duration::from_millis(200);

impl Default for QuorumTiming {
    fn default() -> Self {
        Self {
            heartbeat_interval: BEAT_INTERVAL,
            election_timeout_min: Duration::from_millis(600),
            election_timeout_max: Duration::from_millis(1200),
            luck: rand::random(),
        }
    }
}

/// When to make a snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SnapshotPolicy {
    /// After so many entries since the last one.
    pub(crate) entry_count: u64,
    /// Or after so many bytes of them.
    pub(crate) bytes: usize,
    /// Entries that stay in the log though a snapshot covers them, so that a reader that is a
    /// little late needs no snapshot.
    pub(crate) entries_kept: usize,
    /// Fewer stay if they reach this size.
    pub(crate) bytes_kept: usize,
}

impl Default for SnapshotPolicy {
    fn default() -> Self {
        Self {
            entry_count: 5000,
            bytes: 20 << 20,
            entries_kept: 1000,
            bytes_kept: 8 << 20,
        }
    }
}

const ENTRIES_PER_REQUEST_MAX: u64 = 300;
/// How often openraft sends an empty request, beside our own signs of life: it brings the news of a
/// commit to a follower that the first message of it did not reach. Kafka's followers ask that often.
const RAFT_BEAT_INTERVAL: Duration = Duration::from_millis(500);

impl QuorumConfig {
    /// openraft's share of the work: replication and counting votes. Elections and the signs of life
    /// are ours, so its lease, during which it refuses votes, is as short as it can be.
    pub(super) fn to_openraft(&self) -> openraft::Config {
        openraft::Config {
            cluster_name: "raudal".to_owned(),
            // It beats after one and a half of this.
            heartbeat_interval: millis(RAFT_BEAT_INTERVAL) * 2 / 3,
            election_timeout_min: 0,
            election_timeout_max: 1,
            enable_elect: false,
            max_payload_entries: ENTRIES_PER_REQUEST_MAX,
            replication_lag_threshold: self.snapshots.entry_count.saturating_mul(2),
            // `super::snapshots` makes snapshots and purges the log.
            snapshot_policy: openraft::SnapshotPolicy::Never,
            max_in_snapshot_log_to_keep: u64::MAX,
            ..openraft::Config::default()
        }
    }

    /// The entry of this node among the first voters, if its disk is the one that may vote.
    pub(super) fn may_found(&self) -> bool {
        self.voters.iter().any(|voter| {
            voter.node_id == self.identity.node_id
                && (voter.node.directory_id == self.identity.directory_id
                    || voter.node.directory_id == types::DirectoryId::ZERO)
        })
    }

    /// The other controllers that the configuration names. Those that the node was formatted with count only while its
    /// store is empty, because a copy of the disk has that list too.
    pub(super) fn other_controllers(&self, is_pristine: bool) -> Vec<PeerConnector> {
        let own = self.identity.node_id;
        let named = self
            .voters
            .iter()
            .filter(|_| self.names_voters || is_pristine);
        let others = named.filter(|voter| voter.node_id != own);
        let others = others.map(|voter| voter.connector.clone());
        others.chain(self.observed.iter().cloned()).collect()
    }

    /// Whether this node decides alone.
    pub(crate) fn is_alone(&self) -> bool {
        self.voters.len() == 1 && self.may_found()
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
