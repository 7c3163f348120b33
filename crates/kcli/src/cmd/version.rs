//! `kcli version`.

use serde_json::json;

use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::CommandReport;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Prints the version.
pub(crate) fn run(context: &CommandContext) -> Result {
    let page = format!("kcli {VERSION}\n");
    context
        .output
        .print(&CommandReport::new(&json!({ "version": VERSION }), page))
}
