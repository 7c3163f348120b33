//! The ACLs that the target gets.

use std::collections::BTreeSet;
use std::sync::Arc;

use client::admin::{AclFilter, AclListing};
use inspect::access::user_groups::{claims_of_brokers, why_ignored};
use security::acl::{Acl, Operation, PatternKind, Permission, ResourceKind};
use types::ErrorCode;

use crate::{AliasedCluster, ClusterPair, Error, Result, topics};

/// The ACLs that one request creates or deletes.
const CHANGED_AT_ONCE: usize = 1000;

/// All rules of a cluster; `None` if it has no authorizer, or no API for ACLs.
pub(crate) async fn list(side: &AliasedCluster) -> Result<Option<AclListing>> {
    match side.admin.describe_acls(&AclFilter::default()).await {
        Ok(listing) => Ok(Some(listing)),
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => Ok(None),
        Err(client::Error::Unsupported { .. }) => Ok(None),
        Err(error) => Err(side.blame()(error)),
    }
}

/// The ACLs for the copies of a mirror.
#[derive(Debug, Default)]
pub(crate) struct AclPlan {
    pub(crate) wanted: BTreeSet<Acl>,
    /// The ALLOW ACLs that are not created, and why.
    pub(crate) withheld: BTreeSet<Acl>,
    pub(crate) obstacle: Option<String>,
    pub(crate) warning: Option<String>,
    pub(crate) in_source: Vec<Acl>,
    /// The names of the copies whose originals exist and are selected.
    pub(crate) copies: BTreeSet<String>,
}

impl AclPlan {
    /// Those of the copied ACLs that the source no longer has. A copy that has outlived its original keeps its DENY ACLs.
    pub(crate) fn revoked(&self, pair: &ClusterPair, mut copied: BTreeSet<Acl>) -> BTreeSet<Acl> {
        let (naming, alias) = (&pair.rules.naming, &pair.source.alias);
        let names = copied.iter().map(|acl| &*acl.name);
        let names = names.filter_map(|copy| Some((naming.original(alias, copy)?, copy)));
        let names = Vec::from_iter(names.collect::<BTreeSet<_>>());
        let current = self
            .in_source
            .iter()
            .flat_map(|acl| for_copies(acl, &names, pair.rules.preserves_offsets));
        let current: BTreeSet<Acl> = current.collect();
        copied.retain(|acl| {
            !current.contains(acl)
                && (acl.permission == Permission::Allow || self.copies.contains(&*acl.name))
        });
        copied
    }
}

/// `None` if the source has no authorizer.
pub(crate) async fn plan(pair: &ClusterPair) -> Result<Option<AclPlan>> {
    let Some(listing) = list(&pair.source).await? else {
        return Ok(None);
    };
    // One of them might deny what another allows.
    if listing.unknown_count > 0 {
        let (alias, count) = (&pair.source.alias, listing.unknown_count);
        return Err(Error::State(format!(
            "{alias} has {count} ACLs of an unknown kind, so no ACLs are copied"
        )));
    }
    let mut listed = topics::list(pair).await?;
    // A topic that has only the same name must not be opened to the source's users.
    listed.retain(|topic| matches!(topic.refusal, None | Some(Error::Diverged(_))));
    let names: Vec<_> = listed
        .iter()
        .map(|it| (&*it.source.name, &*it.remote))
        .collect();
    let wanted = listing
        .acls
        .iter()
        .flat_map(|acl| for_copies(acl, &names, pair.rules.preserves_offsets));
    let mut plan = AclPlan {
        wanted: wanted.collect(),
        copies: listed.iter().map(|topic| topic.remote.clone()).collect(),
        in_source: listing.acls,
        ..AclPlan::default()
    };
    match check_group_denials(&pair.target, &plan.wanted).await {
        GroupDenialCheck::Enforced => {}
        GroupDenialCheck::Unknown(why) => plan.warning = Some(why),
        GroupDenialCheck::Ignored(why) => {
            let denials = plan.wanted.iter().filter(|acl| denies_group(acl));
            let closed: BTreeSet<Arc<str>> = denials.map(|acl| Arc::clone(&acl.name)).collect();
            let opens =
                |acl: &Acl| acl.permission == Permission::Allow && closed.contains(&acl.name);
            plan.withheld = plan.wanted.extract_if(.., opens).collect();
            plan.obstacle = Some(format!("{why}; until then, such topics get no ALLOW ACLs"));
        }
    }
    Ok(Some(plan))
}

/// Whether a cluster would enforce the DENY ACLs for groups of users, and otherwise a sentence about it.
#[derive(Debug)]
pub(crate) enum GroupDenialCheck {
    Enforced,
    Ignored(String),
    /// Brokers other than Raudal may have an authorizer that knows groups.
    Unknown(String),
}

fn denies_group(acl: &Acl) -> bool {
    acl.permission == Permission::Deny && acl.principal.group_name().is_some()
}

pub(crate) async fn check_group_denials(
    side: &AliasedCluster,
    acls: &BTreeSet<Acl>,
) -> GroupDenialCheck {
    let Some(acl) = acls.iter().find(|acl| denies_group(acl)) else {
        return GroupDenialCheck::Enforced;
    };
    let (alias, brokers) = (&side.alias, claims_of_brokers(&side.admin).await);
    let reason = brokers.iter().find_map(|(id, claims)| match claims {
        Some(claims) => {
            why_ignored(*id, claims).map(|why| format!("{}; {}", why.message, why.hint))
        }
        None => Some(format!(
            "broker {id} does not report whether it reads groups; check it"
        )),
    });
    match reason {
        Some(why) => {
            GroupDenialCheck::Ignored(format!("{alias} would ignore the ACL `{acl}`: {why}"))
        }
        None if brokers.is_empty() => GroupDenialCheck::Unknown(format!(
            "{alias} ignores the ACL `{acl}` unless its authorizer knows groups, which Kafka's own does not"
        )),
        None => GroupDenialCheck::Enforced,
    }
}

/// What one rule becomes for these topics, which are sorted by name and come with the names of their copies.
///
/// As in MirrorMaker 2, a rule that allows counts if it names a topic, and never allows to write. A rule that denies also
/// counts by a prefix or `*`, for each copy: without it the target would let in who is locked out of the source.
/// Mirror topics get every rule, because the brokers protect them until their promotion.
fn for_copies(acl: &Acl, names: &[(&str, &str)], are_mirror_topics: bool) -> Vec<Acl> {
    let is_allowing = acl.permission == Permission::Allow && !are_mirror_topics;
    let operation = match acl.operation {
        _ if acl.resource != ResourceKind::Topic => return Vec::new(),
        Operation::Write if is_allowing => return Vec::new(),
        Operation::All if is_allowing => Operation::Read,
        other => other,
    };
    let (start, is_prefix) = match (acl.pattern, &*acl.name) {
        (PatternKind::Literal, "*") => ("", true),
        (pattern, name) => (name, pattern == PatternKind::Prefixed),
    };
    let is_meant = |name: &str| name == start || (is_prefix && name.starts_with(start));
    let from = names.partition_point(|(name, _)| *name < start);
    let meant = names[from..].iter().take_while(|(name, _)| is_meant(name));
    let copies = meant
        .filter(|_| !(is_prefix && is_allowing))
        .map(|(_, remote)| Acl {
            pattern: PatternKind::Literal,
            name: (*remote).into(),
            operation,
            ..acl.clone()
        });
    copies.collect()
}

/// The literal ACLs on these topics that prefixed and wildcard ACLs already have the effect of.
pub(crate) fn implied(acls: &BTreeSet<Acl>, topics: &BTreeSet<String>) -> BTreeSet<Acl> {
    let names = Vec::from_iter(topics.iter().map(|name| (&**name, &**name)));
    let patterns = acls
        .iter()
        .filter(|acl| acl.pattern == PatternKind::Prefixed || &*acl.name == "*");
    let literals = patterns.flat_map(|acl| for_copies(acl, &names, true));
    literals.collect()
}

/// Creates the rules that the cluster lacks, those that deny first. Returns their number.
pub(crate) async fn create(side: &AliasedCluster, wanted: &BTreeSet<Acl>) -> Result<usize> {
    if wanted.is_empty() {
        return Ok(0);
    }
    create_missing(side, wanted, &existing(side).await?).await
}

/// The ACLs of a target. Fails if it has no authorizer.
pub(crate) async fn existing(side: &AliasedCluster) -> Result<BTreeSet<Acl>> {
    let Some(existing) = list(side).await? else {
        return Err(Error::State(format!(
            "{} has no authorizer, so every user can read the mirrored topics; set \
             authorizer.class.name there",
            side.alias
        )));
    };
    Ok(existing.acls.into_iter().collect())
}

/// As [`create`], for a caller that has listed the existing ACLs.
pub(crate) async fn create_missing(
    side: &AliasedCluster,
    wanted: &BTreeSet<Acl>,
    existing: &BTreeSet<Acl>,
) -> Result<usize> {
    let mut missing: Vec<Acl> = wanted.difference(existing).cloned().collect();
    // An ACL on the cluster may deny this principal the creation of further ones.
    missing.sort_by_key(|acl| {
        (
            acl.resource == ResourceKind::Cluster,
            acl.permission == Permission::Allow,
        )
    });
    for some in missing.chunks(CHANGED_AT_ONCE) {
        for created in side.admin.create_acls(some).await.map_err(side.blame())? {
            created.map_err(side.blame())?;
        }
    }
    Ok(missing.len())
}

/// Deletes ACLs, those that allow first.
pub(crate) async fn delete(side: &AliasedCluster, acls: &BTreeSet<Acl>) -> Result<()> {
    let mut acls = Vec::from_iter(acls.iter().cloned());
    acls.sort_by_key(|acl| acl.permission == Permission::Deny);
    for some in acls.chunks(CHANGED_AT_ONCE) {
        for deleted in side.admin.delete_acls(some).await.map_err(side.blame())? {
            deleted.map_err(side.blame())?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use security::Principal;
    use security::acl::Host;

    use super::*;

    #[test]
    fn copies_may_be_read_and_not_written_and_denials_follow_by_any_pattern() {
        use Operation::{All, Read, Write};
        use PatternKind::{Literal, Prefixed};
        use Permission::{Allow, Deny};
        let names = [
            ("orders", "A.orders"),
            ("orders-eu", "A.orders-eu"),
            ("pay", "A.pay"),
        ];
        for (rule, expected) in [
            ((Allow, All, Literal, "orders"), vec![("A.orders", Read)]),
            ((Allow, Write, Literal, "orders"), vec![]),
            ((Allow, Read, Literal, "other"), vec![]),
            ((Allow, Read, Prefixed, "orders"), vec![]),
            (
                (Deny, All, Prefixed, "ord"),
                vec![("A.orders", All), ("A.orders-eu", All)],
            ),
            (
                (Deny, Read, Literal, "*"),
                names.map(|it| (it.1, Read)).to_vec(),
            ),
        ] {
            let (permission, operation, pattern, name) = rule;
            let acl = Acl {
                resource: ResourceKind::Topic,
                pattern,
                name: name.into(),
                principal: Principal::user("ana"),
                host: Host::any(),
                operation,
                permission,
            };
            let whole = for_copies(&acl, &names, true);
            assert_eq!(whole.is_empty(), name == "other", "{acl}");
            assert!(whole.iter().all(|copy| copy.operation == operation));
            let copies = for_copies(&acl, &names, false);
            let copies: Vec<_> = copies.iter().map(|it| (&*it.name, it.operation)).collect();
            assert_eq!(copies, expected, "{acl}");
        }
    }
}
