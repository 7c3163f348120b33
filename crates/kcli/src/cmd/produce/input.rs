//! Reads lines on a thread, because standard input cannot be read asynchronously.
//!
//! Files are first checked to their end, so that a mistake in the last line is found before any
//! record is sent. Pipes and terminals can be read only once and are not checked.

use std::fs::File;
use std::io::{BufReader, Read, Seek as _, SeekFrom, Write as _};
use std::os::fd::AsFd as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use config::text::DecodingReader;
use tokio::sync::mpsc;

use super::foreign;
use super::lines::DelimitedReader;
use super::record_builder::LineRecordBuilder;
use super::source_lines::SourceLine;
use crate::failure::{CommandFailure, Result};
use crate::output::note;
use crate::text_file;

/// The largest number of chunks that are read ahead of the producer.
const CHUNKS_AHEAD: usize = 16;
const READ_BYTES: usize = 256 * 1024;
const STDIN: &str = "standard input";

/// A source of lines.
#[derive(Debug)]
pub(super) enum ProduceInput {
    /// Standard input, if it is a pipe or a terminal.
    Stdin,
    /// An open file with its name.
    File(File, String),
}

impl ProduceInput {
    /// Standard input. If the shell has redirected it from a file, it is read like that file.
    fn stdin() -> Self {
        let descriptor = std::io::stdin().as_fd().try_clone_to_owned();
        match descriptor.map(File::from) {
            Ok(file) if is_plain(&file) => Self::File(file, STDIN.to_owned()),
            _ => Self::Stdin,
        }
    }

    /// Opens files before anything is sent; standard input if there are none, and for `-`.
    pub(super) fn open_all(files: &[PathBuf]) -> Result<Vec<Self>> {
        if files.is_empty() {
            return Ok(vec![Self::stdin()]);
        }
        let open = |path: &PathBuf| match path.as_os_str() == "-" {
            true => Ok(Self::stdin()),
            false => Self::open(path),
        };
        files.iter().map(open).collect()
    }

    fn open(path: &Path) -> Result<Self> {
        let name = path.display().to_string();
        let failure =
            |error: &dyn std::fmt::Display| CommandFailure::usage(format!("{name}: {error}"));
        let file = text_file::open(path).map_err(|error| failure(&error))?;
        if file.metadata().is_ok_and(|found| found.is_dir()) {
            return Err(failure(&"is a directory, not a file"));
        }
        Ok(Self::File(file, name))
    }
}

/// Whether it is a regular file, which can be read twice.
fn is_plain(file: &File) -> bool {
    file.metadata().is_ok_and(|found| found.is_file())
}

/// Consecutive lines of one source, or the reason why reading ended.
#[derive(Debug)]
pub(super) struct InputChunk {
    pub(super) source: Arc<str>,
    /// The number of the first line, from 1.
    pub(super) first_line: usize,
    pub(super) lines: Result<Vec<Bytes>>,
}

/// Options for reading.
#[derive(Debug)]
pub(super) struct InputOptions {
    /// The bytes that end a record.
    pub(super) delimiter: Vec<u8>,
    /// Whether records are typed on a terminal, so that a prompt is shown.
    pub(super) is_prompting: bool,
    /// Whether remarks are suppressed.
    pub(super) is_quiet: bool,
}

/// Starts the thread. It ends with the input, or when the receiver is dropped.
pub(super) fn start(
    inputs: Vec<ProduceInput>,
    reading: InputOptions,
    events: Arc<LineRecordBuilder>,
) -> mpsc::Receiver<InputChunk> {
    let (sender, receiver) = mpsc::channel(CHUNKS_AHEAD);
    std::thread::spawn(move || {
        for input in &inputs {
            if let ProduceInput::File(file, name) = input
                && is_plain(file)
                && let Err(failure) = reading.check(file, name, &events)
            {
                let refused = InputChunk {
                    source: name.as_str().into(),
                    first_line: 1,
                    lines: Err(failure),
                };
                // The receiver is dropped after Ctrl-C.
                drop(sender.blocking_send(refused));
                return;
            }
        }
        for input in inputs {
            let went_on = match input {
                ProduceInput::Stdin => {
                    let stdin = std::io::stdin().lock();
                    let reader = BufReader::with_capacity(READ_BYTES, DecodingReader::new(stdin));
                    reading.send(reader, STDIN, reading.is_prompting, &sender)
                }
                ProduceInput::File(file, name) => {
                    reading.send(decoded(&file), &name, false, &sender)
                }
            };
            if !went_on {
                return;
            }
        }
    });
    receiver
}

fn decoded(file: &File) -> BufReader<impl Read> {
    BufReader::with_capacity(READ_BYTES, DecodingReader::new(file))
}

impl InputOptions {
    /// Checks every line of a file, and returns to its start.
    fn check(&self, mut file: &File, name: &str, events: &LineRecordBuilder) -> Result {
        let trouble = |error: std::io::Error| CommandFailure::failed(format!("{name}: {error}"));
        let start = file.stream_position().map_err(trouble)?;
        let mut lines = DelimitedReader::new(decoded(file), &self.delimiter);
        let (mut count, mut has_returns) = (0, false);
        while let Some((first, some)) = lines.next_lines().map_err(trouble)? {
            for (line, number) in some.into_iter().zip(first..) {
                if number == 1 {
                    self.look_at_first(&line, name)?;
                }
                count = number;
                has_returns = line.contains(&b'\r');
                events.check(line).map_err(|failure| {
                    let source_line = SourceLine::new(name, number);
                    let failure = failure
                        .at(&source_line)
                        .hint_if(has_returns.then(old_lines));
                    failure.hint("nothing was written")
                })?;
            }
        }
        // A file with single carriage returns may be one event on purpose: HL7 messages look like that.
        if count == 1 && has_returns && !self.is_quiet {
            note(&format!("note: {name} is a single record; {}", old_lines()));
        }
        file.seek(SeekFrom::Start(start)).map_err(trouble)?;
        Ok(())
    }

    /// Refuses a binary file where lines are expected.
    fn look_at_first(&self, line: &[u8], name: &str) -> Result {
        if self.delimiter != b"\n" {
            return Ok(());
        }
        if let Some(failure) = foreign::error(line, name) {
            return Err(failure.hint("nothing was written"));
        }
        if let Some(remark) = foreign::remark(line, name).filter(|_| !self.is_quiet) {
            note(&remark);
        }
        Ok(())
    }

    /// Sends a chunk whenever reading on would block. `false` if the receiver was dropped.
    fn send(
        &self,
        reader: BufReader<impl Read>,
        source: &str,
        is_prompting: bool,
        sender: &mpsc::Sender<InputChunk>,
    ) -> bool {
        let source: Arc<str> = source.into();
        let mut lines = DelimitedReader::new(reader, &self.delimiter);
        loop {
            if is_prompting {
                prompt();
            }
            let (first_line, lines) = match lines.next_lines() {
                Ok(Some((first, lines))) => (first, Ok(lines)),
                Ok(None) => break,
                Err(error) => (1, Err(CommandFailure::failed(format!("{source}: {error}")))),
            };
            let is_end = lines.is_err();
            let source = Arc::clone(&source);
            let chunk = InputChunk {
                source,
                first_line,
                lines,
            };
            if sender.blocking_send(chunk).is_err() || is_end {
                return false;
            }
        }
        if is_prompting {
            note("");
        }
        true
    }
}

fn old_lines() -> String {
    r"if its lines end in a carriage return (CR) only, add -D '\r'".to_owned()
}

fn prompt() {
    let mut stderr = std::io::stderr().lock();
    // A failure to write the prompt does not end reading.
    drop(stderr.write_all(b">").and_then(|()| stderr.flush()));
}
