//! Cluster-wide metrics. Only one broker exports them, so that a dashboard's sum counts them once.

use metadata::MetadataImage;
use metrics::names::cluster as names;
use metrics::{MetricsPage, SampleSubject};

use crate::state::BrokerState;

/// Whether this is the unfenced broker with the lowest id. Once its lease has expired, another broker may be.
pub(super) fn is_exported_here(state: &BrokerState, image: &MetadataImage) -> bool {
    let in_service = image.brokers().filter(|broker| !broker.fenced);
    in_service.map(|broker| broker.id).min() == Some(state.core.node_id())
        && state
            .core
            .lease
            .is_valid(&*state.core.clock, &state.core.metadata_cache)
}

/// Writes the brokers, and the first `topics_max` topics.
pub(super) fn write(page: &mut MetricsPage<'_>, image: &MetadataImage, topics_max: usize) {
    let in_service = || image.brokers().filter(|broker| !broker.fenced);
    page.one(&names::BROKERS, in_service().count());
    let mut samples = page.family(&names::BROKER_INFO);
    for broker in in_service() {
        let first = broker.listeners.first();
        let address = first.map_or_else(String::new, |it| format!("{}:{}", it.host, it.port));
        samples.add(&[broker.id.0.into(), address.as_str().into()], true);
    }
    let mut topics: Vec<_> = image.topics().take(topics_max).collect();
    topics.retain(|topic| page.may_see(SampleSubject::Topic(topic.name())));
    let mut samples = page.family(&names::PARTITIONS);
    for topic in topics {
        samples.add(&[(&**topic.name()).into()], topic.partition_count());
    }
}
