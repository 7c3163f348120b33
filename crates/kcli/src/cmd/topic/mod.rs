//! `kcli topic`.

mod add_partitions;
mod create;
mod delete;
mod describe;
mod groups;
mod history;
mod list;
mod load;
mod offsets;
mod restore;
mod trim;

use clap::Subcommand;

use crate::context::CommandContext;
use crate::failure::Result;

/// Verbs on topics.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Create topics
    Create(create::TopicCreateArgs),
    /// List topics
    #[command(visible_alias = "ls")]
    List(list::TopicListArgs),
    /// Show the partitions, leaders, replicas, ISR and configs of topics
    Describe(describe::TopicDescribeArgs),
    /// Delete topics and all their records
    #[command(visible_alias = "rm")]
    Delete(delete::TopicDeleteArgs),
    /// Restore a deleted topic from tiered storage
    Restore(restore::TopicRestoreArgs),
    /// Add partitions to a topic
    #[command(alias = "alter")]
    AddPartitions(add_partitions::TopicAddPartitionsArgs),
    /// Show the start and end offsets of each partition
    Offsets(offsets::TopicOffsetsArgs),
    /// Delete the records of a topic before an offset or a time
    Trim(trim::TopicTrimArgs),
    /// Produce records to a topic (the same as `kcli produce`)
    Produce(Box<super::produce::ProduceArgs>),
    /// Consume records from topics (the same as `kcli consume`)
    Consume(Box<super::consume::ConsumeArgs>),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Create(create) => create::run(create, context).await,
        Command::List(list) => list::run(list, context).await,
        Command::Describe(describe) => describe::run(describe, context).await,
        Command::Delete(delete) => delete::run(delete, context).await,
        Command::Restore(restore) => restore::run(restore, context).await,
        Command::AddPartitions(add) => add_partitions::run(add, context).await,
        Command::Offsets(offsets) => offsets::run(offsets, context).await,
        Command::Trim(trim) => trim::run(trim, context).await,
        Command::Produce(produce) => super::produce::run(*produce, context).await,
        Command::Consume(consume) => super::consume::run(*consume, context).await,
    }
}
