//! `kcli mirror`: a second cluster. The clusters come from a file, not from `-b`.

mod failover;
mod file;
mod plan;
mod run;
mod status;
mod verify;

use clap::Subcommand;

use crate::context::Context;
use crate::failure::Result;
pub(super) use plan::topic_rows;
pub(super) use run::to_terminal;

/// Verbs on a mirror.
#[derive(Debug, Subcommand)]
#[command(
    after_help = "FILE is a properties file of MirrorMaker 2:\n  clusters = A, B\n  \
                        A.bootstrap.servers = a:9092\n  B.bootstrap.servers = b:9092\n  A->B.enabled = true\n\
                        or a server.properties that has these keys after raudal.mirror."
)]
pub(crate) enum Command {
    /// What would be copied; changes nothing
    Plan(file::Flows),
    /// Copy until Ctrl-C
    #[command(visible_alias = "start")]
    Run(file::Flows),
    /// Who copies, and how far each partition is
    Status(file::Flows),
    /// Compare the copies with their originals, record by record
    Verify(verify::Verify),
    /// Give groups the offsets at which they go on in the other cluster
    Failover(failover::Failover),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &Context) -> Result {
    match command {
        Command::Plan(flows) => plan::run(&flows, context).await,
        Command::Run(flows) => run::run(&flows, context).await,
        Command::Status(flows) => status::run(&flows, context).await,
        Command::Verify(verify) => verify::run(&verify, context).await,
        Command::Failover(failover) => failover::run(&failover, context).await,
    }
}
