//! `kcli quota create`.

use clap::Args;
use clap_complete::ArgValueCompleter;
use inspect::access::quotas::{EntityQuotas, check_entity, current_limits};
use security::quota::{Kind, Limit};

use super::entity::QuotaEntityArgs;
use super::{limit, rows};
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::fact;

const EXAMPLES: &str = "\
Examples:
  kcli quota create user alice produce=10MB/s consume=20MB/s     shared by all of alice's clients
  kcli quota create user alice --client billing-1 produce=1MB/s  a separate quota for one client
  kcli quota create user default produce=5MB/s request=50%       each user without a quota of their own
  kcli quota create client billing-1 mutations=5/s               all users with this client.id
  kcli quota create ip default connections=10/s                  each IP address

produce and consume are in bytes per second. request is a share of broker thread time (100% is one \
thread). mutations is the rate of partitions created and deleted. Kafka's names, such as \
producer_byte_rate, are also accepted. Limits that you do not name are unchanged. Each broker enforces \
quotas independently.";

/// Create or change the quotas of a user, client ID or IP address.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct QuotaCreateArgs {
    #[command(flatten)]
    whom: QuotaEntityArgs,
    /// The limits to set: produce, consume, request, mutations or, for an IP address, connections
    #[arg(
        required = true,
        value_name = "LIMIT=VALUE",
        value_delimiter = ',',
        value_parser = limit::setting,
        add = ArgValueCompleter::new(limit::settings)
    )]
    limits: Vec<(Kind, Limit)>,
}

/// The quota as it is afterwards.
struct Changed {
    quota: EntityQuotas,
    result: &'static str,
}

/// Sets the limits.
pub(crate) async fn run(create: QuotaCreateArgs, context: &CommandContext) -> Result {
    let clients = create.whom.clients()?;
    check_entity(&clients, create.limits.iter().map(|(kind, _)| *kind))?;
    let admin = context.admin().await?;
    let before = current_limits(&admin, &clients).await?;
    let mut limits = before.clone();
    // The last one counts if a limit is named twice.
    limits.extend(create.limits);
    let result = match (before.is_empty(), context.is_dry_run) {
        _ if before == limits => "exists",
        (true, false) => "created",
        (true, true) => "would be created",
        (false, false) => "changed",
        (false, true) => "would be changed",
    };
    let new = limits
        .iter()
        .filter(|(kind, limit)| before.get(kind) != Some(limit));
    let new: Vec<_> = new.map(|(kind, limit)| (*kind, Some(*limit))).collect();
    if !new.is_empty() {
        let altered = admin.alter_quota(&clients, &new, context.is_dry_run);
        altered.await?;
    }
    let quota = EntityQuotas { clients, limits };
    let rows = rows::rows(|changed: &Changed| &changed.quota)
        .text("RESULT", "result", |changed| fact(changed.result));
    context
        .output
        .print(&rows.report(&[Changed { quota, result }]))
}
