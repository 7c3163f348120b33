//! Keeps the store within its age and its size. sled's file does not shrink when keys are removed, so what stays is
//! copied into a new database.

use std::time::Duration;

use tracing::warn;
use types::TimestampMs;

use super::{EVENT, Error, EventStore, MARK, TOPIC, UNDO, after, time_of};

/// Old events are removed four times within the retention, and once an hour at most. Answers leave them out before.
const INTERVAL_MIN: Duration = Duration::from_hours(1);
/// Keys and values that stay have these shares of the bound; sled needs about three times their size. Each kind has its
/// own, so that the pages of a large failover push no events out.
const EVENTS_SHARE: u64 = 24;
const PAGES_SHARE: u64 = 16;
/// The size on disk is looked at after this share of the bound was written.
const WRITTEN_SHARE: u64 = 64;

impl EventStore {
    /// How long it is until old events are to be removed.
    pub(crate) fn until_pruning(&self, now: TimestampMs) -> Duration {
        let interval = (self.settings.retention / 4).max(INTERVAL_MIN);
        let passed_ms = now.saturating_sub(self.mark.pruned_at).unsigned_abs();
        interval.saturating_sub(Duration::from_millis(passed_ms))
    }

    pub(crate) const fn pruned_at(&self) -> TimestampMs {
        self.mark.pruned_at
    }

    /// Whether so much was written that the size should be looked at before more is.
    pub(crate) const fn has_grown(&self) -> bool {
        self.written_bytes as u64 > self.settings.retention_bytes / WRITTEN_SHARE
    }

    /// Removes what is too old, and the oldest if the store is too large.
    pub(crate) fn prune(&mut self, now: TimestampMs) -> Result<(), Error> {
        self.written_bytes = 0;
        // The rest is for the copy.
        let bytes_max = self.settings.retention_bytes / 8 * 5;
        let horizon = self.settings.horizon(now);
        if self.folder.size_bytes(&self.db)? > bytes_max {
            let of_events = horizon.max(self.last_over_capacity(EVENT, EVENTS_SHARE)?);
            let of_pages = horizon.max(self.last_over_capacity(UNDO, PAGES_SHARE)?);
            self.rewrite((of_events, of_pages), now)?;
            if self.folder.size_bytes(&self.db)? > bytes_max / 4 * 3 && self.keeps_topics() {
                warn!(
                    key = "raudal.events.retention.bytes",
                    "topic states alone fill the event store; topic history is disabled until \
                     this setting is raised"
                );
                self.mark.too_small_bytes = Some(self.settings.retention_bytes);
                self.rewrite((horizon, horizon), now)?;
            }
        } else if self.until_pruning(now).is_zero() {
            self.rewrite((horizon, horizon), now)?;
        }
        Ok(())
    }

    /// The time of the newest key of that kind for which the later ones leave no room in this share of the bound.
    fn last_over_capacity(&self, kind: u8, share: u64) -> Result<TimestampMs, Error> {
        let mut room = self.settings.retention_bytes / share;
        for pair in self.db.scan_prefix([kind]).rev() {
            let (key, value) = pair?;
            match room.checked_sub((key.len() + value.len()) as u64) {
                Some(left) => room = left,
                None => return Ok(time_of(&key)),
            }
        }
        Ok(0)
    }

    /// Goes on in a new database with the events and the replaced pages that are later than these times.
    fn rewrite(
        &mut self,
        (of_events, of_pages): (TimestampMs, TimestampMs),
        now: TimestampMs,
    ) -> Result<(), Error> {
        // First, so that a lack of room is not met again at once.
        self.mark.pruned_at = now;
        self.folder.check_free_space()?;
        let next = self.folder.begin()?;
        let later = |kind: u8, time| self.db.range(after(kind, time)..vec![kind + 1]);
        let topics = self.db.scan_prefix([TOPIC]).chain(later(UNDO, of_pages));
        let keeps_topics = self.keeps_topics();
        for pair in later(EVENT, of_events).chain(topics.take_while(|_| keeps_topics)) {
            let (key, value) = pair?;
            next.insert(key, value)?;
        }
        self.mark.since = self.mark.since.map(|since| since.max(of_pages));
        // The mark last: it says that the copy is whole.
        next.flush()?;
        next.insert(MARK, serde_json::to_vec(&self.mark)?)?;
        next.flush()?;
        self.db = next;
        self.folder.remove_former()
    }
}
