//! Reads ranges of partitions.

use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;
use std::time::Duration;

use client::consumer::ConsumerRecord;
use client::{Admin, Consumer, ConsumerConfig, IsolationLevel, OffsetSpec, Reset};
use tokio::time::Instant;
use types::{Offset, TopicPartition};

use super::error::{RedriveError, Result};
use crate::offsets::offsets_at;

const POLL_WAIT: Duration = Duration::from_millis(100);

/// Reads a range of offsets of one partition.
#[derive(Debug)]
pub(super) struct RangeReader {
    consumer: Consumer,
    partition: TopicPartition,
    end: Offset,
    timeout: Duration,
    unread: VecDeque<ConsumerRecord>,
}

impl RangeReader {
    /// The range must not extend beyond the end of the log at this isolation level.
    pub(super) fn new(
        admin: &Admin,
        config: &ConsumerConfig,
        partition: &TopicPartition,
        range: Range<Offset>,
        isolation_level: IsolationLevel,
    ) -> Self {
        let config = ConsumerConfig {
            // Retention may delete the beginning of the range at any time.
            reset: Some(Reset::Earliest),
            isolation_level,
            // A fetch that waits at the end of a log would delay the next reader on the same connection.
            fetch_wait_max: Duration::ZERO,
            ..config.clone()
        };
        let mut consumer = Consumer::new(admin.client().clone(), config);
        consumer.assign(partition.clone(), range.start);
        Self {
            consumer,
            partition: partition.clone(),
            end: range.end,
            timeout: admin.client().config().api_timeout,
            unread: VecDeque::new(),
        }
    }

    /// The next record. Do not mix it with [`Self::next`].
    pub(super) async fn next_record(&mut self) -> Result<Option<ConsumerRecord>> {
        if self.unread.is_empty() {
            self.unread = self.next().await?.into();
        }
        Ok(self.unread.pop_front())
    }

    /// The next records; none at the end of the range.
    pub(super) async fn next(&mut self) -> Result<Vec<ConsumerRecord>> {
        let deadline = Instant::now() + self.timeout;
        while self.consumer.position(&self.partition) < Some(self.end) {
            if Instant::now() >= deadline {
                return Err(match self.consumer.trouble() {
                    Some((_, error)) => error.clone().into(),
                    None => RedriveError::Failed(format!("reading {} timed out", self.partition)),
                });
            }
            let mut records = self.consumer.poll(POLL_WAIT).await?;
            records.retain(|record| record.offset < self.end);
            if !records.is_empty() {
                return Ok(records);
            }
        }
        Ok(Vec::new())
    }
}

/// The offsets that the log of a partition has; `None` if the partition does not exist.
pub(super) async fn log_range(
    admin: &Admin,
    partition: &TopicPartition,
) -> Result<Option<Range<Offset>>> {
    let asked = BTreeSet::from([partition.clone()]);
    let mut starts = offsets_at(admin, &asked, OffsetSpec::Earliest).await?;
    let mut ends = offsets_at(admin, &asked, OffsetSpec::Latest).await?;
    match (starts.remove(partition), ends.remove(partition)) {
        (Some(start), Some(end)) => Ok(Some(start?..end?)),
        _ => Ok(None),
    }
}
