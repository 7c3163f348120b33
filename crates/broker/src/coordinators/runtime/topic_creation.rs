//! Creates a coordinator's topic on first use.

use std::sync::Arc;

use protocol::Str;
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig};

use super::CoordinatorTopic;
use crate::auto_create::{self, AutoTopicCreationManager};

impl CoordinatorTopic {
    /// Starts to create the topic. It has few replicas in a small cluster, and the controller adds more as brokers join.
    ///
    /// With a configured replication factor of 1 it starts with one replica, and works even if no other can ever catch up.
    pub(crate) fn start_creation(&self, state: &Arc<AutoTopicCreationManager>) {
        let segment_bytes = self.segment_bytes.to_string();
        let common = [
            ("compression.type", "producer"),
            ("segment.bytes", &*segment_bytes),
        ];
        let config = |&(name, value): &(&str, &str)| CreatableTopicConfig {
            name: name.into(),
            value: Some(value.into()),
        };
        let configured = state
            .core
            .config
            .properties
            .get(self.replication_factor_key);
        let is_unreplicated = configured.is_some_and(|factor| factor.trim().parse() == Ok(1));
        let creatable = |name: &Str| CreatableTopic {
            name: name.clone(),
            num_partitions: self.partition_count,
            replication_factor: if is_unreplicated { 1 } else { -1 },
            configs: self
                .cleanup_configs
                .iter()
                .chain(&common)
                .map(config)
                .collect(),
            ..CreatableTopic::default()
        };
        auto_create::begin(
            state,
            vec![Str::from_static(self.name)],
            creatable,
            auto_create::as_broker,
        );
    }
}
