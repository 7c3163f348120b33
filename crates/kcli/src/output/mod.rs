//! Prints results: tables for people, JSON and other formats for programs.
//!
//! A command makes a [`CommandReport`], and `-o` decides how it is printed. Standard output carries data and nothing else.
//! Hints, progress and errors of single items go to standard error.

mod color;
mod csv;
mod escape;
mod format;
mod object_fields;
mod page;
mod report;
mod rows;
mod table;
mod wrap;
pub(crate) mod yaml;

use std::io::{self, Write};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use serde_json::{Value, json};

pub(crate) use color::{ColorChoice, ColorTone};
pub(crate) use escape::{OutputDevice, printable};
pub(crate) use format::{OutputFormat, OutputOptions};
pub(crate) use object_fields::ObjectFields;
pub(crate) use page::ReportPage;
pub(crate) use report::CommandReport;
pub(crate) use rows::{FieldValue, RowFields, fact};
pub(crate) use table::{TableCell, TableColumn, TextTable};
pub(crate) use wrap::padded;

use crate::failure::{CommandFailure, Result};

impl OutputOptions {
    /// Prints a report to standard output.
    ///
    /// # Errors
    /// `--columns` names a column that is not there, or standard output is closed.
    pub(crate) fn print(&self, report: &CommandReport) -> Result {
        let text = self.text(report)?;
        match self.format {
            // A page escapes its parts before it adds colours.
            OutputFormat::Table | OutputFormat::Wide => write_stdout_unescaped(text.as_bytes()),
            _ => write_stdout(text.as_bytes()),
        }
    }

    /// The text that is printed for a report.
    fn text(&self, report: &CommandReport) -> Result<String> {
        match self.format {
            OutputFormat::Json => Ok(format!("{:#}\n", report.json)),
            OutputFormat::Jsonl => Ok(lines_of(&report.json)),
            OutputFormat::Yaml => Ok(yaml::text(&report.json)),
            OutputFormat::Table | OutputFormat::Wide => report.page.text(self),
            OutputFormat::Csv => match report.page.main_table() {
                Some(table) => Ok(csv::text(&table.selected(self)?, self.has_header)),
                None => Ok(csv::facts(&report.page)),
            },
            OutputFormat::Name => match report.page.main_table() {
                Some(table) => Ok(table.names()),
                None => Ok(String::new()),
            },
        }
    }

    /// Prints a failure: a sentence with hints to standard error, and with `-o json` an object to standard output, so
    /// that it is always valid JSON.
    pub(crate) fn print_failure(&self, failure: &CommandFailure) {
        if failure.is_reported {
            return;
        }
        if self.format.is_json() {
            let error = json!({ "error": failure.to_json() });
            let text = match self.format {
                OutputFormat::Json => format!("{error:#}\n"),
                _ => format!("{error}\n"),
            };
            // If the pipe is closed, there is no reader for the failure either.
            drop(write_stdout(text.as_bytes()));
        }
        note(&format!("error: {}", failure.message));
        note_hints(failure);
    }
}

fn lines_of(json: &Value) -> String {
    match json {
        Value::Array(items) => items.iter().map(|item| format!("{item}\n")).collect(),
        other => format!("{other}\n"),
    }
}

/// Writes data to standard output, and flushes it. A terminal gets control characters as escapes.
///
/// # Errors
/// Standard output cannot be written. A closed pipe is returned as [`closed_pipe`] says.
pub(crate) fn write_stdout(bytes: &[u8]) -> Result {
    write_stdout_unescaped(&OutputDevice::of_stdout().text(bytes))
}

/// As [`write_stdout`], for output with intended control characters, in which the caller has escaped all data.
///
/// # Errors
/// As [`write_stdout`].
pub(crate) fn write_stdout_unescaped(bytes: &[u8]) -> Result {
    let mut stdout = io::stdout().lock();
    stdout
        .write_all(bytes)
        .and_then(|()| stdout.flush())
        .map_err(|error| closed_pipe(&error))
}

/// Writes text that may have names from clients to standard output, with control characters escaped.
///
/// # Errors
/// As [`write_stdout`].
pub(crate) fn print_text(text: &str) -> Result {
    write_stdout(printable(text, &['\n', '\t']).as_bytes())
}

/// The failure for an error of standard output. A closed pipe ends the program with exit code 0: the reader, such as
/// `head`, needs no more.
pub(crate) fn closed_pipe(error: &io::Error) -> CommandFailure {
    match error.kind() {
        io::ErrorKind::BrokenPipe => CommandFailure::reported(crate::exit::ExitReason::Ok),
        _ => CommandFailure::failed(format!("standard output: {error}")),
    }
}

/// Checks whether the reader of standard output, such as `head`, has closed the pipe. Without this a command that
/// waits for more events would only notice at its next write.
///
/// # Errors
/// As [`closed_pipe`].
pub(crate) fn check_reader() -> Result {
    let stdout = io::stdout();
    let mut polled = [PollFd::new(&stdout, PollFlags::empty())];
    let at_once = Timespec::default();
    let is_gone =
        poll(&mut polled, Some(&at_once)).is_ok() && polled[0].revents().contains(PollFlags::ERR);
    match is_gone {
        true => Err(closed_pipe(&io::ErrorKind::BrokenPipe.into())),
        false => Ok(()),
    }
}

/// Prints a line to standard error, and ignores failures.
pub(crate) fn note(line: &str) {
    drop(writeln!(
        io::stderr().lock(),
        "{}",
        printable(line, &['\n', '\t'])
    ));
}

/// Prints what can be done about a failure, below the failure itself.
pub(crate) fn note_hints(failure: &CommandFailure) {
    for hint in &failure.hints {
        note(&format!("  hint: {hint}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output(format: OutputFormat) -> OutputOptions {
        OutputOptions {
            format,
            columns: None,
            has_header: true,
            is_colored: false,
            width: None,
        }
    }

    fn report() -> CommandReport {
        let mut table = TextTable::new(vec![TableColumn::new("TOPIC"), TableColumn::wide("ID")]);
        table.push(
            "cities",
            vec![TableCell::from("cities"), TableCell::from("x,y")],
        );
        CommandReport::new(&json!([{"name": "cities", "id": "x,y"}]), table)
    }

    #[test]
    fn every_format_shows_the_same_facts() {
        for (format, expected) in [
            (OutputFormat::Table, "TOPIC\ncities\n"),
            (OutputFormat::Wide, "TOPIC   ID\ncities  x,y\n"),
            (
                OutputFormat::Jsonl,
                "{\"name\":\"cities\",\"id\":\"x,y\"}\n",
            ),
            (OutputFormat::Csv, "TOPIC,ID\ncities,\"x,y\"\n"),
            (OutputFormat::Name, "cities\n"),
            (OutputFormat::Yaml, "- name: cities\n  id: \"x,y\"\n"),
        ] {
            let text = output(format).text(&report()).expect("prints");
            assert_eq!(text, expected, "{format:?}");
        }
    }

    #[test]
    fn columns_are_chosen_by_name() {
        let mut output = output(OutputFormat::Table);
        output.columns = Some(vec!["id".to_owned()]);
        assert_eq!(output.text(&report()).expect("prints"), "ID\nx,y\n");
        output.columns = Some(vec!["idd".to_owned()]);
        let failure = output.text(&report()).expect_err("no such column");
        assert!(failure.message.contains("idd"), "{}", failure.message);
    }
}
