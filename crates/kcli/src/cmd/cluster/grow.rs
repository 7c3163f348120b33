//! `kcli cluster grow`: guides through a new node, voter or disk, and does what can be done from outside.

use std::time::Duration;

use balance::settings::BalanceMode;
use clap::{Args, Subcommand};
use client::{Address, Admin};
use inspect::ClusterSnapshot;
use tokio::time::{Instant, sleep};

use super::admission::{AdmissionCandidate, BrokerAdmission};
use super::new_node::{NewNode, NodeInstructions};
use super::recovery::LOOK_EVERY;
use super::settings::{self, BrokerListings};
use crate::cmd::broker::draining;
use crate::cmd::partition::rebalance::{self, PartitionRebalanceArgs};
use crate::cmd::quorum::add_voter;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::machines::remote_command::is_host;
use crate::output::note;
use crate::time_spec;

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli cluster grow node k4.example.com         add a broker, then reassign partitions to it
  kcli cluster grow voter k5.example.com        add a dedicated controller
  kcli cluster grow disk 2 /mnt/disk2           add a log directory to node 2

kcli prints the steps to perform, waits for them to take effect, and does the rest. A new broker gets \
replicas only once it has the security settings of the others, and they can connect to it.";

/// The port of a controller's listener, if no other one is known.
const CONTROLLER_PORT: u16 = 9093;

/// What is added.
#[derive(Debug, Subcommand)]
pub(crate) enum ClusterGrowCommand {
    /// Add a broker on a new machine
    Node(NewMachineArgs),
    /// Add a dedicated controller on a new machine
    Voter(NewMachineArgs),
    /// Add a disk (log directory) to a running node
    Disk(NewDiskArgs),
}

/// The new machine.
#[derive(Debug, Args)]
pub(crate) struct NewMachineArgs {
    /// The host name or address at which clients and other nodes reach the new node
    #[arg(value_name = "HOST")]
    host: String,
    /// The node ID [default: the next unused ID]
    #[arg(long, value_name = "ID", value_parser = crate::notation::node_id)]
    id: Option<i32>,
    /// The node's rack or availability zone
    #[arg(long, value_name = "RACK")]
    rack: Option<String>,
    /// How long to wait for the node to join the cluster
    #[arg(long, value_name = "TIME", default_value = "24h", value_parser = time_spec::duration)]
    wait: Duration,
}

/// The new disk.
#[derive(Debug, Args)]
pub(crate) struct NewDiskArgs {
    /// The node ID
    #[arg(value_name = "ID", value_parser = crate::notation::node_id)]
    id: i32,
    /// The mount point of the disk on the node's machine
    #[arg(value_name = "FOLDER")]
    folder: String,
    /// How long to wait for the node to start using the disk
    #[arg(long, value_name = "TIME", default_value = "24h", value_parser = time_spec::duration)]
    wait: Duration,
}

/// Says what to do, waits for it, and does the rest.
pub(super) async fn run(grow: ClusterGrowCommand, context: &CommandContext) -> Result {
    match grow {
        ClusterGrowCommand::Node(new) => node(&new, context).await,
        ClusterGrowCommand::Voter(new) => voter(&new, context).await,
        ClusterGrowCommand::Disk(new) => disk(&new, context).await,
    }
}

async fn node(new: &NewMachineArgs, context: &CommandContext) -> Result {
    check_host(&new.host)?;
    let admin = context.admin().await?;
    let snapshot = ClusterSnapshot::take(&admin).await?;
    let mut brokers = snapshot.cluster.brokers.iter();
    let there = brokers.find(|it| it.broker.address.host == new.host && new.id.is_none());
    let id = match (there, new.id) {
        (Some(there), _) => there.broker.id,
        (None, Some(id)) => id,
        (None, None) => free_id(&snapshot, false),
    };
    let mut partitions = snapshot.partitions().into_iter();
    let is_established = partitions.any(|(_, partition, _)| partition.replicas.contains(&id));
    let admission = BrokerAdmission {
        admin: &admin,
        context,
        id,
        candidate: match is_established {
            true => AdmissionCandidate::Established,
            false => AdmissionCandidate::New,
        },
    };
    if !snapshot.up().contains(&id) {
        let node = NewNode {
            id,
            host: &new.host,
            is_broker: true,
            is_controller: false,
            rack: new.rack.as_deref(),
            is_replacement: false,
            voters: &[],
        };
        let listings = BrokerListings::fetch(&admin, &snapshot).await;
        let instructions = NodeInstructions::new(&listings, node, &snapshot);
        admission.drain_in_advance().await?;
        if advise(id, &new.host, &instructions, context) {
            return Ok(());
        }
        let has_joined = async |admin: &Admin| {
            let cluster = admin.describe_cluster().await.ok()?;
            let mut brokers = cluster.brokers.iter();
            let is_up = brokers.any(|it| it.broker.id == id && it.is_fenced != Some(true));
            is_up.then_some(())
        };
        let what = format!("node {id} has not joined");
        wait_for(&admin, new.wait, context, &what, has_joined).await?;
    }
    Box::pin(admission.wait(Instant::now() + new.wait)).await?;
    let is_draining = async |admin: &Admin| inspect::brokers::is_draining(admin, id).await;
    let is_drained = is_draining(&admin).await;
    if is_established && is_drained == Some(true) {
        let message = format!("broker {id} is not new, and it is drained");
        return Err(CommandFailure::failed(message).hint(format!(
            "to give it more replicas, run `kcli broker resume {id}`, then this command again"
        )));
    }
    if admission.may_drain() && is_drained != Some(false) {
        draining::set(&admin, id, false).await?;
        // The plan skips a broker that still describes itself as drained.
        let has_resumed = async |admin: &Admin| (!is_draining(admin).await?).then_some(());
        let what = format!("broker {id} has not resumed");
        wait_for(&admin, new.wait, context, &what, has_resumed).await?;
        context.remark(&format!("broker {id} is no longer drained"));
    }
    context.remark(&format!("node {id} has joined"));
    if inspect::balancer::is_supported(&admin).await?
        && inspect::balancer::status(&admin).await?.mode == BalanceMode::Auto
    {
        context.remark("the balancer moves replicas to it: see `kcli balance status`");
        return items::finish(context, "PARTITION", &[]);
    }
    Box::pin(rebalance::run(PartitionRebalanceArgs::default(), context)).await
}

async fn voter(new: &NewMachineArgs, context: &CommandContext) -> Result {
    check_host(&new.host)?;
    let admin = context.admin().await?;
    let snapshot = ClusterSnapshot::take(&admin).await?;
    let quorum = admin.describe_quorum().await?;
    let known = quorum.listeners.iter();
    let there = known.clone().find(|it| it.address.host == new.host);
    let id = match (there, new.id) {
        (Some(there), None) => there.node_id,
        (_, Some(id)) => id,
        (None, None) => free_id(&snapshot, true),
    };
    let listener = known.clone().next();
    let (name, port) = listener.map_or(("CONTROLLER", CONTROLLER_PORT), |it| {
        (it.name.as_str(), it.address.port)
    });
    let done = |result| {
        let item = ItemResult::done(id.to_string(), result);
        items::finish(context, "NODE", &[item])
    };
    if quorum.voters.iter().any(|voter| voter.node_id == id) {
        return done("votes already");
    }
    let node = NewNode {
        id,
        host: &new.host,
        is_broker: false,
        is_controller: true,
        rack: None,
        is_replacement: false,
        voters: &quorum.listeners,
    };
    let listings = BrokerListings::fetch(&admin, &snapshot).await;
    let instructions = NodeInstructions::new(&listings, node, &snapshot);
    if advise(id, &new.host, &instructions, context) {
        return Ok(());
    }
    let follows = async |admin: &Admin| {
        let quorum = admin.describe_quorum().await.ok()?;
        let mut observers = quorum.observers.iter();
        let is_there = observers.any(|it| it.node_id == id && !it.directory_id.is_zero());
        is_there.then_some(())
    };
    let what = format!("node {id} has not started replicating the metadata log");
    wait_for(&admin, new.wait, context, &what, follows).await?;
    let listeners = vec![(name.to_owned(), Address::new(&*new.host, port))];
    add_voter::let_in(&admin, id, listeners).await?;
    done("votes")
}

async fn disk(new: &NewDiskArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let former = settings::effective_value(&admin, new.id, &["log.dirs", "log.dir"]).await?;
    let folder = new.folder.trim_end_matches('/');
    // It stands in a list, in commands and in the service's unit.
    let is_plain = |c: char| c.is_alphanumeric() || "/.-_".contains(c);
    if !folder.starts_with('/') || !folder.chars().all(is_plain) {
        let message = format!("{:?} is not a valid directory for log.dirs", new.folder);
        return Err(CommandFailure::usage(message)
            .hint("use an absolute path without spaces or special characters"));
    }
    let former = former.ok_or_else(|| {
        CommandFailure::failed(format!("node {} has not reported its log.dirs", new.id))
    })?;
    let listing = settings::listing(&admin, new.id).await.ok();
    let variable = listing.and_then(|listing| listing.get("log.dirs")?.origin.clone());
    let advice = NodeInstructions::Commands(disk_advice(&former, folder, variable.as_deref()));
    let is_used = async |admin: &Admin| {
        let dirs = admin.describe_log_dirs(new.id).await.ok()?;
        let mut dirs = dirs.iter();
        let is_there =
            dirs.any(|dir| dir.path.trim_end_matches('/') == folder && dir.error.is_none());
        is_there.then_some(())
    };
    if is_used(&admin).await.is_none() {
        let host = format!("log directory {folder}");
        if advise(new.id, &host, &advice, context) {
            return Ok(());
        }
        let what = format!("node {} does not use {folder}", new.id);
        wait_for(&admin, new.wait, context, &what, is_used).await?;
    }
    context.remark(
        "new replicas are placed on the disk with the fewest replicas; existing replicas are not \
         moved, except by the balancer (raudal.balance.mode)",
    );
    let item = ItemResult::done(new.id.to_string(), "has the disk").with("FOLDER", folder);
    items::finish(context, "NODE", &[item])
}

fn check_host(host: &str) -> Result {
    match is_host(host) {
        true => Ok(()),
        false => Err(
            CommandFailure::usage(format!("{host:?} is not a valid host name"))
                .hint("give only the host name or address, without a port"),
        ),
    }
}

/// Commands for the node's machine, where disks may have been added before. `variable` overrides the file's `log.dirs`.
fn disk_advice(former: &str, folder: &str, variable: Option<&str>) -> String {
    let mut advice = format!("sudo install -d -m 700 -o raudal -g raudal {folder}\n");
    // The line is appended, because the file may have only `log.dir`, or neither key.
    advice += &match variable {
        Some(variable) => format!("# set {variable}={former},{folder} where the service gets it\n"),
        None => format!(
            "sudo sed -i -e '$a log.dirs={former},{folder}' -e '/^log.dirs[ =:]/d' /etc/raudal/server.properties\n"
        ),
    };
    if !folder.starts_with("/var/lib/raudal/") {
        advice += &format!(
            "sudo install -d /etc/systemd/system/raudal.service.d\n\
             printf '[Service]\\nReadWritePaths=-{folder}\\n' | sudo tee -a /etc/systemd/system/raudal.service.d/disks.conf\n\
             sudo systemctl daemon-reload\n"
        );
    }
    advice + "sudo systemctl restart raudal"
}

/// The next id: of brokers, or of controllers, which often count from a number of their own.
fn free_id(snapshot: &ClusterSnapshot, is_controller: bool) -> i32 {
    let brokers = snapshot.cluster.brokers.iter().map(|it| it.broker.id);
    let brokers: Vec<i32> = brokers.collect();
    let quorum = snapshot
        .quorum
        .as_ref()
        .and_then(|quorum| quorum.as_ref().ok());
    let voters = quorum.iter().flat_map(|it| &it.voters).map(|it| it.node_id);
    let voters: Vec<i32> = voters.collect();
    let apart = voters.iter().filter(|id| !brokers.contains(id)).max();
    let from = match (is_controller, apart) {
        (true, Some(last)) => *last,
        _ => brokers.iter().max().copied().unwrap_or(0),
    };
    let mut free = (from + 1..).filter(|id| !brokers.contains(id) && !voters.contains(id));
    free.next().unwrap_or(from)
}

/// Says what to run. `true` if that was all that is wanted.
fn advise(id: i32, place: &str, advice: &NodeInstructions, context: &CommandContext) -> bool {
    note(&advice.text(&format!("node {id} ({place})"), context.is_dry_run));
    context.is_dry_run
}

/// Looks again and again until there is something.
async fn wait_for(
    admin: &Admin,
    timeout: Duration,
    context: &CommandContext,
    what: &str,
    snapshot: impl AsyncFn(&Admin) -> Option<()>,
) -> Result {
    let until = Instant::now() + timeout;
    while snapshot(admin).await.is_none() {
        if context.interrupt.is_cancelled() {
            return Err(CommandFailure::reported(ExitReason::Interrupted));
        }
        if Instant::now() >= until {
            return Err(
                CommandFailure::new(ExitReason::Unhealthy, format!("{what} yet"))
                    .hint("run the same command again to resume"),
            );
        }
        sleep(LOOK_EVERY).await;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_third_disk_leaves_the_second_one_to_the_service() {
        let advice = disk_advice("/var/lib/raudal,/mnt/disk2", "/mnt/disk3", None);
        assert!(
            advice.contains("ReadWritePaths=-/mnt/disk3\\n' | sudo tee -a "),
            "{advice}"
        );
        assert!(!disk_advice("/a", "/var/lib/raudal/b", None).contains("ReadWritePaths"));
    }

    #[test]
    fn a_variable_that_overrides_the_file_is_named() {
        let advice = disk_advice("/a", "/b", Some("KAFKA_LOG_DIRS"));
        assert!(advice.contains("KAFKA_LOG_DIRS=/a,/b") && !advice.contains("sed"));
    }
}
