//! `IncrementalAlterConfigs` (44) and `AlterConfigs` (33): the controller decides, except about what
//! only this broker can know.
//!
//! A broker's log levels are its own, and a broker's configs are changed through that broker, whose
//! file they must fit. Such resources are judged here and taken out; the rest is handed on.

use std::net::IpAddr;
use std::sync::Arc;

use balance::settings::{LEAVING_KEY, LEAVING_RATE_KEY};
use config::security_keys::dynamic_listener_of;
use metadata::ConfigResourceType;
use net::server::ServiceReply;
use protocol::Str;
use protocol::frame::encode_body;
use protocol::messages::{alter_configs as legacy, incremental_alter_configs as incremental};
use security::Principal;
use security::acl::Operation;
use types::{ErrorCode, NodeId};

use super::describe_configs::{self, BROKER_LOGGER, check_broker_id};
use super::forward::on_behalf;
use super::partial_forward::{PartialForward, forward_rest, forward_rest_later};
use super::{RequestContext, dead_letter_access};
use crate::access::dynamic_security::{self, SecurityConfigs};
use crate::directory_moves::cordon::{self, CORDONED_KEY};
use crate::executor::workers::run_blocking;
use crate::loggers::RuntimeLoggerManager;

/// The operation of `IncrementalAlterConfigs` that removes a key.
pub(super) const DELETE: i8 = 1;

/// Changes log levels, and hands the rest of an `IncrementalAlterConfigs` on.
pub(crate) fn handle_incremental(
    ctx: &RequestContext<'_>,
    mut request: incremental::IncrementalAlterConfigsRequest,
) -> ServiceReply {
    let mut results = take_refused(&mut request, |kind, name| {
        if kind == BROKER_LOGGER {
            check_access(ctx, kind, name)?;
        }
        Ok(())
    });
    let (state, client) = (ctx.state, (ctx.principal(), ctx.connection.peer.ip()));
    let altered = alter_loggers(&mut request, &state.loggers, state.core.node_id(), client);
    results.extend(altered);
    handle(ctx, request, results)
}

/// Takes the `BROKER_LOGGER` resources out of an authorized request, applies them, and returns their results.
pub(super) fn alter_loggers(
    request: &mut incremental::IncrementalAlterConfigsRequest,
    loggers: &RuntimeLoggerManager,
    node_id: NodeId,
    client: (&Principal, IpAddr),
) -> Vec<incremental::AlterConfigsResourceResponse> {
    let (taken, rest): (Vec<_>, Vec<_>) = std::mem::take(&mut request.resources)
        .into_iter()
        .partition(|resource| resource.resource_type == BROKER_LOGGER);
    request.resources = rest;
    let check_id = |name: &str| check_broker_id(node_id, name, "");
    let own = taken
        .iter()
        .filter(|resource| check_id(&resource.resource_name).is_ok());
    let is_repeated = own.count() > 1;
    let results = taken.into_iter().map(|resource| {
        let altered = check_id(&resource.resource_name).and_then(|()| {
            if is_repeated {
                let message = "Each resource must appear at most once.".to_owned();
                return Err((ErrorCode::InvalidRequest, message));
            }
            loggers.alter(&resource.configs, request.validate_only, client)
        });
        let (code, message) = match altered {
            Ok(()) => (ErrorCode::None, None),
            Err((code, message)) => (code, Some(Str::from(message))),
        };
        incremental::AlterConfigsResourceResponse {
            error_code: code.to_wire(),
            error_message: message,
            resource_type: resource.resource_type,
            resource_name: resource.resource_name,
        }
    });
    results.collect()
}

/// Hands an `AlterConfigs` on.
pub(crate) fn handle_legacy(
    ctx: &RequestContext<'_>,
    request: legacy::AlterConfigsRequest,
) -> ServiceReply {
    handle(ctx, request, Vec::new())
}

/// What the two APIs have in common.
trait Alter: PartialForward + Send + 'static {
    type Resource;
    /// Whether a resource loses the configs that the request does not name.
    const REPLACES_ALL: bool;
    /// Each key with its new value; `None` deletes it.
    fn changes(resource: &Self::Resource) -> impl Iterator<Item = (&str, Option<&str>)>;

    fn resources(&mut self) -> &mut Vec<Self::Resource>;
    fn named(resource: &Self::Resource) -> (i8, &Str);
    fn refused(resource: Self::Resource, code: ErrorCode, message: Str) -> Self::Result;
}

macro_rules! alter {
    ($module:ident, $request:ident, $resource:ident, $result:ident, $replaces_all:literal, $sets:expr) => {
        impl Alter for $module::$request {
            type Resource = $module::$resource;
            const REPLACES_ALL: bool = $replaces_all;

            fn changes(resource: &Self::Resource) -> impl Iterator<Item = (&str, Option<&str>)> {
                let configs = resource.configs.iter();
                configs.map(|config| {
                    (
                        &*config.name,
                        config.value.as_deref().filter(|_| $sets(config)),
                    )
                })
            }

            fn resources(&mut self) -> &mut Vec<Self::Resource> {
                &mut self.resources
            }

            fn named(resource: &Self::Resource) -> (i8, &Str) {
                (resource.resource_type, &resource.resource_name)
            }

            fn refused(resource: Self::Resource, code: ErrorCode, message: Str) -> Self::Result {
                $module::$result {
                    error_code: code.to_wire(),
                    error_message: Some(message),
                    resource_type: resource.resource_type,
                    resource_name: resource.resource_name,
                }
            }
        }

        impl PartialForward for $module::$request {
            type Result = $module::$result;

            fn is_empty(&self) -> bool {
                self.resources.is_empty()
            }

            fn add(response: &mut Self::Response, results: Vec<Self::Result>) {
                response.responses.extend(results);
            }
        }
    };
}

alter!(
    incremental,
    IncrementalAlterConfigsRequest,
    AlterConfigsResource,
    AlterConfigsResourceResponse,
    false,
    |config: &incremental::AlterableConfig| config.config_operation != DELETE
);
alter!(
    legacy,
    AlterConfigsRequest,
    AlterConfigsResource,
    AlterConfigsResourceResponse,
    true,
    |_| true
);

/// `results` are those of the resources that have already been taken out of the request.
fn handle<R: Alter>(
    ctx: &RequestContext<'_>,
    mut request: R,
    mut results: Vec<R::Result>,
) -> ServiceReply
where
    R::Response: Send,
{
    results.extend(take_refused_resources(&mut request, |resource| {
        let (kind, name) = R::named(resource);
        if !is_for_controller::<R>(resource) {
            check(kind, name, ctx.state.core.node_id())?;
        }
        check_access(ctx, kind, name)?;
        if kind == ConfigResourceType::Group.to_wire() {
            dead_letter_access::check_configs(ctx, name, R::changes(resource), R::REPLACES_ALL)?;
        }
        let cordons = R::changes(resource)
            .filter(|(key, _)| *key == CORDONED_KEY && is_one_broker(kind, name));
        cordons
            .filter_map(|(_, value)| value)
            .try_for_each(|value| cordon::validate(value, &ctx.state.core.config.log_dirs))
            .map_err(|message| (ErrorCode::InvalidRequest, message))
    }));
    let config = Arc::clone(&ctx.state.core.config);
    let current = dynamic_security::configs(&config, &ctx.state.core.metadata_cache.routing());
    let (next, named) = security_changes(&mut request, &current);
    if named.is_empty() {
        return forward_rest(ctx, &request, results);
    }
    let version = ctx.version();
    let Ok(body) = encode_body(&request, version) else {
        return ServiceReply::Close("request cannot be re-encoded");
    };
    let mut forward = on_behalf(ctx, R::KEY, version, body);
    forward_rest_later::<R>(ctx, async move {
        let validated =
            run_blocking(move || dynamic_security::validate(&config, &current, &next, &named));
        if let Err(message) = validated.await.ok()? {
            results.extend(take_refused(&mut request, |kind, name| {
                if is_one_broker(kind, name) {
                    Err((ErrorCode::InvalidConfig, message.clone()))
                } else {
                    Ok(())
                }
            }));
            forward.body = encode_body(&request, version).ok()?;
        }
        Some((forward, results))
    })
}

/// Whether only other nodes act on the changed keys. Any broker forwards those, so that they can be set for a dead one.
fn is_for_controller<R: Alter>(resource: &R::Resource) -> bool {
    const KEYS: [&str; 4] = [
        metadata::BROKER_DRAIN,
        metadata::BROKER_MAINTENANCE,
        LEAVING_KEY,
        LEAVING_RATE_KEY,
    ];
    !R::REPLACES_ALL
        && R::changes(resource).next().is_some()
        && R::changes(resource).all(|(key, _)| KEYS.contains(&key))
}

pub(super) const fn is_one_broker(kind: i8, name: &str) -> bool {
    kind == ConfigResourceType::Broker.to_wire() && !name.is_empty()
}

/// This broker's security configs after the request, and the keys that the request sets or deletes.
fn security_changes<R: Alter>(
    request: &mut R,
    current: &SecurityConfigs,
) -> (SecurityConfigs, Vec<String>) {
    let (mut next, mut named) = (current.clone(), Vec::new());
    for resource in &*request.resources() {
        let (kind, name) = R::named(resource);
        if !is_one_broker(kind, name) {
            continue;
        }
        if R::REPLACES_ALL {
            named.extend(std::mem::take(&mut next).into_keys());
        }
        for (key, value) in
            R::changes(resource).filter(|(key, _)| dynamic_listener_of(key).is_some())
        {
            named.push(key.to_owned());
            match value {
                Some(value) => next.insert(key.to_owned(), value.to_owned()),
                None => next.remove(key),
            };
        }
    }
    named.sort_unstable();
    named.dedup();
    (next, named)
}

/// Takes out the resources that this broker must not hand on.
fn take_refused<R: Alter>(
    request: &mut R,
    check: impl Fn(i8, &str) -> Result<(), (ErrorCode, String)>,
) -> Vec<R::Result> {
    take_refused_resources(request, |resource| {
        let (kind, name) = R::named(resource);
        check(kind, name)
    })
}

fn take_refused_resources<R: Alter>(
    request: &mut R,
    check: impl Fn(&R::Resource) -> Result<(), (ErrorCode, String)>,
) -> Vec<R::Result> {
    let all = std::mem::take(request.resources());
    let mut refused = Vec::new();
    for resource in all {
        match check(&resource) {
            Ok(()) => request.resources().push(resource),
            Err((code, message)) => refused.push(R::refused(resource, code, message.into())),
        }
    }
    refused
}

/// Refuses changes that the client may not make.
fn check_access(ctx: &RequestContext<'_>, kind: i8, name: &str) -> Result<(), (ErrorCode, String)> {
    describe_configs::check_access(ctx, Operation::AlterConfigs, kind, name)
        .map_err(|code| (code, "Authorization failed.".to_owned()))
}

fn check(kind: i8, name: &str, node_id: NodeId) -> Result<(), (ErrorCode, String)> {
    if kind == BROKER_LOGGER {
        // As in Kafka, only `IncrementalAlterConfigs` changes log levels.
        let message = format!("Unknown resource type {kind}");
        return Err((ErrorCode::InvalidRequest, message));
    }
    if is_one_broker(kind, name) {
        check_broker_id(node_id, name, " or empty string,")?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ask(resources: &[(i8, &'static str)]) -> (Vec<String>, Vec<(String, i16)>) {
        let resource = |(kind, name): &(i8, &'static str)| incremental::AlterConfigsResource {
            resource_type: *kind,
            resource_name: Str::from_static(name),
            ..incremental::AlterConfigsResource::default()
        };
        let mut request = incremental::IncrementalAlterConfigsRequest {
            resources: resources.iter().map(resource).collect(),
            validate_only: false,
        };
        let refused = take_refused(&mut request, |kind, name| check(kind, name, NodeId(1)));
        let kept = request
            .resources
            .iter()
            .map(|it| it.resource_name.to_string());
        let refused = refused
            .iter()
            .map(|it| (it.resource_name.to_string(), it.error_code));
        (kept.collect(), refused.collect())
    }

    #[test]
    fn another_brokers_configs_and_log_levels_are_not_handed_on() {
        let (kept, refused) = ask(&[
            (2, "t"),
            (4, ""),
            (4, "1"),
            (4, "2"),
            (4, "x"),
            (8, "1"),
            (8, "2"),
        ]);
        assert_eq!(kept, ["t", "", "1"]);
        let codes: Vec<(&str, i16)> = refused
            .iter()
            .map(|(name, code)| (&**name, *code))
            .collect();
        assert_eq!(codes, [("2", 42), ("x", 42), ("1", 42), ("2", 42)]);
    }
}
