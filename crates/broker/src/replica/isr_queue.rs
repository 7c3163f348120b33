//! The partitions whose ISR is to be looked at.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use replication::{IsrWatch, PartitionKey};
use tokio::sync::Notify;

use crate::partition::Partition;
use crate::partition::map::Partitions;

/// A twelfth of the partitions that rest is looked at every tenth turn, all of them within a minute: should a reason to wake
/// one have been forgotten, this finds it.
const RESTING_TURNS: usize = 10;
const RESTING_PARTS: usize = 12;

/// The partitions whose ISR should be looked at now. Each is in it once at most.
#[derive(Debug, Default)]
pub(crate) struct IsrQueue {
    /// Those that are looked at every time.
    pub(crate) watch: Arc<IsrWatch>,
    wanted: Mutex<Wanted>,
    pub(super) news: Notify,
}

#[derive(Debug, Default)]
struct Wanted {
    partitions: Vec<Arc<Partition>>,
    everything: bool,
    given_up: BTreeSet<PartitionKey>,
}

impl IsrQueue {
    /// A follower of the partition may join the ISR, or must leave it.
    pub(crate) fn add(&self, partition: &Arc<Partition>) {
        if partition.queue_isr() {
            self.wanted.lock().partitions.push(Arc::clone(partition));
            self.news.notify_one();
        }
    }

    /// Brokers came or went: which replicas may be in sync has changed wherever one can join or leave.
    pub(crate) fn add_all(&self) {
        self.wanted.lock().everything = true;
        self.news.notify_one();
    }

    /// This broker is to lead the partition and cannot: another one should.
    pub(crate) fn give_up(&self, partition: PartitionKey) {
        self.wanted.lock().given_up.insert(partition);
        self.news.notify_one();
    }

    /// What was given up since the last time.
    pub(crate) fn take_given_up(&self) -> Vec<PartitionKey> {
        let given_up = std::mem::take(&mut self.wanted.lock().given_up);
        given_up.into_iter().collect()
    }

    pub(super) fn take(&self, all: &Partitions, now: Duration) -> Vec<Arc<Partition>> {
        let (mut partitions, everything) = {
            let mut wanted = self.wanted.lock();
            let partitions = std::mem::take(&mut wanted.partitions);
            (partitions, std::mem::take(&mut wanted.everything))
        };
        if everything {
            partitions.extend(self.watched(all, now));
        }
        partitions
    }

    /// Those that do not rest.
    fn watched(&self, all: &Partitions, now: Duration) -> impl Iterator<Item = Arc<Partition>> {
        let watched = self.watch.begin_look(now).into_iter();
        watched.filter_map(|(topic_id, index)| all.get(topic_id, index))
    }

    /// What a turn looks at.
    pub(super) fn turn(
        &self,
        all: &Partitions,
        now: Duration,
        number: usize,
    ) -> Vec<Arc<Partition>> {
        let mut partitions: Vec<_> = self.watched(all, now).collect();
        if number.is_multiple_of(RESTING_TURNS) {
            let part = number / RESTING_TURNS % RESTING_PARTS;
            partitions.extend(all.every(RESTING_PARTS, part));
        }
        partitions
    }
}
