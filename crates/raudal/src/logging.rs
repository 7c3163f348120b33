//! Log lines on standard error, as text or JSON, filtered by `RUST_LOG` and by the levels that are set at run time.

mod fingerprint;
mod journal;
mod loggers;
mod rate_limit;
mod writer;

use std::io::{IsTerminal, Write as _};
use std::sync::Arc;

use broker::RuntimeLoggerManager;
use tracing::Level;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer as _};
use types::Clock;

use crate::args::LogFormat;
use journal::JournalFormatter;
use rate_limit::RateLimitedFormatter;
use writer::LogLineWriter;

/// The default. openraft logs errors for ordinary events, such as a voter that is down; the controller logs those
/// that matter.
const QUIET: &str = "info,openraft=off";

/// The filter for a value of `RUST_LOG`. A value that is empty or names no level, such as a misspelt one, gets the
/// default, because it would log nothing.
fn directives(wanted: &str) -> String {
    let chooses_lines =
        |directive: &str| directive.contains('=') || directive.parse::<LevelFilter>().is_ok();
    match wanted
        .split(',')
        .any(|it| !it.is_empty() && chooses_lines(it))
    {
        // With the same target twice, the later directive counts.
        true => format!("openraft=off,{wanted}"),
        false => format!("{QUIET},{wanted}"),
    }
}

/// Waits up to one second until all log lines are written. Call it before the process ends.
pub(crate) fn finish() {
    writer::finish();
}

/// Prints why the process ends, after all log lines.
pub(crate) fn report(reason: &str) {
    // The journal says itself who wrote a line.
    let begin = match journal::is_reader() {
        true => journal::prefix(Level::ERROR),
        false => "raudal: ",
    };
    for line in reason.lines() {
        // If standard error is closed, the exit code still tells the kind of failure.
        let _never_fails = LogLineWriter.write_all(format!("{begin}{line}\n").as_bytes());
    }
}

/// Starts logging, and returns the loggers whose levels clients can change. Call once, before anything logs.
///
/// # Errors
/// If the system cannot start a thread.
pub(crate) fn start(
    format: LogFormat,
    clock: Arc<dyn Clock>,
) -> std::io::Result<Arc<RuntimeLoggerManager>> {
    writer::start(format)?;
    let wanted = std::env::var(EnvFilter::DEFAULT_ENV).unwrap_or_default();
    let filter = EnvFilter::try_new(directives(&wanted));
    let (filter, loggers) =
        loggers::reloadable(filter.unwrap_or_else(|_malformed| EnvFilter::new(QUIET)));
    let lines = tracing_subscriber::fmt::layer()
        .log_internal_errors(true)
        .with_writer(|| LogLineWriter);
    let lines = match format {
        LogFormat::Text if journal::is_reader() => lines
            .without_time()
            .with_ansi(false)
            .map_event_format(|lines| JournalFormatter(RateLimitedFormatter::new(lines, clock)))
            .boxed(),
        LogFormat::Json if journal::is_reader() => lines
            .json()
            .flatten_event(true)
            .with_ansi(false)
            .map_event_format(|lines| JournalFormatter(RateLimitedFormatter::new(lines, clock)))
            .boxed(),
        LogFormat::Text => lines
            .with_ansi(std::io::stderr().is_terminal())
            .map_event_format(|lines| RateLimitedFormatter::new(lines, clock))
            .boxed(),
        LogFormat::Json => lines
            .json()
            .flatten_event(true)
            .with_ansi(false)
            .map_event_format(|lines| RateLimitedFormatter::new(lines, clock))
            .boxed(),
    };
    tracing_subscriber::registry()
        .with(filter)
        .with(lines)
        .init();
    std::panic::set_hook(Box::new(|panic| {
        tracing::error!(at = ?panic.location().map(ToString::to_string), "{panic}");
        // The panic may end the process.
        finish();
    }));
    Ok(Arc::new(loggers))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_value_leaves_the_log_empty_or_to_the_quorum() {
        for (wanted, logged) in [
            ("", "openraft=off,info"),
            ("verbose", "openraft=off,verbose=trace,info"),
            ("DEBUG", "openraft=off,debug"),
            ("openraft=debug,warn", "openraft=debug,warn"),
            ("controller=debug", "controller=debug,openraft=off"),
        ] {
            let filter = EnvFilter::try_new(directives(wanted)).expect("well formed");
            assert_eq!(filter.to_string(), logged, "{wanted}");
        }
    }
}
