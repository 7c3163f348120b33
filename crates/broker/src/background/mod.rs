//! The broker's work beside its requests: the timer, and threads that may wait for a disk.
//!
//! ```text
//!  threads        how many                               work
//!  workers        up to 4 per directory, when needed     reads for followers, loading of coordinators
//!  readers        the same                               reads and searches that clients wait for
//!  lister         1, started when needed                 `Metadata` responses with thousands of partitions
//!  registry       1, started when needed                 calls of the schema registry, on the leader of `_schemas`
//!  validator      up to 2, when needed                   large batches of topics with schema validation
//!  validator-slow 1, started when needed                 batches that take long to validate
//!  compressor     up to 8, when needed                   produced batches of topics with a custom compression level
//!  telemetry      1, started when needed                 reading the metrics that clients push
//!  flusher        up to 3 per processor, per directory   syncs of durable topics, log start offsets
//!  cleaner        log.cleaner.threads                    compaction
//!  housekeeping   one per directory, and one more        flushes, retention, checkpoints, failed disks
//! ```
//!
//! Each kind of work has threads of its own. A disk that hangs keeps its threads, perhaps for good, and compaction
//! takes minutes; neither may hold up the rest.

pub(crate) mod cleaner;
pub(crate) mod flusher;
pub(crate) mod housekeeping;
mod pacer;
pub(crate) mod threads;
pub(crate) mod timers;
pub(crate) mod workers;

use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;

use self::cleaner::Cleaner;
use self::flusher::Flusher;
use self::housekeeping::Housekeeping;
use self::threads::OnFailure;
use crate::error::BrokerError;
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

    /// Has the threads end soon. Returns them, to be waited for with [`threads::join`].
    pub(crate) fn stop(&self) -> Vec<JoinHandle<()>> {
        let mut threads = self.cleaner.stop();
        threads.extend(self.housekeeping.stop());
        threads.extend(self.flusher.stop());
        threads
    }
}
