//! `kcli token renew`.

use std::time::Duration;

use clap::Args;

use super::find::Visible;
use crate::context::Context;
use crate::failure::{Failure, Result};
use crate::items::{self, Item};
use crate::when;

const EXAMPLES: &str = "\
Examples:
  kcli token renew 25MHMRiSSWuvOdJU_9iVGw
  kcli token renew 25MHMRiSSWuvOdJU_9iVGw --lifetime 12h

`kcli token list` shows the time until which each token can be renewed.";

/// Renew delegation tokens to extend their expiry time.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Renew {
    /// The token IDs
    #[arg(required = true, value_name = "TOKEN")]
    tokens: Vec<String>,
    /// The time from now until the token expires, such as 12h or 7d [default: the brokers' limit]
    #[arg(long, value_name = "TIME", value_parser = when::duration)]
    lifetime: Option<Duration>,
}

/// Renews them.
pub(crate) async fn run(renew: Renew, context: &Context) -> Result {
    let admin = context.admin().await?;
    let visible = Visible::ask(&admin).await?;
    let mut items = Vec::new();
    for id in renew.tokens {
        let renewed = async {
            let hmac = visible.find(&id)?;
            if context.is_dry_run {
                return Ok(Item::done(&id, "would be renewed"));
            }
            let renewed = admin.renew_token(hmac, renew.lifetime).await;
            let expires_ms = renewed.map_err(|error| Failure::from(error).at(&id))?;
            Ok(Item::done(&id, "renewed").with("EXPIRES", when::display(expires_ms)))
        };
        let renewed: Result<Item> = renewed.await;
        items.push(renewed.unwrap_or_else(|failure: Failure| Item::failed(&id, failure)));
    }
    items::finish(context, "TOKEN", &items)
}
