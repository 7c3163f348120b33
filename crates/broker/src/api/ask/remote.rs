//! The subjects of tiered storage. Each requires at least Describe on the cluster, because errors name the bucket.

pub(super) mod audit;
pub(super) mod backup_audit;
mod batches;
pub(super) mod check;
pub(super) mod status;

use std::time::Duration;

use security::acl::{CLUSTER, Operation, ResourceKind};
use types::{ErrorCode, TimestampMs};

use super::{Asking, Refused};
use crate::remote::RemoteLogManager;
use crate::state::BrokerState;

/// How long one request may use the bucket. Clients time out after 30 s by default.
const BUCKET_WORK_MAX: Duration = Duration::from_secs(25);

pub(super) fn manager(state: &BrokerState) -> Result<&RemoteLogManager, Refused> {
    state.remote.manager.as_ref().ok_or_else(|| {
        let message = "the broker has no bucket; set raudal.remote.url";
        Refused::new(ErrorCode::InvalidConfig, message)
    })
}

/// Starts the uploads of `kcli remote flush`, and returns its time. Requires Alter on the cluster.
pub(super) fn flush(asking: &Asking) -> Result<TimestampMs, Refused> {
    asking.require(Operation::Alter, ResourceKind::Cluster, CLUSTER)?;
    let now_ms = asking.state.core.cluster_clock.now_ms();
    manager(&asking.state)?.flush(now_ms);
    Ok(now_ms)
}

/// The last step of `kcli remote flush`. Requires Alter on the cluster.
pub(super) async fn write_restore_points(asking: Asking) -> Result<(), Refused> {
    asking.require(Operation::Alter, ResourceKind::Cluster, CLUSTER)?;
    let (state, remote) = (&*asking.state, manager(&asking.state)?);
    let write = async {
        let is_written = remote.write_restore_points(&state.remote).await;
        let refusal =
            "the broker is locked out of the bucket, or has no contact with the controller";
        (is_written.map_err(storage_error)?.then_some(())).ok_or_else(|| storage_error(refusal))
    };
    bounded(state, write).await
}

/// Runs work that uses the bucket, within the limits on its duration and concurrency.
async fn bounded<T>(
    state: &BrokerState,
    work: impl Future<Output = Result<T, Refused>>,
) -> Result<T, Refused> {
    let Ok(_permit) = state.metrics.remote.query_permits.try_acquire() else {
        let message = "the broker is running too many checks and audits of the bucket";
        return Err(Refused::new(ErrorCode::ThrottlingQuotaExceeded, message));
    };
    let result = tokio::time::timeout(BUCKET_WORK_MAX, work).await;
    result.map_err(|_elapsed| {
        let seconds = BUCKET_WORK_MAX.as_secs();
        storage_error(format!("the bucket did not respond within {seconds} s"))
    })?
}

/// Runs work that may wait for locks or disks on the threads that serve clients' reads.
pub(super) async fn on_worker<T: Send + 'static>(
    state: &BrokerState,
    job: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Refused> {
    let result = state.core.client_workers.run(job).map_err(|_busy| {
        Refused::new(
            ErrorCode::ThrottlingQuotaExceeded,
            "the broker is overloaded",
        )
    })?;
    result
        .await
        .map_err(|_stopped| Refused::new(ErrorCode::UnknownServerError, "the worker has stopped"))
}

fn storage_error(error: impl std::fmt::Display) -> Refused {
    Refused::new(ErrorCode::KafkaStorageError, format!("{error}"))
}
