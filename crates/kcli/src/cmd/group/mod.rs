//! `kcli group`: groups, how far they have read, and where they shall read next.
//!
//! ```text
//! names (which groups) ─▶ inspect::groups (description + committed offsets + ends of the logs) ─▶ lag, describe
//! reset: target (--to and Kafka's words) ─▶ plan (before and after, within the logs) ─▶ asked, committed
//! ```

mod delete;
mod delete_offsets;
mod describe;
mod lag;
mod list;
mod members;
mod names;
mod reset;

use clap::Subcommand;

use crate::context::CommandContext;
use crate::failure::Result;

pub(crate) use reset::scope::topic_part;
pub(crate) use reset::{GroupResetArgs, PlannedOffset};

/// Verbs on groups.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// List consumer groups
    #[command(visible_alias = "ls")]
    List(list::GroupListArgs),
    /// Show the state, lag and members of consumer groups
    Describe(describe::GroupDescribeArgs),
    /// Show the committed offset and consumer lag of groups for each partition
    Lag(lag::GroupLagArgs),
    /// Reset a group's committed offsets, after a preview and a confirmation
    #[command(visible_alias = "seek")]
    Reset(Box<GroupResetArgs>),
    /// Delete consumer groups and all their committed offsets
    #[command(visible_alias = "rm")]
    Delete(delete::GroupDeleteArgs),
    /// Delete a group's committed offsets for topics or partitions
    DeleteOffsets(delete_offsets::GroupDeleteOffsetsArgs),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::List(list) => list::run(list, context).await,
        Command::Describe(describe) => describe::run(describe, context).await,
        Command::Lag(lag) => lag::run(lag, context).await,
        Command::Reset(reset) => reset::run(*reset, context).await,
        Command::Delete(delete) => delete::run(delete, context).await,
        Command::DeleteOffsets(delete) => delete_offsets::run(delete, context).await,
    }
}
