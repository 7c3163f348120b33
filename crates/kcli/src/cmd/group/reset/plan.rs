//! Shows the offsets before and after a reset.

use inspect::groups::OffsetChange;
use serde_json::Value;

use crate::output::{ColorTone, RowFields, TableCell, TableColumn, TextTable, fact};

/// The fields of a partition's row.
fn rows<'a>() -> RowFields<'a, OffsetChange> {
    RowFields::new(|change: &OffsetChange| change.partition.to_string())
        .text("TOPIC", "topic", |change| fact(&*change.partition.topic))
        .number("PARTITION", "partition", |change| {
            fact(change.partition.partition)
        })
        .number("BEFORE", "before", |change| fact(change.before))
        .number("AFTER", "after", |change| fact(change.after))
        .json_only("wanted", |change| {
            fact(change.wanted.unwrap_or(change.after))
        })
        .json_only("logStart", |change| fact(change.log.0))
        .json_only("logEnd", |change| fact(change.log.1))
        .column_only(TableColumn::number("CHANGE"), |change| {
            TableCell::optional(change.distance().map(|count| format!("{count:+}")))
        })
        .column_only(TableColumn::number("LAG"), |change| {
            TableCell::from((change.log.1 - change.after).max(0).to_string())
        })
        .column_only(TableColumn::new("REMARK"), |change| match change.wanted {
            Some(_) => TableCell::toned(change.remark(), ColorTone::Warn),
            None => TableCell::from(change.remark()),
        })
}

/// For people.
pub(super) fn table(changes: &[OffsetChange]) -> TextTable {
    rows().table(changes)
}

/// For programs, with the result.
pub(super) fn json(change: &OffsetChange, result: &str) -> Value {
    rows().json_only("result", |_| fact(result)).object(change)
}
