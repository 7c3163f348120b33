//! The two clusters of a mirror, its configuration, and its processes.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, Result, ensure};
use client::admin::{CommittedOffset, Election};
use client::consumer::{ConsumerRecord, SliceRequest};
use client::{Admin, Client, IsolationLevel, OffsetSpec};
use config::Properties;
use config::providers::ProviderEnvironment;
use config::server::MIRROR_PREFIX;
use futures_util::future::join_all;
use mirror::FlowNoticeListener;
use mirror::settings::{FlowConfig, MirrorSettings};
use simos::SimulatedHost;
use tracing::info;
use types::{Offset, TopicPartition, Uuid};

use crate::cluster::{SimCluster, client_config, pairs};
use crate::node::SimulatedNode;
use crate::topic::only_result;
use crate::violation::within;
use crate::workloads::client_process::ClientProcess;

/// Faults of this host's links affect only mirrors.
pub(crate) const MIRROR_HOST: SimulatedHost = SimulatedHost(201);
/// Node N of cluster B runs on host N plus this number.
const HOST_OFFSET: u8 = 20;
const FETCH_BYTES: u16 = u16::MAX;

const MIRROR_SETTINGS: &str = "
    clusters=A,B
    A->B.enabled=true
    request.timeout.ms=3000
    default.api.timeout.ms=5000
    emit.heartbeats.enabled=false
    sync.topic.acls.enabled=false
    sync.schemas.enabled=false
    refresh.topics.interval.seconds=2
    emit.checkpoints.interval.seconds=1
    sync.group.offsets.interval.seconds=1";

/// The nodes of one cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MirroredClusterLayout {
    /// One node with both roles.
    SingleNode,
    /// Two brokers and a dedicated controller, so that a replica outside the ISR can be elected.
    TwoBrokers,
    /// Three nodes with both roles.
    ThreeNodes,
}

/// Cluster A or B, with a client. Dropping it kills its nodes.
#[derive(Debug)]
pub(crate) struct MirroredCluster {
    pub(crate) cluster: SimCluster,
    pub(crate) layout: MirroredClusterLayout,
    pub(crate) admin: Admin,
}

/// What a consumer with `read_committed` finds in a partition.
#[derive(Debug)]
pub(crate) struct LogContents {
    pub(crate) topic_id: Uuid,
    pub(crate) start: Offset,
    /// The last stable offset.
    pub(crate) end: Offset,
    pub(crate) records: Vec<ConsumerRecord>,
}

impl MirroredCluster {
    /// Starts the clusters A and B, each with its layout and settings.
    pub(crate) async fn start_pair(
        a: (MirroredClusterLayout, &str),
        b: (MirroredClusterLayout, &str),
    ) -> Result<[Self; 2]> {
        let a = Box::pin(Self::start(a.0, 0, a.1));
        let b = Box::pin(Self::start(b.0, HOST_OFFSET, b.1));
        Ok(tokio::try_join!(a, b)?.into())
    }

    async fn start(layout: MirroredClusterLayout, host_offset: u8, settings: &str) -> Result<Self> {
        let (brokers, controllers): (&[u8], &[u8]) = match layout {
            MirroredClusterLayout::SingleNode => (&[1], &[1]),
            MirroredClusterLayout::TwoBrokers => (&[1, 2], &[9]),
            MirroredClusterLayout::ThreeNodes => (&[1, 2, 3], &[1, 2, 3]),
        };
        let settings = format!("default.replication.factor={} {settings}", brokers.len());
        let cluster = SimCluster::new(brokers, controllers, host_offset, &settings);
        cluster.start_all().await;
        let config = client::Config {
            api_timeout: std::time::Duration::from_secs(8),
            ..client_config(cluster.bootstrap())
        };
        let admin = Admin::new(Client::connect(config).await?);
        Ok(Self {
            cluster,
            layout,
            admin,
        })
    }

    /// Fails if the log is trimmed, truncated or recreated meanwhile.
    pub(crate) async fn read(&self, partition: &TopicPartition) -> Result<LogContents> {
        let (client, level) = (self.admin.client(), IsolationLevel::ReadCommitted);
        let metadata = client.all_topics().await?;
        let topic = metadata.topics.get(&partition.topic);
        let topic = topic.with_context(|| format!("{partition} does not exist"))?;
        let leader = topic.partition(partition.partition).map(|p| p.leader);
        let leader = leader.filter(|&id| id >= 0).context("no leader")?;
        let list = async |spec| -> Result<Offset> {
            let asked = [(partition.clone(), spec)];
            let listed = self.admin.list_offsets_once(leader, &asked, level).await?;
            Ok(only_result(listed.into_iter().collect())?.offset)
        };
        let start = list(OffsetSpec::Earliest).await?;
        let end = list(OffsetSpec::Latest).await?;
        let (mut offset, mut records) = (start, Vec::new());
        while offset < end {
            let asked = [SliceRequest {
                topic: Arc::clone(topic),
                partition: partition.partition,
                offset,
                bytes_max: FETCH_BYTES.into(),
            }];
            let fetched = client.fetch_once(leader, &asked, level, FETCH_BYTES.into());
            let slice = only_result(fetched.await?.slices)?;
            for batch in &slice.batches {
                for record in batch.records(FETCH_BYTES.into())? {
                    records.extend(Some(record?).filter(|new| (offset..end).contains(&new.offset)));
                }
            }
            let span = slice.span.filter(|span| span.end > offset);
            offset = span
                .with_context(|| format!("{partition} has no batch at {offset}, before {end}"))?
                .end;
        }
        Ok(LogContents {
            topic_id: topic.id,
            start,
            end,
            records,
        })
    }

    pub(crate) async fn committed_offset(
        &self,
        group: &str,
        partition: &TopicPartition,
    ) -> Result<Option<CommittedOffset>> {
        let groups = self.admin.committed_offsets(&[(group, None)]).await?;
        let mut offsets = only_result(groups.into_iter().collect())?;
        Ok(offsets.remove(partition).transpose()?)
    }

    /// `None` if the group does not exist, or has not started in the partition.
    pub(crate) async fn share_start_offset(
        &self,
        group: &str,
        partition: &TopicPartition,
    ) -> Result<Option<Offset>> {
        let mut groups = self.admin.share_offsets(&[group]).await?;
        let mut offsets = match groups.remove(group).context("the response is empty")? {
            Err(error) if error.code() == Some(types::ErrorCode::GroupIdNotFound) => {
                return Ok(None);
            }
            offsets => offsets?,
        };
        let offset = offsets.remove(partition).transpose()?;
        Ok(offset.and_then(|offset| offset.start_offset))
    }

    pub(crate) async fn delete_records(
        &self,
        partition: &TopicPartition,
        start: Offset,
    ) -> Result<()> {
        info!("deleting the records of {partition} before {start}");
        let asked = [(partition.clone(), start)];
        only_result(Vec::from_iter(self.admin.delete_records(&asked).await?)).map(drop)
    }

    pub(crate) async fn delete_topic(&self, name: &str) -> Result<()> {
        info!("deleting the topic {name}");
        only_result(self.admin.delete_topics(&[name.to_owned()]).await?)
    }

    /// The first step of an unclean election in [`MirroredClusterLayout::TwoBrokers`]: broker 2 misses all further records.
    pub(crate) async fn kill_second_broker(&self) {
        self.cluster.node(2).kill();
        within("election", 60, async || {
            let metadata = self.admin.client().all_topics().await?;
            let mut partitions = metadata.topics.values().flat_map(|topic| &topic.partitions);
            let pending = partitions.find(|partition| partition.isr.contains(&2));
            ensure!(pending.is_none(), "{pending:?}");
            Ok(())
        })
        .await;
    }

    /// The second step: only broker 2 runs, so all partitions are offline until broker 1 is started.
    pub(crate) async fn swap_brokers(&self) {
        self.cluster.node(1).kill();
        self.cluster.node(2).start();
        within("startup", 60, async || {
            let metadata = self.admin.client().all_topics().await?;
            ensure!(metadata.brokers.keys().eq(&[2]), "{:?}", metadata.brokers);
            Ok(())
        })
        .await;
    }

    /// The last step: broker 2 leads the partitions of these topics.
    pub(crate) async fn elect_unclean(&self, is_chosen: impl Fn(&str) -> bool) {
        within("election", 60, async || {
            let metadata = self.admin.client().all_topics().await?;
            let mut offline = Vec::new();
            for topic in metadata.topics.values().filter(|t| is_chosen(&t.name)) {
                let partitions = topic.partitions.iter().filter(|p| p.leader != 2);
                offline.extend(partitions.map(|p| TopicPartition::new(&*topic.name, p.index)));
            }
            if !offline.is_empty() {
                let elected = self.admin.elect_leaders(Election::Unclean, Some(&offline));
                anyhow::bail!("{:?}", elected.await?);
            }
            Ok(())
        })
        .await;
    }

    pub(crate) fn kill(&self) {
        self.cluster.nodes.iter().for_each(SimulatedNode::kill);
    }
}

impl Drop for MirroredCluster {
    fn drop(&mut self) {
        self.kill();
    }
}

/// The flows `A->B` and `B->A`. `settings` are further `key=value` pairs of the mirror's file.
pub(crate) fn flows(clusters: [&MirroredCluster; 2], settings: &str) -> Result<[FlowConfig; 2]> {
    let [a, b] = clusters.map(|side| {
        let addresses = side.cluster.bootstrap().into_iter();
        Vec::from_iter(addresses.map(|address| address.to_string())).join(",")
    });
    let all =
        format!("A.bootstrap.servers={a} B.bootstrap.servers={b} {MIRROR_SETTINGS} {settings}");
    let mut properties = Properties::new();
    pairs(&all).for_each(|(key, value)| properties.set(format!("{MIRROR_PREFIX}{key}"), value));
    let parsed = MirrorSettings::of_node(&properties, &EmptyProviderEnvironment)?;
    let flows = parsed.context("no keys of a mirror")?.flows;
    flows.try_into().ok().context("two clusters have two flows")
}

/// Starts a process that runs the flows, as `kcli mirror run` does.
pub(crate) fn spawn_mirror(host: SimulatedHost, flows: &[FlowConfig]) -> ClientProcess {
    let flows = flows.to_vec();
    let mirror = ClientProcess::spawn(host, async move |stop| {
        let run = |flow: FlowConfig| {
            let listener = log_notices(flow.name());
            Box::pin(mirror::flow::run(flow, listener, stop.clone()))
        };
        join_all(flows.into_iter().map(run)).await;
        Ok(())
    });
    info!("started the mirror {:?}", mirror.process);
    mirror
}

pub(crate) fn log_notices(flow_name: String) -> FlowNoticeListener {
    Arc::new(move |notice| info!("{flow_name}: {notice:?}"))
}

/// A machine without files and environment variables.
struct EmptyProviderEnvironment;

impl ProviderEnvironment for EmptyProviderEnvironment {
    fn variable(&self, _name: &str) -> Option<String> {
        None
    }

    fn file(&self, _path: &Path) -> Result<Vec<u8>, String> {
        Err("the simulation has no files".to_owned())
    }

    fn real_path(&self, _path: &Path) -> Option<PathBuf> {
        None
    }
}
