//! Consumer groups of both protocols, whose members come and go (G1 to G3, G5).
//!
//! Members with faults of their own can stall their group, so progress is demanded of other groups: one with a steady member
//! (R12), and a series of new ones (M6).

use std::cell::Cell;
use std::time::Duration;

use anyhow::{Result, ensure};
use client::{Admin, GroupProtocol};
use cluster_tests::load::group::{GroupSampler, GroupSpec, MemberListener, Protocol, own_member};
use cluster_tests::load::transactions::worker::connect;
use futures_util::future::join_all;
use testlab::load::{LoadSpec, scan};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::client_process::{APPLICATION_HOST, ClientProcess, SHORT_SESSIONS, churn, sleep_ms};
use super::{SearchWorkload, TolerableFault};
use crate::cluster::{SimCluster, client_config};
use crate::librdkafka::consume_once;
use crate::load::{CheckedLoad, check_history, light_load};
use crate::topic::create_topic;
use crate::violation::within;

const TOPIC: &str = "consumed";
const PARTITION_COUNT: i32 = 3;
const MEMBER_COUNT: usize = 3;
const POLL: Duration = Duration::from_secs(1);
/// A partition may have two owners for less than a heartbeat interval.
const OWNER_SAMPLE_INTERVAL: Duration = Duration::from_millis(250);
const NEW_GROUP_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct GroupsWorkload {
    load: CheckedLoad,
    admin: Admin,
    steady: GroupSpec,
    changing: GroupSpec,
    new_group_count: Cell<u64>,
}

impl SearchWorkload for GroupsWorkload {
    fn server_settings() -> String {
        SHORT_SESSIONS.to_owned()
    }

    async fn set_up(cluster: &SimCluster) -> Result<Self> {
        let admin = cluster.admin().await?;
        create_topic(&admin, TOPIC, PARTITION_COUNT, "").await?;
        let spec = LoadSpec {
            producer_count: 1,
            reader_count: 0,
            ..light_load(TOPIC, PARTITION_COUNT)
        };
        let draw_group = |name| {
            let protocol = match rand::random_range(0..4) {
                0 => Protocol::Classic,
                1 => Protocol::Cooperative,
                _ => Protocol::Consumer,
            };
            GroupSpec {
                name: format!("{name}-{protocol:?}"),
                protocol,
            }
        };
        let workload = Self {
            load: CheckedLoad::start(cluster, spec),
            admin,
            steady: draw_group("steady"),
            changing: draw_group("changing"),
            new_group_count: Cell::new(0),
        };
        // The first group creates the coordinator's topic.
        workload.consume_in_new_group().await?;
        Ok(workload)
    }

    async fn run(&self, cluster: &SimCluster, stop: &CancellationToken) -> Result<()> {
        let _steady = self.start_member(cluster, &self.steady);
        let members =
            (0..MEMBER_COUNT).map(|_| churn(stop, || self.start_member(cluster, &self.changing)));
        let samplers = [
            (&self.steady, POLL),
            (&self.changing, OWNER_SAMPLE_INTERVAL),
        ]
        .map(|(group, interval)| self.sampler(cluster, group).run(interval, stop.clone()));
        let new_groups = async {
            while !stop.is_cancelled() {
                let outcome = self.consume_in_new_group().await;
                debug!("a new group ends with {outcome:?}");
                sleep_ms(1000..4000).await;
            }
        };
        tokio::join!(join_all(members), join_all(samplers), new_groups);
        self.load.stop().await
    }

    fn progress(&self, fault: TolerableFault) -> Vec<(String, u64)> {
        let group = self.steady.name.as_str().into();
        let commits = |partition| {
            let last_ns = self.load.recorder.last_committed_ns(&group, &partition);
            (
                format!("consuming {partition} in {group}"),
                last_ns.unwrap_or(0),
            )
        };
        let mut progress: Vec<_> = self.load.spec.tps().into_iter().map(commits).collect();
        if fault == TolerableFault::NoQuorum {
            progress.push(("joining groups".to_owned(), self.new_group_count.get()));
        }
        progress
    }

    async fn verify(&self, cluster: &SimCluster) -> Result<()> {
        check_history(&self.load.recorder);
        tokio::join!(
            self.drain(cluster, &self.steady),
            self.drain(cluster, &self.changing)
        );
        self.load.finish(cluster).await
    }
}

impl GroupsWorkload {
    fn start_member(&self, cluster: &SimCluster, group: &GroupSpec) -> ClientProcess {
        let mut listener = MemberListener::new(group, &self.load.spec, &self.load.recorder);
        let (config, request) = (
            client_config(cluster.bootstrap()),
            group.request(&self.load.spec),
        );
        let name = format!("{} member {:x}", group.name, rand::random::<u16>());
        ClientProcess::spawn(APPLICATION_HOST, async move |stop| {
            own_member::run(
                connect(&config).await,
                &request,
                POLL,
                stop.cancelled(),
                |event| {
                    debug!("{name}: {event}");
                    listener.on_text(&event.to_string());
                },
            )
            .await
        })
    }

    fn sampler(&self, cluster: &SimCluster, group: &GroupSpec) -> GroupSampler {
        GroupSampler::new(
            &group.name,
            &self.load.spec,
            &cluster.bootstrap(),
            &self.load.recorder,
        )
    }

    async fn consume_in_new_group(&self) -> Result<()> {
        let name = format!("new-{}", self.load.recorder.new_client());
        let protocol = if rand::random() {
            GroupProtocol::Classic
        } else {
            GroupProtocol::Consumer
        };
        timeout(
            NEW_GROUP_TIMEOUT,
            consume_once(&self.admin, &name, protocol, TOPIC),
        )
        .await??;
        self.new_group_count.update(|count| count + 1);
        Ok(())
    }

    /// Lets a new member take over from the killed ones, and waits until it has committed all records.
    async fn drain(&self, cluster: &SimCluster, group: &GroupSpec) {
        let _member = self.start_member(cluster, group);
        let mut sampler = self.sampler(cluster, group);
        for index in 0..PARTITION_COUNT {
            let partition = self.load.spec.partition(index);
            within("recovery", 60, async || {
                let end = scan::end_offset(&self.admin, &partition).await?;
                let committed = sampler.ask_for(index).await;
                ensure!(
                    committed == Some(end),
                    "{} is at {committed:?} of {end} in {partition}",
                    group.name
                );
                Ok(())
            })
            .await;
        }
    }
}
