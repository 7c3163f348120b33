//! Caches a group's metadata hash and regex matches, which are recomputed only for topics that have
//! changed. It is in no record. Only the filters change decisions, and the next heartbeats restore them.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;

use metadata::{MetadataImage, TopicNames};
use patterns::{CompiledPattern, PatternBudget, PatternSyntax};

use super::hash;
use crate::env::DescribableTopics;

/// The budget for one slice of matching, which runs on a thread that serves clients. It covers some 40,000 topics.
const SLICE_STEPS: usize = 300_000;

/// Compiles a `SubscribedTopicRegex`.
pub(super) fn compile(
    expression: &str,
    budget: &mut PatternBudget,
) -> patterns::Result<CompiledPattern> {
    CompiledPattern::compile(expression, PatternSyntax::Re2, budget)
}

/// How far an expression has been matched against the cluster's topics.
#[derive(Clone, Debug, Default)]
struct MatchProgress {
    /// The topics at the last call. Each has been matched or is in `pending`.
    seen: TopicNames,
    pending: Vec<Arc<str>>,
    matching: BTreeSet<Arc<str>>,
}

impl MatchProgress {
    /// Matches pending names until the budget of a slice is used up. Returns the steps that it has spent.
    fn match_slice(&mut self, pattern: &CompiledPattern) -> usize {
        let (mut matcher, mut budget) = (pattern.matcher(), PatternBudget::new(SLICE_STEPS));
        let count = self.pending.len();
        while let Some(name) = self.pending.pop() {
            match matcher.is_match(&name, &mut budget) {
                Ok(true) => drop(self.matching.insert(name)),
                Ok(false) => {}
                Err(_too_costly) => {
                    // A name that needs more than a whole slice counts as not matching, or the pass would never end.
                    if self.pending.len() + 1 < count {
                        self.pending.push(name);
                    }
                    break;
                }
            }
        }
        SLICE_STEPS - budget.left()
    }
}

/// The values that a group derives from the cluster's topics.
#[derive(Clone, Debug, Default)]
pub(crate) struct SubscribedTopicCache {
    /// The [`fingerprint`] of the topics that were hashed last, and their hash.
    hashed: Option<(u64, i64)>,
    /// By expression.
    matched: BTreeMap<Arc<str>, MatchProgress>,
    /// For each expression, the filter of its last subscriber to send a heartbeat, as in Kafka.
    pub(crate) filters: BTreeMap<Arc<str>, Arc<dyn DescribableTopics>>,
    /// The index of the expression with which the next step of matching begins. The expressions take turns, so that a
    /// costly one cannot starve those after it.
    pub(crate) next_expression_index: usize,
}

/// Groups are equal whatever they remember.
impl PartialEq for SubscribedTopicCache {
    fn eq(&self, _other: &Self) -> bool {
        true
    }
}

impl Eq for SubscribedTopicCache {}

impl SubscribedTopicCache {
    /// As [`hash::of_topics`], which looks at every partition.
    pub(crate) fn hash_of(&mut self, names: &BTreeSet<&Arc<str>>, image: &MetadataImage) -> i64 {
        let now = fingerprint(names, image);
        let known = self.hashed.filter(|(then, _)| *then == now);
        let hashed = known.unwrap_or_else(|| (now, hash::of_topics(names.iter().copied(), image)));
        self.hashed.insert(hashed).1
    }

    /// Matches one slice of the topics that are new to the expression. Returns the names of all topics that match, or `None`
    /// if some are left for the next call; and the steps that were spent.
    ///
    /// An expression that does not compile was accepted by another version or by Kafka. It keeps its `stored` topics.
    pub(crate) fn matching(
        &mut self,
        expression: &Arc<str>,
        compiled: Option<CompiledPattern>,
        image: &MetadataImage,
        stored: Option<&BTreeSet<Arc<str>>>,
    ) -> (Option<&BTreeSet<Arc<str>>>, usize) {
        let progress = self.matched.entry(Arc::clone(expression)).or_default();
        let (now, mut has_lost_topics) = (image.topic_names(), false);
        for (name, has_come) in now.since(&progress.seen) {
            if has_come {
                progress.pending.push(Arc::clone(name));
            } else {
                progress.matching.remove(name);
                has_lost_topics = true;
            }
        }
        progress.seen = now;
        if has_lost_topics {
            progress.pending.retain(|name| image.topic(name).is_some());
        }
        let mut steps = 0;
        if !progress.pending.is_empty() {
            let mut budget = PatternBudget::for_request();
            if let Some(pattern) = compiled.or_else(|| compile(expression, &mut budget).ok()) {
                steps = progress.match_slice(&pattern);
            } else {
                let is_stored = |name: &Arc<str>| stored.is_some_and(|names| names.contains(name));
                (progress.matching).extend(progress.pending.drain(..).filter(is_stored));
            }
            steps += PatternBudget::for_request().left() - budget.left();
        }
        if !progress.pending.is_empty() {
            return (None, steps);
        }
        progress.pending.shrink_to_fit();
        (Some(&progress.matching), steps)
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
    fn a_stored_expression_that_does_not_compile_keeps_its_topics() {
        let image = MetadataImage::empty();
        let records = [topic(1, "a"), topic(2, "b")];
        let image = replay(&image, image.offset() + 1, &records).unwrap().0;
        let stored = BTreeSet::from(["a".into(), "deleted".into()]);
        let mut kept = SubscribedTopicCache::default();
        let (matching, _) = kept.matching(&"a|b{900}{900}".into(), None, &image, Some(&stored));
        assert_eq!(matching, Some(&BTreeSet::from(["a".into()])));
    }

    #[test]
    fn a_pattern_that_is_passed_in_is_not_compiled_again() {
        let image = MetadataImage::empty();
        let image = replay(&image, image.offset() + 1, &[topic(1, "a")])
            .unwrap()
            .0;
        let (expression, mut budget) = (Arc::from("a|b{900}"), PatternBudget::for_request());
        let compiled = compile(&expression, &mut budget).unwrap();
        let compile_steps = PatternBudget::for_request().left() - budget.left();
        let steps = |compiled| {
            SubscribedTopicCache::default()
                .matching(&expression, compiled, &image, None)
                .1
        };
        assert_eq!(steps(Some(compiled)) + compile_steps, steps(None));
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
        let (names, mut kept) = (BTreeSet::from([&name]), SubscribedTopicCache::default());
        let (mut image, mut hashes) = (MetadataImage::empty(), BTreeSet::new());
        for records in entries {
            image = replay(&image, image.offset() + 1, &records).unwrap().0;
            let hash = kept.hash_of(&names, &image);
            assert_eq!(hash, hash::of_topics([&name], &image));
            assert!(hashes.insert(hash), "each entry changes it");
            let all = image.topics().map(|it| Arc::clone(it.name()));
            let expected: BTreeSet<_> = all.filter(|it| it.starts_with('a')).collect();
            assert_eq!(
                kept.matching(&expression, None, &image, None).0,
                Some(&expected)
            );
        }
    }
}
