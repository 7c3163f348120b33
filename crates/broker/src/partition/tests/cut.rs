//! A follower whose log is being cut, on a disk that takes its time.

use std::sync::mpsc;

use storage::disk::fault::{DiskFault, DiskOperation};
use testkit::eventually;

use super::*;
use crate::partition::{PartitionAccessError, PartitionAppendError};

const NODES: [NodeId; 2] = [NodeId(1), NodeId(2)];
const CARRIED: LeaderOffsets = LeaderOffsets {
    high_watermark: 1,
    log_start_offset: 0,
    producer_expiry_offset: 0,
};

/// Takes up that node 2 leads in that epoch, or node 1, which this is.
fn elect(partition: &Partition, leader: usize, epoch: i32) {
    let registration = PartitionRegistration {
        replicas: NODES.to_vec(),
        isr: NODES.to_vec(),
        leader: Some(NODES[leader]),
        leader_epoch: LeaderEpoch(epoch),
        partition_epoch: PartitionEpoch(epoch),
        ..PartitionRegistration::default()
    };
    let assignment = LocalPartitionAssignment {
        epoch_write: EpochWrite::AtOnce,
        local: NODES[0],
        registration: &registration,
        min_isr: 1,
    };
    partition.assign(assignment).expect("taken up");
}

fn open(
    partition: &Partition,
    session: u64,
    epoch: i32,
) -> Result<LogExtent, FollowPartitionError> {
    let route = AckRoute::new(&Arc::default(), 0);
    partition.open_as_follower(SessionId(session), NODES[1], LeaderEpoch(epoch), route)
}

/// Led until a moment ago, with three records of which the new leader has one.
fn deposed(disk: &FaultDisk) -> Arc<Partition> {
    let partition = Arc::new(on_disk(NODES[0], disk, topic_config()));
    elect(&partition, 0, 0);
    for _ in 0..3 {
        let appended = partition.append(None, &batch(10), false, true, NOW_MS);
        appended.expect("appended");
    }
    partition.log().lock().flush().expect("flushed");
    elect(&partition, 1, 1);
    open(&partition, 1, 1).expect("its leader");
    partition
}

#[test]
fn whoever_asks_for_a_partition_that_is_being_cut_does_not_wait_for_the_disk() {
    let disk = empty_disk();
    let partition = deposed(&disk);
    let (sender, answers) = mpsc::channel();
    let asked = Arc::clone(&partition);
    disk.meanwhile(DiskOperation::Sync, move || {
        // On a thread of their own: with the lock held, they would wait for this very sync.
        std::thread::spawn(move || {
            let appended = asked.append(None, &batch(10), false, true, NOW_MS);
            let read = asked.readable_anywhere(LeaderEpoch::NONE).map(drop);
            let opened = open(&asked, 2, 1);
            sender.send((appended, read, opened)).expect("awaited");
        })
        .join()
        .expect("answered");
    });
    let cut = partition.truncate(SessionId(1), LeaderEpoch(0), 1);
    assert_eq!(cut.expect("cut").log_end_offset, 1);
    let (appended, read, opened) = answers.try_recv().expect("during the cut");
    assert!(matches!(appended, Err(PartitionAppendError::NotLeader)));
    assert_eq!(read, Err(PartitionAccessError::NotLeader));
    assert!(matches!(opened, Err(FollowPartitionError::Busy)));
    let followed = partition.follow(SessionId(1), 1, CARRIED, None);
    let acked = followed.expect("in turn").expect("the first one");
    assert_eq!(acked.log_end_offset, 1);
    assert!(partition.readable_anywhere(LeaderEpoch::NONE).is_ok());
}

#[test]
fn a_replica_that_is_elected_while_its_log_is_cut_leads_with_what_is_left() {
    let disk = empty_disk();
    let partition = deposed(&disk);
    let (elected, began) = (Arc::clone(&partition), mpsc::channel());
    disk.meanwhile(DiskOperation::Sync, move || {
        std::thread::spawn(move || {
            began.0.send(()).expect("awaited");
            elect(&elected, 0, 2);
        });
        began.1.recv().expect("it has begun");
    });
    let cut = partition.truncate(SessionId(1), LeaderEpoch(0), 1);
    assert_eq!(cut.expect("cut").log_end_offset, 1);
    eventually(testkit::TIMEOUT, || {
        partition.elected_epoch().ok_or("not elected")
    });
    let appended = partition.append(None, &batch(10), false, true, NOW_MS);
    assert_eq!(appended.expect("leads").base_offset, 1);
}

#[test]
fn a_cut_that_fails_leaves_the_partition_to_others() {
    let disk = empty_disk();
    let partition = deposed(&disk);
    disk.plan(Some(DiskOperation::Names), 0, 1, DiskFault::Errno(24));
    assert!(partition.truncate(SessionId(1), LeaderEpoch(0), 1).is_err());
    assert_eq!(partition.log().lock().log_end_offset(), 3);
    // The manifest has the cut already, so only reopening the log can finish it.
    assert!(matches!(
        open(&partition, 2, 1),
        Err(FollowPartitionError::OutOfService)
    ));
}

#[test]
fn a_cut_that_fails_half_way_leaves_no_high_watermark_beyond_the_log() {
    let disk = empty_disk();
    let partition = deposed(&disk);
    partition
        .follow(SessionId(1), 3, CARRIED, None)
        .expect("in turn");
    assert_eq!(partition.high_watermark(), 1);
    open(&partition, 2, 1).expect("its leader");
    let failing = DiskFault::Error(std::io::ErrorKind::StorageFull);
    disk.plan(Some(DiskOperation::Names), 4, 1, failing);
    let failure = partition.cut_as_follower(
        SessionId(2),
        (replication::LogCut::StartAt { offset: 10 }, None),
        None,
    );
    assert!(failure.is_err() && partition.log().lock().is_offline());
    assert!(
        partition.high_watermark() <= 1,
        "the new start offset does not count yet"
    );
}
