//! The report of a drill: printed, and written to JSON and HTML files.

mod figures;
mod html;
mod svg;

use std::path::{Path, PathBuf};

use figures::{all_latencies, by_gap, shown_events};
use lab::check::claims::Verdict;

use super::fields;
use super::outcome::Outcome;
use crate::context::Context;
use crate::exit::Exit;
use crate::failure::{Failure, Result};
use crate::output::{Cell, Column, Page, Report, Table, Tone, note};

/// Prints the outcome, writes the files, and returns the drill's exit code.
pub(super) fn finish(outcome: &Outcome, files: &[PathBuf], context: &Context) -> Result {
    let json = outcome.to_json();
    for path in files {
        write(path, outcome, &json)?;
    }
    context.output.print(&Report::new(&json, page(outcome)))?;
    if let Ok(verdict) = &outcome.verdict {
        verdict
            .samples
            .iter()
            .for_each(|sample| note(&format!("error: {sample}")));
    }
    for path in files {
        context.remark(&format!("report: {}", path.display()));
    }
    match outcome.exit() {
        Exit::Ok if context.interrupt.is_cancelled() => Err(Failure::reported(Exit::Interrupted)),
        Exit::Ok => Ok(()),
        exit => Err(Failure::reported(exit)),
    }
}

fn write(path: &Path, outcome: &Outcome, json: &serde_json::Value) -> Result {
    let text = match path.extension().and_then(|end| end.to_str()) {
        Some("html") => html::page(outcome),
        _ => format!("{json:#}\n"),
    };
    std::fs::write(path, text)
        .map_err(|error| Failure::failed(format!("{}: {error}", path.display())))
}

fn page(outcome: &Outcome) -> Page {
    let exit = outcome.exit();
    let tone = match exit {
        Exit::Ok => Tone::Good,
        Exit::Broken => Tone::Bad,
        _ => Tone::Warn,
    };
    let partitions = fields::partitions(&outcome.strikes, &outcome.ledger);
    let mut page = Page::default()
        .title("timeline")
        .table(fields::events(&outcome.strikes).table(shown_events(outcome)))
        .title("partitions")
        .table(partitions.table(by_gap(outcome)))
        .title("latency in ms")
        .table(latencies(outcome));
    if let Ok(verdict) = &outcome.verdict {
        page = page.title("read back").facts(verdict_facts(verdict));
    }
    page.facts(vec![("verdict", Cell::toned(outcome.sentence(), tone))])
}

/// The counts of a verdict, with failures in red.
pub(super) fn verdict_facts(verdict: &Verdict) -> Vec<(&'static str, Cell)> {
    let bad = |count: u64| match count {
        0 => Cell::toned("0", Tone::Good),
        _ => Cell::toned(count.to_string(), Tone::Bad),
    };
    vec![
        ("acknowledged", Cell::from(verdict.acknowledged.to_string())),
        ("found", Cell::from(verdict.found.to_string())),
        ("lost", bad(verdict.lost)),
        ("duplicated", bad(verdict.duplicated)),
        ("out of order", bad(verdict.out_of_order)),
        ("moved", bad(verdict.moved)),
        ("vanished", bad(verdict.vanished)),
        (
            "written but not acknowledged",
            Cell::from(verdict.unacknowledged_found.to_string()),
        ),
    ]
}

fn latencies(outcome: &Outcome) -> Table {
    let mut table = Table::new(vec![
        Column::new("WHAT"),
        Column::new("WHEN"),
        Column::number("RECORDS"),
        Column::number("P50"),
        Column::number("P99"),
        Column::number("MAX"),
    ]);
    for (what, when, latency) in all_latencies(outcome) {
        let number = |value: f64| match latency.count {
            0 => Cell::from("-"),
            _ => Cell::from(format!("{value:.1}")),
        };
        table.push(
            format!("{what} {when}"),
            vec![
                Cell::from(what),
                Cell::from(when),
                Cell::from(latency.count.to_string()),
                number(latency.p50),
                number(latency.p99),
                number(latency.max),
            ],
        );
    }
    table
}
