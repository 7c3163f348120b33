//! The last stage of `Produce`: appends the batches that have passed the other stages, and builds the response.

use net::server::ServiceReply;
use protocol::messages::produce::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, ProduceRequest, ProduceResponse,
    TopicProduceData, TopicProduceResponse,
};
use rpc::transport::should_log;
use tracing::warn;
use types::{ErrorCode, TimestampMs};

use super::failure::{self, ProducePartitionError};
use super::wait::{self, UnacknowledgedBatch};
use super::{
    FIRST_VERSION_WITH_ZSTD, ResolvedBatch, ResolvedBatches, resolve_topic, schema_validation,
    topic_ref,
};
use crate::api::RequestContext;
use crate::api::leader_hints::ResponseLeaderHints;
use crate::api::lookup::TopicRef;
use crate::partition::PartitionAppendInfo;
use crate::producer_state::ProducerClient;

/// The first version whose response can name the current leader (KIP-951).
const FIRST_VERSION_WITH_HINTS: i16 = 10;

/// `batches` is `None` if no stage has run. The partitions are then resolved here, one at a time.
pub(super) fn append(
    ctx: &RequestContext<'_>,
    request: ProduceRequest,
    batches: Option<ResolvedBatches>,
) -> ServiceReply {
    let (image, acks) = (ctx.image(), request.acks);
    let mut appender = BatchAppender {
        ctx,
        acks,
        awaits_cluster_time: ctx.state.core.cluster_clock.delays_stamps(),
        now_ms: ctx.state.core.cluster_clock.append_ms(),
        hints: ResponseLeaderHints::new(
            &ctx.state.core.metadata_cache,
            &image,
            &ctx.connection.listener,
        ),
        unacknowledged: Vec::new(),
        has_failed: false,
        record_bytes: 0,
    };
    let mut batches = batches.map(Vec::into_iter);
    // Consuming the topics lets `collect` reuse their allocation for the responses.
    let topics = request.topic_data.into_iter().enumerate();
    let responses = topics.map(|(position, topic)| {
        let partition_responses = match &mut batches {
            Some(batches) => appender.append_topic(position, &topic, batches),
            None => appender.append_topic(position, &topic, resolve_topic(ctx, acks, &topic)),
        };
        TopicProduceResponse {
            name: topic.name,
            topic_id: topic.topic_id,
            partition_responses,
        }
    });
    let response = ProduceResponse {
        responses: responses.collect(),
        node_endpoints: endpoints(&appender.hints),
        ..ProduceResponse::default()
    };
    let zones = &ctx.state.core.zones;
    let zone = zones.relation_to_client(ctx.connection.peer.ip());
    zones.traffic.produce.add(zone, appender.record_bytes);
    if acks == 0 {
        // The producer expects no response. Closing the connection makes it refresh its metadata.
        return if appender.has_failed {
            ServiceReply::Close("acks=0 failed")
        } else {
            ctx.respond_nothing()
        };
    }
    let unacknowledged = appender.unacknowledged;
    if unacknowledged.is_empty() {
        return ctx.respond(&response);
    }
    wait::respond_when_acknowledged(ctx, response, unacknowledged, request.timeout_ms)
}

/// Appends the batches of one request.
struct BatchAppender<'a> {
    ctx: &'a RequestContext<'a>,
    acks: i16,
    /// `now_ms` is not confirmed yet, so topics with `LogAppendTime` make their producers retry.
    awaits_cluster_time: bool,
    now_ms: TimestampMs,
    hints: ResponseLeaderHints<'a>,
    unacknowledged: Vec<UnacknowledgedBatch>,
    has_failed: bool,
    record_bytes: usize,
}

impl BatchAppender<'_> {
    /// Takes one entry from `batches` for each partition of the topic.
    fn append_topic(
        &mut self,
        topic_position: usize,
        topic: &TopicProduceData,
        batches: impl Iterator<Item = Result<ResolvedBatch, ErrorCode>>,
    ) -> Vec<PartitionProduceResponse> {
        let topic_ref = topic_ref(self.ctx.version(), &topic.name, topic.topic_id);
        let mut responses = Vec::with_capacity(topic.partition_data.len());
        for (data, batch) in topic.partition_data.iter().zip(batches) {
            self.record_bytes += data.records.as_ref().map_or(0, protocol::RecordSet::len);
            let position = (topic_position, responses.len());
            let appended = batch
                .map_err(ProducePartitionError::from)
                .and_then(|batch| self.append_batch(position, batch));
            responses.push(match appended {
                Ok(appended) => success(data.index, &appended),
                Err(failure) => self.failure(topic_ref, data.index, failure),
            });
        }
        responses
    }

    fn append_batch(
        &mut self,
        position: (usize, usize),
        batch: ResolvedBatch,
    ) -> Result<PartitionAppendInfo, ProducePartitionError> {
        let (partition, records, version) = (batch.partition, batch.records, self.ctx.version());
        // Validation may have been turned on since the request arrived.
        if self.ctx.state.core.has_validating_topic() {
            schema_validation::confirm(batch.validation, &partition, &records)
                .map_err(|error| failure::of_schema_validation(&partition, error))?;
        }
        if self.awaits_cluster_time && partition.settings().has_log_append_time() {
            return Err(ErrorCode::NotLeaderOrFollower.into());
        }
        let guard = batch.verification.transpose();
        let guard = guard.map_err(|error| failure::of_verification(error, version))?;
        let (needs_all, is_zstd_allowed) = (self.acks == -1, version >= FIRST_VERSION_WITH_ZSTD);
        let appended = match batch.recompressed {
            Some(validated) => partition.append_validated(guard, validated, needs_all),
            None => partition.append(guard, &records, needs_all, is_zstd_allowed, self.now_ms),
        };
        partition.traffic().on_produce();
        let appended = appended.map_err(|error| {
            let failure = failure::of(&partition, error);
            match failure.code {
                ErrorCode::NotLeaderOrFollower => {}
                ErrorCode::ThrottlingQuotaExceeded => {
                    self.on_new_producer(true);
                    partition.traffic().on_failed_produce(0);
                }
                ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => {
                    partition.traffic().on_failed_produce(records.len());
                }
                _ => partition.traffic().on_failed_produce(0),
            }
            failure
        })?;
        if appended.is_new_producer {
            self.on_new_producer(false);
        }
        let needs_commit = needs_all || (self.acks == 1 && partition.commits_acks_one());
        let is_acknowledged = if needs_commit {
            appended.is_committed
        } else {
            // In a durable topic the leader has to sync first.
            self.acks == 0 || appended.is_counted
        };
        if !is_acknowledged {
            self.unacknowledged.push(UnacknowledgedBatch {
                position,
                partition,
                appended,
                needs_commit,
            });
        }
        Ok(appended)
    }

    fn on_new_producer(&self, is_rejected: bool) {
        let (ctx, state) = (self.ctx, self.ctx.state);
        let (principal, host) = (ctx.principal().as_str(), ctx.connection.peer.ip());
        let count = state.core.log_dirs.producer_limit().count();
        // The retries of a rejected producer must not make it look like the cause.
        if !is_rejected || !state.producer_clients.covers(count) {
            let client = || ProducerClient::new(ctx.client_id(), principal, host);
            state.producer_clients.sample(count, client);
        }
        if is_rejected && should_log("producer IDs", "limit") {
            warn!(
                count, client_id = ?ctx.client_id(), ?principal, %host,
                "rejected a new producer: the broker has too many producer IDs"
            );
        }
    }

    fn failure(
        &mut self,
        topic: TopicRef<'_>,
        index: i32,
        failure: ProducePartitionError,
    ) -> PartitionProduceResponse {
        self.has_failed = true;
        let is_elsewhere = failure.code == ErrorCode::NotLeaderOrFollower;
        let mut response = failure.into_response(index, self.ctx.version());
        if is_elsewhere {
            name_leader(&mut self.hints, topic, &mut response, self.ctx.version());
        }
        response
    }
}

/// Adds the current leader to a response, if its version has the field.
pub(super) fn name_leader(
    hints: &mut ResponseLeaderHints<'_>,
    topic: TopicRef<'_>,
    response: &mut PartitionProduceResponse,
    version: i16,
) {
    if version >= FIRST_VERSION_WITH_HINTS
        && let Some(hint) = hints.leader_of(topic, response.index)
    {
        response.current_leader = LeaderIdAndEpoch {
            leader_id: hint.leader.0,
            leader_epoch: hint.leader_epoch.0,
        };
    }
}

pub(super) fn endpoints(hints: &ResponseLeaderHints<'_>) -> Vec<NodeEndpoint> {
    let endpoints = hints.endpoints();
    endpoints
        .map(|(node, address)| NodeEndpoint {
            node_id: node.0,
            host: address.host,
            port: address.port,
            rack: address.rack,
        })
        .collect()
}

fn success(index: i32, appended: &PartitionAppendInfo) -> PartitionProduceResponse {
    PartitionProduceResponse {
        index,
        base_offset: appended.base_offset,
        log_append_time_ms: appended.log_append_time,
        log_start_offset: appended.log_start_offset,
        ..PartitionProduceResponse::default()
    }
}
