//! The subject `lag`: a group's lag over time, from its coordinator.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use security::acl::{Operation, ResourceKind};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use types::{ErrorCode, TimestampMs};

use super::{Asking, Refused};
use crate::broker_metrics::lag::{self, EVERY_MS, LagMeasurement, measure};
use crate::coordinators::group::partition_of;

/// Later requests of the connection wait as long. A measurement takes 1.5 s if a leader is dead.
const MEASURING_MAX: Duration = Duration::from_millis(2500);

#[derive(Debug, Deserialize)]
pub(super) struct LagHistoryQuery {
    group: String,
    since: TimestampMs,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct LagHistoryResponse {
    every_ms: i64,
    points: Vec<Point>,
    /// Leaders that did not report their end offsets in the newest measurement, and the replicas of offline partitions.
    silent_leaders: BTreeSet<i32>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Point {
    at: TimestampMs,
    lag: Option<i64>,
    lag_seconds: Option<f64>,
}

/// `None` from other brokers than the coordinator. The lag is a sum over topics, so the client has to be allowed to
/// describe all of them.
pub(super) async fn answer(
    asking: Asking,
    query: LagHistoryQuery,
) -> Result<Option<LagHistoryResponse>, Refused> {
    let (state, id) = (&asking.state, &*query.group);
    asking.require(Operation::Describe, ResourceKind::Group, id)?;
    let coordinator = partition_of(&state.core.image(), id).and_then(|(_, it)| it.leader);
    if coordinator != Some(state.core.node_id()) {
        return Ok(None);
    }
    let (lags, now) = (&state.metrics.lags, state.core.clock.monotonic());
    // A group may be newer than the measurement. One that is beyond the limits would not be in the next one either.
    let will_do = |it: &Arc<LagMeasurement>| it.group(id).is_some() || it.groups_left_out > 0;
    let measurement = match lags.fresh(now).filter(will_do) {
        None => timeout(MEASURING_MAX, measure(state)).await.ok().flatten(),
        fresh => fresh,
    };
    let Some(measurement) = measurement else {
        let message = "the coordinator cannot measure lag now";
        return Err(Refused::new(ErrorCode::CoordinatorNotAvailable, message));
    };
    let group = measurement.group(id);
    if group.is_none() && measurement.loading_count + measurement.groups_left_out == 0 {
        return Err(Refused::new(
            ErrorCode::GroupIdNotFound,
            "there is no such group",
        ));
    }
    let offsets = group.map_or(&[][..], |group| &group.offsets);
    for of_topic in offsets.chunk_by(|a, b| a.position.topic_id == b.position.topic_id) {
        asking.require(
            Operation::Describe,
            ResourceKind::Topic,
            &of_topic[0].position.topic,
        )?;
    }
    let (image, mut silent_leaders) = (state.core.image(), BTreeSet::new());
    for unknown in offsets.iter().filter(|it| it.lag().is_none()) {
        let position = &unknown.position;
        let partition = image.partition(position.topic_id, position.partition);
        let replicas = partition.map_or(&[][..], |it| &it.replicas);
        let awaited = unknown
            .leader
            .as_ref()
            .map_or(replicas, std::slice::from_ref);
        silent_leaders.extend(awaited.iter().map(|id| id.0));
    }
    Ok(Some(LagHistoryResponse {
        every_ms: EVERY_MS,
        points: with_gaps(&lags.look_at(id, query.since, now)),
        silent_leaders,
    }))
}

/// Where nothing was measured for a while, a point without values ends the chart's line.
fn with_gaps(measured: &[lag::GroupLagSample]) -> Vec<Point> {
    let mut points: Vec<Point> = Vec::with_capacity(measured.len());
    for point in measured {
        if let Some(last) = points
            .last()
            .filter(|last| point.at_ms - last.at > 3 * EVERY_MS)
        {
            points.push(Point {
                at: last.at + EVERY_MS,
                lag: None,
                lag_seconds: None,
            });
        }
        points.push(Point {
            at: point.at_ms,
            lag: Some(point.lag),
            lag_seconds: point.lag_seconds,
        });
    }
    points
}
