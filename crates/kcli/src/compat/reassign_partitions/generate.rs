//! `kafka-reassign-partitions --generate`, with the planner of `kcli partition rebalance`.

use std::sync::Arc;

use balance::model::{ClusterModel, PlacementRole};
use balance::settings::BalanceSettings;
use client::Admin;
use types::TopicPartition;

use super::file::{ReplicaAssignment, duplicate, plan_json};
use crate::cmd::partition::placement::PlacementSnapshot;
use crate::cmd::partition::plan::{self, LocalPlan};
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
    let now = PlacementSnapshot::snapshot(admin).await?;
    // During a reassignment the metadata lists old and new replicas together, which is more than the replication factor.
    for (name, replicas) in &mut current {
        if let Some(moving) = now.moving(name) {
            *replicas = moving.origin();
        }
    }
    let cluster = admin.describe_cluster().await?;
    let inventory = inspect::reassignments::brokers(admin, &cluster, &[]).await;
    let mut model = inventory.model(&now, |name| current.contains_key(name));
    restrict(&mut model, targets, is_rack_aware)?;
    let mut proposed = current.clone();
    proposed.extend(propose(&model, &inventory.settings)?);
    print_text(&format!(
        "Current partition replica assignment\n{}\n\nProposed partition reassignment configuration\n{}\n",
        plan_json(&current),
        plan_json(&proposed)
    ))
}

/// Makes all brokers but the targets leave, and reverts ongoing reassignments, which the proposal replaces.
fn restrict(model: &mut ClusterModel, targets: &[i32], is_rack_aware: bool) -> Result {
    let is_live = |id: i32| {
        model
            .brokers
            .iter()
            .any(|broker| broker.id.0 == id && !broker.is_down)
    };
    if let Some(id) = targets.iter().find(|id| !is_live(**id)) {
        return Err(CommandFailure::failed(format!("Unknown broker id {id}")));
    }
    let mut with_rack = 0;
    for broker in &mut model.brokers {
        broker.rack.take_if(|_| !is_rack_aware);
        if targets.contains(&broker.id.0) {
            broker.role = PlacementRole::Open;
            with_rack += usize::from(broker.rack.is_some());
        } else {
            broker.role = PlacementRole::Leaving;
        }
    }
    if with_rack != 0 && with_rack != targets.len() {
        return Err(
            CommandFailure::failed("Not all brokers have rack information.")
                .hint("add --disable-rack-aware to ignore racks"),
        );
    }
    for partition in model
        .topics
        .iter_mut()
        .flat_map(|topic| &mut topic.partitions)
    {
        partition.replicas.retain_mut(|replica| {
            replica.is_removing = false;
            !replica.is_adding
        });
    }
    plan::assume_recovery(model);
    Ok(())
}

/// The new replicas of the partitions that change.
fn propose(model: &ClusterModel, settings: &BalanceSettings) -> Result<ReplicaAssignment> {
    plan::check_broker_count(model).map_err(|lack| {
        CommandFailure::failed(format!(
            "{} has replication factor {}, but --broker-list names only {}",
            lack.partition, lack.replica_count, lack.broker_count
        ))
    })?;
    let plan = LocalPlan::for_topics(model, settings);
    if let Some(obstacle) = plan.evacuation_obstacle() {
        return Err(CommandFailure::failed(format!(
            "Cannot move all replicas to --broker-list: {obstacle}"
        )));
    }
    Ok(plan
        .changes
        .into_iter()
        .map(|change| (change.partition, change.to))
        .collect())
}

#[cfg(test)]
mod tests {
    use balance::model::{BrokerModel, PartitionModel, ReplicaModel, TopicModel};
    use types::NodeId;

    use super::*;

    /// Moves four partitions from brokers 1 and 2 to the targets.
    fn proposal(targets: &[i32]) -> Result<ReplicaAssignment> {
        let racks = [None, Some("a"), Some("a"), Some("b")];
        let brokers = (1..).zip(racks).map(|(id, rack)| BrokerModel {
            id: NodeId(id),
            rack: rack.map(Arc::from),
            ..BrokerModel::default()
        });
        let replicas = [1, 2].map(|id| ReplicaModel {
            broker: NodeId(id),
            is_in_sync: true,
            ..ReplicaModel::default()
        });
        let partitions = (0..4).map(|index| PartitionModel {
            index,
            replicas: replicas.to_vec(),
            leader: Some(NodeId(1)),
            ..PartitionModel::default()
        });
        let topic = TopicModel {
            name: "t".into(),
            partitions: partitions.collect(),
            ..TopicModel::default()
        };
        let mut model = ClusterModel {
            brokers: brokers.collect(),
            topics: vec![topic],
        };
        restrict(&mut model, targets, true)?;
        propose(&model, &BalanceSettings::default())
    }

    #[test]
    fn a_proposal_uses_only_the_target_brokers_and_spans_their_racks() {
        let proposed = proposal(&[2, 3, 4]).expect("a plan");
        assert_eq!(proposed.len(), 4);
        for replicas in proposed.values() {
            assert!(
                replicas.len() == 2 && replicas.contains(&4) && !replicas.contains(&1),
                "{replicas:?}"
            );
        }
        for (targets, reason) in [
            (&[2][..], "names only 1"),
            (&[1, 2], "rack information"),
            (&[2, 9], "Unknown broker id 9"),
        ] {
            assert!(
                proposal(targets)
                    .expect_err(reason)
                    .message
                    .contains(reason)
            );
        }
    }
}
