//! Measures the consumer lag of the groups that this broker coordinates.
//!
//! ```text
//!  a scrape, the console, or activity ─► offsets of the shards ─► each leader is asked ─► measurement ─► history
//! ```
//!
//! One measurement runs at a time, and all who wait meanwhile get it. It waits 1.5 s at most for brokers that are dead. An
//! idle broker that is not looked at measures nothing.

mod gather;
mod history;
mod leader;
mod leaders;
mod series;
mod shares;

use std::sync::Arc;
use std::time::Duration;

use history::GroupLagHistory;
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};
use tokio_util::sync::CancellationToken;
use types::TimestampMs;

use crate::executor::workers::run_blocking;
use crate::state::BrokerState;

pub(super) use gather::ID_BYTES_MAX;
pub(crate) use gather::{LagMeasurement, MeasuredPartitionLag, lag_seconds};
pub(crate) use history::{EVERY_MS, GroupLagSample};
pub(crate) use leader::LeaderLagService;
pub(super) use series::write;

/// The shortest interval between two measurements, since each locks all shards and calls every leader.
const PAUSE_MIN: Duration = Duration::from_secs(1);

/// Measures whenever that is due, until `stop`.
pub(crate) async fn keep_history(state: Arc<BrokerState>, stop: CancellationToken) {
    let measuring = async {
        loop {
            state.metrics.lags.due.notified().await;
            measure(&state).await;
        }
    };
    stop.run_until_cancelled(measuring).await;
}

/// A measurement that is less than a second old. `None` if the broker stops.
///
/// # Cancel safety
/// Cancel-safe: the next caller measures.
pub(crate) async fn measure(state: &Arc<BrokerState>) -> Option<Arc<LagMeasurement>> {
    let lags = &state.metrics.lags;
    let turn = Arc::clone(&lags.turn).acquire_owned().await.ok()?;
    let (before, now) = (lags.newest(), state.core.clock.monotonic());
    if before
        .as_ref()
        .is_some_and(|it| now < it.finished + PAUSE_MIN)
    {
        return before;
    }
    // Offsets first: with ends that are read later, a lag is never negative.
    let (mut measurement, _turn) = match state.coordinators.groups.has_shards() {
        false => (LagMeasurement::default(), turn),
        true => {
            let state = Arc::clone(state);
            // The thread holds the permit, because it may wait for a shard's lock longer than the caller does.
            let gather = move || (gather::gather(&state, before.as_deref()), turn);
            run_blocking(gather).await.ok()?
        }
    };
    let share_lags = shares::measure(state, std::mem::take(&mut measurement.share_groups));
    let (share_lags, ()) = tokio::join!(share_lags, leaders::ask(state, &mut measurement));
    measurement.share_lags = share_lags;
    (measurement.finished, measurement.at_ms) =
        (state.core.clock.monotonic(), state.core.clock.wall_ms());
    let measurement = Arc::new(measurement);
    lags.add(Arc::clone(&measurement));
    Some(measurement)
}

/// The interval between two measurements for the history.
const EVERY: Duration = Duration::from_millis(EVERY_MS.unsigned_abs());
/// How long measuring goes on after the console has asked.
const INTEREST: Duration = Duration::from_mins(1);
/// Threads that look up high watermarks at the same time, and as many that read timestamps.
pub(crate) const THREADS_MAX: usize = 2;
/// An older measurement is not reported as current.
const AGE_MAX: Duration = Duration::from_secs(5);

/// The newest measurement, and the history. Shared; the lock is never held across a wait.
#[derive(Debug)]
pub(crate) struct ConsumerLagMetrics {
    kept: Mutex<Kept>,
    /// Held while a measurement runs.
    pub(crate) turn: Arc<Semaphore>,
    /// Held by each thread that looks up high watermarks for a coordinator.
    pub(crate) looking: Arc<Semaphore>,
    /// Held by each thread that reads timestamps. A disk that hangs keeps it, and so gets no further threads.
    pub(crate) reading: Arc<Semaphore>,
    /// A measurement for the history is due.
    pub(crate) due: Notify,
}

#[derive(Debug, Default)]
struct Kept {
    newest: Option<Arc<LagMeasurement>>,
    history: GroupLagHistory,
    /// Whether the newest measurement differs from the one before. Producers may write to other brokers alone.
    has_changed: bool,
    /// The bytes that had been appended here, commits among them, when a measurement was last found due.
    appended_bytes: u64,
    wanted_until: Duration,
}

impl Default for ConsumerLagMetrics {
    fn default() -> Self {
        Self {
            kept: Mutex::default(),
            turn: Arc::new(Semaphore::new(1)),
            looking: Arc::new(Semaphore::new(THREADS_MAX)),
            reading: Arc::new(Semaphore::new(THREADS_MAX)),
            due: Notify::new(),
        }
    }
}

impl ConsumerLagMetrics {
    pub(crate) fn newest(&self) -> Option<Arc<LagMeasurement>> {
        self.kept.lock().newest.clone()
    }

    pub(crate) fn add(&self, measurement: Arc<LagMeasurement>) {
        let mut kept = self.kept.lock();
        kept.has_changed = kept.history.add(&measurement);
        kept.newest = Some(measurement);
    }

    /// The newest measurement, unless it is too old at `now`.
    pub(crate) fn fresh(&self, now: Duration) -> Option<Arc<LagMeasurement>> {
        self.newest()
            .filter(|it| now.saturating_sub(it.finished) < AGE_MAX)
    }

    /// The lag of a group from `since_ms` on. Measuring goes on for a while from `now`, for the next look.
    pub(crate) fn look_at(
        &self,
        group: &str,
        since_ms: TimestampMs,
        now: Duration,
    ) -> Vec<GroupLagSample> {
        let mut kept = self.kept.lock();
        kept.wanted_until = now + INTEREST;
        kept.history.points(group, since_ms)
    }

    /// Notifies `due` if it is time, and a measurement may find something new. Returns whether it did.
    pub(crate) fn maybe_wake(&self, now: Duration, appended_bytes: u64) -> bool {
        let mut kept = self.kept.lock();
        let is_due = kept
            .newest
            .as_ref()
            .is_none_or(|it| now >= it.finished + EVERY);
        let may_differ =
            kept.has_changed || now < kept.wanted_until || appended_bytes != kept.appended_bytes;
        if is_due && may_differ {
            kept.appended_bytes = appended_bytes;
            self.due.notify_one();
        }
        is_due && may_differ
    }
}
