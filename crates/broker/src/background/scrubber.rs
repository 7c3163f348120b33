//! Reads all logs slowly, to find damage in records that no client reads.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::JoinHandle;
use std::time::Duration;

use config::ConfigValue;
use storage::ScrubProgress;
use tracing::info;

use crate::executor::threads::ThreadGroup;
use crate::executor::throttler::IoThrottler;
use crate::state::BrokerState;

const RATE_KEY: &str = "raudal.scrub.bytes.per.second";
const PASS_PAUSE: Duration = Duration::from_hours(24);
/// The pause ends early if the rate allows this many bytes within it. That takes more than 10 GB/s, so only tests see it.
const PASS_PAUSE_BYTES: f64 = 1e15;
/// How often in each pause the thread checks whether a pass is due. It also waits for the first check, because a broker
/// that has just started needs its disks to catch up.
const CHECKS_PER_PAUSE: u32 = 24;
/// A crash loses at most this much of a pass.
const CHECKPOINT_INTERVAL: Duration = Duration::from_mins(1);
/// Each read is charged at least this much, so that many small logs cause no burst of reads.
const CHARGED_BYTES_MIN: usize = 1024 * 1024;

#[derive(Debug)]
pub(crate) struct LogScrubberThread {
    throttler: Arc<IoThrottler>,
    threads: ThreadGroup,
}

impl LogScrubberThread {
    /// # Errors
    /// If the system cannot start a thread.
    pub(crate) fn start(state: &Arc<BrokerState>) -> io::Result<Self> {
        let started = Self {
            throttler: Arc::new(IoThrottler::new(Arc::clone(&state.core.clock))),
            threads: ThreadGroup::new("scrubber", 1),
        };
        let (state, throttler) = (Arc::clone(state), Arc::clone(&started.throttler));
        started.threads.start(move |_| {
            let mut progress = state.core.log_dirs.scrub_progress();
            state
                .scrub_completed_ms
                .store(progress.completed_ms, Ordering::Relaxed);
            while throttler
                .wait(pass_pause(&state) / CHECKS_PER_PAUSE)
                .is_continue()
            {
                scrub_if_due(&state, &throttler, &mut progress);
            }
        })?;
        Ok(started)
    }

    /// Ends the thread after its current read, and returns it to be joined.
    pub(crate) fn stop(&self) -> Vec<JoinHandle<()>> {
        self.throttler.stop();
        self.threads.take()
    }
}

impl Drop for LogScrubberThread {
    fn drop(&mut self) {
        self.throttler.stop();
    }
}

/// Continues the current pass, or begins one if the pause has ended. Stores the progress.
pub(crate) fn scrub_if_due(
    state: &BrokerState,
    throttler: &IoThrottler,
    progress: &mut ScrubProgress,
) {
    // A time in the future comes from a wrong clock, and must not prolong the pause.
    let age_ms = state
        .core
        .clock
        .wall_ms()
        .saturating_sub(progress.completed_ms);
    let is_pausing = progress.position.is_none()
        && u64::try_from(age_ms)
            .is_ok_and(|age_ms| Duration::from_millis(age_ms) < pass_pause(state));
    if is_pausing || rate(state).is_none() {
        return;
    }
    if scrub_rest(state, throttler, progress) {
        let completed_ms = state.core.clock.wall_ms();
        *progress = ScrubProgress {
            completed_ms,
            position: None,
        };
        state
            .scrub_completed_ms
            .store(completed_ms, Ordering::Relaxed);
        info!("the scrubber has completed a pass over all logs");
    }
    checkpoint(state, progress);
}

/// Reads the logs in the order of their keys, from the position on. Returns `false` if it is stopped or disabled first.
fn scrub_rest(state: &BrokerState, throttler: &IoThrottler, progress: &mut ScrubProgress) -> bool {
    let mut keys: Vec<_> = state
        .core
        .partitions
        .all()
        .iter()
        .map(|partition| partition.key())
        .collect();
    keys.sort_unstable();
    let mut checkpointed_at = state.core.clock.monotonic();
    for key in keys {
        let mut offset = match progress.position {
            Some((current, _)) if key < current => continue,
            Some((current, offset)) if key == current => offset,
            _ => 0,
        };
        let Some(partition) = state.core.partitions.get(key.0, key.1) else {
            continue;
        };
        // The log may grow faster than it is read.
        let end = partition.log().lock().log_end_offset();
        while offset < end
            && let Some((next, bytes)) = storage::scrub_step(partition.log(), offset)
        {
            offset = next;
            progress.position = Some((key, offset));
            state.core.report_damage(&partition);
            if state.core.clock.monotonic() >= checkpointed_at + CHECKPOINT_INTERVAL {
                checkpoint(state, progress);
                checkpointed_at = state.core.clock.monotonic();
            }
            let bytes = bytes.max(CHARGED_BYTES_MIN);
            if rate(state).is_none_or(|rate| throttler.spend(bytes, rate).is_break()) {
                return false;
            }
        }
    }
    true
}

fn checkpoint(state: &BrokerState, progress: &ScrubProgress) {
    state.core.log_dirs.set_scrub_progress(progress);
}

fn pass_pause(state: &BrokerState) -> Duration {
    rate(state).map_or(PASS_PAUSE, |rate| {
        PASS_PAUSE.min(Duration::from_secs_f64(PASS_PAUSE_BYTES / rate))
    })
}

/// Bytes per second; `None` if scrubbing is disabled.
#[expect(clippy::cast_precision_loss, reason = "a rate")]
fn rate(state: &BrokerState) -> Option<f64> {
    match state
        .core
        .with_broker_layers(&state.core.image(), |layers| layers.broker_value(RATE_KEY))
    {
        Some(ConfigValue::Whole(rate)) if rate > 0 => Some(rate as f64),
        _ => None,
    }
}
