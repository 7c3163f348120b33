//! The layout of a [`LabCluster`](super::LabCluster), and the `server.properties` of its nodes.

use std::path::Path;

use lab::cluster::{HOST, LabNode, LabNodeRole, properties};

/// The properties of a layout of three brokers.
const PROPERTIES: [(&str, &str); 4] = [
    ("auto.create.topics.enable", "false"),
    ("default.replication.factor", "3"),
    ("min.insync.replicas", "2"),
    ("offsets.topic.replication.factor", "3"),
];
const PROTOCOLS: &str = "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT";

/// The layout of a cluster.
#[derive(Debug, Clone)]
pub struct ClusterLayout {
    /// The number of brokers. Their ids start at 1.
    pub broker_count: i32,
    /// The number of separate controllers, whose ids follow the brokers'. With 0, every broker is a controller, too.
    pub controller_count: i32,
    /// Whether all connections between nodes go through the fault proxy.
    pub is_proxied: bool,
    /// Whether each broker has its own rack.
    pub has_racks: bool,
    /// Whether each node has a port of its own for HTTP.
    pub has_http: bool,
    /// Whether each node has a schema registry.
    pub has_registry: bool,
    /// Brokers with their data on separate file systems of these sizes. Needs root.
    pub small_disks: Vec<(i32, u64)>,
    /// Further keys of `server.properties` for all nodes. The last value of a key counts.
    pub properties: Vec<(String, String)>,
}

impl Default for ClusterLayout {
    fn default() -> Self {
        Self {
            broker_count: 3,
            controller_count: 0,
            is_proxied: false,
            has_racks: false,
            has_http: false,
            has_registry: false,
            small_disks: Vec::new(),
            properties: PROPERTIES
                .map(|(key, value)| (key.to_owned(), value.to_owned()))
                .into(),
        }
    }
}

impl ClusterLayout {
    /// The same layout, with all connections between nodes through the fault proxy.
    #[must_use]
    pub fn proxied(self) -> Self {
        Self {
            is_proxied: true,
            ..self
        }
    }

    /// The same layout, with a port for HTTP on each node.
    #[must_use]
    pub fn with_http(self) -> Self {
        Self {
            has_http: true,
            ..self
        }
    }

    /// The same layout, with three separate controllers.
    #[must_use]
    pub fn with_controllers(self) -> Self {
        Self {
            controller_count: 3,
            ..self
        }
    }

    /// The same layout, with an additional configuration key.
    #[must_use]
    pub fn with(mut self, key: &str, value: &str) -> Self {
        self.properties.push((key.to_owned(), value.to_owned()));
        self
    }

    /// The same layout, with a rack for each broker. Readers fetch from the replica in their rack.
    #[must_use]
    pub fn with_racks(self) -> Self {
        let racked = Self {
            has_racks: true,
            ..self
        };
        racked.with("replica.selector.class", RACK_AWARE)
    }

    /// The ids of all nodes.
    pub fn node_ids(&self) -> impl Iterator<Item = i32> + use<> {
        1..=self.broker_count + self.controller_count
    }

    /// The roles of a node.
    #[must_use]
    pub fn role(&self, id: i32) -> LabNodeRole {
        match self.controller_count {
            0 => LabNodeRole::Combined,
            _ if id <= self.broker_count => LabNodeRole::Broker,
            _ => LabNodeRole::Controller,
        }
    }
}

/// The rack of a broker.
#[must_use]
pub fn rack(id: i32) -> String {
    format!("rack-{id}")
}

const RACK_AWARE: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

impl ClusterLayout {
    /// The configuration of a node. `internal` is its own listener for other brokers, if it has one: the port that it
    /// listens on, and the one that others are told.
    pub(super) fn properties(
        &self,
        node: &LabNode,
        internal: Option<(u16, u16)>,
        voters: &str,
        data: &Path,
    ) -> String {
        let mut more = vec![("log.dirs", data.display().to_string())];
        if let (Some(client), Some((internal, advertised))) = (node.port, internal) {
            let listeners =
                |internal| format!("PLAINTEXT://{HOST}:{client},INTERNAL://{HOST}:{internal}");
            let controller = node.controller_port;
            let controller = controller.map(|port| format!(",CONTROLLER://{HOST}:{port}"));
            let bound = listeners(internal) + &controller.unwrap_or_default();
            more.push(("listeners", bound));
            more.push(("advertised.listeners", listeners(advertised)));
            more.push(("inter.broker.listener.name", "INTERNAL".to_owned()));
            more.push(("listener.security.protocol.map", PROTOCOLS.to_owned()));
        }
        if self.has_racks && node.role.is_broker() {
            more.push(("broker.rack", rack(node.id)));
        }
        let more = more.into_iter().map(|(key, value)| (key.to_owned(), value));
        let all: Vec<_> = more.chain(self.properties.iter().cloned()).collect();
        properties(node, voters, &all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(layout: &ClusterLayout, id: i32, internal: Option<(u16, u16)>) -> String {
        let role = layout.role(id);
        let client = role.is_broker().then_some(1);
        let controller = role.is_voter().then_some(3);
        let node = LabNode::new(id, role, client, controller, Path::new("/d"));
        layout.properties(&node, internal, "", &node.data())
    }

    #[test]
    fn others_are_told_the_way_through_the_proxy() {
        let layout = ClusterLayout::default().proxied();
        let text = text(&layout, 2, Some((2, 20)));
        assert!(text.contains("process.roles=broker,controller\n"));
        assert!(
            text.contains(
                "\nadvertised.listeners=PLAINTEXT://127.0.0.1:1,INTERNAL://127.0.0.1:20\n"
            )
        );
        assert!(text.contains("INTERNAL://127.0.0.1:2,CONTROLLER://127.0.0.1:3\n"));
    }

    #[test]
    fn controllers_of_their_own_come_after_the_brokers() {
        let layout = ClusterLayout::default().with_controllers();
        assert_eq!(layout.node_ids().collect::<Vec<_>>(), [1, 2, 3, 4, 5, 6]);
        assert!(!layout.role(3).is_voter() && !layout.role(4).is_broker());
        let text = text(&layout, 4, None);
        assert!(text.contains("process.roles=controller\n"), "{text}");
        assert!(!text.contains("advertised"), "{text}");
    }
}
