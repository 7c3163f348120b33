//! The warnings about a plan.

use std::collections::BTreeSet;

use client::Admin;
use client::admin::Resource;
use inspect::record_deletion::{RecordDeletion, TopicsByDeletion, is_deletion_key};

use super::change::{ChangeRequest, ResourceChange};
use super::file::ClusterManifest;
use super::plan::ManifestPlan;
use crate::cmd::acl::{ignored_groups_warning, never_matches_warning};
use crate::cmd::config::warnings::{
    DeadLetterTopicRules, accepts_dead_letters, of_deletions, of_local_retention,
    of_new_local_retention, of_unknown_deletions,
};
use crate::context::CommandContext;

/// Adds the warnings to the plan's remarks, and marks the configs that delete records.
pub(super) async fn add(
    plan: &mut ManifestPlan,
    manifest: &ClusterManifest,
    admin: &Admin,
    context: &CommandContext,
) {
    let acls = manifest.acls.iter().flatten();
    plan.remarks
        .extend(ignored_groups_warning(admin, acls.clone()).await);
    plan.remarks.extend(acls.filter_map(never_matches_warning));
    if plan.new_configs.values().any(accepts_dead_letters) {
        let rules = DeadLetterTopicRules::read(admin, &plan.defaults.0).await;
        for (name, configs) in &plan.new_configs {
            if accepts_dead_letters(configs) {
                plan.remarks.extend(rules.warnings(name, Ok(configs)));
            }
        }
    }
    let mut altered = BTreeSet::new();
    for request in plan.changes.iter().filter_map(ResourceChange::request) {
        match request {
            ChangeRequest::CreateTopic(topic) => {
                let warnings = of_new_local_retention(admin, &topic.name, topic.configs.clone());
                plan.remarks.extend(warnings.await);
            }
            ChangeRequest::AlterConfigs(resource, _) if altered.insert(&resource.name) => {
                if let Some(configs) = plan.new_configs.get(&resource.name) {
                    plan.remarks
                        .extend(of_local_retention(&resource.name, configs));
                }
            }
            _ => {}
        }
    }
    let retention_times = std::mem::take(&mut plan.retention_times);
    retention_times
        .add_deletions(admin, &mut plan.deletions)
        .await;
    plan.remarks.extend(of_deletions(&plan.deletions, context));
    // Defaults also apply to the topics that the file does not list.
    let deletes_records =
        match RecordDeletion::of_change(admin, &Resource::all_brokers(), &plan.defaults.0).await {
            Ok(mut deletions) => {
                let affects_listed = deletions
                    .keys()
                    .any(|deletion| plan.deletions.contains_key(deletion));
                retain_unlisted(&mut deletions, plan);
                plan.remarks.extend(of_deletions(&deletions, context));
                affects_listed || !deletions.is_empty()
            }
            Err(error) => {
                plan.remarks.push(of_unknown_deletions(&error));
                true
            }
        };
    let affected: BTreeSet<&String> = plan.deletions.values().flatten().collect();
    for change in &mut plan.changes {
        let deletes_records = match change.kind {
            "broker" => deletes_records,
            "topic" => affected.contains(&change.name),
            _ => false,
        };
        for value in &mut change.values {
            value.deletes_records = deletes_records && is_deletion_key(&value.key);
        }
    }
}

/// Removes the topics that the plan configures or deletes.
fn retain_unlisted(deletions: &mut TopicsByDeletion, plan: &ManifestPlan) {
    let changed = plan
        .changes
        .iter()
        .filter(|change| change.kind == "topic")
        .map(|change| &change.name);
    let planned: BTreeSet<&String> = changed.chain(plan.new_configs.keys()).collect();
    deletions.retain(|_, names| {
        let are_unknown = names.is_empty();
        names.retain(|name| !planned.contains(name));
        are_unknown || !names.is_empty()
    });
}
