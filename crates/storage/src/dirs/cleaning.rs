//! Compaction of a node's logs: which log comes first, and how far each was compacted.

use std::sync::Arc;

use types::{Offset, TimestampMs, TopicPartition};

use super::dir::{CheckpointKind, LogDirectory};
use super::{LogDirs, SharedLog};
use crate::compact::{CleanOptions, CleanReport, CleanerThrottler, CleaningAborted, clean};
use crate::{CleanableBytes, Error};

/// A log that needs compaction.
#[derive(Debug, Clone)]
pub struct LogToClean {
    /// Its partition.
    pub topic_partition: TopicPartition,
    /// How much there is to compact.
    pub dirtiness: CleanableBytes,
    /// The log.
    pub log: SharedLog,
    high_watermark: Offset,
}

impl LogDirs {
    /// The compacted logs whose dirty share exceeds `min.cleanable.dirty.ratio`, or whose dirty records are older than
    /// `max.compaction.lag.ms`; the dirtiest log comes first. Rolls active segments if that lag requires it. Reads
    /// files; `high_watermark` is called as in [`housekeep`](Self::housekeep).
    #[must_use]
    pub fn dirty_logs(
        &self,
        now_ms: TimestampMs,
        high_watermark: &dyn Fn(&TopicPartition) -> Option<Offset>,
    ) -> Vec<LogToClean> {
        let mut dirty = Vec::new();
        for dir in self.dirs.iter().filter(|dir| !dir.is_offline()) {
            for (topic_partition, log) in self.logs_in(dir) {
                // The lock's holder may wait for the disk. If that hangs, the other directories still have to be
                // compacted.
                let Ok(is_compacted) = dir.state().lock(&log).map(|log| log.config().compact)
                else {
                    break;
                };
                if !is_compacted {
                    continue;
                }
                let Some(high_watermark) = high_watermark(&topic_partition) else {
                    continue;
                };
                match assess(&log, high_watermark, now_ms) {
                    Ok(None) => {}
                    Ok(Some(dirtiness)) => dirty.push(LogToClean {
                        topic_partition,
                        dirtiness,
                        log,
                        high_watermark,
                    }),
                    Err(error) if error.is_offline() => {}
                    Err(error) => {
                        tracing::warn!(
                            partition = %topic_partition,
                            %error,
                            "cannot determine whether the log needs compaction"
                        );
                    }
                }
            }
        }
        dirty.sort_by(|a, b| b.dirtiness.ratio().total_cmp(&a.dirtiness.ratio()));
        dirty
    }

    /// Compacts a log; see [`clean`]. The new clean offset is durable after the next round of
    /// housekeeping. Without it, the next start compacts more than necessary.
    ///
    /// # Errors
    /// See [`CleaningAborted`].
    pub fn clean(
        &self,
        dirty: &LogToClean,
        now_ms: TimestampMs,
        options: &CleanOptions,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<Option<CleanReport>, CleaningAborted> {
        clean(&dirty.log, dirty.high_watermark, now_ms, options, throttler)
    }

    /// The number of logs that cannot be compacted. See [`Log::uncleanable`](crate::Log::uncleanable).
    #[must_use]
    pub fn uncleanable_count(&self) -> usize {
        let logs = self.logs();
        let given_up = logs
            .iter()
            .filter(|(_, log)| log.lock().uncleanable().is_some());
        given_up.count()
    }

    pub(super) fn write_clean_offsets(&self, dir: &Arc<LogDirectory>) -> Result<(), Error> {
        dir.write(CheckpointKind::Clean, || {
            let logs = self.logs_in(dir).into_iter();
            logs.filter_map(|(tp, log)| Some((tp, log.lock().clean_offset()?)))
                .collect()
        })
    }
}

/// How dirty a log is; `None` if that is too little to compact it.
fn assess(
    log: &SharedLog,
    high_watermark: Offset,
    now_ms: TimestampMs,
) -> Result<Option<CleanableBytes>, Error> {
    let view = {
        let mut log = log.lock();
        log.roll_for_cleaning(now_ms)?;
        log.cleaning_view(high_watermark)
    };
    let Some(view) = view else {
        return Ok(None);
    };
    let assessed = match view.dirtiness(now_ms) {
        // The segments were deleted meanwhile.
        Err(_) if view.segments.iter().any(|segment| segment.is_changed()) => None,
        assessed => assessed?,
    };
    let ratio_min = view.config.min_cleanable_dirty_ratio;
    Ok(assessed.filter(|dirtiness| dirtiness.is_overdue || dirtiness.ratio() > ratio_min))
}
