//! Reports the log directory of each replica to the controller where the metadata differ, so that the controller knows
//! which replicas are lost when a disk fails. Kafka: `AssignmentsManager`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use replication::PartitionKey;
use rpc::assign_directories::ASSIGNMENTS_MAX;
use rpc::{DirectoryAssignment, Error};
use tokio::sync::Notify;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};
use types::DirectoryId;

use super::DirectoryMoveManager;
use crate::error::BrokerError;

/// How long a request may look for a controller before it is made again.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// Before a request that failed is made again.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Tells the controller of all replicas, until `stop`.
///
/// # Errors
/// None: what fails is tried again.
pub(crate) async fn assign_directories(
    state: Arc<DirectoryMoveManager>,
    stop: CancellationToken,
) -> Result<(), BrokerError> {
    loop {
        let assignments = state.assignments.take();
        for some in assignments.chunks(ASSIGNMENTS_MAX) {
            tokio::select! {
                () = stop.cancelled() => return Ok(()),
                () = assign(&state, some) => {}
            }
        }
        tokio::select! {
            () = stop.cancelled() => return Ok(()),
            () = state.assignments.news.notified() => {}
        }
    }
}

async fn assign(state: &DirectoryMoveManager, assignments: &[DirectoryAssignment]) {
    loop {
        let (node, epoch) = (state.core.node_id(), state.core.broker_epoch());
        let answers = state
            .core
            .controllers
            .assign_directories(node, epoch, assignments, REQUEST_TIMEOUT)
            .await;
        match answers {
            Ok(answers) => {
                for refusal in answers.into_iter().filter_map(Result::err) {
                    // The partition is gone, or has gone elsewhere.
                    debug!(%refusal, "cannot assign a replica to its log directory");
                }
                return;
            }
            Err(error @ Error::Rejected { .. }) => {
                return warn!(%error, "the controller rejected the log directory assignments");
            }
            Err(error) => {
                warn!(
                    %error, count = assignments.len(),
                    "cannot report log directory assignments yet"
                );
                sleep(RETRY_PAUSE).await;
            }
        }
    }
}

/// The assignments that the controller does not know yet. Bounded by the number of replicas.
#[derive(Debug, Default)]
pub(crate) struct DirectoryQueue {
    directories: Mutex<BTreeMap<PartitionKey, DirectoryAssignment>>,
    news: Notify,
}

impl DirectoryQueue {
    /// The replica lives in that directory, and the metadata may not say so. `pins` is set if an operator chose it.
    pub(crate) fn add(&self, key: PartitionKey, directory: DirectoryId, pins: bool) {
        let mut directories = self.directories.lock();
        let pins = pins || directories.get(&key).is_some_and(|queued| queued.pins);
        let (topic_id, index) = key;
        directories.insert(
            key,
            DirectoryAssignment {
                topic_id,
                index,
                directory,
                pins,
            },
        );
        drop(directories);
        self.news.notify_one();
    }

    pub(crate) fn take(&self) -> Vec<DirectoryAssignment> {
        let directories = std::mem::take(&mut *self.directories.lock());
        directories.into_values().collect()
    }
}
