//! `kcli registry schema`.

use clap::{Args, Subcommand};
use inspect::schema_text::{LineChange, differences, of_version, plain_reason, readable};
use serde_json::{Value, json};

use super::files::SchemaFile;
use super::registry_client::SchemaRegistryClient;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::output::{CommandReport, ObjectFields, ReportPage, fact, note};

/// Unchanged lines that are shown around a difference.
const CONTEXT_LINES: usize = 3;

/// Verbs on schemas.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Register a schema as the next version of a subject, unless the subject already has it
    #[command(
        after_help = "Examples:\n  kcli registry schema register ciudades-value ciudad.avsc\n  \
                            kcli registry schema register pedidos-value pedido.proto --reference cliente.proto=cliente"
    )]
    Register(SchemaRegisterArgs),
    /// Print a schema
    Get(SchemaGetArgs),
    /// Check whether a schema is compatible with a subject; if not, print the reasons and exit with 1
    Check(SchemaFile),
    /// Show the differences between two versions of a subject
    Diff(SchemaDiffArgs),
}

#[derive(Debug, Args)]
pub(crate) struct SchemaRegisterArgs {
    #[command(flatten)]
    schema: SchemaFile,
    /// Normalize the schema, so that schemas that differ only in insignificant ordering get the same ID
    #[arg(long)]
    normalize: bool,
}

#[derive(Debug, Args)]
pub(crate) struct SchemaGetArgs {
    /// The subject
    #[arg(required_unless_present = "id", conflicts_with = "id")]
    subject: Option<String>,
    /// The schema version
    #[arg(default_value = "latest")]
    version: String,
    /// Print the schema with this schema ID, as found in records, instead of a subject's version
    #[arg(long)]
    id: Option<i32>,
}

#[derive(Debug, Args)]
pub(crate) struct SchemaDiffArgs {
    /// The subject
    subject: String,
    /// The older version [default: the version before the newer one]
    from: Option<i64>,
    /// The newer version [default: the latest]
    to: Option<i64>,
}

pub(super) async fn run(command: Command, context: &CommandContext) -> Result {
    let report = match command {
        Command::Register(register) if context.is_dry_run => {
            check(&register.schema, context).await?
        }
        Command::Register(wanted) => register(&wanted, context).await?,
        Command::Get(wanted) => get(wanted, &SchemaRegistryClient::find(context).await?).await?,
        Command::Check(schema) => check(&schema, context).await?,
        Command::Diff(wanted) => diff(&wanted, &SchemaRegistryClient::find(context).await?).await?,
    };
    context.output.print(&report)
}

async fn register(wanted: &SchemaRegisterArgs, context: &CommandContext) -> Result<CommandReport> {
    let (body, registry) = (
        wanted.schema.body()?,
        SchemaRegistryClient::find(context).await?,
    );
    let path = ["subjects", &wanted.schema.subject, "versions"];
    let flags = [("normalize", wanted.normalize), ("warnings", true)];
    let registered = registry.call("POST", &path, &flags, &body).await;
    let version = match registered {
        Err(failure) if failure.message.contains("is incompatible with") => {
            return Err(verdict(&registry, &wanted.schema.subject, &body)
                .await
                .err()
                .unwrap_or(failure));
        }
        registered => registered?,
    };
    print_warnings(&version);
    let facts = ObjectFields::default()
        .with("subject", "subject", fact(&version["subject"]))
        .with("version", "version", fact(&version["version"]))
        .with("id", "id", fact(&version["id"]))
        .with("type", "schemaType", fact(&body["schemaType"]));
    let (json, shown) = facts.into_parts();
    Ok(CommandReport::new(
        &json,
        ReportPage::default().facts(shown),
    ))
}

async fn check(schema: &SchemaFile, context: &CommandContext) -> Result<CommandReport> {
    let body = schema.body()?;
    verdict(
        &SchemaRegistryClient::find(context).await?,
        &schema.subject,
        &body,
    )
    .await?;
    Ok(CommandReport::new(
        &json!({ "isCompatible": true }),
        format!("{} would accept this schema\n", schema.subject),
    ))
}

/// Names the patterns of the schema that brokers cannot check, on standard error.
fn print_warnings(response: &Value) {
    let warnings = response["warnings"].as_array().into_iter().flatten();
    for warning in warnings.filter_map(Value::as_str) {
        note(&format!("warning: {warning}"));
    }
}

/// Fails with a hint for each reason why the subject would not take the schema.
async fn verdict(registry: &SchemaRegistryClient, subject: &str, body: &Value) -> Result {
    let path = ["compatibility", "subjects", subject, "versions"];
    let verdict = registry
        .call(
            "POST",
            &path,
            &[("verbose", true), ("warnings", true)],
            body,
        )
        .await?;
    print_warnings(&verdict);
    if verdict["is_compatible"] == true {
        return Ok(());
    }
    let messages = verdict["messages"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str);
    Err(messages.map(plain_reason).fold(
        CommandFailure::failed(format!("{subject} does not accept this schema")),
        CommandFailure::hint,
    ))
}

async fn get(wanted: SchemaGetArgs, registry: &SchemaRegistryClient) -> Result<CommandReport> {
    let shown = match (wanted.id, wanted.subject) {
        (Some(id), _) => {
            registry
                .get(&["schemas", "ids", &id.to_string()], &[])
                .await?
        }
        (None, subject) => {
            let path = [
                "subjects",
                &subject.unwrap_or_default(),
                "versions",
                &wanted.version,
            ];
            registry.get(&path, &[]).await?
        }
    };
    Ok(CommandReport::new(
        &shown,
        harmless(&readable(shown["schema"].as_str().unwrap_or_default())),
    ))
}

async fn diff(wanted: &SchemaDiffArgs, registry: &SchemaRegistryClient) -> Result<CommandReport> {
    let subject = wanted.subject.as_str();
    let numbers = registry
        .get(&["subjects", subject, "versions"], &[])
        .await?;
    let numbers = || {
        numbers
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Value::as_i64)
    };
    let to = wanted.to.or(numbers().max()).unwrap_or_default();
    let from = wanted.from.or(numbers().filter(|it| *it < to).max());
    let from = from
        .ok_or_else(|| CommandFailure::failed(format!("{subject} has no version before {to}")))?;
    let text = async |number: i64| {
        let path = ["subjects", subject, "versions", &number.to_string()];
        registry
            .get(&path, &[("deleted", true)])
            .await
            .map(|it| of_version(&it))
    };
    let lines = differences(&text(from).await?, &text(to).await?);
    let (mut shown, mut is_skipping) = (format!("--- version {from}\n+++ version {to}\n"), false);
    for (index, line) in lines.iter().enumerate() {
        let mut around = lines[index.saturating_sub(CONTEXT_LINES)..]
            .iter()
            .take(index.min(CONTEXT_LINES) + CONTEXT_LINES + 1);
        let was_skipping = std::mem::replace(
            &mut is_skipping,
            around.all(|it| it.change == LineChange::Same),
        );
        shown.extend(match line.change {
            _ if is_skipping => ["", "", if was_skipping { "" } else { "...\n" }],
            LineChange::Same => ["  ", &line.text, "\n"],
            LineChange::Removed => ["- ", &line.text, "\n"],
            LineChange::Added => ["+ ", &line.text, "\n"],
        });
    }
    Ok(CommandReport::new(
        &json!({ "subject": subject, "from": from, "to": to, "lines": lines }),
        harmless(&shown),
    ))
}

/// Without characters that a terminal would act on.
fn harmless(text: &str) -> String {
    text.replace(
        |it: char| it.is_control() && !['\n', '\t'].contains(&it),
        "\u{fffd}",
    )
}
