//! Load reports: the sizes and traffic of replicas, which brokers send to the active controller.
//!
//! Reports are soft state. Each lists only what has changed since the previous one, and a controller that has missed a
//! report requests a full one. Rates are in bytes per second.

mod table;
mod tracker;

pub use table::LoadTable;
pub use tracker::{LoadTracker, ReplicaSample};
use types::{BrokerEpoch, DirectoryId, NodeId, PartitionIndex, TopicId};

use crate::model::DirectoryModel;

/// The maximum number of replicas in one request.
pub const REPORTED_REPLICAS_MAX: usize = 2000;

/// Identifies a partition in load reports.
pub type LoadKey = (TopicId, PartitionIndex);

/// One request. A report with many replicas is sent as several.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BrokerLoadReport {
    /// The broker and its disks.
    pub header: LoadReportHeader,
    /// Increases by one with each request of a broker process.
    pub sequence: u64,
    /// Whether this request begins a full report, which replaces all that the controller knows of the broker.
    pub begins_full: bool,
    /// Whether this request ends its report.
    pub is_last: bool,
    /// The rate that consumers fetch from the broker's followers.
    pub follower_bytes_out: u64,
    /// The replicas that have changed. `None` marks a replica that was removed.
    pub replicas: Vec<(LoadKey, Option<ReplicaLoad>)>,
}

/// The part of a [`BrokerLoadReport`] that describes the whole broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoadReportHeader {
    /// The sender.
    pub broker: NodeId,
    /// The epoch of its registration.
    pub broker_epoch: BrokerEpoch,
    /// Whether it rejects records because a disk is full.
    pub is_disk_full: bool,
    /// Its online log directories. Their `used_bytes` include the partial copies of moves between them.
    pub directories: Vec<DirectoryModel>,
}

/// The size and the smoothed traffic of a replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReplicaLoad {
    /// The replica's log directory.
    pub directory: DirectoryId,
    /// The directory that it is being moved to, and the bytes copied so far.
    pub future: Option<(DirectoryId, u64)>,
    /// The size of its local log.
    pub bytes: u64,
    /// Whether it was in the ISR, so that `bytes` is the partition's size.
    pub is_in_sync: bool,
    /// The rate that it appends while it is in the ISR.
    pub bytes_in: u64,
    /// The rate that consumers fetch from it while it leads.
    pub bytes_out: u64,
}

/// The controller's response to a [`BrokerLoadReport`]. Only the last request of a report gets `inflow` and `directory_moves`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoadReportResponse {
    /// The request was ignored, and the controller needs a full report.
    pub wants_full: bool,
    /// The produce rate of the partitions that the balancer copies from or to this broker. The broker adds it to the
    /// throttle, because a move that is slower than its partition's producers would never finish.
    pub inflow: u64,
    /// The moves that the broker has to start before it samples its replicas again.
    pub directory_moves: Vec<DirectoryMoveOrder>,
}

/// Tells a broker to move a replica to another of its log directories.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirectoryMoveOrder {
    /// The partition.
    pub partition: LoadKey,
    /// The target.
    pub directory: DirectoryId,
    /// Why the balancer moves the replica.
    pub reason: String,
}
