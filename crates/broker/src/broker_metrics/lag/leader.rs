//! The leader's side of a lag measurement: high watermarks, and the timestamps of the records at committed offsets.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use rpc::lag::{End, LagPosition, PartitionEndSource, PartitionEndsFuture};
use rpc::replication::IncarnationToken;
use storage::LogReader;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use types::{Offset, TimestampMs};

use crate::executor::workers::run_blocking;
use crate::remote::read::estimate_timestamp;
use crate::state::BrokerState;

/// The most timestamps read for one request. Each costs an index lookup and a read of the log.
const TIMESTAMPS_MAX: usize = 500;
/// No further timestamp is read after this time.
const READING_MAX: Duration = Duration::from_millis(400);
/// How long timestamps are waited for, so that a disk that hangs does not cost the coordinator the high watermarks.
const TIMESTAMPS_WITHIN: Duration = Duration::from_millis(700);

/// Serves lag requests from the group coordinators on other brokers.
#[derive(Debug)]
pub(crate) struct LeaderLagService(pub(crate) Arc<BrokerState>);

impl PartitionEndSource for LeaderLagService {
    fn ends(
        &self,
        token: IncarnationToken,
        positions: Vec<LagPosition>,
    ) -> Option<PartitionEndsFuture> {
        let own = self
            .0
            .core
            .image()
            .broker(self.0.core.node_id())?
            .incarnation;
        let ends = ends(Arc::clone(&self.0), positions);
        (token == IncarnationToken::of(own)).then(|| Box::pin(ends) as PartitionEndsFuture)
    }
}

/// A timestamp to read.
struct Wanted {
    /// The index in the request's positions.
    index: usize,
    lag: i64,
    offset: Offset,
    reader: LogReader,
}

/// One end for each position; none at all if the broker stops.
///
/// # Cancel safety
/// Cancel-safe.
pub(super) async fn ends(state: Arc<BrokerState>, positions: Vec<LagPosition>) -> Vec<End> {
    let (lags, own) = (&state.metrics.lags, Arc::clone(&state));
    let looked = on_thread(&lags.looking, move || high_watermarks(&own, &positions));
    let (mut ends, wanted) = looked.await.unwrap_or_default();
    if wanted.is_empty() {
        return ends;
    }
    let (clock, until) = (
        Arc::clone(&state.core.clock),
        state.core.clock.monotonic() + READING_MAX,
    );
    let read = on_thread(&lags.reading, move || {
        let in_time = wanted.iter().take_while(|_| clock.monotonic() <= until);
        in_time
            .map(|it| (it.index, it.timestamp()))
            .collect::<Vec<_>>()
    });
    let read = timeout(TIMESTAMPS_WITHIN, read).await.ok().flatten();
    for (index, timestamp_ms) in read.unwrap_or_default() {
        ends[index].timestamp_ms = timestamp_ms;
    }
    ends
}

/// The thread holds the permit, because it keeps running after the caller has timed out.
async fn on_thread<T: Send + 'static>(
    threads: &Arc<Semaphore>,
    work: impl FnOnce() -> T + Send + 'static,
) -> Option<T> {
    let permit = Arc::clone(threads).acquire_owned().await.ok()?;
    let done = run_blocking(move || {
        let _permit = permit;
        work()
    });
    done.await.ok()
}

/// Ends without timestamps, and the timestamps to read, those of the largest lags first.
fn high_watermarks(state: &BrokerState, positions: &[LagPosition]) -> (Vec<End>, Vec<Wanted>) {
    let mut ends = vec![End::default(); positions.len()];
    let mut wanted = Vec::new();
    // Many groups may read a partition whose lock is not free: it is waited for once.
    let mut seen = HashMap::new();
    for (index, position) in positions.iter().enumerate() {
        let end = seen
            .entry((position.topic_id, position.partition))
            .or_insert_with(|| {
                let partition = state
                    .core
                    .partitions
                    .get(position.topic_id, position.partition);
                let partition =
                    partition.filter(|partition| !state.core.is_on_failed_disk(partition))?;
                Some((partition.led_end()?, partition.tiered_pointer()))
            });
        let Some(((high_watermark, reader), pointer)) = end else {
            continue;
        };
        ends[index].high_watermark = Some(*high_watermark);
        let lag = high_watermark.saturating_sub(position.offset);
        if !position.wants_timestamp || lag <= 0 {
            continue;
        }
        let offset = position
            .offset
            .max(pointer.as_ref().map_or(0, |pointer| pointer.start_offset));
        if let Some(pointer) = pointer
            && offset < reader.log_start_offset()
        {
            ends[index].timestamp_ms =
                estimate_timestamp(&state.remote, pointer, position.partition, offset);
        } else {
            wanted.push(Wanted {
                index,
                lag,
                offset,
                reader: reader.clone(),
            });
        }
    }
    wanted.sort_by_key(|it| Reverse(it.lag));
    wanted.truncate(TIMESTAMPS_MAX);
    (ends, wanted)
}

impl Wanted {
    /// A log that cannot be read is reported when a consumer fetches from it.
    fn timestamp(&self) -> Option<TimestampMs> {
        self.reader.batch_timestamp(self.offset).ok().flatten()
    }
}
