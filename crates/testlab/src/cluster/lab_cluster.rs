//! A cluster that ends with the program that started it.
//!
//! Each node has ports and folders of its own. Signals go only to processes that were started here. When the cluster
//! is dropped, it kills them and removes its folders, unless [`LabCluster::keep`] was called.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use client::{Address, Admin};
use lab::cluster::{Error, HOST, LabNode, ServerInstallation, missing, voters};
use lab::ports::ReservedPort;
use rustix::process::Signal;
use tokio::time::{Instant, sleep, timeout};

use super::disk::SmallDisk;
use super::folder::ClusterFolder;
use super::layout::ClusterLayout;
use super::tail::tail;
use crate::clients::{API_TIMEOUT, admin};
use crate::proxy::{FaultProxy, TrafficPlane};

/// The same for all clusters, because their separation must not depend on the id.
const CLUSTER_ID: &str = "J7s9e8PPTKOO47PxzI39VA";
/// The time limit until every broker is in the cluster.
const READY_WITHIN: Duration = Duration::from_secs(90);
/// The time limit for a node to stop after SIGTERM.
const STOPPED_WITHIN: Duration = Duration::from_secs(60);
const LOOK_EVERY: Duration = Duration::from_millis(50);
const ENDED_LOOK_EVERY: Duration = Duration::from_millis(5);
const TAIL_LINES: usize = 40;

/// A running cluster that owns its nodes' processes and folders.
#[derive(Debug)]
pub struct LabCluster {
    target: ServerInstallation,
    layout: ClusterLayout,
    nodes: BTreeMap<i32, OwnNode>,
    proxy: FaultProxy,
    // Unmounted after the nodes are gone, before the folder is.
    disks: BTreeMap<i32, SmallDisk>,
    folder: ClusterFolder,
}

/// A node whose process ends when this is dropped.
#[derive(Debug)]
struct OwnNode {
    node: LabNode,
    data: PathBuf,
    /// The software for the next start.
    target: ServerInstallation,
    child: Option<Child>,
    /// Its listener for other brokers, and the port that they are told.
    internal: Option<(u16, u16)>,
    /// The controller port that others are told.
    advertised_controller: Option<u16>,
    /// Reserves the node's ports, also while it is stopped.
    _reserved: Vec<ReservedPort>,
}

impl LabCluster {
    /// Starts all nodes and waits until every broker is in the cluster.
    ///
    /// # Errors
    /// A node ends, or is not ready within 90 seconds. The error has the last log lines of all nodes.
    pub async fn start(target: &ServerInstallation, layout: ClusterLayout) -> Result<Self> {
        let mut cluster = Self::prepare(target, layout).await?;
        for id in cluster.layout.node_ids() {
            cluster.start_node(id)?;
        }
        cluster.wait_for(&[], READY_WITHIN).await?;
        Ok(cluster)
    }

    async fn prepare(target: &ServerInstallation, layout: ClusterLayout) -> Result<Self> {
        let mut cluster = Self {
            target: target.clone(),
            nodes: BTreeMap::new(),
            proxy: FaultProxy::default(),
            disks: BTreeMap::new(),
            layout,
            folder: ClusterFolder::make()?,
        };
        for id in cluster.layout.node_ids() {
            let node = cluster.new_node(id)?;
            cluster.nodes.insert(id, node);
        }
        cluster.configure()?;
        for node in cluster.nodes.values() {
            node.format().await?;
        }
        Ok(cluster)
    }

    fn new_node(&mut self, id: i32) -> Result<OwnNode> {
        let mut reserved = Vec::new();
        let mut reserve = |is_needed: bool| {
            let port = is_needed.then(ReservedPort::reserve)?;
            let number = port.number();
            reserved.push(port);
            Some(number)
        };
        let role = self.layout.role(id);
        let client = reserve(role.is_broker());
        let controller = reserve(role.is_voter());
        let internal = reserve(role.is_broker() && self.layout.is_proxied);
        let http_port = reserve(self.layout.has_http);
        let registry_port = reserve(self.layout.has_registry);
        let mut advertise = |plane, port| match self.layout.is_proxied {
            true => self.proxy.add_gate(id, plane, port),
            false => port,
        };
        let internal = internal.map(|port| (port, advertise(TrafficPlane::Brokers, port)));
        let advertised_controller =
            controller.map(|port| advertise(TrafficPlane::Controllers, port));
        let home = self.folder.path().join(format!("node-{id}"));
        let node = LabNode {
            http_port,
            registry_port,
            ..LabNode::new(id, role, client, controller, &home)
        };
        let mut data = node.data();
        let small = self.layout.small_disks.iter().find(|(on, _)| *on == id);
        if let Some((_, bytes)) = small.copied() {
            let disk = home.join("disk");
            data = disk.join("data");
            self.disks.insert(id, SmallDisk::mount(&disk, bytes)?);
        }
        Ok(OwnNode {
            node,
            data,
            target: self.target.clone(),
            child: None,
            internal,
            advertised_controller,
            _reserved: reserved,
        })
    }

    /// Writes the `server.properties` of all nodes.
    fn configure(&self) -> Result<()> {
        let nodes = self.nodes.iter();
        let voters = voters(nodes.filter_map(|(id, own)| Some((*id, own.advertised_controller?))));
        for own in self.nodes.values() {
            let (node, layout) = (&own.node, &self.layout);
            node.configure(&layout.properties(node, own.internal, &voters, &own.data))?;
        }
        Ok(())
    }

    /// The software that the nodes were first started with.
    #[must_use]
    pub fn target(&self) -> &ServerInstallation {
        &self.target
    }

    /// The cluster's layout.
    #[must_use]
    pub fn layout(&self) -> &ClusterLayout {
        &self.layout
    }

    /// The addresses of all brokers for clients.
    #[must_use]
    pub fn bootstrap(&self) -> Vec<Address> {
        self.brokers().map(|id| self.address(id)).collect()
    }

    /// The address of one broker for clients.
    #[must_use]
    pub fn address(&self, id: i32) -> Address {
        Address::new(HOST, self.nodes[&id].node.port.unwrap_or(0))
    }

    /// The address of one node as a controller.
    #[must_use]
    pub fn controller_address(&self, id: i32) -> Address {
        Address::new(HOST, self.nodes[&id].node.controller_port.unwrap_or(0))
    }

    /// Where a node answers HTTP.
    ///
    /// # Panics
    /// If the layout has no ports for that.
    #[must_use]
    pub fn http_address(&self, id: i32) -> std::net::SocketAddr {
        let port = self.nodes[&id].node.http_port;
        lab::ports::loopback(port.expect("a layout with HTTP"))
    }

    /// The address of a node's schema registry, if the layout has them.
    #[must_use]
    pub fn registry_address(&self, id: i32) -> Option<std::net::SocketAddr> {
        let port = self.nodes.get(&id)?.node.registry_port?;
        Some((std::net::Ipv4Addr::LOCALHOST, port).into())
    }

    /// An admin client of this cluster.
    ///
    /// # Errors
    /// No broker answers.
    pub async fn admin(&self) -> Result<Admin> {
        Ok(admin(self.bootstrap()).await?)
    }

    /// Ids of the brokers.
    pub fn brokers(&self) -> impl Iterator<Item = i32> + use<> {
        1..=self.layout.broker_count
    }

    /// The ids of the running nodes.
    pub fn running(&mut self) -> Vec<i32> {
        let nodes = self.nodes.iter_mut();
        nodes
            .filter_map(|(id, own)| own.is_running().then_some(*id))
            .collect()
    }

    /// The process id of a node; `None` if it was never started.
    #[must_use]
    pub fn pid(&self, id: i32) -> Option<u32> {
        self.nodes.get(&id)?.child.as_ref().map(Child::id)
    }

    /// The folder with a node's partitions.
    #[must_use]
    pub fn data_dir(&self, id: i32) -> &Path {
        &self.nodes[&id].data
    }

    /// The folder with all files of the cluster.
    #[must_use]
    pub fn dir(&self) -> &Path {
        self.folder.path()
    }

    /// The proxy between the nodes, if the layout has one.
    #[must_use]
    pub fn proxy(&self) -> &FaultProxy {
        &self.proxy
    }

    /// The small disk of a node, if it has one.
    #[must_use]
    pub fn disk(&self, id: i32) -> Option<&SmallDisk> {
        self.disks.get(&id)
    }

    /// Starts a stopped node with its existing data.
    ///
    /// # Errors
    /// The program cannot be started.
    pub fn start_node(&mut self, id: i32) -> Result<()> {
        let pid = self.own(id)?.start()?;
        self.proxy.on_start(id, pid);
        Ok(())
    }

    /// Changes the software of a node, from its next start on.
    ///
    /// # Errors
    /// There is no such node.
    pub fn install(&mut self, id: i32, target: &ServerInstallation) -> Result<()> {
        self.own(id)?.target = target.clone();
        Ok(())
    }

    /// Kills a node with SIGKILL, and returns when the process is gone.
    ///
    /// # Errors
    /// The process does not end.
    pub async fn kill(&mut self, id: i32) -> Result<()> {
        let killed = self.own(id)?.end(Signal::KILL).await;
        self.proxy.on_stop(id);
        killed
    }

    /// Kills all nodes with SIGKILL at the same time.
    ///
    /// # Errors
    /// A process does not end.
    pub async fn kill_all(&mut self) -> Result<()> {
        let ids: Vec<i32> = self.nodes.keys().copied().collect();
        for id in &ids {
            self.signal(*id, Signal::KILL);
        }
        for id in ids {
            self.kill(id).await?;
        }
        Ok(())
    }

    /// Sends SIGTERM to a node and waits until it has stopped.
    ///
    /// # Errors
    /// The node does not stop within a minute.
    pub async fn stop(&mut self, id: i32) -> Result<()> {
        let stopped = self.own(id)?.end(Signal::TERM).await;
        self.proxy.on_stop(id);
        stopped
    }

    /// Suspends a node (`SIGSTOP`).
    pub fn pause(&mut self, id: i32) {
        self.signal(id, Signal::STOP);
    }

    /// Resumes a suspended node (`SIGCONT`).
    pub fn resume(&mut self, id: i32) {
        self.signal(id, Signal::CONT);
    }

    /// Sends a signal, unless the node has ended.
    fn signal(&mut self, id: i32, signal: Signal) {
        if let Some(own) = self.nodes.get(&id) {
            drop(own.node.signal(signal));
        }
    }

    fn own(&mut self, id: i32) -> Result<&mut OwnNode> {
        self.nodes.get_mut(&id).context("no such node")
    }

    /// Deletes all data of a stopped broker, as if its disk was replaced, and formats it again.
    ///
    /// # Errors
    /// The folder cannot be removed, or formatting fails.
    pub async fn wipe(&mut self, id: i32) -> Result<()> {
        let own = self.own(id)?;
        std::fs::remove_dir_all(&own.data)?;
        own.format().await
    }

    /// Changes one configuration key of all nodes, from their next start on.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn reconfigure(&mut self, key: &str, value: &str) -> Result<()> {
        self.layout = self.layout.clone().with(key, value);
        self.configure()
    }

    /// Waits until every broker is in the cluster, every partition has a leader, and in these topics all replicas are
    /// in sync.
    ///
    /// # Errors
    /// The cluster does not get there in time, or a node has ended by itself. The error has the last log lines of all
    /// nodes.
    pub async fn wait_for(&mut self, in_sync: &[&str], at_most: Duration) -> Result<()> {
        let deadline = Instant::now() + at_most;
        loop {
            // Boxed, so that the futures of long scenarios are not nested too deeply for the compiler.
            let looked = timeout(API_TIMEOUT, Box::pin(self.look(in_sync))).await;
            let difference = match looked {
                Ok(Ok(None)) => return Ok(()),
                Ok(Ok(Some(difference))) => difference,
                Ok(Err(error)) => error.to_string(),
                Err(_elapsed) => "no response".to_owned(),
            };
            // A node that was killed has no exit code.
            let mut nodes = self.nodes.iter_mut();
            let by_itself = |status: &ExitStatus| status.code().is_some();
            let ended = nodes.find_map(|(id, own)| Some((*id, own.ended().filter(by_itself)?)));
            if let Some((id, status)) = ended {
                bail!("node {id} exited: {status}\n{}", self.tails());
            }
            if Instant::now() >= deadline {
                bail!("after {at_most:?}: {difference}\n{}", self.tails());
            }
            sleep(LOOK_EVERY).await;
        }
    }

    /// What is missing, as seen by any running broker.
    async fn look(&mut self, in_sync: &[&str]) -> Result<Option<String>> {
        let brokers: Vec<i32> = self.brokers().collect();
        let running = self.running();
        for id in running.into_iter().filter(|id| brokers.contains(id)) {
            let admin = admin(vec![self.address(id)]).await?;
            let found = match missing(&admin, &brokers).await? {
                None => out_of_sync(&admin, in_sync).await?,
                found => found,
            };
            if let Some(what) = found {
                return Ok(Some(format!("according to broker {id}, {what}")));
            }
        }
        Ok(None)
    }

    /// The last log lines of each node.
    #[must_use]
    pub fn tails(&self) -> String {
        let mut all = String::new();
        for (id, own) in &self.nodes {
            let tail = tail(&own.node.log, TAIL_LINES);
            let _infallible = write!(all, "--- node {id} ---\n{tail}\n");
        }
        all
    }

    /// Keeps the folders when the cluster is dropped, and returns their path.
    pub fn keep(&mut self) -> PathBuf {
        self.folder.keep();
        self.folder.path().to_owned()
    }
}

impl OwnNode {
    async fn format(&self) -> Result<()> {
        let (node, target) = (self.node.clone(), self.target.clone());
        let formatted = tokio::task::spawn_blocking(move || node.format(&target, CLUSTER_ID));
        Ok(formatted.await??)
    }

    fn start(&mut self) -> Result<u32> {
        ensure!(
            !self.is_running(),
            "node {} is already running",
            self.node.id
        );
        let child = self.node.start(&self.target, |_command| {})?;
        Ok(self.child.insert(child).id())
    }

    fn is_running(&mut self) -> bool {
        self.child.is_some() && self.ended().is_none()
    }

    /// The exit status, if the node was started and has ended.
    fn ended(&mut self) -> Option<ExitStatus> {
        self.child.as_mut()?.try_wait().ok().flatten()
    }

    /// Sends a signal that ends the node, and waits until it has ended.
    async fn end(&mut self, signal: Signal) -> Result<()> {
        match self.node.signal(signal) {
            Ok(_) | Err(Error::Down { .. }) => {}
            Err(error) => return Err(error.into()),
        }
        let deadline = Instant::now() + STOPPED_WITHIN;
        // Its exit status counts: /proc tells of its end while some of its threads are still ending.
        while self.is_running() {
            let node = self.node.id;
            ensure!(
                Instant::now() < deadline,
                "node {node} still runs after {STOPPED_WITHIN:?}"
            );
            sleep(ENDED_LOOK_EVERY).await;
        }
        Ok(())
    }
}

impl Drop for OwnNode {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            // It may have ended already.
            drop(child.kill());
            drop(child.wait());
        }
    }
}

/// The first of these topics' partitions without a leader or with a replica that is not in sync, as a sentence.
async fn out_of_sync(admin: &Admin, topics: &[&str]) -> client::Result<Option<String>> {
    let cluster = admin.client().all_topics().await?;
    for name in topics {
        let Some(topic) = cluster.topics.get(*name) else {
            return Ok(Some(format!("there is no {name}")));
        };
        for partition in &topic.partitions {
            let (index, isr) = (partition.index, &partition.isr);
            if !partition.has_leader() || isr.len() < partition.replicas.len() {
                return Ok(Some(format!("the ISR of {name}-{index} is only {isr:?}")));
            }
        }
    }
    Ok(None)
}
