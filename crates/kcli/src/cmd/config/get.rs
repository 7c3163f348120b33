//! `kcli config get`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::ConfigEntry;

use super::{ConfigTarget, describe};
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};

/// Show the values of the named configs.
#[derive(Debug, Args)]
pub(crate) struct ConfigGetArgs {
    /// The resource: topic/NAME, broker/ID, broker/default (all brokers), group/NAME or broker-logger/ID (log levels)
    #[arg(
        value_name = "TYPE/NAME",
        value_parser = ConfigTarget::parse,
        add = ArgValueCompleter::new(complete::resources)
    )]
    resource: ConfigTarget,
    /// The config names [default: all configs]
    #[arg(value_name = "KEY", add = ArgValueCompleter::new(complete::config_keys))]
    keys: Vec<String>,
}

/// Shows them.
pub(crate) async fn run(get: ConfigGetArgs, context: &CommandContext) -> Result {
    let admin = get.resource.admin(context).await?;
    let configs = match get.resource.describe(&admin, false).await {
        Ok(configs) => configs,
        Err(error) => {
            let keys = get.keys.iter().map(String::as_str);
            return Err(get.resource.explain(&admin, keys, error).await);
        }
    };
    let mut shown: Vec<&ConfigEntry> = Vec::new();
    for key in &get.keys {
        let found = configs.iter().find(|config| config.name == *key);
        shown.push(found.ok_or_else(|| {
            CommandFailure::failed(format!("{} has no config {key}", get.resource))
                .hint_if(get.resource.nearest_key(key))
        })?);
    }
    if get.keys.is_empty() {
        shown = configs.iter().collect();
    }
    describe::print(&shown, false, context)
}
