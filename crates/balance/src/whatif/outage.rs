//! The forecasts for `lose`, `stop` and `any`.

use std::collections::BTreeSet;

use types::{
    DirectoryId, OFFSETS_TOPIC, SCHEMAS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC,
    TopicPartition,
};

use super::ForecastInput;
use super::failover::{FailureKind, FailureOutcome, simulate_failure};
use super::impact::ImpairedPartitions;
use super::moves::{self, MovePurpose};
use super::projection;
use super::query::{FailureTarget, WhatIfError, joined};
use super::response::{CoordinatorForecast, PartitionSample, ScenarioForecast, WhatIfResponse};
use crate::balancer::wide_outage;
use crate::model::{ClusterModel, PlacementRole};
use crate::queries::LISTED_MAX;
use crate::settings::{BalanceMode, MODE_KEY};

const SERVICES: [(&str, &str); 4] = [
    (OFFSETS_TOPIC, "group coordinator"),
    (TRANSACTIONS_TOPIC, "transaction coordinator"),
    (SHARE_STATE_TOPIC, "share coordinator"),
    (SCHEMAS_TOPIC, "schema registry"),
];

/// The effects of a lost quorum that the state of the partitions does not show.
const NO_QUORUM_NOTES: [&str; 2] = [
    "without a quorum, producers, consumer groups and transactions continue only on partitions whose in-sync replicas \
     are all up, and a consumer whose offset is out of range waits",
    "without a quorum, share groups cannot start on new partitions, schemas cannot be changed or checked, and new idempotent \
     or transactional producers may have to wait for a producer ID",
];

pub(super) fn forecast(
    input: &ForecastInput<'_>,
    targets: &[FailureTarget],
    kind: FailureKind,
) -> Result<ScenarioForecast, WhatIfError> {
    let outcome = simulate_failure(input, targets, kind)?;
    let after = model_after(input.model, &outcome);
    let mut scenario = if kind == FailureKind::Stop || !outcome.quorum.has_majority {
        projection::scenario(input, &after, &after)
    } else {
        healing(input, &outcome, &after)
    };
    scenario.notes.extend(assumptions(input, targets, &outcome));
    if !outcome.quorum.has_majority {
        scenario.notes.extend(NO_QUORUM_NOTES.map(str::to_owned));
    }
    Ok(ScenarioForecast {
        problems: problems(&outcome),
        quorum: outcome.quorum,
        partitions: outcome.caused.sample(),
        leader_changes: outcome.leader_changes.len(),
        coordinators: coordinators(&outcome),
        ..scenario
    })
}

/// Replays each single failure, and plans only for the worst broker, disk and rack.
pub(super) fn worst_of_each_kind(input: &ForecastInput<'_>) -> Result<WhatIfResponse, WhatIfError> {
    let mut response = WhatIfResponse {
        existing: ImpairedPartitions::of(input.image).sample(),
        ..WhatIfResponse::default()
    };
    for targets in input.targets_by_kind() {
        let mut ranked = Vec::new();
        for target in targets {
            let outcome =
                simulate_failure(input, std::slice::from_ref(&target), FailureKind::Crash)?;
            if !problems(&outcome).is_empty() {
                response.single_points_of_failure.push(target.clone());
            }
            ranked.push((severity(&outcome), target));
        }
        if let Some((_, worst)) = ranked
            .into_iter()
            .rev()
            .max_by_key(|(severity, _)| *severity)
        {
            response.scenarios.push(ScenarioForecast {
                name: format!("lose {worst}"),
                ..forecast(input, &[worst], FailureKind::Crash)?
            });
        }
    }
    response.single_points_of_failure.truncate(LISTED_MAX);
    Ok(response)
}

fn severity(outcome: &FailureOutcome) -> [usize; 6] {
    let caused = &outcome.caused;
    [
        caused.lost.len() + caused.unclean_election.len(),
        usize::from(!outcome.quorum.has_majority),
        caused.offline.len(),
        caused.read_only.len(),
        caused.single_replica.len(),
        outcome.leader_changes.len(),
    ]
}

fn problems(outcome: &FailureOutcome) -> Vec<String> {
    let (quorum, caused) = (outcome.quorum, &outcome.caused);
    let mut problems = Vec::new();
    if !quorum.has_majority {
        problems.push(format!(
            "the metadata quorum would lose its majority, with {} of {} voters left",
            quorum.alive_after, quorum.voters
        ));
    }
    for (partitions, consequence) in [
        (&caused.lost, "lose the last complete replica"),
        (
            &caused.unclean_election,
            "elect an out-of-sync leader, which can lose records",
        ),
        (&caused.offline, "go offline"),
        (&caused.read_only, "reject acks=all"),
    ] {
        let sample = PartitionSample::of(partitions);
        if sample.count > 0 {
            let plural = if sample.count == 1 { "" } else { "s" };
            problems.push(format!(
                "{} partition{plural} would {consequence}: {}",
                sample.count,
                sample.examples()
            ));
        }
    }
    problems
}

fn coordinators(outcome: &FailureOutcome) -> Vec<CoordinatorForecast> {
    let affected = SERVICES.into_iter().filter_map(|(topic, service)| {
        let range = TopicPartition::new(topic, 0)..=TopicPartition::new(topic, i32::MAX);
        let unavailable: BTreeSet<_> = [&outcome.caused.offline, &outcome.caused.read_only]
            .into_iter()
            .flat_map(|partitions| partitions.range(range.clone()))
            .map(|name| name.partition)
            .collect();
        Some(CoordinatorForecast {
            service: service.to_owned(),
            topic: topic.to_owned(),
            partition_count: outcome.image.topic(topic)?.partition_count(),
            unavailable: unavailable.into_iter().take(LISTED_MAX).collect(),
            leader_changes: outcome.leader_changes.range(range).count(),
        })
    });
    affected
        .filter(|coordinator| coordinator.leader_changes > 0 || !coordinator.unavailable.is_empty())
        .collect()
}

/// The model with the leaders and ISRs of the failover, in which the failed brokers are dead.
fn model_after(model: &ClusterModel, outcome: &FailureOutcome) -> ClusterModel {
    let scope = &outcome.scope;
    let mut model = model.clone();
    for broker in &mut model.brokers {
        if scope.nodes.contains(&broker.id) {
            (broker.role, broker.is_down) = (PlacementRole::Dead, true);
        }
        for directory in &mut broker.directories {
            // Replicas refer to directories by position, so a failed one stays in the list.
            if scope.has_directory(broker.id, directory.id) {
                (directory.is_cordoned, directory.used_bytes) = (true, 0);
            }
        }
    }
    for topic in &mut model.topics {
        let registered = outcome.image.topic(&topic.name);
        for partition in &mut topic.partitions {
            let Some(state) = registered.and_then(|topic| topic.partition(partition.index)) else {
                continue;
            };
            partition.leader = state.leader.filter(|leader| !scope.stops(state, *leader));
            for replica in &mut partition.replicas {
                replica.is_in_sync = state.isr.contains(&replica.broker);
                replica.is_eligible = state.elr.contains(&replica.broker);
                if scope.destroys(state, replica.broker) {
                    (replica.directory, replica.bytes, replica.is_lost) = (None, 0, true);
                }
            }
        }
    }
    model
}

fn healing(
    input: &ForecastInput<'_>,
    outcome: &FailureOutcome,
    after: &ClusterModel,
) -> ScenarioForecast {
    let mut scenario = moves::scenario(input, after, MovePurpose::Healing(&outcome.scope));
    let scope = &outcome.scope;
    for broker in scope
        .directories
        .keys()
        .filter(|id| !scope.nodes.contains(id))
    {
        scenario.notes.push(format!("replicas on the failed disk of broker {broker} that no other broker can take are copied only after you replace the disk"));
    }
    let has_moves = scenario
        .moves
        .as_ref()
        .is_some_and(|moves| moves.replicas > 0);
    let has_target = scenario
        .brokers
        .iter()
        .any(|broker| broker.settled.replicas > broker.after.replicas);
    if has_moves && (has_target || !scope.nodes.is_empty()) {
        scenario.notes.push(healing_trigger(input, outcome));
    }
    scenario
}

fn healing_trigger(input: &ForecastInput<'_>, outcome: &FailureOutcome) -> String {
    let (settings, image) = (input.settings, &outcome.image);
    let brokers = input.model.brokers.iter().map(|broker| broker.id).collect();
    let reason = if settings.mode < BalanceMode::Heal {
        format!("{MODE_KEY} is {}", settings.mode.name())
    } else if let Some(outage) = wide_outage(image, &brokers) {
        outage
    } else {
        return format!(
            "healing would start after {} s",
            settings.dead_after.as_secs()
        );
    };
    format!("healing would wait for `kcli balance heal`, because {reason}")
}

/// What the metadata does not tell about this failure.
fn assumptions(
    input: &ForecastInput<'_>,
    targets: &[FailureTarget],
    outcome: &FailureOutcome,
) -> Vec<String> {
    let (image, scope) = (input.image, &outcome.scope);
    let mut notes = Vec::new();
    let mut controllers = input.nodes();
    controllers.retain(|id| image.broker(*id).is_none() && !scope.nodes.contains(id));
    if !controllers.is_empty()
        && targets
            .iter()
            .any(|target| matches!(target, FailureTarget::Rack(_)))
    {
        notes.push(format!(
            "the racks of dedicated controllers ({}) are unknown; add those that fail as node:ID",
            joined(controllers, ", ")
        ));
    }
    for &broker in scope.directories.keys() {
        if scope.wiped_nodes.contains(&broker) {
            notes.push(format!(
                "node {broker} would stop, because it has no other disk"
            ));
            continue;
        }
        if input.is_voter(broker) && !scope.nodes.contains(&broker) {
            notes.push(format!("if the disk also holds metadata.log.dir, node {broker} would stop; add broker:{broker} for that case"));
        }
        if image
            .partitions_of(broker)
            .any(|(_, _, partition)| partition.directory_of(broker) == DirectoryId::ZERO)
        {
            notes.push(format!("some replicas of broker {broker} are in an unknown directory, and are assumed to survive"));
        }
    }
    notes
}
