//! Lists subjects, contexts and versions, and shows a version. Lists leave out what the user may not read.

use std::collections::{BTreeMap, BTreeSet};

use security::acl::Operation;
use serde_json::json;

use super::references::formatted;
use super::request::{RegistryRequestContext, RouteResult, entity, no_route};
use crate::RegistryResponse;
use crate::state::SchemaVersion;
use crate::subject::{self, ANY_CONTEXT, DEFAULT_CONTEXT};

/// Of the schemas in one answer.
const LISTED_BYTES_MAX: usize = 6 << 20;

pub(super) fn list(request: &RegistryRequestContext<'_>) -> RegistryResponse {
    let is_shown = |versions: &BTreeMap<i32, SchemaVersion>| {
        let is_deleted = versions.values().all(|it| it.is_deleted);
        is_wanted(request, is_deleted)
    };
    let subjects = with_prefix(request, ANY_CONTEXT).filter(|(_, versions)| is_shown(versions));
    RegistryResponse::json(request.call.page(subjects.map(|(name, _)| name)))
}

/// The latest version of each subject without its schema, for kcli and the console. Only Raudal has this route.
pub(super) fn summaries(request: &RegistryRequestContext<'_>) -> RegistryResponse {
    let latest = with_prefix(request, ANY_CONTEXT).filter_map(|(_, versions)| {
        versions
            .values()
            .rfind(|it| is_wanted(request, it.is_deleted))
    });
    let summary = |version: &SchemaVersion| {
        json!({
            "subject": version.subject,
            "version": version.number,
            "id": version.id,
            "schemaType": version.stored.content.type_name(),
            "compatibility": request.state.config_of(&version.subject).compatibility_level,
            "deleted": version.is_deleted,
        })
    };
    RegistryResponse::json(request.call.page(latest.map(summary)))
}

pub(super) fn schemas(request: &RegistryRequestContext<'_>) -> RouteResult {
    let count = if request.call.is_set("latestOnly") {
        1
    } else {
        usize::MAX
    };
    let versions = with_prefix(request, "").flat_map(|(_, versions)| {
        let shown = versions
            .values()
            .filter(|it| is_wanted(request, it.is_deleted));
        shown
            .rev()
            .take(count)
            .collect::<Vec<_>>()
            .into_iter()
            .rev()
    });
    let (mut shown, mut size_bytes) = (Vec::new(), 0);
    for version in request.call.page(versions) {
        size_bytes += version.size_bytes();
        if size_bytes > LISTED_BYTES_MAX {
            let message = format_args!(
                "Only {} of these schemas fit into one response: use offset and limit",
                shown.len()
            );
            return Err(RegistryResponse::error(422, message));
        }
        shown.push(entity(version));
    }
    Ok(RegistryResponse::json(shown))
}

pub(super) fn contexts(request: &RegistryRequestContext<'_>) -> RegistryResponse {
    let prefix = request.call.value("contextPrefix").unwrap_or_default();
    let known = request
        .state
        .contexts
        .iter()
        .filter(|(_, it)| it.is_recorded || !it.versions_by_id.is_empty());
    let subjects = request
        .state
        .subjects
        .keys()
        .filter(|name| request.authorize(Operation::Describe, name));
    let with_visible_subject: BTreeSet<&str> =
        subjects.map(|name| subject::split(name).0).collect();
    let sees_all = request.authorize(Operation::Describe, "");
    let all: BTreeSet<_> = known
        .map(|(name, _)| name.as_str())
        .filter(|name| sees_all || with_visible_subject.contains(name))
        .chain([DEFAULT_CONTEXT])
        .collect();
    RegistryResponse::json(
        request
            .call
            .page(all.into_iter().filter(|it| it.starts_with(prefix))),
    )
}

pub(super) fn versions(request: &RegistryRequestContext<'_>, name: &str) -> RouteResult {
    let (subject, call) = (request.subject(name), request.call);
    request.require(Operation::Describe, &subject)?;
    request.require_versions(
        &subject,
        call.is_set("deleted") || call.is_set("deletedOnly"),
    )?;
    let is_negated = call.is_set("deletedAsNegative");
    let shown = request
        .state
        .versions(&subject)
        .filter(|it| is_negated || is_wanted(request, it.is_deleted));
    let numbers = shown.map(|it| {
        if is_negated && it.is_deleted {
            -it.number
        } else {
            it.number
        }
    });
    Ok(RegistryResponse::json(call.page(numbers)))
}

pub(super) fn version(
    request: &mut RegistryRequestContext<'_>,
    name: &str,
    number: &str,
    rest: &[&str],
) -> RouteResult {
    let with_deleted = request.call.is_set("deleted");
    let version = request.find(
        &request.subject_anywhere(name),
        number,
        with_deleted || rest == ["referencedby"],
    )?;
    match rest {
        [] => formatted(request, version).map(RegistryResponse::json),
        ["schema"] => Ok(RegistryResponse::text(
            formatted(request, version)?["schema"]
                .as_str()
                .unwrap_or_default(),
        )),
        ["referencedby"] => {
            let referring = request
                .state
                .referring_to(version)
                .filter(|it| with_deleted || !it.is_deleted);
            let ids: BTreeSet<_> = referring.map(|it| it.id).collect();
            Ok(RegistryResponse::json(request.call.page(ids)))
        }
        _ => Err(no_route()),
    }
}

/// The latest version whose metadata have these properties.
pub(super) fn with_metadata(request: &mut RegistryRequestContext<'_>, name: &str) -> RouteResult {
    let (subject, call) = (request.subject(name), request.call);
    request.require(Operation::Describe, &subject)?;
    request.require_versions(&subject, call.is_set("deleted"))?;
    let has_all = |version: &&SchemaVersion| {
        let mut wanted = call.values("key").zip(call.values("value"));
        is_wanted(request, version.is_deleted)
            && wanted.all(|(key, value)| version.stored.content.property(key) == Some(value))
    };
    let found = request.state.versions(&subject).rfind(has_all);
    formatted(
        request,
        found.ok_or_else(|| RegistryResponse::error(40403, "Schema not found"))?,
    )
    .map(RegistryResponse::json)
}

fn is_wanted(request: &RegistryRequestContext<'_>, is_deleted: bool) -> bool {
    match request.call.is_set("deletedOnly") {
        true => is_deleted,
        false => !is_deleted || request.call.is_set("deleted"),
    }
}

/// The subjects that `subjectPrefix` asks for, with their versions.
fn with_prefix<'r>(
    request: &'r RegistryRequestContext<'_>,
    by_default: &'r str,
) -> impl Iterator<Item = (&'r str, &'r BTreeMap<i32, SchemaVersion>)> {
    let by_default = if request.context == DEFAULT_CONTEXT {
        by_default
    } else {
        ""
    };
    let prefix = request.call.value("subjectPrefix").unwrap_or(by_default);
    let qualified = subject::qualify(prefix, &request.context);
    let is_asked_for =
        move |name: &str| match (prefix.strip_prefix(ANY_CONTEXT), subject::split(name)) {
            (Some(prefix), (_, name)) => name.starts_with(prefix),
            (None, (context, _)) => {
                name.starts_with(&qualified) && context == subject::split(&qualified).0
            }
        };
    let all = request
        .state
        .subjects
        .iter()
        .map(|(name, versions)| (&**name, versions));
    all.filter(move |(name, _)| is_asked_for(name) && request.authorize(Operation::Describe, name))
}
