//! `kcli registry subject`.

use clap::{Args, Subcommand};
use serde_json::Value;

use super::registry_client::SchemaRegistryClient;
use crate::context::CommandContext;
use crate::failure::Result;
use crate::items::{self, ItemResult};
use crate::output::{RowFields, fact};

/// Verbs on subjects.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// List subjects with their latest version
    #[command(visible_alias = "ls")]
    List {
        /// Include soft-deleted subjects
        #[arg(long)]
        deleted: bool,
    },
    /// List the versions of a subject
    Describe {
        /// The subject
        subject: String,
    },
    /// Delete subjects or one version. Without --permanent this is a soft delete, and records that use the schemas
    /// stay readable
    #[command(visible_alias = "rm")]
    Delete(SubjectDeleteArgs),
}

#[derive(Debug, Args)]
pub(crate) struct SubjectDeleteArgs {
    /// The subjects to delete
    #[arg(required = true, value_name = "SUBJECT")]
    subjects: Vec<String>,
    /// Delete only this version
    #[arg(long, value_name = "N")]
    version: Option<i32>,
    /// Delete permanently, after a soft delete. Records that use these schema IDs can no longer be deserialized
    #[arg(long)]
    permanent: bool,
}

pub(super) async fn run(command: Command, context: &CommandContext) -> Result {
    let registry = SchemaRegistryClient::find(context).await?;
    let rows = RowFields::new(|it: &Value| it["subject"].as_str().unwrap_or_default().to_owned())
        .text("SUBJECT", "subject", |it| fact(&it["subject"]))
        .number("VERSION", "version", |it| fact(&it["version"]))
        .number("ID", "id", |it| fact(&it["id"]))
        .text("TYPE", "schemaType", |it| {
            fact(it["schemaType"].as_str().unwrap_or("AVRO"))
        })
        .text("STATE", "state", |it| {
            fact(if it["deleted"] == true {
                "deleted"
            } else {
                "active"
            })
        });
    let report = match command {
        Command::Delete(wanted) => return delete(&wanted, &registry, context).await,
        Command::List { deleted } => {
            let all = registry
                .get(&["v1", "summaries"], &[("deleted", deleted)])
                .await?;
            let rows = rows.text("COMPATIBILITY", "compatibility", |it| {
                fact(&it["compatibility"])
            });
            rows.report(all.as_array().map_or(&[], Vec::as_slice))
        }
        Command::Describe { subject } => {
            let (flags, mut versions) = ([("deleted", true)], Vec::new());
            let numbers = registry
                .get(&["subjects", &subject, "versions"], &flags)
                .await?;
            for number in numbers.as_array().into_iter().flatten() {
                versions.push(
                    registry
                        .get(
                            &["subjects", &subject, "versions", &number.to_string()],
                            &flags,
                        )
                        .await?,
                );
            }
            rows.wide("GUID", "guid", |it| fact(&it["guid"]))
                .report(&versions)
        }
    };
    context.output.print(&report)
}

async fn delete(
    wanted: &SubjectDeleteArgs,
    registry: &SchemaRegistryClient,
    context: &CommandContext,
) -> Result {
    let number = wanted.version.map(|it| it.to_string());
    if !context.is_dry_run {
        let which = number
            .as_ref()
            .map_or_else(String::new, |it| format!("version {it} of "));
        let how = if wanted.permanent { " permanently" } else { "" };
        context
            .confirm(&format!(
                "delete {which}{}{how}",
                wanted.subjects.join(", ")
            ))
            .await?;
    }
    let mut items = Vec::new();
    for subject in &wanted.subjects {
        let mut path = vec!["subjects", subject, "versions"];
        path.extend(number.as_deref());
        let outcome = match context.is_dry_run {
            true => registry
                .get(&path, &[("deleted", wanted.permanent)])
                .await
                .map(|_| "would be deleted"),
            false => {
                let path = if number.is_some() {
                    &path[..]
                } else {
                    &path[..2]
                };
                let deleted = registry
                    .call(
                        "DELETE",
                        path,
                        &[("permanent", wanted.permanent)],
                        &Value::Null,
                    )
                    .await;
                deleted.map(|_| "deleted")
            }
        };
        items.push(outcome.map_or_else(
            |failure| ItemResult::failed(subject, failure),
            |done| ItemResult::done(subject, done),
        ));
    }
    items::finish(context, "SUBJECT", &items)
}
