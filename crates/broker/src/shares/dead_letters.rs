//! Writes rejected and undeliverable records to a group's dead-letter topic (KIP-1191).
//!
//! The broker writes with its own rights. The prefix of the topic's name and the topic's
//! `errors.deadletterqueue.group.enable` protect other topics, so the sender and the receiver check both for every
//! write. `api::dead_letter_access` applies the target's DENY ACLs to clients, and [`is_copy_denied`] those of the source.

mod builder;
mod source;

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use config::ConfigValue;
use config::share::ShareGroupSettings;
use config::topic::TopicConfig;
use delivery::DeadLetterRange;
use metadata::feature::SHARE_VERSION;
use metadata::{ConfigResourceType, MetadataImage};
use protocol::Str;
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig};
use protocol::messages::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, ProduceResponse,
    TopicProduceData, TopicProduceResponse,
};
use security::acl::Operation;
use storage::ReadError;
use thiserror::Error;
use tokio::sync::oneshot;
use tokio::time::timeout;
use types::{ErrorCode, PartitionIndex, TimestampMs};

use self::builder::DeadLetterBuilder;
use self::source::OriginalReader;
use super::SharePartitionManager;
use super::led_partition::LedSharePartition;
use crate::auto_create;
use crate::partition::{AckOutcome, CommitWait, PartitionAppendError, PendingAcks};
use crate::remote::read::RemoteCacheMiss;

/// The level of `share.version` that adds dead-letter topics.
const DEAD_LETTERS_LEVEL: i16 = 2;
const ENABLE_KEY: &str = "errors.deadletterqueue.group.enable";
const PREFIX_KEY: &str = "errors.deadletterqueue.topic.name.prefix";
const AUTO_CREATE_KEY: &str = "errors.deadletterqueue.auto.create.topics.enable";
/// The last version that names topics.
const PRODUCE_VERSION: i16 = 12;
const COMMIT_TIMEOUT: Duration = Duration::from_secs(10);
/// A rejected creation changes no metadata, so nothing announces it.
const REFUSAL_CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Why dead letters were not written.
#[derive(Debug, Error)]
enum DeadLetterError {
    #[error("the name must start with the value of {PREFIX_KEY}, and must not start with __")]
    Name,
    #[error("the topic does not exist")]
    Missing,
    #[error("the topic cannot be created: {0}")]
    NotCreated(Str),
    #[error("the topic does not have {ENABLE_KEY}=true")]
    NotEnabled,
    #[error("its leader is not available")]
    NoLeader,
    #[error(
        "the topic is compacted, and a dead letter has no key; set its cleanup.policy to delete"
    )]
    NoKey,
    #[error("{}", rejection(*.0))]
    Rejected(ErrorCode),
    #[error("the records cannot be read")]
    Unreadable,
    #[error("the records cannot be read from the bucket")]
    NotDownloaded(RemoteCacheMiss),
}

fn rejection(code: ErrorCode) -> String {
    let reason = match code {
        ErrorCode::NotEnoughReplicas => {
            "its partition has fewer in-sync replicas than min.insync.replicas"
        }
        ErrorCode::RequestTimedOut => "its replicas did not acknowledge the write in time",
        ErrorCode::KafkaStorageError => "its leader's disk is full or has failed",
        ErrorCode::InvalidTopicException => "it is a read-only mirror (raudal.mirror.source)",
        ErrorCode::NotLeaderOrFollower => "its leader has changed",
        ErrorCode::UnknownTopicOrPartition | ErrorCode::TopicAuthorizationFailed => {
            "its leader does not know it as a dead-letter topic"
        }
        ErrorCode::InvalidRecord => {
            "the records violate its max.message.bytes or its timestamp limits"
        }
        _ => "its leader rejected the write",
    };
    format!("{reason} ({})", code.name())
}

impl From<ReadError> for DeadLetterError {
    fn from(_: ReadError) -> Self {
        Self::Unreadable
    }
}

/// Whether the cluster's `share.version` has dead-letter topics.
pub(crate) fn are_enabled(image: &MetadataImage) -> bool {
    image.feature_level(SHARE_VERSION) >= DEAD_LETTERS_LEVEL
}

/// Writes the dead letters, and tells the share partition the result. It retries after a failure.
pub(super) async fn write(
    state: Arc<SharePartitionManager>,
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
                    phase.verification_wanted_at = state.core.clock.monotonic();
                }
            }
            share.change(&state, |loaded| {
                share.report_dead_letter_failure(&state, loaded, &error.to_string());
                loaded
                    .delivery
                    .dead_letters_failed(state.core.clock.monotonic());
            });
        }
    }
}

async fn write_all(
    state: &Arc<SharePartitionManager>,
    share: &Arc<LedSharePartition>,
    ranges: Vec<DeadLetterRange>,
    settings: &ShareGroupSettings,
) -> Result<(), DeadLetterError> {
    let topic = settings
        .dead_letter_topic
        .as_deref()
        .ok_or(DeadLetterError::Missing)?;
    create_if_allowed(state, topic).await?;
    check_target(state, &state.core.image(), topic)?;
    let (target, now_ms) = (
        state.core.topic_config(&state.core.image(), topic),
        state.core.cluster_clock.append_ms(),
    );
    let mut builder = DeadLetterBuilder {
        state: Arc::clone(state),
        share: Arc::clone(share),
        ranges: ranges.into(),
        copies_records: settings.copies_dead_records,
        is_copy_denied: false,
        max_bytes: usize::try_from(target.max_message_bytes).unwrap_or(0),
        now_ms,
        kept_timestamps: kept_timestamps(&target, now_ms),
        originals: Some(OriginalReader::default()),
    };
    while !builder.ranges.is_empty() {
        builder.is_copy_denied = builder.copies_records && is_copy_denied(state, share, topic);
        let building = state
            .core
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
        if built.is_err() && !builder.copies_records && builder.originals.take().is_some() {
            // Dead letters without copies need not wait for a source that cannot be read.
            continue;
        }
        let Some(batch) = built? else { break };
        match produce(state, topic, share.key.partition, batch.bytes).await {
            Err(DeadLetterError::Rejected(ErrorCode::InvalidRecord))
                if target.cleanup_compact && batch.lacks_key =>
            {
                return Err(DeadLetterError::NoKey);
            }
            result => result?,
        }
        share.change(state, |loaded| {
            share.report_loss(state, loaded, batch.lost_count);
            if let Some(rest) = builder.ranges.front() {
                // If a later batch fails, this one is not repeated.
                loaded
                    .delivery
                    .dead_letters_written_below(rest.first_offset);
            }
        });
        state
            .counters
            .dead_letters
            .add(batch.record_count.unsigned_abs().into());
    }
    Ok(())
}

/// Whether a copy in `topic` might reach a client that is denied the source. This is decided for each batch, because
/// subscriptions and ACLs change after a group is configured.
fn is_copy_denied(state: &SharePartitionManager, share: &LedSharePartition, topic: &str) -> bool {
    let Some(policy) = &state.core.config.access else {
        return false;
    };
    let (image, source) = (state.core.image(), share.partition.topic_partition());
    let denial =
        image
            .acls()
            .denial_bypassed_by_copy(policy, Operation::Read, &source.topic, topic);
    if let Some(acl) = denial {
        share.report_denied_copy(state, topic, acl);
    }
    denial.is_some()
}

/// The timestamps that a dead letter takes over from its record. With another one the target could reject it, or delete it
/// before half of its retention time has passed, so it gets the current time instead.
fn kept_timestamps(target: &TopicConfig, now_ms: TimestampMs) -> RangeInclusive<TimestampMs> {
    let retention_ms = target.retention_ms.unwrap_or(i64::MAX);
    let age_max = retention_ms.min(target.message_timestamp_before_max_ms) / 2;
    now_ms.saturating_sub(age_max)..=now_ms
}

fn check_target(
    state: &SharePartitionManager,
    image: &MetadataImage,
    topic: &str,
) -> Result<(), DeadLetterError> {
    let prefix = state
        .core
        .with_broker_layers(image, |layers| layers.broker_value(PREFIX_KEY));
    let prefix = prefix.map(ConfigValue::into_text).unwrap_or_default();
    if topic.starts_with("__") || !topic.starts_with(&prefix) {
        return Err(DeadLetterError::Name);
    }
    image.topic(topic).ok_or(DeadLetterError::Missing)?;
    let enabled = image.config(ConfigResourceType::Topic, topic, ENABLE_KEY);
    let is_enabled = enabled.is_some_and(|text| text.trim().eq_ignore_ascii_case("true"));
    is_enabled.then_some(()).ok_or(DeadLetterError::NotEnabled)
}

/// Whether the topic is missing, and the first dead letter would create it.
pub(crate) fn would_create(state: &SharePartitionManager, topic: &str) -> bool {
    let image = state.core.image();
    let is_missing = matches!(
        check_target(state, &image, topic),
        Err(DeadLetterError::Missing)
    );
    let is_allowed = state
        .core
        .with_broker_layers(&image, |layers| layers.broker_value(AUTO_CREATE_KEY));
    is_missing && is_allowed == Some(ConfigValue::Boolean(true))
}

/// Creates a missing topic if the broker is configured to, and waits for it for a bounded time.
async fn create_if_allowed(
    state: &Arc<SharePartitionManager>,
    topic: &str,
) -> Result<(), DeadLetterError> {
    if !would_create(state, topic) {
        return Ok(());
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
    let mut images = state.core.metadata_cache.offsets();
    auto_create::begin(
        &state.coordinators.auto_create,
        vec![topic.into()],
        creatable,
        auto_create::as_broker,
    );
    let created = async {
        while state.core.image().topic(topic).is_none() {
            if let Some(reason) = state
                .coordinators
                .auto_create
                .refusal(topic, state.core.clock.monotonic())
            {
                return Err(DeadLetterError::NotCreated(reason));
            }
            let _changed = timeout(REFUSAL_CHECK_INTERVAL, images.changed()).await;
        }
        Ok(())
    };
    // If it is still missing, the caller's check fails.
    timeout(COMMIT_TIMEOUT, created).await.unwrap_or(Ok(()))
}

async fn produce(
    state: &Arc<SharePartitionManager>,
    topic: &str,
    source: PartitionIndex,
    batch: Bytes,
) -> Result<(), DeadLetterError> {
    let image = Arc::clone(&state.core.image());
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
    let response = if leader == state.core.node_id() {
        Some(serve_produce(state, request).await)
    } else {
        let call =
            state
                .core
                .peers
                .call(state.core.broker_epoch(), leader, &request, PRODUCE_VERSION);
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
        Some(code) => Err(DeadLetterError::Rejected(
            ErrorCode::from_wire(code).unwrap_or(ErrorCode::UnknownServerError),
        )),
        None => Err(DeadLetterError::NoLeader),
    }
}

/// Appends dead letters with `acks=all` before it returns. The future waits for the commit.
pub(crate) fn serve_produce(
    state: &Arc<SharePartitionManager>,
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
    state: &SharePartitionManager,
    topic: &str,
    data: &PartitionProduceData,
) -> Result<oneshot::Receiver<Vec<AckOutcome>>, ErrorCode> {
    match check_target(state, &state.core.image(), topic) {
        Ok(()) => {}
        Err(DeadLetterError::Missing) => return Err(ErrorCode::UnknownTopicOrPartition),
        Err(_) => return Err(ErrorCode::TopicAuthorizationFailed),
    }
    let partition = state.core.partitions.get_by_name(topic, data.index);
    let partition = partition.ok_or(ErrorCode::NotLeaderOrFollower)?;
    let records = data
        .records
        .as_ref()
        .ok_or(ErrorCode::InvalidRecord)?
        .to_bytes();
    let appended = partition.append(
        None,
        &records,
        true,
        true,
        state.core.cluster_clock.append_ms(),
    );
    let appended = appended.map_err(|error| match error {
        PartitionAppendError::NotLeader => ErrorCode::NotLeaderOrFollower,
        PartitionAppendError::TooFewInSync => ErrorCode::NotEnoughReplicas,
        PartitionAppendError::Mirrored => ErrorCode::InvalidTopicException,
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
