//! `kafka-configs`: configs of topics, brokers and groups, log levels, quotas, and users with a password.

mod alter;
mod change;
mod describe;
mod entity;
mod loggers;

use std::ffi::OsString;

use clap::{Args, Parser};

use super::cluster::CompatBootstrapArgs;
use super::options;
use crate::failure::{CommandFailure, Result};
use change::CompatAlterConfigArgs;
use entity::{ConfigEntities, EntityShorthandArgs};

/// Describe and alter configs, log levels, client quotas and SCRAM credentials.
#[derive(Debug, Parser)]
#[command(name = "kafka-configs")]
struct Options {
    #[command(flatten)]
    cluster: CompatBootstrapArgs,
    #[command(flatten)]
    action: Action,
    /// The entity type: topics, brokers, broker-loggers, groups, users, clients or ips
    #[arg(long, value_name = "TYPE")]
    entity_type: Vec<String>,
    /// The entity name; use --entity-default for the defaults of the entity type
    #[arg(long, value_name = "NAME")]
    entity_name: Vec<String>,
    #[command(flatten)]
    short: EntityShorthandArgs,
    /// With --describe, include configs that have their default value
    #[arg(long, requires = "describe")]
    all: bool,
    #[command(flatten)]
    changes: CompatAlterConfigArgs,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
struct Action {
    /// Show the configs of entities
    #[arg(long)]
    describe: bool,
    /// Change the configs of an entity
    #[arg(long)]
    alter: bool,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    // The default takes its place among the names, so it is read as a name without letters.
    let named = words.iter().map(|word| match word.to_str() {
        Some("--entity-default" | "-entity-default") => "--entity-name=".into(),
        _ => word.clone(),
    });
    let options: Options = options::parse(&named.collect::<Vec<_>>())?;
    let entities = ConfigEntities::new(&options.entity_type, &options.entity_name, &options.short)?;
    if options.cluster.is_to_controllers() && !matches!(entities, ConfigEntities::Loggers(_)) {
        return Err(CommandFailure::usage(
            "--bootstrap-controller works only with --entity-type broker-loggers",
        ));
    }
    let changes = match options.action.alter {
        true => Some(options.changes.all()?),
        false => None,
    };
    options.cluster.work(async |admin| match &changes {
        Some(changes) => alter::run(&entities, changes, admin).await,
        None => describe::run(&entities, options.all, admin).await,
    })
}
