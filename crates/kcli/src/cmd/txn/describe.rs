//! `kcli txn describe`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::admin::TransactionDescription;
use serde_json::json;
use types::ErrorCode;

use super::format::{explain, is_open, known_ids, state_fact};
use crate::context::CommandContext;
use crate::controllers;
use crate::failure::Result;
use crate::nearest::did_you_mean;
use crate::output::{CommandReport, RowFields, TableCell, fact};
use crate::partial;
use crate::{complete, quantity, time_spec};

/// Show the latest transaction of each given transactional ID.
#[derive(Debug, Args)]
#[command(after_help = "PARTITIONS lists the partitions that have no transaction marker yet.")]
pub(crate) struct TxnDescribeArgs {
    /// The transactional IDs
    #[arg(required = true, value_name = "ID", add = ArgValueCompleter::new(complete::transactional_ids))]
    ids: Vec<String>,
}

/// Shows them.
pub(crate) async fn run(describe: TxnDescribeArgs, context: &CommandContext) -> Result {
    let admin = partial::admin(context).await?;
    let ids: Vec<&str> = describe.ids.iter().map(String::as_str).collect();
    let described = Box::pin(admin.describe_transactions(&ids));
    let rows = rows(context.now_ms());
    let (mut json, mut found, mut failures) = (Vec::new(), Vec::new(), Vec::new());
    for (id, described) in controllers::wait_for(&admin, described).await? {
        let error = match described {
            Ok(description) => {
                json.push(rows.object(&description));
                found.push(description);
                continue;
            }
            Err(error) => error,
        };
        let is_refused = matches!(error, client::Error::Refused(_));
        let mut failure = explain(error);
        if failure.code() == Some(ErrorCode::TransactionalIdNotFound) {
            let known = known_ids(&admin).await;
            let hint = did_you_mean(&id, known.iter().map(String::as_str));
            failure.hints.splice(..0, hint);
        } else if !is_refused {
            failure = failure.at(&format!("the coordinator of transactional id {id}"));
        }
        failures.push(failure);
    }
    if found.is_empty() && failures.len() == 1 {
        return Err(failures.remove(0));
    }
    context
        .output
        .print(&CommandReport::of_rows(json, rows.table(&found)))?;
    partial::finish(failures)
}

fn rows<'a>(now_ms: i64) -> RowFields<'a, TransactionDescription> {
    RowFields::new(|it: &TransactionDescription| it.transactional_id.clone())
        .text("TRANSACTIONAL ID", "transactionalId", |it| {
            fact(&it.transactional_id)
        })
        .text("STATE", "state", |it| state_fact(&it.state))
        .number("OPEN FOR", "openForMs", move |it| {
            let since = it.start_time_ms.filter(|_| is_open(&it.state));
            fact(since.map(|ms| (now_ms - ms).max(0))).shown(TableCell::optional(
                since.map(|ms| time_spec::age(ms, now_ms)),
            ))
        })
        .number("TIMEOUT", "timeoutMs", |it| {
            let ms = it.timeout.as_millis();
            fact(ms).shown(quantity::duration(it.timeout))
        })
        .number("PRODUCER", "producerId", |it| fact(it.producer.id.0))
        .number("EPOCH", "producerEpoch", |it| fact(it.producer.epoch.0))
        .number("COORDINATOR", "coordinator", |it| fact(it.coordinator))
        .text("PARTITIONS", "partitions", |it| {
            let all = it.partitions.iter();
            let objects = all.map(|it| json!({"topic": &*it.topic, "partition": it.partition}));
            let names: Vec<_> = it.partitions.iter().map(super::producers::name).collect();
            fact(objects.collect::<Vec<_>>()).shown(TableCell::list(&names))
        })
        .wide("BEGAN", "began", |it| {
            fact(it.start_time_ms.map(time_spec::display))
        })
}
