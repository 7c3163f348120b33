//! `kcli topic list`.

use std::sync::Arc;

use clap::Args;
use client::metadata::Topic;
use inspect::topics::{leaderless, replication_factor, under_replicated};
use regex::Regex;

use crate::context::CommandContext;
use crate::controllers;
use crate::failure::Result;
use crate::output::{ColorTone, RowFields, TableCell, TableColumn, fact};

/// List topics.
#[derive(Debug, Args)]
pub(crate) struct TopicListArgs {
    /// Include internal topics
    #[arg(long)]
    internal: bool,
    /// List only topics whose names match this regular expression
    #[arg(long, value_name = "RE")]
    regex: Option<Regex>,
    /// Show more columns (the same as -o wide)
    #[arg(long)]
    detail: bool,
}

/// Lists them.
pub(crate) async fn run(list: TopicListArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let shown = admin.client().all_topics().await?;
    let cluster = controllers::as_they_are(&admin, shown).await;
    let is_wanted = |topic: &&Arc<Topic>| {
        let matches = list
            .regex
            .as_ref()
            .is_none_or(|re| re.is_match(&topic.name));
        matches && (list.internal || !topic.is_internal)
    };
    let mut topics: Vec<_> = cluster.topics.values().filter(is_wanted).collect();
    topics.sort_by(|a, b| a.name.cmp(&b.name));
    let optional = if list.detail {
        TableColumn::new
    } else {
        TableColumn::wide
    };
    let rows = RowFields::new(|topic: &&Arc<Topic>| topic.name.to_string())
        .text("TOPIC", "name", |topic| fact(&*topic.name))
        .number("PARTITIONS", "partitions", |topic| {
            fact(topic.partitions.len())
        })
        .number("REPLICAS", "replicationFactor", |topic| {
            fact(replication_factor(topic))
        })
        .json_only("leaderless", |topic| fact(leaderless(topic)))
        .json_only("underReplicated", |topic| fact(under_replicated(topic)))
        .column_only(TableColumn::new("HEALTH"), |topic| health(topic))
        .field(optional("ID"), "id", |topic| fact(topic.id.to_string()))
        .field(optional("INTERNAL"), "isInternal", |topic| {
            fact(topic.is_internal)
        });
    context.output.print(&rows.report(&topics))
}

fn health(topic: &Topic) -> TableCell {
    match (leaderless(topic), under_replicated(topic)) {
        (0, 0) => TableCell::toned("ok", ColorTone::Good),
        (0, n) => TableCell::toned(format!("{n} under-replicated"), ColorTone::Warn),
        (n, _) => TableCell::toned(format!("{n} without leader"), ColorTone::Bad),
    }
}
