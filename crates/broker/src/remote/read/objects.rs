//! Looks up the objects of one partition in the caches, and describes their downloads.

use std::sync::Arc;

use metadata::{RemoteObjectId, TieredState};
use tiering::{
    CHUNK_BYTES, PartitionFolder, RemoteChunk, RemoteManifest, RemoteObject, RemoteSegment,
    RemoteSegmentIndex,
};
use types::PartitionIndex;

use super::cache::CacheAccess;
use super::chunk::{ChunkDownload, VerifiedChunk};
use super::{RemoteCacheKey, RemoteCacheMiss, RemoteLogReader};
use crate::remote::RemoteDeps;

/// The objects that a pointer leads to.
#[derive(Clone, Copy)]
pub(super) struct PartitionObjects<'a> {
    pub(super) reader: &'a RemoteLogReader,
    pub(super) pointer: &'a TieredState,
    pub(super) manifest_id: RemoteObjectId,
    bucket: &'a bucket::BucketClient,
    folder: PartitionFolder<'a>,
    access: CacheAccess,
}

impl<'a> PartitionObjects<'a> {
    /// `None` if this broker has no bucket, or the pointer has no records.
    pub(super) fn new(
        state: &'a RemoteDeps,
        pointer: &'a TieredState,
        index: PartitionIndex,
    ) -> Option<Self> {
        let remote = state.manager.as_ref()?;
        Some(Self {
            reader: &remote.reader,
            pointer,
            manifest_id: pointer.manifest.filter(|_| !pointer.is_empty())?,
            bucket: &remote.bucket,
            folder: state.remote_folder(pointer, index),
            access: CacheAccess::Demand,
        })
    }

    pub(super) const fn with(self, access: CacheAccess) -> Self {
        Self { access, ..self }
    }

    pub(super) const fn key(self, object: RemoteObject, position: u64) -> RemoteCacheKey {
        RemoteCacheKey {
            folder: self.folder.folder,
            partition: self.folder.partition,
            object,
            position,
        }
    }

    pub(super) const fn manifest_key(self, id: RemoteObjectId) -> RemoteCacheKey {
        self.key(RemoteObject::Manifest(id), 0)
    }

    /// The pointer's manifest.
    pub(super) fn manifest(self) -> Result<Arc<RemoteManifest>, RemoteCacheMiss> {
        let id = self.manifest_id;
        let bytes = length(self.pointer.segment_count) * size_of::<RemoteSegment>();
        self.reader
            .manifests
            .get(self.manifest_key(id), self.access, bytes, || {
                let (bucket, cluster_id) = (self.bucket.clone(), self.folder.cluster_id.to_owned());
                let PartitionFolder {
                    folder, partition, ..
                } = self.folder;
                Box::pin(async move {
                    let folder = PartitionFolder {
                        cluster_id: &cluster_id,
                        folder,
                        partition,
                    };
                    let mut manifest = bucket.manifest(&folder, id).await?;
                    manifest.segments.shrink_to_fit();
                    let bytes = size_of_val(&*manifest.segments) + size_of_val(&*manifest.epochs);
                    Ok((manifest, bytes))
                })
            })
    }

    /// The newest cached manifest from the same leader epoch as the pointer's. No truncation lies between the two, so they
    /// have the same records where they overlap.
    pub(super) fn cached_manifest(self) -> Option<Arc<RemoteManifest>> {
        let first = RemoteObjectId {
            number: 0,
            ..self.manifest_id
        };
        let keys = self.manifest_key(first)..=self.manifest_key(self.manifest_id);
        self.reader.manifests.last_in(keys, self.access)
    }

    /// The segment's index, without its producer snapshot.
    pub(super) fn index(
        self,
        segment: &RemoteSegment,
    ) -> Result<Arc<RemoteSegmentIndex>, RemoteCacheMiss> {
        let bytes = length(segment.bytes.div_ceil(CHUNK_BYTES)) * size_of::<RemoteChunk>();
        self.reader
            .indexes
            .get(self.key(segment.index(), 0), self.access, bytes, || {
                let (bucket, cluster_id) = (self.bucket.clone(), self.folder.cluster_id.to_owned());
                let (
                    PartitionFolder {
                        folder, partition, ..
                    },
                    segment,
                ) = (self.folder, *segment);
                Box::pin(async move {
                    let folder = PartitionFolder {
                        cluster_id: &cluster_id,
                        folder,
                        partition,
                    };
                    let mut index = bucket.segment_index(&folder, &segment).await?;
                    if !index.describes(&segment) {
                        let name = folder.name(segment.index());
                        return Err(bucket::Error::Corrupt(format!(
                            "{name} does not match the manifest"
                        )));
                    }
                    index.producers = bytes::Bytes::new();
                    index.chunks.shrink_to_fit();
                    index.aborted.shrink_to_fit();
                    let bytes = size_of_val(&*index.chunks) + size_of_val(&*index.aborted);
                    Ok((index, bytes))
                })
            })
    }

    /// The batches of a chunk of `index`.
    pub(super) fn chunk(
        self,
        segment: &RemoteSegment,
        index: &RemoteSegmentIndex,
        chunk: &RemoteChunk,
    ) -> Result<Arc<VerifiedChunk>, RemoteCacheMiss> {
        let (start, end) = (chunk.positions.start, chunk.positions.end);
        let bytes = VerifiedChunk::memory_bytes(length(end - start));
        self.reader
            .chunks
            .get(self.key(segment.log(), start), self.access, bytes, || {
                let (bucket, name) = (self.bucket.clone(), self.folder.name(segment.log()));
                let previous = index
                    .chunks
                    .iter()
                    .find(|other| other.positions.end == start);
                let offsets = previous.map_or(segment.base_offset, |other| other.end_offset)
                    ..chunk.end_offset;
                let download =
                    ChunkDownload::new(length(end - start), offsets, &self.reader.buffers);
                Box::pin(async move {
                    let download =
                        bucket.stream_range(&name, start..end, download, ChunkDownload::receive);
                    match download.await?.finish() {
                        Ok(chunk) => Ok((chunk, bytes)),
                        Err(reason) => Err(bucket::Error::Corrupt(format!(
                            "{name} is corrupt between bytes {start} and {end}: {reason}"
                        ))),
                    }
                })
            })
    }
}

/// Limits a length from the bucket, so that sums of sizes cannot overflow.
fn length(value: u64) -> usize {
    u32::try_from(value).unwrap_or(u32::MAX) as usize
}
