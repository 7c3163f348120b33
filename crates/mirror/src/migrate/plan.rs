//! The preflight of a migration: what it would move, what it would leave behind, and what would make it fail. Nothing is
//! changed. `kcli migrate plan` prints it, every run begins with it, and a cut-over repeats it just before it closes the source.

use client::admin::GroupType;
use security::acl::Operation::{self, AlterConfigs, Delete, DescribeConfigs, Read, Write};
use types::{OFFSETS_TOPIC, SCHEMAS_TOPIC, TRANSACTIONS_TOPIC, TopicPartition};

use super::copies::{self, CopyPositions};
use super::snapshot::SourceSnapshot;
use super::{ClusterMigration, access, plugins};
use crate::acls::GroupDenialCheck;
use crate::groups::{self, GroupWithOffsets, offline_partitions};
use crate::hand_over::ledger::MigrationLedger;
use crate::hand_over::{settings, write_block};
use crate::topics::{self, PlannedTopic, TopicToCopy, configs};
use crate::{AliasedCluster, Result, acls, group_configs, hidden_resources, journal, left_behind};

/// The result of a migration's preflight.
#[derive(Clone, Debug, Default)]
pub struct MigrationPlan {
    /// The topics, by name.
    pub topics: Vec<PlannedTopic>,
    /// The copies that a cut-over deletes, because their topic was deleted in the source.
    pub deleted_topics: Vec<String>,
    /// The groups with offsets in the topics, and whether each has members in one of the clusters now.
    pub groups: Vec<(String, bool)>,
    /// The number of ACLs to copy.
    pub acl_count: usize,
    /// The number of quota limits to copy.
    pub quota_count: usize,
    /// What does not move, moves changed, or makes the cut-over wait.
    pub remarks: Vec<String>,
    /// The topics and groups that may be skipped, because the principal may not describe them.
    pub warnings: Vec<String>,
    /// Why the migration cannot run.
    pub obstacles: Vec<String>,
    /// Problems that allow copying but prevent the cut-over.
    pub cut_over_obstacles: Vec<String>,
}

impl MigrationPlan {
    /// Why a cut-over cannot run.
    #[must_use]
    pub fn all_obstacles(&self) -> Vec<String> {
        [&self.obstacles[..], &self.cut_over_obstacles[..]].concat()
    }

    /// Turns a denied request into an obstacle, so that the other checks still run.
    fn unless_denied<T>(&mut self, result: Result<T>) -> Result<Option<T>> {
        match result {
            Err(error) if error.is_denied() => {
                self.cut_over_obstacles.push(error.to_string());
                Ok(None)
            }
            other => other.map(Some),
        }
    }
}

impl ClusterMigration {
    /// Looks at both clusters. Without `closes_source` the source's topics need not accept the change that closes them.
    ///
    /// # Errors
    /// A cluster cannot be reached, or a request fails for another reason than a missing permission.
    pub async fn plan(&self, closes_source: bool) -> Result<MigrationPlan> {
        let pair = &self.pair;
        let mut plan = MigrationPlan {
            topics: topics::plan(pair).await?,
            warnings: hidden_resources::warnings(pair).await,
            ..MigrationPlan::default()
        };
        let (listed, ledger) = (
            topics::list(pair).await?,
            MigrationLedger::read(pair).await?,
        );
        let (moved, lost) = self.moved(&ledger).await?;
        if let [first, more @ ..] = &moved[..] {
            plan.obstacles.push(format!(
                "the cut-over of {first} and {} more topics is done; exclude them, or undo it \
                 with `kcli migrate reopen`",
                more.len()
            ));
        }
        for name in lost
            .iter()
            .filter(|name| listed.iter().any(|topic| topic.remote == **name))
        {
            plan.remarks.push(format!(
                "{name} was deleted in the target after its cut-over, and is copied again"
            ));
        }
        if !pair.rules.preserves_offsets {
            plan.remarks.push(
                "offsets change, so those that are stored outside Kafka become invalid; only a migration that begins at \
                 level 14 of raudal.version, and with ALTER on the target's topics, preserves them"
                    .to_owned(),
            );
        }
        let is_online = self.check_leaders(&mut plan, &listed).await?;
        let is_permitted = self.check_permissions(&mut plan, &listed).await?;
        if moved.is_empty() {
            let positions =
                journal::positions(&pair.target, &pair.source.alias, &pair.rules).await?;
            self.check_settings(&mut plan, &listed, (&ledger, &positions))
                .await?;
            if is_permitted {
                self.check_copies(&mut plan, &listed, (&ledger, &positions))
                    .await?;
            }
        }
        if closes_source {
            let names = topics::source_names(&listed);
            let errors = Box::pin(write_block::rehearse(&pair.source, &names)).await;
            plan.cut_over_obstacles
                .extend(errors.iter().map(ToString::to_string));
            if write_block::closable(&pair.source, &names).await != names {
                plan.remarks.push(format!(
                    "{SCHEMAS_TOPIC} cannot be closed; schemas that are registered in the source after the cut-over are not copied"
                ));
            }
        }
        if is_online && is_permitted {
            let earlier = SourceSnapshot::take(pair).await?;
            let snapshot = SourceSnapshot::take(pair).await?;
            plan.remarks
                .extend(snapshot.transaction_open_since(&earlier).map(|partition| {
                    format!("{partition} has an open transaction; the cut-over waits until it ends")
                }));
        }
        Box::pin(self.check_groups(&mut plan)).await?;
        self.check_acls(&mut plan).await?;
        self.check_quotas(&mut plan).await?;
        let left = Box::pin(left_behind::remarks(pair, &plan.topics)).await?;
        plan.remarks.extend(left);
        plan.remarks
            .extend(Box::pin(plugins::remarks(&pair.source)).await);
        Ok(plan)
    }

    /// Returns whether all partitions of the source's topics have a leader. [`Self::check_groups`] covers the source's
    /// group coordinators.
    async fn check_leaders(
        &self,
        plan: &mut MigrationPlan,
        listed: &[TopicToCopy],
    ) -> Result<bool> {
        let (source, target) = (&self.pair.source, &self.pair.target);
        let here = source.all_topics().await?;
        let there = target.all_topics().await?;
        let names = || listed.iter().map(|topic| topic.remote.as_str());
        let of_topics = offline_partitions(&here, names());
        let is_online = of_topics.is_none();
        let problems = [
            (source, of_topics),
            // An offline transaction coordinator may have written only some markers of a transaction, for example
            // those of the records and not that of the offsets.
            (source, offline_partitions(&here, [TRANSACTIONS_TOPIC])),
            (
                target,
                offline_partitions(&there, names().chain([OFFSETS_TOPIC])),
            ),
        ];
        for (side, problem) in problems {
            let obstacle = problem.map(|why| format!("{}: {why}", side.alias));
            plan.cut_over_obstacles.extend(obstacle);
        }
        Ok(is_online)
    }

    /// Returns whether the topics can be read in both clusters and written in the target.
    async fn check_permissions(
        &self,
        plan: &mut MigrationPlan,
        listed: &[TopicToCopy],
    ) -> Result<bool> {
        let (pair, names) = (&self.pair, topics::source_names(listed));
        let (source, target) = (&pair.source, &pair.target);
        let mut own = vec![pair.rules.own_topics.positions.clone()];
        own.extend((pair.rules.own_topics.has_syncs).then(|| pair.offset_syncs().1));
        // `MirrorAppend` needs the same permission as adding partitions.
        let is_growing = |topic: &&PlannedTopic| {
            pair.rules.preserves_offsets
                || (1..topic.partition_count).contains(&topic.existing_count)
        };
        let growing = plan.topics.iter().filter(is_growing);
        let growing: Vec<String> = growing.map(|topic| topic.name.clone()).collect();
        let needs: [(&AliasedCluster, &[String], &[Operation]); 4] = [
            (source, &names, &[Read]),
            (
                target,
                &names,
                &[Read, Write, DescribeConfigs, AlterConfigs],
            ),
            (target, &growing, &[Operation::Alter]),
            (target, &own, &[Read, Write]),
        ];
        let known_count = plan.obstacles.len();
        for (side, names, operations) in needs {
            plan.obstacles
                .extend(access::missing_on_topics(side, names, operations).await?);
        }
        let is_permitted = plan.obstacles.len() == known_count;
        // The cut-over deletes records that the source has deleted.
        let missing = access::missing_on_topics(target, &names, &[Delete]).await?;
        plan.cut_over_obstacles.extend(missing);
        let there = target.all_topics().await?;
        let absent = own
            .into_iter()
            .filter(|name| !there.topics.contains_key(name.as_str()));
        let (mut new, factor) = (Vec::new(), pair.rules.own_topics.positions_factor);
        for name in absent {
            new.push(
                journal::new_topic(target, &name, factor, journal::HistoryRetention::Short).await?,
            );
        }
        let errors = topics::create(target, &new, true).await?;
        let denied = errors
            .values()
            .filter(|error| error.is_denied() || topics::violates_policy(error));
        plan.obstacles.extend(denied.map(ToString::to_string));
        Ok(is_permitted)
    }

    async fn check_settings(
        &self,
        plan: &mut MigrationPlan,
        listed: &[TopicToCopy],
        (ledger, positions): (&MigrationLedger, &CopyPositions),
    ) -> Result<()> {
        let pair = &self.pair;
        let there = pair.target.client().cluster();
        let has_schemas = there.topics.contains_key(SCHEMAS_TOPIC)
            || listed.iter().any(|topic| topic.remote == SCHEMAS_TOPIC);
        for (topic, settings) in listed
            .iter()
            .zip(settings::plan(pair, ledger, listed).await?)
        {
            let name = &topic.remote;
            let found = plan
                .topics
                .binary_search_by(|planned| planned.name.cmp(name));
            let Some(planned) = found.ok().and_then(|index| plan.topics.get_mut(index)) else {
                continue;
            };
            let settings = match (&planned.obstacle, settings) {
                (None, Ok(settings)) => settings,
                (Some(why), _) => {
                    plan.obstacles.push(format!("{name}: {why}"));
                    continue;
                }
                (None, Err(error)) => {
                    plan.obstacles.push(format!("{name}: {error}"));
                    continue;
                }
            };
            planned
                .refused_keys
                .extend(settings.refused_keys.iter().cloned());
            planned.configs =
                configs::own_at(&settings.source, &pair.rules, configs::CopyStage::TakenOver);
            planned.configs.extend(settings::required_by_registry(name));
            planned
                .configs
                .retain(|key, _| !planned.refused_keys.contains(key));
            if !planned.refused_keys.is_empty() {
                let keys = planned.refused_keys.join(", ");
                plan.remarks
                    .push(format!("{name} is migrated without {keys}"));
            }
            let validates = |key: &&str| configs::value(&settings.source, key) == Some("true");
            if !has_schemas && configs::VALIDATION.iter().any(validates) {
                plan.remarks.push(format!(
                    "{name} validates schemas, and the target has none; it rejects new records \
                     until {SCHEMAS_TOPIC} is migrated too"
                ));
            }
            plan.remarks
                .extend(settings.remarks(pair, !is_filled_by_migration(topic, positions)));
        }
        let has_fewer = |topic: &&PlannedTopic| {
            usize::try_from(topic.replication_factor)
                .is_ok_and(|count| count < topic.source_replica_count)
        };
        if let count @ 1.. = plan.topics.iter().filter(has_fewer).count() {
            plan.remarks.push(format!(
                "topics with fewer replicas than in the source: {count}"
            ));
        }
        Ok(())
    }

    /// The cut-over repairs a copy that only the migration has written to. Any other topic is an obstacle.
    async fn check_copies(
        &self,
        plan: &mut MigrationPlan,
        listed: &[TopicToCopy],
        (ledger, positions): (&MigrationLedger, &CopyPositions),
    ) -> Result<()> {
        let pair = &self.pair;
        for topic in listed {
            let (name, Some(copy)) = (&topic.remote, &topic.target) else {
                continue;
            };
            let (count, copy_count) = (topic.source.partitions.len(), copy.partitions.len());
            if copy_count > count && is_filled_by_migration(topic, positions) {
                plan.remarks.push(format!(
                    "{name} has more partitions in the target, so the cut-over copies it again"
                ));
            } else if copy_count > count {
                plan.obstacles.push(format!(
                    "{name} has {copy_count} partitions in the target and {count} in the source, so keys would go to other \
                     partitions; delete it in the target"
                ));
            }
            if copy
                .partitions
                .iter()
                .any(|partition| !partition.has_leader())
            {
                plan.obstacles.push(format!(
                    "{name} cannot be checked while it has an offline partition in the target"
                ));
            } else if copies::is_in_use(pair, positions, copy).await? {
                plan.obstacles.push(format!(
                    "{name} has records in the target; delete it there, or leave it out"
                ));
            }
        }
        let orphans = copies::orphans(pair, ledger, positions, listed).await;
        let (deleted, kept) = plan.unless_denied(orphans)?.unwrap_or_default();
        for name in &deleted {
            plan.remarks.push(format!(
                "{name} was deleted in the source, so the cut-over deletes its copy; --exclude-topics keeps it"
            ));
        }
        for name in kept {
            plan.remarks.push(format!(
                "{name} was deleted in the source; its copy stays, because it has been in use"
            ));
        }
        let missing = access::missing_on_topics(&pair.target, &deleted, &[Delete]).await?;
        plan.cut_over_obstacles.extend(missing);
        plan.deleted_topics = deleted;
        Ok(())
    }

    async fn check_groups(&self, plan: &mut MigrationPlan) -> Result<()> {
        let (source, target, rules) = (&self.pair.source, &self.pair.target, &self.pair.rules);
        let survey = groups::survey(source, &rules.groups).await?;
        plan.cut_over_obstacles
            .extend(survey.coordinator_error.as_ref().map(ToString::to_string));
        for (name, error) in &survey.unreadable {
            plan.cut_over_obstacles.push(format!(
                "group {name} cannot be read: {error}; allow DESCRIBE on it, or leave it out with --groups"
            ));
        }
        let moving = self.moving_groups(survey.groups);
        let active = self.active_in_target(&moving).await?;
        for name in &active {
            plan.remarks.push(format!(
                "group {name} has members in the target; the cut-over waits until they stop"
            ));
        }
        self.check_share_groups(plan, &moving).await?;
        plan.remarks
            .extend(group_configs::copy(&self.pair, &moving, true).await);
        for group in moving {
            let has_members = group.has_members || active.contains(&group.name);
            plan.groups.push((group.name, has_members));
        }
        // A probe would time out at an offline coordinator.
        let has_authorizer = !matches!(acls::list(target).await, Ok(None));
        if has_authorizer
            && offline_partitions(&target.client().cluster(), [OFFSETS_TOPIC]).is_none()
        {
            let own = &rules.own_topics;
            let obstacle =
                |name: &str| format!("{}: the principal needs READ on group {name}", target.alias);
            if !access::may_commit(target, &own.group, &own.positions).await? {
                plan.obstacles.push(obstacle(&own.group));
            }
            for (name, _) in &plan.groups {
                if !access::may_commit(target, name, &own.positions).await? {
                    plan.cut_over_obstacles.push(obstacle(name));
                }
            }
        }
        let listed = groups::list(source).await?;
        let streams = listed.iter();
        let streams = streams.filter(|group| group.group_type == GroupType::Streams);
        if let count @ 1.. = streams.count() {
            let versions = target.admin.api_versions(None).await;
            let levels = versions.map_err(target.blame())?.finalized_features;
            if levels.get("streams.version").is_none_or(|level| *level < 1) {
                plan.remarks.push(format!(
                    "Kafka Streams groups that need group.protocol=classic from now on: {count}"
                ));
            }
        }
        Ok(())
    }

    /// `moving` is sorted by name.
    async fn check_share_groups(
        &self,
        plan: &mut MigrationPlan,
        moving: &[GroupWithOffsets],
    ) -> Result<()> {
        let target = &self.pair.target;
        for existing in groups::list(target).await? {
            let name = &existing.group_id;
            let found = moving.binary_search_by(|group| group.name.cmp(name));
            if found.is_ok_and(|index| moving[index].is_share != groups::is_share(&existing)) {
                plan.cut_over_obstacles.push(format!(
                    "group {name} has another type in the target; delete it there, or leave it out with --groups"
                ));
            }
        }
        let shares = moving.iter().filter(|group| group.is_share);
        let names = Vec::from_iter(shares.map(|group| group.name.as_str())).join(", ");
        if names.is_empty() {
            return Ok(());
        }
        let versions = target.admin.api_versions(None).await;
        let levels = versions.map_err(target.blame())?.finalized_features;
        if levels.get("share.version").is_none_or(|level| *level < 1) {
            plan.cut_over_obstacles.push(format!(
                "the feature share.version is 0 in the target; enable it, or leave these share groups out with --groups: {names}"
            ));
        }
        plan.remarks.push(format!(
            "share groups resume at the first unfinished record of each partition, and receive the finished records after it \
             again: {names}"
        ));
        if !self.pair.rules.preserves_offsets {
            plan.remarks.push(
                "before the cut-over, redrive the dead letters that have no copy of their record: their offsets are not translated".to_owned(),
            );
        }
        Ok(())
    }

    async fn check_acls(&self, plan: &mut MigrationPlan) -> Result<()> {
        if !self.copies_acls {
            plan.remarks.push("ACLs are not migrated".to_owned());
            return Ok(());
        }
        let (pair, target) = (&self.pair, &self.pair.target);
        let (all, staying, unknown_count) = match access::sort_acls(pair).await {
            Err(error) if error.is_denied() => {
                plan.obstacles.push(format!(
                    "{error}; allow DESCRIBE on the cluster, or add --without-acls"
                ));
                return Ok(());
            }
            listed => listed?,
        };
        plan.acl_count = all.len();
        let staying = Vec::from_iter(staying.iter().map(|acl| format!("`{acl}`")));
        let staying = staying.iter().map(String::as_str);
        plan.remarks.extend(left_behind::naming_some(
            "ACLs that are not copied",
            staying,
        ));
        if unknown_count > 0 {
            plan.obstacles.push(format!(
                "ACLs of unknown kinds: {unknown_count}; add --without-acls"
            ));
        }
        if let Some((acl, name)) = access::widening(pair, &all).await? {
            plan.obstacles.push(format!(
                "the ACL `{acl}` would also apply to {name}, which only the target has; add --without-acls"
            ));
        }
        if all.is_empty() {
            return Ok(());
        }
        match acls::check_group_denials(target, &all).await {
            GroupDenialCheck::Enforced => {}
            GroupDenialCheck::Ignored(why) => plan.cut_over_obstacles.push(why),
            GroupDenialCheck::Unknown(why) => plan.remarks.push(why),
        }
        match plan.unless_denied(acls::list(target).await)? {
            Some(None) => plan.obstacles.push(
                "the source has ACLs and the target has no authorizer; set authorizer.class.name there, or add --without-acls"
                    .to_owned(),
            ),
            Some(Some(existing))
                if !all.is_subset(&existing.acls.iter().cloned().collect())
                    && access::lacks_on_cluster(target, Operation::Alter).await? =>
            {
                plan.cut_over_obstacles.push(format!(
                    "{}: the principal needs ALTER on the cluster to create ACLs; allow it, or add --without-acls",
                    target.alias
                ));
            }
            _ => {}
        }
        Ok(())
    }

    async fn check_quotas(&self, plan: &mut MigrationPlan) -> Result<()> {
        let Some(listing) = access::source_quotas(&self.pair).await? else {
            let remark = "quotas are not migrated: the principal needs DESCRIBE_CONFIGS on \
                          the source cluster to read them";
            plan.remarks.push(remark.to_owned());
            return Ok(());
        };
        plan.quota_count = listing.quotas.iter().count();
        if let count @ 1.. = listing.unknown_count {
            plan.remarks
                .push(format!("quotas of unknown kinds are not migrated: {count}"));
        }
        match access::copy_quotas(&self.pair.target, &listing, true).await {
            Ok(0) => {}
            Ok(count) => plan.remarks.push(format!(
                "quotas for which the target keeps its own value: {count}"
            )),
            Err(error) if error.code().is_some() => {
                plan.cut_over_obstacles
                    .push(format!("the quotas cannot be copied: {error}"));
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

/// Whether the migration has begun to fill the copy that exists now.
fn is_filled_by_migration(topic: &TopicToCopy, positions: &CopyPositions) -> bool {
    let first = TopicPartition::new(topic.remote.as_str(), 0);
    let copy = topic.target.as_ref();
    copy.is_some_and(|copy| copies::position_in(positions, copy, &first).is_some())
}
