//! What leaders and followers say, on a stream with one partition.

use bytes::Bytes;
use replication::{FollowerAck, LeaderOffsets, LogExtent, MessageToLeader, ReconcileAction};
use rpc::replication::WireMessageToFollower;
use types::Offset;

pub(super) fn append(
    base_offset: Offset,
    offsets: LeaderOffsets,
    batches: Vec<Bytes>,
) -> WireMessageToFollower {
    WireMessageToFollower::Append {
        handle: 0,
        base_offset,
        offsets,
        batches,
    }
}

pub(super) fn say(reconcile: ReconcileAction) -> WireMessageToFollower {
    WireMessageToFollower::Reconcile {
        handle: 0,
        reconcile,
    }
}

pub(super) fn report(position: &LogExtent) -> MessageToLeader {
    MessageToLeader::Position {
        handle: 0,
        position: *position,
    }
}

pub(super) fn ack(acked: Option<FollowerAck>) -> Option<MessageToLeader> {
    Some(MessageToLeader::Ack {
        handle: 0,
        acked: acked?,
    })
}
