//! Durable topics: what is written is synced a while later, and counts from then on.

use types::NodeId;

use super::SendMarks;
use crate::event::SimTimer;
use crate::message::SimPartitionKey;
use crate::random::ms;
use crate::world::SimWorld;

impl SimWorld {
    /// The partition has more to sync, if its topic is durable.
    pub fn ask_sync(&mut self, id: NodeId, key: SimPartitionKey) {
        if !self.plan.is_durable {
            return;
        }
        let Some((replica, log)) = self.replica(id, key) else {
            return;
        };
        if log.durable_end() < log.end() && !replica.is_syncing {
            replica.is_syncing = true;
            self.set_timer(id, ms(4), SimTimer::Sync(key));
        }
    }

    /// A sync returns: what was written meanwhile is the next one's.
    pub fn on_sync(&mut self, id: NodeId, key: SimPartitionKey) {
        let Some((replica, log)) = self.replica(id, key) else {
            return;
        };
        replica.is_syncing = false;
        log.sync();
        let (durable, mut marks) = (log.durable_end(), SendMarks::new());
        let moved = replica.state.on_synced(durable, true, &mut marks);
        self.on_moved(id, key, moved, marks);
        self.acknowledge_late(id, key);
    }
}
