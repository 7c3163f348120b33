//! Lists for a plan what the source cannot tell, and what a flow or a migration does not copy.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::QuotaFilter;
use protocol::ApiKey;
use security::acl::{Acl, Operation, PatternKind, Permission, ResourceKind};
use types::SCHEMAS_TOPIC;

use crate::settings::names::HEARTBEATS;
use crate::settings::{FlowPurpose, is_mirror_state_topic};
use crate::topics::{self, PlannedTopic};
use crate::{AliasedCluster, ClusterPair, Result, acls, groups};

/// The most names in one remark.
const NAMED_MAX: usize = 20;

/// The APIs without which records can still be copied, and what their absence means.
const OPTIONAL_APIS: [(ApiKey, &str); 5] = [
    (
        ApiKey::DescribeAcls,
        "its access rules are not copied; create ACLs in the target",
    ),
    (ApiKey::DescribeClientQuotas, "its quotas are not copied"),
    (
        ApiKey::DescribeUserScramCredentials,
        "its users cannot be listed; create them in the target",
    ),
    (
        ApiKey::IncrementalAlterConfigs,
        "its topics cannot be closed to writes",
    ),
    (
        ApiKey::OffsetForLeaderEpoch,
        "a truncation of its logs cannot be detected by leader epochs",
    ),
];

const NEVER_COPIED: &str =
    "broker configs, delegation tokens and transactional IDs are never copied";

/// A sentence for each API that the source lacks, and for each kind of resource that stays there. A kind that cannot be
/// listed gets a sentence too. A migration reports on its ACLs and quotas itself.
pub(crate) async fn remarks(pair: &ClusterPair, planned: &[PlannedTopic]) -> Result<Vec<String>> {
    let (source, alias) = (&pair.source, &pair.source.alias);
    let apis = source
        .admin
        .api_versions(None)
        .await
        .map_err(source.blame())?
        .ranges;
    let missing = OPTIONAL_APIS
        .iter()
        .filter(|(api, _)| !apis.contains_key(&api.to_wire()));
    let missing = missing.map(|(api, effect)| format!("{alias} lacks {}, so {effect}", api.name()));
    let mut remarks = Vec::from_iter(missing);
    remarks.extend(unselected_topics(pair).await?);
    remarks.extend(omitted_configs(planned));
    let mut found = vec![
        ("groups", Box::pin(unselected_groups(pair)).await),
        ("SCRAM users", missing_users(pair).await),
    ];
    if pair.rules.purpose == FlowPurpose::Mirror {
        found.push(("ACLs", omitted_acls(pair).await));
        found.push(("quotas", omitted_quotas(source).await));
    }
    for (kind, remark) in found {
        remarks.extend(remark.unwrap_or_else(|error| {
            let is_listed_above = error.is_missing_api();
            (!is_listed_above)
                .then(|| format!("it is unknown which {kind} are not copied: {error}"))
        }));
    }
    remarks.push(NEVER_COPIED.to_owned());
    Ok(remarks)
}

async fn unselected_topics(pair: &ClusterPair) -> Result<Option<String>> {
    let (all, naming) = (pair.source.all_topics().await?, &pair.rules.naming);
    // Mirrors write these themselves, and copy schemas by subject.
    let is_of_mirrors = |name: &str| {
        pair.rules.purpose == FlowPurpose::Mirror
            && ([HEARTBEATS, SCHEMAS_TOPIC].contains(&name)
                || naming.has_been_in(&pair.target.alias, name)
                || is_mirror_state_topic(name))
    };
    let names = all
        .topics
        .values()
        .filter(|topic| !topic.is_internal)
        .map(|topic| &*topic.name);
    let names = names.filter(|name| !topics::is_chosen(pair, name) && !is_of_mirrors(name));
    Ok(naming_some("topics that are not copied", names))
}

fn omitted_configs(planned: &[PlannedTopic]) -> Vec<String> {
    let mut by_key: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for topic in planned {
        for key in &topic.omitted_keys {
            by_key.entry(key).or_default().push(&topic.name);
        }
    }
    let remark = |(key, names)| naming_some(&format!("topics whose {key} is not copied"), names);
    by_key.into_iter().filter_map(remark).collect()
}

/// A group whose offsets cannot be read may have some in the topics.
async fn unselected_groups(pair: &ClusterPair) -> Result<Option<String>> {
    let listed = groups::list(&pair.source).await?.into_iter();
    let unselected = listed.filter(|group| !pair.rules.groups.has_group(&group.group_id));
    let names = Vec::from_iter(unselected.map(|it| (it.group_id.clone(), groups::is_share(&it))));
    let offsets = groups::fetch_offsets(&pair.source, &names).await?;
    let reading = offsets.iter().filter(|(_, offsets)| {
        offsets.as_ref().map_or(true, |offsets| {
            offsets
                .keys()
                .any(|partition| topics::is_chosen(pair, &partition.topic))
        })
    });
    let what = "groups whose offsets in these topics are not copied";
    Ok(naming_some(what, reading.map(|(name, _)| name.as_str())))
}

/// Kafka's protocol has no request that returns SCRAM credentials.
async fn missing_users(pair: &ClusterPair) -> Result<Option<String>> {
    let here = pair.source.admin.describe_users(None).await;
    let here = here.map_err(pair.source.blame())?;
    // A user that the target does not report is named.
    let there = pair
        .target
        .admin
        .describe_users(None)
        .await
        .unwrap_or_default();
    let there = BTreeSet::from_iter(there.into_iter().map(|(name, _logins)| name));
    let names = here.iter().map(|(name, _logins)| name.as_str());
    let missing = Vec::from_iter(names.filter(|name| !there.contains(*name))).join(", ");
    Ok((!missing.is_empty()).then(|| {
        format!("SCRAM credentials cannot be copied; run `kcli user create` for: {missing}")
    }))
}

async fn omitted_acls(pair: &ClusterPair) -> Result<Option<String>> {
    let (all, rules) = (
        acls::list(&pair.source).await?.unwrap_or_default(),
        &pair.rules,
    );
    let is_omitted = |acl: &&Acl| {
        let is_literal = acl.pattern == PatternKind::Literal && &*acl.name != "*";
        let is_restricted = acl.permission == Permission::Allow && !rules.preserves_offsets;
        rules.sync_acls.is_none()
            || acl.resource != ResourceKind::Topic
            || (is_literal && !topics::is_chosen(pair, &acl.name))
            || (is_restricted && (!is_literal || acl.operation == Operation::Write))
    };
    let omitted = Vec::from_iter(
        all.acls
            .iter()
            .filter(is_omitted)
            .map(|acl| format!("`{acl}`")),
    );
    Ok(naming_some(
        "ACLs that are not copied",
        omitted.iter().map(String::as_str),
    ))
}

async fn omitted_quotas(source: &AliasedCluster) -> Result<Option<String>> {
    let listing = source.admin.describe_quotas(&QuotaFilter::default()).await;
    let listing = listing.map_err(source.blame())?;
    let count = listing.quotas.iter().count() + listing.unknown_count;
    Ok((count > 0).then(|| format!("quotas that are not copied: {count}")))
}

/// `what`, followed by the first names in alphabetical order. `None` without names.
pub(crate) fn naming_some<'a>(
    what: &str,
    names: impl IntoIterator<Item = &'a str>,
) -> Option<String> {
    let names = BTreeSet::from_iter(names);
    let first = Vec::from_iter(names.iter().copied().take(NAMED_MAX)).join(", ");
    match names.len() {
        0 => None,
        1..=NAMED_MAX => Some(format!("{what}: {first}")),
        count => Some(format!("{what}: {first}, and {} more", count - NAMED_MAX)),
    }
}
