//! Creates a coordinator's topic on first use.

use std::sync::Arc;

use protocol::Str;
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig};

use super::CoordinatorTopic;
use crate::auto_create;
use crate::state::BrokerState;

impl CoordinatorTopic {
    /// Starts to create the topic. It has few replicas in a small cluster, and the controller adds more as brokers join.
    pub(crate) fn start_creation(&self, state: &Arc<BrokerState>) {
        let segment_bytes = self.segment_bytes.to_string();
        let common = [
            ("compression.type", "producer"),
            ("segment.bytes", &*segment_bytes),
        ];
        let config = |&(name, value): &(&str, &str)| CreatableTopicConfig {
            name: name.into(),
            value: Some(value.into()),
        };
        let creatable = |name: &Str| CreatableTopic {
            name: name.clone(),
            num_partitions: self.partition_count,
            replication_factor: -1,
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
