//! Explains why `read_committed` shows nothing although there are records: an open transaction
//! holds back the last stable offset.

use std::collections::BTreeMap;
use std::time::Duration;

use client::IsolationLevel;
use tokio::time::Instant;
use types::{Offset, TopicPartition};

use crate::context::CommandContext;

/// Most transactions end within milliseconds. One that holds a partition for this long is worth a remark.
const NOTICE_DELAY: Duration = Duration::from_secs(3);

/// A partition with its last stable offset and its high watermark, as far as they are known.
pub(super) type PartitionEndOffsets<'a> = (&'a TopicPartition, Option<Offset>, Option<Offset>);

/// The partitions whose last stable offset is below the high watermark.
#[derive(Debug)]
pub(super) struct UnstablePartitions {
    is_committed: bool,
    /// The last stable offset and since when it has not moved; the time is `None` once this was
    /// reported.
    held: BTreeMap<TopicPartition, (Offset, Option<Instant>)>,
}

impl UnstablePartitions {
    pub(super) fn new(isolation_level: IsolationLevel) -> Self {
        Self {
            is_committed: isolation_level == IsolationLevel::ReadCommitted,
            held: BTreeMap::new(),
        }
    }

    /// Remarks once on each transaction that has held a partition for a while.
    pub(super) fn watch<'a>(
        &mut self,
        all: impl Iterator<Item = PartitionEndOffsets<'a>>,
        context: &CommandContext,
    ) {
        if !self.is_committed {
            return;
        }
        let now = Instant::now();
        let mut due = Vec::new();
        for (partition, stable) in all.filter_map(held) {
            let state = self
                .held
                .entry(partition.clone())
                .or_insert((stable, Some(now)));
            if state.0 != stable {
                *state = (stable, Some(now));
            }
            if state
                .1
                .take_if(|since| now - *since >= NOTICE_DELAY)
                .is_some()
            {
                due.push((partition, stable));
            }
        }
        tell("waiting for", &due, context);
    }

    /// Remarks on all transactions before which reading stops.
    pub(super) fn stops<'a>(
        &self,
        all: impl Iterator<Item = PartitionEndOffsets<'a>>,
        context: &CommandContext,
    ) {
        if self.is_committed {
            tell(
                "the end is at",
                &Vec::from_iter(all.filter_map(held)),
                context,
            );
        }
    }
}

fn held((partition, stable, end): PartitionEndOffsets<'_>) -> Option<(&TopicPartition, Offset)> {
    (stable? < end?).then_some((partition, stable?))
}

fn tell(what: &str, held: &[(&TopicPartition, Offset)], context: &CommandContext) {
    let Some((partition, offset)) = held.first() else {
        return;
    };
    let others = match held.len() - 1 {
        0 => String::new(),
        count => format!(" (and in {count} more)"),
    };
    context.remark(&format!(
        "{what} an open transaction, which hides {partition} from offset {offset} on{others}: see `kcli txn \
         producers {} --open`",
        partition.topic
    ));
}
