//! The stage of `Produce` that checks records against their schemas, before any batch of the request is appended.

use std::sync::Arc;

use bytes::Bytes;
use protocol::messages::produce::ProduceRequest;
use protocol::records::Batch;
use schemas::WorkBudget;
use types::ProducerIdAndEpoch;

use super::{ResolvedBatches, StageOutcome};
use crate::api::RequestContext;
use crate::partition::{Partition, TopicSettings};
use crate::schema_registry::validation::{
    self, BatchToValidate, CHECK_WITHIN, INLINE_STEPS, SchemaValidationError,
};

/// The settings under which a batch was validated, and the result.
pub(super) type ValidationResult = (Arc<TopicSettings>, Result<(), SchemaValidationError>);

/// Validates small batches of cached schemas inline. Other batches defer the request until the validator threads are done.
pub(super) fn validate_schemas(
    ctx: &RequestContext<'_>,
    _request: &ProduceRequest,
    mut batches: ResolvedBatches,
) -> StageOutcome {
    if !ctx.state.core.has_validating_topic() {
        return StageOutcome::Ready(batches);
    }
    let (mut budget, mut deferred) = (WorkBudget::new(INLINE_STEPS), Vec::new());
    for (index, batch) in batches.iter_mut().enumerate() {
        let Ok(batch) = batch else { continue };
        let settings = batch.partition.settings();
        if !settings.validates_schemas() || batch.partition.elected_epoch().is_none() {
            continue;
        }
        let input = BatchToValidate {
            topic: Arc::clone(&batch.partition.topic_partition().topic),
            settings: Arc::clone(&settings),
            records: batch.records.clone(),
        };
        match validation::at_once(ctx.state, &input, &mut budget) {
            Some(result) => batch.validation = Some((input.settings, result)),
            None => deferred.push((index, input)),
        }
    }
    if deferred.is_empty() {
        return StageOutcome::Ready(batches);
    }
    let state = Arc::clone(ctx.state);
    let deadline = state.core.clock.monotonic() + CHECK_WITHIN;
    StageOutcome::Deferred(Box::pin(async move {
        let mut is_registry_responding = true;
        for (index, input) in deferred {
            let settings = Arc::clone(&input.settings);
            let result =
                validation::in_full(&state, input, &mut is_registry_responding, deadline).await;
            if let Some(Ok(batch)) = batches.get_mut(index) {
                batch.validation = Some((settings, result));
            }
        }
        batches
    }))
}

/// Checks, just before the append, that the batch has passed validation under the topic's current settings.
pub(super) fn confirm(
    validation: Option<ValidationResult>,
    partition: &Partition,
    records: &Bytes,
) -> Result<(), SchemaValidationError> {
    let settings = partition.settings();
    let result = match validation {
        Some((used, result)) if validate_alike(&used, &settings) => result,
        // This broker did not lead the partition when the request arrived, or the topic's validation has changed since.
        // The producer retries.
        _ if settings.validates_schemas() => Err(SchemaValidationError::NotLeader),
        _ => Ok(()),
    };
    // An idempotent producer's next batches must not overtake one that it will retry. A producer that the log does not
    // know yet may begin with any sequence, after which the retry would be out of order.
    if let Err(
        SchemaValidationError::TimedOut
        | SchemaValidationError::Unanswered
        | SchemaValidationError::NotLeader,
    ) = result
        && let Ok(Batch { header, .. }) = Batch::parse(records)
        && header.has_producer()
    {
        let producer = ProducerIdAndEpoch::new(header.producer_id.0, header.producer_epoch.0);
        partition.on_unverified(producer, header.base_sequence);
    }
    result
}

fn validate_alike(one: &TopicSettings, other: &TopicSettings) -> bool {
    let (one, other) = (&one.config, &other.config);
    one.key_validation == other.key_validation
        && one.value_validation == other.value_validation
        && one.validation_context == other.validation_context
}
