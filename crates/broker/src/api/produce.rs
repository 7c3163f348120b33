//! `Produce` (0): appends record batches as the partitions' leader.
//!
//! Everything happens in the connection's task. The answer is ready at once, except with `acks=all` when
//! other in-sync replicas have to write first, and for durable topics, which have to be synced. The first records of a
//! transaction wait for its coordinator before they are appended, and those with a schema that this broker has not seen yet
//! for the schema registry. Batches for a topic with a custom compression level wait for their [`recompression`].

mod failure;
mod naming;
mod recompression;
mod tickets;
mod verdicts;
mod wait;

use std::sync::Arc;

use net::server::Reply;
use protocol::messages::produce::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionProduceData, PartitionProduceResponse, ProduceRequest,
    ProduceResponse, TopicProduceData, TopicProduceResponse,
};
use security::acl::{Operation, ResourceKind};
use types::{ErrorCode, TimestampMs, is_internal_topic};

use super::Ctx;
use super::hints::Hints;
use super::lookup::{self, TopicRef};
use crate::partition::{Appended, Partition};
use failure::Failure;
use naming::topic_ref;
use recompression::RecompressedBatches;
use tickets::Tickets;
use verdicts::Verdicts;
use wait::Unfinished;

/// Since which version an answer may name the leader.
const FIRST_VERSION_WITH_HINTS: i16 = 10;
/// Since which version zstd may be sent.
const FIRST_VERSION_WITH_ZSTD: i16 = 7;

pub(crate) fn handle(ctx: &Ctx<'_>, request: ProduceRequest) -> Reply {
    match ctx.state.validator.is_needed() {
        true => verdicts::get(ctx, request, |ctx, request, verdicts| {
            recompress(ctx, request, Some(verdicts))
        }),
        false => recompress(ctx, request, None),
    }
}

fn recompress(ctx: &Ctx<'_>, request: ProduceRequest, verdicts: Option<Verdicts>) -> Reply {
    let is_zstd_allowed = ctx.version() >= FIRST_VERSION_WITH_ZSTD;
    recompression::recompress(
        ctx,
        request,
        is_zstd_allowed,
        |ctx, request, recompressed| admit(ctx, request, verdicts, recompressed),
    )
}

fn admit(
    ctx: &Ctx<'_>,
    request: ProduceRequest,
    verdicts: Option<Verdicts>,
    recompressed: RecompressedBatches,
) -> Reply {
    let Some(id) = request.transactional_id.clone() else {
        return append(ctx, request, None, verdicts, recompressed);
    };
    if ctx.may(Operation::Write, ResourceKind::TransactionalId, &id) {
        return tickets::get(ctx, id, request, |ctx, request, tickets| {
            append(ctx, request, Some(tickets), verdicts, recompressed)
        });
    }
    append(ctx, request, None, verdicts, recompressed)
}

/// Without tickets no batch may be part of a transaction. Without verdicts no batch has been validated.
fn append(
    ctx: &Ctx<'_>,
    request: ProduceRequest,
    tickets: Option<&Tickets>,
    verdicts: Option<Verdicts>,
    recompressed: RecompressedBatches,
) -> Reply {
    let image = ctx.image();
    let mut produce = Produce {
        ctx,
        acks: request.acks,
        tickets,
        verdicts,
        recompressed,
        is_id_refused: request.transactional_id.is_some()
            && tickets.is_none()
            && tickets::are_needed(&request),
        now_ms: ctx.state.clock.wall_ms(),
        hints: Hints::new(&ctx.state.metadata_cache, &image, &ctx.connection.listener),
        unfinished: Vec::new(),
        has_failed: false,
    };
    let topics = request.topic_data.into_iter().enumerate();
    let responses = topics
        .map(|(place, topic)| produce.topic(place, topic))
        .collect();
    let response = ProduceResponse {
        responses,
        node_endpoints: endpoints(&produce.hints),
        ..ProduceResponse::default()
    };
    if request.acks == 0 {
        // Nothing tells such a producer of an error, but a closed connection makes it look again.
        return if produce.has_failed {
            Reply::Close("acks=0 failed")
        } else {
            ctx.respond_nothing()
        };
    }
    let unfinished = produce.unfinished;
    if unfinished.is_empty() {
        return ctx.respond(&response);
    }
    let needs_all = request.acks == -1;
    wait::respond_when_acknowledged(ctx, response, unfinished, needs_all, request.timeout_ms)
}

/// One request on its way through its partitions.
struct Produce<'a> {
    ctx: &'a Ctx<'a>,
    acks: i16,
    tickets: Option<&'a Tickets>,
    verdicts: Option<Verdicts>,
    recompressed: RecompressedBatches,
    /// It has records of a transaction whose id the client may not use. As in Kafka, no topic is looked at then.
    is_id_refused: bool,
    now_ms: TimestampMs,
    hints: Hints<'a>,
    /// Partitions whose records are not where the producer wants them yet.
    unfinished: Vec<Unfinished>,
    has_failed: bool,
}

impl Produce<'_> {
    fn topic(&mut self, place: usize, topic: TopicProduceData) -> TopicProduceResponse {
        let name = topic.name.clone();
        let topic_ref = topic_ref(self.ctx.version(), &name, topic.topic_id);
        let permitted = match self.is_id_refused {
            true => Err(ErrorCode::TransactionalIdAuthorizationFailed),
            false => self.ctx.check_topic(Operation::Write, topic_ref),
        };
        let partitions = topic.partition_data.into_iter().enumerate();
        let partition_responses = partitions
            .map(|(partition_place, data)| {
                let index = data.index;
                let appended = match permitted {
                    Ok(()) => self.partition(topic_ref, (place, partition_place), data),
                    Err(code) => Err(code.into()),
                };
                match appended {
                    Ok((partition, appended)) => {
                        self.note_unfinished((place, partition_place), partition, &appended);
                        success(index, &appended)
                    }
                    Err(failure) => self.failure(topic_ref, index, failure),
                }
            })
            .collect();
        TopicProduceResponse {
            name: topic.name,
            topic_id: topic.topic_id,
            partition_responses,
        }
    }

    fn partition(
        &mut self,
        topic: TopicRef<'_>,
        place: (usize, usize),
        data: PartitionProduceData,
    ) -> Result<(Arc<Partition>, Appended), Failure> {
        if !(-1..=1).contains(&self.acks) {
            return Err(ErrorCode::InvalidRequiredAcks.into());
        }
        let image = self.ctx.image();
        let partition = lookup::find(self.ctx.state, &image, topic, data.index)?;
        if is_internal_topic(&partition.topic_partition().topic) {
            return Err(ErrorCode::InvalidTopicException.into());
        }
        // One piece, as it came: no copy.
        let records = data.records.unwrap_or_default().to_bytes();
        // Validation may have been turned on while the request waited.
        if self.ctx.state.validator.is_needed() {
            self.verdicts
                .get_or_insert_default()
                .take(place, &partition)
                .inspect_err(|why| verdicts::hold_back_successors(&partition, &records, why))
                .map_err(|why| failure::of_unvalidated(&partition, why))?;
        }
        let is_zstd_allowed = self.ctx.version() >= FIRST_VERSION_WITH_ZSTD;
        let guard = self.tickets.map(|it| it.of(&partition)).transpose();
        let guard = guard.map_err(|why| failure::of_unadmitted(why, self.ctx.version()))?;
        let needs_all = self.acks == -1;
        let appended = match self.recompressed.remove(&place) {
            Some(validated) => partition.append_validated(guard, validated, needs_all),
            None => partition.append(guard, &records, needs_all, is_zstd_allowed, self.now_ms),
        };
        partition.traffic().on_produce();
        let failure = match appended {
            Ok(appended) => return Ok((partition, appended)),
            Err(error) => failure::of(&partition, error),
        };
        match failure.code {
            ErrorCode::NotLeaderOrFollower => {}
            ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => {
                partition.traffic().on_failed_produce(records.len());
            }
            _ => partition.traffic().on_failed_produce(0),
        }
        Err(failure)
    }

    fn note_unfinished(
        &mut self,
        place: (usize, usize),
        partition: Arc<Partition>,
        appended: &Appended,
    ) {
        let is_finished = match self.acks {
            -1 => appended.is_committed,
            // In a durable topic the leader has to sync first.
            1 => appended.is_counted,
            _ => true,
        };
        if !is_finished {
            self.unfinished.push(Unfinished {
                place,
                partition,
                appended: *appended,
            });
        }
    }

    fn failure(
        &mut self,
        topic: TopicRef<'_>,
        index: i32,
        failure: Failure,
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

/// Says in an answer who leads the partition, if the version can say it.
fn name_leader(
    hints: &mut Hints<'_>,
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

fn endpoints(hints: &Hints<'_>) -> Vec<NodeEndpoint> {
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

fn success(index: i32, appended: &Appended) -> PartitionProduceResponse {
    PartitionProduceResponse {
        index,
        base_offset: appended.base_offset,
        log_append_time_ms: appended.log_append_time,
        log_start_offset: appended.log_start_offset,
        ..PartitionProduceResponse::default()
    }
}
