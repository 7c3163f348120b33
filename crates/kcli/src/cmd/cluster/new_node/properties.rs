//! Derives the `server.properties` of a new node from the configuration of a running broker. Every key of that broker is
//! copied, adapted, or named.

use config::listing::ListedConfig;
use config::tls::HTTP_KEYS;
use types::HostPort;

use super::NewNode;
use super::credentials::{SUPER_USERS, is_identity, super_users};
use crate::cmd::cluster::settings::ListedBroker;

/// Marks what the operator must supply. It is written as a config provider that does not exist, so the server rejects it.
/// A comment would leave the key unset, and other text would be accepted as a password.
pub(super) const PLACEHOLDER: &str = "FILL_IN";

const LISTENERS: &str = "listeners";
const VOTERS: &str = "controller.quorum.voters";
const BOOTSTRAP: &str = "controller.quorum.bootstrap.servers";

fn placeholder(what: &str) -> String {
    format!("${{{PLACEHOLDER}:{what}}}")
}

/// Whether `controller.quorum.voters` contains the node. `None` if the broker does not use that key.
pub(in crate::cmd::cluster) fn is_configured_voter(
    reference: &ListedBroker,
    id: i32,
) -> Option<bool> {
    let voters = reference.config.value(VOTERS).filter(|it| !it.is_empty())?;
    Some(config::items(voters).any(|voter| voter.starts_with(&format!("{id}@"))))
}

pub(super) fn bootstrap_line(node: NewNode<'_>) -> String {
    let others = node.voters.iter().filter(|voter| voter.node_id != node.id);
    let addresses: Vec<String> = others.map(|voter| voter.address.to_string()).collect();
    line(BOOTSTRAP, &addresses.join(","))
}

/// The text of the file, without empty lines.
pub(super) fn text(reference: &ListedBroker, node: NewNode<'_>) -> String {
    let mut lines = vec![
        format!("node.id={}", node.id),
        format!("process.roles={}", node.roles()),
    ];
    lines.extend(node.rack.map(|rack| line("broker.rack", rack)));
    let is_observer = node.joins_as_observer(reference);
    lines.extend(is_observer.then(|| bootstrap_line(node)));
    let mut omitted = reference.config.other_dynamic_keys.clone();
    for key in &reference.config.keys {
        match &*key.name {
            "node.id" | "broker.id" | "process.roles" => {}
            VOTERS | BOOTSTRAP if is_observer => {}
            "broker.rack" if node.rack.is_some() => {}
            "broker.rack" if node.is_broker && key.value.as_deref() != Some("") => {
                lines.push(line(&key.name, &placeholder("this node's rack")));
            }
            "broker.rack" | "cordoned.log.dirs" => omitted.push(key.name.clone()),
            name => {
                let origin = key.origin.as_ref().filter(|_| key.value.is_none());
                lines.extend(origin.map(|origin| {
                    let origin = escaped(origin, "");
                    format!(
                        "# On node {}, the next key is set by {origin}.",
                        reference.id
                    )
                }));
                lines.extend(value(key, reference, node).map(|value| line(name, &value)));
            }
        }
    }
    if !omitted.is_empty() {
        lines.push(format!(
            "# Not copied, because they are specific to node {}: {}",
            reference.id,
            escaped(&omitted.join(", "), "")
        ));
    }
    lines.join("\n")
}

/// The new node's value of a key. `None` if it has no listener for the key.
fn value(key: &ListedConfig, reference: &ListedBroker, node: NewNode<'_>) -> Option<String> {
    let Some(value) = &key.value else {
        let what = if is_identity(key) {
            "this node's own".to_owned()
        } else {
            format!("as on node {}", reference.id)
        };
        return Some(placeholder(&what));
    };
    let is_http = HTTP_KEYS.contains(&&*key.name);
    match &*key.name {
        SUPER_USERS => Some(super_users(reference, node)),
        name if !is_http && name != LISTENERS && name != "advertised.listeners" => {
            Some(value.clone())
        }
        // A config provider might yield the addresses of the reference broker.
        _ if value.contains("${") => Some(placeholder("this node's listeners")),
        _ if is_http => {
            let listeners = config::items(value).map(|it| moved(it, true, reference, node));
            Some(listeners.collect::<Vec<_>>().join(","))
        }
        name => {
            let listeners = kafka_listeners(value, name == LISTENERS, reference, node);
            (!listeners.is_empty()).then(|| listeners.join(","))
        }
    }
}

/// The listeners of the node's roles.
fn kafka_listeners(
    value: &str,
    is_bound: bool,
    reference: &ListedBroker,
    node: NewNode<'_>,
) -> Vec<String> {
    let names = reference.config.value("controller.listener.names");
    let is_of_controller = |listener: &str| {
        let name = listener.split_once("://").map_or("", |(name, _)| name);
        config::items(names.unwrap_or_default()).any(|it| it.eq_ignore_ascii_case(name))
    };
    let own = config::items(value).filter(|listener| {
        if is_of_controller(listener) {
            node.is_controller
        } else {
            node.is_broker
        }
    });
    let mut own: Vec<String> = own.map(|it| moved(it, is_bound, reference, node)).collect();
    // A reference that is only a broker has no controller listener.
    if is_bound && node.is_controller && !own.iter().any(|it| is_of_controller(it)) {
        let former = node.voters.iter().find(|voter| voter.node_id == node.id);
        own.extend(former.or(node.voters.first()).map(|voter| {
            let address = HostPort::join(node.host, voter.address.port);
            format!("{}://{address}", voter.name)
        }));
    }
    own
}

/// The listener on the new machine. One on loopback or on a second address, which may be private, is not opened to the
/// network of the node's host name.
fn moved(listener: &str, is_bound: bool, reference: &ListedBroker, node: NewNode<'_>) -> String {
    let is_loopback = |host: &str| {
        let host = host.to_owned();
        HostPort { host, port: 0 }.is_loopback()
    };
    let parts = listener.split_once("://").and_then(|(name, address)| {
        let (host, port) = HostPort::split(address)?;
        Some((name, host, port))
    });
    let stays_local =
        |host| is_loopback(host) && !is_loopback(node.host) && (is_bound || host != reference.host);
    match parts {
        Some((_, "" | "0.0.0.0" | "::", _)) | None => listener.to_owned(),
        Some((_, host, _)) if stays_local(host) => listener.to_owned(),
        Some((name, host, port)) if is_loopback(host) || host == reference.host => {
            format!("{name}://{}", HostPort::join(node.host, port))
        }
        Some((name, host, port)) => {
            let address = placeholder(&format!("this node's counterpart of {host}"));
            format!("{name}://{address}:{port}")
        }
    }
}

pub(super) fn line(name: &str, value: &str) -> String {
    let value = escaped(value, "");
    let leading = if value.starts_with(' ') { "\\" } else { "" };
    format!("{}={leading}{value}", escaped(name, " =:"))
}

/// The text in the syntax of a properties file, as one line of ASCII.
fn escaped(text: &str, separators: &str) -> String {
    let units = text.encode_utf16().map(|unit| match u8::try_from(unit) {
        Ok(b'\\') => "\\\\".to_owned(),
        Ok(byte @ b' '..=b'~') if !separators.contains(char::from(byte)) => char::from(byte).into(),
        _ => format!("\\u{unit:04x}"),
    });
    units.collect()
}

#[cfg(test)]
mod tests {
    use client::Address;
    use client::admin::QuorumListener;
    use config::Properties;

    use super::super::fixtures::{BROKER, reference};
    use super::*;

    fn parsed(lines: &str, node: NewNode<'_>) -> Properties {
        Properties::parse(&text(&reference(lines), node)).unwrap()
    }

    #[test]
    fn every_key_is_copied_adapted_or_named() {
        let lines = "broker.rack=a\nssl.key.password=hunter2\nsuper.users=User:node-1\n\
            listener.name.out.ssl.client.auth=required";
        let expected = "node.id=4\nprocess.roles=broker\nadvertised.listeners=PLAINTEXT://k4:9092\n\
            controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@k1:9093,2@k2:9093\n\
            listener.name.out.ssl.client.auth=required\nlisteners=PLAINTEXT://:9092\n\
            ssl.key.password=${FILL_IN:as on node 1}\nsuper.users=User:node-1;User:node-4\n\
            # Not copied, because they are specific to node 1: max.connections\n\
            broker.rack=${FILL_IN:this node's rack}";
        let text = text(&reference(lines), BROKER);
        for line in expected.lines() {
            assert!(text.lines().any(|it| it == line), "{line}:\n{text}");
        }
    }

    #[test]
    fn a_value_survives_the_syntax_of_the_file() {
        for value in [r"RULE:^CN=(\w+)\.x$/$1/", " a\nEND\nb", "ñ😀\\"] {
            let text = line("a b", value);
            assert_eq!(text.lines().count(), 1);
            assert_eq!(Properties::parse(&text).unwrap().get("a b"), Some(value));
        }
    }

    #[test]
    fn listeners_on_loopback_and_on_other_addresses_are_not_moved_to_the_new_host() {
        let lines = "listeners=PLAINTEXT://k1:9092,LOCAL://127.0.0.1:1,LAN://10.0.0.1:2,CONTROLLER://k1:9093\n\
            listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LOCAL:PLAINTEXT,LAN:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
            http.listeners=HTTP://127.0.0.1:9644\nschema.registry.listeners=HTTP://k1:8081";
        let file = parsed(lines, BROKER);
        let expected = "PLAINTEXT://k4:9092,LOCAL://127.0.0.1:1,\
            LAN://${FILL_IN:this node's counterpart of 10.0.0.1}:2";
        assert_eq!(file.get(LISTENERS), Some(expected));
        assert_eq!(file.get("http.listeners"), Some("HTTP://127.0.0.1:9644"));
        assert_eq!(file.get(HTTP_KEYS[1]), Some("HTTP://k4:8081"));
    }

    #[test]
    fn a_controller_gets_its_listener_and_the_quorum_from_a_node_that_is_only_a_broker() {
        let voters = [QuorumListener {
            node_id: 2,
            name: "CONTROLLER".to_owned(),
            address: Address::new("k2", 9093),
        }];
        let node = NewNode {
            host: "fd00::4",
            is_broker: false,
            is_controller: true,
            voters: &voters,
            ..BROKER
        };
        let lines = "process.roles=broker\nlisteners=PLAINTEXT://:9092\n\
            controller.quorum.voters=2@k2:9093\ncontroller.quorum.election.timeout.ms=900";
        let file = parsed(lines, node);
        assert_eq!(file.get(LISTENERS), Some("CONTROLLER://[fd00::4]:9093"));
        assert_eq!(file.get(BOOTSTRAP), Some("k2:9093"));
        assert!(file.get("controller.quorum.election.timeout.ms").is_some());
        assert_eq!(file.get(VOTERS).or(file.get("advertised.listeners")), None);
    }
}
