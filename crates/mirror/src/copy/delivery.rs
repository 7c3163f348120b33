//! Sends one request to a leader of the target, and verifies what it wrote.
//!
//! With `Produce`, a broker detects duplicates by sequence numbers alone and acknowledges them like new batches.
//! That is correct while all mirrors see the same records in the source. After compaction, retention,
//! truncation or recreation, a late batch from another mirror may have the same sequence numbers but
//! different records. In that case a batch counts as written only after it has been read back.

use std::sync::Arc;

use client::metadata::Topic;
use client::mirror_append::{MirrorAppend, MirrorAppendOutcome};
use client::producer::{Appender, SealedBatch};
use futures_util::{StreamExt as _, stream};
use types::{Offset, PartitionIndex, TopicPartition};

use super::outbound::PackedRecords;
use crate::range_reader::LogRangeReader;
use crate::records::BatchSource as _;
use crate::{AliasedCluster, Error, Result};

/// Batches of one request that are read back at the same time.
const READS_MAX: usize = 8;

/// A batch of one partition copy, with its destination.
pub(super) struct BatchDelivery {
    pub(super) ticket: u64,
    pub(super) outbound: PackedRecords,
    pub(super) topic: Arc<Topic>,
    pub(super) partition: PartitionIndex,
    pub(super) is_read_back: bool,
}

/// Sends the batches at once. The future has the ticket, the sequence and the base offset of each.
pub(super) fn deliver(
    side: &AliasedCluster,
    appender: &Appender,
    deliveries: Vec<BatchDelivery>,
) -> impl Future<Output = Vec<(u64, i32, Result<Offset>)>> + Send + use<> {
    let batches = deliveries.iter().map(|delivery| SealedBatch {
        topic: Arc::clone(&delivery.topic),
        partition: delivery.partition,
        records: delivery.outbound.records(),
    });
    let (appended, side) = (appender.append(batches.collect()), side.clone());
    async move {
        let answered = deliveries.into_iter().zip(appended.await);
        let proven = stream::iter(answered).map(|(delivery, written)| {
            let side = side.clone();
            async move {
                let written = match written {
                    Ok(at) if delivery.is_read_back => {
                        Box::pin(delivery.read_back(&side, at)).await
                    }
                    other => other.map_err(side.blame()),
                };
                (delivery.ticket, delivery.outbound.sequence, written)
            }
        });
        proven.buffered(READS_MAX).collect().await
    }
}

/// As [`deliver`], with `MirrorAppend`. A refusal ends the partition copy, and the next start finds its cause.
pub(super) async fn deliver_with_offsets(
    side: AliasedCluster,
    leader: i32,
    deliveries: Vec<BatchDelivery>,
) -> Vec<(u64, i32, Result<Offset>)> {
    let (mut sent, mut appends) = (Vec::new(), Vec::new());
    for delivery in deliveries {
        let outbound = delivery.outbound;
        if let Some(condition) = outbound.mirror_append {
            sent.push((delivery.ticket, outbound.sequence, condition.expected_end));
            appends.push(MirrorAppend {
                topic_id: delivery.topic.id,
                partition: delivery.partition,
                source: condition.link,
                expected_end: condition.expected_end,
                batches: outbound.pieces,
                log_start_offset: condition.log_start_offset,
            });
        }
    }
    let outcomes = side.client().mirror_append(leader, appends).await;
    let outcomes = outcomes.unwrap_or_else(|error| vec![Err(error); sent.len()]);
    let results = sent
        .into_iter()
        .zip(outcomes)
        .map(|((ticket, sequence, end), outcome)| {
            let written = match outcome {
                Ok(MirrorAppendOutcome::Appended) => Ok(end),
                Ok(_refusal) => Err(Error::State(format!(
                    "{}: the copy was promoted, or no longer ends at offset {end}",
                    side.alias
                ))),
                Err(error) => Err(side.blame()(error)),
            };
            (ticket, sequence, written)
        });
    results.collect()
}

impl BatchDelivery {
    async fn read_back(&self, side: &AliasedCluster, at: Offset) -> Result<Offset> {
        let partition = TopicPartition::new(Arc::clone(&self.topic.name), self.partition);
        let all = client::IsolationLevel::ReadUncommitted;
        let stored = LogRangeReader::new(side, &partition, at..at + 1, all)
            .next_batch()
            .await?;
        match stored {
            Some(stored) if self.outbound.is_stored_as(&stored)? => Ok(at),
            _ => Err(Error::State(format!(
                "{}: the records of {partition} at offset {at} differ from those that were sent",
                side.alias
            ))),
        }
    }
}
