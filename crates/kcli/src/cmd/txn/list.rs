//! `kcli txn list`.

use std::time::Duration;

use clap::Args;
use client::admin::{ListedTransaction, TransactionFilter};

use super::format::{STATES, is_open, known_ids, state_fact};
use crate::context::CommandContext;
use crate::controllers;
use crate::enum_names::known_state;
use crate::failure::Result;
use crate::nearest::no_match;
use crate::output::{RowFields, TableCell, fact};
use crate::partial::{self, MissingBrokerData};
use crate::time_spec;

const EXAMPLES: &str = "\
Examples:
  kcli txn list                                      each ID with the state of its latest transaction
  kcli txn list --state ongoing --older-than 1m      transactions that block read_committed consumers

Hanging transactions are not listed, because no coordinator tracks them. Find them with `kcli txn \
producers --hanging`.";

/// List transactional IDs and their transaction state.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct TxnListArgs {
    /// List only IDs in these states, such as ongoing, complete-commit, complete-abort or empty
    #[arg(long, value_name = "STATE", value_delimiter = ',', value_parser = |text: &str| known_state(STATES, text))]
    state: Vec<String>,
    /// List only IDs whose latest transaction started longer ago than this, such as 30s or 5m
    #[arg(long, value_name = "DURATION", value_parser = time_spec::duration)]
    older_than: Option<Duration>,
    /// List only IDs that fully match this regular expression
    #[arg(long, value_name = "REGEX")]
    regex: Option<String>,
}

/// Lists them.
pub(crate) async fn run(list: TxnListArgs, context: &CommandContext) -> Result {
    let admin = partial::admin(context).await?;
    let mut filter = TransactionFilter::default();
    (filter.states, filter.older_than, filter.pattern) = (list.state, list.older_than, list.regex);
    let listing = controllers::wait_for(&admin, Box::pin(admin.list_transactions(&filter))).await?;
    partial::warn_of_unlisted_transactions(&admin).await;
    let missing = MissingBrokerData::all("transactions", &listing.failed);
    if let Some(pattern) = &filter.pattern
        && listing.transactions.is_empty()
        && missing.is_empty()
    {
        let known = known_ids(&admin).await;
        let known = known.iter().map(String::as_str);
        context.remark(&no_match(
            "no listed transactional ID fully matches",
            pattern,
            known,
        ));
    }
    let open = listing.transactions.iter().filter(|it| is_open(&it.state));
    let open: Vec<&str> = open.map(|it| &*it.transactional_id).collect();
    let described = admin.describe_transactions(&open).await?;
    let now_ms = context.now_ms();
    let rows = RowFields::new(|it: &ListedTransaction| it.transactional_id.clone())
        .text("TRANSACTIONAL ID", "transactionalId", |it| {
            fact(&it.transactional_id)
        })
        .text("STATE", "state", |it| state_fact(&it.state))
        .number("OPEN FOR", "openForMs", |it| {
            let described = described.get(&it.transactional_id);
            let since = described.and_then(|it| it.as_ref().ok()?.start_time_ms);
            fact(since.map(|ms| (now_ms - ms).max(0))).shown(TableCell::optional(
                since.map(|ms| time_spec::age(ms, now_ms)),
            ))
        })
        .number("PRODUCER", "producerId", |it| fact(it.producer_id.0))
        .number("COORDINATOR", "coordinator", |it| fact(it.coordinator));
    context.output.print(&rows.report(&listing.transactions))?;
    partial::finish(missing)
}
