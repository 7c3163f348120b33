//! Registers a schema under a subject, or finds it there.

use std::sync::{Arc, OnceLock};

use schemas::{SchemaFormat, json_text};
use security::acl::Operation;
use serde::Deserialize;
use serde_json::json;

use super::compatibility::{self, CandidateSchema};
use super::references::{self, formatted};
use super::request::{
    RegistryRequestContext, RouteResult, entity, invalid_schema, invalid_subject, parse_version,
    too_large,
};
use crate::content::{LayeredSetting, RuleSet, SchemaContent, SchemaMetadata, VERSION_PROPERTY};
use crate::record::{AssociationLifecycle, RegistryRecordKey, TENANT};
use crate::settings::{Config, RegistryMode};
use crate::state::{SchemaVersion, StoredSchema};
use crate::{RegistryResponse, quoted_values, subject};

/// Refused before it is parsed.
const SCHEMA_BYTES_MAX: usize = 1_000_000;

/// The body of a request with a schema.
#[derive(Debug, Deserialize)]
pub(super) struct SubmittedSchema {
    #[serde(flatten)]
    content: SchemaContent,
    /// Only in the mode `IMPORT`.
    #[serde(default, deserialize_with = "quoted_values::optional")]
    id: Option<i32>,
    #[serde(default, deserialize_with = "quoted_values::optional")]
    version: Option<i32>,
}

pub(super) fn register(request: &mut RegistryRequestContext<'_>, name: &str) -> RouteResult {
    let subject = request.subject(name);
    admit(request, &subject)?;
    let (submitted, is_normalised) = (request.body()?, request.call.is_set("normalize"));
    let version = under(request, &subject, submitted, is_normalised)?;
    Ok(RegistryResponse::json(entity(&version)))
}

pub(super) fn look_up(request: &mut RegistryRequestContext<'_>, name: &str) -> RouteResult {
    let subject = request.subject_anywhere(name);
    let with_deleted = request.call.is_set("deleted");
    if !request
        .state
        .versions(&subject)
        .any(|it| request.may_read(it))
    {
        request.require(Operation::Describe, &subject)?;
    }
    let submitted: SubmittedSchema = request.body()?;
    request.require_versions(&subject, with_deleted)?;
    let is_normalised = normalises(request, &subject, request.call.is_set("normalize"));
    let candidate = prepare(request, &subject, submitted.content, is_normalised)?;
    let search = VersionSearch {
        with_deleted,
        is_normalised,
        needs_exact_numbers: false,
    };
    match existing(request, &subject, &candidate, search) {
        Some(version) => formatted(request, version).map(RegistryResponse::json),
        None => Err(RegistryResponse::error(40403, "Schema not found")),
    }
}

/// Whether a schema could follow one version, or those that the subject's level names.
pub(super) fn test(
    request: &mut RegistryRequestContext<'_>,
    name: &str,
    number: Option<&str>,
) -> RouteResult {
    let subject = request.subject(name);
    request.require(Operation::Describe, &subject)?;
    let submitted: SubmittedSchema = request.body()?;
    let live = request.state.live(&subject);
    let earlier: Vec<_> = match number.map(parse_version).transpose()? {
        None => live.collect(),
        Some(None) => live.rev().take(1).collect(),
        Some(Some(number)) => {
            let found = request
                .state
                .version(&subject, number)
                .filter(|it| !it.is_deleted);
            vec![found.ok_or_else(|| {
                RegistryResponse::error(40402, format_args!("Version {number} not found."))
            })?]
        }
    };
    let is_verbose = request.call.is_set("verbose");
    let prepared = prepare(request, &subject, submitted.content, false).and_then(|candidate| {
        let search = VersionSearch {
            with_deleted: false,
            is_normalised: normalises(request, &subject, false),
            needs_exact_numbers: false,
        };
        match candidate.error.clone() {
            Some(error) if existing(request, &subject, &candidate, search).is_none() => {
                request.warnings.clear();
                Err(error)
            }
            _ => Ok(candidate),
        }
    });
    let reasons = match prepared {
        Ok(candidate) => {
            let content = inherit(request, &subject, candidate.content);
            let candidate = CandidateSchema {
                content,
                ..candidate
            };
            compatibility::reasons(request, &subject, &candidate, earlier.into_iter())?
        }
        Err(error) if is_verbose && error.status == 422 => vec![error.message().to_owned()],
        Err(error) => return Err(error),
    };
    let mut verdict = json!({ "is_compatible": reasons.is_empty() });
    if is_verbose {
        verdict["messages"] = json!(reasons);
    }
    Ok(RegistryResponse::json(verdict))
}

/// The checks of a registration that need no body.
fn admit(request: &RegistryRequestContext<'_>, subject: &str) -> RouteResult<()> {
    if !subject::is_valid(subject) || subject::split(subject).1.is_empty() {
        return Err(invalid_subject());
    }
    // Serializers register at each start. For a schema that is there, it is enough that they may read it.
    if !request
        .state
        .versions(subject)
        .any(|it| request.may_read(it))
    {
        request.require(Operation::Write, subject)?;
    }
    Ok(())
}

/// The version that has this schema, which is a new one unless there is one already.
pub(super) fn under(
    request: &mut RegistryRequestContext<'_>,
    subject: &str,
    submitted: SubmittedSchema,
    is_normalised: bool,
) -> RouteResult<SchemaVersion> {
    admit(request, subject)?;
    let (id, number) = (
        submitted.id.filter(|it| *it >= 0),
        submitted.version.filter(|it| *it != 0),
    );
    let is_normalised = normalises(request, subject, is_normalised);
    let candidate = prepare(request, subject, submitted.content, is_normalised)?;
    let latest = request.state.live(subject).next_back().map(|it| it.number);
    let is_meant = |it: &&SchemaVersion| {
        id.is_none_or(|id| id == it.id)
            && number.is_none_or(|wanted| {
                Some(it.number) == if wanted < 0 { latest } else { Some(wanted) }
            })
    };
    let search = VersionSearch {
        with_deleted: false,
        is_normalised,
        // The serializers of Avro and Protobuf send numbers as their libraries print them, and must not add a version.
        needs_exact_numbers: candidate.schema.format() == SchemaFormat::Json,
    };
    if let Some(version) = existing(request, subject, &candidate, search).filter(is_meant) {
        return Ok(version.clone());
    }
    request.require(Operation::Write, subject)?;
    request.require_writable(subject)?;
    let next = request
        .state
        .versions(subject)
        .next_back()
        .map_or(Some(1), |it| it.number.checked_add(1));
    let next = next.ok_or_else(|| {
        RegistryResponse::error(42205, "The subject has reached the maximum version number")
    })?;
    match (request.state.mode_of(subject), id) {
        (RegistryMode::Import, Some(id)) => {
            // Ids are shared by all subjects, and an import may take any.
            request.require(Operation::AlterConfigs, "")?;
            let number = number.filter(|it| *it > 0).unwrap_or(next);
            import(request, subject, number, id, candidate.content)
        }
        (RegistryMode::Import, None) => Err(not_permitted(
            subject,
            "is in import mode, which requires an id with each schema",
        )),
        (_, Some(_)) => Err(not_permitted(subject, "is not in import mode")),
        (_, None) if number.is_some_and(|it| it > 0 && it != next) => Err(invalid_schema(
            "its version is not one more than the previous version",
        )),
        (_, None) => {
            if let Some(error) = candidate.error {
                return Err(error);
            }
            let mut content = inherit(request, subject, candidate.content);
            if number.is_some() || content.property(VERSION_PROPERTY).is_some() {
                let properties = &mut content.metadata.get_or_insert_default().properties;
                properties.insert(VERSION_PROPERTY.to_owned(), next.to_string());
            }
            evolve(
                request,
                subject,
                next,
                CandidateSchema {
                    content,
                    ..candidate
                },
            )
        }
    }
}

fn normalises(request: &RegistryRequestContext<'_>, subject: &str, is_asked_for: bool) -> bool {
    is_asked_for || request.state.config_of(subject).normalize == Some(true)
}

/// Parses the schema, and returns it in the form in which it is stored.
fn prepare(
    request: &mut RegistryRequestContext<'_>,
    subject: &str,
    mut content: SchemaContent,
    is_normalised: bool,
) -> RouteResult<CandidateSchema> {
    let (state, context) = (request.state, subject::split(subject).0);
    if content.schema.len() >= SCHEMA_BYTES_MAX {
        return Err(too_large());
    }
    if let Some(flaw) = content.rule_set.as_ref().and_then(RuleSet::flaw) {
        return Err(RegistryResponse::error(42210, flaw));
    }
    // A request with metadata or rules alone is about the latest schema.
    if content.schema.trim().is_empty() {
        let latest = state
            .live(subject)
            .next_back()
            .filter(|it| request.may_read(it));
        let latest = latest.ok_or_else(|| invalid_schema("it is empty"))?;
        (content.schema_type, content.references, content.schema) = {
            let latest = latest.stored.content.clone();
            (latest.schema_type, latest.references, latest.schema)
        };
    }
    for reference in &mut content.references {
        let referred = subject::qualify(&reference.subject, context);
        let found = request.find(&referred, &reference.version.to_string(), false);
        reference.version = found
            .map(|it| it.number)
            .map_err(|error| match error.status {
                403 => error,
                _ => invalid_schema(format_args!(
                    "its reference {}: {}",
                    reference.name,
                    error.message()
                )),
            })?;
    }
    let too_complex = references::check_complexity(request, subject, &content)?;
    let schema = references::parse(request, &content, context)?;
    let warnings = schema
        .patterns()
        .into_iter()
        .flat_map(|report| &report.warnings);
    request.warnings.extend(warnings.cloned());
    // An import keeps the text, so that the schema keeps its GUID.
    if state.mode_of(subject) != RegistryMode::Import {
        content.schema = schema.canonical(is_normalised).into();
        if is_normalised {
            content.references.sort();
        }
    }
    let malformed = schema.patterns().and_then(|report| report.error.as_ref());
    let error = too_complex.or_else(|| malformed.map(invalid_schema));
    Ok(CandidateSchema {
        content,
        schema,
        error,
    })
}

/// With the metadata and rules that the subject's latest version and its settings give it.
fn inherit(
    request: &RegistryRequestContext<'_>,
    subject: &str,
    mut content: SchemaContent,
) -> SchemaContent {
    let Config {
        default_metadata,
        override_metadata,
        default_rule_set,
        override_rule_set,
        ..
    } = request.state.config_of(subject);
    let latest = request
        .state
        .live(subject)
        .next_back()
        .map(|it| &it.stored.content);
    let metadata = content
        .metadata
        .as_ref()
        .or(latest.and_then(|it| it.metadata.as_ref()));
    content.metadata = SchemaMetadata::merged([
        default_metadata.as_ref(),
        metadata,
        override_metadata.as_ref(),
    ]);
    let rule_set = content
        .rule_set
        .as_ref()
        .or(latest.and_then(|it| it.rule_set.as_ref()));
    content.rule_set = RuleSet::merged([
        default_rule_set.as_ref(),
        rule_set,
        override_rule_set.as_ref(),
    ]);
    content
}

#[derive(Clone, Copy)]
struct VersionSearch {
    with_deleted: bool,
    is_normalised: bool,
    /// Whether a version with exact numbers counts only if they are spelled in the same way.
    needs_exact_numbers: bool,
}

/// The newest version of the subject that has the candidate's text, or else the newest one with an equivalent text.
fn existing<'a>(
    request: &mut RegistryRequestContext<'a>,
    subject: &str,
    candidate: &CandidateSchema,
    search: VersionSearch,
) -> Option<&'a SchemaVersion> {
    let content = &candidate.content;
    let inherited = inherit(request, subject, content.clone());
    let is_possible = |version: &&SchemaVersion| {
        let stored = &version.stored.content;
        (search.with_deleted || !version.is_deleted)
            && (&stored.schema_type, &stored.references)
                == (&content.schema_type, &content.references)
            && (has_contract_of(stored, content) || has_contract_of(stored, &inherited))
    };
    let versions: Vec<_> = request
        .state
        .versions(subject)
        .rev()
        .filter(is_possible)
        .collect();
    let is_same = |version: &&SchemaVersion| {
        version.stored.content.schema == content.schema && request.may_read(version)
    };
    let same = versions.iter().copied().find(is_same);
    if same.is_some() || versions.is_empty() {
        return same;
    }
    let wanted = candidate.schema.rounded(search.is_normalised);
    let former = content
        .is_json_text()
        .then(|| json_text::rounded_as_by_0_2(&content.schema));
    versions.into_iter().find(|version| {
        let is_equivalent = if version.has_exact_numbers {
            !search.needs_exact_numbers && rounded(request, version) == wanted
        } else {
            let stored = rounded(request, version);
            stored == wanted || Some(stored) == former.as_deref()
        };
        is_equivalent && request.may_read(version)
    })
}

/// Whether metadata and rules are the same. The property that names the version counts only if it is asked for.
fn has_contract_of(stored: &SchemaContent, wanted: &SchemaContent) -> bool {
    let version = wanted.property(VERSION_PROPERTY);
    stored.rule_set == wanted.rule_set
        && SchemaMetadata::are_alike(stored.metadata.as_ref(), wanted.metadata.as_ref())
        && version.is_none_or(|_| stored.property(VERSION_PROPERTY) == version)
}

/// The [rounded text](schemas::ParsedSchema::rounded) of a version, whose stored text another registry may have written differently.
fn rounded<'v>(request: &mut RegistryRequestContext<'_>, version: &'v SchemaVersion) -> &'v str {
    let stored = &version.stored;
    let rounded = stored.rounded.get_or_init(|| {
        // It is done once for each schema, so it does not count against this request.
        let budget = std::mem::replace(&mut request.budget, schemas::WorkBudget::new(usize::MAX));
        let parsed = references::parse_stored(request, version);
        request.budget = budget;
        Some(parsed.ok()?.rounded(false)).filter(|text| **text != *stored.content.schema)
    });
    rounded.as_deref().unwrap_or(&stored.content.schema)
}

fn evolve(
    request: &mut RegistryRequestContext<'_>,
    subject: &str,
    number: i32,
    candidate: CandidateSchema,
) -> RouteResult<SchemaVersion> {
    let (state, context) = (request.state, subject::split(subject).0);
    if state.associations_of(subject).any(|it| it.frozen) {
        return Err(RegistryResponse::error(
            40908,
            format_args!("The association of subject '{subject}' is frozen"),
        ));
    }
    // Brokers cannot validate encoded payloads, so to begin with that is to change what the topic takes.
    let without_rules = || SchemaContent {
        rule_set: None,
        ..candidate.content.clone()
    };
    if candidate.content.is_encoded() && !inherit(request, subject, without_rules()).is_encoded() {
        request.require(Operation::AlterConfigs, subject)?;
    }
    for reference in &candidate.content.references {
        let referred = subject::qualify(&reference.subject, context);
        if state
            .associations_of(&referred)
            .any(|it| it.lifecycle == AssociationLifecycle::Strong)
        {
            return Err(not_permitted(
                &referred,
                "belongs to a topic, and cannot be referred to",
            ));
        }
    }
    let reasons = compatibility::reasons(request, subject, &candidate, state.live(subject))?;
    if !reasons.is_empty() {
        return Err(RegistryResponse::error(
            409,
            format_args!(
                "Schema being registered is incompatible with an earlier schema for subject \"{subject}\", details: [{}]",
                reasons.join(", ")
            ),
        ));
    }
    let content = candidate.content;
    let same = state
        .with_guid(context, content.guid())
        .find(|it| it.stored.content == content);
    let highest = state
        .contexts
        .get(context)
        .map_or(0, |it| it.highest_id)
        .max(state.last_skipped_id)
        .max(request.given_id);
    let id = same.map(|it| it.id).or(highest.checked_add(1));
    let id = id.ok_or_else(|| {
        RegistryResponse::error(42205, "The context has reached the maximum schema ID")
    })?;
    Ok(write(request, subject, number, id, content))
}

fn import(
    request: &mut RegistryRequestContext<'_>,
    subject: &str,
    number: i32,
    id: i32,
    content: SchemaContent,
) -> RouteResult<SchemaVersion> {
    let state = request.state;
    let mut with_id = state.with_id(subject::split(subject).0, id);
    if with_id
        .next()
        .is_some_and(|it| it.stored.content != content)
    {
        return Err(RegistryResponse::error(
            42205,
            format_args!("Overwrite new schema with id {id} is not permitted."),
        ));
    }
    if state.version(subject, number).is_some_and(|it| it.id != id) {
        return Err(not_permitted(
            subject,
            "has a different schema in that version",
        ));
    }
    Ok(write(request, subject, number, id, content))
}

fn write(
    request: &mut RegistryRequestContext<'_>,
    subject: &str,
    number: i32,
    id: i32,
    content: SchemaContent,
) -> SchemaVersion {
    let context = subject::split(subject).0;
    let is_recorded = request
        .state
        .contexts
        .get(context)
        .is_some_and(|it| it.is_recorded);
    if context != subject::DEFAULT_CONTEXT && !is_recorded {
        let (tenant, context) = (TENANT.to_owned(), context.to_owned());
        let value = json!({ "tenant": tenant, "context": context });
        request
            .records
            .push(RegistryRecordKey::Context { tenant, context }.with(value));
    }
    let version = SchemaVersion {
        subject: subject.into(),
        number,
        id,
        is_deleted: false,
        // An imported text comes from a registry that may have rounded it.
        has_exact_numbers: request.state.mode_of(subject) != RegistryMode::Import
            && content.is_json_text()
            && json_text::has_inexact_number(&content.schema),
        stored: Arc::new(StoredSchema {
            guid: content.guid(),
            content,
            rounded: OnceLock::new(),
        }),
    };
    request.given_id = request.given_id.max(id);
    request.records.push(version.record(false));
    version
}

fn not_permitted(subject: &str, reason: &str) -> RegistryResponse {
    RegistryResponse::error(42205, format_args!("Subject {subject} {reason}"))
}
