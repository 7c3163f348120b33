//! Detects whether the controller quorum is available. Without a majority, brokers keep serving the
//! last committed metadata, in which a broker that has died since is still up and leads partitions.
//! This module finds such brokers, so that they are shown as down.

use std::sync::Arc;
use std::time::Duration;

use client::admin::{PartitionDetail, QuorumDescription};
use client::metadata::Cluster;
use client::{Admin, Error};
use futures_util::StreamExt as _;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, timeout, timeout_at};

/// How long the active controller may take to answer, even on a busy machine.
const QUORUM_WITHIN: Duration = Duration::from_secs(3);
/// If the first broker has not answered by then, the other brokers are asked, too.
const OTHERS_AFTER: Duration = Duration::from_millis(500);
const BROKER_WITHIN: Duration = Duration::from_secs(1);

/// What does not work without a majority of the controllers.
pub const LOSS: &str = "no leaders can be elected, metadata cannot be changed, and writes \
                        wait for replicas that are down";
/// What to do about it.
pub const REMEDY: &str = "start the controllers that are down";
/// How to avoid it.
pub const PREVENTION: &str = "a quorum of three voters tolerates one failure, a quorum of two \
                              none: see `kcli quorum add-voter`";

/// The reason why a request failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueryFailure {
    /// A human-readable description.
    pub why: String,
    /// Whether no response arrived, as opposed to an error response.
    pub is_silent: bool,
}

impl QueryFailure {
    /// No answer in time.
    pub fn within(time: Duration) -> Self {
        Self {
            why: format!("no response within {} s", time.as_secs()),
            is_silent: true,
        }
    }
}

impl From<Error> for QueryFailure {
    fn from(error: Error) -> Self {
        let is_silent = match &error {
            Error::TimedOut { .. }
            | Error::Disconnected { .. }
            | Error::BootstrapUnreachable { .. } => true,
            // An address that only resolves on the brokers' side says nothing about the broker's health.
            Error::BrokerUnreachable { attempt, .. } => !attempt.is_name_unknown,
            _ => false,
        };
        Self {
            why: error.to_string(),
            is_silent,
        }
    }
}

/// Describes the quorum; `None` in clusters without KRaft. A broker that is cut off from healthy controllers cannot
/// answer, so the others are asked as well.
pub async fn quorum(
    admin: &Admin,
    within: Duration,
) -> Option<Result<QuorumDescription, QueryFailure>> {
    let until = Instant::now() + within;
    let ask = |node_id| admin.describe_quorum_through(node_id);
    let mut asked = FuturesUnordered::from_iter([ask(None)]);
    let mut are_all_asked = false;
    let mut last = Err(QueryFailure::within(within));
    loop {
        let next_at = match are_all_asked {
            true => until,
            false => Instant::now() + OTHERS_AFTER,
        };
        match timeout_at(next_at, asked.next()).await {
            Ok(Some(Ok(quorum))) if quorum.leader_id >= 0 => return Some(Ok(quorum)),
            Ok(Some(Ok(leaderless))) => last = Ok(leaderless),
            // The cluster is older than KRaft.
            Ok(Some(Err(Error::Unsupported { .. }))) => return None,
            Ok(Some(Err(refused @ Error::Refused(_)))) => return Some(Err(refused.into())),
            Ok(Some(Err(_))) => {}
            Ok(None) | Err(_) if are_all_asked => return Some(last),
            Ok(None) | Err(_) => {}
        }
        if !are_all_asked {
            let cluster = admin.client().cluster();
            asked.extend(cluster.brokers.keys().map(|id| ask(Some(*id))));
            are_all_asked = true;
        }
    }
}

/// Whether the controllers have a leader.
#[derive(Debug)]
pub enum ControllerAvailability {
    /// The quorum has a leader.
    Decide(QuorumDescription),
    /// The quorum has no majority.
    Silent(SilentBrokers),
    /// The cluster has no quorum, or the user may not describe it.
    Unknown,
}

/// Brokers that do not answer, and that no controller can fence now.
#[derive(Debug, Default)]
pub struct SilentBrokers {
    /// Brokers that the metadata still shows as up.
    pub brokers: Vec<i32>,
}

impl ControllerAvailability {
    /// Asks the cluster. Connections to brokers that do not answer stay busy for a while.
    pub async fn ask(admin: &Admin) -> Self {
        match quorum(admin, QUORUM_WITHIN).await {
            Some(Ok(quorum)) if quorum.leader_id >= 0 => Self::Decide(quorum),
            Some(Err(query_failure)) if !query_failure.is_silent => Self::Unknown,
            Some(_) => Self::Silent(SilentBrokers::query(admin).await),
            None => Self::Unknown,
        }
    }
}

impl SilentBrokers {
    async fn query(admin: &Admin) -> Self {
        let cluster = admin.client().cluster();
        let tried = cluster.brokers.values().map(|broker| async {
            let probe = admin.client().probe(&broker.address);
            let is_silent = match timeout(BROKER_WITHIN, probe).await {
                Ok(Ok(_)) => false,
                Ok(Err(attempt)) => !attempt.is_name_unknown,
                Err(_elapsed) => true,
            };
            is_silent.then_some(broker.id)
        });
        let brokers = join_all(tried).await.into_iter().flatten().collect();
        Self { brokers }
    }

    /// Removes the brokers that do not answer from a partition's leader and ISR.
    pub fn correct(&self, partition: &mut PartitionDetail) {
        let replicas = &partition.replicas;
        let offline = &mut partition.offline_replicas;
        self.take_out(replicas, &mut partition.leader, &mut partition.isr, offline);
    }

    /// All topics, without the brokers that do not answer.
    pub fn corrected(&self, shown: &Cluster) -> Cluster {
        let mut cluster = shown.clone();
        for topic in cluster.topics.values_mut() {
            for partition in &mut Arc::make_mut(topic).partitions {
                let replicas = &partition.replicas;
                let offline = &mut partition.offline_replicas;
                self.take_out(replicas, &mut partition.leader, &mut partition.isr, offline);
            }
        }
        cluster
    }

    fn take_out(
        &self,
        replicas: &[i32],
        leader: &mut i32,
        isr: &mut Vec<i32>,
        offline: &mut Vec<i32>,
    ) {
        if self.brokers.contains(leader) {
            *leader = -1;
        }
        isr.retain(|id| !self.brokers.contains(id));
        let is_new = |id: &&i32| self.brokers.contains(id) && !offline.contains(id);
        let new: Vec<i32> = replicas.iter().filter(is_new).copied().collect();
        offline.extend(new);
    }
}

#[cfg(test)]
mod tests {
    use client::metadata::{Partition, Topic};

    use super::*;
    use crate::PartitionHealth;

    #[test]
    fn who_refuses_to_answer_is_not_silent() {
        let denied = Error::refused(31, None, "describe the quorum".to_owned());
        assert!(!QueryFailure::from(denied).is_silent);
        let timed_out = Error::TimedOut {
            what: "DescribeQuorum".to_owned(),
            after: Duration::from_secs(1),
            last: None,
        };
        assert!(QueryFailure::from(timed_out).is_silent);
    }

    #[test]
    fn a_broker_that_does_not_answer_is_shown_as_no_leader() {
        let partition = |index, leader| Partition {
            index,
            leader,
            leader_epoch: 0,
            replicas: vec![1, 2],
            isr: vec![1, 2],
            offline_replicas: vec![],
        };
        let topic = Topic {
            name: "t".into(),
            id: types::Uuid::ZERO,
            is_internal: false,
            partitions: vec![partition(0, 1), partition(1, 2)],
        };
        let mut shown = Cluster::default();
        shown.topics.insert("t".into(), Arc::new(topic));
        let silent = SilentBrokers { brokers: vec![2] };
        let corrected = silent.corrected(&shown);
        let states = corrected.topics["t"].partitions.iter().map(|it| {
            assert_eq!((&*it.isr, &*it.offline_replicas), (&[1][..], &[2][..]));
            PartitionHealth::of(it.leader, &it.replicas, &it.isr, Some(1))
        });
        assert_eq!(
            states.collect::<Vec<_>>(),
            [PartitionHealth::AtMinIsr, PartitionHealth::Offline]
        );
        assert_eq!(shown.topics["t"].partitions[1].leader, 2);
    }
}
