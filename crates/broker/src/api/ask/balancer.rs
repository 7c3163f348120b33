//! The requests for the balancer and for forecasts. The broker authorizes, and the active controller responds.

use balance::queries::{BalanceStatusQuery, HealRequest, UnpinRequest};
use balance::whatif::WhatIfQuery;
use protocol::ApiKey;
use security::acl::{CLUSTER, Operation, ResourceKind};
use serde::Serialize;
use serde_json::Value;
use types::ErrorCode;

use super::audit::{audit, cause, check_topic_name_length, require};
use super::{Asking, Refused};

/// The Kafka APIs under which the audit log lists these requests, with the operation that they need on the cluster.
const DESCRIBE: (ApiKey, Operation) = (ApiKey::ListPartitionReassignments, Operation::Describe);
const ALTER: (ApiKey, Operation) = (ApiKey::AlterPartitionReassignments, Operation::Alter);

pub(super) async fn status(asking: Asking, query: BalanceStatusQuery) -> Result<Value, Refused> {
    authorize(&asking, DESCRIBE)?;
    forward(&asking, BalanceStatusQuery::SUBJECT, query).await
}

pub(super) async fn what_if(asking: Asking, query: WhatIfQuery) -> Result<Value, Refused> {
    authorize(&asking, DESCRIBE)?;
    forward(&asking, WhatIfQuery::SUBJECT, query).await
}

pub(super) async fn heal(asking: Asking, request: HealRequest) -> Result<Value, Refused> {
    authorize(&asking, ALTER)?;
    let message = "asked the controller to recreate the replicas of brokers that are down";
    audit(&asking, ALTER.0, &[CLUSTER], message);
    forward(&asking, HealRequest::SUBJECT, request).await
}

pub(super) async fn unpin(asking: Asking, request: UnpinRequest) -> Result<Value, Refused> {
    authorize(&asking, ALTER)?;
    check_topic_name_length(&request.topic)?;
    if !request.validate_only {
        audit(
            &asking,
            ALTER.0,
            &[&request.topic],
            "asked the controller to unpin partitions",
        );
    }
    forward(&asking, UnpinRequest::SUBJECT, request).await
}

fn authorize(asking: &Asking, (api, operation): (ApiKey, Operation)) -> Result<(), Refused> {
    require(asking, api, (operation, ResourceKind::Cluster, CLUSTER))
}

/// Returns untyped JSON, so that the fields of a newer controller reach the client.
async fn forward(
    asking: &Asking,
    subject: &str,
    request: impl Serialize,
) -> Result<Value, Refused> {
    let state = &asking.state;
    let invalid_json =
        |error: serde_json::Error| Refused::new(ErrorCode::UnknownServerError, error.to_string());
    let json = serde_json::to_vec(&request).map_err(invalid_json)?;
    let timeout = state.core.config.sockets.request_timeout;
    match state
        .core
        .controllers
        .query_balancer(subject, json.into(), cause(asking), timeout)
        .await
    {
        Ok(response) => serde_json::from_slice(&response).map_err(invalid_json),
        Err(rpc::Error::Rejected { code, message }) => Err(Refused::new(code, message)),
        Err(error @ rpc::Error::NoController { .. }) => {
            Err(Refused::new(ErrorCode::RequestTimedOut, error.to_string()))
        }
        Err(error) => Err(Refused::new(
            ErrorCode::UnknownServerError,
            error.to_string(),
        )),
    }
}
