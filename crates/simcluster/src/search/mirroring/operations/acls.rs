//! Creates and deletes ACLs. Each has a user of its own, so any ACL of that user derives from it.

use anyhow::{Result, ensure};
use client::admin::AclFilter;
use rand::seq::IteratorRandom as _;
use security::Principal;
use security::acl::{ANY, Acl, Host, Operation, PatternKind, Permission, ResourceKind};
use tracing::info;

use super::OperationsRun;
use super::topics::{SHARED_PREFIX, TopicPhase};
use crate::search::choose;

#[derive(Debug)]
pub(super) struct GrantedAcl {
    acl: Acl,
    /// Where the operator has created it.
    side: usize,
    is_revoked: bool,
}

impl OperationsRun<'_> {
    /// Creates an ACL for the topic, for a prefix or for all topics, if they have the same home cluster.
    pub(super) async fn grant(&mut self, topic: usize) -> Result<()> {
        let (pattern, name) = choose(&[
            (PatternKind::Literal, self.topics[topic].name),
            (PatternKind::Prefixed, self.topics[topic].name),
            (PatternKind::Prefixed, SHARED_PREFIX),
            (PatternKind::Literal, ANY),
        ]);
        let acl = Acl {
            resource: ResourceKind::Topic,
            pattern,
            name: name.into(),
            principal: Principal::user(&format!("user-{}", self.grants.len())),
            host: Host::any(),
            operation: Operation::Read,
            permission: choose(&[Permission::Allow, Permission::Allow, Permission::Deny]),
        };
        let Some(side) = self.common_home(&acl) else {
            return Ok(());
        };
        info!("creating `{acl}` on side {side}");
        let admin = &self.testbed.clusters[side].admin;
        let created = admin.create_acls(std::slice::from_ref(&acl)).await?;
        created.into_iter().collect::<Result<(), _>>()?;
        self.grants.push(GrantedAcl {
            acl,
            side,
            is_revoked: false,
        });
        Ok(())
    }

    /// Deletes an ACL where it was created. If its topics have moved, the operator also deletes its copies in their new home.
    pub(super) async fn revoke(&mut self) -> Result<()> {
        let valid = self.grants.iter().enumerate();
        let valid = valid.filter(|(_, grant)| !grant.is_revoked);
        let revocable = valid.filter_map(|(index, it)| Some((index, self.common_home(&it.acl)?)));
        let Some((index, home)) = revocable.choose(&mut rand::rng()) else {
            return Ok(());
        };
        let grant = &self.grants[index];
        let mut deletions = vec![(grant.side, grant.acl.clone())];
        if home != grant.side {
            let copies = self.acls_in(home).await?.into_iter();
            let copies = copies.filter(|copy| copy.principal == grant.acl.principal);
            deletions.extend(copies.map(|copy| (home, copy)));
        }
        for (side, acl) in deletions {
            info!("deleting `{acl}` on side {side}");
            let deleted = self.testbed.clusters[side]
                .admin
                .delete_acls(&[acl])
                .await?;
            deleted.into_iter().collect::<Result<Vec<_>, _>>()?;
        }
        self.grants[index].is_revoked = true;
        Ok(())
    }

    fn common_home(&self, acl: &Acl) -> Option<usize> {
        let topics = self.topics.iter();
        let covered = topics.filter(|it| it.phase != TopicPhase::Deleted && covers(acl, it.name));
        let mut homes = covered.map(|topic| topic.home);
        let first = homes.next()?;
        homes.all(|home| home == first).then_some(first)
    }

    async fn acls_in(&self, side: usize) -> Result<Vec<Acl>> {
        let admin = &self.testbed.clusters[side].admin;
        Ok(admin.describe_acls(&AclFilter::default()).await?.acls)
    }

    /// Fails unless exactly the ACLs that are not revoked apply to the topic on this side.
    pub(super) async fn compare_acls(&self, side: usize, topic: usize) -> Result<()> {
        let (existing, name) = (self.acls_in(side).await?, self.name_in(side, topic));
        for GrantedAcl {
            acl, is_revoked, ..
        } in &self.grants
        {
            // As in MirrorMaker 2, a translated copy gets an ALLOW only if it names the topic.
            let is_copied = self.plan.preserves_offsets
                || acl.permission == Permission::Deny
                || (acl.pattern == PatternKind::Literal && *acl.name != *ANY);
            let is_expected =
                !is_revoked && covers(acl, self.topics[topic].name) && (side == 0 || is_copied);
            let mut applying = existing.iter().filter(|found| covers(found, &name));
            let found = applying.find(|found| found.principal == acl.principal);
            ensure!(
                found.map(|found| found.permission) == is_expected.then_some(acl.permission),
                "{name} has {found:?} on side {side} for `{acl}`; revoked: {is_revoked}"
            );
        }
        Ok(())
    }
}

fn covers(acl: &Acl, topic: &str) -> bool {
    if acl.pattern == PatternKind::Prefixed {
        topic.starts_with(&*acl.name)
    } else {
        [topic, ANY].contains(&&*acl.name)
    }
}
