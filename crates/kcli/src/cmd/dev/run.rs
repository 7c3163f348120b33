//! `kcli dev run`: a temporary cluster that lives as long as a command, or until standard input closes.

use std::ffi::OsString;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use clap::Args;
use config::topic::BROKER_FLUSH_MESSAGES;
use lab::cluster::SavedCluster;
use rustix::fs::{Mode, OFlags};
use rustix::process::{self, Pid, Signal, WaitOptions};
use tokio::signal::unix::{self, SignalKind};

use super::options::{ClusterOptions, FREE_PORTS};
use super::reaper::ClusterReaper;
use super::{LOG_HINT, environment, reconfigure, show, start};
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{note, write_stdout};
use crate::server_binary;

pub(super) const HELP: &str = "\
The command finds the cluster in KAFKA_BOOTSTRAP_SERVERS, SCHEMA_REGISTRY_URL and REST_PROXY_URL.
Inside it, kcli uses this cluster, including `kcli dev kill`, `pause` and `restart`. When the command
ends, kcli deletes the cluster and exits with the command's exit code. If the command has failed,
kcli keeps the nodes' logs and prints their directory.

Examples:
  kcli dev run -- mvn test
  kcli dev run --brokers 1 --registry -- npm test";

/// The defaults would delay the first consumer of every test, and sync records that are deleted with the cluster.
const TEST_DEFAULTS: [(&str, &str); 2] = [
    ("group.initial.rebalance.delay.ms", "0"),
    (BROKER_FLUSH_MESSAGES, "9223372036854775807"),
];
/// The parent is polled, because `PR_SET_PDEATHSIG` also fires when only the thread that started kcli ends.
const PARENT_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Run a command with a temporary cluster.
#[derive(Debug, Args)]
pub(crate) struct DevRunArgs {
    #[command(flatten)]
    options: ClusterOptions,
    /// The server binary, if it is neither next to kcli nor on the PATH
    #[arg(long, value_name = "FILE")]
    raudal: Option<PathBuf>,
    /// The command and its arguments. Without a command, kcli prints the cluster as one line of JSON, and runs until
    /// standard input closes
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

/// Starts the cluster, runs the command, and removes the cluster.
pub(super) async fn run(arguments: DevRunArgs, context: &CommandContext) -> Result {
    let DevRunArgs {
        mut options,
        raudal,
        command,
    } = arguments;
    if let Some(option) = context.connection_arguments.first() {
        return Err(CommandFailure::usage(format!(
            "{} does not apply to `kcli dev run`, which starts its own cluster",
            option.display()
        )));
    }
    // An empty variable after `--` must not make a test job pass.
    if command.is_empty() && std::env::args_os().last().is_some_and(|word| word == "--") {
        return Err(CommandFailure::usage("the command after `--` is missing"));
    }
    let mut stops = StopRequests::listen()?;
    let binary = server_binary::find(raudal.as_deref())?;
    options.base_port.get_or_insert(FREE_PORTS);
    let _ports = options.reserve_free_ports()?;
    let given_configs = options.configs.clone();
    for (key, value) in TEST_DEFAULTS {
        if !options.sets(key) {
            options.configs.push((key.to_owned(), value.to_owned()));
        }
    }
    if context.is_dry_run {
        context.remark("a temporary cluster would be started; nothing was run");
        return Ok(());
    }
    // Restarted brokers become children of kcli, so that they leave no zombies in a container without an init process.
    // Emulators lack this call.
    let _is_subreaper = process::set_child_subreaper(Some(process::getpid())).is_ok();
    let mut reaper = ClusterReaper::start()?;
    let outcome = async {
        let cluster = stops
            .interrupt(Box::pin(create(
                reaper.dir.clone(),
                binary,
                &options,
                context,
            )))
            .await?;
        reconfigure::print_warnings(&cluster, &given_configs, context);
        match command.split_first() {
            Some((program, words)) => {
                let pid = spawn(Command::new(program).args(words), &cluster, &mut reaper)?;
                let code = supervise(pid, &mut stops).await?;
                if code == 0 {
                    return Ok(());
                }
                // On Ctrl-C, the command can exit before kcli has seen the signal.
                if !stops.is_aborted
                    && code != ExitReason::Interrupted.code()
                    && let Some(message) = keep_logs(&cluster)
                {
                    note(&format!("note: {message}"));
                }
                stops.is_aborted |= code > 128;
                Err(CommandFailure::reported(ExitReason::Command(code)))
            }
            None => stops.interrupt(serve_until_end_of_input(&cluster)).await,
        }
    };
    let outcome = outcome.await;
    reaper.finish(stops.is_aborted).await;
    exited_children().for_each(drop);
    outcome
}

async fn create(
    dir: PathBuf,
    binary: PathBuf,
    options: &ClusterOptions,
    context: &CommandContext,
) -> Result<SavedCluster> {
    let nodes = options.nodes(&dir)?;
    create_private_dir(&dir).map_err(|error| {
        CommandFailure::failed(format!("cannot create {}: {error}", dir.display()))
            .hint("set TMPDIR to a writable directory")
    })?;
    let mut cluster = SavedCluster::new(dir, binary, nodes);
    let started = start::format_and_start(&mut cluster, options, context).await;
    started.map_err(|mut failure| {
        // The path of a node's log is about to become invalid.
        failure.hints.retain(|hint| !hint.starts_with(LOG_HINT));
        failure.hint_if(keep_logs(&cluster))
    })?;
    Ok(cluster)
}

fn create_private_dir(dir: &Path) -> io::Result<()> {
    DirBuilder::new().mode(0o700).create(dir)
}

/// Copies the nodes' logs out of the directory that is about to be deleted. Returns a message that says where they are, or
/// `None` if no node has a log.
fn keep_logs(cluster: &SavedCluster) -> Option<String> {
    let mut nodes = cluster
        .nodes
        .iter()
        .filter(|node| node.log.is_file())
        .peekable();
    nodes.peek()?;
    let dir = cluster.dir.with_extension("logs");
    let copied = create_private_dir(&dir).and_then(|()| {
        nodes.try_for_each(|node| {
            fs::copy(&node.log, dir.join(format!("node-{}.log", node.id))).map(drop)
        })
    });
    Some(match copied {
        Ok(()) => format!("the nodes' logs are kept in {}", dir.display()),
        Err(error) => format!("cannot keep the nodes' logs in {}: {error}", dir.display()),
    })
}

async fn serve_until_end_of_input(cluster: &SavedCluster) -> Result {
    let (mut json, _) = show::describe(cluster);
    json["env"] = serde_json::json!(environment::variables(cluster));
    write_stdout(format!("{json}\n").as_bytes())?;
    // An input that cannot be read counts as closed.
    drop(tokio::task::spawn_blocking(|| io::copy(&mut io::stdin(), &mut io::sink())).await);
    Ok(())
}

/// Starts the command with kcli's standard streams and process group, so that it can use the terminal.
fn spawn(command: &mut Command, cluster: &SavedCluster, reaper: &mut ClusterReaper) -> Result<Pid> {
    for (name, value) in environment::variables(cluster) {
        if value.is_empty() {
            command.env_remove(name);
        } else {
            command.env(name, value);
        }
    }
    command.envs(environment::path_with_kcli().map(|path| ("PATH", path)));
    let child = reaper.spawn(command).map_err(|error| {
        // The exit codes of a shell.
        let code = if error.kind() == io::ErrorKind::NotFound {
            127
        } else {
            126
        };
        let message = format!("cannot run {}: {error}", command.get_program().display());
        CommandFailure::new(ExitReason::Command(code), message)
    })?;
    Ok(Pid::from_child(&child))
}

/// Passes signals on until the command exits, and returns its exit code. The cluster stays up meanwhile, for the command's
/// own teardown.
async fn supervise(command: Pid, stops: &mut StopRequests) -> Result<u8> {
    let mut exits = unix::signal(SignalKind::child())?;
    loop {
        if let Some((_, code)) = exited_children().find(|(pid, _)| *pid == command) {
            return Ok(code);
        }
        let signal = tokio::select! {
            _ = exits.recv() => continue,
            signal = stops.next() => signal,
        };
        // The terminal sends Ctrl-C to the command, too. A second SIGINT would abort its teardown.
        if signal != Signal::INT || !is_in_foreground() {
            process::kill_process(command, signal).map_err(io::Error::from)?;
        }
    }
}

/// Collects the children that have exited, each with the exit code that a shell would report.
fn exited_children() -> impl Iterator<Item = (Pid, u8)> {
    std::iter::from_fn(|| {
        let (pid, status) = process::wait(WaitOptions::NOHANG).ok()??;
        let code = status
            .terminating_signal()
            .map(|signal| 128 + signal)
            .or(status.exit_status());
        Some((
            pid,
            code.and_then(|code| u8::try_from(code).ok())
                .unwrap_or(u8::MAX),
        ))
    })
}

fn is_in_foreground() -> bool {
    let terminal = rustix::fs::open("/dev/tty", OFlags::RDONLY | OFlags::CLOEXEC, Mode::empty());
    terminal
        .and_then(rustix::termios::tcgetpgrp)
        .is_ok_and(|group| group == process::getpgrp())
}

/// The events that end a run early: SIGINT, SIGTERM, and the exit of kcli's parent.
struct StopRequests {
    interrupt: unix::Signal,
    terminate: unix::Signal,
    parent: Option<Pid>,
    parent_poll: tokio::time::Interval,
    /// Whether one of these events has occurred, or a signal has ended the command.
    is_aborted: bool,
}

impl StopRequests {
    fn listen() -> Result<Self> {
        Ok(Self {
            interrupt: unix::signal(SignalKind::interrupt())?,
            terminate: unix::signal(SignalKind::terminate())?,
            parent: process::getppid(),
            parent_poll: tokio::time::interval(PARENT_POLL_INTERVAL),
            is_aborted: false,
        })
    }

    /// Waits for an event, and returns the signal that the command is to receive. It is cancel safe.
    async fn next(&mut self) -> Signal {
        let signal = loop {
            tokio::select! {
                _ = self.interrupt.recv() => break Signal::INT,
                _ = self.terminate.recv() => break Signal::TERM,
                _ = self.parent_poll.tick() => if process::getppid() != self.parent {
                    break Signal::KILL;
                },
            }
        };
        self.is_aborted = true;
        signal
    }

    /// Does the work, unless an event interrupts it.
    async fn interrupt<T>(&mut self, work: impl Future<Output = Result<T>>) -> Result<T> {
        tokio::select! {
            biased;
            _ = self.next() => Err(CommandFailure::reported(ExitReason::Interrupted)),
            outcome = work => outcome,
        }
    }
}
