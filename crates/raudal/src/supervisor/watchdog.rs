//! Pings systemd while all watched components respond. Without pings, systemd restarts the process.
//!
//! Each check probes the components, which have a number of checks to respond. Checks are counted
//! instead of elapsed time, so that a suspended process does not appear stuck.

use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tracing::error;

use super::SystemdSupervisor;

/// Between two looks if systemd wants no pings.
const LOOK_EVERY: Duration = Duration::from_secs(15);
/// Pings come so many times as often as systemd wants them.
const PINGS: u32 = 4;
/// How long one task may keep a thread that serves requests.
const THREAD_SILENCE_MAX: Duration = Duration::from_secs(30);

/// A component that must respond to liveness probes.
pub(crate) struct WatchedComponent {
    name: &'static str,
    /// How long the component may take to respond.
    silence_max: Duration,
    ask: Box<dyn Fn() -> JoinHandle<()> + Send>,
    asked: Option<JoinHandle<()>>,
    silence: Duration,
}

impl WatchedComponent {
    /// `ask` returns once the part has given a sign of life.
    pub(crate) fn new<F: Future<Output = ()> + Send + 'static>(
        name: &'static str,
        silence_max: Duration,
        ask: impl Fn() -> F + Send + 'static,
    ) -> Self {
        Self {
            name,
            silence_max,
            ask: Box::new(move || tokio::spawn(ask())),
            asked: None,
            silence: Duration::ZERO,
        }
    }

    /// Whether the part is stuck. To be called every `interval`.
    fn look(&mut self, interval: Duration) -> bool {
        match &self.asked {
            Some(asked) if !asked.is_finished() => self.silence += interval,
            _ => {
                self.silence = Duration::ZERO;
                self.asked = Some((self.ask)());
            }
        }
        self.silence > self.silence_max
    }
}

impl Drop for WatchedComponent {
    fn drop(&mut self) {
        if let Some(asked) = &self.asked {
            asked.abort();
        }
    }
}

/// A thread that runs tasks.
#[derive(Debug, Default)]
struct Thread {
    /// Whenever the thread has run some tasks, or has found none, one of the two changes.
    progress: (u64, Duration),
    silence: Duration,
}

impl Thread {
    fn look(&mut self, progress: (u64, Duration), interval: Duration) -> bool {
        let (parked_and_woken, _busy) = progress;
        // An odd number says that it waits for work.
        let is_idle = parked_and_woken % 2 == 1;
        match is_idle || self.progress != progress {
            true => self.silence = Duration::ZERO,
            false => self.silence += interval,
        }
        self.progress = progress;
        self.silence > THREAD_SILENCE_MAX
    }
}

/// The threads of one runtime.
struct Threads {
    runtime: Handle,
    threads: Vec<Thread>,
}

impl Threads {
    fn look(&mut self, interval: Duration) -> bool {
        let metrics = self.runtime.metrics();
        let mut is_stuck = false;
        for (index, thread) in self.threads.iter_mut().enumerate() {
            let busy = metrics.worker_total_busy_duration(index);
            let progress = (metrics.worker_park_unpark_count(index), busy);
            is_stuck |= thread.look(progress, interval);
        }
        is_stuck
    }
}

/// The components and runtimes that the watchdog checks.
pub(crate) struct SystemdWatchdog {
    parts: Vec<WatchedComponent>,
    runtimes: Vec<Threads>,
}

impl SystemdWatchdog {
    pub(crate) fn new(
        parts: Vec<WatchedComponent>,
        runtimes: impl IntoIterator<Item = Handle>,
    ) -> Self {
        let runtimes = runtimes.into_iter().map(|runtime| {
            let mut threads = Vec::new();
            threads.resize_with(runtime.metrics().num_workers(), Thread::default);
            Threads { runtime, threads }
        });
        Self {
            parts,
            runtimes: runtimes.collect(),
        }
    }

    /// Looks and pings until the result is dropped, and has the status told at each look.
    ///
    /// A thread of its own does that: on a small machine a single one serves requests, and it may wait for a disk.
    pub(crate) fn start(
        mut self,
        supervisor: SystemdSupervisor,
        tell_status: impl Fn() + Send + 'static,
    ) -> WatchdogThread {
        let wanted = wanted_interval(|name| std::env::var(name).ok());
        let every = wanted.map_or(LOOK_EVERY, |within| within / PINGS);
        let (stop, stopped) = channel::<()>();
        let runtime = Handle::current();
        let looking = move || {
            // Parts are asked by tasks.
            let _runtime = runtime.enter();
            loop {
                tell_status();
                match self.stuck(every).filter(|_| !waits_for_disk()) {
                    None if wanted.is_some() => supervisor.tell("WATCHDOG=1"),
                    None => {}
                    Some(part) => error!(part, "a part of the server is stuck"),
                }
                if stopped.recv_timeout(every) != Err(RecvTimeoutError::Timeout) {
                    return;
                }
            }
        };
        let thread = thread::Builder::new().name("watchdog".to_owned());
        let thread = thread.spawn(looking);
        if let Err(error) = &thread {
            error!(%error, "cannot start the watchdog");
        }
        WatchdogThread {
            stop: Some(stop),
            thread: thread.ok(),
        }
    }

    fn stuck(&mut self, interval: Duration) -> Option<&'static str> {
        let mut stuck = None;
        for threads in &mut self.runtimes {
            if threads.look(interval) {
                stuck = Some("a runtime worker thread");
            }
        }
        for part in &mut self.parts {
            if part.look(interval) {
                stuck = Some(part.name);
            }
        }
        stuck
    }
}

/// The thread that runs the checks. Dropping this value stops the thread and joins it.
#[derive(Debug)]
pub(crate) struct WatchdogThread {
    stop: Option<Sender<()>>,
    thread: Option<thread::JoinHandle<()>>,
}

impl Drop for WatchdogThread {
    fn drop(&mut self) {
        drop(self.stop.take());
        if let Some(thread) = self.thread.take() {
            drop(thread.join());
        }
    }
}

/// Whether a thread waits for a disk that does not answer: a new process would wait as well, and the node may do without
/// that disk. Other threads may wait for this one.
fn waits_for_disk() -> bool {
    let threads = std::fs::read_dir("/proc/self/task");
    let mut threads = threads.into_iter().flatten().flatten();
    threads.any(|thread| {
        std::fs::read(thread.path().join("stat")).is_ok_and(|it| is_in_disk_sleep(&it))
    })
}

/// Reads the state behind the thread's name, which may have brackets itself.
fn is_in_disk_sleep(stat: &[u8]) -> bool {
    let end = stat.iter().rposition(|byte| *byte == b')');
    end.is_some_and(|end| stat[end..].starts_with(b") D"))
}

/// Within which time systemd wants a ping; `None` if it wants none from this process.
fn wanted_interval(variable: impl Fn(&str) -> Option<String>) -> Option<Duration> {
    let is_meant = variable("WATCHDOG_PID").is_none_or(|pid| pid == std::process::id().to_string());
    let micros = variable("WATCHDOG_USEC")?.parse().ok()?;
    Some(Duration::from_micros(micros)).filter(|interval| is_meant && !interval.is_zero())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::mpsc::sync_channel;

    use testkit::{eventually, eventually_async, ok_if};
    use tokio::sync::Semaphore;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[tokio::test]
    async fn a_part_is_stuck_after_its_time_and_well_again_after_a_sign() {
        let signs = Arc::new(Semaphore::new(0));
        let given = Arc::clone(&signs);
        let mut part = WatchedComponent::new("loop", 2 * SECOND, move || {
            let given = Arc::clone(&given);
            async move { given.acquire().await.expect("open").forget() }
        });
        let looks: Vec<bool> = (0..4).map(|_| part.look(SECOND)).collect();
        assert_eq!(looks, [false, false, false, true]);
        signs.add_permits(1);
        eventually_async(testkit::TIMEOUT, async || {
            let has_finished = part.asked.as_ref().is_none_or(|asked| asked.is_finished());
            ok_if(has_finished, "the probe still runs")
        })
        .await;
        assert!(!part.look(SECOND));
    }

    #[test]
    fn only_a_task_that_keeps_its_thread_makes_a_runtime_look_stuck() {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(2)
            .build()
            .expect("a runtime");
        let mut watchdog = SystemdWatchdog::new(Vec::new(), [runtime.handle().clone()]);
        let long = THREAD_SILENCE_MAX + SECOND;
        // Until the threads have begun, and found no work.
        eventually(testkit::TIMEOUT, || {
            watchdog.stuck(long).map_or(Ok(()), Err)
        });
        assert!((0..5).all(|_| watchdog.stuck(long).is_none()));
        let (begun, has_begun) = sync_channel(0);
        let (end, may_end) = sync_channel::<()>(0);
        let keeping = runtime.spawn(async move {
            begun.send(()).expect("the test waits");
            may_end.recv().expect("the test ends it");
        });
        has_begun.recv().expect("the task runs");
        watchdog.stuck(long);
        assert!(watchdog.stuck(long).is_some());
        end.send(()).expect("the task waits");
        runtime.block_on(keeping).expect("the task ends");
        // It finds no more work a moment later.
        eventually(testkit::TIMEOUT, || {
            watchdog.stuck(long).map_or(Ok(()), Err)
        });
    }

    #[tokio::test]
    async fn it_looks_while_the_only_thread_that_serves_is_kept() {
        let (told, heard) = sync_channel(1);
        let watchdog = SystemdWatchdog::new(Vec::new(), [Handle::current()]);
        let tell = move || {
            let _sent = told.try_send(());
        };
        let watching = watchdog.start(SystemdSupervisor::of_environment(), tell);
        heard.recv_timeout(60 * SECOND).expect("it looks");
        drop(watching);
    }

    #[test]
    fn a_busy_thread_is_not_stuck() {
        let mut thread = Thread::default();
        for second in 1..100 {
            assert!(!thread.look((2, second * SECOND), 100 * SECOND));
        }
    }

    #[test]
    fn a_thread_that_waits_for_a_disk_is_known_by_its_state() {
        assert!(is_in_disk_sleep(b"7 (tokio-runtime-w) D 1 7 7 0"));
        assert!(!is_in_disk_sleep(b"7 (x) D (y) S 1 7 7 0"));
        assert!(!is_in_disk_sleep(b""));
    }

    #[test]
    fn pings_are_for_the_process_that_is_asked() {
        let own = std::process::id().to_string();
        let asked = |usec: Option<&str>, pid: Option<&str>| {
            wanted_interval(|name| match name {
                "WATCHDOG_USEC" => usec.map(str::to_owned),
                _ => pid.map(str::to_owned),
            })
        };
        let minute = Some(Duration::from_mins(1));
        assert_eq!(asked(Some("60000000"), Some(&own)), minute);
        assert_eq!(asked(Some("60000000"), None), minute);
        assert_eq!(asked(Some("60000000"), Some("0")), None);
        assert_eq!(asked(Some("0"), None), None);
        assert_eq!(asked(None, Some(&own)), None);
    }
}
