//! Writes log lines on a thread of its own, so that a terminal, pipe or disk that hangs delays only the log.

use std::io::{self, ErrorKind, Write};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};
use std::time::Duration;

use tracing::Level;

use super::journal;
use crate::args::LogFormat;

/// The bound of the queue. Lines that do not fit are dropped and counted.
const LINES_MAX: usize = 4096;
/// How long the process waits for its last lines before it ends, and how often it tries to queue the request for
/// that.
const LAST_LINES_MAX: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(10);

static QUEUE: OnceLock<SyncSender<Entry>> = OnceLock::new();
static LOST_COUNT: AtomicU64 = AtomicU64::new(0);

enum Entry {
    Line(Vec<u8>),
    /// Answered once all entries before it are written.
    Last(SyncSender<()>),
}

/// The writer that `tracing` gives each line to, in one piece. It never waits and never fails.
#[derive(Debug)]
pub(super) struct LogLineWriter;

impl Write for LogLineWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        match QUEUE.get() {
            Some(queue) => {
                if queue.try_send(Entry::Line(line.to_vec())).is_err() {
                    LOST_COUNT.fetch_add(1, Ordering::Relaxed);
                }
            }
            // Before the log is started there is only one writer.
            None => write_line(line),
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Starts the thread. Call once.
///
/// # Errors
/// If the system cannot start a thread.
pub(super) fn start(format: LogFormat) -> io::Result<()> {
    let (queue, entries) = sync_channel(LINES_MAX);
    let thread = std::thread::Builder::new().name("log".to_owned());
    thread.spawn(move || write_entries(&entries, format))?;
    let _started_before = QUEUE.set(queue);
    Ok(())
}

fn write_entries(entries: &Receiver<Entry>, format: LogFormat) {
    for entry in entries {
        let lost_count = LOST_COUNT.swap(0, Ordering::Relaxed);
        if lost_count > 0 {
            write_line(lost(lost_count, format).as_bytes());
        }
        match entry {
            Entry::Line(line) => write_line(&line),
            Entry::Last(written) => drop(written.send(())),
        }
    }
}

fn lost(count: u64, format: LogFormat) -> String {
    let line = match format {
        LogFormat::Text => {
            format!("WARN log lines were lost: they were not read in time count={count}\n")
        }
        LogFormat::Json => format!(
            "{{\"level\":\"WARN\",\"message\":\"log lines were lost: they were not read in time\",\"count\":{count}}}\n"
        ),
    };
    format!("{}{line}", journal::prefix(Level::WARN))
}

/// A line that cannot be written is dropped: the disk is full, or the program that read the pipe has ended.
fn write_line(mut line: &[u8]) {
    let mut stderr = io::stderr();
    while !line.is_empty() {
        match stderr.write(line) {
            Ok(written @ 1..) => line = line.get(written..).unwrap_or_default(),
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            // Standard error is non-blocking if a process that shares it has made it so.
            Err(error) if error.kind() == ErrorKind::WouldBlock => std::thread::park_timeout(PAUSE),
            Ok(0) | Err(_) => return,
        }
    }
}

/// Waits until the last lines are written, for about one second at most.
pub(super) fn finish() {
    let Some(queue) = QUEUE.get() else {
        return;
    };
    let (written, is_written) = sync_channel(1);
    let mut entry = Entry::Last(written);
    for _ in 0..LAST_LINES_MAX.as_millis() / PAUSE.as_millis() {
        match queue.try_send(entry) {
            Ok(()) => {
                let _hangs = is_written.recv_timeout(LAST_LINES_MAX);
                return;
            }
            Err(TrySendError::Full(not_sent)) => {
                entry = not_sent;
                std::thread::park_timeout(PAUSE);
            }
            Err(TrySendError::Disconnected(_)) => return,
        }
    }
}
