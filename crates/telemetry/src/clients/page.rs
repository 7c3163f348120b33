//! What clients have pushed, as a part of `/metrics`.
//!
//! A client's name for a metric is the value of a label. As the name of a family it could pass for one of the broker's,
//! or be a gauge for one client and a counter for another.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;

use metrics::names::clients as names;
use metrics::{LabelValue, MetricsPage, MetricsSource, SampleSubject};

use super::ClientMetricsManager;

/// Resolves the topic labels in clients' metrics to the cluster's topics.
pub trait TelemetryTopics: Debug + Send + Sync {
    /// The topic whose name equals `label` once its dots are replaced by underscores. A cluster
    /// never has two such topics.
    fn behind(&self, label: &str) -> Option<Arc<str>>;
}

impl ClientMetricsManager {
    /// Java's clients write `pay.secret` as `pay_secret`, which no ACL of that topic matches. If the topic is deleted,
    /// such a label has no name to be checked by.
    fn may_show_topic(&self, page: &MetricsPage<'_>, label: &str) -> bool {
        let may_see = |name: &str| page.may_see(SampleSubject::Topic(name));
        if label.contains('_') && !label.contains('.') {
            return self.topics.behind(label).is_some_and(|it| may_see(&it));
        }
        may_see(label)
    }
}

impl MetricsSource for ClientMetricsManager {
    fn write(&self, page: &mut MetricsPage<'_>) {
        let mut state = self.state.lock();
        state.sweep(self.clock.monotonic());
        let (instance_count, counts) = (state.instances.instance_count(), state.counts);
        let pushed = state
            .instances
            .instances()
            .filter(|it| !it.values.is_empty());
        let pushed = pushed.map(|it| (Arc::clone(&it.who), Arc::clone(&it.values)));
        let pushed: Vec<_> = pushed.collect();
        drop(state);

        page.one(&names::INSTANCES, instance_count);
        page.one(&names::PUSHES, counts.pushes);
        page.one(&names::REFUSED, counts.refused);
        page.one(&names::DROPPED, counts.dropped);

        let (mut topics, mut groups) = (BTreeMap::from([("", true)]), BTreeMap::from([("", true)]));
        for series in pushed.iter().flat_map(|(_, values)| values.keys()) {
            let (topic, group) = (&*series.topic, &*series.group);
            topics
                .entry(topic)
                .or_insert_with(|| self.may_show_topic(page, topic));
            groups
                .entry(group)
                .or_insert_with(|| page.may_see(SampleSubject::Group(group)));
        }
        for (family, is_total) in [(&names::VALUE, false), (&names::TOTAL, true)] {
            let mut samples = page.family(family);
            for (who, values) in &pushed {
                let id = who.id.to_string();
                let shown = values.iter().filter(|(it, _)| {
                    it.is_total == is_total && topics[&*it.topic] && groups[&*it.group]
                });
                for (series, value) in shown {
                    let labels = [
                        &series.name,
                        &who.user,
                        &who.client_id,
                        &id,
                        &who.software.name,
                        &series.group,
                        &series.topic,
                        &series.attributes,
                    ];
                    samples.add(&labels.map(|text| LabelValue::Text(text)), *value);
                }
            }
        }
    }
}
