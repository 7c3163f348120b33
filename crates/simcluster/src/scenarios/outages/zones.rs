//! A cluster in three racks whose layout the seed draws, and the faults of its nodes.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::Admin;
use client::admin::ResourceKind;
use simos::LinkFault;
use tokio::time::sleep;

use super::probes::{MeasuredOutages, OutageProbes, TOPIC};
use crate::cluster::{BROKER_PORT, SimCluster, rack_of};
use crate::disk::DiskLatency;
use crate::search::choose;
use crate::topic::{create_topic, set_configs};
use crate::violation::{check, within};

pub(super) const COMBINED: &[u8] = &[1, 2, 3];
pub(super) const DEDICATED: &[u8] = &[11, 12, 13];
pub(super) const DURABLE: &str = "log.flush.interval.messages=1";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NodeFault {
    Kill,
    Pause,
    PowerLoss,
    HangingSyncs,
    WrongClock,
    /// No packet passes between the node and its peers.
    Cut,
    /// The node cannot reach the broker port of its peers.
    BlockedOutgoing,
    /// Its peers cannot reach its broker port.
    BlockedIncoming,
}

pub(super) struct ZonedCluster {
    pub(super) cluster: SimCluster,
    pub(super) admin: Admin,
    probes: OutageProbes,
}

impl ZonedCluster {
    pub(super) async fn draw(broker_counts: &[u8], settings: &str) -> Result<Self> {
        let controllers = choose(&[COMBINED, DEDICATED]);
        Self::start(choose(broker_counts), controllers, 0, settings).await
    }

    pub(super) async fn start(
        count: u8,
        controllers: &[u8],
        host_offset: u8,
        settings: &str,
    ) -> Result<Self> {
        println!("{count} brokers; controllers {controllers:?}; {settings}");
        let settings = format!(
            "default.replication.factor=3 offsets.topic.num.partitions={count} \
             transaction.state.log.num.partitions={count} {settings}"
        );
        let brokers: Vec<_> = (1..=count).collect();
        let cluster = SimCluster::new(&brokers, controllers, host_offset, &settings);
        cluster.assign_racks();
        cluster.start_all().await;
        let admin = cluster.admin().await?;
        create_topic(&admin, TOPIC, count.into(), "").await?;
        let probes = OutageProbes::connect(&cluster, count).await?;
        cluster.wait_for_recovery().await;
        // The controller needs a report about each disk.
        sleep(Duration::from_secs(3)).await;
        Ok(Self {
            cluster,
            admin,
            probes,
        })
    }

    pub(super) async fn active_controller(&self) -> Result<i32> {
        Ok(self.admin.describe_quorum().await?.leader_id)
    }

    /// In half of the cases, this is the broker on the active controller's node if there is one.
    pub(super) async fn draw_broker(&self) -> Result<i32> {
        let (active, brokers) = (self.active_controller().await?, &self.cluster.broker_ids);
        println!("node {active} is the active controller");
        Ok(if brokers.contains(&active) && rand::random() {
            active
        } else {
            choose(brokers)
        })
    }

    pub(super) fn nodes(&self, is_wanted: impl Fn(i32) -> bool) -> Vec<i32> {
        let ids = self.cluster.nodes.iter().map(|node| node.id);
        ids.filter(|id| is_wanted(*id)).collect()
    }

    pub(super) fn rack_around(&self, node: i32) -> Vec<i32> {
        self.nodes(|id| rack_of(id) == rack_of(node))
    }

    pub(super) async fn configure(&self, node: i32, configs: &str) -> Result<()> {
        let name = node.to_string();
        set_configs(&self.admin, ResourceKind::Broker, &name, configs).await
    }

    /// Waits until the broker leads nothing, and is in the ISRs of all its partitions or of none.
    pub(super) async fn wait_until_relieved(&self, broker: i32, is_in_sync: bool) {
        within("R12", 10, async || {
            let view = self.admin.client().all_topics().await?;
            let partitions = view.topics.values().flat_map(|topic| &topic.partitions);
            for partition in partitions.filter(|partition| partition.replicas.contains(&broker)) {
                ensure!(
                    partition.leader != broker && partition.isr.contains(&broker) == is_in_sync,
                    "broker {broker} in {partition:?}"
                );
            }
            Ok(())
        })
        .await;
    }

    /// Applies the fault to the nodes. All other nodes are their peers.
    pub(super) fn inject(&self, fault: NodeFault, sick: &[i32]) {
        self.inject_towards(fault, sick, &self.nodes(|id| !sick.contains(&id)));
    }

    pub(super) fn inject_towards(&self, fault: NodeFault, sick: &[i32], peers: &[i32]) {
        println!(
            "{fault:?} of {sick:?} at {:?}; peers {peers:?}",
            simos::now()
        );
        for node in sick.iter().map(|id| self.cluster.node(*id)) {
            let peers = peers.iter().map(|id| self.cluster.node(*id).host);
            match fault {
                NodeFault::Kill => node.kill(),
                NodeFault::Pause => node.process().expect("the node runs").pause(),
                NodeFault::PowerLoss => node.cut_power(),
                NodeFault::HangingSyncs => node.disk().set_latency(DiskLatency::HANGING_SYNCS),
                NodeFault::WrongClock => node.host.set_clock_offset_ms(600_000),
                NodeFault::Cut => peers
                    .map(|peer| LinkFault::Cut(node.host, peer))
                    .for_each(simos::add_link_fault),
                NodeFault::BlockedOutgoing => peers
                    .map(|peer| LinkFault::BlockedPort(node.host, peer, BROKER_PORT))
                    .for_each(simos::add_link_fault),
                NodeFault::BlockedIncoming => peers
                    .map(|peer| LinkFault::BlockedPort(peer, node.host, BROKER_PORT))
                    .for_each(simos::add_link_fault),
            }
        }
    }

    /// Calls `inject` at a random moment, and measures for `duration` from then on. `affected` are the nodes whose
    /// metadata may be stale.
    pub(super) async fn measure(
        &self,
        duration: Duration,
        affected: &[i32],
        inject: impl FnOnce(),
    ) -> Result<MeasuredOutages> {
        let mut brokers = self.cluster.broker_ids.iter();
        let healthy = brokers.find(|id| !affected.contains(id));
        let source = (&self.admin, *healthy.context("no healthy broker")?);
        let fault = async {
            sleep(Duration::from_millis(rand::random_range(100..1100))).await;
            inject();
            sleep(duration).await;
        };
        let outages = Box::pin(self.probes.measure(source, fault)).await;
        println!("outages: {outages:.2?}");
        Ok(outages)
    }

    /// Checks that no outage exceeds `limit_ms`, even one that begins only when the brokers' sessions expire.
    pub(super) async fn check_outage(
        &self,
        limit_ms: u64,
        affected: &[i32],
        inject: impl FnOnce(),
    ) -> Result<()> {
        let limit = Duration::from_millis(limit_ms);
        let duration = limit + Duration::from_secs(4);
        for (topic, outage) in self.measure(duration, affected, inject).await? {
            check!(
                "R12",
                outage <= limit,
                "{topic} took no write for {outage:?}"
            );
        }
        Ok(())
    }
}
