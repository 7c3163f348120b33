//! The followers of this broker, and the partitions that their connections have to check for
//! changes.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;
use replication::PartitionKey;
use rpc::replication::ReplicationLane;
use tokio::sync::Notify;
use types::NodeId;

use crate::gauges::ResponseWatch;
use crate::partition::{Partition, TaskWakeup};

/// A stream opens this many partitions in a millisecond or two. Its thread does other work in between.
const TOUCHED_PER_TURN: usize = 512;

/// One replication lane to a follower broker. It lives as long as this broker.
#[derive(Debug)]
pub(crate) struct FollowerPeer {
    pub(super) follower: NodeId,
    pub(super) lane: ReplicationLane,
    /// At most each partition once.
    touched: Mutex<HashMap<PartitionKey, Arc<Partition>>>,
    /// The size of `touched` when it last had only partitions that are led here.
    pruned_count: AtomicUsize,
    /// One task listens.
    pub(super) wakeup: Arc<TaskWakeup>,
    pub(super) responses: ResponseWatch,
}

impl FollowerPeer {
    fn new(follower: NodeId, lane: ReplicationLane) -> Arc<Self> {
        Arc::new(Self {
            follower,
            lane,
            touched: Mutex::default(),
            pruned_count: AtomicUsize::new(0),
            wakeup: Arc::default(),
            responses: ResponseWatch::default(),
        })
    }

    /// The connection has to look at the partition: it may have to be opened or closed.
    pub(crate) fn touch(&self, partition: Arc<Partition>) {
        self.touched.lock().insert(partition.key(), partition);
        self.wakeup.notify();
    }

    /// Takes some of the touched partitions. Also returns whether more remain.
    pub(super) fn take_touched(&self) -> (Vec<Arc<Partition>>, bool) {
        let mut touched = self.touched.lock();
        if touched.len() <= TOUCHED_PER_TURN {
            return (std::mem::take(&mut *touched).into_values().collect(), false);
        }
        let taken = touched.extract_if(|_, _| true).take(TOUCHED_PER_TURN);
        (taken.map(|(_, partition)| partition).collect(), true)
    }

    /// Whether something waits that is led here for this follower. Forgets the rest, unless that would cost each
    /// attempt to reach a dead follower a pass over all its partitions.
    pub(super) fn has_work(&self) -> bool {
        let mut touched = self.touched.lock();
        // The one place that asks partitions under this lock; no partition's lock is held around it.
        let is_led = |partition: &Arc<Partition>| partition.is_led_for(self.follower);
        let has_doubled = touched.len() > 2 * self.pruned_count.load(Ordering::Relaxed);
        if has_doubled || !touched.values().any(is_led) {
            touched.retain(|_, partition| is_led(partition));
            self.pruned_count.store(touched.len(), Ordering::Relaxed);
        }
        if touched.is_empty() {
            self.responses.clear();
        }
        !touched.is_empty()
    }
}

/// All followers.
#[derive(Debug, Default)]
pub(crate) struct FollowerPeers {
    lanes: Mutex<BTreeMap<(NodeId, ReplicationLane), Arc<FollowerPeer>>>,
    /// Lanes without a task.
    new: Mutex<Vec<Arc<FollowerPeer>>>,
    pub(super) wakeup: Notify,
}

impl FollowerPeers {
    /// The lane to a follower; its task starts if there is none.
    pub(crate) fn lane(&self, follower: NodeId, lane: ReplicationLane) -> Arc<FollowerPeer> {
        let mut lanes = self.lanes.lock();
        let found = lanes.entry((follower, lane)).or_insert_with(|| {
            let peer = FollowerPeer::new(follower, lane);
            self.new.lock().push(Arc::clone(&peer));
            self.wakeup.notify_one();
            peer
        });
        Arc::clone(found)
    }

    /// The lane, if it has ever been needed.
    fn existing_lane(&self, follower: NodeId, lane: ReplicationLane) -> Option<Arc<FollowerPeer>> {
        self.lanes.lock().get(&(follower, lane)).cloned()
    }

    /// See [`ResponseWatch::sample`]. The catch-up lane does not count, because quotas delay its acknowledgements.
    pub(crate) fn sample_responses(&self, follower: NodeId) -> bool {
        let sample = |lane| {
            self.existing_lane(follower, lane)
                .is_some_and(|peer| peer.responses.sample())
        };
        [ReplicationLane::Live, ReplicationLane::Bucket]
            .map(sample)
            .contains(&true)
    }

    pub(super) fn take_new(&self) -> Vec<Arc<FollowerPeer>> {
        std::mem::take(&mut *self.new.lock())
    }

    /// These brokers' registrations changed: connections to former ones end.
    pub(crate) fn on_brokers<'a>(&self, brokers: impl Iterator<Item = &'a NodeId>) {
        let lanes = self.lanes.lock();
        for broker in brokers {
            let of_broker = lanes.values().filter(|peer| peer.follower == *broker);
            of_broker.for_each(|peer| peer.wakeup.notify());
        }
    }
}

/// What one image changed for the followers: gathered, then told to all of them at once.
#[derive(Debug, Default)]
pub(crate) struct ChangedPartitions {
    partitions: BTreeMap<NodeId, Vec<Arc<Partition>>>,
}

impl ChangedPartitions {
    /// The partition is or was led here; these are its replicas.
    pub(crate) fn add(&mut self, local: NodeId, replicas: &[NodeId], partition: &Arc<Partition>) {
        for follower in replicas.iter().filter(|node| **node != local) {
            let touched = self.partitions.entry(*follower).or_default();
            touched.push(Arc::clone(partition));
        }
    }

    /// Tells the connections, after the image is there to be seen.
    pub(crate) fn notify_senders(self, peers: &FollowerPeers) {
        for (follower, partitions) in self.partitions {
            // The live lane passes on to the bucket lane what that should open, but cannot close it there.
            let bucket = peers.existing_lane(follower, ReplicationLane::Bucket);
            for peer in bucket
                .into_iter()
                .chain([peers.lane(follower, ReplicationLane::Live)])
            {
                let keyed = partitions
                    .iter()
                    .map(|partition| (partition.key(), Arc::clone(partition)));
                peer.touched.lock().extend(keyed);
                peer.wakeup.notify();
            }
        }
    }
}
