//! Repairs damaged and lost segments from other replicas and the bucket: see [`storage::repair`]. One thread limits the load on the disks.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use replication::PartitionKey;
use storage::compact::CleaningAborted;
use storage::{RepairContext, RepairPiece, RepairRequest};
use tokio::runtime::Handle;
use tracing::warn;
use types::LeaderEpoch;
use types::{ExponentialBackoff, NodeId, Offset};

use crate::executor::threads::{StopSignal, ThreadGroup};
use crate::remote::{RemoteDeps, read_for_repair};
use crate::replica::repair_fetch::RepairFetcher;
use crate::state::BrokerState;

const INTERVAL: Duration = Duration::from_secs(1);
/// While no replica has the records, an attempt costs one request to each.
const UNAVAILABLE_BACKOFF: ExponentialBackoff = ExponentialBackoff::new(INTERVAL, BACKOFF_MAX);
const BACKOFF_MAX: Duration = Duration::from_secs(8);
/// An attempt that fails with an error may have written a whole segment.
const ERROR_BACKOFF: ExponentialBackoff =
    ExponentialBackoff::new(INTERVAL, Duration::from_mins(10));

#[derive(Debug)]
pub(crate) struct LogRepairThread {
    signal: Arc<StopSignal>,
    threads: ThreadGroup,
}

impl LogRepairThread {
    /// The requests will run on the caller's runtime.
    ///
    /// # Errors
    /// If the system cannot start a thread.
    pub(crate) fn start(state: &Arc<BrokerState>) -> io::Result<Self> {
        let started = Self {
            signal: Arc::default(),
            threads: ThreadGroup::new("repairer", 1),
        };
        let (state, signal, runtime) = (
            Arc::clone(state),
            Arc::clone(&started.signal),
            Handle::current(),
        );
        started
            .threads
            .start(move |_| run(&state, &runtime, &signal))?;
        Ok(started)
    }

    /// Ends the thread after its current read, and returns it to be joined.
    pub(crate) fn stop(&self) -> Vec<JoinHandle<()>> {
        self.signal.stop();
        self.threads.take()
    }
}

impl Drop for LogRepairThread {
    fn drop(&mut self) {
        self.signal.stop();
    }
}

fn run(state: &BrokerState, runtime: &Handle, signal: &StopSignal) {
    // When the next attempt is due, the backoff before it, and the partition's last accepted loss.
    let mut retries: BTreeMap<PartitionKey, (Duration, Duration, Option<LeaderEpoch>)> =
        BTreeMap::new();
    while signal.wait(INTERVAL).is_continue() {
        for key in state.core.failed_partitions.take_repairs() {
            retries.entry(key).or_default();
        }
        retries.retain(|key, (due, delay, accepted)| {
            let latest = (state.core.image().partition(key.0, key.1))
                .and_then(|known| known.accepted_loss_epoch);
            if std::mem::replace(accepted, latest) != latest {
                (*due, *delay) = (Duration::ZERO, Duration::ZERO);
            }
            if state.core.clock.monotonic() < *due {
                return true;
            }
            let Some(backoff) =
                repair_partition(state, runtime, signal, *key, *delay < BACKOFF_MAX)
            else {
                return false;
            };
            *delay = backoff.after(*delay);
            *due = state.core.clock.monotonic() + *delay;
            true
        });
    }
}

/// Makes one attempt, and returns the backoff if another one is needed. If it `is_patient`, it gives up no records while a
/// live replica has not responded. Blocks.
pub(crate) fn repair_partition(
    state: &BrokerState,
    runtime: &Handle,
    signal: &StopSignal,
    (topic_id, index): PartitionKey,
    is_patient: bool,
) -> Option<ExponentialBackoff> {
    let partition = &*state.core.partitions.get(topic_id, index)?;
    let image = Arc::clone(&state.core.image());
    let known = image.partition(topic_id, index)?;
    let is_source =
        |node: &NodeId| *node != state.core.node_id() && image.is_replica_live(known, *node);
    let sources = known.replicas.iter().copied().filter(is_source).collect();
    let missing = partition.integrity().missing;
    if state.core.is_on_failed_disk(partition) {
        return None;
    }
    if partition.awaits_repair(known.leader_epoch) {
        return Some(UNAVAILABLE_BACKOFF);
    }
    let fetcher = RepairFetcher {
        state: &state.replication,
        partition,
        runtime,
        signal,
    };
    let mut others = OtherReplicas {
        fetcher,
        sources,
        awaits_all: is_patient && known.accepted_loss_epoch.is_some(),
        is_incomplete: false,
        remote: &state.remote,
    };
    let result = storage::repair(partition.log(), &mut others);
    let has_responded =
        |node: NodeId| node == state.core.node_id() || others.sources.contains(&node);
    if result.is_ok() && known.leader.is_some_and(has_responded) {
        partition.on_repair_ended(&missing);
    }
    if let Err(CleaningAborted::Storage(error)) = result {
        warn!(partition = %partition.topic_partition(), %error, "cannot repair a segment");
        return Some(ERROR_BACKOFF);
    }
    let wants_repair = partition.log().lock().wants_repair();
    wants_repair.then_some(UNAVAILABLE_BACKOFF)
}

struct OtherReplicas<'a> {
    fetcher: RepairFetcher<'a>,
    /// The other replicas, beginning with the one that supplied the last piece.
    sources: VecDeque<NodeId>,
    /// Whether the attempt ends when a replica does not respond.
    awaits_all: bool,
    is_incomplete: bool,
    remote: &'a Arc<RemoteDeps>,
}

impl OtherReplicas<'_> {
    /// `None` if the bucket cannot be read.
    fn fetch_from_bucket(&self, request: RepairRequest) -> Option<RepairPiece> {
        let partition = self.fetcher.partition;
        let Some(pointer) = partition
            .tiered_state()
            .filter(|pointer| request.offset < pointer.end_offset && !pointer.is_empty())
        else {
            return Some(RepairPiece::NOTHING);
        };
        let read = read_for_repair(
            Arc::clone(self.remote),
            (*pointer, partition.key().1),
            request,
        );
        self.fetcher.wait_for(read)?.inspect_err(|error| warn!(partition = %partition.topic_partition(), %error, "cannot repair a segment from the bucket")).ok()
    }
}

impl RepairContext for OtherReplicas<'_> {
    fn fetch(&mut self, request: RepairRequest) -> RepairPiece {
        let mut lowest = Offset::MAX;
        for _ in 0..self.sources.len() {
            match self
                .sources
                .front()
                .and_then(|node| self.fetcher.fetch(*node, request))
            {
                Some(RepairPiece::Unavailable { until }) => {
                    lowest = lowest.min(until);
                    self.sources.rotate_left(1);
                }
                Some(batches) => {
                    self.fetcher.partition.on_repair_progress();
                    return batches;
                }
                // It would delay each piece by a timeout.
                None => {
                    self.sources.pop_front();
                    self.is_incomplete = true;
                }
            }
        }
        match self.fetch_from_bucket(request) {
            Some(RepairPiece::Unavailable { until }) => lowest = lowest.min(until),
            Some(batches) => return batches,
            // Records that the bucket may have are never given up.
            None => (self.awaits_all, self.is_incomplete) = (true, true),
        }
        RepairPiece::Unavailable { until: lowest }
    }

    fn is_stopped(&self) -> bool {
        (self.awaits_all && self.is_incomplete)
            || self.fetcher.signal.wait(Duration::ZERO).is_break()
    }
}
