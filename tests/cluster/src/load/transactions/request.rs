//! What a producer's process is told, and the clock that it shares with the history.

use rustix::time::{ClockId, clock_gettime};
use serde::{Deserialize, Serialize};
use testlab::history::HistoryRecorder;

/// Of that many readings of two clocks, at least one is not interrupted.
const READINGS: usize = 100;

/// The settings of a transactional producer. A process reads them from its standard input, together with its clock.
#[derive(Debug, Serialize, Deserialize)]
pub struct WorkerSpec {
    /// The producer's number in the history.
    pub client: u32,
    /// Its `transactional.id`.
    pub transactional_id: String,
    /// Whether it uses transaction protocol v1.
    pub is_first_protocol: bool,
    /// For a member of the chain: its `group.protocol`.
    pub group_protocol: Option<String>,
    /// The factor by which its pauses and polls are lengthened.
    pub slowdown: u32,
}

/// The time of a history, in any process of this machine. With the times at which events arrive through a pipe, a
/// commit could seem to have begun after its producer was fenced.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Clock {
    origin_ns: u64,
}

impl Clock {
    pub(super) fn of(recorder: &HistoryRecorder) -> Self {
        // An interruption between the two readings makes the difference larger.
        let origin_ns = |_| {
            let since_ns = recorder.now_ns();
            monotonic_ns().saturating_sub(since_ns)
        };
        let origin_ns = (0..READINGS).map(origin_ns).min().unwrap_or(0);
        Self { origin_ns }
    }

    pub(super) fn now_ns(self) -> u64 {
        monotonic_ns().saturating_sub(self.origin_ns)
    }
}

fn monotonic_ns() -> u64 {
    let now = clock_gettime(ClockId::Monotonic);
    now.tv_sec.cast_unsigned() * 1_000_000_000 + now.tv_nsec.cast_unsigned()
}
