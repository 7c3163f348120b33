//! Downloads the records that are only in the bucket before tiering is switched off (`raudal.remote.download.on.disable`).
//! Each replica extends its own log backwards, one remote segment at a time, so the work survives restarts and elections.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::{StreamExt as _, stream};
use metadata::TieredState;
use parking_lot::Mutex;
use protocol::records::BatchHeader;
use replication::PartitionKey;
use storage::BackfillSegment;
use tiering::{PartitionFolder, RemoteManifest, RemoteSegment};
use tokio::time::sleep;
use tracing::{info, warn};
use types::Offset;

use super::archive::ArchiveError;
use super::{RemoteDeps, RemoteLogManager, setting};
use crate::partition::Partition;

/// The chunks of 4 MiB that a broker downloads at once.
const CONCURRENT_CHUNKS: usize = 4;

/// The replicas that wait for their switch-off, each with its last error.
#[derive(Debug, Default)]
pub(crate) struct BackfillQueue {
    replicas: Mutex<BTreeMap<PartitionKey, Option<String>>>,
}

impl BackfillQueue {
    /// Called when the metadata of a partition have changed.
    pub(super) fn on_change(&self, state: &RemoteDeps, key: PartitionKey) {
        let partition = state.core.partitions.get(key.0, key.1);
        let mut replicas = self.replicas.lock();
        if partition.is_some_and(|partition| partition.backfill_pointer().is_some()) {
            replicas.entry(key).or_default();
        } else {
            replicas.remove(&key);
        }
    }

    /// Why a download is stuck.
    pub(crate) fn error(&self) -> Option<String> {
        self.replicas.lock().values().flatten().next().cloned()
    }
}

pub(super) async fn run(state: &RemoteDeps, remote: &RemoteLogManager) {
    let replicas = &remote.backfills.replicas;
    loop {
        sleep(remote.config.task_interval).await;
        let keys: Vec<_> = replicas.lock().keys().copied().collect();
        for key in keys {
            let Some(partition) = state.core.partitions.get(key.0, key.1) else {
                replicas.lock().remove(&key);
                continue;
            };
            let (partition, name) = (&partition, partition.topic_partition());
            let backfill = Backfill {
                state,
                remote,
                partition,
            };
            let error = Box::pin(backfill.run()).await.err();
            let error =
                error.map(|error| format!("cannot download {name} from the bucket: {error}"));
            if let Some(last) = replicas.lock().get_mut(&key) {
                if let (None, Some(error)) = (&last, &error) {
                    warn!(
                        error,
                        "tiered storage stays enabled, and the download will be retried"
                    );
                }
                *last = error;
            }
        }
    }
}

#[derive(Clone, Copy)]
struct Backfill<'a> {
    state: &'a RemoteDeps,
    remote: &'a RemoteLogManager,
    partition: &'a Arc<Partition>,
}

impl Backfill<'_> {
    async fn run(self) -> Result<(), ArchiveError> {
        let start = self.record_start().await?;
        let pointer = self.partition.backfill_pointer();
        let lacking = |pointer: &TieredState| {
            (pointer.start_offset + 1..=pointer.end_offset).contains(&start)
        };
        let Some((pointer, id)) = pointer
            .filter(lacking)
            .and_then(|pointer| Some((pointer, pointer.manifest?)))
        else {
            return Ok(());
        };
        let name = self.partition.topic_partition();
        let folder = self.state.remote_folder(&pointer, name.partition);
        let manifest = Arc::new(self.remote.bucket.manifest(&folder, id).await?);
        info!(partition = %name, from = pointer.start_offset, to = start, "downloading the records that are only in the bucket");
        let mut written = None;
        while let Some(lacking) = self.extend_log(&manifest, written.take()).await? {
            self.record_start().await?;
            let segments = manifest.segments_from(lacking.start);
            let segments =
                &segments[..segments.partition_point(|segment| segment.base_offset < lacking.end)];
            let Some(last) = segments.last() else {
                break;
            };
            let needed_bytes = segments.iter().map(|segment| segment.bytes).sum();
            written = Some(self.download(&folder, last, needed_bytes).await?);
        }
        self.record_start().await.map(drop)
    }

    /// Prepends `written`, and lowers the start offset. Returns the offsets that the log still lacks, unless the download
    /// has to end or pause.
    async fn extend_log(
        self,
        manifest: &Arc<RemoteManifest>,
        written: Option<(Offset, BackfillSegment)>,
    ) -> Result<Option<std::ops::Range<Offset>>, ArchiveError> {
        let manifest = Arc::clone(manifest);
        let job = move |partition: &Partition| {
            let mut log = partition.log().lock();
            let pointer = partition.backfill_pointer();
            let mut pointer = pointer.filter(|_| log.log_start_offset() <= manifest.end_offset());
            if let Some((base_offset, segment)) = written {
                let is_prepended = pointer.map_or(Ok(false), |_| log.prepend(&segment));
                log.discard_backfill(base_offset);
                if !is_prepended? {
                    pointer = None;
                }
            }
            let Some(pointer) = pointer else {
                return Ok(None);
            };
            let first = log.lower_log_start(pointer.start_offset, &manifest.epochs)?;
            Ok(Some(pointer.start_offset..first).filter(|lacking| !lacking.is_empty()))
        };
        self.on_disk(job).await?
    }

    /// Writes a remote segment beside the log, as far as the log lacks it. Returns it with its base offset.
    async fn download(
        self,
        folder: &PartitionFolder<'_>,
        segment: &RemoteSegment,
        needed_bytes: u64,
    ) -> Result<(Offset, BackfillSegment), ArchiveError> {
        let (bucket, name) = (&self.remote.bucket, folder.name(segment.log()));
        let index = bucket.segment_index(folder, segment).await?;
        if !index.describes(segment) {
            let reason = format!("the index of {name} does not match the manifest");
            return Err(bucket::Error::Corrupt(reason).into());
        }
        let mut chunks = stream::iter(index.chunks)
            .map(|chunk| bucket.get_range(&name, chunk.positions))
            .buffered(CONCURRENT_CHUNKS)
            .boxed();
        let mut next = chunks.next().await.transpose()?;
        // `DeleteRecords` can make a segment start inside its first batch.
        let first = next.as_deref().map(BatchHeader::parse).transpose()?;
        let base = first.map_or(segment.base_offset, |first| {
            first.base_offset.clamp(0, segment.base_offset)
        });
        let (source, modified_ms) = (base..segment.end_offset, segment.newest_ms);
        let begin = move |partition: &Partition| {
            let mut log = partition.log().lock();
            log.begin_backfill(source, modified_ms, needed_bytes)
        };
        let mut local = self.on_disk(begin).await??;
        let written = async {
            while let Some(batches) = next {
                self.throttle(batches.len()).await;
                local = self
                    .on_disk(move |_| local.write(&batches).map(|()| local))
                    .await??;
                next = chunks.next().await.transpose()?;
            }
            Ok(self
                .on_disk(move |_| local.finish().map(|()| (base, local)))
                .await??)
        };
        let written = written.await;
        if written.is_err() {
            self.on_disk(move |partition| partition.log().lock().discard_backfill(base))
                .await?;
        }
        written
    }

    async fn throttle(self, bytes: usize) {
        let key = "remote.log.manager.copy.max.bytes.per.second";
        let rate = setting(&self.state.core.config, &self.state.core.image(), key);
        let throttler = &self.remote.scheduler.throttler;
        sleep(throttler.pause_for(bytes, metrics::real(rate))).await;
    }

    /// Makes a lowered start offset durable, reports it to the leader, and returns it.
    async fn record_start(self) -> Result<Offset, ArchiveError> {
        let log_dirs = Arc::clone(&self.state.core.log_dirs);
        let job = move |partition: &Partition| {
            let start = partition.log().lock().log_start_offset();
            if partition.has_unrecorded_start(start) {
                log_dirs
                    .checkpoint_log_starts(std::slice::from_ref(partition.topic_partition()))?;
            }
            partition.on_start_lowered(start);
            Ok(start)
        };
        self.on_disk(job).await?
    }

    async fn on_disk<T: Send + 'static>(
        self,
        job: impl FnOnce(&Partition) -> T + Send + 'static,
    ) -> Result<T, ArchiveError> {
        self.remote.on_disk(self.state, self.partition, job).await
    }
}
