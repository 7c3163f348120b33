//! The replication of one partition, leader and follower, as state machines without IO.

use divan::counter::ItemsCount;
use divan::{Bencher, bench};
use replication::{
    CommittedPartition, EpochHistory, FollowerState, LeaderStart, LeaderState, LogExtent,
    ReplicationSession, SessionId,
};
use types::{BrokerEpoch, LeaderEpoch, NodeId, Offset, PartitionEpoch};

const EPOCH: LeaderEpoch = LeaderEpoch(3);
const FOLLOWERS: [NodeId; 2] = [NodeId(2), NodeId(3)];
const SESSION: SessionId = SessionId(1);

/// The history of an empty log with one epoch.
struct Empty;

impl EpochHistory for Empty {
    fn end_offset_for_epoch(&self, _epoch: LeaderEpoch) -> (LeaderEpoch, Offset) {
        (EPOCH, 0)
    }
}

/// A leader with two followers that replicate.
fn leader() -> LeaderState {
    let replicas = vec![NodeId(1), FOLLOWERS[0], FOLLOWERS[1]];
    let mut leader = LeaderState::new(LeaderStart {
        local: NodeId(1),
        leader_epoch: EPOCH,
        registration: CommittedPartition {
            partition_epoch: PartitionEpoch(1),
            isr: replicas.clone(),
            replicas,
            min_isr: 2,
        },
        log_end_offset: 0,
        durable_offset: None,
        high_watermark: 0,
    });
    let session = ReplicationSession {
        id: SESSION,
        broker_epoch: BrokerEpoch(1),
    };
    let position = LogExtent {
        log_start_offset: 0,
        log_end_offset: 0,
        last_epoch: EPOCH,
    };
    for follower in FOLLOWERS {
        leader.on_open(follower, session).expect("a replica");
        let answer = leader.on_position(follower, SESSION, &position, 0, &Empty);
        answer.expect("reconciled");
    }
    leader
}

/// One append and both acknowledgements. The second one advances the high watermark.
#[bench]
fn append_and_two_acks(bencher: Bencher<'_, '_>) {
    let mut leader = leader();
    let mut end = 0;
    bencher.counter(ItemsCount::new(1_u32)).bench_local(|| {
        end += 16;
        assert_eq!(leader.on_append(end), None);
        let first = leader.on_ack(FOLLOWERS[0], SESSION, end);
        assert_eq!(first, Ok(None));
        leader.on_ack(FOLLOWERS[1], SESSION, end)
    });
}

/// The follower gets records and a high watermark.
#[bench]
fn follower_append(bencher: Bencher<'_, '_>) {
    let mut follower = FollowerState::new(EPOCH, Some(NodeId(1)), 0);
    follower.on_open(SESSION, EPOCH).expect("the same epoch");
    follower.on_follow(SESSION, 0, 0).expect("at its end");
    let mut end = 0;
    bencher.counter(ItemsCount::new(1_u32)).bench_local(|| {
        follower.on_append(SESSION, end, end).expect("at its end");
        end += 16;
        follower.on_high_watermark(SESSION, end - 16, end)
    });
}
