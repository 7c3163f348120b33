//! `kcli user delete`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use inspect::access::users::is_unknown_user;
use security::sasl::Hash;

use super::mechanism;
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

/// Delete SASL/SCRAM users, so that they can no longer authenticate. Their connections are closed, and their delegation
/// tokens are deleted. Their ACLs remain.
#[derive(Debug, Args)]
pub(crate) struct UserDeleteArgs {
    /// The users to delete
    #[arg(required = true, value_name = "USER", add = ArgValueCompleter::new(complete::users))]
    users: Vec<String>,
    /// Delete only the credentials for this mechanism
    #[arg(long, value_name = "NAME", value_parser = mechanism::parse)]
    mechanism: Option<Hash>,
    /// Do not fail if a user does not exist
    #[arg(long)]
    if_exists: bool,
}

/// Asks, and deletes them.
pub(crate) async fn run(delete: UserDeleteArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let names: Vec<&str> = delete.users.iter().map(String::as_str).collect();
    let (mut items, mut found) = (Vec::new(), Vec::new());
    for (user, logins) in admin.describe_users(Some(&names)).await? {
        let hashes: Vec<Hash> = match logins {
            Ok(logins) => {
                let all = logins.iter().map(|login| login.hash);
                all.filter(|hash| delete.mechanism.is_none_or(|wanted| wanted == *hash))
                    .collect()
            }
            Err(error) if is_unknown_user(&error) => Vec::new(),
            Err(error) => {
                items.push(ItemResult::failed(user, CommandFailure::from(error)));
                continue;
            }
        };
        match hashes.is_empty() {
            false => found.push((user, hashes)),
            true if delete.if_exists => items.push(ItemResult::done(user, "absent")),
            true => items.push(ItemResult::failed(&user, delete.unknown(&user))),
        }
    }
    if context.is_dry_run {
        let all = found.into_iter();
        items.extend(all.map(|(user, _)| ItemResult::done(user, "would be deleted")));
        return items::finish(context, "USER", &items);
    }
    if !found.is_empty() {
        let users: Vec<&str> = found.iter().map(|(user, _)| user.as_str()).collect();
        let plural = if users.len() == 1 { "user" } else { "users" };
        let what = format!("delete {plural} {}", users.join(", "));
        context.confirm(&what).await?;
        let credentials = found.iter().flat_map(|(user, hashes)| {
            let user = user.as_str();
            hashes.iter().map(move |hash| (user, *hash))
        });
        let credentials: Vec<_> = credentials.collect();
        let mut deleted = admin.delete_credentials(&credentials).await?;
        // A user with two passwords may have two results.
        deleted.sort_by(|a, b| (&a.0, a.1.is_ok()).cmp(&(&b.0, b.1.is_ok())));
        deleted.dedup_by(|a, b| a.0 == b.0);
        items.extend(deleted.into_iter().map(|(user, result)| match result {
            Ok(()) => ItemResult::done(user, "deleted"),
            Err(error) => ItemResult::failed(user, CommandFailure::from(error)),
        }));
    }
    items::finish(context, "USER", &items)
}

impl UserDeleteArgs {
    fn unknown(&self, user: &str) -> CommandFailure {
        let message = match self.mechanism {
            None => format!("user {user} does not exist"),
            Some(hash) => format!("user {user} has no password for {}", mechanism::name(hash)),
        };
        CommandFailure::failed(message).hint("see `kcli user list`")
    }
}
