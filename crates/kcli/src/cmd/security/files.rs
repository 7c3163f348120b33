//! Generates the configuration files of the nodes and of the administrator.

use std::fmt::{Display, Write as _};

use types::HostPort;

/// Who may do everything at first.
pub(super) const ADMIN: &str = "admin";

/// The file with a node's private key and certificate.
pub(crate) const NODE_FILE: &str = "node.pem";

/// A node whose files are written.
pub(crate) struct SecuredNode {
    /// `node.id`.
    pub(crate) id: i32,
    /// The host name that clients and other nodes connect to.
    pub(crate) host: String,
    /// The address on which it listens; empty for all of them.
    pub(crate) bind: &'static str,
    /// Its ports as a broker.
    pub(crate) broker: Option<BrokerPorts>,
    /// Its port as a controller.
    pub(crate) controller: Option<u16>,
    /// Its keys for HTTP and its rack, unless they have their defaults.
    pub(crate) optional_keys: Vec<(String, String)>,
    /// Where it will have its certificates.
    pub(crate) install_dir: String,
    /// Where it will have its data.
    pub(crate) data_dir: String,
}

/// Where a broker listens.
#[derive(Clone, Copy)]
pub(crate) struct BrokerPorts {
    pub(crate) clients: u16,
    /// For other brokers.
    pub(crate) internal: u16,
}

/// A cluster whose files are written.
pub(super) struct SecuredClusterPlan<'a> {
    /// Its nodes.
    pub(super) members: &'a [SecuredNode],
    /// The administrator's password.
    pub(super) password: &'a str,
    /// The secret from which the HMACs of delegation tokens are derived.
    pub(super) token_secret: &'a str,
}

/// The name of a node in its certificate, and so the user that it is for other nodes.
pub(crate) fn node_name(id: impl Display) -> String {
    format!("node-{id}")
}

impl SecuredNode {
    /// A listener of this name, as `listeners` has it, or `advertised.listeners`.
    fn listener(&self, name: &str, host: &str, port: u16) -> String {
        format!("{name}://{}", HostPort::join(host, port))
    }

    fn listeners(&self) -> String {
        let ports = self.broker.iter();
        let of_broker = ports.flat_map(|it| [("CLIENTS", it.clients), ("INTERNAL", it.internal)]);
        let of_controller = self.controller.map(|port| ("CONTROLLER", port));
        let all = of_broker.chain(of_controller);
        let all = all.map(|(name, port)| self.listener(name, self.bind, port));
        all.collect::<Vec<_>>().join(",")
    }
}

impl SecuredClusterPlan<'_> {
    /// `server.properties` of a node.
    pub(super) fn node(&self, node: &SecuredNode) -> String {
        let voters = self.members.iter().filter_map(|it| {
            let address = HostPort::join(&it.host, it.controller?);
            Some(format!("{}@{address}", it.id))
        });
        let nodes = self.members.iter();
        let nodes: String = nodes
            .map(|it| format!(";User:{}", node_name(it.id)))
            .collect();
        let roles = match (node.broker, node.controller) {
            (Some(_), Some(_)) => "broker,controller",
            (Some(_), None) => "broker",
            (None, _) => "controller",
        };
        let brokers = self.members.iter().filter(|it| it.broker.is_some());
        format!(
            "\
process.roles={roles}
node.id={id}
log.dirs={data_dir}
{factor}
# {who} authenticate each other with mTLS.
listeners={listeners}
{of_broker}{optional}listener.security.protocol.map=CLIENTS:SASL_SSL,INTERNAL:SSL,CONTROLLER:SSL
controller.listener.names=CONTROLLER
controller.quorum.voters={voters}

ssl.keystore.type=PEM
ssl.keystore.location={dir}/{NODE_FILE}
ssl.truststore.type=PEM
ssl.truststore.location={dir}/ca.pem
ssl.client.auth=required
ssl.principal.mapping.rules=RULE:^CN=([^,]+).*$/$1/
{logins}
# Grant permissions with kcli acl create. Without an ACL, access is denied.
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:{ADMIN}{nodes}
# The key from which the secrets of delegation tokens (kcli token create) are derived.
delegation.token.secret.key={token_secret}
",
            token_secret = self.token_secret,
            id = node.id,
            data_dir = node.data_dir,
            // A smaller cluster leaves the key unset, so that it follows the number of brokers.
            factor = if brokers.count() < 3 {
                ""
            } else {
                "default.replication.factor=3\n"
            },
            who = match node.broker {
                Some(ports) => format!("Clients use SASL on port {}. Nodes", ports.clients),
                None => "Nodes".to_owned(),
            },
            listeners = node.listeners(),
            of_broker = node
                .broker
                .map_or_else(String::new, |it| advertised(node, it)),
            optional = node
                .optional_keys
                .iter()
                .map(|(key, value)| format!("{key}={value}\n"))
                .collect::<String>(),
            voters = voters.collect::<Vec<_>>().join(","),
            dir = node.install_dir,
            logins = node.broker.map_or_else(String::new, |_| self.logins()),
        )
    }

    /// How clients log in.
    fn logins(&self) -> String {
        format!(
            "
# Create SCRAM users with kcli user create. The administrator uses SASL/PLAIN to create the first.
listener.name.clients.ssl.client.auth=none
sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN
listener.name.clients.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
             user_{ADMIN}=\"{}\";
",
            self.password
        )
    }

    /// The administrator's file for `kcli --command-config`, and for Kafka's own tools.
    pub(super) fn admin(&self, issuer: &str) -> String {
        let brokers = self.members.iter();
        let servers = brokers.filter_map(|it| {
            let port = it.broker?.clients;
            Some(HostPort::join(&it.host, port))
        });
        let mut text = format!(
            "bootstrap.servers={}\n",
            servers.collect::<Vec<_>>().join(",")
        );
        // Writing to a String cannot fail.
        let _written = write!(
            text,
            "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n\
             sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"{ADMIN}\" \
             password=\"{}\";\nssl.truststore.type=PEM\nssl.truststore.certificates={}\n",
            self.password,
            issuer.trim().replace('\n', "\\n"),
        );
        text
    }
}

/// What a broker tells of itself, and where it meets the others.
fn advertised(node: &SecuredNode, ports: BrokerPorts) -> String {
    format!(
        "advertised.listeners={},{}\ninter.broker.listener.name=INTERNAL\n",
        node.listener("CLIENTS", &node.host, ports.clients),
        node.listener("INTERNAL", &node.host, ports.internal),
    )
}

#[cfg(test)]
mod tests {
    use config::Properties;
    use config::server::{ServerConfig, StartupContext};

    use super::*;

    /// A node with both roles, unless the test takes one away.
    fn member(id: i32, host: &str) -> SecuredNode {
        SecuredNode {
            id,
            host: host.to_owned(),
            bind: "",
            broker: Some(BrokerPorts {
                clients: 9092,
                internal: 9094,
            }),
            controller: Some(9093),
            optional_keys: Vec::new(),
            install_dir: "/etc/raudal".to_owned(),
            data_dir: "/var/lib/raudal".to_owned(),
        }
    }

    #[test]
    fn a_node_takes_its_file_without_a_warning() {
        let of_both = [
            member(1, "kafka-1.example.com"),
            member(2, "10.0.0.2"),
            member(3, "fd00::3"),
        ];
        let apart = [
            SecuredNode {
                controller: None,
                bind: "127.0.0.1",
                ..member(1, "127.0.0.1")
            },
            SecuredNode {
                broker: None,
                bind: "127.0.0.1",
                ..member(101, "127.0.0.1")
            },
        ];
        for members in [&of_both[..], &apart] {
            let plan = SecuredClusterPlan {
                members,
                password: "secret-of-the-admin",
                token_secret: "secret-of-the-tokens",
            };
            for node in members {
                let properties = Properties::parse(&plan.node(node)).expect("a properties file");
                let context = StartupContext {
                    host_name: "here".to_owned(),
                    has_file: true,
                };
                let config = ServerConfig::new(properties, &context).expect("a configuration");
                assert!(config.warnings.is_empty(), "{:?}", config.warnings);
                let access = config.access.as_ref().expect("an authorizer");
                assert_eq!(access.super_users.len(), 1 + members.len());
                let factor = config.properties.get("default.replication.factor");
                assert_eq!(factor, (members.len() == 3).then_some("3"));
                let idle = config.properties.iter();
                let idle: Vec<_> = idle
                    .filter_map(|(key, _)| Some((key.to_owned(), config.why_ignored(key)?)))
                    .collect();
                assert!(idle.is_empty(), "{idle:?}");
            }
        }
    }

    #[test]
    fn the_administrators_file_has_everything_in_it() {
        let apart = SecuredNode {
            broker: None,
            ..member(101, "c")
        };
        let plan = SecuredClusterPlan {
            members: &[member(1, "a"), member(2, "b"), apart],
            password: "secret",
            token_secret: "another secret",
        };
        let text = plan.admin("-----BEGIN CERTIFICATE-----\nabc=\n-----END CERTIFICATE-----\n");
        let properties = Properties::parse(&text).expect("a properties file");
        assert_eq!(properties.get("bootstrap.servers"), Some("a:9092,b:9092"));
        let issuer = properties
            .get("ssl.truststore.certificates")
            .expect("the issuer");
        assert_eq!(issuer.lines().count(), 3);
    }
}
