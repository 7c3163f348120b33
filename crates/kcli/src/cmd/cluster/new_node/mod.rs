//! The instructions that set up a node on an empty machine, with the configuration of a running broker.

mod credentials;
mod properties;

use std::fmt::Write as _;

use client::admin::QuorumListener;
use inspect::ClusterSnapshot;

use self::properties::PLACEHOLDER;
use super::settings::{BrokerListings, ListedBroker};

pub(super) use properties::is_configured_voter;

const FILE: &str = "/etc/raudal/server.properties";

/// The node that the instructions are for.
#[derive(Debug, Clone, Copy)]
pub(super) struct NewNode<'a> {
    pub(super) id: i32,
    /// The name by which clients and other nodes reach it.
    pub(super) host: &'a str,
    pub(super) is_broker: bool,
    pub(super) is_controller: bool,
    pub(super) rack: Option<&'a str>,
    /// Whether it takes the place of a lost node, which had a certificate and a principal.
    pub(super) is_replacement: bool,
    /// The listeners of the voters.
    pub(super) voters: &'a [QuorumListener],
}

impl NewNode<'_> {
    const fn roles(&self) -> &'static str {
        match (self.is_broker, self.is_controller) {
            (true, true) => "broker,controller",
            (true, false) => "broker",
            (false, _) => "controller",
        }
    }

    /// Whether it is a controller that is formatted as an observer, and finds the quorum through bootstrap servers.
    fn joins_as_observer(&self, reference: &ListedBroker) -> bool {
        let is_configured = is_configured_voter(reference, self.id) == Some(true);
        self.is_controller && !(self.is_replacement && is_configured)
    }
}

/// What to do and where, with the commands to paste, if there are any.
struct SetupStep {
    text: String,
    commands: String,
}

impl SetupStep {
    fn new(text: impl Into<String>, commands: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            commands: commands.into(),
        }
    }
}

/// Instructions for the operator.
pub(super) enum NodeInstructions {
    /// Commands to paste on the node's machine.
    Commands(String),
    /// Numbered steps, each of which says where it is done.
    Steps(String),
}

impl NodeInstructions {
    /// The instructions after a heading that names the node.
    pub(super) fn text(&self, node: &str, is_dry_run: bool) -> String {
        let (verb, body) = match self {
            Self::Commands(commands) => ("run this on its machine", commands),
            Self::Steps(steps) => ("follow these steps", steps),
        };
        let waiting = if is_dry_run {
            ""
        } else {
            "; kcli waits, and can be run again to resume"
        };
        format!("for {node}, {verb}{waiting}:\n\n{body}\n")
    }

    /// The instructions for `node`, with the configuration of the reference broker.
    pub(super) fn new(
        listings: &BrokerListings,
        node: NewNode<'_>,
        snapshot: &ClusterSnapshot,
    ) -> Self {
        let cluster_id = &snapshot.cluster.cluster_id;
        let reference = match listings.reference(Some(node.id)) {
            Ok(Some(reference)) => reference,
            Ok(None) => return Self::without_reference("no other broker is up", node, cluster_id),
            Err(error) => return Self::without_reference(&error.to_string(), node, cluster_id),
        };
        let mut steps = Vec::from_iter(credentials::issue_certificate(reference, node));
        steps.extend(credentials::authorize(reference, node, &listings.listed));
        let file = properties::text(reference, node);
        let write = format!(
            "sudo apt-get install -y ./raudal.deb       # or as docs/install.md says\n\
             sudo tee {FILE} >/dev/null <<'END'\n{file}\nEND{}",
            credentials::install_certificate(reference)
        );
        let has_placeholders = file.contains(PLACEHOLDER);
        let start = start(
            node.joins_as_observer(reference),
            cluster_id,
            has_placeholders,
        );
        let mut completions = credentials::copy_files(reference);
        if has_placeholders {
            let text = format!(
                "In {FILE} on that machine, replace each {PLACEHOLDER} placeholder. Brokers do not \
                 disclose secrets, so take them from node {}, with any keytab that they name.",
                reference.id
            );
            completions.push(SetupStep::new(text, ""));
        }
        if steps.is_empty() && completions.is_empty() {
            return Self::Commands(format!("{write}\n{start}"));
        }
        let machine = format!("On the machine of node {}", node.id);
        steps.push(SetupStep::new(format!("{machine}, install it:"), write));
        steps.extend(completions);
        steps.push(SetupStep::new(format!("{machine}, start it:"), start));
        Self::numbered(&steps)
    }

    /// The instructions if no broker lists its configuration. They contain no file, because it would be incomplete.
    fn without_reference(reason: &str, node: NewNode<'_>, cluster_id: &str) -> Self {
        let (id, host, roles) = (node.id, node.host, node.roles());
        let mut steps = vec![SetupStep::new(
            format!(
                "kcli cannot write the node's server.properties ({reason}). Copy that of another \
                 node, with the variables and overrides of its service, the files that it names, \
                 and its dynamic per-broker configs."
            ),
            "",
        )];
        let mut own = format!(
            "Set node.id={id} and process.roles={roles}, remove broker.id, and adapt broker.rack \
             and the addresses of all listeners to {host}."
        );
        if node.is_controller {
            own += &format!(
                " Unless controller.quorum.voters contains node {id}, replace it with {}, and run \
                 `{}`.",
                properties::bootstrap_line(node),
                format_command(cluster_id)
            );
        }
        steps.push(SetupStep::new(own, ""));
        steps.push(SetupStep::new(
            "If the cluster uses TLS, give the node its own certificate. If it has an authorizer, \
             the node's principal must be in super.users on every node. Then start the node.",
            "",
        ));
        Self::numbered(&steps)
    }

    fn numbered(steps: &[SetupStep]) -> Self {
        let mut text = String::new();
        for (number, step) in (1..).zip(steps) {
            let paragraphs = format!("{}\n\n{}", step.text, step.commands);
            // Writing to a String cannot fail.
            let _written = write!(text, "{number}. {}\n\n", paragraphs.trim_end());
        }
        Self::Steps(text.trim_end().to_owned())
    }
}

fn format_command(cluster_id: &str) -> String {
    format!(
        "sudo -u raudal raudal format -c {FILE} --cluster-id {cluster_id} --no-initial-controllers"
    )
}

fn start(is_observer: bool, cluster_id: &str, has_placeholders: bool) -> String {
    let mut commands = Vec::new();
    if is_observer {
        commands.push("sudo install -d -m 700 -o raudal -g raudal /var/lib/raudal".to_owned());
        commands.push(format_command(cluster_id));
    }
    commands.push("sudo systemctl enable raudal".to_owned());
    // The server rejects a placeholder in its own keys, but not in those of plugins and mirrors.
    let guard = has_placeholders.then(|| format!("sudo grep {PLACEHOLDER} {FILE} || "));
    commands.push(guard.unwrap_or_default() + "sudo systemctl restart raudal");
    commands.join("\n")
}

#[cfg(test)]
mod fixtures {
    use config::Properties;
    use config::listing::BrokerConfigListing;
    use config::server::{ServerConfig, StartupContext};

    use super::*;

    pub(super) const BROKER: NewNode<'static> = NewNode {
        id: 4,
        host: "k4",
        is_broker: true,
        is_controller: false,
        rack: None,
        is_replacement: false,
        voters: &[],
    };

    /// Broker 1 on the host `k1`, with further lines in its file.
    pub(super) fn reference(lines: &str) -> ListedBroker {
        let text = format!(
            "node.id=1\nprocess.roles=broker,controller\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.voters=1@k1:9093,2@k2:9093\nadvertised.listeners=PLAINTEXT://k1:9092\n\
             listeners=PLAINTEXT://:9092,CONTROLLER://k1:9093\n{lines}"
        );
        let context = StartupContext {
            host_name: "k1".to_owned(),
            has_file: true,
        };
        let config = ServerConfig::new(Properties::parse(&text).unwrap(), &context).unwrap();
        ListedBroker {
            id: 1,
            host: "k1".to_owned(),
            config: BrokerConfigListing::new(&config, &[("max.connections", "5")]),
        }
    }

    #[test]
    fn the_reference_broker_has_the_settings_of_most() {
        let brokers = [(1, "http.read.only=true"), (2, ""), (3, "")];
        let listed = brokers.map(|(id, lines)| ListedBroker {
            id,
            ..reference(lines)
        });
        let listings = BrokerListings {
            listed: listed.into(),
            unread: Vec::new(),
        };
        let chosen = |except| listings.reference(except).unwrap().unwrap().id;
        assert_eq!([None, Some(4), Some(2)].map(chosen), [2, 2, 1]);
    }
}
