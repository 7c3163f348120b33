//! The registry's state on the leader of its topic: what the log says up to the high watermark, and nothing else.
//!
//! Other writers, such as a mirror, may append to the topic. So the state is never changed by a decision, only by replay.

use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use registry::State;
use tokio::sync::Semaphore;
use tracing::debug;
use types::{LeaderEpoch, Offset};

use crate::coordinators::runtime::LoadError;
use crate::executor::workers::Workers;
use crate::partition::{DECOMPRESSED_BYTES_MAX, Partition};

/// Calls that may wait for the thread.
const JOBS_MAX: usize = 4096;
const CHUNK_BYTES: usize = 1 << 20;
/// What other writers have appended is replayed at the next call. If that is later than this, compaction may have removed
/// a tombstone meanwhile, so all is read again.
const BEHIND_MAX: Duration = Duration::from_mins(1);

/// What a broker needs to host the registry. Shared.
#[derive(Debug)]
pub(crate) struct SchemaHost {
    /// One, so that calls are decided in turn, and no schema takes time from the threads that serve clients.
    pub(crate) thread: Workers,
    /// One change at a time, from its decision to its commit.
    pub(super) changing: Semaphore,
    /// Only that thread locks it.
    pub(super) loaded: Mutex<Option<Loaded>>,
}

impl Default for SchemaHost {
    fn default() -> Self {
        Self {
            thread: Workers::new("registry", 1, JOBS_MAX),
            changing: Semaphore::new(1),
            loaded: Mutex::default(),
        }
    }
}

/// The state of one time as leader.
#[derive(Debug)]
pub(super) struct Loaded {
    partition: Weak<Partition>,
    pub(super) led_since: LeaderEpoch,
    /// Where the log ended when this began. A former leader may have committed up to here.
    first_end_offset: Offset,
    /// Exclusive.
    pub(super) replayed: Offset,
    /// Monotonic.
    replayed_at: Duration,
    pub(super) state: State,
}

impl Loaded {
    /// The former state or a new one, with all that is committed.
    pub(super) fn catch_up(
        former: Option<Self>,
        partition: &Arc<Partition>,
        led_since: LeaderEpoch,
        now: Duration,
    ) -> Result<Self, LoadError> {
        let former = former.filter(|it| {
            it.led_since == led_since && it.partition.as_ptr() == Arc::as_ptr(partition)
        });
        let mut loaded = former.unwrap_or_else(|| Self {
            partition: Arc::downgrade(partition),
            led_since,
            first_end_offset: partition.log().lock().log_end_offset(),
            replayed: 0,
            replayed_at: now,
            state: State::default(),
        });
        let high_watermark = partition.high_watermark();
        if high_watermark > loaded.replayed && now > loaded.replayed_at + BEHIND_MAX {
            (loaded.replayed, loaded.state) = (0, State::default());
        }
        partition.scan(
            loaded.replayed..high_watermark,
            CHUNK_BYTES,
            |batch, from| {
                if batch.header.is_control() {
                    return Ok(());
                }
                for record in batch.records(DECOMPRESSED_BYTES_MAX)? {
                    let record = record?;
                    let offset = batch.header.offset_at(record.offset_delta);
                    if offset >= from
                        && !loaded
                            .state
                            .replay(&record.key.unwrap_or_default(), record.value.as_deref())
                    {
                        debug!(offset, "the schema registry skips a record of its topic");
                    }
                }
                Ok::<_, LoadError>(())
            },
        )?;
        (loaded.replayed, loaded.replayed_at) = (loaded.replayed.max(high_watermark), now);
        Ok(loaded)
    }

    /// Whether it has all that former leaders have acknowledged.
    pub(super) fn is_complete(&self) -> bool {
        self.replayed >= self.first_end_offset
    }
}
