//! Conversions between the types of replication and the wire. If a number is out of range, the whole frame is refused.
//! Whether the numbers make sense for the partition is not checked here.

use ::replication::{
    FollowerAck, FollowerRejection, LeaderLog, LeaderOffsets, LogExtent, MessageToLeader,
    ReconcileAction, ReplicationLane,
};
use bytes::Bytes;
use types::{BrokerEpoch, LeaderEpoch, NodeId, Offset, TopicId, Uuid};

use super::model::{FollowerFrame, LeaderFrame, StreamHello, WireMessageToFollower};
use super::reference;
use crate::proto::replication::v1 as wire;
use crate::token::IncarnationToken;
use crate::wire_uuid::uuid_to_wire;
use wire::follower_item::Item as FollowerItem;
use wire::leader_item::Item as LeaderItem;
use wire::refused::Reason;

/// The longest cluster id that is accepted.
const CLUSTER_ID_BYTES_MAX: usize = 255;
/// The largest number of items in a frame.
pub const FRAME_ITEMS_MAX: usize = 1 << 16;
/// The largest number of pieces in one append.
const APPEND_PIECES_MAX: usize = 1 << 16;

/// A message that violates the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MalformedFrameError {
    /// A field is missing or out of its range.
    #[error("invalid {0}")]
    Field(&'static str),
    /// There are too many elements.
    #[error("{count} {what}, more than {max}")]
    TooMany {
        /// What there are too many of.
        what: &'static str,
        /// The number of elements.
        count: usize,
        /// The limit.
        max: usize,
    },
}

/// Checks that the count is within its limit.
const fn bounded(what: &'static str, count: usize, max: usize) -> Result<(), MalformedFrameError> {
    if count > max {
        return Err(MalformedFrameError::TooMany { what, count, max });
    }
    Ok(())
}

const fn offset(value: i64, field: &'static str) -> Result<Offset, MalformedFrameError> {
    if value < 0 {
        return Err(MalformedFrameError::Field(field));
    }
    Ok(value)
}

fn offsets(
    high_watermark: i64,
    log_start_offset: i64,
    producer_expiry_offset: i64,
) -> Result<LeaderOffsets, MalformedFrameError> {
    Ok(LeaderOffsets {
        high_watermark: offset(high_watermark, "high watermark")?,
        log_start_offset: offset(log_start_offset, "log start offset")?,
        producer_expiry_offset: offset(producer_expiry_offset, "producer expiry offset")?,
    })
}

const fn leader_epoch(value: i32) -> Result<LeaderEpoch, MalformedFrameError> {
    if value < 0 {
        return Err(MalformedFrameError::Field("leader epoch"));
    }
    Ok(LeaderEpoch(value))
}

const fn node(value: i32, field: &'static str) -> Result<NodeId, MalformedFrameError> {
    if value < 0 {
        return Err(MalformedFrameError::Field(field));
    }
    Ok(NodeId(value))
}

const fn broker_epoch(value: i64, field: &'static str) -> Result<BrokerEpoch, MalformedFrameError> {
    if value < 0 {
        return Err(MalformedFrameError::Field(field));
    }
    Ok(BrokerEpoch(value))
}

pub(super) fn hello_to_wire(hello: StreamHello) -> wire::Hello {
    let lane = match hello.lane {
        ReplicationLane::Live => wire::Lane::Live,
        ReplicationLane::CatchUp => wire::Lane::CatchUp,
        ReplicationLane::Bucket => wire::Lane::Bucket,
    };
    let token = hello.token.as_ref().map(IncarnationToken::as_bytes);
    wire::Hello {
        cluster_id: hello.cluster_id,
        leader_id: hello.leader.0,
        leader_broker_epoch: hello.leader_broker_epoch.0,
        follower_id: hello.follower.0,
        follower_broker_epoch: hello.follower_broker_epoch.0,
        lane: lane.into(),
        token: token.map_or_else(Bytes::new, |token| Bytes::copy_from_slice(token)),
    }
}

pub(super) fn hello_from_wire(hello: wire::Hello) -> Result<StreamHello, MalformedFrameError> {
    let id_bytes = hello.cluster_id.len();
    bounded("bytes of cluster id", id_bytes, CLUSTER_ID_BYTES_MAX)?;
    let lane = match hello.lane() {
        wire::Lane::Live => ReplicationLane::Live,
        wire::Lane::CatchUp => ReplicationLane::CatchUp,
        wire::Lane::Bucket => ReplicationLane::Bucket,
        wire::Lane::Unspecified => return Err(MalformedFrameError::Field("lane")),
    };
    let token = match &hello.token[..] {
        [] => None,
        token => Some(
            token
                .try_into()
                .map_err(|_len| MalformedFrameError::Field("token"))?,
        ),
    };
    Ok(StreamHello {
        token: token.map(IncarnationToken::from_bytes),
        leader: node(hello.leader_id, "leader id")?,
        leader_broker_epoch: broker_epoch(hello.leader_broker_epoch, "leader broker epoch")?,
        follower: node(hello.follower_id, "follower id")?,
        follower_broker_epoch: broker_epoch(hello.follower_broker_epoch, "follower broker epoch")?,
        cluster_id: hello.cluster_id,
        lane,
    })
}

pub(super) fn leader_frame_to_wire(frame: LeaderFrame) -> wire::LeaderFrame {
    let items = frame.items.into_iter().map(|item| wire::LeaderItem {
        item: Some(to_follower(item)),
    });
    wire::LeaderFrame {
        items: items.collect(),
        reference: frame.reference.as_deref().map(reference::to_wire),
    }
}

fn to_follower(item: WireMessageToFollower) -> LeaderItem {
    match item {
        WireMessageToFollower::Open {
            handle,
            topic_id,
            partition,
            leader_epoch,
            lost_end,
        } => LeaderItem::Open(wire::Open {
            handle,
            topic_id: uuid_to_wire(topic_id.0),
            partition,
            leader_epoch: leader_epoch.0,
            missing: if lost_end > 0 {
                vec![0, lost_end]
            } else {
                Vec::new()
            },
        }),
        WireMessageToFollower::LeaderLog { handle, log } => {
            LeaderItem::LeaderLog(wire::LeaderLog {
                handle,
                log_start_offset: log.log_start_offset,
                log_end_offset: log.log_end_offset,
                high_watermark: log.high_watermark,
                accepted_loss_epoch: log.accepted_loss_epoch.map(|epoch| epoch.0),
                yields_from: log.yields_from,
                epochs: log.epochs.iter().map(|(epoch, _)| epoch.0).collect(),
                epoch_start_offsets: log.epochs.iter().map(|(_, start)| *start).collect(),
            })
        }
        WireMessageToFollower::Reconcile { handle, reconcile } => match reconcile {
            ReconcileAction::Truncate {
                leader_epoch,
                end_offset,
            } => LeaderItem::Truncate(wire::Truncate {
                handle,
                leader_epoch: leader_epoch.0,
                end_offset,
            }),
            ReconcileAction::Skip { end_offset } => {
                LeaderItem::Skip(wire::Skip { handle, end_offset })
            }
            ReconcileAction::StartAt { offset } => {
                LeaderItem::StartAt(wire::StartAt { handle, offset })
            }
            ReconcileAction::Follow { offset, offsets } => LeaderItem::Follow(wire::Follow {
                handle,
                offset,
                high_watermark: offsets.high_watermark,
                log_start_offset: offsets.log_start_offset,
                producer_expiry_offset: offsets.producer_expiry_offset,
            }),
        },
        WireMessageToFollower::StartWithProducers {
            handle,
            offset,
            piece,
            is_last,
        } => LeaderItem::StartWithProducers(wire::StartWithProducers {
            handle,
            offset,
            piece: piece.into(),
            is_last,
        }),
        WireMessageToFollower::Append {
            handle,
            base_offset,
            offsets,
            batches,
        } => LeaderItem::Append(wire::Append {
            handle,
            base_offset,
            high_watermark: offsets.high_watermark,
            log_start_offset: offsets.log_start_offset,
            batches,
        }),
        WireMessageToFollower::Offsets { handle, offsets } => {
            LeaderItem::HighWatermark(wire::HighWatermark {
                handle,
                high_watermark: offsets.high_watermark,
                log_start_offset: offsets.log_start_offset,
                producer_expiry_offset: offsets.producer_expiry_offset,
            })
        }
        WireMessageToFollower::Close { handle } => LeaderItem::Close(wire::Close { handle }),
    }
}

pub(super) fn leader_frame_from_wire(
    frame: wire::LeaderFrame,
) -> Result<LeaderFrame, MalformedFrameError> {
    bounded("items", frame.items.len(), FRAME_ITEMS_MAX)?;
    let reference = (frame.reference.as_ref())
        .map(|reference| reference::from_wire(reference, frame.items.len()).map(Box::new))
        .transpose()?;
    let items = frame.items.into_iter().map(|item| match item.item {
        Some(item) if reference.is_none() => from_leader(item),
        Some(LeaderItem::Append(append)) if append.batches.is_empty() => to_append(append),
        _ => Err(MalformedFrameError::Field("item")),
    });
    Ok(LeaderFrame {
        items: items.collect::<Result<_, _>>()?,
        reference,
    })
}

fn from_leader(item: LeaderItem) -> Result<WireMessageToFollower, MalformedFrameError> {
    Ok(match item {
        LeaderItem::Open(open) => from_open(&open)?,
        LeaderItem::LeaderLog(log) => WireMessageToFollower::LeaderLog {
            handle: log.handle,
            log: Box::new(leader_log(&log)?),
        },
        LeaderItem::Skip(skip) => WireMessageToFollower::Reconcile {
            handle: skip.handle,
            reconcile: ReconcileAction::Skip {
                end_offset: offset(skip.end_offset, "end offset")?,
            },
        },
        LeaderItem::Truncate(truncate) => WireMessageToFollower::Reconcile {
            handle: truncate.handle,
            reconcile: ReconcileAction::Truncate {
                leader_epoch: leader_epoch(truncate.leader_epoch)?,
                end_offset: offset(truncate.end_offset, "end offset")?,
            },
        },
        LeaderItem::StartAt(start) => WireMessageToFollower::Reconcile {
            handle: start.handle,
            reconcile: ReconcileAction::StartAt {
                offset: offset(start.offset, "start offset")?,
            },
        },
        LeaderItem::StartWithProducers(start) => WireMessageToFollower::StartWithProducers {
            handle: start.handle,
            offset: offset(start.offset, "start offset")?,
            piece: start.piece.into(),
            is_last: start.is_last,
        },
        LeaderItem::Follow(follow) => WireMessageToFollower::Reconcile {
            handle: follow.handle,
            reconcile: ReconcileAction::Follow {
                offset: offset(follow.offset, "follow offset")?,
                offsets: offsets(
                    follow.high_watermark,
                    follow.log_start_offset,
                    follow.producer_expiry_offset,
                )?,
            },
        },
        LeaderItem::Append(append) => from_append(append)?,
        LeaderItem::HighWatermark(moved) => WireMessageToFollower::Offsets {
            handle: moved.handle,
            offsets: offsets(
                moved.high_watermark,
                moved.log_start_offset,
                moved.producer_expiry_offset,
            )?,
        },
        LeaderItem::Close(close) => WireMessageToFollower::Close {
            handle: close.handle,
        },
    })
}

fn from_open(open: &wire::Open) -> Result<WireMessageToFollower, MalformedFrameError> {
    let id = <[u8; 16]>::try_from(&open.topic_id[..])
        .map_err(|_len| MalformedFrameError::Field("topic id"))?;
    let id = Uuid::from_bytes(id);
    if id.is_zero() {
        return Err(MalformedFrameError::Field("topic id"));
    }
    if open.partition < 0 {
        return Err(MalformedFrameError::Field("partition"));
    }
    Ok(WireMessageToFollower::Open {
        handle: open.handle,
        topic_id: TopicId(id),
        partition: open.partition,
        leader_epoch: leader_epoch(open.leader_epoch)?,
        lost_end: offset(open.missing.last().copied().unwrap_or(0), "lost offset")?,
    })
}

fn leader_log(log: &wire::LeaderLog) -> Result<LeaderLog, MalformedFrameError> {
    let (epochs, starts) = (&log.epochs, &log.epoch_start_offsets);
    bounded("epochs", epochs.len(), LeaderLog::EPOCHS_MAX)?;
    if epochs.len() != starts.len() || !epochs.is_sorted_by(|a, b| a < b) || !starts.is_sorted() {
        return Err(MalformedFrameError::Field("list of epochs"));
    }
    let entry = |(epoch, start): (&i32, &i64)| {
        Ok((leader_epoch(*epoch)?, offset(*start, "epoch start offset")?))
    };
    Ok(LeaderLog {
        log_start_offset: offset(log.log_start_offset, "log start offset")?,
        log_end_offset: offset(log.log_end_offset, "log end offset")?,
        high_watermark: offset(log.high_watermark, "high watermark")?,
        accepted_loss_epoch: log.accepted_loss_epoch.map(leader_epoch).transpose()?,
        yields_from: log
            .yields_from
            .map(|start| offset(start, "epoch start offset"))
            .transpose()?,
        epochs: epochs
            .iter()
            .zip(starts)
            .map(entry)
            .collect::<Result<_, _>>()?,
    })
}

fn from_append(append: wire::Append) -> Result<WireMessageToFollower, MalformedFrameError> {
    bounded("pieces of batches", append.batches.len(), APPEND_PIECES_MAX)?;
    if append.batches.is_empty() || append.batches.iter().any(Bytes::is_empty) {
        return Err(MalformedFrameError::Field("an append without records"));
    }
    to_append(append)
}

fn to_append(append: wire::Append) -> Result<WireMessageToFollower, MalformedFrameError> {
    Ok(WireMessageToFollower::Append {
        handle: append.handle,
        base_offset: offset(append.base_offset, "base offset")?,
        offsets: offsets(append.high_watermark, append.log_start_offset, 0)?,
        batches: append.batches,
    })
}

pub(super) fn follower_frame_to_wire(frame: FollowerFrame) -> wire::FollowerFrame {
    let items = frame.items.into_iter().map(|item| wire::FollowerItem {
        item: Some(to_leader(item)),
    });
    wire::FollowerFrame {
        items: items.collect(),
        consumed_bytes: frame.consumed_bytes,
    }
}

fn to_leader(item: MessageToLeader) -> FollowerItem {
    match item {
        MessageToLeader::Position { handle, position } => FollowerItem::Position(wire::Position {
            handle,
            log_start_offset: position.log_start_offset,
            log_end_offset: position.log_end_offset,
            last_epoch: position.last_epoch.0,
        }),
        MessageToLeader::Ack { handle, acked } => FollowerItem::Ack(wire::Ack {
            handle,
            log_end_offset: acked.log_end_offset,
            log_start_offset: Some(acked.log_start_offset),
        }),
        MessageToLeader::Refused { handle, reason } => {
            FollowerItem::Refused(refused(handle, reason))
        }
    }
}

fn refused(handle: u32, reason: FollowerRejection) -> wire::Refused {
    let (reason, current) = match reason {
        FollowerRejection::StaleEpoch { current } => (Reason::StaleEpoch, current),
        FollowerRejection::Behind => (Reason::Behind, LeaderEpoch::NONE),
        FollowerRejection::NotReplica => (Reason::NotReplica, LeaderEpoch::NONE),
        FollowerRejection::Storage => (Reason::Storage, LeaderEpoch::NONE),
        FollowerRejection::Diverged => (Reason::Diverged, LeaderEpoch::NONE),
        FollowerRejection::HasCommittedRecords => (Reason::HasCommittedRecords, LeaderEpoch::NONE),
        FollowerRejection::HasLongerLog => (Reason::HasLongerLog, LeaderEpoch::NONE),
    };
    wire::Refused {
        handle,
        reason: reason.into(),
        current_leader_epoch: current.0,
    }
}

pub(super) fn follower_frame_from_wire(
    frame: wire::FollowerFrame,
) -> Result<FollowerFrame, MalformedFrameError> {
    bounded("items", frame.items.len(), FRAME_ITEMS_MAX)?;
    let items = frame.items.into_iter().map(|item| {
        let item = item.item.ok_or(MalformedFrameError::Field("item"))?;
        from_follower(item)
    });
    Ok(FollowerFrame {
        items: items.collect::<Result<_, _>>()?,
        consumed_bytes: frame.consumed_bytes,
    })
}

fn from_follower(item: FollowerItem) -> Result<MessageToLeader, MalformedFrameError> {
    Ok(match item {
        FollowerItem::Position(position) => from_position(&position)?,
        FollowerItem::Ack(ack) => MessageToLeader::Ack {
            handle: ack.handle,
            acked: FollowerAck {
                log_end_offset: offset(ack.log_end_offset, "log end offset")?,
                log_start_offset: offset(ack.log_start_offset.unwrap_or(-1), "log start offset")?,
            },
        },
        FollowerItem::Refused(refused) => MessageToLeader::Refused {
            handle: refused.handle,
            reason: reason(&refused)?,
        },
    })
}

fn from_position(position: &wire::Position) -> Result<MessageToLeader, MalformedFrameError> {
    if position.last_epoch < -1 {
        return Err(MalformedFrameError::Field("last epoch"));
    }
    let log_start_offset = offset(position.log_start_offset, "log start offset")?;
    let log_end_offset = offset(position.log_end_offset, "log end offset")?;
    if log_end_offset < log_start_offset {
        return Err(MalformedFrameError::Field(
            "a log that ends before it starts",
        ));
    }
    Ok(MessageToLeader::Position {
        handle: position.handle,
        position: LogExtent {
            log_start_offset,
            log_end_offset,
            last_epoch: LeaderEpoch(position.last_epoch),
        },
    })
}

fn reason(refused: &wire::Refused) -> Result<FollowerRejection, MalformedFrameError> {
    Ok(match refused.reason() {
        Reason::StaleEpoch => FollowerRejection::StaleEpoch {
            current: leader_epoch(refused.current_leader_epoch)?,
        },
        Reason::Behind => FollowerRejection::Behind,
        Reason::NotReplica => FollowerRejection::NotReplica,
        Reason::Storage => FollowerRejection::Storage,
        Reason::Diverged => FollowerRejection::Diverged,
        Reason::HasCommittedRecords => FollowerRejection::HasCommittedRecords,
        Reason::HasLongerLog => FollowerRejection::HasLongerLog,
        Reason::Unspecified => return Err(MalformedFrameError::Field("rejection reason")),
    })
}

#[cfg(test)]
#[path = "wire_tests.rs"]
mod tests;
