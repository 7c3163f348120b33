//! Sends one Produce request to a leader of the target, and verifies what it wrote.
//!
//! A broker detects duplicates by sequence numbers alone and acknowledges them like new batches.
//! That is correct while all mirrors see the same records in the source. After compaction, retention,
//! truncation or recreation, a late batch from another mirror may have the same sequence numbers but
//! different records. In that case a batch counts as written only after it has been read back.

use std::sync::Arc;

use client::metadata::Topic;
use client::producer::SealedBatch;
use futures_util::{StreamExt as _, stream};
use types::{Offset, PartitionIndex, TopicPartition};

use super::pack::OutboundBatch;
use crate::cluster_client::Appender;
use crate::range_reader::LogRangeReader;
use crate::records::BatchSource as _;
use crate::{AliasedCluster, Error, Result};

/// Batches of one request that are read back at the same time.
const READS_MAX: usize = 8;

/// A batch of one partition copy, with its destination.
pub(super) struct BatchDelivery {
    pub(super) ticket: u64,
    pub(super) outbound: OutboundBatch,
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
                (
                    delivery.ticket,
                    delivery.outbound.header.base_sequence,
                    written,
                )
            }
        });
        proven.buffered(READS_MAX).collect().await
    }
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
