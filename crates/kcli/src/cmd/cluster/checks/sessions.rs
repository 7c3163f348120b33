//! Whether the sessions of brokers time out repeatedly.

use std::collections::BTreeMap;

use client::Admin;
use inspect::ClusterSnapshot;
use inspect::timeline::{self, Event, EventCode, EventQuery, LIMIT_MAX};
use types::TimestampMs;

use super::finding::{DoctorFinding, some};

const CHECK: &str = "sessions";
const HOUR_MS: i64 = 3_600_000;
/// A broker is reported from this number of timeouts on.
const TIMEOUTS_MIN: usize = 3;
/// The reason that the controller records in the event.
const TIMED_OUT: &str = "session timed out";
const REMEDY: &str = "check for pauses, overload and packet loss, and compare broker.heartbeat.interval.ms \
    with the controllers' broker.session.timeout.ms; `kcli events` shows the times";

/// A broker that returns at once looks healthy, although each timeout is a failover. The check does not apply to
/// Apache Kafka, whose brokers report no conditions.
pub(super) async fn timeouts(
    admin: &Admin,
    snapshot: &ClusterSnapshot,
    now_ms: TimestampMs,
) -> Option<DoctorFinding> {
    if snapshot.conditions.is_empty() {
        return None;
    }
    let query = EventQuery {
        since: Some(now_ms - HOUR_MS),
        codes: vec![EventCode::BrokerFenced.name().to_owned()],
        limit: LIMIT_MAX,
        ..EventQuery::default()
    };
    Some(match timeline::find(admin, &query).await {
        Ok(found) => judge(&found.events),
        Err(error) => DoctorFinding::unknown(CHECK, error.to_string()),
    })
}

fn judge(fencings: &[Event]) -> DoctorFinding {
    let mut counts = BTreeMap::<i64, usize>::new();
    for Event { details, .. } in fencings {
        if details.get("reason").is_some_and(|why| why == TIMED_OUT)
            && let Some(id) = details.get("broker").and_then(serde_json::Value::as_i64)
        {
            *counts.entry(id).or_default() += 1;
        }
    }
    let repeated: Vec<_> = counts
        .iter()
        .filter(|(_, count)| **count >= TIMEOUTS_MIN)
        .map(|(id, count)| format!("{count} of broker {id}"))
        .collect();
    if repeated.is_empty() {
        return DoctorFinding::ok(CHECK, "no repeated session timeouts in the last hour");
    }
    let text = format!("session timeouts in the last hour: {}", some(&repeated));
    DoctorFinding::warn(CHECK, text, REMEDY)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_doctor_reports_only_repeated_timeouts_of_the_same_broker() {
        let fencings = |(broker, reason, count)| {
            let event = json!({
                "id": "", "code": "brokerFenced", "at": 0, "node": 1, "severity": "warning", "about": "",
                "message": "", "details": { "broker": broker, "reason": reason },
            });
            vec![serde_json::from_value::<Event>(event).expect("an event"); count]
        };
        let events = [(1, TIMED_OUT, 2), (2, "other", 5), (3, TIMED_OUT, 3)].map(fencings);
        assert_eq!(judge(&events[..2].concat()).remedy, None);
        assert_eq!(
            judge(&events.concat()).text,
            "session timeouts in the last hour: 3 of broker 3"
        );
    }
}
