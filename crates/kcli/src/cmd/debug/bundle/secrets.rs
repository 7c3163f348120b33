//! Hides what must not leave the machine: passwords, keys and tokens, by the names of the settings that have them.
//!
//! What is not understood is left out, rather than shown.

use std::sync::LazyLock;

use config::{ConfigKeyScope, Properties};
use regex::{Captures, Regex};

/// What stands in the place of a secret.
const HIDDEN: &str = "[hidden]";

/// Parts of names, without dots, dashes and underscores.
const WORDS: &[&str] = &[
    "password",
    "passwd",
    "passphrase",
    "pwd",
    "secret",
    "token",
    "credential",
    "jaas",
    "apikey",
    "accesskey",
    "privatekey",
    "keystorekey",
    "userinfo",
    "authorization",
    "assertion",
];

/// Names with such a part whose values are no secrets.
const HARMLESS_ENDS: &[&str] = &[
    "location",
    "type",
    "ms",
    "seconds",
    "mechanism",
    "mechanisms",
    "iterations",
    "file",
    "url",
    "class",
];

/// Whether a setting of that name has a secret: by the table of Kafka's keys, or because it is called so.
pub(super) fn is_secret(name: &str) -> bool {
    let name = name.to_lowercase();
    let dotted = name.replace('_', ".");
    // `user_NAME` is an option of a JAAS line, with that user's password.
    if known_keys(&dotted).any(config::ConfigKey::is_sensitive)
        || name.starts_with("user_")
        || dotted.ends_with("key.pem")
    {
        return true;
    }
    let plain: String = name.chars().filter(|c| c.is_alphanumeric()).collect();
    let last = dotted.rsplit(['.', '-']).next().unwrap_or_default();
    WORDS.iter().any(|word| plain.contains(word)) && !HARMLESS_ENDS.contains(&last)
}

/// The broker's keys that this name ends with, as `listener.name.internal.ssl.key.password` ends with `ssl.key.password`.
fn known_keys(name: &str) -> impl Iterator<Item = &'static config::ConfigKey> {
    let starts = name.match_indices('.').map(|(at, _)| at + 1);
    [0].into_iter()
        .chain(starts)
        .filter_map(|at| config::key(ConfigKeyScope::Broker, &name[at..]))
}

/// A properties file without its secrets and its comments, which may have some, too. The rest of a line that was cut
/// looks like a setting with an unknown key, and a line that was joined to another ends up in its value.
pub(super) fn properties(text: &str) -> String {
    match Properties::parse(text) {
        Ok(properties) => properties.iter().map(property).collect(),
        Err(error) => format!(
            "# not shown, because it cannot be read: {}\n",
            hide(&error.to_string())
        ),
    }
}

fn property((name, value): (&str, &str)) -> String {
    static KEY_SHAPE: LazyLock<Regex> = LazyLock::new(|| regex(r"^[a-z]+(\.[a-z0-9_-]+){2,}$"));
    let is_of_client =
        client::Settings::KEYS.contains(&name) || client::Security::KEYS.contains(&name);
    let is_known = is_of_client
        || config::key(ConfigKeyScope::Broker, name).is_some()
        || (KEY_SHAPE.is_match(name) && known_keys(name).next().is_some());
    if !is_known && (value.is_empty() || !KEY_SHAPE.is_match(name)) {
        return "# a line with an unknown key is not shown\n".to_owned();
    }
    if !is_known || is_secret(name) {
        return format!("{name}={HIDDEN}\n");
    }
    match hide(value).split_once(HIDDEN) {
        Some((before, after)) if !after.starts_with('@') => format!("{name}={before}{HIDDEN}\n"),
        _ => format!("{name}={}\n", hide(value)),
    }
}

/// Settings, one a line.
pub(super) fn pairs<'a>(pairs: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    let line = |(name, value): (&str, &str)| match is_secret(name) {
        true => format!("{name}={HIDDEN}\n"),
        false => format!("{name}={}\n", hide(value)),
    };
    pairs.map(line).collect()
}

/// A `.kcli.toml` without its secrets.
pub(super) fn toml(text: &str) -> String {
    match text.parse::<toml::Table>() {
        Ok(table) => {
            let pairs = crate::sources::flat(&table);
            self::pairs(
                pairs
                    .iter()
                    .map(|(key, value)| (key.as_str(), value.as_str())),
            )
        }
        // The error quotes the line.
        Err(_error) => "# not shown, because it is not valid TOML\n".to_owned(),
    }
}

/// Any text: what follows the name of a secret, the password in an address, and keys in PEM.
pub(super) fn hide(text: &str) -> String {
    static PEM: LazyLock<Regex> = LazyLock::new(|| {
        regex(r"(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(-----END [A-Z ]*PRIVATE KEY-----|$)")
    });
    static ADDRESS: LazyLock<Regex> = LazyLock::new(|| regex(r"(://[^\s/@:]*):[^\s/@]+@"));
    let text = PEM.replace_all(text, HIDDEN);
    let text = ADDRESS.replace_all(&text, format!("$1:{HIDDEN}@"));
    settings(&text, 0)
}

/// The text without the values of secret settings, which may be in the values of others: a line of JSON quotes a message.
fn settings(text: &str, depth: usize) -> String {
    /// More levels than people write.
    const DEPTH_MAX: usize = 8;
    // Quotes are escaped where text is quoted in text: a configuration in a line of JSON.
    static SETTING: LazyLock<Regex> = LazyLock::new(|| {
        regex(
            r#"(?P<name>[A-Za-z][A-Za-z0-9._-]*)(?P<is>\\*["']?\s*[=:]\s*(?:(?i:basic|bearer|token)\s+)?)(?P<value>"(?:[^"\\\n]|\\.)*"|\\+"[^"\n]*"|'[^'\n]*'|[^\s,;"'}\])]+)"#,
        )
    });
    let hidden = |found: &Captures<'_>| {
        let value = match is_secret(&found["name"]) || depth == DEPTH_MAX {
            true => HIDDEN.to_owned(),
            false => settings(&found["value"], depth + 1),
        };
        format!("{}{}{value}", &found["name"], &found["is"])
    };
    SETTING.replace_all(text, hidden).into_owned()
}

fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).expect("a pattern of this program")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_with_secrets_are_known_by_kafkas_table_and_by_their_names() {
        for name in [
            "ssl.keystore.password",
            "listener.name.internal.ssl.key.password",
            "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config",
            "KAFKA_SSL_KEYSTORE_KEY",
            "sasl.password",
            "delegation.token.secret.key",
            "my.company.apiKey",
            "Old-Passwd",
            "AWS_SECRET_ACCESS_KEY",
            "github_token",
        ] {
            assert!(is_secret(name), "{name}");
        }
        for name in [
            "log.dirs",
            "ssl.keystore.location",
            "node.id",
            "delegation.token.max.lifetime.ms",
            "sasl.enabled.mechanisms",
            "topic",
        ] {
            assert!(!is_secret(name), "{name}");
        }
    }

    #[test]
    fn no_secret_of_a_file_gets_out_however_it_is_written() {
        let file = "node.id=3\n#old.password=s3cret\nssl.key.password = s3cret\n\
                    sasl.jaas.config=org.apache.Login required \\\n  username=\"a\" password=\"s3cret\";\n\
                    ssl.keystore.key=-----BEGIN PRIVATE KEY----- s3cret -----END PRIVATE KEY-----\n\
                    some.url=https://ana:s3cret@host/x\nx.y=password=s3cret, b=1\n";
        let shown = properties(file);
        assert!(
            shown.contains("node.id=3\n") && shown.contains("unknown key"),
            "{shown}"
        );
        assert!(!shown.contains("s3cret"), "{shown}");
        let shown =
            toml("bootstrap-server='a:1'\nsasl.password='s3cret'\n[sasl]\njaas.config='s3cret'\n");
        assert!(!shown.contains("s3cret"), "{shown}");
        let shown = toml("bootstrap-server='a:1'\nsasl.password='s3cret'\n");
        assert!(
            shown.contains("a:1") && !shown.contains("s3cret"),
            "{shown}"
        );
        assert!(!toml("sasl.password=s3cret").contains("s3cret"));
    }

    #[test]
    fn secrets_are_hidden_in_logs() {
        for line in [
            r#"{"message":"x","password":"s3cret","a":1}"#,
            r#"{"sasl.password" : "s3 cr\"s3cret"}"#,
            "cannot log in, password=s3cret; try again",
            "Authorization: s3cret",
            "Authorization: Bearer s3cret",
            r#"{"message":"Login required username=\"a\" password=\"s3cret s3cret\";"}"#,
            r#"{"message":"{\"password\":\"s3cret\",\"a\":1}"}"#,
            "{'password': 's3cret'}",
            "-----BEGIN RSA PRIVATE KEY-----\ns3cret\ns3cret",
        ] {
            let shown = hide(line);
            assert!(
                !shown.contains("s3cret") && shown.contains(HIDDEN),
                "{shown}"
            );
        }
        let harmless = "2026-01-01T10:00:00Z INFO started node_id=1 listeners=PLAINTEXT://a:9092";
        assert_eq!(hide(harmless), harmless);
    }

    #[test]
    fn no_cut_or_join_of_a_line_shows_a_secret() {
        let file = "log.dirs=/data\nssl.key.password=QQQQ ZZZZ\nlistener.name.a.plain.sasl.jaas.config=a.PlainLoginModule required \\\n  \
                    password=\"QQQQ ZZZZ\" \\\n  user_app=\"QQQQ ZZZZ\" user_etl=QQQQ;\nnode.id=1\n";
        assert!(properties(file).contains("log.dirs=/data\n"));
        for at in 0..file.len() {
            let (before, after) = file.split_at(at);
            for changed in [
                format!("{before}\n{after}"),
                format!("{before}\\{after}"),
                format!("{before} {after}"),
                format!("{before}{}", &after[1..]),
            ] {
                let shown = properties(&changed);
                assert!(!shown.contains(['Q', 'Z']), "{changed}\n{shown}");
            }
        }
    }
}
