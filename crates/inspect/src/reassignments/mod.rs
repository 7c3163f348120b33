//! Plans partition reassignments, starts them and measures their progress.

pub mod placement;
pub mod plan;
mod progress;

use client::admin::ClusterDescription;
use client::{Admin, Result};
use types::TopicPartition;

use self::plan::{PlanBroker, PlanBrokerRole, PlannedReassignment};
pub use self::progress::{ReassignmentProgress, ReplicaSizes, in_progress};
use crate::brokers::draining;

/// The brokers and how a plan may use each. Brokers that are down or draining get no new replicas.
pub async fn brokers(
    admin: &Admin,
    cluster: &ClusterDescription,
    leaving: &[i32],
) -> Vec<PlanBroker> {
    let drains = draining(admin, cluster).await;
    let mut brokers = Vec::new();
    for described in &cluster.brokers {
        let id = described.broker.id;
        let role = if leaving.contains(&id) {
            PlanBrokerRole::Leaving
        } else if described.is_fenced == Some(true) || drains.get(&id) == Some(&true) {
            PlanBrokerRole::Away
        } else {
            PlanBrokerRole::Open
        };
        brokers.push(PlanBroker {
            id,
            rack: described.broker.rack.clone(),
            role,
        });
    }
    brokers
}

/// Starts reassignments, and returns the result for each partition.
///
/// # Errors
/// A request failed. Some of the reassignments may have started anyway.
pub async fn start(
    admin: &Admin,
    changes: &[&PlannedReassignment],
) -> Result<Vec<(TopicPartition, Result<()>)>> {
    // Where the number of replicas stays the same, the controller checks that it does, since our metadata may be
    // outdated.
    let (same, other): (Vec<&PlannedReassignment>, Vec<&PlannedReassignment>) = changes
        .iter()
        .partition(|change| change.from.len() == change.to.len());
    let orders = |changes: Vec<&PlannedReassignment>| {
        let orders = changes.into_iter();
        let orders = orders.map(|change| (change.partition.clone(), Some(change.to.clone())));
        orders.collect::<Vec<_>>()
    };
    let (same, other) = (orders(same), orders(other));
    let mut results = admin.alter_reassignments_keeping_factor(&same).await?;
    results.extend(admin.alter_reassignments(&other).await?);
    Ok(results)
}
