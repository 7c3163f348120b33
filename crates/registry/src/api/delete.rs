//! Deletes versions, subjects and contexts. Softly first: the id still leads to the schema, so records stay readable.

use security::acl::Operation;
use serde_json::json;

use super::request::{RegistryRequestContext, RouteResult, no_content, parse_version};
use crate::record::{RegistryRecordKey, TENANT};
use crate::state::SchemaVersion;
use crate::{RegistryResponse, subject};

pub(super) fn version(
    request: &mut RegistryRequestContext<'_>,
    name: &str,
    number: &str,
) -> RouteResult {
    let (state, subject) = (request.state, request.subject(name));
    let is_permanent = request.call.is_set("permanent");
    request.require(Operation::Delete, &subject)?;
    let version = request.find(
        &subject,
        number,
        is_permanent || parse_version(number)?.is_some(),
    )?;
    let which = format!("Subject '{subject}' Version {}", version.number);
    check_order(&which, version.is_deleted, is_permanent, 40406)?;
    request.require_writable(&subject)?;
    let is_last = state.live(&subject).all(|it| it.number == version.number);
    if is_last && !is_permanent && state.associations_of(&subject).next().is_some() {
        return Err(RegistryResponse::error(
            40907,
            format_args!("{which} is the last version of an associated subject"),
        ));
    }
    check_unreferenced(request, version, is_permanent, |_| false)?;
    match is_permanent {
        true => remove(request, &[version]),
        false => request.records.push(version.record(true)),
    }
    if is_permanent && state.versions(&subject).count() == 1 {
        forget_settings(request, &subject);
    }
    Ok(RegistryResponse::json(version.number))
}

pub(super) fn subject(request: &mut RegistryRequestContext<'_>, name: &str) -> RouteResult {
    let (state, subject) = (request.state, request.subject(name));
    let is_permanent = request.call.is_set("permanent");
    request.require(Operation::Delete, &subject)?;
    request.require_versions(&subject, true)?;
    let is_deleted = state.live(&subject).next().is_none();
    check_order(
        &format!("Subject '{subject}'"),
        is_deleted,
        is_permanent,
        40404,
    )?;
    if state.associations_of(&subject).next().is_some() {
        return Err(RegistryResponse::error(
            40904,
            format_args!("An association exists for subject '{subject}'"),
        ));
    }
    all_versions(request, &subject, is_permanent).map(RegistryResponse::json)
}

/// Deletes all versions of a subject, and returns their numbers.
pub(super) fn all_versions(
    request: &mut RegistryRequestContext<'_>,
    subject: &str,
    is_permanent: bool,
) -> RouteResult<Vec<i32>> {
    request.require_writable(subject)?;
    let versions = request
        .state
        .versions(subject)
        .filter(|it| is_permanent || !it.is_deleted);
    let versions: Vec<_> = versions.collect();
    for version in &versions {
        check_unreferenced(request, version, is_permanent, |it| *it.subject == *subject)?;
    }
    if is_permanent {
        remove(request, &versions);
        forget_settings(request, subject);
    } else {
        // Also the deleted ones count: compaction drops the record that has deleted them, since it has the same key.
        let last = request
            .state
            .versions(subject)
            .next_back()
            .map(|it| it.number);
        let key = RegistryRecordKey::DeleteSubject {
            subject: subject.to_owned(),
        };
        request
            .records
            .push(key.with(json!({ "subject": subject, "version": last })));
    }
    Ok(versions.iter().map(|it| it.number).collect())
}

pub(super) fn context(request: &mut RegistryRequestContext<'_>, name: &str) -> RouteResult {
    let context = subject::context_named(name);
    let scope = subject::join(&context, "");
    request.require(Operation::AlterConfigs, &scope)?;
    if request.state.versions_in(&scope).next().is_some() {
        return Err(RegistryResponse::error(
            42211,
            format_args!("Context {context} is not empty"),
        ));
    }
    if request
        .state
        .contexts
        .get(&context)
        .is_some_and(|it| it.is_recorded)
    {
        let tenant = TENANT.to_owned();
        request
            .records
            .push(RegistryRecordKey::Context { tenant, context }.tombstone());
    }
    Ok(no_content())
}

/// `code` is that for what was deleted already, and the next one that for what was not.
fn check_order(which: &str, is_deleted: bool, is_permanent: bool, code: u16) -> RouteResult<()> {
    match (is_deleted, is_permanent) {
        (true, false) => Err(RegistryResponse::error(
            code,
            format_args!("{which} was soft deleted. Set permanent=true to delete permanently"),
        )),
        (false, true) => Err(RegistryResponse::error(
            code + 1,
            format_args!("{which} was not deleted first before being permanently deleted"),
        )),
        _ => Ok(()),
    }
}

/// A schema that is deleted softly still needs what it refers to.
pub(super) fn check_unreferenced(
    request: &RegistryRequestContext<'_>,
    version: &SchemaVersion,
    is_permanent: bool,
    goes_too: impl Fn(&SchemaVersion) -> bool,
) -> RouteResult<()> {
    let mut referring = request.state.referring_to(version);
    match referring.find(|it| (is_permanent || !it.is_deleted) && !goes_too(it)) {
        None => Ok(()),
        Some(other) => Err(RegistryResponse::error(
            42206,
            format_args!(
                "Schema {} refers to version {} of {}",
                other.id, version.number, version.subject
            ),
        )),
    }
}

/// Removes versions of one context for good. Their ids are never given again.
pub(super) fn remove(request: &mut RegistryRequestContext<'_>, versions: &[&SchemaVersion]) {
    let Some(context) = versions.first().map(|it| it.context().to_owned()) else {
        return;
    };
    let highest = request.state.contexts.get(&context).map(|it| it.highest_id);
    let context = Some(context);
    request
        .records
        .push(RegistryRecordKey::Noop { context }.with(json!({ "highestId": highest })));
    for version in versions.iter().rev() {
        let (subject, version) = (version.subject.to_string(), version.number);
        request
            .records
            .push(RegistryRecordKey::Schema { subject, version }.tombstone());
    }
}

fn forget_settings(request: &mut RegistryRequestContext<'_>, name: &str) {
    let (state, subject) = (request.state, || Some(name.to_owned()));
    let config = state
        .configs
        .get(name)
        .map(|_| RegistryRecordKey::Config { subject: subject() });
    let mode = state
        .modes
        .get(name)
        .map(|_| RegistryRecordKey::Mode { subject: subject() });
    request.records.extend(
        [config, mode]
            .iter()
            .flatten()
            .map(RegistryRecordKey::tombstone),
    );
}
