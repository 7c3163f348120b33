//! Forecasts for `kcli drill` and `kcli cluster roll`, which also run without one.

use std::time::Duration;

use balance::whatif::{ScenarioForecast, WhatIfQuery};
use client::Admin;
use client::admin::AskError;
use inspect::balancer;

use crate::context::CommandContext;

const FORECAST_TIMEOUT: Duration = Duration::from_secs(5);

/// The forecast, or `None` for Apache Kafka, and after a failure, which is printed as a note.
pub(crate) async fn request(
    admin: &Admin,
    query: &WhatIfQuery,
    context: &CommandContext,
) -> Option<ScenarioForecast> {
    let request = async {
        // A broker responds in order, so a query that waits for a controller would block the caller's connection.
        let admin = Admin::new(admin.client().connect_again().await?);
        if !balancer::is_supported(&admin).await? {
            return Ok(None);
        }
        Ok::<_, AskError>(balancer::what_if(&admin, query).await?.scenarios.pop())
    };
    let reason = match tokio::time::timeout(FORECAST_TIMEOUT, Box::pin(request)).await {
        Ok(Ok(scenario)) => return scenario,
        Ok(Err(error)) => error.to_string(),
        Err(_elapsed) => "the request timed out".to_owned(),
    };
    context.remark(&format!("note: no forecast for `{query}`: {reason}"));
    None
}

/// The problems of a failure, or one sentence that says there are none.
pub(crate) fn sentences(scenario: &ScenarioForecast) -> Vec<String> {
    if scenario.problems.is_empty() {
        return vec![
            "no partition would go offline or reject acks=all, and the quorum would hold"
                .to_owned(),
        ];
    }
    scenario.problems.clone()
}
