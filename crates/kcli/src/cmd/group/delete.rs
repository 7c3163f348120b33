//! `kcli group delete`.

use clap::Args;
use client::Error;
use inspect::groups::describe;
use types::ErrorCode;

use super::names::{self, GroupIdArgs};
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

/// Delete groups and all their offsets. The groups must have no members.
#[derive(Debug, Args)]
pub(crate) struct GroupDeleteArgs {
    #[command(flatten)]
    groups: GroupIdArgs,
    /// Do not fail if a group does not exist
    #[arg(long)]
    if_exists: bool,
}

/// Asks, and deletes them.
pub(crate) async fn run(delete: GroupDeleteArgs, context: &CommandContext) -> Result {
    delete.groups.check()?;
    let admin = context.admin().await?;
    let names = delete.groups.names(&admin).await?;
    let groups: Vec<&str> = names.iter().map(String::as_str).collect();
    if context.is_dry_run {
        let mut items = Vec::new();
        for (name, result) in Box::pin(describe(&admin, &groups)).await? {
            items.push(match result.map(|described| described.group) {
                // Older brokers return a group with the state Dead for unknown groups.
                Ok(group) if group.state == "Dead" && delete.if_exists => {
                    ItemResult::done(name, "absent")
                }
                Ok(group) if group.state == "Dead" => {
                    let code = ErrorCode::GroupIdNotFound.to_wire();
                    let error = Error::refused(code, None, format!("group {name}"));
                    ItemResult::failed(&name, names::explain(&admin, &name, error).await)
                }
                Ok(group) if group.members.is_empty() => ItemResult::done(name, "would be deleted"),
                Ok(group) => {
                    let count = group.members.len();
                    let failure =
                        CommandFailure::failed(format!("group {name} has {count} members"));
                    ItemResult::failed(name, failure)
                }
                Err(error) if delete.if_exists && is_absent(&error) => {
                    ItemResult::done(name, "absent")
                }
                Err(error) => ItemResult::failed(&name, names::explain(&admin, &name, error).await),
            });
        }
        return items::finish(context, "GROUP", &items);
    }
    let plural = if names.len() == 1 { "group" } else { "groups" };
    let list = names.join(", ");
    context
        .confirm(&format!(
            "delete {plural} {list} with all committed offsets"
        ))
        .await?;
    let mut items = Vec::new();
    for (name, result) in admin.delete_groups(&groups).await? {
        items.push(match result {
            Ok(()) => ItemResult::done(name, "deleted"),
            Err(error) if delete.if_exists && is_absent(&error) => ItemResult::done(name, "absent"),
            Err(error) => ItemResult::failed(&name, names::explain(&admin, &name, error).await),
        });
    }
    items::finish(context, "GROUP", &items)
}

fn is_absent(error: &Error) -> bool {
    error.code() == Some(ErrorCode::GroupIdNotFound)
}
