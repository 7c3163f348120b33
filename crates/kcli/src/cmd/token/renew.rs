//! `kcli token renew`.

use std::time::Duration;

use clap::Args;

use super::find::VisibleTokens;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::time_spec;

const EXAMPLES: &str = "\
Examples:
  kcli token renew 25MHMRiSSWuvOdJU_9iVGw
  kcli token renew 25MHMRiSSWuvOdJU_9iVGw --lifetime 12h

`kcli token list` shows the time until which each token can be renewed.";

/// Renew delegation tokens to extend their expiry time.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct TokenRenewArgs {
    /// The token IDs
    #[arg(required = true, value_name = "TOKEN")]
    tokens: Vec<String>,
    /// The time from now until the token expires, such as 12h or 7d [default: the brokers' limit]
    #[arg(long, value_name = "TIME", value_parser = time_spec::duration)]
    lifetime: Option<Duration>,
}

/// Renews them.
pub(crate) async fn run(renew: TokenRenewArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let visible = VisibleTokens::ask(&admin).await?;
    let mut items = Vec::new();
    for id in renew.tokens {
        let renewed = async {
            let hmac = visible.find(&id)?;
            if context.is_dry_run {
                return Ok(ItemResult::done(&id, "would be renewed"));
            }
            let renewed = admin.renew_token(hmac, renew.lifetime).await;
            let expires_ms = renewed.map_err(|error| CommandFailure::from(error).at(&id))?;
            Ok(ItemResult::done(&id, "renewed").with("EXPIRES", time_spec::display(expires_ms)))
        };
        let renewed: Result<ItemResult> = renewed.await;
        items.push(
            renewed.unwrap_or_else(|failure: CommandFailure| ItemResult::failed(&id, failure)),
        );
    }
    items::finish(context, "TOKEN", &items)
}
