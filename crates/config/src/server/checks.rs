//! Checks every key on its own: whether it exists, and whether its value is valid.

use super::likely_mistake::likely_mistake;
use super::missing_quorum::{KRAFT_KEYS, quorum_lines};
use super::{contradictions, implausible, unenforced};
use crate::config_error::{ConfigError, nearest};
use crate::docs::{has_effect, why_ignored_in_file};
use crate::key::ConfigKeyScope;
use crate::listener_keys;
use crate::problem::{StartupProblem, StartupWarning};
use crate::properties::Properties;
use crate::value::ConfigType;
use crate::{remote, table};

/// The keys of MirrorMaker 2 stand after this. The mirror reads and checks them.
pub const MIRROR_PREFIX: &str = "raudal.mirror.";

/// Keys with these prefixes belong to listeners, providers, the mirror or plugins.
const OF_PREFIXES: &[&str] = &[
    MIRROR_PREFIX,
    "config.providers.",
    "listener.name.",
    "rlmm.config.",
    "rsm.config.",
];

/// Keys of older Kafka versions that have no meaning any more.
const GONE: &[&str] = &[
    "broker.id.generation.enable",
    "control.plane.listener.name",
    "delegation.token.master.key",
    "inter.broker.protocol.version",
    "leader.imbalance.per.broker.percentage",
    "log.message.format.version",
    "log.message.timestamp.difference.max.ms",
    "offsets.commit.required.acks",
    "password.encoder.cipher.algorithm",
    "password.encoder.iterations",
    "password.encoder.key.length",
    "password.encoder.keyfactory.algorithm",
    "password.encoder.old.secret",
    "password.encoder.secret",
    "reserved.broker.max.id",
];

/// Keys of older Kafka versions, with the keys that have replaced them.
const REPLACED: &[(&str, &str)] = &[
    ("advertised.host.name", "advertised.listeners"),
    ("advertised.port", "advertised.listeners"),
    ("host.name", "listeners"),
    ("port", "listeners"),
];

/// The results of checking the keys.
#[derive(Debug, Default)]
pub(super) struct KeyCheckResults {
    pub(super) problems: Vec<StartupProblem>,
    pub(super) warnings: Vec<StartupWarning>,
}

/// Checks every key that the operator has set.
pub(super) fn check(properties: &Properties) -> KeyCheckResults {
    let mut findings = KeyCheckResults::default();
    for (name, text) in properties.iter() {
        findings.check(name, text, properties);
    }
    findings.problems.extend(unenforced::check(properties));
    findings
        .warnings
        .extend(unenforced::inherited_client_auth(properties));
    for (name, line) in properties.cut_short() {
        let message = format!(
            "line {line}: the final backslash is followed by a space, so the next line does not \
             continue this one; remove the space"
        );
        findings.warnings.push(StartupWarning::new(name, message));
    }
    for (name, line) in properties.repeated() {
        let message = format!(
            "is set more than once with different values; the value on line {line} applies"
        );
        findings.warnings.push(StartupWarning::new(name, message));
    }
    if findings.problems.is_empty() {
        findings.warnings.extend(implausible::check(properties));
        findings.problems.extend(contradictions::check(properties));
    }
    findings
}

fn is_fragment(name: &str, text: &str) -> bool {
    name.contains(['"', '\'', ';'])
        || (!name.contains('.') && text.trim_matches(['=', ' ']).is_empty())
}

impl KeyCheckResults {
    fn check(&mut self, name: &str, text: &str, properties: &Properties) {
        let variable = properties.variable(name);
        let of_listener = listener_keys::known_in_file(name);
        let judged = match of_listener {
            Some(key) => key.name(),
            None => name,
        };
        if crate::topic_policy::is_meant_as_rule(name) {
            self.problems
                .push(crate::topic_policy::rule_in_file(name, text));
            return;
        }
        if name.starts_with("zookeeper.") {
            self.problems.push(no_zookeeper(name, text, properties));
            return;
        }
        match crate::validate(ConfigKeyScope::Broker, judged, text) {
            Ok(_) => {
                if let Some(c) = text.chars().find(|c| is_invisible(*c)) {
                    let message = format!(
                        "the value contains the invisible character U+{:04X}; retype the value if \
                         that is not intended",
                        u32::from(c)
                    );
                    self.warnings.push(StartupWarning::new(name, message));
                }
                if let Some(mistake) =
                    likely_mistake(text).filter(|_| is_text_with_an_effect(judged))
                {
                    let message = format!("{}: {mistake}", text.trim());
                    self.warnings
                        .push(StartupWarning::new(variable.unwrap_or(name), message));
                }
            }
            // The rest of a line that was cut is read as a key, and may be a password or a part of a private key.
            Err(ConfigError::UnknownKey { .. }) if is_fragment(name, text) => {
                let message = "a line is neither a comment nor KEY=VALUE, and is ignored; check \
                     whether the previous line should end with a backslash";
                self.warnings
                    .push(StartupWarning::invalid("[hidden]", message));
            }
            Err(ConfigError::UnknownKey { .. }) if remote::is_plugin_key(properties, name) => {}
            Err(ConfigError::UnknownKey { .. }) => self.unknown(name, variable),
            Err(ConfigError::Value { value, reason, .. }) => {
                let remedy = remedy_for(judged);
                self.problems
                    .push(StartupProblem::new(name, Some(&value), reason, remedy));
            }
            Err(other) => self.problems.push(StartupProblem::new(
                name,
                Some("[hidden]"),
                other.to_string(),
                remedy_for(judged),
            )),
        }
    }

    fn unknown(&mut self, name: &str, variable: Option<&str>) {
        let is_of_others = OF_PREFIXES.iter().any(|it| name.starts_with(it));
        if is_of_others || why_ignored_in_file(name).is_some() {
            return;
        }
        if let Some((meant, hidden)) = invisible_character(name) {
            let message = format!(
                "the key contains the invisible character U+{:04X}, so it is not recognized and \
                 is ignored; retype the key",
                u32::from(hidden)
            );
            self.warnings.push(StartupWarning::invalid(meant, message));
            return;
        }
        if let Some((_, newer)) = REPLACED.iter().find(|(older, _)| *older == name) {
            let message = format!("is ignored: it was replaced by {newer}");
            self.warnings
                .push(StartupWarning::invalid(variable.unwrap_or(name), message));
            return;
        }
        if let Some(variable) = variable {
            let message = format!("maps to {name}, which is not a known key, and is ignored");
            self.warnings
                .push(StartupWarning::invalid(variable, message));
            return;
        }
        let message = if GONE.contains(&name) {
            "is obsolete and is ignored; remove it".to_owned()
        } else if let Some(near) = nearest(ConfigKeyScope::Broker, name) {
            format!("is not a known key and is ignored; did you mean {near}?")
        } else {
            "is not a known key and is ignored".to_owned()
        };
        self.warnings.push(StartupWarning::invalid(name, message));
    }
}

/// Whether the key has an effect, and its value is arbitrary text that is not secret.
fn is_text_with_an_effect(name: &str) -> bool {
    let key = table::key(ConfigKeyScope::Broker, name);
    let is_text = key.is_some_and(|it| {
        matches!(
            it.kind(),
            ConfigType::String | ConfigType::List | ConfigType::Class
        )
    });
    is_text && has_effect(ConfigKeyScope::Broker, name)
}

/// The known key that this one looks like, and the invisible character in it.
fn invisible_character(name: &str) -> Option<(&'static str, char)> {
    let hidden = name
        .chars()
        .find(|c| is_invisible(*c) || c.is_whitespace())?;
    let visible: String = name.chars().filter(char::is_ascii_graphic).collect();
    table::key(ConfigKeyScope::Broker, &visible).map(|key| (key.name(), hidden))
}

/// Characters without width, as editors and web pages may insert them. Spaces around a value do not matter.
fn is_invisible(c: char) -> bool {
    matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}')
        || (c.is_control() && !c.is_whitespace())
}

fn no_zookeeper(name: &str, text: &str, properties: &Properties) -> StartupProblem {
    let is_secret = name.contains("password");
    let value = Some(if is_secret { "[hidden]" } else { text });
    // A single node with such a variable starts without ZooKeeper.
    if properties.variable(name).is_some() {
        let reason =
            "there is no ZooKeeper mode, so this node cannot use ZooKeeper to find the other nodes";
        let remedy = "give each node KAFKA_NODE_ID, KAFKA_PROCESS_ROLES=broker,controller, \
                      KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER, a listener CONTROLLER://:9093 and \
                      KAFKA_CONTROLLER_QUORUM_VOTERS=1@kafka1:9093,2@kafka2:9093,3@kafka3:9093 in place of \
                      KAFKA_ZOOKEEPER_CONNECT";
        return StartupProblem::new(name, value, reason, remedy);
    }
    let reason = "there is no ZooKeeper mode: the KRaft controllers store the metadata";
    let mut remedy = "remove the zookeeper.* keys".to_owned();
    let has_quorum = KRAFT_KEYS.iter().any(|key| properties.get(key).is_some());
    if name == "zookeeper.connect" && !has_quorum {
        remedy += &format!(
            ". If the cluster has, or will have, more than one broker, also write these lines on three of its nodes \
             before their first start, each with its own node.id:{}\nTo use this file unchanged, as in a course, run \
             `kcli compat install` and start with zookeeper-server-start.sh and kafka-server-start.sh",
            quorum_lines(properties)
        );
    }
    StartupProblem::new(name, value, reason, remedy)
}

fn remedy_for(name: &str) -> String {
    let default = table::key(ConfigKeyScope::Broker, name).and_then(|key| key.default_text());
    match default {
        Some(default) if !default.is_empty() => {
            format!("correct it, or remove it to use the default, {default}")
        }
        _ => "correct it, or remove it".to_owned(),
    }
}
