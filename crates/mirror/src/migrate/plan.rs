//! What a migration would move, what it would leave behind, and what stands in its way. Nothing is changed.

use std::collections::BTreeSet;
use std::sync::Arc;

use client::IsolationLevel;
use client::admin::GroupType;
use security::acl::{Acl, Operation, PatternKind, Permission, ResourceKind};
use types::{Offset, TopicPartition};

use super::Migration;
use super::cut_over::quotas;
use crate::copy::Family;
use crate::records::Batches as _;
use crate::stretch::Stretch;
use crate::topics::{self, PlannedTopic};
use crate::{Result, acls, groups, journal};

/// The result of looking at both clusters.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The topics, by name.
    pub topics: Vec<PlannedTopic>,
    /// The groups with offsets in them, and whether each has members now.
    pub groups: Vec<(String, bool)>,
    /// Rules of access.
    pub acl_count: usize,
    /// Limits of quotas.
    pub quota_count: usize,
    /// What does not move, or moves changed.
    pub remarks: Vec<String>,
    /// Why the migration cannot run.
    pub obstacles: Vec<String>,
}

impl Migration {
    /// Looks at both clusters.
    ///
    /// # Errors
    /// A cluster cannot be reached, or does not tell.
    pub async fn plan(&self) -> Result<Plan> {
        let (groups, quotas) = (self.groups().await?, quotas(&self.pair.source).await?);
        let mut plan = Plan {
            topics: topics::plan(&self.pair).await?,
            groups: groups
                .into_iter()
                .map(|it| (it.name, it.has_members))
                .collect(),
            acl_count: 0,
            quota_count: quotas.quotas.iter().count(),
            remarks: Vec::new(),
            obstacles: Vec::new(),
        };
        if quotas.unknown_count > 0 {
            plan.remarks.push(format!(
                "quotas of unknown kinds stay behind: {}",
                quotas.unknown_count
            ));
        }
        match &self.moved().await?[..] {
            [] => self.check_topics(&mut plan).await?,
            [first, more @ ..] => plan.obstacles.push(format!(
                "the cut-over of {first} and {} more topics is done; leave them out, or `kcli migrate reopen` takes it back",
                more.len()
            )),
        }
        self.check_acls(&mut plan).await?;
        self.check_the_rest(&mut plan).await?;
        Ok(plan)
    }

    async fn check_topics(&self, plan: &mut Plan) -> Result<()> {
        let pair = &self.pair;
        let positions = journal::positions(&pair.target, &pair.source.alias, &pair.rules).await?;
        for topic in &plan.topics {
            let name = &topic.name;
            plan.obstacles
                .extend(topic.obstacle.as_ref().map(|why| format!("{name}: {why}")));
            if topic.existing_count > topic.partition_count {
                plan.obstacles.push(format!(
                    "{name} has {} partitions in the target and {} in the source, so keys would go elsewhere; delete \
                     it in the target",
                    topic.existing_count, topic.partition_count
                ));
            }
            let source_id = pair
                .source
                .client()
                .cluster()
                .topics
                .get(name.as_str())
                .map(|it| it.id.to_string());
            for index in (0..).take(topic.existing_count) {
                let partition = TopicPartition::new(name.as_str(), index);
                let position = positions.get(&partition);
                let copied_id = position.and_then(|it| it.source_id.as_ref());
                let is_former = copied_id.is_some_and(|id| Some(id) != source_id.as_ref());
                let from = position.filter(|_| !is_former).and_then(|it| it.target_end);
                if self
                    .has_other_records(&partition, from.unwrap_or(0), is_former)
                    .await?
                {
                    plan.obstacles.push(format!(
                        "{name} has records in the target; delete it there, or leave it out"
                    ));
                    break;
                }
            }
            if !topic.refused_keys.is_empty() {
                plan.remarks.push(format!(
                    "{name} moves without {}",
                    topic.refused_keys.join(", ")
                ));
            }
        }
        let has_fewer = |it: &&PlannedTopic| {
            usize::try_from(it.replication_factor).is_ok_and(|n| n < it.source_replica_count)
        };
        if let count @ 1.. = plan.topics.iter().filter(has_fewer).count() {
            plan.remarks.push(format!(
                "topics with fewer replicas than in the source: {count}"
            ));
        }
        Ok(())
    }

    /// Whether a partition of the target has records from this offset on that are no copies. With `is_former` none is: the
    /// source's topic was created again.
    async fn has_other_records(
        &self,
        partition: &TopicPartition,
        from: Offset,
        is_former: bool,
    ) -> Result<bool> {
        let (target, all) = (&self.pair.target, IsolationLevel::ReadUncommitted);
        let bounds = target.bounds(partition, all).await?;
        let mut batches = Stretch::new(target, partition, bounds.start.max(from)..bounds.end, all);
        let family = Family::of(&self.pair.source.alias);
        while let Some(batch) = batches.next_batch().await? {
            if is_former || !family.has(batch.header.producer_id) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn check_acls(&self, plan: &mut Plan) -> Result<()> {
        if !self.copies_acls {
            plan.remarks.push("rules of access stay behind".to_owned());
            return Ok(());
        }
        let (all, unknown_count) = self.acls().await?;
        plan.acl_count = all.len();
        if unknown_count > 0 {
            plan.obstacles.push(format!(
                "rules of access that cannot be read: {unknown_count}; add --without-acls"
            ));
        }
        let (source, target) = (&self.pair.source, &self.pair.target);
        let here = source.client().all_topics().await.map_err(source.blame())?;
        let there = target.client().all_topics().await.map_err(target.blame())?;
        let is_of_others = |name: &&Arc<str>| {
            !here.topics.contains_key(*name)
                && !name.starts_with('_')
                && !self.pair.rules.naming.is_internal(name)
        };
        let others: Vec<&Arc<str>> = there.topics.keys().filter(is_of_others).collect();
        let mut allowing = all.iter().filter(|acl| acl.permission == Permission::Allow);
        let widening =
            allowing.find_map(|acl| Some((acl, others.iter().find(|name| may_reach(acl, name))?)));
        if let Some((acl, name)) = widening {
            plan.obstacles.push(format!(
                "the rule `{acl}` would also hold for {name}, which only the target has; add --without-acls"
            ));
        }
        if plan.acl_count > 0 && acls::list(&self.pair.target).await?.is_none() {
            plan.obstacles.push(
                "the source has rules of access and the target has no authorizer; set authorizer.class.name there, or \
                 add --without-acls"
                    .to_owned(),
            );
        }
        Ok(())
    }

    /// The source's rules, except those that name a topic or a group which stays; and how many cannot be read.
    pub(super) async fn acls(&self) -> Result<(BTreeSet<Acl>, usize)> {
        let (listing, rules) = (
            acls::list(&self.pair.source).await?.unwrap_or_default(),
            &self.pair.rules,
        );
        let moves = |acl: &Acl| match acl.resource {
            _ if acl.pattern == PatternKind::Prefixed || &*acl.name == "*" => true,
            ResourceKind::Topic => rules.topics.has(&acl.name),
            ResourceKind::Group => rules.groups.has(&acl.name),
            _ => true,
        };
        Ok((
            listing.acls.into_iter().filter(moves).collect(),
            listing.unknown_count,
        ))
    }

    /// What Kafka's protocol does not hand out.
    async fn check_the_rest(&self, plan: &mut Plan) -> Result<()> {
        let users = async |side: &crate::Side| {
            // A cluster without SCRAM may refuse the question.
            let described = side.admin.describe_users(None).await.unwrap_or_default();
            let names = described.into_iter().map(|(name, _logins)| name);
            names.collect::<BTreeSet<String>>()
        };
        let (here, there) = (
            users(&self.pair.source).await,
            users(&self.pair.target).await,
        );
        let missing: Vec<&str> = here.difference(&there).map(String::as_str).collect();
        if !missing.is_empty() {
            let names = missing.join(", ");
            plan.remarks.push(format!(
                "passwords cannot be read; run `kcli user create` for: {names}"
            ));
        }
        let listed = groups::list(&self.pair.source).await?;
        let staying = listed
            .iter()
            .filter(|it| !self.pair.rules.groups.has(&it.group_id));
        if let count @ 1.. = staying.count() {
            plan.remarks.push(format!(
                "groups that stay, and whose offsets in these topics cannot follow later: {count}"
            ));
        }
        let of_type = |wanted| listed.iter().filter(|it| it.group_type == wanted).count();
        if let count @ 1.. = of_type(GroupType::Share) {
            plan.remarks
                .push(format!("share groups stay behind: {count}"));
        }
        if let count @ 1.. = of_type(GroupType::Streams) {
            plan.remarks.push(format!(
                "groups of Kafka Streams that need group.protocol=classic from now on: {count}"
            ));
        }
        Ok(())
    }
}

/// Whether a rule may give access to this topic. A user who may alter the cluster may make any rule.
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
