//! Replication through the bucket (ADR 37): how the records of the bucket lane reach a follower.
//!
//! ```text
//!  leader     StagedFrames ─► open object ─► remote::replication_objects writes it
//!                  │◄────────── outcome ───────────┘
//!                  ▼ a reference, or the bytes if the write has failed
//!  follower   ObjectDownloads ─► the same appends as on the live lane
//! ```

mod builder;
mod downloads;
mod objects;
mod staged_frames;

use replication::ReplicationLane;
use types::NodeId;

use crate::partition::Partition;
use crate::replica::ReplicationState;
use crate::zones::ZoneRelation;

pub(super) use downloads::{DownloadError, ObjectDownloads};
pub(crate) use objects::{ReplicationObjects, SealedObject};
pub(super) use staged_frames::{IN_BUCKET_BYTES_MAX, StagedFrames};

/// The lane for a partition's new records to this follower.
///
/// A follower outside the ISR does not hold back the high watermark, so it could never reach it through the bucket.
/// A sick one is sent the bytes, so that its stalls need no allowance for the bucket's delay.
pub(super) fn live_lane(
    state: &ReplicationState,
    partition: &Partition,
    follower: NodeId,
    zone: ZoneRelation,
) -> ReplicationLane {
    let uses_bucket = state.objects.is_some()
        && partition.settings().config.remote.replication_enable
        && zone != ZoneRelation::Same
        && partition.has_in_isr(follower)
        && !state.core.image().is_sick(follower);
    if uses_bucket {
        ReplicationLane::Bucket
    } else {
        ReplicationLane::Live
    }
}

pub(super) fn zone_of(state: &ReplicationState, broker: NodeId) -> ZoneRelation {
    let image = state.core.image();
    let rack = image.broker(broker).and_then(|known| known.rack.as_deref());
    state.core.zones.relation_to(rack)
}
