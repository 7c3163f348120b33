//! `kcli config describe`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::{ConfigEntry, ConfigSource};
use serde_json::json;

use super::ConfigTarget;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{FieldValue, RowFields, TableCell, fact};

/// Show the configs that are set, or all configs with --all.
#[derive(Debug, Args)]
pub(crate) struct ConfigDescribeArgs {
    /// The resource: topic/NAME, broker/ID, broker/default (all brokers), group/NAME or broker-logger/ID (log levels)
    #[arg(
        value_name = "TYPE/NAME",
        value_parser = ConfigTarget::parse,
        add = ArgValueCompleter::new(complete::resources)
    )]
    pub(crate) resource: ConfigTarget,
    /// Include configs that have their default value
    #[arg(long)]
    pub(crate) all: bool,
    /// Show the documentation of each config
    #[arg(long)]
    pub(crate) docs: bool,
}

/// Describes it.
pub(crate) async fn describe(describe: ConfigDescribeArgs, context: &CommandContext) -> Result {
    let admin = describe.resource.admin(context).await?;
    let configs = match describe.resource.describe(&admin, describe.docs).await {
        Ok(configs) => configs,
        Err(error) => {
            let no_keys = std::iter::empty();
            return Err(describe.resource.explain(&admin, no_keys, error).await);
        }
    };
    let is_shown = |config: &&ConfigEntry| describe.all || is_set(config);
    let shown: Vec<_> = configs.iter().filter(is_shown).collect();
    print(&shown, describe.docs, context)?;
    if shown.is_empty() {
        context.remark("no config is overridden; add --all to include the defaults");
    }
    Ok(())
}

fn is_set(config: &ConfigEntry) -> bool {
    config.source != ConfigSource::Default
}

/// Prints configs with their source.
pub(super) fn print(configs: &[&ConfigEntry], with_docs: bool, context: &CommandContext) -> Result {
    let rows = RowFields::new(|config: &&ConfigEntry| config.name.clone())
        .text("KEY", "name", |config| fact(&config.name))
        .text("VALUE", "value", |config| {
            fact(&config.value).shown(value(config))
        })
        .text("SOURCE", "source", |config| fact(config.source.name()))
        .wide("READ ONLY", "isReadOnly", |config| {
            fact(config.is_read_only)
        })
        .json_only("isSensitive", |config| fact(config.is_sensitive))
        .wide("SYNONYMS", "synonyms", |config| synonyms(config));
    let documentation = |config: &&ConfigEntry| fact(&config.documentation);
    let rows = match with_docs {
        true => rows.text("DOCUMENTATION", "documentation", documentation),
        false => rows.json_only("documentation", documentation),
    };
    context.output.print(&rows.report(configs))
}

fn value(config: &ConfigEntry) -> TableCell {
    match config.is_sensitive {
        true => TableCell::from("(hidden)"),
        false => TableCell::config(&config.name, config.value.as_deref()),
    }
}

fn synonyms(config: &ConfigEntry) -> FieldValue {
    let all = || config.synonyms.iter();
    let json = all().map(|synonym| {
        json!({ "name": synonym.name, "value": synonym.value, "source": synonym.source.name() })
    });
    let texts = all().map(|s| format!("{}={}", s.name, s.value.as_deref().unwrap_or("-")));
    fact(json.collect::<Vec<_>>()).shown(TableCell::list(&texts.collect::<Vec<_>>()))
}
