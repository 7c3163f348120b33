//! Checks values against each other, as Kafka does when it starts. Kafka refuses to start, but here older versions have
//! accepted such files, and a node must still start after an upgrade. So these are warnings.

use crate::group;
use crate::problem::StartupWarning;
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

/// Returns a warning for every pair that makes no sense.
pub(super) fn check(properties: &Properties) -> Vec<StartupWarning> {
    let reader = BrokerConfigReader::new(properties);
    let whole = |name: &str| reader.read::<i64>(name);
    let mut warnings = Vec::new();
    let mut warn = |name: &str, reason: String| {
        let message = format!("{}: {reason}; correct one of the two", whole(name));
        warnings.push(StartupWarning::new(name, message));
    };
    for name in WITHIN_LIMITS {
        if let Some(breach) = group::breach("it", name, whole(name), &|key| properties.get(key)) {
            warn(name, breach);
        }
    }
    if whole(SESSION_MAX) < whole(SESSION_MIN) {
        warn(
            SESSION_MAX,
            format!(
                "it is less than {SESSION_MIN}, which is {}",
                whole(SESSION_MIN)
            ),
        );
    }
    if (1..whole(REQUEST_BYTES)).contains(&whole(QUEUED_BYTES)) {
        warn(
            QUEUED_BYTES,
            format!(
                "it is too small for a request of {REQUEST_BYTES}, which is {}",
                whole(REQUEST_BYTES)
            ),
        );
    }
    if whole(MAX_PER_IP) == 0 && reader.text(OVERRIDES_PER_IP).is_none_or(str::is_empty) {
        warn(
            MAX_PER_IP,
            format!("no client could connect without {OVERRIDES_PER_IP}"),
        );
    }
    warnings
}
