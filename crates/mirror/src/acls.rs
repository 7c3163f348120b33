//! The ACLs that the target gets.

use std::collections::BTreeSet;

use client::admin::{AclFilter, AclListing};
use security::acl::{Acl, Operation, PatternKind, Permission, ResourceKind};
use types::ErrorCode;

use crate::{AliasedCluster, ClusterPair, Error, Result, topics};

/// Rules that one request creates.
const CREATED_AT_ONCE: usize = 1000;

/// All rules of a cluster; `None` if it has no authorizer.
pub(crate) async fn list(side: &AliasedCluster) -> Result<Option<AclListing>> {
    match side.admin.describe_acls(&AclFilter::default()).await {
        Ok(listing) => Ok(Some(listing)),
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => Ok(None),
        Err(error) => Err(side.blame()(error)),
    }
}

/// The rules for the copies of a mirror.
pub(crate) async fn of_copies(pair: &ClusterPair) -> Result<BTreeSet<Acl>> {
    let Some(listing) = list(&pair.source).await? else {
        return Ok(BTreeSet::new());
    };
    // One of them might deny what another allows.
    if listing.unknown_count > 0 {
        let (alias, count) = (&pair.source.alias, listing.unknown_count);
        return Err(Error::State(format!(
            "{alias} has {count} ACLs of an unknown kind, so no ACLs are copied"
        )));
    }
    let listed = topics::list(pair).await?;
    let names: Vec<_> = listed
        .iter()
        .map(|it| (&*it.source.name, &*it.remote))
        .collect();
    Ok(listing
        .acls
        .iter()
        .flat_map(|acl| for_copies(acl, &names))
        .collect())
}

/// What one rule becomes for these topics, which are sorted by name and come with the names of their copies.
///
/// As in MirrorMaker 2, a rule that allows counts if it names a topic, and never allows to write. A rule that denies also
/// counts by a prefix or `*`, for each copy: without it the target would let in who is locked out of the source.
fn for_copies(acl: &Acl, names: &[(&str, &str)]) -> Vec<Acl> {
    let is_allowing = acl.permission == Permission::Allow;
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

/// Creates the rules that the cluster lacks, those that deny first. Returns their number.
pub(crate) async fn create(side: &AliasedCluster, wanted: &BTreeSet<Acl>) -> Result<usize> {
    if wanted.is_empty() {
        return Ok(0);
    }
    let Some(existing) = list(side).await? else {
        return Err(Error::State(format!(
            "{} has no authorizer, so every user can read the mirrored topics; set \
             authorizer.class.name there",
            side.alias
        )));
    };
    let existing: BTreeSet<Acl> = existing.acls.into_iter().collect();
    let mut missing: Vec<Acl> = wanted.difference(&existing).cloned().collect();
    // An ACL on the cluster may deny this principal the creation of further ones.
    missing.sort_by_key(|acl| {
        (
            acl.resource == ResourceKind::Cluster,
            acl.permission == Permission::Allow,
        )
    });
    for some in missing.chunks(CREATED_AT_ONCE) {
        for created in side.admin.create_acls(some).await.map_err(side.blame())? {
            created.map_err(side.blame())?;
        }
    }
    Ok(missing.len())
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
            let copies = for_copies(&acl, &names);
            let copies: Vec<_> = copies.iter().map(|it| (&*it.name, it.operation)).collect();
            assert_eq!(copies, expected, "{acl}");
        }
    }
}
