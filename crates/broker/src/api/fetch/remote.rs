//! The part of a fetch that reads from the bucket.

use metadata::TieringMode;
use protocol::messages::fetch::AbortedTransaction;
use types::Offset;

use super::read::{FetchReadParams, FetchedRecords};
use crate::partition::{Partition, PartitionReadView};
use crate::remote::read::{self, RemoteCacheKey, RemoteCacheMiss, RemoteReadParams};
use crate::state::BrokerState;

/// What the remote reads of one pass leave to do. It allocates nothing for local reads.
#[derive(Debug, Default)]
pub(super) struct RemoteFetchProgress {
    /// What the fetch has to wait for.
    pub(super) misses: Vec<RemoteCacheMiss>,
    /// The indexes of the partitions that are empty only because of a download.
    pub(super) downloading: Vec<usize>,
    /// The chunks to release if the pass becomes the response.
    pub(super) finished_chunks: Vec<RemoteCacheKey>,
}

/// The result of a read below the local start offset.
pub(super) enum RemoteFetchOutcome {
    Records(FetchedRecords),
    /// The next record is in the local log.
    Local,
    Downloading,
    Failed,
}

impl RemoteFetchProgress {
    pub(super) fn read(
        &mut self,
        state: &BrokerState,
        partition: &Partition,
        view: &PartitionReadView,
        params: FetchReadParams,
        is_one_shot: bool,
    ) -> RemoteFetchOutcome {
        let FetchReadParams {
            offset,
            max_bytes,
            up_to,
            is_first,
            ..
        } = params;
        if offset >= up_to || (max_bytes == 0 && !is_first) {
            return RemoteFetchOutcome::Records(FetchedRecords::none(offset));
        }
        let params = RemoteReadParams {
            offset,
            max_bytes,
            up_to,
            min_one_batch: is_first,
        };
        match read::records(&state.remote, partition, view, params) {
            Ok(Some(found)) => {
                if found.ends_chunk || is_one_shot {
                    self.finished_chunks.push(found.chunk);
                }
                let aborted = found.aborted.iter().map(|transaction| AbortedTransaction {
                    producer_id: transaction.producer_id.0,
                    first_offset: transaction.first_offset,
                });
                RemoteFetchOutcome::Records(FetchedRecords::in_memory(
                    state,
                    found.read,
                    aborted.collect(),
                ))
            }
            Ok(None) => RemoteFetchOutcome::Local,
            Err(miss) => {
                let has_failed = miss.has_failed;
                self.misses.push(miss);
                if has_failed {
                    RemoteFetchOutcome::Failed
                } else {
                    RemoteFetchOutcome::Downloading
                }
            }
        }
    }
}

/// Whether a follower has dropped this offset from its disk before its metadata show the upload. Only the leader then
/// knows whether the offset is out of range.
pub(super) fn is_pointer_behind(
    partition: &Partition,
    view: &PartitionReadView,
    offset: Offset,
) -> bool {
    if view.is_leader || !(0..view.local_start_offset()).contains(&offset) {
        return false;
    }
    match &view.tiered {
        Some(pointer) => offset >= pointer.end_offset,
        None => partition.settings().tiering_mode == Some(TieringMode::Tiered),
    }
}
