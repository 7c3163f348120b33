//! The objects of a remote segment. Mirrors `broker::remote::upload`.

use protocol::records::NO_TIMESTAMP;
use storage::{ReadError, ReadResult, SharedLog};
use tiering::{
    RemoteSegment, RemoteSegmentIndex, RemoteTransaction, SegmentUpload, UploadedSegment,
};
use types::LeaderEpoch;

use super::bucket::BucketRequest;
use super::ledger::{batches_of, read_range};

/// Reads the segment from the log, and returns it with the requests that write it.
pub(super) fn scan(
    log: &SharedLog,
    upload: &SegmentUpload,
    is_last: bool,
) -> (UploadedSegment, [BucketRequest; 2]) {
    let (base_offset, end_offset) = (upload.offsets.start, upload.offsets.end);
    let reader = log.lock().reader();
    let mut next_offset = base_offset.max(reader.log_start_offset());
    let (mut index, mut bytes) = (RemoteSegmentIndex::default(), Vec::new());
    let (mut epochs, mut last_epoch, mut has_gaps) = (Vec::new(), LeaderEpoch::NONE, false);
    for read in read_range(&reader, next_offset, end_offset) {
        index.aborted.extend(aborted_in(log, &read));
        bytes.extend_from_slice(&read.bytes);
        for header in batches_of(&read.bytes).map(|batch| batch.header) {
            has_gaps |=
                header.base_offset > next_offset || header.record_count <= header.last_offset_delta;
            epochs.push((header.partition_leader_epoch, header.base_offset));
            next_offset = header.next_offset();
            if next_offset == end_offset {
                last_epoch = header.partition_leader_epoch;
            }
            index.push_batch(
                header.size_in_bytes() as u64,
                next_offset,
                header.max_timestamp,
            );
        }
    }
    has_gaps |= next_offset < end_offset;
    epochs.dedup_by_key(|(epoch, _)| *epoch);
    if is_last {
        index.producers = log
            .lock()
            .producer_snapshot_job(end_offset)
            .run()
            .expect("the log has the offset");
    }
    let timestamps = index.chunks.iter().map(|chunk| chunk.max_timestamp);
    let segment = RemoteSegment {
        id: upload.id,
        base_offset,
        end_offset,
        bytes: index.log_bytes(),
        max_timestamp: timestamps.max().unwrap_or(NO_TIMESTAMP),
        newest_ms: upload.newest_ms,
    };
    let requests = [
        BucketRequest::Put(segment.log(), bytes.into()),
        BucketRequest::Put(segment.index(), index.encode()),
    ];
    (
        UploadedSegment {
            segment,
            epochs,
            last_epoch,
            has_gaps,
        },
        requests,
    )
}

pub(super) fn aborted_in(log: &SharedLog, read: &ReadResult) -> Vec<RemoteTransaction> {
    let search = || {
        let reader = log.lock().reader();
        reader.aborted_in(read, log)
    };
    let found = match search() {
        // The index was rebuilt.
        Err(ReadError::Changed) => search(),
        found => found,
    };
    let found = found.expect("the disk works").into_iter();
    found
        .map(|aborted| RemoteTransaction {
            producer_id: aborted.producer_id,
            first_offset: aborted.first_offset,
            last_offset: aborted.last_offset,
        })
        .collect()
}
