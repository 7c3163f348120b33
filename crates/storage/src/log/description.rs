//! Describes a log in its directory's manifest (ADR 40).

use types::Offset;

use super::Log;
use crate::error::Error;
use crate::manifest::{LogManifest, LogStateEntry, SegmentEntry};

impl Log {
    /// What the files have durably.
    pub(crate) fn describe(&self) -> LogManifest {
        self.describe_up_to(self.synced)
    }

    /// What the files have once all of them are synced.
    pub(crate) fn describe_all(&self) -> LogManifest {
        let mut description = self.describe_up_to(self.active_segment().entry());
        (
            description.state.journal_epoch,
            description.state.journal_end,
        ) = (0, 0);
        description
    }

    fn describe_up_to(&self, synced: SegmentEntry) -> LogManifest {
        let closed_count =
            (self.segments).partition_point(|segment| segment.base_offset() < synced.base_offset);
        let closed = self.segments[..closed_count]
            .iter()
            .map(|segment| segment.entry());
        let last = self
            .segments
            .get(closed_count)
            .map(|segment| match segment.base_offset() {
                base if base == synced.base_offset => SegmentEntry {
                    is_damaged: segment.damage.is_found(),
                    ..synced
                },
                // The synced segment was deleted.
                base => SegmentEntry::empty(base),
            });
        LogManifest {
            topic_id: self.topic_id,
            state: LogStateEntry {
                log_start_offset: self.log_start_offset,
                high_watermark: self.high_watermark,
                gaps_end: self.gaps_end,
                clean_offset: self.clean_offset(),
                unreplayed_from: self.damage.unreplayed_from,
                accepted_loss_epoch: self.damage.accepted_loss_epoch.map(|epoch| epoch.0),
                is_end_unknown: self.damage.is_end_unknown,
                is_restarting: false,
                is_outdated: false,
                replacement: self.cleaning.replacement,
                journal_epoch: self.journal_epoch,
                journal_end: Some(self.durable_offset())
                    .filter(|end| *end > self.recovery_point)
                    .unwrap_or(0),
                is_durable: self.is_durable,
            },
            segments: closed.chain(last).collect(),
            epochs: self.epochs.entries().to_vec(),
            lost: self.damage.lost.clone(),
            accepted: self.damage.accepted.clone(),
            aborts: self.aborts.known.clone(),
        }
    }

    /// Takes over all that the manifest says, except for the segments and the epochs.
    pub(super) fn restore_state(&mut self, manifest: &LogManifest) {
        let state = &manifest.state;
        self.log_start_offset = state.log_start_offset;
        self.high_watermark = state.high_watermark;
        self.gaps_end = state.gaps_end;
        self.journal_epoch = state.journal_epoch;
        self.is_durable = state.is_durable;
        self.cleaning.clean_offset = state.clean_offset;
        self.aborts.known.clone_from(&manifest.aborts);
        self.damage = super::LogDamageState::of(manifest);
    }

    /// Adds the changes to the manifest, in memory. Another log may have the name of one that is offline.
    pub(crate) fn record(&self) {
        self.check_invariants();
        self.record_unchecked();
    }

    fn record_unchecked(&self) {
        if self.offline.is_none() && !self.is_in_memory {
            self.dir_state
                .manifest()
                .record(&self.topic_partition, &self.describe());
        }
    }

    /// Adds the changes to the manifest, and has the next sync of records make them durable.
    pub(super) fn record_for_next_sync(&mut self) {
        self.record_unchecked();
        self.manifest_count = self.dir_state.manifest().count();
    }

    /// Writes the changes to the manifest. They survive a kill, and the next flush makes them durable.
    pub(super) fn write_manifest(&mut self) -> Result<(), Error> {
        // The epochs are ahead of the log here, because they precede their records.
        self.record_unchecked();
        self.manifest_count = self.dir_state.write_manifest()?;
        self.is_manifest_behind = false;
        Ok(())
    }

    /// Makes this description durable, before the files are changed accordingly.
    pub(super) fn write_fence(&self, description: &LogManifest) -> Result<(), Error> {
        self.dir_state
            .manifest()
            .record(&self.topic_partition, description);
        // The entry stays in memory after an error, although the change is not made.
        self.dir_state
            .sync_manifest()
            .inspect_err(|_| self.record())
    }

    /// The high watermark that the manifest has, or is about to get. It exceeds the log end offset if a power failure has lost
    /// committed records.
    #[must_use]
    pub fn recorded_high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// Takes a high watermark that was read after [`truncation_count`](Self::truncation_count) had this value.
    pub(crate) fn set_high_watermark(&mut self, high_watermark: Offset, truncation_count: u64) {
        if truncation_count == self.truncation_count {
            self.high_watermark = high_watermark.min(self.log_end_offset);
        }
    }

    pub(crate) fn truncation_count(&self) -> u64 {
        self.truncation_count
    }
}
