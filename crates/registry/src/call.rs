//! Requests and responses of the HTTP API, in the form in which nodes forward them.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;

use schemas::{ParsedSchema, SchemaDependency, SchemaFormat};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Of a request's body: the largest schema, with room for escapes.
pub const BODY_BYTES_MAX: usize = 2 << 20;

/// An HTTP request.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct RegistryRequest {
    /// The HTTP method, such as `GET`.
    pub method: String,
    /// The decoded path segments.
    pub path: Vec<String>,
    /// The decoded query parameters.
    pub query: Vec<(String, String)>,
    /// The body: JSON, or empty.
    pub body: String,
}

impl RegistryRequest {
    /// A request without query and body.
    #[must_use]
    pub fn new(method: &str, path: &[&str]) -> Self {
        Self {
            method: method.to_owned(),
            path: path.iter().map(|it| (*it).to_owned()).collect(),
            ..Self::default()
        }
    }

    /// With one more parameter.
    #[must_use]
    pub fn with(mut self, name: &str, value: &str) -> Self {
        self.query.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Whether it may write records.
    #[must_use]
    pub fn may_change(&self) -> bool {
        let is_last = |word: &str| self.path.last().is_some_and(|it| it == word);
        let is_check = self.path.first().is_some_and(|it| it == "compatibility");
        match self.method.as_str() {
            "GET" => false,
            "POST" => !is_check && (is_last("versions") || is_last("associations")),
            _ => true,
        }
    }

    pub(crate) fn values<'c>(&'c self, name: &'c str) -> impl Iterator<Item = &'c str> {
        let named = self.query.iter().filter(move |(key, _)| key == name);
        named.map(|(_, value)| value.as_str())
    }

    pub(crate) fn value<'c>(&'c self, name: &'c str) -> Option<&'c str> {
        self.values(name).find(|it| !it.is_empty())
    }

    /// Python's client writes `True`.
    pub(crate) fn is_set(&self, name: &str) -> bool {
        self.value(name)
            .is_some_and(|it| it.eq_ignore_ascii_case("true"))
    }

    /// The part of a list that `offset` and `limit` ask for. A limit below 1 is none.
    pub(crate) fn page<T>(&self, all: impl IntoIterator<Item = T>) -> Vec<T> {
        let number = |name| self.value(name).and_then(|it| it.parse::<usize>().ok());
        let limit = number("limit").filter(|it| *it > 0).unwrap_or(usize::MAX);
        let rest = all.into_iter().skip(number("offset").unwrap_or(0));
        rest.take(limit).collect()
    }
}

/// An HTTP response.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RegistryResponse {
    /// The HTTP status code.
    pub status: u16,
    /// The body; null if there is none.
    pub body: Value,
    /// Whether the body is a string that is sent as it is.
    #[serde(default)]
    pub is_text: bool,
}

impl RegistryResponse {
    /// A success.
    pub fn json(body: impl Serialize) -> Self {
        Self {
            status: 200,
            body: json!(body),
            is_text: false,
        }
    }

    pub(crate) fn text(text: &str) -> Self {
        Self {
            is_text: true,
            ..Self::json(text)
        }
    }

    /// A refusal. The first three digits of its code are the status.
    #[must_use]
    pub fn error(code: u16, message: impl Display) -> Self {
        Self {
            status: if code > 999 { code / 100 } else { code },
            ..Self::json(json!({ "error_code": code, "message": message.to_string() }))
        }
    }

    /// Of a refusal.
    #[must_use]
    pub fn message(&self) -> &str {
        self.body["message"].as_str().unwrap_or_default()
    }
}

/// A schema with all that is needed to read and check its records: the answer to `GET /v1/bundles/{id or GUID}`, which only
/// Raudal has.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SchemaBundle {
    pub(crate) schema_type: String,
    pub(crate) schema: Arc<str>,
    /// The name and text of every referenced schema, each after its own dependencies.
    pub(crate) dependencies: Vec<(String, Arc<str>)>,
    /// The subjects that have an undeleted version with this schema, and their aliases, without the
    /// context. A subject that is associated with a topic is also listed as `TOPIC-key` or
    /// `TOPIC-value`.
    pub subjects: BTreeSet<String>,
    /// Whether rules encrypt or compress the whole payload.
    pub is_encoded: bool,
}

impl SchemaBundle {
    /// Parses the schema.
    ///
    /// # Errors
    /// Another registry has stored what this one does not read.
    pub fn parse(&self) -> schemas::Result<ParsedSchema> {
        let unknown =
            || schemas::Error::Invalid(format!("{} is not a schema type", self.schema_type));
        let dependencies = self.dependencies.iter().cloned();
        let dependencies: Vec<_> = dependencies
            .map(|(name, text)| SchemaDependency { name, text })
            .collect();
        ParsedSchema::parse(
            SchemaFormat::named(&self.schema_type).ok_or_else(unknown)?,
            &self.schema,
            &dependencies,
        )
    }

    /// Whether both have the same schema, whatever their subjects are.
    #[must_use]
    pub fn has_schema_of(&self, other: &Self) -> bool {
        (&self.schema_type, &self.schema, &self.dependencies)
            == (&other.schema_type, &other.schema, &other.dependencies)
    }
}
