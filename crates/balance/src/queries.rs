//! The requests that `kcli` and the console send to any broker, which forwards them to the active controller. Rates are
//! in bytes per second.

use serde::{Deserialize, Serialize};

use crate::model::PlacementRole;
use crate::settings::BalanceMode;
use crate::steps::{BalanceGoal, UnmetGoal};

/// The maximum length of the lists of moves and steps in a response.
pub const LISTED_MAX: usize = 1000;

/// Requests a [`BalanceStatus`]. Requires Describe on the cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BalanceStatusQuery {}

impl BalanceStatusQuery {
    /// The subject of the request.
    pub const SUBJECT: &str = "balance status";
}

/// What the balancer is doing, and what it would do in the mode `auto`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct BalanceStatus {
    /// `raudal.balance.mode`.
    pub mode: BalanceMode,
    /// `raudal.balance.disk.percent`.
    pub disk_percent: u8,
    /// `raudal.balance.bytes.per.second`.
    pub bytes_per_second: u64,
    /// The load of each broker.
    pub brokers: Vec<BrokerBalance>,
    /// The first 1,000 ongoing moves, including those of operators.
    pub moves: Vec<OngoingMove>,
    /// The number of all ongoing moves.
    pub move_count: usize,
    /// The first 1,000 steps that have not started.
    pub steps: Vec<StepDescription>,
    /// The number of all steps that have not started.
    pub step_count: usize,
    /// The bytes that those steps copy.
    pub step_bytes: u64,
    /// The goals that cannot be reached without an operator.
    pub unmet: Vec<UnmetGoal>,
    /// The reasons why the balancer postpones goals. The cluster is not known to be balanced while there are any.
    pub waiting: Vec<String>,
    /// The number of partitions that are pinned, individually or by their topic's config.
    pub pinned_count: usize,
}

/// The load of one broker.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct BrokerBalance {
    /// `node.id`.
    pub id: i32,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// How the balancer treats the broker.
    pub role: PlacementRole,
    /// The number of its replicas.
    pub replicas: usize,
    /// The number of partitions that it leads.
    pub leaders: usize,
    /// The size of its replicas.
    pub bytes: u64,
    /// The rate that it receives from producers.
    pub bytes_in: u64,
    /// The rate that it sends to consumers.
    pub bytes_out: u64,
    /// Its online log directories. Empty if the broker has not reported to this controller.
    pub directories: Vec<DirectoryBalance>,
}

/// The usage of one log directory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct DirectoryBalance {
    /// The absolute path.
    pub path: String,
    /// The size of its file system, or 0 if that is unknown.
    pub capacity_bytes: u64,
    /// The used part of the file system.
    pub used_bytes: u64,
    /// Whether `cordoned.log.dirs` keeps new replicas out.
    pub is_cordoned: bool,
}

/// A reassignment or a move between log directories that has started.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct OngoingMove {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The brokers that lose a replica.
    pub from: Vec<i32>,
    /// The brokers that get a replica.
    pub to: Vec<i32>,
    /// The target of a move between log directories.
    pub directory: Option<String>,
    /// The bytes to copy in total.
    pub bytes: u64,
    /// The bytes copied as of the last load report.
    pub copied_bytes: u64,
    /// Why the move was started.
    pub reason: String,
}

/// The kind of a [`StepDescription`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum StepKind {
    /// A change of the preferred leader.
    Reorder,
    /// A reassignment.
    Move,
    /// A move between the log directories of the broker in `from` and `to`.
    MoveToDirectory,
    /// The cancellation of a reassignment.
    Cancel,
}

/// A planned step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct StepDescription {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The kind of change.
    pub kind: StepKind,
    /// The replicas before the step.
    pub from: Vec<i32>,
    /// The replicas after the step.
    pub to: Vec<i32>,
    /// The target of a move between log directories.
    pub directory: Option<String>,
    /// The goal that the step improves.
    pub goal: BalanceGoal,
    /// Why the step is needed.
    pub reason: String,
    /// The bytes that the step copies.
    pub bytes: u64,
}

/// Recreates the replicas of brokers that are down, at once and in any mode. Requires Alter on the cluster. The request
/// holds until the broker returns or another controller becomes active. The response is `null`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HealRequest {
    /// The brokers, each of which must be down or have replicas in a failed log directory.
    pub brokers: Vec<i32>,
}

impl HealRequest {
    /// The subject of the request.
    pub const SUBJECT: &str = "balance heal";
}

/// Returns pinned partitions to the balancer. Requires Alter on the cluster. The response lists the indexes of the
/// partitions that were pinned.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct UnpinRequest {
    /// The topic.
    pub topic: String,
    /// The partitions, or `None` for all of them.
    pub partitions: Option<Vec<i32>>,
    /// Only lists the pinned partitions.
    pub validate_only: bool,
}

impl UnpinRequest {
    /// The subject of the request.
    pub const SUBJECT: &str = "balance unpin";
}
