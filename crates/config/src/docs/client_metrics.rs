//! What the keys of a subscription to client metrics do, sorted by name.

#[rustfmt::skip] // One key, one line.
pub(super) static KEYS: &[(&str, &str)] = &[
    ("interval.ms", "The interval at which clients push their metrics. If several subscriptions match a client, the shortest interval applies."),
    ("match", "The clients to which the subscription applies, as selector=pattern,selector=pattern. Each pattern is a regular expression that must match the whole value. The selectors are client_id, client_instance_id, client_software_name, client_software_version, client_source_address and client_source_port. An empty list matches all clients."),
    ("metrics", "The name prefixes of the metrics that clients push. * selects all metrics, and an empty list selects none."),
];
