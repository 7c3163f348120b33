//! Associations, by which serializers find the subject of a topic's keys or values under any name.
//!
//! A weak one names a subject that is there. A strong one comes with its schema, and its subject belongs to the topic alone.

use md5::{Digest as _, Md5};
use schemas::wire::SchemaId;
use security::acl::{Operation, ResourceKind};
use serde::Deserialize;
use serde_json::{Value, json};

use super::delete;
use super::register::{self, SubmittedSchema};
use super::request::{RegistryRequestContext, RouteResult, no_content, no_route};
use crate::record::{
    AssociationKey, AssociationLifecycle, RegistryRecordKey, SubjectAssociation, TENANT,
};
use crate::{RegistryResponse, quoted_values, subject};

const TOPIC: &str = "topic";
/// In a path it stands for every namespace.
const ANY_NAMESPACE: &str = "-";

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Wanted {
    resource_name: String,
    resource_namespace: String,
    resource_id: Option<String>,
    resource_type: Option<String>,
    associations: Vec<Part>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Part {
    subject: Option<String>,
    association_type: Option<String>,
    lifecycle: Option<AssociationLifecycle>,
    #[serde(default, deserialize_with = "quoted_values::optional")]
    frozen: Option<bool>,
    schema: Option<SubmittedSchema>,
    #[serde(default, deserialize_with = "quoted_values::optional")]
    normalize: Option<bool>,
}

pub(super) fn route(request: &mut RegistryRequestContext<'_>, path: &[&str]) -> RouteResult {
    let reply = match (request.call.method.as_str(), path) {
        ("GET", ["subjects", name]) => {
            let subject = request.subject(name);
            list(request, |it| it.key.subject == subject)
        }
        ("GET", ["resources", id]) => list(request, |it| it.resource_id == *id),
        ("GET", ["resources", namespace, name]) => list(request, |it| {
            it.key.resource_name == *name
                && [ANY_NAMESPACE, &it.key.resource_namespace].contains(namespace)
        }),
        ("POST", []) => create(request, None)?,
        ("PUT", ["resources", id]) => create(request, Some(id))?,
        ("DELETE", ["resources", id]) => remove(request, id)?,
        _ => return Err(no_route()),
    };
    if request.call.is_set("dryRun") {
        request.records.clear();
    }
    Ok(reply)
}

/// Those that the query asks for.
fn chosen<'a>(
    request: &RegistryRequestContext<'a>,
    is_meant: impl Fn(&SubjectAssociation) -> bool,
) -> Vec<&'a SubjectAssociation> {
    let allows = |name, value: &str| {
        request.call.value(name).is_none()
            || request
                .call
                .values(name)
                .any(|it| it.eq_ignore_ascii_case(value))
    };
    let is_asked_for = |it: &&SubjectAssociation| {
        is_meant(it)
            && allows("resourceType", &it.key.resource_type)
            && allows("associationType", &it.key.association_type)
            && allows("lifecycle", &format!("{:?}", it.lifecycle))
    };
    request
        .state
        .associations
        .values()
        .filter(is_asked_for)
        .collect()
}

fn list(
    request: &RegistryRequestContext<'_>,
    is_meant: impl Fn(&SubjectAssociation) -> bool,
) -> RegistryResponse {
    let shown = chosen(request, |it| {
        is_meant(it) && request.authorize(Operation::Describe, &own_subject(&it.key))
    });
    RegistryResponse::json(request.call.page(shown))
}

fn create(request: &mut RegistryRequestContext<'_>, id: Option<&str>) -> RouteResult {
    // The topic is named in the body, so only this much can be checked before the body is parsed.
    if !request
        .authorizer
        .authorize_by_resource_type(Operation::AlterConfigs, ResourceKind::Topic)
    {
        return Err(RegistryResponse::error(
            40301,
            "This request requires the AlterConfigs permission on a topic",
        ));
    }
    let mut wanted: Wanted = request.body()?;
    wanted.resource_id = id.map(str::to_owned).or(wanted.resource_id);
    let names = [&wanted.resource_name, &wanted.resource_namespace];
    let is_name = |it: &&String| (1..=255).contains(&it.len()) && !it.contains(':');
    if !names.iter().all(is_name)
        || wanted
            .resource_type
            .as_deref()
            .is_some_and(|it| it != TOPIC)
    {
        return Err(invalid(
            "the resource must be a topic, with a name and a namespace",
        ));
    }
    if wanted.resource_id.is_none() && !request.call.is_set("dryRun") {
        return Err(invalid("resourceId is missing"));
    }
    let mut made: Vec<SubjectAssociation> = Vec::new();
    for part in std::mem::take(&mut wanted.associations) {
        let new = associate(request, &wanted, part)?;
        if made
            .iter()
            .any(|it| it.key.association_type == new.key.association_type)
        {
            return Err(invalid("each associationType can occur only once"));
        }
        // All parts are decided against the state before them.
        let mut sharing = made.iter().filter(|it| it.key.subject == new.key.subject);
        if sharing.any(|it| are_exclusive(it, &new)) {
            return Err(invalid("a STRONG association cannot share its subject"));
        }
        made.push(new);
    }
    let part = |it: &SubjectAssociation| {
        json!({
            "subject": it.key.subject,
            "associationType": it.key.association_type,
            "lifecycle": it.lifecycle,
            "frozen": it.frozen,
        })
    };
    Ok(RegistryResponse::json(json!({
        "resourceName": wanted.resource_name,
        "resourceNamespace": wanted.resource_namespace,
        "resourceId": wanted.resource_id,
        "resourceType": TOPIC,
        "associations": made.iter().map(part).collect::<Value>(),
    })))
}

/// Whether the two cannot have the same subject.
fn are_exclusive(one: &SubjectAssociation, other: &SubjectAssociation) -> bool {
    [one.lifecycle, other.lifecycle].contains(&AssociationLifecycle::Strong)
}

fn associate(
    request: &mut RegistryRequestContext<'_>,
    wanted: &Wanted,
    part: Part,
) -> RouteResult<SubjectAssociation> {
    let new = planned(request, wanted, &part)?;
    let (state, subject) = (request.state, new.key.subject.as_str());
    request.require(Operation::AlterConfigs, &own_subject(&new.key))?;
    // An association keeps its subject from being deleted, and a strong one from all else.
    let is_strong = new.lifecycle == AssociationLifecycle::Strong;
    request.require(
        if is_strong {
            Operation::AlterConfigs
        } else {
            Operation::Write
        },
        subject,
    )?;
    request.require_writable(subject)?;
    let is_rival = |it: &&SubjectAssociation| {
        it.key.association_type == new.key.association_type
            && (it.resource_id == new.resource_id || it.key == new.key)
    };
    let former = state.associations.values().find(is_rival);
    if former.is_some_and(|it| {
        (&it.key, &it.resource_id, it.lifecycle) != (&new.key, &new.resource_id, new.lifecycle)
    }) {
        let (kind, name) = (&new.key.association_type, &new.key.resource_name);
        return Err(RegistryResponse::error(
            40903,
            format_args!("An association of type '{kind}' already exists for resource '{name}'"),
        ));
    }
    if state
        .associations_of(subject)
        .any(|it| it.key != new.key && are_exclusive(it, &new))
    {
        return Err(RegistryResponse::error(
            40904,
            format_args!("An association already exists for subject '{subject}'"),
        ));
    }
    match part.schema {
        Some(_) if new.lifecycle == AssociationLifecycle::Weak => {
            return Err(invalid("a WEAK association cannot have a schema"));
        }
        Some(schema) => drop(register::under(
            request,
            subject,
            schema,
            part.normalize == Some(true),
        )?),
        None if state.live(subject).next().is_some() => {}
        None => {
            return Err(RegistryResponse::error(
                40907,
                format_args!("No active version exists for subject '{subject}'"),
            ));
        }
    }
    if former.is_none() {
        request
            .records
            .push(RegistryRecordKey::Assoc(new.key.clone()).with(&new));
    }
    Ok(new)
}

/// The association that a part of a request describes, with the defaults filled in.
fn planned(
    request: &RegistryRequestContext<'_>,
    wanted: &Wanted,
    part: &Part,
) -> RouteResult<SubjectAssociation> {
    let kind = part.association_type.as_deref().unwrap_or("value");
    if !["key", "value"].contains(&kind) {
        return Err(invalid("associationType must be key or value"));
    }
    let by_schema = if part.schema.is_some() {
        AssociationLifecycle::Strong
    } else {
        AssociationLifecycle::Weak
    };
    let lifecycle = part.lifecycle.unwrap_or(by_schema);
    let subject = match (&part.subject, lifecycle) {
        (Some(name), _) => request.subject(name),
        (None, AssociationLifecycle::Weak) => {
            return Err(invalid("a WEAK association requires a subject"));
        }
        (None, AssociationLifecycle::Strong) => {
            let context = subject::context_named(&wanted.resource_namespace);
            subject::join(&context, &format!("{}-{kind}", wanted.resource_name))
        }
    };
    let frozen = part.frozen.unwrap_or(part.schema.is_some());
    if frozen && lifecycle == AssociationLifecycle::Weak {
        return Err(invalid(
            "a WEAK association cannot have a schema or be frozen",
        ));
    }
    let key = AssociationKey {
        tenant: TENANT.to_owned(),
        resource_name: wanted.resource_name.clone(),
        resource_namespace: wanted.resource_namespace.clone(),
        resource_type: TOPIC.to_owned(),
        association_type: kind.to_owned(),
        subject,
    };
    let resource_id = wanted.resource_id.clone().unwrap_or_default();
    let hash = Md5::digest(json!([key, resource_id]).to_string());
    Ok(SubjectAssociation {
        key,
        guid: SchemaId::Guid(u128::from_be_bytes(hash.into())).to_string(),
        resource_id,
        lifecycle,
        frozen,
    })
}

fn remove(request: &mut RegistryRequestContext<'_>, id: &str) -> RouteResult {
    let cascades = request.call.is_set("cascadeLifecycle");
    for association in chosen(request, |it| it.resource_id == id) {
        let key = &association.key;
        request.require(Operation::AlterConfigs, &own_subject(key))?;
        request.require_writable(&key.subject)?;
        if association.frozen && !cascades {
            return Err(RegistryResponse::error(
                40908,
                format_args!("The association of subject '{}' is frozen", key.subject),
            ));
        }
        request
            .records
            .push(RegistryRecordKey::Assoc(key.clone()).tombstone());
        if cascades && association.lifecycle == AssociationLifecycle::Strong {
            request.require(Operation::Delete, &key.subject)?;
            delete::all_versions(request, &key.subject, true)?;
        }
    }
    Ok(no_content())
}

/// The subject that the topic would have without the association. It has the topic's access rules.
fn own_subject(key: &AssociationKey) -> String {
    format!("{}-value", key.resource_name)
}

fn invalid(reason: &str) -> RegistryResponse {
    RegistryResponse::error(42212, format_args!("Invalid association: {reason}"))
}
