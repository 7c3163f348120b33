//! A cluster that outlives the program that started it: `kcli dev`. Its nodes are listed in a state file.

use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::time::Duration;

use rand::RngExt as _;
use rustix::process::Signal;
use serde::{Deserialize, Serialize};
use storage::disk::{Disk as _, DiskLock, RealDisk};
use types::Uuid;

use super::error::{Error, Result};
use super::installation::ServerInstallation;
use super::node::{HOST, LabNode};
use super::process::ProcessState;
use super::settings::{properties, voters};

/// The state file's name.
const FILE: &str = "cluster.json";
/// The name of the lock file that is held while nodes are made and started.
const LOCK: &str = "start.lock";
/// The version of the state file's format.
const VERSION: u32 = 1;
/// An upper limit for the state file's size, far above that of the largest cluster.
const BYTES_MAX: u64 = 1 << 20;

/// The cluster.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SavedCluster {
    version: u32,
    /// Its id; empty until its nodes are formatted.
    pub cluster_id: String,
    /// The server's binary.
    pub binary: PathBuf,
    /// Its nodes by id.
    pub nodes: Vec<LabNode>,
    /// The properties file of its administrator, if clients have to log in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admin: Option<PathBuf>,
    /// Files beside the nodes' folders that belong to the cluster, too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<PathBuf>,
    /// The cluster's folder.
    #[serde(skip)]
    pub dir: PathBuf,
}

impl SavedCluster {
    /// A cluster of these nodes. Writes nothing.
    #[must_use]
    pub fn new(dir: PathBuf, binary: PathBuf, nodes: Vec<LabNode>) -> Self {
        Self {
            version: VERSION,
            cluster_id: String::new(),
            binary,
            nodes,
            admin: None,
            files: Vec::new(),
            dir,
        }
    }

    /// The folder of a node in the cluster's folder.
    #[must_use]
    pub fn home(dir: &Path, id: i32) -> PathBuf {
        dir.join(format!("node-{id}"))
    }

    /// Loads the cluster in this folder, if there is one.
    ///
    /// # Errors
    /// The state file exists and cannot be read.
    pub fn load(dir: &Path) -> Result<Option<Self>> {
        let path = dir.join(FILE);
        let bytes = match RealDisk.read(&path, BYTES_MAX) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(Error::file(path, error)),
        };
        let parsed = serde_json::from_slice(&bytes);
        let mut cluster: Self = parsed.map_err(|error| Error::file(&path, error))?;
        if cluster.version != VERSION {
            let why = format!("unsupported format version {}", cluster.version);
            return Err(Error::file(path, why));
        }
        cluster.dir = dir.to_owned();
        Ok(Some(cluster))
    }

    /// Writes the state file.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn save(&self) -> Result<()> {
        let path = self.dir.join(FILE);
        let text = serde_json::to_vec_pretty(self).map_err(|error| Error::file(&path, error))?;
        let written = RealDisk.replace(&path, &text, false);
        written.map_err(|error| Error::file(path, error))
    }

    /// Takes the lock that keeps two programs from starting the same cluster at once: both would make nodes, and the
    /// later save would lose the other's processes.
    ///
    /// # Errors
    /// Another program has it, or the file cannot be written.
    pub fn lock(dir: &Path) -> Result<Box<dyn DiskLock>> {
        let path = dir.join(LOCK);
        std::fs::create_dir_all(dir).map_err(|error| Error::file(&path, error))?;
        RealDisk.lock(&path).map_err(|error| match error.kind() {
            std::io::ErrorKind::WouldBlock => Error::Locked {
                dir: dir.to_owned(),
            },
            _ => Error::file(path, error),
        })
    }

    /// Writes the settings of the nodes, and [formats](Self::format) them. Keys in `extra` override others.
    ///
    /// # Errors
    /// A file cannot be written, or formatting fails.
    pub fn make(&mut self, extra: &[(String, String)]) -> Result<()> {
        let voters = self.nodes.iter();
        let voters = voters.filter_map(|node| Some((node.id, node.controller_port?)));
        let voters = self::voters(voters);
        for node in &self.nodes {
            let head = format!(
                "# Node {} of a cluster that `kcli dev start` made.\n",
                node.id
            );
            node.configure(&(head + &properties(node, &voters, extra)))?;
        }
        self.format()
    }

    /// Gives the cluster an id, formats its nodes, whose settings are written, and saves it.
    ///
    /// # Errors
    /// Formatting fails, or the state file cannot be written.
    pub fn format(&mut self) -> Result<()> {
        self.cluster_id = random_cluster_id();
        for node in &self.nodes {
            node.format(&self.target(), &self.cluster_id)?;
        }
        self.save()
    }

    /// The node with this id.
    ///
    /// # Errors
    /// There is none.
    pub fn node(&self, id: i32) -> Result<&LabNode> {
        let found = self.nodes.iter().find(|node| node.id == id);
        found.ok_or_else(|| Error::NoNode {
            node: id,
            known: self.nodes.iter().map(|node| node.id).collect(),
        })
    }

    /// The addresses of all brokers, as `bootstrap.servers` takes them.
    #[must_use]
    pub fn bootstrap(&self) -> String {
        let ports = self.nodes.iter().filter_map(|node| node.port);
        let addresses = ports.map(|port| format!("{HOST}:{port}"));
        addresses.collect::<Vec<_>>().join(",")
    }

    /// Refuses if another program uses a port of these nodes.
    ///
    /// # Errors
    /// One does.
    pub fn check_ports<'a>(nodes: impl IntoIterator<Item = &'a LabNode>) -> Result<()> {
        let taken = nodes.into_iter().flat_map(LabNode::taken_ports);
        match taken.collect::<Vec<_>>() {
            ports if ports.is_empty() => Ok(()),
            ports => Err(Error::PortsInUse { ports }),
        }
    }

    /// Starts all nodes that are down. They go on when the returned handles are dropped.
    ///
    /// # Errors
    /// A port is in use, or a process cannot be started.
    pub fn start_all(&mut self) -> Result<Vec<Child>> {
        let down = self
            .nodes
            .iter()
            .filter(|node| node.life() == ProcessState::Gone);
        let down: Vec<i32> = down.map(|node| node.id).collect();
        let nodes = self.nodes.iter();
        Self::check_ports(nodes.filter(|node| down.contains(&node.id)))?;
        let started = down.into_iter().map(|id| self.spawn(id));
        started.collect()
    }

    /// Starts a node that is down.
    ///
    /// # Errors
    /// A port is in use, or the process cannot be started.
    pub fn start(&mut self, id: i32) -> Result<()> {
        if let Some(port) = self.node(id)?.taken_ports().first() {
            return Err(Error::PortTaken {
                node: id,
                port: *port,
            });
        }
        self.spawn(id).map(drop)
    }

    /// Starts a node in its own process group, so that Ctrl-C does not reach it.
    fn spawn(&mut self, id: i32) -> Result<Child> {
        let mut node = self.node(id)?.clone();
        let ports = |it: &LabNode| [it.port, it.controller_port, it.internal_port, it.http_port];
        node.find_http_port(
            &self
                .nodes
                .iter()
                .flat_map(ports)
                .flatten()
                .collect::<Vec<_>>(),
        )?;
        let child = node.start(&self.target(), |command| {
            command.process_group(0);
            command.env(rpc::transport::isolation::ENABLE_VARIABLE, "true");
        })?;
        let mut nodes = self.nodes.iter_mut();
        if let Some(started) = nodes.find(|node| node.id == id) {
            *started = node;
        }
        // Saved at once: a process that is not in the file could not be stopped later.
        self.save()?;
        Ok(child)
    }

    fn target(&self) -> ServerInstallation {
        ServerInstallation::raudal(self.binary.clone())
    }

    /// Brings a node back: resumes it if it is paused, starts it if it has ended.
    ///
    /// # Errors
    /// It cannot be started or does not go on.
    pub async fn restore(&mut self, id: i32) -> Result<()> {
        let node = self.node(id)?;
        node.wait_if_exiting().await;
        match node.life() {
            ProcessState::Paused => node.send(Signal::CONT).await,
            ProcessState::Up => Ok(()),
            ProcessState::Gone => self.start(id),
        }
    }

    /// Sends SIGTERM to several nodes at once, and waits until all have ended.
    ///
    /// # Errors
    /// A signal cannot be sent, or a node does not end in time.
    pub async fn stop(&self, nodes: &[&LabNode], timeout: Duration) -> Result<()> {
        for node in nodes {
            ignore_down(node.signal(Signal::TERM))?;
            // A paused process handles SIGTERM only after it is resumed.
            ignore_down(node.signal(Signal::CONT))?;
        }
        for node in nodes {
            if !node.wait_for(ProcessState::Gone, timeout).await {
                return Err(Error::StillUp {
                    node: node.id,
                    timeout,
                });
            }
        }
        Ok(())
    }

    /// Stops all nodes that are not down. Brokers stop before the voters, because they need the quorum to shut down.
    ///
    /// # Errors
    /// A signal cannot be sent, or a node does not end in time.
    pub async fn stop_all(&self, timeout: Duration) -> Result<()> {
        let (voters, others): (Vec<&LabNode>, Vec<&LabNode>) =
            self.nodes.iter().partition(|node| node.role.is_voter());
        self.stop(&others, timeout).await?;
        self.stop(&voters, timeout).await
    }

    /// Kills all nodes that are not down, and waits until they are gone.
    ///
    /// # Errors
    /// A process does not end.
    pub async fn kill_all(&self) -> Result<()> {
        for node in &self.nodes {
            ignore_down(node.send(Signal::KILL).await)?;
        }
        Ok(())
    }

    /// Kills all nodes and deletes everything that was written for them and by them.
    ///
    /// # Errors
    /// A process does not end, or a file cannot be deleted.
    pub async fn wipe(&self) -> Result<()> {
        self.kill_all().await?;
        // Deletes only these files: the folder may have existed before.
        let homes = self.nodes.iter().map(|node| Self::home(&self.dir, node.id));
        // A listing, so that an edited cluster ID cannot name a folder outside the bucket.
        let entries = std::fs::read_dir(self.bucket_dir())
            .into_iter()
            .flatten()
            .flatten();
        let objects = entries
            .filter(|entry| entry.file_name() == *self.cluster_id)
            .map(|entry| entry.path());
        for folder in homes.chain(objects) {
            match std::fs::remove_dir_all(&folder) {
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                    return Err(Error::file(folder, error));
                }
                _ => {}
            }
        }
        // The state file is missing if formatting has failed.
        let state = self.dir.join(FILE);
        for file in self.admin.iter().chain(&self.files).chain([&state]) {
            match RealDisk.remove(file) {
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                    return Err(Error::file(file, error));
                }
                _ => {}
            }
        }
        drop(RealDisk.remove(&self.dir.join(LOCK)));
        // Fails if the folder contains other files, and then it stays.
        drop(std::fs::remove_dir(self.bucket_dir()));
        drop(std::fs::remove_dir(&self.dir));
        Ok(())
    }

    /// The folder that serves as the bucket if the cluster has tiered storage. It is canonical, because the URL of a
    /// bucket cannot contain `..`.
    #[must_use]
    pub fn bucket_dir(&self) -> PathBuf {
        let canonical = self.dir.canonicalize();
        canonical.as_ref().unwrap_or(&self.dir).join("bucket")
    }
}

/// A node that is to be stopped may exit by itself at any moment, so finding it down is no error.
fn ignore_down<T>(result: Result<T>) -> Result<()> {
    match result {
        Ok(_) | Err(Error::Down { .. }) => Ok(()),
        Err(error) => Err(error),
    }
}

fn random_cluster_id() -> String {
    loop {
        // One of 64 random ids begins with a dash and would look like an option, so another one is drawn.
        if let Some(id) = Uuid::from_random(rand::rng().random()) {
            return id.to_string();
        }
    }
}

#[cfg(test)]
mod tests {
    use testkit::eventually;

    use super::super::LabNodeRole;
    use super::*;

    fn cluster(dir: &Path) -> SavedCluster {
        let node = LabNode::new(1, LabNodeRole::Combined, Some(9092), Some(9192), dir);
        SavedCluster::new(dir.to_owned(), "raudal".into(), vec![node])
    }

    #[test]
    fn what_was_saved_is_found_again() {
        let dir = tempfile::tempdir().expect("a folder");
        let dir = dir.path();
        assert!(SavedCluster::load(dir).expect("readable").is_none());
        cluster(dir).save().expect("saved");
        let found = SavedCluster::load(dir).expect("readable").expect("there");
        assert_eq!(found.bootstrap(), "127.0.0.1:9092");
        assert_eq!(found.node(1).expect("there").life(), ProcessState::Gone);
        let refused = found.node(7).expect_err("not there");
        assert_eq!(refused.to_string(), "there is no node 7; the nodes are 1");
    }

    #[tokio::test]
    async fn a_node_that_has_exited_meanwhile_counts_as_stopped() {
        let dir = tempfile::tempdir().expect("a folder");
        let cluster = cluster(dir.path());
        let node = cluster.node(1).expect("there");
        let stopped = cluster.stop(&[node], Duration::ZERO).await;
        stopped.expect("stopped");
    }

    #[test]
    fn a_damaged_file_is_told_and_not_taken_for_no_cluster() {
        let dir = tempfile::tempdir().expect("a folder");
        std::fs::write(dir.path().join(FILE), "{").expect("written");
        assert!(SavedCluster::load(dir.path()).is_err());
    }

    #[test]
    fn two_do_not_start_the_same_cluster_at_once() {
        let dir = tempfile::tempdir().expect("a folder");
        let dir = dir.path().join("dev");
        let first = SavedCluster::lock(&dir).expect("no other process starts the cluster");
        let refused = SavedCluster::lock(&dir).expect_err("refused").to_string();
        assert!(refused.starts_with("another `kcli dev start` is running in"));
        drop(first);
        // A process that another test is starting right now holds a copy of the lock's descriptor until its `exec`.
        drop(eventually(testkit::TIMEOUT, || SavedCluster::lock(&dir)));
    }
}
