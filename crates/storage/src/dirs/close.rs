//! Closes all logs, so that the next start need not recover them.

use std::sync::Arc;

use parking_lot::Mutex;
use types::{Offset, TopicPartition};

use super::dir::LogDirectory;
use super::flush::flush;
use super::housekeeping::record_logs;
use super::parallel::for_each;
use super::{LogDirs, SharedLog};
use crate::Error;
use crate::log::CloseMode;
use crate::manifest::Manifest;

/// From so many logs on, the files of all are completed first and then synced together. Closing a log by itself takes
/// four syncs.
const MANY_LOGS_MIN: usize = 100;

impl LogDirs {
    /// Closes every log, and writes the checkpoints and the clean-shutdown markers with the broker epoch. Logs refuse
    /// appends afterwards.
    ///
    /// # Errors
    /// If a directory could not be closed cleanly. It gets no marker; the other directories are closed nevertheless.
    pub fn close(
        &self,
        broker_epoch: i64,
        high_watermark: &dyn Fn(&TopicPartition) -> Option<Offset>,
    ) -> Result<(), Error> {
        let mut first_error = None;
        for dir in &self.dirs {
            if let Err(error) = self.close_dir(dir, broker_epoch, high_watermark) {
                tracing::warn!(
                    path = %dir.path().display(),
                    %error,
                    "log directory not closed cleanly"
                );
                first_error.get_or_insert(error);
            }
        }
        first_error.map_or(Ok(()), Err)
    }

    fn close_dir(
        &self,
        dir: &Arc<LogDirectory>,
        broker_epoch: i64,
        high_watermark: &dyn Fn(&TopicPartition) -> Option<Offset>,
    ) -> Result<(), Error> {
        dir.state().check()?;
        self.finish_deletions_or_warn(dir, || ());
        let logs = self.logs_in(dir);
        if logs.len() >= MANY_LOGS_MIN {
            // What fails here fails again below, and is reported there.
            for_each(&logs, self.recovery_threads_per_dir, |(_, log)| {
                drop(log.lock().complete_files(CloseMode::WhatSavesTime));
            });
            flush(dir, &logs);
            self.summarize_all(dir, &logs);
        }
        record_logs(dir, &logs, high_watermark);
        for (name, log) in &logs {
            self.prepare_rollback(dir, name, log);
        }
        let closed = self.close_logs(&logs);
        dir.state().journal().close(dir.state(), &*self.deps.disk)?;
        dir.state().with_manifest(Manifest::check_file)?;
        dir.state().sync_manifest()?;
        self.checkpoint(dir)?;
        self.checkpoint_high_watermarks(dir, logs, high_watermark)?;
        closed?;
        if dir.has_failed_logs() {
            let reason = "a log in it could not be opened, so it is not marked as clean".to_owned();
            return Err(Error::Invalid(format!(
                "{}: {reason}",
                dir.path().display()
            )));
        }
        dir.mark_clean(broker_epoch)
    }

    fn close_logs(&self, logs: &[(TopicPartition, SharedLog)]) -> Result<(), Error> {
        let first_error = Mutex::new(None);
        for_each(logs, self.recovery_threads_per_dir, |(tp, log)| {
            if let Err(error) = log.lock().close_in_directory() {
                tracing::warn!(partition = %tp, %error, "log not closed cleanly");
                first_error.lock().get_or_insert(error);
            }
        });
        first_error.into_inner().map_or(Ok(()), Err)
    }
}
