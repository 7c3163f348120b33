//! Applies the DENY ACLs of a dead-letter topic to the clients that cause writes to it. They need no ALLOW.

use config::{ConfigKeyScope, ConfigValue};
use metadata::ConfigResourceType;
use security::acl::{ANY, Acl, AuthorizationContext, CLUSTER, Operation, ResourceKind};
use types::ErrorCode;

use super::RequestContext;
use crate::shares::dead_letters;

const TOPIC_KEY: &str = "errors.deadletterqueue.topic.name";
const COPY_KEY: &str = "errors.deadletterqueue.copy.record.enable";

/// Checks a member before it fetches or acknowledges. Fetching is enough to take a record to the delivery limit.
pub(super) fn check_member(ctx: &RequestContext<'_>, group: &str) -> Result<(), ErrorCode> {
    // A DENY for everybody reserves the topic for brokers, and only a super user can then name it.
    let singles_out = |acl: &Acl| acl.principal.as_str() != "User:*" || acl.host.as_str() != ANY;
    if ctx.state.core.config.access.is_some()
        && dead_letters::are_enabled(&ctx.image())
        && current_topic(ctx, group).is_some_and(|topic| is_write_denied(ctx, &topic, singles_out))
    {
        return Err(ErrorCode::TopicAuthorizationFailed);
    }
    Ok(())
}

/// Checks changes of a group's configs that name a dead-letter topic or enable copies. A value of `None` deletes its key.
pub(super) fn check_configs<'a>(
    ctx: &RequestContext<'_>,
    group: &str,
    changes: impl Iterator<Item = (&'a str, Option<&'a str>)>,
    replaces_all: bool,
) -> Result<(), (ErrorCode, String)> {
    let (mut keeps_topic, mut enables_copies) = (!replaces_all, false);
    for (key, text) in changes {
        if key == TOPIC_KEY {
            keeps_topic = false;
            if let Some(topic) = text.and_then(topic_of) {
                check_target(ctx, &topic)?;
            }
        } else if key == COPY_KEY {
            enables_copies |=
                text.and_then(|text| parse(key, text)) == Some(ConfigValue::Boolean(true));
        }
    }
    if keeps_topic
        && enables_copies
        && let Some(topic) = current_topic(ctx, group)
    {
        check_target(ctx, &topic)?;
    }
    Ok(())
}

fn check_target(ctx: &RequestContext<'_>, topic: &str) -> Result<(), (ErrorCode, String)> {
    let operation = if is_write_denied(ctx, topic, |_| true) {
        "write to"
    } else if dead_letters::would_create(&ctx.state.shares, topic) && is_creation_denied(ctx, topic)
    {
        "create"
    } else {
        return Ok(());
    };
    let message = format!("A DENY ACL forbids you to {operation} the topic in {TOPIC_KEY}.");
    Err((ErrorCode::TopicAuthorizationFailed, message))
}

fn is_write_denied(ctx: &RequestContext<'_>, topic: &str, counts: fn(&Acl) -> bool) -> bool {
    // The second call writes the audit log.
    is_denied(ctx, Operation::Write, ResourceKind::Topic, topic, counts)
        && !ctx.authorize_topic(Operation::Write, topic)
}

/// As in `CreateTopics`, the permission on either the cluster or the topic is enough.
fn is_creation_denied(ctx: &RequestContext<'_>, topic: &str) -> bool {
    let create = Operation::Create;
    (is_denied(ctx, create, ResourceKind::Topic, topic, |_| true)
        || is_denied(ctx, create, ResourceKind::Cluster, CLUSTER, |_| true))
        && !ctx
            .guard(&ctx.image())
            .authorize(create, ResourceKind::Cluster, CLUSTER)
        && !ctx.authorize_topic(create, topic)
}

fn is_denied(
    ctx: &RequestContext<'_>,
    operation: Operation,
    kind: ResourceKind,
    name: &str,
    counts: fn(&Acl) -> bool,
) -> bool {
    ctx.state.core.config.access.as_ref().is_some_and(|policy| {
        let image = ctx.image();
        let client = AuthorizationContext {
            acls: image.acls(),
            policy,
            principal: ctx.principal(),
            host: ctx.connection.peer.ip(),
        };
        client.is_denied(operation, kind, name, counts)
    })
}

fn current_topic(ctx: &RequestContext<'_>, group: &str) -> Option<String> {
    topic_of(
        ctx.image()
            .config(ConfigResourceType::Group, group, TOPIC_KEY)?,
    )
}

fn topic_of(text: &str) -> Option<String> {
    Some(parse(TOPIC_KEY, text)?.into_text()).filter(|topic| !topic.is_empty())
}

/// The value as it takes effect, without surrounding spaces for example.
fn parse(key: &str, text: &str) -> Option<ConfigValue> {
    config::validate(ConfigKeyScope::Group, key, text).ok()
}
