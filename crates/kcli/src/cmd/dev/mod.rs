//! `kcli dev`: a cluster on this machine, of separate processes that can be killed one by one.
//!
//! The cluster itself is [`lab::cluster::SavedCluster`]; here are its options, and what is printed about it.

mod conflict;
mod environment;
mod health;
mod layout;
mod node_commands;
mod options;
mod reaper;
mod reconfigure;
mod run;
mod secure;
mod show;
mod start;
mod tiered;

use clap::Subcommand;
use lab::cluster::Error;

use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};

pub(crate) use crate::dev_cluster::{DevClusterDir, login_for};
pub(crate) use reaper::run_as_reaper;

/// The beginning of the hint that names the log of a node that has exited.
const LOG_HINT: &str = "its log: ";

/// Verbs on it.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Start a local cluster or its stopped nodes, or change its options
    Start(start::DevStartArgs),
    /// Run a command, such as a test suite, with a temporary cluster on free ports
    #[command(after_help = run::HELP)]
    Run(run::DevRunArgs),
    /// Show which nodes are running; exit with 10 if a node is down
    Status(DevClusterDir),
    /// Kill a node without a controlled shutdown
    Kill(node_commands::DevKillArgs),
    /// Suspend a node's process (SIGSTOP)
    Pause(node_commands::DevNodeArgs),
    /// Resume a paused node (SIGCONT)
    Resume(node_commands::DevNodeArgs),
    /// Shut down one node or all nodes gracefully, and wait for them to exit
    Stop(node_commands::DevStopArgs),
    /// Restart a node, or start it if it is down
    Restart(node_commands::DevRestartArgs),
    /// Kill all nodes and delete all their data
    Wipe(DevClusterDir),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &CommandContext) -> Result {
    match command {
        Command::Start(start) => start::run(start, context).await,
        Command::Run(arguments) => run::run(arguments, context).await,
        Command::Status(cluster_dir) => show::status(&cluster_dir, context),
        Command::Kill(kill) => node_commands::kill(&kill, context).await,
        Command::Pause(node) => node_commands::pause(&node, context).await,
        Command::Resume(node) => node_commands::resume(&node, context).await,
        Command::Stop(stop) => node_commands::stop(&stop, context).await,
        Command::Restart(restart) => node_commands::restart(&restart, context).await,
        Command::Wipe(cluster_dir) => node_commands::wipe(&cluster_dir, context).await,
    }
}

impl From<Error> for CommandFailure {
    fn from(error: Error) -> Self {
        let message = error.to_string();
        match error {
            Error::NoNode { .. } => Self::usage(message),
            Error::Ended { last, log, .. } => {
                let failure = last.into_iter().fold(Self::failed(message), Self::hint);
                failure.hint(format!("{LOG_HINT}{}", log.display()))
            }
            Error::Down { node } => {
                Self::failed(message).hint(format!("start it with `kcli dev restart {node}`"))
            }
            Error::StillUp { node, .. } => Self::new(ExitReason::Unreachable, message).hint(
                format!("wait longer with --timeout, or kill it: `kcli dev kill {node}`"),
            ),
            Error::PortsInUse { .. } => Self::failed(message).hint(
                "stop the program that uses the port, or choose other ports with --base-port, for \
                 example 19092",
            ),
            Error::Locked { .. } => {
                Self::failed(message).hint("wait for it, then see `kcli dev status`")
            }
            Error::File { .. }
            | Error::Run { .. }
            | Error::Format { .. }
            | Error::Signal { .. }
            | Error::Disobeyed { .. }
            | Error::PortTaken { .. } => Self::failed(message),
        }
    }
}
