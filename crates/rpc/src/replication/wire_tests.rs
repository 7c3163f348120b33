//! Converts every message to the wire and back, and refuses invalid ones.

use bytes::Bytes;
use prost::Message as _;

use super::*;

fn every_leader_item() -> Vec<WireMessageToFollower> {
    vec![
        WireMessageToFollower::Open {
            handle: u32::MAX,
            topic_id: TopicId(Uuid::ONE),
            partition: 7,
            leader_epoch: LeaderEpoch(0),
            lost_end: 0,
        },
        WireMessageToFollower::Open {
            handle: 2,
            topic_id: TopicId(Uuid::ONE),
            partition: 0,
            leader_epoch: LeaderEpoch(1),
            lost_end: 9,
        },
        WireMessageToFollower::LeaderLog {
            handle: 3,
            log: Box::default(),
        },
        WireMessageToFollower::LeaderLog {
            handle: 3,
            log: Box::new(LeaderLog {
                log_start_offset: 1,
                log_end_offset: 9,
                high_watermark: 5,
                accepted_loss_epoch: Some(LeaderEpoch(0)),
                yields_from: Some(8),
                epochs: vec![(LeaderEpoch(2), 4), (LeaderEpoch(3), 8)],
            }),
        },
        WireMessageToFollower::Reconcile {
            handle: 3,
            reconcile: ReconcileAction::Skip { end_offset: 7 },
        },
        WireMessageToFollower::Reconcile {
            handle: 1,
            reconcile: ReconcileAction::Truncate {
                leader_epoch: LeaderEpoch(4),
                end_offset: 0,
            },
        },
        WireMessageToFollower::Reconcile {
            handle: 1,
            reconcile: ReconcileAction::StartAt { offset: i64::MAX },
        },
        WireMessageToFollower::Reconcile {
            handle: 1,
            reconcile: ReconcileAction::Follow {
                offset: 20,
                offsets: LeaderOffsets {
                    high_watermark: 10,
                    log_start_offset: 5,
                    producer_expiry_offset: 0,
                },
            },
        },
        WireMessageToFollower::Append {
            handle: 1,
            base_offset: 20,
            offsets: LeaderOffsets {
                high_watermark: 15,
                log_start_offset: 5,
                producer_expiry_offset: 0,
            },
            batches: vec![Bytes::from_static(b"prefix"), Bytes::from_static(b"rest")],
        },
        WireMessageToFollower::Offsets {
            handle: 1,
            offsets: LeaderOffsets {
                high_watermark: 22,
                log_start_offset: 6,
                producer_expiry_offset: 0,
            },
        },
        WireMessageToFollower::StartWithProducers {
            handle: 1,
            offset: 80,
            piece: vec![1, 2, 3],
            is_last: true,
        },
        WireMessageToFollower::Close { handle: 1 },
    ]
}

fn every_follower_item() -> Vec<MessageToLeader> {
    let reasons = [
        FollowerRejection::StaleEpoch {
            current: LeaderEpoch(9),
        },
        FollowerRejection::Behind,
        FollowerRejection::NotReplica,
        FollowerRejection::Storage,
        FollowerRejection::Diverged,
        FollowerRejection::HasCommittedRecords,
        FollowerRejection::HasLongerLog,
    ];
    let refusals = reasons.map(|reason| MessageToLeader::Refused { handle: 3, reason });
    let position = MessageToLeader::Position {
        handle: 3,
        position: LogExtent {
            log_start_offset: 0,
            log_end_offset: 0,
            last_epoch: LeaderEpoch::NONE,
        },
    };
    let acks = [0, 12].map(|log_start_offset| MessageToLeader::Ack {
        handle: 3,
        acked: FollowerAck {
            log_end_offset: 12,
            log_start_offset,
        },
    });
    let others = refusals.into_iter().chain([position]);
    others.chain(acks).collect()
}

#[test]
fn every_leader_message_survives_the_wire() {
    let frame = LeaderFrame {
        reference: None,
        items: every_leader_item(),
    };
    assert_eq!(frame.record_bytes(), 10);
    assert_eq!(
        leader_frame_from_wire(leader_frame_to_wire(frame.clone())),
        Ok(frame)
    );
}

#[test]
fn every_follower_message_survives_the_wire() {
    let frame = FollowerFrame {
        items: every_follower_item(),
        consumed_bytes: u64::MAX,
    };
    let read = follower_frame_from_wire(follower_frame_to_wire(frame.clone()));
    assert_eq!(read, Ok(frame));
}

/// A leader waits while a follower reports 0 as its log start, but not if an older version reports none.
#[test]
fn an_acknowledgement_needs_its_log_start_offset() {
    let without = wire::Ack::decode(&[0x08, 3, 0x10, 12][..]).expect("an acknowledgement");
    let zero = wire::Ack::decode(&[0x08, 3, 0x10, 12, 0x18, 0][..]).expect("an acknowledgement");
    let is_valid = [without, zero].map(|ack| from_follower(FollowerItem::Ack(ack)).is_ok());
    assert_eq!(is_valid, [false, true]);
    assert_eq!(
        wire::Ack::encode_to_vec(&zero),
        [0x08, 3, 0x10, 12, 0x18, 0]
    );
}

fn hello() -> StreamHello {
    StreamHello {
        cluster_id: "c".to_owned(),
        leader: NodeId(1),
        leader_broker_epoch: BrokerEpoch(10),
        follower: NodeId(2),
        follower_broker_epoch: BrokerEpoch(11),
        lane: ReplicationLane::CatchUp,
        token: Some(IncarnationToken::from_bytes([3; 16])),
    }
}

#[test]
fn a_hello_survives_the_wire() {
    assert_eq!(hello_from_wire(hello_to_wire(hello())), Ok(hello()));
    let without = StreamHello {
        token: None,
        ..hello()
    };
    assert_eq!(hello_from_wire(hello_to_wire(without.clone())), Ok(without));
}

#[test]
fn a_hello_out_of_range_is_refused() {
    let change = |spoil: fn(&mut wire::Hello)| {
        let mut hello = hello_to_wire(hello());
        spoil(&mut hello);
        hello_from_wire(hello)
    };
    let spoilt = [
        change(|h| h.leader_id = -1),
        change(|h| h.follower_id = i32::MIN),
        change(|h| h.leader_broker_epoch = -1),
        change(|h| h.follower_broker_epoch = i64::MIN),
        change(|h| h.lane = 0),
        change(|h| h.lane = 77),
        change(|h| h.token = vec![1; 15].into()),
        change(|h| h.cluster_id = "x".repeat(CLUSTER_ID_BYTES_MAX + 1)),
    ];
    for result in spoilt {
        assert!(result.is_err(), "{result:?}");
    }
}

fn read_leader(item: LeaderItem) -> Result<LeaderFrame, MalformedFrameError> {
    let item = wire::LeaderItem { item: Some(item) };
    leader_frame_from_wire(wire::LeaderFrame {
        reference: None,
        items: vec![item],
    })
}

#[test]
fn numbers_of_a_leader_out_of_range_are_refused() {
    let id = uuid_to_wire(Uuid::ONE);
    let open = |topic_id: Bytes, partition, leader_epoch| {
        LeaderItem::Open(wire::Open {
            handle: 0,
            topic_id,
            partition,
            leader_epoch,
            ..Default::default()
        })
    };
    let epochs = |epochs: &[i32], starts: &[i64]| {
        LeaderItem::LeaderLog(wire::LeaderLog {
            epochs: epochs.to_vec(),
            epoch_start_offsets: starts.to_vec(),
            ..Default::default()
        })
    };
    let append = |base_offset, batches: Vec<Bytes>| {
        LeaderItem::Append(wire::Append {
            base_offset,
            batches,
            ..Default::default()
        })
    };
    let good = Bytes::from_static(b"x");
    let items = [
        open(Bytes::new(), 0, 0),
        open(Bytes::from_static(&[0; 16]), 0, 0),
        open(Bytes::from_static(&[1; 17]), 0, 0),
        open(id.clone(), -1, 0),
        open(id, 0, -1),
        LeaderItem::Open(wire::Open {
            topic_id: uuid_to_wire(Uuid::ONE),
            missing: vec![0, -1],
            ..Default::default()
        }),
        epochs(&[1], &[]),
        epochs(&[-1], &[0]),
        epochs(&[1, 1], &[0, 1]),
        epochs(&[1, 2], &[1, 0]),
        epochs(&(0..1025).collect::<Vec<_>>(), &[0; 1025]),
        LeaderItem::Skip(wire::Skip {
            handle: 1,
            end_offset: -1,
        }),
        append(-1, vec![good.clone()]),
        append(0, vec![]),
        append(0, vec![good, Bytes::new()]),
        LeaderItem::Truncate(wire::Truncate {
            leader_epoch: -1,
            ..Default::default()
        }),
        LeaderItem::Truncate(wire::Truncate {
            end_offset: -1,
            ..Default::default()
        }),
        LeaderItem::StartWithProducers(wire::StartWithProducers {
            offset: -1,
            ..Default::default()
        }),
        LeaderItem::StartAt(wire::StartAt {
            handle: 0,
            offset: i64::MIN,
        }),
        LeaderItem::Follow(wire::Follow {
            high_watermark: -1,
            ..Default::default()
        }),
        LeaderItem::HighWatermark(wire::HighWatermark {
            log_start_offset: -1,
            ..Default::default()
        }),
    ];
    for item in items {
        assert!(read_leader(item.clone()).is_err(), "{item:?}");
    }
    let empty = wire::LeaderFrame {
        reference: None,
        items: vec![wire::LeaderItem { item: None }],
    };
    assert!(leader_frame_from_wire(empty).is_err());
}

#[test]
fn numbers_of_a_follower_out_of_range_are_refused() {
    let position = |log_start_offset, log_end_offset, last_epoch| {
        FollowerItem::Position(wire::Position {
            handle: 0,
            log_start_offset,
            log_end_offset,
            last_epoch,
        })
    };
    let refused = |reason: i32, current_leader_epoch| {
        FollowerItem::Refused(wire::Refused {
            handle: 0,
            reason,
            current_leader_epoch,
        })
    };
    let items = [
        position(-1, 0, 0),
        position(5, 4, 0),
        position(0, 0, -2),
        refused(0, -1),
        refused(99, -1),
        refused(Reason::StaleEpoch.into(), -1),
        FollowerItem::Ack(wire::Ack {
            handle: 0,
            log_end_offset: -1,
            log_start_offset: None,
        }),
        FollowerItem::Ack(wire::Ack {
            handle: 0,
            log_end_offset: 0,
            log_start_offset: Some(-1),
        }),
    ];
    for item in items {
        let frame = wire::FollowerFrame {
            items: vec![wire::FollowerItem { item: Some(item) }],
            consumed_bytes: 0,
        };
        assert!(follower_frame_from_wire(frame).is_err(), "{item:?}");
    }
}

#[test]
fn a_frame_of_too_many_items_is_refused() {
    let close = wire::LeaderItem {
        item: Some(LeaderItem::Close(wire::Close { handle: 0 })),
    };
    let items = vec![close; FRAME_ITEMS_MAX + 1];
    let read = leader_frame_from_wire(wire::LeaderFrame {
        items,
        reference: None,
    });
    assert!(matches!(read, Err(MalformedFrameError::TooMany { .. })));
}
