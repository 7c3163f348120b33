//! Reassignments on clusters of different versions.

use std::sync::Arc;

use client::{Address, Admin, Client, Config};
use parking_lot::Mutex;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ReassignablePartition,
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use protocol::{ApiKey, frame};
use types::{ErrorCode, TopicPartition};

use crate::fake::{all_versions, listener, metadata, reply, serve, versions};

const KEY: ApiKey = ApiKey::AlterPartitionReassignments;

/// A cluster that supports the request up to this version, with a function that answers it; `None` closes the
/// connection.
async fn cluster(
    version_max: i16,
    answer: impl Fn(AlterPartitionReassignmentsRequest) -> Option<AlterPartitionReassignmentsResponse>
    + Send
    + Sync
    + 'static,
) -> Admin {
    let (listener, address) = listener().await;
    serve(listener, move |header, mut body| match header.api_key {
        ApiKey::ApiVersions => {
            let mut known = all_versions();
            known
                .api_keys
                .extend(versions(&[(KEY, 0, version_max)]).api_keys);
            reply(header, &known)
        }
        ApiKey::Metadata => reply(header, &metadata(&[(1, address)], 1, 0)),
        KEY => {
            let request = frame::decode_request(&mut body, header.api_version);
            reply(header, &answer(request.expect("decodes"))?)
        }
        _ => None,
    });
    let config = Config::new(vec![Address::new(address.ip().to_string(), address.port())]);
    Admin::new(Client::connect(config).await.expect("connects"))
}

/// Requests a reassignment from a cluster with this highest version. Returns for each request that arrived whether it
/// allowed a change of the replication factor.
async fn ordered(version_max: i16, keeps_factor: bool) -> Vec<bool> {
    let seen = Arc::new(Mutex::new(Vec::new()));
    let requests = Arc::clone(&seen);
    let admin = cluster(version_max, move |request| {
        requests
            .lock()
            .push(request.allow_replication_factor_change);
        Some(AlterPartitionReassignmentsResponse::default())
    })
    .await;
    let orders = [(TopicPartition::new("t", 0), Some(vec![2, 1]))];
    let answered = match keeps_factor {
        true => admin.alter_reassignments_keeping_factor(&orders).await,
        false => admin.alter_reassignments(&orders).await,
    };
    assert_eq!(answered.expect("answers").len(), 0);
    seen.lock().clone()
}

/// Accepts all reassignments.
fn accept(request: AlterPartitionReassignmentsRequest) -> AlterPartitionReassignmentsResponse {
    let accept = |partition: ReassignablePartition| ReassignablePartitionResponse {
        partition_index: partition.partition_index,
        ..ReassignablePartitionResponse::default()
    };
    let topics = request.topics.into_iter();
    let topics = topics.map(|topic| ReassignableTopicResponse {
        name: topic.name,
        partitions: topic.partitions.into_iter().map(accept).collect(),
    });
    AlterPartitionReassignmentsResponse {
        responses: topics.collect(),
        ..AlterPartitionReassignmentsResponse::default()
    }
}

#[tokio::test]
async fn many_partitions_are_moved_by_several_requests() {
    const REFUSED: ErrorCode = ErrorCode::ClusterAuthorizationFailed;
    let seen = Arc::new(Mutex::new(Vec::<usize>::new()));
    let requests = Arc::clone(&seen);
    // The second request is refused as a whole.
    let admin = cluster(1, move |request| {
        let mut requests = requests.lock();
        requests.push(request.topics.iter().map(|it| it.partitions.len()).sum());
        let error_code = match requests.len() {
            2 => REFUSED.to_wire(),
            _ => 0,
        };
        Some(AlterPartitionReassignmentsResponse {
            error_code,
            ..accept(request)
        })
    })
    .await;
    let orders = (0..9000).map(|index| (TopicPartition::new("t", index), Some(vec![2, 1])));
    let orders: Vec<_> = orders.collect();
    let answered = admin.alter_reassignments(&orders).await.expect("begins");
    assert_eq!(*seen.lock(), [4000, 4000]);
    let failed = |(_, result): &(_, client::Result<()>)| match result {
        Ok(()) => false,
        Err(error) => error.code() == Some(REFUSED),
    };
    let failed: Vec<_> = answered.iter().map(failed).collect();
    assert_eq!(failed.len(), 9000);
    assert_eq!(failed.iter().position(|it| *it), Some(4000));
    assert!(failed[4000..].iter().all(|it| *it));
}

#[tokio::test]
async fn the_replication_factor_is_kept_where_the_cluster_supports_it() {
    assert_eq!(ordered(1, true).await, [false]);
    assert_eq!(ordered(1, false).await, [true]);
}

#[tokio::test]
async fn an_older_cluster_accepts_the_reassignment_without_that_condition() {
    assert_eq!(ordered(0, true).await, [true]);
}
