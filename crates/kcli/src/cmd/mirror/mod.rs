//! `kcli mirror`: a second cluster. The clusters come from a file, not from `-b`.

mod failover;
mod file;
mod plan;
mod promote;
mod resume;
mod resync;
mod reverse;
mod run;
mod status;
mod verify;

use clap::Subcommand;

use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::note;
pub(super) use plan::topic_rows;
pub(super) use run::to_terminal;

/// Verbs on a mirror.
#[derive(Debug, Subcommand)]
#[command(
    after_help = "FILE is a MirrorMaker 2 properties file:\n  clusters = A, B\n  \
                        A.bootstrap.servers = a:9092\n  B.bootstrap.servers = b:9092\n  A->B.enabled = true\n\
                        or a server.properties in which these keys have the prefix raudal.mirror."
)]
pub(crate) enum Command {
    /// Show what would be mirrored, without changing anything
    Plan(file::MirrorFlowArgs),
    /// Mirror topics until Ctrl-C
    #[command(visible_alias = "start")]
    Run(file::MirrorFlowArgs),
    /// Show who runs each flow and the mirroring progress of each partition
    Status(file::MirrorFlowArgs),
    /// Compare mirrored topics with their source topics, record by record
    Verify(verify::MirrorVerifyArgs),
    /// Fail over consumer groups and share groups: set their translated offsets and their configs in the other cluster
    ///
    /// Stop the groups' consumers first. If the cluster that the groups leave is reachable, they
    /// resume at exactly the next record. If it is down, they resume at their last checkpoint, and the
    /// flow is stopped until `kcli mirror resume`. To fail back to the source topics, give --from and --to
    /// in the opposite direction to the flow. The exit code is 1 if a group skips unread records.
    Failover(failover::MirrorFailoverArgs),
    /// Resume the flows that a failover without the source has stopped
    ///
    /// The records that the source had not handed over are appended after those that applications have
    /// written to the target since. In a compacted topic, they replace the newer values.
    Resume(file::MirrorFlowArgs),
    /// Move topics with their groups to the target of a flow with preserve.offsets
    ///
    /// Stop the topics' consumers first, and keep the mirror running. The command closes the topics in the
    /// source, waits for their last records, commits the groups' offsets, and opens the copies. Nothing is
    /// lost. With --force it needs only the target, and groups resume at their last checkpoint.
    Promote(promote::MirrorPromoteArgs),
    /// Turn the former source of promoted topics into their copy
    ///
    /// Give --from and --to as for the promotion. The opposite flow must be enabled. After a forced
    /// promotion, the command lists the records that the former source had not handed over.
    Reverse(reverse::MirrorReverseArgs),
    /// Delete copies whose source was recreated or has lost records, so that they are copied again
    Resync(resync::MirrorResyncArgs),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Plan(flows) => plan::run(&flows, context).await,
        Command::Run(flows) => run::run(&flows, context).await,
        Command::Status(flows) => status::run(&flows, context).await,
        Command::Verify(verify) => verify::run(&verify, context).await,
        Command::Failover(failover) => failover::run(&failover, context).await,
        Command::Resume(flows) => resume::run(&flows, context).await,
        Command::Promote(promote) => Box::pin(promote::run(&promote, context)).await,
        Command::Reverse(reverse) => Box::pin(reverse::run(&reverse, context)).await,
        Command::Resync(resync) => Box::pin(resync::run(&resync, context)).await,
    }
}

/// Prints each warning to standard error, even with `--quiet`.
pub(super) fn print_warnings(warnings: &[String]) {
    for warning in warnings {
        note(&format!("warning: {warning}"));
    }
}
