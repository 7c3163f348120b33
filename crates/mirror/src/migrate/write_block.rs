//! Closes the topics of the source, so that no record is acknowledged there after the last one was copied.
//!
//! A topic with `max.message.bytes=0` rejects every batch, with any `acks`, and needs no authorizer for it. It also rejects
//! transaction markers, and Kafka's coordinator does not retry them. So the limit is first the size of a marker, until no
//! transaction is open. The former limit is written to the ledger before the first change.

use std::time::Duration;

use client::admin::{AlterOp, ConfigEntry, ConfigSource, Resource};
use futures_util::{StreamExt as _, stream};

use super::ledger::{self, FormerSizeLimit, MigrationLedger};
use crate::flow_state::FlowState;
use crate::settings::NameFilter;
use crate::topics::configs::{
    CLOSED, NARROW, NO_SIZE_LIMIT, SIZE_LIMIT, is_closed, own_value, value,
};
use crate::topics::{self, TopicToCopy};
use crate::{AliasedCluster, ClusterPair, Error, Result};

/// Topics whose settings are changed at the same time.
pub(super) const AT_ONCE: usize = 32;
/// Brokers learn of a setting within milliseconds. This long after the last topic was closed, all reject records.
pub(crate) const CLOSING_TAKES: Duration = Duration::from_secs(2);

/// The result of reopening the source's topics for writes.
#[derive(Clone, Debug, Default)]
pub struct ReopenedTopics {
    /// The number of topics that had been closed.
    pub count: usize,
    /// Those of them that have the brokers' limit now, because their former limit is unknown.
    pub without_limit: Vec<String>,
}

/// Narrows the topics that are open; if there is none, closes the narrow ones. Returns how many have changed.
pub(crate) async fn close_further(
    pair: &ClusterPair,
    listed: &[TopicToCopy],
    flow_state: &FlowState,
) -> Result<usize> {
    let (mut open, mut narrow, mut entries) = (Vec::new(), Vec::new(), Vec::new());
    for (name, configs) in describe(&pair.source, topics::source_names(listed)).await? {
        match value(&configs, SIZE_LIMIT) {
            Some(CLOSED) => {}
            Some(NARROW) => narrow.push((name, AlterOp::Set(CLOSED.to_owned()))),
            _ => {
                if let Some(limit) = own_value(&configs, SIZE_LIMIT) {
                    flow_state.notify(format!("{name} had {SIZE_LIMIT}={limit} in the source"));
                }
                entries.extend(limit_of(&configs).map(|limit| ledger::size_limit(&name, &limit)));
                open.push((name, AlterOp::Set(NARROW.to_owned())));
            }
        }
    }
    ledger::write(pair, entries).await?;
    alter(&pair.source, if open.is_empty() { narrow } else { open }).await
}

/// The errors that closing these topics would meet. Nothing is changed.
pub(crate) async fn rehearse(source: &AliasedCluster, names: &[String]) -> Vec<Error> {
    for limit in [NARROW, CLOSED] {
        let set = |name: &String| (name.clone(), AlterOp::Set(limit.to_owned()));
        let errors = try_alter(source, names.iter().map(set).collect(), true).await;
        if !errors.is_empty() {
            return errors;
        }
    }
    Vec::new()
}

/// Makes closed topics narrow again.
pub(crate) async fn admit_markers(pair: &ClusterPair, listed: &[TopicToCopy]) -> Result<usize> {
    let described = describe(&pair.source, topics::source_names(listed))
        .await?
        .into_iter();
    let closed = described.filter(|(_, entries)| value(entries, SIZE_LIMIT) == Some(CLOSED));
    let changes = closed.map(|(name, _)| (name, AlterOp::Set(NARROW.to_owned())));
    alter(&pair.source, changes.collect()).await
}

/// Gives closed and narrow topics their former limit, which only the target knows.
pub(super) async fn open(
    source: &AliasedCluster,
    target: Option<(&AliasedCluster, &MigrationLedger)>,
    choice: &NameFilter,
) -> Result<ReopenedTopics> {
    let all = source.all_topics().await?;
    let chosen = all.topics.keys().filter(|name| choice.has(name));
    let described = describe(source, chosen.map(ToString::to_string).collect())
        .await?
        .into_iter();
    let closed = described.filter(|(_, entries)| is_closed(entries));
    let names: Vec<String> = closed.map(|(name, _)| name).collect();
    let mut copies = match target {
        Some((target, _)) => topics::describe(target, names.clone()).await?.into_iter(),
        None => Vec::new().into_iter(),
    };
    let (mut changes, mut without_limit) = (Vec::new(), Vec::new());
    for name in names {
        let copy = copies.next().and_then(Result::ok).unwrap_or_default();
        let former = target.and_then(|(_, ledger)| former_limit(ledger, &name, &copy));
        without_limit.extend(former.is_none().then(|| name.clone()));
        let own = former.filter(|limit| limit.is_own);
        changes.push((
            name,
            own.map_or(AlterOp::Delete, |limit| AlterOp::Set(limit.value)),
        ));
    }
    without_limit.sort();
    let count = alter(source, changes).await?;
    Ok(ReopenedTopics {
        count,
        without_limit,
    })
}

/// The limit that a closed topic had. Version 0.2.0 kept it only as the limit of the copy.
pub(super) fn former_limit(
    ledger: &MigrationLedger,
    topic: &str,
    copy: &[ConfigEntry],
) -> Option<FormerSizeLimit> {
    let of_copy = || limit_of(copy).filter(|limit| limit.value != NO_SIZE_LIMIT);
    ledger.size_limits.get(topic).cloned().or_else(of_copy)
}

/// The settings of a source topic as they were before it was closed. An unknown limit counts as the target's default.
pub(super) fn before_closing(
    source: &[ConfigEntry],
    former: Option<FormerSizeLimit>,
) -> Vec<ConfigEntry> {
    let mut entries = source.to_vec();
    let limit = entries.iter_mut().find(|entry| entry.name == SIZE_LIMIT);
    if let Some(entry) = limit.filter(|_| is_closed(source)) {
        if !former.as_ref().is_some_and(|limit| limit.is_own) {
            entry.source = ConfigSource::Default;
        }
        entry.value = former.map(|limit| limit.value);
    }
    entries
}

fn limit_of(entries: &[ConfigEntry]) -> Option<FormerSizeLimit> {
    Some(FormerSizeLimit {
        value: value(entries, SIZE_LIMIT)?.to_owned(),
        is_own: own_value(entries, SIZE_LIMIT).is_some(),
    })
}

/// The settings of these topics with their names. Fails if one of them cannot be described.
pub(super) async fn describe(
    side: &AliasedCluster,
    names: Vec<String>,
) -> Result<Vec<(String, Vec<ConfigEntry>)>> {
    let described = topics::describe(side, names.clone()).await?;
    let named = names.into_iter().zip(described);
    named.map(|(name, entries)| Ok((name, entries?))).collect()
}

async fn alter(side: &AliasedCluster, changes: Vec<(String, AlterOp)>) -> Result<usize> {
    let count = changes.len();
    let errors = try_alter(side, changes, false).await;
    errors.into_iter().next().map_or(Ok(count), Err)
}

async fn try_alter(
    side: &AliasedCluster,
    changes: Vec<(String, AlterOp)>,
    validates_only: bool,
) -> Vec<Error> {
    let altering = stream::iter(changes).map(async |(name, operation)| {
        let (resource, change) = (Resource::topic(&name), [(SIZE_LIMIT.to_owned(), operation)]);
        let altered = side.admin.alter_configs(&resource, &change, validates_only);
        altered.await.map_err(side.blame()).err()
    });
    let errors: Vec<_> = altering.buffered(AT_ONCE).collect().await;
    errors.into_iter().flatten().collect()
}
