//! Limits how often warnings and errors are logged.
//!
//! A client that is refused tries again, and a full disk refuses every write. One such line helps, thousands hide
//! everything else. So each place in the code that logs warnings has a limit:
//!
//! ```text
//!   the same line (see `fingerprint`)  once a minute
//!   different lines                    a hundred at once, then ten a minute
//!   lines left out                     are counted in the place's next line
//! ```

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tracing::callsite::Identifier;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;
use types::Clock;

use super::fingerprint::fingerprint;

/// A line with the same fingerprint is logged again only after this time.
const SAME_LINE: Duration = Duration::from_mins(1);
/// Each logged line uses up this much of the time that its place has: ten lines a minute.
const LINE_COST: Duration = Duration::from_secs(6);
/// A place that was silent may log so many different lines at once, so that a start with many damaged partitions
/// names each of them.
const LINES_AT_ONCE: u32 = 100;

/// Formats lines with `lines`, and leaves out those above the limit.
#[derive(Debug)]
pub(super) struct RateLimitedFormatter<F> {
    lines: F,
    clock: Arc<dyn Clock>,
    places: Mutex<HashMap<Identifier, Place>>,
}

/// A place in the code that logs warnings.
#[derive(Debug, Default)]
struct Place {
    /// Fingerprints of the lines of the last minute, and when each was logged. The place's limit bounds their number.
    written: HashMap<u64, Duration>,
    /// The time up to which the logged lines have used up the limit.
    used_until: Duration,
    left_out_count: u64,
}

impl Place {
    /// `None` if the line is left out, else the number of lines that were left out before it.
    fn admit(&mut self, line: u64, now: Duration) -> Option<u64> {
        self.written
            .retain(|_line, at| now.saturating_sub(*at) < SAME_LINE);
        let used_until = self.used_until.max(now);
        let is_used_up = used_until - now > LINE_COST * (LINES_AT_ONCE - 1);
        if is_used_up || self.written.contains_key(&line) {
            self.left_out_count += 1;
            return None;
        }
        self.written.insert(line, now);
        self.used_until = used_until + LINE_COST;
        Some(std::mem::take(&mut self.left_out_count))
    }
}

impl<F> RateLimitedFormatter<F> {
    pub(super) fn new(lines: F, clock: Arc<dyn Clock>) -> Self {
        Self {
            lines,
            clock,
            places: Mutex::default(),
        }
    }

    fn admit(&self, event: &Event<'_>) -> Option<u64> {
        let metadata = event.metadata();
        if *metadata.level() > Level::WARN {
            return Some(0);
        }
        let line = fingerprint(event);
        let now = self.clock.monotonic();
        let mut places = self.places.lock();
        let place = places.entry(metadata.callsite()).or_default();
        place.admit(line, now)
    }
}

impl<S, N, F> FormatEvent<S, N> for RateLimitedFormatter<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        match self.admit(event) {
            None => Ok(()),
            Some(0) => self.lines.format_event(context, writer, event),
            Some(left_out_count) => {
                let mut line = String::new();
                let plain = Writer::new(&mut line);
                self.lines.format_event(context, plain, event)?;
                writer.write_str(&with_count(&line, left_out_count))
            }
        }
    }
}

/// Adds the number of left out lines to a line of text or JSON.
fn with_count(line: &str, left_out_count: u64) -> String {
    let line = line.trim_end();
    let object = line.strip_suffix('}').filter(|_| line.starts_with('{'));
    match object {
        Some(fields) => format!("{fields},\"left_out\":{left_out_count}}}\n"),
        None => format!("{line} left_out={left_out_count}\n"),
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use tracing::subscriber::with_default;
    use tracing::{debug, error, info, warn};
    use types::ManualClock;

    use super::*;

    #[derive(Clone, Default)]
    struct Lines(Arc<Mutex<Vec<u8>>>);

    impl io::Write for Lines {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl Lines {
        fn take(&self) -> Vec<String> {
            let bytes = std::mem::take(&mut *self.0.lock());
            let text = String::from_utf8(bytes).expect("text");
            text.lines().map(str::to_owned).collect()
        }
    }

    /// Runs the test with its own log.
    fn logged(test: impl Fn(&ManualClock, &Lines)) {
        let (clock, lines) = (Arc::new(ManualClock::at(0)), Lines::default());
        let writer = lines.clone();
        let log = tracing_subscriber::fmt()
            .without_time()
            .with_ansi(false)
            .with_writer(move || writer.clone())
            .map_event_format(|format| RateLimitedFormatter::new(format, Arc::clone(&clock) as _))
            .finish();
        with_default(log, || test(&clock, &lines));
    }

    #[test]
    fn the_same_warning_is_written_once_a_minute_with_a_count_of_the_others() {
        logged(|clock, lines| {
            let warn = |client: &str| warn!(client, "refused");
            (0..1000).for_each(|_| warn("a"));
            warn("b");
            let written = lines.take();
            assert_eq!(written.len(), 2, "{written:?}");
            assert!(written[0].ends_with("refused client=\"a\""), "{written:?}");
            assert!(
                written[1].ends_with("client=\"b\" left_out=999"),
                "{written:?}"
            );
            clock.advance(SAME_LINE - Duration::from_millis(1));
            warn("a");
            assert!(lines.take().is_empty());
            clock.advance(Duration::from_millis(1));
            (0..2).for_each(|_| warn("a"));
            let written = lines.take();
            assert_eq!(written.len(), 1);
            assert!(
                written[0].ends_with("client=\"a\" left_out=1"),
                "{written:?}"
            );
        });
    }

    #[test]
    fn a_warning_is_the_same_when_only_a_measurement_in_it_changes() {
        logged(|_clock, lines| {
            for n in 1..50_u64 {
                let waited = Duration::from_nanos(n.pow(6));
                warn!(error = %format!("no response within {waited:?}: timeout"), "elapsed");
                warn!(stall = ?waited, "elapsed, as a field");
                warn!("no success within {n} ms");
                warn!(error = format!("the disk has only {n} bytes free"), "size");
                warn!("malformed batch at offset {n}: a log that ends at {n}");
                warn!(count = n, waiting_count = n, offset = n, "counters");
                warn!(peer = %format!("10.0.0.1:{n}"), "source port");
                warn!(peer = %format!("[fd00::1]:{n}"), "source port");
            }
            let written = lines.take();
            assert_eq!(written.len(), 8, "{written:#?}");
        });
    }

    #[test]
    fn warnings_about_different_things_are_all_written() {
        logged(|_clock, lines| {
            for n in 1..=3 {
                warn!(broker = n, "fenced");
                warn!(partition = %format!("offset-{n}"), "offline");
                warn!("broker {n} is not among the live brokers");
                warn!("log.dirs: /mnt/{n}s: no such folder");
                warn!("no broker answered at 127.0.0.1:909{n}");
                warn!(peer = %format!("10.0.0.{n}:50000"), "refused");
                warn!(peer = %format!("fd00::{n}"), "refused");
            }
            let written = lines.take();
            assert_eq!(written.len(), 21, "{written:#?}");
        });
    }

    #[test]
    fn warnings_that_all_differ_fill_no_log_either() {
        logged(|clock, lines| {
            let mut number = 0;
            let mut flood = || {
                for _ in 0..1000 {
                    number += 1;
                    error!(number, "cannot be written");
                }
                lines.take().len()
            };
            assert_eq!(flood(), 100);
            assert_eq!(flood(), 0);
            clock.advance(Duration::from_mins(1));
            assert_eq!(flood(), 10);
        });
    }

    #[test]
    fn one_flood_hides_nothing_else() {
        logged(|_clock, lines| {
            (0..1000).for_each(|number| warn!(number, "flood"));
            lines.take();
            warn!("something else");
            (0..200).for_each(|_| info!("news"));
            debug!("not asked for");
            assert_eq!(lines.take().len(), 201);
        });
    }

    #[test]
    fn the_count_is_a_field_in_json_too() {
        let line = with_count("{\"level\":\"WARN\",\"message\":\"m\"}\n", 7);
        assert_eq!(
            line,
            "{\"level\":\"WARN\",\"message\":\"m\",\"left_out\":7}\n"
        );
    }
}
