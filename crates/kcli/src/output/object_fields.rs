//! A single object whose fields are defined once, with a label for people and a JSON key for programs.

use serde_json::{Map, Value};

use super::rows::FieldValue;
use super::table::TableCell;

/// The fields of an object, in the order in which they are shown.
#[derive(Debug, Default)]
pub(crate) struct ObjectFields {
    json: Map<String, Value>,
    shown: Vec<(&'static str, TableCell)>,
}

impl ObjectFields {
    /// Adds a field.
    #[must_use]
    pub(crate) fn with(mut self, label: &'static str, key: &str, fact: FieldValue) -> Self {
        let (json, cell) = fact.into_parts();
        self.json.insert(key.to_owned(), json);
        self.shown.push((label, cell));
        self
    }

    /// Adds a field that is in JSON only.
    #[must_use]
    pub(crate) fn json_only(mut self, key: &str, fact: FieldValue) -> Self {
        self.json.insert(key.to_owned(), fact.into_parts().0);
        self
    }

    /// Adds a line for people only, as other fields have its content in JSON.
    #[must_use]
    pub(crate) fn shown_only(mut self, label: &'static str, cell: impl Into<TableCell>) -> Self {
        self.shown.push((label, cell.into()));
        self
    }

    /// The JSON object, and the lines for people.
    pub(crate) fn into_parts(self) -> (Value, Vec<(&'static str, TableCell)>) {
        (Value::Object(self.json), self.shown)
    }
}
