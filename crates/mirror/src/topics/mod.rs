//! Which topics are copied, and their copies in the target: created, grown and configured.

pub(crate) mod configs;
pub(crate) mod handed_over;
mod plan;
pub(crate) mod retention;
pub(crate) mod shortened;
mod system_topics;
mod translation;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use client::admin::{AlterOp, ConfigEntry, NewTopic, Resource};
use client::metadata::{Cluster, Partition, Topic};
use config::MIRROR_SOURCE_CONFIG;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use types::{ErrorCode, Uuid};

use crate::flow_state::FlowState;
use crate::formats::CopyPosition;
use crate::mirror_topic::{self, MirrorLink};
use crate::pair::is_same_topic;
use crate::settings::names::HEARTBEATS;
use crate::settings::{FlowPurpose, is_mirror_state_topic};
use crate::{AliasedCluster, ClusterPair, Error, Result};
use configs::{CopyStage, SIZE_LIMIT};
pub use plan::{PlannedTopic, plan};

/// Topics that one request creates.
const CREATED_AT_ONCE: usize = 100;
/// The pause before a topic is tried again. Brokers learn of a new topic a moment after it was created.
const PAUSE: Duration = Duration::from_millis(250);
/// That many short pauses in a row, then the usual interval.
const HURRIED_MAX: u32 = 8;
/// The interval while something is undone and `refresh.topics.enabled` is false.
const SLOW_PAUSE: Duration = Duration::from_secs(5);

/// The topics of the source whose copies are ready for records.
pub(crate) type TopicRoutes = BTreeMap<Arc<str>, TopicRoute>;

/// What the copier has to know of a topic and its copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TopicRoute {
    /// The ids of the topic and of its copy. If either changes, all partitions restart, including
    /// idle ones.
    pub(crate) ids: (Uuid, Uuid),
    pub(crate) partition_count: i32,
    pub(crate) is_compacted: bool,
    /// The source's `delete.retention.ms`; zero if it is unknown.
    pub(crate) delete_retention: Duration,
    pub(crate) batch_bytes_max: usize,
    /// Whether the copy has a [refusal](TopicToCopy::refusal). Idle partitions would not notice a promotion otherwise.
    pub(crate) is_refused: bool,
}

/// A topic that is to be copied.
#[derive(Clone, Debug)]
pub(crate) struct TopicToCopy {
    pub(crate) source: Arc<Topic>,
    pub(crate) remote: String,
    /// `None` if the copy does not exist.
    pub(crate) target: Option<Arc<Topic>>,
    /// With preserved offsets, why the target's topic is no mirror topic of this source.
    pub(crate) refusal: Option<Error>,
}

/// While this stays the same, a copy needs no work.
type TopicShape = (Uuid, i32, Option<Uuid>, bool);

impl TopicToCopy {
    /// Whether both clusters have this partition.
    pub(crate) fn has_partition(&self, index: i32) -> bool {
        let copy = self.target.as_ref();
        self.source.partition(index).is_some()
            && copy.is_some_and(|copy| copy.partition(index).is_some())
    }

    /// Whether this partition of the copy has a leader. A request to one without would wait for its timeout.
    pub(crate) fn is_copy_online(&self, index: i32) -> bool {
        let copy = self.target.as_ref().and_then(|copy| copy.partition(index));
        copy.is_some_and(Partition::has_leader)
    }

    /// Whether a position may be about these two topics, and not about deleted ones with the same names.
    pub(crate) fn has(&self, position: &CopyPosition) -> bool {
        let copy = self.target.as_ref();
        is_same_topic(&self.source, position.source_id.as_ref()) != Some(false)
            && copy
                .is_some_and(|copy| is_same_topic(copy, position.target_id.as_ref()) != Some(false))
    }

    /// For a flow that preserves offsets: whether the copy exists and takes its records.
    pub(crate) const fn is_mirror_topic(&self) -> bool {
        self.target.is_some() && self.refusal.is_none()
    }

    /// A sentence if producers would map keys to other partitions in the copy.
    pub(crate) fn surplus_partitions(&self) -> Option<String> {
        let (count, copy_count) = (
            self.source.partitions.len(),
            self.target.as_ref()?.partitions.len(),
        );
        (copy_count > count).then(|| {
            format!("the copy has more partitions than its source: {copy_count} instead of {count}")
        })
    }

    fn partition_count(&self) -> i32 {
        i32::try_from(self.source.partitions.len()).unwrap_or(i32::MAX)
    }

    fn shape(&self) -> TopicShape {
        let target_id = self.target.as_ref().map(|it| it.id);
        (
            self.source.id,
            self.partition_count(),
            target_id,
            self.refusal.is_some(),
        )
    }

    fn new_topic(
        &self,
        pair: &ClusterPair,
        configs: &[ConfigEntry],
        broker_count: i16,
    ) -> NewTopic {
        // A partition that is being moved has more replicas than it is meant to.
        let replicas = self
            .source
            .partitions
            .iter()
            .map(|it| it.replicas.len())
            .min();
        let own = replicas.and_then(|count| i16::try_from(count).ok());
        // A service that reports no replicas leaves the number to the target's default.
        let same = own.filter(|count| *count > 0);
        let same = same.map(|count| count.min(broker_count).max(1));
        NewTopic {
            name: self.remote.clone(),
            partition_count: Some(self.partition_count()),
            replication_factor: pair.rules.replication_factor.or(same),
            assignment: Vec::new(),
            configs: configs::at_creation(configs, &pair.rules)
                .into_iter()
                .chain(self.link_config(pair))
                .collect(),
        }
    }

    /// The config that makes the copy a mirror topic, if the flow preserves offsets.
    pub(crate) fn link_config(&self, pair: &ClusterPair) -> Option<(String, String)> {
        let link = || MirrorLink::to(&pair.source, &self.source).to_string();
        let preserves_offsets = pair.rules.preserves_offsets;
        preserves_offsets.then(|| (MIRROR_SOURCE_CONFIG.to_owned(), link()))
    }
}

/// Whether the flow copies a topic of this name.
pub(crate) fn is_chosen(pair: &ClusterPair, name: &str) -> bool {
    let (rules, naming) = (&pair.rules, &pair.rules.naming);
    match rules.purpose {
        _ if configs::is_successor(rules) && system_topics::stays(name, &rules.topics) => false,
        FlowPurpose::Migration => rules.topics.has(name),
        // Each cluster has heartbeats of its own, which a read-only copy would displace.
        FlowPurpose::Mirror if rules.preserves_offsets => {
            rules.topics.has(name) && name != HEARTBEATS && !is_mirror_state_topic(name)
        }
        FlowPurpose::Mirror => {
            (rules.topics.has(name) || (rules.copies_heartbeats && naming.is_heartbeats(name)))
                && !naming.is_internal(name)
                && !naming.has_been_in(&pair.target.alias, name)
        }
    }
}

/// The topics that the flow copies, by name.
pub(crate) async fn list(pair: &ClusterPair) -> Result<Vec<TopicToCopy>> {
    let mut listed = list_chosen(pair).await?;
    if pair.rules.preserves_offsets && pair.rules.purpose == FlowPurpose::Mirror {
        // A topic stays during its promotion, so that its last records are copied.
        let closed = Box::pin(handed_over::closed_names(pair, &listed)).await?;
        listed.retain(|topic| topic.is_mirror_topic() || !closed.contains(&topic.remote));
    }
    Ok(listed)
}

/// As [`list`], with the topics that the source has handed over to the target.
pub(crate) async fn list_chosen(pair: &ClusterPair) -> Result<Vec<TopicToCopy>> {
    let (source, target) = (&pair.source, &pair.target);
    let here = source.all_topics().await?;
    let there = target.all_topics().await?;
    if are_one(&here, &there) {
        let (source, target) = (&source.alias, &target.alias);
        return Err(Error::State(format!(
            "{source} and {target} are the same cluster"
        )));
    }
    let chosen = here.topics.values();
    let chosen = chosen.filter(|topic| !topic.is_internal && is_chosen(pair, &topic.name));
    let listed = chosen.map(|topic| {
        let remote = pair.remote_name(&topic.name);
        TopicToCopy {
            source: Arc::clone(topic),
            target: there.topics.get(remote.as_str()).cloned(),
            remote,
            refusal: None,
        }
    });
    let mut listed: Vec<TopicToCopy> = listed.collect();
    listed.sort_by(|a, b| a.source.name.cmp(&b.source.name));
    if pair.rules.preserves_offsets {
        let existing = listed.iter().filter(|topic| topic.target.is_some());
        let existing = Vec::from_iter(existing.map(|topic| topic.remote.clone()));
        let mut links = Box::pin(mirror_topic::link_results(target, &existing)).await?;
        for topic in &mut listed {
            let (name, expected) = (&topic.remote, MirrorLink::to(source, &topic.source));
            topic.refusal = links.remove(name).and_then(|link| {
                link.map_or_else(Some, |link| {
                    mirror_topic::refusal_by(pair, name, link.as_ref(), &expected)
                })
            });
        }
    }
    Ok(listed)
}

/// A mirror into its own source would copy its copies for ever. The id alone does not tell, because many clusters have that
/// of an example.
fn are_one(a: &Cluster, b: &Cluster) -> bool {
    let shares_broker = a
        .brokers
        .iter()
        .any(|(id, it)| b.brokers.get(id) == Some(it));
    let is_shared = |topic: &Arc<Topic>| {
        !topic.id.is_zero()
            && b.topics
                .get(&topic.name)
                .is_some_and(|it| it.id == topic.id)
    };
    a.cluster_id == b.cluster_id && (shares_broker || a.topics.values().any(is_shared))
}

/// All configs of these topics, in their order, and in Kafka's current values. A topic whose retention or cleanup policy
/// is unknown has an error.
pub(crate) async fn describe(
    side: &AliasedCluster,
    names: Vec<String>,
) -> Result<Vec<Result<Vec<ConfigEntry>>>> {
    let described = side.admin.topic_configs(&names, &[]).await;
    let mut described: HashMap<_, _> = described.map_err(side.blame())?.into_iter().collect();
    let of = |name: &String| {
        let entries = described.remove(name).transpose().map_err(side.blame())?;
        translation::translate(entries.unwrap_or_default()).map_err(|why| {
            let alias = &side.alias;
            Error::Incompatible(format!(
                "{alias}: it is unknown which records {name} keeps: {why}"
            ))
        })
    };
    Ok(names.iter().map(of).collect())
}

pub(crate) fn source_names(listed: &[TopicToCopy]) -> Vec<String> {
    listed.iter().map(|it| it.source.name.to_string()).collect()
}

pub(crate) fn remote_names(listed: &[TopicToCopy]) -> Vec<String> {
    listed.iter().map(|it| it.remote.clone()).collect()
}

/// Creates topics, or only asks whether it could. Returns the errors by name.
pub(crate) async fn create(
    target: &AliasedCluster,
    topics: &[NewTopic],
    validates_only: bool,
) -> Result<HashMap<String, Error>> {
    let mut errors = HashMap::new();
    for some in topics.chunks(CREATED_AT_ONCE) {
        let created = target.admin.create_topics(some, validates_only).await;
        for (name, created) in created.map_err(target.blame())? {
            let error = created
                .err()
                .filter(|it| it.code() != Some(ErrorCode::TopicAlreadyExists));
            errors.extend(error.map(|error| (name, target.blame()(error))));
        }
    }
    Ok(errors)
}

/// Deletes topics, and returns the errors of those that were not deleted.
pub(crate) async fn delete(side: &AliasedCluster, names: &[String]) -> Result<Vec<Error>> {
    if names.is_empty() {
        return Ok(Vec::new());
    }
    let results = side
        .admin
        .delete_topics(names)
        .await
        .map_err(side.blame())?;
    let errors = results
        .into_iter()
        .filter_map(|(_name, result)| result.err());
    Ok(errors.map(side.blame()).collect())
}

/// Whether a rule of the target's topic policy is the cause. Other limits have the same error code.
pub(crate) fn violates_policy(error: &Error) -> bool {
    error.code() == Some(ErrorCode::PolicyViolation)
        && error.to_string().contains(config::topic_policy::PREFIX)
}

fn is_about_configs(error: &Error) -> bool {
    matches!(
        error.code(),
        Some(ErrorCode::InvalidConfig | ErrorCode::InvalidRequest)
    )
}

/// Makes the copies of these topics ready for records. The result for each is in their order.
pub(crate) async fn prepare(
    pair: &ClusterPair,
    flow_state: &FlowState,
    listed: &[TopicToCopy],
    stage: Option<CopyStage>,
) -> Result<Vec<Result<TopicRoute>>> {
    let target = &pair.target;
    let here = describe(&pair.source, source_names(listed)).await?;
    let mut errors = create_missing(pair, flow_state, listed, &here).await?;
    let there = describe(target, remote_names(listed)).await?;
    let mut routes = Vec::new();
    for ((topic, here), there) in listed.iter().zip(here).zip(there) {
        let prepared = async {
            let here = here?;
            let mut there = errors.remove(&topic.remote).map_or(there, Err)?;
            let count = topic.partition_count();
            // Any other topic of that name stays as it is. Its partitions fail to start, and report why.
            let is_copy = (topic.link_config(pair))
                .is_none_or(|(key, link)| configs::value(&there, &key) == Some(&link));
            let copy = topic.target.as_ref().filter(|_| is_copy);
            if copy.is_some_and(|it| it.partitions.len() < topic.source.partitions.len()) {
                let grown = target
                    .admin
                    .create_partitions(&topic.remote, count, false)
                    .await;
                grown.map_err(target.blame())?;
                flow_state.notify(format!("{} has {count} partitions now", topic.remote));
            }
            let stage = stage.or(topic.target.is_none().then_some(CopyStage::Copying));
            if let Some(stage) = stage.filter(|_| is_copy) {
                let mut changes = configs::changes((&here, &there), &pair.rules, stage);
                let is_new = topic.target.is_none();
                changes.extend(retention::extensions(pair, (&here, &there), is_new).await?);
                alter(pair, flow_state, &topic.remote, changes, &mut there).await?;
            }
            let limit = configs::value(&there, SIZE_LIMIT).and_then(|it| it.parse().ok());
            let copy = match &topic.target {
                Some(copy) => Some(Arc::clone(copy)),
                None => target.topic(&topic.remote).await?,
            };
            Ok(TopicRoute {
                ids: (topic.source.id, copy.map_or(Uuid::ZERO, |it| it.id)),
                partition_count: count,
                is_compacted: configs::is_compacted(&here) || configs::is_compacted(&there),
                delete_retention: retention::of_tombstones(&here),
                batch_bytes_max: limit.unwrap_or(usize::MAX),
                is_refused: !is_copy,
            })
        };
        routes.push(prepared.await);
    }
    Ok(routes)
}

/// Creates the copies that do not exist. One whose settings are refused is created with only its cleanup policy, or else
/// without any, and gets them one by one.
async fn create_missing(
    pair: &ClusterPair,
    flow_state: &FlowState,
    listed: &[TopicToCopy],
    described: &[Result<Vec<ConfigEntry>>],
) -> Result<HashMap<String, Error>> {
    if listed.iter().all(|topic| topic.target.is_some()) {
        return Ok(HashMap::new());
    }
    let broker_count = pair.target.broker_count().await?;
    let missing = listed
        .iter()
        .zip(described)
        .filter(|(it, _)| it.target.is_none());
    let new = missing
        .filter_map(|(it, configs)| Some(it.new_topic(pair, configs.as_ref().ok()?, broker_count)));
    let new: Vec<NewTopic> = new.collect();
    let mut errors = create(&pair.target, &new, false).await?;
    for kept_key in [Some(configs::POLICY), None] {
        let refused = new
            .iter()
            .filter(|it| errors.get(&it.name).is_some_and(is_about_configs));
        let mut plain: Vec<NewTopic> = refused.cloned().collect();
        for topic in &mut plain {
            topic
                .configs
                .retain(|key, _| Some(key.as_str()) == kept_key || key == MIRROR_SOURCE_CONFIG);
        }
        errors.retain(|_name, error| !is_about_configs(error));
        errors.extend(create(&pair.target, &plain, false).await?);
    }
    for topic in new.iter().filter(|it| !errors.contains_key(&it.name)) {
        flow_state.notify(format!("created {}", topic.name));
    }
    Ok(errors)
}

/// Changes settings of a copy, and notes them in `entries`. A setting that the target does not know or allow is reported
/// and left out.
async fn alter(
    pair: &ClusterPair,
    flow_state: &FlowState,
    topic: &str,
    changes: Vec<(String, AlterOp)>,
    entries: &mut [ConfigEntry],
) -> Result<()> {
    let (target, resource) = (&pair.target, Resource::topic(topic));
    let alter = async |changes: &[(String, AlterOp)]| {
        let altered = target.admin.alter_configs(&resource, changes, false).await;
        altered.map_err(target.blame())
    };
    let is_done = changes.is_empty() || alter(&changes).await.is_ok();
    let mut rejected = Vec::new();
    for change in &changes {
        if !is_done && let Err(error) = alter(std::slice::from_ref(change)).await {
            // A standby with a shorter retention is better than none, but a migration must keep all records.
            let is_tolerated = pair.rules.purpose == FlowPurpose::Mirror && violates_policy(&error);
            if !is_about_configs(&error) && !is_tolerated {
                return Err(error);
            }
            rejected.push(format!("{}: {error}", change.0));
        } else if let AlterOp::Set(value) = &change.1
            && let Some(entry) = entries.iter_mut().find(|it| it.name == change.0)
        {
            entry.value = Some(value.clone());
        }
    }
    let failure = (!rejected.is_empty()).then(|| Error::State(rejected.join("; ")));
    flow_state.on_outcome(&config_task(topic), failure.map_or(Ok(()), Err));
    Ok(())
}

/// The subject under which rejected configs of a copy are reported. One subject covers all keys, so that the problem
/// also ends when the source drops the key.
fn config_task(remote: &str) -> String {
    format!("configs of {remote}")
}

/// Keeps the routes up to date, for as long as it is polled.
pub(crate) async fn watch(
    pair: ClusterPair,
    flow_state: Arc<FlowState>,
    routes: watch::Sender<TopicRoutes>,
) {
    let mut shapes = HashMap::new();
    let (mut synced_at, mut failed_count) = (Instant::now(), 0);
    loop {
        let syncs = pair.rules.sync_configs;
        if syncs.is_some_and(|every| synced_at.elapsed() >= every) {
            synced_at = Instant::now();
            shapes.clear();
        }
        let refreshed = refresh(&pair, &flow_state, &routes, &mut shapes).await;
        failed_count = if refreshed.is_ok() {
            0
        } else {
            failed_count + 1
        };
        if (1..=HURRIED_MAX).contains(&failed_count) {
            sleep(PAUSE).await;
            continue;
        }
        flow_state.on_outcome("topics", refreshed);
        let intervals = [
            pair.rules.refresh_topics,
            syncs,
            (failed_count > 0).then_some(SLOW_PAUSE),
        ];
        match intervals.into_iter().flatten().min() {
            Some(pause) => sleep(pause).await,
            None => std::future::pending().await,
        }
    }
}

/// Prepares the topics whose shape is not the known one. Fails if one of them is not ready.
async fn refresh(
    pair: &ClusterPair,
    flow_state: &FlowState,
    routes: &watch::Sender<TopicRoutes>,
    shapes: &mut HashMap<Arc<str>, TopicShape>,
) -> Result<()> {
    let listed = list(pair).await?;
    let exists = |name: &Arc<str>| {
        listed
            .binary_search_by(|it| it.source.name.cmp(name))
            .is_ok()
    };
    let mut next = routes.borrow().clone();
    for (name, _route) in next.extract_if(.., |name, _route| !exists(name)) {
        flow_state.forget_failure(&config_task(&pair.remote_name(&name)));
    }
    shapes.retain(|name, _shape| exists(name));
    flow_state.on_listed(exists);
    let is_changed = |it: &&TopicToCopy| shapes.get(&it.source.name) != Some(&it.shape());
    let changed: Vec<TopicToCopy> = listed.iter().filter(is_changed).cloned().collect();
    let stage = pair.rules.sync_configs.map(|_every| CopyStage::Copying);
    let mut outcome = Ok(());
    for (topic, route) in changed
        .iter()
        .zip(prepare(pair, flow_state, &changed, stage).await?)
    {
        match route {
            Ok(route) => {
                shapes.insert(Arc::clone(&topic.source.name), topic.shape());
                next.insert(Arc::clone(&topic.source.name), route);
            }
            Err(error) => outcome = outcome.and(Err(error)),
        }
    }
    routes.send_if_modified(|known| std::mem::replace(known, next) != *known);
    outcome
}

#[cfg(test)]
mod tests {
    use client::Address;
    use client::metadata::Broker;

    use super::*;

    /// A cluster with one broker on this host, and one topic with this ID.
    fn cluster(id: &str, host: &str, topic_id: u8) -> Cluster {
        let broker = Broker {
            id: 1,
            address: Address::new(host, 9092),
            rack: None,
        };
        let topic = Topic {
            name: "t".into(),
            id: Uuid::from_bytes([topic_id; 16]),
            is_internal: false,
            partitions: Vec::new(),
        };
        Cluster {
            cluster_id: Some(id.to_owned()),
            brokers: [(1, broker)].into(),
            topics: [("t".into(), Arc::new(topic))].into(),
            ..Cluster::default()
        }
    }

    #[test]
    fn two_sides_are_one_cluster_if_they_share_more_than_its_id() {
        let source = cluster("example", "a", 1);
        assert!(are_one(&source, &cluster("example", "a", 2)));
        assert!(are_one(&source, &cluster("example", "other-listener", 1)));
        assert!(!are_one(&source, &cluster("example", "b", 2)));
        assert!(!are_one(&source, &cluster("other", "a", 1)));
        let without_topic_ids = |host| cluster("example", host, 0);
        assert!(!are_one(&without_topic_ids("a"), &without_topic_ids("b")));
    }
}
