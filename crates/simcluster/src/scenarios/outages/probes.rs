//! Clients that measure the cluster's outages, and not their own timeouts: each follows a leader change at once.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::{Admin, ProducerConfig, TransactionConfig, TransactionalProducer};
use futures_util::future::{join_all, try_join_all};
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic,
};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::records::{BatchBuilder, Compression};
use tokio::sync::watch;
use tokio::time::sleep;

use types::{
    OFFSETS_TOPIC, PartitionIndex, ProducerIdAndEpoch, TRANSACTIONS_TOPIC, TopicPartition,
};

use crate::cluster::SimCluster;
use crate::raw_requests::{commit_at, produce_request, request_once};

pub(super) const TOPIC: &str = "orders";
/// The pause after a success. It does not count as an outage.
const PROBE_INTERVAL: Duration = Duration::from_millis(300);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

type PartitionLeaders = BTreeMap<(String, PartitionIndex), i32>;

/// The longest wait for a success, by the topic that the operation writes to.
pub(super) type MeasuredOutages = BTreeMap<&'static str, Duration>;

/// A producer, a group and a transactional producer for each partition number.
pub(super) struct OutageProbes(Vec<OutageProbe>);

struct OutageProbe {
    admin: Admin,
    topic: &'static str,
    index: PartitionIndex,
    /// A group ID or transactional ID that belongs to the partition `index`.
    id: String,
    producer: Option<ProducerIdAndEpoch>,
    waiting_since: Cell<Duration>,
    longest_wait: Cell<Duration>,
}

impl OutageProbes {
    /// [`TOPIC`] and the internal topics must have `partition_count` partitions.
    pub(super) async fn connect(cluster: &SimCluster, partition_count: u8) -> Result<Self> {
        let connect = async |topic, letter: u8| {
            let (admin, id) = (cluster.admin().await?, char::from(letter).to_string());
            let mut producer = None;
            if topic == TRANSACTIONS_TOPIC {
                let (client, config) = (admin.client().clone(), TransactionConfig::new(&*id));
                let init = TransactionalProducer::init(client, ProducerConfig::default(), config);
                producer = Some(init.await?.identity());
            } else if topic == OFFSETS_TOPIC {
                let offsets = [(TopicPartition::new(TOPIC, 0), 0.into())];
                admin.alter_offsets(&id, &offsets).await?;
            }
            anyhow::Ok(OutageProbe {
                admin,
                topic,
                // The hash of a single letter is its code.
                index: (letter % partition_count).into(),
                id,
                producer,
                waiting_since: Cell::default(),
                longest_wait: Cell::default(),
            })
        };
        let probes = (b'a'..b'a' + partition_count).flat_map(|letter| {
            [TOPIC, OFFSETS_TOPIC, TRANSACTIONS_TOPIC].map(|topic| connect(topic, letter))
        });
        Ok(Self(try_join_all(probes).await?))
    }

    /// Runs the probes until `fault` returns. They take the leaders from `healthy_broker`.
    pub(super) async fn measure(
        &self,
        (admin, healthy_broker): (&Admin, i32),
        fault: impl Future<Output = ()>,
    ) -> MeasuredOutages {
        let leaders = watch::Sender::default();
        tokio::select! {
            () = fault => {}
            _ = join_all(self.0.iter().map(|probe| probe.run(&leaders))) => {}
            () = poll_leaders(admin, healthy_broker, &leaders) => {}
        }
        let mut outages = MeasuredOutages::new();
        for probe in &self.0 {
            probe.end_wait();
            let longest = outages.entry(probe.topic).or_default();
            *longest = probe.longest_wait.take().max(*longest);
        }
        outages
    }
}

async fn poll_leaders(admin: &Admin, broker: i32, leaders: &watch::Sender<PartitionLeaders>) {
    loop {
        // A broker without a lease may close the connection.
        if let Ok(view) = admin.client().all_topics_from(broker).await {
            let current = view.topics.values().flat_map(|topic| {
                (topic.partitions.iter())
                    .map(|partition| ((topic.name.to_string(), partition.index), partition.leader))
            });
            leaders.send_replace(current.collect());
        }
        sleep(RETRY_INTERVAL).await;
    }
}

impl OutageProbe {
    async fn run(&self, leaders: &watch::Sender<PartitionLeaders>) {
        let (mut leaders, key) = (leaders.subscribe(), (self.topic.to_owned(), self.index));
        self.waiting_since.set(simos::now());
        loop {
            let leader = leaders.borrow().get(&key).copied();
            let attempt = async {
                if self.attempt(leader).await.is_ok() {
                    self.end_wait();
                    self.waiting_since.set(simos::now() + PROBE_INTERVAL);
                    sleep(PROBE_INTERVAL).await;
                } else {
                    sleep(RETRY_INTERVAL).await;
                }
            };
            tokio::select! {
                () = attempt => {}
                _ = leaders.wait_for(|leaders| leaders.get(&key).copied() != leader) => {}
            }
        }
    }

    fn end_wait(&self) {
        let wait = simos::now().saturating_sub(self.waiting_since.get());
        if wait > PROBE_INTERVAL {
            tracing::info!("{}-{} has waited for {wait:?}", self.topic, self.index);
        }
        self.longest_wait.set(self.longest_wait.get().max(wait));
    }

    async fn attempt(&self, leader: Option<i32>) -> Result<()> {
        let leader = leader.filter(|id| *id >= 0).context("no leader")?;
        let code = if let Some(producer) = self.producer {
            self.commit_transaction(leader, producer).await?
        } else if self.topic == OFFSETS_TOPIC {
            commit_at(&self.admin, leader, &self.id, -1, String::new()).await?
        } else {
            self.produce(leader).await?
        };
        ensure!(code == 0, "error {code}");
        Ok(())
    }

    async fn produce(&self, leader: i32) -> Result<i16> {
        let batch = BatchBuilder::new(Compression::None);
        let request = produce_request(TOPIC, self.index, batch)?;
        let response = request_once(&self.admin, leader, &request, 11).await?;
        let mut topics = response.responses.iter();
        let partition = topics.find_map(|topic| topic.partition_responses.first());
        Ok(partition.context("the response is empty")?.error_code)
    }

    /// The transaction has no records, but the next one can begin only after its marker is committed.
    async fn commit_transaction(&self, leader: i32, producer: ProducerIdAndEpoch) -> Result<i16> {
        let add = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.id.as_str().into(),
            v3_and_below_producer_id: producer.id.0,
            v3_and_below_producer_epoch: producer.epoch.0,
            v3_and_below_topics: vec![AddPartitionsToTxnTopic {
                name: TOPIC.into(),
                partitions: vec![0, 1, 2],
            }],
            ..AddPartitionsToTxnRequest::default()
        };
        let added = request_once(&self.admin, leader, &add, 3).await?;
        let mut topics = added.results_by_topic_v3_and_below.iter();
        let partition = topics.find_map(|topic| topic.results_by_partition.first());
        ensure!(partition.is_some_and(|result| result.partition_error_code == 0));
        let end = EndTxnRequest {
            transactional_id: self.id.as_str().into(),
            producer_id: producer.id.0,
            producer_epoch: producer.epoch.0,
            committed: true,
        };
        Ok(request_once(&self.admin, leader, &end, 3).await?.error_code)
    }
}
