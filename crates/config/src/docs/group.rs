//! What the keys of a group do in Raudal, sorted by name.

#[rustfmt::skip] // One key, one line.
pub(super) static KEYS: &[(&str, &str)] = &[
    ("consumer.assignment.interval.ms", "The minimum time between two assignments of the group, so that members that join at about the same time cause only one."),
    ("consumer.heartbeat.interval.ms", "The interval at which the group's members send heartbeats."),
    ("consumer.session.timeout.ms", "The time without a heartbeat after which a member loses its partitions."),
];
