//! Runs files that were written for Kafka with ZooKeeper, as courses and tutorials have them.
//!
//! ```text
//! zookeeper-server-start   a controller with node.id 2181, on clientPort, with its metadata in dataDir
//! kafka-server-start       a broker whose only voter is the controller at zookeeper.connect
//! ```
//!
//! The server knows nothing of this: each file becomes `--override` options. A file whose meaning would change is
//! refused.

mod probe;

use std::path::Path;
use std::time::Duration;

use config::server::{ignores_zookeeper, quorum_lines};
use config::{ConfigKeyScope, Properties};
use types::HostPort;

use crate::failure::{CommandFailure, Result};

/// The controller's `node.id`. ZooKeeper mode reserves the ids above 1000, so no file gives it to a broker.
const CONTROLLER_ID: u16 = 2181;
const DEFAULT_PORT: u16 = 2181;
/// Files from before KRaft sometimes have a listener called CONTROLLER for `control.plane.listener.name`.
const LISTENER: &str = "ZOOKEEPER";
/// The key that names the controller.
pub(super) const CONNECT: &str = "zookeeper.connect";
/// Kafka's default of `zookeeper.session.timeout.ms`, which is also that of the connection timeout.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(18);

/// Prefixes of ZooKeeper's keys for ensembles and security, which the controller would not honour.
const UNSUPPORTED_PREFIXES: [&str; 8] = [
    "authProvider",
    "dynamicConfigFile",
    "enforce.auth",
    "requireClientAuthScheme",
    "secureClientPort",
    "server.",
    "sessionRequireClientSASLAuth",
    "ssl.",
];

/// Switches of a broker that promise what an unauthenticated controller cannot keep.
const UNSUPPORTED_SWITCHES: [&str; 3] = [
    "zookeeper.metadata.migration.enable",
    "zookeeper.set.acl",
    "zookeeper.ssl.client.enable",
];

/// Keys that a broker decides with ZooKeeper, and the controller here.
const CONTROLLER_KEYS: [&str; 5] = [
    "auto.leader.rebalance.enable",
    "delete.topic.enable",
    "leader.imbalance.check.interval.seconds",
    "min.insync.replicas",
    "unclean.leader.election.enable",
];

/// Keys that a broker applies to automatically created topics, and the controller to all others.
const SHARED_KEYS: [&str; 2] = ["default.replication.factor", "num.partitions"];

/// What a file becomes.
#[derive(Debug, Default)]
pub(super) struct ZooKeeperTranslation {
    /// Each is a `key=value` for `--override`.
    pub(super) overrides: Vec<String>,
    /// Lines for the user.
    pub(super) notes: Vec<String>,
}

/// Translates a `zookeeper.properties`. Keys of Kafka's in it are passed on to the controller.
pub(super) fn controller(file: &Properties, host_name: &str) -> Result<ZooKeeperTranslation> {
    let is_unsupported = |key: &&str| UNSUPPORTED_PREFIXES.iter().any(|p| key.starts_with(p));
    if let Some(key) = file.iter().map(|(key, _)| key).find(is_unsupported) {
        let reason =
            format!("{key}: only a single ZooKeeper server without security can be replaced");
        return Err(needs_kraft(reason, &Properties::new()));
    }
    let data_dir = value(file, "dataDir").ok_or_else(|| {
        CommandFailure::failed("dataDir is not set")
            .hint("set, for example, dataDir=/tmp/zookeeper")
    })?;
    if Path::new(data_dir).join("version-2").is_dir() {
        let failure = CommandFailure::failed(format!(
            "dataDir={data_dir}: the directory contains Apache ZooKeeper data"
        ));
        return Err(failure.hint(
            "use an empty directory here and in the brokers' log.dirs; `kcli migrate` copies the topics of a running \
             Kafka",
        ));
    }
    let port = number(file, "clientPort")?.unwrap_or(DEFAULT_PORT);
    let host = value(file, "clientPortAddress")
        .unwrap_or_default()
        .to_owned();
    let bind = HostPort { host, port };
    let host = if bind.is_wildcard() {
        host_name
    } else {
        &bind.host
    }
    .to_owned();
    let advertised = HostPort { host, port };
    let mut translation = ZooKeeperTranslation::default();
    // The broker on the same machine needs the console's port.
    translation.overrides.push("http.listeners=".to_owned());
    let mut ignored = Vec::new();
    for (name, text) in file.iter() {
        match config::key(ConfigKeyScope::Broker, name) {
            Some(key) if !key.is_sensitive() => {
                translation.overrides.push(format!("{name}={text}"));
            }
            _ if ["dataDir", "clientPort", "clientPortAddress"].contains(&name) => {}
            _ => ignored.push(name),
        }
    }
    translation.overrides.extend([
        "process.roles=controller".to_owned(),
        format!("node.id={CONTROLLER_ID}"),
        format!("log.dirs={data_dir}"),
        format!("listeners={LISTENER}://{bind}"),
        format!("advertised.listeners={LISTENER}://{advertised}"),
    ]);
    translation.overrides.extend(quorum_overrides(&advertised));
    translation.notes.push(format!(
        "starting a Raudal controller in place of ZooKeeper: node.id {CONTROLLER_ID}, port {port}, data in {data_dir}"
    ));
    translation.notes.extend(no_effect(&ignored));
    Ok(translation)
}

/// Translates a broker's file, and waits until the controller at `zookeeper.connect` answers. A file without that key,
/// or one for KRaft, needs no translation.
pub(super) fn connect_broker(file: &Properties) -> Result<ZooKeeperTranslation> {
    let Some(connect) = value(file, CONNECT).filter(|_| !ignores_zookeeper(file)) else {
        return Ok(ZooKeeperTranslation::default());
    };
    let (endpoint, translation) = broker(file, connect)?;
    let timeout = match number(file, "zookeeper.connection.timeout.ms")? {
        None => number(file, "zookeeper.session.timeout.ms")?,
        given => given,
    };
    let timeout = timeout.map_or(DEFAULT_TIMEOUT, Duration::from_millis);
    let failure = match probe::wait_for_controller(&endpoint, timeout)? {
        probe::ProbeResult::Controller => return Ok(translation),
        probe::ProbeResult::OtherServer => {
            let reason = format!(
                "{CONNECT}={connect}: the server there is not a Raudal controller, and Raudal cannot use a real ZooKeeper"
            );
            let mut failure = needs_kraft(reason, file);
            let stop = "for a course, stop that server and run zookeeper-server-start.sh of `kcli compat install` there";
            failure.hints.insert(0, stop.to_owned());
            failure
        }
        probe::ProbeResult::Unreachable(why) => {
            let reason =
                format!("{CONNECT}={connect}: no controller responded within {timeout:?}: {why}");
            let mut failure = needs_kraft(reason, file);
            let start = format!(
                "run zookeeper-server-start.sh of `kcli compat install` on {} first, and open port {} to this machine",
                endpoint.host, endpoint.port
            );
            failure.hints.insert(0, start);
            failure
        }
    };
    Err(failure)
}

/// The controller's address, and the translation of a broker's file.
fn broker(file: &Properties, connect: &str) -> Result<(HostPort, ZooKeeperTranslation)> {
    if let Some(key) = [
        "process.roles",
        "controller.quorum.voters",
        "controller.quorum.bootstrap.servers",
    ]
    .into_iter()
    .find(|key| value(file, key).is_some())
    {
        let failure = CommandFailure::failed(format!("{CONNECT} and {key} are both set"));
        return Err(
            failure.hint("remove the zookeeper.* keys from a file that is written for KRaft")
        );
    }
    if let Some(mistake) = config::server::likely_mistake(connect) {
        return Err(CommandFailure::failed(format!(
            "{CONNECT}={connect}: {mistake}"
        )));
    }
    let endpoint = endpoint(connect)
        .map_err(|why| needs_kraft(format!("{CONNECT}={connect}: {why}"), file))?;
    if let Some(key) = security_key(file) {
        let reason = format!(
            "{key}: the controller that replaces ZooKeeper has neither TLS nor authentication"
        );
        return Err(needs_kraft(reason, file));
    }
    let id = number::<i32>(file, "broker.id")?.or(number(file, "node.id")?);
    if id.is_none_or(|id| id < 0 || id == i32::from(CONTROLLER_ID)) {
        let failure = CommandFailure::failed(
            "broker.id: Raudal does not generate broker ids, and 2181 is the controller's",
        );
        return Err(
            failure.hint("give each broker a unique id, such as broker.id=0 and broker.id=1")
        );
    }
    if let Some(key) = CONTROLLER_KEYS
        .into_iter()
        .find(|key| is_changed(file, key))
    {
        let failure = CommandFailure::failed(format!(
            "{key}: this is a setting of the controller, not of the broker"
        ));
        return Err(failure.hint(match key {
            "min.insync.replicas" => {
                "remove the line, and set it on a topic, or for the cluster with kafka-configs.sh \
                                      --entity-type brokers --entity-default"
            }
            _ => "move the line to zookeeper.properties, and restart zookeeper-server-start.sh",
        }));
    }
    let mut translation = ZooKeeperTranslation::default();
    translation
        .overrides
        .push("process.roles=broker".to_owned());
    translation.overrides.extend(quorum_overrides(&endpoint));
    translation.notes.push(format!(
        "{CONNECT}: using the Raudal controller at {endpoint}"
    ));
    let mut ignored = Vec::new();
    for (key, _) in file.iter().filter(|(key, _)| key.starts_with("zookeeper.")) {
        translation.overrides.push(format!("{key}="));
        ignored.extend((key != CONNECT && !key.ends_with(".timeout.ms")).then_some(key));
    }
    translation.notes.extend(no_effect(&ignored));
    translation.notes.extend(value(file, "zookeeper.session.timeout.ms").map(|_| {
        "warning: zookeeper.session.timeout.ms does not decide when a broker is fenced; broker.session.timeout.ms in \
         zookeeper.properties does"
            .to_owned()
    }));
    let shared = SHARED_KEYS.into_iter().filter(|key| is_changed(file, key));
    translation.notes.extend(shared.map(|key| {
        format!(
            "warning: {key} applies to automatically created topics only; for `kafka-topics.sh --create`, also write \
             it in zookeeper.properties"
        )
    }));
    Ok((endpoint, translation))
}

/// The single server that `zookeeper.connect` names, or why it does not.
fn endpoint(connect: &str) -> Result<HostPort, &'static str> {
    let servers = connect.strip_suffix('/').unwrap_or(connect);
    if servers.contains(',') {
        return Err("Raudal cannot use or replace a ZooKeeper ensemble");
    }
    if servers.contains('/') {
        return Err("a controller serves one cluster, so there is no chroot path");
    }
    let endpoint =
        HostPort::parse(servers).or_else(|| HostPort::parse(&format!("{servers}:{DEFAULT_PORT}")));
    let endpoint = endpoint.filter(|found| !found.host.is_empty());
    endpoint.ok_or("expected host:port")
}

/// A key by which the broker asks for security, if there is one.
fn security_key(file: &Properties) -> Option<&'static str> {
    let is_true =
        |key: &&str| value(file, key).is_some_and(|text| text.eq_ignore_ascii_case("true"));
    let protocols = value(file, "listener.security.protocol.map").unwrap_or_default();
    let is_secured = |listener: &str| {
        let name = listener.split("://").next().unwrap_or_default();
        let mut entries = config::items(protocols).filter_map(|entry| entry.rsplit_once(':'));
        let entry = entries.find(|(known, _)| known.trim().eq_ignore_ascii_case(name));
        let protocol = entry.map_or(name, |(_, protocol)| protocol).to_uppercase();
        protocol.contains("SSL") || protocol.contains("SASL")
    };
    let has_secured_listener =
        config::items(value(file, "listeners").unwrap_or_default()).any(is_secured);
    let authorizer = value(file, "authorizer.class.name").map(|_| "authorizer.class.name");
    let switch = UNSUPPORTED_SWITCHES.into_iter().find(is_true);
    switch
        .or(authorizer)
        .or(has_secured_listener.then_some("listeners"))
}

fn quorum_overrides(controller: &HostPort) -> [String; 2] {
    [
        format!("controller.listener.names={LISTENER}"),
        format!("controller.quorum.voters={CONTROLLER_ID}@{controller}"),
    ]
}

fn needs_kraft(reason: String, file: &Properties) -> CommandFailure {
    CommandFailure::failed(reason).hint(format!(
        "to run without ZooKeeper, remove the zookeeper.* keys from server.properties and write these lines on three \
         nodes, each with its own node.id:{}",
        quorum_lines(file)
    ))
}

fn no_effect(keys: &[&str]) -> Option<String> {
    (!keys.is_empty()).then(|| format!("these keys have no effect: {}", keys.join(", ")))
}

fn value<'f>(file: &'f Properties, key: &str) -> Option<&'f str> {
    file.get(key).map(str::trim).filter(|text| !text.is_empty())
}

fn number<T: std::str::FromStr>(file: &Properties, key: &str) -> Result<Option<T>> {
    let parse = |text: &str| {
        let mistake = config::server::likely_mistake(text).map(str::to_owned);
        let invalid =
            || CommandFailure::failed(format!("{key}={text}: not a valid number")).hint_if(mistake);
        text.parse().ok().ok_or_else(invalid)
    };
    value(file, key).map(parse).transpose()
}

/// Whether the file sets a broker key to something other than its default.
fn is_changed(file: &Properties, name: &str) -> bool {
    let default =
        config::key(ConfigKeyScope::Broker, name).and_then(config::ConfigKey::default_text);
    value(file, name)
        .is_some_and(|text| !default.is_some_and(|default| default.eq_ignore_ascii_case(text)))
}

#[cfg(test)]
mod tests;
