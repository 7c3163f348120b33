//! Raudal's own request ([`protocol::broker_query`]): a client asks this broker about itself.
//!
//! To add a subject, write `api/ask/<subject>.rs` with
//! `pub(super) async fn answer(asking: Asking, question: …) -> Result<…, Refused>` and add its line to [`route`].
//! Each subject checks what the client may see, with [`Asking::require`] or [`Asking::with_guard`]. It runs on the task of
//! the connection and must not block.

mod about;
mod audit;
mod balancer;
mod charts;
mod config_listing;
mod connections;
mod data_loss;
mod events;
mod lag;
mod peer_probe;
mod redrive;
mod registry;
mod remote;
mod restore;
mod share_blocked;
mod share_inflight;
mod usage;

use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use balance::queries::{BalanceStatusQuery, HealRequest, UnpinRequest};
use balance::usage::BrokerUsageQuery;
use balance::whatif::WhatIfQuery;
use bytes::Bytes;
use config::listing::{BrokerConfigListing, PEER_PROBE_SUBJECT};
use futures_util::future::BoxFuture;
use net::server::{ConnectionContext, ConnectionListing, ResponseFrame, ServiceReply};
use protocol::broker_query::{self, ANSWER_BYTES_MAX, BrokerQuery, QUESTION_BYTES_MAX};
use security::acl::{Authorizer, Operation, ResourceKind};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tiering::queries::{
    RemoteAuditQuery, RemoteBrokerStatus, RemoteCheckQuery, RemotePartitionQuery,
};
use tiering::restore_queries::{
    BucketTakeOverQuery, MetadataBackupAudit, RestorableTopicsQuery, TopicRestoreQuery,
    WRITE_RESTORE_POINTS_SUBJECT,
};
use types::ErrorCode;

use crate::access::ClientIdentity;
use crate::quota::RequestQuota;
use crate::state::BrokerState;

type Answering = BoxFuture<'static, Result<Bytes, Refused>>;

/// The subjects, by the names that clients send.
fn route(asking: Asking, query: &BrokerQuery) -> Result<Answering, Refused> {
    let body = &query.body;
    match &*query.subject {
        "charts" => call(asking, body, |asking, query| {
            ready(charts::answer(&asking, &query))
        }),
        "lag" => call(asking, body, lag::answer),
        "share blocked" => call(asking, body, |asking, ()| {
            ready(Ok(share_blocked::answer(&asking)))
        }),
        "share inflight" => call(asking, body, |asking, query| {
            ready(share_inflight::answer(&asking, &query))
        }),
        "redrive bypasses deny" => call(asking, body, |asking, topics| {
            ready(redrive::bypasses_deny(&asking, &topics))
        }),
        "registry" => registry::answer(asking, body),
        "about" => call(asking, body, |asking, ()| ready(Ok(about::answer(&asking)))),
        BrokerConfigListing::SUBJECT => call(asking, body, |asking, ()| {
            ready(config_listing::answer(&asking))
        }),
        PEER_PROBE_SUBJECT => call(asking, body, peer_probe::answer),
        "data loss" => call(asking, body, |asking, ()| data_loss::answer(asking)),
        ConnectionListing::SUBJECT => call(asking, body, |asking, ()| connections::answer(asking)),
        RemoteBrokerStatus::SUBJECT => {
            call(asking, body, |asking, ()| remote::status::of_broker(asking))
        }
        RemoteBrokerStatus::FLUSH_SUBJECT => {
            call(asking, body, |asking, ()| ready(remote::flush(&asking)))
        }
        RemotePartitionQuery::SUBJECT => call(asking, body, remote::status::of_partitions),
        RemoteCheckQuery::SUBJECT => call(asking, body, remote::check::answer),
        RemoteAuditQuery::SUBJECT => call(asking, body, remote::audit::answer),
        MetadataBackupAudit::SUBJECT => call(asking, body, |asking, ()| {
            remote::backup_audit::answer(asking)
        }),
        WRITE_RESTORE_POINTS_SUBJECT => call(asking, body, |asking, ()| {
            remote::write_restore_points(asking)
        }),
        RestorableTopicsQuery::SUBJECT => call(asking, body, |asking, query| {
            ready(restore::list(&asking, &query))
        }),
        TopicRestoreQuery::SUBJECT => call(asking, body, restore::restore_topic),
        BucketTakeOverQuery::SUBJECT => call(asking, body, restore::take_over),
        BalanceStatusQuery::SUBJECT => call(asking, body, balancer::status),
        BrokerUsageQuery::SUBJECT => call(asking, body, usage::answer),
        WhatIfQuery::SUBJECT => call(asking, body, balancer::what_if),
        HealRequest::SUBJECT => call(asking, body, balancer::heal),
        UnpinRequest::SUBJECT => call(asking, body, balancer::unpin),
        ::events::EVENTS => call(asking, body, events::events),
        ::events::HISTORY => call(asking, body, events::history),
        _ => Err(Refused::new(
            ErrorCode::UnsupportedVersion,
            "this version of Raudal does not know the subject",
        )),
    }
}

/// Answers a frame for which [`BrokerQuery::is_in`] holds.
pub(super) fn handle(
    state: &Arc<BrokerState>,
    connection: &ConnectionContext,
    frame: Bytes,
) -> ServiceReply {
    let Ok(query) = BrokerQuery::decode(frame) else {
        return ServiceReply::Close("malformed request");
    };
    let quota = RequestQuota::of_client(state, connection, query.client_id.as_ref());
    let asking = Asking {
        state: Arc::clone(state),
        identity: ClientIdentity::of(connection),
    };
    let answering = route(asking, &query);
    if let Some(quota) = &quota {
        quota.on_dispatched();
    }
    let correlation_id = query.correlation_id;
    ServiceReply::Later(Box::pin(async move {
        let (code, body) = match async { answering?.await }.await {
            Ok(body) => (ErrorCode::None, body),
            Err(refused) => (refused.code, refused.message.into()),
        };
        let response = broker_query::BrokerQueryResponse {
            correlation_id,
            error_code: code.to_wire(),
            body,
        };
        Some(ResponseFrame {
            frame: response.encode().ok()?,
            pause: quota.map_or(Duration::ZERO, |quota| quota.finish()),
        })
    }))
}

/// Calls a subject with its question, and encodes its answer.
fn call<Q, A, F>(
    asking: Asking,
    body: &[u8],
    answer: impl FnOnce(Asking, Q) -> F,
) -> Result<Answering, Refused>
where
    Q: DeserializeOwned,
    A: Serialize,
    F: Future<Output = Result<A, Refused>> + Send + 'static,
{
    if body.len() > QUESTION_BYTES_MAX {
        let message = format!("the request is larger than {QUESTION_BYTES_MAX} bytes");
        return Err(Refused::new(ErrorCode::InvalidRequest, message));
    }
    let question = serde_json::from_slice(body)
        .map_err(|error| Refused::new(ErrorCode::InvalidRequest, error.to_string()))?;
    let answering = answer(asking, question);
    Ok(Box::pin(async move {
        let json = serde_json::to_vec(&answering.await?)
            .map_err(|error| Refused::new(ErrorCode::UnknownServerError, error.to_string()))?;
        if json.len() > ANSWER_BYTES_MAX {
            let message =
                format!("the response is larger than {ANSWER_BYTES_MAX} bytes; request less data");
            return Err(Refused::new(ErrorCode::MessageTooLarge, message));
        }
        Ok(json.into())
    }))
}

/// The context of a request: the broker and the client.
#[derive(Clone, Debug)]
struct Asking {
    state: Arc<BrokerState>,
    identity: ClientIdentity,
}

impl Asking {
    /// Calls `look` with the client's authorizer, to filter a response by the current ACLs.
    fn with_guard<T>(&self, look: impl FnOnce(Authorizer<'_>) -> T) -> T {
        let image = Arc::clone(&self.state.core.image());
        look(self.identity.guard(&self.state.core, &image))
    }

    /// Checks that the client may do this.
    ///
    /// # Errors
    /// Kafka's code for that kind of resource.
    fn require(
        &self,
        operation: Operation,
        resource: ResourceKind,
        name: &str,
    ) -> Result<(), Refused> {
        if self.with_guard(|authorizer| authorizer.authorize(operation, resource, name)) {
            return Ok(());
        }
        let code = match resource {
            ResourceKind::Topic => ErrorCode::TopicAuthorizationFailed,
            ResourceKind::Group => ErrorCode::GroupAuthorizationFailed,
            _ => ErrorCode::ClusterAuthorizationFailed,
        };
        let message = format!("this needs the permission {operation} on the {resource}");
        Err(Refused::new(code, message))
    }
}

/// Why a question is not answered.
#[derive(Debug)]
struct Refused {
    code: ErrorCode,
    message: String,
}

impl Refused {
    fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        let message = message.into();
        Self { code, message }
    }
}
