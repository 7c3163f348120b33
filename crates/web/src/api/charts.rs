//! `/charts` and `/groups/{group}/lag`: figures over time. Each broker keeps its own, so all are asked.

use std::time::Duration;

use axum::Json;
use axum::extract::Query;
use client::admin::AskError;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use inspect::QueryFailure;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::timeout;
use utoipa::{IntoParams, ToSchema};

use super::group_name::{GroupName, GroupNameParams};
use super::unreached_broker::UnreachedBroker;
use crate::{ApiError, RequestUser, Result};

/// A coordinator waits 1.5 s for the leaders of a group's partitions.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);
/// When the console asks again if no broker has told.
const EVERY_MS: i64 = 5000;

/// Which time is wanted.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ChartSpanParams {
    /// The earliest timestamp to return. Brokers retain one hour.
    since: Option<i64>,
}

/// Time series of the metrics of all brokers that respond.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Charts)]
pub(super) struct ChartsView {
    /// The interval between two points. Their timestamps are multiples of it.
    every_ms: i64,
    series: Vec<ChartSeriesView>,
    #[serde(default)]
    #[schema(required)]
    unreachable: Vec<UnreachedBroker>,
}

/// The time series of one metric of one broker.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[schema(as = Series)]
struct ChartSeriesView {
    name: String,
    unit: String,
    #[serde(default)]
    #[schema(required)]
    node: i32,
    /// Timestamps with their values, oldest first. A missing value is null.
    points: Vec<(i64, Option<f64>)>,
}

/// The history of a group's lag across all its partitions.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct LagHistory {
    /// The approximate interval between two points.
    every_ms: i64,
    /// Oldest first.
    points: Vec<LagPoint>,
    /// Brokers that did not respond, and that lead the group's partitions or may be its coordinator.
    #[serde(default)]
    #[schema(required)]
    unreachable: Vec<UnreachedBroker>,
}

/// The lag at one time.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct LagPoint {
    at: i64,
    /// The lag in records. Null if it was not measured.
    #[schema(required)]
    lag: Option<i64>,
    /// The age of the oldest record that the group has not consumed.
    #[schema(required)]
    lag_seconds: Option<f64>,
}

/// What a coordinator answers.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ToldLag {
    #[serde(flatten)]
    history: LagHistory,
    silent_leaders: Vec<i32>,
}

/// Returns time series of the brokers' metrics.
#[utoipa::path(get, path = "/charts", params(ChartSpanParams), responses((status = OK, body = ChartsView)))]
pub(super) async fn charts(
    user: RequestUser,
    Query(span): Query<ChartSpanParams>,
) -> Result<Json<ChartsView>> {
    let question = json!({ "since": span.since.unwrap_or(0) });
    let (brokers, unreachable) = brokers(&user).await?;
    let mut all = ChartsView {
        every_ms: EVERY_MS,
        series: Vec::new(),
        unreachable,
    };
    let asking = brokers.map(|node| ask::<ChartsView>(&user, node, "charts", &question));
    let mut answers: FuturesUnordered<_> = asking.collect();
    while let Some(answer) = answers.next().await {
        match answer? {
            Ok((node, told)) => {
                all.every_ms = told.every_ms;
                all.series.extend(
                    told.series
                        .into_iter()
                        .map(|it| ChartSeriesView { node, ..it }),
                );
            }
            Err(unreached) => all.unreachable.push(unreached),
        }
    }
    all.series.sort_by_key(|it| it.node);
    all.unreachable.sort_by_key(|it| it.node);
    Ok(Json(all))
}

/// Returns the history of a group's lag.
#[utoipa::path(get, path = "/groups/{group}/lag", params(("group" = String, Path), GroupNameParams, ChartSpanParams), responses((status = OK, body = LagHistory)))]
pub(super) async fn group_lag(
    user: RequestUser,
    GroupName(group): GroupName,
    Query(span): Query<ChartSpanParams>,
) -> Result<Json<LagHistory>> {
    let question = json!({ "group": group, "since": span.since.unwrap_or(0) });
    let (brokers, mut unreachable) = brokers(&user).await?;
    // Looking for the coordinator first would wait as long as it is dead. The others answer null.
    let asking = brokers.map(|node| ask::<Option<ToldLag>>(&user, node, "lag", &question));
    let mut answers: FuturesUnordered<_> = asking.collect();
    while let Some(answer) = answers.next().await {
        match answer? {
            Ok((
                _,
                Some(ToldLag {
                    mut history,
                    silent_leaders,
                }),
            )) => {
                let why = || "it did not report the end offsets of its partitions".to_owned();
                let silent = silent_leaders.into_iter();
                history.unreachable = silent
                    .map(|node| UnreachedBroker { node, why: why() })
                    .collect();
                return Ok(Json(history));
            }
            Ok((_, None)) => {}
            Err(unreached) => unreachable.push(unreached),
        }
    }
    if unreachable.is_empty() {
        return Err(ApiError::not_found(format!("there is no group {group}")));
    }
    unreachable.sort_by_key(|it| it.node);
    Ok(Json(LagHistory {
        every_ms: EVERY_MS,
        points: Vec::new(),
        unreachable,
    }))
}

/// The brokers to ask, and those that are fenced.
async fn brokers(
    user: &RequestUser,
) -> Result<(impl Iterator<Item = i32> + use<>, Vec<UnreachedBroker>)> {
    let all = user.admin().describe_cluster().await?.brokers.into_iter();
    let (fenced, others): (Vec<_>, Vec<_>) = all.partition(|it| it.is_fenced == Some(true));
    let fenced = fenced.into_iter().map(|it| UnreachedBroker {
        node: it.broker.id,
        why: "it is fenced".to_owned(),
    });
    Ok((others.into_iter().map(|it| it.broker.id), fenced.collect()))
}

/// A broker's answer, or why there is none.
///
/// # Errors
/// The broker refuses the user, or knows that there is no such thing.
async fn ask<A: DeserializeOwned>(
    user: &RequestUser,
    node: i32,
    subject: &str,
    question: &Value,
) -> Result<Result<(i32, A), UnreachedBroker>> {
    let why = match timeout(ANSWER_WITHIN, user.admin().ask(node, subject, question)).await {
        Ok(Ok(answer)) => return Ok(Ok((node, answer))),
        Ok(Err(AskError::Failed(error))) if error.refusal().is_some() => return Err(error.into()),
        Ok(Err(error)) => error.to_string(),
        Err(_elapsed) => QueryFailure::within(ANSWER_WITHIN).why,
    };
    Ok(Err(UnreachedBroker { node, why }))
}
