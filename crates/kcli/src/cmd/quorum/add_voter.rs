//! `kcli quorum add-voter`.

use clap::Args;
use client::admin::{QuorumDescription, QuorumReplica, Resource};
use client::{Address, Admin};
use types::{HostPort, Uuid};

use super::change::{outcome, refuse_fixed};
use super::voters::known;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli quorum add-voter 4                                   add a controller that is already an observer
  kcli quorum add-voter 4 --endpoint k4.internal:9093       give the address of its controller listener
  kcli quorum add-voter 4 --endpoint CONTROLLER://k4:9093 --directory-id 4bPt0xYVQQyuCDrvVSaBVQ

Start the controller first: it must replicate the metadata log as an observer before it can become a \
voter.";

/// Listener names with addresses.
pub(crate) type VoterListeners = Vec<(String, Address)>;

/// Add a running controller to the quorum as a voter.
#[derive(Debug, Args)]
pub(crate) struct AddVoterArgs {
    /// The controller's node ID
    #[arg(value_name = "ID", value_parser = crate::notation::node_id)]
    id: i32,
    /// The controller's endpoints, comma-separated, each as HOST:PORT or LISTENER://HOST:PORT
    #[arg(long, value_name = "ENDPOINT", value_delimiter = ',')]
    endpoint: Vec<String>,
    /// The ID of the controller's metadata directory, from its meta.properties
    /// [default: looked up among the observers]
    #[arg(long, value_name = "UUID")]
    directory_id: Option<Uuid>,
}

/// Adds the voter.
pub(super) async fn add(add: AddVoterArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let quorum = admin.describe_quorum().await?;
    let wanted = add.directory_id;
    let wanted = wanted.or_else(|| directory_of(&quorum.observers, add.id));
    if votes(&quorum.voters, add.id, wanted)? {
        let item = ItemResult::done(add.id.to_string(), "votes already");
        return items::finish(context, "NODE", &[item]);
    }
    refuse_fixed(&quorum)?;
    let directory_id = wanted.ok_or_else(|| {
        CommandFailure::failed(format!("node {} is not an observer of the quorum", add.id))
            .hint("start its controller first, or specify --directory-id (see its meta.properties)")
    })?;
    let advertised = match add.endpoint.is_empty() && !is_listed(&quorum, add.id) {
        true => advertised(&admin, add.id).await,
        false => Vec::new(),
    };
    let listeners = listeners(&add, &quorum, advertised)?;
    let (before, after) = (quorum.voters.len(), quorum.voters.len() + 1);
    if after.is_multiple_of(2) {
        context.remark(&format!(
            "note: {after} voters tolerate no more failures than {}; add another one",
            after - 1
        ));
    }
    let item = |result| {
        ItemResult::done(add.id.to_string(), result)
            .with("DIRECTORY", directory_id.to_string())
            .with("VOTERS", format!("{before} -> {after}"))
    };
    if context.is_dry_run {
        return items::finish(context, "NODE", &[item("would be added")]);
    }
    let added = admin.add_voter(add.id, directory_id, &listeners).await;
    let is_voter =
        |voter: &QuorumReplica| (voter.node_id, voter.directory_id) == (add.id, directory_id);
    outcome(added, &admin, |quorum| quorum.voters.iter().any(is_voter)).await?;
    items::finish(context, "NODE", &[item("added")])
}

/// Makes a controller a voter that follows the quorum. `known` are the addresses at which the voters reach it, if they are
/// known; else those that its broker advertises are taken.
///
/// # Errors
/// It does not follow, its address is not known, or the controllers refuse.
pub(crate) async fn let_in(admin: &Admin, id: i32, known: VoterListeners) -> Result {
    let quorum = admin.describe_quorum().await?;
    let directory_id = directory_of(&quorum.observers, id).ok_or_else(|| {
        CommandFailure::failed(format!("node {id} is not an observer of the quorum"))
    })?;
    let listeners = match known.is_empty() {
        true => advertised(admin, id).await,
        false => known,
    };
    if listeners.is_empty() {
        let message = format!("the endpoint of node {id} is unknown");
        return Err(CommandFailure::failed(message).hint(format!(
            "specify the address of its controller listener: kcli quorum add-voter {id} \
             --endpoint HOST:PORT"
        )));
    }
    let added = admin.add_voter(id, directory_id, &listeners).await;
    let is_it = |voter: &QuorumReplica| (voter.node_id, voter.directory_id) == (id, directory_id);
    outcome(added, admin, |quorum| quorum.voters.iter().any(is_it)).await
}

/// Whether a node is a voter, with this directory id if one is given.
///
/// # Errors
/// It is a voter with another directory id.
fn votes(voters: &[QuorumReplica], id: i32, wanted: Option<Uuid>) -> Result<bool> {
    let Some(voter) = voters.iter().find(|voter| voter.node_id == id) else {
        return Ok(false);
    };
    match (known(voter.directory_id), wanted) {
        (Some(votes), Some(wanted)) if votes != wanted => Err(CommandFailure::failed(format!(
            "node {id} is already a voter with another directory id: {votes}, not {wanted}"
        ))
        .hint(format!(
            "if that disk is lost, remove the old voter first: kcli quorum remove-voter {id} \
             --directory-id {votes}"
        ))),
        _ => Ok(true),
    }
}

/// The addresses of the new voter: as given, else as the quorum knows them, else as the broker of that node
/// advertises them.
fn listeners(
    add: &AddVoterArgs,
    quorum: &QuorumDescription,
    advertised: VoterListeners,
) -> Result<VoterListeners> {
    let known = quorum.listeners.iter();
    if add.endpoint.is_empty() {
        let own = known.filter(|listener| listener.node_id == add.id);
        let own: Vec<_> = own.map(|l| (l.name.clone(), l.address.clone())).collect();
        return match (own.is_empty(), advertised.is_empty()) {
            (false, _) => Ok(own),
            (true, false) => Ok(advertised),
            (true, true) => Err(CommandFailure::usage(format!(
                "the endpoint of node {} is unknown",
                add.id
            ))
            .hint("specify the address of its controller listener with --endpoint HOST:PORT")),
        };
    }
    let name_of_all = known.map(|listener| listener.name.as_str()).next();
    let endpoints = add.endpoint.iter().map(|text| {
        let (name, address) = match text.split_once("://") {
            Some((name, address)) => (name, address),
            None => (name_of_all.unwrap_or("CONTROLLER"), text.as_str()),
        };
        let address: Result<Address, _> = address.parse();
        let address = address.map_err(|error: client::ParseAddressError| {
            CommandFailure::usage(format!("--endpoint {text}: {error}"))
        })?;
        Ok((name.to_owned(), address))
    });
    endpoints.collect()
}

fn is_listed(quorum: &QuorumDescription, id: i32) -> bool {
    quorum.listeners.iter().any(|l| l.node_id == id)
}

/// The controller listeners from the configuration of a node that is also a broker. Empty if it is no broker or does
/// not answer.
async fn advertised(admin: &Admin, id: i32) -> VoterListeners {
    let Ok(cluster) = admin.describe_cluster().await else {
        return Vec::new();
    };
    let mut up = cluster.brokers.iter().filter(|b| b.is_fenced != Some(true));
    let Some(broker) = up.find(|b| b.broker.id == id) else {
        return Vec::new();
    };
    let resource = Resource::broker(id);
    let configs = admin.describe_configs(&resource, false).await;
    let configs = configs.unwrap_or_default();
    let value = |name: &str| {
        let config = configs.iter().find(|config| config.name == name);
        config.and_then(|c| c.value.as_deref()).unwrap_or_default()
    };
    controller_listeners(
        value("controller.listener.names"),
        &[value("advertised.listeners"), value("listeners")],
        &broker.broker.address.host,
    )
}

/// Each controller listener, from the first of these lists that contains it. A listener bound to all addresses gets
/// the broker's host.
fn controller_listeners(names: &str, lists: &[&str], broker_host: &str) -> VoterListeners {
    let names = names.split(',').map(str::trim).filter(|n| !n.is_empty());
    let found = names.filter_map(|name| {
        let mut listeners = lists.iter().flat_map(|list| list.split(','));
        let endpoint = listeners.find_map(|listener| {
            let (own, endpoint) = listener.trim().split_once("://")?;
            own.eq_ignore_ascii_case(name).then_some(endpoint)
        })?;
        let (host, port) = HostPort::split(endpoint)?;
        let host = match host {
            "" | "0.0.0.0" | "::" => broker_host,
            host => host,
        };
        let port = port.parse().ok().filter(|port| *port > 0)?;
        Some((name.to_owned(), Address::new(host, port)))
    });
    found.collect()
}

fn directory_of(replicas: &[QuorumReplica], id: i32) -> Option<Uuid> {
    let found = replicas.iter().find(|replica| replica.node_id == id)?;
    (!found.directory_id.is_zero()).then_some(found.directory_id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_controller_listener_is_found_in_a_brokers_configuration() {
        let found = |names, lists: &[&str]| {
            let found = controller_listeners(names, lists, "k2");
            let text = found.iter().map(|(name, at)| format!("{name}://{at}"));
            text.collect::<Vec<_>>()
        };
        let bound = "PLAINTEXT://:9092, CONTROLLER://:9093";
        assert_eq!(found("CONTROLLER", &["", bound]), ["CONTROLLER://k2:9093"]);
        let named = "PLAINTEXT://a:9092,CONTROLLER://b:1";
        assert_eq!(found("CONTROLLER", &[named, bound]), ["CONTROLLER://b:1"]);
        assert!(found("", &["", bound]).is_empty());
        assert!(found("CONTROLLER", &["PLAINTEXT://a:9092", ""]).is_empty());
    }

    #[test]
    fn a_node_that_votes_with_another_disk_does_not_vote_already() {
        let (old, new) = (Uuid::ONE, Uuid::from_bytes([7; 16]));
        let voter = |directory_id| QuorumReplica {
            node_id: 3,
            directory_id,
            log_end_offset: 0,
            last_fetch_ms: -1,
            last_caught_up_ms: -1,
        };
        let says = |voter, id, wanted| {
            votes(&[voter], id, wanted).map_err(|failure| failure.hints[0].clone())
        };
        assert_eq!(says(voter(old), 3, Some(old)), Ok(true));
        assert_eq!(says(voter(old), 3, None), Ok(true));
        assert_eq!(says(voter(old), 4, Some(new)), Ok(false));
        let hint = says(voter(old), 3, Some(new)).expect_err("another disk");
        assert!(
            hint.contains(&format!("remove-voter 3 --directory-id {old}")),
            "{hint}"
        );
        // Voters from a static configuration have no directory id to compare.
        assert_eq!(says(voter(Uuid::ZERO), 3, Some(new)), Ok(true));
    }
}
