//! All shards of one coordinator on this broker.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use coordinator::Now;
use parking_lot::RwLock;
use types::{Clock, PartitionIndex};

use super::alarm::Alarm;
use super::hosted::{Coordinator, Hosted};
use super::load_queue::LoadQueue;
use crate::executor::workers::Workers;
use crate::metadata_cache::MetadataCache;
use crate::metadata_cache::lease::Lease;
use crate::partition::{HighWatermarkListener, Partition};

/// The parts of the broker that coordinators use.
#[derive(Clone)]
pub(crate) struct Surroundings {
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) metadata_cache: Arc<MetadataCache>,
    pub(crate) lease: Arc<Lease>,
    pub(crate) workers: Arc<Workers>,
}

impl Surroundings {
    pub(crate) fn now(&self) -> Now {
        Now {
            monotonic: self.clock.monotonic(),
            wall_ms: self.clock.wall_ms(),
        }
    }

    /// Whether no other broker can lead the partition by now without this one knowing.
    pub(crate) fn surely_leads(&self, partition: &Partition) -> bool {
        self.lease.is_valid(&*self.clock, &self.metadata_cache) && !partition.stands_aside()
    }
}

/// The shards of one coordinator, which owns this. Shared.
pub(crate) struct Shards<C: Coordinator> {
    pub(super) coordinator: Weak<C>,
    pub(crate) broker: Surroundings,
    pub(super) by_index: RwLock<BTreeMap<PartitionIndex, Arc<Hosted<C>>>>,
    pub(super) loads: LoadQueue<Hosted<C>>,
    pub(super) alarm: Alarm,
    /// The broker is about to leave. Set once, before the shards are ended.
    is_closed: AtomicBool,
}

impl<C: Coordinator> fmt::Debug for Shards<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Shards")
            .field("count", &self.by_index.read().len())
            .finish_non_exhaustive()
    }
}

impl<C: Coordinator> Shards<C> {
    pub(crate) fn new(coordinator: Weak<C>, broker: Surroundings) -> Self {
        Self {
            coordinator,
            broker,
            by_index: RwLock::default(),
            loads: LoadQueue::new(),
            alarm: Alarm::default(),
            is_closed: AtomicBool::new(false),
        }
    }

    /// The broker is about to leave: clients that wait or ask are sent to look elsewhere.
    ///
    /// This comes before leadership is given up. Else another broker might already take commits while this
    /// one, which has not heard of that yet, still answers with what it knows.
    pub(crate) fn close(&self) {
        self.is_closed.store(true, Ordering::SeqCst);
        self.end(self.all());
    }

    pub(super) fn end(&self, shards: Vec<Arc<Hosted<C>>>) {
        if let Some(coordinator) = self.coordinator.upgrade() {
            shards.iter().for_each(|hosted| hosted.end(&coordinator));
        }
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::SeqCst)
    }

    /// What the controller decided about a partition has been taken up. If this broker begins to lead one of the
    /// coordinator's by that, it is loaded.
    pub(crate) fn on_assigned(&self, partition: &Arc<Partition>) {
        if *partition.topic_partition().topic != *C::TOPIC {
            return;
        }
        let index = partition.topic_partition().partition;
        let Some(led_since) = partition.led_since() else {
            // One whose turn to be loaded has not come yet did not look on, and heard of nothing.
            let known = self.by_index.read().get(&index).cloned();
            if let Some(hosted) = known.filter(|it| Arc::ptr_eq(&it.partition, partition)) {
                hosted.on_resigned();
            }
            return;
        };
        let hosted = {
            let mut shards = self.by_index.write();
            if self.is_closed() {
                return;
            }
            let known = shards.get(&index);
            if known.is_some_and(|hosted| hosted.is_of(partition, led_since)) {
                return;
            }
            let hosted = Hosted::new(self.coordinator.clone(), Arc::clone(partition), led_since);
            shards.insert(index, Arc::clone(&hosted));
            hosted
        };
        // One of an older epoch was told that it is over, and ends by itself.
        self.load_soon(Some(hosted));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_index.read().is_empty()
    }

    pub(crate) fn all(&self) -> Vec<Arc<Hosted<C>>> {
        self.by_index.read().values().cloned().collect()
    }

    /// The shard of that partition, if it is here and the broker is not about to leave.
    pub(crate) fn get(&self, index: PartitionIndex) -> Option<Arc<Hosted<C>>> {
        let hosted = self.by_index.read().get(&index).cloned();
        hosted.filter(|_| !self.is_closed())
    }
}
