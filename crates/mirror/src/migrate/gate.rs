//! Closes the topics of the source, so that no record is acknowledged there after the last one was copied.
//!
//! A topic with `max.message.bytes=0` refuses every batch, with any `acks`, and needs no authorizer for it. It also refuses
//! the marker of a transaction, and Kafka's coordinator does not send that again. So the limit is first the size of a
//! marker, until no transaction is open. The former limit is not lost: the copy has it.

use client::admin::{AlterOp, ConfigEntry, ConfigSource};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};

use crate::board::Board;
use crate::settings::Choice;
use crate::topics::configs::{CLOSED, NARROW, SIZE_LIMIT, value};
use crate::topics::{self, Listed};
use crate::{Pair, Result, Side};

/// Topics that are changed at the same time.
const AT_ONCE: usize = 32;

/// What was opened.
#[derive(Clone, Debug, Default)]
pub struct Reopened {
    /// Topics that were closed.
    pub count: usize,
    /// Those of them that have the brokers' limit now, because no copy could tell their own.
    pub without_limit: Vec<String>,
}

/// Narrows the topics that are open; if there is none, closes the narrow ones. Returns how many have changed. Their
/// copies must have their settings.
pub(super) async fn close_further(pair: &Pair, listed: &[Listed], board: &Board) -> Result<usize> {
    let (mut open, mut narrow) = (Vec::new(), Vec::new());
    for (name, entries) in describe(&pair.source, topics::source_names(listed)).await? {
        match value(&entries, SIZE_LIMIT) {
            Some(CLOSED) => {}
            Some(NARROW) => narrow.push((name, AlterOp::Set(CLOSED.to_owned()))),
            _ => {
                if let Some(limit) = own_limit(&entries) {
                    board.tell(format!("{name} had {SIZE_LIMIT}={limit} in the source"));
                }
                open.push((name, AlterOp::Set(NARROW.to_owned())));
            }
        }
    }
    alter(&pair.source, if open.is_empty() { narrow } else { open }).await
}

/// Makes closed topics narrow again.
pub(super) async fn admit_markers(pair: &Pair, listed: &[Listed]) -> Result<usize> {
    let described = describe(&pair.source, topics::source_names(listed))
        .await?
        .into_iter();
    let closed = described.filter(|(_, entries)| value(entries, SIZE_LIMIT) == Some(CLOSED));
    let changes = closed.map(|(name, _)| (name, AlterOp::Set(NARROW.to_owned())));
    alter(&pair.source, changes.collect()).await
}

/// Gives closed and narrow topics the limit of their copies.
pub(super) async fn open(
    source: &Side,
    target: Option<&Side>,
    choice: &Choice,
) -> Result<Reopened> {
    let all = source.client().all_topics().await.map_err(source.blame())?;
    let chosen = all.topics.keys().filter(|name| choice.has(name));
    let described = describe(source, chosen.map(ToString::to_string).collect())
        .await?
        .into_iter();
    let closed = described.filter(|(_, it)| matches!(value(it, SIZE_LIMIT), Some(CLOSED | NARROW)));
    let names: Vec<String> = closed.map(|(name, _)| name).collect();
    let mut copies = match target {
        Some(target) => topics::describe(target, names.clone()).await?.into_iter(),
        None => Vec::new().into_iter(),
    };
    let (mut changes, mut without_limit) = (Vec::new(), Vec::new());
    for name in names {
        let copy = copies.next().and_then(Result::ok);
        without_limit.extend(copy.is_none().then(|| name.clone()));
        let limit = copy.as_deref().and_then(own_limit).map(str::to_owned);
        changes.push((name, limit.map_or(AlterOp::Delete, AlterOp::Set)));
    }
    without_limit.sort();
    let count = alter(source, changes).await?;
    Ok(Reopened {
        count,
        without_limit,
    })
}

fn own_limit(entries: &[ConfigEntry]) -> Option<&str> {
    let is_own = |it: &&ConfigEntry| it.name == SIZE_LIMIT && it.source == ConfigSource::Topic;
    entries.iter().find(is_own)?.value.as_deref()
}

async fn describe(side: &Side, names: Vec<String>) -> Result<Vec<(String, Vec<ConfigEntry>)>> {
    let described = topics::describe(side, names.clone()).await?;
    let named = names.into_iter().zip(described);
    named.map(|(name, entries)| Ok((name, entries?))).collect()
}

async fn alter(side: &Side, changes: Vec<(String, AlterOp)>) -> Result<usize> {
    let count = changes.len();
    let altering = stream::iter(changes).map(async |(name, operation)| {
        let (resource, change) = (
            topics::resource(&name),
            [(SIZE_LIMIT.to_owned(), operation)],
        );
        side.admin.alter_configs(&resource, &change, false).await
    });
    let altered = altering.buffer_unordered(AT_ONCE).try_collect::<()>().await;
    altered.map(|()| count).map_err(side.blame())
}
