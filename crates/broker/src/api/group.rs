//! Requests to groups: handed to the group's coordinator on this broker, and its answer handed back.
//!
//! One file per API below; what they share is here. The decisions are made in the crate `coordinator`.

pub(super) mod consumer_group_describe;
pub(super) mod consumer_group_heartbeat;
pub(super) mod delete_groups;
pub(super) mod describe_groups;
pub(super) mod list_groups;
pub(super) mod membership;
pub(super) mod offset_commit;
pub(super) mod offset_delete;
pub(super) mod offset_fetch;
pub(super) mod txn_offset_commit;

use std::collections::HashSet;

use coordinator::{Answer, Caller, Request};
use metadata::MetadataImage;
use metadata::feature::GROUP_VERSION;
use net::server::Reply;
use protocol::{Message, Str};
use security::acl::{Operation, ResourceKind};
use types::{ErrorCode, Uuid};

use super::Ctx;
use crate::access;
use crate::coordinators::group::Asked;
use crate::partition::VerificationGuard;

/// Asks one group.
fn ask(ctx: &Ctx<'_>, request: &Request) -> Asked {
    ask_with(ctx, request, VerificationGuard::UNASKED)
}

/// The guard is for offsets in a transaction.
fn ask_with(ctx: &Ctx<'_>, request: &Request, guard: VerificationGuard) -> Asked {
    let operation = match request {
        Request::OffsetFetch { .. } | Request::Describe(_) | Request::ConsumerDescribe(_) => {
            Operation::Describe
        }
        Request::Delete(_) | Request::OffsetDelete(_) => Operation::Delete,
        _ => Operation::Read,
    };
    if !ctx.may(operation, ResourceKind::Group, request.group_id()) {
        return Asked::Now(request.refused(ErrorCode::GroupAuthorizationFailed));
    }
    let caller = Caller {
        client_id: ctx.client_id().into(),
        client_host: format!("/{}", ctx.connection.peer.ip()).into(),
        version: ctx.version(),
        fresh_id: Uuid::from_bytes(rand::random()),
        topic_filter: match request {
            Request::ConsumerHeartbeat(_) => access::topic_filter(ctx.state, ctx.connection),
            _ => None,
        },
    };
    ctx.state.groups.ask(&caller, request, guard)
}

/// Asks one group, whose answer becomes the response. `finish` takes the answer apart; `None` is a
/// mistake of ours, and ends the connection.
fn respond<M: Message>(
    ctx: &Ctx<'_>,
    request: &Request,
    finish: impl FnOnce(Answer) -> Option<M> + Send + 'static,
) -> Reply {
    respond_to(ctx, ask(ctx, request), finish)
}

fn respond_to<M: Message>(
    ctx: &Ctx<'_>,
    asked: Asked,
    finish: impl FnOnce(Answer) -> Option<M> + Send + 'static,
) -> Reply {
    match asked {
        Asked::Now(answer) => match finish(answer) {
            Some(response) => ctx.respond(&response),
            None => Reply::Close("the group coordinator returned a response of the wrong type"),
        },
        asked @ Asked::Later { .. } => {
            let responder = ctx.responder();
            Reply::Later(Box::pin(async move {
                let response = finish(asked.answer().await)?;
                responder.encode(&response)
            }))
        }
    }
}

/// As [`respond`], for a request that waits for the group's other members. The group copies what it keeps of it.
fn respond_after_others<M: Message>(
    ctx: &Ctx<'_>,
    request: &Request,
    finish: impl FnOnce(Answer) -> Option<M> + Send + 'static,
) -> Reply {
    /// The refusal that is kept ready, and the channel for the answer.
    const HELD_BYTES: usize = 1024;
    match respond(ctx, request, finish) {
        Reply::Later(answer) => Reply::Waiting {
            held_bytes: HELD_BYTES,
            answer,
        },
        reply => reply,
    }
}

/// Groups in one request. A name of a few bytes becomes an answer of a few hundred.
const GROUPS_MAX: usize = 100_000;

/// Asks many groups, whose answers become the response, in their order. A group that is named once more is
/// refused there: its answer may be a million times as large as its name.
fn respond_all<M: Message>(
    ctx: &Ctx<'_>,
    requests: impl ExactSizeIterator<Item = Request>,
    finish: impl FnOnce(Vec<Answer>) -> M + Send + 'static,
) -> Reply {
    if requests.len() > GROUPS_MAX {
        return Reply::Close("too many groups in one request");
    }
    let mut named: HashSet<Str> = HashSet::new();
    let asked: Vec<Asked> = requests
        .map(|request| match named.insert(request.group_id().clone()) {
            true => ask(ctx, &request),
            false => Asked::Now(request.refused(ErrorCode::InvalidRequest)),
        })
        .collect();
    if asked.iter().all(|asked| matches!(asked, Asked::Now(_))) {
        let now = |asked| match asked {
            Asked::Now(answer) => Some(answer),
            Asked::Later { .. } => None,
        };
        return ctx.respond(&finish(asked.into_iter().filter_map(now).collect()));
    }
    ctx.respond_later(async move {
        let mut answers = Vec::with_capacity(asked.len());
        for asked in asked {
            answers.push(asked.answer().await);
        }
        finish(answers)
    })
}

/// Writes the audit line about a group's offsets in these topics, unless there are none.
fn audit_offsets<'t>(
    audit: impl FnOnce(&dyn std::fmt::Debug),
    group: &str,
    topics: impl Iterator<Item = &'t str>,
) {
    let topics: Vec<&str> = topics.collect();
    if !topics.is_empty() {
        audit(&format_args!("{{group {group:?}, topics {topics:?}}}"));
    }
}

/// Whether groups whose members are assigned by the coordinator are served (KIP-848).
fn serves_consumer_groups(ctx: &Ctx<'_>, image: &MetadataImage) -> bool {
    let protocols = &ctx
        .state
        .config
        .groups
        .group_coordinator_rebalance_protocols;
    image.feature_level(GROUP_VERSION) >= 1 && protocols.iter().any(|name| name == "consumer")
}

/// A topic's name as it stands in a message.
fn text(name: &str) -> Str {
    name.into()
}
