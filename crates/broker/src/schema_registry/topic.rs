//! The topic `_schemas`: how it is created, and what it must be like before it is written to.

use std::sync::Arc;

use metadata::MetadataImage;
use protocol::Str;
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig};
use registry::TOPIC;

use crate::auto_create;
use crate::state::BrokerState;

const REPLICAS_MAX: usize = 3;
/// A schema that is lost makes all its records unreadable, and schemas are written seldom: each is synced to disk.
const CONFIGS: [(&str, &str); 3] = [
    ("cleanup.policy", "compact"),
    ("flush.messages", "1"),
    ("unclean.leader.election.enable", "false"),
];

/// Sets its creation going, unless it is there. Brokers that are down get their replicas, too, and the controller adds
/// more as brokers join.
pub(super) fn create(state: &Arc<BrokerState>) {
    let image = state.core.image();
    if image.topic(TOPIC).is_some() {
        return;
    }
    let replica_count = image.brokers().count().clamp(1, REPLICAS_MAX);
    let configs = CONFIGS.map(|(name, value)| CreatableTopicConfig {
        name: Str::from_static(name),
        value: Some(Str::from_static(value)),
    });
    let topic = |name: &Str| CreatableTopic {
        name: name.clone(),
        num_partitions: 1,
        replication_factor: i16::try_from(replica_count).unwrap_or(1),
        configs: configs.to_vec(),
        ..CreatableTopic::default()
    };
    auto_create::begin(
        &state.auto_create,
        vec![Str::from_static(TOPIC)],
        topic,
        auto_create::as_broker,
    );
}

/// Why the topic, which a user may have created, would lose schemas.
pub(super) fn flaw(state: &BrokerState, image: &MetadataImage) -> Option<String> {
    let config = state.core.topic_config(image, TOPIC);
    if config.cleanup_delete {
        let remedy = format!("kcli config set topic/{TOPIC} cleanup.policy=compact");
        return Some(format!(
            "{TOPIC} deletes old records, and would lose schemas: {remedy}"
        ));
    }
    let has_second = image
        .topic(TOPIC)
        .and_then(|it| image.partition(it.id(), 1))
        .is_some();
    has_second.then(|| format!("{TOPIC} has to have one partition"))
}
