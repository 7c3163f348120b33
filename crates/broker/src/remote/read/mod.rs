//! Reads the records below a partition's local start offset from the bucket.
//!
//! ```text
//!  request thread    pointer ─► manifest ─► segment index ─► chunk ─► slice for the response
//!                                  └──────── cache miss ───────┘          ▲ the read is repeated
//!  bucket's runtime                     queue ─► download, verify ─► wake the requests
//! ```
//!
//! A read never blocks, and a download continues after its request has been answered. Each kind of object has its own part
//! of `raudal.remote.cache.bytes`, so chunks never evict what is needed to find them.

mod buffers;
mod cache;
mod chunk;
mod downloads;
mod objects;
mod records;
mod search;
mod signal;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use config::server::ServerConfig;
use metadata::MetadataImage;
use tiering::{RemoteManifest, RemoteSegmentIndex};
use tokio::sync::{Notify, Semaphore};

use super::setting;
use crate::remote::RemoteDeps;
use buffers::ChunkBufferPool;
use cache::RemoteCache;
use chunk::VerifiedChunk;

pub(crate) use cache::RemoteCacheKey;
pub(super) use downloads::run;
pub(crate) use records::{RemoteReadParams, estimate_timestamp, records};
pub(crate) use search::{SearchDeadlines, TimestampQuery, epoch_end, search};
pub(crate) use signal::RemoteCacheMiss;

/// The caches of one broker. Shared by all threads.
pub(crate) struct RemoteLogReader {
    manifests: Arc<RemoteCache<RemoteManifest>>,
    indexes: Arc<RemoteCache<RemoteSegmentIndex>>,
    chunks: Arc<RemoteCache<VerifiedChunk>>,
    buffers: ChunkBufferPool,
    /// See [`VerifiedChunk::slice`].
    pins: Arc<Semaphore>,
    /// Wakes [`run`].
    work: Arc<Notify>,
    failure: parking_lot::Mutex<Option<downloads::DownloadFailure>>,
}

impl RemoteLogReader {
    pub(super) fn new(config: &ServerConfig, cache_bytes: usize) -> Self {
        let queued_max = setting(
            config,
            &MetadataImage::default(),
            "remote.log.reader.max.pending.tasks",
        );
        let queued_max = usize::try_from(queued_max).unwrap_or(usize::MAX);
        let work = Arc::default();
        let (manifest_bytes, index_bytes) = (manifest_budget(cache_bytes), cache_bytes / 16);
        let chunks = RemoteCache::new(
            cache_bytes - 2 * manifest_bytes - index_bytes,
            queued_max,
            &work,
        );
        Self {
            manifests: RemoteCache::new(manifest_bytes, queued_max, &work),
            indexes: RemoteCache::new(index_bytes, queued_max, &work),
            pins: Arc::new(Semaphore::new(
                chunks.pinned_bytes_max().min(Semaphore::MAX_PERMITS),
            )),
            chunks,
            buffers: ChunkBufferPool::default(),
            failure: parking_lot::Mutex::default(),
            work,
        }
    }

    /// The memory in use, including that of running downloads.
    pub(crate) fn cache_bytes(&self) -> usize {
        self.manifests.used_bytes() + self.indexes.used_bytes() + self.chunks.used_bytes()
    }
}

impl fmt::Debug for RemoteLogReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RemoteLogReader")
            .field("cache_bytes", &self.cache_bytes())
            .finish_non_exhaustive()
    }
}

/// The part of `raudal.remote.cache.bytes` for the manifests of readers. The archivers have as much for theirs.
pub(super) const fn manifest_budget(cache_bytes: usize) -> usize {
    cache_bytes / 16
}

/// Lets the cache evict chunks that a reader has finished.
pub(crate) fn release(state: &RemoteDeps, chunks: impl IntoIterator<Item = RemoteCacheKey>) {
    if let Some(remote) = &state.manager {
        for key in chunks {
            remote.reader.chunks.release(key);
        }
    }
}

/// How long a request waits for the bucket if it can also be answered without.
pub(crate) fn fetch_max_wait(state: &RemoteDeps) -> Duration {
    Duration::from_millis(setting(
        &state.core.config,
        &state.core.image(),
        "remote.fetch.max.wait.ms",
    ))
}

/// How long a search waits for the bucket, unless its request has a timeout.
pub(crate) fn search_timeout(state: &RemoteDeps) -> Duration {
    let key = "remote.list.offsets.request.timeout.ms";
    Duration::from_millis(setting(&state.core.config, &state.core.image(), key))
}
