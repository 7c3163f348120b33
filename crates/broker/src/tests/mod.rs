//! A broker on real sockets with a disk in memory; the test is the controller and hands it records.

mod absent;
mod access;
mod admission;
mod audit;
mod balancer;
mod between_images;
mod cleaner;
mod client_metrics;
mod coordinators;
mod deletion;
mod directory_moves;
mod empty_batches;
mod expiry;
mod failed_disk;
mod fairness;
mod fetch;
mod former_leader;
mod frames;
mod full_directory;
mod groups;
mod housekeeping;
mod life;
mod long_poll;
mod measured;
mod mirror_append;
mod missing;
mod nearest;
mod offline_log;
mod offsets;
mod pair;
mod private_calls;
mod produce;
mod read_committed;
mod replicas;
mod settings;
mod share_state;
mod tiered_reads;
mod tiered_replicas;
mod transactions;
mod validation;
mod who_leads;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use config::properties::Properties;
use config::server::{ServerConfig, StartupContext};
use metadata::{MetadataDelta, MetadataImage, MetadataRecord, replay, v1};
use net::client::{ClientConnection, ClientConnectionOptions};
use net::server::{
    ConnectionContext, ListenerLimits, RequestService as _, ServiceReply, SocketServer, bind,
};
use parking_lot::Mutex;
use protocol::frame::{RequestHeader, encode_request};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::messages::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, TopicProduceData,
};
use protocol::records::{BatchBuilder, Compression, split_batches};
use protocol::{RecordSet, Request};
use rpc::ControllerClient;
use rpc::client::{ClientConfig, ControllerEndpoint};
use storage::disk::FaultDisk;
use storage::{LogDeps, LogDirs, LogDirsOptions};
use tokio_util::sync::CancellationToken;
use types::{
    DirectoryId, ErrorCode, ManualClock, NodeId, ProducerEpoch, ProducerId, TopicId, Uuid,
};

use crate::api::KafkaService;
use crate::broker_core::BrokerOptions;
use crate::loggers::RuntimeLoggerManager;
use crate::state::BrokerState;

/// When the tests begin, in wall-clock milliseconds.
const START_MS: i64 = 1_700_000_000_000;

/// For a timeout of the broker that the test does not want to reach: longer than [`testkit::TIMEOUT`].
const PATIENT_MS: i32 = 600_000;

/// A request without its length, in a buffer of its own.
fn frame_of<R: Request>(request: &R, api_version: i16) -> Bytes {
    let header = RequestHeader {
        api_key: R::KEY,
        api_version,
        correlation_id: 1,
        client_id: Some("test".into()),
    };
    let frame = encode_request(&header, request).expect("encoded");
    Bytes::copy_from_slice(&frame.to_bytes()[4..])
}

/// The broker under test is node 1; the others exist in metadata alone.
pub(crate) struct TestBroker {
    pub(crate) state: Arc<BrokerState>,
    clock: Arc<ManualClock>,
    disk: FaultDisk,
    address: SocketAddr,
    image: Mutex<MetadataImage>,
    stop: CancellationToken,
}

impl Drop for TestBroker {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

impl TestBroker {
    pub(crate) async fn start() -> Self {
        Self::start_with(&[]).await
    }

    /// With more keys of `server.properties`.
    async fn start_with(properties: &[(&str, &str)]) -> Self {
        Self::start_changed(properties, |_state| ()).await
    }

    /// The test may change the state before anything runs.
    async fn start_changed(
        properties: &[(&str, &str)],
        change: impl FnOnce(&mut BrokerState),
    ) -> Self {
        let clock = Arc::new(ManualClock::at(START_MS));
        let disk = FaultDisk::new(clock.clone());
        let mut state = BrokerState::new(options(properties, &disk, &clock), None);
        change(Arc::get_mut(&mut state).expect("not shared yet"));
        state.core.read_barrier.open();
        let listener = bind(SocketAddr::from(([127, 0, 0, 1], 0))).expect("bound");
        let address = listener.local_addr().expect("bound");
        let stop = CancellationToken::new();
        let service = Arc::new(KafkaService::new(Arc::clone(&state)));
        let server = SocketServer::new("PLAINTEXT", ListenerLimits::default(), service);
        tokio::spawn(server.serve(listener, stop.clone()));
        tokio::spawn({
            let (state, stop) = (Arc::clone(&state), stop.clone());
            async move { state.core.timers.get().run(stop).await }
        });
        for coordinator in state.coordinator_runtimes.clone() {
            tokio::spawn(coordinator.run(Arc::clone(&state.coordinators), stop.clone()));
        }
        tokio::spawn(crate::schema_registry::unload_on_resignation(
            Arc::clone(&state),
            stop.clone(),
        ));
        let broker = Self {
            state,
            clock,
            disk,
            address,
            image: Mutex::new(MetadataImage::empty()),
            stop,
        };
        broker.apply((1..=3).map(register).collect()).await;
        broker
    }

    /// The controller commits an entry and the broker acts on it.
    async fn apply(&self, records: Vec<MetadataRecord>) {
        let (image, delta) = {
            let mut image = self.image.lock();
            let (newer, delta) = replay(&image, image.offset() + 1, &records).expect("replays");
            *image = newer.clone();
            (newer, delta)
        };
        self.apply_image(image, delta).await;
    }

    async fn apply_image(&self, image: MetadataImage, delta: MetadataDelta) {
        let state = Arc::clone(&self.state);
        let applied = tokio::task::spawn_blocking(move || state.apply(image, &delta));
        applied.await.expect("applied");
    }

    /// What the broker does with a frame from a connection that was opened then.
    fn dispatch(&self, frame: Bytes, opened: Option<tokio::time::Instant>) -> ServiceReply {
        let connection = ConnectionContext {
            id: 1,
            peer: self.address,
            local: self.address,
            listener: "PLAINTEXT".into(),
            opened,
            principal: None,
            has_delegation_token: false,
            entry: None,
        };
        KafkaService::new(Arc::clone(&self.state)).dispatch(&connection, frame)
    }

    /// The active controller hears a heartbeat that is sent now.
    fn is_heard(&self, session: std::time::Duration) {
        let heard = replication::LeaseRenewal {
            sent: types::Clock::uptime(&*self.clock),
            session,
            is_fenced: false,
            proven_offset: Some(0),
        };
        self.state.core.lease.on_answer(heard, 0);
    }

    fn is_valid(&self) -> bool {
        self.state
            .core
            .lease
            .is_valid(&*self.state.core.clock, &self.state.core.metadata_cache)
    }

    fn wants_fencing(&self) -> bool {
        self.state.replication.wants_fencing()
    }

    /// A topic with one replica per partition, led here.
    async fn create_topic(&self, name: &str, partition_count: i32) -> TopicId {
        let id = topic_id(name);
        let mut records = vec![topic(name, id)];
        records.extend((0..partition_count).map(|index| partition(id, index, &[1], &[1], 1)));
        self.apply(records).await;
        id
    }

    /// A topic with one partition on all three nodes, led here.
    pub(crate) async fn create_replicated(&self, name: &str, isr: &[i32]) -> TopicId {
        let id = topic_id(name);
        self.apply(vec![topic(name, id), partition(id, 0, &[1, 2, 3], isr, 1)])
            .await;
        id
    }

    pub(crate) async fn set_topic_config(&self, name: &str, key: &str, value: &str) {
        let config = v1::Config {
            resource_type: v1::ResourceType::Topic.into(),
            resource_name: name.to_owned(),
            key: key.to_owned(),
            value: Some(value.to_owned()),
        };
        self.apply(vec![config.into()]).await;
    }

    async fn client(&self) -> Client {
        Client {
            connection: connect(self.address).await,
            names: self
                .image
                .lock()
                .topics()
                .map(|t| (t.name().to_string(), t.id()))
                .collect(),
        }
    }
}

fn options(
    properties: &[(&str, &str)],
    disk: &FaultDisk,
    clock: &Arc<ManualClock>,
) -> BrokerOptions {
    let deps = LogDeps {
        disk: Arc::new(disk.clone()),
        clock: clock.clone(),
    };
    let config = Arc::new(server_config(properties));
    let dirs = LogDirsOptions {
        paths: config.log_dirs.clone(),
        cluster_id: "cluster".to_owned(),
        node_id: NodeId(1),
        recovery_threads_per_dir: 1,
        new_directory_ids: (9..)
            .take(config.log_dirs.len())
            .map(|byte| DirectoryId(Uuid::from_bytes([byte; 16])))
            .collect(),
        foreign_names: Vec::new(),
    };
    let log_dirs = LogDirs::open(dirs, deps).expect("an empty disk");
    let (connector, _nobody) = rpc::transport::in_process();
    let endpoint = ControllerEndpoint {
        node_id: None,
        connector,
    };
    BrokerOptions {
        config,
        cluster_id: Some("cluster".to_owned()),
        incarnation_id: None,
        log_dirs: Arc::new(log_dirs),
        controllers: ControllerClient::new(vec![endpoint], ClientConfig::default()),
        inter_broker_tls: None,
        dialler: rpc::transport::NodeDialler::default(),
        clock: clock.clone(),
        metrics: Arc::default(),
        loggers: Arc::new(RuntimeLoggerManager::detached()),
    }
}

pub(crate) fn server_config(properties: &[(&str, &str)]) -> ServerConfig {
    let mut all = Properties::default();
    all.set("node.id", "1");
    all.set("listeners", "PLAINTEXT://127.0.0.1:0");
    all.set("log.dirs", "/data");
    for (key, value) in properties {
        all.set(*key, *value);
    }
    let context = StartupContext {
        host_name: "localhost".to_owned(),
        has_file: false,
    };
    ServerConfig::new(all, &context).expect("a good configuration")
}

fn register(id: i32) -> MetadataRecord {
    let listener = v1::Listener {
        name: "PLAINTEXT".to_owned(),
        host: format!("host{id}"),
        port: 9092,
        security_protocol: 0,
    };
    v1::RegisterBroker {
        broker_id: id,
        incarnation: vec![u8::try_from(id).expect("small"); 16].into(),
        listeners: vec![listener],
        fenced: false,
        ..v1::RegisterBroker::default()
    }
    .into()
}

/// An id that depends on the name alone.
fn topic_id(name: &str) -> TopicId {
    let mut bytes = [7; 16];
    for (byte, letter) in bytes.iter_mut().zip(name.bytes()) {
        *byte = letter;
    }
    TopicId(Uuid::from_bytes(bytes))
}

fn topic(name: &str, id: TopicId) -> MetadataRecord {
    v1::Topic {
        name: name.to_owned(),
        topic_id: id.0.as_bytes().to_vec().into(),
        ..v1::Topic::default()
    }
    .into()
}

fn partition(
    id: TopicId,
    index: i32,
    replicas: &[i32],
    isr: &[i32],
    leader: i32,
) -> MetadataRecord {
    v1::Partition {
        topic_id: id.0.as_bytes().to_vec().into(),
        index,
        replicas: replicas.to_vec(),
        isr: isr.to_vec(),
        leader: Some(leader),
        leader_epoch: 0,
        ..v1::Partition::default()
    }
    .into()
}

async fn connect(address: SocketAddr) -> ClientConnection {
    let options = ClientConnectionOptions {
        client_id: Some("test".into()),
        connect_timeout: testkit::TIMEOUT,
        request_timeout: testkit::TIMEOUT,
        ..ClientConnectionOptions::default()
    };
    let host = address.ip().to_string();
    let connected = ClientConnection::connect(&host, address.port(), options).await;
    connected.expect("connected")
}

/// A client with shorthands for what tests ask.
struct Client {
    connection: ClientConnection,
    names: BTreeMap<String, TopicId>,
}

impl Client {
    async fn call<R: Request>(&self, request: &R, version: i16) -> R::Response {
        self.connection
            .request(request, version)
            .await
            .expect("a response")
    }

    /// Whether the broker closes the connection instead of answering.
    async fn is_closed_by<R: Request>(&self, request: &R, version: i16) -> bool {
        match self.connection.send(request, version) {
            Ok(response) => response.await.is_err(),
            Err(_) => true,
        }
    }

    fn id_of(&self, topic: &str) -> Uuid {
        self.names.get(topic).map_or(Uuid::ZERO, |id| id.0)
    }

    fn produce_request(
        &self,
        topic: &str,
        partition: i32,
        acks: i16,
        records: Option<Bytes>,
    ) -> ProduceRequest {
        ProduceRequest {
            transactional_id: None,
            acks,
            timeout_ms: PATIENT_MS,
            topic_data: vec![TopicProduceData {
                name: topic.into(),
                topic_id: self.id_of(topic),
                partition_data: vec![PartitionProduceData {
                    index: partition,
                    records: records.map(RecordSet::from),
                }],
            }],
        }
    }

    async fn produce_at(
        &self,
        version: i16,
        topic: &str,
        acks: i16,
        records: Bytes,
    ) -> PartitionProduceResponse {
        let request = self.produce_request(topic, 0, acks, Some(records));
        let response = self.call(&request, version).await;
        response.responses[0].partition_responses[0].clone()
    }

    async fn produce(&self, topic: &str, records: Bytes) -> PartitionProduceResponse {
        self.produce_at(13, topic, -1, records).await
    }

    fn fetch_request(&self, topic: &str, partition: i32, offset: i64) -> FetchRequest {
        FetchRequest {
            replica_id: -1,
            max_wait_ms: 0,
            min_bytes: 1,
            max_bytes: 50 << 20,
            session_epoch: -1,
            topics: vec![FetchTopic {
                topic: topic.into(),
                topic_id: self.id_of(topic),
                partitions: vec![FetchPartition {
                    partition,
                    current_leader_epoch: -1,
                    fetch_offset: offset,
                    last_fetched_epoch: -1,
                    log_start_offset: -1,
                    partition_max_bytes: 1 << 20,
                    ..FetchPartition::default()
                }],
            }],
            ..FetchRequest::default()
        }
    }

    async fn fetch(&self, topic: &str, offset: i64) -> PartitionData {
        let request = self.fetch_request(topic, 0, offset);
        let response = self.call(&request, 17).await;
        assert_eq!(response.error_code, 0);
        response.responses[0].partitions[0].clone()
    }

    /// The values of all records from an offset on, and their offsets.
    async fn read_all(&self, topic: &str) -> Vec<(i64, Bytes)> {
        let mut read = Vec::new();
        let mut offset = self.fetch(topic, 0).await.log_start_offset;
        loop {
            let answer = self.fetch(topic, offset).await;
            assert_code(answer.error_code, ErrorCode::None);
            let records = answer.records.unwrap_or_default().to_bytes();
            if records.is_empty() {
                return read;
            }
            for batch in split_batches(records) {
                let batch = batch.expect("a batch");
                batch.check_crc().expect("a sound batch");
                for record in batch.records(1 << 20).expect("records") {
                    let record = record.expect("a record");
                    let at = batch.header.base_offset + i64::from(record.offset_delta);
                    read.push((at, record.value.unwrap_or_default()));
                }
                offset = batch.header.next_offset();
            }
        }
    }
}

#[track_caller]
fn assert_code(code: i16, expected: ErrorCode) {
    assert_eq!(ErrorCode::from_wire(code), Some(expected));
}

/// A batch of values without keys, stamped with the tests' start.
fn batch(values: &[&str]) -> Bytes {
    built(BatchBuilder::new(Compression::None), values)
}

fn compressed(compression: Compression, values: &[&str]) -> Bytes {
    built(BatchBuilder::new(compression), values)
}

/// A batch of an idempotent producer.
fn sequenced(producer: i64, epoch: i16, sequence: i32, values: &[&str]) -> Bytes {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_producer(ProducerId(producer), ProducerEpoch(epoch), sequence);
    built(builder, values)
}

fn built(mut builder: BatchBuilder, values: &[&str]) -> Bytes {
    for (i, value) in (0..).zip(values) {
        builder
            .append(START_MS + i, None, Some(value.as_bytes()), &[])
            .expect("appended");
    }
    builder.build().expect("built").bytes
}
