//! The first voters of a cluster, according to a node's formatting and configuration.

use config::server::{self, QuorumVoters, ServerConfig};
use metadata::SecurityProtocol;
use rpc::transport::address;
use types::{DirectoryId, HostPort, NodeId};

/// One of the first voters of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InitialVoter {
    /// The voter's `node.id`.
    pub node_id: NodeId,
    /// `host:port` of the voter's controller listener.
    pub address: String,
    /// The voter's directory id.
    pub directory_id: DirectoryId,
}

/// The voters that a new cluster begins with. A node that is the only one of them, and whose store is empty, founds
/// the cluster without asking other controllers.
///
/// The list that the node was `formatted` with counts first; if it is empty, the node joins an existing cluster.
/// Without such a list the configuration counts. It comes second because the configuration of a cluster's first
/// controller often names only that one, long after others were added. `disk` is the node's own directory id.
#[must_use]
pub fn find_initial_voters(
    config: &ServerConfig,
    formatted: Option<&[InitialVoter]>,
    disk: DirectoryId,
) -> Vec<InitialVoter> {
    if let Some(voters) = formatted {
        return voters.to_vec();
    }
    let voter = |node_id, address, directory_id| InitialVoter {
        node_id,
        address,
        directory_id,
    };
    if config.is_sole_voter() {
        return vec![voter(config.node_id, own_address(config), disk)];
    }
    match &config.quorum {
        // The configuration has no directory ids, and all founders must write the same entry. So the ids are zero.
        QuorumVoters::Voters(voters) => voters
            .iter()
            .map(|v| voter(v.node_id, v.endpoint.to_string(), DirectoryId::ZERO))
            .collect(),
        QuorumVoters::Embedded | QuorumVoters::Bootstrap(_) => Vec::new(),
    }
}

/// The address of a controller in the configuration, as this node and the others call it.
#[must_use]
pub fn controller_address(config: &ServerConfig, host_and_port: &str) -> String {
    address(
        host_and_port,
        security_protocol_of(config.listeners.called_controller),
    )
}

/// A protocol of the configuration, as addresses and registrations have it.
#[must_use]
pub const fn security_protocol_of(configured: server::ListenerProtocol) -> SecurityProtocol {
    match configured {
        server::ListenerProtocol::Plaintext => SecurityProtocol::Plaintext,
        server::ListenerProtocol::Ssl => SecurityProtocol::Ssl,
        server::ListenerProtocol::SaslPlaintext => SecurityProtocol::SaslPlaintext,
        server::ListenerProtocol::SaslSsl => SecurityProtocol::SaslSsl,
    }
}

/// `host:port` of this node as the other controllers know it: if the configuration lists the voters, all of them read
/// the same one there.
pub(crate) fn own_address(config: &ServerConfig) -> String {
    if let QuorumVoters::Voters(voters) = &config.quorum
        && let Some(own) = voters.iter().find(|it| it.node_id == config.node_id)
    {
        return own.endpoint.to_string();
    }
    let listener = config.listeners.advertised_controller.first();
    listener.map(|l| l.endpoint.to_string()).unwrap_or_default()
}

/// The addresses of the controller listeners after the first, with the host by which the other controllers know this node.
pub(crate) fn other_own_addresses(config: &ServerConfig) -> Vec<String> {
    let own = own_address(config);
    let host = HostPort::split(&own).map_or("", |(host, _port)| host);
    let listeners = config.listeners.controller.iter();
    let others = listeners.skip(1).map(|listener| {
        address(
            &HostPort::join(host, listener.bind.port),
            security_protocol_of(listener.protocol),
        )
    });
    others.collect()
}
