//! Closes the topics of the source, so that no record is acknowledged there after the last one was copied.
//!
//! A topic with `max.message.bytes=0` refuses every batch, with any `acks`, and needs no authorizer for it. Its former
//! limit is not lost: the copy has it.

use client::admin::{AlterOp, ConfigEntry, ConfigSource};

use crate::topics::configs::{CLOSED, SIZE_LIMIT, value};
use crate::topics::{self, Listed};
use crate::{Error, Pair, Result};

/// Closes the topics that are open. Their copies must have their settings.
pub(super) async fn close(pair: &Pair, listed: &[Listed]) -> Result<()> {
    let described = topics::describe(&pair.source, topics::source_names(listed)).await?;
    for (topic, entries) in listed.iter().zip(described) {
        if !is_closed(&entries?) {
            alter(pair, topic, AlterOp::Set(CLOSED.to_owned())).await?;
        }
    }
    Ok(())
}

/// Gives closed topics the limit of their copies. Returns their number.
pub(super) async fn open(pair: &Pair, listed: &[Listed]) -> Result<usize> {
    let here = topics::describe(&pair.source, topics::source_names(listed)).await?;
    let there = topics::describe(&pair.target, topics::remote_names(listed)).await?;
    let mut count = 0;
    for ((topic, here), there) in listed.iter().zip(here).zip(there) {
        if !is_closed(&here?) || topic.target.is_none() {
            continue;
        }
        let there = there?;
        let limit = there
            .iter()
            .find(|it| it.name == SIZE_LIMIT && it.source == ConfigSource::Topic);
        let limit = limit.and_then(|it| it.value.clone());
        alter(pair, topic, limit.map_or(AlterOp::Delete, AlterOp::Set)).await?;
        count += 1;
    }
    Ok(count)
}

fn is_closed(entries: &[ConfigEntry]) -> bool {
    value(entries, SIZE_LIMIT) == Some(CLOSED)
}

async fn alter(pair: &Pair, topic: &Listed, operation: AlterOp) -> Result<(), Error> {
    let (resource, changes) = (
        topics::resource(&topic.source.name),
        [(SIZE_LIMIT.to_owned(), operation)],
    );
    let altered = pair
        .source
        .admin
        .alter_configs(&resource, &changes, false)
        .await;
    altered.map_err(pair.source.blame())
}
