//! The planner's input: brokers with their disks, and partitions with their sizes and traffic. Rates are in bytes per
//! second.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use types::{DirectoryId, NodeId, PartitionIndex};

/// A cluster at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterModel {
    /// The brokers in the order of their IDs. A broker that has replicas but is not listed counts as leaving.
    pub brokers: Vec<BrokerModel>,
    /// The topics in the order of their names.
    pub topics: Vec<TopicModel>,
}

/// A broker and its log directories.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BrokerModel {
    /// `node.id`.
    pub id: NodeId,
    /// `broker.rack`.
    pub rack: Option<Arc<str>>,
    /// How a plan may use the broker.
    pub role: PlacementRole,
    /// Whether the broker is fenced, shutting down or unregistered.
    pub is_down: bool,
    /// The online log directories. Empty if they are unknown, in which case free space is not checked.
    pub directories: Vec<DirectoryModel>,
    /// The rate that consumers fetch from its followers. A leader change does not move it.
    pub follower_bytes_out: u64,
}

/// How a plan may use a broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum PlacementRole {
    /// Replicas may be added and removed.
    #[default]
    Open,
    /// The broker is down, draining or without a current load report. It keeps its replicas and gets no new ones.
    Away,
    /// The broker rejects records because a disk is full. It may be fenced, but it still deletes and moves replicas.
    Full,
    /// The broker is being decommissioned, so all its replicas must move.
    Leaving,
    /// The broker is not expected to return, so all its replicas must be recreated elsewhere.
    Dead,
}

/// A log directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DirectoryModel {
    /// The directory's ID. It is zero in a model that was built from `DescribeLogDirs`.
    pub id: DirectoryId,
    /// The absolute path.
    pub path: String,
    /// The size of its file system, or 0 if that is unknown.
    pub capacity_bytes: u64,
    /// The used part of the file system, without logs that are about to be deleted.
    pub used_bytes: u64,
    /// The bytes of logs that are about to be deleted. They need no relief, but a move cannot use their space yet.
    pub deleted_bytes: u64,
    /// Identifies the file system within the broker, if it is known. A move within one file system frees nothing.
    pub file_system: Option<u64>,
    /// Whether `cordoned.log.dirs` keeps new replicas out.
    pub is_cordoned: bool,
}

/// A topic and its partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicModel {
    /// The topic's name.
    pub name: Arc<str>,
    /// Whether a leader change makes a coordinator or the schema registry reload its state.
    pub is_internal: bool,
    /// `raudal.leader.racks`.
    pub leader_racks: Vec<Arc<str>>,
    /// The partitions in the order of their indexes.
    pub partitions: Vec<PartitionModel>,
}

/// A partition and its replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartitionModel {
    /// The partition's index.
    pub index: PartitionIndex,
    /// The preferred leader comes first, and replicas that are being removed come last.
    pub replicas: Vec<ReplicaModel>,
    /// The current leader.
    pub leader: Option<NodeId>,
    /// The local size of a complete replica, which is what a move copies.
    pub bytes: u64,
    /// How far `bytes` is below its recent peak. Retention and compaction free such space only for a while.
    pub regrowth_bytes: u64,
    /// The effective `min.insync.replicas`.
    pub min_isr: usize,
    /// The produce rate, which every replica receives.
    pub bytes_in: u64,
    /// The rate that consumers fetch from the leader.
    pub bytes_out: u64,
    /// The goals for which the partition may change.
    pub mobility: PartitionMobility,
    /// Whether the balancer started the ongoing reassignment. A plan never changes any other reassignment.
    pub is_moved_by_balancer: bool,
}

/// The goals for which a partition may change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PartitionMobility {
    /// All goals.
    #[default]
    Free,
    /// Only the goals that repair, because the partition has changed recently.
    CoolingDown,
    /// Only evacuation.
    Pinned,
}

/// One replica of a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReplicaModel {
    /// The replica's broker.
    pub broker: NodeId,
    /// The position in [`BrokerModel::directories`], if the directory is known and online.
    pub directory: Option<u16>,
    /// The directory that the replica is being moved to. Its `used_bytes` do not include the partial copy.
    pub future_directory: Option<u16>,
    /// The replica's share of [`DirectoryModel::used_bytes`].
    pub bytes: u64,
    /// Whether the replica is in the ISR.
    pub is_in_sync: bool,
    /// Whether the replica is in the ELR, which has members only while the partition is under min ISR.
    pub is_eligible: bool,
    /// Whether the replica must be recreated on another broker, because its log directory has failed.
    pub is_lost: bool,
    /// Whether the ongoing reassignment adds the replica.
    pub is_adding: bool,
    /// Whether the ongoing reassignment removes the replica.
    pub is_removing: bool,
}

impl PartitionModel {
    /// Whether a reassignment is ongoing.
    #[must_use]
    pub fn is_reassigning(&self) -> bool {
        self.replicas
            .iter()
            .any(|replica| replica.is_adding || replica.is_removing)
    }
}
