//! Carries out the actions of transaction shards: sends markers to the leaders of their partitions, and reserves producer ids.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use coordinator::by_topic;
use coordinator::transaction::{
    TransactionAction, TransactionShard, TransactionVersion, TxnMarkerBatch,
};
use futures_util::StreamExt as _;
use futures_util::future::Either;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use protocol::records::Outcome;
use rpc::transport::should_log;
use tokio::sync::Notify;
use tracing::{info, warn};
use types::ErrorCode;

use super::marker_request::InterBrokerMarkersRequest;
use super::markers::write_requested;
use crate::coordinators::BrokerCoordinators;
use crate::coordinators::producer_ids::ProducerIdManager;
use crate::coordinators::runtime::ShardHandle;

/// The version of `WriteTxnMarkers` that carries the transaction version.
const VERSION: i16 = 2;

/// Work that shards leave to the coordinator's task, because it must not run under their locks.
#[derive(Debug, Default)]
pub(super) struct TransactionOutbox {
    /// At most one entry for each partition of a prepared transaction, plus one for each change of its leader. No other
    /// lock is taken under this one.
    markers: Mutex<Vec<(Arc<ShardHandle<TransactionShard>>, TxnMarkerBatch)>>,
    has_markers: Notify,
    lacks_producer_ids: Notify,
    pub(super) timed_out_count: AtomicU64,
}

impl TransactionOutbox {
    pub(super) fn perform(
        &self,
        producer_ids: &ProducerIdManager,
        shard: &ShardHandle<TransactionShard>,
        action: TransactionAction<'_>,
    ) {
        match action {
            TransactionAction::AllocateProducerId(id) => {
                *id = producer_ids.take();
                if id.is_none() {
                    self.lacks_producer_ids.notify_one();
                }
            }
            TransactionAction::SendMarkers(markers) => {
                let entry = shard.shared().map(|shard| (shard, markers));
                self.markers.lock().extend(entry);
                self.has_markers.notify_one();
            }
            TransactionAction::ReportTimeout(id, aborted) => {
                self.timed_out_count.fetch_add(1, Ordering::Relaxed);
                let (producer_id, timeout_ms) = (aborted.producer.id, aborted.timeout_ms);
                info!(transactional_id = ?id, %producer_id, timeout_ms, "aborting a transaction that has timed out");
            }
        }
    }
}

/// Never returns. The next coordinator sends again the markers that are in flight when the future is dropped.
pub(super) async fn deliver_markers(state: &BrokerCoordinators) {
    let transactions = &state.transactions;
    let mut in_flight = FuturesUnordered::new();
    loop {
        tokio::select! {
            () = transactions.outbox.has_markers.notified() => {
                let queued = std::mem::take(&mut *transactions.outbox.markers.lock());
                for (handle, markers) in queued {
                    let sent = send(state, &markers);
                    in_flight.push(async move { (handle, markers, sent.await) });
                }
            }
            Some((handle, markers, codes)) = in_flight.next() => {
                warn_if_lasting(&markers, &codes);
                handle.with_runtime(&transactions.runtime, |runtime, writer, cx| {
                    runtime.execute(writer, cx, |shard, step| shard.on_markers_written(step, &markers, &codes));
                });
            }
        }
    }
}

/// Sends the markers before this returns. The future has a code for each partition, or none.
fn send(
    state: &BrokerCoordinators,
    markers: &TxnMarkerBatch,
) -> impl Future<Output = Vec<ErrorCode>> + Send + use<> {
    let request = InterBrokerMarkersRequest {
        body: request(markers),
        leader_epochs: markers.leader_epochs.clone(),
    };
    let sent = match markers.leader == state.core.node_id() {
        true => Either::Left(write_requested(state, request.body, &request.leader_epochs)),
        false => Either::Right(state.core.peers.call(
            state.core.broker_epoch(),
            markers.leader,
            &request,
            VERSION,
        )),
    };
    async move {
        let response = match sent {
            Either::Left(written) => Some(written.await),
            Either::Right(called) => called.await,
        };
        let topics = response
            .iter()
            .flat_map(|it| &it.markers)
            .flat_map(|it| &it.topics);
        let codes = topics
            .flat_map(|it| &it.partitions)
            .map(|it| ErrorCode::from_wire(it.error_code));
        codes
            .map(|code| code.unwrap_or(ErrorCode::UnknownServerError))
            .collect()
    }
}

fn request(markers: &TxnMarkerBatch) -> WriteTxnMarkersRequest {
    let marker = markers.marker;
    let topics = by_topic(&markers.partitions).into_iter();
    let topics = topics.map(|(name, partition_indexes)| WritableTxnMarkerTopic {
        name,
        partition_indexes,
    });
    let protocol = if marker.bumps_epoch {
        TransactionVersion::V2
    } else {
        TransactionVersion::V1
    };
    let writable = WritableTxnMarker {
        producer_id: marker.producer.id.0,
        producer_epoch: marker.producer.epoch.0,
        transaction_result: marker.end.outcome == Outcome::Commit,
        topics: topics.collect(),
        coordinator_epoch: marker.end.coordinator_epoch,
        transaction_version: protocol.level(),
    };
    WriteTxnMarkersRequest {
        markers: vec![writable],
    }
}

/// Logs the errors that a failover does not explain, once in a while for each leader.
fn warn_if_lasting(markers: &TxnMarkerBatch, codes: &[ErrorCode]) {
    let is_lasting = |code: &ErrorCode| {
        !matches!(
            code,
            ErrorCode::None
                | ErrorCode::NotLeaderOrFollower
                | ErrorCode::UnknownTopicOrPartition
                | ErrorCode::InvalidProducerEpoch
        )
    };
    let mut results = markers.partitions.iter().zip(codes);
    if let Some((partition, code)) = results.find(|(_, code)| is_lasting(code))
        && should_log(&markers.leader.to_string(), &code.to_string())
    {
        warn!(transactional_id = ?markers.id, %partition, %code, "cannot complete a transaction yet: a partition rejected its marker");
    }
}

pub(super) async fn reserve_producer_ids(state: &BrokerCoordinators) {
    loop {
        state
            .transactions
            .outbox
            .lacks_producer_ids
            .notified()
            .await;
        if let Err(error) = state.reserve_producer_ids().await {
            warn!(%error, "failed to reserve a block of producer ids");
        }
    }
}
