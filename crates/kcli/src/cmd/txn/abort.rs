//! `kcli txn abort`: through the coordinator by id, or with a marker in one partition.

use clap::{ArgGroup, Args};
use clap_complete::ArgValueCompleter;
use client::Admin;
use inspect::transactions::{PartitionProducer, TransactionOutlook, abort_in};
use types::Offset;

use super::format::{ONGOING, explain, is_open};
use super::producers::{name, search};
use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::notation::PartitionSelector;

const EXAMPLES: &str = "\
Examples:
  kcli txn abort orders-1                        abort in all its partitions and fence the producer
  kcli txn abort --hanging                       abort all that `kcli txn producers --hanging` finds
  kcli txn abort -p cities/0 --start-offset 42   abort one hanging transaction

The last two forms write an abort marker directly to a partition, bypassing the transaction coordinator. \
This is rejected for a transaction that a coordinator still tracks, because it could then be committed \
without that partition's records.";

/// Abort an open or hanging transaction.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, group(ArgGroup::new("which").required(true)))]
pub(crate) struct TxnAbortArgs {
    /// The transactional IDs whose open transactions to abort. Their producers are fenced
    #[arg(value_name = "ID", group = "which", add = ArgValueCompleter::new(complete::transactional_ids))]
    ids: Vec<String>,
    /// Abort all hanging transactions
    #[arg(long, group = "which")]
    hanging: bool,
    /// Abort the transaction that starts at this offset of the partition
    #[arg(long, value_name = "OFFSET", group = "which", requires = "partition")]
    start_offset: Option<Offset>,
    /// The topic or partition in which to look for hanging transactions
    #[arg(
        short = 'p',
        long,
        value_name = "TOPIC[/N]",
        conflicts_with = "ids",
        value_parser = PartitionSelector::parse,
        add = ArgValueCompleter::new(complete::partitions)
    )]
    partition: Option<PartitionSelector>,
    /// With --start-offset, write the abort marker even if the transaction might not be hanging
    #[arg(long, conflicts_with_all = ["ids", "hanging"])]
    force: bool,
}

/// Asks, and aborts.
pub(crate) async fn run(abort: TxnAbortArgs, context: &CommandContext) -> Result {
    if abort.start_offset.is_some()
        && abort
            .partition
            .as_ref()
            .is_some_and(|selector| !matches!(selector.partitions.as_deref(), Some([_])))
    {
        return Err(CommandFailure::usage(
            "--start-offset requires a single partition: specify -p TOPIC/N",
        ));
    }
    let admin = context.admin().await?;
    if !abort.ids.is_empty() {
        return fence(&admin, &abort.ids, context).await;
    }
    let mut found = search(&admin, abort.partition.as_slice(), context).await?;
    let unknown = found
        .unknown_summary()
        .filter(|_| abort.start_offset.is_none());
    match abort.start_offset {
        None => found.all.retain(PartitionProducer::is_hanging),
        Some(offset) => {
            if let Some(error) = found.failed.pop() {
                return Err(error.into());
            }
            found
                .all
                .retain(|it| it.state.transaction_start_offset == Some(offset));
            check(found.all.first(), offset, abort.force)?;
        }
    }
    let unseen = found.failed.into_iter();
    let unseen = unseen
        .map(|error| ItemResult::failed("-", error.into()))
        .chain(unknown.map(|text| ItemResult::failed("-", CommandFailure::failed(text))))
        .collect();
    write_markers(&admin, &abort, found.all, unseen, context).await
}

/// Refuses a marker for a transaction that does not hang.
fn check(found: Option<&PartitionProducer>, offset: Offset, is_forced: bool) -> Result {
    let Some(open) = found.and_then(|it| it.open.as_ref()) else {
        let failure =
            CommandFailure::failed(format!("no open transaction begins at offset {offset}"));
        return Err(failure.hint("see `kcli txn producers --open`"));
    };
    let failure = match (open.fate, &open.transactional_id) {
        _ if is_forced => return Ok(()),
        (TransactionOutlook::Hanging, _) => return Ok(()),
        (TransactionOutlook::Coordinated, Some(id)) => CommandFailure::failed(format!(
            "the transaction at offset {offset} is not hanging: it is still open at the \
             coordinator of {id}"
        ))
        .hint(format!(
            "abort it in all its partitions: kcli txn abort {id}"
        )),
        _ => CommandFailure::failed(format!(
            "the transaction at offset {offset} might not be hanging: not all coordinators \
             reported all their transactions"
        ))
        .hint("retry while all brokers are up, as a user who may describe all transactional ids"),
    };
    Err(failure.hint(
        "--force aborts it in this partition only, regardless of its outcome in other partitions",
    ))
}

async fn write_markers(
    admin: &Admin,
    abort: &TxnAbortArgs,
    mut producers: Vec<PartitionProducer>,
    mut items: Vec<ItemResult>,
    context: &CommandContext,
) -> Result {
    if producers.is_empty() && items.is_empty() {
        context.remark("no hanging transactions found");
    }
    if !producers.is_empty() && !context.is_dry_run {
        let places = producers.iter().map(|it| {
            let offset = it.state.transaction_start_offset.unwrap_or_default();
            format!("{} from offset {offset}", name(&it.partition))
        });
        let places = places.collect::<Vec<_>>().join(", ");
        context
            .confirm(&format!("abort the open transactions in {places}"))
            .await?;
        // The question may have stood for minutes, and a marker would abort the producer's next transaction.
        let now = search(admin, abort.partition.as_slice(), context)
            .await?
            .all;
        let is_same = |it: &PartitionProducer| {
            let mut all = now.iter();
            all.any(|now| (&now.partition, &now.open) == (&it.partition, &it.open))
        };
        for changed in producers.extract_if(.., |it| !is_same(it)) {
            let name = name(&changed.partition);
            let message =
                format!("{name}: the transaction changed in the meantime and was not aborted");
            items.push(ItemResult::failed(name, CommandFailure::failed(message)));
        }
    }
    for PartitionProducer {
        partition, state, ..
    } in &producers
    {
        let item = match context.is_dry_run {
            true => ItemResult::done(name(partition), "would be aborted"),
            false => match abort_in(admin, partition, state).await {
                Ok(()) => ItemResult::done(name(partition), "aborted"),
                Err(error) => ItemResult::failed(name(partition), error.into()),
            },
        };
        let item = item.with("PRODUCER ID", state.producer.id.0);
        items.push(item.with("START OFFSET", state.transaction_start_offset));
    }
    items::finish(context, "PARTITION", &items)
}

/// Fences the producers that have a transaction open. The others are left alone.
async fn fence(admin: &Admin, ids: &[String], context: &CommandContext) -> Result {
    let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
    let (mut items, mut open) = (Vec::new(), Vec::new());
    for (id, described) in admin.describe_transactions(&ids).await? {
        match described {
            Err(error) => items.push(ItemResult::failed(id, explain(error))),
            Ok(it) if it.state == ONGOING => open.push(id),
            Ok(it) if is_open(&it.state) => items.push(ItemResult::done(id, "is ending already")),
            Ok(_) => items.push(ItemResult::done(id, "nothing is open")),
        }
    }
    if !open.is_empty() && !context.is_dry_run {
        let ids = open.join(", ");
        let what = format!("fence the producer of {ids}, and abort its open transaction");
        context.confirm(&what).await?;
    }
    for id in open {
        items.push(match context.is_dry_run {
            true => ItemResult::done(id, "would be fenced"),
            false => match admin.fence_producer(&id).await {
                Ok(_next) => ItemResult::done(id, "fenced"),
                Err(error) => ItemResult::failed(id, error.into()),
            },
        });
    }
    items::finish(context, "TRANSACTIONAL ID", &items)
}
