//! `kcli quota delete`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use inspect::access::quotas::{EntityQuotas, current_limits};
use security::quota::Kind;

use super::entity::QuotaEntityArgs;
use super::{limit, rows};
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::output::{fact, note};

const EXAMPLES: &str = "\
Examples:
  kcli quota delete user alice                       all of alice's limits, except per-client ones
  kcli quota delete user alice produce               only the produce limit
  kcli quota delete user alice --client billing-1";

/// Delete quotas, after a preview and a confirmation.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct QuotaDeleteArgs {
    #[command(flatten)]
    whom: QuotaEntityArgs,
    /// Delete only these limits: produce, consume, request, mutations, connections
    #[arg(
        value_name = "LIMIT",
        value_delimiter = ',',
        value_parser = limit::kind,
        add = ArgValueCompleter::new(limit::names)
    )]
    limits: Vec<Kind>,
    /// Do not fail if the quota does not exist
    #[arg(long)]
    if_exists: bool,
}

/// Limits that were lifted.
struct Lifted {
    quota: EntityQuotas,
    result: &'static str,
}

/// Shows them, asks, and lifts them.
pub(crate) async fn run(delete: QuotaDeleteArgs, context: &CommandContext) -> Result {
    let clients = delete.whom.clients()?;
    let name = rows::name(&clients);
    let admin = context.admin().await?;
    let mut limits = current_limits(&admin, &clients).await?;
    limits.retain(|kind, _| delete.limits.is_empty() || delete.limits.contains(kind));
    let result = match (limits.is_empty(), context.is_dry_run) {
        (true, _) if !delete.if_exists => {
            let message = format!("there is no such quota for {name}");
            return Err(CommandFailure::failed(message).hint("see `kcli quota list`"));
        }
        (true, _) => "absent",
        (false, true) => "would be deleted",
        (false, false) => "deleted",
    };
    if !limits.is_empty() {
        if !context.is_dry_run {
            if !context.is_confirmed {
                for (kind, limit) in &limits {
                    note(&format!("{name}: {}={}", limit::word(*kind), limit.get()));
                }
            }
            context.confirm("delete these quotas").await?;
        }
        let gone: Vec<_> = limits.keys().map(|kind| (*kind, None)).collect();
        let altered = admin.alter_quota(&clients, &gone, context.is_dry_run);
        altered.await?;
    }
    let quota = EntityQuotas { clients, limits };
    let rows = rows::rows(|lifted: &Lifted| &lifted.quota)
        .text("RESULT", "result", |lifted| fact(lifted.result));
    context
        .output
        .print(&rows.report(&[Lifted { quota, result }]))
}
