//! Warns of topics and groups that a flow selects, but that the source omits from its listings because of its ACLs.

use std::time::Duration;

use inspect::access::hidden_topics;
use inspect::access::name_patterns::{AclNamePattern, AclNamePatterns};
use protocol::ApiKey;
use security::acl::ResourceKind;
use tokio::time::timeout;

use crate::settings::FlowPurpose;
use crate::{ClusterPair, topics};

/// The most patterns in one warning.
const NAMED_MAX: usize = 20;
/// A broker of the source that hangs must not hold up a failover for a warning.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// A sentence for the topics and one for the groups that may be skipped. A failed check is a warning too.
pub async fn warnings(pair: &ClusterPair) -> Vec<String> {
    let alias = &pair.source.alias;
    let checked = match timeout(CHECK_TIMEOUT, Box::pin(check(pair))).await {
        Ok(checked) => checked.map_err(|error| error.to_string()),
        Err(_elapsed) => Err("a broker does not respond".to_owned()),
    };
    let warnings = checked.unwrap_or_else(|error| {
        vec![format!(
            "it is unknown whether ACLs hide topics or groups: {error}"
        )]
    });
    Vec::from_iter(warnings.iter().map(|text| format!("{alias}: {text}")))
}

async fn check(pair: &ClusterPair) -> client::Result<Vec<String>> {
    let (admin, rules) = (&pair.source.admin, &pair.rules);
    let listed = match AclNamePatterns::describe(admin, ResourceKind::Topic).await? {
        AclNamePatterns::Unrestricted => return Ok(Vec::new()),
        AclNamePatterns::Unknown => None,
        AclNamePatterns::Listed(patterns) => Some(patterns),
    };
    let mut warnings = Vec::new();
    let apis = admin.api_versions(None).await?.ranges;
    let advice = if apis.contains_key(&ApiKey::DescribeAcls.to_wire()) {
        "; allow DESCRIBE on the cluster to find them"
    } else {
        ""
    };
    let unlisted =
        |kind: &str| format!("{kind} that the principal may not describe are skipped{advice}");
    // With `Describe` on the cluster, all groups are listed, and one that cannot be read is an error.
    let has_groups = rules.purpose == FlowPurpose::Migration || rules.emit_checkpoints.is_some();
    if listed.is_none() && has_groups {
        warnings.push(unlisted("groups"));
    }
    let named = rules.topics.included.plain_names();
    let named = named.map(|names| names.into_iter().map(AclNamePattern::Literal).collect());
    let Some(mut patterns) = named.or(listed) else {
        warnings.push(unlisted("topics"));
        return Ok(warnings);
    };
    // A regular expression may match some names with a prefix, even if it does not match the sample.
    patterns.retain(|pattern| match pattern {
        AclNamePattern::Literal(name) => !name.starts_with("__") && topics::is_chosen(pair, name),
        AclNamePattern::Prefixed(prefix) => {
            !prefix.starts_with("__") && !rules.topics.excluded.matches(&pattern.sample())
        }
    });
    let denied = hidden_topics::denied(admin, patterns).await?;
    if !denied.is_empty() {
        let mut names = Vec::from_iter(denied.iter().take(NAMED_MAX).map(|pattern| {
            if *pattern == AclNamePattern::Prefixed(String::new()) {
                "all that no ACL allows".to_owned()
            } else {
                pattern.to_string()
            }
        }));
        if denied.len() > NAMED_MAX {
            names.push(format!("and {} more", denied.len() - NAMED_MAX));
        }
        warnings.push(format!(
            "the principal may not describe these topics, so they are skipped if they exist: {}",
            names.join(", ")
        ));
    }
    Ok(warnings)
}
