//! Supplies a [repair](storage::repair) with the batches that the bucket has.

use std::sync::Arc;

use bytes::Bytes;
use metadata::TieredState;
use protocol::records::split_batches;
use storage::{RepairPiece, RepairRequest};
use types::{Offset, PartitionIndex};

use super::RemoteDeps;

/// The batches from the requested offset on, as far as one chunk has them.
///
/// # Errors
/// The bucket may have them, but cannot be read now.
pub(crate) async fn read_for_repair(
    deps: Arc<RemoteDeps>,
    (pointer, index): (TieredState, PartitionIndex),
    request: RepairRequest,
) -> Result<RepairPiece, bucket::Error> {
    let unavailable = |until| Ok(RepairPiece::Unavailable { until });
    if request.offset < pointer.start_offset {
        return unavailable(pointer.start_offset);
    }
    let Some(id) = pointer.manifest else {
        return unavailable(Offset::MAX);
    };
    let remote = (deps.manager.as_ref())
        .ok_or_else(|| bucket::Error::Other("this broker has no raudal.remote.url".to_owned()))?;
    // In a wrong or unmounted bucket every object seems to be missing, so a missing manifest is an error.
    let folder = deps.remote_folder(&pointer, index);
    let manifest = remote.bucket.manifest(&folder, id).await?;
    let Some(segment) = manifest.segments_from(request.offset).first() else {
        return unavailable(Offset::MAX);
    };
    if request.offset < segment.base_offset {
        return unavailable(segment.base_offset);
    }
    let read = async {
        let index = remote.bucket.segment_index(&folder, segment).await?;
        let Some(chunk) = index.chunks_from(request.offset).first() else {
            return Ok((Bytes::new(), segment.end_offset));
        };
        let bytes = remote
            .bucket
            .get_range(&folder.name(segment.log()), chunk.positions.clone())
            .await?;
        Ok((bytes, chunk.end_offset))
    };
    match read.await {
        Ok((bytes, end)) => Ok(piece_of(bytes, end, request)),
        Err(bucket::Error::NotFound(_) | bucket::Error::Corrupt(_)) => {
            unavailable(segment.end_offset)
        }
        Err(error) => Err(error),
    }
}

/// The requested ones of the batches that end at `end`. A later epoch belongs to another history, or to another request.
fn piece_of(chunk: Bytes, end: Offset, request: RepairRequest) -> RepairPiece {
    let (mut bytes, mut reached, mut next_offset) =
        (Vec::new(), request.offset, end.min(request.end_offset));
    for batch in split_batches(chunk) {
        match batch {
            Ok(batch) if batch.header.next_offset() <= request.offset => {}
            Ok(batch) if batch.header.base_offset >= request.end_offset => break,
            Ok(batch)
                if batch.header.partition_leader_epoch <= request.epoch
                    && batch.header.next_offset() <= request.end_offset
                    && batch.check_crc().is_ok() =>
            {
                bytes.extend_from_slice(&batch.bytes);
                reached = batch.header.next_offset();
            }
            Ok(_) | Err(_) => {
                next_offset = reached;
                break;
            }
        }
    }
    if next_offset > request.offset {
        RepairPiece::Batches {
            bytes: bytes.into(),
            next_offset,
        }
    } else {
        RepairPiece::Unavailable { until: end }
    }
}
