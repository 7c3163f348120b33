//! The signals that end the process, and those that it ignores.

use std::time::Duration;

use tokio::signal::unix::{Signal, SignalKind, signal};
use tracing::info;

/// Supervisors send the same signal to the process and to its group. A second signal within this time does not count
/// as a second request to stop.
const ECHO: Duration = Duration::from_millis(500);

const HANGUP: &str = "SIGHUP";

/// Waits for signals that stop the process. The second one ends it at once.
#[derive(Debug)]
pub(crate) struct StopSignals {
    terminate: Signal,
    interrupt: Signal,
    /// The terminal was closed. `None` if the process ignores that, as `nohup` arranges.
    hangup: Option<Signal>,
    /// Asks a Java program for a thread dump. Without a handler it would end this process.
    quit: Signal,
}

impl StopSignals {
    /// Starts listening. From now on these signals do not end the process by themselves.
    pub(crate) fn listen() -> std::io::Result<Self> {
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
            hangup: match is_ignored(SignalKind::hangup()) {
                true => None,
                false => Some(signal(SignalKind::hangup())?),
            },
            quit: signal(SignalKind::quit())?,
        })
    }

    /// The name of the next signal to arrive.
    ///
    /// # Cancel safety
    /// Cancel-safe: a signal not returned is returned by the next call.
    pub(crate) async fn next(&mut self) -> &'static str {
        loop {
            tokio::select! {
                _ = self.terminate.recv() => return "SIGTERM",
                _ = self.interrupt.recv() => return "SIGINT",
                () = next_of(&mut self.hangup) => return HANGUP,
                _ = self.quit.recv() => info!("SIGQUIT is ignored: thread dumps are not supported"),
            }
        }
    }

    /// The name of the next signal that is a request of its own: signals within [`ECHO`] of the last one do not
    /// count.
    ///
    /// # Cancel safety
    /// Signals that arrive within [`ECHO`] are lost, no others.
    pub(crate) async fn next_deliberate(&mut self) -> &'static str {
        let echo = tokio::time::sleep(ECHO);
        tokio::pin!(echo);
        loop {
            tokio::select! {
                () = &mut echo => break,
                _ = self.next() => {}
            }
        }
        loop {
            let name = self.next().await;
            // A terminal that is closed while the process stops is not a second request to stop.
            if name != HANGUP {
                return name;
            }
        }
    }
}

async fn next_of(signal: &mut Option<Signal>) {
    match signal {
        Some(signal) => drop(signal.recv().await),
        None => std::future::pending().await,
    }
}

/// Whether the parent process has made this one ignore the signal.
fn is_ignored(signal: SignalKind) -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    let bit = signal.as_raw_value() - 1;
    mask.is_some_and(|mask| mask >> bit & 1 == 1)
}
