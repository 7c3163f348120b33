//! A log directory that has failed, while a thread still waits for its disk.

use std::sync::mpsc;
use std::thread;

use storage::disk::fault::{DiskFault, DiskOperation};
use storage::{LogConfig, ValidatedBatch};
use tokio::time::timeout;
use types::{LeaderEpoch, TopicPartition};

use super::replicas::elect;
use super::*;
use crate::background::housekeeping::HousekeepingThreads;
use crate::executor::threads::ThreadFailureHandler;
use crate::lifecycle::heartbeat::BrokerLifecycleState;
use crate::observer::load::load;

const PARTITION_COUNT: i32 = 50;

/// Appends to a partition and never comes back from the disk, until the sender is dropped.
fn hang(broker: &TestBroker, id: TopicId) -> mpsc::Sender<()> {
    let (release, held) = mpsc::channel::<()>();
    let (hangs, has_begun) = mpsc::channel::<()>();
    broker.disk.meanwhile(DiskOperation::Write, move || {
        hangs.send(()).expect("awaited");
        held.recv().expect_err("dropped");
    });
    let partition = broker.state.core.partitions.get(id, 0).expect("a replica");
    thread::spawn(move || partition.append(None, &batch(&["a"]), false, true, START_MS));
    has_begun.recv().expect("hangs");
    release
}

/// The sync of another partition fails on the same disk.
fn fail(broker: &TestBroker, id: TopicId) {
    let partition = broker.state.core.partitions.get(id, 1).expect("a replica");
    let appended = partition.append(None, &batch(&["a"]), false, true, START_MS);
    appended.expect("written");
    broker
        .disk
        .plan(Some(DiskOperation::Sync), 0, 1, DiskFault::Errno(5));
    let flushed = partition.log().lock().flush();
    assert!(flushed.expect_err("a failing disk").is_offline());
}

#[tokio::test]
async fn a_scrape_waits_for_no_disk_that_hangs_and_tells_of_one_that_has_failed() {
    let broker = TestBroker::start().await;
    let id = broker.create_topic("t", PARTITION_COUNT).await;
    let _release = hang(&broker, id);
    let hanging = broker.scrape().await;
    assert_eq!(hanging.count("kafka_log_log_size"), 49);
    hanging.has(&[("offlinelogdirectorycount", 0), ("offlinereplicacount", 0)]);
    fail(&broker, id);
    broker.scrape().await.has(&[
        ("offlinelogdirectorycount", 1),
        (r#"log_dir_offline{dir="/data"}"#, 1),
        ("offlinereplicacount", PARTITION_COUNT),
    ]);
}

#[tokio::test]
async fn decisions_are_carried_out_while_somebody_waits_for_a_failed_disk() {
    let broker = TestBroker::start().await;
    let id = broker.create_topic("t", PARTITION_COUNT).await;
    let _release = hang(&broker, id);
    fail(&broker, id);
    let decisions = async {
        broker.apply(vec![elect(id, 1, 1)]).await;
        broker.set_topic_config("t", "retention.ms", "1000").await;
        let removed = v1::RemoveTopic {
            topic_id: id.0.as_bytes().to_vec().into(),
        };
        broker.apply(vec![removed.into()]).await;
        broker.state.retire_all();
    };
    let applied = timeout(testkit::TIMEOUT, decisions).await;
    applied.expect("without waiting for the disk");
    assert!(broker.state.core.partitions.all().is_empty());
}

#[tokio::test]
async fn a_partition_that_waits_for_a_failed_disk_keeps_no_other_from_being_stopped() {
    let broker = TestBroker::start().await;
    let id = broker.create_topic("t", PARTITION_COUNT).await;
    let _release = hang(&broker, id);
    fail(&broker, id);
    let lifecycle_state = Arc::new(BrokerLifecycleState::new());
    let housekeeping = HousekeepingThreads::start(
        &broker.state,
        &lifecycle_state,
        &ThreadFailureHandler::new(drop),
    );
    let others = (1..PARTITION_COUNT).map(|index| broker.state.core.partitions.get(id, index));
    let others: Vec<_> = others.map(|it| it.expect("a replica")).collect();
    let stopped = async {
        while others.iter().any(|it| it.elected_epoch().is_some()) {
            tokio::task::yield_now().await;
        }
    };
    let stopped = timeout(testkit::TIMEOUT, stopped).await;
    stopped.expect("all but the one that waits");
    drop(housekeeping);
}

#[tokio::test]
async fn of_two_logs_a_start_opens_the_one_in_the_directory_that_the_metadata_name() {
    let clock = Arc::new(ManualClock::at(START_MS));
    let disk = FaultDisk::new(clock.clone());
    let ids = [3, 4].map(|i| DirectoryId(Uuid::from_bytes([i; 16])));
    let paths = ["/a", "/b"].map(PathBuf::from);
    let open = |range: std::ops::Range<usize>| {
        let deps = LogDeps {
            disk: Arc::new(disk.clone()),
            clock: clock.clone(),
        };
        let options = LogDirsOptions {
            paths: paths[range.clone()].to_vec(),
            cluster_id: "cluster".to_owned(),
            node_id: NodeId(1),
            recovery_threads_per_dir: 1,
            new_directory_ids: ids[range].to_vec(),
            foreign_names: Vec::new(),
        };
        LogDirs::open(options, deps).expect("opened")
    };
    let (id, name) = (topic_id("t"), TopicPartition::new("t", 0));
    for (i, record_count) in [3, 2].into_iter().enumerate() {
        let log = open(i..i + 1).create_log(&name, id, LogConfig::default(), None);
        let records = ValidatedBatch::new(&batch(&["a", "b", "c"][..record_count]));
        let appended = log
            .expect("created")
            .lock()
            .append_as_leader(&[records.expect("a batch")], LeaderEpoch(0));
        appended.expect("appended");
    }
    let placed = v1::Partition {
        topic_id: id.0.as_bytes().to_vec().into(),
        replicas: vec![1],
        isr: vec![1],
        leader: Some(1),
        directories: vec![ids[1].0.as_bytes().to_vec().into()],
        ..v1::Partition::default()
    };
    let records = [register(1), topic("t", id), placed.into()];
    let (image, _) = replay(&MetadataImage::empty(), 0, &records).expect("replays");
    let mut options = options(&[], &disk, &clock);
    options.log_dirs = Arc::new(open(0..2));
    let state = BrokerState::new(options, None);
    load(&state, image).expect("loaded");
    assert_eq!(state.core.log_dirs.directory_of(&name), Some(ids[1]));
    let log = state.core.log_dirs.log(&name).expect("open");
    assert_eq!(log.lock().log_end_offset(), 2);
}
