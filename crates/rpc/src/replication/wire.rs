//! Conversions between the types of replication and the wire. If a number is out of range, the whole frame is refused.
//! Whether the numbers make sense for the partition is not checked here.

use std::ops::Range;

use ::replication::{Acked, Lane, Offsets, Position, Reconcile, RefusalReason, Stock, ToLeader};
use bytes::Bytes;
use types::{BrokerEpoch, LeaderEpoch, NodeId, Offset, TopicId, Uuid};

use super::values::{FollowerFrame, Hello, LeaderFrame, ToFollower};
use crate::proto::replication::v1 as wire;
use crate::token::Token;
use crate::wire_uuid::uuid_to_wire;
use wire::follower_item::Item as FollowerItem;
use wire::leader_item::Item as LeaderItem;
use wire::refused::Reason;

/// The longest cluster id that is accepted.
const CLUSTER_ID_BYTES_MAX: usize = 255;
/// The largest number of items in a frame.
pub const FRAME_ITEMS_MAX: usize = 1 << 16;
/// The largest number of ranges of lost records that a leader may report.
pub const MISSING_MAX: usize = 64;
/// The largest number of pieces in one append.
const APPEND_PIECES_MAX: usize = 1 << 16;

/// A message that violates the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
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
const fn bounded(what: &'static str, count: usize, max: usize) -> Result<(), Malformed> {
    if count > max {
        return Err(Malformed::TooMany { what, count, max });
    }
    Ok(())
}

const fn offset(value: i64, field: &'static str) -> Result<Offset, Malformed> {
    if value < 0 {
        return Err(Malformed::Field(field));
    }
    Ok(value)
}

fn offsets(high_watermark: i64, log_start_offset: i64) -> Result<Offsets, Malformed> {
    Ok(Offsets {
        high_watermark: offset(high_watermark, "high watermark")?,
        log_start_offset: offset(log_start_offset, "log start offset")?,
    })
}

const fn leader_epoch(value: i32) -> Result<LeaderEpoch, Malformed> {
    if value < 0 {
        return Err(Malformed::Field("leader epoch"));
    }
    Ok(LeaderEpoch(value))
}

const fn node(value: i32, field: &'static str) -> Result<NodeId, Malformed> {
    if value < 0 {
        return Err(Malformed::Field(field));
    }
    Ok(NodeId(value))
}

const fn broker_epoch(value: i64, field: &'static str) -> Result<BrokerEpoch, Malformed> {
    if value < 0 {
        return Err(Malformed::Field(field));
    }
    Ok(BrokerEpoch(value))
}

pub(super) fn hello_to_wire(hello: Hello) -> wire::Hello {
    let lane = match hello.lane {
        Lane::Live => wire::Lane::Live,
        Lane::CatchUp => wire::Lane::CatchUp,
    };
    let token = hello.token.as_ref().map(Token::as_bytes);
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

pub(super) fn hello_from_wire(hello: wire::Hello) -> Result<Hello, Malformed> {
    let id_bytes = hello.cluster_id.len();
    bounded("bytes of cluster id", id_bytes, CLUSTER_ID_BYTES_MAX)?;
    let lane = match hello.lane() {
        wire::Lane::Live => Lane::Live,
        wire::Lane::CatchUp => Lane::CatchUp,
        wire::Lane::Unspecified => return Err(Malformed::Field("lane")),
    };
    let token = match &hello.token[..] {
        [] => None,
        token => Some(token.try_into().map_err(|_len| Malformed::Field("token"))?),
    };
    Ok(Hello {
        token: token.map(Token::from_bytes),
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
    }
}

fn to_follower(item: ToFollower) -> LeaderItem {
    match item {
        ToFollower::Open {
            handle,
            topic_id,
            partition,
            leader_epoch,
            stock,
        } => {
            let knows_missing = stock.is_some();
            let stock = stock.unwrap_or_default();
            let missing = stock.missing.into_iter();
            LeaderItem::Open(wire::Open {
                handle,
                topic_id: uuid_to_wire(topic_id.0),
                partition,
                leader_epoch: leader_epoch.0,
                knows_missing,
                missing: missing.flat_map(|it| [it.start, it.end]).collect(),
                log_start_offset: stock.log_start_offset,
                is_certain: stock.is_certain,
            })
        }
        ToFollower::Reconcile { handle, reconcile } => match reconcile {
            Reconcile::Truncate {
                leader_epoch,
                end_offset,
            } => LeaderItem::Truncate(wire::Truncate {
                handle,
                leader_epoch: leader_epoch.0,
                end_offset,
            }),
            Reconcile::StartAt { offset } => LeaderItem::StartAt(wire::StartAt { handle, offset }),
            Reconcile::Follow { offset, offsets } => LeaderItem::Follow(wire::Follow {
                handle,
                offset,
                high_watermark: offsets.high_watermark,
                log_start_offset: offsets.log_start_offset,
            }),
        },
        ToFollower::Append {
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
        ToFollower::Offsets { handle, offsets } => LeaderItem::HighWatermark(wire::HighWatermark {
            handle,
            high_watermark: offsets.high_watermark,
            log_start_offset: offsets.log_start_offset,
        }),
        ToFollower::Close { handle } => LeaderItem::Close(wire::Close { handle }),
    }
}

pub(super) fn leader_frame_from_wire(frame: wire::LeaderFrame) -> Result<LeaderFrame, Malformed> {
    bounded("items", frame.items.len(), FRAME_ITEMS_MAX)?;
    let items = frame.items.into_iter().map(|item| {
        let item = item.item.ok_or(Malformed::Field("item"))?;
        from_leader(item)
    });
    Ok(LeaderFrame {
        items: items.collect::<Result<_, _>>()?,
    })
}

fn from_leader(item: LeaderItem) -> Result<ToFollower, Malformed> {
    Ok(match item {
        LeaderItem::Open(open) => from_open(&open)?,
        LeaderItem::Truncate(truncate) => ToFollower::Reconcile {
            handle: truncate.handle,
            reconcile: Reconcile::Truncate {
                leader_epoch: leader_epoch(truncate.leader_epoch)?,
                end_offset: offset(truncate.end_offset, "end offset")?,
            },
        },
        LeaderItem::StartAt(start) => ToFollower::Reconcile {
            handle: start.handle,
            reconcile: Reconcile::StartAt {
                offset: offset(start.offset, "start offset")?,
            },
        },
        LeaderItem::Follow(follow) => ToFollower::Reconcile {
            handle: follow.handle,
            reconcile: Reconcile::Follow {
                offset: offset(follow.offset, "follow offset")?,
                offsets: offsets(follow.high_watermark, follow.log_start_offset)?,
            },
        },
        LeaderItem::Append(append) => from_append(append)?,
        LeaderItem::HighWatermark(moved) => ToFollower::Offsets {
            handle: moved.handle,
            offsets: offsets(moved.high_watermark, moved.log_start_offset)?,
        },
        LeaderItem::Close(close) => ToFollower::Close {
            handle: close.handle,
        },
    })
}

fn from_open(open: &wire::Open) -> Result<ToFollower, Malformed> {
    let id =
        <[u8; 16]>::try_from(&open.topic_id[..]).map_err(|_len| Malformed::Field("topic id"))?;
    let id = Uuid::from_bytes(id);
    if id.is_zero() {
        return Err(Malformed::Field("topic id"));
    }
    if open.partition < 0 {
        return Err(Malformed::Field("partition"));
    }
    Ok(ToFollower::Open {
        handle: open.handle,
        topic_id: TopicId(id),
        partition: open.partition,
        leader_epoch: leader_epoch(open.leader_epoch)?,
        stock: match open.knows_missing {
            true => Some(Stock {
                log_start_offset: offset(open.log_start_offset, "log start offset")?,
                missing: ranges(&open.missing)?,
                is_certain: open.is_certain,
            }),
            false => None,
        },
    })
}

/// Converts pairs of first offset and end. No number may be lower than the one before.
fn ranges(bounds: &[i64]) -> Result<Vec<Range<Offset>>, Malformed> {
    let (pairs, rest) = bounds.as_chunks::<2>();
    bounded("ranges", pairs.len(), MISSING_MAX)?;
    if !rest.is_empty() || !bounds.is_sorted() || bounds.first().is_some_and(|first| *first < 0) {
        return Err(Malformed::Field("a range of offsets"));
    }
    Ok(pairs.iter().map(|[start, end]| *start..*end).collect())
}

fn from_append(append: wire::Append) -> Result<ToFollower, Malformed> {
    bounded("pieces of batches", append.batches.len(), APPEND_PIECES_MAX)?;
    if append.batches.is_empty() || append.batches.iter().any(Bytes::is_empty) {
        return Err(Malformed::Field("an append without records"));
    }
    Ok(ToFollower::Append {
        handle: append.handle,
        base_offset: offset(append.base_offset, "base offset")?,
        offsets: offsets(append.high_watermark, append.log_start_offset)?,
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

fn to_leader(item: ToLeader) -> FollowerItem {
    match item {
        ToLeader::Position { handle, position } => FollowerItem::Position(wire::Position {
            handle,
            log_start_offset: position.log_start_offset,
            log_end_offset: position.log_end_offset,
            last_epoch: position.last_epoch.0,
        }),
        ToLeader::Ack { handle, acked } => FollowerItem::Ack(wire::Ack {
            handle,
            log_end_offset: acked.log_end_offset,
            log_start_offset: acked.log_start_offset,
        }),
        ToLeader::Refused { handle, reason } => FollowerItem::Refused(refused(handle, reason)),
    }
}

fn refused(handle: u32, reason: RefusalReason) -> wire::Refused {
    let (reason, current) = match reason {
        RefusalReason::StaleEpoch { current } => (Reason::StaleEpoch, current),
        RefusalReason::Behind => (Reason::Behind, LeaderEpoch::NONE),
        RefusalReason::NotReplica => (Reason::NotReplica, LeaderEpoch::NONE),
        RefusalReason::Storage => (Reason::Storage, LeaderEpoch::NONE),
        RefusalReason::Diverged => (Reason::Diverged, LeaderEpoch::NONE),
        RefusalReason::Incomplete => (Reason::Incomplete, LeaderEpoch::NONE),
    };
    wire::Refused {
        handle,
        reason: reason.into(),
        current_leader_epoch: current.0,
    }
}

pub(super) fn follower_frame_from_wire(
    frame: wire::FollowerFrame,
) -> Result<FollowerFrame, Malformed> {
    bounded("items", frame.items.len(), FRAME_ITEMS_MAX)?;
    let items = frame.items.into_iter().map(|item| {
        let item = item.item.ok_or(Malformed::Field("item"))?;
        from_follower(item)
    });
    Ok(FollowerFrame {
        items: items.collect::<Result<_, _>>()?,
        consumed_bytes: frame.consumed_bytes,
    })
}

fn from_follower(item: FollowerItem) -> Result<ToLeader, Malformed> {
    Ok(match item {
        FollowerItem::Position(position) => from_position(&position)?,
        FollowerItem::Ack(ack) => ToLeader::Ack {
            handle: ack.handle,
            acked: Acked {
                log_end_offset: offset(ack.log_end_offset, "log end offset")?,
                log_start_offset: ack
                    .log_start_offset
                    .map(|start| offset(start, "log start offset"))
                    .transpose()?,
            },
        },
        FollowerItem::Refused(refused) => ToLeader::Refused {
            handle: refused.handle,
            reason: reason(&refused)?,
        },
    })
}

fn from_position(position: &wire::Position) -> Result<ToLeader, Malformed> {
    if position.last_epoch < -1 {
        return Err(Malformed::Field("last epoch"));
    }
    let log_start_offset = offset(position.log_start_offset, "log start offset")?;
    let log_end_offset = offset(position.log_end_offset, "log end offset")?;
    if log_end_offset < log_start_offset {
        return Err(Malformed::Field("a log that ends before it starts"));
    }
    Ok(ToLeader::Position {
        handle: position.handle,
        position: Position {
            log_start_offset,
            log_end_offset,
            last_epoch: LeaderEpoch(position.last_epoch),
        },
    })
}

fn reason(refused: &wire::Refused) -> Result<RefusalReason, Malformed> {
    Ok(match refused.reason() {
        Reason::StaleEpoch => RefusalReason::StaleEpoch {
            current: leader_epoch(refused.current_leader_epoch)?,
        },
        Reason::Behind => RefusalReason::Behind,
        Reason::NotReplica => RefusalReason::NotReplica,
        Reason::Storage => RefusalReason::Storage,
        Reason::Diverged => RefusalReason::Diverged,
        Reason::Incomplete => RefusalReason::Incomplete,
        Reason::Unspecified => return Err(Malformed::Field("rejection reason")),
    })
}

#[cfg(test)]
#[path = "wire_tests.rs"]
mod tests;
