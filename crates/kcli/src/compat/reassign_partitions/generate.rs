//! `kafka-reassign-partitions --generate`, with the planner of `kcli partition rebalance`.

use std::sync::Arc;

use client::Admin;
use types::TopicPartition;

use super::file::{ReplicaAssignment, duplicate, plan_json};
use crate::cmd::partition::plan::{self, PartitionPlacement, PlanBroker, PlanBrokerRole};
use crate::failure::{CommandFailure, Result};
use crate::output::print_text;

/// Prints the assignment of the topics, and one that is balanced over the target brokers.
pub(super) async fn run(
    admin: &Admin,
    topics: &[String],
    targets: &[i32],
    is_rack_aware: bool,
) -> Result {
    if let Some(id) = duplicate(targets) {
        return Err(CommandFailure::failed(format!(
            "Broker list contains duplicate entries: [{id}]"
        )));
    }
    let mut current = ReplicaAssignment::new();
    for name in topics {
        let topic = crate::topics::find(admin.client(), name).await?;
        current.extend(topic.partitions.iter().map(|partition| {
            let name = TopicPartition::new(Arc::clone(&topic.name), partition.index);
            (name, partition.replicas.clone())
        }));
    }
    // During a reassignment the metadata lists old and new replicas together, which is more than the replication factor.
    for moving in admin.list_reassignments(None).await? {
        if let Some(replicas) = current.get_mut(&moving.partition) {
            *replicas = moving.origin();
        }
    }
    let cluster = admin.describe_cluster().await?;
    let target = |id: &i32| {
        let mut live = cluster
            .brokers
            .iter()
            .filter(|described| described.is_fenced != Some(true));
        let found = live.find(|described| described.broker.id == *id);
        let found =
            found.ok_or_else(|| CommandFailure::failed(format!("Unknown broker id {id}")))?;
        Ok(PlanBroker {
            id: *id,
            rack: found.broker.rack.clone().filter(|_| is_rack_aware),
            role: PlanBrokerRole::Open,
        })
    };
    let brokers = targets.iter().map(target).collect::<Result<Vec<_>>>()?;
    let proposed = propose(&current, &brokers)?;
    print_text(&format!(
        "Current partition replica assignment\n{}\n\nProposed partition reassignment configuration\n{}\n",
        plan_json(&current),
        plan_json(&proposed)
    ))
}

/// The planner moves replicas away from all brokers that are not in `brokers`.
fn propose(current: &ReplicaAssignment, brokers: &[PlanBroker]) -> Result<ReplicaAssignment> {
    let has_rack = |broker: &PlanBroker| broker.rack.is_some();
    if brokers.iter().any(has_rack) && !brokers.iter().all(has_rack) {
        return Err(
            CommandFailure::failed("Not all brokers have rack information.")
                .hint("add --disable-rack-aware to ignore racks"),
        );
    }
    let placed = current
        .iter()
        .map(|(partition, replicas)| PartitionPlacement {
            partition: partition.clone(),
            replicas: replicas.clone(),
        });
    let changes = plan::balance(&placed.collect::<Vec<_>>(), brokers).map_err(|lack| {
        CommandFailure::failed(format!(
            "{} has replication factor {}, but --broker-list names only {}",
            lack.partition, lack.replica_count, lack.broker_count
        ))
    })?;
    let mut proposed = current.clone();
    proposed.extend(
        changes
            .into_iter()
            .map(|change| (change.partition, change.to)),
    );
    Ok(proposed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn broker(id: i32, rack: Option<&str>) -> PlanBroker {
        PlanBroker {
            id,
            rack: rack.map(str::to_owned),
            role: PlanBrokerRole::Open,
        }
    }

    #[test]
    fn a_proposal_uses_only_the_target_brokers_and_spans_their_racks() {
        let current = (0..4).map(|index| (TopicPartition::new("t", index), vec![1, 2]));
        let current: ReplicaAssignment = current.collect();
        let brokers = [
            broker(2, Some("a")),
            broker(3, Some("a")),
            broker(4, Some("b")),
        ];
        let proposed = propose(&current, &brokers).expect("a plan");
        assert_eq!(proposed.len(), 4);
        for replicas in proposed.values() {
            assert!(
                replicas.len() == 2 && replicas.contains(&4) && !replicas.contains(&1),
                "{replicas:?}"
            );
        }
        assert!(propose(&current, &brokers[..1]).is_err());
        assert!(propose(&current, &[broker(2, Some("a")), broker(3, None)]).is_err());
    }
}
