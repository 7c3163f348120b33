//! Requests to the controller's balancer, which any live broker forwards.

use std::sync::Arc;
use std::time::Duration;

use balance::queries::{BalanceStatus, BalanceStatusQuery, HealRequest, UnpinRequest};
use balance::whatif::{WhatIfQuery, WhatIfResponse};
use client::admin::AskError;
use client::{Admin, Error};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep, timeout_at};
use types::ErrorCode;

use crate::RAUDAL_VERSION;

/// What a timeout calls a request to the balancer.
pub const REQUEST_NAME: &str = "a request to the active controller";
const RETRY_BACKOFF: Duration = Duration::from_millis(250);

/// Whether the cluster has a balancer. Apache Kafka has none.
///
/// # Errors
/// No broker can be reached.
pub async fn is_supported(admin: &Admin) -> client::Result<bool> {
    let versions = admin.api_versions(None).await?;
    Ok(versions.finalized_features.contains_key(RAUDAL_VERSION))
}

/// The load of the brokers, the ongoing moves and the planned steps.
///
/// # Errors
/// The cluster has no balancer or no active controller, or the user may not describe the cluster.
pub async fn status(admin: &Admin) -> Result<BalanceStatus, AskError> {
    request(admin, BalanceStatusQuery::SUBJECT, &BalanceStatusQuery {}).await
}

/// Forecasts the effects of a failure or of a change to the cluster.
///
/// # Errors
/// As [`status`], or the query names something that the cluster does not have.
pub async fn what_if(admin: &Admin, query: &WhatIfQuery) -> Result<WhatIfResponse, AskError> {
    request(admin, WhatIfQuery::SUBJECT, query).await
}

/// Starts to recreate the replicas of brokers that are down.
///
/// # Errors
/// As [`status`], or a broker is not down, or the user may not alter the cluster.
pub async fn heal(admin: &Admin, heal: &HealRequest) -> Result<(), AskError> {
    request(admin, HealRequest::SUBJECT, heal).await
}

/// Returns partitions to the balancer. The result lists those that were pinned.
///
/// # Errors
/// As [`status`], or a partition does not exist, or the user may not alter the cluster.
pub async fn unpin(admin: &Admin, unpin: &UnpinRequest) -> Result<Vec<i32>, AskError> {
    request(admin, UnpinRequest::SUBJECT, unpin).await
}

/// Tries the brokers in turn until `default.api.timeout.ms` has passed. All requests are idempotent.
async fn request<R: DeserializeOwned>(
    admin: &Admin,
    subject: &str,
    body: &(impl Serialize + Sync),
) -> Result<R, AskError> {
    let deadline = Instant::now() + admin.client().config().api_timeout;
    let mut attempt = 0;
    loop {
        let cluster = admin.describe_cluster().await?;
        let mut live = cluster.brokers;
        live.retain(|described| described.is_fenced != Some(true));
        let bootstrap = admin.client().bootstrap_address();
        live.sort_by_key(|described| described.broker.address != bootstrap);
        let described = live.get(attempt % live.len().max(1));
        let id = described.map_or(cluster.controller_id, |described| described.broker.id);
        let last = match timeout_at(deadline, admin.ask(id, subject, body)).await {
            Ok(Err(AskError::Failed(error))) if is_transient(&error) => Some(error),
            Ok(result) => return result,
            Err(_elapsed) => None,
        };
        if Instant::now() >= deadline {
            return Err(AskError::Failed(Error::TimedOut {
                what: REQUEST_NAME.to_owned(),
                after: admin.client().config().api_timeout,
                last: last.map(Arc::new),
            }));
        }
        attempt += 1;
        sleep(RETRY_BACKOFF).await;
    }
}

fn is_transient(error: &Error) -> bool {
    // The controller's metadata is never behind, so a retry cannot find a missing topic.
    error.is_retriable() && error.code() != Some(ErrorCode::UnknownTopicOrPartition)
}
