//! The names of variables, and the keys that they stand for.

use super::image_logins;
use crate::key::ConfigKeyScope;
use crate::server::StartupWarning;
use crate::{listener_keys, table};

const PREFIX: &str = "KAFKA_";

/// The prefix of the images that are built by Bitnami.
const CFG: &str = "CFG_";

/// The prefix of keys that only Confluent's own server has.
const CONFLUENT: &str = "CONFLUENT";

/// Variables of images and of JVM start scripts that are not broker keys.
const NOT_KEYS: &[&str] = &[
    "KAFKA_CLUSTER_ID",
    "KAFKA_CREATE_TOPICS",
    "KAFKA_CREATE_TOPICS_SEPARATOR",
    "KAFKA_ENABLE_KRAFT",
    "KAFKA_GC_LOG_OPTS",
    "KAFKA_HEAP_OPTS",
    "KAFKA_HOME",
    "KAFKA_JMX_HOSTNAME",
    "KAFKA_JMX_OPTS",
    "KAFKA_JMX_PORT",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_KRAFT_CLUSTER_ID",
    "KAFKA_LOG4J_LOGGERS",
    "KAFKA_LOG4J_OPTS",
    "KAFKA_LOG4J_ROOT_LOGLEVEL",
    "KAFKA_OPTS",
    "KAFKA_SKIP_KRAFT_STORAGE_INIT",
    "KAFKA_TOOLS_LOG4J_LOGLEVEL",
    "KAFKA_VERSION",
];

/// What the name of a variable means. The variants are in order of precedence.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum VariableMeaning<'v> {
    /// A key: `KAFKA_NUM_PARTITIONS`.
    Plain(String),
    /// A key with a prefix that other images have: `KAFKA_CFG_NUM_PARTITIONS`.
    Prefixed(String),
    /// A key that exists, not written in upper case: `kafka_num_partitions`.
    LowerCase(String),
    /// The prefix of a variable for another image or another server.
    Foreign(&'v str),
}

/// What a variable means; `None` if it is not for the server's configuration.
pub(super) fn of<'v>(variable: &'v str, value: &str) -> Option<VariableMeaning<'v>> {
    let Some(name) = variable.strip_prefix(PREFIX) else {
        return in_lower_case(variable);
    };
    let is_other = NOT_KEYS.contains(&variable) || image_logins::is_read_here(variable);
    if name.is_empty() || is_other || is_of_kubernetes(variable, value) {
        return None;
    }
    Some(match (name.strip_prefix(CFG), foreign_prefix(name)) {
        (Some(""), _) => return None,
        (Some(name), _) => VariableMeaning::Prefixed(key_of(name)),
        (None, Some(prefix)) => VariableMeaning::Foreign(prefix),
        (None, None) => VariableMeaning::Plain(key_of(name)),
    })
}

/// The warning about ignored variables with one prefix.
pub(super) fn foreign(prefix: &str, mut variables: Vec<&str>) -> StartupWarning {
    variables.sort_unstable();
    let ignored = match variables.len() {
        1 => "is ignored",
        _ => "all of these variables are ignored",
    };
    let message = if prefix == CONFLUENT {
        format!("{PREFIX}{CONFLUENT}_ is for Confluent's own server, and {ignored}")
    } else {
        let first = variables.first().copied().unwrap_or_default();
        let ours = first.replacen(&format!("{prefix}_"), "", 1);
        format!(
            "{PREFIX}{prefix}_ is another image's prefix, and {ignored}; use the prefix {PREFIX} \
             instead, as in {ours}"
        )
    };
    StartupWarning::new(&variables.join(","), message)
}

fn in_lower_case(variable: &str) -> Option<VariableMeaning<'_>> {
    let upper = variable.to_ascii_uppercase();
    let name = upper.strip_prefix(PREFIX)?;
    let key = key_of(name.strip_prefix(CFG).unwrap_or(name));
    is_known(&key).then_some(VariableMeaning::LowerCase(key))
}

fn key_of(name: &str) -> String {
    let key = name
        .to_lowercase()
        .replace("___", "-")
        .replace("__", "\u{0}")
        .replace('_', ".")
        .replace('\u{0}', "_");
    // Bitnami's image takes the listeners SASL_SSL and SASL_PLAINTEXT with a single underscore.
    let joined = key.replacen("listener.name.sasl.", "listener.name.sasl_", 1);
    let is_known = |key: &str| listener_keys::known_in_file(key).is_some();
    if !is_known(&key) && is_known(&joined) {
        joined
    } else {
        key
    }
}

fn is_known(key: &str) -> bool {
    table::key(ConfigKeyScope::Broker, key).is_some()
}

/// The first word of the name, if the name is no known key but the rest of it is: `CONF` in `CONF_NUM_PARTITIONS`.
fn foreign_prefix(name: &str) -> Option<&str> {
    let (prefix, rest) = name.split_once('_')?;
    // Bitnami's `TLS_SSL_CLIENT_AUTH` is about a listener named SSL.
    if prefix == "TLS" && rest.ends_with("_CLIENT_AUTH") {
        return None;
    }
    let is_foreign = prefix == CONFLUENT || is_known(&key_of(rest));
    (is_foreign && !is_known(&key_of(name))).then_some(prefix)
}

/// Whether Kubernetes sets this variable in every container, because there is a service whose name begins with `kafka`:
/// `KAFKA_SERVICE_HOST`, `KAFKA_PORT=tcp://…`, `KAFKA_UI_PORT_8080_TCP_ADDR`.
fn is_of_kubernetes(variable: &str, value: &str) -> bool {
    let is_protocol = |text: &str| matches!(text, "TCP" | "UDP" | "SCTP");
    let is_link = value
        .split_once("://")
        .is_some_and(|(scheme, _)| is_protocol(&scheme.to_uppercase()));
    let is_of_port = variable.match_indices("_PORT_").any(|(at, found)| {
        let rest = variable.get(at + found.len()..).unwrap_or_default();
        let mut words = rest.split('_');
        let port = words.next().unwrap_or_default();
        port.parse::<u16>().is_ok() && words.next().is_some_and(is_protocol)
    });
    variable.ends_with("_SERVICE_HOST")
        || variable.ends_with("_SERVICE_PORT")
        || variable.contains("_SERVICE_PORT_")
        || (variable.ends_with("_PORT") && is_link)
        || is_of_port
}
