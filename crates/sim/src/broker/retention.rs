//! Old records go, by the clock of each broker; and clocks that are wrong for a while.
//!
//! Followers delete by themselves, as leaders do. Topics let in records of any timestamp, so that a leader
//! whose clock is behind goes on taking them.

use std::time::Duration;

use types::{NodeId, Offset, TimestampMs};

use crate::event::{FaultEnd, SimEvent};
use crate::message::SimPartitionKey;
use crate::say;
use crate::transaction::is_internal;
use crate::world::SimWorld;

/// What clocks show when the world begins.
const BEGINNING: TimestampMs = 1_800_000_000_000;

impl SimWorld {
    /// The time, as a clock shows it that is right.
    #[must_use]
    pub fn true_ms(&self) -> TimestampMs {
        BEGINNING + i64::try_from(self.now.as_millis()).unwrap_or(0)
    }

    /// The time, as the clock of that broker's machine shows it.
    #[must_use]
    pub fn wall_ms(&self, id: NodeId) -> TimestampMs {
        self.true_ms() + self.wrong_clocks.get(&id).copied().unwrap_or(0)
    }

    /// The broker's clock is wrong from now on. One that is wrong already stays as it is: it would look as if
    /// time had passed that has not, which cannot be told from time that has.
    pub fn set_clock_wrong(&mut self, node: NodeId, off_ms: i64, lasts: Duration) {
        if self.wrong_clocks.contains_key(&node) {
            return say!(self, node, "has a wrong clock already");
        }
        self.wrong_clocks.insert(node, off_ms);
        self.queue
            .push(self.now + lasts, SimEvent::Heal(FaultEnd::Clock(node)));
    }

    /// An operator sets the broker's clock.
    pub fn set_clock_right(&mut self, node: NodeId) {
        self.wrong_clocks.remove(&node);
        say!(self, node, "has the right time again");
    }

    /// Deletes what is older than `retention.ms`, in all logs but those of the coordinators.
    pub fn apply_retention(&mut self, id: NodeId) {
        let Some(retention_ms) = self.plan.retention_ms else {
            return;
        };
        let now_ms = self.wall_ms(id);
        let replicas = self.broker(id).replicas.iter();
        let keys = replicas.filter(|(_, replica)| !is_internal(replica.place.0));
        let keys: Vec<SimPartitionKey> = keys.map(|(key, _)| *key).collect();
        for key in keys {
            let Some((replica, log)) = self.replica(id, key) else {
                continue;
            };
            let start =
                log.start_after_retention(replica.state.high_watermark(), retention_ms, now_ms);
            if start > log.start() {
                self.delete_below(id, key, start);
            }
        }
    }

    fn delete_below(&mut self, id: NodeId, key: SimPartitionKey, start: Offset) {
        self.check_retention(id, key, start);
        self.truth.on_deleted(key, start);
        if let Some((_, log)) = self.replica(id, key) {
            log.raise_start(start);
        }
        say!(self, id, "keeps {} from {start} on", self.name(key));
        self.on_log_start(id, key);
    }
}
