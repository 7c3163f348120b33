//! `kcli token delete`.

use clap::Args;
use types::ErrorCode;

use super::find::Visible;
use crate::context::Context;
use crate::failure::{Failure, Result};
use crate::items::{self, Item};

const GONE: ErrorCode = ErrorCode::DelegationTokenNotFound;

/// Expire delegation tokens immediately, so that clients can no longer authenticate with them.
#[derive(Debug, Args)]
pub(crate) struct Delete {
    /// The token IDs
    #[arg(required = true, value_name = "TOKEN")]
    tokens: Vec<String>,
    /// Do not fail if a token does not exist
    #[arg(long)]
    if_exists: bool,
}

/// Asks, and ends them.
pub(crate) async fn run(delete: Delete, context: &Context) -> Result {
    let admin = context.admin().await?;
    let visible = Visible::ask(&admin).await?;
    let (mut items, mut found) = (Vec::new(), Vec::new());
    for id in &delete.tokens {
        match visible.find(id) {
            Ok(hmac) => found.push((id, hmac)),
            Err(_) if delete.if_exists => items.push(Item::done(id, "absent")),
            Err(failure) => items.push(Item::failed(id, failure)),
        }
    }
    if context.is_dry_run {
        let all = found.iter();
        items.extend(all.map(|(id, _)| Item::done(*id, "would be deleted")));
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
            Ok(()) => Item::done(id, "deleted"),
            // This broker had not heard of its end.
            Err(error) if delete.if_exists && error.code() == Some(GONE) => {
                Item::done(id, "absent")
            }
            Err(error) => Item::failed(id, Failure::from(error).at(id)),
        });
    }
    items::finish(context, "TOKEN", &items)
}
