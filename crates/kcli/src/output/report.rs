//! The result of a command.

use serde::Serialize;
use serde_json::{Value, json};

use super::page::ReportPage;

/// The result of a command, for people and for programs.
#[derive(Debug, Clone)]
pub(crate) struct CommandReport {
    /// The machine-readable form.
    pub(crate) json: Value,
    /// The human-readable form.
    pub(crate) page: ReportPage,
}

impl CommandReport {
    /// A report with both forms.
    pub(crate) fn new(json: &impl Serialize, page: impl Into<ReportPage>) -> Self {
        Self {
            json: to_json(json),
            page: page.into(),
        }
    }

    /// A report with one JSON object for each row.
    pub(crate) fn of_rows(json: Vec<Value>, page: impl Into<ReportPage>) -> Self {
        Self {
            json: Value::Array(json),
            page: page.into(),
        }
    }
}

/// Converts a value to JSON. If that fails, which would be a bug, the result is an error object.
pub(super) fn to_json(value: &impl Serialize) -> Value {
    serde_json::to_value(value)
        .unwrap_or_else(|error| json!({"error": {"message": error.to_string()}}))
}
