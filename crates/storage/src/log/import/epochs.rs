//! Takes the leader epochs of an imported log from their checkpoint, and checks them against the batches.

use std::ops::Range;

use protocol::records::BatchHeader;
use types::{LeaderEpoch, Offset};

use crate::Error;
use crate::epochs::LeaderEpochCache;
use crate::files::{SMALL_FILE_BYTES_MAX, checkpoint};
use crate::log::listing::LogFolderListing;
use crate::log::recovery::ScannedSegment;
use crate::log::{EPOCHS_FILE, Log};
use crate::segment::LogSegment;

impl Log {
    /// Takes the epochs from the checkpoint, corrected by the batches that recovery has read.
    pub(in crate::log) fn import_epochs(
        &mut self,
        listing: &LogFolderListing,
        seen: &EpochsSeen,
    ) -> Result<(), Error> {
        let mut on_disk = self.read_epochs(listing)?;
        if on_disk.is_none() && !self.epochs.entries().is_empty() {
            on_disk = Some(self.epochs.clone());
        }
        let mut epochs = match &on_disk {
            Some(epochs) if seen.agrees_with(epochs) && self.is_covered(epochs, seen) => {
                epochs.clone()
            }
            _ => self.collect_epochs()?,
        };
        if let Some(from) = seen.verified_from {
            epochs.truncate_end(from);
        }
        let stored = on_disk.as_ref().map(LeaderEpochCache::entries);
        for (epoch, start) in seen.with_starts_in_gaps(stored.unwrap_or_default()) {
            if epoch > epochs.latest() {
                epochs.assign(epoch, start);
            }
        }
        self.epochs = epochs;
        Ok(())
    }

    /// Whether the epochs cover the log from its start, or all of the log was read anyway. A crash may leave an empty
    /// file.
    fn is_covered(&self, epochs: &LeaderEpochCache, seen: &EpochsSeen) -> bool {
        self.log_start_offset >= seen.verified_from.unwrap_or(self.log_end_offset)
            || epochs.at(self.log_start_offset).is_known()
    }

    /// `None` if there is no usable checkpoint.
    pub(in crate::log) fn read_epochs(
        &self,
        listing: &LogFolderListing,
    ) -> Result<Option<LeaderEpochCache>, Error> {
        if !listing.has_epochs {
            return Ok(None);
        }
        let path = self.dir.join(EPOCHS_FILE);
        let text = self.disk().read(&path, SMALL_FILE_BYTES_MAX);
        let text = text.map_err(|e| Error::io(&path, e))?;
        let epochs = checkpoint::parse_epochs(&text)
            .ok()
            .and_then(LeaderEpochCache::from_entries);
        if epochs.is_none() {
            tracing::warn!(
                path = %path.display(),
                "cannot read the leader epoch checkpoint; it will be written again"
            );
        }
        Ok(epochs)
    }

    /// Collects the epochs from batch headers. Epochs never decrease along the log, so if a segment and the next one
    /// begin with the same epoch, the segment has no other one.
    fn collect_epochs(&self) -> Result<LeaderEpochCache, Error> {
        let mut epochs = LeaderEpochCache::default();
        let mut note = |header: &BatchHeader| {
            if header.partition_leader_epoch > epochs.latest() {
                epochs.assign(header.partition_leader_epoch, header.base_offset);
            }
        };
        let mut before: Option<(&LogSegment, BatchHeader)> = None;
        for segment in self.segments.iter() {
            let Some(first) = unless_damaged(segment, segment.first_header())? else {
                continue;
            };
            match before.replace((segment, first)) {
                Some((_, header))
                    if header.partition_leader_epoch == first.partition_leader_epoch =>
                {
                    note(&header);
                }
                Some((segment, _)) => unless_damaged(segment, segment.for_each_header(&mut note))?,
                None => {}
            }
        }
        if let Some((segment, _)) = before {
            unless_damaged(segment, segment.for_each_header(&mut note))?;
        }
        Ok(epochs)
    }
}

/// The epochs in a damaged segment stay unknown until its repair.
fn unless_damaged<T: Default>(segment: &LogSegment, result: Result<T, Error>) -> Result<T, Error> {
    if let Err(Error::Corrupt { .. }) = result {
        segment.damage.mark_found();
        return Ok(T::default());
    }
    result
}

/// The epochs of the batches that recovery has read.
#[derive(Debug, Default)]
pub(in crate::log) struct EpochsSeen {
    epochs: Vec<(LeaderEpoch, Offset)>,
    verified_from: Option<Offset>,
    /// The offsets between the segments that were read, such as those of a missing segment.
    gaps: Vec<Range<Offset>>,
    end: Option<Offset>,
}

impl EpochsSeen {
    pub(in crate::log) fn note(&mut self, walked: &ScannedSegment) {
        self.epochs.extend(&walked.epochs);
        self.verified_from = self.verified_from.or(walked.verified_from);
        let former_end = self.end.replace(walked.segment.entry().end_offset);
        let gap = former_end.map(|end| end..walked.segment.base_offset());
        self.gaps.extend(gap.filter(|gap| !gap.is_empty()));
    }

    /// The epochs that were read, and the `stored` ones that begin in a gap, by start offset. Without the latter, an
    /// earlier epoch would seem to span the gap, and a follower would keep its uncommitted records of that epoch.
    fn with_starts_in_gaps(&self, stored: &[(LeaderEpoch, Offset)]) -> Vec<(LeaderEpoch, Offset)> {
        let in_gaps = stored.iter().filter(|(epoch, start)| {
            let mut later = self.epochs.iter().filter(|(_, offset)| offset > start);
            self.gaps.iter().any(|gap| gap.contains(start)) && later.all(|(read, _)| read >= epoch)
        });
        let mut all: Vec<_> = in_gaps.chain(&self.epochs).copied().collect();
        all.sort_by_key(|&(_, start)| start);
        all
    }

    /// Whether the checkpoint has the right epoch for each batch below the verified part.
    fn agrees_with(&self, epochs: &LeaderEpochCache) -> bool {
        let trusted_end = self.verified_from.unwrap_or(Offset::MAX);
        self.epochs
            .iter()
            .filter(|(_, start)| *start < trusted_end)
            .all(|(epoch, start)| epochs.at(*start) == *epoch)
    }
}
