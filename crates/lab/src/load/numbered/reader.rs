//! Reads numbered records without a group: while they are written, and all of them again at the end.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{Admin, Client, Consumer, IsolationLevel, OffsetSpec, Settings};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use types::{Offset, PartitionIndex, TopicPartition};

use super::payload::NumberedPayload;
use crate::check::claims::NumberedRecord;

const POLL: Duration = Duration::from_millis(100);
/// How long the reader goes on after it was stopped, for records that are still arriving.
const LAST_WORDS: Duration = Duration::from_secs(3);
/// Reading back fails after this time without a record.
const STALLED: Duration = Duration::from_secs(30);
/// The pause after an error.
const PAUSE: Duration = Duration::from_millis(100);
/// The largest number of errors that are recorded.
const ERRORS_MAX: usize = 100;

/// A record that the reader received, with its time.
#[derive(Debug, Clone, Copy)]
pub struct DeliveredRecord {
    /// Its offset and number.
    pub seen: NumberedRecord,
    /// When it was sent.
    pub sent: Duration,
    /// When it arrived.
    pub at: Duration,
}

/// Everything that the reader received while records were written.
#[derive(Debug, Default)]
pub struct LiveReads {
    /// The records.
    pub by_partition: BTreeMap<PartitionIndex, Vec<DeliveredRecord>>,
    /// Errors that the reader does not retry by itself, with their times.
    pub errors: Vec<(Duration, String)>,
}

/// A consumer of numbered records, with its start offsets.
#[derive(Debug, Clone)]
pub struct NumberedReader {
    /// The client whose credentials the reader's connections use.
    pub client: Client,
    /// The connection settings.
    pub settings: Settings,
    /// The topic.
    pub topic: String,
    /// Partitions, with the end offsets of their logs before the first record.
    pub starts: BTreeMap<PartitionIndex, Offset>,
    /// The run id that the records carry.
    pub run: u64,
    /// The start of the clock.
    pub zero: Instant,
}

/// Why the records cannot be read back, which leaves the run unverified.
#[derive(Debug, thiserror::Error)]
pub enum ReadBackError {
    /// The log start offset has moved past the first record.
    #[error(
        "partition {partition} now starts at offset {first}, but the drill started at {start}: \
         records were deleted in the meantime, so nothing can be proved"
    )]
    Deleted {
        /// The partition.
        partition: PartitionIndex,
        /// The log start offset.
        first: Offset,
        /// The offset of the first record.
        start: Offset,
    },
    /// No more records arrive.
    #[error("the records cannot be read back: none was received for {} s", STALLED.as_secs())]
    Stalled {
        /// The last error.
        why: Option<String>,
    },
    /// A request failed.
    #[error(transparent)]
    Client(#[from] client::Error),
}

type Result<T, E = ReadBackError> = std::result::Result<T, E>;

impl NumberedReader {
    /// Reads until stopped, and a little longer.
    pub async fn live(self, stop: CancellationToken) -> LiveReads {
        let mut live = LiveReads::default();
        let mut positions = self.starts.clone();
        let mut last_words: Option<Instant> = None;
        let mut consumer: Option<Consumer> = None;
        loop {
            if stop.is_cancelled() {
                let until = *last_words.get_or_insert_with(|| Instant::now() + LAST_WORDS);
                if Instant::now() >= until {
                    return live;
                }
            }
            let Some(polled) = &mut consumer else {
                match self.consumer(&positions).await {
                    Ok(made) => consumer = Some(made),
                    Err(error) => self.on_error(&mut live, error.to_string()).await,
                }
                continue;
            };
            match polled.poll(POLL).await {
                Ok(records) => {
                    if records.is_empty() && last_words.is_some() {
                        return live;
                    }
                    let at = self.zero.elapsed();
                    for record in &records {
                        positions.insert(record.partition, record.offset + 1);
                        let payload = record.value.as_deref().and_then(NumberedPayload::parse);
                        let Some(payload) = payload.filter(|it| it.run == self.run) else {
                            continue;
                        };
                        let delivered = DeliveredRecord {
                            seen: (record.offset, payload.sequence),
                            sent: Duration::from_micros(payload.sent_us),
                            at,
                        };
                        let seen = live.by_partition.entry(record.partition).or_default();
                        seen.push(delivered);
                    }
                }
                Err(error) => {
                    consumer = None;
                    self.on_error(&mut live, error.to_string()).await;
                }
            }
        }
    }

    async fn on_error(&self, live: &mut LiveReads, text: String) {
        if live.errors.len() < ERRORS_MAX {
            live.errors.push((self.zero.elapsed(), text));
        }
        tokio::time::sleep(PAUSE).await;
    }

    async fn connect(&self) -> client::Result<Client> {
        let config = self.settings.client.clone();
        self.client.connect_again_with(config).await
    }

    async fn consumer(&self, positions: &BTreeMap<PartitionIndex, Offset>) -> Result<Consumer> {
        let client = self.connect().await?;
        let mut config = self.settings.consumer.clone();
        config.isolation_level = IsolationLevel::ReadUncommitted;
        config.reset = None;
        config.poll_records_max = config.poll_records_max.max(5_000);
        let mut consumer = Consumer::new(client, config);
        for (partition, offset) in positions {
            consumer.assign(self.partition(*partition), *offset);
        }
        Ok(consumer)
    }

    fn partition(&self, index: PartitionIndex) -> TopicPartition {
        TopicPartition::new(self.topic.as_str(), index)
    }

    /// Reads all records of this run that are in the topic. Calls `progress` with the number read and the total.
    ///
    /// # Errors
    /// The topic cannot be read in time. Then nothing is proved.
    pub async fn all(
        &self,
        progress: impl Fn(u64, u64),
    ) -> Result<BTreeMap<PartitionIndex, Vec<NumberedRecord>>> {
        let ends = self.offsets(OffsetSpec::Latest).await?;
        let firsts = self.offsets(OffsetSpec::Earliest).await?;
        let mut positions = self.starts.clone();
        for (partition, start) in &self.starts {
            let first = firsts.get(partition).copied().unwrap_or(0);
            if first > *start {
                return Err(ReadBackError::Deleted {
                    partition: *partition,
                    first,
                    start: *start,
                });
            }
        }
        let behind = |positions: &BTreeMap<PartitionIndex, Offset>| -> u64 {
            let left = ends.iter().map(|(partition, end)| {
                let position = positions.get(partition).copied().unwrap_or(*end);
                u64::try_from(end - position).unwrap_or(0)
            });
            left.sum()
        };
        let total = behind(&positions);
        let mut found: BTreeMap<PartitionIndex, Vec<NumberedRecord>> = BTreeMap::new();
        let mut consumer = self.consumer(&positions).await?;
        let mut last_progress = Instant::now();
        while behind(&positions) > 0 {
            let records = consumer.poll(POLL).await?;
            if !records.is_empty() {
                last_progress = Instant::now();
                progress(total - behind(&positions), total);
            }
            for record in records {
                let payload = record.value.as_deref().and_then(NumberedPayload::parse);
                if let Some(payload) = payload.filter(|payload| payload.run == self.run) {
                    let seen = found.entry(record.partition).or_default();
                    seen.push((record.offset, payload.sequence));
                }
            }
            for (partition, position) in &mut positions {
                if let Some(now) = consumer.position(&self.partition(*partition)) {
                    *position = now;
                }
            }
            if last_progress.elapsed() > STALLED {
                let why = consumer.trouble().map(|(_, error)| error.to_string());
                return Err(ReadBackError::Stalled { why });
            }
        }
        Ok(found)
    }

    async fn offsets(&self, spec: OffsetSpec) -> Result<BTreeMap<PartitionIndex, Offset>> {
        let admin = Admin::new(self.connect().await?);
        let asked: Vec<_> = self
            .starts
            .keys()
            .map(|partition| (self.partition(*partition), spec))
            .collect();
        let found = admin
            .list_offsets(&asked, IsolationLevel::ReadUncommitted)
            .await?;
        let found = found.into_iter().map(|(key, found)| {
            let found = found?;
            Ok((key.partition, found.offset))
        });
        found.collect()
    }
}
