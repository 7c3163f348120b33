//! Records in the manifest whether a replica acknowledges only durable records.
//!
//! After a power failure, the replica vouches for its log by this record. The topic's current config would not do, because it may have
//! changed since the records were acknowledged.

use super::Log;

impl Log {
    /// Whether a power failure would take none of the records that this replica has acknowledged.
    #[must_use]
    pub fn is_durable(&self) -> bool {
        self.is_durable
    }

    /// Call it with `true` once the replica acknowledges only [durable](Self::durable_offset) records, and lacks none that it has acknowledged.
    /// After a call with `false`, it must keep waiting for syncs until the manifest [is synced](Self::is_manifest_synced).
    pub fn set_durable(&mut self, is_durable: bool) {
        if is_durable == self.is_durable || self.is_in_memory {
            (self.is_durable, self.durable_from) = (is_durable, None);
        } else if is_durable {
            self.durable_from.get_or_insert(self.log_end_offset);
            self.note_chores();
        } else {
            self.is_durable = false;
            self.record_for_next_sync();
        }
    }

    /// Whether the entries that describe this log's records are durable. Each sync of new records makes them so.
    #[must_use]
    pub fn is_manifest_synced(&self) -> bool {
        self.dir_state.manifest().synced_count() >= self.manifest_count
    }

    /// Completes [`set_durable`](Self::set_durable) once the earlier records are durable.
    pub(crate) fn update_durability(&mut self) {
        let is_synced = self
            .durable_from
            .is_some_and(|offset| offset.min(self.log_end_offset) <= self.durable_offset());
        if is_synced {
            (self.is_durable, self.durable_from) = (true, None);
        }
    }
}
