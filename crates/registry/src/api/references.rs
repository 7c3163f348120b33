//! Parses a schema together with all that it refers to.

use std::collections::BTreeSet;
use std::sync::Arc;

use schemas::{ParsedSchema, SchemaDependency, SchemaFormat, json_text, protobuf_element_count};

use super::request::{RegistryRequestContext, RouteResult, invalid_schema};
use crate::content::SchemaContent;
use crate::state::{RegistryState, SchemaVersion, SubjectAndVersion};
use crate::{RegistryResponse, subject};

/// References of references.
const DEPTH_MAX: usize = 50;
/// Of all that one schema refers to, directly or not.
const COUNT_MAX: usize = 500;
const BYTES_MAX: usize = 4 << 20;
/// A new schema in JSON may have this many values with its references, and one more for each [`BYTES_PER_VALUE`] of text.
const FREE_VALUES: usize = 10_000;
const BYTES_PER_VALUE: usize = 8;
/// Each of these two limits stands for about 160 MiB while the schema is parsed.
const JSON_VALUES_MAX: usize = 150_000;
const PROTOBUF_ELEMENTS_MAX: usize = 40_000;

/// What the memory for parsing a schema with its references depends on. XML has its limit in the parser.
struct Complexity {
    count: usize,
    most: usize,
    unit: &'static str,
    size_bytes: usize,
}

impl Complexity {
    fn of(state: &RegistryState, content: &SchemaContent, context: &str) -> RouteResult<Self> {
        let dependencies = dependencies(state, content, context)?;
        let texts = || {
            dependencies
                .iter()
                .map(|other| &*other.text)
                .chain([&*content.schema])
        };
        let size_bytes = texts().map(str::len).sum();
        let (count, most, unit) = match SchemaFormat::named(content.type_name()) {
            Some(SchemaFormat::Avro | SchemaFormat::Json) => (
                texts().map(json_text::value_count).sum(),
                JSON_VALUES_MAX.min(FREE_VALUES + size_bytes / BYTES_PER_VALUE),
                "JSON values",
            ),
            Some(SchemaFormat::Protobuf) => (
                texts().map(protobuf_element_count).sum(),
                PROTOBUF_ELEMENTS_MAX,
                "declarations and options",
            ),
            Some(SchemaFormat::Xml) | None => (0, 0, ""),
        };
        Ok(Self {
            count,
            most,
            unit,
            size_bytes,
        })
    }
}

/// Refuses a schema that would take too much memory to parse. A stored version may be above the limits, and serializers
/// must still find it. So for a schema that could be one of the subject's versions, the refusal is returned as `Ok(Some(_))`.
pub(super) fn check_complexity(
    request: &mut RegistryRequestContext<'_>,
    subject: &str,
    content: &SchemaContent,
) -> RouteResult<Option<RegistryResponse>> {
    let (state, context) = (request.state, subject::split(subject).0);
    let Complexity {
        count, most, unit, ..
    } = Complexity::of(state, content, context)?;
    if count <= most {
        return Ok(None);
    }
    let error = invalid_schema(format_args!(
        "it has {count} {unit} with its references, and the limit for its size is {most}"
    ));
    for version in state.versions(subject).rev() {
        let stored = &version.stored.content;
        if stored.schema_type == content.schema_type
            && request.may_read(version)
            && let Ok(stored) = Complexity::of(state, stored, context)
        {
            // The original file may have some elements that the stored text omits.
            if count <= stored.count + stored.count / 4 {
                return Ok(Some(error));
            }
            if request.budget.spend(stored.size_bytes / 4).is_err() {
                break;
            }
        }
    }
    Err(error)
}

/// Parses the schema of a subject in this context, at the request's expense.
pub(super) fn parse(
    request: &mut RegistryRequestContext<'_>,
    content: &SchemaContent,
    context: &str,
) -> RouteResult<ParsedSchema> {
    let name = content.type_name();
    let unknown = || {
        invalid_schema(format_args!(
            "the type {name} is not AVRO, JSON, PROTOBUF or XML"
        ))
    };
    let format = SchemaFormat::named(name).ok_or_else(unknown)?;
    let dependencies = dependencies(request.state, content, context)?;
    let size_bytes: usize = dependencies.iter().map(|it| it.text.len()).sum();
    let steps = 1000 + (size_bytes + content.schema.len()) / 2;
    request.budget.spend(steps).map_err(invalid_schema)?;
    let schema =
        ParsedSchema::parse(format, &content.schema, &dependencies).map_err(invalid_schema)?;
    // A step of a pattern takes about a quarter as long as a step of a call.
    let pattern_steps = schema.patterns().map_or(0, |report| report.steps / 4);
    request
        .budget
        .spend(schema.size_bytes() / 200 + pattern_steps)
        .map_err(invalid_schema)?;
    Ok(schema)
}

pub(super) fn parse_stored(
    request: &mut RegistryRequestContext<'_>,
    version: &SchemaVersion,
) -> RouteResult<ParsedSchema> {
    parse(request, &version.stored.content, version.context())
}

/// Each comes after those that it refers to. Of several with one name the first counts.
pub(super) fn dependencies(
    state: &RegistryState,
    content: &SchemaContent,
    context: &str,
) -> RouteResult<Vec<SchemaDependency>> {
    let mut walk = Walk {
        state,
        found: Vec::new(),
        names: BTreeSet::new(),
        path: Vec::new(),
        size_bytes: 0,
    };
    walk.visit(content, context)?;
    Ok(walk.found)
}

struct Walk<'a> {
    state: &'a RegistryState,
    found: Vec<SchemaDependency>,
    names: BTreeSet<&'a str>,
    path: Vec<SubjectAndVersion>,
    size_bytes: usize,
}

impl<'a> Walk<'a> {
    fn visit(&mut self, content: &'a SchemaContent, context: &str) -> RouteResult<()> {
        for reference in &content.references {
            let (subject, number) = (
                subject::qualify(&reference.subject, context),
                reference.version,
            );
            let Some(version) = self.state.version(&subject, number) else {
                return Err(invalid_schema(format_args!(
                    "it refers to version {number} of {subject}, which does not exist"
                )));
            };
            // Only records that were not written by this registry can say so.
            if self.path.contains(&version.subject_and_version()) {
                return Err(invalid_schema(format_args!(
                    "its references form a cycle through {subject}"
                )));
            }
            if !self.names.insert(&reference.name) {
                continue;
            }
            let referred = &version.stored.content;
            self.size_bytes += referred.schema.len();
            if self.path.len() >= DEPTH_MAX
                || self.names.len() > COUNT_MAX
                || self.size_bytes > BYTES_MAX
            {
                return Err(invalid_schema(format_args!(
                    "it can refer to at most {COUNT_MAX} schemas with a total of {} MiB, \
                     {DEPTH_MAX} references deep",
                    BYTES_MAX >> 20
                )));
            }
            self.path.push(version.subject_and_version());
            self.visit(referred, version.context())?;
            self.path.pop();
            self.found.push(SchemaDependency {
                name: reference.name.clone(),
                text: Arc::clone(&referred.schema),
            });
        }
        Ok(())
    }
}

/// A version as the API shows it, with its schema in the `format` that the call asks for.
pub(super) fn formatted(
    request: &mut RegistryRequestContext<'_>,
    version: &SchemaVersion,
) -> RouteResult<serde_json::Value> {
    let mut shown = super::request::entity(version);
    let is_protobuf = version.stored.content.type_name() == SchemaFormat::Protobuf.name();
    if is_protobuf && request.call.value("format") == Some("serialized") {
        shown["schema"] = parse_stored(request, version)?.serialized().into();
    }
    Ok(shown)
}
