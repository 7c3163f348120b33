//! Appends: check everything, write once, then update the log's state.
//!
//! ```text
//!  batches ─▶ offsets, sequences, epoch ─▶ roll? ─▶ pwritev ─▶ size, indexes, producers, log end
//!             `---- nothing changed yet ----'          │
//!                                                      └─ failed: truncate the file, now or before the next write
//! ```

use std::io::IoSlice;

use bytes::Bytes;
use protocol::records::{
    Batch, BatchHeader, ControlRecord, NO_TIMESTAMP, PiecedBatch, TimestampType, joined,
    patched_prefix, split_pieces,
};
use smallvec::SmallVec;
use types::{LeaderEpoch, TimestampMs};

use super::reserve::BlockReservation;
use super::{AppendInfo, EpochsFile, Log, ValidatedBatch};
use crate::epochs::LeaderEpochCache;
use crate::integrity::ReplicaDuty;
use crate::producers::{AppendDecision, producer_of};
use crate::{AppendError, AppendOrigin, Error};

/// The largest distance of an offset from its segment's base offset, which an index entry has to hold.
pub(super) const RELATIVE_OFFSET_MAX: i64 = i32::MAX as i64;

/// A batch with the header that it gets in the log.
pub(super) struct PlacedBatch<'a> {
    /// Its bytes, in order.
    pub(super) pieces: &'a [Bytes],
    pub(super) header: BatchHeader,
    /// Replaces the batch's first 16 bytes, if the header is not the one it came with.
    pub(super) prefix: Option<[u8; 16]>,
}

impl PlacedBatch<'_> {
    fn size_bytes(&self) -> u64 {
        self.header.size_in_bytes() as u64
    }

    /// The bytes to be written.
    fn parts(&self) -> impl Iterator<Item = &[u8]> {
        let prefix = self.prefix.as_ref().map(|prefix| &prefix[..]);
        let mut skipped = prefix.map_or(0, <[u8]>::len);
        let pieces = self.pieces.iter().map(move |piece| {
            let skip = skipped.min(piece.len());
            skipped -= skip;
            piece.get(skip..).unwrap_or_default()
        });
        prefix.into_iter().chain(pieces)
    }
}

/// Most appends have one batch.
type PlacedBatches<'a> = SmallVec<[PlacedBatch<'a>; 2]>;

impl Log {
    /// Appends as the partition's leader: assigns offsets, sets `leader_epoch`, checks the sequence numbers of
    /// idempotent producers, and writes everything with one call. Appends all batches or none. On return the records
    /// are in the page cache, where they survive a crash of the process; [`Log::flush`] makes them durable.
    ///
    /// A retry of one of a producer's last five batches writes nothing, and returns the offsets of the first attempt
    /// with `duplicate` set. Several batches in one call must be from one producer, and either all of them are retries
    /// or none is. A marker comes alone. Transactions are checked by each batch's [`AppendOrigin`].
    ///
    /// # Errors
    /// See [`AppendError`]; the log is unchanged. A full disk only refuses the append; a failing one takes the whole
    /// directory offline.
    pub fn append_as_leader(
        &mut self,
        batches: &[ValidatedBatch],
        leader_epoch: LeaderEpoch,
    ) -> Result<AppendInfo, AppendError> {
        self.check_leader_epoch(leader_epoch)?;
        let placed = self.assign_offsets(batches, leader_epoch)?;
        self.check_markers(batches)?;
        if let Some(duplicate) = self.find_duplicate(batches, &placed)? {
            return Ok(duplicate);
        }
        let size_bytes = size_of(&placed);
        if size_bytes > self.segment_bytes_max() {
            return Err(AppendError::LargerThanSegment {
                size_bytes,
                segment_bytes: self.segment_bytes_max(),
            });
        }
        self.check_producer_limit(batches)?;
        self.limit_producer_expiry_offset();
        let producer_count = self.producers.len();
        self.write(&placed)?;
        if let [marker] = batches
            && marker.origin == (AppendOrigin::Marker { bumps_epoch: false })
        {
            self.producers
                .on_marker_of_same_epoch(marker.header().producer_id);
        }
        Ok(AppendInfo {
            is_new_producer: self.producers.len() > producer_count,
            ..self.info(&placed, false)?
        })
    }

    /// Checks that the log is online, may lead, and has seen no later leader.
    pub(super) fn check_leader_epoch(&self, epoch: LeaderEpoch) -> Result<(), AppendError> {
        self.check_online()?;
        if !self.state_without_segments().allows(ReplicaDuty::Lead) {
            return Err(Error::Invalid("the log has lost records at its end".to_owned()).into());
        }
        let latest = self.epochs.latest();
        if epoch < latest {
            return Err(AppendError::StaleLeaderEpoch { epoch, latest });
        }
        Ok(())
    }

    /// Rejects a client's first batch in this log while the broker has too many producers.
    fn check_producer_limit(&mut self, batches: &[ValidatedBatch]) -> Result<(), AppendError> {
        let limit = self.dir_state.producer_limit();
        let Some(batch) = batches.first().filter(|_| limit.is_reached()) else {
            return Ok(());
        };
        let header = batch.header();
        let is_new = matches!(batch.origin, AppendOrigin::Producer(_))
            && header.has_producer()
            && self.producers.get(header.producer_id).is_none();
        if is_new && let Err(count_max) = limit.admit(header.producer_id) {
            // Its next batch is on the way, and must not overtake this one when there is room again.
            self.on_unverified(producer_of(header), header.base_sequence);
            return Err(AppendError::TooManyProducers { count_max });
        }
        Ok(())
    }

    /// Appends complete batches copied from the leader, without changing their offsets and epochs. Verifies their
    /// checksums. Durability is as in [`Log::append_as_leader`].
    ///
    /// An empty log may start in the middle of the first batch, as the leader's log does after records were deleted.
    /// The whole batch is kept, and the log start offset stays.
    ///
    /// # Errors
    /// See [`AppendError`]. Invalid batches are refused before anything is written. If the disk fails in between, the
    /// log may have got some of the batches.
    pub fn append_as_follower(&mut self, bytes: Bytes) -> Result<AppendInfo, AppendError> {
        self.append_pieces_as_follower(&[bytes])
    }

    /// [`Log::append_as_follower`] for bytes in several pieces, which together are complete batches. They are written
    /// without being copied first.
    ///
    /// # Errors
    /// As for [`Log::append_as_follower`].
    pub fn append_pieces_as_follower(
        &mut self,
        pieces: &[Bytes],
    ) -> Result<AppendInfo, AppendError> {
        self.check_online()?;
        let batches = self.check_copied(pieces)?;
        let placed: PlacedBatches<'_> = batches
            .iter()
            .map(|batch| PlacedBatch {
                pieces: &batch.pieces,
                header: batch.header,
                prefix: None,
            })
            .collect();
        let log_start_offset = self.log_start_offset;
        if let Some(first) = placed.first()
            && first.header.base_offset < self.log_end_offset
        {
            let expiry_offset = self.producers.expiry_offset();
            self.restart_at_batch(first.header.base_offset)?;
            self.raise_producer_expiry_offset(expiry_offset);
        }
        let mut rest = &placed[..];
        while !rest.is_empty() {
            let (now, later) = rest.split_at(self.fits_segment(rest));
            self.write(now)?;
            rest = later;
            self.increment_log_start(log_start_offset.min(self.log_end_offset))?;
        }
        self.info(&placed, false)
    }

    /// Assigns offsets and the leader epoch.
    fn assign_offsets<'a>(
        &self,
        batches: &'a [ValidatedBatch],
        leader_epoch: LeaderEpoch,
    ) -> Result<PlacedBatches<'a>, AppendError> {
        let mut placed = PlacedBatches::new();
        let mut next_offset = self.log_end_offset;
        for batch in batches {
            let header = BatchHeader {
                base_offset: next_offset,
                partition_leader_epoch: leader_epoch,
                ..*batch.header()
            };
            if header.last_offset_delta < 0 || (header.has_producer() && header.base_sequence < -1)
            {
                return Err(AppendError::Malformed {
                    offset: next_offset,
                    reason: "the batch has no records or no sequence".to_owned(),
                });
            }
            placed.push(PlacedBatch {
                pieces: std::slice::from_ref(batch.bytes()),
                header,
                prefix: Some(patched_prefix(&header, next_offset, leader_epoch)),
            });
            next_offset = header.next_offset();
        }
        Ok(placed)
    }

    /// Checks the sequence numbers. If all batches are retries, returns the offsets of the first attempt.
    fn find_duplicate(
        &self,
        batches: &[ValidatedBatch],
        placed: &[PlacedBatch<'_>],
    ) -> Result<Option<AppendInfo>, AppendError> {
        let mut duplicates = SmallVec::<[_; 2]>::new();
        for (i, (batch, PlacedBatch { header, .. })) in batches.iter().zip(placed).enumerate() {
            if header.is_control() {
                continue;
            }
            let mut earlier = placed.iter().take(i).map(|p| &p.header);
            let earlier = earlier.rfind(|it| it.producer_id == header.producer_id);
            match self.producers.check_after(earlier, header, batch.origin)? {
                AppendDecision::Append => {}
                AppendDecision::Duplicate(meta) => duplicates.push(meta),
            }
        }
        let (Some(first), Some(last)) = (duplicates.first(), duplicates.last()) else {
            return Ok(None);
        };
        if duplicates.len() != placed.len() {
            return Err(AppendError::Malformed {
                offset: self.log_end_offset,
                reason: "some of the batches are retries, others are new".to_owned(),
            });
        }
        let offset = first.base_offset();
        if self.lost().overlaps(&(offset..last.last_offset + 1)) {
            return Err(AppendError::RetryOfMissing { offset });
        }
        let log_append_time = placed
            .first()
            .map_or(NO_TIMESTAMP, |p| append_time(&p.header));
        Ok(Some(AppendInfo {
            base_offset: offset,
            last_offset: last.last_offset,
            // The retry's own header does not have the append time of the first attempt.
            log_append_time: if log_append_time == NO_TIMESTAMP {
                NO_TIMESTAMP
            } else {
                last.timestamp
            },
            log_start_offset: self.log_start_offset,
            duplicate: true,
            is_new_producer: false,
        }))
    }

    /// Checks that the bytes are complete, undamaged batches that continue this log.
    fn check_copied(&self, pieces: &[Bytes]) -> Result<SmallVec<[PiecedBatch; 2]>, AppendError> {
        let mut next_offset = self.log_end_offset;
        let mut latest = self.epochs.latest();
        let mut batches = SmallVec::new();
        for batch in split_pieces(pieces) {
            let malformed = |reason: String| AppendError::Malformed {
                offset: next_offset,
                reason,
            };
            let batch = batch.map_err(|e| malformed(e.to_string()))?;
            batch.check_crc().map_err(|e| malformed(e.to_string()))?;
            let header = &batch.header;
            if header.last_offset_delta < 0 {
                return Err(malformed(
                    "the last offset is lower than the base offset".to_owned(),
                ));
            }
            let is_first_of_all = batches.is_empty() && self.starts_within(header);
            if header.base_offset < next_offset && !is_first_of_all {
                return Err(AppendError::UnexpectedOffset {
                    offset: header.base_offset,
                    log_end_offset: next_offset,
                });
            }
            if header.partition_leader_epoch < latest {
                return Err(AppendError::StaleLeaderEpoch {
                    epoch: header.partition_leader_epoch,
                    latest,
                });
            }
            latest = header.partition_leader_epoch;
            next_offset = header.next_offset();
            batches.push(batch);
        }
        Ok(batches)
    }

    /// Whether the log has no records, apart from deleted ones, and starts in the middle of this batch.
    fn starts_within(&self, header: &BatchHeader) -> bool {
        self.log_start_offset == self.log_end_offset
            && header.base_offset >= 0
            && header.next_offset() > self.log_end_offset
    }

    /// How many of the batches, at least one, go into one segment: the active one, or the next one if not even the
    /// first batch fits into the active one.
    pub(super) fn fits_segment(&self, placed: &[PlacedBatch<'_>]) -> usize {
        let active_bytes = self.active_segment().size_bytes();
        let fits_first = placed
            .first()
            .is_some_and(|first| active_bytes + first.size_bytes() <= self.segment_bytes_max());
        let mut room = self.segment_bytes_max();
        if fits_first {
            room -= active_bytes;
        }
        let mut count = 0;
        for batch in placed {
            let size = batch.size_bytes();
            // A new segment begins at the log end, and has to reach all of them.
            let distance = batch.header.last_offset() - self.log_end_offset;
            if size > room || distance > RELATIVE_OFFSET_MAX {
                break;
            }
            room -= size;
            count += 1;
        }
        count.max(1)
    }

    /// Writes batches into one segment and updates the log's state.
    pub(super) fn write(&mut self, placed: &[PlacedBatch<'_>]) -> Result<(), Error> {
        let (Some(first), Some(last)) = (placed.first(), placed.last()) else {
            return Ok(());
        };
        self.reserve_space(size_of(placed))?;
        self.create_folder()
            .map_err(|error| self.dir_state.on_error(error))?;
        let now_ms = self.now_ms();
        let max_timestamp = placed.iter().map(|p| p.header.max_timestamp).max();
        let rolled = self.roll_before(
            size_of(placed),
            max_timestamp.unwrap_or(NO_TIMESTAMP),
            last.header.last_offset(),
            first.header.base_offset,
        );
        rolled.map_err(|error| self.dir_state.on_error(error))?;
        let former_epochs = self.note_epochs(placed)?;
        let position = self.active_segment().size_bytes();
        if let Err(error) = self
            .announce(placed)
            .and_then(|()| self.write_parts(placed, now_ms))
        {
            // With epochs beyond its end, the log would reject these batches when they are sent again.
            if let Some(epochs) = former_epochs {
                self.epochs = epochs;
                self.defer_epochs_file();
            }
            return Err(error);
        }
        self.log_end_offset = last.header.next_offset();
        self.update_state(placed, position, now_ms);
        self.check_invariants();
        Ok(())
    }

    /// Writes the manifest if the batches have a gap or a new epoch. A start would take either for damage.
    fn announce(&mut self, placed: &[PlacedBatch<'_>]) -> Result<(), Error> {
        let mut end = self.log_end_offset;
        for PlacedBatch { header, .. } in placed {
            if header.base_offset > end {
                (self.gaps_end, self.is_manifest_behind) = (header.next_offset(), true);
            }
            end = header.next_offset();
        }
        if self.is_manifest_behind {
            self.write_manifest()
        } else {
            Ok(())
        }
    }

    /// Refuses records if they would take the last of the disk, unless their blocks are reserved already.
    fn reserve_space(&self, size_bytes: u64) -> Result<(), Error> {
        let end = self.active_segment().size_bytes() + size_bytes;
        match self.active.reservation.has(end) {
            true => Ok(()),
            false => self.dir_state.reserve_space(&**self.disk(), size_bytes),
        }
    }

    /// Stores the epochs of the batches. Returns the former epochs, unless there was nothing to store.
    fn note_epochs(
        &mut self,
        placed: &[PlacedBatch<'_>],
    ) -> Result<Option<LeaderEpochCache>, Error> {
        let latest = self.epochs.latest();
        let is_known = |p: &PlacedBatch<'_>| p.header.partition_leader_epoch <= latest;
        if placed.iter().all(is_known) && self.epochs_file != EpochsFile::Deferred {
            return Ok(None);
        }
        let former = self.epochs.clone();
        let mut epochs = former.clone();
        for PlacedBatch { header, .. } in placed {
            self.copy_leader_epochs(
                &mut epochs,
                header.partition_leader_epoch,
                header.base_offset + 1,
            );
            if header.partition_leader_epoch > epochs.latest() {
                epochs.assign(header.partition_leader_epoch, header.base_offset);
            }
        }
        if self.epochs_file == EpochsFile::Due {
            (self.epochs, self.is_manifest_behind) = (epochs, true);
        } else {
            self.set_epochs(epochs)?;
        }
        Ok(Some(former))
    }

    fn write_parts(
        &mut self,
        placed: &[PlacedBatch<'_>],
        now_ms: TimestampMs,
    ) -> Result<(), Error> {
        let mut parts: SmallVec<[IoSlice<'_>; 4]> = placed
            .iter()
            .flat_map(|batch| batch.parts().map(IoSlice::new))
            .collect();
        self.undo_write()?;
        self.reserve_blocks(size_of(placed));
        let segment = self.active_segment();
        let path = || segment.path(crate::files::names::LogFileKind::Log);
        // If the file cannot be opened, there is nothing to undo.
        let file = segment.open_file();
        let file = file.map_err(|e| self.dir_state.on_error(Error::io(&path(), e)))?;
        let Err(error) = segment.write(&*file, &mut parts) else {
            segment.publish(placed.iter().map(|batch| &batch.header), now_ms);
            self.has_new_records = true;
            self.note_chores();
            return Ok(());
        };
        let failed = self.dir_state.on_error(Error::io(&path(), error));
        self.active.reservation = BlockReservation::refused();
        self.active.is_torn = true;
        match self.undo_write() {
            Err(undo) if undo.is_offline() && !failed.is_offline() => Err(undo),
            _ => Err(failed),
        }
    }

    fn reserve_blocks(&mut self, size_bytes: u64) {
        let segment_bytes_max = self.segment_bytes_max();
        if let Some(segment) = self.segments.last() {
            let reservation = &mut self.active.reservation;
            reservation.reserve(segment, &self.dir_state, size_bytes, segment_bytes_max);
        }
    }

    /// Tests whether the log can be written now: opens the active segment, and rewrites the leader-epoch file
    /// unchanged. For a log that could not be written before.
    ///
    /// # Errors
    /// As for an append.
    pub fn probe(&mut self) -> Result<(), Error> {
        self.check_online()?;
        self.create_folder()
            .map_err(|error| self.dir_state.on_error(error))?;
        self.undo_write()?;
        let segment = self.active_segment();
        if let Err(error) = segment.open_file() {
            let path = segment.path(crate::files::names::LogFileKind::Log);
            return Err(self.dir_state.on_error(Error::io(&path, error)));
        }
        self.set_epochs(self.epochs.clone())
    }

    /// Truncates what a failed write has left at the end of the active segment. As long as that fails, nothing else is
    /// written there.
    pub(super) fn undo_write(&mut self) -> Result<(), Error> {
        if !self.active.is_torn {
            return Ok(());
        }
        let segment = self.active_segment();
        if let Err(error) = segment.cut_back() {
            let path = segment.path(crate::files::names::LogFileKind::Log);
            return Err(self.dir_state.on_error(Error::io(&path, error)));
        }
        self.active.is_torn = false;
        Ok(())
    }

    /// Updates indexes and producers after the batches were written.
    fn update_state(&mut self, placed: &[PlacedBatch<'_>], mut position: u64, now_ms: TimestampMs) {
        for batch in placed {
            let header = &batch.header;
            self.active
                .first_timestamp
                .get_or_insert(header.max_timestamp);
            if let Some((offset, time)) = self.active.builder.on_batch(position, header) {
                self.push_index_entries(offset, time);
            }
            position += batch.size_bytes();
            if header.has_producer() {
                self.update_producer(batch, now_ms);
                self.count_producer(header);
            }
        }
    }

    /// Counts the producer of a new batch, unless it had expired on the leader before the batch was copied.
    fn count_producer(&mut self, header: &BatchHeader) {
        if header.base_offset < self.producers.expiry_offset() {
            self.producers
                .forget_if_below_expiry_offset(header.producer_id);
        }
        if self.producers.len() != self.counted_producers.get() {
            let limit = self.dir_state.producer_limit();
            if !limit.is_reached() {
                limit.note_established(header.producer_id);
            }
            self.has_new_producers = true;
            self.count_producers();
        }
    }

    fn update_producer(&mut self, placed: &PlacedBatch<'_>, now_ms: TimestampMs) {
        let header = &placed.header;
        self.aborts.is_kept |= header.is_transactional();
        if !header.is_control() {
            self.producers.on_batch(header, now_ms);
            return;
        }
        let batch = Batch {
            header: *header,
            bytes: joined(placed.pieces),
        };
        match batch.control_record() {
            Ok(Some(ControlRecord::EndTxn(marker))) => {
                if let Some(aborted) = self.producers.on_marker(header, marker, now_ms) {
                    self.push_abort(aborted);
                }
            }
            Ok(_) => {}
            Err(error) => {
                let offset = header.base_offset;
                tracing::warn!(
                    partition = %self.topic_partition,
                    offset,
                    %error,
                    "unreadable transaction marker"
                );
            }
        }
    }

    fn info(&self, placed: &[PlacedBatch<'_>], duplicate: bool) -> Result<AppendInfo, AppendError> {
        let (Some(first), Some(last)) = (placed.first(), placed.last()) else {
            return Err(AppendError::Malformed {
                offset: self.log_end_offset,
                reason: "there is no batch".to_owned(),
            });
        };
        Ok(AppendInfo {
            base_offset: first.header.base_offset,
            last_offset: last.header.last_offset(),
            log_append_time: append_time(&last.header),
            log_start_offset: self.log_start_offset,
            duplicate,
            is_new_producer: false,
        })
    }

    /// `segment.bytes`, limited by the positions that an index can hold.
    pub(super) fn segment_bytes_max(&self) -> u64 {
        const POSITION_MAX: u64 = i32::MAX as u64;
        self.config.segment_bytes.min(POSITION_MAX)
    }
}

fn size_of(placed: &[PlacedBatch<'_>]) -> u64 {
    placed.iter().map(PlacedBatch::size_bytes).sum()
}

/// The append time in the response to `Produce`.
fn append_time(header: &BatchHeader) -> TimestampMs {
    match header.timestamp_type() {
        TimestampType::CreateTime => NO_TIMESTAMP,
        TimestampType::LogAppendTime => header.max_timestamp,
    }
}
