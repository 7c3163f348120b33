//! Reads ranges of dead-letter topics, and single records of source topics.

use std::collections::{BTreeSet, HashMap};
use std::ops::Range;
use std::time::Duration;

use client::consumer::ConsumerRecord;
use client::{Admin, Consumer, ConsumerConfig, IsolationLevel, OffsetSpec, Reset};
use inspect::offsets::offsets_at;
use tokio::time::Instant;
use types::{ErrorCode, Offset, TopicPartition};

use crate::failure::{CommandFailure, Result};

const POLL_WAIT: Duration = Duration::from_millis(100);

/// Reads a range of offsets of one partition.
#[derive(Debug)]
pub(super) struct RangeReader {
    consumer: Consumer,
    partition: TopicPartition,
    end: Offset,
    timeout: Duration,
}

impl RangeReader {
    /// The range must not extend beyond the end of the log.
    pub(super) fn new(
        admin: &Admin,
        config: &ConsumerConfig,
        partition: &TopicPartition,
        range: Range<Offset>,
    ) -> Self {
        let config = ConsumerConfig {
            // Retention may delete the beginning of the range at any time.
            reset: Some(Reset::Earliest),
            isolation_level: IsolationLevel::ReadUncommitted,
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
        }
    }

    /// The next records; none at the end of the range.
    pub(super) async fn next(&mut self) -> Result<Vec<ConsumerRecord>> {
        let deadline = Instant::now() + self.timeout;
        while self.consumer.position(&self.partition) < Some(self.end) {
            if Instant::now() >= deadline {
                return Err(match self.consumer.trouble() {
                    Some((_, error)) => error.clone().into(),
                    None => CommandFailure::failed(format!("reading {} timed out", self.partition)),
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

/// Looks up records of source topics by offset.
#[derive(Debug)]
pub(super) struct SourceRecords {
    admin: Admin,
    config: ConsumerConfig,
    logs: HashMap<TopicPartition, Option<Range<Offset>>>,
    /// The records of the latest read, because dead letters often have neighbouring offsets.
    latest: Option<(TopicPartition, Vec<ConsumerRecord>)>,
}

impl SourceRecords {
    pub(super) fn new(admin: &Admin, config: &ConsumerConfig) -> Self {
        Self {
            admin: admin.clone(),
            config: config.clone(),
            logs: HashMap::new(),
            latest: None,
        }
    }

    /// The offsets that a partition had when it was first looked up; `None` if it does not exist.
    ///
    /// # Errors
    /// The user may not describe the topic, or the partition is offline.
    pub(super) async fn log(
        &mut self,
        partition: &TopicPartition,
    ) -> Result<Option<Range<Offset>>> {
        if let Some(log) = self.logs.get(partition) {
            return Ok(log.clone());
        }
        let log = log_range(&self.admin, partition).await?;
        if log.is_none()
            && let Err(error) = self.admin.client().fresh_topic(&partition.topic).await
            && error.code() != Some(ErrorCode::UnknownTopicOrPartition)
        {
            // A topic that the user may not describe is not listed either, and must not pass for deleted.
            return Err(error.into());
        }
        self.logs.insert(partition.clone(), log.clone());
        Ok(log)
    }

    /// The record at an offset; `None` if retention or compaction has removed it.
    pub(super) async fn get(
        &mut self,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<Option<ConsumerRecord>> {
        if let Some(record) = self.cached(partition, offset) {
            return Ok(Some(record));
        }
        let log = self.log(partition).await?;
        let Some(log) = log.filter(|log| log.contains(&offset)) else {
            return Ok(None);
        };
        let mut reader = RangeReader::new(&self.admin, &self.config, partition, offset..log.end);
        self.latest = Some((partition.clone(), reader.next().await?));
        Ok(self.cached(partition, offset))
    }

    fn cached(&self, partition: &TopicPartition, offset: Offset) -> Option<ConsumerRecord> {
        let (_, records) = self.latest.as_ref().filter(|(key, _)| key == partition)?;
        let index = records.binary_search_by_key(&offset, |record| record.offset);
        records.get(index.ok()?).cloned()
    }
}
