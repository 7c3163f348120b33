//! The subject `charts`: the history of this broker's metrics.

use security::acl::{CLUSTER, Operation, ResourceKind};
use serde::{Deserialize, Serialize};
use types::TimestampMs;

use super::{Asking, Refused};
use crate::broker_metrics::charts::{ChartSampleValues, EVERY_MS, FIGURES};

#[derive(Debug, Deserialize)]
pub(super) struct ChartsQuery {
    since: TimestampMs,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ChartsQueryResponse {
    every_ms: i64,
    series: Vec<Series>,
}

#[derive(Debug, Serialize)]
struct Series {
    name: &'static str,
    unit: &'static str,
    points: Vec<(TimestampMs, Option<f64>)>,
}

/// For a client that may describe the cluster, as `/metrics` is.
pub(super) fn answer(asking: &Asking, query: &ChartsQuery) -> Result<ChartsQueryResponse, Refused> {
    asking.require(Operation::Describe, ResourceKind::Cluster, CLUSTER)?;
    let samples = asking.state.metrics.charts.since(query.since);
    let series = FIGURES.into_iter().enumerate().map(|(i, (name, unit))| {
        // More digits would only make the answer twice as long.
        let rounded = |values: &ChartSampleValues| (values[i] * 1000.0).round() / 1000.0;
        let value = |values| Some(rounded(values)).filter(|it| it.is_finite());
        let points = samples
            .iter()
            .map(|(at_ms, values)| (*at_ms, value(values)));
        let points = points.collect();
        Series { name, unit, points }
    });
    Ok(ChartsQueryResponse {
        every_ms: EVERY_MS,
        series: series.collect(),
    })
}
