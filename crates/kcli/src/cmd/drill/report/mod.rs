//! The report of a drill: printed, and written to JSON and HTML files.

mod figures;
mod html;
mod svg;

use std::path::{Path, PathBuf};

use figures::{all_latencies, by_gap, shown_events};
use lab::check::claims::ClaimsVerdict;
use lab::check::shares::ShareVerdict;

use super::outcome::DrillOutcome;
use super::{fields, share_group};
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{
    ColorTone, CommandReport, OutputOptions, ReportPage, TableCell, TableColumn, TextTable, note,
};

/// Prints the outcome, writes the files, and returns the drill's exit code.
pub(super) fn finish(
    outcome: &DrillOutcome,
    files: &[PathBuf],
    context: &CommandContext,
) -> Result {
    let json = outcome.to_json();
    for path in files {
        write(path, outcome, &json)?;
    }
    let page =
        selected_table(outcome, &context.output).map_or_else(|| page(outcome), ReportPage::from);
    context.output.print(&CommandReport::new(&json, page))?;
    if let Ok(verdict) = &outcome.verdict {
        verdict
            .samples
            .iter()
            .for_each(|sample| note(&format!("error: {sample}")));
    }
    for sample in outcome.share().iter().flat_map(|share| &share.samples) {
        note(&format!("error: {sample}"));
    }
    for path in files {
        context.remark(&format!("report: {}", path.display()));
    }
    match outcome.exit() {
        ExitReason::Ok if context.interrupt.is_cancelled() => {
            Err(CommandFailure::reported(ExitReason::Interrupted))
        }
        ExitReason::Ok => Ok(()),
        exit => Err(CommandFailure::reported(exit)),
    }
}

fn write(path: &Path, outcome: &DrillOutcome, json: &serde_json::Value) -> Result {
    let text = match path.extension().and_then(|end| end.to_str()) {
        Some("html") => html::page(outcome),
        _ => format!("{json:#}\n"),
    };
    std::fs::write(path, text)
        .map_err(|error| CommandFailure::failed(format!("{}: {error}", path.display())))
}

/// The report's tables and their titles.
fn tables(outcome: &DrillOutcome) -> [(&'static str, TextTable); 3] {
    let events = fields::events(&outcome.injected_faults);
    let partitions = fields::partitions(&outcome.injected_faults, &outcome.ledger);
    [
        ("timeline", events.table(shown_events(outcome))),
        ("partitions", partitions.table(by_gap(outcome))),
        ("latency in ms", latencies(outcome)),
    ]
}

/// The table that has the columns of `--columns`. It is printed alone, because the tables have no column in common.
fn selected_table(outcome: &DrillOutcome, output: &OutputOptions) -> Option<TextTable> {
    tables(outcome)
        .into_iter()
        .map(|(_, table)| table)
        .find(|table| output.columns.is_some() && table.selected(output).is_ok())
}

fn page(outcome: &DrillOutcome) -> ReportPage {
    let exit = outcome.exit();
    let tone = match exit {
        ExitReason::Ok => ColorTone::Good,
        ExitReason::Broken => ColorTone::Bad,
        _ => ColorTone::Warn,
    };
    let mut page = ReportPage::default();
    for (title, table) in tables(outcome) {
        page = page.title(title).table(table);
    }
    if let Ok(verdict) = &outcome.verdict {
        page = page.title("read back").facts(verdict_facts(verdict));
    }
    if let Some(share) = outcome.share() {
        page = page.title("share group").facts(share_facts(share));
    }
    for comparison in &outcome.forecasts {
        let lines = comparison.lines().into_iter();
        page = page
            .title(format!("forecast: {}", comparison.query))
            .facts(lines.map(|(label, text)| (label, text.into())).collect());
    }
    page.facts(vec![(
        "verdict",
        TableCell::toned(outcome.sentence(), tone),
    )])
}

/// The number of violations, in red unless it is 0.
fn bad(count: u64) -> TableCell {
    match count {
        0 => TableCell::toned("0", ColorTone::Good),
        _ => TableCell::toned(count.to_string(), ColorTone::Bad),
    }
}

fn share_facts(share: &ShareVerdict) -> Vec<(&'static str, TableCell)> {
    let plain = |count: u64| TableCell::from(count.to_string());
    vec![
        ("accepted", plain(share.accepted)),
        ("accepted but not confirmed", plain(share.unconfirmed)),
        ("released on purpose", plain(share.released)),
        ("delivered again", plain(share.delivered_again)),
        ("delivered after accept", bad(share.delivered_after_accept)),
        ("lost", bad(share.lost)),
        ("longest pause", TableCell::from(share_group::pause(share))),
    ]
}

/// The counts of a verdict, with failures in red.
pub(super) fn verdict_facts(verdict: &ClaimsVerdict) -> Vec<(&'static str, TableCell)> {
    vec![
        (
            "acknowledged",
            TableCell::from(verdict.acknowledged.to_string()),
        ),
        ("found", TableCell::from(verdict.found.to_string())),
        ("lost", bad(verdict.lost)),
        ("duplicated", bad(verdict.duplicated)),
        ("out of order", bad(verdict.out_of_order)),
        ("moved", bad(verdict.moved)),
        ("vanished", bad(verdict.vanished)),
        (
            "written but not acknowledged",
            TableCell::from(verdict.unacknowledged_found.to_string()),
        ),
    ]
}

fn latencies(outcome: &DrillOutcome) -> TextTable {
    let mut table = TextTable::new(vec![
        TableColumn::new("WHAT"),
        TableColumn::new("WHEN"),
        TableColumn::number("RECORDS"),
        TableColumn::number("P50"),
        TableColumn::number("P99"),
        TableColumn::number("MAX"),
    ]);
    for (what, when, latency) in all_latencies(outcome) {
        let number = |value: f64| match latency.count {
            0 => TableCell::from("-"),
            _ => TableCell::from(format!("{value:.1}")),
        };
        table.push(
            format!("{what} {when}"),
            vec![
                TableCell::from(what),
                TableCell::from(when),
                TableCell::from(latency.count.to_string()),
                number(latency.p50),
                number(latency.p99),
                number(latency.max),
            ],
        );
    }
    table
}
