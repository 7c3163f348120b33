//! Converts between Kafka's upper-case enum names and their command-line spellings.

/// `CLUSTER_ACTION` becomes `cluster-action`.
pub(crate) fn word(capitals: &str) -> String {
    capitals.to_lowercase().replace('_', "-")
}

/// One of these states, typed in any spelling: `preparing-rebalance`.
pub(crate) fn known_state(states: &[&str], text: &str) -> Result<String, String> {
    let plain = text.replace(['-', '_', ' '], "");
    let known = states.iter().find(|name| name.eq_ignore_ascii_case(&plain));
    known.map(|name| (*name).to_owned()).ok_or_else(|| {
        let all: Vec<_> = states.iter().map(|name| name.to_lowercase()).collect();
        format!("expected one of: {}", all.join(", "))
    })
}
