//! Disposes of unclaimed logs: see [`crate::partition::unclaimed`].

use replication::PartitionKey;
use tracing::{error, warn};
use types::TopicId;

use crate::local_events;
use crate::state::BrokerState;

impl BrokerState {
    /// Sets the local log aside, because another broker leads the partition.
    pub(super) fn set_aside_unclaimed(&self, partition: PartitionKey) {
        let Some(name) = self.replication.unclaimed.take(partition) else {
            return;
        };
        match self.core.log_dirs.set_aside_stray(&name) {
            Ok(offsets) => {
                warn!(
                    partition = %name, ?offsets,
                    "stray log set aside: this broker is not a replica of the partition"
                );
                if let Some(event) = local_events::set_aside(self.core.node_id(), &name, &offsets) {
                    self.core.events.record(event);
                }
            }
            Err(error) => error!(partition = %name, %error, "cannot set the log aside"),
        }
    }

    /// Deletes the unclaimed logs of a deleted topic.
    pub(super) fn delete_unclaimed(&self, topic_id: TopicId) {
        for name in self.replication.unclaimed.take_topic(topic_id) {
            if let Err(error) = self.core.log_dirs.delete_log(&name) {
                warn!(partition = %name, %error, "cannot delete the log");
            }
        }
    }
}
