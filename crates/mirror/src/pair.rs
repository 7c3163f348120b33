//! The two clusters of a flow, connected.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use client::metadata::{Cluster, Partition, Topic};
use client::{Admin, Client, IsolationLevel, OffsetSpec};
use types::{ErrorCode, Offset, TopicPartition};

use crate::promotion_record::PromotionReader;
use crate::settings::{FlowConfig, FlowPolicy, MirrorClusterConfig};
use crate::{Error, Result};

/// A cluster under its alias. Cheap to clone.
#[derive(Clone, Debug)]
pub struct AliasedCluster {
    /// Its name in messages and in the names of topics.
    pub alias: Arc<str>,
    pub(crate) admin: Admin,
}

impl AliasedCluster {
    /// Connects to a cluster of a file.
    ///
    /// # Errors
    /// No broker can be reached, or the login is refused.
    pub async fn connect(site: &MirrorClusterConfig) -> Result<Self> {
        let connected = Client::connect_with(site.config.clone(), &site.security).await;
        let client = connected.map_err(|error| of_cluster(&site.alias, error))?;
        Ok(Self::new(&site.alias, client))
    }

    pub(crate) fn new(alias: &str, client: Client) -> Self {
        let (alias, admin) = (alias.into(), Admin::new(client));
        Self { alias, admin }
    }

    pub(crate) fn client(&self) -> &Client {
        self.admin.client()
    }

    pub(crate) fn cluster_id(&self) -> Option<String> {
        self.client().cluster().cluster_id.clone()
    }

    /// Adds the alias to an error of this cluster.
    pub(crate) fn blame(&self) -> impl Fn(client::Error) -> Error + Copy + use<'_> {
        |error| of_cluster(&self.alias, error)
    }

    /// The same cluster over connections of its own, for requests that wait.
    pub(crate) async fn again(&self) -> Result<Self> {
        self.again_with(self.client().config().clone()).await
    }

    /// As [`Self::again`], with other timeouts.
    pub(crate) async fn again_with(&self, mut config: client::Config) -> Result<Self> {
        // The bootstrap address may be that of a broker which has died since.
        let known = self.client().cluster();
        config
            .bootstrap
            .extend(known.brokers.values().map(|it| it.address.clone()));
        let client = self.client().connect_again_with(config).await;
        Ok(Self::new(&self.alias, client.map_err(self.blame())?))
    }

    /// The topic as a broker describes it now; `None` if it does not exist.
    pub(crate) async fn topic(&self, name: &str) -> Result<Option<Arc<Topic>>> {
        match self.client().fresh_topic(name).await {
            Ok(topic) => Ok(Some(topic)),
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => Ok(None),
            Err(error) => Err(self.blame()(error)),
        }
    }

    /// All topics as a broker describes them now.
    pub(crate) async fn all_topics(&self) -> Result<Arc<Cluster>> {
        self.client().all_topics().await.map_err(self.blame())
    }

    /// The partition with its leader, as a broker describes it now.
    pub(crate) async fn endpoint(&self, partition: &TopicPartition) -> Result<PartitionEndpoint> {
        let topic = self.topic(&partition.topic).await?;
        let found = topic.and_then(|topic| PartitionEndpoint::of(&topic, partition.partition));
        let missing = || Error::State(format!("{}: {partition} does not exist", self.alias));
        let found = found.ok_or_else(missing)?;
        found.require_leader(self)?;
        Ok(found)
    }

    /// Where the records of this leader epoch end, if there has been an election since and `leader` is online.
    pub(crate) async fn epoch_end(
        &self,
        partition: &TopicPartition,
        leader: &Partition,
        leader_epoch: i32,
    ) -> Result<Option<Offset>> {
        if !(0..leader.leader_epoch).contains(&leader_epoch) || !leader.has_leader() {
            return Ok(None);
        }
        match self
            .client()
            .epoch_end(partition, leader, leader_epoch)
            .await
        {
            Ok(end) => Ok((end >= 0).then_some(end)),
            Err(client::Error::Unsupported { .. }) => Ok(None),
            Err(error) => Err(self.blame()(error)),
        }
    }

    /// The same offset of many partitions.
    pub(crate) async fn offsets(
        &self,
        partitions: &[TopicPartition],
        spec: OffsetSpec,
        isolation_level: IsolationLevel,
    ) -> Result<BTreeMap<TopicPartition, Result<Offset>>> {
        let asked: Vec<_> = partitions.iter().map(|it| (it.clone(), spec)).collect();
        let found = self.admin.list_offsets(&asked, isolation_level).await;
        let found = found.map_err(self.blame())?.into_iter();
        let offset = |found: client::Result<client::admin::FoundOffset>| {
            found.map(|it| it.offset).map_err(self.blame())
        };
        Ok(found.map(|(key, found)| (key, offset(found))).collect())
    }

    /// From the log start offset to the high watermark, or to the last stable offset.
    pub(crate) async fn bounds(
        &self,
        partition: &TopicPartition,
        isolation_level: IsolationLevel,
    ) -> Result<Range<Offset>> {
        let one = async |spec| {
            let asked = std::slice::from_ref(partition);
            let mut found = self.offsets(asked, spec, isolation_level).await?;
            let unanswered = || {
                Error::State(format!(
                    "{}: no offset was returned for {partition}",
                    self.alias
                ))
            };
            found.remove(partition).ok_or_else(unanswered)?
        };
        Ok(one(OffsetSpec::Earliest).await?..one(OffsetSpec::Latest).await?)
    }

    /// The number of brokers, with those that are down if the cluster tells them.
    pub(crate) async fn broker_count(&self) -> Result<i16> {
        let cluster = self.admin.describe_cluster().await.map_err(self.blame())?;
        Ok(i16::try_from(cluster.brokers.len()).unwrap_or(i16::MAX))
    }
}

/// A partition's topic and leader in one cluster.
#[derive(Clone, Debug)]
pub(crate) struct PartitionEndpoint {
    pub(crate) topic: Arc<Topic>,
    pub(crate) partition: Partition,
}

impl PartitionEndpoint {
    pub(crate) fn of(topic: &Arc<Topic>, index: i32) -> Option<Self> {
        Some(Self {
            topic: Arc::clone(topic),
            partition: topic.partition(index)?.clone(),
        })
    }

    pub(crate) fn all_of(topic: &Arc<Topic>) -> impl Iterator<Item = Self> + use<'_> {
        let partitions = topic.partitions.iter();
        partitions.filter_map(|partition| Self::of(topic, partition.index))
    }

    pub(crate) fn require_leader(&self, side: &AliasedCluster) -> Result<i32> {
        if self.partition.has_leader() {
            return Ok(self.partition.leader);
        }
        let (alias, name) = (&side.alias, self.name());
        Err(Error::State(format!("{alias}: {name} has no leader")))
    }

    pub(crate) fn name(&self) -> TopicPartition {
        TopicPartition::new(Arc::clone(&self.topic.name), self.partition.index)
    }
}

fn of_cluster(alias: &Arc<str>, error: client::Error) -> Error {
    let (alias, error) = (Arc::clone(alias), Box::new(error));
    Error::Cluster { alias, error }
}

/// A flow with both of its clusters. Cheap to clone.
#[derive(Clone, Debug)]
pub struct ClusterPair {
    pub(crate) source: AliasedCluster,
    pub(crate) target: AliasedCluster,
    pub(crate) rules: Arc<FlowPolicy>,
    pub(crate) promotions: Arc<PromotionReader>,
}

impl ClusterPair {
    /// Connects to both clusters.
    ///
    /// # Errors
    /// One cannot be reached, or refuses the login.
    pub async fn connect(flow: &FlowConfig) -> Result<Self> {
        let source = AliasedCluster::connect(&flow.source).await?;
        Ok(Self::of(
            flow,
            source,
            AliasedCluster::connect(&flow.target).await?,
        ))
    }

    pub(crate) fn of(flow: &FlowConfig, source: AliasedCluster, target: AliasedCluster) -> Self {
        let rules = Arc::clone(&flow.rules);
        Self {
            source,
            target,
            rules,
            promotions: Arc::default(),
        }
    }

    /// The name of a topic's copy.
    pub(crate) fn remote_name(&self, topic: &str) -> String {
        self.rules.naming.remote(&self.source.alias, topic)
    }

    /// The copy of a partition.
    pub(crate) fn remote(&self, partition: &TopicPartition) -> TopicPartition {
        TopicPartition::new(self.remote_name(&partition.topic), partition.partition)
    }

    /// The offsets of a partition that the flow may read.
    pub(crate) async fn source_bounds(&self, partition: &TopicPartition) -> Result<Range<Offset>> {
        self.source
            .bounds(partition, self.rules.isolation_level)
            .await
    }

    /// The offsets of its copy, up to the last stable offset.
    pub(crate) async fn copy_bounds(&self, partition: &TopicPartition) -> Result<Range<Offset>> {
        let remote = self.remote(partition);
        self.target
            .bounds(&remote, IsolationLevel::ReadCommitted)
            .await
    }

    /// The cluster with the offset syncs, and their topic.
    pub(crate) fn offset_syncs(&self) -> (&AliasedCluster, String) {
        let (side, other) = match self.rules.own_topics.are_syncs_in_target {
            true => (&self.target, &self.source),
            false => (&self.source, &self.target),
        };
        (side, self.rules.naming.offset_syncs(&other.alias))
    }
}

/// Whether a topic is the one whose ID was stored. `None` if either ID is unknown: brokers before 2.8 report none, and
/// MirrorMaker 2 stores none.
pub(crate) fn is_same_topic(topic: &Topic, stored_id: Option<&String>) -> Option<bool> {
    Some(topic_id(topic)? == *stored_id?)
}

/// The ID of a topic as positions store it.
pub(crate) fn topic_id(topic: &Topic) -> Option<String> {
    (!topic.id.is_zero()).then(|| topic.id.to_string())
}

/// All partitions of a topic.
pub(crate) fn partitions_of(topic: &Topic) -> impl Iterator<Item = TopicPartition> + use<'_> {
    let partitions = topic.partitions.iter();
    partitions.map(|it| TopicPartition::new(Arc::clone(&topic.name), it.index))
}
