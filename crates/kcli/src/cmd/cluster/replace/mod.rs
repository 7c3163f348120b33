//! `kcli cluster replace`: gives a node that has lost its disk an empty one.
//!
//! ```text
//! the former disk's vote is taken ─▶ the new machine starts ─▶ it follows, and votes ─▶ its replicas are copied
//! ```
//!
//! Each step is skipped if it is done, so the same command goes on where it was.

mod pod_volume;
mod sole_replicas;
mod voter_swap;

use std::time::Duration;

use clap::{Args, Subcommand};
use client::Admin;
use client::admin::QuorumDescription;
use inspect::ClusterSnapshot;
use inspect::PartitionHealth;
use tokio::time::{Instant, sleep};
use types::HostPort;

use self::pod_volume::{VolumeDeletion, VolumeDeletionArgs};
use self::sole_replicas::only_there;
use super::admission::{AdmissionCandidate, BrokerAdmission};
use super::control::{NodeControl, NodeControlArgs, NodeControlMethod, NodeUpgrade};
use super::members::{self, ClusterMember};
use super::new_node::{NewNode, NodeInstructions, is_configured_voter};
use super::recovery::{LOOK_EVERY, NodeRecoveryWaiter};
use super::settings::{self, BrokerListings, ListedBroker};
use crate::cmd::dev;
use crate::cmd::quorum::voter_observation::VoterObservation;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::machines::reject_without_kubectl;
use crate::machines::remote_command::shown;
use crate::output::note;
use crate::time_spec;

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli cluster replace node 2                   node 2 has lost its machine and its disk
  kcli cluster replace node 2 --method ssh      the new machine is already installed; kcli starts the node
  kcli cluster replace node 2 --method kubectl  delete the volume claim and the pod of node 2
  kcli cluster replace disk 2                   one disk of node 2 has failed
  kcli cluster replace voter 101                a dedicated controller has failed

The new machine takes over the node ID and host name. kcli prints the steps that set it up.";

/// How long a voter may take to be heard before it counts as lost.
const HEARD_WITHIN: Duration = Duration::from_secs(4);
/// How long the cluster may take to notice that a broker has died.
const NOTICED_WITHIN: Duration = Duration::from_secs(30);

/// What is replaced.
#[derive(Debug, Subcommand)]
pub(crate) enum ClusterReplaceCommand {
    /// Replace a node that lost its machine and disk with an empty machine
    Node(LostNodeArgs),
    /// Replace a failed disk with an empty disk
    Disk(LostNodeArgs),
    /// Replace a dedicated controller that lost its machine and disk
    Voter(LostNodeArgs),
}

/// The node, and how its new machine is reached.
#[derive(Debug, Args)]
pub(crate) struct LostNodeArgs {
    /// The node ID
    #[arg(value_name = "ID", value_parser = crate::notation::node_id)]
    id: i32,
    /// How long to wait for the node to rejoin and recover all its replicas
    #[arg(long, value_name = "TIME", default_value = "24h", value_parser = time_spec::duration)]
    wait: Duration,
    #[command(flatten)]
    reach: NodeControlArgs,
    #[command(flatten)]
    deletion: VolumeDeletionArgs,
}

/// Takes the former vote, has the node started, and waits until it is whole.
pub(super) async fn run(replace: ClusterReplaceCommand, context: &CommandContext) -> Result {
    let (is_disk, lost) = match replace {
        ClusterReplaceCommand::Node(lost) | ClusterReplaceCommand::Voter(lost) => (false, lost),
        ClusterReplaceCommand::Disk(lost) => (true, lost),
    };
    let id = lost.id;
    let is_kubectl = lost.reach.method == Some(NodeControlMethod::Kubectl);
    if !is_kubectl {
        reject_without_kubectl(&[
            ("--while-running", lost.deletion.while_running),
            ("--accept-data-loss", lost.deletion.accept_data_loss),
        ])?;
    }
    let bootstrap = &context.settings.client.bootstrap;
    if let Some(login) = dev::login_for(&lost.reach.machines.dev_dir, bootstrap)? {
        context.log_in_by(login);
    }
    let admin = context.admin().await?;
    let quorum = admin.describe_quorum().await?;
    let former = quorum.voters.iter().find(|voter| voter.node_id == id);
    let former = former.map(|voter| voter.directory_id);
    let has_vote = former.is_some() && is_heard(&admin, id, context).await?;
    let snapshot = ClusterSnapshot::take(&admin).await?;
    let members = members::all(&snapshot);
    let mut member = find(id, &members, &quorum)?;
    let is_up = snapshot.up().contains(&id);
    let failed: Vec<&str> = snapshot
        .bad_dirs()
        .iter()
        .filter(|(broker, _, _)| *broker == id)
        .map(|(_, path, _)| *path)
        .collect();
    let is_working =
        (is_up || !member.is_broker) && (has_vote || !member.is_voter) && failed.is_empty();
    if is_working && !lost.deletion.while_running {
        let is_waiting = quorum.observers.iter().any(|it| it.node_id == id);
        if !(is_waiting && should_vote(&admin, &member, is_up).await) {
            let message =
                format!("node {id} is up and its disks are online: there is nothing to replace");
            return Err(CommandFailure::failed(message)
                .hint("`kcli cluster roll` restarts nodes, `kcli broker decommission` removes them")
                .hint_if(
                    is_kubectl
                        .then(|| "to delete its volume anyway, add --while-running".to_owned()),
                ));
        }
    }
    let reach = members::with_zones(&lost.reach, std::slice::from_ref(&member)).await;
    let mut control = control(&reach, &snapshot, &members)?;
    control.find_pods(&snapshot, &[id]).await?;
    let mut takes_vote = former.filter(|_| !has_vote);
    let listeners = quorum.listeners.iter().filter(|it| it.node_id == id);
    let listeners: Vec<_> = listeners
        .map(|it| (it.name.clone(), it.address.clone()))
        .collect();
    let whole = NodeRecoveryWaiter {
        admin: &admin,
        control: &control,
        context,
        max_wait: lost.wait,
        gives_up_lost: true,
    };
    // After an interrupted run, or if the server has begun the replacement, the pod already has its new volume.
    let has_new_volume = if member.is_voter {
        !has_vote && has_new_disk(&quorum, id)
    } else {
        is_working && !lost.deletion.while_running
    };
    if !is_kubectl || lost.deletion.accept_data_loss {
        warn_of_loss(&only_there(&snapshot, id));
    }
    let mut begun = Instant::now();
    let mut needs_admission = false;
    match control.pod(id) {
        Some(_) if has_new_volume => {}
        Some(pod) => {
            let deletion = VolumeDeletion {
                waiter: whole,
                member: &member,
                pod,
                args: &lost.deletion,
                is_one_disk: is_disk,
            };
            Box::pin(deletion.run()).await?;
            takes_vote = former;
        }
        None => {
            let listings = BrokerListings::fetch(&admin, &snapshot).await;
            let reference = listings.reference(Some(id)).ok().flatten();
            let advice = if is_disk {
                NodeInstructions::Commands(disk_advice(&failed))
            } else {
                let node = replacement(&member, reference, &quorum);
                NodeInstructions::new(&listings, node, &snapshot)
            };
            if context.is_dry_run {
                note(&advice.text(&format!("node {id}"), true));
            } else {
                if !is_up {
                    confirm_loss(&admin, id, takes_vote.is_some(), context).await?;
                }
                if let Some(directory_id) = takes_vote {
                    voter_swap::remove(&whole, id, directory_id).await?;
                }
                begun = Instant::now();
                // A broker that is up already was started after an interrupted run.
                let is_manual =
                    (is_up && failed.is_empty()) || start(&whole, id, is_up, &advice).await?;
                needs_admission = is_manual && !is_disk && member.is_broker && reference.is_some();
            }
        }
    }
    if context.is_dry_run {
        let item =
            ItemResult::done(id.to_string(), "would be replaced").with("ROLES", member.roles());
        return items::finish(context, "NODE", &[item]);
    }
    let until = begun + lost.wait;
    if needs_admission {
        let admission = BrokerAdmission {
            admin: &admin,
            context,
            id,
            candidate: AdmissionCandidate::Replacement,
        };
        Box::pin(admission.wait(until)).await?;
    }
    let votes = match former {
        Some(_) => takes_vote.is_some(),
        // An earlier call has taken its vote, or it never had one.
        None => {
            wait_for_broker(&whole, &member, until).await?;
            should_vote(&admin, &member, true).await
        }
    };
    if votes {
        voter_swap::complete(&whole, id, takes_vote, &listeners, until).await?;
        member.is_voter = true;
    }
    whole.wait(&member, false).await?;
    let offline = offline(&whole.snapshot().await?);
    if !offline.is_empty() {
        note(&format!(
            "partitions lost with the old disk: {}; bring them back online with: kcli partition \
             elect-unclean {}",
            offline.join(", "),
            offline.join(" ")
        ));
    }
    let item = ItemResult::done(id.to_string(), "replaced").with("ROLES", member.roles());
    let item = item.with("SECONDS", begun.elapsed().as_secs());
    items::finish(context, "NODE", &[item])
}

fn warn_of_loss(partitions: &[String]) {
    if let Some(first) = partitions.first() {
        note(&format!(
            "warning: {} partitions, such as {first}, have no other in-sync replica: their \
             records may be lost",
            partitions.len()
        ));
    }
}

/// Asks whether the old disk is given up, and checks that its voter has not returned while the prompt was open.
async fn confirm_loss(
    admin: &Admin,
    id: i32,
    takes_vote: bool,
    context: &CommandContext,
) -> Result {
    let question = format!("replace the old disk of node {id} with an empty one");
    let asked = Instant::now();
    context.confirm(&question).await?;
    let was_open = asked.elapsed() >= HEARD_WITHIN;
    if was_open && takes_vote && is_heard(admin, id, context).await? {
        let message = format!("node {id} has come back with its old disk in the meantime");
        return Err(CommandFailure::failed(message).hint("see `kcli cluster health`"));
    }
    Ok(())
}

/// The node as a broker or voter, or as a controller whose former vote was taken by an earlier call.
fn find(id: i32, members: &[ClusterMember], quorum: &QuorumDescription) -> Result<ClusterMember> {
    if let Some(member) = members.iter().find(|member| member.id == id) {
        return Ok(member.clone());
    }
    if quorum
        .observers
        .iter()
        .any(|observer| observer.node_id == id)
    {
        return Ok(ClusterMember {
            id,
            address: None,
            rack: None,
            is_broker: false,
            is_voter: false,
        });
    }
    let ids: Vec<String> = members.iter().map(|it| it.id.to_string()).collect();
    Err(CommandFailure::usage(format!("there is no node {id}"))
        .hint(format!("the nodes are {}", ids.join(", ")))
        .hint(format!(
            "to add a new controller, or one that was removed from the quorum: kcli cluster grow \
             voter HOST --id {id}"
        )))
}

/// kcli starts the node where it can, and else says what to do.
fn control(
    reach: &NodeControlArgs,
    snapshot: &ClusterSnapshot,
    members: &[ClusterMember],
) -> Result<NodeControl> {
    let new = |reach: &NodeControlArgs| {
        NodeControl::new(
            reach,
            NodeUpgrade::default(),
            &snapshot.cluster.cluster_id,
            members,
        )
    };
    match new(reach) {
        Err(_no_method) if reach.method.is_none() => new(&NodeControlArgs {
            method: Some(NodeControlMethod::Manual),
            ..reach.clone()
        }),
        control => control,
    }
}

/// Whether a voter is heard now. One that died a moment ago is not. One whose broker is up may be slow, and keeps its vote,
/// unless the node follows with another disk already.
///
/// # Errors
/// It stays unclear.
async fn is_heard(admin: &Admin, id: i32, context: &CommandContext) -> Result<bool> {
    let begun = Instant::now();
    let mut listening = VoterObservation::default();
    loop {
        let quorum = admin.describe_quorum().await?;
        if !listening.silent(&quorum, context.now_ms()).contains(&id) {
            return Ok(true);
        }
        let is_lost = async || {
            let cluster = admin.describe_cluster().await?;
            let mut brokers = cluster.brokers.iter();
            let is_up = brokers.any(|it| it.broker.id == id && it.is_fenced != Some(true));
            Ok::<_, CommandFailure>(!is_up || has_new_disk(&quorum, id))
        };
        if begun.elapsed() >= HEARD_WITHIN && is_lost().await? {
            return Ok(false);
        }
        if begun.elapsed() >= NOTICED_WITHIN {
            let message = format!(
                "node {id} is not fetching from the quorum leader, although its broker is up"
            );
            return Err(CommandFailure::new(ExitReason::Unhealthy, message)
                .hint("it may be overloaded; to replace it, stop it first"));
        }
        sleep(LOOK_EVERY).await;
    }
}

/// Whether a node follows the quorum with another disk than the one that votes.
fn has_new_disk(quorum: &QuorumDescription, id: i32) -> bool {
    let former = quorum.voters.iter().find(|voter| voter.node_id == id);
    let former = former.map(|voter| voter.directory_id);
    let mut own = quorum.observers.iter().filter(|it| it.node_id == id);
    own.any(|it| !it.directory_id.is_zero() && Some(it.directory_id) != former)
}

/// Whether a node that has no vote is a controller, by its own settings.
async fn should_vote(admin: &Admin, member: &ClusterMember, is_up: bool) -> bool {
    if member.is_voter || !member.is_broker {
        return true;
    }
    if !is_up {
        return false;
    }
    let roles = settings::effective_value(admin, member.id, &["process.roles"]).await;
    roles.is_ok_and(|roles| roles.is_some_and(|roles| roles.contains("controller")))
}

/// Partitions that have no leader.
fn offline(snapshot: &ClusterSnapshot) -> Vec<String> {
    let partitions = snapshot.partitions().into_iter();
    let offline = partitions.filter(|(_, _, state)| *state == PartitionHealth::Offline);
    offline
        .map(|(topic, partition, _)| format!("{topic}/{}", partition.index))
        .collect()
}

fn disk_advice(failed: &[&str]) -> String {
    let folders: Vec<String> = failed.iter().map(ToString::to_string).collect();
    // A node that is down cannot report which directory has failed.
    let folders = if failed.is_empty() {
        "FAILED_LOG_DIRECTORY".to_owned()
    } else {
        shown(&folders)
    };
    format!(
        "sudo systemctl stop raudal\n# mount the new disk at {folders}\n\
         sudo install -d -m 700 -o raudal -g raudal {folders}\nsudo systemctl start raudal"
    )
}

fn replacement<'a>(
    member: &'a ClusterMember,
    reference: Option<&ListedBroker>,
    quorum: &'a QuorumDescription,
) -> NewNode<'a> {
    // An earlier call may have removed the node from the quorum.
    let was_voter = reference.is_some_and(|reference| {
        is_configured_voter(reference, member.id).unwrap_or_else(|| {
            let servers = reference
                .config
                .value("controller.quorum.bootstrap.servers");
            let servers = config::items(servers.unwrap_or_default());
            let mut hosts = servers.filter_map(|server| Some(HostPort::split(server)?.0));
            hosts.any(|host| member.address.as_ref().is_some_and(|own| own.host == host))
        })
    });
    NewNode {
        id: member.id,
        host: member.address.as_ref().map_or("HOST", |it| &*it.host),
        is_broker: member.is_broker,
        is_controller: member.is_voter || !member.is_broker || was_voter,
        rack: member.rack.as_deref(),
        is_replacement: true,
        voters: &quorum.listeners,
    }
}

/// Starts the node where kcli reaches its machine, and else prints the instructions. Returns whether it has printed them.
async fn start(
    whole: &NodeRecoveryWaiter<'_>,
    id: i32,
    is_up: bool,
    advice: &NodeInstructions,
) -> Result<bool> {
    let mut unready = None;
    if whole.control.is_automatic() && !is_up {
        match whole.control.check(id).await {
            Ok(()) => {
                // A service that has given up is stopped, too.
                whole.control.stop(id, whole.max_wait).await?;
                whole.control.start(id).await?;
                whole.tell(id, "started");
                return Ok(false);
            }
            Err(failure) => unready = Some(failure.message),
        }
    }
    if let Some(why) = unready {
        note(&format!("kcli cannot start the node: {why}"));
    }
    note(&advice.text(&format!("node {id}"), false));
    Ok(true)
}

/// Waits until a broker is registered.
async fn wait_for_broker(
    whole: &NodeRecoveryWaiter<'_>,
    member: &ClusterMember,
    until: Instant,
) -> Result {
    let is_up = async || {
        let snapshot = whole.snapshot().await;
        snapshot.is_ok_and(|snapshot| snapshot.up().contains(&member.id))
    };
    while member.is_broker && !is_up().await {
        go_on(whole, member.id, until)?;
        sleep(LOOK_EVERY).await;
    }
    Ok(())
}

/// Whether a node may still come.
fn go_on(whole: &NodeRecoveryWaiter<'_>, id: i32, until: Instant) -> Result {
    if whole.context.interrupt.is_cancelled() {
        return Err(CommandFailure::reported(ExitReason::Interrupted));
    }
    if Instant::now() < until {
        return Ok(());
    }
    let message = format!("node {id} has not come back yet");
    let hint = match whole.control.pod(id) {
        Some(pod) => {
            format!(
                "check the events of {pod}; once it runs, repeat the command without --while-running to resume"
            )
        }
        None => "start it on its new machine, then run the same command again to resume".to_owned(),
    };
    Err(CommandFailure::new(ExitReason::Unhealthy, message).hint(hint))
}
