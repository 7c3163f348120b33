//! Plans the configs of brokers and topics by their effective values.

use std::collections::BTreeMap;

use client::admin::{AlterOp, Resource, ResourceKind};
use config::{ConfigKey, ConfigKeyScope};
use inspect::config_values::{definition, is_same_value};
use inspect::record_deletion::RecordDeletion;

use super::{Planner, PruneScope, value_change};
use crate::cmd::manifest::change::{ChangeRequest, ResourceChange, ValueChange};
use crate::cmd::manifest::file::ConfigValues;
use crate::cmd::manifest::order::compacts_tiered;
use crate::cmd::manifest::state::{ConfigOverrides, ExistingTopic};
use crate::failure::{CommandFailure, Result};
use crate::nearest::config_key_hint;

impl Planner<'_> {
    /// All changes of the defaults are one request. It must be planned before the topics.
    ///
    /// The topic policy changes first, in a request of its own, so that the new rules apply to all other changes.
    pub(super) fn broker_configs(&mut self, desired: &ConfigValues) {
        let (rules, mut values): (Vec<_>, Vec<_>) = self
            .differences(
                &Resource::all_brokers(),
                desired,
                &self.cluster.broker_configs,
            )
            .into_iter()
            .partition(|value| value.key.starts_with(config::topic_policy::PREFIX));
        if let Some(change) =
            self.alter_configs(("broker", "default"), Resource::all_brokers(), rules)
        {
            change.precedes_defaults = true;
        }
        self.plan.defaults.0 = values.iter().map(ValueChange::operation).collect();
        let mut old = self.cluster.defaults.clone();
        old.broker.clear();
        let new = self.plan.defaults.applied(&old, &[]);
        for value in &mut values {
            let mut topic_keys = config::keys(ConfigKeyScope::Topic).iter();
            if let Some(key) =
                topic_keys.find(|key| key.synonym_names().first() == Some(&value.key.as_str()))
            {
                value.effective = [old.value(key.name()), new.value(key.name())];
            }
        }
        self.alter_configs(("broker", "default"), Resource::all_brokers(), values);
    }

    pub(super) fn topic_configs(
        &mut self,
        name: &str,
        desired: &ConfigValues,
        existing: &ExistingTopic,
    ) {
        let resource = Resource::topic(name);
        let mut values = self.differences(&resource, desired, &existing.configs);
        let operations: Vec<_> = values.iter().map(ValueChange::operation).collect();
        let old = &existing.sources;
        let new = self.plan.defaults.applied(old, &operations);
        self.plan.retention_times.add(name, old, &new);
        for value in &mut values {
            value.effective = [old.value(&value.key), new.value(&value.key)];
        }
        for deletion in RecordDeletion::between(old, &new) {
            self.plan
                .deletions
                .entry(deletion)
                .or_default()
                .push(name.to_owned());
        }
        let inherited = self.plan.defaults.as_overrides(&new);
        self.plan.new_configs.insert(name.to_owned(), new);
        let (early, late) = match self.plan.defaults.early(old, &operations) {
            Ok(early) => values
                .into_iter()
                .partition(|value| early.contains(&value.operation())),
            Err(refusal) => {
                self.add("alter", ("topic", name), values, Err(refusal));
                return;
            }
        };
        let changes_defaults = !self.plan.defaults.0.is_empty();
        if let Some(change) = self.alter_configs(("topic", name), resource.clone(), early) {
            change.precedes_defaults = changes_defaults;
        }
        if let Some(change) = self.alter_configs(("topic", name), resource.clone(), late) {
            let mut all = BTreeMap::from_iter(operations);
            all.extend(
                inherited
                    .into_iter()
                    .map(|(key, value)| (key, AlterOp::Set(value))),
            );
            change.validation = Some(ChangeRequest::AlterConfigs(
                resource,
                all.into_iter().collect(),
            ));
        }
    }

    /// A cluster rejects compaction as the default while a tiered topic inherits it, even if the plan exempts that topic first.
    pub(super) fn validate_defaults_after_exemptions(&mut self) {
        let plan = &mut self.plan;
        let mut operations = plan.defaults.0.clone();
        let Some((_, policy)) = operations
            .iter_mut()
            .find(|(key, _)| key == "log.cleanup.policy")
        else {
            return;
        };
        *policy = AlterOp::Set("delete".to_owned());
        let exemptions = self.cluster.topics.iter().filter_map(|(name, topic)| {
            let (old, new) = (&topic.sources, plan.new_configs.get(name)?);
            compacts_tiered(old, &plan.defaults.applied(old, &[]))
                .then(|| !compacts_tiered(old, new))
        });
        if exemptions.reduce(|all, is_exempt| all && is_exempt) == Some(true)
            && let Some(change) = plan
                .changes
                .iter_mut()
                .rfind(|change| change.kind == "broker")
        {
            change.validation = Some(ChangeRequest::AlterConfigs(
                Resource::all_brokers(),
                operations,
            ));
        }
    }

    fn alter_configs(
        &mut self,
        label: (&'static str, &str),
        resource: Resource,
        values: Vec<ValueChange>,
    ) -> Option<&mut ResourceChange> {
        if values.is_empty() {
            return None;
        }
        let request = ChangeRequest::AlterConfigs(
            resource,
            values.iter().map(ValueChange::operation).collect(),
        );
        Some(self.add("alter", label, values, Ok(request)))
    }

    /// The configs to set or remove on a resource itself.
    fn differences(
        &mut self,
        resource: &Resource,
        desired: &ConfigValues,
        existing: &ConfigOverrides,
    ) -> Vec<ValueChange> {
        let (scope, kind, name) = if resource.kind == ResourceKind::Topic {
            (ConfigKeyScope::Topic, "topic", resource.name.clone())
        } else {
            (ConfigKeyScope::Broker, "broker", "default".to_owned())
        };
        let mut values = Vec::new();
        for (key, value) in desired {
            let before = existing.0.get(key);
            if let Err(refusal) = require_comparable(scope, key, before) {
                // The value may be a secret, so the plan does not show it.
                let values = vec![value_change(key, None, None)];
                self.add("alter", (kind, &name), values, Err(refusal));
                continue;
            }
            let before = before.cloned().flatten();
            if !before
                .as_ref()
                .is_some_and(|before| is_same_value(scope, key, before, value))
            {
                values.push(value_change(key, before, Some(value.clone())));
            }
        }
        for (key, value) in existing
            .manageable()
            .filter(|(key, _)| !desired.contains_key(*key))
        {
            match value {
                Ok(value) => {
                    if self.prunes(PruneScope::Configs) {
                        values.push(value_change(key, Some(value.to_owned()), None));
                    }
                }
                Err(reason) => self
                    .plan
                    .remarks
                    .push(format!("note: {kind} {name}: {key} is kept: {reason}")),
            }
        }
        values
    }
}

/// Refuses a config whose value brokers do not return. It would differ in every run.
fn require_comparable(
    scope: ConfigKeyScope,
    key: &str,
    existing: Option<&Option<String>>,
) -> Result {
    let definition = definition(scope, key);
    let hint = "remove it from the file, and set it with `kcli config set`";
    if existing == Some(&None) || definition.is_some_and(ConfigKey::is_sensitive) {
        let message = format!("{key} is sensitive, so its value cannot be compared with the file");
        Err(CommandFailure::failed(message).hint(hint))
    } else if existing.is_none() && definition.is_none() && scope == ConfigKeyScope::Broker {
        // Brokers accept any key, and treat those that they do not know as sensitive.
        let failure = CommandFailure::failed(format!("{key} is not a known broker config"));
        Err(failure.hint(config_key_hint(scope, key).unwrap_or_else(|| hint.to_owned())))
    } else {
        Ok(())
    }
}
