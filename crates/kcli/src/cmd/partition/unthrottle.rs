//! `kcli partition unthrottle`, and the search for throttles.

use client::Admin;
use client::admin::{AlterOp, ConfigSource, Resource};

use super::throttle::{FOLLOWERS, LEADERS, RATES};
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

/// The throttles that are set.
#[derive(Debug, Default)]
pub(crate) struct ActiveThrottles {
    /// Brokers with a replication rate.
    pub(crate) brokers: Vec<i32>,
    /// Topics with throttled replicas.
    pub(crate) topics: Vec<String>,
}

impl ActiveThrottles {
    /// Reads the configs of all live brokers and all topics.
    pub(crate) async fn snapshot(admin: &Admin) -> Result<Self> {
        let cluster = admin.client().all_topics().await?;
        let mut found = Self::default();
        for id in cluster.brokers.keys() {
            let configs = admin
                .describe_configs(&Resource::broker(*id), false)
                .await?;
            let is_set = |source| matches!(source, ConfigSource::DynamicBroker);
            let mut rates = configs.iter().filter(|c| RATES.contains(&c.name.as_str()));
            if rates.any(|config| is_set(config.source)) {
                found.brokers.push(*id);
            }
        }
        let mut names: Vec<String> = cluster.topics.keys().map(ToString::to_string).collect();
        names.sort();
        for (topic, configs) in admin.topic_configs(&names, &[LEADERS, FOLLOWERS]).await? {
            let mut configs = configs.into_iter().flatten();
            let is_set = |value: Option<String>| value.is_some_and(|v| !v.is_empty());
            if configs.any(|c| c.source == ConfigSource::Topic && is_set(c.value)) {
                found.topics.push(topic);
            }
        }
        Ok(found)
    }

    /// Whether no throttle is set.
    pub(crate) fn is_empty(&self) -> bool {
        self.brokers.is_empty() && self.topics.is_empty()
    }
}

/// Removes all throttles.
pub(super) async fn run(context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let moving = admin.list_reassignments(None).await?;
    if !moving.is_empty() {
        context.remark(&format!(
            "note: {} partitions are being reassigned and continue without a throttle",
            moving.len()
        ));
    }
    let found = ActiveThrottles::snapshot(&admin).await?;
    let brokers = found.brokers.iter();
    let brokers = brokers.map(|id| (format!("broker/{id}"), Resource::broker(*id), RATES));
    let topics = found.topics.iter();
    let topics = topics.map(|name| {
        (
            format!("topic/{name}"),
            Resource::topic(name),
            [LEADERS, FOLLOWERS],
        )
    });
    let mut items = Vec::new();
    for (name, resource, keys) in brokers.chain(topics) {
        let changes = keys.map(|key| (key.to_owned(), AlterOp::Delete));
        let altered = admin
            .alter_configs(&resource, &changes, context.is_dry_run)
            .await;
        let done = if context.is_dry_run {
            "would be unthrottled"
        } else {
            "unthrottled"
        };
        items.push(match altered {
            Ok(()) => ItemResult::done(name, done),
            Err(error) => ItemResult::failed(name, CommandFailure::from(error)),
        });
    }
    if items.is_empty() && !context.output.format.is_json() {
        context.remark("no replication throttle is set");
    }
    items::finish(context, "RESOURCE", &items)
}
