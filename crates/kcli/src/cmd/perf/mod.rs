//! `kcli perf`: measures producing and consuming.

mod consume;
pub(crate) mod load;
mod meter;
mod produce;
mod report;

use clap::Subcommand;

use crate::context::CommandContext;
use crate::failure::Result;

/// What is measured.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Measure producer throughput and acknowledgement latency, at full speed or at a fixed rate
    Produce(produce::PerfProduceArgs),
    /// Measure consumer throughput
    Consume(consume::PerfConsumeArgs),
}

/// Measures.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Produce(produce) => produce::run(produce, context).await,
        Command::Consume(consume) => consume::run(consume, context).await,
    }
}
