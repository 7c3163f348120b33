//! Plans partition reassignments, starts them and measures their progress.

mod adding;
mod model;
mod pins;
pub mod placement;
pub mod plan;
#[cfg(test)]
mod plan_tests;
mod progress;
pub mod throttle;

use client::{Admin, Result};
use types::TopicPartition;

pub use self::adding::{regular_replicas, without_adding};
pub use self::model::{BrokerInventory, brokers};
pub use self::pins::{start_planned, unpin};
use self::plan::PlannedReassignment;
pub use self::progress::{ReassignmentProgress, ReplicaSizes, in_progress};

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
