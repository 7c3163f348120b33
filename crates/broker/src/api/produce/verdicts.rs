//! Topics with schema validation have their batches checked before anything of the request is appended.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use net::server::Reply;
use protocol::messages::produce::ProduceRequest;
use protocol::records::Batch;
use schemas::Budget;
use security::acl::{Operation, ResourceKind};
use types::ProducerIdAndEpoch;

use super::naming::topic_ref;
use crate::api::{Ctx, lookup};
use crate::partition::{Partition, TopicSettings};
use crate::schema_registry::validation::{self, CHECK_WITHIN, INLINE_STEPS, Sent, Unvalidated};

/// A topic's place in the request, and a partition's within that.
type Place = (usize, usize);

/// What has come of the batches that were checked.
#[derive(Debug, Default)]
pub(super) struct Verdicts(BTreeMap<Place, (Arc<TopicSettings>, Result<(), Unvalidated>)>);

impl Verdicts {
    /// Whether the batch at that place may be appended.
    pub(super) fn take(&mut self, place: Place, partition: &Partition) -> Result<(), Unvalidated> {
        let settings = partition.settings();
        match self.0.remove(&place) {
            Some((checked_by, verdict)) if validate_alike(&checked_by, &settings) => verdict,
            // This broker did not lead the partition when the request came, or the topic's validation has changed since.
            // The producer retries.
            _ if settings.validates_schemas() => Err(Unvalidated::NotLeader),
            _ => Ok(()),
        }
    }
}

/// Keeps an idempotent producer's next batches from overtaking one that it will retry. A producer that the log does not
/// know yet may begin with any sequence, after which the retry would be out of order.
pub(super) fn hold_back_successors(partition: &Partition, records: &Bytes, why: &Unvalidated) {
    if matches!(
        why,
        Unvalidated::TimedOut | Unvalidated::Unanswered | Unvalidated::NotLeader
    ) && let Ok(Batch { header, .. }) = Batch::parse(records)
        && header.has_producer()
    {
        let producer = ProducerIdAndEpoch::new(header.producer_id.0, header.producer_epoch.0);
        partition.on_unverified(producer, header.base_sequence);
    }
}

fn validate_alike(one: &TopicSettings, other: &TopicSettings) -> bool {
    let (one, other) = (&one.config, &other.config);
    one.key_validation == other.key_validation
        && one.value_validation == other.value_validation
        && one.validation_context == other.validation_context
}

/// Calls `go_on` with the verdicts: at once for small batches of known schemas, else when other threads have them.
pub(super) fn get(
    ctx: &Ctx<'_>,
    request: ProduceRequest,
    go_on: fn(&Ctx<'_>, ProduceRequest, Verdicts) -> Reply,
) -> Reply {
    let (mut verdicts, mut open) = (Verdicts::default(), Vec::new());
    let mut budget = Budget::new(INLINE_STEPS);
    for (place, sent) in validated_batches(ctx, &request) {
        match validation::at_once(ctx.state, &sent, &mut budget) {
            Some(verdict) => drop(verdicts.0.insert(place, (sent.settings, verdict))),
            None => open.push((place, sent)),
        }
    }
    if open.is_empty() {
        return go_on(ctx, request, verdicts);
    }
    let state = Arc::clone(ctx.state);
    let deadline = state.clock.monotonic() + CHECK_WITHIN;
    let checked = async move {
        let mut is_answering = true;
        for (place, sent) in open {
            let settings = Arc::clone(&sent.settings);
            let verdict = validation::in_full(&state, sent, &mut is_answering, deadline).await;
            verdicts.0.insert(place, (settings, verdict));
        }
        verdicts
    };
    ctx.defer(checked, move |ctx, verdicts| go_on(ctx, request, verdicts))
}

/// Those that the client may write here. What is wrong with the others is found when they are appended.
fn validated_batches(ctx: &Ctx<'_>, request: &ProduceRequest) -> Vec<(Place, Sent)> {
    let (mut batches, image) = (Vec::new(), ctx.image());
    for (topic_place, topic) in request.topic_data.iter().enumerate() {
        let topic_ref = topic_ref(ctx.version(), &topic.name, topic.topic_id);
        for (place, data) in topic.partition_data.iter().enumerate() {
            let Ok(partition) = lookup::find(ctx.state, &image, topic_ref, data.index) else {
                continue;
            };
            let (settings, topic) = (partition.settings(), &partition.topic_partition().topic);
            if settings.validates_schemas()
                && partition.led_since().is_some()
                && ctx
                    .guard(&image)
                    .may(Operation::Write, ResourceKind::Topic, topic)
            {
                let sent = Sent {
                    topic: Arc::clone(topic),
                    settings: Arc::clone(&settings),
                    records: data.records.clone().unwrap_or_default().to_bytes(),
                };
                batches.push(((topic_place, place), sent));
            }
        }
    }
    batches
}
