//! `/config` and `/mode`, of a subject, a context or the default context.

use security::acl::Operation;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use super::delete::{check_unreferenced, remove};
use super::request::{RegistryRequestContext, RouteResult, extend, invalid_subject, no_subject};
use crate::content::RuleSet;
use crate::record::RegistryRecordKey;
use crate::settings::{CompatibilityLevel, Config, RegistryMode};
use crate::{RegistryResponse, subject};

pub(super) fn config(request: &mut RegistryRequestContext<'_>, name: &str) -> RouteResult {
    let scope = scope(request, name)?;
    let (state, subject) = (request.state, in_record(&scope));
    let own = state.configs.get(&scope).cloned();
    let shown = || (own.is_some() || subject.is_none()).then(|| state.config_of(&scope));
    let key = RegistryRecordKey::Config {
        subject: subject.clone(),
    };
    match request.call.method.as_str() {
        "GET" if request.call.is_set("defaultToGlobal") => {
            Ok(RegistryResponse::json(state.config_of(&scope)))
        }
        "GET" => shown()
            .map(RegistryResponse::json)
            .ok_or_else(|| not_configured(&scope, 40408, "compatibility")),
        "DELETE" => {
            request.require_writable(&scope)?;
            request
                .records
                .extend(own.as_ref().map(|_| key.tombstone()));
            shown()
                .map(RegistryResponse::json)
                .ok_or_else(|| no_subject(&scope))
        }
        _ => {
            request.require_writable(&scope)?;
            let (changes, echo) = changes(request)?;
            let (new, mut value) = (changes.or(&own.clone().unwrap_or_default()), json!({}));
            extend(
                &mut value,
                json!(subject.map(|it| json!({ "subject": it }))),
            );
            extend(&mut value, json!(new));
            request
                .records
                .extend((own != Some(new)).then(|| key.with(value)));
            Ok(RegistryResponse::json(echo))
        }
    }
}

/// What a request sets, and the same as the answer shows it: the level is called `compatibility` in both.
fn changes(request: &RegistryRequestContext<'_>) -> RouteResult<(Config, Value)> {
    let mut body: Map<String, Value> = request.body()?;
    let given = ["compatibility", "compatibilityLevel"].map(|key| body.shift_remove(key));
    let level = given
        .iter()
        .flatten()
        .find(|it| !it.is_null())
        .map(word::<CompatibilityLevel>);
    let levels = "Invalid compatibility level. Valid values are none, backward, forward, full, backward_transitive, \
                  forward_transitive, and full_transitive";
    let level = level
        .map(|it| it.ok_or_else(|| RegistryResponse::error(42203, levels)))
        .transpose()?;
    let mut config: Config =
        serde_json::from_value(body.into()).map_err(|it| RegistryResponse::error(422, it))?;
    let mut rule_sets = config
        .default_rule_set
        .iter()
        .chain(&config.override_rule_set);
    if let Some(flaw) = rule_sets.find_map(RuleSet::flaw) {
        return Err(RegistryResponse::error(42210, flaw));
    }
    let mut echo = level.map_or_else(|| json!({}), |it| json!({ "compatibility": it }));
    extend(&mut echo, json!(config));
    config.compatibility_level = level;
    Ok((config, echo))
}

pub(super) fn mode(request: &mut RegistryRequestContext<'_>, name: &str) -> RouteResult {
    let scope = scope(request, name)?;
    let (state, subject) = (request.state, in_record(&scope));
    let own = state.modes.get(&scope).copied();
    let shown = own.or_else(|| subject.is_none().then(|| state.mode_of(&scope)));
    let key = RegistryRecordKey::Mode {
        subject: subject.clone(),
    };
    let mode = match request.call.method.as_str() {
        "GET" if request.call.is_set("defaultToGlobal") => state.mode_of(&scope),
        "GET" => shown.ok_or_else(|| not_configured(&scope, 40409, "mode"))?,
        "DELETE" => {
            request.records.extend(own.map(|_| key.tombstone()));
            shown.ok_or_else(|| no_subject(&scope))?
        }
        _ => {
            let modes =
                "Invalid mode. Valid values are READWRITE, READONLY, READONLY_OVERRIDE and IMPORT.";
            let mode = word(&request.body::<Value>()?["mode"])
                .ok_or_else(|| RegistryResponse::error(42204, modes))?;
            if mode == RegistryMode::Import {
                prepare_import(request, &scope)?;
            }
            let mut value = subject.map_or_else(|| json!({}), |it| json!({ "subject": it }));
            value["mode"] = json!(mode);
            request.records.push(key.with(value));
            mode
        }
    };
    Ok(RegistryResponse::json(json!({ "mode": mode })))
}

/// Unless it is forced, an import begins without schemas: those that were deleted softly go for good.
fn prepare_import(request: &mut RegistryRequestContext<'_>, scope: &str) -> RouteResult<()> {
    // An imported id is that of the whole context: a user of one topic could use up the ids of all.
    request.require(Operation::AlterConfigs, "")?;
    if request.call.is_set("force") || request.state.mode_of(scope) == RegistryMode::Import {
        return Ok(());
    }
    let versions: Vec<_> = request.state.versions_in(scope).collect();
    if versions.iter().any(|it| !it.is_deleted) {
        return Err(RegistryResponse::error(
            42205,
            "Cannot import since found existing subjects",
        ));
    }
    for version in &versions {
        request.require(Operation::Delete, &version.subject)?;
        check_unreferenced(request, version, true, |_| false)?;
    }
    remove(request, &versions);
    Ok(())
}

/// The subject or context that is meant, if the user may do what the method asks. Every user sees the settings of contexts.
fn scope(request: &RegistryRequestContext<'_>, name: &str) -> RouteResult<String> {
    let scope = subject::qualify(name, &request.context);
    match request.call.method.as_str() {
        "GET" if subject::split(&scope).1.is_empty() => {}
        "GET" => request.require(Operation::Describe, &scope)?,
        _ if !subject::is_valid(&scope) => return Err(invalid_subject()),
        _ => request.require(Operation::AlterConfigs, &scope)?,
    }
    Ok(scope)
}

fn in_record(scope: &str) -> Option<String> {
    (!scope.is_empty()).then(|| scope.to_owned())
}

/// A level or a mode, in any case.
fn word<T: DeserializeOwned>(text: &Value) -> Option<T> {
    serde_json::from_value(text.as_str()?.trim().to_ascii_uppercase().into()).ok()
}

fn not_configured(subject: &str, code: u16, what: &str) -> RegistryResponse {
    RegistryResponse::error(
        code,
        format_args!("Subject '{subject}' does not have subject-level {what} configured"),
    )
}
