//! Events about tiered storage. Uploads and purges are routine, and have none.

use metadata::{ChangeKind, Kind, MetadataImage};
use serde_json::json;

use super::ControllerDecision;
use super::derived_events::DerivedEvents;
use crate::{EventCode, EventSubject};

pub(super) fn derive_events(decision: &ControllerDecision<'_>, derived_events: &mut DerivedEvents) {
    if decision.delta.remote {
        topic_restored(decision, derived_events);
        bucket_taken_over(decision, derived_events);
    }
}

/// A restore is the only decision that both creates a topic and changes a deleted one.
fn topic_restored(decision: &ControllerDecision<'_>, derived_events: &mut DerivedEvents) {
    let mut topics = decision.delta.topics.iter();
    let created = topics.find(|(_, topic)| topic.change == ChangeKind::Created);
    let former = decision
        .records
        .iter()
        .find_map(|record| match &record.kind {
            Some(Kind::RemoteTopicChange(change)) => change.parse().ok(),
            _ => None,
        });
    let (Some((id, topic)), Some((former_id, _))) = (created, former) else {
        return;
    };
    derived_events.add(
        EventCode::TopicRestored,
        EventSubject::Topic(&topic.name),
        || {
            let details =
                json!({ "topicId": id.to_string(), "formerTopicId": former_id.to_string() });
            ("restored from the bucket".to_owned(), details)
        },
    );
}

fn bucket_taken_over(decision: &ControllerDecision<'_>, derived_events: &mut DerivedEvents) {
    let owner = |image: &MetadataImage| {
        let generation = image.remote_generation()?;
        generation.owns_ancestors.then_some(generation.current)
    };
    let (None, Some(generation)) = (owner(decision.before), owner(decision.after)) else {
        return;
    };
    derived_events.add(
        EventCode::BucketTakenOver,
        EventSubject::Other("cluster", ""),
        || {
            let message = "took over the objects of earlier generations in the bucket";
            (message.to_owned(), json!({ "generation": generation }))
        },
    );
}
