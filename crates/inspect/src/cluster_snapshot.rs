//! A snapshot of the whole cluster: brokers, quorum, partitions, disks. Each request has its own timeout, and a
//! request without an answer is a finding itself: unknown does not count as healthy.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use client::admin::{ClusterDescription, LogDir, QuorumDescription};
use client::metadata::{Cluster, Partition, Topic};
use client::{Admin, Error};
use config::server::{QuorumVoters, VoterMismatch};
use futures_util::future::{join, join_all, join3};
use types::{ErrorCode, NodeId, TopicPartition};

use crate::broker_conditions::{self, BrokerCondition};
use crate::controllers::{self, QueryFailure, SilentBrokers};
use crate::data_loss::{self, ClusterDataLoss};
use crate::remote::ClusterRemoteStatus;
use crate::topics::is_internal;
use crate::{PartitionHealth, UncheckedReport, min_isr};

/// How long one broker or the quorum may take to answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(5);
/// A broker with less free disk space than this refuses writes.
const FULL_BELOW_BYTES: i64 = 16 << 20;

/// The state of the brokers, quorum, partitions and log directories at one time.
#[derive(Debug)]
pub struct ClusterSnapshot {
    /// All brokers, fenced ones included.
    pub cluster: ClusterDescription,
    /// Topics from a broker's metadata.
    pub topics: Arc<Cluster>,
    /// `min.insync.replicas` by topic, for topics whose configs may be described.
    pub min_isrs: BTreeMap<String, usize>,
    /// Replicas that reassignments are adding, by partition. They need not be in sync yet.
    pub adding: BTreeMap<TopicPartition, Vec<i32>>,
    /// The quorum, or why it could not be described; `None` in clusters without KRaft.
    pub quorum: Option<Result<QuorumDescription, QueryFailure>>,
    /// Log directories by live broker, or why they could not be described.
    pub log_dirs: BTreeMap<i32, Result<Vec<LogDir>, QueryFailure>>,
    /// Records that brokers have lost or discarded. Empty for Apache Kafka.
    pub data_loss: ClusterDataLoss,
    /// The quorum settings by live broker. Empty for Apache Kafka.
    pub quorum_configs: BTreeMap<i32, QuorumVoters>,
    /// The state of tiered storage by live broker. Apache Kafka reports none.
    pub remote: ClusterRemoteStatus,
    /// The reports of the brokers that responded, including fenced ones. Empty for Apache Kafka.
    pub conditions: BTreeMap<i32, BrokerCondition>,
    /// The live brokers that are missing from `conditions`.
    pub unchecked_conditions: Vec<UncheckedReport>,
    /// Whether the user may not describe all topics, and the logs of some broker are unknown. That broker may then have
    /// topics that appear nowhere in this snapshot.
    pub has_unchecked_topics: bool,
}

impl ClusterSnapshot {
    /// Takes the snapshot.
    ///
    /// # Errors
    /// No broker answers the first requests.
    pub async fn take(admin: &Admin) -> Result<Self, Error> {
        Self::take_within(admin, ANSWER_WITHIN).await
    }

    /// As [`ClusterSnapshot::take`], with another limit for the answer of each broker and of the quorum.
    ///
    /// # Errors
    /// No broker answers the first requests.
    pub async fn take_within(admin: &Admin, within: Duration) -> Result<Self, Error> {
        let cluster = admin.describe_cluster().await?;
        let topics = admin.client().all_topics().await?;
        let mut names: Vec<String> = topics.topics.keys().map(ToString::to_string).collect();
        names.sort();
        // Requests for the controllers use a connection of their own. A broker answers in order, so requests behind
        // one that waits for a lost quorum would time out and the broker would look dead.
        let of_controllers = async {
            match admin.client().connect_again().await {
                Ok(client) => {
                    let admin = Admin::new(client);
                    join(adding(&admin, within), controllers::quorum(&admin, within)).await
                }
                Err(error) => (BTreeMap::new(), Some(Err(QueryFailure::from(error)))),
            }
        };
        // The report of lost records comes last, because it may wait for a disk.
        let of_raudal = join3(
            broker_conditions::of_brokers(admin, &cluster, within),
            ClusterRemoteStatus::take(admin, &cluster, within),
            data_loss::data_loss(admin, &cluster, &topics, within),
        );
        let of_brokers = join3(
            min_isr::of_topics(admin, &names),
            log_dirs(admin, &cluster, within),
            Box::pin(of_raudal),
        );
        let (
            (min_isrs, log_dirs, ((conditions, unchecked_conditions), remote, data_loss)),
            (adding, quorum),
        ) = join(of_brokers, of_controllers).await;
        let are_logs_known = log_dirs.values().flatten().count() == cluster.brokers.len();
        let has_unchecked_topics =
            !are_logs_known && !Box::pin(may_describe_all_topics(admin, within)).await;
        let live = cluster.brokers.iter().filter(|b| b.is_fenced != Some(true));
        let quorum_configs = live.filter_map(|described| {
            let id = described.broker.id;
            Some((id, conditions.get(&id)?.configured_voters()?))
        });
        let quorum_configs = quorum_configs.collect();
        let mut snapshot = Self {
            cluster,
            topics,
            min_isrs,
            adding,
            quorum,
            log_dirs,
            data_loss,
            quorum_configs,
            remote,
            conditions,
            unchecked_conditions,
            has_unchecked_topics,
        };
        // A broker that is cut off still reports the former leaders and ISRs.
        if let Some(id) = broker_conditions::broker_with_newer_metadata(&snapshot) {
            let request = Box::pin(admin.client().all_topics_from(id));
            if let Ok(Ok(topics)) = tokio::time::timeout(within, request).await {
                snapshot.topics = Arc::new(topics);
            }
        }
        if snapshot.lacks_quorum() {
            let brokers = snapshot.silent();
            snapshot.topics = Arc::new(SilentBrokers { brokers }.corrected(&snapshot.topics));
        }
        Ok(snapshot)
    }

    /// Whether the controllers have no leader, or did not respond.
    pub fn lacks_quorum(&self) -> bool {
        match &self.quorum {
            None => false,
            Some(Ok(quorum)) => quorum.leader_id < 0,
            Some(Err(query_failure)) => query_failure.is_silent,
        }
    }

    /// Brokers that are not fenced, but did not respond.
    pub(crate) fn silent(&self) -> Vec<i32> {
        let all = self.log_dirs.iter();
        let silent = all.filter(|(_, dirs)| dirs.as_ref().is_err_and(|failure| failure.is_silent));
        silent.map(|(id, _)| *id).collect()
    }

    /// Brokers that the controller has fenced.
    pub fn fenced(&self) -> Vec<i32> {
        let fenced = self
            .cluster
            .brokers
            .iter()
            .filter(|b| b.is_fenced == Some(true));
        fenced.map(|broker| broker.broker.id).collect()
    }

    /// Brokers that are not fenced.
    pub fn up(&self) -> Vec<i32> {
        let up = self
            .cluster
            .brokers
            .iter()
            .filter(|b| b.is_fenced != Some(true));
        up.map(|broker| broker.broker.id).collect()
    }

    /// All topics by name, internal ones last, so that a report that names only a few begins with the user's.
    pub fn ordered_topics(&self) -> Vec<&Topic> {
        let mut topics: Vec<&Topic> = self.topics.topics.values().map(AsRef::as_ref).collect();
        topics.sort_by_key(|topic| (is_internal(&topic.name), &topic.name));
        topics
    }

    /// All partitions in the order of [`ClusterSnapshot::ordered_topics`], with their topic and state.
    pub fn partitions(&self) -> Vec<(&str, &Partition, PartitionHealth)> {
        let all = self.ordered_topics().into_iter().flat_map(|topic| {
            let min = self.min_isrs.get(&*topic.name).copied();
            topic.partitions.iter().map(move |partition| {
                let expected = self.expected(&topic.name, partition);
                let min = min.map(|min| min.min(expected.len()));
                let state = PartitionHealth::of(partition.leader, &expected, &partition.isr, min);
                (&*topic.name, partition, state)
            })
        });
        all.collect()
    }

    /// The replicas of a partition that should be in sync.
    pub fn expected(&self, topic: &str, partition: &Partition) -> Vec<i32> {
        let adding = self
            .adding
            .get(&TopicPartition::new(topic, partition.index));
        let is_new = |id: &i32| adding.is_some_and(|adding| adding.contains(id));
        let expected = partition.replicas.iter().filter(|id| !is_new(id));
        expected.copied().collect()
    }

    /// The differences between configured and stored voters, each with the brokers that have it; critical ones first.
    /// `None` if either side is unknown.
    pub fn voter_mismatches(&self) -> Option<Vec<(VoterMismatch, BTreeSet<i32>)>> {
        let quorum = self.quorum.as_ref()?.as_ref().ok()?;
        if quorum.leader_id < 0 || self.quorum_configs.is_empty() {
            return None;
        }
        let stored: Vec<NodeId> = quorum.voters.iter().map(|v| NodeId(v.node_id)).collect();
        let mut found: Vec<(VoterMismatch, BTreeSet<i32>)> = Vec::new();
        for (&id, configured) in &self.quorum_configs {
            let Some(mismatch) = VoterMismatch::find(configured, &stored) else {
                continue;
            };
            match found.iter_mut().find(|(known, _)| *known == mismatch) {
                Some((_, brokers)) => _ = brokers.insert(id),
                None => found.push((mismatch, BTreeSet::from([id]))),
            }
        }
        found.sort_by_key(|(mismatch, _)| !mismatch.is_critical());
        Some(found)
    }

    /// Log directories that are offline or full: broker, directory, reason.
    pub fn bad_dirs(&self) -> Vec<(i32, &str, String)> {
        let mut bad = Vec::new();
        for (id, dirs) in &self.log_dirs {
            for dir in dirs.iter().flatten() {
                let is_full = is_log_dir_full(dir);
                match &dir.error {
                    Some(error) => bad.push((*id, dir.path.as_str(), why(error))),
                    None if is_full => bad.push((*id, dir.path.as_str(), "full".to_owned())),
                    None => {}
                }
            }
        }
        bad
    }
}

/// Brokers authorize a topic name before they look it up, and only an ACL for all topics matches the name `*`.
async fn may_describe_all_topics(admin: &Admin, within: Duration) -> bool {
    let lookup = tokio::time::timeout(within, admin.client().topic("*")).await;
    matches!(lookup, Ok(Err(error)) if matches!(
        error.code(),
        Some(ErrorCode::InvalidTopicException | ErrorCode::UnknownTopicOrPartition)
    ))
}

fn why(error: &Error) -> String {
    match error.code() {
        Some(ErrorCode::KafkaStorageError) => "offline: it cannot be read or written".to_owned(),
        _ => error.to_string(),
    }
}

async fn adding(admin: &Admin, within: Duration) -> BTreeMap<TopicPartition, Vec<i32>> {
    // Without the controller the moves are unknown. Then new replicas are reported as out of sync, too.
    let moving = tokio::time::timeout(within, admin.list_reassignments(None)).await;
    let moving = moving.ok().and_then(Result::ok).unwrap_or_default();
    moving
        .into_iter()
        .map(|m| (m.partition, m.adding))
        .collect()
}

async fn log_dirs(
    admin: &Admin,
    cluster: &ClusterDescription,
    within: Duration,
) -> BTreeMap<i32, Result<Vec<LogDir>, QueryFailure>> {
    let up = cluster.brokers.iter().filter(|b| b.is_fenced != Some(true));
    let asked = up.map(|broker| async {
        let id = broker.broker.id;
        let dirs = match tokio::time::timeout(within, admin.describe_log_dirs(id)).await {
            Ok(Ok(dirs)) => Ok(dirs),
            Ok(Err(error)) => Err(QueryFailure::from(error)),
            Err(_elapsed) => Err(QueryFailure::within(within)),
        };
        (id, dirs)
    });
    join_all(asked).await.into_iter().collect()
}

/// Whether the directory's disk has too little free space for writes.
#[must_use]
pub fn is_log_dir_full(dir: &LogDir) -> bool {
    dir.usable_bytes.is_some_and(|free| free < FULL_BELOW_BYTES)
}
