//! `/balance` and `/whatif`: the balancer's status and failure forecasts. Neither changes the cluster.

use std::time::Duration;

use axum::Json;
use axum::extract::Query;
use balance::queries::BalanceStatus;
use balance::whatif::{FailureTarget, WhatIfQuery, WhatIfResponse};
use client::Admin;
use inspect::balancer;
use serde::Deserialize;
use utoipa::IntoParams;

use crate::{ApiError, RequestUser, Result};

/// How long the active controller may take to plan.
const PLANNING_TIMEOUT: Duration = Duration::from_secs(30);

/// Returns the load of each broker, and the balancer's moves, plan and unmet goals. Requires Describe on the cluster.
///
/// The active controller computes a plan for each request, so poll slowly.
#[utoipa::path(get, path = "/balance", responses((status = OK, body = BalanceStatus)))]
pub(super) async fn balance_status(user: RequestUser) -> Result<Json<BalanceStatus>> {
    user.rights()?
        .check_describe_cluster("the balancer's status is")?;
    let status = |admin: Admin| async move { Ok(balancer::status(&admin).await) };
    Ok(Json(
        user.query_controller(PLANNING_TIMEOUT, status).await??,
    ))
}

#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct FailureParams {
    /// A comma-separated list of what fails, such as `broker:2,rack:b,disk:3/0`.
    lose: String,
    /// Whether the data of the brokers is lost, too.
    permanent: Option<bool>,
}

/// Forecasts the failure of brokers, racks or disks, without changing anything. Requires Describe on the cluster.
#[utoipa::path(get, path = "/whatif", params(FailureParams), responses((status = OK, body = WhatIfResponse)))]
pub(super) async fn forecast_failure(
    user: RequestUser,
    Query(params): Query<FailureParams>,
) -> Result<Json<WhatIfResponse>> {
    user.rights()?.check_describe_cluster("forecasts are")?;
    let targets: Result<Vec<_>, _> = params
        .lose
        .split(',')
        .map(str::parse::<FailureTarget>)
        .collect();
    let query = WhatIfQuery::Lose {
        targets: targets.map_err(|error| ApiError::bad_input(error.to_string()))?,
        is_permanent: params.permanent.unwrap_or(false),
    };
    let forecast = |admin: Admin| async move { Ok(balancer::what_if(&admin, &query).await) };
    Ok(Json(
        user.query_controller(PLANNING_TIMEOUT, forecast).await??,
    ))
}
