//! Faults of the three voters of the metadata quorum. Every voter must end up with every acknowledged topic.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::admin::{NewTopic, ResourceKind};
use client::{Address, Admin};
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use simos::LinkFault;
use storage::disk::fault::{DiskFault, DiskOperation};
use tokio::time::{sleep, timeout};

use crate::cluster::{CONTROLLER_PORT, SimCluster, heal_links};
use crate::disk::DiskLatency;
use crate::node::{SimulatedNode, empty_disk};
use crate::search::choose;
use crate::topic::{create_topic, only_result, set_configs};
use crate::violation::{check, within};

scenarios![
    quorum_keeps_acknowledged_topics_under_random_faults,
    quorum_follower_with_a_reverted_disk_elects_no_incomplete_voter,
    quorum_leader_with_a_reverted_disk_does_not_resume_its_term,
    quorum_leader_stays_although_one_follower_cannot_reach_it,
    quorum_replacement_of_a_disk_resumes_after_a_crash,
    quorum_follower_survives_power_losses_while_it_installs_a_snapshot,
];

const SETTINGS: &str = "metadata.log.max.record.bytes.between.snapshots=1024 \
    raudal.quorum.auto.replace.enable=true raudal.quorum.auto.replace.delay.ms=1000";
const BROKER: i32 = 4;
const TOPIC_RESOURCE: i8 = 2;
/// A controller accepts at most this many resources in a `DescribeConfigs` request.
const RESOURCES_PER_REQUEST: usize = 100;
/// In this time two voters elect a leader, if they may.
const ELECTION: Duration = Duration::from_secs(5);

async fn quorum_keeps_acknowledged_topics_under_random_faults() -> Result<()> {
    let quorum = QuorumCluster::start().await?;
    for _ in 0..12 {
        let [leader, follower, _] = quorum.voters().await;
        let voter = choose(&[leader, follower]);
        let snapshot = voter.disk().files.copy();
        let creating = async {
            loop {
                sleep(Duration::from_millis(rand::random_range(0..400))).await;
                quorum.try_create_topic().await;
            }
        };
        tokio::select! {
            () = creating => {}
            () = quorum.inject_random_fault(voter) => {}
        }
        // M4 covers a reverted disk if both other voters have everything.
        if rand::random_ratio(1, 4) {
            quorum.recover().await;
            snapshot.crash(Some(rand::random()));
            voter.replace_disk(snapshot);
            quorum.recover().await;
        }
    }
    quorum.recover().await;
    Ok(())
}

/// Only the leader and the follower have the last topic. The follower learns from the leader that it has lost entries, but
/// does not get them again before the leader fails.
async fn quorum_follower_with_a_reverted_disk_elects_no_incomplete_voter() -> Result<()> {
    let quorum = QuorumCluster::start().await?;
    let [leader, follower, late] = quorum.voters().await;
    let snapshot = follower.disk().files.copy();
    quorum.cluster.break_links(late.id, LinkFault::Cut);
    quorum.create_topic().await;
    follower.replace_disk(snapshot);
    simos::add_link_fault(LinkFault::BlockedPort(
        leader.host,
        follower.host,
        CONTROLLER_PORT,
    ));
    follower.start();
    sleep(ELECTION).await;
    leader.kill();
    heal_links();
    sleep(ELECTION).await;
    quorum.check_active_controller().await;
    quorum.recover().await;
    Ok(())
}

/// Only one follower has the last topic, and cannot take over without the former leader's vote.
async fn quorum_leader_with_a_reverted_disk_does_not_resume_its_term() -> Result<()> {
    let quorum = QuorumCluster::start().await?;
    let [leader, _, late] = quorum.voters().await;
    let snapshot = leader.disk().files.copy();
    quorum.cluster.break_links(late.id, LinkFault::Cut);
    quorum.create_topic().await;
    leader.replace_disk(snapshot);
    leader.start();
    sleep(ELECTION).await;
    quorum.check_active_controller().await;
    quorum.create_topic().await;
    heal_links();
    quorum.recover().await;
    Ok(())
}

async fn quorum_leader_stays_although_one_follower_cannot_reach_it() -> Result<()> {
    let quorum = QuorumCluster::start().await?;
    let [leader, follower, _] = quorum.voters().await;
    let before = quorum.admin.describe_quorum().await?.leader_epoch;
    simos::add_link_fault(LinkFault::Cut(leader.host, follower.host));
    sleep(ELECTION).await;
    let after = quorum.admin.describe_quorum().await?.leader_epoch;
    check!(
        "stable-leader",
        after == before,
        "the quorum's epoch has risen from {before} to {after}"
    );
    Ok(())
}

/// A slow disk prolongs the time between the removal of the former disk and the promotion of the new one.
async fn quorum_replacement_of_a_disk_resumes_after_a_crash() -> Result<()> {
    let quorum = QuorumCluster::start().await?;
    let [_, lost, _] = quorum.voters().await;
    for delay_ms in [0, 300, 600, 900] {
        lost.replace_disk(empty_disk());
        lost.disk().set_latency(DiskLatency {
            sync: Duration::from_millis(400),
            ..DiskLatency::HEALTHY
        });
        lost.start();
        within("replacement", 60, async || {
            let voters = quorum.admin.describe_quorum().await?.voters;
            ensure!(voters.len() == 2, "{voters:?}");
            Ok(())
        })
        .await;
        sleep(Duration::from_millis(delay_ms)).await;
        lost.kill();
        lost.disk().set_latency(DiskLatency::HEALTHY);
        // The leader gives up its attempt, so the node has to request its promotion to voter again.
        sleep(Duration::from_secs(6)).await;
        quorum.recover().await;
    }
    Ok(())
}

/// The leader keeps 1,000 entries that a snapshot covers, so 1,400 changes force a snapshot transfer.
async fn quorum_follower_survives_power_losses_while_it_installs_a_snapshot() -> Result<()> {
    let quorum = QuorumCluster::start().await?;
    let [_, follower, _] = quorum.voters().await;
    follower.kill();
    for count in 1..1400 {
        let configs = format!("retention.ms={count}");
        set_configs(&quorum.admin, ResourceKind::Topic, "topic-0", &configs).await?;
    }
    quorum.create_topic().await;
    for skipped in 0..12 {
        follower.start();
        let files = follower.disk().files;
        files.plan(Some(DiskOperation::Sync), skipped, 1, DiskFault::Killed);
        wait_for_fault(follower).await;
        follower.cut_power();
    }
    follower.start();
    quorum.recover().await;
    Ok(())
}

/// Waits for the disk's planned fault, but not for long, because an idle voter may not reach it.
async fn wait_for_fault(voter: &SimulatedNode) {
    let deadline = simos::now() + Duration::from_secs(1);
    while voter.disk().files.planned_count() > 0 && simos::now() < deadline {
        sleep(Duration::from_millis(1)).await;
    }
}

struct QuorumCluster {
    cluster: SimCluster,
    admin: Admin,
    attempt_count: Cell<u32>,
    acknowledged: RefCell<Vec<String>>,
}

impl QuorumCluster {
    async fn start() -> Result<Self> {
        let cluster = SimCluster::start_with_roles(&[4], &[1, 2, 3], SETTINGS).await;
        let quorum = Self {
            admin: cluster.admin().await?,
            cluster,
            attempt_count: 0.into(),
            acknowledged: RefCell::default(),
        };
        quorum.recover().await;
        Ok(quorum)
    }

    /// The leader comes first.
    async fn voters(&self) -> [&SimulatedNode; 3] {
        let leader = within("M6", 30, async || {
            Ok(self.admin.describe_quorum().await?.leader_id)
        })
        .await;
        [0, 1, 2].map(|distance| self.cluster.node((leader + 2 + distance) % 3 + 1))
    }

    /// Returns whether the creation was acknowledged.
    async fn try_create_topic(&self) -> bool {
        let name = format!(
            "topic-{}",
            self.attempt_count.replace(self.attempt_count.get() + 1)
        );
        let is_created = create_topic(&self.admin, &name, 1, "").await.is_ok();
        self.acknowledged
            .borrow_mut()
            .extend(is_created.then_some(name));
        is_created
    }

    async fn create_topic(&self) {
        within("M6", 60, async || {
            ensure!(self.try_create_topic().await, "no topic is created");
            Ok(())
        })
        .await;
    }

    /// If there is an active controller, it must reject the creation of the last acknowledged topic.
    async fn check_active_controller(&self) {
        let topic = NewTopic {
            name: self
                .acknowledged
                .borrow()
                .last()
                .cloned()
                .unwrap_or_default(),
            assignment: vec![vec![BROKER]],
            ..NewTopic::default()
        };
        let validation = async {
            only_result(
                self.admin
                    .create_topics(std::slice::from_ref(&topic), true)
                    .await?,
            )
        };
        let is_accepted = matches!(timeout(ELECTION, validation).await, Ok(Ok(_)));
        check!(
            "M1",
            !is_accepted,
            "the active controller lacks {}",
            topic.name
        );
    }

    /// Starts all voters, and waits until they all vote and have every acknowledged topic.
    async fn recover(&self) {
        self.check_no_exit(None);
        self.cluster.nodes.iter().for_each(SimulatedNode::start);
        self.create_topic().await;
        for voter in &self.cluster.nodes[..3] {
            within("M1", 30, async || self.check_topics_of(voter).await).await;
        }
        self.cluster.wait_for_recovery().await;
    }

    fn check_no_exit(&self, faulty: Option<i32>) {
        for node in self
            .cluster
            .nodes
            .iter()
            .filter(|node| Some(node.id) != faulty)
        {
            let error = node.exit_error();
            check!("no-exit", error.is_none(), "node {}: {error:?}", node.id);
        }
    }

    /// A controller describes configs from its own image.
    async fn check_topics_of(&self, voter: &SimulatedNode) -> Result<()> {
        self.check_no_exit(None);
        let address = Address {
            host: voter.host.address().to_string(),
            port: CONTROLLER_PORT,
        };
        let client = self
            .admin
            .client()
            .connect_again_to_controller(address)
            .await?;
        let resource = |name: &String| DescribeConfigsResource {
            resource_type: TOPIC_RESOURCE,
            resource_name: name.as_str().into(),
            configuration_keys: Some(vec!["retention.ms".into()]),
        };
        let (admin, names) = (Admin::new(client), self.acknowledged.borrow().clone());
        for names in names.chunks(RESOURCES_PER_REQUEST) {
            let request = DescribeConfigsRequest {
                resources: names.iter().map(resource).collect(),
                ..DescribeConfigsRequest::default()
            };
            let results = admin.raw(Some(voter.id), &request).await?.results;
            let found = results.iter().filter(|result| result.error_code == 0);
            ensure!(
                found.count() == names.len(),
                "voter {}: {results:?}",
                voter.id
            );
        }
        Ok(())
    }

    /// Only one voter at a time has a fault, unless all lose power.
    async fn inject_random_fault(&self, voter: &SimulatedNode) {
        let (files, skipped) = (voter.disk().files, rand::random_range(0..12));
        self.check_no_exit(None);
        match rand::random_range(0..6) {
            kind @ 0..=2 => {
                files.plan(None, skipped, 1, DiskFault::Killed);
                wait_for_fault(voter).await;
                match kind {
                    0 => voter.kill(),
                    1 => voter.cut_power(),
                    _ => self.cluster.nodes[..3]
                        .iter()
                        .for_each(SimulatedNode::cut_power),
                }
            }
            3 => {
                files.set_keeps_lost(rand::random());
                let error = DiskFault::Error(std::io::ErrorKind::Other);
                files.plan(Some(DiskOperation::Sync), skipped / 4, 1, error);
                wait_for_fault(voter).await;
                if files.planned_count() == 0 {
                    within("M5", 10, async || {
                        voter.exit_error().context("the voter still runs")
                    })
                    .await;
                }
                voter.kill();
            }
            4 => self.cluster.break_links(voter.id, LinkFault::Cut),
            _ => voter.stop().await,
        }
        sleep(Duration::from_millis(choose(&[1, 100, 700, 2500]))).await;
        heal_links();
        self.check_no_exit(Some(voter.id));
        self.cluster.nodes.iter().for_each(SimulatedNode::start);
        sleep(Duration::from_millis(rand::random_range(0..500))).await;
    }
}
