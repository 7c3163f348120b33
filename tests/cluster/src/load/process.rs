//! A client in a process of its own, which gets one line as its request and prints one event per line.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use client::Address;
use rustix::process::{Pid, Signal, kill_process};
use testlab::cluster::tail;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::{Child, ChildStdin, Command};
use tokio::task::JoinHandle;
use tokio::time::timeout;

/// The time limit for a client to end when it is told to.
const LEFT_WITHIN: Duration = Duration::from_secs(40);
const TAIL_LINES: usize = 5;

/// Dropping it kills the process.
#[derive(Debug)]
pub(super) struct Process {
    child: Child,
    pid: Option<Pid>,
    /// The client ends when its standard input is closed.
    stdin: Option<ChildStdin>,
    listening: Option<JoinHandle<()>>,
    log: PathBuf,
}

impl Process {
    /// Starts the command with the bootstrap addresses as its last argument. Its standard error goes to `log`.
    pub(super) async fn start(
        mut command: Command,
        bootstrap: &[Address],
        log: &Path,
        request: &str,
        mut on_line: impl FnMut(&str) + Send + 'static,
    ) -> Result<Self> {
        let addresses: Vec<String> = bootstrap.iter().map(ToString::to_string).collect();
        let mut child = command
            .arg(addresses.join(","))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(std::fs::File::create(log)?)
            .kill_on_drop(true)
            .spawn()?;
        let mut stdin = child.stdin.take().context("it is piped")?;
        stdin.write_all(format!("{request}\n").as_bytes()).await?;
        let mut lines = BufReader::new(child.stdout.take().context("it is piped")?).lines();
        let listening = tokio::spawn(async move {
            while let Ok(Some(line)) = lines.next_line().await {
                on_line(&line);
            }
        });
        Ok(Self {
            pid: child.id().and_then(|pid| Pid::from_raw(pid.cast_signed())),
            child,
            stdin: Some(stdin),
            listening: Some(listening),
            log: log.to_owned(),
        })
    }

    /// Whether the process has ended although it was not told to.
    pub(super) fn ended_by_itself(&mut self) -> bool {
        self.stdin.is_some() && !matches!(self.child.try_wait(), Ok(None))
    }

    pub(super) fn signal(&mut self, signal: Signal) {
        if let Some(pid) = self.pid.filter(|_| self.stdin.is_some()) {
            // The process may end at this moment.
            let _gone = kill_process(pid, signal);
        }
    }

    /// Lets the client end, if it still runs. All its output has been read when this returns.
    pub(super) async fn leave(&mut self) -> Result<()> {
        if self.stdin.take().is_none() {
            return Ok(());
        }
        let Ok(status) = timeout(LEFT_WITHIN, self.child.wait()).await else {
            bail!("does not leave");
        };
        self.listened().await?;
        ensure!(status?.success(), "did not leave well");
        Ok(())
    }

    /// `kill -9`. All its output has been read when this returns.
    pub(super) async fn kill(&mut self) -> Result<()> {
        self.signal(Signal::KILL);
        self.stdin = None;
        self.child.wait().await?;
        self.listened().await
    }

    /// The last lines of its standard error.
    pub(super) fn tail(&self) -> String {
        tail(&self.log, TAIL_LINES)
    }

    async fn listened(&mut self) -> Result<()> {
        if let Some(listening) = self.listening.take() {
            listening.await?;
        }
        Ok(())
    }
}
