//! Reads the schemas of records, for `consume` and `produce`: from the cluster's own registry, or from any
//! Confluent-compatible one.

use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;
use config::Properties;
use inspect::schema_records::{
    HttpSchemaRegistry, SchemaEncoder, SchemaLookupResult, SchemaSource, refuse_encoding_rules,
};
use schemas::wire::SchemaId;
use schemas::{ParsedSchema, SchemaDependency, SchemaFormat};
use serde::Deserialize;
use serde_json::Value;

use super::registry_client::SchemaRegistryClient;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::local_system::registry_properties;

/// The limits for all that one schema references, directly or not. Raudal's registry has the same.
const REFERENCE_COUNT_MAX: usize = 500;
const REFERENCE_BYTES_MAX: usize = 4 << 20;
/// The registry's `error_code` for an unknown schema ID. A wrong URL has the same HTTP status, but not this code.
const SCHEMA_NOT_FOUND: u16 = 40403;

/// The options that select a schema registry.
#[derive(Debug, Default, Args)]
pub(crate) struct RegistryLocationArgs {
    /// The comma-separated URLs of a Confluent-compatible schema registry [default: schema.registry.url, or else the cluster's own registry]
    #[arg(long, value_name = "URL")]
    registry_url: Option<String>,
    /// A properties file with schema.registry.url, basic.auth.user.info, bearer.auth.token or schema.registry.ssl.* [default: the file of --command-config, or else the profile]
    #[arg(long, value_name = "FILE")]
    registry_config: Option<PathBuf>,
}

impl RegistryLocationArgs {
    /// The registry's settings. They all come from one source, so that credentials reach only their own registry.
    fn properties(&self, context: &CommandContext) -> Result<Properties> {
        let file = self.registry_config.as_deref();
        let file = file.or(context.properties_file.as_deref());
        let properties = file
            .map(registry_properties)
            .transpose()?
            .unwrap_or_default();
        let has_options = self.registry_url.is_some() || self.registry_config.is_some();
        if has_options || properties.get("schema.registry.url").is_some() {
            Ok(properties)
        } else {
            Ok(context.profile_registry.clone())
        }
    }

    /// Refuses these options in a command that reads no schemas. `needed` names the option that would make it do so.
    pub(crate) fn refuse_without(&self, needed: &str) -> Result {
        let option = match (&self.registry_url, &self.registry_config) {
            (Some(_), _) => "--registry-url",
            (_, Some(_)) => "--registry-config",
            (None, None) => return Ok(()),
        };
        Err(CommandFailure::usage(format!("{option} requires {needed}")))
    }
}

/// A connection to a schema registry.
#[derive(Debug)]
pub(crate) struct SchemaReader(Transport);

#[derive(Debug)]
enum Transport {
    Broker(SchemaRegistryClient),
    Http(Box<HttpSchemaRegistry>),
}

/// A schema as the registry's API returns it.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct SchemaResponse {
    /// Absent in the response to a lookup by ID.
    id: Option<i32>,
    /// Absent for Avro.
    schema_type: Option<String>,
    schema: String,
    references: Option<Vec<Reference>>,
    #[serde(default)]
    rule_set: Value,
}

impl SchemaResponse {
    fn new(status: u16, body: Value) -> Result<Self> {
        let exit = match status {
            200 => {
                let malformed = |error| format!("the response is not a schema: {error}");
                let response = serde_json::from_value(body).map_err(malformed);
                return response.map_err(|reason| registry_failure(ExitReason::Failed, &reason));
            }
            401 | 403 => ExitReason::Denied,
            500.. => ExitReason::Unreachable,
            _ => ExitReason::Failed,
        };
        let message = body["message"].as_str().map(str::to_owned);
        let message = message.unwrap_or_else(|| format!("HTTP status {status}"));
        Err(registry_failure(exit, &message))
    }

    fn has_encoding_rules(&self) -> bool {
        let mut rules = self.rule_set["encodingRules"]
            .as_array()
            .into_iter()
            .flatten();
        rules.any(|rule| rule["disabled"].as_bool() != Some(true))
    }
}

#[derive(Debug, Deserialize)]
struct Reference {
    name: String,
    subject: String,
    version: i32,
}

impl SchemaReader {
    /// Connects, so that a wrong address or password is found before any record is read or written.
    pub(crate) async fn connect(
        location: &RegistryLocationArgs,
        context: &CommandContext,
    ) -> Result<Self> {
        let properties = location.properties(context)?;
        let urls = location.registry_url.as_deref();
        let Some(urls) = urls.or(properties.get("schema.registry.url")) else {
            location.refuse_without("--registry-url, or schema.registry.url in the file")?;
            let other = "to use another schema registry, add --registry-url URL";
            let client = Box::pin(SchemaRegistryClient::find(context)).await;
            let client = client.map_err(|failure| failure.hint(other))?;
            return Ok(Self(Transport::Broker(client)));
        };
        let timeout = context.settings.client.request_timeout;
        let registry = HttpSchemaRegistry::new(urls, &properties, timeout);
        let registry = registry.map_err(|reason| registry_failure(ExitReason::Usage, &reason))?;
        let reader = Self(Transport::Http(Box::new(registry)));
        if let (401, _) = reader.send(&["schemas", "types"], &[]).await? {
            let failure = registry_failure(ExitReason::Denied, "authentication failed");
            return Err(failure
                .hint("set basic.auth.user.info=USER:PASSWORD in the file of --registry-config"));
        }
        Ok(reader)
    }

    /// The encoder for a version of a subject; the latest unless a number is given.
    pub(crate) async fn encoder(
        &self,
        subject: &str,
        version: Option<u32>,
    ) -> Result<SchemaEncoder> {
        let version = version.map_or_else(|| "latest".to_owned(), |number| number.to_string());
        let path = ["subjects", subject, "versions", &version];
        let response = self.get(&path, &[]).await?;
        let id = response.id;
        let id = id.ok_or_else(|| CommandFailure::failed("the registry returned no schema ID"))?;
        let schema = self.parse(SchemaId::Number(id), response, subject).await?;
        let schema = schema.map_err(CommandFailure::failed)?;
        Ok(SchemaEncoder { id, schema })
    }

    /// The outer error is a failure to fetch a reference, and the inner one a fault of the schema itself.
    async fn parse(
        &self,
        id: SchemaId,
        response: SchemaResponse,
        subject: &str,
    ) -> Result<SchemaLookupResult> {
        if let Err(reason) = refuse_encoding_rules(id, response.has_encoding_rules()) {
            return Ok(Err(reason));
        }
        let name = response.schema_type.as_deref().unwrap_or("AVRO");
        let Some(format) = SchemaFormat::named(name) else {
            return Ok(Err(format!("the schema type {name} is not supported")));
        };
        let dependencies = self.dependencies(response.references, subject).await?;
        let parsed = ParsedSchema::parse(format, &response.schema, &dependencies);
        let invalid = |error| format!("schema {id} is invalid: {error}");
        Ok(parsed.map(Arc::new).map_err(invalid))
    }

    /// Fetches the referenced schemas, and returns each after those that it references itself.
    async fn dependencies(
        &self,
        references: Option<Vec<Reference>>,
        subject: &str,
    ) -> Result<Vec<SchemaDependency>> {
        enum Step {
            Fetch(Reference),
            Add(SchemaDependency),
        }

        let push = |steps: &mut Vec<Step>, references: Option<Vec<Reference>>, parent: &str| {
            for mut reference in references.into_iter().flatten().rev() {
                reference.subject = in_context_of(parent, &reference.subject);
                steps.push(Step::Fetch(reference));
            }
        };
        let (mut steps, mut found) = (Vec::new(), Vec::new());
        let (mut names, mut size_bytes) = (HashSet::new(), 0);
        push(&mut steps, references, subject);
        while let Some(step) = steps.pop() {
            let Reference {
                name,
                subject,
                version,
            } = match step {
                Step::Fetch(reference) if names.insert(reference.name.clone()) => reference,
                Step::Fetch(_) => continue,
                Step::Add(dependency) => {
                    found.push(dependency);
                    continue;
                }
            };
            let version = version.to_string();
            let path = ["subjects", &subject, "versions", &version];
            // Old records may need a version that has been soft-deleted since.
            let response = self.get(&path, &[("deleted", "true")]).await?;
            size_bytes += response.schema.len();
            if names.len() > REFERENCE_COUNT_MAX || size_bytes > REFERENCE_BYTES_MAX {
                return Err(CommandFailure::failed(format!(
                    "a schema can reference at most {REFERENCE_COUNT_MAX} others with a total of {} MiB",
                    REFERENCE_BYTES_MAX >> 20
                )));
            }
            let text = response.schema.into();
            steps.push(Step::Add(SchemaDependency { name, text }));
            push(&mut steps, response.references, &subject);
        }
        Ok(found)
    }

    async fn get(&self, path: &[&str], query: &[(&str, &str)]) -> Result<SchemaResponse> {
        let (status, body) = self.send(path, query).await?;
        SchemaResponse::new(status, body)
    }

    async fn send(&self, path: &[&str], query: &[(&str, &str)]) -> Result<(u16, Value)> {
        match &self.0 {
            Transport::Broker(client) => Box::pin(client.query(path, query)).await,
            Transport::Http(registry) => {
                let response = registry.get(path, query).await;
                response.map_err(|reason| registry_failure(ExitReason::Unreachable, &reason))
            }
        }
    }
}

impl SchemaSource for SchemaReader {
    /// A failed request ends the command unless the registry does not know the ID, so that a group commits no records that
    /// could have been decoded.
    type Error = CommandFailure;

    async fn schema(&self, id: SchemaId, subject: &str) -> Result<SchemaLookupResult> {
        let kind = match id {
            SchemaId::Number(_) => "ids",
            SchemaId::Guid(_) => "guids",
        };
        let id_text = id.to_string();
        let (path, query) = (["schemas", kind, &id_text], [("subject", subject)]);
        let (status, body) = self.send(&path, &query).await?;
        if body["error_code"] == SCHEMA_NOT_FOUND {
            return Ok(Err(format!("schema {id} is not in the registry")));
        }
        let response = SchemaResponse::new(status, body)?;
        self.parse(id, response, subject).await
    }
}

fn registry_failure(exit: ExitReason, reason: &str) -> CommandFailure {
    CommandFailure::new(exit, format!("schema registry: {reason}"))
}

/// A referenced subject without a `:.context:` is in the context of the subject that references it.
fn in_context_of(parent: &str, subject: &str) -> String {
    let qualified = parent.strip_prefix(":.");
    match qualified.and_then(|rest| rest.split_once(':')) {
        Some((context, _)) if !subject.starts_with(":.") => format!(":.{context}:{subject}"),
        _ => subject.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;
    use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
    use tokio::net::TcpListener;

    use super::*;

    impl SchemaReader {
        /// A reader whose registry responds to one request.
        pub(crate) async fn responding(status: u16, body: Value) -> Self {
            let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
            let url = format!("http://{}", listener.local_addr().expect("an address"));
            tokio::spawn(async move {
                let mut socket = BufReader::new(listener.accept().await.expect("a client").0);
                while socket.read_line(&mut String::new()).await.expect("a line") > 2 {}
                let length = body.to_string().len();
                let response =
                    format!("HTTP/1.1 {status} X\r\nContent-Length: {length}\r\n\r\n{body}");
                socket.write_all(response.as_bytes()).await.expect("sent");
            });
            let registry =
                HttpSchemaRegistry::new(&url, &Properties::default(), Duration::from_secs(60));
            Self(Transport::Http(Box::new(registry.expect("a URL"))))
        }
    }

    #[tokio::test]
    async fn a_failed_lookup_ends_the_command_unless_the_schema_is_unknown_or_unusable() {
        for (status, code, exit) in [
            (401, 401, ExitReason::Denied),
            (403, 40301, ExitReason::Denied),
            (404, 404, ExitReason::Failed),
            (429, 429, ExitReason::Failed),
        ] {
            let reader = SchemaReader::responding(status, json!({ "error_code": code })).await;
            let lookup = reader.schema(SchemaId::Number(1), "t-value").await;
            assert_eq!(lookup.expect_err("fatal").exit, exit, "{status}");
        }
        for (status, body) in [
            (404, json!({ "error_code": 40403 })),
            (200, json!({ "schema": "{" })),
        ] {
            let reader = SchemaReader::responding(status, body).await;
            let lookup = reader.schema(SchemaId::Number(1), "t-value").await;
            assert!(lookup.expect("not fatal").is_err(), "{status}");
        }
    }

    #[tokio::test]
    async fn a_schema_with_an_enabled_encoding_rule_is_refused() {
        for is_disabled in [false, true] {
            let rules = json!({ "encodingRules": [{ "name": "x", "disabled": is_disabled }] });
            let body = json!({ "id": 1, "schema": r#""int""#, "ruleSet": rules });
            let reader = SchemaReader::responding(200, body).await;
            let refusal = reader.encoder("t-value", None).await.err();
            let is_refused = refusal.map(|failure| failure.message.contains("encrypt"));
            assert_eq!(is_refused, (!is_disabled).then_some(true));
        }
    }
}
