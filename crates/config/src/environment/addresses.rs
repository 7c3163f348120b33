//! Hosts and ports in the keys of older versions of Kafka, which many Compose files still have: `host.name` and `port`
//! for where a broker listens, `advertised.host.name` and `advertised.port` for what clients are told.

use super::EnvironmentKeys;
use crate::properties::Properties;

const ADVERTISED_HOST: &str = "advertised.host.name";
const ADVERTISED_PORT: &str = "advertised.port";
const HOST: &str = "host.name";
const PORT: &str = "port";

const DEFAULT_PORT: &str = "9092";

/// Takes the older keys out and says the same in the newer ones. Where these are set, they count, and the older ones
/// stay and are warned about. So does a port alone: programs that only connect to Kafka have `KAFKA_PORT`, too, and a
/// node without a file is reached from this machine alone.
pub(super) fn of_older_keys<'v>(
    keys: &mut EnvironmentKeys<'v>,
    file: &Properties,
) -> Vec<(&'static str, String, &'v str)> {
    let has_newer = ["listeners", "advertised.listeners"]
        .iter()
        .any(|key| keys.contains_key(*key) || file.get(key).is_some());
    let hosts = [ADVERTISED_HOST, HOST];
    let Some(host) = hosts
        .iter()
        .find_map(|key| keys.get(*key))
        .filter(|_| !has_newer)
    else {
        return Vec::new();
    };
    let variable = host.variable;
    let mut take = |key| keys.remove(key).map(|it| it.value);
    let port = take(PORT).unwrap_or(DEFAULT_PORT);
    let host = take(HOST).unwrap_or_default();
    let listeners = format!("PLAINTEXT://{host}:{port}");
    let advertised_host = take(ADVERTISED_HOST).unwrap_or(host);
    let advertised_port = take(ADVERTISED_PORT).unwrap_or(port);
    let advertised = format!("PLAINTEXT://{advertised_host}:{advertised_port}");
    vec![
        ("listeners", listeners, variable),
        ("advertised.listeners", advertised, variable),
    ]
}
