//! `kcli config set`, `unset`, `append` and `remove`.

use std::time::Duration;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use client::admin::{AlterOp, ConfigEntry, Resource};
use inspect::config_values::{is_applied, is_set};
use tokio::time::Instant;

use super::{ConfigTarget, warnings};
use crate::complete;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::items::{self, ItemResult};
use crate::topics::config_value;

/// How long to wait for a broker to apply a change that the controller has accepted, unless `--timeout` is given.
const APPLIED_WITHIN: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

macro_rules! verb_with_values {
    ($(#[$doc:meta])* $name:ident, $op:ident) => {
        $(#[$doc])*
        #[derive(Debug, Args)]
        pub(crate) struct $name {
            /// The resource: topic/NAME, broker/ID, broker/default (all brokers), group/NAME or broker-logger/ID (log levels)
            #[arg(
                value_name = "TYPE/NAME",
                value_parser = ConfigTarget::parse,
                add = ArgValueCompleter::new(complete::resources)
            )]
            resource: ConfigTarget,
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
    /// The resource: topic/NAME, broker/ID, broker/default (all brokers), group/NAME or broker-logger/ID (log levels)
    #[arg(
        value_name = "TYPE/NAME",
        value_parser = ConfigTarget::parse,
        add = ArgValueCompleter::new(complete::resources)
    )]
    resource: ConfigTarget,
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
    resource: ConfigTarget,
    ops: Vec<(String, AlterOp)>,
}

/// Makes all changes or none, and prints the values before and after.
pub(crate) async fn run(change: ResourceConfigChange, context: &CommandContext) -> Result {
    let (target, mut ops) = (change.resource, change.ops);
    if matches!(target, ConfigTarget::Loggers(_)) {
        // Nodes accept levels only in upper case, whereas `RUST_LOG` has them in lower case.
        for (_, op) in &mut ops {
            if let AlterOp::Set(level) = op {
                level.make_ascii_uppercase();
            }
        }
    }
    let admin = target.admin(context).await?;
    // A user may be authorized to alter configs but not to describe them.
    let before = target.describe(&admin, true).await.ok();
    let warnings = match &target {
        ConfigTarget::Resource(resource) => {
            Box::pin(preview(&admin, resource, &ops, context)).await?
        }
        ConfigTarget::Loggers(_) => Vec::new(),
    };
    if let Err(error) = target.alter(&admin, &ops, context.is_dry_run).await {
        let keys = ops.iter().map(|(key, _)| key.as_str());
        return Err(target.explain(&admin, keys, error).await);
    }
    warnings
        .iter()
        .for_each(|warning| crate::output::note(warning));
    let is_idle = |key: &str, op: &AlterOp| match (&target, &before) {
        (ConfigTarget::Resource(resource), Some(before)) => {
            *op == AlterOp::Delete && !is_set(before, key, resource)
        }
        _ => false,
    };
    let (result, after) = if context.is_dry_run {
        ("would change", Vec::new())
    } else {
        (
            "changed",
            applied_values(&admin, &target, &ops, context).await,
        )
    };
    let before = before.as_deref().unwrap_or_default();
    for (key, op) in &ops {
        let why = || why_ignored(&after, key).or_else(|| why_ignored(before, key));
        if let Some(hint) = target.nearest_key(key) {
            context.remark(&format!("warning: {key} is not a known config; {hint}"));
        } else if *op != AlterOp::Delete
            && let Some(why) = why()
        {
            context.remark(&format!("{key}: {why}"));
        }
    }
    let items = ops.iter().map(|(key, op)| {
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
            .with("BEFORE", value_of(before, key))
            .with("AFTER", after)
    });
    items::finish(context, "KEY", &items.collect::<Vec<_>>())
}

/// The warnings to print once the change is accepted. Records are deleted by a default, which the user has not named,
/// only after a confirmation.
async fn preview(
    admin: &Admin,
    resource: &Resource,
    ops: &[(String, AlterOp)],
    context: &CommandContext,
) -> Result<Vec<String>> {
    let mut warnings = warnings::of_deleted_records(admin, resource, ops, context).await;
    let is_unset = ops.iter().any(|(_, op)| *op == AlterOp::Delete);
    if is_unset && !warnings.is_empty() && !context.is_dry_run {
        for warning in std::mem::take(&mut warnings) {
            crate::output::note(&warning);
        }
        let keys: Vec<&str> = ops.iter().map(|(key, _)| key.as_str()).collect();
        let question = format!("unset {}, which can delete records", keys.join(", "));
        context.confirm(&question).await?;
    }
    warnings.extend(warnings::of_change(admin, resource, ops).await);
    Ok(warnings)
}

/// The configs once a broker has applied the changes, or none if they cannot be described. A key that the broker has not
/// applied in time is left out with a warning, so that its old value is not printed as the new one.
async fn applied_values(
    admin: &Admin,
    target: &ConfigTarget,
    ops: &[(String, AlterOp)],
    context: &CommandContext,
) -> Vec<ConfigEntry> {
    let (started, limit) = (
        Instant::now(),
        context.timeout_given.unwrap_or(APPLIED_WITHIN),
    );
    loop {
        let Ok(mut configs) = target.describe(admin, true).await else {
            return Vec::new();
        };
        // A node changes its log levels before it responds.
        let ConfigTarget::Resource(resource) = target else {
            return configs;
        };
        let pending: Vec<&str> = ops
            .iter()
            .filter(|(key, op)| !is_applied(&configs, key, op, resource))
            .map(|(key, _)| key.as_str())
            .collect();
        if pending.is_empty() {
            return configs;
        }
        if started.elapsed() >= limit {
            context.remark(&format!(
                "warning: the change was accepted, but the broker does not show it yet; check with: \
                 kcli config get {target} {}",
                pending.join(" ")
            ));
            configs.retain(|config| !pending.contains(&config.name.as_str()));
            return configs;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The broker's explanation for a key that it accepts but does not use.
fn why_ignored<'c>(configs: &'c [ConfigEntry], key: &str) -> Option<&'c str> {
    let known = configs.iter().find(|config| config.name == key);
    let documentation = known?.documentation.as_deref()?;
    documentation
        .starts_with("No effect")
        .then_some(documentation)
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
    use client::admin::ConfigSource;

    use super::*;
    use crate::cmd::config::resource;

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
