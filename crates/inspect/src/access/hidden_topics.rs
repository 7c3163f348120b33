//! Detects that metadata may omit topics, as it does for those that the user is not authorized to describe.

use std::collections::BTreeSet;

use client::Admin;
use client::admin::AclFilter;
use security::acl::{ANY, PatternKind, ResourceKind};
use types::ErrorCode;

use super::acls::is_topic_character;

/// Whether a topic could be hidden for whose name `is_relevant` holds. If that accepts only some prefixes, `prefixes`
/// must list them. It is `true` for a user who may not list ACLs, because any name could be denied.
///
/// Brokers authorize a name before they look it up, so it suffices to describe one name for each pattern of an ACL.
///
/// # Errors
/// A request failed.
pub async fn may_exist(
    admin: &Admin,
    prefixes: &[String],
    is_relevant: impl Fn(&str) -> bool,
) -> client::Result<bool> {
    let filter = AclFilter {
        resource: Some(ResourceKind::Topic),
        ..AclFilter::default()
    };
    let acls = match admin.describe_acls(&filter).await {
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => return Ok(false),
        Err(client::Error::Refused(_) | client::Error::Unsupported { .. }) => return Ok(true),
        listing => listing?.acls,
    };
    // No ACL for a longer prefix or for a single topic matches this name.
    let any_with = |prefix: &str| format!("{prefix}?");
    let mut names: BTreeSet<String> = prefixes.iter().map(|prefix| any_with(prefix)).collect();
    names.insert(ANY.to_owned());
    for acl in acls {
        if acl.name.chars().all(is_topic_character) {
            let is_prefix = acl.pattern == PatternKind::Prefixed;
            names.insert(if is_prefix {
                any_with(&acl.name)
            } else {
                acl.name.to_string()
            });
        }
    }
    let names: Vec<String> = names.into_iter().filter(|name| is_relevant(name)).collect();
    let described = admin.describe_topics(&names).await?;
    let mut errors = described.into_iter().filter_map(|(_, topic)| topic.err());
    Ok(errors.any(|error| error.code() == Some(ErrorCode::TopicAuthorizationFailed)))
}
