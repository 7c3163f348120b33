//! `kcli quota explain`: chooses as a broker would, from the quotas that the cluster has.

use std::net::IpAddr;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::QuotaFilter;
use security::quota::{Clients, Kind, Limit, Whom};

use super::precedence::{QuotaClient, holding};
use super::{limit, list, rows};
use crate::complete;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{FieldValue, RowFields, TableCell, TableColumn, fact};

const EXAMPLES: &str = "\
Examples:
  kcli quota explain alice
  kcli quota explain alice --client billing-1 --ip 10.1.2.3
  kcli quota explain ANONYMOUS --client billing-1     an unauthenticated client

For each limit, the first entity that has a quota applies, in this order: the user with the client ID, \
the user with the default client ID, the user alone; the same three for the default user; the client ID \
alone, the default client ID.";

/// Show which quotas apply to a client, and for which entity each is defined.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct QuotaExplainArgs {
    /// The name of the authenticated user
    #[arg(value_name = "USER", add = ArgValueCompleter::new(complete::users))]
    user: String,
    /// The client's client.id [default: one that has no quota of its own]
    #[arg(long, value_name = "ID")]
    client: Option<String>,
    /// The client's IP address [default: one that has no quota of its own]
    #[arg(long, value_name = "ADDRESS", visible_alias = "host")]
    ip: Option<IpAddr>,
}

/// A kind of limit, and the quota that sets it.
struct Held {
    kind: Kind,
    by: Option<(Clients, Limit)>,
}

/// Explains it.
pub(crate) async fn run(explain: QuotaExplainArgs, context: &CommandContext) -> Result {
    let caller = explain.caller();
    let admin = context.admin().await?;
    let listing = admin.describe_quotas(&QuotaFilter::default()).await?;
    let held = limit::ALL.map(|kind| Held {
        kind,
        by: holding(&listing.quotas, &caller, kind),
    });
    context.output.print(&report(&caller).report(&held))?;
    list::tell_unknown(listing.unknown_count);
    let any = |is: &dyn Fn(&Clients) -> bool| listing.quotas.iter().any(|(it, ..)| is(it));
    if explain.client.is_none() && any(&|clients| caller.may_be_client(clients)) {
        context.remark("note: some quotas apply only to certain client ids: see --client");
    }
    if explain.ip.is_none() && any(&|clients| is_named(clients.ip.as_ref())) {
        context.remark("note: some quotas apply only to certain IP addresses: see --ip");
    }
    context.remark(
        "note: each broker enforces quotas separately, so three brokers allow up to three times \
         as much. The controller enforces the mutation quota",
    );
    Ok(())
}

impl QuotaExplainArgs {
    fn caller(&self) -> QuotaClient {
        let user = self.user.strip_prefix("User:").unwrap_or(&self.user);
        QuotaClient {
            user: user.to_owned(),
            client_id: self.client.clone(),
            ip: self.ip.map(|ip| ip.to_string()),
        }
    }
}

fn report(caller: &QuotaClient) -> RowFields<'_, Held> {
    RowFields::new(|held: &Held| limit::word(held.kind).to_owned())
        .text("LIMIT", "limit", |held| {
            fact(held.kind.key()).shown(limit::title(held.kind).to_lowercase())
        })
        .number("VALUE", "value", |held| {
            let limit = held.by.as_ref().map(|(_, limit)| *limit);
            fact(limit.map(limit::number)).shown(limit::cell(held.kind, limit))
        })
        .column_only(TableColumn::new("FROM"), |held| match &held.by {
            Some((clients, _)) => TableCell::from(rows::name(clients)),
            None => TableCell::from("no quota"),
        })
        .column_only(TableColumn::new("COUNTED FOR"), |held| {
            let clients = held.by.as_ref().map(|(clients, _)| clients);
            TableCell::optional(clients.map(|clients| caller.counted_for(clients)))
        })
        .json_only("user", |held| held.name(|clients| clients.user.as_ref()))
        .json_only("clientId", |held| {
            held.name(|clients| clients.client_id.as_ref())
        })
        .json_only("ip", |held| held.name(|clients| clients.ip.as_ref()))
}

impl Held {
    /// One of the names of those whom the quota is for.
    fn name(&self, of: fn(&Clients) -> Option<&Whom>) -> FieldValue {
        rows::whom(self.by.as_ref().and_then(|(clients, _)| of(clients)))
    }
}

impl QuotaClient {
    /// Whose use is added up: a default is a limit for each one, not for all together.
    fn counted_for(&self, clients: &Clients) -> String {
        let client = self.client_id.as_deref().unwrap_or("each client.id");
        match (&clients.user, &clients.client_id) {
            (Some(_), None) => format!("all clients of {}", self.user),
            (Some(_), Some(_)) => format!("{client} of {}", self.user),
            (None, Some(_)) => format!("{client}, of all users"),
            (None, None) => match &self.ip {
                Some(ip) => format!("all from {ip}"),
                None => "each address".to_owned(),
            },
        }
    }

    /// Whether a quota for these would hold for a certain client of this user.
    fn may_be_client(&self, clients: &Clients) -> bool {
        let user = clients.user.as_ref().and_then(Whom::name);
        is_named(clients.client_id.as_ref()) && user.is_none_or(|name| name == self.user)
    }
}

fn is_named(whom: Option<&Whom>) -> bool {
    whom.is_some_and(|whom| whom.name().is_some())
}
