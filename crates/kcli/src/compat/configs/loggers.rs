//! `--entity-type broker-loggers`: the log levels of one broker or controller.

use client::Admin;

use super::change::ConfigKeyChange;
use super::describe::tell;
use crate::compat::message::refused;
use crate::failure::Result;
use crate::output::print_text;

/// Shows the level of every logger. `all` changes only the heading.
pub(super) async fn describe(node_id: i32, all: bool, admin: &Admin) -> Result {
    let loggers = admin.describe_loggers(node_id).await.map_err(refused)?;
    let which = if all { "All" } else { "Dynamic" };
    let mut text = format!("{which} configs for broker-logger {node_id} are:\n");
    loggers.iter().for_each(|logger| tell(logger, &mut text));
    print_text(&text)
}

/// Sets and deletes levels.
pub(super) async fn alter(node_id: i32, changes: &[ConfigKeyChange], admin: &Admin) -> Result {
    let altered = admin.alter_loggers(node_id, changes, false).await;
    altered.map_err(refused)?;
    print_text(&format!(
        "Completed updating config for broker-logger {node_id}.\n"
    ))
}
