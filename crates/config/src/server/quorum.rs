//! The voters of the metadata quorum.

use types::{HostPort, NodeId};

use crate::problem::{StartupProblem, StartupWarning};
use crate::reader::BrokerConfigReader;
use crate::value::items;

/// The voters of the metadata quorum, as far as they are configured.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QuorumVoters {
    /// Only this node, which is reached within the process.
    Embedded,
    /// These nodes: `controller.quorum.voters`.
    Voters(Vec<ConfiguredVoter>),
    /// The voters are discovered from `controller.quorum.bootstrap.servers`.
    Bootstrap(Vec<HostPort>),
}

/// A voter in `controller.quorum.voters`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfiguredVoter {
    /// Its `node.id`.
    pub node_id: NodeId,
    /// Its controller listener.
    pub endpoint: HostPort,
}

pub(super) const VOTERS: &str = "controller.quorum.voters";
pub(super) const BOOTSTRAP: &str = "controller.quorum.bootstrap.servers";

impl QuorumVoters {
    /// Parses the values of `controller.quorum.voters` and `controller.quorum.bootstrap.servers`, where an empty text
    /// means that the key is not set. `None` if the one that counts is malformed.
    #[must_use]
    pub fn parse(voters: &str, bootstrap_servers: &str) -> Option<Self> {
        Self::from_values(voters.trim(), bootstrap_servers.trim()).ok()
    }

    pub(super) fn read(
        reader: &BrokerConfigReader<'_>,
        warnings: &mut Vec<StartupWarning>,
    ) -> Result<Self, StartupProblem> {
        let text = |name| reader.text(name).unwrap_or_default();
        if !text(VOTERS).is_empty() && !text(BOOTSTRAP).is_empty() {
            let message = format!("is ignored, because {VOTERS} is set");
            warnings.push(StartupWarning::new(BOOTSTRAP, message));
        }
        Self::from_values(text(VOTERS), text(BOOTSTRAP))
    }

    fn from_values(voters: &str, bootstrap_servers: &str) -> Result<Self, StartupProblem> {
        if !voters.is_empty() {
            return read_voters(voters).map(Self::Voters);
        }
        if !bootstrap_servers.is_empty() {
            return read_servers(bootstrap_servers).map(Self::Bootstrap);
        }
        Ok(Self::Embedded)
    }
}

fn read_voters(text: &str) -> Result<Vec<ConfiguredVoter>, StartupProblem> {
    let wrong = |item: &str, reason: &str| {
        let remedy = "write it as id@host:port,id@host:port";
        StartupProblem::new(VOTERS, Some(text), format!("{item:?} {reason}"), remedy)
    };
    let mut voters: Vec<ConfiguredVoter> = Vec::new();
    for item in items(text) {
        let voter = read_voter(item).ok_or_else(|| wrong(item, "is not id@host:port"))?;
        if voters.iter().any(|other| other.node_id == voter.node_id) {
            return Err(wrong(item, "repeats a node id"));
        }
        voters.push(voter);
    }
    Ok(voters)
}

fn read_voter(item: &str) -> Option<ConfiguredVoter> {
    let (id, endpoint) = item.split_once('@')?;
    let id: i32 = id.parse().ok()?;
    let endpoint = read_endpoint(endpoint)?;
    (id >= 0).then_some(ConfiguredVoter {
        node_id: NodeId(id),
        endpoint,
    })
}

/// As in Kafka, the address may begin with `NAME://`, and an empty host is the loopback address.
fn read_endpoint(text: &str) -> Option<HostPort> {
    let (name, address) = text.split_once("://").unwrap_or(("", text));
    // Anything else before `://` may be another entry that lacks its comma.
    let is_name = name
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "-%._".contains(c));
    let mut endpoint = HostPort::parse(address).filter(|_| is_name)?;
    if endpoint.host.is_empty() {
        endpoint.host.push_str("localhost");
    }
    Some(endpoint)
}

fn read_servers(text: &str) -> Result<Vec<HostPort>, StartupProblem> {
    let wrong = |item: &str| {
        let reason = format!("{item:?} is not host:port");
        let remedy = "write it as host:port,host:port";
        StartupProblem::new(BOOTSTRAP, Some(text), reason, remedy)
    };
    // With its own address as the only entry, each controller would create a cluster of its own.
    if items(text).count() == 1 && (text.starts_with(':') || text.contains("://:")) {
        return Err(wrong(text));
    }
    let read = |item| read_endpoint(item).ok_or_else(|| wrong(item));
    items(text).map(read).collect()
}
