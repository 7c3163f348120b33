//! Two brokers that replicate over real connections. The test is the controller of both.

use std::time::Duration;

use rpc::replication::listen;
use rpc::transport::TransportConfig;
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};
use types::{BrokerEpoch, LeaderEpoch, Offset};

use super::replicas::elect;
use super::*;
use crate::background::BackgroundDeps;
use crate::background::cleaner::clean_once;
use crate::background::flusher::LogFlusherThreads;
use crate::executor::threads::ThreadFailureHandler;
use crate::lifecycle::inter_broker::InterBrokerAcceptor;
use crate::lifecycle::rpc_handler::BrokerRpcHandler;
use crate::partition::{Partition, PartitionAccessError};
use crate::replica;

/// One of the two. Its connections are refused until it serves.
pub(super) struct Node {
    pub(super) state: Arc<BrokerState>,
    listener: Option<TcpListener>,
    pub(super) address: SocketAddr,
    pub(super) clock: Arc<ManualClock>,
    pub(super) disk: FaultDisk,
    image: Mutex<MetadataImage>,
    stop: CancellationToken,
    _flusher: LogFlusherThreads,
}

impl Drop for Node {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

impl Node {
    async fn new(id: i32) -> Self {
        let clock = Arc::new(ManualClock::at(START_MS));
        let disk = FaultDisk::new(clock.clone());
        let id = id.to_string();
        let state = BrokerState::new(options(&[("node.id", &id)], &disk, &clock), None);
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("bound");
        let flusher = LogFlusherThreads::start(
            &BackgroundDeps::new(&state),
            &state.core.sync_queues,
            &ThreadFailureHandler::new(|error| panic!("{error}")),
        );
        Self {
            state,
            clock,
            disk,
            _flusher: flusher.expect("started"),
            address: listener.local_addr().expect("bound"),
            listener: Some(listener),
            image: Mutex::new(MetadataImage::empty()),
            stop: CancellationToken::new(),
        }
    }

    fn send(&self) {
        let (state, stop) = (Arc::clone(&self.state), self.stop.clone());
        tokio::spawn(replica::send_to_followers(
            Arc::clone(&state.replication),
            stop,
        ));
    }

    pub(super) fn receive(&mut self) {
        let (preface, connections) = InterBrokerAcceptor::pair(Arc::clone(&self.state));
        let (listener, incoming, _others) = listen(&TransportConfig::bulk(), connections);
        let listener = listener.serving(Arc::new(BrokerRpcHandler(Arc::clone(&self.state))));
        let (state, stop) = (Arc::clone(&self.state), self.stop.clone());
        tokio::spawn(replica::receive(
            Arc::clone(&state.replication),
            incoming,
            stop.clone(),
        ));
        let (state, stopped) = (Arc::clone(&self.state), self.stop.clone());
        tokio::spawn(async move { state.core.timers.get().run(stopped).await });
        let stopped = stop.clone();
        tokio::spawn(async move { listener.run(&stopped).await });
        let kafka = Arc::new(KafkaService::new(Arc::clone(&self.state)));
        let server = SocketServer::new("PLAINTEXT", ListenerLimits::default(), kafka);
        let server = server.with_preface(Arc::new(preface));
        let listener = self.listener.take().expect("not served yet");
        tokio::spawn(server.serve(listener, stop));
    }

    pub(super) async fn apply(&self, records: &[MetadataRecord]) {
        let (image, delta) = {
            let mut image = self.image.lock();
            let (newer, delta) = replay(&image, image.offset() + 1, records).expect("replays");
            *image = newer.clone();
            (newer, delta)
        };
        if let Some(own) = image.broker(self.state.core.node_id()) {
            self.state.core.set_broker_epoch(own.epoch);
        }
        let state = Arc::clone(&self.state);
        let applied = tokio::task::spawn_blocking(move || state.apply(image, &delta));
        applied.await.expect("applied");
    }

    pub(super) fn partition(&self) -> Arc<Partition> {
        let partitions = &self.state.core.partitions;
        partitions.get_by_name("t", 0).expect("a replica")
    }

    pub(super) fn produce(&self, records: &Bytes) {
        let appended = self
            .partition()
            .append(None, records, false, true, START_MS);
        appended.expect("appended");
    }

    pub(super) fn position(&self) -> (Offset, Offset) {
        let partition = self.partition();
        let end = partition.log().lock().log_end_offset();
        (end, partition.high_watermark())
    }

    fn bytes(&self) -> Bytes {
        let reader = self.partition().log().lock().reader();
        let mut all = Vec::new();
        let mut offset = reader.log_start_offset();
        loop {
            let end = reader.log_end_offset();
            let read = reader.read(offset, 1 << 20, end, true).expect("readable");
            if read.bytes.is_empty() {
                return all.into();
            }
            offset = read.next_offset;
            all.extend_from_slice(&read.bytes);
        }
    }
}

pub(super) struct Pair {
    pub(super) leader: Node,
    pub(super) follower: Node,
}

impl Pair {
    /// Broker 1 leads a partition that broker 2 follows; broker 2 does not listen yet.
    pub(super) async fn new() -> Self {
        Self::on_disks(|_leader, _follower| {}).await
    }

    /// The same with what the disks of both have already.
    pub(super) async fn on_disks(prepare: impl FnOnce(&FaultDisk, &FaultDisk)) -> Self {
        let pair = Self {
            leader: Node::new(1).await,
            follower: Node::new(2).await,
        };
        prepare(&pair.leader.disk, &pair.follower.disk);
        pair.leader.send();
        let id = topic_id("t");
        pair.apply(&[pair.registration(1, 1), pair.registration(2, 2)])
            .await;
        pair.apply(&[topic("t", id), partition(id, 0, &[1, 2], &[1, 2], 1)])
            .await;
        pair
    }

    pub(super) async fn apply(&self, records: &[MetadataRecord]) {
        self.follower.apply(records).await;
        self.leader.apply(records).await;
    }

    pub(super) fn registration(&self, id: i32, incarnation: u8) -> MetadataRecord {
        let node = if id == 1 {
            &self.leader
        } else {
            &self.follower
        };
        let listener = v1::Listener {
            name: "PLAINTEXT".to_owned(),
            host: node.address.ip().to_string(),
            port: node.address.port().into(),
            security_protocol: 0,
        };
        v1::RegisterBroker {
            broker_id: id,
            incarnation: vec![incarnation; 16].into(),
            listeners: vec![listener],
            fenced: false,
            ..v1::RegisterBroker::default()
        }
        .into()
    }

    /// Both have everything, and know it.
    pub(super) async fn agrees_at(&self, end: Offset) {
        self.ends_at(end).await;
        assert_eq!(self.leader.bytes(), self.follower.bytes());
    }

    /// Both logs end there, and they know it.
    pub(super) async fn ends_at(&self, end: Offset) {
        let agrees = async {
            while [self.leader.position(), self.follower.position()] != [(end, end); 2] {
                sleep(Duration::from_millis(2)).await;
            }
        };
        timeout(testkit::TIMEOUT, agrees).await.expect("in time");
    }
}

#[tokio::test]
async fn records_and_the_high_watermark_reach_the_follower() {
    let mut pair = Pair::new().await;
    pair.follower.receive();
    for end in 1..=20 {
        pair.leader.produce(&batch(&["a", "b"]));
        pair.agrees_at(2 * end).await;
    }
}

#[tokio::test]
async fn a_follower_far_behind_catches_up_while_records_keep_coming() {
    let mut pair = Pair::new().await;
    let large = "x".repeat(900_000);
    let large = batch(&[&large]);
    for _ in 0..16 {
        pair.leader.produce(&large);
    }
    assert_eq!(pair.leader.partition().high_watermark(), 0);
    pair.follower.receive();
    for _ in 0..50 {
        pair.leader.produce(&batch(&["a"]));
        sleep(Duration::from_millis(5)).await;
    }
    pair.agrees_at(66).await;
}

#[tokio::test]
async fn a_quota_holds_back_recent_records_until_the_replica_is_in_sync() {
    let config = |resource_type: v1::ResourceType, name: &str, key: String, value: &str| {
        MetadataRecord::from(v1::Config {
            resource_type: resource_type.into(),
            resource_name: name.to_owned(),
            key,
            value: Some(value.to_owned()),
        })
    };
    let isr = |partition_epoch, nodes: &[i32]| {
        MetadataRecord::from(v1::PartitionChange {
            topic_id: topic_id("t").0.as_bytes().to_vec().into(),
            index: 0,
            partition_epoch,
            isr: Some(v1::NodeList {
                nodes: nodes.to_vec(),
            }),
            ..v1::PartitionChange::default()
        })
    };
    let throttled_by = async |side: &str, node: &str| {
        let mut pair = Pair::new().await;
        let key = |name| format!("{side}.replication.throttled.{name}");
        pair.apply(&[
            config(v1::ResourceType::Broker, node, key("rate"), "1"),
            config(
                v1::ResourceType::Topic,
                "t",
                key("replicas"),
                &format!("0:{node}"),
            ),
            isr(1, &[1]),
        ])
        .await;
        for _ in 0..3 {
            pair.leader.produce(&batch(&["a"]));
        }
        pair.follower.receive();
        let first_batch = async {
            while pair.follower.position().0 == 0 {
                sleep(Duration::from_millis(2)).await;
            }
        };
        timeout(testkit::TIMEOUT, first_batch)
            .await
            .expect("in time");
        // The second batch is due after a minute.
        assert_eq!(pair.follower.position().0, 1, "{side}");
        pair.apply(&[isr(2, &[1, 2])]).await;
        pair.leader.produce(&batch(&["b"]));
        pair.agrees_at(4).await;
    };
    tokio::join!(throttled_by("leader", "1"), throttled_by("follower", "2"));
}

#[tokio::test]
async fn a_follower_describes_its_producers_and_checks_the_leader_epoch_first() {
    let mut pair = Pair::new().await;
    pair.follower.receive();
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_producer(ProducerId(7), ProducerEpoch(0), 0);
    builder
        .append(START_MS, None, Some(b"v"), &[])
        .expect("appended");
    pair.leader.produce(&builder.build().expect("built").bytes);
    pair.agrees_at(1).await;
    let (led, followed) = (pair.leader.partition(), pair.follower.partition());
    let producers = followed.producers().expect("a follower responds");
    assert_eq!(
        (producers.len(), producers),
        (1, led.producers().expect("led"))
    );

    for (epoch, expected) in [
        (0, PartitionAccessError::NotLeader),
        (1, PartitionAccessError::NewerEpoch),
    ] {
        let epoch = LeaderEpoch(epoch);
        assert_eq!(followed.readable(epoch).err(), Some(expected));
        assert_eq!(
            followed.epoch_end(epoch, LeaderEpoch(0)).err(),
            Some(expected)
        );
    }
}

#[tokio::test]
async fn other_tasks_run_while_a_follower_gets_a_record_of_very_many_partitions() {
    const COUNT: i32 = 500;
    let (mut pair, id) = (Pair::new().await, topic_id("t"));
    let more = (1..COUNT).map(|index| partition(id, index, &[1, 2], &[1, 2], 1));
    pair.apply(&Vec::from_iter(more)).await;
    for partition in pair.leader.state.core.partitions.all() {
        let appended = partition.append(None, &batch(&["a"]), false, true, START_MS);
        appended.expect("appended");
    }
    // A leader has nothing in memory of what was written before its epoch.
    let elected = (0..COUNT).map(|index| v1::PartitionChange {
        topic_id: id.0.as_bytes().to_vec().into(),
        index,
        partition_epoch: 1,
        leader: Some(1),
        ..v1::PartitionChange::default()
    });
    pair.apply(&Vec::from_iter(elected.map(Into::into))).await;
    pair.follower.receive();
    let (disk, followed) = (&pair.leader.disk, pair.follower.state.core.partitions.all());
    let (first, mut most) = (disk.calls(), 0);
    let lacks_record = |it: &Arc<Partition>| it.log().lock().log_end_offset() == 0;
    let copied = async {
        while followed.iter().any(lacks_record) {
            let before = disk.calls();
            tokio::task::yield_now().await;
            most = most.max(disk.calls() - before);
        }
    };
    timeout(Duration::from_mins(1), copied)
        .await
        .expect("in time");
    let all = disk.calls() - first;
    assert!(
        all >= 500 && most < all / 3,
        "{most} of {all} calls in one turn"
    );
}

#[tokio::test]
async fn an_elected_replica_raises_its_high_watermark_to_its_log_start_offset() {
    let pair = Pair::new().await;
    pair.leader.produce(&batch(&["a", "b", "c"]));
    let elected = pair.follower.partition();
    {
        let mut log = elected.log().lock();
        log.append_as_follower(pair.leader.bytes()).expect("copied");
        log.increment_log_start(2).expect("moved");
    }
    pair.apply(&[change(1, &[1, 2], &[1, 2], Some(2))]).await;
    assert_eq!(elected.high_watermark(), 2);
}

#[tokio::test]
async fn a_follower_begins_within_a_batch_where_its_leader_does() {
    let mut pair = Pair::new().await;
    pair.leader.produce(&batch(&["a", "b", "c"]));
    pair.leader.produce(&batch(&["d"]));
    let partition = pair.leader.partition();
    pair.apply(&[change(1, &[1, 2], &[1], None)]).await;
    partition.delete_before(Some(2)).expect("deleted");
    pair.follower.receive();
    pair.agrees_at(4).await;
    pair.leader.produce(&batch(&["e"]));
    pair.agrees_at(5).await;
    assert_eq!(pair.follower.partition().log_start_offset(), 2);
}

#[tokio::test]
async fn another_process_of_the_follower_gets_a_stream_of_its_own() {
    let mut pair = Pair::new().await;
    pair.follower.receive();
    pair.leader.produce(&batch(&["a"]));
    pair.agrees_at(1).await;
    let before = pair.follower.state.core.broker_epoch();
    pair.apply(&[pair.registration(2, 3)]).await;
    assert!(pair.follower.state.core.broker_epoch() > before);
    pair.leader.produce(&batch(&["b"]));
    pair.agrees_at(2).await;
    let partition = pair.leader.partition();
    assert!(before > BrokerEpoch::NONE && partition.is_led_for(NodeId(2)));
}

#[tokio::test]
async fn a_leader_that_hears_of_its_election_first_waits_for_its_follower() {
    let mut pair = Pair::new().await;
    pair.follower.receive();
    pair.leader.produce(&batch(&["a"]));
    pair.agrees_at(1).await;
    let elected = [elect(topic_id("t"), 1, 1)];
    pair.leader.apply(&elected).await;
    pair.leader.produce(&batch(&["b"]));
    sleep(Duration::from_millis(50)).await;
    assert_eq!(pair.follower.position(), (1, 1));
    pair.follower.apply(&elected).await;
    pair.agrees_at(2).await;
    let epoch = pair.follower.partition().readable_anywhere(LeaderEpoch(1));
    assert!(epoch.is_ok());
}

/// A batch of one record with that key.
fn keyed(key: &str) -> Bytes {
    let mut builder = BatchBuilder::new(Compression::None);
    let appended = builder.append(START_MS, Some(key.as_bytes()), Some(b"value"), &[]);
    appended.expect("appended");
    builder.build().expect("built").bytes
}

#[tokio::test]
async fn a_follower_copies_a_compacted_log_from_within_a_gap() {
    let mut pair = Pair::new().await;
    let configs = [
        ("cleanup.policy", "compact"),
        ("internal.segment.bytes", "400"),
    ];
    for (key, value) in configs {
        let config = v1::Config {
            resource_type: v1::ResourceType::Topic.into(),
            resource_name: "t".to_owned(),
            key: key.to_owned(),
            value: Some(value.to_owned()),
        };
        pair.apply(&[config.into()]).await;
    }
    // Only the leader is in sync, so that its high watermark goes on alone.
    let alone = v1::PartitionChange {
        topic_id: topic_id("t").0.as_bytes().to_vec().into(),
        index: 0,
        partition_epoch: 1,
        isr: Some(v1::NodeList { nodes: vec![1] }),
        ..v1::PartitionChange::default()
    };
    pair.apply(&[alone.into()]).await;
    for key in ["a", "b", "c"] {
        pair.leader.produce(&keyed(key));
    }
    // What the follower has of an earlier time, byte for byte.
    let earlier = pair.leader.bytes();
    let copied = pair
        .follower
        .partition()
        .log()
        .lock()
        .append_as_follower(earlier);
    assert_eq!(copied.expect("copied").last_offset, 2);
    for round in 0..20 {
        pair.leader.produce(&keyed(["a", "b", "c"][round % 3]));
    }
    let state = Arc::clone(&pair.leader.state);
    let compacted = tokio::task::spawn_blocking(move || {
        state.core.log_dirs.housekeep(START_MS, &|_| None);
        clean_once(&BackgroundDeps::new(&state))
    });
    assert!(compacted.await.expect("no panic"));
    let reader = pair.leader.partition().log().lock().reader();
    let next = reader
        .read(3, 100, 23, true)
        .expect("readable")
        .first_offset;
    assert!(next > 3, "there is a gap at 3");

    pair.follower.receive();
    let agrees = async {
        while pair.follower.position().0 != 23 {
            sleep(Duration::from_millis(2)).await;
        }
    };
    timeout(testkit::TIMEOUT, agrees).await.expect("in time");
    let (ours, theirs) = (pair.leader.bytes(), pair.follower.bytes());
    assert!(theirs.ends_with(&ours[ours.len() - 100..]));
    pair.leader.produce(&keyed("d"));
    let agrees = async {
        while pair.follower.position() != (24, 24) {
            sleep(Duration::from_millis(2)).await;
        }
    };
    timeout(testkit::TIMEOUT, agrees).await.expect("in time");
}

/// Other replicas of the partition, led by broker 1 in every case. Naming the leader begins another epoch.
pub(super) fn change(
    partition_epoch: i32,
    replicas: &[i32],
    isr: &[i32],
    leader: Option<i32>,
) -> MetadataRecord {
    let list = |nodes: &[i32]| {
        Some(v1::NodeList {
            nodes: nodes.to_vec(),
        })
    };
    v1::PartitionChange {
        topic_id: topic_id("t").0.as_bytes().to_vec().into(),
        index: 0,
        partition_epoch,
        replicas: list(replicas),
        isr: list(isr),
        leader,
        ..v1::PartitionChange::default()
    }
    .into()
}

#[tokio::test]
async fn a_replica_that_went_and_came_again_counts_by_its_new_log() {
    let mut pair = Pair::new().await;
    pair.follower.receive();
    pair.leader.produce(&batch(&["a"]));
    pair.agrees_at(1).await;
    let away = change(1, &[1], &[1], Some(1));
    let back = change(2, &[1, 2], &[1], None);
    for entry in [&away, &back] {
        pair.leader.apply(std::slice::from_ref(entry)).await;
    }
    // The follower still has the log that it is about to delete.
    sleep(Duration::from_millis(100)).await;
    let may_join = pair.leader.partition().propose_isr(
        Duration::from_secs(1),
        replication::IsrLimits::new(Duration::from_secs(30), Duration::from_secs(2)),
        &|_, _| true,
    );
    assert_eq!(may_join, None);
    for entry in [&away, &back] {
        pair.follower.apply(std::slice::from_ref(entry)).await;
    }
    pair.agrees_at(1).await;
}
