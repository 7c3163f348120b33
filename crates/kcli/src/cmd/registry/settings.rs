//! `kcli registry config` and `kcli registry mode`.

use clap::Args;
use clap::builder::PossibleValuesParser;
use serde_json::{Value, json};

use super::registry_client::SchemaRegistryClient;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::CommandReport;

const LEVELS: [&str; 7] = [
    "backward",
    "backward_transitive",
    "forward",
    "forward_transitive",
    "full",
    "full_transitive",
    "none",
];

/// Whose setting it is.
#[derive(Debug, Args)]
struct Scope {
    /// A subject, or a context as :.NAME: [default: the global setting, for subjects without their own]
    subject: Option<String>,
    /// Remove the setting of the subject or context
    #[arg(long, conflicts_with = "set")]
    reset: bool,
}

/// Show or set the schema compatibility level.
#[derive(Debug, Args)]
#[command(
    after_help = "backward: consumers with the new schema can read old records.\nforward: consumers with the old schema \
                        can read new records.\nfull: both.\nThe _transitive levels check all earlier versions, not only the latest."
)]
pub(crate) struct Config {
    #[command(flatten)]
    scope: Scope,
    /// The new compatibility level
    #[arg(long, value_name = "LEVEL", ignore_case = true, value_parser = PossibleValuesParser::new(LEVELS))]
    set: Option<String>,
}

/// Show or set the registry mode: read-write, read-only or import.
#[derive(Debug, Args)]
pub(crate) struct RegistryModeArgs {
    #[command(flatten)]
    scope: Scope,
    /// The new mode. In import mode, schemas are registered with their existing IDs
    #[arg(long, value_name = "MODE", ignore_case = true, value_parser = ["readwrite", "readonly", "import"])]
    set: Option<String>,
    /// Switch to import mode even if schemas already exist
    #[arg(long, requires = "set")]
    force: bool,
}

pub(super) async fn config(wanted: Config, context: &CommandContext) -> Result {
    let names = ["config", "compatibility", "compatibilityLevel"];
    apply(names, &wanted.scope, wanted.set, false, context).await
}

pub(super) async fn mode(wanted: RegistryModeArgs, context: &CommandContext) -> Result {
    apply(
        ["mode"; 3],
        &wanted.scope,
        wanted.set,
        wanted.force,
        context,
    )
    .await
}

/// Changes the setting if that is asked for, and prints what holds. The names are those of the route, and of the field in
/// a change and in an answer.
async fn apply(
    [route, changed, answered]: [&str; 3],
    scope: &Scope,
    new: Option<String>,
    is_forced: bool,
    context: &CommandContext,
) -> Result {
    let registry = SchemaRegistryClient::find(context).await?;
    let path: Vec<&str> = [route]
        .into_iter()
        .chain(scope.subject.as_deref())
        .collect();
    match new {
        _ if context.is_dry_run => context.remark("nothing was changed; the current setting is:"),
        Some(new) => drop(
            registry
                .call(
                    "PUT",
                    &path,
                    &[("force", is_forced)],
                    &json!({ changed: new }),
                )
                .await?,
        ),
        None if scope.reset => drop(registry.call("DELETE", &path, &[], &Value::Null).await?),
        None => {}
    }
    let now = registry.get(&path, &[("defaultToGlobal", true)]).await?;
    let word = now[answered].as_str().unwrap_or_default();
    context.output.print(&CommandReport::new(
        &json!({ "subject": scope.subject, changed: word }),
        format!("{word}\n"),
    ))
}
