//! The one task that meets the deadlines of all shards of a coordinator and clears away what is over.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::alarm::nanos;
use super::{Coordinator, Shards};

/// Without a deadline the task looks all the same: nothing depends on it, it only bounds a mistake.
const LOOK_AFTER_MAX: Duration = Duration::from_mins(1);

impl<C: Coordinator> Shards<C> {
    /// Meets deadlines until `stop`.
    pub(crate) async fn meet_deadlines(&self, coordinator: &C, stop: CancellationToken) {
        loop {
            self.alarm.sleeps_until.store(u64::MAX, Ordering::SeqCst);
            self.clear();
            let next = self.on_time(coordinator).await;
            let now = self.broker.clock.monotonic();
            let next = next.map_or(now + LOOK_AFTER_MAX, |next| next.min(now + LOOK_AFTER_MAX));
            self.alarm.sleeps_until.store(nanos(next), Ordering::SeqCst);
            tokio::select! {
                () = stop.cancelled() => return,
                () = self.alarm.news.notified() => {}
                () = sleep(next.saturating_sub(now)) => {}
            }
            // Many deadlines at once must not keep others from the thread.
            tokio::task::yield_now().await;
        }
    }

    /// The clock was moved by a test.
    #[cfg(test)]
    pub(crate) fn look(&self) {
        self.alarm.ring();
    }

    /// Acts on what is due. Returns when to look again.
    async fn on_time(&self, coordinator: &C) -> Option<Duration> {
        let now = self.broker.clock.monotonic();
        let all = self.all();
        for hosted in &all {
            if hosted.due().is_some_and(|due| due <= now) {
                coordinator.on_time(hosted);
                // A new topic makes the groups of all shards match their expressions at the same moment.
                tokio::task::yield_now().await;
            }
        }
        let next = all.iter().filter_map(|hosted| hosted.due());
        next.chain(self.retry_loads(now)).min()
    }

    /// Drops the shards that other brokers lead now.
    fn clear(&self) {
        if !self.by_index.read().values().any(|hosted| hosted.is_over()) {
            return;
        }
        let over = {
            let mut shards = self.by_index.write();
            let over = shards.extract_if(.., |_, hosted| hosted.is_over());
            over.map(|(_, hosted)| hosted).collect()
        };
        self.end(over);
    }
}
