//! Copies ranges of a log to the bucket, and indexes them on the way.

use bytes::Bytes;
use protocol::records::{BatchHeader, NO_TIMESTAMP, split_batches};
use storage::LogReader;
use tiering::{
    PartitionFolder, RemoteSegment, RemoteSegmentIndex, RemoteTransaction, SegmentUpload,
    UploadedSegment,
};
use tokio::time::sleep;
use types::{LeaderEpoch, Offset};

use super::archive::{ArchiveError, ArchiveTurn};
use super::setting;
use crate::partition::Partition;

const READ_BYTES: usize = 4 << 20;

impl ArchiveTurn<'_> {
    /// Writes the objects of these segments, all from the same snapshot of the log.
    pub(super) async fn upload(
        self,
        folder: &PartitionFolder<'_>,
        reader: &LogReader,
        uploads: &[SegmentUpload],
    ) -> Result<Vec<UploadedSegment>, ArchiveError> {
        let mut written = Vec::new();
        let result = self
            .write_segments(folder, reader, uploads, &mut written)
            .await;
        if result.is_err() {
            // The collector finds these objects only after a commit, and retries would fill the bucket until then.
            drop(self.remote.bucket.delete(&written).await);
        }
        result
    }

    async fn write_segments(
        self,
        folder: &PartitionFolder<'_>,
        reader: &LogReader,
        uploads: &[SegmentUpload],
        written: &mut Vec<String>,
    ) -> Result<Vec<UploadedSegment>, ArchiveError> {
        let mut uploaded = Vec::new();
        for upload in uploads {
            let mut scan = self
                .write_log(folder, UploadScan::new(reader, upload))
                .await?;
            let segment = &scan.uploaded.segment;
            written.extend([segment.log(), segment.index()].map(|object| folder.name(object)));
            // A log can start only at the end of the last segment.
            if uploads.last() == Some(upload) {
                let end_offset = upload.offsets.end;
                let snapshot = self.on_disk(move |partition| {
                    let job = partition.log().lock().producer_snapshot_job(end_offset);
                    job.run()
                });
                scan.index.producers = snapshot.await??;
            }
            let (segment, index) = scan.finish();
            let name = folder.name(segment.segment.index());
            self.remote.bucket.put(&name, index.encode()).await?;
            uploaded.push(segment);
        }
        Ok(uploaded)
    }

    async fn write_log(
        self,
        folder: &PartitionFolder<'_>,
        mut scan: UploadScan,
    ) -> Result<UploadScan, ArchiveError> {
        let mut writer = self
            .remote
            .bucket
            .writer(&folder.name(scan.uploaded.segment.log()));
        loop {
            let read;
            (read, scan) = self
                .on_disk(move |partition| (scan.read(partition), scan))
                .await?;
            let batches = read?;
            if batches.is_empty() {
                writer.finish().await?;
                return Ok(scan);
            }
            let rate = setting(
                &self.state.core.config,
                &self.state.core.image(),
                "remote.log.manager.copy.max.bytes.per.second",
            );
            let pause = self
                .remote
                .scheduler
                .throttler
                .pause_for(batches.len(), rate as f64);
            if !pause.is_zero() {
                sleep(pause).await;
            }
            writer.write(batches).await?;
        }
    }
}

/// Reads the batches of one remote segment from the local log.
struct UploadScan {
    reader: LogReader,
    next_offset: Offset,
    uploaded: UploadedSegment,
    index: RemoteSegmentIndex,
}

impl UploadScan {
    fn new(reader: &LogReader, upload: &SegmentUpload) -> Self {
        let segment = RemoteSegment {
            id: upload.id,
            base_offset: upload.offsets.start,
            end_offset: upload.offsets.end,
            bytes: 0,
            max_timestamp: NO_TIMESTAMP,
            newest_ms: upload.newest_ms,
        };
        Self {
            reader: reader.clone(),
            next_offset: segment.base_offset.max(reader.log_start_offset()),
            uploaded: UploadedSegment {
                segment,
                epochs: Vec::new(),
                last_epoch: LeaderEpoch::NONE,
                has_gaps: false,
            },
            index: RemoteSegmentIndex::default(),
        }
    }

    /// The next batches, which are empty at the end. The reader verifies what comes from the disk.
    fn read(&mut self, partition: &Partition) -> Result<Bytes, ArchiveError> {
        let end_offset = self.uploaded.segment.end_offset;
        if self.next_offset >= end_offset {
            return Ok(Bytes::new());
        }
        let read = self
            .reader
            .read(self.next_offset, READ_BYTES, end_offset, true)?;
        let aborted = self.reader.aborted_in(&read, partition.log())?;
        self.index
            .aborted
            .extend(aborted.iter().map(|aborted| RemoteTransaction {
                producer_id: aborted.producer_id,
                first_offset: aborted.first_offset,
                last_offset: aborted.last_offset,
            }));
        for batch in split_batches(read.bytes.clone()) {
            self.on_batch(&batch?.header);
        }
        Ok(read.bytes)
    }

    fn on_batch(&mut self, header: &BatchHeader) {
        let (uploaded, epoch) = (&mut self.uploaded, header.partition_leader_epoch);
        uploaded.has_gaps |= header.base_offset > self.next_offset
            || header.record_count <= header.last_offset_delta;
        if epoch.is_known() && uploaded.epochs.last().is_none_or(|(last, _)| *last < epoch) {
            uploaded.epochs.push((epoch, header.base_offset));
        }
        self.next_offset = header.next_offset();
        if self.next_offset == uploaded.segment.end_offset {
            uploaded.last_epoch = epoch;
        }
        uploaded.segment.max_timestamp = uploaded.segment.max_timestamp.max(header.max_timestamp);
        self.index.push_batch(
            header.size_in_bytes() as u64,
            self.next_offset,
            header.max_timestamp,
        );
    }

    fn finish(mut self) -> (UploadedSegment, RemoteSegmentIndex) {
        self.uploaded.segment.bytes = self.index.log_bytes();
        self.uploaded.has_gaps |= self.next_offset < self.uploaded.segment.end_offset;
        self.index
            .aborted
            .sort_by_key(|aborted| aborted.last_offset);
        self.index.aborted.dedup();
        (self.uploaded, self.index)
    }
}
