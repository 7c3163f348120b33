//! The broker's part of `kcli remote check`.

use bucket::{BucketCheckStep, BucketClient};
use bytes::Bytes;
use security::acl::{CLUSTER, Operation, ResourceKind};
use tiering::queries::{RemoteCheckPhase, RemoteCheckQuery, RemoteCheckResponse, RemoteCheckStep};

use super::{bounded, manager, storage_error};
use crate::api::ask::{Asking, Refused};
use crate::state::BrokerState;

/// Requires Alter on the cluster, because it writes to the bucket.
pub(in crate::api::ask) async fn answer(
    asking: Asking,
    query: RemoteCheckQuery,
) -> Result<RemoteCheckResponse, Refused> {
    asking.require(Operation::Alter, ResourceKind::Cluster, CLUSTER)?;
    let state = &*asking.state;
    let bucket = &manager(state)?.bucket;
    let work = async { run_phase(state, bucket, query).await.map_err(storage_error) };
    bounded(state, work).await
}

async fn run_phase(
    state: &BrokerState,
    bucket: &BucketClient,
    query: RemoteCheckQuery,
) -> Result<RemoteCheckResponse, bucket::Error> {
    let folder = format!("{}/check/", state.core.cluster_id());
    let prefix = format!("{folder}{}-", query.token);
    let marker = format!("{prefix}{}", state.core.node_id());
    let mut response = RemoteCheckResponse::default();
    match query.phase {
        RemoteCheckPhase::Probe => {
            let steps = bucket.check(&folder).await;
            if steps.iter().all(|step| step.error.is_none()) {
                bucket.put(&marker, Bytes::from_static(b"check")).await?;
            }
            response.steps = steps.into_iter().map(describe).collect();
        }
        RemoteCheckPhase::ListMarkers => {
            let objects = bucket.list(&folder).await?.into_iter();
            response.markers = objects
                .filter_map(|object| object.name.strip_prefix(&prefix)?.parse().ok())
                .collect();
        }
        RemoteCheckPhase::DeleteMarker => bucket.delete(&[marker]).await?,
    }
    Ok(response)
}

fn describe(step: BucketCheckStep) -> RemoteCheckStep {
    RemoteCheckStep {
        name: step.name.to_owned(),
        duration_ms: step.duration.as_millis().try_into().ok(),
        error: step.error.map(|error| error.to_string()),
        missing_permission: step.missing_permission.map(str::to_owned),
    }
}
