//! Closes the topics of the source, so that no record is acknowledged there after the last one was copied.
//!
//! A topic with `max.message.bytes=1` rejects every batch, with any `acks`, and needs no authorizer for it. It also rejects
//! transaction markers, and Kafka's coordinator does not retry them. So the limit is first the size of a marker, until no
//! transaction is open. The former limit is written to the ledger before the first change.

use std::collections::BTreeSet;
use std::time::Duration;

use client::admin::{AlterOp, ConfigEntry, ConfigSource, Resource};
use futures_util::{StreamExt as _, stream};
use tokio::time::{Instant, sleep};
use types::{ErrorCode, SCHEMAS_TOPIC};

use super::ledger::{self, FormerSizeLimit, MigrationLedger};
use crate::flow_state::FlowState;
use crate::mirror_topic::{self, LinkState};
use crate::settings::NameFilter;
use crate::topics::configs::{
    CLOSED, NARROW, NO_SIZE_LIMIT, SIZE_LIMIT, is_closed, own_value, value,
};
use crate::topics::{self, TopicToCopy};
use crate::{AliasedCluster, ClusterPair, Error, Result};

/// Topics whose settings are changed at the same time.
pub(crate) const AT_ONCE: usize = 32;
/// Brokers learn of a setting within milliseconds. This long after the last topic was closed, all reject records.
pub(crate) const CLOSING_TAKES: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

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
    let names = closable(&pair.source, &topics::source_names(listed)).await;
    for (name, configs) in size_limits(&pair.source, &names).await? {
        let configs = configs?;
        if value(&configs, SIZE_LIMIT) == Some(NARROW) {
            narrow.push((name, AlterOp::Set(CLOSED.to_owned())));
        } else if !is_closed(&configs) {
            if let Some(limit) = own_value(&configs, SIZE_LIMIT) {
                flow_state.notify(format!("{name} had {SIZE_LIMIT}={limit} in the source"));
            }
            entries.extend(limit_of(&configs).map(|limit| ledger::size_limit(&name, &limit)));
            open.push((name, AlterOp::Set(NARROW.to_owned())));
        }
    }
    ledger::write(pair, entries).await?;
    alter(&pair.source, if open.is_empty() { narrow } else { open }).await
}

/// These topics without `_schemas`, if its configs may not be changed, as in Redpanda. It can stay open, because no record
/// can use a schema that is registered after the other topics are closed.
pub(crate) async fn closable(source: &AliasedCluster, names: &[String]) -> Vec<String> {
    let mut names = names.to_vec();
    if let Some(index) = names.iter().position(|name| name == SCHEMAS_TOPIC) {
        let errors = try_alter(source, set_all(&names[index..=index], NARROW), true).await;
        if errors.iter().any(Error::is_denied) {
            names.remove(index);
        }
    }
    names
}

/// Why these topics could not be closed, and what to do about it. Nothing is changed.
pub(crate) async fn rehearse(source: &AliasedCluster, names: &[String]) -> Vec<Error> {
    let names = closable(source, names).await;
    let mut errors = Vec::new();
    for limit in [NARROW, CLOSED] {
        if errors.is_empty() {
            errors = try_alter(source, set_all(&names, limit), true).await;
        }
    }
    if errors.is_empty() {
        errors = match size_limits(source, &names).await {
            Ok(all) => Vec::from_iter(all.into_iter().filter_map(|(_, limit)| limit.err())),
            Err(error) => vec![error],
        };
    }
    errors.dedup_by(|a, b| a.is_missing_api() && b.is_missing_api());
    let with_advice = |error: Error| {
        let advice = if error.is_denied() {
            "allow ALTER_CONFIGS on it, or add --leave-open"
        } else if error.may_pass() {
            return error;
        } else {
            "stop the producers yourself, and add --leave-open"
        };
        Error::Incompatible(format!(
            "a topic cannot be closed to writes: {error}; {advice}"
        ))
    };
    errors.into_iter().map(with_advice).collect()
}

/// Makes closed topics narrow again.
pub(crate) async fn admit_markers(pair: &ClusterPair, listed: &[TopicToCopy]) -> Result<usize> {
    let mut closed = Vec::new();
    for (name, entries) in describe(&pair.source, topics::source_names(listed)).await? {
        if is_closed(&entries) && value(&entries, SIZE_LIMIT) != Some(NARROW) {
            closed.push(name);
        }
    }
    alter(&pair.source, set_all(&closed, NARROW)).await
}

/// Gives closed and narrow topics their former limit, which only the target knows. It opens all that it can, and then
/// fails unless every chosen topic is known to accept records.
pub(crate) async fn open(
    source: &AliasedCluster,
    target: Option<(&AliasedCluster, &MigrationLedger)>,
    choice: &NameFilter,
) -> Result<ReopenedTopics> {
    let chosen = names_to_open(source, target.map(|(_, ledger)| ledger), choice).await?;
    let (mut names, mut errors) = (Vec::new(), Vec::new());
    for (name, entries) in size_limits(source, &chosen).await? {
        match entries {
            Ok(entries) => names.extend(is_closed(&entries).then_some(name)),
            Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => {}
            Err(error) => errors.push(error),
        }
    }
    let mut copies = match target {
        Some((target, _)) => topics::describe(target, names.clone()).await?.into_iter(),
        None => Vec::new().into_iter(),
    };
    let (mut changes, mut without_limit) = (Vec::new(), Vec::new());
    for name in &names {
        let copy = copies.next().and_then(Result::ok).unwrap_or_default();
        let former = target.and_then(|(_, ledger)| former_limit(ledger, name, &copy));
        without_limit.extend(former.is_none().then(|| name.clone()));
        let own = former.filter(|limit| limit.is_own);
        let operation = own.map_or(AlterOp::Delete, |limit| AlterOp::Set(limit.value));
        changes.push((name.clone(), operation));
    }
    let count = alter(source, changes).await?;
    wait_until_open(source, &names).await?;
    errors.into_iter().next().map_or(Ok(()), Err)?;
    for (name, link) in mirror_topic::links(source, &chosen).await? {
        if link.is_some_and(|link| link.state == LinkState::Frozen) {
            return Err(Error::State(format!(
                "{}: a promotion has closed {name}; see `kcli mirror reverse`",
                source.alias
            )));
        }
    }
    Ok(ReopenedTopics {
        count,
        without_limit,
    })
}

/// The chosen topics, by name. The ledger also has those that the source hides from this principal.
async fn names_to_open(
    source: &AliasedCluster,
    ledger: Option<&MigrationLedger>,
    choice: &NameFilter,
) -> Result<Vec<String>> {
    let all = source.all_topics().await?;
    let listed = all.topics.values().filter(|topic| !topic.is_internal);
    let recorded = ledger.iter().flat_map(|ledger| ledger.size_limits.keys());
    let names = listed
        .map(|topic| &*topic.name)
        .chain(recorded.map(String::as_str));
    let chosen = BTreeSet::from_iter(names.filter(|name| choice.has(name)));
    if chosen.is_empty() {
        let alias = &source.alias;
        return Err(Error::State(format!(
            "{alias}: no topic is selected; check --topics, and that the principal may describe them"
        )));
    }
    Ok(chosen.into_iter().map(str::to_owned).collect())
}

async fn wait_until_open(source: &AliasedCluster, names: &[String]) -> Result<()> {
    let deadline = Instant::now() + source.client().config().api_timeout;
    loop {
        let mut closed = None;
        for (name, entries) in size_limits(source, names).await? {
            closed = closed.or(is_closed(&entries?).then_some(name));
        }
        let Some(name) = closed else {
            return Ok(());
        };
        if Instant::now() >= deadline {
            return Err(Error::State(format!(
                "{}: {name} still rejects records; raise its {SIZE_LIMIT}",
                source.alias
            )));
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// The entry for the size limit of each topic. Without it, a topic could be neither closed nor known to be open.
async fn size_limits(
    source: &AliasedCluster,
    names: &[String],
) -> Result<Vec<(String, Result<Vec<ConfigEntry>>)>> {
    let described = source.admin.topic_configs(names, &[SIZE_LIMIT]).await;
    let checked = described
        .map_err(source.blame())?
        .into_iter()
        .map(|(name, entries)| {
            let entries = entries.map_err(source.blame()).and_then(|entries| {
                let alias = &source.alias;
                let missing =
                    || Error::Incompatible(format!("{alias} reports no {SIZE_LIMIT} for {name}"));
                limit_of(&entries).map(|_| entries).ok_or_else(missing)
            });
            (name, entries)
        });
    Ok(checked.collect())
}

fn set_all(names: &[String], limit: &str) -> Vec<(String, AlterOp)> {
    let set = |name: &String| (name.clone(), AlterOp::Set(limit.to_owned()));
    names.iter().map(set).collect()
}

/// The limit that a closed topic had. Version 0.2.0 kept it only as the limit of the copy.
pub(crate) fn former_limit(
    ledger: &MigrationLedger,
    topic: &str,
    copy: &[ConfigEntry],
) -> Option<FormerSizeLimit> {
    let of_copy = || limit_of(copy).filter(|limit| limit.value != NO_SIZE_LIMIT);
    ledger.size_limits.get(topic).cloned().or_else(of_copy)
}

/// The settings of a source topic as they were before it was closed. An unknown limit counts as the target's default.
pub(crate) fn before_closing(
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
pub(crate) async fn describe(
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
