//! Questions who leads, and what they wait for.

use std::time::Duration;

use net::server::ServiceReply;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use tokio::time::Instant;

use super::*;

/// What the broker does with a question about the topic over a connection opened then.
fn ask(broker: &TestBroker, opened: Option<Instant>) -> ServiceReply {
    let topic = MetadataRequestTopic {
        name: Some("t".into()),
        ..MetadataRequestTopic::default()
    };
    let request = MetadataRequest {
        topics: Some(vec![topic]),
        ..MetadataRequest::default()
    };
    broker.dispatch(frame_of(&request, 12), opened)
}

#[tokio::test]
async fn a_client_that_has_only_come_is_told_at_once_and_an_older_one_once_news_would_be_here() {
    let broker = TestBroker::start().await;
    let id = topic_id("t");
    let led_elsewhere = partition(id, 0, &[2, 3], &[2, 3], 2);
    broker.apply(vec![topic("t", id), led_elsewhere]).await;

    let (new, rested) = (Some(Instant::now()), None);
    assert!(matches!(ask(&broker, new), ServiceReply::Now(_)));
    assert!(matches!(ask(&broker, rested), ServiceReply::Later(_)));

    broker
        .state
        .core
        .recently_lost
        .on_broken(NodeId(2), Duration::ZERO);
    assert!(
        matches!(ask(&broker, new), ServiceReply::Later(_)),
        "the leader may be gone"
    );
}

#[tokio::test]
async fn what_this_broker_leads_itself_needs_no_news() {
    let broker = TestBroker::start().await;
    broker.create_topic("t", 1).await;
    assert!(matches!(ask(&broker, None), ServiceReply::Now(_)));
}
