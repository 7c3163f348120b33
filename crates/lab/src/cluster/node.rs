//! One node: its roles, its ports, its folder and its process.

use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rustix::process::Signal;
use serde::{Deserialize, Serialize};

use super::error::{Error, Result};
use super::installation::ServerInstallation;
use super::process::{ProcessIdentity, ProcessState};
use super::tail::last_lines;

/// The address that all listeners use.
pub const HOST: &str = "127.0.0.1";
/// How long a signal may take to act on a process.
const SIGNAL_TIMEOUT: Duration = Duration::from_secs(10);
/// The number of lines that are quoted from the log of a node that failed.
const LOG_LINES: usize = 5;

/// The roles of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LabNodeRole {
    /// A broker only.
    Broker,
    /// A controller only.
    Controller,
    /// A broker and controller in one process.
    Combined,
}

impl LabNodeRole {
    /// `process.roles`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Broker => "broker",
            Self::Controller => "controller",
            Self::Combined => "broker,controller",
        }
    }

    /// Whether clients connect to it.
    #[must_use]
    pub fn is_broker(self) -> bool {
        self != Self::Controller
    }

    /// Whether it is a voter of the metadata quorum.
    #[must_use]
    pub fn is_voter(self) -> bool {
        self != Self::Broker
    }
}

/// A broker or controller process of a local cluster, with its ports and files.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LabNode {
    /// `node.id`.
    pub id: i32,
    /// Its roles.
    pub role: LabNodeRole,
    /// The port for clients, if the node is a broker.
    pub port: Option<u16>,
    /// The controller's port, if the node is a voter.
    pub controller_port: Option<u16>,
    /// The port for other brokers, if that is not the one for clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub internal_port: Option<u16>,
    /// The port for metrics, health and the console, if the node has one of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http_port: Option<u16>,
    /// The port of its schema registry, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registry_port: Option<u16>,
    /// The port of its REST proxy, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rest_proxy_port: Option<u16>,
    /// Its rack. That of a dedicated controller is recorded only here, for drills.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rack: Option<String>,
    /// Its `server.properties`.
    pub config: PathBuf,
    /// Its log file.
    pub log: PathBuf,
    /// Its latest process, if it was ever started.
    pub process: Option<ProcessIdentity>,
}

impl LabNode {
    /// A node whose files will be in the folder `home`. Writes nothing.
    #[must_use]
    pub fn new(
        id: i32,
        role: LabNodeRole,
        port: Option<u16>,
        controller_port: Option<u16>,
        home: &Path,
    ) -> Self {
        Self {
            id,
            role,
            port,
            controller_port,
            internal_port: None,
            http_port: None,
            registry_port: None,
            rest_proxy_port: None,
            rack: None,
            config: home.join("server.properties"),
            log: home.join("server.log"),
            process: None,
        }
    }

    /// The node's folder.
    #[must_use]
    pub fn home(&self) -> &Path {
        self.config.parent().unwrap_or(Path::new("/"))
    }

    /// Where the node keeps its data, unless its settings say otherwise.
    #[must_use]
    pub fn data(&self) -> PathBuf {
        self.home().join("data")
    }

    /// The address of its console, as `http.listeners` and browsers take it.
    #[must_use]
    pub fn console(&self) -> Option<String> {
        self.http_port.map(url)
    }

    /// The address of its schema registry.
    #[must_use]
    pub fn registry(&self) -> Option<String> {
        self.registry_port.map(url)
    }

    /// The address of its REST proxy.
    #[must_use]
    pub fn rest_proxy(&self) -> Option<String> {
        self.rest_proxy_port.map(url)
    }

    /// The keys of `server.properties` that switch these two on.
    pub fn service_keys(&self) -> impl Iterator<Item = (String, String)> + use<> {
        let keys = [
            ("schema.registry.listeners", self.registry()),
            ("rest.proxy.listeners", self.rest_proxy()),
        ];
        keys.into_iter()
            .filter_map(|(key, url)| Some((key.to_owned(), url?)))
    }

    /// The keys of `server.properties` for its HTTP listeners and its rack.
    pub fn optional_keys(&self) -> impl Iterator<Item = (String, String)> + use<> {
        let rack = self.rack.clone().filter(|_| self.role.is_broker());
        [("broker.rack", rack), ("http.listeners", self.console())]
            .into_iter()
            .filter_map(|(key, value)| Some((key.to_owned(), value?)))
            .chain(self.service_keys())
    }

    /// Writes the node's `server.properties`, which may contain passwords, into a directory that only this user can read.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn configure(&self, text: &str) -> Result<()> {
        let home = self.home();
        let created = DirBuilder::new().recursive(true).mode(0o700).create(home);
        created.map_err(|error| Error::file(home, error))?;
        std::fs::write(&self.config, text).map_err(|error| Error::file(&self.config, error))
    }

    /// Reads the node's `server.properties`.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn read_config(&self) -> Result<String> {
        std::fs::read_to_string(&self.config).map_err(|error| Error::file(&self.config, error))
    }

    /// Formats the node's data directories, unless they are formatted.
    ///
    /// # Errors
    /// The program cannot be run, or fails.
    pub fn format(&self, target: &ServerInstallation, cluster_id: &str) -> Result<()> {
        let output = target.format(&self.config, cluster_id).output();
        let output = output.map_err(|why| cannot_run(target, why))?;
        if output.status.success() {
            return Ok(());
        }
        let said = String::from_utf8_lossy(&output.stderr).trim().to_owned();
        Err(Error::Format {
            node: self.id,
            said,
        })
    }

    /// Starts the node's process, whose output is appended to the log. `adapt` may change the command.
    ///
    /// # Errors
    /// The program cannot be run, or ends at once.
    pub fn start(
        &mut self,
        target: &ServerInstallation,
        adapt: impl FnOnce(&mut Command),
    ) -> Result<Child> {
        #[expect(
            clippy::disallowed_methods,
            reason = "a process's output, no log segment"
        )]
        let log = std::fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(&self.log)
            .map_err(|error| Error::file(&self.log, error))?;
        let same = log.try_clone();
        let mut command = target.start(&self.config);
        command
            .current_dir(self.home())
            .stdin(Stdio::null())
            .stdout(same.map_err(|error| Error::file(&self.log, error))?)
            .stderr(log);
        adapt(&mut command);
        let child = command.spawn().map_err(|why| cannot_run(target, why))?;
        let process = ProcessIdentity::identify(child.id());
        self.process = Some(process.ok_or_else(|| self.ended())?);
        Ok(child)
    }

    /// The state of its process.
    #[must_use]
    pub fn life(&self) -> ProcessState {
        let process = self.process.as_ref();
        process.map_or(ProcessState::Gone, |process| process.life(&self.config))
    }

    /// Sends a signal to its process.
    ///
    /// # Errors
    /// The process has ended, or the system refuses.
    pub fn signal(&self, signal: Signal) -> Result<&ProcessIdentity> {
        let down = || Error::Down { node: self.id };
        let process = self.process.as_ref().ok_or_else(down)?;
        match process.signal(&self.config, signal) {
            Ok(()) => Ok(process),
            Err(why) if why.kind() == io::ErrorKind::NotFound => Err(down()),
            Err(why) => Err(Error::Signal {
                pid: process.pid,
                why,
            }),
        }
    }

    /// Sends a signal, and waits until the process has ended (SIGKILL), is paused (SIGSTOP) or goes on (SIGCONT).
    ///
    /// # Errors
    /// The process has ended before, or does not obey.
    pub async fn send(&self, signal: Signal) -> Result<()> {
        let process = self.signal(signal)?;
        let awaited = match signal {
            Signal::KILL => ProcessState::Gone,
            Signal::STOP => ProcessState::Paused,
            Signal::CONT => ProcessState::Up,
            _ => return Ok(()),
        };
        match self.wait_for(awaited, SIGNAL_TIMEOUT).await {
            true => Ok(()),
            false => Err(Error::Disobeyed {
                node: self.id,
                pid: process.pid,
            }),
        }
    }

    /// Waits for a state of its process. `false` if time is up first.
    pub async fn wait_for(&self, life: ProcessState, timeout: Duration) -> bool {
        match &self.process {
            Some(process) => process.wait_for(life, &self.config, timeout).await,
            None => life == ProcessState::Gone,
        }
    }

    /// Waits until its process is gone, if that is exiting. Until then the node neither serves nor can be started.
    pub async fn wait_if_exiting(&self) {
        if self
            .process
            .as_ref()
            .is_some_and(ProcessIdentity::is_exiting)
        {
            self.wait_for(ProcessState::Gone, SIGNAL_TIMEOUT).await;
        }
    }

    /// The node's ports that another program uses.
    #[must_use]
    pub fn taken_ports(&self) -> Vec<u16> {
        let all = [
            self.port,
            self.controller_port,
            self.internal_port,
            self.registry_port,
            self.rest_proxy_port,
        ];
        let all = all.into_iter().flatten();
        all.filter(|port| is_taken(*port)).collect()
    }

    /// Gives the node the next free port for HTTP if its own is in use: no other node knows that port. `reserved` are
    /// those of the cluster's other nodes.
    ///
    /// # Errors
    /// Its `server.properties` cannot be changed.
    pub(super) fn find_http_port(&mut self, reserved: &[u16]) -> Result<()> {
        let Some(port) = self.http_port.filter(|port| is_taken(*port)) else {
            return Ok(());
        };
        let line = |node: &Self| format!("http.listeners={}", node.console().unwrap_or_default());
        let text = self.read_config()?;
        let former = line(self);
        let mut higher = (port..u16::MAX).filter(|it| !reserved.contains(it));
        self.http_port = higher.find(|it| !is_taken(*it)).or(self.http_port);
        self.configure(&text.replace(&former, &line(self)))
    }

    /// The error for a node that ended by itself, with the end of its log.
    #[must_use]
    pub fn ended(&self) -> Error {
        Error::Ended {
            node: self.id,
            last: last_lines(&self.log, LOG_LINES),
            log: self.log.clone(),
        }
    }
}

fn is_taken(port: u16) -> bool {
    std::net::TcpListener::bind((HOST, port)).is_err()
}

fn cannot_run(target: &ServerInstallation, why: io::Error) -> Error {
    Error::Run {
        program: target.program().to_owned(),
        why,
    }
}

fn url(port: u16) -> String {
    format!("http://{HOST}:{port}")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A node whose program is a shell, and whose configuration is a script that sleeps.
    fn sleeper(dir: &Path) -> (LabNode, Child) {
        let mut node = LabNode::new(1, LabNodeRole::Combined, None, None, dir);
        let script = "while :; do sleep 0.1; done";
        node.configure(script).expect("written");
        let shell = ServerInstallation::raudal("/bin/sh".into());
        let child = node.start(&shell, |_command| {}).expect("starts");
        (node, child)
    }

    #[test]
    fn a_console_whose_port_is_in_use_gets_another() {
        let dir = tempfile::tempdir().expect("a folder");
        let taken = std::net::TcpListener::bind((HOST, 0)).expect("a port");
        let port = taken.local_addr().expect("bound").port();
        let mut node = LabNode::new(1, LabNodeRole::Combined, None, None, dir.path());
        node.http_port = Some(port);
        let file =
            |node: &LabNode| format!("a=1\nhttp.listeners={}\n", node.console().expect("a port"));
        node.configure(&file(&node)).expect("written");
        node.find_http_port(&[port + 1]).expect("changed");
        assert!(node.http_port > Some(port + 1));
        assert_eq!(
            std::fs::read_to_string(&node.config).expect("there"),
            file(&node)
        );
    }

    #[tokio::test]
    async fn a_killed_process_is_gone_when_kill_returns() {
        let dir = tempfile::tempdir().expect("a folder");
        let (node, mut child) = sleeper(dir.path());
        assert!(child.try_wait().expect("ours").is_none());
        node.send(Signal::KILL).await.expect("killed");
        assert!(child.try_wait().expect("ours").is_some());
        assert!(matches!(
            node.send(Signal::KILL).await,
            Err(Error::Down { node: 1 })
        ));
    }

    #[tokio::test]
    async fn a_stopped_process_goes_on_where_it_was() {
        let dir = tempfile::tempdir().expect("a folder");
        let (node, mut child) = sleeper(dir.path());
        node.send(Signal::STOP).await.expect("paused");
        node.send(Signal::TERM).await.expect("sent");
        let is_gone = node
            .wait_for(ProcessState::Gone, Duration::from_millis(200))
            .await;
        assert!(!is_gone, "a stopped process does not act on a signal");
        // It goes on and acts on the other signal, so it may end before it is seen to run.
        node.signal(Signal::CONT).expect("sent");
        assert!(node.wait_for(ProcessState::Gone, SIGNAL_TIMEOUT).await);
        child.wait().expect("it has ended");
    }
}
