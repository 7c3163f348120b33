//! The request threads. Each has a single-threaded runtime with its own epoll and timers.
//!
//! ```text
//! thread 0   all tasks begin here ── busy ──► thread 1 ── busy ──► thread 2 …
//!                        ◄── room again ──────────┘
//! ```
//!
//! Only tasks that are wrapped in [`balanced`] move: connections and replication streams. A broker whose work fits on one
//! thread therefore costs the same with any number of threads (`docs/adr/0026-request-threads-fill-up-in-order.md`).

mod load;
mod per_thread;
mod placement;

use std::cell::OnceCell;
use std::future::{pending, poll_fn};
use std::io;
use std::panic::resume_unwind;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::runtime::{Builder, Handle, Runtime};
use tokio_util::task::AbortOnDropHandle;
use types::{Clock as _, SystemClock};

use load::{INTERVAL, LoadMeter, ThreadLoad, load_of};
pub use per_thread::PerThread;
use placement::{FULL_LOAD, next_thread};

/// The name of the main thread, which the other request threads share.
const THREAD_NAME: &str = "raudal";

thread_local! {
    /// Set only on request threads, and only if there are several.
    static CURRENT: OnceCell<RequestThread> = const { OnceCell::new() };
}

#[derive(Debug)]
struct RequestThreadPool {
    threads: Vec<(Handle, ThreadLoad)>,
    /// Tasks move only among this many threads, because more threads than processors would only take turns.
    usable_count: usize,
    busy_load: u32,
    clock: SystemClock,
}

#[derive(Debug)]
struct RequestThread {
    pool: Arc<RequestThreadPool>,
    index: usize,
    meter: LoadMeter,
}

/// Makes the calling thread the first of `count` request threads, and returns the runtime that it has to run. The others
/// run until the process ends. Tasks leave a thread that uses more than `busy_percent` of a processor. With 0,
/// they spread over all threads, even if there are fewer processors.
///
/// # Errors
/// If the system cannot provide a thread or its file descriptors.
pub fn start(count: usize, busy_percent: u32) -> io::Result<Runtime> {
    let runtime = || {
        let mut builder = Builder::new_current_thread();
        builder.thread_name(THREAD_NAME).enable_all().build()
    };
    let first = runtime()?;
    if count <= 1 {
        return Ok(first);
    }
    let others = (1..count).map(|_| runtime());
    let others = others.collect::<io::Result<Vec<_>>>()?;
    let handles = [&first].into_iter().chain(&others).map(Runtime::handle);
    let threads = handles.map(|handle| (handle.clone(), ThreadLoad::default()));
    let pool = Arc::new(RequestThreadPool {
        threads: threads.collect(),
        usable_count: match busy_percent {
            0 => count,
            _ => std::thread::available_parallelism().map_or(count, usize::from),
        },
        busy_load: busy_percent.saturating_mul(FULL_LOAD / 100),
        clock: SystemClock::new(),
    });
    for (index, runtime) in (1..).zip(others) {
        let pool = Arc::clone(&pool);
        let thread = std::thread::Builder::new().name(THREAD_NAME.to_owned());
        thread.spawn(move || {
            RequestThread::register(pool, index);
            runtime.block_on(pending::<()>());
        })?;
    }
    RequestThread::register(pool, 0);
    Ok(first)
}

/// The runtimes of all request threads. On any other thread, only the current runtime.
#[must_use]
pub fn runtimes() -> Vec<Handle> {
    let all = with_current(|thread| {
        let threads = thread.pool.threads.iter();
        threads.map(|(handle, _)| handle.clone()).collect()
    });
    all.unwrap_or_else(|| vec![Handle::current()])
}

/// The number of the current request thread; 0 on any other thread.
pub(crate) fn current_index() -> usize {
    with_current(|thread| thread.index).unwrap_or(0)
}

fn with_current<T>(read: impl FnOnce(&RequestThread) -> T) -> Option<T> {
    CURRENT.with(|current| current.get().map(read))
}

/// Runs a long-lived future on whichever request thread has room for it. It moves only between two polls. Its timers and
/// sockets keep working after a move, but wake it from their former thread.
///
/// # Cancel safety
/// If the future has moved, its thread drops it shortly after the returned future is dropped.
pub fn balanced<F>(future: F) -> impl Future<Output = F::Output> + Send
where
    F: Future<Output: Send> + Send + 'static,
{
    let mut future = Box::pin(future);
    async move {
        let mut runtime = None::<Handle>;
        loop {
            let outcome = if let Some(runtime) = runtime {
                let task = AbortOnDropHandle::new(runtime.spawn(run_until_moved(future)));
                // Nothing else aborts the task, so the error is a panic.
                task.await
                    .unwrap_or_else(|error| resume_unwind(error.into_panic()))
            } else {
                run_until_moved(future).await
            };
            match outcome {
                RunOutcome::Finished(output) => return output,
                RunOutcome::Moved(moved, target) => (future, runtime) = (moved, Some(target)),
            }
        }
    }
}

enum RunOutcome<F: Future> {
    Finished(F::Output),
    Moved(Pin<Box<F>>, Handle),
}

async fn run_until_moved<F: Future>(mut future: Pin<Box<F>>) -> RunOutcome<F> {
    let mut usage = TaskUsage::default();
    let ended = poll_fn(|cx| {
        CURRENT.with(|current| match current.get() {
            Some(thread) => thread.poll(future.as_mut(), &mut usage, cx),
            None => future.as_mut().poll(cx).map(Ok),
        })
    });
    match ended.await {
        Ok(output) => RunOutcome::Finished(output),
        Err(target) => RunOutcome::Moved(future, target),
    }
}

/// The time that a task has spent in polls since `since`.
#[derive(Default)]
struct TaskUsage {
    since: Option<Duration>,
    busy: Duration,
}

impl TaskUsage {
    /// Counts a poll. Returns the task's load at the end of each interval.
    fn add_poll(&mut self, began: Duration, now: Duration) -> Option<u32> {
        self.busy += now.saturating_sub(began);
        let elapsed = now.saturating_sub(*self.since.get_or_insert(began));
        (elapsed >= INTERVAL).then(|| {
            self.since = Some(now);
            load_of(std::mem::take(&mut self.busy), elapsed)
        })
    }
}

impl RequestThread {
    fn register(pool: Arc<RequestThreadPool>, index: usize) {
        let meter = LoadMeter::default();
        CURRENT.with(|current| {
            current.get_or_init(|| Self { pool, index, meter });
        });
    }

    fn load(&self, index: usize) -> &ThreadLoad {
        &self.pool.threads[index].1
    }

    /// Polls the future once. `Err` has the runtime on which it should continue.
    fn poll<F: Future>(
        &self,
        future: Pin<&mut F>,
        usage: &mut TaskUsage,
        cx: &mut Context<'_>,
    ) -> Poll<Result<F::Output, Handle>> {
        let began = self.pool.clock.monotonic();
        self.meter.before_poll(self.load(self.index), began);
        let polled = future.poll(cx);
        let now = self.pool.clock.monotonic();
        self.meter.after_poll(self.load(self.index), began, now);
        if polled.is_pending()
            && let Some(task_load) = usage.add_poll(began, now)
            && let Some(target) = self.reassign(task_load, now)
        {
            return Poll::Ready(Err(target));
        }
        polled.map(Ok)
    }

    /// Chooses another thread for a task. Its load counts there at once, so that the other tasks do not all follow it.
    fn reassign(&self, task_load: u32, now: Duration) -> Option<Handle> {
        let pool = &self.pool;
        let own_load = self.load(self.index).get(now);
        // The task's load is elapsed time, which includes the time that its thread has waited for a processor.
        let task_load = task_load.min(own_load);
        let usable = pool.threads.iter().take(pool.usable_count);
        let loads = usable.map(|(_, load)| load.get(now));
        let target = next_thread(loads, self.index, task_load, pool.busy_load)?;
        let (runtime, target_load) = pool.threads.get(target)?;
        self.load(self.index).set(own_load - task_load, now);
        target_load.set(target_load.get(now).saturating_add(task_load), now);
        Some(runtime.clone())
    }
}

#[cfg(test)]
pub(crate) mod tests;
