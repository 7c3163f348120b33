//! Requests that are carried out although their response is lost: the retry finds them done.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use client::admin::NewTopic;
use client::{Address, Admin, Client, Config, Error};
use parking_lot::Mutex;
use protocol::messages::create_partitions::{
    CreatePartitionsResponse, CreatePartitionsTopicResult,
};
use protocol::messages::create_topics::{CreatableTopicResult, CreateTopicsResponse};
use protocol::messages::delete_groups::{DeletableGroupResult, DeleteGroupsResponse};
use protocol::messages::delete_topics::{DeletableTopicResult, DeleteTopicsResponse};
use protocol::messages::find_coordinator::{Coordinator, FindCoordinatorResponse};
use protocol::{ApiKey, Str};
use types::ErrorCode;

use crate::fake::{listener, metadata, reply, serve_all_versions};

/// A cluster whose topic `t` has one partition on two brokers. The connection breaks under the first `lost_count`
/// requests. Later ones are refused because there is nothing left to do.
async fn admin(lost_count: usize) -> Admin {
    let (listener, address) = listener().await;
    let lost = AtomicUsize::new(lost_count);
    let t = Str::from_static("t");
    serve_all_versions(listener, move |header, _body| {
        let is_order = matches!(
            header.api_key,
            ApiKey::CreateTopics
                | ApiKey::CreatePartitions
                | ApiKey::DeleteTopics
                | ApiKey::DeleteGroups
        );
        let less = |left: usize| left.checked_sub(1);
        let (set, get) = (Ordering::SeqCst, Ordering::SeqCst);
        if is_order && lost.fetch_update(set, get, less).is_ok() {
            return None;
        }
        match header.api_key {
            ApiKey::Metadata => reply(header, &metadata(&[(1, address)], 1, 0)),
            ApiKey::FindCoordinator => reply(
                header,
                &FindCoordinatorResponse {
                    coordinators: vec![Coordinator {
                        key: Str::from_static("g"),
                        node_id: 1,
                        ..Coordinator::default()
                    }],
                    ..FindCoordinatorResponse::default()
                },
            ),
            ApiKey::CreateTopics => reply(
                header,
                &CreateTopicsResponse {
                    topics: vec![CreatableTopicResult {
                        name: t.clone(),
                        error_code: ErrorCode::TopicAlreadyExists.to_wire(),
                        ..CreatableTopicResult::default()
                    }],
                    ..CreateTopicsResponse::default()
                },
            ),
            ApiKey::CreatePartitions => reply(
                header,
                &CreatePartitionsResponse {
                    results: vec![CreatePartitionsTopicResult {
                        name: t.clone(),
                        error_code: ErrorCode::InvalidPartitions.to_wire(),
                        ..CreatePartitionsTopicResult::default()
                    }],
                    ..CreatePartitionsResponse::default()
                },
            ),
            ApiKey::DeleteTopics => reply(
                header,
                &DeleteTopicsResponse {
                    responses: vec![DeletableTopicResult {
                        name: Some(t.clone()),
                        error_code: ErrorCode::UnknownTopicOrPartition.to_wire(),
                        ..DeletableTopicResult::default()
                    }],
                    ..DeleteTopicsResponse::default()
                },
            ),
            ApiKey::DeleteGroups => reply(
                header,
                &DeleteGroupsResponse {
                    results: vec![DeletableGroupResult {
                        group_id: Str::from_static("g"),
                        error_code: ErrorCode::GroupIdNotFound.to_wire(),
                        ..DeletableGroupResult::default()
                    }],
                    ..DeleteGroupsResponse::default()
                },
            ),
            _ => None,
        }
    });
    let bootstrap = Address::new(address.ip().to_string(), address.port());
    let client = Client::connect(Config::new(vec![bootstrap])).await;
    Admin::new(client.expect("connects"))
}

/// With ZooKeeper, and at the ports of Kafka's controllers, no other node forwards the request.
#[tokio::test]
async fn a_retry_after_a_disconnect_goes_to_the_controller_again() {
    let nodes = [(1, listener().await), (2, listener().await)];
    let addresses = nodes.each_ref().map(|(id, (_, address))| (*id, *address));
    let receivers = Arc::new(Mutex::new(Vec::new()));
    for (id, (listener, _)) in nodes {
        let receivers = Arc::clone(&receivers);
        serve_all_versions(listener, move |header, _body| match header.api_key {
            ApiKey::Metadata => reply(header, &metadata(&addresses, 1, 0)),
            _ => {
                let mut receivers = receivers.lock();
                receivers.push(id);
                reply(header, &DeleteTopicsResponse::default()).filter(|_| receivers.len() > 1)
            }
        });
    }
    let (_, address) = addresses[0];
    let bootstrap = Address::new(address.ip().to_string(), address.port());
    let client = Client::connect(Config::new(vec![bootstrap])).await;
    let admin = Admin::new(client.expect("connects"));
    let _empty = admin.delete_topics(&["t".to_owned()]).await;
    assert_eq!(*receivers.lock(), [1, 1]);
}

async fn create(admin: &Admin, partition_count: i32) -> Result<i32, Error> {
    let topic = NewTopic {
        name: "t".to_owned(),
        partition_count: Some(partition_count),
        replication_factor: Some(2),
        ..NewTopic::default()
    };
    let created = admin.create_topics(&[topic], false).await.expect("answers");
    let (_name, result) = created.into_iter().next().expect("an answer");
    result.map(|topic| topic.partition_count)
}

async fn delete_topic(admin: &Admin) -> Result<(), Error> {
    let deleted = admin.delete_topics(&["t".to_owned()]).await;
    deleted.expect("answers").remove(0).1
}

async fn delete_group(admin: &Admin) -> Result<(), Error> {
    let deleted = admin.delete_groups(&["g"]).await;
    deleted.expect("answers").remove("g").expect("its result")
}

#[tokio::test]
async fn a_request_whose_response_was_lost_succeeds_on_retry() {
    assert_eq!(create(&admin(1).await, 1).await.expect("it is there"), 1);
    let grown = admin(1).await.create_partitions("t", 1, false).await;
    grown.expect("it has as many");
    delete_topic(&admin(1).await).await.expect("it is gone");
    delete_group(&admin(1).await).await.expect("it is gone");
}

#[tokio::test]
async fn a_request_that_changes_nothing_is_refused() {
    let error = |result: Result<(), Error>| result.expect_err("refused").code();
    let admin = admin(0).await;
    let created = create(&admin, 1).await.map(drop);
    assert_eq!(error(created), Some(ErrorCode::TopicAlreadyExists));
    let grown = admin.create_partitions("t", 1, false).await;
    assert_eq!(error(grown), Some(ErrorCode::InvalidPartitions));
    let deleted = delete_topic(&admin).await;
    assert_eq!(error(deleted), Some(ErrorCode::UnknownTopicOrPartition));
    let deleted = delete_group(&admin).await;
    assert_eq!(error(deleted), Some(ErrorCode::GroupIdNotFound));
}

#[tokio::test]
async fn a_different_topic_with_the_name_is_not_mistaken_for_the_requested_one() {
    let refused = create(&admin(1).await, 3).await.expect_err("it has one");
    assert_eq!(refused.code(), Some(ErrorCode::TopicAlreadyExists));
}
