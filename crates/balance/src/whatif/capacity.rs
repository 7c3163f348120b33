//! The forecasts for `add`, `remove` and `grow`.

use std::collections::BTreeSet;
use std::sync::Arc;

use types::NodeId;

use super::ForecastInput;
use super::moves::{self, MovePurpose};
use super::projection::{disk_percent, resize_replica};
use super::query::{FailureTarget, WhatIfError, check_range};
use super::response::{MoveForecast, ScenarioForecast};
use super::targets::TARGETS_MAX;
use crate::model::{BrokerModel, DirectoryModel, PlacementRole};
use crate::settings::{BalanceMode, MODE_KEY};
use crate::steps::BalanceGoal;

const ADDED_BROKERS_MAX: usize = 100;
const GROWTH_PERCENT_MAX: usize = 100_000;

pub(super) fn add(
    input: &ForecastInput<'_>,
    count: usize,
    rack: Option<&str>,
) -> Result<ScenarioForecast, WhatIfError> {
    check_range("the number of new brokers", count, ADDED_BROKERS_MAX)?;
    let capacity = |broker: &&BrokerModel| -> u128 {
        broker
            .directories
            .iter()
            .map(|directory| u128::from(directory.capacity_bytes))
            .sum()
    };
    let smallest = input
        .model
        .brokers
        .iter()
        .filter(|broker| !broker.directories.is_empty())
        .min_by_key(capacity);
    let directories: Vec<_> = smallest
        .into_iter()
        .flat_map(|broker| broker.directories.clone())
        .map(|directory| DirectoryModel {
            used_bytes: 0,
            deleted_bytes: 0,
            is_cordoned: false,
            ..directory
        })
        .collect();
    let mut taken = input.nodes();
    taken.extend(input.model.brokers.iter().map(|broker| broker.id));
    let highest = input.model.brokers.last().map_or(0, |broker| broker.id.0);
    let free_ids = (highest..=i32::MAX)
        .chain(0..highest)
        .map(NodeId)
        .filter(|id| !taken.contains(id));
    let mut racks = input.racks();
    let is_new_rack = rack.is_some_and(|rack| !racks.contains_key(rack));
    let rack = rack.map(Arc::<str>::from);
    let mut after = input.model.clone();
    for id in free_ids.take(count) {
        let rack = rack.clone().or_else(|| {
            let (name, brokers) = racks.iter_mut().min_by_key(|(_, brokers)| brokers.len())?;
            brokers.push(id);
            Some(Arc::from(*name))
        });
        after.brokers.push(BrokerModel {
            id,
            rack,
            directories: directories.clone(),
            ..BrokerModel::default()
        });
    }
    after.brokers.sort_by_key(|broker| broker.id);

    let mut scenario = moves::scenario(input, &after, MovePurpose::Goals(BalanceGoal::DiskUsage));
    let notes = &mut scenario.notes;
    notes.extend(smallest.map(|broker| {
        format!(
            "new brokers are assumed to have empty disks like those of broker {}",
            broker.id
        )
    }));
    notes.extend(
        rack.filter(|_| is_new_rack)
            .map(|rack| format!("rack {rack} is new")),
    );
    notes.extend(required_mode(
        input,
        scenario.moves.as_ref(),
        BalanceMode::Auto,
    ));
    Ok(scenario)
}

pub(super) fn remove(
    input: &ForecastInput<'_>,
    brokers: &[i32],
) -> Result<ScenarioForecast, WhatIfError> {
    check_range("the number of brokers", brokers.len(), TARGETS_MAX)?;
    let leaving: BTreeSet<_> = brokers.iter().copied().map(NodeId).collect();
    let mut after = input.model.clone();
    // Below the mode `heal`, a decommission leaves the replicas of dead brokers in place.
    for broker in &mut after.brokers {
        if broker.role == PlacementRole::Dead && input.settings.mode < BalanceMode::Heal {
            broker.role = PlacementRole::Away;
        }
    }
    for id in &leaving {
        let Some(broker) = after.brokers.iter_mut().find(|broker| broker.id == *id) else {
            let known = input.model.brokers.iter().map(|broker| broker.id);
            return Err(WhatIfError::unknown(FailureTarget::Broker(id.0), known));
        };
        broker.role = PlacementRole::Leaving;
    }
    let mut scenario = moves::scenario(input, &after, MovePurpose::Decommissioning(&leaving));
    scenario.problems.extend(
        scenario
            .moves
            .iter()
            .flat_map(|moves| moves.obstacles.clone()),
    );
    for id in leaving.iter().filter(|id| input.is_voter(**id)) {
        scenario.notes.push(format!(
            "node {id} is also a voter; run `kcli quorum remove-voter {id}` before you stop it"
        ));
    }
    Ok(scenario)
}

pub(super) fn grow(
    input: &ForecastInput<'_>,
    percent: u32,
) -> Result<ScenarioForecast, WhatIfError> {
    check_range("the load in percent", percent as usize, GROWTH_PERCENT_MAX)?;
    let scaled = |value: u64| value.saturating_mul(percent.into()) / 100;
    let mut after = input.model.clone();
    for broker in &mut after.brokers {
        if !broker.is_down && disk_percent(broker).is_none() {
            return Err(WhatIfError::UnknownDiskUsage(broker.id.0));
        }
        broker.follower_bytes_out = scaled(broker.follower_bytes_out);
    }
    for partition in after
        .topics
        .iter_mut()
        .flat_map(|topic| &mut topic.partitions)
    {
        partition.bytes = scaled(partition.bytes);
        partition.bytes_in = scaled(partition.bytes_in);
        partition.bytes_out = scaled(partition.bytes_out);
        for replica in &mut partition.replicas {
            resize_replica(&mut after.brokers, replica, scaled(replica.bytes));
        }
    }
    let mut scenario = moves::scenario(input, &after, MovePurpose::Goals(BalanceGoal::DiskSpace));
    let relieves_disks = input.settings.mode >= BalanceMode::Heal;
    for broker in &scenario.brokers {
        let load = if relieves_disks {
            broker.settled
        } else {
            broker.after
        };
        if let Some(percent) = load.disk_percent.filter(|percent| *percent >= 100) {
            scenario.problems.push(format!(
                "a disk of broker {} would be full: the data needs {percent} % of it",
                broker.id
            ));
        }
    }
    scenario.notes.extend(required_mode(
        input,
        scenario.moves.as_ref(),
        BalanceMode::Heal,
    ));
    Ok(scenario)
}

/// A note if the balancer would not start the forecast moves by itself.
fn required_mode(
    input: &ForecastInput<'_>,
    moves: Option<&MoveForecast>,
    required: BalanceMode,
) -> Option<String> {
    let mode = input.settings.mode;
    let has_moves = moves.is_some_and(|moves| moves.replicas > 0);
    (has_moves && mode < required).then(|| {
        format!(
            "these moves need {MODE_KEY}={}, but the mode is {}",
            required.name(),
            mode.name()
        )
    })
}
