//! Injects a fault into a node and restores it: through the dev cluster, by a signal on this
//! machine, by a command on another machine or in a pod, or by asking the user.

mod pod_faults;
mod remote_command;

use std::collections::BTreeMap;
use std::time::Duration;

use clap::{Args, ValueEnum};
use futures_util::future::join_all;
use lab::cluster::{ProcessIdentity, ProcessState, SavedCluster};
use rustix::process::{Pid, Signal, kill_process, test_kill_process};
use tokio_util::sync::CancellationToken;

pub(super) use remote_command::FaultMode;

use self::pod_faults::PodFaults;
use super::cluster_state::DrillClusterState;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::machines::boot::BootingMachine;
use crate::machines::kubernetes::ClusterPods;
use crate::machines::remote_command::{filled, shown};
use crate::machines::{
    MachineArgs, NodeMachines, SERVICE, SshTransport, ask_person, reject_with_kubectl, run,
};

/// How long a command on another machine may take.
const COMMAND_MAX: Duration = Duration::from_secs(120);

/// How long a VM may take to boot after a reset.
const BOOT_MAX: Duration = Duration::from_mins(10);

/// `--method`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum FaultMethod {
    /// Control the local cluster created by `kcli dev start`
    Dev,
    /// Signal the local process given by --pid
    Signal,
    /// Connect to the node's machine with ssh
    Ssh,
    /// Connect to the node's machine with gcloud compute ssh
    Gcloud,
    /// Signal or delete the node's Kubernetes pod with kubectl
    Kubectl,
    /// Print each step and wait for you to perform it
    Manual,
}

/// The options that choose a method.
#[derive(Debug, Clone, Args)]
pub(super) struct MethodArgs {
    /// How to reach the node [default: dev, if the cluster was created by `kcli dev start`]
    #[arg(long, value_enum, value_name = "METHOD")]
    method: Option<FaultMethod>,
    #[command(flatten)]
    pub(super) machines: MachineArgs,
    /// The process to signal (for --method signal)
    #[arg(long, value_name = "PID")]
    pid: Option<i32>,
    /// A custom command that injects the fault; {id} and {host} are substituted
    #[arg(long, value_name = "COMMAND")]
    command: Option<String>,
    /// A custom command that restores the node
    #[arg(long, value_name = "COMMAND")]
    restore_command: Option<String>,
}

/// Injects faults and restores nodes with the chosen method.
#[derive(Debug)]
pub(super) struct FaultInjector {
    kind: FaultMethod,
    args: MethodArgs,
    machines: NodeMachines,
    cluster: Option<SavedCluster>,
    pods: PodFaults,
    /// The process that `--pid` named when the drill began.
    process: Option<ProcessIdentity>,
    /// Whether the user injects faults into the `kcli dev start` cluster by hand.
    is_dev_by_hand: bool,
    /// The boot ID of each VM that is going to be reset, by node ID.
    boot_ids: BTreeMap<i32, String>,
}

impl FaultInjector {
    /// Chooses the method, before the drill begins.
    ///
    /// # Errors
    /// No method fits, or it lacks an option.
    pub(super) fn new(args: MethodArgs, scene: &DrillClusterState) -> Result<Self> {
        let found = args.machines.dev_dir.load()?;
        let is_ours = found
            .as_ref()
            .is_some_and(|cluster| cluster.cluster_id == scene.cluster_id);
        let kind = match args.method {
            Some(kind) => kind,
            None if is_ours => FaultMethod::Dev,
            None => {
                return Err(CommandFailure::usage(
                    "--method is required: it selects how the fault is injected",
                )
                .hint(
                    "manual works everywhere: the drill prints the commands and waits while \
                         you run them",
                )
                .hint(
                    "ssh, gcloud, kubectl and signal inject the fault for you; dev is for the cluster \
                         of `kcli dev start`",
                ));
            }
        };
        if kind == FaultMethod::Dev && !is_ours {
            let message = "this is not the cluster that `kcli dev start` created";
            return Err(CommandFailure::usage(message)
                .hint("give that cluster's directory with --dir, or choose another --method"));
        }
        args.machines.check_method(kind == FaultMethod::Kubectl)?;
        let needs = |is_there: bool, flag: &str| match is_there {
            true => Ok(()),
            false => Err(CommandFailure::usage(format!("this --method needs {flag}"))),
        };
        match kind {
            FaultMethod::Signal => needs(args.pid.is_some_and(|pid| pid > 1), "--pid")?,
            FaultMethod::Gcloud => needs(
                args.machines.instance.is_some(),
                "--instance, for example raudal-{id}",
            )?,
            FaultMethod::Kubectl => reject_with_kubectl(&[
                ("--pid", args.pid.is_some()),
                ("--command", args.command.is_some()),
                ("--restore-command", args.restore_command.is_some()),
            ])?,
            FaultMethod::Dev | FaultMethod::Ssh | FaultMethod::Manual => {}
        }
        Ok(Self {
            kind,
            machines: NodeMachines::new(args.machines.clone(), &scene.addresses(), &scene.racks)?,
            is_dev_by_hand: is_ours && kind == FaultMethod::Manual,
            cluster: found.filter(|_| kind == FaultMethod::Dev),
            pods: PodFaults::default(),
            boot_ids: BTreeMap::new(),
            process: args
                .pid
                .and_then(|pid| ProcessIdentity::identify(pid.try_into().ok()?)),
            args,
        })
    }

    /// Checks that the method can reach all these nodes.
    pub(super) fn check_targets(&self, ids: &[i32]) -> Result {
        if self.kind != FaultMethod::Signal || ids.len() == 1 {
            return Ok(());
        }
        let nodes = super::victim::named(ids);
        let message = format!("--method signal reaches one process, but --target selects {nodes}");
        Err(CommandFailure::usage(message).hint("use --method manual"))
    }

    /// Checks that the VMs of these nodes can be reset, and notes their boot IDs.
    pub(super) async fn prepare_reset(&mut self, ids: &[i32]) -> Result {
        if self.kind != FaultMethod::Gcloud || self.args.command.is_some() {
            let message = "--mode reset needs --method gcloud, and cannot be used with --command";
            return Err(CommandFailure::usage(message)
                .hint("elsewhere, use --method manual and switch the machine off yourself"));
        }
        for &id in ids {
            self.machines.check_alone(id, "--mode reset")?;
            self.machines = self.machines.with_zone_of(id).await;
            let machine = BootingMachine::new(&self.machines, SshTransport::Gcloud, id);
            self.boot_ids.insert(id, machine.remote_boot_id().await?);
        }
        Ok(())
    }

    /// Checks that the method can cut the power of these nodes.
    pub(super) async fn prepare_power_cut(&mut self, ids: &[i32]) -> Result {
        match self.kind {
            FaultMethod::Dev if self.args.command.is_none() => Ok(()),
            FaultMethod::Gcloud if self.args.command.is_none() => self.prepare_reset(ids).await,
            _ => Err(CommandFailure::usage("a power cut needs --method gcloud or a cluster of `kcli dev`, and cannot be used with --command")
                .hint("elsewhere, run `kcli drill kill --method manual`, and switch the machines off yourself")),
        }
    }

    /// Cuts the power of these nodes at once.
    ///
    /// # Errors
    /// That has failed for a node. The others may be down.
    pub(super) async fn cut_power(&self, ids: &[i32]) -> Result {
        let cut = async |id: i32| match &self.cluster {
            Some(cluster) => lab::drill::cut_power(cluster.node(id)?)
                .await
                .map_err(|error| {
                    CommandFailure::failed(format!("cannot cut the power of node {id}: {error}"))
                        .hint("other nodes may be down; `kcli dev start` starts them")
                }),
            None => run(&self.machines.reset_words(id), COMMAND_MAX)
                .await
                .map(drop),
        };
        join_all(ids.iter().map(|id| cut(*id)))
            .await
            .into_iter()
            .collect()
    }

    /// With `--method kubectl`, finds and verifies the pods of these nodes.
    ///
    /// # Errors
    /// A pod is not found, or the fault cannot be injected into it.
    pub(super) async fn find_pods(
        &mut self,
        cluster_state: &DrillClusterState,
        ids: &[i32],
        mode: FaultMode,
    ) -> Result {
        if self.is_kubectl() {
            let voters = cluster_state
                .listeners
                .iter()
                .map(|listener| &listener.address);
            let brokers = cluster_state.brokers.iter().map(|(_, address)| address);
            let hosts: Vec<&str> = voters
                .chain(brokers)
                .map(|address| address.host.as_str())
                .collect();
            let pods = ClusterPods::find(
                &self.args.machines.kubectl,
                &cluster_state.cluster_id,
                &hosts,
                ids,
            )
            .await?;
            self.pods = PodFaults::new(pods, ids, mode).await?;
        }
        Ok(())
    }

    /// Whether the nodes are pods, which Kubernetes restarts by itself.
    pub(super) fn is_kubectl(&self) -> bool {
        self.kind == FaultMethod::Kubectl
    }

    /// Whether the time of a strike is only known from its effects.
    pub(super) fn is_slow(&self) -> bool {
        matches!(
            self.kind,
            FaultMethod::Ssh | FaultMethod::Gcloud | FaultMethod::Kubectl | FaultMethod::Manual
        )
    }

    /// Whether the struck process is known to be the intended node.
    pub(super) fn is_certain(&self) -> bool {
        self.kind == FaultMethod::Dev
    }

    /// Checks, before any node is struck, that the node can be restored.
    ///
    /// # Errors
    /// No command is known that starts the node.
    pub(super) fn check_restore(&self, id: i32, mode: FaultMode) -> Result {
        let is_known = match self.kind {
            FaultMethod::Dev | FaultMethod::Kubectl | FaultMethod::Manual => true,
            FaultMethod::Signal => mode == FaultMode::Pause,
            FaultMethod::Ssh | FaultMethod::Gcloud => self.node(id).restore(mode).is_some(),
        };
        if is_known || self.args.restore_command.is_some() {
            return Ok(());
        }
        let message = match self.kind {
            FaultMethod::Signal => "--method signal cannot restart a killed process".to_owned(),
            _ => format!(
                "node {id} shares its machine with another node, so its service name is unknown"
            ),
        };
        let service = "or name its service: --service raudal-{id}";
        let has_service = self.kind != FaultMethod::Signal;
        Err(CommandFailure::usage(message)
            .hint("give the command that starts it with --restore-command")
            .hint_if(has_service.then(|| service.to_owned())))
    }

    /// Describes the strike, for the plan.
    pub(super) fn plan(&self, id: i32, mode: FaultMode) -> String {
        match self.kind {
            FaultMethod::Dev if mode == FaultMode::Reset => {
                "it discards its unsynced records and is killed".to_owned()
            }
            FaultMethod::Dev => format!("kcli dev {} {id}", dev_verb(mode)),
            FaultMethod::Signal => {
                let pid = self.args.pid.unwrap_or_default();
                format!("kill -{} {pid}", signal_of(mode).0)
            }
            FaultMethod::Kubectl => self.pods.plan(id, mode),
            FaultMethod::Manual => format!("you run {}", self.inject_command(id, mode)),
            FaultMethod::Gcloud if mode == FaultMode::Reset => {
                shown(&self.machines.reset_words(id))
            }
            FaultMethod::Ssh | FaultMethod::Gcloud => {
                let command = self.inject_command(id, mode);
                shown(&self.machines.words(self.carrier(), id, &command))
            }
        }
    }

    /// Strikes a node, and returns when that is done.
    ///
    /// # Errors
    /// The strike failed. Then no node is known to be down.
    pub(super) async fn inject(
        &mut self,
        id: i32,
        mode: FaultMode,
        interrupt: &CancellationToken,
    ) -> Result {
        match (self.kind, &self.cluster) {
            (FaultMethod::Dev, Some(cluster)) => {
                Ok(cluster.node(id)?.send(signal_of(mode).1).await?)
            }
            (FaultMethod::Signal, _) => self.send(signal_of(mode).1),
            (FaultMethod::Kubectl, _) => self.pods.inject(id, mode).await,
            (FaultMethod::Manual, _) => {
                let command = self.inject_command(id, mode);
                match ask_person(&self.instructions(id, &command), interrupt).await? {
                    true => Ok(()),
                    false => Err(CommandFailure::new(
                        ExitReason::Interrupted,
                        format!(
                            "interrupted: it is unknown whether the fault was injected on node \
                             {id}"
                        ),
                    )),
                }
            }
            _ if mode == FaultMode::Reset => run(&self.machines.reset_words(id), COMMAND_MAX)
                .await
                .map(drop),
            _ => self.run_remotely(id, &self.inject_command(id, mode)).await,
        }
    }

    /// Restores a node. Returns when it has been started, not when it is healthy.
    ///
    /// # Errors
    /// The node could not be started.
    pub(super) async fn restore(
        &mut self,
        id: i32,
        mode: FaultMode,
        interrupt: &CancellationToken,
    ) -> Result {
        if let Some(cluster) = &mut self.cluster {
            // A node that was asked to stop may still be stopping.
            if matches!(mode, FaultMode::Term | FaultMode::Stop) {
                let node = cluster.node(id)?;
                if !node.wait_for(ProcessState::Gone, COMMAND_MAX).await {
                    return Err(CommandFailure::failed(format!("node {id} did not stop")));
                }
            }
            return Ok(cluster.restore(id).await?);
        }
        if let Some(boot_id) = self.boot_ids.get(&id) {
            let machine = BootingMachine::new(&self.machines, SshTransport::Gcloud, id);
            machine.wait_for_boot(boot_id, BOOT_MAX).await?;
        }
        let command = self.restore_command(id, mode);
        match self.kind {
            FaultMethod::Signal if self.args.restore_command.is_none() => self.send(Signal::CONT),
            FaultMethod::Signal => {
                // A new process cannot start while the struck one holds its ports. After the timeout the command runs
                // anyway, because it may be able to end that process.
                if let Some(process) = self.process.as_ref().filter(|_| mode != FaultMode::Pause) {
                    process.wait_for_exit(COMMAND_MAX).await;
                }
                let words = ["sh".to_owned(), "-c".to_owned(), command];
                run(&words, COMMAND_MAX).await.map(drop)
            }
            FaultMethod::Kubectl => self.pods.restore(id, mode, interrupt).await,
            // The instructions are printed even after Ctrl-C, since the node is still down.
            FaultMethod::Manual => ask_person(&self.instructions(id, &command), interrupt)
                .await
                .map(drop),
            _ => self.run_remotely(id, &command).await,
        }
    }

    fn node(&self, id: i32) -> remote_command::NodeProcessSelector<'_> {
        let place = self.machines.node_host(id);
        remote_command::NodeProcessSelector {
            port: place.map(|place| place.port),
            service: place.map_or(SERVICE, |place| &place.service),
            has_neighbours: place.is_some_and(|place| place.has_neighbours),
            is_alone: place.is_some_and(|place| place.is_alone),
        }
    }

    /// The instructions for the user.
    fn instructions(&self, id: i32, command: &str) -> String {
        format!(
            "on node {id} ({}), run:\n    {command}",
            self.machines.host(id)
        )
    }

    fn inject_command(&self, id: i32, mode: FaultMode) -> String {
        match &self.args.command {
            Some(own) => filled(own, id, &self.machines.host(id)),
            None if self.is_dev_by_hand => self.dev_command(dev_verb(mode), id),
            None => self.node(id).inject(mode),
        }
    }

    fn restore_command(&self, id: i32, mode: FaultMode) -> String {
        match &self.args.restore_command {
            Some(own) => filled(own, id, &self.machines.host(id)),
            None if self.is_dev_by_hand && mode == FaultMode::Pause => {
                self.dev_command("resume", id)
            }
            None if self.is_dev_by_hand => self.dev_command("restart", id),
            None => {
                let usual = self.node(id).restore(mode);
                usual.unwrap_or_else(|| format!("(the command that starts node {id})"))
            }
        }
    }

    fn dev_command(&self, verb: &str, id: i32) -> String {
        let mut words = ["kcli", "dev", verb, &id.to_string()]
            .map(str::to_owned)
            .to_vec();
        if let Some(dir) = &self.args.machines.dev_dir.dir {
            words.extend(["--dir".to_owned(), dir.display().to_string()]);
        }
        shown(&words)
    }

    async fn run_remotely(&self, id: i32, command: &str) -> Result {
        let carrier = self.carrier();
        let words = match carrier {
            SshTransport::Ssh => self.machines.words(carrier, id, command),
            SshTransport::Gcloud => {
                let machines = self.machines.with_zone_of(id).await;
                machines.words(carrier, id, command)
            }
        };
        run(&words, COMMAND_MAX).await.map(drop)
    }

    fn carrier(&self) -> SshTransport {
        match self.kind {
            FaultMethod::Gcloud => SshTransport::Gcloud,
            _ => SshTransport::Ssh,
        }
    }

    fn send(&self, signal: Signal) -> Result {
        let pid = self.args.pid.filter(|pid| *pid > 1).and_then(Pid::from_raw);
        let pid = pid.ok_or_else(|| CommandFailure::usage("--pid is not a valid process ID"))?;
        let failure =
            |error| CommandFailure::failed(format!("cannot send a signal to {pid:?}: {error}"));
        test_kill_process(pid).map_err(failure)?;
        kill_process(pid, signal).map_err(failure)
    }
}

fn dev_verb(mode: FaultMode) -> &'static str {
    match mode {
        FaultMode::Kill9 | FaultMode::Reset => "kill",
        FaultMode::Term | FaultMode::Stop => "stop",
        FaultMode::Pause => "pause",
    }
}

fn signal_of(mode: FaultMode) -> (&'static str, Signal) {
    match mode {
        FaultMode::Kill9 | FaultMode::Reset => ("KILL", Signal::KILL),
        FaultMode::Term | FaultMode::Stop => ("TERM", Signal::TERM),
        FaultMode::Pause => ("STOP", Signal::STOP),
    }
}
