//! Reading a shard's log on a worker thread.
//!
//! How fast this goes is how long clients wait after their coordinator has died, so the log is read in large
//! pieces; and only a few are read at once, so that the first ones serve soon.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use coordinator::{Entry, read_entries};
use tracing::{debug, error, info};
use types::Offset;

use super::hosted::{Coordinator, Hosted};
use super::{LoadError, Shards};
use crate::partition::HighWatermarkListener;

/// Logs read at once.
const LOADS_MAX: usize = 2;
/// How soon a log that could not be read is read again.
const RETRY_AFTER: Duration = Duration::from_secs(5);

impl<C: Coordinator> Shards<C> {
    /// The shard's log is read as soon as a thread is free.
    pub(crate) fn load_soon(&self, hosted: Option<Arc<Hosted<C>>>) {
        {
            let mut queue = self.loads.queue.lock();
            queue.waiting.extend(hosted);
            if queue.is_held || queue.under_way >= LOADS_MAX {
                return;
            }
            queue.under_way += 1;
        }
        self.start_thread();
    }

    /// An append has failed, so the shard's log is read once more. After a pause if that was just done: what it wanted to
    /// write may be due again at once.
    pub(crate) fn load_after_failure(&self, hosted: &Hosted<C>) {
        let now = self.broker.clock.monotonic();
        let before = hosted.failed_at.lock().replace(now);
        match before {
            Some(before) if now < before + 2 * RETRY_AFTER => self.load_later(hosted.shared()),
            _ => self.load_soon(hosted.shared()),
        }
    }

    /// No log begins to be read until [`Shards::release_loads`]. The level at which the cluster works is about to change, and
    /// a partition that this broker leads from the same moment on must not be loaded by the former rule: its groups may have
    /// been given away by another leader.
    pub(crate) fn hold_loads(&self) {
        self.loads.queue.lock().is_held = true;
    }

    /// The new level is there to be seen.
    pub(crate) fn release_loads(&self) {
        self.loads.queue.lock().is_held = false;
        (0..LOADS_MAX).for_each(|_| self.load_soon(None));
    }

    /// Reading failed: the broker's one task tries once more when it is time.
    pub(super) fn load_later(&self, hosted: impl IntoIterator<Item = Arc<Hosted<C>>>) {
        let due = self.broker.clock.monotonic() + RETRY_AFTER;
        let hosted = hosted.into_iter().map(|hosted| (due, hosted));
        self.loads.later.lock().extend(hosted);
        self.alarm.set(due);
    }

    /// Tries those that failed and are due. Returns when to look again.
    pub(super) fn retry_loads(&self, now: Duration) -> Option<Duration> {
        let due: Vec<_> = {
            let mut later = self.loads.later.lock();
            later.retain(|(_, hosted)| !hosted.is_over());
            later.extract_if(.., |(due, _)| *due <= now).collect()
        };
        for (_, hosted) in due {
            self.load_soon(Some(hosted));
        }
        let later = self.loads.later.lock();
        later.iter().map(|(due, _)| *due).min()
    }

    fn start_thread(&self) {
        let Some(coordinator) = self.coordinator.upgrade() else {
            return;
        };
        if self
            .broker
            .workers
            .run(move || coordinator.shards().load_all(&coordinator))
            .is_err()
        {
            // The broker stops, or its threads have more to do than they manage: once more later, unless
            // another thread is at it.
            let left = {
                let mut queue = self.loads.queue.lock();
                queue.under_way -= 1;
                match queue.under_way {
                    0 => std::mem::take(&mut queue.waiting),
                    _ => VecDeque::new(),
                }
            };
            self.load_later(left);
        }
    }

    fn load_all(&self, coordinator: &C) {
        loop {
            let next = {
                let mut queue = self.loads.queue.lock();
                let next = match queue.is_held {
                    true => None,
                    false => queue.waiting.pop_front(),
                };
                if next.is_none() {
                    queue.under_way -= 1;
                }
                next
            };
            let Some(hosted) = next else {
                return;
            };
            load(coordinator, &hosted);
        }
    }
}

fn load<C: Coordinator>(coordinator: &C, hosted: &Arc<Hosted<C>>) {
    let (partition, led_since) = (hosted.partition.topic_partition(), hosted.led_since);
    let shards = coordinator.shards();
    let started = shards.broker.clock.monotonic();
    // A panic over one log must not keep all others from being read.
    let read = catch_unwind(AssertUnwindSafe(|| read(coordinator, hosted)));
    match read.unwrap_or(Err(LoadError::Panicked)) {
        Ok(end_offset) => {
            let took_ms = shards
                .broker
                .clock
                .monotonic()
                .saturating_sub(started)
                .as_millis();
            debug!(%partition, %led_since, end_offset, took_ms, "a coordinator's log is loaded");
        }
        Err(LoadError::Resigned) => {
            // If it did not look on yet, it was not told: it would be "loading" for ever.
            hosted.on_resigned();
            info!(%partition, %led_since, "a coordinator's log is not loaded: another broker leads");
        }
        Err(failure) => {
            error!(%partition, %failure, "a coordinator's log cannot be loaded; once more in a few seconds");
            shards.load_later([Arc::clone(hosted)]);
        }
    }
}

/// Replays the log from its start to where it ends now, and returns that: only the shard itself appends to it.
fn read<C: Coordinator>(coordinator: &C, hosted: &Arc<Hosted<C>>) -> Result<Offset, LoadError> {
    let listener: Arc<dyn HighWatermarkListener> = Arc::clone(hosted) as _;
    let listening = hosted.partition.listen(hosted.led_since, listener)?;
    hosted.on_high_watermark(listening.high_watermark);
    coordinator.load(hosted, listening.log_end_offset)?;
    Ok(listening.log_end_offset)
}

impl<C: Coordinator> Hosted<C> {
    /// Reads the log up to `end_offset` (exclusive), `chunk_bytes` at a time, and gives `act` each entry.
    pub(crate) fn scan(
        &self,
        end_offset: Offset,
        chunk_bytes: i32,
        mut act: impl FnMut(Entry<'_>),
    ) -> Result<(), LoadError> {
        let chunk_bytes = usize::try_from(chunk_bytes).unwrap_or(1);
        self.partition
            .scan(0..end_offset, chunk_bytes, |batch, from| {
                if self.is_over() {
                    return Err(LoadError::Resigned);
                }
                Ok(read_entries(batch, from, &mut act)?)
            })
    }
}
