//! `kcli group`: groups, how far they have read, and where they shall read next.
//!
//! ```text
//! names (which groups) ─▶ inspect::groups (description + committed offsets + ends of the logs) ─▶ lag, describe
//! reset: target (--to and Kafka's words) ─▶ inspect::groups::plan_reset ─▶ confirmation ─▶ commit
//! ```

mod delete;
mod delete_offsets;
mod describe;
mod inflight;
mod lag;
mod list;
mod members;
mod names;
mod redrive;
mod reset;

use clap::Subcommand;

use crate::context::CommandContext;
use crate::failure::Result;

pub(crate) use reset::{ResetTargetArgs, plan_group};

/// Verbs on groups.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// List consumer, share and streams groups
    #[command(visible_alias = "ls")]
    List(list::GroupListArgs),
    /// Show the state, lag and members of groups
    Describe(describe::GroupDescribeArgs),
    /// Show the committed offset and consumer lag of groups for each partition
    Lag(lag::GroupLagArgs),
    /// Reset a group's offsets, after a preview and a confirmation
    #[command(visible_alias = "seek")]
    Reset(Box<reset::GroupResetArgs>),
    /// Rewind groups to the offsets that they had committed at an earlier time
    Rewind(reset::rewind::GroupRewindArgs),
    /// Delete groups and all their offsets
    #[command(visible_alias = "rm")]
    Delete(delete::GroupDeleteArgs),
    /// Delete a group's offsets for topics or partitions
    DeleteOffsets(delete_offsets::GroupDeleteOffsetsArgs),
    /// Show the records that a share group has in flight, and the members that hold them
    Inflight(inflight::GroupInflightArgs),
    /// Produce the dead letters of a share group to their source topics again
    Redrive(redrive::GroupRedriveArgs),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::List(list) => list::run(list, context).await,
        Command::Describe(describe) => describe::run(describe, context).await,
        Command::Lag(lag) => lag::run(lag, context).await,
        Command::Reset(reset) => Box::pin(reset::run(*reset, context)).await,
        Command::Rewind(rewind) => Box::pin(reset::rewind::run(rewind, context)).await,
        Command::Delete(delete) => delete::run(delete, context).await,
        Command::DeleteOffsets(delete) => delete_offsets::run(delete, context).await,
        Command::Inflight(inflight) => inflight::run(inflight, context).await,
        Command::Redrive(redrive) => redrive::run(redrive, context).await,
    }
}
