//! `kcli dev`: a cluster on this machine, of separate processes that can be killed one by one.
//!
//! The cluster itself is [`lab::cluster::SavedCluster`]; here are its options, and what is printed about it.

mod conflict;
mod failures;
mod health;
mod layout;
mod options;
mod reconfigure;
mod secure;
mod show;
mod start;
mod verbs;

use clap::Subcommand;

use crate::context::Context;
use crate::failure::Result;

pub(crate) use crate::dev_cluster::{Place, login_for};

/// Verbs on it.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Start a local cluster or its stopped nodes, or change its options
    Start(start::Start),
    /// Show which nodes are running; exit with 10 if a node is down
    Status(Place),
    /// Kill a node without a controlled shutdown
    Kill(verbs::Kill),
    /// Suspend a node's process (SIGSTOP)
    Pause(verbs::OneNode),
    /// Resume a paused node (SIGCONT)
    Resume(verbs::OneNode),
    /// Shut down one node or all nodes gracefully, and wait for them to exit
    Stop(verbs::Stop),
    /// Restart a node, or start it if it is down
    Restart(verbs::Restart),
    /// Kill all nodes and delete all their data
    Wipe(Place),
}

/// Runs a verb.
pub(crate) async fn run(command: Command, context: &Context) -> Result {
    match command {
        Command::Start(start) => start::run(start, context).await,
        Command::Status(place) => show::status(&place, context),
        Command::Kill(kill) => verbs::kill(&kill, context).await,
        Command::Pause(node) => verbs::pause(&node, context).await,
        Command::Resume(node) => verbs::resume(&node, context).await,
        Command::Stop(stop) => verbs::stop(&stop, context).await,
        Command::Restart(restart) => verbs::restart(&restart, context).await,
        Command::Wipe(place) => verbs::wipe(&place, context).await,
    }
}
