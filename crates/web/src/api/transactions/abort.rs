//! Aborts a transaction through its coordinator, or a hanging one with a marker in its partition.
//!
//! A dialog can stay open for minutes. Each route therefore checks again that the transaction is the one that the user
//! saw, because it would otherwise abort the producer's next transaction.

use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use client::{Admin, Error};
use inspect::transactions::{ONGOING, OpenTransactionSearch, TIMEOUT_MAX, abort_in};
use security::acl::{CLUSTER, Operation, ResourceKind};
use serde::Deserialize;
use types::{ErrorCode, TopicPartition};
use utoipa::IntoParams;

use crate::changes::{carry_out, only};
use crate::{ApiError, AppState, RequestUser, Result};

/// The transaction to abort.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct AbortTransactionParams {
    /// The transactional ID.
    id: String,
    /// If given, the request is rejected unless the open transaction started at this time.
    start_time_ms: Option<i64>,
}

/// Aborts the open transaction of a transactional ID in all its partitions, and fences its producer.
#[utoipa::path(delete, path = "/transaction", params(AbortTransactionParams), responses((status = NO_CONTENT)))]
pub(super) async fn abort_transaction(
    user: RequestUser,
    Query(params): Query<AbortTransactionParams>,
) -> Result<StatusCode> {
    let (id, expected_start) = (params.id.as_str(), params.start_time_ms);
    let rights = user.rights()?;
    let kind = ResourceKind::TransactionalId;
    if !rights.authorizer().authorize(Operation::Write, kind, id) {
        let code = ErrorCode::TransactionalIdAuthorizationFailed.to_wire();
        return Err(Error::refused(code, None, format!("fence the producer of {id}")).into());
    }
    let abort = |admin: Admin| async move {
        let now = only(admin.describe_transactions(&[id]).await?)?;
        let is_same = expected_start.is_none() || expected_start == now.start_time_ms;
        if now.state != ONGOING || !is_same {
            let message = format!("the transaction of {id} has ended or is ending");
            return Ok(Err(
                ApiError::conflict(message).hint("the producer was not fenced")
            ));
        }
        admin.fence_producer(id).await?;
        Ok(Ok(()))
    };
    carry_out(&user, abort).await??;
    Ok(StatusCode::NO_CONTENT)
}

/// Aborts the hanging transaction that starts at an offset. Any other transaction is rejected with status 409.
#[utoipa::path(
    delete, path = "/topics/{topic}/partitions/{partition}/transactions/{startOffset}",
    params(("topic" = String, Path), ("partition" = i32, Path), ("startOffset" = i64, Path)),
    responses((status = NO_CONTENT))
)]
pub(super) async fn abort_hanging_transaction(
    State(app): State<AppState>,
    user: RequestUser,
    Path(path): Path<(String, i32, i64)>,
) -> Result<StatusCode> {
    let (topic, index, offset) = path;
    let rights = user.rights()?;
    rights.authorize(Operation::Alter, ResourceKind::Cluster, CLUSTER)?;
    rights.authorize(Operation::Read, ResourceKind::Topic, &topic)?;
    let abort = |admin: Admin| async move {
        let search = OpenTransactionSearch {
            partitions: &[TopicPartition::new(topic, index)],
            node_id: None,
            timeout_max: TIMEOUT_MAX,
            now_ms: app.clock().wall_ms(),
        };
        let mut found = search.run(&admin).await?;
        if let Some(error) = found.failed.pop() {
            return Err(error);
        }
        let mut all = found.all.into_iter();
        let Some(producer) = all.find(|p| p.state.transaction_start_offset == Some(offset)) else {
            let message = format!("no open transaction begins at offset {offset}");
            return Ok(Err(ApiError::not_found(message)));
        };
        if !producer.is_hanging() {
            let message = format!("the transaction at offset {offset} is not known to be hanging");
            let hint = "its coordinator could still commit it in other partitions: abort it by its \
                        transactional ID";
            return Ok(Err(ApiError::conflict(message).hint(hint)));
        }
        abort_in(&admin, &producer.partition, &producer.state).await?;
        Ok(Ok(StatusCode::NO_CONTENT))
    };
    carry_out(&user, abort).await?
}
