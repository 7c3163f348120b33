//! The `server.properties` of nodes.

use super::node::{HOST, LabNode};

/// `controller.quorum.voters`, from the ids and controllers' ports of the voters.
pub fn voters(voters: impl IntoIterator<Item = (i32, u16)>) -> String {
    let voters = voters.into_iter();
    let voters = voters.map(|(id, port)| format!("{id}@{HOST}:{port}"));
    voters.collect::<Vec<_>>().join(",")
}

/// A node's `server.properties`. Keys in `extra` override the others.
pub fn properties(node: &LabNode, voters: &str, extra: &[(String, String)]) -> String {
    let client = node.port.map(|port| format!("PLAINTEXT://{HOST}:{port}"));
    let controller = node.controller_port;
    let controller = controller.map(|port| format!("CONTROLLER://{HOST}:{port}"));
    let listeners: Vec<String> = client.iter().cloned().chain(controller).collect();
    let mut pairs: Vec<(String, String)> = [
        ("process.roles", node.role.name().to_owned()),
        ("node.id", node.id.to_string()),
        ("controller.quorum.voters", voters.to_owned()),
        ("listeners", listeners.join(",")),
        ("controller.listener.names", "CONTROLLER".to_owned()),
        ("log.dirs", node.data().display().to_string()),
    ]
    .map(|(key, value)| (key.to_owned(), value))
    .into();
    if let Some(advertised) = client {
        pairs.push(("advertised.listeners".to_owned(), advertised));
        let between_brokers = "inter.broker.listener.name".to_owned();
        pairs.push((between_brokers, "PLAINTEXT".to_owned()));
    }
    pairs.extend(node.optional_keys());
    for (key, value) in extra {
        match pairs.iter_mut().find(|(known, _)| known == key) {
            Some(pair) => pair.1.clone_from(value),
            None => pairs.push((key.clone(), value.clone())),
        }
    }
    let lines = pairs.iter().map(|(key, value)| format!("{key}={value}\n"));
    lines.collect()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::super::LabNodeRole;
    use super::*;

    #[test]
    fn what_the_user_sets_wins() {
        let node = LabNode::new(
            1,
            LabNodeRole::Combined,
            Some(9092),
            Some(9192),
            Path::new("/home"),
        );
        let extra = [
            ("log.dirs".to_owned(), "/disk".to_owned()),
            ("broker.rack".to_owned(), "a".to_owned()),
        ];
        let text = properties(&node, &voters([(1, 9192)]), &extra);
        assert!(
            text.contains("controller.quorum.voters=1@127.0.0.1:9192\n"),
            "{text}"
        );
        assert!(text.contains("\nlog.dirs=/disk\n"), "{text}");
        assert!(text.contains("\nbroker.rack=a\n"), "{text}");
        assert!(!text.contains("/home"), "{text}");
    }

    #[test]
    fn a_controller_alone_advertises_nothing() {
        let node = LabNode::new(4, LabNodeRole::Controller, None, Some(3), Path::new("/d"));
        let text = properties(&node, "", &[]);
        assert!(text.contains("process.roles=controller\n"), "{text}");
        assert!(!text.contains("advertised"), "{text}");
    }
}
