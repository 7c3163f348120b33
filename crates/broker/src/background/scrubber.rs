//! Reads all logs slowly, to find damage in records that no client reads.

use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use config::ConfigValue;

use crate::executor::threads::ThreadGroup;
use crate::executor::throttler::IoThrottler;
use crate::state::BrokerState;

const RATE_KEY: &str = "raudal.scrub.bytes.per.second";
/// A broker that has just started needs its disks to catch up.
const START_DELAY_HOURS: u32 = 1;
const PASS_PAUSE_HOURS: u32 = 24;
/// [`IoThrottler::wait`] sleeps no longer than this at a time.
const HOUR: Duration = Duration::from_hours(1);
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
            throttler: Arc::new(IoThrottler::new(Arc::clone(&state.clock))),
            threads: ThreadGroup::new("scrubber", 1),
        };
        let (state, throttler) = (Arc::clone(state), Arc::clone(&started.throttler));
        started.threads.start(move |_| {
            let mut hours = START_DELAY_HOURS;
            while (0..hours).all(|_| throttler.wait(HOUR).is_continue()) {
                scrub_all(&state, &throttler);
                hours = PASS_PAUSE_HOURS;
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

pub(crate) fn scrub_all(state: &BrokerState, throttler: &IoThrottler) {
    let may_continue = |bytes: usize| {
        let bytes = bytes.max(CHARGED_BYTES_MIN);
        rate(state).is_some_and(|rate| throttler.spend(bytes, rate).is_continue())
    };
    // A pass may take days, and must not keep deleted partitions in memory.
    let partitions: Vec<_> = state.partitions.all().iter().map(Arc::downgrade).collect();
    for partition in partitions {
        if let Some(partition) = partition.upgrade() {
            partition.scrub(&may_continue);
            state.report_damage(&partition);
        }
    }
}

/// Bytes per second; `None` if scrubbing is disabled.
#[expect(clippy::cast_precision_loss, reason = "a rate")]
fn rate(state: &BrokerState) -> Option<f64> {
    match state.with_broker_layers(&state.image(), |layers| layers.broker_value(RATE_KEY)) {
        Some(ConfigValue::Whole(rate)) if rate > 0 => Some(rate as f64),
        _ => None,
    }
}
