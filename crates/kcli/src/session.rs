//! What work on a cluster runs in: the settings of all sources, a runtime, the log, and signals that end it.

use std::io::IsTerminal as _;

use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::context::CommandContext;
use crate::dev_cluster;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::flags::GlobalArgs;
use crate::output::note;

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

/// Does something until it is done. The first Ctrl-C, or SIGTERM from `timeout` or a container runtime, ends it. Work that
/// cleans up and says goodbye, and work that waits for the answer to a question, is only ended by the second one.
pub(crate) async fn until_interrupted(
    work: impl AsyncFnOnce() -> Result,
    says_goodbye: bool,
    context: &CommandContext,
) -> Result {
    let interrupt = context.interrupt.clone();
    let mut stops = Stops {
        interrupt: signal(SignalKind::interrupt())?,
        terminate: signal(SignalKind::terminate())?,
    };
    let interrupted = async {
        stops.next().await;
        let has_last_word = says_goodbye || context.is_asking();
        interrupt.cancel();
        if has_last_word {
            stops.next().await;
        }
    };
    tokio::select! {
        // Polled first, so that Ctrl-C is handled before the command can ask a question.
        biased;
        () = interrupted => Err(CommandFailure::reported(ExitReason::Interrupted)),
        outcome = work() => outcome,
    }
}

/// The signals that end a command.
struct Stops {
    interrupt: Signal,
    terminate: Signal,
}

impl Stops {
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
