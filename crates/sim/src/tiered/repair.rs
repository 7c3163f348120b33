//! Repairs an elected replica's log from the bucket. Mirrors `broker::remote::repair` and `broker::partition::tiered`.

use metadata::{TieredState, TieringMode};
use protocol::records::BatchHeader;
use storage::Log;
use storage::producers::describe_snapshot;
use tiering::{ElectedLog, LogRepair, RemoteManifest, log_repair};
use types::{LeaderEpoch, NodeId, Offset};

use super::bucket::BucketRequest;
use super::ledger::batches_of;
use super::replica::TieredReplica;
use super::world::TieringWorld;

impl TieredReplica {
    pub(super) fn needed_repair(&self) -> Option<LogRepair> {
        let (pointer, log) = (self.metadata.pointer()?, self.log.lock());
        let elected = ElectedLog {
            end_offset: log.log_end_offset(),
            border_batch: border_batch(&log, &pointer),
            open_transaction: log.first_open_transaction(),
        };
        log_repair(&pointer, &elected)
    }

    fn start_at(&mut self, offset: Offset, producers: &[u8]) {
        self.log
            .lock()
            .start_at_with_producers(offset, producers)
            .expect("the disk works");
        self.lineage = self.metadata.lineage;
        self.on_cut();
    }
}

fn border_batch(log: &Log, pointer: &TieredState) -> Option<(Offset, LeaderEpoch)> {
    let (last, log_end) = (pointer.end_offset - 1, log.log_end_offset());
    if !pointer.last_epoch.is_known() || !(log.log_start_offset()..log_end).contains(&last) {
        return None;
    }
    if log.epoch_at(last) == pointer.last_epoch {
        return Some((last, pointer.last_epoch));
    }
    let read = log
        .reader()
        .read(last, 0, log_end, true)
        .expect("the log is readable");
    let header = BatchHeader::parse(&read.bytes).ok()?;
    Some((header.base_offset, header.partition_leader_epoch))
}

impl TieringWorld<'_> {
    /// One attempt, which a failed request ends half-way.
    pub(super) fn repair(&mut self, id: NodeId) {
        let replica = &self.replicas[&id];
        let (Some(pointer), Some(repair)) = (replica.metadata.pointer(), replica.needed_repair())
        else {
            return;
        };
        let off = TieringMode::Disabled;
        if replica.metadata.policy.mode == Some(off) {
            return self.propose(
                id,
                TieredState::empty_after(Some(&pointer), pointer.folder, off, 0),
            );
        }
        let Some(manifest) = pointer.manifest.filter(|_| !pointer.is_empty()) else {
            return self.replica(id).start_at(pointer.end_offset, &[]);
        };
        let Some(manifest) = self
            .bucket
            .manifest(manifest)
            .filter(|_| self.request(BucketRequest::Read))
        else {
            return;
        };
        match repair {
            LogRepair::StartAtTieredEnd => {
                let index = self
                    .bucket
                    .index(manifest.segments.last().expect("the bucket has records"));
                self.replica(id)
                    .start_at(pointer.end_offset, &index.producers);
                self.count("repair: started at the tiered end");
            }
            LogRepair::Download => self.download(id, &pointer, &manifest),
            LogRepair::EndTransactions => {
                self.write_lost_markers(id, pointer.end_offset, &manifest);
            }
        }
    }

    fn download(&mut self, id: NodeId, pointer: &TieredState, manifest: &RemoteManifest) {
        self.replica(id).start_at(pointer.start_offset, &[]);
        let log = self.replicas[&id].log.clone();
        for segment in manifest.segments_from(pointer.start_offset) {
            if !self.request(BucketRequest::Read) {
                return;
            }
            for batch in batches_of(&self.bucket.objects[&segment.log()]) {
                if batch.header.next_offset() > pointer.start_offset {
                    log.lock()
                        .append_as_follower(batch.bytes)
                        .expect("the copy is a valid log");
                }
            }
        }
        log.lock()
            .skip_to(pointer.end_offset)
            .expect("the disk works");
        self.count("repair: downloaded the copy");
    }

    fn write_lost_markers(&mut self, id: NodeId, tiered_end: Offset, manifest: &RemoteManifest) {
        self.count("repair: ended transactions");
        self.begin_lineage(id);
        let replica = &self.replicas[&id];
        let mut log = replica.log.lock();
        let segments = manifest.segments_from(log.first_open_transaction().unwrap_or(tiered_end));
        let last = self
            .bucket
            .index(segments.last().expect("the bucket has records"));
        let mut open = describe_snapshot(&last.producers, tiered_end).unwrap_or_default();
        open.retain(|producer| producer.transaction_start_offset.is_some());
        let is_aborted = |producer| {
            open.iter().all(|open| open.producer_id != producer)
                || segments.iter().any(|segment| {
                    self.bucket
                        .index(segment)
                        .is_aborted_after(producer, tiered_end)
                })
        };
        let offset = log.log_end_offset();
        log.end_transactions_below(tiered_end, replica.lineage, &is_aborted)
            .expect("the disk works");
        self.ledger
            .on_appended(replica.lineage, &log.reader(), offset);
    }
}
