//! Finds the group that a request names.

use axum::http::StatusCode;
use client::admin::ListedGroup;
use inspect::groups::GroupLag;
use inspect::survey::ClusterSurvey;

use crate::{ApiError, Result};

/// Finds a group in the brokers' lists, which also tell its coordinator. Unlike `FindCoordinator`, that never creates
/// `__consumer_offsets`.
pub(super) async fn listed(survey: &ClusterSurvey, name: &str) -> Result<ListedGroup> {
    let mut all = survey.groups().await.into_iter();
    if let Some(group) = all.find(|group| group.group_id == name) {
        return Ok(group);
    }
    Err(match survey.unreached().first() {
        None => missing(name),
        Some((node, why)) => ApiError::new(
            StatusCode::SERVICE_UNAVAILABLE,
            format!("group {name} was not found, but may be on broker {node}: {why}"),
        ),
    })
}

fn missing(name: &str) -> ApiError {
    ApiError::not_found(format!("there is no group {name}"))
}

pub(crate) async fn group_lag(
    survey: &ClusterSurvey,
    name: &str,
) -> Result<(ListedGroup, GroupLag)> {
    let group = listed(survey, name).await?;
    let found = survey
        .group_lags(std::slice::from_ref(&group))
        .await
        .remove(name);
    Ok((group, found.ok_or_else(|| missing(name))??))
}
