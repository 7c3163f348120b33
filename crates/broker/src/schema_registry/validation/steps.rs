//! Validates a batch in the cheapest way that suffices: inline, on a thread, or after fetching its schemas.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use registry::{RegistryRequest, RegistryResponse, SchemaBundle};
use schemas::WorkBudget;
use schemas::wire::SchemaId;
use tracing::{info, warn};

use super::batch::{
    BatchToValidate, FirstRejectedRecord, RecordRejectionCause, SchemaValidationError,
};
use super::validator::{CachedValidationSchema, KNOWN_BYTES_MAX};
use crate::executor::workers::WorkerPool;
use crate::partition::DECOMPRESSED_BYTES_MAX;
use crate::schema_registry;
use crate::state::BrokerState;

/// For all batches of a request on a thread that serves clients: about a millisecond.
pub(crate) const INLINE_STEPS: usize = 30_000;
const INLINE_BYTES_MAX: usize = 256 << 10;
/// For one batch on the threads that all large batches share: about a quarter of a second.
pub(super) const SHARED_STEPS: usize = 8_000_000;
/// For all batches of a request. By then its producer has given up on it, at the default `request.timeout.ms`.
pub(crate) const CHECK_WITHIN: Duration = Duration::from_secs(30);
/// So long after a version was deleted, records may still name it.
const FRESH_FOR: Duration = Duration::from_secs(10);
/// For a schema that is not known; below the 30 s that producers wait.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);
/// For one that is known. Without an answer it serves for another while.
const REFRESH_WITHIN: Duration = Duration::from_millis(500);
/// Different schemas in one batch.
const IDS_MAX: usize = 1000;

type ValidationOutcome = Result<(), SchemaValidationError>;
type SchemaLookup = Arc<
    dyn Fn(&BrokerState, &BatchToValidate, SchemaId) -> Option<Arc<CachedValidationSchema>>
        + Send
        + Sync,
>;

/// Validates a batch inline. Returns `None` if that needs more than `budget`, or a request to the registry.
pub(crate) fn at_once(
    state: &BrokerState,
    sent: &BatchToValidate,
    budget: &mut WorkBudget,
) -> Option<ValidationOutcome> {
    // Decompression is paid for in advance, at a usual ratio.
    budget.spend(sent.records.len() / 8).ok()?;
    let bytes_max = (sent.records.len() * 16).min(INLINE_BYTES_MAX);
    match sent.check(&|id| fresh(state, sent, id), bytes_max, budget, &|| false) {
        Ok(()) => Some(Ok(())),
        Err(stop) => (stop.cause == RecordRejectionCause::Invalid).then(|| Err(sent.refuse(stop))),
    }
}

/// Validates a batch on the validator threads. `is_answering` turns false when the registry does not respond, so that
/// the other batches of the request do not wait for it again. `deadline` is on the monotonic clock.
pub(crate) async fn in_full(
    state: &Arc<BrokerState>,
    sent: BatchToValidate,
    is_answering: &mut bool,
    deadline: Duration,
) -> ValidationOutcome {
    let Err(stop) = check(state, &sent, Arc::new(fresh), deadline).await? else {
        return Ok(());
    };
    let ids = on_thread(state, &sent, |_, sent| match stop.cause {
        RecordRejectionCause::Unregistered => Ok(sent.ids(DECOMPRESSED_BYTES_MAX, IDS_MAX + 1)),
        _ => Err(sent.refuse(stop)),
    });
    let ids = ids.await??;
    let (mut schema, mut size_bytes) = (HashMap::new(), 0);
    for id in ids {
        let Some(found) = fetch(state, &sent, id, is_answering).await? else {
            break;
        };
        size_bytes += found.size_bytes();
        if schema.len() == IDS_MAX || size_bytes > KNOWN_BYTES_MAX {
            return Err(SchemaValidationError::Record(
                0,
                "The batch names too many schemas.".to_owned(),
            ));
        }
        schema.insert(id, found);
    }
    let fetched =
        move |_: &BrokerState, _: &BatchToValidate, id: SchemaId| schema.get(&id).cloned();
    match check(state, &sent, Arc::new(fetched), deadline).await? {
        Ok(()) => Ok(()),
        Err(stop) if stop.cause == RecordRejectionCause::Unregistered && !*is_answering => {
            Err(SchemaValidationError::Unanswered)
        }
        Err(stop) => Err(on_thread(state, &sent, |_, sent| sent.refuse(stop)).await?),
    }
}

/// Checks a batch on the shared threads. If their budget runs out, it starts over on the thread for costly batches, where
/// only the deadline ends it. Waiting batches are not kept decompressed, which bounds the memory.
async fn check(
    state: &Arc<BrokerState>,
    sent: &BatchToValidate,
    lookup: SchemaLookup,
    deadline: Duration,
) -> Result<Result<(), FirstRejectedRecord>, SchemaValidationError> {
    let validator = &state.validator;
    let attempts = [
        (&validator.threads, SHARED_STEPS),
        (&validator.costly_thread, usize::MAX),
    ];
    for (workers, steps) in attempts {
        let lookup = Arc::clone(&lookup);
        let attempt = on_workers(workers, state, sent, move |state, sent, is_wanted| {
            let is_over = || !is_wanted() || state.core.clock.monotonic() >= deadline;
            // A budget ends the attempt soon enough, and reading the clock takes as long as checking a small record.
            let is_cancelled = || steps == usize::MAX && is_over();
            let (known, mut budget) = (|id| lookup(state, sent, id), WorkBudget::new(steps));
            (!is_over())
                .then(|| sent.check(&known, DECOMPRESSED_BYTES_MAX, &mut budget, &is_cancelled))
        });
        match attempt.await? {
            None => break,
            Some(Err(stop)) if stop.cause == RecordRejectionCause::Unfinished => {}
            Some(checked) => return Ok(checked),
        }
    }
    Err(SchemaValidationError::TimedOut)
}

fn fresh(
    state: &BrokerState,
    sent: &BatchToValidate,
    id: SchemaId,
) -> Option<Arc<CachedValidationSchema>> {
    let schema = state.validator.get(sent.context(), id);
    schema.filter(|it| state.core.clock.monotonic() < it.asked_at + FRESH_FOR)
}

/// Asks the registry. `None`: it has no such schema.
async fn fetch(
    state: &Arc<BrokerState>,
    sent: &BatchToValidate,
    id: SchemaId,
    is_answering: &mut bool,
) -> Result<Option<Arc<CachedValidationSchema>>, SchemaValidationError> {
    let former = state.validator.get(sent.context(), id);
    let call = RegistryRequest::new(
        "GET",
        &["contexts", sent.context(), "v1", "bundles", &id.to_string()],
    );
    let within = if former.is_some() {
        REFRESH_WITHIN
    } else {
        ANSWER_WITHIN
    };
    let reply = match *is_answering {
        true => schema_registry::for_validation(state, call, within).await,
        false => None,
    };
    let learning = on_thread(state, sent, move |state, sent| {
        let reply = reply.and_then(|it| serde_json::from_slice::<RegistryResponse>(&it).ok());
        let reply = reply.filter(|it| it.status < 500);
        let is_answered = reply.is_some();
        let bundle = match reply {
            Some(reply) => serde_json::from_value(reply.body).ok().map(Arc::new),
            None => Some(Arc::clone(
                &former
                    .as_ref()
                    .ok_or(SchemaValidationError::Unanswered)?
                    .bundle,
            )),
        };
        let schema = bundle.map(|it| {
            Arc::new(learn(
                id,
                it,
                former.as_deref(),
                state.core.clock.monotonic(),
            ))
        });
        state.validator.set(sent.context(), id, schema.clone());
        Ok((schema, is_answered))
    });
    let learned = learning.await?;
    *is_answering &= learned.as_ref().is_ok_and(|(_, is_answered)| *is_answered);
    learned.map(|(schema, _)| schema)
}

fn learn(
    id: SchemaId,
    bundle: Arc<SchemaBundle>,
    former: Option<&CachedValidationSchema>,
    asked_at: Duration,
) -> CachedValidationSchema {
    if bundle.is_encoded && former.is_none() {
        info!(%id, "a schema has encoding rules; its records are checked by their id alone");
    }
    let schema = match former.filter(|it| it.bundle.has_schema_of(&bundle)) {
        Some(former) => former.schema.clone(),
        None => (bundle.parse().map(Arc::new))
            .inspect_err(|error| warn!(%id, %error, "a schema cannot be parsed; its records are checked by their id alone"))
            .ok(),
    };
    CachedValidationSchema {
        bundle,
        schema,
        asked_at,
    }
}

async fn on_thread<T: Send + 'static>(
    state: &Arc<BrokerState>,
    sent: &BatchToValidate,
    job: impl FnOnce(&BrokerState, &BatchToValidate) -> T + Send + 'static,
) -> Result<T, SchemaValidationError> {
    let threads = &state.validator.threads;
    on_workers(threads, state, sent, |state, sent, _| job(state, sent)).await
}

/// The job's last argument tells whether its result is still awaited.
async fn on_workers<T: Send + 'static>(
    workers: &WorkerPool,
    state: &Arc<BrokerState>,
    sent: &BatchToValidate,
    job: impl FnOnce(&BrokerState, &BatchToValidate, &dyn Fn() -> bool) -> T + Send + 'static,
) -> Result<T, SchemaValidationError> {
    let (own, sent) = (Arc::clone(state), sent.clone());
    let done = workers.run_if_wanted(move |is_wanted| job(&own, &sent, is_wanted));
    let done = done
        .map_err(|_busy| SchemaValidationError::Unanswered)?
        .await;
    done.map_err(|_panic| {
        SchemaValidationError::Record(
            0,
            "Schema validation failed with an internal error.".to_owned(),
        )
    })
}
