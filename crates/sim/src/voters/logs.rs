//! Copies the voters' log lines into the trace. A line does not say which voter logged it.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;

use tracing_subscriber::fmt;
use tracing_subscriber::util::SubscriberInitExt as _;

use super::truth::{FATE, VoterGroundTruth};

thread_local! {
    static READER: RefCell<Option<Rc<VoterGroundTruth>>> = const { RefCell::new(None) };
}

/// Sends this thread's log lines to the trace until it is dropped.
pub(super) struct LogCapture {
    _guard: tracing::subscriber::DefaultGuard,
}

pub(super) fn follow(truth: &Rc<VoterGroundTruth>) -> LogCapture {
    READER.set(Some(Rc::clone(truth)));
    let lines = fmt()
        .without_time()
        .with_ansi(false)
        .with_target(false)
        .with_env_filter(std::env::var("RUST_LOG").unwrap_or("controller=info".to_owned()))
        .with_writer(|| Line);
    LogCapture {
        _guard: lines.set_default(),
    }
}

impl Drop for LogCapture {
    fn drop(&mut self) {
        READER.set(None);
    }
}

struct Line;

impl io::Write for Line {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        READER.with_borrow(|truth| {
            if let Some(truth) = truth {
                truth.note(FATE, &String::from_utf8_lossy(line).trim());
            }
        });
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
