//! Forecasts as they are sent to `kcli` and the console. A size or rate of `None` is unknown.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use types::TopicPartition;
use utoipa::ToSchema;

use super::query::FailureTarget;
use crate::queries::LISTED_MAX;

/// The response to a query.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct WhatIfResponse {
    /// The partitions that are impaired now. A scenario does not list them again under the same condition.
    pub existing: PartitionImpact,
    /// One scenario. For `any`, the worst broker, the worst disk and the worst rack, as far as there are any.
    pub scenarios: Vec<ScenarioForecast>,
    /// For `any`, the first 1000 targets whose failure causes a problem.
    #[schema(value_type = Vec<String>)]
    pub single_points_of_failure: Vec<FailureTarget>,
}

impl WhatIfResponse {
    /// Whether any scenario has a problem.
    #[must_use]
    pub fn is_harmful(&self) -> bool {
        self.scenarios
            .iter()
            .any(|scenario| !scenario.problems.is_empty())
    }
}

/// The consequences of one change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ScenarioForecast {
    /// The change as arguments of `kcli whatif`, such as `lose broker:2`.
    pub name: String,
    /// What would stop, be lost or be impossible, one sentence each. Empty if the change is safe.
    pub problems: Vec<String>,
    /// The metadata quorum.
    pub quorum: QuorumForecast,
    /// The partitions that the change impairs.
    pub partitions: PartitionImpact,
    /// The number of partitions that fail over to another leader.
    pub leader_changes: usize,
    /// The internal topics that are affected.
    pub coordinators: Vec<CoordinatorForecast>,
    /// All brokers in the order of their IDs.
    pub brokers: Vec<BrokerForecast>,
    /// The moves that would follow. `None` for a stop, and without a quorum.
    pub moves: Option<MoveForecast>,
    /// Assumptions, and what an operator would have to do.
    pub notes: Vec<String>,
}

/// The voters of the metadata quorum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct QuorumForecast {
    /// The number of voters.
    pub voters: usize,
    /// The voters that are alive now.
    pub alive_before: usize,
    /// The voters that are alive after the change.
    pub alive_after: usize,
    /// Whether those are a majority.
    pub has_majority: bool,
}

/// Impaired partitions by condition. A partition can be in several conditions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct PartitionImpact {
    /// No replica is known to have all acknowledged records.
    pub lost: PartitionSample,
    /// There is no live leader.
    pub offline: PartitionSample,
    /// An out-of-sync replica takes over, because unclean leader election is enabled.
    pub unclean_election: PartitionSample,
    /// There is a leader, but `acks=all` fails: the ISR is below its minimum, or cannot shrink without a quorum.
    pub read_only: PartitionSample,
    /// The leader is the only live in-sync replica.
    pub single_replica: PartitionSample,
}

/// A set of partitions, of which a limited number are named.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct PartitionSample {
    /// The size of the set.
    pub count: usize,
    /// The first 1000 partitions by topic and index, such as `orders-3`.
    pub names: Vec<String>,
}

impl PartitionSample {
    /// Counts the partitions, and names the first of them.
    #[must_use]
    pub fn of(partitions: &BTreeSet<TopicPartition>) -> Self {
        let listed = partitions.iter().take(LISTED_MAX);
        Self {
            count: partitions.len(),
            names: listed.map(ToString::to_string).collect(),
        }
    }

    /// A few names for a message, such as `a-0, a-1, a-2 and 4 more`.
    #[must_use]
    pub fn examples(&self) -> String {
        let shown = self.names.get(..3).unwrap_or(&self.names);
        match self.count.saturating_sub(shown.len()) {
            0 => shown.join(", "),
            more => format!("{} and {more} more", shown.join(", ")),
        }
    }
}

/// The effect on the partitions of a coordinator or of the schema registry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct CoordinatorForecast {
    /// What is served from the topic, such as `group coordinator`.
    pub service: String,
    /// The internal topic.
    pub topic: String,
    /// The number of its partitions.
    pub partition_count: usize,
    /// The first 1000 partitions that become offline or read-only.
    pub unavailable: Vec<i32>,
    /// The number of partitions whose state another broker loads.
    pub leader_changes: usize,
}

/// The load of one broker over the course of a change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct BrokerForecast {
    /// `node.id`. New brokers are numbered after the existing nodes.
    pub id: i32,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// Whether the broker is down after the change.
    pub is_down: bool,
    /// The current load.
    pub before: ForecastLoad,
    /// The load after the change, before any replica has moved.
    pub after: ForecastLoad,
    /// The load after the moves.
    pub settled: ForecastLoad,
}

/// The load of one broker at one moment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ForecastLoad {
    /// The number of its replicas.
    pub replicas: usize,
    /// The number of partitions that it leads.
    pub leaders: usize,
    /// The bytes per second that it receives from producers.
    pub bytes_in: Option<u64>,
    /// The bytes per second that it sends to consumers.
    pub bytes_out: Option<u64>,
    /// The size of its replicas.
    pub bytes: Option<u64>,
    /// The usage of its fullest disk, which is above 100 if the data does not fit.
    pub disk_percent: Option<u64>,
}

/// The moves that heal, empty or balance brokers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct MoveForecast {
    /// The number of replicas to copy.
    pub replicas: usize,
    /// Their size.
    pub bytes: Option<u64>,
    /// The time that the busiest broker needs at `bytes_per_second`.
    pub seconds: Option<u64>,
    /// `raudal.balance.bytes.per.second`.
    pub bytes_per_second: u64,
    /// Whether planning stopped at its limit, so that the figures are lower bounds.
    pub is_truncated: bool,
    /// Why some moves are impossible. Empty if there is room for all of them.
    pub obstacles: Vec<String>,
}
