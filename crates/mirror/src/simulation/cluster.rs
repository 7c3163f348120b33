//! A simulated cluster: its topics, the offsets of one group, and the delays and failures of its requests.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use client::Address;
use client::admin::GroupType;
use client::metadata::{Partition, Topic};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::sync::Notify;
use tokio::time::sleep;
use types::{ErrorCode, Offset, TopicPartition, Uuid};

use super::log::SimulatedLog;

/// The only broker of a cluster. An election gives it a new leader epoch.
pub(super) const NODE_ID: i32 = 1;
/// The only group.
pub(super) const GROUP: &str = "g";
/// No request is delayed for longer.
pub(super) const DELAY_MAX: Duration = Duration::from_millis(1500);

thread_local! {
    /// The clusters of the run on this thread, by host name.
    static CLUSTERS: RefCell<BTreeMap<String, Arc<SimulatedCluster>>> = RefCell::default();
}

/// A cluster that simulated clients can connect to.
#[derive(Debug)]
pub(super) struct SimulatedCluster {
    pub(super) host: String,
    pub(super) state: Mutex<ClusterContents>,
    /// Notified when a log changes, to complete the fetches that wait.
    pub(super) changed: Notify,
    /// Notified for each request to either cluster, so that faults can strike between any two.
    pub(super) requested: Arc<Notify>,
}

/// What a cluster stores, and how it behaves at the moment.
#[derive(Debug)]
pub(super) struct ClusterContents {
    pub(super) random: StdRng,
    pub(super) logs: BTreeMap<String, SimulatedLog>,
    pub(super) group_type: GroupType,
    pub(super) group_offsets: BTreeMap<TopicPartition, Offset>,
    /// The leader epoch that the group has committed with its offsets.
    pub(super) group_leader_epoch: Option<i32>,
    /// False for brokers before 2.8.
    pub(super) has_topic_ids: bool,
    /// Whether new topics get `message.timestamp.type=LogAppendTime`.
    pub(super) stamps_records: bool,
    pub(super) is_down: bool,
    pub(super) rejects_appends_to: Option<&'static str>,
    /// The metadata names no leader for this topic.
    pub(super) offline_topic: Option<&'static str>,
    held_response: Option<Duration>,
    /// The percentage of requests that are delayed, and half as many fail.
    pub(super) trouble_percent: u32,
    pub(super) request_count: u64,
    pub(super) fetch_count: u64,
}

impl SimulatedCluster {
    /// Creates a cluster, which replaces the one with this host name on this thread.
    pub(super) fn register(host: &str, seed: u64, requested: &Arc<Notify>) -> Arc<Self> {
        let cluster = Arc::new(Self {
            host: host.to_owned(),
            state: Mutex::new(ClusterContents {
                random: StdRng::seed_from_u64(seed),
                logs: BTreeMap::new(),
                group_type: GroupType::Classic,
                group_offsets: BTreeMap::new(),
                group_leader_epoch: None,
                has_topic_ids: true,
                stamps_records: false,
                is_down: false,
                rejects_appends_to: None,
                offline_topic: None,
                held_response: None,
                trouble_percent: 0,
                request_count: 0,
                fetch_count: 0,
            }),
            changed: Notify::new(),
            requested: Arc::clone(requested),
        });
        CLUSTERS.with_borrow_mut(|all| all.insert(host.to_owned(), Arc::clone(&cluster)));
        cluster
    }

    /// Makes the host name unknown. Connections that exist stay open.
    pub(super) fn unregister(host: &str) {
        CLUSTERS.with_borrow_mut(|all| all.remove(host));
    }

    /// Lets clients reach this cluster under another host name too, as through a second broker.
    pub(super) fn add_host(self: &Arc<Self>, host: &str) {
        CLUSTERS.with_borrow_mut(|all| all.insert(host.to_owned(), Arc::clone(self)));
    }

    /// The cluster with this host name.
    pub(super) fn at(host: &str) -> Option<Arc<Self>> {
        CLUSTERS.with_borrow(|all| all.get(host).cloned())
    }

    /// The time that a message or a replication takes.
    pub(super) fn delay(&self) -> Duration {
        let state = &mut *self.state.lock();
        if state.random.random_ratio(state.trouble_percent, 100) {
            state.random.random_range(Duration::ZERO..DELAY_MAX)
        } else {
            Duration::from_millis(state.random.random_range(1..8))
        }
    }

    /// Fails if the cluster is down, or if the connection breaks by chance.
    pub(super) fn check_connection(&self) -> client::Result<()> {
        self.requested.notify_waiters();
        let state = &mut *self.state.lock();
        state.request_count += 1;
        if state.is_down || state.random.random_ratio(state.trouble_percent, 200) {
            return Err(client::Error::Disconnected {
                address: Address::new(&*self.host, 1),
                reason: "simulated".to_owned(),
            });
        }
        Ok(())
    }

    pub(super) fn hold_next_response(&self, delay: Duration) {
        self.state.lock().held_response = Some(delay);
    }

    /// Serves a request at once, and delays the response.
    pub(super) async fn serve<T>(
        &self,
        request: impl FnOnce(&mut ClusterContents) -> Result<T, ErrorCode>,
    ) -> client::Result<T> {
        let connected = self.check_connection();
        let response = connected.and_then(|()| request(&mut self.state.lock()).map_err(error));
        let held = self.state.lock().held_response.take();
        sleep(held.unwrap_or_else(|| self.delay())).await;
        response
    }
}

/// The error with which the client reports an error code.
pub(super) fn error(code: ErrorCode) -> client::Error {
    client::Error::refused(code.to_wire(), None, "a simulated request".to_owned())
}

impl ClusterContents {
    pub(super) fn create_topic(&mut self, name: &str, is_compacted: bool) -> Result<(), ErrorCode> {
        if self.logs.contains_key(name) {
            return Err(ErrorCode::TopicAlreadyExists);
        }
        let mut log = SimulatedLog::new(Uuid::from_bytes(self.random.random()), is_compacted);
        log.stamps_records = self.stamps_records;
        self.logs.insert(name.to_owned(), log);
        Ok(())
    }

    /// Deletes a topic, and with it the offsets that groups have committed for it.
    pub(super) fn delete_topic(&mut self, name: &str) {
        self.logs.remove(name);
        self.group_offsets
            .retain(|partition, _offset| *partition.topic != *name);
    }

    pub(super) fn log(&mut self, name: &str) -> Result<&mut SimulatedLog, ErrorCode> {
        let log = self.logs.get_mut(name);
        log.ok_or(ErrorCode::UnknownTopicOrPartition)
    }

    /// The log that a request names. Without topic IDs, a recreated topic passes for the former one.
    pub(super) fn log_of(&mut self, topic: &Topic) -> Result<&mut SimulatedLog, ErrorCode> {
        let log = self.log(&topic.name)?;
        if topic.id.is_zero() || topic.id == log.id {
            Ok(log)
        } else {
            Err(ErrorCode::UnknownTopicId)
        }
    }

    pub(super) fn metadata(&self, name: &str) -> Option<Arc<Topic>> {
        let log = self.logs.get(name)?;
        Some(Arc::new(Topic {
            name: name.into(),
            id: if self.has_topic_ids {
                log.id
            } else {
                Uuid::ZERO
            },
            is_internal: name.starts_with("__"),
            partitions: (0..=log.extra_partition_count)
                .map(|index| Partition {
                    index,
                    leader: if self.offline_topic == Some(name) {
                        -1
                    } else {
                        NODE_ID
                    },
                    leader_epoch: log.leader_epoch(),
                    replicas: vec![NODE_ID],
                    isr: vec![NODE_ID],
                    offline_replicas: Vec::new(),
                })
                .collect(),
        }))
    }
}
