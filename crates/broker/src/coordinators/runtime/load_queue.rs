//! The shards whose logs are to be read.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

/// Shards whose logs are to be read, in turn. Shared; locked for a moment.
#[derive(Debug)]
pub(super) struct LoadQueue<S> {
    pub(super) queue: Mutex<Queue<S>>,
    /// Those that failed, and when to try once more. Monotonic.
    pub(super) later: Mutex<Vec<(Duration, Arc<S>)>>,
}

#[derive(Debug)]
pub(super) struct Queue<S> {
    pub(super) waiting: VecDeque<Arc<S>>,
    pub(super) under_way: usize,
    /// None begins, see `Shards::hold_loads`.
    pub(super) is_held: bool,
}

impl<S> LoadQueue<S> {
    pub(super) const fn new() -> Self {
        Self {
            queue: Mutex::new(Queue {
                waiting: VecDeque::new(),
                under_way: 0,
                is_held: false,
            }),
            later: Mutex::new(Vec::new()),
        }
    }
}
