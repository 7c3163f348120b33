//! Partitions that no replica is known to have all of: what brokers tell of their logs, and when leaders are elected by
//! it.

use std::time::Duration;

use metadata::{MetadataImage, MetadataRecord};
use rpc::tell_logs::ToldLog;

use crate::decide::{self, Sender, ToldLogs};

/// How long after a restore brokers that run have to notice it, to end, and to be started again.
const NEWCOMERS_WITHIN: Duration = Duration::from_secs(15);
/// Every look goes through all partitions, and brokers tell in pieces.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// What is known of such partitions in one term.
#[derive(Debug)]
pub(super) struct Restoring {
    told: ToldLogs,
    /// When to look at what was told since the last look.
    look_at: Option<Duration>,
    looked_at: Duration,
    newcomers_until: Duration,
}

impl Restoring {
    pub(super) fn begin(now: Duration) -> Self {
        Self {
            told: ToldLogs::default(),
            look_at: None,
            looked_at: now,
            newcomers_until: now.saturating_add(NEWCOMERS_WITHIN),
        }
    }

    pub(super) const fn told(&self) -> &ToldLogs {
        &self.told
    }

    /// Whether brokers that a restored image does not know may not have registered yet.
    pub(super) fn may_be_missing(&self, now: Duration) -> bool {
        now < self.newcomers_until
    }

    pub(super) fn on_told(&mut self, image: &MetadataImage, sender: Sender, logs: &[ToldLog]) {
        self.told.note(image, sender, logs);
        let due = self.looked_at.saturating_add(LOOK_EVERY);
        self.look_at.get_or_insert(due);
    }

    /// When leaders may be elected next.
    pub(super) const fn next(&self) -> Option<Duration> {
        self.look_at
    }

    /// The elections that are due.
    pub(super) fn elect(&mut self, image: &MetadataImage, now: Duration) -> Vec<MetadataRecord> {
        if self.look_at.is_none_or(|at| now < at) {
            return Vec::new();
        }
        (self.look_at, self.looked_at) = (None, now);
        let mut partitions = image.offline_partitions();
        if !partitions.any(|(_, _, partition)| partition.lacks_complete_replica()) {
            self.told = ToldLogs::default();
        }
        let elected = decide::lead_found(image, &self.told, self.may_be_missing(now));
        if !elected.is_empty() {
            let count = elected.len();
            tracing::info!(count, "partitions of the restored metadata have leaders");
        }
        elected
    }
}
