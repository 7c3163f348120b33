//! The result of a measurement.

use serde_json::json;

use super::meter::ThroughputMeter;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{CommandReport, FieldValue, RowFields, TableCell, TableColumn, fact};

/// Prints the result as a table with one row, so that CSV works, too.
pub(super) fn print(
    what: &'static str,
    meter: &ThroughputMeter,
    context: &CommandContext,
) -> Result {
    let seconds = meter.started.elapsed().as_secs_f64().max(1e-9);
    #[expect(clippy::cast_precision_loss, reason = "rates for people")]
    let (rate, mb_rate) = (
        meter.count as f64 / seconds,
        meter.bytes as f64 / 1e6 / seconds,
    );
    let histogram = &meter.latency_us;
    #[expect(clippy::cast_precision_loss, reason = "milliseconds for people")]
    let at = |percentile: f64| histogram.value_at_percentile(percentile) as f64 / 1000.0;
    #[expect(clippy::cast_precision_loss, reason = "milliseconds for people")]
    let max = histogram.max() as f64 / 1000.0;
    let mut rows = RowFields::new(|_: &&ThroughputMeter| what.to_owned())
        .text("TEST", "test", |_| fact(what))
        .number("EVENTS", "events", |meter| fact(meter.count))
        .number("FAILED", "failed", |meter| fact(meter.failed))
        .json_only("bytes", |meter| fact(meter.bytes))
        .number("SECONDS", "seconds", |_| rounded(seconds, 2))
        .number("EVENTS/S", "eventsPerSecond", |_| rounded(rate, 0))
        .number("MB/S", "megabytesPerSecond", |_| rounded(mb_rate, 2));
    if !histogram.is_empty() {
        let percentiles = [
            ("P50 MS", 50.0),
            ("P95 MS", 95.0),
            ("P99 MS", 99.0),
            ("P99.9 MS", 99.9),
        ];
        for (title, percentile) in percentiles {
            rows = rows.column_only(TableColumn::number(title), move |_| {
                TableCell::from(format!("{:.2}", at(percentile)))
            });
        }
        rows = rows
            .column_only(TableColumn::number("MAX MS"), |_| {
                TableCell::from(format!("{max:.2}"))
            })
            .json_only("latencyMs", |_| {
                fact(json!({
                    "mean": histogram.mean() / 1000.0,
                    "p50": at(50.0), "p90": at(90.0), "p95": at(95.0), "p99": at(99.0),
                    "p999": at(99.9), "max": max,
                }))
            });
    }
    let report = CommandReport::new(&rows.object(&meter), rows.table([&meter]));
    context.output.print(&report)
}

/// A number that tables show with this many decimal places.
fn rounded(number: f64, digits: usize) -> FieldValue {
    fact(number).shown(format!("{number:.digits$}"))
}
