//! `kcli remote take-over`.

use tiering::restore_queries::BucketTakeOverQuery;

use super::brokers;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

pub(super) const NOTES: &str = "\
A cluster that was restored with `raudal format --restore` reads the original cluster's objects, but never \
deletes them. After the take-over, retention and topic deletion also apply to these objects. Run it only \
when the original cluster will never run again, and never in a rehearsal. It cannot be undone, and requires \
Alter on the cluster.";

/// Asks for confirmation if a take-over is pending, and commits it.
pub(super) async fn run(context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let (remote, _) = brokers::with_bucket(&admin).await?;
    let active = remote.statuses().find_map(|(id, status)| {
        Some((
            id,
            status.bucket.as_ref()?,
            status.generation?,
            status.is_take_over_pending,
        ))
    });
    let (broker, bucket, generation, is_pending) = active.ok_or_else(|| {
        CommandFailure::failed("tiered storage is not active yet").hint("kcli remote status")
    })?;
    let result = if !is_pending {
        "nothing to take over"
    } else if context.is_dry_run {
        "would be taken over"
    } else {
        let action = format!(
            "let this cluster delete the original cluster's objects in {bucket}, which destroys \
             that cluster's records if it is still in use"
        );
        context.confirm(&action).await?;
        let query = BucketTakeOverQuery { generation };
        admin
            .ask::<()>(broker, BucketTakeOverQuery::SUBJECT, &query)
            .await?;
        "taken over"
    };
    let item = ItemResult::done(bucket, result).with("GENERATION", generation);
    items::finish(context, "BUCKET", &[item])
}
