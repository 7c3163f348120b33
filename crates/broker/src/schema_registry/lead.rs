//! Answers a call as the leader of `_schemas`.
//!
//! A change is decided only when the whole log is committed and replayed, so no id is given twice. A leader that is not sure
//! to have the newest state still tells what it has, but never that something is missing.

use std::sync::Arc;

use bytes::Bytes;
use registry::{Decision, Record, Reply, TOPIC};
use security::Principal;
use security::acl::Guard;
use tracing::{error, info, warn};
use types::LeaderEpoch;

use super::host::Loaded;
use super::question::{Question, Unanswered, encode, refusal};
use super::topic;
use crate::access::ClientIdentity;
use crate::coordinators::runtime::{LoadError, batch_of};
use crate::partition::{AckOutcome, Appended, Commit, MayNot, Partition, PendingAcks};
use crate::state::BrokerState;

/// `is_patient`: the caller can still wait for a leader that is sure of its state.
///
/// # Cancel safety
/// A change may still be committed after the future is dropped.
pub(super) async fn answer(
    state: &Arc<BrokerState>,
    question: Arc<Question>,
    is_patient: bool,
) -> Result<Bytes, Unanswered> {
    let host = &state.schema_host;
    let _turn = match question.call.may_change() {
        true => host.changing.acquire().await.ok(),
        false => None,
    };
    let partition = state
        .partitions
        .get_by_name(TOPIC, 0)
        .ok_or(Unanswered::NotNow)?;
    let job = {
        let (state, partition) = (Arc::clone(state), Arc::clone(&partition));
        move |_is_wanted: &dyn Fn() -> bool| decide(&state, &partition, &question, is_patient)
    };
    let decided = host
        .thread
        .run_if_wanted(job)
        .map_err(|_busy| Unanswered::NotNow)?;
    let Ok(decided) = decided.await else {
        return Ok(refusal(
            500,
            "The schema registry has failed on this call; see the log of its broker",
        ));
    };
    let (reply, appended) = decided?;
    let Some(appended) = appended else {
        return Ok(reply);
    };
    let (pending, done) = PendingAcks::new(1);
    if let Commit::Over(outcome) = partition.wait_for_commit(&appended, &pending, 0) {
        pending.complete(0, outcome);
    }
    match done.await.as_deref() {
        Ok([AckOutcome::Committed]) => {
            // Replayed now, the change is no reason to read all again at a call that comes much later.
            let state = Arc::clone(state);
            drop(host.thread.run(move || {
                drop(catch_up(
                    &state,
                    &partition,
                    &mut state.schema_host.loaded.lock(),
                ));
            }));
            Ok(reply)
        }
        _ => Err(Unanswered::InDoubt),
    }
}

/// On the registry's thread. Returns the reply, and what has to be committed before it.
fn decide(
    state: &BrokerState,
    partition: &Arc<Partition>,
    question: &Question,
    is_patient: bool,
) -> Result<(Bytes, Option<Appended>), Unanswered> {
    let mut slot = state.schema_host.loaded.lock();
    let loaded = match catch_up(state, partition, &mut slot) {
        Ok(loaded) => loaded,
        Err(LoadError::Resigned) => return Err(Unanswered::NotNow),
        Err(failure) => {
            error!(%failure, "the topic of the schema registry cannot be read");
            return Ok((
                refusal(50001, format_args!("{TOPIC} cannot be read: {failure}")),
                None,
            ));
        }
    };
    let led_since = loaded.led_since;
    let is_sure =
        loaded.is_complete() && state.lease.is_valid(&*state.clock, &state.metadata_cache);
    if !is_sure && is_patient {
        return Err(Unanswered::NotNow);
    }
    let image = Arc::clone(&state.image());
    let identity = question.user.as_ref().map(|(principal, host)| {
        ClientIdentity::new(
            Principal::parse(principal).unwrap_or_else(Principal::anonymous),
            *host,
        )
    });
    let guard = identity
        .as_ref()
        .map_or(Guard::OPEN, |it| it.guard(state, &image));
    let Decision {
        reply,
        records,
        warnings,
    } = registry::decide(&loaded.state, &question.call, guard);
    if records.is_empty() {
        let is_safe = is_sure || (reply.status == 200 && question.bears_old_state());
        return is_safe
            .then(|| (encode(&reply), None))
            .ok_or(Unanswered::NotNow);
    }
    if let Some(reason) = topic::flaw(state, &image).or_else(|| obstacle(partition, led_since)) {
        return Ok((encode(&Reply::error(50001, reason)), None));
    }
    if !is_sure || loaded.replayed < partition.log().lock().log_end_offset() {
        return Err(Unanswered::NotNow);
    }
    let appended = append(state, partition, led_since, records)?;
    for warning in warnings {
        let path = question.call.path.join("/");
        warn!(
            ?path,
            ?warning,
            "a registered schema has a pattern that cannot be checked"
        );
    }
    if let Some((principal, host)) = &question.user {
        let (method, path) = (&question.call.method, question.call.path.join("/"));
        info!(target: "audit", ?principal, %host, ?method, ?path, "changes the schema registry");
    }
    Ok((encode(&reply), Some(appended)))
}

fn catch_up<'s>(
    state: &BrokerState,
    partition: &Arc<Partition>,
    slot: &'s mut Option<Loaded>,
) -> Result<&'s mut Loaded, LoadError> {
    let (former, led_since) = (
        slot.take(),
        partition.led_since().ok_or(LoadError::Resigned)?,
    );
    let loaded = Loaded::catch_up(former, partition, led_since, state.clock.monotonic());
    // A follower's log may be cut, also while it is read.
    if partition.led_since() != Some(led_since) {
        return Err(LoadError::Resigned);
    }
    Ok(slot.insert(loaded?))
}

/// Why a write would fail for longer than a caller waits.
fn obstacle(partition: &Partition, led_since: LeaderEpoch) -> Option<String> {
    match partition.may_append(led_since) {
        Ok(()) | Err(MayNot::NotLeader) => None,
        Err(MayNot::TooFewInSync) => Some(format!("Too few replicas of {TOPIC} are in sync")),
        Err(MayNot::NoRoom) => Some(format!("The disk of the leader of {TOPIC} is full")),
    }
}

fn append(
    state: &BrokerState,
    partition: &Partition,
    led_since: LeaderEpoch,
    records: Vec<Record>,
) -> Result<Appended, Unanswered> {
    let records = records.into_iter();
    let records = records.map(|it| Ok((it.key.into(), it.value.map(Into::into))));
    let batch =
        batch_of(records, None, state.clock.wall_ms()).map_err(|_too_large| Unanswered::NotNow)?;
    partition
        .append_own(batch, led_since)
        .map_err(|_refused| Unanswered::NotNow)
}
