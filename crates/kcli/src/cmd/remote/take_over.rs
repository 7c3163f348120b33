//! `kcli remote take-over`.

use clap::Args;
use tiering::restore_queries::BucketTakeOverQuery;

use super::brokers;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

pub(super) const NOTES: &str = "\
A cluster that was restored with `raudal format --restore` reads the original cluster's objects, but never \
deletes them. After the take-over, retention and topic deletion also apply to these objects, and the original \
can neither write nor delete. The command also ends the lockout of a cluster that has moved to other \
addresses, or that was rolled back to a disk snapshot. Never run it in a rehearsal or on a test copy. It \
requires Alter on the cluster.";

/// Make this cluster the only owner of its objects in the bucket.
#[derive(Debug, Args)]
pub(crate) struct TakeOverArgs {
    /// Take over even if another cluster has written to the bucket since the restore or the snapshot; its newer records are lost
    #[arg(long)]
    force: bool,
}

/// Asks for confirmation if a take-over is pending, and commits it.
pub(super) async fn run(args: &TakeOverArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let (remote, _) = brokers::with_bucket(&admin).await?;
    let active = remote
        .statuses()
        .filter_map(|(id, status)| Some((id, status, status.bucket.as_ref()?, status.generation?)));
    let steward = active.min_by_key(|(_, status, ..)| !status.is_steward);
    let (broker, status, bucket, generation) = steward.ok_or_else(|| {
        CommandFailure::failed("tiered storage is not active yet").hint("kcli remote status")
    })?;
    let result = if !status.is_take_over_pending && !status.is_locked_out {
        "nothing to take over"
    } else if context.is_dry_run {
        "would be taken over"
    } else {
        let action = format!(
            "let this cluster delete the original cluster's objects in {bucket}, which destroys \
             that cluster's records if it is still in use"
        );
        context.confirm(&action).await?;
        let query = BucketTakeOverQuery {
            generation,
            force: args.force,
        };
        admin
            .ask::<()>(broker, BucketTakeOverQuery::SUBJECT, &query)
            .await?;
        "taken over"
    };
    let item = ItemResult::done(bucket, result).with("GENERATION", generation);
    items::finish(context, "BUCKET", &[item])
}
