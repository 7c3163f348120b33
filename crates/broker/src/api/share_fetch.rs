//! `ShareFetch` (78) and `ShareAcknowledge` (79).
//!
//! ```text
//! request ─► session ─► apply acknowledgements ─► acquire, or wait ─► wait for their commit ─► response
//! ```
//!
//! Acknowledgements are applied when the request is dispatched. Records are acquired only once the connection's earlier
//! responses are complete, so that a fetch that cannot respond yet holds neither records nor a turn. Records that are older
//! than the request are sent only after a write of the share state, which a replaced leader cannot commit.

mod acknowledgements;
mod poll;
mod response;

use std::sync::Arc;
use std::time::Duration;

use delivery::{
    AcknowledgeError, AcknowledgementBatch, AcquireMode, AcquireRequest, MAX_SESSION_PARTITIONS,
    SessionPartition, ShareSessionKey,
};
use metadata::feature::serves_share_groups;
use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::share_acknowledge::{ShareAcknowledgeRequest, ShareAcknowledgeResponse};
use protocol::messages::share_fetch::{ShareFetchRequest, ShareFetchResponse};
use security::acl::{Operation, ResourceKind};
use tokio::time::{Instant, sleep_until};
use types::{ErrorCode, TopicId};

use super::lookup::TopicRef;
use super::{RequestContext, dead_letter_access};
use crate::shares::ShareSessions;
use acknowledgements::AppliedAcknowledgements;
use poll::{DelayedShareFetch, FetchedPartition};
use response::ShareResponder;

/// The length of a UUID with hyphens.
const MEMBER_ID_LEN_MAX: usize = 36;
/// `ShareAcquireMode` for an exact `MaxRecords`.
const RECORD_LIMIT_MODE: i8 = 1;

/// The acknowledgements of one partition, from the equal structs of either request.
macro_rules! batches_of {
    ($partition:expr) => {
        ($partition.acknowledgement_batches.iter())
            .map(|batch| AcknowledgementBatch {
                first_offset: batch.first_offset,
                last_offset: batch.last_offset,
                types: &batch.acknowledge_types,
            })
            .collect::<Vec<_>>()
    };
}

pub(crate) fn fetch(ctx: &RequestContext<'_>, request: ShareFetchRequest) -> ServiceReply {
    begin_fetch(ctx, &request).unwrap_or_else(|error| {
        let response = ShareFetchResponse {
            error_code: error.code.to_wire(),
            error_message: response::message(error.message),
            ..ShareFetchResponse::default()
        };
        if error.code != ErrorCode::ShareSessionLimitReached {
            return ctx.respond(&response);
        }
        // The client retries at once.
        let due = due_of(&request);
        ctx.respond_later(async move {
            sleep_until(due).await;
            response
        })
    })
}

fn begin_fetch(
    ctx: &RequestContext<'_>,
    request: &ShareFetchRequest,
) -> Result<ServiceReply, AcknowledgeError> {
    let key = admit(ctx, request.group_id.as_ref(), request.member_id.as_ref())?;
    let limits = [
        request.max_bytes,
        request.min_bytes,
        request.max_records,
        request.max_wait_ms,
    ];
    if request.is_renew_ack && limits != [0; 4] {
        return Err(AcknowledgeError {
            code: ErrorCode::InvalidRequest,
            message: "MaxBytes, MinBytes, MaxRecords and MaxWaitMs must be 0 if IsRenewAck is set.",
        });
    }
    let named = request.topics.iter().flat_map(|topic| {
        let partitions = topic.partitions.iter();
        partitions.map(|partition| {
            (
                (TopicId(topic.topic_id), partition.partition_index),
                partition,
            )
        })
    });
    let added: Vec<SessionPartition> = named.clone().map(|(id, _)| id).collect();
    let forgotten: Vec<SessionPartition> = (request.forgotten_topics_data.iter())
        .flat_map(|topic| {
            topic
                .partitions
                .iter()
                .map(|index| (TopicId(topic.topic_id), *index))
        })
        .collect();
    let has_acknowledgements = named
        .clone()
        .any(|(_, partition)| !partition.acknowledgement_batches.is_empty());
    let (state, epoch) = (ctx.state, request.share_session_epoch);
    let (session, partitions) = (state.shares.sessions)
        .on_fetch(
            &state.shares,
            (ctx.connection, ctx.client_id()),
            (&key, epoch),
            (&added, &forgotten),
            has_acknowledgements,
        )
        .map_err(without_message)?;

    let received_at = state.core.clock.monotonic();
    let mut applied = AppliedAcknowledgements::default();
    for (id, partition) in named.filter(|_| has_acknowledgements) {
        applied.apply(
            ctx,
            &session,
            id,
            &batches_of!(partition),
            request.is_renew_ack,
        );
    }
    if epoch == ShareSessions::FINAL_EPOCH {
        state.shares.sessions.close(&state.shares, &key);
    }

    let max_bytes = request
        .max_bytes
        .min(state.core.config.fetching.fetch_max_bytes);
    let max_bytes = usize::try_from(max_bytes).unwrap_or(0);
    let max_bytes = ctx
        .quota
        .map_or(max_bytes, |quota| max_bytes.min(quota.fetch_bytes_max()));
    let wants_records = max_bytes > 0
        && request.max_records > 0
        && !ctx.quota.is_some_and(|quota| quota.is_fetch_throttled());
    let access = dead_letter_access::check_member(ctx, &key.group);
    let partitions = partitions.into_iter().filter_map(|id| {
        let error = ctx
            .check_topic(Operation::Read, TopicRef::Id(id.0))
            .and(access)
            .err();
        (wants_records || (error.is_some() && !request.is_renew_ack))
            .then(|| FetchedPartition::new(id, error))
    });
    let fetch = DelayedShareFetch {
        state: Arc::clone(state),
        session: Arc::clone(&session),
        partitions: partitions.collect(),
        request: AcquireRequest {
            mode: if request.share_acquire_mode == RECORD_LIMIT_MODE {
                AcquireMode::RecordLimit
            } else {
                AcquireMode::BatchOptimized
            },
            max_records: request.max_records.into(),
            batch_size: request.batch_size.into(),
        },
        min_bytes: usize::try_from(request.min_bytes)
            .unwrap_or(0)
            .min(max_bytes),
        max_bytes,
        received_at,
        due: due_of(request),
    };
    let mut responder = ShareResponder::new(ctx, session);
    Ok(ServiceReply::Later(Box::pin(async move {
        let fetched = fetch.run(&mut responder.encoder.timed).await;
        responder.fetch(fetched, applied.outcomes().await)
    })))
}

pub(crate) fn acknowledge(
    ctx: &RequestContext<'_>,
    request: ShareAcknowledgeRequest,
) -> ServiceReply {
    let (sessions, epoch) = (&ctx.state.shares.sessions, request.share_session_epoch);
    let session =
        admit(ctx, request.group_id.as_ref(), request.member_id.as_ref()).and_then(|key| {
            let partition_count: usize = request
                .topics
                .iter()
                .map(|topic| topic.partitions.len())
                .sum();
            if partition_count > MAX_SESSION_PARTITIONS {
                return Err(without_message(ErrorCode::InvalidRequest));
            }
            sessions
                .on_acknowledge(&key, epoch, ctx.principal())
                .map_err(without_message)
        });
    let session = match session {
        Ok(session) => session,
        Err(error) => {
            return ctx.respond(&ShareAcknowledgeResponse {
                error_code: error.code.to_wire(),
                error_message: response::message(error.message),
                ..ShareAcknowledgeResponse::default()
            });
        }
    };
    let mut applied = AppliedAcknowledgements::default();
    for topic in &request.topics {
        for partition in &topic.partitions {
            let id = (TopicId(topic.topic_id), partition.partition_index);
            applied.apply(
                ctx,
                &session,
                id,
                &batches_of!(partition),
                request.is_renew_ack,
            );
        }
    }
    if epoch == ShareSessions::FINAL_EPOCH {
        sessions.close(&ctx.state.shares, &session.key);
    }
    let responder = ShareResponder::new(ctx, session);
    ServiceReply::Later(Box::pin(async move {
        responder.acknowledge(applied.outcomes().await)
    }))
}

/// Checks the feature, the group's ACLs and the IDs. The key is a copy, because a slice would keep the request's frame.
fn admit(
    ctx: &RequestContext<'_>,
    group: Option<&Str>,
    member: Option<&Str>,
) -> Result<ShareSessionKey, AcknowledgeError> {
    let invalid = |message| AcknowledgeError {
        code: ErrorCode::InvalidRequest,
        message,
    };
    if !serves_share_groups(&ctx.image()) {
        return Err(AcknowledgeError {
            code: ErrorCode::UnsupportedVersion,
            message: "Share groups are disabled, because share.version is 0.",
        });
    }
    let group: &str = group.ok_or_else(|| invalid("The group ID must not be null."))?;
    if !ctx.authorize(Operation::Read, ResourceKind::Group, group) {
        return Err(without_message(ErrorCode::GroupAuthorizationFailed));
    }
    let member = member.filter(|member| (1..=MEMBER_ID_LEN_MAX).contains(&member.len()));
    let member: &str =
        member.ok_or_else(|| invalid("The member ID must have 1 to 36 characters."))?;
    Ok(ShareSessionKey {
        group: group.into(),
        member: member.into(),
    })
}

const fn without_message(code: ErrorCode) -> AcknowledgeError {
    AcknowledgeError { code, message: "" }
}

fn due_of(request: &ShareFetchRequest) -> Instant {
    Instant::now() + Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0))
}
