//! Finds a schema by the id or GUID that a record names.

use std::collections::BTreeSet;
use std::sync::Arc;

use security::acl::Operation;
use serde_json::{Value, json};

use super::references::{dependencies, formatted};
use super::request::{RegistryRequestContext, RouteResult, no_route};
use crate::state::SchemaVersion;
use crate::{RegistryResponse, SchemaBundle, subject};

pub(super) fn by_id(
    request: &mut RegistryRequestContext<'_>,
    id: &str,
    rest: &[&str],
) -> RouteResult {
    let number = id.parse().ok().ok_or_else(no_route)?;
    let versions = readable(request, id, with_id(request, number))?;
    let with_deleted = request.call.is_set("deleted");
    let listed = versions.iter().filter(|it| with_deleted || !it.is_deleted);
    let listed = listed.filter(|it| request.may_read(it));
    match rest {
        [] => {
            let mut shown = schema_of(request, versions[0])?;
            if request.call.is_set("fetchMaxId") {
                let context = request.state.contexts.get(versions[0].context());
                shown["maxId"] = json!(context.map(|it| it.highest_id));
            }
            Ok(RegistryResponse::json(shown))
        }
        ["schema"] => Ok(RegistryResponse::text(
            formatted(request, versions[0])?["schema"]
                .as_str()
                .unwrap_or_default(),
        )),
        ["subjects"] => {
            let subjects: BTreeSet<_> = listed.map(|it| &it.subject).collect();
            Ok(RegistryResponse::json(request.call.page(subjects)))
        }
        ["versions"] => {
            let places = listed.map(|it| json!({ "subject": it.subject, "version": it.number }));
            Ok(RegistryResponse::json(request.call.page(places)))
        }
        _ => Err(no_route()),
    }
}

pub(super) fn by_guid(
    request: &mut RegistryRequestContext<'_>,
    guid: &str,
    rest: &[&str],
) -> RouteResult {
    let versions = readable(request, guid, with_guid(request, guid))?;
    match rest {
        [] => schema_of(request, versions[0]).map(RegistryResponse::json),
        ["ids"] => {
            let ids: BTreeSet<_> = versions.iter().map(|it| (it.context(), it.id)).collect();
            let ids = ids
                .iter()
                .map(|(context, id)| json!({ "context": context, "id": id }));
            Ok(RegistryResponse::json(ids.collect::<Value>()))
        }
        _ => Err(no_route()),
    }
}

pub(super) fn bundle(request: &RegistryRequestContext<'_>, id: &str) -> RouteResult {
    let found = id.parse().map_or_else(
        |_| with_guid(request, id),
        |number| with_id(request, number),
    );
    let versions = readable(request, id, found)?;
    let live = versions
        .iter()
        .filter(|it| !it.is_deleted && request.authorize(Operation::Describe, &it.subject));
    let live: BTreeSet<&str> = live.map(|it| &*it.subject).collect();
    let associations = request
        .state
        .associations
        .keys()
        .filter(|it| live.contains(&*it.subject));
    let associated = associations
        .map(|it| format!("{}-{}", it.resource_name, it.association_type))
        .filter(|it| request.authorize(Operation::Describe, it));
    let aliases = request
        .state
        .configs
        .iter()
        .filter(|(_, it)| it.alias.is_some());
    let aliases = aliases.map(|(name, _)| name.as_str()).filter(|it| {
        live.contains(&*request.subject(it)) && request.authorize(Operation::Describe, it)
    });
    let own = live
        .iter()
        .copied()
        .chain(aliases)
        .map(subject::split)
        .filter(|(context, _)| *context == request.context);
    let content = &versions[0].stored.content;
    let dependencies = dependencies(request.state, content, versions[0].context())?;
    Ok(RegistryResponse::json(SchemaBundle {
        schema_type: content.type_name().to_owned(),
        schema: Arc::clone(&content.schema),
        dependencies: dependencies
            .into_iter()
            .map(|it| (it.name, it.text))
            .collect(),
        subjects: own
            .map(|(_, name)| name.to_owned())
            .chain(associated)
            .collect(),
        is_encoded: content.is_encoded(),
    }))
}

/// The versions of an id. The parameter `subject` tells its context: the one that it names, or one in which it has this id.
fn with_id<'a>(request: &RegistryRequestContext<'a>, id: i32) -> Vec<&'a SchemaVersion> {
    let state = request.state;
    let subject = request.subject(request.call.value("subject").unwrap_or_default());
    let (context, name) = subject::split(&subject);
    let has_it = |context: &str| {
        state
            .versions(&subject::join(context, name))
            .any(|it| it.id == id)
    };
    let context = match context {
        subject::DEFAULT_CONTEXT if !name.is_empty() && !has_it(context) => state
            .contexts
            .keys()
            .find(|it| has_it(it))
            .map_or(context, String::as_str),
        _ => context,
    };
    state.with_id(context, id).collect()
}

fn with_guid<'a>(request: &RegistryRequestContext<'a>, guid: &str) -> Vec<&'a SchemaVersion> {
    let Ok(guid) = u128::from_str_radix(&guid.replace('-', ""), 16) else {
        return Vec::new();
    };
    // The same references may mean other schemas in another context, so the caller's goes first.
    let subject = request.subject(request.call.value("subject").unwrap_or_default());
    let mut contexts: Vec<_> = request.state.contexts.keys().collect();
    contexts.sort_by_key(|it| *it != subject::split(&subject).0);
    contexts
        .into_iter()
        .flat_map(|it| request.state.with_guid(it, guid))
        .collect()
}

/// The same versions, at least one, with one that the user may read in front.
fn readable<'a>(
    request: &RegistryRequestContext<'a>,
    id: &str,
    mut versions: Vec<&'a SchemaVersion>,
) -> RouteResult<Vec<&'a SchemaVersion>> {
    if versions.is_empty() {
        return Err(RegistryResponse::error(
            40403,
            format_args!("Schema {id} not found"),
        ));
    }
    let first = versions.iter().position(|it| request.may_read(it));
    let error = "This request requires the Describe permission on a topic that has this schema";
    versions[..=first.ok_or_else(|| RegistryResponse::error(40301, error))?].rotate_right(1);
    Ok(versions)
}

/// What is the same for all versions of an id.
fn schema_of(
    request: &mut RegistryRequestContext<'_>,
    version: &SchemaVersion,
) -> RouteResult<Value> {
    let mut shown = formatted(request, version)?;
    if let Value::Object(fields) = &mut shown {
        fields.retain(|name, _| !["subject", "version", "id", "deleted"].contains(&name.as_str()));
    }
    Ok(shown)
}
