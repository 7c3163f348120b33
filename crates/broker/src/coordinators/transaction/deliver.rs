//! The coordinator's task: it meets deadlines, takes markers to the leaders of their partitions, and reserves producer ids.

use std::sync::Arc;

use coordinator::by_topic;
use coordinator::transaction::{Markers, Protocol};
use futures_util::StreamExt as _;
use futures_util::future::Either;
use futures_util::stream::FuturesUnordered;
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use protocol::records::Outcome;
use rpc::transport::is_news;
use tokio_util::sync::CancellationToken;
use tracing::warn;
use types::ErrorCode;

use super::markers::write_requested;
use crate::state::BrokerState;

/// The version of `WriteTxnMarkers` that says of which protocol a marker is.
const VERSION: i16 = 2;

/// Runs until `stop`. Markers that are under way then are sent once more by the next coordinator.
pub(crate) async fn run(state: Arc<BrokerState>, stop: CancellationToken) {
    let transactions = &*state.transactions;
    // Two futures of one task would be polled for each other's wakeups, of which markers have thousands a second.
    let mut parts = FuturesUnordered::from_iter([
        Either::Left(transactions.shards.meet_deadlines(transactions, stop)),
        Either::Right(Either::Left(deliver_markers(&state))),
        Either::Right(Either::Right(reserve_producer_ids(&state))),
    ]);
    parts.next().await;
}

async fn deliver_markers(state: &BrokerState) {
    let transactions = &state.transactions;
    let mut under_way = FuturesUnordered::new();
    loop {
        tokio::select! {
            () = transactions.chores.has_markers.notified() => {
                let queued = std::mem::take(&mut *transactions.chores.markers.lock());
                for (hosted, markers) in queued {
                    let sent = send(state, &markers);
                    under_way.push(async move { (hosted, markers, sent.await) });
                }
            }
            Some((hosted, markers, codes)) = under_way.next() => {
                tell_if_lasting(&markers, &codes);
                transactions.visit(&hosted, |shard, broker, at| shard.on_markers_written(broker, at, &markers, &codes));
            }
        }
    }
}

/// Sends the markers before this returns. The future has a code for each partition, or none.
fn send(
    state: &BrokerState,
    markers: &Markers,
) -> impl Future<Output = Vec<ErrorCode>> + Send + use<> {
    let request = request(markers);
    let sent = match markers.leader == state.node_id() {
        true => Either::Left(write_requested(state, request)),
        false => Either::Right(state.peers.call(
            state.broker_epoch(),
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

fn request(markers: &Markers) -> WriteTxnMarkersRequest {
    let marker = markers.marker;
    let topics = by_topic(&markers.partitions).into_iter();
    let topics = topics.map(|(name, partition_indexes)| WritableTxnMarkerTopic {
        name,
        partition_indexes,
    });
    let protocol = if marker.bumps_epoch {
        Protocol::Second
    } else {
        Protocol::First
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

/// Logs the refusals that a failover does not explain, once in a while for each leader.
fn tell_if_lasting(markers: &Markers, codes: &[ErrorCode]) {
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
        && is_news(&markers.leader.to_string(), &code.to_string())
    {
        warn!(transactional_id = ?markers.id, %partition, %code, "a transaction cannot be completed yet: a partition refuses its marker");
    }
}

async fn reserve_producer_ids(state: &BrokerState) {
    loop {
        state
            .transactions
            .chores
            .lacks_producer_ids
            .notified()
            .await;
        if let Err(error) = state.reserve_producer_ids().await {
            warn!(%error, "no block of producer ids");
        }
    }
}
