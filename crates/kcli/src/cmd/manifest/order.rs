//! Orders the config changes of a topic around a change of the brokers' defaults.
//!
//! ```text
//! old state ─▶ early changes of topics ─▶ broker defaults ─▶ late changes of topics ─▶ new state
//! ```
//!
//! A run can stop anywhere, so no state in between may delete records that both the old and the new state keep.

use client::admin::{AlterOp, Resource};
use config::ConfigKeyScope;
use inspect::record_deletion::{DELETION_KEYS, RecordDeletion};
use inspect::topic_config_sources::TopicConfigSources;

use crate::failure::{CommandFailure, Result};

pub(super) type ConfigOperation = (String, AlterOp);

/// The topic configs that brokers validate against each other's effective values.
const DEPENDENT_KEYS: [&str; 8] = [
    "cleanup.policy",
    "retention.ms",
    "retention.bytes",
    "local.retention.ms",
    "local.retention.bytes",
    "remote.copy.lag.ms",
    "remote.copy.lag.bytes",
    "remote.log.copy.disable",
];

/// The changes of a plan to the configs of all brokers.
#[derive(Debug, Default)]
pub(super) struct BrokerDefaultChanges(pub(super) Vec<ConfigOperation>);

impl BrokerDefaultChanges {
    /// The configs of a topic after these changes and its own.
    pub(super) fn applied(
        &self,
        old: &TopicConfigSources,
        operations: &[ConfigOperation],
    ) -> TopicConfigSources {
        with_overrides(old, operations).altered(&Resource::all_brokers(), &self.0)
    }

    /// Those of a topic's operations that must precede these changes.
    ///
    /// Overrides are normally set early and removed late, so that each config has its old or its new value at all times.
    /// That can still combine a new `cleanup.policy` with an old `retention.ms`, so the other orders of such related
    /// configs are tried next.
    ///
    /// # Errors
    /// The new state is invalid, or no order is both valid and safe.
    pub(super) fn early(
        &self,
        old: &TopicConfigSources,
        operations: &[ConfigOperation],
    ) -> Result<Vec<ConfigOperation>> {
        let related = || DELETION_KEYS.iter().chain(&DEPENDENT_KEYS);
        let keys = operations.iter().map(|(key, _)| key);
        let movable: Vec<&String> = keys
            .filter(|key| related().any(|other| other == key))
            .collect();
        // Each bit of `moved` takes one movable operation to the other side.
        let candidate = |moved: u32| -> Vec<ConfigOperation> {
            let is_early = |(key, operation): &&ConfigOperation| {
                let bit = movable.iter().position(|other| *other == key);
                let is_late = *operation == AlterOp::Delete && self.affects(key);
                is_late == bit.is_some_and(|bit| moved & (1 << bit) != 0)
            };
            operations.iter().filter(is_early).cloned().collect()
        };
        if operations.is_empty() || !related().any(|key| self.affects(key)) {
            return Ok(candidate(0));
        }
        let new = self.applied(old, operations);
        check(old, &new)?;
        let is_safe = |state: &TopicConfigSources| {
            let kept_by_new = RecordDeletion::between(&new, state);
            !RecordDeletion::between(old, state)
                .iter()
                .any(|deletion| kept_by_new.contains(deletion))
        };
        let found = (0..1 << movable.len()).map(candidate).find(|early| {
            let (first, second) = (with_overrides(old, early), self.applied(old, early));
            (early.is_empty() || check(old, &first).is_ok())
                && !compacts_tiered(&first, &second)
                && check(&second, &new).is_ok()
                && is_safe(&first)
                && is_safe(&second)
        });
        found.ok_or_else(|| {
            CommandFailure::failed("its configs cannot safely change in the same run as the broker defaults")
                .hint("first apply a file that sets its cleanup policy and retention limits explicitly, without brokerConfigs")
        })
    }

    /// The new defaults that a topic inherits in the state `new`, as topic configs. With them, a cluster that still has
    /// the old defaults validates the new state.
    pub(super) fn as_overrides(&self, new: &TopicConfigSources) -> Vec<(String, String)> {
        let keys = DEPENDENT_KEYS
            .into_iter()
            .filter(|key| self.affects(key) && !new.topic.contains_key(*key));
        keys.filter_map(|key| Some((key.to_owned(), new.value(key)?)))
            .collect()
    }

    fn affects(&self, topic_key: &str) -> bool {
        config::key(ConfigKeyScope::Topic, topic_key).is_some_and(|key| {
            self.0
                .iter()
                .any(|(name, _)| key.synonym_names().contains(&name.as_str()))
        })
    }
}

fn with_overrides(
    topic: &TopicConfigSources,
    operations: &[ConfigOperation],
) -> TopicConfigSources {
    topic.altered(&Resource::topic(""), operations)
}

/// The checks of effective values that a controller makes when a topic's configs change.
fn check(before: &TopicConfigSources, after: &TopicConfigSources) -> Result {
    if compacts_tiered(before, after) {
        return Err(CommandFailure::failed(
            "a tiered topic cannot become compacted",
        ));
    }
    let was_tiered = before.effective().remote.storage_enable;
    let checked = after.with_layers(|layers| config::topic::check_remote(layers, was_tiered));
    checked.map_err(|error| CommandFailure::failed(error.to_string()))
}

/// Whether a tiered topic becomes compacted, which controllers also reject in a change of the defaults.
pub(super) fn compacts_tiered(before: &TopicConfigSources, after: &TopicConfigSources) -> bool {
    let before = before.effective();
    before.remote.storage_enable && !before.cleanup_compact && after.effective().cleanup_compact
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};
    use serde_json::json;

    use super::super::change::ChangeRequest;
    use super::super::file::{ClusterManifest, ConfigValues};
    use super::super::plan::{ManifestPlan, PruneScope};
    use super::super::state::{ClusterResources, ConfigOverrides, ExistingTopic};
    use super::*;

    const UNCLEAN: &str = "unclean.leader.election.enable";
    const CHOICES: [(&str, &[&str]); 5] = [
        ("cleanup.policy", &["delete", "compact", "compact,delete"]),
        ("retention.ms", &["-1", "10", "20", "30"]),
        ("retention.bytes", &["-1", "10", "20"]),
        ("local.retention.ms", &["-2", "5", "15"]),
        (UNCLEAN, &["true", "false"]),
    ];

    fn configs(random: &mut StdRng, prefix: &str) -> ConfigValues {
        let pairs = CHOICES.iter().filter_map(|(key, values)| {
            let value = values.get(random.random_range(0..2 * values.len()))?;
            let prefix = if *key == UNCLEAN { "" } else { prefix };
            Some((format!("{prefix}{key}"), (*value).to_owned()))
        });
        pairs.collect()
    }

    /// How much a topic keeps by age, by size, by key and in an election. It does not use [`RecordDeletion`].
    fn kept(state: &TopicConfigSources) -> [i64; 4] {
        let topic = state.effective();
        let limit = |limit: Option<i64>| limit.filter(|_| topic.cleanup_delete).unwrap_or(i64::MAX);
        [
            limit(topic.retention_ms),
            limit(topic.retention_bytes),
            i64::from(!topic.cleanup_compact),
            i64::from(!topic.unclean_leader_election_enable),
        ]
    }

    fn cluster(state: &TopicConfigSources) -> ClusterResources {
        let overrides = |values: &ConfigValues| {
            ConfigOverrides(
                values
                    .clone()
                    .into_iter()
                    .map(|(key, value)| (key, Some(value)))
                    .collect(),
            )
        };
        let topic = ExistingTopic {
            configs: overrides(&state.topic),
            sources: state.clone(),
            ..ExistingTopic::default()
        };
        ClusterResources {
            broker_configs: overrides(&state.cluster),
            topics: [("t".to_owned(), topic)].into(),
            ..ClusterResources::default()
        }
    }

    #[test]
    fn after_any_prefix_of_a_plan_a_topic_keeps_what_both_the_old_and_the_new_state_keep() {
        let mut refused_seeds = Vec::new();
        for seed in 0..1000 {
            let random = &mut StdRng::seed_from_u64(seed);
            let [file, defaults, new_defaults, mut topic, mut new_topic] =
                ["log.", "log.", "log.", "", ""].map(|prefix| configs(random, prefix));
            if random.random_bool(0.3) {
                for configs in [&mut topic, &mut new_topic] {
                    configs.insert("remote.storage.enable".to_owned(), "true".to_owned());
                }
            }
            let text = json!({"brokerConfigs": new_defaults, "topics": [{"name": "t", "configs": new_topic}]});
            let manifest = ClusterManifest::parse(text.to_string().as_bytes()).expect("valid");
            let old = TopicConfigSources {
                topic,
                cluster: defaults,
                file,
                ..TopicConfigSources::default()
            };
            let prune = random.random_bool(0.7).then_some(PruneScope::Configs);
            let mut new = old.clone();
            if prune.is_some() {
                new.topic.clear();
                new.cluster.clear();
            }
            new.topic.extend(new_topic);
            new.cluster.extend(new_defaults);
            if check(&old, &old).and(check(&old, &new)).is_err() {
                continue;
            }
            let plan = ManifestPlan::new(&manifest, &cluster(&old), prune.as_slice());
            if plan.changes.iter().any(|change| change.failure().is_some()) {
                refused_seeds.push(seed);
                continue;
            }
            let (kept_before, kept_after) = (kept(&old), kept(&new));
            let is_loss = (0..3).any(|index| kept_after[index] < kept_before[index]);
            assert_eq!(plan.deletions.is_empty(), !is_loss, "seed {seed}");
            let mut state = old;
            for change in &plan.changes {
                let Some(ChangeRequest::AlterConfigs(resource, operations)) = change.request()
                else {
                    panic!("seed {seed}: {change:?}");
                };
                let next = state.altered(resource, operations);
                assert!(
                    change.kind == "broker" || check(&state, &next).is_ok(),
                    "seed {seed}"
                );
                state = next;
                for (index, now) in kept(&state).into_iter().enumerate() {
                    assert!(
                        now >= kept_before[index].min(kept_after[index]),
                        "seed {seed}: {state:?}"
                    );
                }
            }
            assert_eq!(
                (state.topic, state.cluster),
                (new.topic, new.cluster),
                "seed {seed}"
            );
        }
        assert!(refused_seeds.len() < 5, "{refused_seeds:?}");
    }
}
