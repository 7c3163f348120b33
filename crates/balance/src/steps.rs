//! The rules that a plan follows, and the plan itself.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use types::{DirectoryId, NodeId, TopicPartition};

/// The goals in the order of their priority. A step improves its goal and makes no earlier goal worse.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, utoipa::ToSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum BalanceGoal {
    /// No replica is on a broker that is leaving or dead.
    Evacuation,
    /// No log directory is above the disk limit.
    DiskSpace,
    /// The replicas of a partition are in as many racks as possible.
    RackSpread,
    /// Preferred leaders are in the racks that their topic names.
    LeaderRacks,
    /// The traffic of leaders is even. This goal only reorders replicas.
    LeaderTraffic,
    /// The numbers of replicas and of preferred leaders are even.
    ReplicaCounts,
    /// Disk usage and replication traffic are even.
    DiskUsage,
}

impl BalanceGoal {
    /// All goals in the order of their priority.
    pub const ALL: [Self; 7] = [
        Self::Evacuation,
        Self::DiskSpace,
        Self::RackSpread,
        Self::LeaderRacks,
        Self::LeaderTraffic,
        Self::ReplicaCounts,
        Self::DiskUsage,
    ];

    /// The name in tables, JSON and metric labels.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Evacuation => "evacuation",
            Self::DiskSpace => "disk-space",
            Self::RackSpread => "rack-spread",
            Self::LeaderRacks => "leader-racks",
            Self::LeaderTraffic => "leader-traffic",
            Self::ReplicaCounts => "replica-counts",
            Self::DiskUsage => "disk-usage",
        }
    }
}

/// What a plan pursues, and how much it may start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlanRules {
    /// The plan pursues this goal and all earlier ones.
    pub last_goal: BalanceGoal,
    /// `raudal.balance.disk.percent`.
    pub disk_percent: u8,
    /// The rate of one move, from which the growth of a partition during its move is estimated.
    pub bytes_per_second: u64,
    /// The limit on concurrent moves from or to a broker, including ongoing ones. With `None`, the plan is complete.
    pub moves_per_broker: Option<usize>,
    /// The move of a smaller partition takes no slot. Neither does that of an empty one.
    pub slot_bytes_min: u64,
    /// The maximum number of steps.
    pub steps_max: usize,
    /// Whether replicas may move between the log directories of a broker.
    pub moves_between_directories: bool,
    /// The imbalances that are reduced to their stop threshold. With `None`, these are the ones above their start
    /// threshold. A directory above the disk limit is relieved in either case.
    pub active_imbalances: Option<BTreeSet<ImbalanceKey>>,
}

/// A quantity that has a start threshold and a lower stop threshold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ImbalanceKey {
    /// The usage of a directory, compared with the disk limit.
    DiskSpace(NodeId, DirectoryId),
    /// The traffic of a broker's leaders, compared with the mean.
    LeaderTraffic(NodeId),
    /// The usage of a directory, compared with the mean.
    DiskUsage(NodeId, DirectoryId),
    /// The produce rate of a broker's replicas, compared with the mean.
    BytesIn(NodeId),
}

/// A quantity that is above its stop threshold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MeasuredImbalance {
    /// The quantity.
    pub key: ImbalanceKey,
    /// Whether it is also above its start threshold.
    pub is_above_start: bool,
}

/// The planner's result.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BalancePlan {
    /// The steps, the most urgent first. A partition has at most one, and all of them may run at the same time.
    pub steps: Vec<PlannedStep>,
    /// The goals that no step can reach. A goal that only waits for a free move slot is not listed.
    pub unmet: Vec<UnmetGoal>,
    /// The imbalances before these steps, with ongoing moves counted as done.
    pub imbalances: Vec<MeasuredImbalance>,
    /// The fullest disk that receives a replica, if the size of any is known.
    pub fullest_target: Option<TargetDiskUsage>,
}

/// The usage of a disk if all moves complete before anything is deleted. The disk limit applies to this value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TargetDiskUsage {
    /// The used share, rounded up.
    pub percent: u8,
    /// The disk's broker.
    pub broker: NodeId,
    /// A log directory on the disk.
    pub path: String,
}

/// One change of one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedStep {
    /// The partition.
    pub partition: TopicPartition,
    /// The replicas before the step, without those that an ongoing reassignment adds.
    pub from: Vec<NodeId>,
    /// The replicas after the step, the preferred leader first.
    pub to: Vec<NodeId>,
    /// The kind of change.
    pub action: StepAction,
    /// The goal that the step improves.
    pub goal: BalanceGoal,
    /// Why the step is needed, such as "/data/2 of broker 3 is at 84 %".
    pub reason: String,
    /// The bytes that the step copies.
    pub bytes: u64,
}

/// The kinds of steps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepAction {
    /// Changes the preferred leader, which copies nothing.
    Reorder,
    /// Starts a reassignment, or gives one of the balancer's reassignments new targets.
    Move {
        /// The log directories of new replicas, as positions in their broker's model.
        directories: Vec<(NodeId, u16)>,
    },
    /// Moves a replica to another log directory of its broker.
    MoveToDirectory {
        /// The broker.
        broker: NodeId,
        /// The target's position in the broker's model.
        directory: u16,
    },
    /// Cancels one of the balancer's reassignments.
    Cancel,
}

/// A goal that cannot be reached. Partitions that share a broker and an obstacle are summarized in one entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct UnmetGoal {
    /// The goal.
    pub goal: BalanceGoal,
    /// The broker that it concerns, if any.
    pub broker: Option<i32>,
    /// What prevents it, with an example of the affected partitions.
    pub reason: String,
}

impl UnmetGoal {
    pub(crate) const NO_ROOM: &str = "no room on any suitable broker";

    /// Whether only more disk space or less data can remove the obstacle.
    #[must_use]
    pub fn lacks_room(&self) -> bool {
        self.reason.contains(Self::NO_ROOM)
    }
}
