//! Compares a manifest with a cluster.

mod configs;

use std::collections::{BTreeMap, BTreeSet};

use clap::ValueEnum;
use client::admin::NewTopic;
use inspect::access::acls::check_acl;
use inspect::record_age::NewRetentionTimes;
use inspect::record_deletion::TopicsByDeletion;
use inspect::topic_config_sources::TopicConfigSources;
use security::acl::Acl;
use security::quota::{Kind, Limit};

use super::change::{ChangeRequest, ChangeStatus, ResourceChange, ValueChange};
use super::file::{ClusterManifest, DEFAULT_ENTITY, DesiredTopic};
use super::order::BrokerDefaultChanges;
use super::state::{ClusterResources, ExistingTopic, QuotasByEntity};
use crate::failure::{CommandFailure, Result};

const PARTITIONS: &str = "partitions";
const REPLICATION_FACTOR: &str = "replicationFactor";

/// What `--prune` may delete.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(super) enum PruneScope {
    /// Topics, with all their records
    Topics,
    /// Configs of the file's topics, and cluster-wide broker configs; their defaults apply again
    Configs,
    /// ACLs
    Acls,
    /// Quotas
    Quotas,
}

impl PruneScope {
    fn name(self) -> &'static str {
        match self {
            Self::Topics => "topics",
            Self::Configs => "configs",
            Self::Acls => "acls",
            Self::Quotas => "quotas",
        }
    }

    /// Refuses to prune a section that the file lacks: a truncated file must not delete everything of a kind.
    pub(super) fn require_sections(scopes: &[Self], manifest: &ClusterManifest) -> Result {
        let is_present = |scope: Self| match scope {
            Self::Topics => manifest.topics.is_some(),
            Self::Configs => manifest.topics.is_some() || manifest.broker_configs.is_some(),
            Self::Acls => manifest.acls.is_some(),
            Self::Quotas => manifest.quotas.is_some(),
        };
        let Some(&scope) = scopes.iter().find(|scope| !is_present(**scope)) else {
            return Ok(());
        };
        let name = scope.name();
        let failure = CommandFailure::usage(format!("--prune {name}: the file has no {name}"));
        let hint = format!("to delete all of them, add `{name}: []` to the file");
        Err(failure.hint_if((scope != Self::Configs).then_some(hint)))
    }
}

/// What it takes to make a cluster match a manifest.
#[derive(Debug, Default)]
pub(super) struct ManifestPlan {
    /// In the order of execution. Deletions come last, and those of ACLs at the very end, because they can take away
    /// the caller's own permissions.
    pub(super) changes: Vec<ResourceChange>,
    /// Warnings, and what the cluster has beyond the manifest and keeps.
    pub(super) remarks: Vec<String>,
    pub(super) defaults: BrokerDefaultChanges,
    /// The configs of the manifest's topics after the run.
    pub(super) new_configs: BTreeMap<String, TopicConfigSources>,
    /// The records that those configs delete, and the current ones keep.
    pub(super) deletions: TopicsByDeletion,
    /// The topics whose records decide whether they belong in `deletions`.
    pub(super) retention_times: NewRetentionTimes,
}

impl ManifestPlan {
    pub(super) fn new(
        manifest: &ClusterManifest,
        cluster: &ClusterResources,
        prune: &[PruneScope],
    ) -> Self {
        let mut planner = Planner {
            prune,
            cluster,
            plan: Self::default(),
            kept: BTreeMap::new(),
        };
        let warnings = cluster
            .warnings
            .iter()
            .map(|warning| format!("warning: {warning}"));
        planner.plan.remarks.extend(warnings);
        if let Some(configs) = &manifest.broker_configs {
            planner.broker_configs(configs);
        }
        if let Some(topics) = &manifest.topics {
            planner.topics(topics, &cluster.topics);
        }
        if let Some(quotas) = &manifest.quotas {
            planner.quotas(quotas, &cluster.quotas);
        }
        if let Some(acls) = &manifest.acls {
            planner.acls(acls, cluster.acls.as_ref());
        }
        planner.validate_defaults_after_exemptions();
        let Planner { mut plan, kept, .. } = planner;
        plan.changes.sort_by_key(|change| {
            (
                !change.precedes_defaults,
                change.action == "delete",
                change.kind == "acl",
            )
        });
        plan.remarks.extend(kept.iter().map(|(scope, count)| {
            let name = scope.name();
            format!("note: {name} that are not in the file: {count}; they are kept without --prune {name}")
        }));
        plan
    }
}

struct Planner<'a> {
    prune: &'a [PruneScope],
    cluster: &'a ClusterResources,
    plan: ManifestPlan,
    /// How many resources `--prune` would delete.
    kept: BTreeMap<PruneScope, usize>,
}

impl Planner<'_> {
    fn add(
        &mut self,
        action: &'static str,
        (kind, name): (&'static str, &str),
        values: Vec<ValueChange>,
        request: Result<ChangeRequest>,
    ) -> &mut ResourceChange {
        self.plan.changes.push(ResourceChange {
            action,
            kind,
            name: name.to_owned(),
            values,
            status: request.map_or_else(ChangeStatus::Refused, ChangeStatus::Planned),
            precedes_defaults: false,
            validation: None,
        });
        self.plan
            .changes
            .last_mut()
            .expect("a change was just added")
    }

    /// Whether a resource that is not in the file is deleted. If not, it is counted as kept.
    fn prunes(&mut self, scope: PruneScope) -> bool {
        let is_pruned = self.prune.contains(&scope);
        if !is_pruned {
            *self.kept.entry(scope).or_default() += 1;
        }
        is_pruned
    }

    fn topics(
        &mut self,
        desired: &BTreeMap<String, DesiredTopic>,
        existing: &BTreeMap<String, ExistingTopic>,
    ) {
        // The cluster validates each new topic alone, so it finds only collisions with existing ones.
        let mut created = BTreeMap::new();
        for (name, topic) in desired {
            match existing.get(name) {
                Some(existing) => self.alter_topic(name, topic, existing),
                None if let Some(other) = created.insert(name.replace('.', "_"), name) => {
                    let message = format!(
                        "it collides with topic {other}: names must differ in more than '.' and '_'"
                    );
                    self.add(
                        "create",
                        ("topic", name),
                        Vec::new(),
                        Err(CommandFailure::failed(message)),
                    );
                }
                None => self.create_topic(name, topic),
            }
        }
        for name in existing.keys().filter(|name| !desired.contains_key(*name)) {
            if mirror::settings::is_mirror_state_topic(name) {
                self.plan.remarks.push(format!(
                    "note: topic {name} is kept: it holds the state of a mirror"
                ));
            } else if self.prunes(PruneScope::Topics) {
                let request = ChangeRequest::DeleteTopic(name.clone());
                self.add("delete", ("topic", name), Vec::new(), Ok(request));
            }
        }
    }

    fn create_topic(&mut self, name: &str, topic: &DesiredTopic) {
        let counts = [
            (PARTITIONS, topic.partitions),
            (REPLICATION_FACTOR, topic.replication_factor.map(i32::from)),
        ];
        let counts = counts
            .into_iter()
            .filter_map(|(key, count)| Some((key, count?.to_string())));
        let configs = topic
            .configs
            .iter()
            .map(|(key, value)| (key.as_str(), value.clone()));
        let values = counts
            .chain(configs)
            .map(|(key, value)| value_change(key, None, Some(value)));
        let request = NewTopic {
            name: name.to_owned(),
            partition_count: topic.partitions,
            replication_factor: topic.replication_factor,
            assignment: Vec::new(),
            configs: topic.configs.clone(),
        };
        let mut new = self.plan.defaults.applied(&self.cluster.defaults, &[]);
        new.topic.clone_from(&topic.configs);
        let mut validation = request.clone();
        validation
            .configs
            .extend(self.plan.defaults.as_overrides(&new));
        self.plan.new_configs.insert(name.to_owned(), new);
        let change = self.add(
            "create",
            ("topic", name),
            values.collect(),
            Ok(ChangeRequest::CreateTopic(request)),
        );
        change.validation = Some(ChangeRequest::CreateTopic(validation));
    }

    fn alter_topic(&mut self, name: &str, topic: &DesiredTopic, existing: &ExistingTopic) {
        let before = i32::try_from(existing.partitions).unwrap_or(i32::MAX);
        if let Some(after) = topic.partitions.filter(|after| *after != before) {
            let request = if after > before {
                Ok(ChangeRequest::CreatePartitions(name.to_owned(), after))
            } else {
                let message =
                    format!("the partition count cannot be reduced from {before} to {after}");
                Err(CommandFailure::failed(message)
                    .hint(format!("set `{PARTITIONS}: {before}` in the file")))
            };
            let value = value_change(
                PARTITIONS,
                Some(before.to_string()),
                Some(after.to_string()),
            );
            self.add("alter", ("topic", name), vec![value], request);
        }
        let factors = &existing.replication_factors;
        let differs = |after: &i16| {
            factors
                .iter()
                .any(|factor| i16::try_from(*factor) != Ok(*after))
        };
        if let Some(after) = topic.replication_factor.filter(differs) {
            let before: Vec<String> = factors.iter().map(ToString::to_string).collect();
            let before = before.join(",");
            let message = format!(
                "changing the replication factor from {before} to {after} requires a reassignment"
            );
            let refusal = CommandFailure::failed(message).hint(format!(
                "run `kcli partition set-replication-factor {name} --to {after}` first"
            ));
            let value = value_change(REPLICATION_FACTOR, Some(before), Some(after.to_string()));
            self.add("alter", ("topic", name), vec![value], Err(refusal));
        }
        self.topic_configs(name, &topic.configs, existing);
    }

    fn quotas(&mut self, desired: &QuotasByEntity, existing: &QuotasByEntity) {
        let none = BTreeMap::new();
        let text = |limit: Option<&Limit>| limit.map(|limit| limit.get().to_string());
        for entity in desired
            .keys()
            .chain(existing.keys())
            .collect::<BTreeSet<_>>()
        {
            let before = existing.get(entity).unwrap_or(&none);
            let after = desired.get(entity).unwrap_or(&none);
            let (mut values, mut limits) = (Vec::new(), Vec::new());
            for kind in Kind::ALL {
                let (before, after) = (before.get(&kind), after.get(&kind));
                if before != after && (after.is_some() || self.prunes(PruneScope::Quotas)) {
                    values.push(value_change(kind.key(), text(before), text(after)));
                    limits.push((kind, after.copied()));
                }
            }
            let action = match (before.is_empty(), after.is_empty()) {
                _ if limits.is_empty() => continue,
                (true, _) => "create",
                (false, true) => "delete",
                (false, false) => "alter",
            };
            let parts = entity.parts();
            let parts = parts
                .map(|(kind, part)| format!("{kind}={}", part.name().unwrap_or(DEFAULT_ENTITY)));
            let name = parts.collect::<Vec<_>>().join(",");
            let request = ChangeRequest::AlterQuota(entity.clone(), limits);
            self.add(action, ("quota", &name), values, Ok(request));
        }
    }

    fn acls(&mut self, desired: &BTreeSet<Acl>, existing: Option<&BTreeSet<Acl>>) {
        for acl in desired {
            let request = match existing {
                Some(existing) if existing.contains(acl) => continue,
                Some(_) => check_acl(acl)
                    .map_err(|error| CommandFailure::failed(error.message).hint(error.hint))
                    .map(|()| ChangeRequest::CreateAcl(acl.clone())),
                None => Err(CommandFailure::failed("ACLs are disabled on this cluster")
                    .hint("set authorizer.class.name in the brokers' configuration files")),
            };
            self.add("create", ("acl", &acl.to_string()), Vec::new(), request);
        }
        for acl in existing.into_iter().flatten() {
            if !desired.contains(acl) && self.prunes(PruneScope::Acls) {
                let request = ChangeRequest::DeleteAcl(acl.clone());
                self.add("delete", ("acl", &acl.to_string()), Vec::new(), Ok(request));
            }
        }
    }
}

fn value_change(key: &str, before: Option<String>, after: Option<String>) -> ValueChange {
    ValueChange {
        key: key.to_owned(),
        before,
        after,
        ..ValueChange::default()
    }
}

#[cfg(test)]
mod tests {
    use super::super::state::ConfigOverrides;
    use super::*;

    fn overrides(pairs: &[(&str, Option<&str>)]) -> ConfigOverrides {
        let pair =
            |(key, value): &(&str, Option<&str>)| ((*key).to_owned(), value.map(str::to_owned));
        ConfigOverrides(pairs.iter().map(pair).collect())
    }

    #[test]
    fn pruning_keeps_sensitive_configs_and_throttles_and_names_them() {
        let throttle = "leader.replication.throttled.replicas";
        let topic = ExistingTopic {
            configs: overrides(&[
                (throttle, Some("0:1")),
                (config::MIRROR_SOURCE_CONFIG, Some("c/t")),
                ("retention.ms", Some("5")),
            ]),
            ..ExistingTopic::default()
        };
        let cluster = ClusterResources {
            broker_configs: overrides(&[("kcli.roll.node.1.waits", None)]),
            topics: BTreeMap::from([("t".to_owned(), topic)]),
            ..ClusterResources::default()
        };
        let manifest =
            ClusterManifest::parse(b"brokerConfigs: {}\ntopics: [{name: t}]").expect("valid");
        let plan = ManifestPlan::new(&manifest, &cluster, &[PruneScope::Configs]);
        let values = plan.changes.iter().flat_map(|change| &change.values);
        let keys: Vec<&str> = values.map(|value| value.key.as_str()).collect();
        assert_eq!(keys, ["retention.ms"]);
        let remarks = plan.remarks.join("\n");
        assert!(
            remarks.contains(throttle) && remarks.contains("kcli.roll.node.1.waits"),
            "{remarks}"
        );
    }

    #[test]
    fn a_new_topic_is_validated_with_the_new_defaults_but_does_not_store_them() {
        let text = b"brokerConfigs: {log.retention.ms: 90}\ntopics: [{name: t}]";
        let manifest = ClusterManifest::parse(text).expect("valid");
        let plan = ManifestPlan::new(&manifest, &ClusterResources::default(), &[]);
        let change = &plan.changes[1];
        let retention =
            [change.validation.as_ref(), change.request()].map(|request| match request {
                Some(ChangeRequest::CreateTopic(topic)) => {
                    topic.configs.get("retention.ms").map(String::as_str)
                }
                other => panic!("{other:?}"),
            });
        assert_eq!(retention, [Some("90"), None]);
    }

    #[test]
    fn acls_are_refused_without_an_authorizer() {
        let text = b"acls: [{principal: 'User:a', kind: cluster, operations: [alter]}]";
        let manifest = ClusterManifest::parse(text).expect("valid");
        let plan = ManifestPlan::new(&manifest, &ClusterResources::default(), &[]);
        let refusal = plan.changes[0].failure().expect("refused");
        assert!(refusal.message.contains("disabled"), "{refusal}");
    }
}
