//! The routes of the HTTP API, one file for each group of them.

mod associations;
mod compatibility;
mod delete;
mod ids;
mod references;
mod register;
mod request;
mod settings;
mod subjects;

use schemas::SchemaFormat;
use security::acl::{Authorizer, Operation};
use serde_json::json;

use self::request::{RegistryRequestContext, RouteResult};
use crate::change::{SubjectChange, changes_of};
use crate::{RegistryRecord, RegistryRequest, RegistryResponse, RegistryState, subject, usage};

/// Of a key and its value. Mirrors and other registries have Kafka's default limit of 1,048,588 bytes for a batch.
const RECORD_BYTES_MAX: usize = 1_000_000;
/// The leader keeps the state in memory.
const STATE_BYTES_MAX: usize = 256 << 20;
/// What one principal may fill of that, unless it has `AlterConfigs` on the cluster.
const PRINCIPAL_BYTES_MAX: usize = 64 << 20;

/// The result of handling a request: the response and the records to append.
#[derive(Debug)]
pub struct RegistryDecision {
    /// The response, to be sent once the records are committed.
    pub reply: RegistryResponse,
    /// The records, to be appended as one batch.
    pub records: Vec<RegistryRecord>,
    /// The versions and compatibility levels that the records change.
    pub changes: Vec<SubjectChange>,
    /// The patterns of the submitted schema that records are not checked against. With `warnings=true` in the query, the reply
    /// has them too.
    pub warnings: Vec<String>,
}

/// Handles a request of a user whose permissions `authorizer` checks.
#[must_use]
pub fn decide(
    state: &RegistryState,
    call: &RegistryRequest,
    authorizer: Authorizer<'_>,
) -> RegistryDecision {
    let path: Vec<&str> = call.path.iter().map(String::as_str).collect();
    // Clients that know no contexts get one by their base address.
    let (context, path) = match &path[..] {
        ["contexts", context, rest @ ..] if !rest.is_empty() => (*context, rest),
        whole => (subject::DEFAULT_CONTEXT, whole),
    };
    let mut request =
        RegistryRequestContext::new(state, call, authorizer, subject::context_named(context));
    let routed = route(&mut request, path).and_then(|reply| {
        charge(&mut request)?;
        check_size(state, call, &request.records)?;
        Ok(reply)
    });
    let (mut reply, records) = match routed {
        Ok(reply) => (reply, request.records),
        Err(error) => (error, Vec::new()),
    };
    let warnings = request.warnings;
    // Only on request, because a client of another registry may reject a field that it does not know.
    if call.is_set("warnings")
        && !warnings.is_empty()
        && let Some(body) = reply.body.as_object_mut()
    {
        body.insert("warnings".to_owned(), json!(warnings));
    }
    RegistryDecision {
        reply,
        changes: changes_of(state, &records),
        records,
        warnings,
    }
}

fn route(request: &mut RegistryRequestContext<'_>, path: &[&str]) -> RouteResult {
    let method = request.call.method.as_str();
    match (method, path) {
        ("GET" | "POST", []) => Ok(RegistryResponse::json(json!({}))),
        ("GET", ["subjects"]) => Ok(subjects::list(request)),
        ("POST", ["subjects", name]) => register::look_up(request, name),
        ("DELETE", ["subjects", name]) => delete::subject(request, name),
        ("GET", ["subjects", name, "metadata"]) => subjects::with_metadata(request, name),
        ("GET", ["subjects", name, "versions"]) => subjects::versions(request, name),
        ("POST", ["subjects", name, "versions"]) => register::register(request, name),
        ("GET", ["subjects", name, "versions", number, rest @ ..]) => {
            subjects::version(request, name, number, rest)
        }
        ("DELETE", ["subjects", name, "versions", number]) => {
            delete::version(request, name, number)
        }
        ("POST", ["compatibility", "subjects", name, "versions", number @ ..])
            if number.len() < 2 =>
        {
            register::test(request, name, number.first().copied())
        }
        ("GET", ["schemas"]) => subjects::schemas(request),
        ("GET", ["schemas", "types"]) => Ok(RegistryResponse::json(
            SchemaFormat::ALL.map(SchemaFormat::name),
        )),
        ("GET", ["schemas", "ids", id, rest @ ..]) => ids::by_id(request, id, rest),
        ("GET", ["schemas", "guids", guid, rest @ ..]) => ids::by_guid(request, guid, rest),
        ("GET", ["v1", "summaries"]) => Ok(subjects::summaries(request)),
        ("GET", ["v1", "bundles", id]) => ids::bundle(request, id),
        ("GET" | "PUT" | "DELETE", ["config", scope @ ..]) if scope.len() < 2 => {
            settings::config(request, scope.first().unwrap_or(&""))
        }
        ("GET" | "PUT" | "DELETE", ["mode", scope @ ..]) if scope.len() < 2 => {
            settings::mode(request, scope.first().unwrap_or(&""))
        }
        ("GET", ["contexts"]) => Ok(subjects::contexts(request)),
        ("DELETE", ["contexts", name]) => delete::context(request, name),
        (_, ["associations", rest @ ..]) => associations::route(request, rest),
        _ => Err(request::no_route()),
    }
}

/// Applies the quota of the caller to the records that were decided.
fn charge(request: &mut RegistryRequestContext<'_>) -> Result<(), RegistryResponse> {
    let has_quota = !request.records.is_empty() && !request.authorize(Operation::AlterConfigs, "");
    let Some(principal) = request.authorizer.principal().filter(|_| has_quota) else {
        return Ok(());
    };
    let is_full = request.state.usage.bytes_of(principal.as_str()) >= PRINCIPAL_BYTES_MAX;
    if is_full && request.call.method != "DELETE" {
        let megabytes = PRINCIPAL_BYTES_MAX >> 20;
        let message = format_args!(
            "{principal} has used its quota of {megabytes} MiB in the registry; delete some of its versions permanently"
        );
        return Err(RegistryResponse::error(42205, message));
    }
    for record in &mut request.records {
        usage::charge_to(principal.as_str(), record);
    }
    Ok(())
}

fn check_size(
    state: &RegistryState,
    call: &RegistryRequest,
    records: &[RegistryRecord],
) -> Result<(), RegistryResponse> {
    if call.method != "DELETE" && records.iter().any(|it| it.size_bytes() > RECORD_BYTES_MAX) {
        return Err(request::too_large());
    }
    // A full registry can still be tidied.
    if state.size_bytes > STATE_BYTES_MAX && call.method != "DELETE" && !records.is_empty() {
        let megabytes = STATE_BYTES_MAX >> 20;
        let message = format_args!(
            "The registry has reached its limit of {megabytes} MiB; delete versions \
                 permanently"
        );
        return Err(RegistryResponse::error(42205, message));
    }
    Ok(())
}
