//! Kafka's configs for replication throttles, and their removal after a reassignment is cancelled.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::admin::{AlterOp, ConfigSource, Reassignment, Resource};
use client::metadata::Cluster;
use client::{Admin, Error, Result};
use futures_util::future::join_all;
use tokio::time::timeout;
use types::{ErrorCode, TopicPartition};

use super::plan::PlannedReassignment;

/// The rates, which are configs of brokers.
pub const RATES: [&str; 2] = [
    "leader.replication.throttled.rate",
    "follower.replication.throttled.rate",
];
/// The config of a topic that lists the replicas which are throttled as leaders.
pub const LEADERS: &str = "leader.replication.throttled.replicas";
/// The config of a topic that lists the replicas which are throttled as followers.
pub const FOLLOWERS: &str = "follower.replication.throttled.replicas";

/// How long a broker may take to delete its rates. Reassignments are often cancelled because a broker hangs.
const DELETE_RATES_WITHIN: Duration = Duration::from_secs(3);

/// The throttled replicas of a topic as `PARTITION:BROKER`: on leaders, and on followers.
pub type ThrottledReplicas = [Vec<String>; 2];

/// What became of the throttles of cancelled reassignments.
#[derive(Debug, Default)]
pub struct ThrottleRemoval {
    /// The resources whose throttle was removed, as `topic/NAME` and `broker/ID`.
    pub removed: Vec<String>,
    /// A sentence for each throttle that may remain.
    pub warnings: Vec<String>,
}

/// Removes the replicas that a throttled reassignment adds to its topic's lists, and the rates of those of its brokers that
/// then have no throttled replica. A reassignment whose replicas are not all listed was not started with a throttle.
///
/// `moving` was listed before the cancellation, and `results` are those of the cancellation.
pub async fn remove_for_cancelled(
    admin: &Admin,
    mut moving: Vec<Reassignment>,
    results: &[(TopicPartition, Result<()>)],
    is_dry_run: bool,
) -> ThrottleRemoval {
    let cancelled = results.iter().filter(|(_, result)| result.is_ok());
    let cancelled = BTreeSet::from_iter(cancelled.map(|(partition, _)| partition));
    moving.retain(|moved| cancelled.contains(&moved.partition));
    let mut removal = ThrottleRemoval::default();
    if let Err(error) = Box::pin(removal.run(admin, &moving, is_dry_run)).await {
        let warning = format!("a replication throttle may remain: {error}");
        removal.warnings.push(warning);
    }
    removal
}

impl ThrottleRemoval {
    async fn run(
        &mut self,
        admin: &Admin,
        cancelled: &[Reassignment],
        is_dry_run: bool,
    ) -> Result<()> {
        let names = cancelled.iter().map(|moved| &*moved.partition.topic);
        let names = Vec::from_iter(BTreeSet::from_iter(names.map(str::to_owned)));
        let mut lists = topic_lists(admin, &names).await?;
        let changes = Vec::from_iter(cancelled.iter().map(|moved| PlannedReassignment {
            partition: moved.partition.clone(),
            from: moved.origin(),
            to: moved.target(),
        }));
        let throttled = changes.iter().filter(|change| is_throttled(change, &lists));
        let (brokers, topics) = concerned(&Vec::from_iter(throttled));
        for (topic, mut own) in topics {
            let Some(listed) = lists.get_mut(&topic) else {
                continue;
            };
            for (own, listed) in own.iter_mut().zip(listed) {
                own.retain(|replica| listed.contains(replica));
                listed.retain(|replica| !own.contains(replica));
            }
            if own.iter().any(|own| !own.is_empty()) {
                if !is_dry_run {
                    clear_topic(admin, &topic, &own).await?;
                }
                self.removed.push(format!("topic/{topic}"));
            }
        }
        if self.removed.is_empty() {
            return Ok(());
        }
        let cluster = admin.client().all_topics().await?;
        let others = cluster.topics.keys().map(ToString::to_string);
        let others = Vec::from_iter(others.filter(|name| !lists.contains_key(name)));
        lists.extend(topic_lists(admin, &others).await?);
        let unused = &brokers - &throttled_brokers(&cluster, &lists);
        let deletions = unused
            .iter()
            .map(|id| delete_rates(admin, &cluster, *id, is_dry_run));
        for (id, deleted) in unused.iter().zip(join_all(deletions).await) {
            match deleted {
                Ok(()) => self.removed.push(format!("broker/{id}")),
                Err(reason) => self
                    .warnings
                    .push(format!("broker {id} may keep its throttle rates: {reason}")),
            }
        }
        Ok(())
    }
}

async fn delete_rates(
    admin: &Admin,
    cluster: &Cluster,
    id: i32,
    is_dry_run: bool,
) -> Result<(), String> {
    if !cluster.brokers.contains_key(&id) {
        return Err("it is down".to_owned());
    }
    let (resource, changes) = (
        Resource::broker(id),
        RATES.map(|key| (key.to_owned(), AlterOp::Delete)),
    );
    let deleting = admin.alter_configs(&resource, &changes, is_dry_run);
    match timeout(DELETE_RATES_WITHIN, deleting).await {
        Ok(deleted) => deleted.map_err(|error| error.to_string()),
        Err(_elapsed) => Err("it does not respond".to_owned()),
    }
}

/// Whether the lists cover all replicas that a throttle for this reassignment names.
fn is_throttled(change: &PlannedReassignment, lists: &BTreeMap<String, ThrottledReplicas>) -> bool {
    let (_brokers, topics) = concerned(&[change]);
    topics.into_iter().any(|(topic, wanted)| {
        lists.get(&topic).is_some_and(|listed| {
            let mut both = wanted.into_iter().zip(listed);
            both.all(|(wanted, listed)| missing(wanted, listed).is_empty())
        })
    })
}

/// The brokers with a replica that one of the lists covers.
fn throttled_brokers(
    cluster: &Cluster,
    lists: &BTreeMap<String, ThrottledReplicas>,
) -> BTreeSet<i32> {
    let mut brokers = BTreeSet::new();
    for (name, listed) in lists {
        for replica in listed.iter().flatten() {
            if let Some((_partition, id)) = replica.split_once(':') {
                brokers.extend(id.trim().parse::<i32>().ok());
            } else if let Some(topic) = cluster.topics.get(name.as_str()) {
                let partitions = topic.partitions.iter();
                brokers.extend(partitions.flat_map(|partition| partition.replicas.iter().copied()));
            }
        }
    }
    brokers
}

/// The brokers and replicas that copy data in these moves.
#[must_use]
pub fn concerned(
    changes: &[&PlannedReassignment],
) -> (BTreeSet<i32>, BTreeMap<String, ThrottledReplicas>) {
    let (mut brokers, mut topics) = (
        BTreeSet::new(),
        BTreeMap::<String, ThrottledReplicas>::new(),
    );
    for change in changes.iter().filter(|change| !change.adding().is_empty()) {
        let (index, topic) = (change.partition.partition, &change.partition.topic);
        let name = |id: &i32| format!("{index}:{id}");
        brokers.extend(change.from.iter().chain(&change.to));
        let [leaders, followers] = topics.entry(topic.to_string()).or_default();
        leaders.extend(change.from.iter().map(name));
        followers.extend(change.adding().iter().map(name));
    }
    (brokers, topics)
}

/// The replicas that are not in a topic's list yet.
#[must_use]
pub fn missing(wanted: Vec<String>, known: &[String]) -> Vec<String> {
    let is_known = |name: &String| known.iter().any(|known| known == name || known == "*");
    wanted.into_iter().filter(|name| !is_known(name)).collect()
}

/// The lists of throttled replicas of these topics.
///
/// # Errors
/// The configs of a topic cannot be described.
pub async fn topic_lists(
    admin: &Admin,
    names: &[String],
) -> Result<BTreeMap<String, ThrottledReplicas>> {
    if names.is_empty() {
        return Ok(BTreeMap::new());
    }
    let mut lists = BTreeMap::new();
    for (topic, configs) in admin.topic_configs(names, &[LEADERS, FOLLOWERS]).await? {
        let configs = match configs {
            // A deleted topic has no throttled replicas.
            Err(error) if is_gone(&error) => continue,
            configs => configs?,
        };
        let list = [LEADERS, FOLLOWERS].map(|key| {
            let own = configs.iter().find(|config| config.name == key);
            let value = own.and_then(|config| config.value.as_deref());
            let names = value.unwrap_or_default().split(',').map(str::trim);
            names
                .filter(|name| !name.is_empty())
                .map(ToOwned::to_owned)
                .collect()
        });
        lists.insert(topic, list);
    }
    Ok(lists)
}

/// Appends replicas to the lists of a topic, or subtracts them.
///
/// # Errors
/// The cluster rejected the change, or the request failed.
pub async fn change_lists(
    admin: &Admin,
    topic: &str,
    replicas: &ThrottledReplicas,
    op: impl Fn(String) -> AlterOp,
) -> Result<()> {
    let changes = [LEADERS, FOLLOWERS].into_iter().zip(replicas);
    let changes = changes.filter(|(_, names)| !names.is_empty());
    let changes: Vec<_> = changes
        .map(|(key, names)| (key.to_owned(), op(names.join(","))))
        .collect();
    if !changes.is_empty() {
        admin
            .alter_configs(&Resource::topic(topic), &changes, false)
            .await?;
    }
    Ok(())
}

fn is_gone(error: &Error) -> bool {
    error.code() == Some(ErrorCode::UnknownTopicOrPartition)
}

/// Removes replicas from the lists of a topic, unless it was deleted.
///
/// # Errors
/// As [`change_lists`].
pub async fn clear_topic(admin: &Admin, topic: &str, replicas: &ThrottledReplicas) -> Result<()> {
    match change_lists(admin, topic, replicas, AlterOp::Subtract).await {
        Err(error) if is_gone(&error) => return Ok(()),
        changed => changed?,
    }
    // An empty list is deleted, as it looks like a throttle that is set.
    let names = [topic.to_owned()];
    for (topic, configs) in admin.topic_configs(&names, &[LEADERS, FOLLOWERS]).await? {
        let is_empty = |value: &Option<String>| value.as_ref().is_none_or(String::is_empty);
        let empty = configs.into_iter().flatten();
        let empty = empty.filter(|c| c.source == ConfigSource::Topic && is_empty(&c.value));
        let changes: Vec<_> = empty.map(|c| (c.name, AlterOp::Delete)).collect();
        if !changes.is_empty() {
            admin
                .alter_configs(&Resource::topic(&topic), &changes, false)
                .await?;
        }
    }
    Ok(())
}
