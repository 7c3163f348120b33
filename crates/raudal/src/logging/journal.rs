//! Formats log lines for systemd's journal, with a priority prefix as in `<4>text`. The journal
//! adds the time and the process.
//!
//! The journal's native protocol is not used: it stores fields separately, and `journalctl` would
//! print only the message.

use std::fmt;
use std::sync::LazyLock;

use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

/// Whether standard error goes to the journal: then this variable names its device and inode.
static IS_READER: LazyLock<bool> = LazyLock::new(|| {
    let Some(named) = std::env::var_os("JOURNAL_STREAM") else {
        return false;
    };
    let stream = rustix::fs::fstat(std::io::stderr());
    stream.is_ok_and(|stream| *named == *format!("{}:{}", stream.st_dev, stream.st_ino))
});

/// Whether the journal reads what is written to standard error.
pub(super) fn is_reader() -> bool {
    *IS_READER
}

/// What the journal wants to see in front of a line of that level. Nothing if it does not read.
pub(super) fn prefix(level: Level) -> &'static str {
    match is_reader() {
        true => number(level),
        false => "",
    }
}

const fn number(level: Level) -> &'static str {
    match level {
        Level::ERROR => "<3>",
        Level::WARN => "<4>",
        Level::INFO => "<6>",
        _ => "<7>",
    }
}

/// Wraps a formatter and prefixes each line with its priority.
#[derive(Debug)]
pub(super) struct JournalFormatter<F>(pub(super) F);

impl<S, N, F> FormatEvent<S, N> for JournalFormatter<F>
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
        let mut text = String::new();
        self.0
            .format_event(context, Writer::new(&mut text), event)?;
        let number = number(*event.metadata().level());
        // The journal keeps each line for itself.
        text.lines()
            .try_for_each(|line| writeln!(writer, "{number}{}", line.trim_start()))
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::Arc;

    use parking_lot::Mutex;
    use tracing::subscriber::with_default;
    use tracing::{error, info, warn};

    use super::*;

    #[derive(Clone, Default)]
    struct Journal(Arc<Mutex<Vec<u8>>>);

    impl io::Write for Journal {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn each_line_says_its_level_and_no_time() {
        let journal = Journal::default();
        let writer = journal.clone();
        let log = tracing_subscriber::fmt()
            .without_time()
            .with_ansi(false)
            .with_target(false)
            .with_writer(move || writer.clone())
            .map_event_format(JournalFormatter)
            .finish();
        with_default(log, || {
            info!("one");
            warn!(key = "log.dirs", "two\nthree");
            error!("four");
        });
        let text = String::from_utf8(journal.0.lock().clone()).expect("text");
        let lines: Vec<&str> = text.lines().collect();
        let expected = [
            "<6>INFO one",
            "<4>WARN two",
            "<4>three key=\"log.dirs\"",
            "<3>ERROR four",
        ];
        assert_eq!(lines, expected);
    }
}
