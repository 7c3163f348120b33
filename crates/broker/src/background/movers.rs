//! The threads that move replicas between log directories, one for each target. A broker with one directory has none.

use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use crate::directory_moves::mover::ReplicaMover;
use crate::executor::threads::{ThreadFailureHandler, ThreadGroup};
use crate::state::BrokerState;

#[derive(Debug)]
pub(crate) struct ReplicaMoverThreads {
    state: Arc<BrokerState>,
    threads: ThreadGroup,
}

impl ReplicaMoverThreads {
    /// # Errors
    /// If the system cannot start a thread.
    pub(crate) fn start(
        state: &Arc<BrokerState>,
        on_failure: &ThreadFailureHandler,
    ) -> io::Result<Self> {
        let dirs = state.core.log_dirs.status();
        let started = Self {
            state: Arc::clone(state),
            threads: ThreadGroup::new("mover", dirs.len()),
        };
        if dirs.len() < 2 {
            return Ok(started);
        }
        let mover = Arc::new(ReplicaMover::new(&state.directory_moves));
        for target in dirs.iter().map(|dir| dir.directory_id) {
            let (state, mover) = (Arc::clone(state), Arc::clone(&mover));
            started.threads.start_essential(on_failure, move |_| {
                let mut pause = Duration::ZERO;
                while state.directory_moves.queue.wait(target, pause) {
                    pause = mover.step(target);
                }
                Ok(())
            })?;
        }
        Ok(started)
    }

    /// Ends the threads after their current steps, and returns them to be joined.
    pub(crate) fn stop(&self) -> Vec<JoinHandle<()>> {
        self.state.directory_moves.queue.stop();
        self.threads.take()
    }
}

impl Drop for ReplicaMoverThreads {
    fn drop(&mut self) {
        self.state.directory_moves.queue.stop();
    }
}
