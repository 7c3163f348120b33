//! Stand-ins for the parts of crate `client` that read metadata, and fetch and produce records.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::{Deref, Range};
use std::sync::Arc;
use std::time::Duration;

use client::consumer::SliceRequest;
use client::metadata::{Broker, Cluster, Partition, Topic};
use client::producer::{Record, SealedBatch};
use client::{Config, ConsumerConfig, IsolationLevel, ProducerConfig, Result, Security};
use futures_util::future::{BoxFuture, join_all};
use parking_lot::Mutex;
use protocol::records::{Batch, BatchBuilder, Compression};
use rand::RngExt as _;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use types::{ErrorCode, Offset, TopicPartition};

use super::cluster::{NODE_ID, SimulatedCluster, error};
use super::log::{BatchVisibility, SimulatedLog};

/// Stands in for `client::Client`.
#[derive(Debug)]
pub(crate) struct SimulatedClient {
    pub(super) cluster: Arc<SimulatedCluster>,
    config: Config,
    /// The metadata cache, which may be out of date.
    topics: Mutex<BTreeMap<String, Arc<Topic>>>,
    appender: SimulatedAppender,
}

/// Stands in for `client::consumer::FetchOutcome`.
#[derive(Debug)]
pub(crate) struct SimulatedFetch {
    pub(crate) slices: Vec<(TopicPartition, Result<SimulatedSlice>)>,
    pub(crate) pause: Duration,
}

/// Stands in for `client::consumer::Slice`.
#[derive(Debug, Default)]
pub(crate) struct SimulatedSlice {
    pub(crate) span: Option<Range<Offset>>,
    pub(crate) batches: Vec<SimulatedBatch>,
}

/// Stands in for `client::consumer::FetchedBatch`.
#[derive(Debug)]
pub(crate) struct SimulatedBatch(Batch);

impl SimulatedBatch {
    pub(crate) fn into_batch(self) -> Batch {
        self.0
    }
}

/// Lets code that the simulation does not run compile against the real client.
impl Deref for SimulatedClient {
    type Target = client::Client;

    fn deref(&self) -> &client::Client {
        unreachable!("this request of the client is not simulated")
    }
}

impl From<client::Client> for SimulatedClient {
    fn from(_client: client::Client) -> Self {
        unreachable!("the simulation has no real connections")
    }
}

impl SimulatedClient {
    /// The real client, for a group member. Without this method, `clone` would copy the reference.
    pub(crate) fn clone(&self) -> client::Client {
        Deref::deref(self).clone()
    }

    pub(crate) async fn connect_with(config: Config, _security: &Security) -> Result<Self> {
        Self::connect(config).await
    }

    pub(crate) async fn connect_again_with(&self, config: Config) -> Result<Self> {
        Self::connect(config).await
    }

    pub(super) async fn connect(config: Config) -> Result<Self> {
        let mut addresses = config.bootstrap.iter();
        let cluster = addresses.find_map(|address| SimulatedCluster::at(&address.host));
        let cluster = cluster.expect("the flow names a simulated cluster");
        cluster.serve(|_state| Ok(())).await?;
        Ok(Self {
            appender: SimulatedAppender::new(&cluster),
            cluster,
            config,
            topics: Mutex::default(),
        })
    }

    pub(crate) const fn config(&self) -> &Config {
        &self.config
    }

    pub(crate) fn cluster(&self) -> Arc<Cluster> {
        let topics = self.topics.lock();
        let topics = topics.values();
        let broker = Broker {
            id: NODE_ID,
            address: client::Address::new(&*self.cluster.host, 1),
            rack: None,
        };
        Arc::new(Cluster {
            brokers: BTreeMap::from([(NODE_ID, broker)]),
            cluster_id: Some(self.cluster.host.clone()),
            topics: topics
                .map(|topic| (Arc::clone(&topic.name), Arc::clone(topic)))
                .collect(),
            ..Cluster::default()
        })
    }

    pub(crate) async fn all_topics(&self) -> Result<Arc<Cluster>> {
        let all = self.cluster.serve(|state| {
            let named = |name: &String| Some((name.clone(), state.metadata(name)?));
            Ok(state.logs.keys().filter_map(named).collect())
        });
        let all = all.await?;
        *self.topics.lock() = all;
        Ok(self.cluster())
    }

    pub(crate) async fn topic(&self, name: &str) -> Result<Arc<Topic>> {
        let cached = self.topics.lock().get(name).cloned();
        match cached {
            Some(topic) => Ok(topic),
            None => self.fresh_topic(name).await,
        }
    }

    pub(crate) async fn fresh_topic(&self, name: &str) -> Result<Arc<Topic>> {
        self.topics.lock().remove(name);
        let unknown = ErrorCode::UnknownTopicOrPartition;
        let topic = self
            .cluster
            .serve(|state| state.metadata(name).ok_or(unknown));
        let topic = topic.await?;
        self.topics
            .lock()
            .insert(name.to_owned(), Arc::clone(&topic));
        Ok(topic)
    }

    pub(crate) async fn epoch_end(
        &self,
        partition: &TopicPartition,
        leader: &Partition,
        leader_epoch: i32,
    ) -> Result<Offset> {
        let end = self.cluster.serve(|state| {
            let log = state.log(&partition.topic)?;
            check_epoch(leader, log)?;
            Ok(log.epoch_end(leader_epoch))
        });
        end.await
    }

    pub(crate) async fn fetch_once(
        &self,
        _node_id: i32,
        asked: &[SliceRequest],
        isolation_level: IsolationLevel,
        _bytes_max: i32,
    ) -> Result<SimulatedFetch> {
        self.fetch(asked, isolation_level, 16).await
    }

    pub(crate) async fn fetch_slices(
        &self,
        _node_id: i32,
        asked: &[SliceRequest],
        config: &ConsumerConfig,
    ) -> Result<SimulatedFetch> {
        let has_response = |request: &SliceRequest| {
            let slice = self.slice(request, config.isolation_level, 1);
            slice.map_or(true, |slice| slice.span.is_some())
        };
        self.cluster.state.lock().fetch_count += 1;
        if config.fetch_min_bytes > 1 {
            // Simulated records are so small that they never add up to a minimum.
            sleep(config.fetch_wait_max).await;
        } else if !asked.iter().any(has_response) {
            // The response is the same whether the wait ends by a change or by its timeout.
            drop(timeout(config.fetch_wait_max, self.cluster.changed.notified()).await);
        }
        self.fetch(asked, config.isolation_level, 3).await
    }

    /// Responses have a random number of batches, so that two mirrors pack the same records differently.
    async fn fetch(
        &self,
        asked: &[SliceRequest],
        isolation_level: IsolationLevel,
        batches_max: usize,
    ) -> Result<SimulatedFetch> {
        let count = self
            .cluster
            .state
            .lock()
            .random
            .random_range(1..=batches_max);
        let slices = asked.iter().map(|request| {
            let partition = TopicPartition::new(Arc::clone(&request.topic.name), request.partition);
            (
                partition,
                self.slice(request, isolation_level, count).map_err(error),
            )
        });
        let (slices, pause) = (slices.collect(), Duration::ZERO);
        self.cluster
            .serve(|_state| Ok(SimulatedFetch { slices, pause }))
            .await
    }

    fn slice(
        &self,
        request: &SliceRequest,
        isolation_level: IsolationLevel,
        count: usize,
    ) -> Result<SimulatedSlice, ErrorCode> {
        let mut state = self.cluster.state.lock();
        let log = state.log_of(&request.topic)?;
        let partition = request.topic.partition(request.partition);
        check_epoch(partition.ok_or(ErrorCode::UnknownTopicOrPartition)?, log)?;
        let (span, batches) = log.fetch(request.offset, isolation_level, count)?;
        let batches = batches.into_iter().map(SimulatedBatch).collect();
        Ok(SimulatedSlice { span, batches })
    }

    pub(crate) async fn appender(&self, _node_id: i32) -> Result<SimulatedAppender> {
        self.cluster.serve(|_state| Ok(self.appender.clone())).await
    }
}

fn check_epoch(known: &Partition, log: &SimulatedLog) -> Result<(), ErrorCode> {
    match known.leader_epoch.cmp(&log.leader_epoch()) {
        Ordering::Less => Err(ErrorCode::FencedLeaderEpoch),
        Ordering::Equal => Ok(()),
        Ordering::Greater => Err(ErrorCode::UnknownLeaderEpoch),
    }
}

/// Stands in for `client::producer::Appender`. Requests arrive in order, even after their sender was killed.
#[derive(Clone, Debug)]
pub(crate) struct SimulatedAppender {
    cluster: Arc<SimulatedCluster>,
    last_arrival: Arc<Mutex<Instant>>,
}

impl SimulatedAppender {
    fn new(cluster: &Arc<SimulatedCluster>) -> Self {
        Self {
            cluster: Arc::clone(cluster),
            last_arrival: Arc::new(Mutex::new(Instant::now())),
        }
    }

    pub(crate) fn append(
        &self,
        batches: Vec<SealedBatch>,
    ) -> impl Future<Output = Vec<Result<Offset>>> + Send + use<> {
        let sent = batches.into_iter().map(|sealed| {
            let batch = Batch::parse(&sealed.records.to_bytes());
            self.send(sealed.topic, batch.expect("the mirror sends whole batches"))
        });
        join_all(sent)
    }

    fn send(
        &self,
        topic: Arc<Topic>,
        batch: Batch,
    ) -> impl Future<Output = Result<Offset>> + use<> {
        let (cluster, mut last_arrival) = (Arc::clone(&self.cluster), self.last_arrival.lock());
        let behind_last = *last_arrival + Duration::from_millis(1);
        *last_arrival = behind_last.max(Instant::now() + cluster.delay());
        let arrival = *last_arrival;
        let request = tokio::spawn(async move {
            sleep_until(arrival).await;
            cluster.check_connection()?;
            let replicated_at = Instant::now() + cluster.delay();
            let (base_offset, leader_epoch, replicated_at) = {
                let mut state = cluster.state.lock();
                if state.rejects_appends_to == Some(&*topic.name) {
                    return Err(error(ErrorCode::NotEnoughReplicas));
                }
                let log = state.log_of(&topic).map_err(error)?;
                let appended = log.append(batch, BatchVisibility::Committed, replicated_at);
                (
                    appended.map_err(error)?,
                    log.leader_epoch(),
                    log.replicated_at(),
                )
            };
            sleep_until(replicated_at).await;
            let acknowledged = cluster.serve(|state| {
                let is_leader = state.log_of(&topic)?.leader_epoch() == leader_epoch;
                is_leader
                    .then_some(base_offset)
                    .ok_or(ErrorCode::NotLeaderOrFollower)
            });
            acknowledged.await
        });
        async move { request.await.expect("the request does not panic") }
    }
}

/// Stands in for `client::Producer`. It does not retry, so any record may be lost while a later one is written.
#[derive(Debug)]
pub(crate) struct SimulatedProducer(SimulatedAppender);

/// Stands in for `client::producer::Delivery`.
pub(crate) struct SimulatedDelivery(BoxFuture<'static, Result<Offset>>);

impl SimulatedProducer {
    pub(crate) fn new(client: &SimulatedClient, _config: ProducerConfig) -> Result<Self> {
        Ok(Self(SimulatedAppender::new(&client.cluster)))
    }

    pub(crate) async fn send(&self, record: &Record) -> Result<SimulatedDelivery> {
        let topic = self.0.cluster.state.lock().metadata(&record.topic);
        let Some(topic) = topic else {
            sleep(self.0.cluster.delay()).await;
            return Err(error(ErrorCode::UnknownTopicOrPartition));
        };
        let mut builder = BatchBuilder::new(Compression::None);
        let appended = builder.append(
            1,
            record.key.as_deref(),
            record.value.as_deref(),
            &record.headers,
        );
        appended.expect("the record is small");
        let batch = builder.build().expect("the batch has a record");
        Ok(SimulatedDelivery(Box::pin(self.0.send(topic, batch))))
    }
}

impl SimulatedDelivery {
    pub(crate) async fn wait(self) -> Result<Offset> {
        self.0.await
    }
}
