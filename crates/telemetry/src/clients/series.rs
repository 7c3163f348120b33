//! The series of one push.

use std::collections::BTreeMap;

use super::instance::MergedSubscription;
use crate::otlp::read::{self, MetricPoint, OtlpDecodeError, PointKind};

/// Series of one client. Java's producer has about 100 and 9 for each topic; its consumer 6 for each partition.
pub(super) const SERIES_MAX: usize = 2000;
/// Name and labels of one series together.
const TEXT_BYTES_MAX: usize = 768;

/// Identifies a series among those of one client.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SeriesKey {
    pub(super) is_total: bool,
    pub(super) name: String,
    pub(super) group: String,
    pub(super) topic: String,
    /// The other attributes, as `name=value,name=value`.
    pub(super) attributes: String,
}

pub(super) type SeriesValues = BTreeMap<SeriesKey, f64>;

/// The values in a push that the terms ask for, and how many of them did not fit. Growth is added to `before`.
pub(super) fn read(
    data: &[u8],
    subscription: &MergedSubscription,
    before: &SeriesValues,
) -> Result<(SeriesValues, usize), OtlpDecodeError> {
    let (mut values, mut dropped_count) = (SeriesValues::new(), 0);
    read::points(data, |point| match point {
        // Java tells NaN for the mean of nothing.
        Some(point) if !point.value.is_finite() || !subscription.asks_for(point.name) => {}
        Some(point) if values.len() < SERIES_MAX && text_bytes(&point) <= TEXT_BYTES_MAX => {
            let series = series_of(&point);
            let base = before
                .get(&series)
                .filter(|_| point.reading == PointKind::Growth);
            let total = base.copied().unwrap_or_default() + point.value;
            values.insert(series, total.clamp(f64::MIN, f64::MAX));
        }
        _ => dropped_count += 1,
    })?;
    Ok((values, dropped_count))
}

fn text_bytes(point: &MetricPoint<'_>) -> usize {
    let attributes = point.attributes.iter();
    let attributes: usize = attributes.map(|(key, value)| key.len() + value.len()).sum();
    point.name.len() + point.group.len() + attributes
}

fn series_of(point: &MetricPoint<'_>) -> SeriesKey {
    let (mut topic, mut others) = ("", Vec::new());
    for (key, value) in &point.attributes {
        match *key {
            "topic" => topic = value,
            _ => others.push(format!("{key}={value}")),
        }
    }
    SeriesKey {
        is_total: point.reading != PointKind::Gauge,
        name: point.name.to_owned(),
        group: point.group.to_owned(),
        topic: topic.to_owned(),
        attributes: others.join(","),
    }
}
