//! The immutable image of the cluster at one metadata offset.

use std::ops::Bound;
use std::sync::Arc;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use security::acl::AclSet;
use security::quota::Quotas;
use security::sasl::Hash;
use security::sasl::scram::StoredScramCredential;
use security::token::{TokenFingerprint, TokenInformation};
use types::{BrokerEpoch, NodeId, PartitionIndex, TopicId};

use crate::ManifestCounts;
use crate::index::{ReplicaIndex, ReplicaIndexKey};
use crate::{
    BrokerRegistration, BucketOwnership, ConfigResourceType, ConsoleLogouts, DeletedRemoteTopic,
    PartitionRegistration, RemoteGeneration, ResourceConfigs, TieredState, TopicImage,
};

/// The config that drains a broker: while it is `true`, the broker leads only what no other broker can lead.
pub const BROKER_DRAIN: &str = "raudal.broker.drain";

/// The key of the time at which a broker's maintenance ends. The active controller then deletes it.
pub const BROKER_MAINTENANCE: &str = "raudal.broker.maintenance.until.ms";

/// The config that decommissions a broker: while it is `true`, the controller reassigns the broker's replicas.
pub const BROKER_LEAVING: &str = "raudal.broker.leaving";

/// Index of an entry in the metadata log. Grows with every entry; -1 before the first.
pub type MetadataOffset = i64;

/// The controller that decides for the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ActiveController {
    /// The controller's node id.
    pub node_id: NodeId,
    /// Grows with every change of the active controller.
    pub epoch: i32,
}

/// A partition of an image, with its topic.
pub(crate) type Found<'a> = (
    &'a TopicImage,
    PartitionIndex,
    &'a Arc<PartitionRegistration>,
);

/// The names of an image's topics. Shares its memory with the image, and keeps no partitions.
#[derive(Clone, Debug, Default)]
pub struct TopicNames(OrdMap<Arc<str>, TopicId>);

impl TopicNames {
    /// The names that have come (`true`) or gone (`false`) since. Costs what differs, if these grew out of those.
    pub fn since<'a>(&'a self, older: &'a Self) -> impl Iterator<Item = (&'a Arc<str>, bool)> {
        older.0.diff(&self.0).filter_map(|item| match item {
            DiffItem::Add(name, _) => Some((name, true)),
            DiffItem::Remove(name, _) => Some((name, false)),
            DiffItem::Update { .. } => None,
        })
    }
}

/// Everything the cluster has decided up to [`MetadataImage::offset`].
///
/// Immutable and shared freely between threads. A clone costs a few reference counts, whatever the
/// number of partitions, because the maps inside share their nodes. All iteration is in a fixed
/// order, so that two nodes that do the same with equal images do it in the same order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetadataImage {
    pub(crate) offset: MetadataOffset,
    pub(crate) cluster_id: Option<Arc<str>>,
    pub(crate) controller: Option<ActiveController>,
    pub(crate) brokers: OrdMap<NodeId, Arc<BrokerRegistration>>,
    pub(crate) topics: OrdMap<TopicId, TopicImage>,
    pub(crate) topic_ids: OrdMap<Arc<str>, TopicId>,
    /// Only topics whose name contains a dot or an underscore, by the name with all dots as underscores.
    pub(crate) topic_collisions: OrdMap<Arc<str>, Arc<str>>,
    pub(crate) partition_count: usize,
    pub(crate) index: ReplicaIndex,
    pub(crate) configs: OrdMap<ConfigResourceType, OrdMap<Arc<str>, ResourceConfigs>>,
    pub(crate) features: OrdMap<Arc<str>, i16>,
    pub(crate) next_producer_id: i64,
    pub(crate) acls: AclSet,
    /// By user. No user is without any.
    pub(crate) scram: OrdMap<Arc<str>, OrdMap<Hash, Arc<StoredScramCredential>>>,
    pub(crate) quotas: Quotas,
    /// By id.
    pub(crate) tokens: OrdMap<Arc<str>, Arc<TokenInformation>>,
    pub(crate) token_ids: OrdMap<TokenFingerprint, Arc<str>>,
    pub(crate) logouts: ConsoleLogouts,
    pub(crate) manifest_counts: OrdMap<NodeId, ManifestCounts>,
    /// Separate from `topics`, so that an upload does not invalidate what is cached about its topic.
    pub(crate) tiered: OrdMap<(TopicId, PartitionIndex), Arc<TieredState>>,
    pub(crate) remote_generation: Option<Arc<RemoteGeneration>>,
    pub(crate) bucket_ownership: Option<Arc<BucketOwnership>>,
    pub(crate) deleted_remote_topics: OrdMap<TopicId, Arc<DeletedRemoteTopic>>,
}

impl Default for MetadataImage {
    fn default() -> Self {
        Self {
            offset: -1,
            cluster_id: None,
            controller: None,
            brokers: OrdMap::new(),
            topics: OrdMap::new(),
            topic_ids: OrdMap::new(),
            topic_collisions: OrdMap::new(),
            partition_count: 0,
            index: ReplicaIndex::default(),
            configs: OrdMap::new(),
            features: OrdMap::new(),
            next_producer_id: 0,
            acls: AclSet::default(),
            scram: OrdMap::new(),
            quotas: Quotas::default(),
            tokens: OrdMap::new(),
            token_ids: OrdMap::new(),
            logouts: ConsoleLogouts::default(),
            manifest_counts: OrdMap::new(),
            tiered: OrdMap::new(),
            remote_generation: None,
            bucket_ownership: None,
            deleted_remote_topics: OrdMap::new(),
        }
    }
}

pub(crate) fn partitions_of_topic(topic: &TopicImage) -> impl Iterator<Item = Found<'_>> {
    (topic.partitions()).map(move |(index, partition)| (topic, index, partition))
}

impl MetadataImage {
    /// The image before the first entry.
    #[must_use]
    pub fn empty() -> Self {
        Self::default()
    }

    /// The offset of the last entry that was replayed, -1 for none.
    #[must_use]
    pub const fn offset(&self) -> MetadataOffset {
        self.offset
    }

    /// The offset at which the metadata log of a cluster begins that was adopted from Kafka. No other log gets this far.
    pub const ADOPTED_OFFSET: MetadataOffset = 1 << 40;

    /// Whether the cluster was adopted from Kafka. A restore keeps the offset, and so the answer.
    #[must_use]
    pub const fn is_adopted(&self) -> bool {
        self.offset >= Self::ADOPTED_OFFSET
    }

    /// The cluster's name, once chosen.
    #[must_use]
    pub fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    /// The active controller, as far as this image knows.
    #[must_use]
    pub const fn controller(&self) -> Option<ActiveController> {
        self.controller
    }

    /// The lowest producer id that was never given out.
    #[must_use]
    pub const fn next_producer_id(&self) -> i64 {
        self.next_producer_id
    }
}

/// Topics and partitions.
impl MetadataImage {
    /// All topics in the order of their names.
    pub fn topics(&self) -> impl Iterator<Item = &TopicImage> {
        self.topic_ids
            .values()
            .filter_map(|topic_id| self.topics.get(topic_id))
    }

    /// The topics from that name on, in the order of their names.
    pub fn topics_from(&self, name: &str) -> impl Iterator<Item = &TopicImage> {
        let from = (Bound::Included(Arc::<str>::from(name)), Bound::Unbounded);
        let ids = self.topic_ids.range::<_, Arc<str>>(from);
        ids.filter_map(|(_, topic_id)| self.topics.get(topic_id))
    }

    /// The names of all topics, to be compared with those of a later image.
    #[must_use]
    pub fn topic_names(&self) -> TopicNames {
        TopicNames(self.topic_ids.clone())
    }

    /// The partitions that have this broker among their replicas, by topic id and index. Looks at no others.
    pub fn partitions_of(&self, broker: NodeId) -> impl Iterator<Item = Found<'_>> {
        self.find(self.index.of_replica(broker))
    }

    /// The partitions without a leader, by topic id and index. Looks at no others.
    pub fn offline_partitions(&self) -> impl Iterator<Item = Found<'_>> {
        self.find(self.index.offline().iter().copied())
    }

    /// The partitions with an ongoing reassignment, by topic id and index. Looks at no others.
    pub fn reassigning_partitions(&self) -> impl Iterator<Item = Found<'_>> {
        self.find(self.index.reassigning().iter().copied())
    }

    /// The partitions that another replica than the preferred one leads, by topic id and index. Scans the
    /// partitions only if there are any.
    pub fn imbalanced_partitions(&self) -> impl Iterator<Item = Found<'_>> {
        let imbalanced = self
            .all_partitions()
            .filter(|(_, _, it)| it.is_imbalanced());
        imbalanced.take(self.imbalanced_count())
    }

    /// How many [`MetadataImage::imbalanced_partitions`] there are.
    #[must_use]
    pub fn imbalanced_count(&self) -> usize {
        self.index.imbalanced_count()
    }

    pub(crate) fn all_partitions(&self) -> impl Iterator<Item = Found<'_>> {
        self.topics.values().flat_map(partitions_of_topic)
    }

    fn find(&self, keys: impl Iterator<Item = ReplicaIndexKey>) -> impl Iterator<Item = Found<'_>> {
        let mut last: Option<&TopicImage> = None;
        keys.filter_map(move |(topic_id, index)| {
            last = last.filter(|topic| topic.id == topic_id);
            last = last.or_else(|| self.topics.get(&topic_id));
            Some((last?, index, last?.partition(index)?))
        })
    }

    /// The topic of that name.
    #[must_use]
    pub fn topic(&self, name: &str) -> Option<&TopicImage> {
        self.topics.get(self.topic_ids.get(name)?)
    }

    /// The topic of that id.
    #[must_use]
    pub fn topic_by_id(&self, id: TopicId) -> Option<&TopicImage> {
        self.topics.get(&id)
    }

    /// A topic whose name differs from this one only in dots and underscores, or is the same.
    #[must_use]
    pub fn topic_colliding_with(&self, name: &str) -> Option<&TopicImage> {
        let colliding = self.topic_collisions.get(&*collision_key(name)?)?;
        self.topic(colliding)
    }

    /// One partition of the topic of that id.
    #[must_use]
    pub fn partition(
        &self,
        topic_id: TopicId,
        index: PartitionIndex,
    ) -> Option<&Arc<PartitionRegistration>> {
        self.topics.get(&topic_id)?.partition(index)
    }

    /// How many topics there are.
    #[must_use]
    pub fn topic_count(&self) -> usize {
        self.topics.len()
    }

    /// How many partitions all topics have together.
    #[must_use]
    pub const fn partition_count(&self) -> usize {
        self.partition_count
    }
}

/// Brokers.
impl MetadataImage {
    /// All registered brokers in the order of their ids, fenced ones included.
    pub fn brokers(&self) -> impl Iterator<Item = &Arc<BrokerRegistration>> {
        self.brokers.values()
    }

    /// One registered broker, fenced or not.
    #[must_use]
    pub fn broker(&self, id: NodeId) -> Option<&Arc<BrokerRegistration>> {
        self.brokers.get(&id)
    }

    /// Whether that broker is registered and may lead.
    #[must_use]
    pub fn is_live(&self, id: NodeId) -> bool {
        self.brokers.get(&id).is_some_and(|broker| broker.is_live())
    }

    /// Whether that replica of a partition is in service: its broker is live, and the log directory
    /// it is in, if that is known, is online.
    #[must_use]
    pub fn is_replica_live(&self, partition: &PartitionRegistration, node: NodeId) -> bool {
        let directory = partition.directory_of(node);
        self.brokers
            .get(&node)
            .is_some_and(|broker| broker.is_live() && broker.has_online(directory))
    }

    /// Whether that replica of a partition may join the ISR: it is in service, and its broker is the process that was
    /// registered with that epoch, if one is given.
    #[must_use]
    pub fn may_join_isr(
        &self,
        partition: &PartitionRegistration,
        node: NodeId,
        broker_epoch: BrokerEpoch,
    ) -> bool {
        let is_same = |broker: &BrokerRegistration| broker.epoch == broker_epoch;
        self.is_replica_live(partition, node)
            && (!broker_epoch.is_known() || self.broker(node).is_some_and(|it| is_same(it)))
    }

    /// Whether the cluster does without that broker: every partition that it leads has another replica that can lead it,
    /// and none waits for a leader that it could be.
    #[must_use]
    pub fn can_spare(&self, id: NodeId) -> bool {
        let own = self.broker(id);
        self.partitions_of(id)
            .all(|(_, _, partition)| match partition.leader {
                Some(leader) if leader == id => {
                    let mut others = partition.isr.iter().filter(|node| **node != id);
                    others.any(|node| self.is_replica_live(partition, *node))
                }
                Some(_) => true,
                None => {
                    let is_complete = partition.isr.contains(&id) || partition.elr.contains(&id);
                    let directory = partition.directory_of(id);
                    !is_complete || !own.is_some_and(|broker| broker.has_online(directory))
                }
            })
    }

    /// Whether an operator has asked to drain that broker: it should lead no partition that another broker can lead,
    /// and get no new replicas.
    #[must_use]
    pub fn is_draining(&self, id: NodeId) -> bool {
        self.has_broker_flag(id, BROKER_DRAIN) || self.is_in_maintenance(id)
    }

    /// Whether that broker is draining for a limited time, and should also leave the ISRs that can spare it.
    #[must_use]
    pub fn is_in_maintenance(&self, id: NodeId) -> bool {
        self.maintenance_end_ms(id).is_some()
    }

    /// The wall-clock time at which the maintenance of that broker ends.
    #[must_use]
    pub fn maintenance_end_ms(&self, id: NodeId) -> Option<i64> {
        let end_ms = self.broker_config(id, BROKER_MAINTENANCE)?.parse().ok();
        // Below its level the key had no effect, and replay must derive the same leaders as then.
        end_ms.filter(|_| crate::feature::RaudalVersion::of(self).has_maintenance())
    }

    /// Whether an operator has asked to move all replicas off that broker.
    #[must_use]
    pub fn is_leaving(&self, id: NodeId) -> bool {
        self.has_broker_flag(id, BROKER_LEAVING)
    }

    /// Whether that broker is live, and neither cordoned, draining, demoted nor leaving.
    #[must_use]
    pub fn accepts_new_replicas(&self, id: NodeId) -> bool {
        self.broker(id)
            .is_some_and(|broker| broker.is_live() && !broker.is_cordoned())
            && !self.avoids_leadership(id)
            && !self.is_leaving(id)
    }

    fn has_broker_flag(&self, id: NodeId, key: &str) -> bool {
        self.broker_config(id, key)
            .is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    fn broker_config(&self, id: NodeId, key: &str) -> Option<&str> {
        // Called for every partition, and most clusters have no config on any broker.
        let brokers = self.configs.get(&ConfigResourceType::Broker)?;
        Some(brokers.get(&*id.to_string())?.get(key)?.trim())
    }
}

/// Configs and features.
impl MetadataImage {
    /// The configs that were set on a resource; `None` if none were.
    #[must_use]
    pub fn configs_of(&self, kind: ConfigResourceType, name: &str) -> Option<&ResourceConfigs> {
        self.configs.get(&kind)?.get(name)
    }

    /// One key of a resource, `None` unless it was set on that very resource.
    #[must_use]
    pub fn config(&self, kind: ConfigResourceType, name: &str, key: &str) -> Option<&str> {
        self.configs_of(kind, name)?.get(key)
    }

    /// All resources of a kind on which something is set, in the order of their names.
    pub fn config_resources(
        &self,
        kind: ConfigResourceType,
    ) -> impl Iterator<Item = (&str, &ResourceConfigs)> {
        self.configs
            .get(&kind)
            .into_iter()
            .flat_map(|resources| resources.iter().map(|(name, set)| (&**name, set)))
    }

    /// All finalized features with their levels, in the order of their names.
    pub fn features(&self) -> impl Iterator<Item = (&str, i16)> {
        self.features.iter().map(|(name, level)| (&**name, *level))
    }

    /// The finalized level of a feature, 0 if it is not finalized.
    #[must_use]
    pub fn feature_level(&self, name: &str) -> i16 {
        self.features.get(name).copied().unwrap_or(0)
    }

    /// The highest counts that the broker's log directories are known to have had.
    #[must_use]
    pub fn manifest_counts(&self, broker: NodeId) -> Option<&ManifestCounts> {
        self.manifest_counts.get(&broker)
    }

    /// How many in-sync replicas an append with acks=all needs, in a partition of this topic with that many replicas:
    /// the topic's own `min.insync.replicas`, else the cluster's, else half the replicas rounded up; at least one and
    /// at most all replicas.
    #[must_use]
    pub fn min_insync_replicas(&self, topic: &str, replica_count: usize) -> usize {
        let key = MIN_INSYNC_REPLICAS;
        self.config(ConfigResourceType::Topic, topic, key)
            .or_else(|| self.config(ConfigResourceType::Broker, "", key))
            // Validation refuses values that are no number. If there is one all the same, the default applies.
            .and_then(|value| value.parse().ok())
            .unwrap_or_else(|| replica_count.div_ceil(2))
            .clamp(1, replica_count.max(1))
    }
}

/// Who may log in, and who may do what.
impl MetadataImage {
    /// Whether both images share their SCRAM credentials and delegation tokens. Equal copies may count as different.
    #[must_use]
    pub fn shares_credentials_with(&self, other: &Self) -> bool {
        self.scram.ptr_eq(&other.scram) && self.tokens.ptr_eq(&other.tokens)
    }

    /// This image with the ACLs, SCRAM credentials, delegation tokens and quotas of `newer`. The result is not the state at
    /// any offset, so it must not be hashed, stored or replayed on.
    #[must_use]
    pub fn with_access_of(&self, newer: &Self) -> Self {
        Self {
            acls: newer.acls.clone(),
            scram: newer.scram.clone(),
            quotas: newer.quotas.clone(),
            tokens: newer.tokens.clone(),
            token_ids: newer.token_ids.clone(),
            logouts: newer.logouts.clone(),
            ..self.clone()
        }
    }

    /// The console sessions whose users have logged out.
    #[must_use]
    pub const fn logouts(&self) -> &ConsoleLogouts {
        &self.logouts
    }

    /// The access control lists.
    #[must_use]
    pub const fn acls(&self) -> &AclSet {
        &self.acls
    }

    /// What is kept of a user's password for that mechanism.
    #[must_use]
    pub fn scram_credential(&self, hash: Hash, user: &str) -> Option<&Arc<StoredScramCredential>> {
        self.scram.get(user)?.get(&hash)
    }

    /// All users that can log in with SCRAM, in the order of their names. One with two mechanisms comes twice.
    pub fn scram_credentials(
        &self,
    ) -> impl Iterator<Item = (&Arc<str>, Hash, &Arc<StoredScramCredential>)> {
        let users = self.scram.iter();
        users.flat_map(|(user, all)| all.iter().map(move |(hash, one)| (user, *hash, one)))
    }

    /// How much clients may use.
    #[must_use]
    pub const fn quotas(&self) -> &Quotas {
        &self.quotas
    }

    /// The delegation token of that id. It may have expired.
    #[must_use]
    pub fn token(&self, id: &str) -> Option<&Arc<TokenInformation>> {
        self.tokens.get(id)
    }

    /// The delegation token with that password. It may have expired.
    #[must_use]
    pub fn token_with(&self, password: &[u8]) -> Option<&Arc<TokenInformation>> {
        self.token(self.token_ids.get(&TokenFingerprint::of(password))?)
    }

    /// How many delegation tokens there are.
    #[must_use]
    pub fn token_count(&self) -> usize {
        self.tokens.len()
    }

    /// All delegation tokens in the order of their ids, also those that have expired.
    pub fn tokens(&self) -> impl Iterator<Item = &Arc<TokenInformation>> {
        self.tokens.values()
    }
}

/// The config for how many replicas must hold a record before it is acked.
pub(crate) const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";

/// The name with every dot as an underscore; `None` without dots and underscores, because such a name cannot collide.
pub(crate) fn collision_key(name: &str) -> Option<Arc<str>> {
    name.contains(['.', '_'])
        .then(|| name.replace('.', "_").into())
}
