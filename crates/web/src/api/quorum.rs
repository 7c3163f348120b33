//! `/quorum`: who leads the metadata, and how closely the others follow.

use axum::Json;
use axum::extract::State;
use client::admin;
use inspect::reasons;
use serde::Serialize;
use utoipa::ToSchema;

use super::unreached_broker::UnreachedBroker;
use crate::user_session::SnapshotFreshness;
use crate::{ApiError, AppState, RequestUser, Result};

/// The KRaft controller quorum.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Quorum)]
pub(super) struct QuorumView {
    /// The ID of the quorum leader; -1 if there is none.
    leader: i32,
    leader_epoch: i32,
    high_watermark: i64,
    /// The lag of the slowest replica, in records.
    max_follower_lag: i64,
    max_follower_lag_ms: i64,
    voters: Vec<i32>,
    observers: Vec<i32>,
    /// How many more voters can fail without the quorum losing its majority.
    may_fail: usize,
    replicas: Vec<QuorumReplica>,
    unreachable: Vec<UnreachedBroker>,
}

/// A replica of the metadata log.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct QuorumReplica {
    node: i32,
    role: QuorumRole,
    log_end: i64,
    /// The replica's lag, in records.
    lag: i64,
    /// When the leader last heard from the replica.
    #[schema(required)]
    last_fetch_ms: Option<i64>,
    /// When the replica was last caught up with the leader.
    #[schema(required)]
    last_caught_up_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
enum QuorumRole {
    Leader,
    Voter,
    Observer,
}

/// Describes the quorum.
#[utoipa::path(get, path = "/quorum", responses((status = OK, body = QuorumView)))]
pub(super) async fn quorum(
    State(app): State<AppState>,
    user: RequestUser,
) -> Result<Json<QuorumView>> {
    let snapshot = user.cluster_snapshot(SnapshotFreshness::Recent).await?;
    let quorum = match &snapshot.quorum {
        Some(Ok(quorum)) => quorum,
        Some(Err(query_failure)) if !query_failure.is_silent => {
            return Err(ApiError::forbidden(&query_failure.why));
        }
        _ => return Err(ApiError::no_quorum()),
    };
    let now_ms = app.clock().wall_ms();
    let end = reasons::log_end(quorum);
    let replica = |it: &admin::QuorumReplica, role| QuorumReplica {
        node: it.node_id,
        role,
        log_end: it.log_end_offset,
        lag: (end - it.log_end_offset).max(0),
        last_fetch_ms: Some(it.last_fetch_ms).filter(|at| *at > 0),
        last_caught_up_ms: Some(it.last_caught_up_ms).filter(|at| *at > 0),
    };
    let voters = quorum
        .voters
        .iter()
        .map(|it| match it.node_id == quorum.leader_id {
            true => replica(it, QuorumRole::Leader),
            false => replica(it, QuorumRole::Voter),
        });
    let observers = quorum
        .observers
        .iter()
        .map(|it| replica(it, QuorumRole::Observer));
    let (max_follower_lag, max_follower_lag_ms) = reasons::slowest(quorum, now_ms);
    Ok(Json(QuorumView {
        leader: quorum.leader_id,
        leader_epoch: quorum.leader_epoch,
        high_watermark: quorum.high_watermark,
        max_follower_lag,
        max_follower_lag_ms,
        voters: quorum.voters.iter().map(|it| it.node_id).collect(),
        observers: quorum.observers.iter().map(|it| it.node_id).collect(),
        may_fail: reasons::margin(quorum, now_ms),
        replicas: voters.chain(observers).collect(),
        unreachable: UnreachedBroker::of(&snapshot),
    }))
}
