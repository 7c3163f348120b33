//! Rejects a misspelled or misplaced key if the default of the intended key would expose or delete data that the
//! written value protects. All other unknown keys are ignored, as in Kafka.

use std::net::IpAddr;

use types::HostPort;

use super::listen::LISTENERS;
use crate::config_error::nearest;
use crate::key::ConfigKeyScope::{Broker, Topic};
use crate::problem::StartupProblem;
use crate::properties::Properties;
use crate::reader::BrokerConfigReader;
use crate::value::items;
use crate::{listener_prefix, table};

const AUTHORIZER: &str = "authorizer.class.name";
const CLIENT_AUTH: &str = "ssl.client.auth";
const CLEANUP_POLICY: &str = "log.cleanup.policy";
const LOG_DIRS: &str = "log.dirs";
const MILLIS: &str = "log.retention.ms";
const MINUTES: &str = "log.retention.minutes";
const HOURS: &str = "log.retention.hours";

const HOUR_MS: i64 = 3_600_000;

/// The keys of the retention time in order of precedence, with their units in milliseconds.
const RETENTION: [(&str, i64); 3] = [(MILLIS, 1), (MINUTES, 60_000), (HOURS, HOUR_MS)];

pub(super) fn check(name: &str, text: &str, properties: &Properties) -> Option<StartupProblem> {
    if table::key(Broker, name).is_some() {
        return None;
    }
    let visible = name.chars().filter(char::is_ascii_graphic);
    let spelling = visible.collect::<String>().to_lowercase();
    let text = text.trim();
    let (line, consequence) = match ignored_client_auth(&spelling, text, properties) {
        Some(listener) => (
            format!("{}={text}", listener_prefix::join(&listener, CLIENT_AUTH)),
            "the listener would accept clients without a certificate",
        ),
        None => {
            let (key, value) = intended_setting(&spelling, text, properties)?;
            // Clients and scripts also have variables such as `KAFKA_RETENTION_MS`, `KAFKA_HOST_NAME` and `KAFKA_LOGS_DIR`.
            let may_be_foreign = [LISTENERS, LOG_DIRS].contains(&key)
                || (key.starts_with("log.") && !spelling.starts_with("log"));
            if may_be_foreign && properties.variable(name).is_some() {
                return None;
            }
            let consequence = harm_of_default(key, &value, properties)?;
            let is_time = RETENTION.iter().any(|(name, _)| *name == key);
            let is_invalid = is_time && value.parse::<i64>().is_err();
            let value = if is_invalid { "<number>" } else { &value };
            (format!("{key}={value}"), consequence)
        }
    };
    let reason = format!("the key has no effect as it is written, so {consequence}");
    let remedy = format!("replace it with {line}, or remove it");
    // Escaping shows invisible characters.
    let shown = name.escape_default().to_string();
    Some(StartupProblem::new(&shown, Some(text), reason, remedy))
}

/// The `SSL` listener without `ssl.client.auth` for which the line is meant to require certificates.
fn ignored_client_auth(name: &str, text: &str, properties: &Properties) -> Option<String> {
    if !text.eq_ignore_ascii_case("required") {
        return None;
    }
    let (named, key) = listener_prefix::split(name).unzip();
    let key = key.unwrap_or(name).replace(['_', '-'], ".");
    let bare = key.strip_prefix("ssl.").unwrap_or(&key);
    let is_key = bare.starts_with("client.auth") || nearest(Broker, &key) == Some(CLIENT_AUTH);
    let is_meant = |listener: &String| match named {
        None if is_key => true,
        Some(named) if is_key && listener_prefix::is_declared(properties, named) => {
            named == listener
        }
        _ => {
            let letters = |text: &str| text.replace(['.', '_', '-'], "");
            let correct = listener_prefix::join(listener, CLIENT_AUTH);
            strsim::osa_distance(&letters(name), &letters(&correct)) <= 1
        }
    };
    listener_prefix::speaking(properties, |protocol| protocol == "SSL")
        .into_iter()
        .filter(|listener| listener_prefix::text(properties, listener, CLIENT_AUTH).is_none())
        .find(is_meant)
}

/// The broker key that is meant, and the value in that key's form.
fn intended_setting(
    name: &str,
    text: &str,
    properties: &Properties,
) -> Option<(&'static str, String)> {
    let name = name.replace(['_', '-'], ".");
    let unprefixed = listener_prefix::split(&name).map_or(name.as_str(), |(_, key)| key);
    if unprefixed.starts_with("authori") {
        return Some((AUTHORIZER, text.to_owned()));
    }
    if name == "host.name" {
        // A name other than localhost was usually set to be advertised.
        let is_address = text.parse::<IpAddr>().is_ok() || text.eq_ignore_ascii_case("localhost");
        let address = HostPort::join(text, properties.get("port").map_or("9092", str::trim));
        return is_address.then(|| (LISTENERS, format!("PLAINTEXT://{address}")));
    }
    if let Some((key, factor)) = retention_key(&name) {
        let convert = |amount: i64| amount.saturating_mul(factor).max(-1).to_string();
        return Some((key, text.parse().map_or_else(|_| text.to_owned(), convert)));
    }
    let key = nearest(Broker, &name).or_else(|| nearest(Broker, nearest(Topic, &name)?))?;
    let key = if key == "log.dir" { LOG_DIRS } else { key };
    Some((key, text.to_owned()))
}

/// The key for a retention time in any unit, and the factor that converts the value.
fn retention_key(name: &str) -> Option<(&'static str, i64)> {
    let name = name.strip_prefix("log.").unwrap_or(name);
    match name.strip_prefix("retention.")? {
        "day" | "days" => Some((HOURS, 24)),
        "hour" | "hours" | "hrs" => Some((HOURS, 1)),
        "min" | "mins" | "minute" | "minutes" => Some((MINUTES, 1)),
        "sec" | "secs" | "seconds" => Some((MILLIS, 1000)),
        "millis" | "milliseconds" => Some((MILLIS, 1)),
        _ => None,
    }
}

/// What happens because `key` is unset, if `value` would prevent it.
fn harm_of_default(key: &str, value: &str, properties: &Properties) -> Option<&'static str> {
    if properties.get(key).is_some() {
        return None;
    }
    let retention = RETENTION.iter().find_map(|(key, _)| properties.get(key));
    let (is_harmful, consequence) = match key {
        AUTHORIZER => (
            value.ends_with("Authorizer"),
            "every client would have full access",
        ),
        LISTENERS => (
            items(value).any(is_restricted_listener),
            "the node would accept unauthenticated clients on every address",
        ),
        LOG_DIRS => (
            properties.get("log.dir").is_none()
                && value.starts_with('/')
                && !value.starts_with("/tmp/"),
            "the data would be in the default directory, from which you have to move any existing data",
        ),
        CLEANUP_POLICY => (
            items(value).eq(["compact"])
                && !retention.is_some_and(|time| time.trim().starts_with('-')),
            "topics would by default delete old records instead of compacting them",
        ),
        _ => {
            let (_, unit_ms) = RETENTION.iter().find(|(name, _)| *name == key)?;
            let hours: i64 = BrokerConfigReader::new(properties).read(HOURS);
            // A value such as `30d` may mean any time.
            let may_be_longer = value.parse().map_or(!value.is_empty(), |amount: i64| {
                amount < 0 || amount.saturating_mul(*unit_ms) > hours.saturating_mul(HOUR_MS)
            });
            (
                retention.is_none() && may_be_longer,
                "records would be deleted after 7 days",
            )
        }
    };
    is_harmful.then_some(consequence)
}

/// Whether an entry of `listeners` admits fewer clients than the default, which is `PLAINTEXT` on every address.
fn is_restricted_listener(entry: &str) -> bool {
    entry.split_once("://").is_some_and(|(name, address)| {
        !name.eq_ignore_ascii_case("PLAINTEXT")
            || HostPort::parse(address).is_some_and(|address| !address.is_wildcard())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::unenforced;

    const TLS: &str = "listeners=SSL://:1,OUT_1://:2\n\
        listener.security.protocol.map=SSL:SSL,OUT_1:SSL,OUT_2:SSL\n";

    fn errors(file: &str, variables: &[(&str, &str)]) -> String {
        let mut properties = Properties::parse(file).unwrap();
        properties.set_environment(variables.iter().copied());
        let problems = unenforced::check(&properties);
        problems.iter().map(ToString::to_string).collect()
    }

    fn assert_corrected(file: &str, correct: &str) {
        let error = errors(file, &[]);
        let remedy = format!("replace it with {correct},");
        assert!(error.contains(&remedy), "{file}: {error}");
        assert_eq!(errors(&format!("{file}\n{correct}"), &[]), "", "{file}");
    }

    #[test]
    fn a_misspelled_protection_is_rejected_until_the_intended_key_is_set() {
        for name in [
            "authorizer.class",
            "authorizer.class.nam",
            "autorizer.class.name",
            "AUTHORIZER_CLASS_NAME",
            "authorizer.class\u{200b}.name",
            "listener.name.ssl.authorizer.class.name",
        ] {
            let correct = format!("{AUTHORIZER}=a.StandardAuthorizer");
            assert_corrected(&format!("{name}=a.StandardAuthorizer"), &correct);
        }
        for (file, correct) in [
            ("listener=SSL://:1", "listeners=SSL://:1"),
            ("listners=PLAINTEXT://a:1", "listeners=PLAINTEXT://a:1"),
            ("host.name=::1\nport=1", "listeners=PLAINTEXT://[::1]:1"),
            ("log.dris=/d", "log.dirs=/d"),
            ("logs.dir=/d", "log.dirs=/d"),
            ("log.retention.hour=-1", "log.retention.hours=-1"),
            ("log.retension.hours=169", "log.retention.hours=169"),
            ("log.retention.days=30", "log.retention.hours=720"),
            ("log.retention.days=-1", "log.retention.hours=-1"),
            ("log.retention.mins=20000", "log.retention.minutes=20000"),
            ("retention.hours=720", "log.retention.hours=720"),
            ("retention.ms=-1", "log.retention.ms=-1"),
            ("retension.ms=604800001", "log.retention.ms=604800001"),
            ("log.retention.ms\u{a0}=-1", "log.retention.ms=-1"),
            ("cleanup.policy=compact", "log.cleanup.policy=compact"),
            ("log.cleanup-policy=compact", "log.cleanup.policy=compact"),
        ] {
            assert_corrected(file, correct);
        }
        for file in ["log.retention.days=30d", "log.retension.hours=1.5e3"] {
            let error = errors(file, &[]);
            assert!(error.contains("log.retention.hours=<number>,"), "{error}");
        }
        assert!(errors("log.dirs\u{200b}=/d", &[]).starts_with("log.dirs\\u{200b}=/d"));
    }

    #[test]
    fn a_misspelled_client_auth_is_rejected_while_its_listener_asks_for_no_certificate() {
        for (name, listener) in [
            ("listener.name.ssl.client.auth", "ssl"),
            ("listener.name.SSL.ssl.client.authentication", "ssl"),
            ("listeners.name.ssl.ssl.client.auth", "ssl"),
            ("listener.name.out.1.ssl.client.auth", "out_1"),
            ("listener.name.uot_1.ssl.client.auth", "out_1"),
        ] {
            let correct = format!("listener.name.{listener}.{CLIENT_AUTH}=required");
            assert_corrected(&format!("{TLS}{name}=required"), &correct);
        }
        for name in ["ssl.client.authentication", "ssl.clientauth"] {
            let file = format!("listeners=SSL://:1\n{name}=required");
            assert_corrected(&file, "listener.name.ssl.ssl.client.auth=required");
        }
        for line in [
            "listener.name.OUT_1.ssl.client.auth=required",
            "listener.name.out_2.ssl.client.auth=required",
            "listener.name.removed.ssl.client.auth=required",
            "ssl.client.authentication=none",
            "ssl.client.authentication=required\nssl.client.auth=none",
            "confluent.metadata.server.ssl.client.authentication=REQUIRED",
        ] {
            assert_eq!(errors(&format!("{TLS}{line}"), &[]), "");
        }
    }

    #[test]
    fn an_unknown_key_is_accepted_if_the_default_does_no_harm() {
        for file in [
            "ssl.client.authentication=required",
            "authorizer.class=a.StandardAuthorizer\nauthorizer.class.name=",
            "authorizer.cache.size=1",
            "listener=PLAINTEXT://0.0.0.0:1",
            "host.name=0.0.0.0",
            "host.name=kafka1.example.com",
            "log.dris=/tmp/logs",
            "log.dris=/d\nlog.dir=/e",
            "kafka.logs.dir=/var/log/kafka",
            "retention.ms=604800000",
            "log.retention.days=7",
            "log.retention.days=",
            "retention.ms=-1\nlog.retention.hours=168",
            "retention.bytes=-1\nlog.retention.byte=-1\nlog.retention.size=-1",
            "delete.retention.ms=-1\nlocal.retention.ms=-1\nlog.delete.retention.ms=-1",
            "cleanup.policy=compact,delete",
            "cleanup.policy=compact\nlog.retention.ms=-1",
            "raudal.mirror.retention.ms=-1\nconfluent.metrics.reporter.topic.retention.ms=-1",
        ] {
            assert_eq!(errors(file, &[]), "");
        }
    }

    #[test]
    fn a_variable_is_rejected_only_if_no_other_program_could_be_meant() {
        let others = [
            ("KAFKA_CLEANUP_POLICY", "compact"),
            ("KAFKA_RETENTION_MS", "-1"),
            ("KAFKA_LOGS_DIR", "/var/log/kafka"),
            ("KAFKA_LISTENER", "SSL://:1"),
            ("KAFKA_HOST_NAME", "127.0.0.1"),
            ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://a:1"),
        ];
        assert_eq!(errors("", &others), "");
        for variable in [
            ("KAFKA_LOG_RETENTION_HOUR", "-1"),
            ("KAFKA_CFG_AUTHORIZER_CLASS", "a.StandardAuthorizer"),
        ] {
            assert_ne!(errors("", &[variable]), "", "{variable:?}");
        }
    }
}
