//! Fixed schedules for what the seeded runs leave out or cannot judge.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use protocol::records::{Batch, BatchBuilder, Compression};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use types::{ProducerIdAndEpoch, TopicPartition, Uuid};

use super::SimulatedClient;
use super::cluster::SimulatedCluster;
use super::invariants::serials;
use super::log::{BatchVisibility, FOREIGN, RecordSerial, batch_of};
use super::process::{MirrorProcess, flows};
use crate::anchors::{OffsetAnchor, OffsetAnchors, OffsetRun};
use crate::copy::FlowCopier;
use crate::flow_state::FlowState;
use crate::logs::PartitionLogs;
use crate::settings::FlowConfig;
use crate::topics::{TopicRoute, TopicRoutes};
use crate::verify::verify;
use crate::{AliasedCluster, ClusterPair, translate};

pub(super) const TOPIC: &str = "t";
pub(super) const COPY: &str = "A.t";
/// Long enough for a mirror to start, to copy a few records and to store its position.
pub(super) const SETTLE: Duration = Duration::from_secs(10);

/// Two clusters without faults, and the flow between them.
pub(super) struct QuietClusters {
    pub(super) source: Arc<SimulatedCluster>,
    pub(super) target: Arc<SimulatedCluster>,
    pub(super) flow: FlowConfig,
}

impl QuietClusters {
    pub(super) fn new() -> Self {
        let requested = Arc::default();
        let source = SimulatedCluster::register("a", 1, &requested);
        let target = SimulatedCluster::register("b", 2, &requested);
        source.state.lock().create_topic(TOPIC, false).unwrap();
        let [flow, _back] = flows(false);
        Self {
            source,
            target,
            flow,
        }
    }

    /// Appends one batch for each serial, with the serial as the key.
    pub(super) fn produce(&self, serials: RangeInclusive<RecordSerial>) {
        for serial in serials {
            let batch = batch_of(&[(serial, serial.to_string().into(), vec![b'v'])]);
            append_committed(&self.source, TOPIC, batch);
        }
        self.source.changed.notify_waiters();
    }

    pub(super) async fn start_mirror(&self) -> MirrorProcess {
        let mirror = MirrorProcess::start(&self.flow, Arc::new(|_note| ()));
        sleep(SETTLE).await;
        mirror
    }

    /// Runs a copier that sends each record in a batch of its own, and returns the number of records that it reports.
    pub(super) async fn run_copier(
        &self,
        meanwhile: impl AsyncFnOnce(&watch::Sender<TopicRoutes>),
    ) -> u64 {
        let pair = ClusterPair::connect(&self.flow).await.unwrap();
        let flow_state = Arc::new(FlowState::new(Arc::new(|_note| ())));
        let copier = FlowCopier::connect(&pair, &flow_state).await.unwrap();
        let (routes, watched) = watch::channel(TopicRoutes::new());
        let stop = CancellationToken::new();
        let running = tokio::spawn(copier.run(watched, stop.clone()));
        routes.send_replace(routes_with_batch_limit(10));
        meanwhile(&routes).await;
        sleep(SETTLE).await;
        stop.cancel();
        running.await.unwrap();
        flow_state.record_count()
    }

    /// Appends a record with the producer ID and the next sequence of a copy that only mirrors have written to.
    pub(super) fn append_as_other_mirror(&self, record: (RecordSerial, Vec<u8>, Vec<u8>)) {
        let mut state = self.target.state.lock();
        let copy = state.log(COPY).unwrap();
        let mut builder = BatchBuilder::new(Compression::None);
        let producer = ProducerIdAndEpoch::new(copy.records().next().unwrap().producer_id.0, 0);
        builder.set_producer(producer.id, producer.epoch, copy.end().try_into().unwrap());
        let (serial, key, value) = record;
        builder
            .append(serial, Some(&key), Some(&value), &[])
            .unwrap();
        drop(state);
        append_committed(&self.target, COPY, builder.build().unwrap());
    }

    pub(super) fn copied(&self) -> Vec<RecordSerial> {
        let mut state = self.target.state.lock();
        let copies = serials(state.log(COPY).unwrap());
        copies.map(|(_offset, serial)| serial).collect()
    }
}

pub(super) fn append_committed(cluster: &SimulatedCluster, topic: &str, batch: Batch) {
    let mut state = cluster.state.lock();
    let log = state.log(topic).unwrap();
    log.append(batch, BatchVisibility::Committed, Instant::now())
        .unwrap();
}

fn routes_with_batch_limit(batch_bytes_max: usize) -> TopicRoutes {
    let route = TopicRoute {
        ids: (Uuid::ZERO, Uuid::ZERO),
        partition_count: 1,
        is_compacted: false,
        batch_bytes_max,
    };
    TopicRoutes::from([(TOPIC.into(), route)])
}

/// Copies ten records ten times, and interrupts the copy one record later each time.
async fn assert_each_record_is_counted_once(
    interrupt: impl AsyncFn(&SimulatedCluster, &watch::Sender<TopicRoutes>),
) {
    let mut counts = Vec::new();
    for stored_count in 1..=10 {
        let clusters = QuietClusters::new();
        let target = &*clusters.target;
        target.state.lock().create_topic(COPY, false).unwrap();
        clusters.produce(1..=10);
        let count = clusters.run_copier(async |routes| {
            while target.state.lock().log(COPY).unwrap().end() < stored_count {
                let requested = target.requested.notified();
                tokio::time::timeout(SETTLE, requested).await.unwrap();
            }
            interrupt(target, routes).await;
        });
        counts.push(Box::pin(count).await);
        assert_eq!(clusters.copied(), Vec::from_iter(1..=10));
        let successor = clusters.run_copier(async |_routes| ());
        assert_eq!(Box::pin(successor).await, 0);
    }
    assert_eq!(counts, [10; 10]);
}

#[tokio::test(start_paused = true)]
async fn the_copier_counts_records_in_flight_when_max_message_bytes_changes() {
    assert_each_record_is_counted_once(async |_target, routes| {
        routes.send_replace(routes_with_batch_limit(usize::MAX));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn the_copier_counts_records_whose_acknowledgement_is_lost() {
    assert_each_record_is_counted_once(async |target, _routes| {
        target.state.lock().is_down = true;
        sleep(Duration::from_secs(1)).await;
        target.state.lock().is_down = false;
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn records_that_the_target_has_lost_are_copied_again_after_a_restart() {
    let clusters = QuietClusters::new();
    clusters.produce(1..=20);
    clusters.start_mirror().await.stop().await;
    clusters.target.state.lock().log(COPY).unwrap().elect(12);
    assert!(clusters.copied().len() <= 12);

    clusters.start_mirror().await.stop().await;
    assert_eq!(clusters.copied(), Vec::from_iter(1..=20));
}

#[tokio::test(start_paused = true)]
async fn retention_during_a_comparison_is_not_reported_as_a_difference() {
    let clusters = QuietClusters::new();
    clusters.produce(1..=200);
    clusters.start_mirror().await.stop().await;
    let pair = ClusterPair::connect(&clusters.flow).await.unwrap();
    // Each round deletes a few records of one log, one request later than the round before.
    for round in 1..=60 {
        let retention = async {
            for _ in 0..round / 2 {
                let requested = clusters.source.requested.notified();
                drop(tokio::time::timeout(SETTLE, requested).await);
            }
            let (cluster, topic) = if round % 2 == 0 {
                (&clusters.source, TOPIC)
            } else {
                (&clusters.target, COPY)
            };
            cluster.state.lock().log(topic).unwrap().trim(round * 3);
        };
        let comparison = Box::pin(verify(&pair, |_| true, |_, _| ()));
        let (verified, ()) = tokio::join!(comparison, retention);
        let findings = verified.unwrap().remove(0).findings.unwrap();
        let differences = (findings.missing, findings.extra_count);
        assert_eq!(differences, (None, 0), "round {round}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_fetch_waits_for_more_records_while_they_flow() {
    let clusters = QuietClusters::new();
    let _mirror = clusters.start_mirror().await;
    let before = clusters.source.state.lock().fetch_count;
    for serial in 1..=100 {
        clusters.produce(serial..=serial);
        sleep(Duration::from_millis(5)).await;
    }
    // A response takes at least 1 ms, and 4 ms on average. With the wait of 10 ms, no more than 46 fit into 500 ms.
    let fetch_count = clusters.source.state.lock().fetch_count - before;
    assert!(fetch_count <= 46, "{fetch_count} fetches");
    sleep(SETTLE).await;
    assert_eq!(clusters.copied(), Vec::from_iter(1..=100));
}

#[tokio::test(start_paused = true)]
async fn a_new_connection_does_not_need_the_bootstrap_broker() {
    QuietClusters::new().source.add_host("bootstrap");
    let config = client::Config::new(vec![client::Address::new("bootstrap", 1)]);
    let side = AliasedCluster::new("A", SimulatedClient::connect(config).await.unwrap());
    SimulatedCluster::unregister("bootstrap");

    let again = side.again().await.unwrap();
    assert!(again.topic(TOPIC).await.unwrap().is_some());
}

#[tokio::test(start_paused = true)]
async fn retention_does_not_excuse_a_key_that_a_tombstone_has_deleted() {
    let clusters = QuietClusters::new();
    clusters.produce(1..=4);
    clusters.start_mirror().await.stop().await;
    let pair = ClusterPair::connect(&clusters.flow).await.unwrap();
    let extra_count = async || {
        let verified = Box::pin(verify(&pair, |_| true, |_, _| ())).await;
        verified.unwrap().remove(0).findings.unwrap().extra_count
    };
    {
        let mut state = clusters.source.state.lock();
        let log = state.log(TOPIC).unwrap();
        (log.is_compacted, log.is_expiring_too) = (true, true);
        log.trim(2);
    }
    assert_eq!(extra_count().await, 0);

    let batch = batch_of(&[(5, b"deleted".to_vec(), vec![b'v'])]);
    append_committed(&clusters.target, COPY, batch);
    assert_eq!(extra_count().await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_group_that_lags_behind_the_start_of_the_copy_skips_no_record() {
    let mut clusters = QuietClusters::new();
    [clusters.flow, _] = flows(true);
    clusters.produce(1..=20);
    clusters.start_mirror().await.stop().await;
    clusters.target.state.lock().log(COPY).unwrap().trim(10);
    let _mirror = clusters.start_mirror().await;
    let [original, copy] = [TOPIC, COPY].map(|topic| TopicPartition::new(topic, 0));
    for offset in [2, 7, 10, 13, 16] {
        clusters.source.state.lock().group_offsets = [(original.clone(), offset)].into();
        sleep(SETTLE).await;
        let synced = clusters.target.state.lock().group_offsets[&copy];
        assert_eq!(synced, offset.max(10));
    }
}

#[tokio::test(start_paused = true)]
async fn a_translation_is_exact_after_retention_has_passed_its_anchor_in_both_logs() {
    for (source_start, copy_start) in [(6, 10), (10, 6), (0, 10), (10, 10)] {
        let clusters = QuietClusters::new();
        clusters.produce(1..=20);
        clusters.start_mirror().await.stop().await;
        (clusters.source.state.lock().log(TOPIC).unwrap()).trim(source_start);
        (clusters.target.state.lock().log(COPY).unwrap()).trim(copy_start);
        let pair = ClusterPair::connect(&clusters.flow).await.unwrap();
        let (partition, mut anchors) = (TopicPartition::new(TOPIC, 0), OffsetAnchors::default());
        anchors.push(OffsetRun::of_record(OffsetAnchor::ORIGIN));
        let logs = PartitionLogs::open(&pair, &partition).await.unwrap();
        let translated = translate::downstream(&logs, 15, &anchors, None);
        assert_eq!(Box::pin(translated).await.unwrap(), 15);
    }
}

#[tokio::test(start_paused = true)]
async fn retention_in_the_copy_during_a_start_duplicates_no_record() {
    for request_count in 0..30 {
        let clusters = QuietClusters::new();
        clusters.produce(1..=20);
        clusters.start_mirror().await.stop().await;
        // This copier has no position, so it compares the whole logs.
        let copier = clusters.run_copier(async |_routes| {
            for _ in 0..request_count {
                clusters.target.requested.notified().await;
            }
            clusters.target.state.lock().log(COPY).unwrap().trim(15);
        });
        Box::pin(copier).await;
        assert_eq!(clusters.copied(), Vec::from_iter(16..=20));
    }
}

/// Only the sequence of the same producer fences a late batch of an earlier mirror.
#[tokio::test(start_paused = true)]
async fn the_producer_continues_after_deleted_originals_and_a_foreign_record() {
    let clusters = QuietClusters::new();
    clusters.produce(1..=1);
    clusters.start_mirror().await.stop().await;
    append_committed(
        &clusters.target,
        COPY,
        batch_of(&[(FOREIGN, Vec::new(), Vec::new())]),
    );
    clusters.produce(2..=5);
    clusters.source.state.lock().log(TOPIC).unwrap().trim(5);
    clusters.start_mirror().await.stop().await;
    clusters.produce(6..=6);
    clusters.start_mirror().await.stop().await;

    let mut state = clusters.target.state.lock();
    let copies = Vec::from_iter(state.log(COPY).unwrap().records());
    assert_eq!(copies[2].producer_id, copies[0].producer_id);
}

#[tokio::test(start_paused = true)]
async fn a_late_batch_with_the_same_sequence_does_not_pass_for_a_new_record() {
    for copied_count in 1..=3 {
        let clusters = QuietClusters::new();
        clusters.produce(1..=1);
        clusters.start_mirror().await.stop().await;
        let _mirror = clusters.start_mirror().await;
        clusters.produce(2..=copied_count);
        sleep(SETTLE).await;
        // The source has lost this record since another mirror read it.
        clusters.append_as_other_mirror((8, b"lost".to_vec(), vec![b'v']));
        clusters.produce(9..=9);
        sleep(SETTLE).await;
        assert_eq!(clusters.copied().last(), Some(&9));
    }
}

#[tokio::test(start_paused = true)]
async fn a_key_that_another_mirror_has_left_with_an_old_value_is_copied_again() {
    for (serial, expected) in [(1, &[2, 3, 4, 1, 3, 4][..]), (3, &[2, 3, 4, 3])] {
        let clusters = QuietClusters::new();
        (clusters.source.state.lock().log(TOPIC).unwrap()).is_compacted = true;
        clusters.produce(2..=4);
        clusters.start_mirror().await.stop().await;
        clusters.append_as_other_mirror((serial, b"3".to_vec(), vec![b'v']));
        clusters.start_mirror().await.stop().await;
        assert_eq!(clusters.copied(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn equal_records_in_a_trimmed_copy_do_not_make_a_translation_too_late() {
    let clusters = QuietClusters::new();
    clusters.target.state.lock().stamps_records = true;
    let records =
        Vec::from_iter((1..=20).map(|serial| (serial, vec![u8::from(serial == 2)], Vec::new())));
    append_committed(&clusters.source, TOPIC, batch_of(&records));
    clusters.start_mirror().await.stop().await;
    clusters.target.state.lock().log(COPY).unwrap().trim(10);
    let pair = ClusterPair::connect(&clusters.flow).await.unwrap();
    let (partition, mut anchors) = (TopicPartition::new(TOPIC, 0), OffsetAnchors::default());
    // The first translation has no anchor.
    for offset in [5, 5, 15] {
        let logs = PartitionLogs::open(&pair, &partition).await.unwrap();
        let translated = translate::downstream(&logs, offset, &anchors, None);
        assert_eq!(Box::pin(translated).await.unwrap(), offset.max(10));
        anchors.push(OffsetRun::of_record(OffsetAnchor::ORIGIN));
    }
}
