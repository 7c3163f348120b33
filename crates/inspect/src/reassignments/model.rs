//! Builds the planner's model from `Metadata` and `DescribeLogDirs`, which Apache Kafka serves too. It has no traffic.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use balance::model::{
    BrokerModel, ClusterModel, DirectoryModel, PartitionModel, PlacementRole, ReplicaModel,
    TopicModel,
};
use balance::settings::{BalanceSettings, LEADER_RACKS_KEY, LEAVING_KEY};
use client::Admin;
use client::admin::{
    ClusterDescription, ConfigEntry, DescribedBroker, LogDir, Reassignment, Resource,
};
use client::metadata::Partition;
use futures_util::future::{join, join_all};
use tokio::time::timeout;
use types::{NodeId, TopicPartition};

use super::placement::PlacementSnapshot;
use crate::brokers::DRAIN_KEY;
use crate::topics::is_internal;

/// How long a broker may take to describe its configs and log directories. A hanging broker must not prevent a plan.
const DESCRIBE_TIMEOUT: Duration = Duration::from_secs(3);

/// The brokers, replica sizes and configs that a plan needs in addition to a [`PlacementSnapshot`].
#[derive(Debug, Default)]
pub struct BrokerInventory {
    /// The brokers in the order of their IDs.
    pub brokers: Vec<BrokerModel>,
    /// The cluster's `raudal.balance.*` configs, or their defaults if it has none.
    pub settings: BalanceSettings,
    replicas: BTreeMap<(TopicPartition, i32), ReplicaModel>,
    leader_racks: BTreeMap<String, Vec<Arc<str>>>,
    min_isr: BTreeMap<String, usize>,
}

/// Describes the brokers for a plan that empties those in `leaving`. Brokers that are down, draining or being
/// decommissioned by the controller get no new replicas. Nor does one that times out or rejects the user, unless all do.
pub async fn brokers(
    admin: &Admin,
    cluster: &ClusterDescription,
    leaving: &[i32],
) -> BrokerInventory {
    let requests: Vec<_> = cluster
        .brokers
        .iter()
        .map(|broker| describe(admin, broker))
        .collect();
    let responses = join_all(requests).await;
    BrokerInventory::of(&cluster.brokers, &responses, leaving)
}

async fn describe(admin: &Admin, broker: &DescribedBroker) -> (Vec<ConfigEntry>, Vec<LogDir>) {
    if broker.is_fenced == Some(true) {
        return (Vec::new(), Vec::new());
    }
    let resource = Resource::broker(broker.broker.id);
    let configs = timeout(DESCRIBE_TIMEOUT, admin.describe_configs(&resource, false));
    let dirs = timeout(DESCRIBE_TIMEOUT, admin.describe_log_dirs(broker.broker.id));
    let (configs, dirs) = Box::pin(join(configs, dirs)).await;
    (
        configs.ok().and_then(Result::ok).unwrap_or_default(),
        dirs.ok().and_then(Result::ok).unwrap_or_default(),
    )
}

fn value<'a>(configs: &'a [ConfigEntry], key: &str) -> Option<&'a str> {
    configs
        .iter()
        .find(|config| config.name == key)?
        .value
        .as_deref()
}

fn unsigned(bytes: i64) -> u64 {
    bytes.try_into().unwrap_or(0)
}

impl BrokerInventory {
    pub(super) fn of(
        brokers: &[DescribedBroker],
        responses: &[(Vec<ConfigEntry>, Vec<LogDir>)],
        leaving: &[i32],
    ) -> Self {
        let has_responded =
            |(configs, dirs): &(Vec<_>, Vec<_>)| !configs.is_empty() || !dirs.is_empty();
        let is_user_authorized = responses.iter().any(has_responded);
        let mut inventory = Self::default();
        for (broker, response) in brokers.iter().zip(responses) {
            let (configs, dirs) = response;
            inventory.add(broker, configs, dirs, leaving.contains(&broker.broker.id));
            if let Some(added) = inventory.brokers.last_mut()
                && added.role == PlacementRole::Open
                && is_user_authorized
                && !has_responded(response)
            {
                added.role = PlacementRole::Away;
            }
        }
        inventory.brokers.sort_by_key(|broker| broker.id);
        inventory
    }

    pub(super) fn add(
        &mut self,
        described: &DescribedBroker,
        configs: &[ConfigEntry],
        dirs: &[LogDir],
        is_leaving: bool,
    ) {
        let id = described.broker.id;
        if !configs.is_empty() {
            self.settings = BalanceSettings::read(|key| value(configs, key));
        }
        let mut directories = Vec::new();
        for (position, dir) in (0..=u16::MAX).zip(dirs.iter().filter(|dir| dir.error.is_none())) {
            let (total, usable) = dir.total_bytes.zip(dir.usable_bytes).unwrap_or_default();
            let mut used_bytes = unsigned(total.saturating_sub(usable));
            for log in &dir.replicas {
                let replica = self
                    .replicas
                    .entry((log.partition.clone(), id))
                    .or_default();
                if log.is_future {
                    replica.future_directory = Some(position);
                    used_bytes = used_bytes.saturating_sub(unsigned(log.size_bytes));
                } else {
                    replica.directory = Some(position);
                    replica.bytes = unsigned(log.size_bytes);
                }
            }
            directories.push(DirectoryModel {
                path: dir.path.clone(),
                capacity_bytes: unsigned(total),
                used_bytes,
                is_cordoned: dir.is_cordoned,
                ..DirectoryModel::default()
            });
        }
        let is_down = described.is_fenced == Some(true);
        let is_set = |key| value(configs, key) == Some("true");
        let role = if is_leaving {
            PlacementRole::Leaving
        } else if is_down || is_set(DRAIN_KEY) || is_set(LEAVING_KEY) {
            PlacementRole::Away
        } else {
            PlacementRole::Open
        };
        self.brokers.push(BrokerModel {
            id: NodeId(id),
            rack: described.broker.rack.as_deref().map(Arc::from),
            role,
            is_down,
            directories,
            ..BrokerModel::default()
        });
    }

    /// Reads `min.insync.replicas`, so that a plan has the moves that the controller makes while a replica is absent.
    pub async fn read_min_isr(&mut self, admin: &Admin, now: &PlacementSnapshot) {
        let topics: Vec<_> = now.cluster.topics.keys().map(ToString::to_string).collect();
        self.min_isr = crate::min_isr::of_topics(admin, &topics).await;
    }

    /// Reads `raudal.leader.racks` of the topics whose configs the user may describe.
    ///
    /// # Errors
    /// The request failed.
    pub async fn read_leader_racks(
        &mut self,
        admin: &Admin,
        now: &PlacementSnapshot,
    ) -> client::Result<()> {
        if !crate::balancer::is_supported(admin).await? {
            return Ok(());
        }
        let topics: Vec<_> = now.cluster.topics.keys().map(ToString::to_string).collect();
        for (topic, configs) in admin.topic_configs(&topics, &[LEADER_RACKS_KEY]).await? {
            if let Some(racks) = value(&configs.unwrap_or_default(), LEADER_RACKS_KEY) {
                let racks = racks
                    .split(',')
                    .map(str::trim)
                    .filter(|rack| !rack.is_empty());
                self.leader_racks
                    .insert(topic, racks.map(Arc::from).collect());
            }
        }
        Ok(())
    }

    /// The model of the selected partitions. The others count only towards the used space of their disks. No partition
    /// is pinned in it, because an operator has requested the plan.
    pub fn model(
        &self,
        now: &PlacementSnapshot,
        is_selected: impl Fn(&TopicPartition) -> bool,
    ) -> ClusterModel {
        let mut topics = Vec::new();
        for topic in now.cluster.topics.values() {
            let partitions = topic.partitions.iter().filter_map(|partition| {
                let name = TopicPartition::new(Arc::clone(&topic.name), partition.index);
                is_selected(&name).then(|| self.partition(&name, partition, now.moving(&name)))
            });
            topics.push(TopicModel {
                name: Arc::clone(&topic.name),
                is_internal: topic.is_internal || is_internal(&topic.name),
                leader_racks: self
                    .leader_racks
                    .get(&*topic.name)
                    .cloned()
                    .unwrap_or_default(),
                partitions: partitions.collect(),
            });
        }
        topics.retain(|topic| !topic.partitions.is_empty());
        topics.sort_by(|left, right| left.name.cmp(&right.name));
        ClusterModel {
            brokers: self.brokers.clone(),
            topics,
        }
    }

    fn partition(
        &self,
        name: &TopicPartition,
        partition: &Partition,
        moving: Option<&Reassignment>,
    ) -> PartitionModel {
        let ids = moving.map_or(&partition.replicas, |moving| &moving.replicas);
        let replicas = ids.iter().map(|id| ReplicaModel {
            broker: NodeId(*id),
            is_in_sync: partition.isr.contains(id),
            is_adding: moving.is_some_and(|moving| moving.adding.contains(id)),
            is_removing: moving.is_some_and(|moving| moving.removing.contains(id)),
            ..self
                .replicas
                .get(&(name.clone(), *id))
                .copied()
                .unwrap_or_default()
        });
        let replicas: Vec<_> = replicas.collect();
        PartitionModel {
            index: partition.index,
            // If it is unknown, the strictest value, so that no plan relies on a move that would wait for a lagging replica.
            min_isr: (self.min_isr.get(&*name.topic))
                .map_or(replicas.len(), |min| replicas.len().min(*min)),
            leader: partition.has_leader().then_some(NodeId(partition.leader)),
            bytes: replicas
                .iter()
                .map(|replica| replica.bytes)
                .max()
                .unwrap_or(0),
            replicas,
            ..PartitionModel::default()
        }
    }
}
