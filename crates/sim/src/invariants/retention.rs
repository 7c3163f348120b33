//! What retention deletes is old: by a clock that is right, or else by the one that its broker goes by.
//! Whose clock is ahead deletes too early, and cannot know it.

use types::{NodeId, Offset};

use crate::message::SimPartitionKey;
use crate::world::SimWorld;

/// Its name in reports.
pub const NAME: &str = "young records are kept";

impl SimWorld {
    /// A broker is about to delete what is below `start`, because it is old.
    pub fn check_retention(&mut self, id: NodeId, key: SimPartitionKey, start: Offset) {
        let Some(retention_ms) = self.plan.retention_ms else {
            return;
        };
        let now_ms = self.true_ms().max(self.wall_ms(id));
        let Some((_, log)) = self.replica(id, key) else {
            return;
        };
        let young = (log.start()..start)
            .filter_map(|offset| Some((offset, *log.get(offset)?)))
            .find(|(_, record)| now_ms - record.timestamp <= retention_ms);
        if let Some((offset, record)) = young {
            let age = now_ms - record.timestamp;
            let text = format!(
                "{id} deletes {} at offset {offset}, which is {age} ms old, and {retention_ms} ms are promised",
                record.value
            );
            self.violated(NAME, text);
        }
    }
}
