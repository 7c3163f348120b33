//! `kcli token delete`.

use clap::Args;
use types::ErrorCode;

use super::find::VisibleTokens;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

const GONE: ErrorCode = ErrorCode::DelegationTokenNotFound;

/// Expire delegation tokens immediately, so that clients can no longer authenticate with them.
#[derive(Debug, Args)]
pub(crate) struct TokenDeleteArgs {
    /// The token IDs
    #[arg(required = true, value_name = "TOKEN")]
    tokens: Vec<String>,
    /// Do not fail if a token does not exist
    #[arg(long)]
    if_exists: bool,
}

/// Asks, and ends them.
pub(crate) async fn run(delete: TokenDeleteArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let visible = VisibleTokens::ask(&admin).await?;
    let (mut items, mut found) = (Vec::new(), Vec::new());
    for id in &delete.tokens {
        match visible.find(id) {
            Ok(hmac) => found.push((id, hmac)),
            Err(_) if delete.if_exists => items.push(ItemResult::done(id, "absent")),
            Err(failure) => items.push(ItemResult::failed(id, failure)),
        }
    }
    if context.is_dry_run {
        let all = found.iter();
        items.extend(all.map(|(id, _)| ItemResult::done(*id, "would be deleted")));
        return items::finish(context, "TOKEN", &items);
    }
    if !found.is_empty() {
        let ids: Vec<&str> = found.iter().map(|(id, _)| id.as_str()).collect();
        let plural = if ids.len() == 1 { "token" } else { "tokens" };
        context
            .confirm(&format!("delete {plural} {}", ids.join(", ")))
            .await?;
    }
    for (id, hmac) in found {
        items.push(match admin.expire_token(hmac, None).await {
            Ok(()) => ItemResult::done(id, "deleted"),
            // This broker had not heard of its end.
            Err(error) if delete.if_exists && error.code() == Some(GONE) => {
                ItemResult::done(id, "absent")
            }
            Err(error) => ItemResult::failed(id, CommandFailure::from(error).at(id)),
        });
    }
    items::finish(context, "TOKEN", &items)
}
