//! Compares the keys of the compacted partitions whose copies may have missed a tombstone.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use types::{Offset, TopicPartition};

use crate::flow_state::FlowState;
use crate::{ClusterPair, verify};

const TASK: &str = "comparing keys";
const INTERVAL: Duration = Duration::from_secs(1);
/// A wrong copy is compared again after this time, because later records may have replaced its wrong keys.
const WRONG_COPY_INTERVAL: Duration = Duration::from_hours(1);

/// Compares one partition at a time, for as long as it is polled.
pub(super) async fn watch(pair: ClusterPair, flow_state: Arc<FlowState>) {
    let mut postponed: HashMap<(TopicPartition, Option<Offset>), Instant> = HashMap::new();
    loop {
        let (begun, mut outcome) = (Instant::now(), Ok(()));
        postponed.retain(|_, at| at.elapsed() < WRONG_COPY_INTERVAL);
        for (partition, position) in flow_state.due_key_comparisons() {
            let key = (partition.clone(), position.compare_keys_at);
            if postponed.contains_key(&key) {
                continue;
            }
            match Box::pin(verify::count_wrong_keys(&pair, &partition, &position)).await {
                Ok(count) => {
                    flow_state.on_keys_compared(&partition, &position, count);
                    postponed.extend((count > 0).then(|| (key, Instant::now())));
                }
                Err(error) => outcome = Err(error),
            }
        }
        flow_state.on_outcome(TASK, outcome);
        // Comparisons take at most half of the time.
        sleep(INTERVAL.max(begun.elapsed())).await;
    }
}
