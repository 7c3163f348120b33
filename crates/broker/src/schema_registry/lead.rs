//! Handles a call as the leader of `_schemas`.
//!
//! A change is decided only when the whole log is committed and replayed, so no id is given twice. A leader that is not sure
//! to have the newest state still returns what it has, but never reports that something is missing.

use std::sync::Arc;

use bytes::Bytes;
use events::Event;
use registry::{RegistryDecision, RegistryRecord, RegistryResponse, TOPIC};
use security::Principal;
use security::acl::Authorizer;
use tracing::{error, info, warn};
use types::LeaderEpoch;

use super::request::{ForwardedRegistryRequest, RegistryCallError, encode, refusal};
use super::topic;
use crate::access::ClientIdentity;
use crate::coordinators::runtime::{ShardLoadError, batch_of};
use crate::local_events;
use crate::partition::{
    AckOutcome, AppendPrecheckError, CommitWait, Partition, PartitionAppendInfo, PendingAcks,
};
use crate::state::BrokerState;

/// A change that was appended, with the events to record once it is committed.
struct PendingRegistryChange {
    appended: PartitionAppendInfo,
    events: Vec<Event>,
}

/// `is_patient`: the caller can still wait for a leader that is sure of its state.
///
/// # Cancel safety
/// A change may still be committed after the future is dropped.
pub(super) async fn answer(
    state: &Arc<BrokerState>,
    question: Arc<ForwardedRegistryRequest>,
    is_patient: bool,
) -> Result<Bytes, RegistryCallError> {
    let registry = &state.schema_registry;
    let _turn = if question.call.may_change() {
        registry.changing.acquire().await.ok()
    } else {
        None
    };
    let partition = state
        .core
        .partitions
        .get_by_name(TOPIC, 0)
        .ok_or(RegistryCallError::NotNow)?;
    let job = {
        let (state, partition) = (Arc::clone(state), Arc::clone(&partition));
        move |_is_wanted: &dyn Fn() -> bool| decide(&state, &partition, &question, is_patient)
    };
    let decided = registry
        .thread
        .run_if_wanted(job)
        .map_err(|_busy| RegistryCallError::NotNow)?;
    let Ok(decided) = decided.await else {
        return Ok(refusal(
            500,
            "The schema registry failed to handle this request; see the log of the broker that leads _schemas",
        ));
    };
    let (reply, change) = decided?;
    let Some(PendingRegistryChange { appended, events }) = change else {
        return Ok(reply);
    };
    let (pending, done) = PendingAcks::new(1);
    if let CommitWait::Over(outcome) = partition.wait_for_commit(&appended, &pending, 0) {
        pending.complete(0, outcome);
    }
    match done.await.as_deref() {
        Ok([AckOutcome::Committed]) => {
            for event in events {
                state.core.events.record(event);
            }
            // Replaying the change now spares a much later call from replaying the whole log.
            let state = Arc::clone(state);
            drop(registry.thread.run(move || {
                let registry = &state.schema_registry;
                drop(registry.catch_up(&mut registry.loaded.lock(), &partition, &state));
            }));
            Ok(reply)
        }
        _ => Err(RegistryCallError::InDoubt),
    }
}

/// On the registry's thread. Returns the reply, and what has to be committed before it.
fn decide(
    state: &BrokerState,
    partition: &Arc<Partition>,
    question: &ForwardedRegistryRequest,
    is_patient: bool,
) -> Result<(Bytes, Option<PendingRegistryChange>), RegistryCallError> {
    let mut slot = state.schema_registry.loaded.lock();
    let loaded = match (state.schema_registry).catch_up(&mut slot, partition, state) {
        Ok(loaded) => loaded,
        Err(ShardLoadError::Resigned) => return Err(RegistryCallError::NotNow),
        Err(failure) => {
            error!(%failure, "the topic of the schema registry cannot be read");
            return Ok((
                refusal(50001, format_args!("{TOPIC} cannot be read: {failure}")),
                None,
            ));
        }
    };
    let elected_epoch = loaded.elected_epoch;
    let is_sure = loaded.is_complete() && state.core.has_leader_lease(partition);
    if !is_sure && is_patient {
        return Err(RegistryCallError::NotNow);
    }
    let image = Arc::clone(&state.core.image());
    let identity = question.user.as_ref().map(|(principal, host)| {
        ClientIdentity::new(
            Principal::parse(principal)
                .unwrap_or_else(Principal::anonymous)
                .with_groups(question.groups.iter().cloned())
                .with_public(question.is_public),
            *host,
        )
    });
    let authorizer = identity
        .as_ref()
        .map_or(Authorizer::OPEN, |client| client.guard(&state.core, &image));
    let RegistryDecision {
        reply,
        records,
        changes,
        warnings,
    } = registry::decide(&loaded.state, &question.call, authorizer);
    if records.is_empty() {
        let is_safe = is_sure || (reply.status == 200 && question.bears_old_state());
        return is_safe
            .then(|| (encode(&reply), None))
            .ok_or(RegistryCallError::NotNow);
    }
    if let Some(reason) = topic::flaw(state, &image).or_else(|| obstacle(partition, elected_epoch))
    {
        return Ok((encode(&RegistryResponse::error(50001, reason)), None));
    }
    if !is_sure || loaded.replayed < partition.log().lock().log_end_offset() {
        return Err(RegistryCallError::NotNow);
    }
    let appended = append(state, partition, elected_epoch, records)?;
    for warning in warnings {
        let path = question.call.path.join("/");
        warn!(
            ?path,
            ?warning,
            "a registered schema has a pattern that cannot be checked"
        );
    }
    if let Some((principal, host)) = identity.as_ref().map(ClientIdentity::named) {
        let groups = principal.logged_groups().map(tracing::field::display);
        let (method, path) = (&question.call.method, question.call.path.join("/"));
        info!(target: "audit", principal = ?principal.as_str(), groups, %host, ?method, ?path, "changes the schema registry");
    }
    let user = question.user.as_ref();
    let by = user.map(|(principal, host)| local_events::author(principal, *host, None));
    let events = changes
        .iter()
        .map(|change| local_events::subject_changed(change, by.clone()))
        .collect();
    let change = PendingRegistryChange { appended, events };
    Ok((encode(&reply), Some(change)))
}

/// Why a write would fail for longer than a caller waits.
fn obstacle(partition: &Partition, elected_epoch: LeaderEpoch) -> Option<String> {
    match partition.check_append(elected_epoch) {
        Ok(()) | Err(AppendPrecheckError::NotLeader) => None,
        Err(AppendPrecheckError::TooFewInSync) => {
            Some(format!("Too few replicas of {TOPIC} are in sync"))
        }
        Err(AppendPrecheckError::DiskFull) => {
            Some(format!("The disk of the leader of {TOPIC} is full"))
        }
    }
}

fn append(
    state: &BrokerState,
    partition: &Partition,
    elected_epoch: LeaderEpoch,
    records: Vec<RegistryRecord>,
) -> Result<PartitionAppendInfo, RegistryCallError> {
    let records = records.into_iter();
    let records = records.map(|record| Ok((record.key.into(), record.value.map(Into::into))));
    let batch = batch_of(records, None, state.core.cluster_clock.now_ms())
        .map_err(|_too_large| RegistryCallError::NotNow)?;
    partition
        .append_own(batch, elected_epoch)
        .map_err(|_refused| RegistryCallError::NotNow)
}
