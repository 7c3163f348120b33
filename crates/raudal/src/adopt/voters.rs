//! Who votes in the adopted cluster: those who did in Kafka, because only a majority of them is sure to have its metadata.

use std::collections::BTreeSet;

use config::server::{QuorumVoters, ServerConfig};
use controller::{InitialVoter, find_initial_voters};
use protocol::data::kraft_voters::Voter;
use types::{DirectoryId, HostPort, NodeId};

use super::findings::AdoptionFindings;
use super::identity::KafkaDirectories;
use super::kraft::KraftMetadataLog;

/// The voters, if this node is one of them.
pub(super) fn of(
    config: &ServerConfig,
    kafka: &KraftMetadataLog,
    identities: &KafkaDirectories,
    findings: &mut AdoptionFindings,
) -> Option<Vec<InitialVoter>> {
    let kafkas: BTreeSet<i32> = match &kafka.voters {
        Some(record) => record.voters.iter().map(|it| it.voter_id).collect(),
        None => kafka.static_voters.iter().copied().collect(),
    };
    if !config.roles.controller {
        if kafkas.contains(&config.node_id.0) {
            let text = "this node was a voter in Kafka, and process.roles has no controller";
            findings.obstacles.push(text.to_owned());
        }
        return None;
    }
    let voters: Vec<InitialVoter> = match (&config.quorum, &kafka.voters) {
        (QuorumVoters::Bootstrap(_), Some(record)) => {
            let voters = record.voters.iter();
            voters.filter_map(|it| dynamic(config, it)).collect()
        }
        _ => find_initial_voters(config, None, identities.of_metadata.directory_id),
    };
    let ids: BTreeSet<i32> = voters.iter().map(|it| it.node_id.0).collect();
    if ids.is_empty() || !kafkas.is_empty() && ids != kafkas {
        findings.obstacles.push(format!(
            "Kafka's voters were {kafkas:?}, but this configuration has {ids:?}; list the same \
             voters in controller.quorum.voters, and change them after the adoption"
        ));
    }
    // A controller whose disk was replaced has the id of a voter, and not what that voter had.
    let mut recorded = kafka.voters.iter().flat_map(|record| &record.voters);
    let own = recorded.find(|it| it.voter_id == config.node_id.0);
    let is_replaced = own.is_some_and(|it| {
        DirectoryId(it.voter_directory_id) != identities.of_metadata.directory_id
    });
    if is_replaced && !matches!(config.quorum, QuorumVoters::Bootstrap(_)) {
        let text = "this controller's directory was not a voter in Kafka; use \
             controller.quorum.bootstrap.servers, as Kafka did";
        findings.obstacles.push(text.to_owned());
    }
    if !ids.contains(&config.node_id.0) {
        let text = "this controller was not a voter in Kafka; it becomes one when the other controllers \
             are running";
        findings.notes.push(text.to_owned());
        return None;
    }
    Some(voters)
}

/// A voter of a dynamic quorum, at the listener by which controllers call each other.
fn dynamic(config: &ServerConfig, voter: &Voter) -> Option<InitialVoter> {
    let listener = config.listeners.controller.first()?;
    let mut endpoints = voter.endpoints.iter();
    let named = endpoints.find(|it| it.name.eq_ignore_ascii_case(&listener.name));
    let endpoint = named.or(voter.endpoints.first())?;
    let (host, port) = (endpoint.host.to_string(), endpoint.port);
    Some(InitialVoter {
        node_id: NodeId(voter.voter_id),
        address: HostPort { host, port }.to_string(),
        directory_id: DirectoryId(voter.voter_directory_id),
    })
}
