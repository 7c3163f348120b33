//! Producers and `DeleteRecords`. Each transactional producer always has the same outcome, so a record shows whether a
//! `read_committed` consumer may see it, whichever markers are lost.

use protocol::records::{BatchBuilder, Compression, EndTxnMarker, Outcome};
use storage::{AppendOrigin, TxnVerification, ValidatedBatch};
use types::{NodeId, Offset, ProducerEpoch, ProducerId};

use super::world::TieringWorld;

pub(super) const ABORTING: ProducerId = ProducerId(1);
const COMMITTING: ProducerId = ProducerId(2);
/// It writes rarely, so that its last batch is often only in the bucket.
pub(super) const IDEMPOTENT: ProducerId = ProducerId(3);

impl TieringWorld<'_> {
    pub(super) fn produce(&mut self, id: NodeId) {
        match self.random.below(20) {
            0 => self.write_batch(id, Some(IDEMPOTENT)),
            1..4 => self.write_batch(id, Some(ABORTING)),
            4..6 => self.write_batch(id, Some(COMMITTING)),
            6..9 => self.end_transaction(id, ABORTING, Outcome::Abort),
            9..13 => self.end_transaction(id, COMMITTING, Outcome::Commit),
            _ => self.write_batch(id, None),
        }
    }

    pub(super) fn write_batch(&mut self, id: NodeId, producer: Option<ProducerId>) {
        if self.replicas[&id].is_full() {
            return;
        }
        let mut builder = BatchBuilder::new(Compression::None);
        if let Some(producer) = producer {
            let known = self.replicas[&id].log.lock().producers();
            let known = known.iter().find(|known| known.producer_id == producer);
            let sequence = known.map_or(0, |known| known.last_sequence + 1);
            builder.set_producer(producer, ProducerEpoch(0), sequence);
            builder.set_transactional(producer != IDEMPOTENT);
        }
        for _ in 0..self.random.between(1, 2) {
            let key = self.random.below(16).to_be_bytes();
            let value = (!self.random.one_in(3)).then_some(&b"v"[..]);
            builder
                .append(self.now_ms(), Some(&key), value, &[])
                .expect("a small record");
        }
        let batch = builder.build().expect("a small batch");
        self.append(
            id,
            &batch.bytes,
            AppendOrigin::Producer(TxnVerification::Unchecked),
        );
    }

    pub(super) fn end_transactions(&mut self, id: NodeId) {
        if self.replicas[&id].leads() {
            self.end_transaction(id, ABORTING, Outcome::Abort);
            self.end_transaction(id, COMMITTING, Outcome::Commit);
        }
    }

    fn end_transaction(&mut self, id: NodeId, producer: ProducerId, outcome: Outcome) {
        let known = self.replicas[&id].log.lock().producers();
        // The coordinator also ends a transaction that the leader does not know, because its records are deleted.
        let records = self.ledger.records(self.replicas[&id].lineage).values();
        let last = records
            .map(|record| &record.batch.header)
            .rfind(|header| header.producer_id == producer);
        let is_running = last.is_some_and(|header| !header.is_control());
        if is_running
            || known.iter().any(|known| {
                known.producer_id == producer && known.transaction_start_offset.is_some()
            })
        {
            let marker = EndTxnMarker {
                outcome,
                coordinator_epoch: 0,
            };
            let batch = marker
                .to_batch(producer, ProducerEpoch(0), self.now_ms())
                .expect("a small batch");
            self.append(
                id,
                &batch.bytes,
                AppendOrigin::Marker { bumps_epoch: false },
            );
        }
    }

    fn append(&mut self, id: NodeId, bytes: &bytes::Bytes, origin: AppendOrigin) {
        let replica = &self.replicas[&id];
        if !replica.leads() {
            return;
        }
        let batch = ValidatedBatch::new(bytes)
            .expect("a valid batch")
            .with_origin(origin);
        let (producer, is_marker) = (batch.header().producer_id.0, batch.header().is_control());
        let offset = replica.end_offset();
        replica
            .log
            .lock()
            .append_as_leader(&[batch], replica.lineage)
            .expect("the batch is in sequence");
        self.ledger
            .on_appended(replica.lineage, &replica.log.lock().reader(), offset);
        let kind = if is_marker { "a marker" } else { "records" };
        self.say(
            id,
            format_args!("appends {kind} of producer {producer} at {offset}"),
        );
        self.advance_high_watermark();
    }

    /// A tiered partition commits the start offset first. Its archiver then raises the local one.
    pub(super) fn delete_records(&mut self) {
        let id = self.controller.newest.leader();
        let leader = &self.replicas[&id];
        if !leader.leads() || !self.is_current(id) {
            return;
        }
        let offset = leader.high_watermark - Offset::from(*self.random.of(&[0, 3, 10, 25]));
        self.ledger.deletable_below = self.ledger.deletable_below.max(offset);
        if let Some(pointer) = leader.metadata.tiered() {
            if offset > pointer.start_offset {
                self.propose(id, pointer.starting_at(offset));
            }
        } else {
            leader
                .log
                .lock()
                .increment_log_start(offset)
                .expect("the offset is in the log");
        }
        self.say(id, format_args!("deletes the records below {offset}"));
    }
}
