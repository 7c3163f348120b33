//! Replicas whose segments were removed: who leads then, and where the records come from.

use std::ops::Range;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::Duration;

use rpc::AlterPartitionError;
use storage::disk::Disk;
use storage::{LastShutdown, Log, LogConfig, LogOpenOptions, ValidatedBatch};
use types::{LeaderEpoch, Offset, TopicPartition};

use super::offline_log::led_by_two;
use super::pair::{Node, Pair, change};
use super::*;
use crate::background::repairer::repair_partition;
use crate::background::scrubber::scrub_if_due;
use crate::executor::threads::StopSignal;
use crate::executor::throttler::IoThrottler;
use crate::partition::Partition;

/// Offsets in each segment, and how many segments there are.
const EACH: Offset = 10;
const COUNT: Offset = 6;
const END: Offset = EACH * COUNT;

/// Leaves a log of the partition on the disk, without these segments.
fn leave_log(disk: &FaultDisk, lost: &[Offset]) {
    let folder = PathBuf::from("/data/t-0");
    let options = LogOpenOptions {
        dir: folder.clone(),
        topic_partition: TopicPartition::new("t", 0),
        topic_id: Some(topic_id("t")),
        config: LogConfig {
            segment_bytes: 200,
            ..LogConfig::default()
        },
        recovery_point: 0,
        high_watermark: 0,
        clean_offset: None,
        log_start_offset: 0,
        shutdown: LastShutdown::Clean,
    };
    let deps = LogDeps {
        disk: Arc::new(disk.clone()),
        clock: Arc::new(ManualClock::at(START_MS)),
    };
    let (mut log, _) = Log::open(options, deps).expect("opened");
    let records = batch(&["a"; 10]);
    let records = ValidatedBatch::new(&records).expect("one batch");
    for _ in 0..COUNT {
        let appended = log.append_as_leader(std::slice::from_ref(&records), LeaderEpoch(0));
        appended.expect("appended");
    }
    assert_eq!((log.segment_count(), log.log_end_offset()), (6, END));
    log.close().expect("closed");
    // No manifest of the broker has this log, so it is imported like one of version 0.5.0.
    let known = b"0\n6\n0\n10\n20\n30\n40\n50\n";
    (disk.replace(&folder.join("known-segments"), known, true)).expect("written");
    for segment in lost {
        lose(disk, &folder, *segment);
    }
}

fn lose(disk: &FaultDisk, folder: &Path, segment: Offset) {
    for kind in ["log", "index", "timeindex"] {
        let name = format!("{:020}.{kind}", segment * EACH);
        disk.remove(&folder.join(name)).expect("removed");
    }
}

/// The offsets of some segments in a row.
fn of(segments: Range<Offset>) -> Range<Offset> {
    segments.start * EACH..segments.end * EACH
}

/// Makes one attempt.
async fn repair(node: &Node) {
    let (state, key) = (Arc::clone(&node.state), node.partition().key());
    let runtime = tokio::runtime::Handle::current();
    let attempt = move || repair_partition(&state, &runtime, &StopSignal::default(), key, true);
    tokio::task::spawn_blocking(attempt)
        .await
        .expect("no panic");
}

/// Two brokers whose logs lack these segments, once the follower has all that the leader can supply.
async fn pair(lost_by_leader: &[Offset], lost_by_follower: &[Offset]) -> Pair {
    let mut pair = Pair::on_disks(|leader, follower| {
        leave_log(leader, lost_by_leader);
        leave_log(follower, lost_by_follower);
    })
    .await;
    pair.apply(&[change(1, &[1, 2], &[1], None)]).await;
    pair.leader.receive();
    repair(&pair.follower).await;
    pair.follower.receive();
    pair.leader.produce(&batch(&["new"]));
    pair.ends_at(END + 1).await;
    pair
}

#[tokio::test]
async fn a_follower_gets_what_is_missing_from_its_leader() {
    for lost in [&[2][..], &[0, 1], &[0, 3], &[0, 1, 2, 3, 4]] {
        let pair = pair(&[], lost).await;
        pair.agrees_at(END + 1).await;
        assert_eq!(pair.follower.partition().missing(), []);
        assert_eq!(pair.follower.partition().log_start_offset(), 0);
    }
}

#[tokio::test]
async fn a_follower_gives_up_nothing_for_records_whose_files_the_leader_has_lost_since_it_started()
{
    let mut pair = Pair::on_disks(|leader, follower| {
        leave_log(leader, &[]);
        leave_log(follower, &[1]);
    })
    .await;
    pair.apply(&[change(1, &[1, 2], &[1], None)]).await;
    let leader = pair.leader.partition();
    assert_eq!(leader.missing(), []);
    for segment in [1, 3] {
        lose(&pair.leader.disk, Path::new("/data/t-0"), segment);
    }
    pair.leader.state.find_lost_files(&leader);
    pair.leader.receive();
    repair(&pair.follower).await;
    pair.follower.receive();
    pair.leader.produce(&batch(&["new"]));
    pair.ends_at(END + 1).await;
    let follower = pair.follower.partition();
    assert_eq!(follower.missing(), [of(1..2)]);
    let reader = follower.log().lock().reader();
    let read = reader.read(3 * EACH, 1, END, true).expect("readable");
    assert_eq!(read.first_offset, 3 * EACH);
    assert_eq!(leader.missing(), [of(1..2), of(3..4)]);
}

#[tokio::test]
async fn a_file_that_goes_while_the_broker_runs_is_missed_once_a_read_has_not_found_it() {
    let broker = TestBroker::start().await;
    leave_log(&broker.disk, &[]);
    let id = broker.create_replicated("t", &[1]).await;
    let partition = broker.state.core.partitions.get(id, 0).expect("a replica");
    // Everything is synced, and unused files are closed.
    broker.keep_house(130).await;
    lose(&broker.disk, Path::new("/data/t-0"), 2);
    let read = || {
        let reader = partition.log().lock().reader();
        reader.read(2 * EACH, 1, END, true)
    };
    assert!(matches!(read(), Err(storage::ReadError::Changed)));
    broker.keep_house(61).await;
    assert_eq!(partition.missing(), [of(2..3)]);
    assert_eq!(read().expect("readable").first_offset, 3 * EACH);
}

/// Leaves a log with a flipped bit in a record of this segment.
fn leave_damaged_log(disk: &FaultDisk, segment: Offset) {
    leave_log(disk, &[]);
    let path = PathBuf::from(format!("/data/t-0/{:020}.log", segment * EACH));
    let mut bytes = disk.contents(&path).expect("is there");
    bytes[70] ^= 1;
    disk.overwrite(&path, &bytes);
}

#[tokio::test]
async fn a_leader_with_a_damaged_segment_asks_for_another_leader() {
    let broker = TestBroker::start().await;
    leave_damaged_log(&broker.disk, 2);
    let id = broker.create_replicated("t", &[1, 2, 3]).await;
    let partition = broker.state.core.partitions.get(id, 0).expect("a replica");
    let reader = partition.log().lock().reader();
    reader.read(2 * EACH, 1, END, true).expect_err("damaged");
    broker.state.core.report_damage(&partition);
    broker.keep_house(1).await;
    assert_eq!(broker.state.replication.isr.take_given_up(), [(id, 0)]);
}

#[tokio::test]
async fn the_scrubber_finds_damage_that_no_client_reads_unless_it_is_disabled() {
    for (rate, expected_count) in [("1000000000000", 1), ("0", 0)] {
        let broker = TestBroker::start_with(&[("raudal.scrub.bytes.per.second", rate)]).await;
        leave_damaged_log(&broker.disk, 2);
        broker.create_replicated("t", &[1, 2, 3]).await;
        let state = &broker.state;
        let throttler = IoThrottler::new(Arc::clone(&state.core.clock));
        scrub_if_due(state, &throttler, &mut state.core.log_dirs.scrub_progress());
        assert_eq!(
            state.core.log_dirs.scrub_progress().completed_ms > 0,
            rate != "0"
        );
        broker.keep_house(1).await;
        assert_eq!(state.replication.isr.take_given_up().len(), expected_count);
    }
}

#[tokio::test]
async fn the_scrubber_resumes_from_its_checkpoint_and_pauses_after_a_complete_pass() {
    let broker = TestBroker::start().await;
    leave_damaged_log(&broker.disk, 2);
    let id = broker.create_replicated("t", &[1]).await;
    let state = &broker.state;
    let stopped = IoThrottler::new(Arc::clone(&state.core.clock));
    stopped.stop();
    let restart_for_one_read = || {
        scrub_if_due(state, &stopped, &mut state.core.log_dirs.scrub_progress());
        let stored = state.core.log_dirs.scrub_progress();
        (stored.completed_ms, stored.position)
    };
    for segment in 1..=COUNT {
        assert_eq!(restart_for_one_read(), (0, Some(((id, 0), segment * EACH))));
    }
    for _ in 0..2 {
        assert_eq!(restart_for_one_read(), (START_MS, None));
    }
    assert_eq!(state.scrub_completed_ms.load(Ordering::Relaxed), START_MS);
    broker.clock.advance(Duration::from_hours(24));
    assert_eq!(restart_for_one_read(), (START_MS, Some(((id, 0), EACH))));
}

/// Reads the log as a coordinator does, which fails at the damage.
fn find_damage(partition: &Partition) {
    let scanned = partition.scan::<Box<dyn std::error::Error>>(0..END, 1000, |_, _| Ok(()));
    scanned.expect_err("damaged");
}

#[tokio::test]
async fn a_damaged_follower_is_repaired_within_the_isr() {
    let detect = |pair: &Pair| find_damage(&pair.follower.partition());
    assert_repaired_while_in_sync(|disk| leave_damaged_log(disk, 1), detect).await;
}

#[tokio::test]
async fn a_follower_that_loses_a_file_is_repaired_within_the_isr() {
    let detect = |pair: &Pair| {
        let (state, partition) = (&pair.follower.state, pair.follower.partition());
        lose(&pair.follower.disk, Path::new("/data/t-0"), 1);
        state.find_lost_files(&partition);
    };
    assert_repaired_while_in_sync(|disk| leave_log(disk, &[]), detect).await;
}

/// `prepare` writes the follower's log, and `detect` has it notice a fault once it is in sync.
async fn assert_repaired_while_in_sync(prepare: fn(&FaultDisk), detect: fn(&Pair)) {
    let mut pair = Pair::on_disks(|leader, follower| {
        leave_log(leader, &[]);
        prepare(follower);
    })
    .await;
    pair.follower.receive();
    pair.ends_at(END).await;
    let (leader, follower) = (pair.leader.partition(), pair.follower.partition());
    detect(&pair);
    pair.leader.receive();
    repair(&pair.follower).await;
    pair.leader.produce(&batch(&["new"]));
    pair.agrees_at(END + 1).await;
    assert!(!leader.lacks_in_sync_follower());
    assert_eq!(follower.missing(), []);
}

#[tokio::test]
async fn replicas_that_are_damaged_in_different_places_repair_each_other_whichever_leads() {
    for (at_leader, at_follower) in [(0, 2), (0, 4), (2, 0), (2, 4), (4, 0), (4, 2)] {
        let mut pair = Pair::on_disks(|leader, follower| {
            leave_damaged_log(leader, at_leader);
            leave_damaged_log(follower, at_follower);
        })
        .await;
        pair.apply(&[change(1, &[1, 2], &[1], None)]).await;
        find_damage(&pair.follower.partition());
        find_damage(&pair.leader.partition());
        pair.leader.receive();
        repair(&pair.follower).await;
        pair.follower.receive();
        pair.leader.produce(&batch(&["new"]));
        pair.ends_at(END + 1).await;
        repair(&pair.leader).await;
        pair.agrees_at(END + 1).await;
    }
}

#[tokio::test]
async fn a_follower_with_a_gap_joins_an_isr_that_relies_on_a_sick_broker() {
    for (demotion, stays_out) in [
        (v1::Demotion::SlowDisk, false),
        (v1::Demotion::WrongClock, true),
    ] {
        let (broker, id) = (TestBroker::start().await, topic_id("t"));
        leave_log(&broker.disk, &[2]);
        let record = v1::Partition {
            topic_id: id.0.as_bytes().to_vec().into(),
            replicas: vec![2, 1],
            isr: vec![2],
            leader: Some(2),
            ..v1::Partition::default()
        };
        let epoch = broker
            .state
            .core
            .image()
            .broker(NodeId(2))
            .expect("known")
            .epoch;
        let change = v1::BrokerChange {
            broker_id: 2,
            broker_epoch: epoch.0,
            demotion: Some(demotion.into()),
            ..v1::BrokerChange::default()
        };
        let records = vec![topic("t", id), record.into(), change.into()];
        broker.apply(records).await;
        broker
            .set_topic_config("t", "min.insync.replicas", "1")
            .await;
        let partition = broker.state.core.partitions.get(id, 0).expect("a replica");
        assert_eq!(
            broker.state.core.must_repair_before_following(&partition),
            stays_out,
            "{demotion:?}"
        );
    }
}

#[tokio::test]
async fn a_log_that_does_not_open_is_set_aside_and_rebuilt_once_it_cannot_be_elected() {
    let name = format!("{EACH:020}.log.swap");
    let mut pair = Pair::on_disks(|leader, follower| {
        leave_log(leader, &[]);
        leave_log(follower, &[]);
        let folder = Path::new("/data/t-0");
        (follower.replace(&folder.join(&name), &[7; 100], true)).expect("written");
    })
    .await;
    assert!(
        pair.follower
            .state
            .core
            .partitions
            .get_by_name("t", 0)
            .is_none()
    );
    pair.apply(&[change(1, &[1, 2], &[1], None)]).await;
    pair.follower.receive();
    pair.agrees_at(END).await;
    let kept = Path::new("/data/t-0-stray").join(name);
    assert_eq!(pair.follower.disk.contents(&kept), Some(vec![7; 100]));
}

#[tokio::test]
async fn what_the_leader_has_deleted_is_not_missing() {
    let mut pair = Pair::on_disks(|leader, follower| {
        leave_log(leader, &[]);
        leave_log(follower, &[2]);
    })
    .await;
    let leader = pair.leader.partition();
    pair.apply(&[change(1, &[1, 2], &[1], None)]).await;
    leader.delete_before(Some(3 * EACH)).expect("deleted");
    pair.leader.receive();
    repair(&pair.follower).await;
    pair.follower.receive();
    pair.leader.produce(&batch(&["new"]));
    pair.ends_at(END + 1).await;
    let follower = pair.follower.partition();
    assert_eq!(follower.missing(), []);
    assert_eq!(follower.log_start_offset(), 3 * EACH);
}

/// A download reads the start offset, and the log starts again at a later one while the former is being checkpointed.
#[tokio::test]
async fn a_follower_reports_no_start_offset_below_that_of_its_log() {
    let pair = pair(&[], &[]).await;
    let follower = pair.follower.partition();
    (follower.log().lock().truncate_fully_and_start_at(END)).expect("truncated");
    follower.on_start_lowered(0);
    assert!(follower.has_unrecorded_start(END - 1));
}

#[tokio::test]
async fn what_only_the_follower_has_stays_there() {
    let pair = pair(&[4], &[1]).await;
    assert_eq!(pair.leader.partition().missing(), [of(4..5)]);
    assert_eq!(pair.follower.partition().missing(), []);
    let reader = pair.follower.partition().log().lock().reader();
    let read = reader.read(4 * EACH, 1, END, true).expect("readable");
    assert_eq!(read.first_offset, 4 * EACH);
}

#[tokio::test]
async fn a_range_that_all_replicas_lack_stays_unknown_until_its_loss_is_accepted() {
    let pair = pair(&[2], &[2]).await;
    let replicas = [pair.leader.partition(), pair.follower.partition()];
    repair(&pair.leader).await;
    for replica in &replicas {
        find_damage(replica);
    }
    let Some(metadata::Kind::PartitionChange(elected)) = change(2, &[1, 2], &[1], Some(1)).kind
    else {
        unreachable!("a change")
    };
    pair.apply(&[v1::PartitionChange {
        accepts_loss: true,
        ..elected
    }
    .into()])
        .await;
    repair(&pair.leader).await;
    repair(&pair.follower).await;
    for replica in &replicas {
        let scanned = replica.scan::<Box<dyn std::error::Error>>(0..END, 1000, |_, _| Ok(()));
        scanned.expect("the gap is skipped");
        assert_eq!(replica.missing(), []);
    }
}

#[tokio::test]
async fn a_repair_fetches_a_batch_that_is_larger_than_a_response() {
    let mut pair = Pair::new().await;
    let large = batch(&[&"x".repeat(rpc::requests::BODY_BYTES_MAX)]);
    let large = [ValidatedBatch::new(&large).expect("one batch")];
    for partition in [pair.leader.partition(), pair.follower.partition()] {
        let mut log = partition.log().lock();
        log.append_as_leader(&large, LeaderEpoch(0))
            .expect("appended");
        log.roll_active().expect("rolled");
    }
    let follower = pair.follower.partition();
    lose(&pair.follower.disk, Path::new("/data/t-0"), 0);
    storage::find_lost_files(follower.log());
    assert_ne!(follower.missing(), []);
    pair.leader.receive();
    repair(&pair.follower).await;
    assert_eq!(follower.missing(), []);
}

#[tokio::test]
async fn a_follower_gets_the_part_of_its_gap_that_its_leader_has() {
    for lost_by_follower in [&[1, 2][..], &[2, 3], &[1, 2, 3], &[2, 4]] {
        let pair = pair(&[2], lost_by_follower).await;
        assert_eq!(pair.follower.partition().missing(), [of(2..3)]);
    }
}

#[tokio::test]
async fn a_follower_gets_what_its_leader_has_though_that_has_lost_other_records() {
    let pair = pair(&[0, 1], &[3]).await;
    assert_eq!(pair.leader.partition().missing(), [of(0..2)]);
    assert_eq!(pair.follower.partition().missing(), []);
    // A leader that has lost the beginning does not make its followers delete it.
    let reader = pair.follower.partition().log().lock().reader();
    let read = reader.read(0, 1, END, true).expect("readable");
    assert_eq!(read.first_offset, 0);
}

#[tokio::test]
async fn a_new_replica_knows_what_its_leader_could_not_give_it() {
    let mut pair = Pair::on_disks(|leader, _| leave_log(leader, &[0, 3])).await;
    let level = v1::FeatureLevel {
        name: "raudal.version".to_owned(),
        level: 15,
    };
    pair.apply(&[level.into(), change(1, &[1, 2], &[1], None)])
        .await;
    pair.follower.receive();
    // The follower continues behind each range once a repair has shown that no replica has those records.
    pair.leader.receive();
    repair(&pair.leader).await;
    let repairing = async {
        loop {
            repair(&pair.follower).await;
        }
    };
    tokio::select! {
        () = pair.ends_at(END) => {}
        () = repairing => {}
    }
    let missing = [of(0..1), of(3..4)];
    assert_eq!(pair.leader.partition().missing(), missing);
    assert_eq!(pair.follower.partition().missing(), missing);
}

#[tokio::test]
async fn a_leader_with_missing_records_serves_until_another_replica_is_in_sync() {
    for (isr, asked_count) in [(&[1][..], 0), (&[1, 2, 3], 1)] {
        let broker = TestBroker::start().await;
        leave_log(&broker.disk, &[2]);
        let id = broker.create_replicated("t", isr).await;
        broker.keep_house(2).await;
        let (state, record) = led_by_two(id);
        let asked = broker.ask(|| Ok(state)).await;
        assert_eq!(asked.len(), asked_count);
        let partition = broker.state.core.partitions.get(id, 0).expect("a replica");
        let appended = partition.append(None, &batch(&["a"]), false, true, START_MS);
        assert_eq!(appended.is_ok(), asked.is_empty());
        if asked_count == 1 {
            assert_eq!(asked[0].incomplete, [NodeId(1)]);
            broker.apply(vec![record]).await;
            assert!(!partition.is_led_for(NodeId(2)));
        }
    }
}

#[tokio::test]
async fn a_leader_with_missing_records_leads_on_if_the_controller_wants_it() {
    let broker = TestBroker::start().await;
    leave_log(&broker.disk, &[2]);
    let id = broker.create_replicated("t", &[1, 2, 3]).await;
    broker.keep_house(1).await;
    let asked = broker.ask(|| Err(AlterPartitionError::Invalid)).await;
    assert_eq!(asked.len(), 1);
    let partition = broker.state.core.partitions.get(id, 0).expect("a replica");
    let appended = partition.append(None, &batch(&["a"]), false, true, START_MS);
    appended.expect("appended");
    let mut asked = Vec::new();
    for second in 1..=130 {
        broker.keep_house(1).await;
        if !broker
            .ask(|| Err(AlterPartitionError::Invalid))
            .await
            .is_empty()
        {
            asked.push(second);
        }
    }
    assert_eq!(asked, [60, 120]);
}

#[tokio::test]
async fn a_leader_keeps_a_partition_whose_committed_records_no_replica_can_supply() {
    for is_committed in [true, false] {
        let broker = TestBroker::start().await;
        leave_log(&broker.disk, &[2]);
        let id = broker.create_replicated("t", &[1]).await;
        if is_committed {
            broker
                .set_topic_config("t", "min.insync.replicas", "1")
                .await;
        }
        broker
            .apply(vec![change(1, &[1, 2, 3], &[1, 2, 3], None)])
            .await;
        let partition = broker.state.core.partitions.get(id, 0).expect("a replica");
        partition.on_repair_ended(&partition.integrity().missing);
        broker.keep_house(2).await;
        assert_eq!(
            broker.state.replication.isr.take_given_up().is_empty(),
            is_committed
        );
    }
}

#[tokio::test]
async fn a_leader_with_missing_records_hands_over_even_at_min_isr() {
    let broker = TestBroker::start().await;
    leave_log(&broker.disk, &[2]);
    let id = broker.create_replicated("t", &[1, 2]).await;
    broker.keep_house(1).await;
    assert_eq!(broker.state.replication.isr.take_given_up(), [(id, 0)]);
}

#[tokio::test]
async fn files_that_are_put_back_end_the_alarm_while_the_broker_runs() {
    let broker = TestBroker::start().await;
    leave_log(&broker.disk, &[]);
    let path = PathBuf::from(format!("/data/t-0/{:020}.log", 2 * EACH));
    let contents = broker.disk.contents(&path).expect("is there");
    lose(&broker.disk, Path::new("/data/t-0"), 2);
    let id = broker.create_replicated("t", &[1]).await;
    let partition = broker.state.core.partitions.get(id, 0).expect("a replica");
    assert_eq!(partition.missing(), [of(2..3)]);
    // Half of it is copied by now.
    let half = &contents[..contents.len() / 2];
    broker.disk.replace(&path, half, true).expect("written");
    broker.keep_house(61).await;
    assert_eq!(partition.missing(), [of(2..3)]);
    broker
        .disk
        .replace(&path, &contents, true)
        .expect("written");
    broker.keep_house(61).await;
    assert_eq!(partition.missing(), []);
    assert!(broker.state.core.failed_partitions.is_empty());
    let appended = partition.append(None, &batch(&["a"]), false, true, START_MS);
    appended.expect("appended");
}
