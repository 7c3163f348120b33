//! `kcli cluster features`.

use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{RowFields, TableCell, TableColumn, fact};

/// Shows features by name.
pub(crate) async fn run(context: &CommandContext) -> Result {
    let versions = context.admin().await?.api_versions(None).await?;
    let supported = &versions.supported_features;
    let finalized = &versions.finalized_features;
    let mut names: Vec<&String> = supported.keys().chain(finalized.keys()).collect();
    names.sort();
    names.dedup();
    let rows = RowFields::new(|name: &&String| (*name).clone())
        .text("FEATURE", "name", |name| fact(name))
        .number("LEVEL", "level", |name| fact(finalized.get(*name)))
        .json_only("minSupported", |name| {
            fact(supported.get(*name).map(|(min, _)| min))
        })
        .json_only("maxSupported", |name| {
            fact(supported.get(*name).map(|(_, max)| max))
        })
        .column_only(TableColumn::new("SUPPORTED"), |name| {
            let range = supported.get(*name);
            TableCell::optional(range.map(|(min, max)| format!("{min}-{max}")))
        });
    context.output.print(&rows.report(&names))
}
