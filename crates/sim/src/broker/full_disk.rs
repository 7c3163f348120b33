//! Full disks.
//!
//! ```text
//!  a write fails ─► full: asks to be fenced, so that others lead; refuses to follow
//!  old records or a topic go, or an operator frees space ─► not full: comes back, and catches up
//! ```
//!
//! Only records need space, and the leader epochs that are written before a broker leads. Other
//! files are so small that they fit, since a log that is closed gives back what it had reserved.

use std::time::Duration;

use types::NodeId;

use super::former::id_of;
use crate::event::{FaultEnd, SimEvent};
use crate::plan::topic_number;
use crate::say;
use crate::world::SimWorld;

impl SimWorld {
    /// Something else takes the rest of the broker's disk. Only the broker itself makes room there, unless it
    /// `lasts` no longer.
    pub fn fill_disk(&mut self, node: NodeId, lasts: Option<Duration>) {
        let Some(machine) = self.machines.get_mut(&node) else {
            return;
        };
        if !machine.fill() {
            return say!(self, node, "has too little on its disk to be short of room");
        }
        if let Some(lasts) = lasts {
            self.queue
                .push(self.now + lasts, SimEvent::Heal(FaultEnd::Room(node)));
        }
    }

    /// An operator makes room on the broker's disk.
    pub fn free_disk_space(&mut self, node: NodeId) {
        if let Some(machine) = self.machines.get_mut(&node) {
            machine.free_disk_space();
        }
    }

    /// Whether so many more records fit on the broker's disk.
    #[must_use]
    pub fn fits(&self, id: NodeId, count: usize) -> bool {
        let machine = self.machines.get(&id);
        machine.is_none_or(|machine| machine.fits(count))
    }

    /// A write failed for want of room.
    pub fn on_failed_write(&mut self, id: NodeId) {
        let broker = self.broker(id);
        if !std::mem::replace(&mut broker.is_full, true) {
            say!(self, id, "has no room left on its disk");
        }
    }

    /// Looks whether there is room again, and leads what it could not.
    pub fn check_free_space(&mut self, id: NodeId) {
        let has_room = self.machines.get(&id).is_none_or(|it| it.has_free_space());
        let broker = self.broker(id);
        if has_room && std::mem::take(&mut broker.is_full) {
            say!(self, id, "has room on its disk again");
        }
        let unled = std::mem::take(&mut self.broker(id).unled);
        let image = self.broker(id).image.clone();
        for key in unled {
            let Some(topic) = image.topic_by_id(key.0) else {
                continue;
            };
            if let Some(partition) = topic.partition(key.1) {
                let min_isr =
                    image.min_insync_replicas(topic.name(), partition.replication_factor());
                self.assign(id, key, topic_number(topic.name()), partition, min_isr);
            }
        }
    }

    /// Whether others should do this broker's work: it cannot write, and the cluster does without it.
    #[must_use]
    pub fn wants_fencing(&self, id: NodeId) -> bool {
        let broker = self.brokers.get(&id);
        broker.is_some_and(|broker| broker.is_full && broker.image.can_spare(id_of(id)))
    }
}
