//! ACLs and quotas: which of them move, and whether the migration's own principals have the permissions that it needs.

use std::collections::BTreeSet;
use std::sync::Arc;

use client::admin::{NewOffset, QuotaFilter, QuotaListing};
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::{ApiKey, Str};
use security::acl::{Acl, Operation, PatternKind, Permission, ResourceKind};
use types::{ErrorCode, TopicPartition};

use crate::{AliasedCluster, ClusterPair, Result, acls};

/// Brokers report this in place of the authorized operations if they are too old to know them.
const NOT_REPORTED: i32 = i32::MIN;
/// The first version of `Metadata` with authorized operations, that of Kafka 2.3.
const OPERATIONS_SINCE: i16 = 8;

fn lacks(authorized_operations: i32, operation: Operation) -> bool {
    authorized_operations != NOT_REPORTED && authorized_operations & (1 << operation.to_wire()) == 0
}

/// Whether the principal is known to lack this permission on the cluster.
pub(super) async fn lacks_on_cluster(side: &AliasedCluster, operation: Operation) -> Result<bool> {
    let request = DescribeClusterRequest {
        include_cluster_authorized_operations: true,
        ..DescribeClusterRequest::default()
    };
    match side.admin.raw(None, &request).await {
        Ok(response) => Ok(lacks(response.cluster_authorized_operations, operation)),
        Err(client::Error::Unsupported { .. }) => Ok(false),
        Err(error) => Err(side.blame()(error)),
    }
}

/// A sentence for each of these topics on which the principal lacks one of the permissions. The topics need not exist.
pub(super) async fn missing_on_topics(
    side: &AliasedCluster,
    names: &[String],
    needed: &[Operation],
) -> Result<Vec<String>> {
    if names.is_empty() {
        return Ok(Vec::new());
    }
    let named = names.iter().map(|name| MetadataRequestTopic {
        name: Some(Str::from(name.as_str())),
        ..MetadataRequestTopic::default()
    });
    let request = MetadataRequest {
        topics: Some(named.collect()),
        allow_auto_topic_creation: false,
        include_topic_authorized_operations: true,
        ..MetadataRequest::default()
    };
    let versions = side.admin.api_versions(None).await.map_err(side.blame())?;
    let range = versions.ranges.get(&ApiKey::Metadata.to_wire());
    if range.is_none_or(|(_, newest)| *newest < OPERATIONS_SINCE) {
        return Ok(Vec::new());
    }
    let response = side.admin.raw(None, &request).await.map_err(side.blame())?;
    let sentences = response.topics.iter().filter_map(|topic| {
        let is_hidden = topic.error_code == ErrorCode::TopicAuthorizationFailed.to_wire();
        let is_missing = |operation: &&Operation| {
            is_hidden || lacks(topic.topic_authorized_operations, **operation)
        };
        let missing = needed.iter().filter(is_missing);
        let missing: Vec<&str> = missing.map(|operation| operation.word()).collect();
        let (alias, name, list) = (&side.alias, topic.name.as_deref()?, missing.join(", "));
        (!missing.is_empty())
            .then(|| format!("{alias}: the principal needs {list} on topic {name}"))
    });
    Ok(sentences.collect())
}

/// Whether the principal may commit offsets for this group. Brokers authorize the group first, and no topic has the
/// partition that is named here, so nothing is committed.
pub(super) async fn may_commit(side: &AliasedCluster, group: &str, topic: &str) -> Result<bool> {
    let nowhere = [(TopicPartition::new(topic, i32::MAX), NewOffset::from(0))];
    let is_about_group =
        |error: &client::Error| error.code() == Some(ErrorCode::GroupAuthorizationFailed);
    match side.admin.alter_offsets(group, &nowhere).await {
        Ok(results) => Ok(!results
            .values()
            .any(|result| result.as_ref().is_err_and(is_about_group))),
        Err(error) if is_about_group(&error) => Ok(false),
        Err(error) => Err(side.blame()(error)),
    }
}

/// The source's ACLs, except those that name a topic or a group which stays; and how many cannot be parsed.
pub(super) async fn moving_acls(pair: &ClusterPair) -> Result<(BTreeSet<Acl>, usize)> {
    let (moving, _staying, unknown_count) = sort_acls(pair).await?;
    Ok((moving, unknown_count))
}

/// As [`moving_acls`], with those that stay.
pub(super) async fn sort_acls(pair: &ClusterPair) -> Result<(BTreeSet<Acl>, BTreeSet<Acl>, usize)> {
    let listing = acls::list(&pair.source).await?.unwrap_or_default();
    let moves = |acl: &Acl| match acl.resource {
        _ if acl.pattern == PatternKind::Prefixed || &*acl.name == "*" => true,
        ResourceKind::Topic => pair.rules.topics.has(&acl.name),
        ResourceKind::Group => pair.rules.groups.has_group(&acl.name),
        _ => true,
    };
    let (moving, staying) = listing.acls.into_iter().partition(moves);
    Ok((moving, staying, listing.unknown_count))
}

/// An ACL that would give access to a topic which only the target has, with that topic.
pub(super) async fn widening<'a>(
    pair: &ClusterPair,
    all: &'a BTreeSet<Acl>,
) -> Result<Option<(&'a Acl, Arc<str>)>> {
    let (source, target) = (&pair.source, &pair.target);
    let here = source.all_topics().await?;
    let there = target.all_topics().await?;
    let is_of_others = |name: &&Arc<str>| {
        !here.topics.contains_key(*name)
            && !name.starts_with('_')
            && !pair.rules.naming.is_internal(name)
    };
    let others: Vec<&Arc<str>> = there.topics.keys().filter(is_of_others).collect();
    let mut allowing = all.iter().filter(|acl| acl.permission == Permission::Allow);
    Ok(allowing.find_map(|acl| {
        let reached = others.iter().find(|name| may_reach(acl, name))?;
        Some((acl, Arc::clone(reached)))
    }))
}

/// Whether an ACL may give access to this topic. A principal that may alter the cluster may create any ACL.
fn may_reach(acl: &Acl, topic: &str) -> bool {
    match (acl.resource, acl.pattern) {
        (ResourceKind::Cluster, _) => matches!(
            acl.operation,
            Operation::All | Operation::Alter | Operation::ClusterAction
        ),
        (ResourceKind::Topic, PatternKind::Literal) => ["*", topic].contains(&&*acl.name),
        (ResourceKind::Topic, PatternKind::Prefixed) => topic.starts_with(&*acl.name),
        _ => false,
    }
}

/// The quotas of the source; `None` if the principal may not describe them. Brokers before 2.6 report none.
pub(super) async fn source_quotas(pair: &ClusterPair) -> Result<Option<QuotaListing>> {
    let source = &pair.source;
    match source.admin.describe_quotas(&QuotaFilter::default()).await {
        Err(client::Error::Unsupported { .. }) => Ok(Some(QuotaListing::default())),
        Err(error) if error.code() == Some(ErrorCode::ClusterAuthorizationFailed) => Ok(None),
        listing => listing.map(Some).map_err(source.blame()),
    }
}

/// Sets the quotas that the target lacks, or only validates them. Returns the number of those for which the target has
/// another value, which stays.
pub(super) async fn copy_quotas(
    target: &AliasedCluster,
    wanted: &QuotaListing,
    validates_only: bool,
) -> Result<usize> {
    if wanted.quotas.is_empty() {
        return Ok(0);
    }
    let existing = target.admin.describe_quotas(&QuotaFilter::default()).await;
    let existing = existing.map_err(target.blame())?.quotas;
    let mut differing_count = 0;
    for (clients, kind, limit) in wanted.quotas.iter() {
        if let Some(other) = existing.get(clients, kind) {
            differing_count += usize::from(other != limit);
            continue;
        }
        let change = [(kind, Some(limit))];
        let altered = target.admin.alter_quota(clients, &change, validates_only);
        altered.await.map_err(target.blame())?;
    }
    Ok(differing_count)
}
