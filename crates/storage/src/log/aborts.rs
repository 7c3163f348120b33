//! Keeps the `.txnindex` files of a log complete. If one lacked an abort, aborted records would pass for committed.
//!
//! ```text
//!  log start        doubted below                     newest snapshot             log end
//!      ▼                  ▼                                  ▼                       ▼
//!      [ scanned on demand | vouched for by `known-aborts`   | replayed at each start ]
//! ```
//!
//! Kafka's format cannot show that a file was lost, shortened or never written. So a log with transactions writes
//! `known-aborts` with each producer snapshot: the number and the checksum of each segment's entries. Kafka and older
//! versions of Raudal ignore it. Where the files do not match it, or it is missing as in a log that Kafka wrote, the
//! index is doubted. That costs nothing until a `read_committed` fetch or compaction meets a transactional batch there.
//! Then the headers of the whole log are scanned once ([`aborts_scan`](super::aborts_scan)).
//!
//! No step depends on the order in which files reach the disk, and a full disk only keeps entries in memory.

use std::io::ErrorKind;
use std::sync::Arc;

use types::Offset;

use super::Log;
use super::known_aborts::{KnownAborts, NAME};
use super::listing::LogFolderListing;
use crate::files::SMALL_FILE_BYTES_MAX;
use crate::files::names::LogFileKind;
use crate::segment::abort_index::AbortIndexDigest;
use crate::{AbortedTransaction, Error};

impl Log {
    /// Reads the entries below `replay_from`, where the replay of the producers begins and makes the others anew.
    /// Returns whether `known-aborts` speaks of records that the log has lost.
    pub(super) fn open_aborts(
        &mut self,
        listing: &LogFolderListing,
        replay_from: Offset,
    ) -> Result<bool, Error> {
        let known = match listing.has_known_aborts {
            true => self.read_known_aborts()?,
            false => None,
        };
        let complete = known.as_ref().map_or(0..0, |it| it.complete.clone());
        let mut doubted_below = match complete.end >= replay_from {
            true => complete.start,
            false => replay_from,
        };
        for (i, segment) in self.segments.iter().enumerate() {
            let base = segment.base_offset();
            let mut found = AbortIndexDigest::default();
            if listing.segments.get(&base).is_some_and(|it| it.has_aborts) {
                let opened = segment.open_aborts(replay_from, complete.end);
                found = opened
                    .map_err(|e| Error::io(&segment.path(LogFileKind::TransactionIndex), e))?;
                self.aborts.is_kept = true;
            }
            let listed = known.as_ref().and_then(|known| known.tallies.get(&base));
            // Compaction has merged segments, and their entries may not have come along.
            let inside = base.saturating_add(1)..self.end_of(i);
            let has_swallowed = known.as_ref().is_some_and(|known| {
                !inside.is_empty() && known.tallies.range(inside).next().is_some()
            });
            if base < replay_from && (has_swallowed || found != listed.copied().unwrap_or_default())
            {
                doubted_below = doubted_below.max(self.end_of(i));
            }
        }
        self.aborts.is_kept |= listing.has_known_aborts || self.producers.has_transactions();
        self.aborts.has_unwritten = self.aborts.is_kept;
        self.aborts.doubted_below = doubted_below.min(replay_from);
        Ok(complete.end > self.log_end_offset)
    }

    fn read_known_aborts(&self) -> Result<Option<KnownAborts>, Error> {
        let path = self.dir.join(NAME);
        match self.disk().read(&path, SMALL_FILE_BYTES_MAX) {
            Ok(bytes) => Ok(KnownAborts::decode(&bytes)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(Error::io(&path, error)),
        }
    }

    /// Called after the segments have changed, or one has got its index.
    pub(super) fn list_aborting_segments(&mut self) {
        if self.aborts.is_kept {
            let aborting = self.segments.iter().filter(|it| it.has_abort_index());
            let aborting: Arc<[_]> = aborting.cloned().collect();
            self.aborts.segments = Some(aborting).filter(|it| !it.is_empty());
        }
    }

    /// Called after indexes were changed in another way than by an append.
    pub(super) fn on_aborts_changed(&mut self) {
        self.aborts.is_kept = true;
        self.aborts.has_unwritten = true;
        self.list_aborting_segments();
    }

    /// Adds the entry of a marker that was just appended.
    pub(super) fn push_abort(&mut self, entry: AbortedTransaction) {
        let segment = self.active_segment();
        let is_first = !segment.has_abort_index();
        let is_due = segment.push_abort(entry);
        self.aborts.has_unwritten = true;
        if is_first {
            self.on_aborts_changed();
        }
        if is_due {
            self.try_to_write_aborts();
        }
    }

    /// Writes the entries that are in memory only. After an error they stay there, and the next flush tries again.
    /// Returns whether all files are up to date.
    pub(super) fn try_to_write_aborts(&mut self) -> bool {
        if !self.aborts.has_unwritten {
            return true;
        }
        let active = self.active_segment();
        for segment in self.aborts.segments.iter().flat_map(|it| it.iter()) {
            if let Err(error) = segment.write_aborts(Arc::ptr_eq(segment, active)) {
                tracing::warn!(
                    partition = %self.topic_partition,
                    %error,
                    "cannot write the aborted transaction index yet"
                );
                return false;
            }
        }
        self.aborts.has_unwritten = false;
        true
    }

    /// Writes `known-aborts` after the log has lost records, or removes it: it must not vouch for offsets that get
    /// other records. `end` is the log's end.
    ///
    /// # Errors
    /// If the file can be neither written nor removed.
    pub(super) fn vouch_for_aborts(&mut self, end: Offset) -> Result<(), Error> {
        if self.try_to_vouch_for_aborts(end) {
            return Ok(());
        }
        let path = self.dir.join(NAME);
        self.disk().remove(&path).map_err(|e| Error::io(&path, e))
    }

    /// Writes all entries, and then `known-aborts` as of `end`, which is the log's end. The next flush syncs them.
    /// Returns `false` if the former file stays. The next start believes it as far as it still matches.
    pub(super) fn try_to_vouch_for_aborts(&mut self, end: Offset) -> bool {
        if !self.aborts.is_kept {
            return true;
        }
        self.mark_names();
        if !self.try_to_write_aborts() {
            return false;
        }
        for segment in self.aborts.segments.iter().flat_map(|it| it.iter()) {
            if segment.take_unsynced_aborts() {
                (self.unsynced.files).insert(segment.path(LogFileKind::TransactionIndex));
            }
        }
        let path = self.dir.join(NAME);
        if let Err(error) = self.disk().replace(&path, &self.known_aborts(end), false) {
            tracing::warn!(
                path = %path.display(),
                %error,
                "cannot write the list of aborted transactions"
            );
            return false;
        }
        self.unsynced.files.insert(path);
        true
    }

    fn known_aborts(&self, end: Offset) -> Vec<u8> {
        // Missing segments may come back, with markers and without their index.
        let missing = self.ends_of_missing().into_iter();
        let start = missing.fold(self.aborts.doubted_below, Offset::max);
        let segments = self.aborts.segments.iter().flat_map(|it| it.iter());
        let tallies = segments.map(|it| (it.base_offset(), it.tally_of_aborts()));
        let known = KnownAborts {
            complete: start..end,
            tallies: tallies.filter(|(_, tally)| tally.count > 0).collect(),
        };
        known.encode()
    }
}
