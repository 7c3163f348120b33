//! Checks values against each other, as Kafka does when it starts.

use crate::group;
use crate::problem::StartupProblem;
use crate::properties::Properties;
use crate::reader::BrokerConfigReader;

/// Keys whose values must be between two limits, which are keys too.
const WITHIN_LIMITS: &[&str] = &[
    "group.consumer.assignment.interval.ms",
    "group.consumer.heartbeat.interval.ms",
    "group.consumer.session.timeout.ms",
    "group.share.assignment.interval.ms",
    "group.share.delivery.count.limit",
    "group.share.heartbeat.interval.ms",
    "group.share.partition.max.record.locks",
    "group.share.record.lock.duration.ms",
    "group.share.session.timeout.ms",
    "group.streams.assignment.interval.ms",
    "group.streams.heartbeat.interval.ms",
    "group.streams.num.standby.replicas",
    "group.streams.session.timeout.ms",
    "group.streams.task.offset.interval.ms",
];

const MAX_PER_IP: &str = "max.connections.per.ip";
const OVERRIDES_PER_IP: &str = "max.connections.per.ip.overrides";
const QUEUED_BYTES: &str = "queued.max.request.bytes";
const REQUEST_BYTES: &str = "socket.request.max.bytes";
const SESSION_MAX: &str = "group.max.session.timeout.ms";
const SESSION_MIN: &str = "group.min.session.timeout.ms";

/// Returns a problem for every pair that contradicts itself.
pub(super) fn check(properties: &Properties) -> Vec<StartupProblem> {
    let reader = BrokerConfigReader::new(properties);
    let whole = |name: &str| reader.read::<i64>(name);
    let mut problems = Vec::new();
    let mut reject = |name: &str, reason: String| {
        let value = whole(name).to_string();
        problems.push(StartupProblem::new(
            name,
            Some(&value),
            reason,
            "correct one of the two",
        ));
    };
    for name in WITHIN_LIMITS {
        if let Some(breach) = group::breach("it", name, whole(name), &|key| properties.get(key)) {
            reject(name, breach);
        }
    }
    if whole(SESSION_MAX) < whole(SESSION_MIN) {
        reject(
            SESSION_MAX,
            format!(
                "it is less than {SESSION_MIN}, which is {}",
                whole(SESSION_MIN)
            ),
        );
    }
    if (1..whole(REQUEST_BYTES)).contains(&whole(QUEUED_BYTES)) {
        reject(
            QUEUED_BYTES,
            format!(
                "it is too small for a request of {REQUEST_BYTES}, which is {}",
                whole(REQUEST_BYTES)
            ),
        );
    }
    if whole(MAX_PER_IP) == 0 && reader.text(OVERRIDES_PER_IP).is_none_or(str::is_empty) {
        reject(
            MAX_PER_IP,
            format!("no client could connect without {OVERRIDES_PER_IP}"),
        );
    }
    problems
}
