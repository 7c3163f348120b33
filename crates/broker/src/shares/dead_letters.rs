//! Writes rejected and undeliverable records to a group's dead-letter topic (KIP-1191).
//!
//! The broker writes with its own rights. The prefix of the topic's name and the topic's
//! `errors.deadletterqueue.group.enable` are all that protects other topics, so the sender and the receiver check both for
//! every write.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use config::ConfigValue;
use config::share::ShareGroupSettings;
use config::topic::TopicConfig;
use delivery::{DeadLetterCause, DeadLetterRange};
use metadata::{ConfigResourceType, MetadataImage};
use protocol::Str;
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig};
use protocol::messages::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, ProduceResponse,
    TopicProduceData, TopicProduceResponse,
};
use protocol::records::{
    BatchBuilder, Compression, HEADER_LEN, Record, RecordHeader, split_batches,
};
use storage::{ReadError, ReadResult};
use thiserror::Error;
use tokio::sync::oneshot;
use tokio::time::timeout;
use types::{ErrorCode, Offset, PartitionIndex, TimestampMs};

use super::led_partition::LedSharePartition;
use crate::auto_create;
use crate::partition::{
    AckOutcome, CommitWait, DECOMPRESSED_BYTES_MAX, PartitionAppendError, PendingAcks,
};
use crate::remote::read::{self as remote_read, RemoteCacheMiss, RemoteReadParams};
use crate::state::BrokerState;

const ENABLE_KEY: &str = "errors.deadletterqueue.group.enable";
const PREFIX_KEY: &str = "errors.deadletterqueue.topic.name.prefix";
const AUTO_CREATE_KEY: &str = "errors.deadletterqueue.auto.create.topics.enable";
/// The last version that names topics.
const PRODUCE_VERSION: i16 = 12;
const COMMIT_TIMEOUT: Duration = Duration::from_secs(10);
/// A batch is closed at this size, even if the topic takes larger ones.
const BATCH_BYTES: usize = 1024 * 1024;

/// Why dead letters were not written.
#[derive(Debug, Error)]
enum DeadLetterError {
    #[error("the name must start with the value of {PREFIX_KEY}, and must not start with __")]
    Name,
    #[error("the topic does not exist")]
    Missing,
    #[error("the topic does not have {ENABLE_KEY}=true")]
    NotEnabled,
    #[error("its leader is not available")]
    NoLeader,
    #[error("its leader responded with error code {0}")]
    Rejected(i16),
    #[error("the records cannot be read")]
    Unreadable,
    #[error("the records cannot be read from the bucket")]
    NotDownloaded(RemoteCacheMiss),
}

impl From<ReadError> for DeadLetterError {
    fn from(_: ReadError) -> Self {
        Self::Unreadable
    }
}

/// Writes the dead letters, and tells the share partition the result. It retries after a failure.
pub(super) async fn write(
    state: Arc<BrokerState>,
    share: Arc<LedSharePartition>,
    ranges: Vec<DeadLetterRange>,
    settings: Arc<ShareGroupSettings>,
) {
    match write_all(&state, &share, ranges, &settings).await {
        Ok(()) => share.change(&state, |loaded| {
            loaded.events.dead_letter_failures = 0;
            loaded.delivery.dead_letters_written();
        }),
        Err(error) => {
            {
                // Without sessions nothing else would notice that the group was deleted.
                let mut phase = share.phase.lock();
                if phase.session_count == 0 {
                    phase.verification_wanted_at = state.clock.monotonic();
                }
            }
            share.change(&state, |loaded| {
                share.report_dead_letter_failure(&state, loaded, &error.to_string());
                loaded.delivery.dead_letters_failed(state.clock.monotonic());
            });
        }
    }
}

async fn write_all(
    state: &Arc<BrokerState>,
    share: &Arc<LedSharePartition>,
    ranges: Vec<DeadLetterRange>,
    settings: &ShareGroupSettings,
) -> Result<(), DeadLetterError> {
    let topic = settings
        .dead_letter_topic
        .as_deref()
        .ok_or(DeadLetterError::Missing)?;
    create_if_allowed(state, topic).await;
    check_target(state, &state.image(), topic)?;
    let (target, now_ms) = (
        state.topic_config(&state.image(), topic),
        state.cluster_clock.append_ms(),
    );
    let mut builder = DeadLetterBuilder {
        state: Arc::clone(state),
        share: Arc::clone(share),
        ranges: ranges.into(),
        copies_records: settings.copies_dead_records,
        max_bytes: usize::try_from(target.max_message_bytes).unwrap_or(0),
        now_ms,
        kept_timestamps: kept_timestamps(&target, now_ms),
        originals: VecDeque::new(),
        read_end: 0,
    };
    while !builder.ranges.is_empty() {
        let building = state
            .client_workers
            .run_if_wanted(move |_| (builder.next_batch(), builder));
        let built;
        (built, builder) = async { building.ok()?.await.ok() }
            .await
            .ok_or(DeadLetterError::Unreadable)?;
        if let Err(DeadLetterError::NotDownloaded(miss)) = &built
            && timeout(COMMIT_TIMEOUT, miss.clone().wait()).await == Ok(Ok(()))
        {
            continue;
        }
        let (batch, count) = built?;
        produce(state, topic, share.key.partition, batch).await?;
        if let Some(rest) = builder.ranges.front() {
            // If a later batch fails, this one is not repeated.
            share.change(state, |loaded| {
                loaded
                    .delivery
                    .dead_letters_written_below(rest.first_offset);
            });
        }
        state
            .shares
            .counters
            .dead_letters
            .add(count.unsigned_abs().into());
    }
    Ok(())
}

/// The timestamps that a dead letter takes over from its record. With another one the target could reject it, or delete it
/// before half of its retention time has passed, so it gets the current time instead.
fn kept_timestamps(target: &TopicConfig, now_ms: TimestampMs) -> RangeInclusive<TimestampMs> {
    let retention_ms = target.retention_ms.unwrap_or(i64::MAX);
    let age_max = retention_ms.min(target.message_timestamp_before_max_ms) / 2;
    now_ms.saturating_sub(age_max)..=now_ms
}

fn check_target(
    state: &BrokerState,
    image: &MetadataImage,
    topic: &str,
) -> Result<(), DeadLetterError> {
    let prefix = state.with_broker_layers(image, |layers| layers.broker_value(PREFIX_KEY));
    let prefix = prefix.map(ConfigValue::into_text).unwrap_or_default();
    if topic.starts_with("__") || !topic.starts_with(&prefix) {
        return Err(DeadLetterError::Name);
    }
    image.topic(topic).ok_or(DeadLetterError::Missing)?;
    let enabled = image.config(ConfigResourceType::Topic, topic, ENABLE_KEY);
    let is_enabled = enabled.is_some_and(|text| text.trim().eq_ignore_ascii_case("true"));
    is_enabled.then_some(()).ok_or(DeadLetterError::NotEnabled)
}

/// Creates a missing topic if the broker is configured to, and waits for it for a bounded time.
async fn create_if_allowed(state: &Arc<BrokerState>, topic: &str) {
    let image = Arc::clone(&state.image());
    let is_missing = matches!(
        check_target(state, &image, topic),
        Err(DeadLetterError::Missing)
    );
    let is_allowed =
        state.with_broker_layers(&image, |layers| layers.broker_value(AUTO_CREATE_KEY));
    if !is_missing || is_allowed != Some(ConfigValue::Boolean(true)) {
        return;
    }
    let creatable = |name: &Str| CreatableTopic {
        name: name.clone(),
        num_partitions: -1,
        replication_factor: -1,
        configs: vec![CreatableTopicConfig {
            name: Str::from_static(ENABLE_KEY),
            value: Some(Str::from_static("true")),
        }],
        ..CreatableTopic::default()
    };
    let mut images = state.metadata_cache.offsets();
    auto_create::begin(state, vec![topic.into()], creatable, auto_create::as_broker);
    let created =
        async { while state.image().topic(topic).is_none() && images.changed().await.is_ok() {} };
    // If it is still missing, the caller's check fails.
    let _elapsed = timeout(COMMIT_TIMEOUT, created).await;
}

async fn produce(
    state: &Arc<BrokerState>,
    topic: &str,
    source: PartitionIndex,
    batch: Bytes,
) -> Result<(), DeadLetterError> {
    let image = Arc::clone(&state.image());
    check_target(state, &image, topic)?;
    let target = image.topic(topic).ok_or(DeadLetterError::Missing)?;
    let count = PartitionIndex::try_from(target.partition_count()).unwrap_or(PartitionIndex::MAX);
    let index = source % count.max(1);
    let leader = target
        .partition(index)
        .and_then(|partition| partition.leader);
    let leader = leader.ok_or(DeadLetterError::NoLeader)?;
    let request = ProduceRequest {
        transactional_id: None,
        acks: -1,
        timeout_ms: i32::try_from(COMMIT_TIMEOUT.as_millis()).unwrap_or(i32::MAX),
        topic_data: vec![TopicProduceData {
            name: topic.into(),
            partition_data: vec![PartitionProduceData {
                index,
                records: Some(batch.into()),
            }],
            ..TopicProduceData::default()
        }],
    };
    let response = if leader == state.node_id() {
        Some(serve_produce(state, request).await)
    } else {
        let call = state
            .peers
            .call(state.broker_epoch(), leader, &request, PRODUCE_VERSION);
        timeout(2 * COMMIT_TIMEOUT, call).await.ok().flatten()
    };
    let code = response.and_then(|response| {
        Some(
            response
                .responses
                .first()?
                .partition_responses
                .first()?
                .error_code,
        )
    });
    match code {
        Some(0) => Ok(()),
        Some(code) => Err(DeadLetterError::Rejected(code)),
        None => Err(DeadLetterError::NoLeader),
    }
}

/// Appends dead letters with `acks=all` before it returns. The future waits for the commit.
pub(crate) fn serve_produce(
    state: &Arc<BrokerState>,
    request: ProduceRequest,
) -> impl Future<Output = ProduceResponse> + Send + use<> {
    let mut appended = Vec::new();
    for topic in request.topic_data {
        for data in topic.partition_data {
            appended.push((
                topic.name.clone(),
                data.index,
                append(state, &topic.name, &data),
            ));
        }
    }
    async move {
        let mut response = ProduceResponse::default();
        for (name, index, commit) in appended {
            let code = match commit {
                Ok(commit) => match timeout(COMMIT_TIMEOUT, commit).await {
                    Ok(Ok(outcomes)) if outcomes == [AckOutcome::Committed] => ErrorCode::None,
                    Ok(_) => ErrorCode::NotLeaderOrFollower,
                    Err(_) => ErrorCode::RequestTimedOut,
                },
                Err(code) => code,
            };
            response.responses.push(TopicProduceResponse {
                name,
                partition_responses: vec![PartitionProduceResponse {
                    index,
                    error_code: code.to_wire(),
                    ..PartitionProduceResponse::default()
                }],
                ..TopicProduceResponse::default()
            });
        }
        response
    }
}

fn append(
    state: &BrokerState,
    topic: &str,
    data: &PartitionProduceData,
) -> Result<oneshot::Receiver<Vec<AckOutcome>>, ErrorCode> {
    match check_target(state, &state.image(), topic) {
        Ok(()) => {}
        Err(DeadLetterError::Missing) => return Err(ErrorCode::UnknownTopicOrPartition),
        Err(_) => return Err(ErrorCode::TopicAuthorizationFailed),
    }
    let partition = state.partitions.get_by_name(topic, data.index);
    let partition = partition.ok_or(ErrorCode::NotLeaderOrFollower)?;
    let records = data
        .records
        .as_ref()
        .ok_or(ErrorCode::InvalidRecord)?
        .to_bytes();
    let appended = partition.append(None, &records, true, true, state.cluster_clock.append_ms());
    let appended = appended.map_err(|error| match error {
        PartitionAppendError::NotLeader => ErrorCode::NotLeaderOrFollower,
        PartitionAppendError::TooFewInSync => ErrorCode::NotEnoughReplicas,
        PartitionAppendError::Transactional | PartitionAppendError::Invalid(_) => {
            ErrorCode::InvalidRecord
        }
        PartitionAppendError::Stopped | PartitionAppendError::Log { .. } => {
            ErrorCode::KafkaStorageError
        }
    })?;
    let (pending, commit) = PendingAcks::new(1);
    if let CommitWait::Over(outcome) = partition.wait_for_commit(&appended, &pending, 0) {
        pending.complete(0, outcome);
    }
    Ok(commit)
}

/// Turns ranges of offsets into batches of dead letters. It reads the log, so it runs on a worker.
struct DeadLetterBuilder {
    state: Arc<BrokerState>,
    share: Arc<LedSharePartition>,
    /// What is left, in ascending order.
    ranges: VecDeque<DeadLetterRange>,
    copies_records: bool,
    /// The target's `max.message.bytes`.
    max_bytes: usize,
    now_ms: TimestampMs,
    kept_timestamps: RangeInclusive<TimestampMs>,
    /// The records of the latest source batch that may still be needed, with their offsets and timestamps.
    originals: VecDeque<(Offset, TimestampMs, Record)>,
    /// The end of that batch.
    read_end: Offset,
}

impl DeadLetterBuilder {
    /// The next batch, and the number of its records.
    fn next_batch(&mut self) -> Result<(Bytes, i32), DeadLetterError> {
        let mut batch = BatchBuilder::new(Compression::None);
        while let Some(range) = self.ranges.front().copied() {
            let mut headers = self.headers(&range);
            let (mut timestamp, mut key, mut value) = (self.now_ms, None, None);
            let original = match self.original(range.first_offset) {
                Err(DeadLetterError::NotDownloaded(_)) if !batch.is_empty() => break,
                original => original?,
            };
            if let Some((written_at, record)) = original {
                let all_headers = [&record.headers[..], &headers[..]].concat();
                let fits = |value: Option<&[u8]>| {
                    HEADER_LEN
                        + BatchBuilder::record_size_max(record.key.as_deref(), value, &all_headers)
                        <= self.max_bytes
                };
                // A record that is too large for the target goes without its value, or else without anything of its own.
                if fits(None) {
                    value = record.value.clone().filter(|value| fits(Some(value)));
                    (key, headers) = (record.key, all_headers);
                }
                if self.kept_timestamps.contains(&written_at) {
                    timestamp = written_at;
                }
            }
            let size = BatchBuilder::record_size_max(key.as_deref(), value.as_deref(), &headers);
            if !batch.is_empty() && batch.size_in_bytes() + size > self.max_bytes.min(BATCH_BYTES) {
                break;
            }
            let appended = batch.append(timestamp, key.as_deref(), value.as_deref(), &headers);
            appended.ok().ok_or(DeadLetterError::Unreadable)?;
            match self.ranges.front_mut() {
                Some(range) if range.first_offset < range.last_offset => range.first_offset += 1,
                _ => drop(self.ranges.pop_front()),
            }
        }
        let count = batch.record_count();
        Ok((
            batch.build().ok().ok_or(DeadLetterError::Unreadable)?.bytes,
            count,
        ))
    }

    /// The record at this offset, if records are copied and the log still has it in a form that can be decoded.
    fn original(
        &mut self,
        offset: Offset,
    ) -> Result<Option<(TimestampMs, Record)>, DeadLetterError> {
        if !self.copies_records {
            return Ok(None);
        }
        if offset >= self.read_end {
            let Some(read) = self.read_batch(offset)? else {
                return Ok(None);
            };
            self.read_end = read.next_offset;
            self.originals.clear();
            if let Some(Ok(batch)) = split_batches(read.bytes).next()
                && batch.check_crc().is_ok()
                && let Ok(records) = batch.records(DECOMPRESSED_BYTES_MAX)
            {
                self.originals
                    .extend(records.map_while(Result::ok).map(|record| {
                        let timestamp = batch.header.timestamp_at(record.timestamp_delta);
                        (
                            batch.header.offset_at(record.offset_delta),
                            timestamp,
                            record,
                        )
                    }));
            }
        }
        while self
            .originals
            .pop_front_if(|(earlier, ..)| *earlier < offset)
            .is_some()
        {}
        let found = self
            .originals
            .front()
            .filter(|(found, ..)| *found == offset);
        Ok(found.map(|(_, timestamp, record)| (*timestamp, record.clone())))
    }

    /// The batch at this offset; `None` if it was deleted.
    fn read_batch(&self, offset: Offset) -> Result<Option<ReadResult>, DeadLetterError> {
        let partition = &self.share.partition;
        let view = partition.inspect().ok_or(DeadLetterError::Unreadable)?;
        let up_to = view.log_end_offset;
        if offset < view.log_start_offset {
            return Ok(None);
        }
        if !view.is_remote(offset) {
            return Ok(Some(
                view.reader.without_crc().read(offset, 1, up_to, true)?,
            ));
        }
        let params = RemoteReadParams {
            offset,
            max_bytes: 1,
            up_to,
            min_one_batch: true,
        };
        let found = remote_read::records(&self.state, partition, &view, params);
        Ok(found
            .map_err(DeadLetterError::NotDownloaded)?
            .map(|records| records.read))
    }

    /// The headers for the first offset of the range. The topic ID is Raudal's addition, by which a redrive recognizes the
    /// topic. The names, order and texts of the other six are those of Kafka 4.4.0.
    fn headers(&self, range: &DeadLetterRange) -> Vec<RecordHeader> {
        let (key, source) = (&self.share.key, self.share.partition.topic_partition());
        let message = match range.cause {
            DeadLetterCause::Rejected => "Offset rejected by client.",
            DeadLetterCause::DeliveryLimit => "Offset delivery count exceeded the threshold.",
        };
        [
            ("__dlq.errors.topic.id", key.topic_id.to_string()),
            ("__dlq.errors.topic", source.topic.to_string()),
            ("__dlq.errors.partition", key.partition.to_string()),
            ("__dlq.errors.offset", range.first_offset.to_string()),
            ("__dlq.errors.group", key.group.to_string()),
            (
                "__dlq.errors.delivery.count",
                range.delivery_count.to_string(),
            ),
            ("__dlq.errors.message", message.to_owned()),
        ]
        .map(|(name, text)| RecordHeader::new(Str::from_static(name), Some(text.into())))
        .into()
    }
}
