//! `DescribeProducers`: which producers a partition remembers, and where their open transactions begin (KIP-664).

use metadata::MetadataImage;
use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, PartitionResponse, ProducerState,
    TopicResponse,
};
use security::acl::Operation;
use storage::ProducerDescription;
use types::{ErrorCode, PartitionIndex};

use super::RequestContext;
use super::lookup::{self, TopicRef};

pub(crate) fn handle(ctx: &RequestContext<'_>, request: DescribeProducersRequest) -> ServiceReply {
    let image = ctx.image();
    let topics = request.topics.into_iter().map(|topic| TopicResponse {
        partitions: topic
            .partition_indexes
            .iter()
            .map(|index| answer(*index, describe(ctx, &image, &topic.name, *index)))
            .collect(),
        name: topic.name,
    });
    ctx.respond(&DescribeProducersResponse {
        throttle_time_ms: 0,
        topics: topics.collect(),
    })
}

/// Followers respond too: `find-hanging --broker-id` asks one broker about all of its replicas.
fn describe(
    ctx: &RequestContext<'_>,
    image: &MetadataImage,
    topic: &str,
    index: PartitionIndex,
) -> Result<Vec<ProducerDescription>, ErrorCode> {
    let topic = TopicRef::Name(topic);
    ctx.check_topic(Operation::Read, topic)?;
    let partition = lookup::find(ctx.state, image, topic, index)?;
    partition.producers().map_err(lookup::code_of)
}

fn answer(
    partition_index: PartitionIndex,
    described: Result<Vec<ProducerDescription>, ErrorCode>,
) -> PartitionResponse {
    match described {
        Ok(producers) => PartitionResponse {
            partition_index,
            active_producers: producers.into_iter().map(state).collect(),
            ..PartitionResponse::default()
        },
        Err(error) => PartitionResponse {
            partition_index,
            error_code: error.to_wire(),
            error_message: Some(Str::from_static(error.name())),
            ..PartitionResponse::default()
        },
    }
}

fn state(producer: ProducerDescription) -> ProducerState {
    /// "No transaction is open", on the wire.
    const NO_OFFSET: i64 = -1;
    ProducerState {
        producer_id: producer.producer_id.0,
        producer_epoch: producer.producer_epoch.0.into(),
        last_sequence: producer.last_sequence,
        last_timestamp: producer.last_timestamp,
        coordinator_epoch: producer.coordinator_epoch,
        current_txn_start_offset: producer.transaction_start_offset.unwrap_or(NO_OFFSET),
    }
}
