//! `kcli config set`, `unset`, `append` and `remove`.

use std::time::Duration;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use client::admin::{AlterOp, ConfigEntry, ConfigSource, Resource, ResourceKind};
use tokio::time::Instant;

use super::resource;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::items::{self, ItemResult};
use crate::topics::config_value;

/// How long brokers may take to apply a change.
const TAKEN_OVER_WITHIN: Duration = Duration::from_secs(1);
const LOOK_EVERY: Duration = Duration::from_millis(20);

macro_rules! verb_with_values {
    ($(#[$doc:meta])* $name:ident, $op:ident) => {
        $(#[$doc])*
        #[derive(Debug, Args)]
        pub(crate) struct $name {
            /// The resource: topic/NAME, broker/ID, broker/default (all brokers) or group/NAME
            #[arg(
                value_name = "TYPE/NAME",
                value_parser = resource::parse,
                add = ArgValueCompleter::new(complete::resources)
            )]
            resource: Resource,
            /// The config names and their values
            #[arg(
                required = true,
                value_name = "KEY=VALUE",
                value_parser = config_value,
                add = ArgValueCompleter::new(complete::topic_settings)
            )]
            values: Vec<(String, String)>,
        }

        impl From<$name> for ResourceConfigChange {
            fn from(verb: $name) -> Self {
                let values = verb.values.into_iter();
                Self {
                    resource: verb.resource,
                    ops: values.map(|(key, value)| (key, AlterOp::$op(value))).collect(),
                }
            }
        }
    };
}

verb_with_values! {
    /// Set configs.
    Set, Set
}
verb_with_values! {
    /// Append values to list configs.
    Append, Append
}
verb_with_values! {
    /// Remove values from list configs.
    Remove, Subtract
}

/// Reset configs to their defaults.
#[derive(Debug, Args)]
pub(crate) struct ConfigUnsetArgs {
    /// The resource: topic/NAME, broker/ID, broker/default (all brokers) or group/NAME
    #[arg(
        value_name = "TYPE/NAME",
        value_parser = resource::parse,
        add = ArgValueCompleter::new(complete::resources)
    )]
    resource: Resource,
    /// The config names
    #[arg(required = true, value_name = "KEY", add = ArgValueCompleter::new(complete::config_keys))]
    keys: Vec<String>,
}

impl From<ConfigUnsetArgs> for ResourceConfigChange {
    fn from(unset: ConfigUnsetArgs) -> Self {
        let keys = unset.keys.into_iter();
        Self {
            resource: unset.resource,
            ops: keys.map(|key| (key, AlterOp::Delete)).collect(),
        }
    }
}

/// The changes to make.
#[derive(Debug)]
pub(crate) struct ResourceConfigChange {
    resource: Resource,
    ops: Vec<(String, AlterOp)>,
}

/// Makes all changes or none, and prints the values before and after.
pub(crate) async fn run(change: ResourceConfigChange, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let before = values(&admin, &change.resource).await;
    let altered = admin
        .alter_configs(&change.resource, &change.ops, context.is_dry_run)
        .await;
    if let Err(error) = altered {
        let keys = change.ops.iter().map(|(key, _)| key.as_str());
        return Err(resource::explain(&admin, &change.resource, keys, error).await);
    }
    let is_idle =
        |key: &str, op: &AlterOp| *op == AlterOp::Delete && !is_set(&before, key, &change.resource);
    let (result, after) = match context.is_dry_run {
        true => ("would change", Vec::new()),
        false => ("changed", changed_values(&admin, &change, &before).await),
    };
    for (key, op) in &change.ops {
        let why = || why_ignored(&after, key).or_else(|| why_ignored(&before, key));
        if let Some(hint) = resource::nearest_key(&change.resource, key) {
            context.remark(&format!("warning: {key} is not a known config; {hint}"));
        } else if *op != AlterOp::Delete
            && let Some(why) = why()
        {
            context.remark(&format!("{key}: {why}"));
        }
    }
    let items = change.ops.iter().map(|(key, op)| {
        let after = match context.is_dry_run {
            true => planned(op),
            false => value_of(&after, key),
        };
        let result = if is_idle(key, op) {
            "was not set"
        } else {
            result
        };
        ItemResult::done(key.as_str(), result)
            .of_config()
            .with("BEFORE", value_of(&before, key))
            .with("AFTER", after)
    });
    items::finish(context, "KEY", &items.collect::<Vec<_>>())
}

/// The values after the change. If the brokers do not show it in time, the values they show then.
async fn changed_values(
    admin: &Admin,
    change: &ResourceConfigChange,
    before: &[ConfigEntry],
) -> Vec<ConfigEntry> {
    let until = Instant::now() + TAKEN_OVER_WITHIN;
    loop {
        let now = values(admin, &change.resource).await;
        let is_taken_over = change.ops.iter().all(|(key, op)| match op {
            AlterOp::Set(value) => value_of(&now, key).as_ref() == Some(value),
            AlterOp::Delete if !is_set(before, key, &change.resource) => true,
            _ => value_of(&now, key) != value_of(before, key),
        });
        if is_taken_over || Instant::now() >= until {
            return now;
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

/// The values to print. If they cannot be described, the change is made all the same.
async fn values(admin: &Admin, resource: &Resource) -> Vec<ConfigEntry> {
    admin
        .describe_configs(resource, true)
        .await
        .unwrap_or_default()
}

/// The broker's explanation for a key that it accepts but does not use.
fn why_ignored<'c>(configs: &'c [ConfigEntry], key: &str) -> Option<&'c str> {
    let known = configs.iter().find(|config| config.name == key);
    let documentation = known?.documentation.as_deref()?;
    documentation
        .starts_with("No effect")
        .then_some(documentation)
}

/// Whether the key is set on this resource, and not only inherited. If the configs may not be described, every key
/// may be set.
fn is_set(configs: &[ConfigEntry], key: &str, resource: &Resource) -> bool {
    let own = match resource.kind {
        ResourceKind::Topic => ConfigSource::Topic,
        ResourceKind::Group => ConfigSource::Group,
        ResourceKind::Broker if resource.name.is_empty() => ConfigSource::DynamicDefaultBroker,
        ResourceKind::Broker => ConfigSource::DynamicBroker,
    };
    let mut set = configs.iter().filter(|config| config.source == own);
    configs.is_empty() || set.any(|config| config.name == key)
}

fn value_of(configs: &[ConfigEntry], key: &str) -> Option<String> {
    configs
        .iter()
        .find(|config| config.name == key)?
        .value
        .clone()
}

fn planned(op: &AlterOp) -> Option<String> {
    match op {
        AlterOp::Set(value) => Some(value.clone()),
        AlterOp::Append(value) => Some(format!("+ {value}")),
        AlterOp::Subtract(value) => Some(format!("- {value}")),
        AlterOp::Delete => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_topic_inherits_is_not_set_on_it() {
        let config = |source| ConfigEntry {
            name: "a".to_owned(),
            value: Some("1".to_owned()),
            source,
            is_read_only: false,
            is_sensitive: false,
            synonyms: Vec::new(),
            documentation: None,
        };
        let topic = resource::parse("topic/t").expect("a topic");
        assert!(is_set(&[config(ConfigSource::Topic)], "a", &topic));
        assert!(!is_set(&[config(ConfigSource::StaticBroker)], "a", &topic));
        assert!(!is_set(&[config(ConfigSource::Topic)], "b", &topic));
        assert!(is_set(&[], "a", &topic));
    }

    #[test]
    fn a_key_without_effect_is_told_in_the_brokers_words() {
        let config = |name: &str, documentation: &str| ConfigEntry {
            name: name.to_owned(),
            value: None,
            source: ConfigSource::Default,
            is_read_only: false,
            is_sensitive: false,
            synonyms: Vec::new(),
            documentation: Some(documentation.to_owned()),
        };
        let configs = [
            config("a", "No effect: no reason."),
            config("b", "Does much."),
        ];
        assert_eq!(why_ignored(&configs, "a"), Some("No effect: no reason."));
        assert_eq!(
            why_ignored(&configs, "b").or(why_ignored(&configs, "c")),
            None
        );
    }
}
