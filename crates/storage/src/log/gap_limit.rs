//! The gap limit: no batch that follows a gap ends beyond this offset.
//!
//! No checksum covers a batch's base offset, so one that corruption has raised looks like a batch after a gap. In a
//! closed segment, it contradicts the next batch or segment. In the active one, recovery treats a gap beyond the limit as damage.
//! Otherwise the replica would claim records that it lacks.
//!
//! The limit is in the name of the empty file `gap-limit-OFFSET.deleted`. A rename changes it atomically, and the next flush
//! makes it durable together with the batch. Kafka and older versions of Raudal create gaps without raising the limit. They remove
//! every file with that suffix when they open a log, and a log without the file may have gaps anywhere.

use std::io::ErrorKind;

use types::Offset;

use super::Log;
use super::append::PlacedBatch;
use crate::Error;
use crate::files::names::DELETED;

const PREFIX: &str = "gap-limit-";

/// The limit in a file name; `None` for names of other files.
pub(super) fn parse(name: &str) -> Option<Offset> {
    let digits = name.strip_prefix(PREFIX)?.strip_suffix(DELETED)?;
    digits.parse().ok()
}

pub(super) fn is_file(name: &str) -> bool {
    parse(name).is_some()
}

impl Log {
    /// Raises the limit over the gaps before and between batches that are about to be appended.
    pub(super) fn allow_gaps_before(&mut self, placed: &[PlacedBatch<'_>]) -> Result<(), Error> {
        let (mut end, mut limit) = (self.log_end_offset, 0);
        for PlacedBatch { header, .. } in placed {
            if header.base_offset > end {
                limit = header.next_offset();
            }
            end = header.next_offset();
        }
        self.update_gap_limit(limit)
    }

    /// Makes the limit at least `offset`. A limit that is unknown, or lies beyond the log, first becomes the log end offset.
    pub(super) fn update_gap_limit(&mut self, offset: Offset) -> Result<(), Error> {
        let known = self.gap_limit.unwrap_or(Offset::MAX);
        let limit = known.min(self.log_end_offset).max(offset);
        if self.gap_limit == Some(limit) {
            return Ok(());
        }
        let path = |limit| self.dir.join(format!("{PREFIX}{limit}{DELETED}"));
        let rename = |former| self.disk().rename(&path(former), &path(limit));
        let stored = match self.gap_limit.map(rename) {
            Some(Ok(())) => Ok(()),
            Some(Err(error)) if error.kind() != ErrorKind::NotFound => Err(error),
            // This is the first limit, or an operator has removed the file because of its suffix.
            _ => self.disk().create(&path(limit)).map(drop),
        };
        stored.map_err(|error| Error::io(&path(limit), error))?;
        self.gap_limit = Some(limit);
        self.mark_names();
        Ok(())
    }
}
