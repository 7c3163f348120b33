//! Whether a schema may follow the versions of a subject.

use schemas::{Incompatibility, ParsedSchema};
use serde_json::json;

use super::references::parse_stored;
use super::request::{RegistryRequestContext, RouteResult, invalid_schema};
use crate::RegistryResponse;
use crate::content::SchemaContent;
use crate::state::SchemaVersion;

/// A schema that is to become a version.
pub(super) struct CandidateSchema {
    pub(super) content: SchemaContent,
    pub(super) schema: ParsedSchema,
    /// Why it cannot become a new version, although it may be a stored or an imported one.
    pub(super) error: Option<RegistryResponse>,
}

/// Why the subject's level does not let it follow these versions, which are oldest first. Empty if it does.
pub(super) fn reasons<'v>(
    request: &mut RegistryRequestContext<'_>,
    subject: &str,
    candidate: &CandidateSchema,
    earlier: impl DoubleEndedIterator<Item = &'v SchemaVersion>,
) -> RouteResult<Vec<String>> {
    let config = request.state.config_of(subject);
    let (level, group) = (
        config.compatibility_level.unwrap_or_default(),
        config.compatibility_group,
    );
    let is_of_group = |version: &&SchemaVersion| {
        (group.as_deref())
            .is_none_or(|it| version.stored.content.property(it) == candidate.content.property(it))
    };
    for version in earlier
        .rev()
        .filter(is_of_group)
        .take(level.version_count())
    {
        let (new, old) = (&candidate.schema, &parse_stored(request, version)?);
        let mut reasons = Vec::new();
        for (is_wanted, reader, writer, whose) in [
            (level.is_backward(), new, old, "the new schema reads"),
            (level.is_forward(), old, new, "the old schema reads"),
        ] {
            if is_wanted {
                let found = reader
                    .cannot_read(writer, &mut request.budget)
                    .map_err(invalid_schema)?;
                reasons.extend(found.iter().map(|it| worded(it, whose)));
            }
        }
        if !reasons.is_empty() {
            reasons.push(format!("{{oldSchemaVersion: {}}}", version.number));
            reasons.push(format!(
                "{{compatibility: '{}'}}",
                json!(level).as_str().unwrap_or_default()
            ));
            return Ok(reasons);
        }
    }
    Ok(Vec::new())
}

fn worded(found: &Incompatibility, whose: &str) -> String {
    let Incompatibility {
        kind,
        path,
        description,
    } = found;
    format!("{{errorType:'{kind}', description:'At {path}, when {whose}: {description}'}}")
}
