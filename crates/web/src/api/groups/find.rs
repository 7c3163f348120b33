//! Finds the group that a request names, and explains why groups could not be described.

use std::collections::{BTreeMap, BTreeSet};

use axum::http::StatusCode;
use client::admin::ListedGroup;
use inspect::groups::GroupLag;
use inspect::survey::ClusterSurvey;
use types::{ErrorCode, OFFSETS_TOPIC};

use crate::{ApiError, RequestUser, Result};

const ERRORS_MAX: usize = 20;

/// Finds a group in the brokers' lists, which also tell its coordinator. Unlike `FindCoordinator`, that never creates
/// `__consumer_offsets`.
pub(super) async fn listed(
    user: &RequestUser,
    survey: &ClusterSurvey,
    name: &str,
) -> Result<ListedGroup> {
    let mut all = survey.groups().await.into_iter();
    if let Some(group) = all.find(|group| group.group_id == name) {
        return Ok(group);
    }
    let mut unreached = BTreeMap::from_iter(user.lost_coordinators(OFFSETS_TOPIC));
    unreached.extend(survey.unreached());
    let brokers: Vec<_> = unreached
        .into_iter()
        .map(|(node, why)| format!("broker {node}: {why}"))
        .collect();
    if brokers.is_empty() {
        return Err(missing(name));
    }
    let message = format!(
        "group {name} was not found, but may be on {}",
        brokers.join("; or on ")
    );
    Err(ApiError::new(StatusCode::SERVICE_UNAVAILABLE, message))
}

/// The distinct errors of groups that could not be described, except those that were deleted meanwhile or are forbidden.
pub(crate) fn group_errors(lags: &BTreeMap<String, client::Result<GroupLag>>) -> Vec<String> {
    let errors = lags.values().filter_map(|lag| lag.as_ref().err());
    let errors = errors.filter(|error| {
        !matches!(
            error.code(),
            Some(ErrorCode::GroupIdNotFound | ErrorCode::GroupAuthorizationFailed)
        )
    });
    let distinct: BTreeSet<_> = errors.map(ToString::to_string).collect();
    distinct.into_iter().take(ERRORS_MAX).collect()
}

fn missing(name: &str) -> ApiError {
    ApiError::not_found(format!("there is no group {name}"))
}

pub(crate) async fn group_lag(
    user: &RequestUser,
    survey: &ClusterSurvey,
    name: &str,
) -> Result<(ListedGroup, GroupLag)> {
    let group = listed(user, survey, name).await?;
    let found = survey
        .group_lags(std::slice::from_ref(&group))
        .await
        .remove(name);
    Ok((group, found.ok_or_else(|| missing(name))??))
}
