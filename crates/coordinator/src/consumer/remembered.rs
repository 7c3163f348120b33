//! What a group has worked out from the cluster's topics, kept so that it is worked out again only as far as they have
//! changed. It is in no record. Only the filters change decisions, and the next heartbeats restore them.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;

use metadata::{MetadataImage, TopicNames};

use super::{hash, regex};
use crate::env::TopicFilter;

/// See the module's documentation.
#[derive(Clone, Debug, Default)]
pub(crate) struct Remembered {
    /// The [`fingerprint`] of the topics that were hashed last, and their hash.
    hashed: Option<(u64, i64)>,
    /// For each expression, the names that it was matched against, and those that matched.
    matched: BTreeMap<Arc<str>, (TopicNames, BTreeSet<Arc<str>>)>,
    /// For each expression, the filter of its last subscriber to send a heartbeat, as in Kafka.
    pub(crate) filters: BTreeMap<Arc<str>, Arc<dyn TopicFilter>>,
}

/// Groups are equal whatever they remember.
impl PartialEq for Remembered {
    fn eq(&self, _other: &Self) -> bool {
        true
    }
}

impl Eq for Remembered {}

impl Remembered {
    /// As [`hash::of_topics`], which looks at every partition.
    pub(crate) fn hash_of(&mut self, names: &BTreeSet<&Arc<str>>, image: &MetadataImage) -> i64 {
        let now = fingerprint(names, image);
        let known = self.hashed.filter(|(then, _)| *then == now);
        let hashed = known.unwrap_or_else(|| (now, hash::of_topics(names.iter().copied(), image)));
        self.hashed.insert(hashed).1
    }

    /// The names of all topics that match. An expression that does not compile matches nothing: it was refused when a
    /// member brought it, so it can only come from a log that another server wrote.
    pub(crate) fn matching(
        &mut self,
        expression: &Arc<str>,
        image: &MetadataImage,
    ) -> &BTreeSet<Arc<str>> {
        let (before, matching) = self.matched.entry(Arc::clone(expression)).or_default();
        let now = image.topic_names();
        if now.since(before).next().is_some()
            && let Ok(regex) = regex::compile(expression)
        {
            for (name, has_come) in now.since(before) {
                if !has_come {
                    matching.remove(name);
                } else if regex.is_match(name.as_bytes()) {
                    matching.insert(Arc::clone(name));
                }
            }
        }
        *before = now;
        matching
    }

    /// No member subscribes the expression any more.
    pub(crate) fn forget(&mut self, expression: &str) {
        self.matched.remove(expression);
        self.filters.remove(expression);
    }
}

/// Changes with all that the hash depends on, and looks at no partition.
fn fingerprint(names: &BTreeSet<&Arc<str>>, image: &MetadataImage) -> u64 {
    let mut hasher = DefaultHasher::new();
    for topic in names.iter().filter_map(|name| image.topic(name)) {
        (topic.id(), topic.name(), topic.placement()).hash(&mut hasher);
    }
    for broker in image.brokers() {
        (broker.id, &broker.rack).hash(&mut hasher);
    }
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use metadata::{MetadataRecord, replay, v1};

    use super::*;

    fn topic(id: u8, name: &str) -> MetadataRecord {
        v1::Topic {
            name: name.to_owned(),
            topic_id: vec![id; 16].into(),
            ..v1::Topic::default()
        }
        .into()
    }

    fn broker(broker_id: i32, rack: &str) -> MetadataRecord {
        v1::RegisterBroker {
            broker_id,
            incarnation: vec![1; 16].into(),
            rack: Some(rack.to_owned()),
            ..v1::RegisterBroker::default()
        }
        .into()
    }

    #[test]
    fn what_is_remembered_is_what_would_be_worked_out_anew() {
        let topic_id = || vec![1; 16].into();
        let partition = |index| v1::Partition {
            topic_id: topic_id(),
            index,
            replicas: vec![1],
            isr: vec![1],
            ..v1::Partition::default()
        };
        let grown = v1::PartitionChange {
            topic_id: topic_id(),
            partition_epoch: 1,
            replicas: Some(v1::NodeList { nodes: vec![1, 2] }),
            ..v1::PartitionChange::default()
        };
        let removed = v1::RemoveTopic {
            topic_id: topic_id(),
        };
        let entries: [Vec<MetadataRecord>; 7] = [
            vec![broker(1, "x"), broker(2, "y"), topic(1, "a"), topic(2, "b")],
            vec![partition(0).into()],
            vec![grown.into()],
            vec![broker(2, "z"), topic(3, "ab")],
            vec![partition(1).into()],
            vec![removed.into()],
            vec![topic(4, "a")],
        ];
        let (name, expression) = (Arc::from("a"), Arc::from("a.*"));
        let (names, mut kept) = (BTreeSet::from([&name]), Remembered::default());
        let (mut image, mut hashes) = (MetadataImage::empty(), BTreeSet::new());
        for records in entries {
            image = replay(&image, image.offset() + 1, &records).unwrap().0;
            let hash = kept.hash_of(&names, &image);
            assert_eq!(hash, hash::of_topics([&name], &image));
            assert!(hashes.insert(hash), "each entry changes it");
            let all = image.topics().map(|it| Arc::clone(it.name()));
            let expected: BTreeSet<_> = all.filter(|it| it.starts_with('a')).collect();
            assert_eq!(*kept.matching(&expression, &image), expected);
        }
    }
}
