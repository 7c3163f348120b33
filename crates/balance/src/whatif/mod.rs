//! Forecasts what a failure, or a change of capacity, would do to a cluster.
//!
//! ```text
//! lose, stop, any ─▶ BrokerChange records ─▶ metadata::replay ─▶ impaired partitions ─┐
//! add, remove, grow ──────────────────────────────────────────────────────────────────┴▶ changed model ─▶ plan ─▶ moves
//! ```
//!
//! Leaders and ISRs come from the code that runs in a real failover, and moves from the balancer's planner.

mod capacity;
mod failover;
mod impact;
mod moves;
mod outage;
mod projection;
mod query;
mod response;
mod targets;

use metadata::MetadataImage;
use types::NodeId;

pub use self::failover::{FailureKind, FailureOutcome, simulate_failure};
pub use self::impact::ImpairedPartitions;
pub use self::query::{FailureTarget, WhatIfError, WhatIfQuery};
pub use self::response::{
    BrokerForecast, CoordinatorForecast, ForecastLoad, MoveForecast, PartitionImpact,
    PartitionSample, QuorumForecast, ScenarioForecast, WhatIfResponse,
};
use crate::model::ClusterModel;
use crate::settings::BalanceSettings;

/// The cluster as it is now.
#[derive(Clone, Copy, Debug)]
pub struct ForecastInput<'a> {
    /// The metadata, which alone determines availability.
    pub image: &'a MetadataImage,
    /// The sizes and traffic for that image. They count as unknown for a broker without directories.
    pub model: &'a ClusterModel,
    /// The balancer's configuration.
    pub settings: &'a BalanceSettings,
    /// The voters of the metadata quorum, and whether each is alive. If empty, the quorum is assumed to hold.
    pub voters: &'a [(NodeId, bool)],
}

/// Answers a query. This visits every partition and plans up to three times, so call it on a worker thread.
///
/// # Errors
/// The query names something that does not exist, or exceeds a limit.
pub fn forecast(
    input: &ForecastInput<'_>,
    query: &WhatIfQuery,
) -> Result<WhatIfResponse, WhatIfError> {
    let scenario = match query {
        WhatIfQuery::Lose {
            targets,
            is_permanent: true,
        } => outage::forecast(input, targets, FailureKind::PermanentLoss),
        WhatIfQuery::Lose { targets, .. } => outage::forecast(input, targets, FailureKind::Crash),
        WhatIfQuery::Stop { targets } => outage::forecast(input, targets, FailureKind::Stop),
        WhatIfQuery::Add { count, rack } => capacity::add(input, *count, rack.as_deref()),
        WhatIfQuery::Remove { brokers } => capacity::remove(input, brokers),
        WhatIfQuery::Grow { percent } => capacity::grow(input, *percent),
        WhatIfQuery::Any => return outage::worst_of_each_kind(input),
    }?;
    Ok(WhatIfResponse {
        existing: ImpairedPartitions::of(input.image).sample(),
        scenarios: vec![ScenarioForecast {
            name: query.to_string(),
            ..scenario
        }],
        single_points_of_failure: Vec::new(),
    })
}
