//! The threads that maintain the logs while the broker runs: the log cleaner, the flusher and housekeeping.
//! [`crate::executor`] lists all threads of the broker.

pub(crate) mod cleaner;
pub(crate) mod flusher;
pub(crate) mod housekeeping;

use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;

use self::cleaner::Cleaner;
use self::flusher::Flusher;
use self::housekeeping::Housekeeping;
use crate::error::BrokerError;
use crate::executor::threads::OnFailure;
use crate::lifecycle::heartbeat::Pulse;
use crate::state::BrokerState;

/// The threads that work as long as the broker runs. If it is dropped without [`Background::stop`], they end on their
/// own, some time later.
#[derive(Debug)]
pub(crate) struct Background {
    housekeeping: Housekeeping,
    cleaner: Cleaner,
    flusher: Flusher,
}

impl Background {
    /// Starts the threads. `on_failure` is called once, when one of them cannot go on.
    ///
    /// # Errors
    /// If the system cannot start a thread.
    pub(crate) fn start(
        state: &Arc<BrokerState>,
        pulse: &Arc<Pulse>,
        on_failure: impl FnOnce(BrokerError) + Send + 'static,
    ) -> io::Result<Self> {
        let on_failure = OnFailure::new(on_failure);
        Ok(Self {
            housekeeping: Housekeeping::start(state, pulse, &on_failure)?,
            cleaner: Cleaner::start(state, on_failure.clone())?,
            flusher: Flusher::start(state, &on_failure)?,
        })
    }

    /// Has the threads end soon. Returns them, to be waited for with [`join`](crate::executor::threads::join).
    pub(crate) fn stop(&self) -> Vec<JoinHandle<()>> {
        let mut threads = self.cleaner.stop();
        threads.extend(self.housekeeping.stop());
        threads.extend(self.flusher.stop());
        threads
    }
}
