//! The nodes of a cluster, and connections to them. Clients run on host 0, and node N on host N.

use std::time::Duration;

use anyhow::{Result, ensure};
use client::{Address, Admin, Client};
use config::Properties;
use simos::{LinkFault, SimulatedHost};

use crate::node::{LOG_DIR, SimulatedNode};
use crate::violation::within;

pub(crate) const BROKER_PORT: u16 = 9092;
pub(crate) const CONTROLLER_PORT: u16 = 9093;
/// The port after [`SimCluster::move_controllers`].
pub(crate) const MOVED_CONTROLLER_PORT: u16 = 9094;
/// Repeated faults make the backoffs of demotions and repairs grow to minutes.
pub(crate) const RECOVERY_SECONDS_MAX: u64 = 200;

/// Fewer partitions and smaller buffers than the defaults, which would only cost time.
const SMALL_CLUSTER: &str = "
    offsets.topic.num.partitions=2
    transaction.state.log.num.partitions=2
    share.coordinator.state.topic.num.partitions=2
    log.cleaner.dedupe.buffer.size=1048576
    group.initial.rebalance.delay.ms=0
    auto.create.topics.enable=false
    raudal.request.threads=1";

#[derive(Debug)]
pub(crate) struct SimCluster {
    pub(crate) nodes: Vec<SimulatedNode>,
    pub(crate) broker_ids: Vec<i32>,
    pub(crate) controller_ids: Vec<i32>,
}

impl SimCluster {
    /// Starts nodes 1 to 3 with both roles. `settings` are `key=value` pairs, separated by white space.
    pub(crate) async fn start(settings: &str) -> Self {
        Self::start_with_roles(&[1, 2, 3], &[1, 2, 3], settings).await
    }

    pub(crate) async fn start_with_roles(
        brokers: &[u8],
        controllers: &[u8],
        settings: &str,
    ) -> Self {
        let cluster = Self::new(brokers, controllers, 0, settings);
        cluster.start_all().await;
        cluster
    }

    /// Configures the nodes without starting them. A second cluster needs a `host_offset`, which is added to the node IDs.
    pub(crate) fn new(brokers: &[u8], controllers: &[u8], host_offset: u8, settings: &str) -> Self {
        let host = |id: u8| SimulatedHost(id + host_offset);
        let voters = controllers
            .iter()
            .map(|&id| format!("{id}@{}:{CONTROLLER_PORT}", host(id).address()));
        let voters = voters.collect::<Vec<_>>().join(",");
        let configure = |id: u8| {
            let broker = format!("PLAINTEXT://{}:{BROKER_PORT}", host(id).address());
            let controller = format!("CONTROLLER://{}:{CONTROLLER_PORT}", host(id).address());
            let (roles, listeners) = match (brokers.contains(&id), controllers.contains(&id)) {
                (true, true) => ("broker,controller", format!("{broker},{controller}")),
                (true, false) => ("broker", broker),
                (false, true) => ("controller", controller),
                (false, false) => return None,
            };
            let all = format!(
                "node.id={id} process.roles={roles} listeners={listeners} log.dirs={LOG_DIR} \
                 controller.listener.names=CONTROLLER controller.quorum.voters={voters} {SMALL_CLUSTER} {settings}"
            );
            let mut properties = Properties::new();
            pairs(&all).for_each(|(key, value)| properties.set(key, value));
            Some(SimulatedNode::new(id.into(), host(id), properties))
        };
        Self {
            nodes: (1..u8::MAX - host_offset).filter_map(configure).collect(),
            broker_ids: brokers.iter().map(|&id| id.into()).collect(),
            controller_ids: controllers.iter().map(|&id| id.into()).collect(),
        }
    }

    /// Puts each node into its [rack](rack_of), from its next start on.
    pub(crate) fn assign_racks(&self) {
        for node in &self.nodes {
            let rack = format!("zone-{}", rack_of(node.id));
            node.properties.borrow_mut().set("broker.rack", rack);
        }
    }

    pub(crate) fn node(&self, id: i32) -> &SimulatedNode {
        self.nodes
            .iter()
            .find(|node| node.id == id)
            .expect("a node of this cluster")
    }

    /// Starts the nodes that are down, and waits until every broker knows all the others.
    pub(crate) async fn start_all(&self) {
        self.nodes.iter().for_each(SimulatedNode::start);
        for address in self.bootstrap() {
            within("startup", 90, async || {
                let errors: Vec<_> = self
                    .nodes
                    .iter()
                    .filter_map(SimulatedNode::exit_error)
                    .collect();
                ensure!(errors.is_empty(), "nodes have exited: {errors:?}");
                let client = Client::connect(client_config(vec![address.clone()])).await?;
                let count = client.cluster().brokers.len();
                ensure!(
                    count == self.broker_ids.len(),
                    "{address} knows {count} brokers"
                );
                Ok(())
            })
            .await;
        }
    }

    /// Waits until all controllers vote, and all brokers see up to three in-sync replicas in each replicated partition.
    pub(crate) async fn wait_for_recovery(&self) {
        let admin = within("recovery", RECOVERY_SECONDS_MAX, async || {
            self.admin().await
        })
        .await;
        within("recovery", RECOVERY_SECONDS_MAX, async || {
            // The client has to learn of brokers that were fenced when it connected.
            admin.client().all_topics().await?;
            for &id in &self.broker_ids {
                let view = admin.client().all_topics_from(id).await?;
                ensure!(
                    view.brokers.len() == self.broker_ids.len(),
                    "broker {id} knows only {:?}",
                    view.brokers.keys()
                );
                for topic in view.topics.values() {
                    for partition in topic
                        .partitions
                        .iter()
                        .filter(|partition| partition.replicas.len() >= 2)
                    {
                        ensure!(
                            partition.isr.len() >= partition.replicas.len().min(3),
                            "{} on broker {id}: {partition:?}",
                            topic.name
                        );
                    }
                }
            }
            let quorum = admin.describe_quorum().await?;
            let in_sync = quorum
                .voters
                .iter()
                .filter(|voter| voter.log_end_offset >= quorum.high_watermark);
            ensure!(in_sync.count() == self.controller_ids.len(), "{quorum:?}");
            Ok(())
        })
        .await;
    }

    pub(crate) fn bootstrap(&self) -> Vec<Address> {
        self.broker_ids.iter().map(|&id| self.address(id)).collect()
    }

    pub(crate) fn address(&self, broker: i32) -> Address {
        Address {
            host: self.node(broker).host.address().to_string(),
            port: BROKER_PORT,
        }
    }

    /// A client with connections of its own.
    pub(crate) async fn client(&self) -> Result<Client> {
        Ok(Client::connect(client_config(self.bootstrap())).await?)
    }

    pub(crate) async fn admin(&self) -> Result<Admin> {
        Ok(Admin::new(self.client().await?))
    }

    /// Adds a fault between this node, which is the first argument of `fault`, and each of the others. Clients still reach it.
    pub(crate) fn break_links(
        &self,
        id: i32,
        fault: impl Fn(SimulatedHost, SimulatedHost) -> LinkFault,
    ) {
        for other in self.nodes.iter().filter(|other| other.id != id) {
            let fault = fault(self.node(id).host, other.host);
            tracing::info!("adding {fault:?}");
            simos::add_link_fault(fault);
        }
    }
}

/// There are three racks, and three consecutive IDs are in different ones.
pub(crate) const fn rack_of(id: i32) -> i32 {
    id % 3
}

pub(crate) fn heal_links() {
    tracing::info!("all links heal");
    simos::remove_link_faults(|_| true);
}

/// With short timeouts, an outage that a client sees is the cluster's, and not its own wait for a silent machine.
pub(crate) fn client_config(bootstrap: Vec<Address>) -> client::Config {
    client::Config {
        request_timeout: Duration::from_secs(5),
        connect_timeout: Duration::from_secs(1),
        ..client::Config::new(bootstrap)
    }
}

/// Splits `key=value` pairs that are separated by white space.
pub(crate) fn pairs(settings: &str) -> impl Iterator<Item = (String, String)> {
    let split = settings
        .split_whitespace()
        .map(|pair| pair.split_once('=').expect("key=value"));
    split.map(|(key, value)| (key.to_owned(), value.to_owned()))
}
