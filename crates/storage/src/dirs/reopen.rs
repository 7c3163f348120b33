//! Reopens logs that are offline while their directory is online. Some operation on them failed half-way, and only
//! opening them again shows their state.
//!
//! The partition's leader refuses every write meanwhile, and has to give up leadership if that lasts. So housekeeping
//! does what a restart would do. The reopened log replaces the old one if it has the same end offset, because then no
//! replica or client can see a difference. If the log was being truncated, any end offset will do. Other logs wait for
//! the restart.

use std::sync::Arc;

use types::TopicPartition;

use super::dir::LogDirectory;
use super::{LogDirs, SharedLog};
use crate::Log;

impl LogDirs {
    pub(super) fn reopen(
        &self,
        dir: &Arc<LogDirectory>,
        topic_partition: &TopicPartition,
        log: &SharedLog,
    ) {
        // The log must not be deleted meanwhile. The lock is the directory's, so that a hanging disk does not block
        // other directories.
        let _reopening = dir.reopening.lock();
        let is_same = |open: SharedLog| Arc::ptr_eq(&open, log);
        if !self.log(topic_partition).is_some_and(is_same) || dir.is_offline() {
            return;
        }
        let Some(options) = log.lock().begin_reopening() else {
            return;
        };

        let opened = Log::open_in(options, self.deps.clone(), dir.state().clone());
        let mut log = log.lock();
        match opened {
            Ok((reopened, _)) => {
                if log.replace_reopened(reopened) {
                    dir.unsettled.lock().insert(topic_partition.clone());
                    tracing::info!(partition = %topic_partition, "log is online again");
                } else {
                    let partition = topic_partition;
                    tracing::error!(
                        %partition,
                        "the log end offset has changed; the log stays offline until the next \
                         restart"
                    );
                }
            }
            Err(error) if error.is_short_of_resources() || error.is_disk_full() => {
                tracing::warn!(partition = %topic_partition, %error, "log cannot be opened yet");
                log.stay_offline(format!("it cannot be opened yet: {error}"));
            }
            Err(error) => {
                let error = if error.is_failed_sync() {
                    dir.state().on_error(error)
                } else {
                    error
                };
                tracing::error!(
                    partition = %topic_partition,
                    %error,
                    "log stays offline until the next restart"
                );
            }
        }
    }
}
