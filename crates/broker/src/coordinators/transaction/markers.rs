//! Writes markers as the leader of their partitions: `WriteTxnMarkers`, whether a coordinator has sent it or an operator.

use std::sync::Arc;
use std::time::Duration;

use coordinator::OFFSETS_TOPIC;
use coordinator::transaction::{TRANSACTIONS_TOPIC, TransactionVersion};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerPartitionResult, WritableTxnMarkerResult,
    WritableTxnMarkerTopic, WritableTxnMarkerTopicResult, WriteTxnMarkersRequest,
    WriteTxnMarkersResponse,
};
use protocol::records::{EndTxnMarker, Outcome, TxnMarkerEntry};
use types::{ErrorCode, LeaderEpoch, PartitionIndex, ProducerIdAndEpoch};

use crate::coordinators::BrokerCoordinators;
use crate::executor::purgatory::PurgatoryGuard;
use crate::partition::{AckOutcome, CommitWait, Partition, PartitionAppendInfo, PendingAcks};

/// How long a marker waits for the in-sync replicas: as long as a follower that has died stays among them, by default.
/// Then the coordinator sends it once more.
const COMMIT_MAX: Duration = Duration::from_secs(30);

/// Appends the request's markers before this returns. The response is there when all of them are committed, or have failed.
///
/// `leader_epochs` is empty, or has the sender's leader epoch for each partition. A leader that was elected later rejects
/// the marker: another leader may have written it meanwhile, and in protocol v1 this copy would end the next transaction.
///
/// # Cancel safety
/// What was appended stays.
pub(crate) fn write_requested(
    state: &BrokerCoordinators,
    request: WriteTxnMarkersRequest,
    leader_epochs: &[LeaderEpoch],
) -> impl Future<Output = WriteTxnMarkersResponse> + Send + use<> {
    let mut leader_epochs = leader_epochs.iter().copied();
    let mut appended = Vec::new();
    for writable in &request.markers {
        let marker = marker_of(writable);
        for topic in &writable.topics {
            let indexes = topic.partition_indexes.iter();
            appended.extend(
                indexes
                    .map(|index| append(state, marker, &topic.name, *index, leader_epochs.next())),
            );
        }
    }
    let committed = wait_for_commits(state, appended);
    async move { response(&request, committed.await.into_iter()) }
}

/// The response that has these codes for the request's partitions, in their order.
pub(crate) fn response(
    request: &WriteTxnMarkersRequest,
    mut codes: impl Iterator<Item = ErrorCode>,
) -> WriteTxnMarkersResponse {
    let mut of_topic = |topic: &WritableTxnMarkerTopic| WritableTxnMarkerTopicResult {
        name: topic.name.clone(),
        partitions: (topic.partition_indexes.iter().zip(&mut codes))
            .map(|(index, code)| WritableTxnMarkerPartitionResult {
                partition_index: *index,
                error_code: code.to_wire(),
            })
            .collect(),
    };
    let markers = request
        .markers
        .iter()
        .map(|marker| WritableTxnMarkerResult {
            producer_id: marker.producer_id,
            topics: marker.topics.iter().map(&mut of_topic).collect(),
        });
    WriteTxnMarkersResponse {
        markers: markers.collect(),
    }
}

fn marker_of(writable: &WritableTxnMarker) -> TxnMarkerEntry {
    TxnMarkerEntry {
        producer: ProducerIdAndEpoch::new(writable.producer_id, writable.producer_epoch),
        end: EndTxnMarker {
            outcome: match writable.transaction_result {
                true => Outcome::Commit,
                false => Outcome::Abort,
            },
            coordinator_epoch: writable.coordinator_epoch,
        },
        bumps_epoch: TransactionVersion::of_level(writable.transaction_version.into())
            == TransactionVersion::V2,
    }
}

type Written = Result<(Arc<Partition>, PartitionAppendInfo), ErrorCode>;

fn append(
    state: &BrokerCoordinators,
    marker: TxnMarkerEntry,
    topic: &str,
    index: PartitionIndex,
    leader_epoch: Option<LeaderEpoch>,
) -> Written {
    let partition = state.core.partitions.get_by_name(topic, index);
    let partition = partition.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    if !marker.producer.id.is_known() || !marker.producer.epoch.is_known() {
        return Err(ErrorCode::InvalidRequest);
    }
    let elected_epoch = match (leader_epoch, partition.elected_epoch()) {
        (None, _) => LeaderEpoch::NONE,
        (Some(sent_in), Some(elected)) if elected <= sent_in => elected,
        (Some(_), _) => return Err(ErrorCode::NotLeaderOrFollower),
    };
    let appended = match topic {
        OFFSETS_TOPIC => state
            .groups
            .append_marker(&partition, marker, elected_epoch),
        // No transaction has records there, and only its shard appends to it.
        TRANSACTIONS_TOPIC => Err(ErrorCode::InvalidTopicException),
        _ => partition.append_marker(marker, elected_epoch, state.core.cluster_clock.now_ms()),
    };
    Ok((partition, appended?))
}

fn wait_for_commits(
    state: &BrokerCoordinators,
    written: Vec<Written>,
) -> impl Future<Output = Vec<ErrorCode>> + Send + use<> {
    let (pending, done) = PendingAcks::new(written.iter().flatten().count());
    for (index, (partition, appended)) in written.iter().flatten().enumerate() {
        if let CommitWait::Over(outcome) = partition.wait_for_commit(appended, &pending, index) {
            pending.complete(index, outcome);
        }
    }
    let has_waits = written.iter().any(Result::is_ok);
    let deadline = has_waits.then(|| PurgatoryGuard::new(&state.core.timers, COMMIT_MAX, pending));
    async move {
        let outcomes = match deadline {
            Some(_deadline) => done.await.unwrap_or_default(),
            None => Vec::new(),
        };
        let mut outcomes = outcomes.into_iter();
        let code = |written: Written| match written.map(|_| outcomes.next()) {
            Ok(Some(AckOutcome::Committed)) => ErrorCode::None,
            Ok(Some(AckOutcome::TimedOut)) => ErrorCode::RequestTimedOut,
            Ok(Some(AckOutcome::NotLeader) | None) => ErrorCode::NotLeaderOrFollower,
            Err(code) => code,
        };
        written.into_iter().map(code).collect()
    }
}
