//! The subjects `events` and `history`: what has happened, and what a topic looked like.

use events::{
    EventPage, EventQuery, EventQueryError, TopicHistoryQuery, TopicHistoryResult, as_seen_by,
};
use security::acl::{Operation, ResourceKind};
use types::ErrorCode;

use super::{Asking, Refused};

/// More than there are. Each is compared with every event.
const CODES_MAX: usize = 100;

/// Any client may ask, and gets the events about what it may describe.
pub(super) async fn events(asking: Asking, query: EventQuery) -> Result<EventPage, Refused> {
    if query.codes.len() > CODES_MAX {
        let message = format!("a request can name at most {CODES_MAX} event codes");
        return Err(Refused::new(ErrorCode::InvalidRequest, message));
    }
    let (user, _host) = asking.identity.named();
    let viewer = asking.clone();
    let sight = move |event| viewer.with_guard(|authorizer| as_seen_by(authorizer, event));
    let found = asking
        .state
        .core
        .events
        .events(user.as_str(), query, sight)
        .await;
    found.map_err(unanswered)
}

/// By the rules of `DescribeTopicPartitions`, and for the configs by those of `DescribeConfigs`.
pub(super) async fn history(
    asking: Asking,
    question: TopicHistoryQuery,
) -> Result<TopicHistoryResult, Refused> {
    let (kind, name) = (ResourceKind::Topic, &question.topic);
    asking.require(Operation::Describe, kind, name)?;
    let sees_configs = asking
        .with_guard(|authorizer| authorizer.authorize(Operation::DescribeConfigs, kind, name));
    let mut known = asking
        .state
        .core
        .events
        .topic_at(question)
        .await
        .map_err(unanswered)?;
    if let TopicHistoryResult::Exactly { topic: Some(topic) }
    | TopicHistoryResult::Earlier {
        topic: Some(topic), ..
    } = &mut known
        && !sees_configs
    {
        topic.configs.clear();
        topic.min_isr = None;
    }
    Ok(known)
}

fn unanswered(error: EventQueryError) -> Refused {
    Refused::new(ErrorCode::RequestTimedOut, error.to_string())
}
