//! `kcli registry config` and `kcli registry mode`.

use clap::Args;
use clap::builder::PossibleValuesParser;
use serde_json::{Value, json};

use super::ask::Registry;
use crate::context::Context;
use crate::failure::Result;
use crate::output::Report;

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
    /// A subject, or a context as :.NAME: [default: all subjects that have no setting of their own]
    subject: Option<String>,
    /// Take its own setting away
    #[arg(long, conflicts_with = "set")]
    reset: bool,
}

/// Show or set how a new version has to fit the earlier ones.
#[derive(Debug, Args)]
#[command(
    after_help = "backward: consumers with the new version read old records. forward: consumers with the old one \
                        read new records.\nfull: both. _transitive: not only for the latest version, but for all."
)]
pub(crate) struct Config {
    #[command(flatten)]
    scope: Scope,
    /// The new level
    #[arg(long, value_name = "LEVEL", ignore_case = true, value_parser = PossibleValuesParser::new(LEVELS))]
    set: Option<String>,
}

/// Show or set whether changes are taken.
#[derive(Debug, Args)]
pub(crate) struct Mode {
    #[command(flatten)]
    scope: Scope,
    /// The new mode. With import, schemas come with their ids
    #[arg(long, value_name = "MODE", ignore_case = true, value_parser = ["readwrite", "readonly", "import"])]
    set: Option<String>,
    /// Begin an import although there are schemas
    #[arg(long, requires = "set")]
    force: bool,
}

pub(super) async fn config(wanted: Config, context: &Context) -> Result {
    let names = ["config", "compatibility", "compatibilityLevel"];
    apply(names, &wanted.scope, wanted.set, false, context).await
}

pub(super) async fn mode(wanted: Mode, context: &Context) -> Result {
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
    context: &Context,
) -> Result {
    let registry = Registry::find(context).await?;
    let path: Vec<&str> = [route]
        .into_iter()
        .chain(scope.subject.as_deref())
        .collect();
    match new {
        _ if context.is_dry_run => context.remark("nothing is changed; this holds now:"),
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
    context.output.print(&Report::new(
        &json!({ "subject": scope.subject, changed: word }),
        format!("{word}\n"),
    ))
}
