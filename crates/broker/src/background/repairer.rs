//! Repairs damaged and lost segments from other replicas: see [`storage::repair`]. One thread limits the load on the disks.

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
use types::{ExponentialBackoff, NodeId, Offset};

use crate::executor::threads::{StopSignal, ThreadGroup};
use crate::replica::repair_fetch::RepairFetcher;
use crate::state::BrokerState;

const INTERVAL: Duration = Duration::from_secs(1);
/// While no replica has the records, an attempt costs one request to each.
const UNAVAILABLE_BACKOFF: ExponentialBackoff =
    ExponentialBackoff::new(INTERVAL, Duration::from_secs(8));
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
    // When the next attempt is due, and the backoff before it.
    let mut retries: BTreeMap<PartitionKey, (Duration, Duration)> = BTreeMap::new();
    while signal.wait(INTERVAL).is_continue() {
        for key in state.core.failed_partitions.take_repairs() {
            retries.entry(key).or_default();
        }
        retries.retain(|key, (due, delay)| {
            if state.core.clock.monotonic() < *due {
                return true;
            }
            let Some(backoff) = repair_partition(state, runtime, signal, *key) else {
                return false;
            };
            *delay = backoff.after(*delay);
            *due = state.core.clock.monotonic() + *delay;
            true
        });
    }
}

/// Makes one attempt, and returns the backoff if another one is needed. Blocks.
pub(crate) fn repair_partition(
    state: &BrokerState,
    runtime: &Handle,
    signal: &StopSignal,
    (topic_id, index): PartitionKey,
) -> Option<ExponentialBackoff> {
    let partition = &*state.core.partitions.get(topic_id, index)?;
    let sources: VecDeque<_> = {
        let image = state.core.image();
        let known = image.partition(topic_id, index)?;
        let replicas = known.replicas.iter().copied();
        replicas
            .filter(|node| *node != state.core.node_id() && image.is_replica_live(known, *node))
            .collect()
    };
    let missing = partition.missing();
    if state.core.is_on_failed_disk(partition) {
        return None;
    }
    let fetcher = RepairFetcher {
        state: &state.replication,
        partition,
        runtime,
        signal,
    };
    // The correction of producer state needs no other replica.
    let can_repair = !sources.is_empty() || missing.is_empty();
    let mut others = OtherReplicas { fetcher, sources };
    let result = if can_repair {
        storage::repair(partition.log(), &mut others)
    } else {
        Ok(())
    };
    let image = state.core.image();
    // By unregistering a broker, the operator has given up its records.
    let has_responded = |node: &NodeId| {
        *node == state.core.node_id()
            || others.sources.contains(node)
            || image.broker(*node).is_none()
    };
    if result.is_ok()
        && let Some(known) = image.partition(topic_id, index)
        && known.leader.as_ref().is_some_and(has_responded)
    {
        let have_all_responded = known.replicas.iter().all(has_responded);
        if can_repair || have_all_responded {
            partition.on_repair_ended(&missing, have_all_responded);
        }
    }
    if let Err(CleaningAborted::Storage(error)) = result {
        warn!(partition = %partition.topic_partition(), %error, "cannot repair a segment");
        return Some(ERROR_BACKOFF);
    }
    let wants_repair = can_repair && partition.log().lock().wants_repair();
    wants_repair.then_some(UNAVAILABLE_BACKOFF)
}

struct OtherReplicas<'a> {
    fetcher: RepairFetcher<'a>,
    /// The other replicas, beginning with the one that supplied the last piece.
    sources: VecDeque<NodeId>,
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
                None => drop(self.sources.pop_front()),
            }
        }
        RepairPiece::Unavailable { until: lowest }
    }

    fn is_stopped(&self) -> bool {
        self.fetcher.signal.wait(Duration::ZERO).is_break()
    }

    fn checkpoint_clean_offset(&self) -> Result<(), storage::Error> {
        let RepairFetcher {
            state, partition, ..
        } = self.fetcher;
        state
            .core
            .log_dirs
            .checkpoint_clean_offset(partition.topic_partition())
    }
}
