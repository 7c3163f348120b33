//! Nodes whose way of calling each other changes.

use lab::ports::ReservedPort;
use tempfile::TempDir;

use crate::support::{Issuer, Server, run, write};

/// The user that all nodes are.
pub(super) const USER: &str = "nodo";
pub(super) const PASSWORD: &str = "s3creto";

/// What nodes show each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shown {
    /// A certificate.
    Certificate,
    /// A name and a password, over TLS.
    Password,
    /// The same without TLS: to controllers with PLAIN, to brokers with SCRAM. Only super users are nodes.
    Scram,
}

/// How far the cluster is on its way from plain text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    Plain,
    /// Secured listeners are there, and not used.
    Added,
    /// They are used.
    Switched,
    /// The others are gone.
    Locked,
}

/// A broker and controller with a folder and ports of its own.
pub(super) struct Node {
    id: i32,
    pub(super) dir: TempDir,
    shown: Shown,
    pub(super) for_clients: ReservedPort,
    for_brokers: ReservedPort,
    plain_controller: ReservedPort,
    pub(super) locked_controller: ReservedPort,
}

impl Node {
    pub(super) fn new(id: i32, issuer: &Issuer, shown: Shown) -> Self {
        let dir = TempDir::new().expect("a folder");
        let write = |name, text| std::fs::write(dir.path().join(name), text).expect("written");
        write("ca.pem", issuer.pem());
        write("node.pem", issuer.issue("127.0.0.1"));
        Self {
            id,
            dir,
            shown,
            for_clients: ReservedPort::reserve(),
            for_brokers: ReservedPort::reserve(),
            plain_controller: ReservedPort::reserve(),
            locked_controller: ReservedPort::reserve(),
        }
    }

    pub(super) fn configure(&self, nodes: &[Self], step: Step) {
        let voters: Vec<String> = nodes
            .iter()
            .map(|node| {
                let port = match step {
                    Step::Plain | Step::Added => &node.plain_controller,
                    Step::Switched | Step::Locked => &node.locked_controller,
                };
                format!("{}@127.0.0.1:{port}", node.id)
            })
            .collect();
        let mut listeners = vec![format!("PLAINTEXT://127.0.0.1:{}", self.for_clients)];
        if step < Step::Locked {
            listeners.push(format!("CONTROLLER://127.0.0.1:{}", self.plain_controller));
        }
        if step > Step::Plain {
            listeners.push(format!("BROKERS://127.0.0.1:{}", self.for_brokers));
            listeners.push(format!("LOCKED://127.0.0.1:{}", self.locked_controller));
        }
        let (controllers, brokers) = match step {
            Step::Plain => ("CONTROLLER", "PLAINTEXT"),
            Step::Added => ("CONTROLLER,LOCKED", "PLAINTEXT"),
            Step::Switched => ("LOCKED,CONTROLLER", "BROKERS"),
            Step::Locked => ("LOCKED", "BROKERS"),
        };
        let text = format!(
            "process.roles=broker,controller\nnode.id={}\nlog.dirs=data\nmin.insync.replicas=2\n\
             controller.quorum.voters={}\nlisteners={}\n\
             controller.listener.names={controllers}\ninter.broker.listener.name={brokers}\n\
             ssl.keystore.type=PEM\nssl.keystore.location=node.pem\n\
             ssl.truststore.type=PEM\nssl.truststore.location=ca.pem\n{}",
            self.id,
            voters.join(","),
            listeners.join(","),
            self.shown.lines(),
        );
        write(self.dir.path(), &text);
    }

    /// Formats the node for a cluster in which the nodes' user can log in with SCRAM from the start.
    pub(super) fn format(&self) {
        let user = format!("SCRAM-SHA-512=[name={USER},password={PASSWORD}]\r\n");
        std::fs::write(self.dir.path().join("users.txt"), user).expect("written");
        let options = "format -c server.properties -t prueba --add-scram @users.txt";
        let output = run(self.dir.path(), &options.split(' ').collect::<Vec<_>>());
        assert!(output.status.success(), "{output:?}");
    }

    pub(super) fn start(&self) -> Server {
        Server::start(self.dir.path(), &["server.properties"])
    }
}

impl Shown {
    fn lines(self) -> String {
        let map = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT";
        match self {
            Self::Certificate => {
                format!("{map},BROKERS:SSL,LOCKED:SSL\nssl.client.auth=required\n")
            }
            Self::Password => {
                let jaas = format!(
                    "plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
                     username=\"{USER}\" password=\"{PASSWORD}\" user_{USER}=\"{PASSWORD}\";"
                );
                format!(
                    "{map},BROKERS:SASL_SSL,LOCKED:SASL_SSL\nsasl.enabled.mechanisms=PLAIN\n\
                     sasl.mechanism.inter.broker.protocol=PLAIN\nsasl.mechanism.controller.protocol=PLAIN\n\
                     listener.name.brokers.{jaas}\nlistener.name.locked.{jaas}\n"
                )
            }
            Self::Scram => format!(
                "{map},BROKERS:SASL_PLAINTEXT,LOCKED:SASL_PLAINTEXT\n\
                 sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512\nsasl.mechanism.controller.protocol=PLAIN\n\
                 listener.name.brokers.sasl.enabled.mechanisms=SCRAM-SHA-512\n\
                 listener.name.brokers.scram-sha-512.sasl.jaas.config=ScramLoginModule required username={USER} \
                 password={PASSWORD};\nlistener.name.locked.sasl.enabled.mechanisms=PLAIN\n\
                 listener.name.locked.plain.sasl.jaas.config=PlainLoginModule required username={USER} \
                 password={PASSWORD} user_{USER}={PASSWORD} user_ana={PASSWORD};\n\
                 authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
                 super.users=User:{USER}\nallow.everyone.if.no.acl.found=true\n"
            ),
        }
    }
}
