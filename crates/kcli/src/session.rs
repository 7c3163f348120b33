//! The environment of a running command: its settings, the runtime, the log, and the signals that end it.

use std::io::IsTerminal as _;
use std::sync::Arc;
use std::time::Duration;

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::oneshot;
use tokio::time::sleep;

use crate::context::{CommandActivity, CommandContext};
use crate::dev_cluster;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::flags::GlobalArgs;
use crate::output::note;

/// How long a command that handles Ctrl-C may take to end, unless it has deferred interrupts.
const GRACE_PERIOD: Duration = Duration::from_secs(5);
/// A command that takes longer than this to end says how to end it immediately.
const NOTICE_DELAY: Duration = Duration::from_secs(2);
/// How long the main thread has to abandon the command. It cannot while it is blocked, for example by a full pipe.
const ABANDON_TIMEOUT: Duration = Duration::from_secs(2);

/// Does something with a context, in a runtime of its own.
pub(crate) fn with_context(
    global: &GlobalArgs,
    work: impl AsyncFnOnce(&CommandContext) -> Result,
) -> Result {
    let context = CommandContext::new(
        global,
        dev_cluster::running_bootstrap(),
        dev_cluster::login_hint,
    )?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()?;
    let outcome = runtime.block_on(work(&context));
    // A thread blocked on standard input must not keep the process alive.
    runtime.shutdown_background();
    outcome
}

/// Runs `work` until it is done, or until Ctrl-C or SIGTERM ends it.
///
/// Work that `is_graceful`, or that waits for the answer to a question, ends by itself when the context's `interrupt` is
/// cancelled. It is abandoned at the second signal, or after the grace period if it has not deferred interrupts.
pub(crate) async fn until_interrupted(
    work: impl AsyncFnOnce() -> Result,
    is_graceful: bool,
    context: &CommandContext,
) -> Result {
    let mut signals = StopSignals {
        interrupt: signal(SignalKind::interrupt())?,
        terminate: signal(SignalKind::terminate())?,
    };
    let (interrupt, activity) = (context.interrupt.clone(), Arc::clone(&context.activity));
    let (abandon, abandoned) = oneshot::channel();
    // A task of its own still runs while the command blocks the main thread.
    let watcher = tokio::spawn(async move {
        signals.next().await;
        let mut failure = CommandFailure::reported(ExitReason::Interrupted);
        if is_graceful || activity.is_asking() {
            interrupt.cancel();
            tokio::select! {
                () = signals.next() => {}
                overdue = end_of_grace_period(&activity) => failure = overdue,
            }
        }
        // The command may just have ended.
        drop(abandon.send(failure));
        interrupt.cancel();
        sleep(ABANDON_TIMEOUT).await;
        #[expect(clippy::exit, reason = "the main thread is blocked, and cannot return")]
        std::process::exit(ExitReason::Interrupted.code().into());
    });
    let outcome = tokio::select! {
        biased;
        Ok(failure) = abandoned => Err(failure),
        outcome = work() => outcome,
    };
    watcher.abort();
    outcome
}

/// Returns the failure of a command that is still running after the grace period. Never returns if interrupts are deferred.
async fn end_of_grace_period(activity: &CommandActivity) -> CommandFailure {
    sleep(NOTICE_DELAY).await;
    // Standard error can be blocked too.
    tokio::task::spawn_blocking(|| note("still stopping; press Ctrl-C again to stop immediately"));
    sleep(GRACE_PERIOD.saturating_sub(NOTICE_DELAY)).await;
    if activity.defers_interrupts() {
        std::future::pending::<()>().await;
    }
    CommandFailure::new(
        ExitReason::Interrupted,
        "interrupted while waiting for the cluster; the outcome of unanswered requests is unknown",
    )
}

/// The signals that end a command.
struct StopSignals {
    interrupt: Signal,
    terminate: Signal,
}

impl StopSignals {
    async fn next(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
        }
    }
}

/// Starts the log on standard error, with more words the more often `-v` was given.
pub(crate) fn start_log(verbose: u8) {
    let level = match verbose {
        0 => tracing::Level::ERROR,
        1 => tracing::Level::WARN,
        _ => tracing::Level::DEBUG,
    };
    let started = tracing_subscriber::fmt()
        .with_writer(std::io::stderr)
        .with_max_level(level)
        .with_ansi(std::io::stderr().is_terminal())
        .try_init();
    if started.is_err() {
        note("warning: logging could not be initialized");
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    fn confirmed_context() -> CommandContext {
        let global = GlobalArgs {
            yes: true,
            skips_profile: true,
            skips_client_configs: true,
            ..GlobalArgs::default()
        };
        CommandContext::new(&global, None, |_addresses| None).expect("no settings")
    }

    #[tokio::test(start_paused = true)]
    async fn the_grace_period_ends_only_until_a_change_is_confirmed() {
        let context = confirmed_context();
        let ends =
            async || timeout(GRACE_PERIOD * 100, end_of_grace_period(&context.activity)).await;
        assert!(ends().await.is_ok());
        context.confirm("run the drill").await.expect("--yes");
        assert!(ends().await.is_err());
    }

    #[tokio::test]
    async fn yes_does_not_confirm_a_change_after_ctrl_c() {
        let context = confirmed_context();
        context.interrupt.cancel();
        let failure = context.confirm("run the drill").await.expect_err("Ctrl-C");
        assert_eq!(failure.exit, ExitReason::Interrupted);
    }
}
