//! Commands on running nodes: kill, pause, resume, stop, restart, wipe.

use std::time::Duration;

use clap::Args;
use lab::cluster::{Error, ProcessState};
use rustix::process::Signal;

use super::{health, show};
use crate::context::CommandContext;
use crate::dev_cluster::DevClusterDir;
use crate::failure::Result;

/// How long a node may take to stop without `--timeout`.
pub(super) const STOP_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a signal that asks a node to end may take before that is remarked.
const SIGNAL_TIMEOUT: Duration = Duration::from_secs(10);

/// One node.
#[derive(Debug, Args)]
pub(crate) struct DevNodeArgs {
    /// The node ID
    #[arg(value_name = "NODE", value_parser = crate::notation::node_id)]
    node: i32,
    #[command(flatten)]
    place: DevClusterDir,
}

/// Kill a node without a controlled shutdown.
#[derive(Debug, Args)]
pub(crate) struct DevKillArgs {
    #[command(flatten)]
    node: DevNodeArgs,
    /// The signal to send: KILL, TERM, INT, QUIT, HUP, STOP or CONT
    #[arg(long, value_name = "SIGNAL", default_value = "KILL", value_parser = signal)]
    signal: Signal,
}

/// Shut down one node or all nodes gracefully.
#[derive(Debug, Args)]
pub(crate) struct DevStopArgs {
    /// The node ID [default: all nodes]
    #[arg(value_name = "NODE", value_parser = crate::notation::node_id)]
    node: Option<i32>,
    #[command(flatten)]
    place: DevClusterDir,
}

/// Restart a node.
#[derive(Debug, Args)]
pub(crate) struct DevRestartArgs {
    #[command(flatten)]
    node: DevNodeArgs,
    /// Do not wait for the cluster to become healthy
    #[arg(long)]
    no_wait: bool,
}

/// `kcli dev kill`.
pub(super) async fn kill(kill: &DevKillArgs, context: &CommandContext) -> Result {
    let cluster = kill.node.place.find()?;
    let node = cluster.node(kill.node.node)?;
    if !previews(
        &format!("node {} would be sent the signal", node.id),
        context,
    ) {
        node.send(kill.signal).await?;
        let is_asked_to_end = [Signal::TERM, Signal::INT, Signal::QUIT].contains(&kill.signal);
        if is_asked_to_end && !node.wait_for(ProcessState::Gone, SIGNAL_TIMEOUT).await {
            context.remark(&format!("node {} is still shutting down", node.id));
        }
    }
    show::print(&cluster, context)
}

/// `kcli dev pause`.
pub(super) async fn pause(one: &DevNodeArgs, context: &CommandContext) -> Result {
    let cluster = one.place.find()?;
    let node = cluster.node(one.node)?;
    if !previews(&format!("node {} would be paused", node.id), context) {
        node.send(Signal::STOP).await?;
    }
    show::print(&cluster, context)
}

/// `kcli dev resume`.
pub(super) async fn resume(one: &DevNodeArgs, context: &CommandContext) -> Result {
    let cluster = one.place.find()?;
    let node = cluster.node(one.node)?;
    if !previews(&format!("node {} would be resumed", node.id), context) {
        node.send(Signal::CONT).await?;
    }
    show::print(&cluster, context)
}

/// `kcli dev stop`.
pub(super) async fn stop(stop: &DevStopArgs, context: &CommandContext) -> Result {
    let cluster = stop.place.find()?;
    let timeout = context.timeout_given.unwrap_or(STOP_TIMEOUT);
    let chosen = stop.node.map(|id| cluster.node(id)).transpose()?;
    match chosen {
        Some(node) if node.life() == ProcessState::Gone => {
            return Err(Error::Down { node: node.id }.into());
        }
        Some(node) if previews(&format!("node {} would be stopped", node.id), context) => {}
        None if previews("all nodes would be stopped", context) => {}
        Some(node) => cluster.stop(&[node], timeout).await?,
        None => cluster.stop_all(timeout).await?,
    }
    show::print(&cluster, context)
}

/// `kcli dev restart`.
pub(super) async fn restart(restart: &DevRestartArgs, context: &CommandContext) -> Result {
    let mut cluster = restart.node.place.find()?;
    let node = cluster.node(restart.node.node)?;
    if previews(&format!("node {} would be restarted", node.id), context) {
        return show::print(&cluster, context);
    }
    let timeout = context.timeout_given.unwrap_or(STOP_TIMEOUT);
    cluster.stop(&[node], timeout).await?;
    cluster.start(restart.node.node)?;
    let is_whole = cluster
        .nodes
        .iter()
        .all(|node| node.life() == ProcessState::Up);
    if !restart.no_wait && is_whole {
        health::wait(&cluster, context).await?;
    }
    show::print(&cluster, context)
}

/// `kcli dev wipe`.
pub(super) async fn wipe(cluster_dir: &DevClusterDir, context: &CommandContext) -> Result {
    let cluster = cluster_dir.find()?;
    let dir = cluster.dir.display().to_string();
    context.remark(&match cluster.nodes.len() {
        1 => format!("its one node will be killed and {dir} deleted"),
        count => format!("all {count} nodes will be killed and {dir} deleted"),
    });
    if context.is_dry_run {
        return Ok(());
    }
    context.confirm(&format!("delete {dir}")).await?;
    cluster.wipe().await?;
    context.remark("wiped");
    Ok(())
}

/// Whether this is a dry run. If so, says what would change, because the table of nodes shows only their present state.
pub(super) fn previews(change: &str, context: &CommandContext) -> bool {
    if context.is_dry_run {
        context.remark(change);
    }
    context.is_dry_run
}

fn signal(text: &str) -> Result<Signal, String> {
    let name = text.to_ascii_uppercase();
    Ok(match name.trim_start_matches("SIG") {
        "KILL" | "9" => Signal::KILL,
        "TERM" | "15" => Signal::TERM,
        "INT" | "2" => Signal::INT,
        "QUIT" | "3" => Signal::QUIT,
        "HUP" | "1" => Signal::HUP,
        "STOP" => Signal::STOP,
        "CONT" => Signal::CONT,
        _ => {
            return Err(
                "the supported signals are KILL, TERM, INT, QUIT, HUP, STOP and CONT".to_owned(),
            );
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signals_are_named_as_people_name_them() {
        for (text, expected) in [
            ("KILL", Signal::KILL),
            ("sigterm", Signal::TERM),
            ("9", Signal::KILL),
            ("Stop", Signal::STOP),
        ] {
            assert_eq!(signal(text), Ok(expected), "{text}");
        }
        assert!(signal("SEGV").is_err());
    }
}
