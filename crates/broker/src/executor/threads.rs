//! Starts, stops and joins groups of named threads, and reports their failures.

use std::fmt;
use std::io;
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::thread::{Builder, JoinHandle};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use storage::LogDirs;
use tracing::warn;

use crate::error::BrokerError;

/// How long stopped threads take to end, unless their disk is slow.
const END_MAX: Duration = Duration::from_secs(3);
/// The limit for one sleep, because the clock may jump.
const PAUSE_MAX: Duration = Duration::from_hours(1);

/// A group of threads that do the same kind of work.
#[derive(Debug)]
pub(crate) struct ThreadGroup {
    kind: &'static str,
    threads_max: usize,
    running: Mutex<Vec<JoinHandle<()>>>,
}

impl ThreadGroup {
    pub(crate) fn new(kind: &'static str, threads_max: usize) -> Self {
        Self {
            kind,
            threads_max,
            running: Mutex::default(),
        }
    }

    /// Starts another thread, unless there are enough. `work` gets its number: 0 for the first one.
    ///
    /// # Errors
    /// If the system cannot start a thread.
    pub(crate) fn start(&self, work: impl FnOnce(usize) + Send + 'static) -> io::Result<()> {
        let mut running = self.running.lock();
        let number = running.len();
        if number < self.threads_max {
            let thread = Builder::new().name(format!("{}-{number}", self.kind));
            running.push(thread.spawn(move || work(number))?);
        }
        Ok(())
    }

    /// As [`ThreadGroup::start`], for work that the broker cannot do without: an error or a panic is reported.
    ///
    /// # Errors
    /// If the system cannot start a thread.
    pub(crate) fn start_essential(
        &self,
        on_failure: &ThreadFailureHandler,
        work: impl FnOnce(usize) -> Result<(), BrokerError> + Send + 'static,
    ) -> io::Result<()> {
        let (kind, on_failure) = (self.kind, on_failure.clone());
        self.start(move |number| {
            let panicked = |_panic| Err(BrokerError::Panicked(kind));
            let done = catch_unwind(AssertUnwindSafe(|| work(number)));
            if let Err(error) = done.unwrap_or_else(panicked) {
                on_failure.report(error);
            }
        })
    }

    /// How many threads have not ended.
    pub(crate) fn count(&self) -> usize {
        let mut running = self.running.lock();
        running.retain(|thread| !thread.is_finished());
        running.len()
    }

    /// Takes the threads, to be waited for with [`join`].
    pub(crate) fn take(&self) -> Vec<JoinHandle<()>> {
        std::mem::take(&mut *self.running.lock())
    }
}

type Report = Box<dyn FnOnce(BrokerError) + Send>;

/// Called with the first failure of the threads that share it.
#[derive(Clone)]
pub(crate) struct ThreadFailureHandler(Arc<Mutex<Option<Report>>>);

impl ThreadFailureHandler {
    pub(crate) fn new(report: impl FnOnce(BrokerError) + Send + 'static) -> Self {
        let report: Report = Box::new(report);
        Self(Arc::new(Mutex::new(Some(report))))
    }

    fn report(&self, error: BrokerError) {
        let report = self.0.lock().take();
        if let Some(report) = report {
            report(error);
        }
    }
}

impl fmt::Debug for ThreadFailureHandler {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("OnFailure")
    }
}

/// Tells threads to end, and interrupts their sleep.
#[derive(Debug, Default)]
pub(crate) struct StopSignal {
    is_stopped: Mutex<bool>,
    changed: Condvar,
}

impl StopSignal {
    pub(crate) fn stop(&self) {
        *self.is_stopped.lock() = true;
        self.changed.notify_all();
    }

    /// Sleeps for `pause`. Returns `Break` once the signal is set.
    pub(crate) fn wait(&self, pause: Duration) -> ControlFlow<()> {
        let mut is_stopped = self.is_stopped.lock();
        if !*is_stopped && !pause.is_zero() {
            self.changed.wait_for(&mut is_stopped, pause.min(PAUSE_MAX));
        }
        match *is_stopped {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        }
    }
}

/// Joins threads that were told to stop. If a log directory is offline, threads that still run after a few seconds are
/// blocked on its disk, perhaps for ever. They are detached, so that the logs on the other disks can be closed.
pub(crate) fn join(threads: Vec<JoinHandle<()>>, log_dirs: &LogDirs) {
    let has_failed_disk = || log_dirs.status().iter().any(|dir| dir.offline.is_some());
    if !join_unless(threads, END_MAX, has_failed_disk) {
        warn!("abandoning threads that are blocked on a failed disk");
    }
}

/// Returns whether all threads have ended. Calls `gives_up` after each interval.
fn join_unless(
    threads: Vec<JoinHandle<()>>,
    interval: Duration,
    gives_up: impl Fn() -> bool,
) -> bool {
    let (ending, ended) = channel::<()>();
    let join_all = move || {
        for thread in threads {
            // A panic was reported when it happened.
            drop(thread.join());
        }
        drop(ending);
    };
    if let Err(error) = Builder::new().name("join".to_owned()).spawn(join_all) {
        warn!(%error, "not waiting for the remaining threads to exit");
    }
    while ended.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
        if gives_up() {
            return false;
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::thread::spawn;

    use super::*;

    #[test]
    fn a_thread_that_does_not_end_is_waited_for_until_its_disk_is_given_up() {
        let (release, held) = channel::<()>();
        let hanging = spawn(move || {
            held.recv().expect_err("dropped");
        });
        let looks = Cell::new(0);
        let fails_later = || {
            looks.set(looks.get() + 1);
            looks.get() == 3
        };
        assert!(!join_unless(vec![hanging], Duration::ZERO, fails_later));
        assert_eq!(looks.get(), 3);
        drop(release);
    }

    #[test]
    fn threads_that_end_are_waited_for() {
        let (sender, receiver) = channel();
        let ends = spawn(move || sender.send(7).expect("received"));
        assert!(join_unless(vec![ends], Duration::ZERO, || false));
        assert_eq!(receiver.try_recv(), Ok(7));
    }
}
