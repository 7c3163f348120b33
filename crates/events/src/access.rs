//! Who may see an event: a user who may describe what it is about, by the rules of Kafka's request for that.

use security::acl::{Authorizer, CLUSTER, Operation, ResourceKind};

use crate::event::ELLIPSIS;
use crate::{Event, EventCode, EventSubject};

/// The event as that user may see it; `None` if not at all.
#[must_use]
pub fn as_seen_by(authorizer: Authorizer<'_>, mut event: Event) -> Option<Event> {
    if !may_see(authorizer, &event) {
        return None;
    }
    if let Some(by) = &mut event.by
        && !authorizer.authorize(Operation::Describe, ResourceKind::Cluster, CLUSTER)
    {
        (by.host, by.client_id) = (None, None);
    }
    Some(event)
}

fn may_see(authorizer: Authorizer<'_>, event: &Event) -> bool {
    let operation = match EventCode::named(&event.code) {
        // They name nothing, and tell every user that a list is not complete.
        Some(EventCode::EventsMissed | EventCode::EventsSummarised | EventCode::HistoryBegun) => {
            return true;
        }
        Some(EventCode::ConfigChanged | EventCode::QuotaChanged) => Operation::DescribeConfigs,
        Some(_) => Operation::Describe,
        // Stored by a later version, which may have had a stricter rule.
        None => return authorizer.is_disabled(),
    };
    // The ACLs of a resource cannot be found by its truncated name, so those of the cluster apply.
    let authorize_if_named = |kind: ResourceKind, name: Option<&str>| match name {
        Some(name) if !name.ends_with(ELLIPSIS) => authorizer.authorize(operation, kind, name),
        _ => authorizer.authorize(operation, ResourceKind::Cluster, CLUSTER),
    };
    match event.subject() {
        EventSubject::Topic(name) | EventSubject::Partition(name, _) => {
            authorizer.authorize(operation, ResourceKind::Topic, name)
        }
        EventSubject::Other("group", name) => authorize_if_named(ResourceKind::Group, Some(name)),
        EventSubject::Other("subject", _) => {
            let topic = event.details.get("topic").and_then(|topic| topic.as_str());
            authorize_if_named(ResourceKind::Topic, topic)
        }
        EventSubject::Other("transactional-id", id) => {
            authorize_if_named(ResourceKind::TransactionalId, Some(id))
        }
        EventSubject::Other("token", id) => {
            let owner = event.details.get("owner").and_then(|it| it.as_str());
            authorizer.authorize(operation, ResourceKind::DelegationToken, id)
                || owner.is_some_and(|it| {
                    authorizer.authorize(Operation::DescribeTokens, ResourceKind::User, it)
                })
        }
        EventSubject::Broker(_) | EventSubject::Other(..) => {
            authorizer.authorize(operation, ResourceKind::Cluster, CLUSTER)
        }
    }
}
