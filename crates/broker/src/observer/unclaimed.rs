//! What becomes of the logs that were kept open because no replica was known to be complete: see [`crate::partition::unclaimed`].

use replication::PartitionKey;
use tracing::{error, warn};
use types::TopicId;

use crate::local_events;
use crate::state::BrokerState;

impl BrokerState {
    /// Another broker leads the partition: the log here is kept, and not used.
    pub(super) fn set_aside_unclaimed(&self, partition: PartitionKey) {
        let Some(name) = self.unclaimed.take(partition) else {
            return;
        };
        match self.log_dirs.set_aside_stray(&name) {
            Ok(offsets) => {
                warn!(partition = %name, ?offsets, "no partition of this broker; set aside");
                if let Some(event) = local_events::set_aside(self.node_id(), &name, &offsets) {
                    self.events.tell(event);
                }
            }
            Err(error) => error!(partition = %name, %error, "cannot set the log aside"),
        }
    }

    /// The topic was deleted.
    pub(super) fn delete_unclaimed(&self, topic_id: TopicId) {
        for name in self.unclaimed.take_topic(topic_id) {
            if let Err(error) = self.log_dirs.delete_log(&name) {
                warn!(partition = %name, %error, "cannot delete the log");
            }
        }
    }
}
