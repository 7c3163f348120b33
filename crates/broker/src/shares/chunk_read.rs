//! Makes the reads of a share fetch: from earlier reads, the remote cache or the page cache, and else on a worker.

use std::ops::Range;
use std::sync::Arc;

use delivery::{AbortedRange, ReadSizeEstimate, ShareFetchPlan, ShareLogRead, ShareReadCursor};
use storage::{AbortedTransaction, ReadError};
use types::{ErrorCode, Offset};

use super::SharePartitionManager;
use super::log_chunk::LogChunk;
use crate::partition::{Partition, PartitionReadView};
use crate::remote::read::{self as remote_read, RemoteCacheMiss, RemoteReadParams};

/// The reads of one attempt to fetch.
#[derive(Debug)]
pub(crate) struct ChunkRead {
    pub(super) partition: Arc<Partition>,
    pub(super) view: PartitionReadView,
    pub(super) cursor: ShareReadCursor,
    pub(super) estimate: ReadSizeEstimate,
    /// The first offset whose key is needed, if the cursor reaches one.
    pub(super) keys_from: Option<Offset>,
    pub(super) visible_end: Offset,
    pub(super) is_read_committed: bool,
    /// The first batch is read whatever its size.
    pub(super) max_bytes: usize,
    /// What was read so far, in ascending order.
    pub(super) parts: Vec<ChunkPart>,
    /// Whether the next read is from the local log, and has to run on a worker.
    pub(super) is_suspended: bool,
}

/// The batches of a chunk that a fetch may deliver.
#[derive(Debug)]
pub(super) struct ChunkPart {
    pub(super) chunk: Arc<LogChunk>,
    /// The indexes of the batches.
    pub(super) window: Range<usize>,
    offset: Offset,
    aborted: Vec<AbortedRange>,
}

impl ChunkRead {
    /// Reads as far as possible without blocking. Fails if the first read has to wait for a download.
    pub(super) fn run_cached(
        &mut self,
        state: &SharePartitionManager,
        mut at_hand: Vec<Arc<LogChunk>>,
    ) -> Result<(), RemoteCacheMiss> {
        at_hand.sort_unstable_by_key(|chunk| chunk.offsets.end);
        while let Some((offset, size)) = self.cursor.next_read(&self.estimate, self.max_bytes) {
            let passed_count = at_hand.partition_point(|chunk| chunk.offsets.end <= offset);
            let known = at_hand[passed_count..]
                .iter()
                .find(|chunk| chunk.serves(offset..self.visible_end, self.is_read_committed));
            let chunk = match known {
                Some(chunk) => Some(Arc::clone(chunk)),
                None => match self.read_cached(state, offset, size) {
                    Err(_) if !self.parts.is_empty() => break,
                    result => result?.map(Arc::new),
                },
            };
            self.is_suspended = chunk.is_none();
            if !chunk.is_some_and(|chunk| self.push(offset, chunk)) {
                break;
            }
        }
        Ok(())
    }

    /// Whether a worker has something to add, from the disk or by hashing keys.
    pub(super) fn wants_worker(&self) -> bool {
        self.is_suspended || self.unhashed().next().is_some()
    }

    /// Whether the fetch can make progress without a worker.
    pub(super) fn is_usable(&self) -> bool {
        self.parts.first().is_some_and(|part| {
            self.keys_from
                .is_none_or(|from| part.offset < from || part.chunk.keys_from(from).is_some())
        })
    }

    /// Continues on a thread that may block. `None` if the log has changed, and the read has to be planned again.
    pub(crate) fn run_blocking(
        mut self,
        state: &SharePartitionManager,
    ) -> Result<Option<Vec<Arc<LogChunk>>>, ErrorCode> {
        while self.is_suspended
            && let Some((offset, size)) = self.cursor.next_read(&self.estimate, self.max_bytes)
        {
            self.is_suspended = match self.read_local(offset, size, true) {
                Ok(chunk) => self.push(offset, Arc::new(chunk)),
                // The batches before the error are delivered. The fetch that starts there reports it.
                Err(_) if !self.parts.is_empty() => false,
                Err(ReadError::Storage(error)) => {
                    return Err(state.core.on_failed_fetch(&self.partition, &error));
                }
                Err(_) => return Ok(None),
            };
        }
        self.unhashed().for_each(LogChunk::hash_keys);
        Ok(Some(self.into_chunks()))
    }

    /// What was read, as the share partition takes it. `keys_from` is that of the fetch's plan.
    pub(super) fn results(&self, keys_from: Option<Offset>) -> Vec<ShareLogRead<'_>> {
        let results = self.parts.iter().map(|part| {
            let keys = keys_from.and_then(|from| part.chunk.keys_from(from));
            ShareLogRead {
                plan: ShareFetchPlan {
                    offset: part.offset,
                    keys_from: keys.and(keys_from),
                },
                batches: &part.chunk.batches[part.window.clone()],
                visible_end: self.visible_end,
                exhausted: self.ends_log(part),
                aborted: &part.aborted,
                keys: keys.unwrap_or_default(),
            }
        });
        results.collect()
    }

    /// Whether the log has nothing more for this fetch.
    pub(super) fn is_exhausted(&self) -> bool {
        self.cursor.has_read_all() || self.parts.last().is_some_and(|part| self.ends_log(part))
    }

    pub(super) fn into_chunks(self) -> Vec<Arc<LogChunk>> {
        self.parts.into_iter().map(|part| part.chunk).collect()
    }

    fn ends_log(&self, part: &ChunkPart) -> bool {
        part.window.end == part.chunk.batches.len() && part.chunk.offsets.end >= self.visible_end
    }

    fn unhashed(&self) -> impl Iterator<Item = &LogChunk> {
        self.parts.iter().map(|part| &*part.chunk).filter(|chunk| {
            self.keys_from
                .is_some_and(|from| from < chunk.offsets.end && chunk.keys_from(from).is_none())
        })
    }

    /// Adds the batches of `chunk` from `offset` on. Returns `false` if the response has no room for any.
    fn push(&mut self, offset: Offset, chunk: Arc<LogChunk>) -> bool {
        let left_bytes = self.max_bytes.saturating_sub(self.cursor.read_bytes());
        let window = chunk.window(offset, left_bytes);
        let size = chunk.size_of(&window);
        if size > left_bytes && !self.parts.is_empty() {
            return false;
        }
        self.cursor
            .advance(&chunk.batches[window.clone()], size, &mut self.estimate);
        self.parts.push(ChunkPart {
            aborted: chunk.aborted_from(offset),
            chunk,
            window,
            offset,
        });
        true
    }

    /// `None` if the read needs a worker: for the disk, for keys, or to report an error.
    fn read_cached(
        &self,
        state: &SharePartitionManager,
        offset: Offset,
        size: usize,
    ) -> Result<Option<LogChunk>, RemoteCacheMiss> {
        let params = RemoteReadParams {
            offset,
            max_bytes: size,
            up_to: self.visible_end,
            min_one_batch: true,
        };
        if self.view.is_remote(offset)
            && let Some(remote) =
                remote_read::records(&state.remote, &self.partition, &self.view, params)?
        {
            remote_read::release(&state.remote, remote.ends_chunk.then_some(remote.chunk));
            let aborted = remote.aborted.iter().map(|transaction| AbortedTransaction {
                producer_id: transaction.producer_id,
                first_offset: transaction.first_offset,
                last_offset: transaction.last_offset,
                last_stable_offset: 0,
            });
            let aborted = self.is_read_committed.then(|| aborted.collect());
            return Ok(Some(LogChunk::new(
                offset..self.visible_end,
                remote.read.bytes,
                aborted,
            )));
        }
        if self.keys_from.is_some_and(|from| from <= offset) {
            return Ok(None);
        }
        Ok(self.read_local(offset, size, false).ok())
    }

    fn read_local(
        &self,
        offset: Offset,
        size: usize,
        may_block: bool,
    ) -> Result<LogChunk, ReadError> {
        // If the offset is below the local start offset, the bucket has no record between the two.
        let (reader, start) = (
            &self.view.reader,
            offset.max(self.view.local_start_offset()),
        );
        let read = if may_block {
            reader.read(start, size, self.visible_end, true)?
        } else {
            reader.try_read_cached(start, size, self.visible_end, true)?
        };
        self.view.gaps.check(start, read.next_offset)?;
        let aborted = match (self.is_read_committed, may_block) {
            (false, _) => None,
            (true, false) => Some(reader.try_aborted_cached(&read)?),
            (true, true) => Some(reader.aborted_in(&read, self.partition.log())?),
        };
        Ok(LogChunk::new(offset..self.visible_end, read.bytes, aborted))
    }
}
