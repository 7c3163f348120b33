//! The output of commands on several items: a row for each item, an error line for each failure, and a matching exit
//! code.

use serde_json::{Map, Value, json};

use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{CommandReport, TableCell, TableColumn, TextTable, note, note_hints};

/// The result for one item.
#[derive(Debug)]
pub(crate) struct ItemResult {
    /// Its name.
    pub(crate) name: String,
    /// The result in words: `created`, `deleted`, `would be created`.
    pub(crate) result: &'static str,
    /// Further values, by column title.
    pub(crate) details: Vec<(&'static str, Value)>,
    /// Why it failed, if it did.
    pub(crate) failure: Option<CommandFailure>,
    is_config: bool,
}

impl ItemResult {
    /// An item that succeeded.
    pub(crate) fn done(name: impl Into<String>, result: &'static str) -> Self {
        Self {
            name: name.into(),
            result,
            details: Vec::new(),
            failure: None,
            is_config: false,
        }
    }

    /// An item that failed.
    pub(crate) fn failed(name: impl Into<String>, failure: CommandFailure) -> Self {
        Self {
            failure: Some(failure),
            ..Self::done(name, "failed")
        }
    }

    /// Marks the item as a config, so that its details are shown like config values.
    #[must_use]
    pub(crate) fn of_config(self) -> Self {
        Self {
            is_config: true,
            ..self
        }
    }

    /// Adds a detail, shown in its own column.
    #[must_use]
    pub(crate) fn with(mut self, column: &'static str, value: impl Into<Value>) -> Self {
        self.details.push((column, value.into()));
        self
    }

    fn to_json(&self) -> Value {
        let mut object = Map::new();
        object.insert("name".to_owned(), json!(self.name));
        object.insert("result".to_owned(), json!(self.result));
        for (column, value) in &self.details {
            object.insert(camel_case(column), value.clone());
        }
        if let Some(failure) = &self.failure {
            object.insert("error".to_owned(), failure.to_json());
        }
        Value::Object(object)
    }
}

/// Prints all items. Fails if one of them failed.
pub(crate) fn finish(
    context: &CommandContext,
    label: &'static str,
    items: &[ItemResult],
) -> Result {
    let failures: Vec<&CommandFailure> = items
        .iter()
        .filter_map(|item| item.failure.as_ref())
        .collect();
    let is_json = context.output.format.is_json();
    if is_json || failures.len() < items.len() {
        let json: Vec<Value> = items.iter().map(ItemResult::to_json).collect();
        context
            .output
            .print(&CommandReport::new(&json, table(label, items)))?;
    }
    for failure in &failures {
        note(&format!("error: {}", failure.message));
        note_hints(failure);
    }
    let Some(first) = failures.first() else {
        return Ok(());
    };
    let is_same = failures.iter().all(|failure| failure.exit == first.exit);
    Err(CommandFailure::reported(if is_same {
        first.exit
    } else {
        ExitReason::Failed
    }))
}

/// The items that succeeded. Failures are printed to standard error.
fn table(label: &'static str, items: &[ItemResult]) -> TextTable {
    let done: Vec<&ItemResult> = items.iter().filter(|item| item.failure.is_none()).collect();
    let mut details: Vec<&'static str> = Vec::new();
    for (column, _) in done.iter().flat_map(|item| &item.details) {
        if !details.contains(column) {
            details.push(column);
        }
    }
    let mut columns = vec![TableColumn::new(label)];
    columns.extend(details.iter().map(|column| TableColumn::new(column)));
    columns.push(TableColumn::new("RESULT"));
    let mut table = TextTable::new(columns);
    for item in done {
        let mut row = vec![TableCell::from(item.name.as_str())];
        let detail = |column| item.details.iter().find(|(name, _)| *name == column);
        let cells = details.iter().map(|column| detail(*column));
        row.extend(
            cells.map(|found| found.map_or_else(|| TableCell::from("-"), |(_, v)| item.cell(v))),
        );
        row.push(TableCell::from(item.result));
        table.push(item.name.as_str(), row);
    }
    table
}

impl ItemResult {
    fn cell(&self, value: &Value) -> TableCell {
        match value {
            Value::String(text) if self.is_config => TableCell::config(&self.name, Some(text)),
            other => TableCell::of(other),
        }
    }
}

/// The JSON key for a column title: `LOG START` becomes `logStart`.
fn camel_case(column: &str) -> String {
    let words = column.split([' ', '-']).enumerate().map(|(i, word)| {
        let lower = word.to_lowercase();
        match i {
            0 => lower,
            _ => lower[..1].to_uppercase() + &lower[1..],
        }
    });
    words.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_item_carries_its_error_in_json() {
        let failure = CommandFailure::failed("topic a: it broke");
        let json = ItemResult::failed("a", failure).to_json();
        assert_eq!(json["result"], "failed");
        assert_eq!(json["error"]["message"], "topic a: it broke");
    }

    #[test]
    fn items_may_have_different_details() {
        let items = [
            ItemResult::done("a", "moved").with("TO", json!([1, 2])),
            ItemResult::done("b", "is there"),
        ];
        let table = table("PARTITION", &items);
        assert_eq!(table.rows[0][1], TableCell::from("1,2"));
        assert_eq!(table.rows[1][1], TableCell::from("-"));
    }

    #[test]
    fn columns_are_camel_case_keys() {
        assert_eq!(camel_case("PARTITIONS"), "partitions");
        assert_eq!(camel_case("LOG START"), "logStart");
    }
}
