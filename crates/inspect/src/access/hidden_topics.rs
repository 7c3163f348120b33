//! Detects that metadata may omit topics, as it does for those that the user is not authorized to describe.

use std::collections::{BTreeMap, BTreeSet};

use client::Admin;
use security::acl::ResourceKind;
use types::ErrorCode;

use super::acls::is_topic_character;
use super::name_patterns::{AclNamePattern, AclNamePatterns};

/// Whether a topic could be hidden for whose name `is_relevant` holds. If that accepts only some prefixes, `prefixes`
/// must list them. It is `true` for a user who may not list ACLs, because any name could be denied.
///
/// # Errors
/// A request failed.
pub async fn may_exist(
    admin: &Admin,
    prefixes: &[String],
    is_relevant: impl Fn(&str) -> bool,
) -> client::Result<bool> {
    let mut patterns = match AclNamePatterns::describe(admin, ResourceKind::Topic).await? {
        AclNamePatterns::Unrestricted => return Ok(false),
        AclNamePatterns::Unknown => return Ok(true),
        AclNamePatterns::Listed(patterns) => patterns,
    };
    patterns.extend(prefixes.iter().cloned().map(AclNamePattern::Prefixed));
    patterns.retain(|pattern| is_relevant(&pattern.sample()));
    Ok(!denied(admin, patterns).await?.is_empty())
}

/// The patterns whose topics the user may not describe, whether or not such topics exist.
///
/// # Errors
/// A request failed.
pub async fn denied(
    admin: &Admin,
    patterns: BTreeSet<AclNamePattern>,
) -> client::Result<BTreeSet<AclNamePattern>> {
    let mut by_sample = BTreeMap::new();
    for pattern in patterns {
        let (AclNamePattern::Literal(text) | AclNamePattern::Prefixed(text)) = &pattern;
        if text.chars().all(is_topic_character) {
            by_sample.insert(pattern.sample(), pattern);
        }
    }
    // A request without names describes all topics.
    if by_sample.is_empty() {
        return Ok(BTreeSet::new());
    }
    let names = Vec::from_iter(by_sample.keys().cloned());
    let mut denied = BTreeSet::new();
    for (name, topic) in admin.describe_topics(&names).await? {
        if topic.is_err_and(|error| error.code() == Some(ErrorCode::TopicAuthorizationFailed)) {
            denied.extend(by_sample.remove(&name));
        }
    }
    Ok(denied)
}
