//! The invariants of tiered storage. `README.md` lists them.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use metadata::{TieredState, TieringMode};
use storage::ValidatedBatch;
use tiering::{ArchiverAction, ArchiverInput, RemoteSegment, RemoteTransaction};
use types::{NodeId, Offset};

use super::clients::{ABORTING, IDEMPOTENT};
use super::control::CONTROLLER;
use super::ledger::{RecordLineage, read_range, records_of};
use super::upload::aborted_in;
use super::world::{BROKERS, TieringWorld};

const READABLE: &str = "acknowledged records are readable";

impl TieringWorld<'_> {
    pub(super) fn check_local_starts(&self) {
        let tiered_end = self
            .controller
            .newest
            .tiered()
            .map_or(0, |pointer| pointer.end_offset);
        for (id, replica) in &self.replicas {
            let start = replica.start_offset();
            let holds = start <= tiered_end.max(self.ledger.deletable_below);
            self.check(
                holds,
                "local records stay until they are tiered",
                format_args!("broker {id} starts at {start}, tiered end {tiered_end}"),
            );
        }
    }

    /// A rival that is no twin is locked out from its start on, so it may remove only deleted records.
    pub(super) fn check_trim(&self, id: NodeId, offset: Offset) {
        let is_locked_out =
            self.is_rival && self.rival.as_ref().is_some_and(|rival| !rival.is_twin);
        let pointer = self.replicas[&id].metadata.pointer().unwrap_or_default();
        if is_locked_out && offset > pointer.start_offset {
            self.violate(
                "a locked-out cluster applies no local retention",
                format_args!("broker {id} trims up to {offset}"),
            );
        }
    }

    /// `former` has the offsets of an in-sync follower before an exchange with its leader.
    pub(super) fn check_kept_records(&self, id: NodeId, former: Range<Offset>) {
        let (replica, ledger) = (&self.replicas[&id], &self.ledger);
        let end = former.end.min(replica.start_offset()).min(ledger.acked_end);
        let removed = former.start.max(ledger.deletable_below)..end;
        self.check(
            removed.is_empty() || replica.kept_from().is_none(),
            "a clean leader change removes no records that local retention keeps",
            format_args!("broker {id} removes {removed:?}"),
        );
    }

    pub(super) fn check_action(
        &mut self,
        id: NodeId,
        action: &ArchiverAction,
        input: &ArchiverInput<'_>,
    ) {
        let state = input.state.copied().unwrap_or_default();
        match action {
            ArchiverAction::Delete(objects) => {
                let current = self.replicas[&id].metadata.generation().current;
                if let Some(object) = objects
                    .iter()
                    .find(|object| object.id().generation != current)
                {
                    self.check(
                        input.owns_ancestors,
                        "a rehearsal deletes nothing of the original",
                        format_args!("{object:?}"),
                    );
                    self.count("deletion after a take-over");
                }
            }
            ArchiverAction::Upload(uploads) if uploads[0].offsets.start < state.end_offset => {
                self.count("copy replaced");
            }
            ArchiverAction::Propose(next)
                if state.mode == TieringMode::Tiered && self.is_current(id) =>
            {
                let start = if next.mode == state.mode {
                    next.start_offset
                } else {
                    input.log.start_offset
                };
                self.check(
                    start >= state.start_offset,
                    "deleted records stay deleted",
                    format_args!("the start falls from {} to {start}", state.start_offset),
                );
                if next.start_offset > self.ledger.deletable_below {
                    self.check_retention(next.start_offset, input);
                }
            }
            _ => {}
        }
    }

    /// Timestamps rise with offsets, so the last deleted record decides.
    fn check_retention(&mut self, start: Offset, input: &ArchiverInput<'_>) {
        let (records, limits) = (self.acked_lineage(), input.policy.retention);
        let batches = records
            .range(start..)
            .filter(|(offset, record)| record.batch.header.base_offset == **offset);
        let kept_bytes: u64 = batches
            .map(|(_, record)| record.batch.bytes.len() as u64)
            .sum();
        let age_ms = records
            .get(&(start - 1))
            .map_or(0, |last| input.now_ms - last.timestamp);
        let is_due = limits.ms.is_some_and(|ms| age_ms > ms)
            || limits.bytes.is_some_and(|bytes| kept_bytes >= bytes);
        // Compaction changes the sizes and ages of segments.
        let holds = is_due || start <= self.ledger.compacted_below;
        self.check(
            holds,
            "retention deletes nothing early",
            format_args!("below {start}: {age_ms} ms old, {kept_bytes} bytes stay"),
        );
        self.ledger.deletable_below = start;
        self.count("retention");
    }

    pub(super) fn on_pointer_committed(&mut self, former: &TieredState) {
        let state = self.controller.newest.pointer().unwrap_or_default();
        let (mode, start, end) = (state.mode, state.start_offset, state.end_offset);
        self.say(
            CONTROLLER,
            format_args!(
                "commits state {}: {mode:?} {start}..{end}, last epoch {}",
                state.sequence, state.last_epoch
            ),
        );
        if mode == TieringMode::Disabled && former.mode != mode {
            self.count("tiering switched off");
            if former.mode == TieringMode::Tiered {
                // The records that the leader lacks are given up. No later leader may lack more.
                let leader = &self.replicas[&self.controller.newest.leader()];
                let kept_from = if leader.leads() {
                    leader.start_offset()
                } else {
                    former.end_offset
                };
                self.ledger.deletable_below = self.ledger.deletable_below.max(kept_from);
            }
            if self.ledger.may_need_repair {
                self.ledger.acked_end = 0;
            }
        }
        self.check(
            end <= self.ledger.acked_end,
            "only committed records are tiered",
            format_args!("{state:?}"),
        );
        self.check(
            start <= self.ledger.deletable_below,
            READABLE,
            format_args!("the log starts at {start}"),
        );
        let Some(id) = state.manifest.filter(|_| state.manifest != former.manifest) else {
            return;
        };
        let Some(manifest) = self.bucket.manifest(id) else {
            return self.check(
                false,
                "a committed manifest is complete",
                format_args!("{id:?}"),
            );
        };
        self.count("manifest committed");
        self.bucket.committed = manifest.objects();
        self.bucket
            .unlisted
            .retain(|object, _| !self.bucket.committed.contains(object));
        // A copy must be restorable after each commit. Of a tiered partition, only the new records are read.
        let from = if mode == TieringMode::Copied {
            start
        } else {
            former.end_offset
        };
        let found = self.read_remote(manifest.segments_from(from), start);
        let is_first_copy = former.is_empty() || self.ledger.copy_lacks_keys;
        let may_lack_keys = is_first_copy || mode == TieringMode::Tiered;
        let complete_from = if may_lack_keys && end < self.ledger.compacted_below {
            end
        } else {
            0
        };
        self.ledger.copy_lacks_keys = self.check_records(&found, from..end, complete_from);
        if mode == TieringMode::Copied
            && self.ledger.copy_lacks_keys
            && self.ledger.incomplete_below == 0
        {
            self.count("limit: a first copy lacks a key whose newer record is not uploaded yet");
        }
    }

    pub(super) fn check_new_leader(&mut self, id: NodeId) {
        let (ledger, epoch) = (&self.ledger, self.replicas[&id].lineage);
        let mut acked = self
            .acked_lineage()
            .range(ledger.deletable_below.min(ledger.acked_end)..ledger.acked_end);
        let lost = acked.find(|(offset, record)| {
            ledger
                .records(epoch)
                .get(offset)
                .is_none_or(|own| own.timestamp != record.timestamp)
        });
        let lost = lost.map(|(offset, _)| *offset);
        self.check(
            lost.is_none(),
            "acknowledged records stay",
            format_args!("leader {id} lacks {lost:?}"),
        );
        (self.ledger.acked_lineage, self.ledger.may_need_repair) = (epoch, false);
        self.advance_high_watermark();
        self.check_replica(id);
        self.check_retry(id);
    }

    /// Repeats the idempotent producer's last batch.
    fn check_retry(&mut self, id: NodeId) {
        let mut batches = self.acked_lineage().values().map(|record| &record.batch);
        let known_from = self.ledger.deletable_below.max(self.ledger.compacted_below);
        let last = batches.rfind(|batch| batch.header.producer_id == IDEMPOTENT);
        let Some(batch) = last.filter(|batch| batch.header.base_offset >= known_from) else {
            return;
        };
        let (leader, offset) = (&self.replicas[&id], batch.header.base_offset);
        let retry = ValidatedBatch::new(&batch.bytes).expect("a valid batch");
        let result = leader.log.lock().append_as_leader(&[retry], leader.lineage);
        let holds = result.as_ref().is_ok_and(|info| info.duplicate);
        self.check(
            holds,
            "a retry is not written twice",
            format_args!("the batch at {offset}: {result:?}"),
        );
        if offset < leader.start_offset() {
            self.count("retry of a batch that is only in the bucket");
        }
    }

    /// Reads the whole partition through a replica: from the bucket below its local start offset.
    fn check_replica(&self, id: NodeId) {
        let replica = &self.replicas[&id];
        let (start, end) = (replica.start_offset(), replica.end_offset());
        let mut found = RecordLineage::new();
        if let Some(pointer) = self
            .controller
            .newest
            .tiered()
            .filter(|pointer| !pointer.is_empty())
        {
            let manifest = pointer
                .manifest
                .and_then(|id| self.bucket.manifest(id))
                .unwrap_or_default();
            let count = manifest
                .segments
                .partition_point(|segment| segment.base_offset < start);
            found = self.read_remote(&manifest.segments[..count], pointer.start_offset);
            found.split_off(&start);
        }
        let reader = replica.log.lock().reader();
        let stable = replica
            .log
            .lock()
            .last_stable_offset(replica.high_watermark);
        for read in read_range(&reader, start, end) {
            found.extend(self.consume(
                &read.bytes,
                &aborted_in(&replica.log, &read),
                start..stable,
            ));
        }
        self.check_records(&found, 0..end, 0);
    }

    fn read_remote(&self, segments: &[RemoteSegment], start: Offset) -> RecordLineage {
        let read = |segment: &RemoteSegment| {
            self.consume(
                &self.bucket.objects[&segment.log()],
                &self.bucket.index(segment).aborted,
                start..segment.end_offset,
            )
        };
        segments.iter().flat_map(read).collect()
    }

    /// The records of one fetch. A `read_committed` consumer must skip exactly the aborted ones among the `stable`.
    fn consume(
        &self,
        bytes: &Bytes,
        aborted: &[RemoteTransaction],
        stable: Range<Offset>,
    ) -> RecordLineage {
        let records = records_of(bytes);
        for (offset, record) in &records {
            let header = &record.batch.header;
            let is_skipped = aborted.iter().any(|aborted| {
                aborted.producer_id == header.producer_id
                    && (aborted.first_offset..aborted.last_offset).contains(offset)
            });
            let counts = stable.contains(offset)
                && *offset >= self.ledger.deletable_below
                && !header.is_control();
            let holds = !counts || is_skipped == (header.producer_id == ABORTING);
            self.check(
                holds,
                "transactions keep their outcomes",
                format_args!("offset {offset}, aborted: {aborted:?}"),
            );
        }
        records.into_iter().collect()
    }

    /// Compares what was read with the ledger. Compaction may have removed the last value of a key below `complete_from`,
    /// and the result says whether it has.
    fn check_records(
        &self,
        found: &RecordLineage,
        offsets: Range<Offset>,
        complete_from: Offset,
    ) -> bool {
        let start = offsets
            .start
            .max(self.ledger.deletable_below)
            .min(offsets.end);
        // For each key, the offset of its last committed record, and that of the last one that was read.
        let mut keys = BTreeMap::new();
        for (offset, record) in self.acked_lineage().range(start..offsets.end) {
            let read = found.get(offset);
            let holds = read.map_or(*offset < self.ledger.compacted_below, |read| {
                read.timestamp == record.timestamp
            });
            self.check(
                holds,
                READABLE,
                format_args!("offset {offset} has {read:?}"),
            );
            let header = &record.batch.header;
            if !header.is_control() && header.producer_id != ABORTING {
                let value = (!record.is_tombstone).then_some(*offset);
                let (written, seen) = keys.entry(&record.key).or_insert((None, None));
                *written = value;
                if read.is_some() {
                    *seen = value;
                }
            }
        }
        keys.retain(|_, (written, seen)| written != seen);
        for (written, seen) in keys.values() {
            self.check(
                seen.is_none(),
                "deleted and replaced values stay away",
                format_args!("{seen:?} is read instead of {written:?}"),
            );
            let may_lack = *written < Some(complete_from.max(self.ledger.incomplete_below));
            self.check(
                may_lack,
                READABLE,
                format_args!("{written:?} was the last value of its key"),
            );
        }
        !keys.is_empty()
    }

    pub(super) fn check_quiet(&self) {
        let newest = &self.controller.newest;
        let state = newest.pointer().unwrap_or_default();
        let is_off = newest.policy.mode == Some(TieringMode::Disabled);
        let end = if is_off { 0 } else { self.ledger.acked_end };
        let is_waiting = self.waits_for_equal_starts(newest.leader());
        let holds = (state.end_offset == end || is_waiting) && !state.needs_cleanup;
        self.check(
            holds,
            "the archiver catches up",
            format_args!("the log ends at {end}: {state:?}"),
        );
        for id in BROKERS {
            self.check_replica(id);
        }
    }

    /// Only a write that the leader cannot know of may remain. Returns whether there is one.
    pub(super) fn check_garbage(&self) -> bool {
        if self.has_had_twin {
            // The twin may have written greater IDs than the owner has.
            return false;
        }
        let (bucket, epoch) = (&self.bucket, self.controller.newest.epoch());
        for object in bucket
            .objects
            .keys()
            .filter(|object| !bucket.committed.contains(object))
        {
            let is_unknown = bucket
                .unlisted
                .get(object)
                .is_some_and(|is_late| *is_late || object.id().leader_epoch < epoch);
            self.check(is_unknown, "no garbage remains", format_args!("{object:?}"));
        }
        bucket.objects.len() > bucket.committed.len()
    }

    fn acked_lineage(&self) -> &RecordLineage {
        self.ledger.records(self.ledger.acked_lineage)
    }
}
