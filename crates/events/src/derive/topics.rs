//! Events about topics, and about configs of any resource.

use config::ConfigKeyScope;
use metadata::{ChangeKind, ConfigResource, ConfigResourceType, MetadataImage, TopicImage};
use serde_json::json;

use super::ControllerDecision;
use super::derived_events::{DerivedEvents, from_to};
use crate::{EventCode, EventSubject};

/// Longer values are cut, such as the throttled replicas of a large topic.
const VALUE_BYTES_MAX: usize = 1024;
/// Stands for a value that `DescribeConfigs` does not show either.
const HIDDEN: &str = "[hidden]";

pub(super) fn derive_events(decision: &ControllerDecision<'_>, derived_events: &mut DerivedEvents) {
    for (id, change) in &decision.delta.topics {
        let about = EventSubject::Topic(&change.name);
        let topics = (
            decision.before.topic_by_id(*id),
            decision.after.topic_by_id(*id),
        );
        match topics {
            (None, Some(topic)) => {
                derived_events.add(EventCode::TopicCreated, about, || whole("created", topic))
            }
            (Some(topic), None) => {
                derived_events.add(EventCode::TopicDeleted, about, || whole("deleted", topic))
            }
            (Some(before), Some(after)) if before.partition_count() != after.partition_count() => {
                let (before, after) = (before.partition_count(), after.partition_count());
                derived_events.add(EventCode::PartitionsAdded, about, || {
                    let message = from_to("partitions", Some(before), Some(after));
                    (message, json!({ "before": before, "after": after }))
                })
            }
            _ => None,
        };
    }
    for (resource, keys) in &decision.delta.configs {
        if !is_of_deleted_topic(decision, resource) {
            keys.iter()
                .for_each(|key| config(decision, resource, key, derived_events));
        }
    }
}

fn whole(what: &str, topic: &TopicImage) -> (String, serde_json::Value) {
    let (partitions, replicas) = (topic.partition_count(), topic.replication_factor());
    let details = json!({
        "topicId": topic.id().to_string(),
        "partitions": partitions,
        "replicationFactor": replicas,
    });
    (
        format!("{what}; partitions: {partitions}, replicas: {replicas}"),
        details,
    )
}

/// Its configs go with it, which is no news.
fn is_of_deleted_topic(decision: &ControllerDecision<'_>, resource: &ConfigResource) -> bool {
    let topic = decision.before.topic(&resource.name);
    let change = topic.and_then(|topic| decision.delta.topics.get(&topic.id()));
    resource.kind == ConfigResourceType::Topic
        && change.is_some_and(|it| it.change == ChangeKind::Removed)
}

fn config(
    decision: &ControllerDecision<'_>,
    resource: &ConfigResource,
    key: &str,
    derived_events: &mut DerivedEvents,
) {
    let name = &*resource.name;
    let (about, scope) = match resource.kind {
        ConfigResourceType::Topic => (EventSubject::Topic(name), ConfigKeyScope::Topic),
        ConfigResourceType::Broker if name.is_empty() => (
            EventSubject::Other("broker", "default"),
            ConfigKeyScope::Broker,
        ),
        ConfigResourceType::Broker => (EventSubject::Other("broker", name), ConfigKeyScope::Broker),
        ConfigResourceType::Group => (EventSubject::Other("group", name), ConfigKeyScope::Group),
        ConfigResourceType::ClientMetrics => (
            EventSubject::Other("client-metrics", name),
            ConfigKeyScope::ClientMetrics,
        ),
    };
    // An unknown key may hold a secret.
    let is_hidden = config::key(scope, key).is_none_or(config::ConfigKey::is_sensitive);
    let value = |image: &MetadataImage| {
        let value = image.config(resource.kind, name, key)?;
        Some(match value.floor_char_boundary(VALUE_BYTES_MAX) {
            _ if is_hidden => HIDDEN.to_owned(),
            end if end < value.len() => format!("{}…", &value[..end]),
            _ => value.to_owned(),
        })
    };
    derived_events.add(EventCode::ConfigChanged, about, || {
        let (before, after) = (value(decision.before), value(decision.after));
        let message = from_to(key, before.as_ref(), after.as_ref());
        (
            message,
            json!({ "name": key, "before": before, "after": after }),
        )
    });
}
