//! `kcli token create`.

use std::time::Duration;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::{DelegationToken, NewToken};
use security::Principal;
use serde_json::json;

use super::parse;
use crate::bytes_text::base64;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::items::{self, ItemResult};
use crate::output::{CommandReport, ObjectFields, ReportPage, fact};
use crate::{complete, time_spec};

const EXAMPLES: &str = "\
Examples:
  kcli token create                                  a token that you own
  kcli token create --lifetime 7d --renewer airflow  airflow may also renew and expire it
  kcli token create --owner billing                  a token with the permissions of billing

Anyone who has the secret can authenticate as the owner until the token expires. Renew the token before \
then with `kcli token renew`. If the brokers enable only SCRAM-SHA-256, set sasl.mechanism to that.";

/// Create a delegation token and print its secret once.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct TokenCreateArgs {
    /// The token's owner, whose permissions the token grants [default: the authenticated user]
    #[arg(long, value_name = "USER", value_parser = parse::user, add = ArgValueCompleter::new(complete::users))]
    owner: Option<Principal>,
    /// A user who may renew and expire the token, in addition to its owner; may be repeated
    #[arg(
        long,
        value_name = "USER",
        value_delimiter = ',',
        value_parser = parse::user,
        add = ArgValueCompleter::new(complete::users)
    )]
    renewer: Vec<Principal>,
    /// The maximum lifetime, up to which the token can be renewed, such as 12h or 7d [default: the brokers' limit]
    #[arg(long, value_name = "TIME", value_parser = time_spec::duration)]
    lifetime: Option<Duration>,
}

/// Makes it.
pub(crate) async fn run(create: TokenCreateArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    if context.is_dry_run {
        // Who may not have a token learns it here, too.
        admin.describe_tokens(Some(&[])).await?;
        let owner = create.owner.as_ref().map(Principal::name);
        let item = ItemResult::done(owner.unwrap_or("yourself"), "would be created");
        return items::finish(context, "TOKEN FOR", &[item]);
    }
    let token = NewToken {
        owner: create.owner,
        renewers: create.renewer,
        lifetime: create.lifetime,
    };
    let made = admin.create_token(&token).await?;
    let made = DelegationToken {
        renewers: token.renewers,
        ..made
    };
    context.output.print(&report(&made))?;
    context.remark(
        "note: the secret is not shown again; these lines replace the sasl.* lines in the \
         client's properties",
    );
    Ok(())
}

fn report(token: &DelegationToken) -> CommandReport {
    let secret = base64(token.hmac.as_bytes());
    let properties = [
        ("sasl.mechanism", "SCRAM-SHA-512".to_owned()),
        (
            "sasl.jaas.config",
            format!(
                "org.apache.kafka.common.security.scram.ScramLoginModule required \
                 username=\"{}\" password=\"{secret}\" tokenauth=\"true\";",
                token.id
            ),
        ),
    ];
    let lines = properties
        .each_ref()
        .map(|(key, value)| format!("{key}={value}\n"));
    let properties = properties.map(|(key, value)| (key.to_owned(), json!(value)));
    let renewers: Vec<_> = token.renewers.iter().map(Principal::name).collect();
    let facts = ObjectFields::default()
        .with("token", "token", fact(&token.id))
        .with("secret", "hmac", fact(&secret))
        .with("owner", "owner", fact(token.owner.name()))
        .with("renewers", "renewers", fact(renewers))
        .with(
            "expires",
            "expires",
            fact(time_spec::display(token.expires_ms)),
        )
        .with(
            "renewable until",
            "renewableUntil",
            fact(time_spec::display(token.ends_ms)),
        )
        .json_only("properties", fact(serde_json::Map::from_iter(properties)));
    let (json, facts) = facts.into_parts();
    let page = ReportPage::default().facts(facts);
    let page = page.title("for the client's properties file");
    CommandReport::new(&json, page.followed_by(ReportPage::from(lines.concat())))
}
