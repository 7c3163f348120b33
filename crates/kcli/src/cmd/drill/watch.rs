//! Watches the cluster through the metadata of its live brokers, many times a second: leaders, ISRs, and which
//! brokers are unfenced. Only changes are recorded.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::{Address, Admin, Client, Settings};
use lab::drill::{DrillEvent, DrillEventKind};
use protocol::Str;
use protocol::messages::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseTopic,
};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use crate::output::note;

const LOOK_EVERY: Duration = Duration::from_millis(10);
const QUORUM_EVERY: Duration = Duration::from_millis(100);
/// After this time without an answer, another broker is asked.
const ANSWER_MAX: Duration = Duration::from_millis(400);
/// The largest number of changes that are recorded.
const EVENTS_MAX: usize = 10_000;

/// The cluster as a broker's metadata shows it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct ObservedCluster {
    /// Unfenced brokers.
    pub(super) brokers: BTreeSet<i32>,
    /// Partitions of the topic.
    pub(super) partitions: BTreeMap<i32, ObservedPartition>,
}

/// One partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ObservedPartition {
    pub(super) leader: i32,
    pub(super) epoch: i32,
    pub(super) isr: Vec<i32>,
    pub(super) replicas: usize,
}

impl ObservedCluster {
    /// Whether every partition has a leader and all its replicas in sync.
    pub(super) fn is_whole(&self) -> bool {
        let is_whole = |p: &ObservedPartition| p.leader >= 0 && p.isr.len() == p.replicas;
        !self.partitions.is_empty() && self.partitions.values().all(is_whole)
    }

    /// The differences between this picture and a later one.
    pub(super) fn changes_to(&self, now: &Self) -> Vec<DrillEventKind> {
        let mut changes = Vec::new();
        if *self == Self::default() {
            return changes;
        }
        let gone = self.brokers.difference(&now.brokers);
        changes.extend(gone.map(|id| DrillEventKind::Fenced { node: *id }));
        let back = now.brokers.difference(&self.brokers);
        changes.extend(back.map(|id| DrillEventKind::Unfenced { node: *id }));
        for (partition, is) in &now.partitions {
            let Some(was) = self.partitions.get(partition) else {
                continue;
            };
            // A broker with older metadata than the former one shows an old leader.
            if is.epoch < was.epoch {
                continue;
            }
            if is.leader != was.leader {
                changes.push(DrillEventKind::Leader {
                    partition: *partition,
                    from: was.leader,
                    to: is.leader,
                    epoch: is.epoch,
                });
            }
            let sorted = |isr: &[i32]| {
                let mut isr = isr.to_vec();
                isr.sort_unstable();
                isr
            };
            if sorted(&is.isr) != sorted(&was.isr) {
                changes.push(DrillEventKind::Isr {
                    partition: *partition,
                    isr: sorted(&is.isr),
                });
            }
        }
        if now.is_whole() && !self.is_whole() {
            changes.push(DrillEventKind::Whole);
        }
        changes
    }

    fn of(response: &MetadataResponse) -> Option<Self> {
        let topic = response
            .topics
            .first()
            .filter(|topic| topic.error_code == 0)?;
        let partitions = topic.partitions.iter().map(|partition| {
            let picture = ObservedPartition {
                leader: partition.leader_id,
                epoch: partition.leader_epoch,
                isr: partition.isr_nodes.clone(),
                replicas: partition.replica_nodes.len(),
            };
            (partition.partition_index, picture)
        });
        let brokers = response.brokers.iter().map(|broker| broker.node_id);
        Some(Self {
            brokers: brokers.filter(|id| !is_out(topic, *id)).collect(),
            partitions: partitions.collect(),
        })
    }
}

/// Whether a listed broker is out of service. Brokers list a fenced one a little longer, but with all its replicas
/// offline.
fn is_out(topic: &MetadataResponseTopic, broker: i32) -> bool {
    let mut hosted = topic
        .partitions
        .iter()
        .filter(|partition| partition.replica_nodes.contains(&broker))
        .peekable();
    hosted.peek().is_some() && hosted.all(|one| one.offline_replicas.contains(&broker))
}

/// Polls the brokers' metadata and records the changes.
#[derive(Debug, Clone)]
pub(super) struct MetadataWatcher {
    /// The client whose credentials the connections use.
    pub(super) client: Client,
    pub(super) settings: Settings,
    /// The brokers' addresses, beginning with those that the fault will not hit.
    pub(super) addresses: Vec<Address>,
    pub(super) topic: String,
    pub(super) zero: Instant,
    pub(super) stop: CancellationToken,
    pub(super) is_quiet: bool,
}

impl MetadataWatcher {
    /// Watches brokers and partitions until stopped.
    pub(super) async fn cluster(self, current: watch::Sender<ObservedCluster>) -> Vec<DrillEvent> {
        let mut events = Vec::new();
        let mut last = ObservedCluster::default();
        let mut admin: Option<Admin> = None;
        let mut next_address = 0;
        let request = MetadataRequest {
            topics: Some(vec![MetadataRequestTopic {
                name: Some(Str::from(self.topic.as_str())),
                ..MetadataRequestTopic::default()
            }]),
            ..MetadataRequest::default()
        };
        while !self.stop.is_cancelled() {
            let Some(asked) = &admin else {
                admin = self.connect(next_address).await;
                next_address += 1;
                if admin.is_none() {
                    self.pause(LOOK_EVERY).await;
                }
                continue;
            };
            match timeout(ANSWER_MAX, asked.raw(None, &request)).await {
                Ok(Ok(response)) => {
                    if let Some(now) = ObservedCluster::of(&response) {
                        self.tell(last.changes_to(&now), &mut events);
                        last = now.clone();
                        current.send_replace(now);
                    }
                }
                Ok(Err(_)) | Err(_) => admin = None,
            }
            self.pause(LOOK_EVERY).await;
        }
        events
    }

    /// Watches which node is the active controller, until stopped.
    pub(super) async fn quorum(self) -> Vec<DrillEvent> {
        let mut events = Vec::new();
        let (mut last, mut admin, mut next_address) = (None, None, 0);
        while !self.stop.is_cancelled() {
            let Some(asked) = &admin else {
                admin = self.connect(next_address).await;
                next_address += 1;
                if admin.is_none() {
                    self.pause(QUORUM_EVERY).await;
                }
                continue;
            };
            match timeout(ANSWER_MAX, Admin::describe_quorum(asked)).await {
                Ok(Ok(quorum)) if quorum.leader_id >= 0 => {
                    let now = (quorum.leader_id, quorum.leader_epoch);
                    if last.is_some_and(|last| last != now) {
                        let what = DrillEventKind::Controller {
                            node: quorum.leader_id,
                            epoch: quorum.leader_epoch,
                        };
                        self.tell(vec![what], &mut events);
                    }
                    last = Some(now);
                }
                Ok(Ok(_)) => {}
                Ok(Err(_)) | Err(_) => admin = None,
            }
            self.pause(QUORUM_EVERY).await;
        }
        events
    }

    async fn connect(&self, nth: usize) -> Option<Admin> {
        let address = self.addresses.get(nth % self.addresses.len().max(1))?;
        let mut config = self.settings.client.clone();
        config.bootstrap = vec![address.clone()];
        config.connect_timeout = ANSWER_MAX;
        config.request_timeout = ANSWER_MAX;
        config.api_timeout = ANSWER_MAX;
        let connected = timeout(ANSWER_MAX, self.client.connect_again_with(config)).await;
        connected.ok()?.ok().map(Admin::new)
    }

    async fn pause(&self, time: Duration) {
        // The loop checks both conditions, so the result does not matter.
        drop(timeout(time, self.stop.cancelled()).await);
    }

    fn tell(&self, changes: Vec<DrillEventKind>, events: &mut Vec<DrillEvent>) {
        let at = self.zero.elapsed();
        for what in changes {
            if events.len() >= EVENTS_MAX {
                return;
            }
            let event = DrillEvent { at, what };
            if !self.is_quiet {
                note(&event.to_string());
            }
            events.push(event);
        }
    }
}

#[cfg(test)]
mod tests {
    use protocol::messages::metadata::{MetadataResponseBroker, MetadataResponsePartition};

    use super::*;

    fn picture(brokers: &[i32], leader: i32, epoch: i32, isr: &[i32]) -> ObservedCluster {
        let partition = ObservedPartition {
            leader,
            epoch,
            isr: isr.to_vec(),
            replicas: 3,
        };
        ObservedCluster {
            brokers: brokers.iter().copied().collect(),
            partitions: BTreeMap::from([(0, partition)]),
        }
    }

    #[test]
    fn a_failover_is_told_in_its_parts() {
        let before = picture(&[1, 2, 3], 1, 5, &[1, 2, 3]);
        let after = picture(&[2, 3], 2, 6, &[3, 2]);
        let expected = [
            DrillEventKind::Fenced { node: 1 },
            DrillEventKind::Leader {
                partition: 0,
                from: 1,
                to: 2,
                epoch: 6,
            },
            DrillEventKind::Isr {
                partition: 0,
                isr: vec![2, 3],
            },
        ];
        assert_eq!(before.changes_to(&after), expected);
        let healed = picture(&[1, 2, 3], 2, 6, &[3, 2, 1]);
        let last = after.changes_to(&healed).pop();
        assert_eq!(last, Some(DrillEventKind::Whole));
    }

    #[test]
    fn a_fenced_broker_that_is_listed_a_little_longer_is_gone() {
        let listed = |node_id| MetadataResponseBroker {
            node_id,
            ..MetadataResponseBroker::default()
        };
        let partition = |offline: &[i32]| MetadataResponsePartition {
            replica_nodes: vec![1, 2],
            offline_replicas: offline.to_vec(),
            ..MetadataResponsePartition::default()
        };
        let brokers = |partitions| {
            let topic = MetadataResponseTopic {
                partitions,
                ..MetadataResponseTopic::default()
            };
            let response = MetadataResponse {
                brokers: vec![listed(1), listed(2), listed(3)],
                topics: vec![topic],
                ..MetadataResponse::default()
            };
            let picture = ObservedCluster::of(&response).expect("a picture");
            picture.brokers.into_iter().collect::<Vec<_>>()
        };
        assert_eq!(brokers(vec![partition(&[1]), partition(&[1])]), [2, 3]);
        // One log directory of the broker has failed, so some of its replicas are online.
        assert_eq!(brokers(vec![partition(&[1]), partition(&[])]), [1, 2, 3]);
    }

    #[test]
    fn old_news_of_a_broker_that_lags_is_no_change() {
        let new = picture(&[1, 2, 3], 2, 6, &[2, 3]);
        let old = picture(&[1, 2, 3], 1, 5, &[1, 2, 3]);
        assert!(
            !new.changes_to(&old)
                .iter()
                .any(|what| matches!(what, DrillEventKind::Leader { .. }))
        );
    }

    #[test]
    fn the_first_picture_is_no_change() {
        let changes = ObservedCluster::default().changes_to(&picture(&[1], 1, 5, &[1, 2, 3]));
        assert!(changes.is_empty(), "{changes:?}");
    }
}
