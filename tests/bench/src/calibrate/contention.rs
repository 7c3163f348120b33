//! Measures the cost of an atomic counter that several threads write.

use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

use serde_json::{Value, json};
use types::{Clock as _, SystemClock};

const ROUNDS: u32 = 1_000_000;

/// The time of an increment when the counter is in the own cache, and when another core has written it last, which is the
/// worst case. For the latter, two threads increment it strictly in turn.
pub(super) fn shared_counter() -> Value {
    let counter = AtomicU64::new(0);
    let time_ns = |thread_count: u64| {
        let take_turns = |turn: u64| {
            for _ in 0..ROUNDS {
                while counter.load(Ordering::Relaxed) % thread_count != turn {
                    std::hint::spin_loop();
                }
                counter.fetch_add(1, Ordering::Relaxed);
            }
        };
        let clock = SystemClock::new();
        thread::scope(|scope| {
            for turn in 0..thread_count {
                scope.spawn(move || take_turns(turn));
            }
        });
        (clock.monotonic() / ROUNDS).as_nanos() / u128::from(thread_count)
    };
    // On a single core the two threads would spin until their time slices end.
    let contended_ns = (super::cost::cores() > 1).then(|| time_ns(2));
    json!({ "alone_ns": time_ns(1), "contended_ns": contended_ns })
}
