//! The first records of a transaction in a partition need the word of its coordinator.

use std::collections::HashMap;
use std::sync::Arc;

use coordinator::transaction::Protocol;
use net::server::Reply;
use protocol::Str;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest};
use protocol::records::BatchHeader;
use replication::PartitionKey;
use security::acl::Operation;
use types::{ProducerIdAndEpoch, is_internal_topic};

use super::naming::topic_ref;
use crate::api::transaction::are_served;
use crate::api::{Ctx, lookup};
use crate::coordinators::transaction::{PendingVerification, VerificationError};
use crate::partition::{Partition, VerificationGuard};

/// Since which version the leader adds its partitions to the transaction.
const FIRST_VERSION_OF_SECOND_PROTOCOL: i16 = 12;

/// What is known of the transaction in the partitions of a request.
#[derive(Debug)]
pub(super) struct Tickets {
    by_partition: HashMap<PartitionKey, Result<VerificationGuard, VerificationError>>,
    otherwise: VerificationGuard,
}

impl Tickets {
    fn all(guard: VerificationGuard) -> Self {
        Self {
            by_partition: HashMap::new(),
            otherwise: guard,
        }
    }

    pub(super) fn of(&self, partition: &Partition) -> Result<VerificationGuard, VerificationError> {
        let known = self.by_partition.get(&partition.key());
        known.copied().unwrap_or(Ok(self.otherwise))
    }
}

/// Calls `append` with the tickets for the request: at once if its transaction is open in all its partitions, as for most
/// requests of a large one, else when the coordinator has answered.
pub(super) fn get(
    ctx: &Ctx<'_>,
    id: Str,
    request: ProduceRequest,
    append: impl FnOnce(&Ctx<'_>, ProduceRequest, &Tickets) -> Reply + Send + 'static,
) -> Reply {
    let batches = transactional_batches(ctx, &request);
    let producer_of = |(_, header): &(_, BatchHeader)| {
        ProducerIdAndEpoch::new(header.producer_id.0, header.producer_epoch.0)
    };
    let producer = batches
        .first()
        .map_or(ProducerIdAndEpoch::NONE, producer_of);
    if !are_served(ctx) || batches.iter().any(|it| producer_of(it) != producer) {
        // A request has one producer. The log refuses whatever would begin a transaction.
        return append(ctx, request, &Tickets::all(VerificationGuard::UNASKED));
    }
    let protocol = match ctx.version() {
        FIRST_VERSION_OF_SECOND_PROTOCOL.. => Protocol::Second,
        _ => Protocol::First,
    };
    let mut admitting = PendingVerification::new(id, producer, protocol);
    let (mut tickets, mut sequences) = (Tickets::all(VerificationGuard::NOT_LED), Vec::new());
    for (partition, header) in batches {
        let key = partition.key();
        match admitting.include(partition) {
            Some(guard) => tickets.by_partition.extend([(key, Ok(guard))]),
            None => sequences.push(header.base_sequence),
        }
    }
    if sequences.is_empty() {
        return append(ctx, request, &tickets);
    }
    let state = Arc::clone(ctx.state);
    let asked = async move {
        let verdicts = admitting.ask(&state).await;
        for ((partition, verdict), sequence) in admitting.partitions().zip(verdicts).zip(sequences)
        {
            // The log may still refuse a verified batch, and in the first protocol any sequence may begin.
            if verdict.is_err() || protocol == Protocol::First {
                partition.on_unverified(producer, sequence);
            }
            tickets.by_partition.insert(partition.key(), verdict);
        }
        tickets
    };
    ctx.defer(asked, move |ctx, tickets| append(ctx, request, &tickets))
}

/// Those that the client may write here. What is wrong with the others is found when they are appended.
fn transactional_batches(
    ctx: &Ctx<'_>,
    request: &ProduceRequest,
) -> Vec<(Arc<Partition>, BatchHeader)> {
    let mut batches = Vec::new();
    let image = ctx.image();
    for topic in &request.topic_data {
        let topic_ref = topic_ref(ctx.version(), &topic.name, topic.topic_id);
        if ctx.check_topic(Operation::Write, topic_ref).is_err() {
            continue;
        }
        for data in &topic.partition_data {
            if let Some(header) = transactional_header(data)
                && let Ok(partition) = lookup::find(ctx.state, &image, topic_ref, data.index)
                && !is_internal_topic(&partition.topic_partition().topic)
            {
                batches.push((partition, header));
            }
        }
    }
    batches
}

/// Whether any batch of the request is part of a transaction.
pub(super) fn are_needed(request: &ProduceRequest) -> bool {
    let mut all = request.topic_data.iter().flat_map(|it| &it.partition_data);
    all.any(|data| transactional_header(data).is_some())
}

fn transactional_header(data: &PartitionProduceData) -> Option<BatchHeader> {
    let header = BatchHeader::parse(&data.records.as_ref()?.to_bytes()).ok()?;
    (header.is_transactional() && header.has_producer()).then_some(header)
}
