//! Thread pools for work that may block on a disk, so that one slow read does not stall other connections.
//!
//! Threads start when there is work and none is free, up to a maximum, and stay until the broker stops. The queue is
//! bounded; what does not fit is refused at once. Work that cannot be refused uses [`run_blocking`].

use std::any::Any;
use std::collections::VecDeque;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::JoinHandle;

use parking_lot::{Condvar, Mutex};
use tokio::sync::oneshot;
use tracing::error;

use super::threads::ThreadGroup;
use crate::error::BrokerError;

/// A queued closure and the channel for its result.
trait Job: Send {
    fn is_wanted(&self) -> bool;
    fn run(self: Box<Self>);
}

struct Asked<F, T> {
    work: F,
    result: oneshot::Sender<T>,
    /// Whether it has to be done even if its result is not awaited any more.
    must_run: bool,
}

impl<F: FnOnce(&dyn Fn() -> bool) -> T + Send, T: Send> Job for Asked<F, T> {
    fn is_wanted(&self) -> bool {
        self.must_run || !self.result.is_closed()
    }

    fn run(self: Box<Self>) {
        let Self { work, result, .. } = *self;
        let done = work(&|| !result.is_closed());
        // The caller may have stopped waiting.
        drop(result.send(done));
    }
}

/// The queue is full, or the broker is stopping.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct WorkerPoolBusy;

/// The threads and their queue. Shared; [`WorkerPool::stop`] ends it.
pub(crate) struct WorkerPool {
    queue: Arc<Queue>,
    threads: ThreadGroup,
}

struct Queue {
    state: Mutex<State>,
    ready: Condvar,
    jobs_max: usize,
}

#[derive(Default)]
struct State {
    jobs: VecDeque<Box<dyn Job>>,
    idle_count: usize,
    is_stopped: bool,
}

impl fmt::Debug for WorkerPool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WorkerPool")
            .field("queued_count", &self.queue.state.lock().jobs.len())
            .finish_non_exhaustive()
    }
}

impl WorkerPool {
    pub(crate) fn new(kind: &'static str, threads_max: usize, jobs_max: usize) -> Self {
        Self {
            queue: Arc::new(Queue {
                state: Mutex::default(),
                ready: Condvar::new(),
                jobs_max,
            }),
            threads: ThreadGroup::new(kind, threads_max),
        }
    }

    /// Runs the job on one of the threads. The receiver gets what it returns; dropping it does not stop
    /// the job. A job that panics ends its receiver.
    ///
    /// # Errors
    /// [`WorkerPoolBusy`] if the queue is full or stopped.
    pub(crate) fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> T + Send + 'static,
    ) -> Result<oneshot::Receiver<T>, WorkerPoolBusy> {
        self.queue(|_is_wanted| job(), true)
    }

    /// As [`WorkerPool::run`], for a job without side effects: it is skipped if the receiver is dropped before it starts.
    /// A long job can poll its argument to learn whether the result is still awaited.
    ///
    /// # Errors
    /// [`WorkerPoolBusy`] if the queue is full or stopped.
    pub(crate) fn run_if_wanted<T: Send + 'static>(
        &self,
        job: impl FnOnce(&dyn Fn() -> bool) -> T + Send + 'static,
    ) -> Result<oneshot::Receiver<T>, WorkerPoolBusy> {
        self.queue(job, false)
    }

    fn queue<T: Send + 'static>(
        &self,
        work: impl FnOnce(&dyn Fn() -> bool) -> T + Send + 'static,
        must_run: bool,
    ) -> Result<oneshot::Receiver<T>, WorkerPoolBusy> {
        let (result, receiver) = oneshot::channel();
        let job = Asked {
            work,
            result,
            must_run,
        };
        if self.queue.push(Box::new(job))? {
            self.start_thread();
        }
        Ok(receiver)
    }

    fn start_thread(&self) {
        let queue = Arc::clone(&self.queue);
        if let Err(error) = self.threads.start(move |_| queue.work()) {
            error!(%error, "cannot start a worker thread");
        }
    }

    /// Has the threads end once they have finished what is queued. Returns them, to be waited for.
    pub(crate) fn stop(&self) -> Vec<JoinHandle<()>> {
        self.queue.stop();
        self.threads.take()
    }
}

impl Drop for WorkerPool {
    /// Without [`WorkerPool::stop`] the threads end on their own once the queue is empty.
    fn drop(&mut self) {
        self.queue.stop();
    }
}

impl Queue {
    fn stop(&self) {
        self.state.lock().is_stopped = true;
        self.ready.notify_all();
    }

    /// Returns whether another thread would help.
    fn push(&self, job: Box<dyn Job>) -> Result<bool, WorkerPoolBusy> {
        let mut state = self.state.lock();
        // While a disk hangs, clients time out and retry. Their abandoned jobs make room for the new ones.
        let given_up = state.jobs.pop_front_if(|oldest| !oldest.is_wanted());
        if state.is_stopped || state.jobs.len() >= self.jobs_max {
            return Err(WorkerPoolBusy);
        }
        state.jobs.push_back(job);
        let needs_thread = state.idle_count < state.jobs.len();
        drop(state);
        drop(given_up);
        self.ready.notify_one();
        Ok(needs_thread)
    }

    fn work(&self) {
        while let Some(job) = self.next() {
            if job.is_wanted() && catch_unwind(AssertUnwindSafe(|| job.run())).is_err() {
                error!("a job of a worker thread panicked; dropping its request");
            }
        }
    }

    fn next(&self) -> Option<Box<dyn Job>> {
        let mut state = self.state.lock();
        loop {
            if let Some(job) = state.jobs.pop_front() {
                return Some(job);
            }
            if state.is_stopped {
                return None;
            }
            state.idle_count += 1;
            self.ready.wait(&mut state);
            state.idle_count -= 1;
        }
    }
}

/// Runs work that may block on tokio's blocking pool, which has hundreds of threads and never rejects a job.
///
/// # Errors
/// If the work panics, or the runtime ends.
pub(crate) async fn run_blocking<T: Send + 'static>(
    job: impl FnOnce() -> T + Send + 'static,
) -> Result<T, BrokerError> {
    let result = run_erased(Box::new(move || Box::new(job()))).await?;
    Ok(*result.downcast().expect("the job returns a T"))
}

type AnyResult = Box<dyn Any + Send>;

/// Not generic, so that tokio's task is compiled only once.
async fn run_erased(job: Box<dyn FnOnce() -> AnyResult + Send>) -> Result<AnyResult, BrokerError> {
    let joined = tokio::task::spawn_blocking(job).await;
    joined.map_err(|error| BrokerError::Metadata(format!("cannot apply metadata: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn jobs_run_beside_each_other_and_a_panic_costs_one_of_them() {
        let workers = WorkerPool::new("worker", 2, 10);
        let (sender, receiver) = std::sync::mpsc::sync_channel::<u8>(0);
        let waits = workers
            .run(move || receiver.recv().expect("sent"))
            .expect("room");
        let sends = workers
            .run(move || sender.send(7).expect("received"))
            .expect("room");
        sends.await.expect("ran");
        assert_eq!(waits.await.expect("ran"), 7);
        let panics = workers.run(|| panic!("told to")).expect("room");
        panics.await.expect_err("panicked");
        assert_eq!(workers.run(|| 1).expect("room").await, Ok(1));
        for thread in workers.stop() {
            thread.join().expect("no panic");
        }
        assert_eq!(workers.run(|| 1).expect_err("stopped"), WorkerPoolBusy);
    }

    #[test]
    fn a_full_queue_refuses() {
        let workers = WorkerPool::new("worker", 0, 1);
        workers.run(|| 1).expect("room");
        assert_eq!(workers.run(|| 1).expect_err("full"), WorkerPoolBusy);
    }

    #[tokio::test]
    async fn a_read_for_a_client_that_has_left_is_not_done_and_a_change_is() {
        let workers = WorkerPool::new("worker", 1, 10);
        let (go, wait) = std::sync::mpsc::sync_channel::<()>(0);
        let first = workers.run(move || wait.recv()).expect("room");
        let (done, has_run) = std::sync::mpsc::channel();
        let read = done.clone();
        drop(workers.run(move || done.send("change")));
        drop(workers.run_if_wanted(move |_| read.send("read")));
        go.send(()).expect("received");
        first.await.expect("ran").expect("sent");
        workers.run(|| ()).expect("room").await.expect("ran");
        assert_eq!(Vec::from_iter(has_run), ["change"]);
    }

    #[test]
    fn jobs_that_were_given_up_make_room() {
        let workers = WorkerPool::new("worker", 0, 1);
        drop(workers.run_if_wanted(|_| 1));
        let _wanted = workers.run_if_wanted(|_| 2).expect("room");
        assert_eq!(
            workers.run_if_wanted(|_| 3).expect_err("full"),
            WorkerPoolBusy
        );
    }
}
