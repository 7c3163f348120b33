//! `DelayedFetch` (1): records up to the high watermark, or up to the last stable offset for `read_committed`; or a wait for
//! them.
//!
//! ```text
//! request ─► session: what to read ─► round over the partitions ─┬─ enough, error, no wait ─► answer
//!                                       ▲    │ cold: on a worker │
//!                                       │    └───────────────────┤
//!                                       └── woken or overdue ◄── watch every partition
//! ```

mod empty_batches;
mod nearest;
mod pass;
mod poll;
mod read;
mod remote;
mod response;

use std::time::Duration;

use net::server::ServiceReply;
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use tokio::time::Instant;
use types::ErrorCode;

use super::RequestContext;
use crate::access::ClientIdentity;
use empty_batches::EmptyBatchPolicy;
use nearest::ReplicaSelector;
use pass::FetchParams;
use poll::DelayedFetch;

pub(super) use nearest::has_rack_selector;

pub(crate) fn handle(ctx: &RequestContext<'_>, request: FetchRequest) -> ServiceReply {
    if is_of_replica(&request) {
        return ctx.respond(&response::not_for_replicas(&request));
    }
    let state = ctx.state;
    let plan =
        match state
            .fetch_sessions
            .begin(&request, ctx.version(), state.core.clock.monotonic())
        {
            Ok(plan) => plan,
            Err(code) => return refuse(ctx, code),
        };
    if ctx.quota.is_some_and(|quota| quota.is_fetch_throttled()) {
        return ctx.respond(&FetchResponse {
            session_id: plan.session_id(),
            ..FetchResponse::default()
        });
    }
    // More than may be returned is never there.
    let min_bytes = request.min_bytes.min(max_bytes(ctx, &request));
    let fetch = DelayedFetch {
        state: state.clone(),
        plan,
        params: params(ctx, &request),
        listener: ctx.connection.listener.clone(),
        responder: ctx.responder(),
        due: Instant::now() + millis(request.max_wait_ms),
        min_bytes: usize::try_from(min_bytes).unwrap_or(0),
        led: Vec::new(),
        remote_due: None,
    };
    fetch.start()
}

fn refuse(ctx: &RequestContext<'_>, code: ErrorCode) -> ServiceReply {
    ctx.respond(&FetchResponse {
        error_code: code.to_wire(),
        ..FetchResponse::default()
    })
}

/// Since which version a consumer may read from followers, and says where it stands (KIP-392).
const FIRST_VERSION_WITH_RACK: i16 = 11;

fn params(ctx: &RequestContext<'_>, request: &FetchRequest) -> FetchParams {
    let (zones, connection) = (&ctx.state.core.zones, ctx.connection);
    let max_bytes = usize::try_from(max_bytes(ctx, request)).unwrap_or(0);
    let (is_one_shot, may_follow) = (
        request.max_wait_ms <= 0,
        ctx.version() >= FIRST_VERSION_WITH_RACK,
    );
    let is_inferred = request.rack_id.is_empty();
    let returns_to_leader = may_follow && nearest::returns_to_leader(connection.library());
    // A tool that does not wait would take a redirect for the end of the log.
    let selects =
        may_follow && has_rack_selector(&ctx.state.core.config) && !(is_inferred && is_one_shot);
    let locate = |rack: Option<&str>| {
        (
            zones.relation_to(rack),
            selects.then(|| ReplicaSelector::new(ctx, rack, is_inferred, returns_to_leader)),
        )
    };
    let (zone, selector) = if is_inferred {
        zones.client_racks.with_rack(connection.peer.ip(), locate)
    } else {
        locate(Some(&request.rack_id))
    };
    let is_never_redirected = is_inferred && !returns_to_leader;
    if is_never_redirected {
        zones.on_fetch_not_redirected(connection, zone, &*ctx.state.core.clock);
    }
    FetchParams {
        version: ctx.version(),
        is_committed_only: request.isolation_level == 1,
        max_bytes: max_bytes.min(
            ctx.quota
                .map_or(usize::MAX, |quota| quota.fetch_bytes_max()),
        ),
        is_one_shot,
        may_follow,
        empty_batches: EmptyBatchPolicy::of(
            connection.library(),
            ctx.version(),
            request.session_epoch,
        ),
        selector,
        is_never_redirected,
        zone,
        identity: ctx
            .state
            .core
            .config
            .access
            .is_some()
            .then(|| ClientIdentity::of(ctx.connection)),
    }
}

fn max_bytes(ctx: &RequestContext<'_>, request: &FetchRequest) -> i32 {
    request
        .max_bytes
        .min(ctx.state.core.config.fetching.fetch_max_bytes)
}

/// Brokers replicate over gRPC; a caller that names itself as one gets nothing here.
fn is_of_replica(request: &FetchRequest) -> bool {
    request.replica_id.max(request.replica_state.replica_id) >= 0
}

fn millis(ms: i32) -> Duration {
    Duration::from_millis(u64::try_from(ms).unwrap_or(0))
}
