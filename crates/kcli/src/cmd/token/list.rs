//! `kcli token list`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::DelegationToken;
use security::Principal;

use super::parse;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{RowFields, fact};
use crate::{complete, time_spec};

/// List the delegation tokens that you own, may renew, or may describe according to the ACLs.
#[derive(Debug, Args)]
#[command(
    after_help = "To list another user's tokens: kcli acl create YOU describe-tokens user OWNER"
)]
pub(crate) struct TokenListArgs {
    /// List only tokens that this user owns or may renew; may be repeated
    #[arg(
        long,
        value_name = "USER",
        value_delimiter = ',',
        value_parser = parse::user,
        add = ArgValueCompleter::new(complete::users)
    )]
    user: Vec<Principal>,
}

/// Lists them, without their secrets.
pub(crate) async fn run(list: TokenListArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let users = Some(&*list.user).filter(|users| !users.is_empty());
    let tokens = admin.describe_tokens(users).await?;
    let time = |ms| fact(time_spec::display(ms));
    let rows = RowFields::new(|token: &DelegationToken| token.id.clone())
        .text("TOKEN", "token", |token| fact(&token.id))
        .text("OWNER", "owner", |token| fact(token.owner.name()))
        .text("RENEWERS", "renewers", |token| {
            let names = token.renewers.iter().map(Principal::name);
            fact(names.collect::<Vec<_>>())
        })
        .text("EXPIRES", "expires", |token| time(token.expires_ms))
        .text("RENEWABLE UNTIL", "renewableUntil", |token| {
            time(token.ends_ms)
        })
        .wide("CREATED", "created", |token| time(token.issued_ms))
        .wide("CREATED BY", "createdBy", |token| {
            fact(token.requester.as_ref().map(Principal::name))
        });
    context.output.print(&rows.report(&tokens))
}
