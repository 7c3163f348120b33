//! The three ways to a verdict, the cheapest first.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use registry::{Bundle, Call, Reply};
use schemas::Budget;
use schemas::wire::SchemaId;
use tracing::warn;

use super::batch::{Cause, Sent, Stop, Unvalidated};
use super::validator::{KNOWN_BYTES_MAX, Known};
use crate::partition::DECOMPRESSED_BYTES_MAX;
use crate::schema_registry;
use crate::state::BrokerState;

/// For all batches of a request on a thread that serves clients: about a millisecond.
pub(crate) const INLINE_STEPS: usize = 30_000;
const INLINE_BYTES_MAX: usize = 256 << 10;
/// So long after a version was deleted, records may still name it.
const FRESH_FOR: Duration = Duration::from_secs(10);
/// For a schema that is not known; below the 30 s that producers wait.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);
/// For one that is known. Without an answer it serves for another while.
const REFRESH_WITHIN: Duration = Duration::from_millis(500);
/// Different schemas in one batch.
const IDS_MAX: usize = 1000;

type Verdict = Result<(), Unvalidated>;

/// The verdict, if it takes little work and no question.
pub(crate) fn at_once(state: &BrokerState, sent: &Sent, budget: &mut Budget) -> Option<Verdict> {
    // Decompression is paid for in advance, at a usual ratio.
    budget.spend(sent.records.len() / 8).ok()?;
    let bytes_max = (sent.records.len() * 16).min(INLINE_BYTES_MAX);
    match sent.check(&|id| fresh(state, sent, id), bytes_max, budget) {
        Ok(()) => Some(Ok(())),
        Err(stop) => (stop.cause == Cause::Invalid).then(|| Err(sent.refuse(stop))),
    }
}

/// The verdict, whatever it takes. `is_answering` turns false when the registry is silent, so that the further batches of
/// a request do not wait for it again.
pub(crate) async fn in_full(
    state: &Arc<BrokerState>,
    sent: Sent,
    is_answering: &mut bool,
) -> Verdict {
    let first = on_thread(state, &sent, |state, sent| {
        let checked = check(sent, &|id| fresh(state, sent, id));
        let is_open = checked
            .as_ref()
            .is_err_and(|it| it.cause == Cause::Unregistered);
        let ids = is_open.then(|| sent.ids(DECOMPRESSED_BYTES_MAX, IDS_MAX + 1));
        (checked.map_err(|stop| sent.refuse(stop)), ids)
    });
    let ids = match first.await? {
        (verdict, None) => return verdict,
        (_, Some(ids)) => ids,
    };
    let (mut known, mut size_bytes) = (HashMap::new(), 0);
    for id in ids {
        let Some(found) = fetch(state, &sent, id, is_answering).await? else {
            break;
        };
        size_bytes += found.size_bytes();
        if known.len() == IDS_MAX || size_bytes > KNOWN_BYTES_MAX {
            return Err(Unvalidated::Record(
                0,
                "The batch names too many schemas.".to_owned(),
            ));
        }
        known.insert(id, found);
    }
    let is_sure = *is_answering;
    let second = on_thread(state, &sent, move |_, sent| {
        match check(sent, &|id| known.get(&id).cloned()) {
            Err(stop) if stop.cause == Cause::Unregistered && !is_sure => {
                Err(Unvalidated::Unanswered)
            }
            checked => checked.map_err(|stop| sent.refuse(stop)),
        }
    });
    second.await?
}

fn check(sent: &Sent, known: &dyn Fn(SchemaId) -> Option<Arc<Known>>) -> Result<(), Stop> {
    // Compressed records may be many times their size.
    let mut budget = Budget::for_records(sent.records.len().max(1 << 20));
    sent.check(known, DECOMPRESSED_BYTES_MAX, &mut budget)
}

fn fresh(state: &BrokerState, sent: &Sent, id: SchemaId) -> Option<Arc<Known>> {
    let known = state.validator.get(sent.context(), id);
    known.filter(|it| state.clock.monotonic() < it.asked_at + FRESH_FOR)
}

/// Asks the registry. `None`: it has no such schema.
async fn fetch(
    state: &Arc<BrokerState>,
    sent: &Sent,
    id: SchemaId,
    is_answering: &mut bool,
) -> Result<Option<Arc<Known>>, Unvalidated> {
    let former = state.validator.get(sent.context(), id);
    let call = Call::new(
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
        let reply = reply.and_then(|it| serde_json::from_slice::<Reply>(&it).ok());
        let reply = reply.filter(|it| it.status < 500);
        let is_answered = reply.is_some();
        let bundle = match reply {
            Some(reply) => serde_json::from_value(reply.body).ok().map(Arc::new),
            None => Some(Arc::clone(
                &former.as_ref().ok_or(Unvalidated::Unanswered)?.bundle,
            )),
        };
        let known =
            bundle.map(|it| Arc::new(learn(id, it, former.as_deref(), state.clock.monotonic())));
        state.validator.set(sent.context(), id, known.clone());
        Ok((known, is_answered))
    });
    let learned = learning.await?;
    *is_answering &= learned.as_ref().is_ok_and(|(_, is_answered)| *is_answered);
    learned.map(|(known, _)| known)
}

fn learn(id: SchemaId, bundle: Arc<Bundle>, former: Option<&Known>, asked_at: Duration) -> Known {
    let schema = match former.filter(|it| it.bundle.has_schema_of(&bundle)) {
        Some(former) => former.schema.clone(),
        None => (bundle.parse().map(Arc::new))
            .inspect_err(|error| warn!(%id, %error, "a schema cannot be parsed; its records are checked by their id alone"))
            .ok(),
    };
    Known {
        bundle,
        schema,
        asked_at,
    }
}

async fn on_thread<T: Send + 'static>(
    state: &Arc<BrokerState>,
    sent: &Sent,
    job: impl FnOnce(&BrokerState, &Sent) -> T + Send + 'static,
) -> Result<T, Unvalidated> {
    let (own, sent) = (Arc::clone(state), sent.clone());
    let done = state
        .validator
        .threads
        .run_if_wanted(move |_| job(&own, &sent));
    let done = done.map_err(|_busy| Unvalidated::Unanswered)?.await;
    done.map_err(|_panic| Unvalidated::Record(0, "The broker has failed to check it.".to_owned()))
}
