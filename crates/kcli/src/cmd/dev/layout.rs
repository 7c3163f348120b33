//! Plans the nodes of a cluster: ids, roles, racks and ports. Starts nothing.

use std::path::Path;

use config::server::HttpConfig;
use lab::cluster::{LabNode, LabNodeRole, SavedCluster};

use crate::failure::{CommandFailure, Result};

/// The ids of nodes that are only controllers start here.
const FIRST_CONTROLLER_ID: i32 = 101;
/// A node's controller port is its broker port plus this.
const CONTROLLER_PORTS_ABOVE: u16 = 100;
/// The first node's port for HTTP is the base port plus this. With Kafka's usual port it is the server's default.
const HTTP_PORTS_ABOVE: u16 = 300;
/// Where clients expect a schema registry. With another base port it is this much above that.
const REGISTRY_PORT: u16 = 8081;
const SERVICE_PORTS_ABOVE: u16 = 350;
/// The largest number of nodes on one machine.
const NODES_MAX: u8 = 50;
/// Racks are named by the letters of the alphabet.
const RACKS_MAX: usize = 26;
const REPLICAS_MAX: usize = 3;

/// Plans the nodes. Without a number of controllers, an odd number of brokers are voters. Two brokers get a third
/// node as a voter, because two voters have no majority without either of them. `dir` is the cluster's folder.
pub(super) fn plan(
    brokers: u8,
    controllers: Option<u8>,
    base_port: u16,
    dir: &Path,
) -> Result<Vec<LabNode>> {
    let apart = match (brokers, controllers) {
        (0, _) => {
            return Err(CommandFailure::usage(
                "--brokers 0: at least one broker is required",
            ));
        }
        (_, Some(0)) => {
            return Err(CommandFailure::usage(
                "--controllers 0: at least one controller is required",
            )
            .hint("omit --controllers, and the brokers also act as controllers"));
        }
        (_, Some(apart)) => apart,
        (2, None) => 1,
        (_, None) => 0,
    };
    if brokers.saturating_add(apart) > NODES_MAX {
        return Err(CommandFailure::usage(format!(
            "a dev cluster can have at most {NODES_MAX} nodes"
        )));
    }
    let combined = match controllers {
        Some(_) => 0,
        None if brokers <= 3 => brokers,
        None if brokers == 4 => 3,
        None => 5,
    };
    let port = |above: u16| {
        let port = base_port.checked_add(above);
        port.ok_or_else(|| {
            CommandFailure::usage(format!(
                "--base-port {base_port} is too high for the ports of all nodes"
            ))
        })
    };
    let node = |id, role, port, controller_port| {
        LabNode::new(
            id,
            role,
            port,
            controller_port,
            &SavedCluster::home(dir, id),
        )
    };
    let mut nodes = Vec::new();
    for i in 0..brokers {
        let (id, client) = (i32::from(i) + 1, Some(port(u16::from(i))?));
        nodes.push(match i < combined {
            true => {
                let controller = port(CONTROLLER_PORTS_ABOVE + u16::from(i))?;
                node(id, LabNodeRole::Combined, client, Some(controller))
            }
            false => node(id, LabNodeRole::Broker, client, None),
        });
    }
    for i in 0..apart {
        let above = CONTROLLER_PORTS_ABOVE + u16::from(brokers) + u16::from(i);
        let id = FIRST_CONTROLLER_ID + i32::from(i);
        nodes.push(node(id, LabNodeRole::Controller, None, Some(port(above)?)));
    }
    Ok(nodes)
}

/// Assigns the racks `a`, `b` and so on in turn, which also spreads the voters. The third voter of two brokers gets no
/// rack, so that either rack may fail.
pub(super) fn add_racks(nodes: &mut [LabNode], racks: u8) -> Result {
    let (brokers, controllers): (Vec<_>, Vec<_>) =
        nodes.iter_mut().partition(|node| node.role.is_broker());
    let most = brokers.len().min(RACKS_MAX);
    if !(1..=most).contains(&usize::from(racks)) {
        let message = format!("--racks {racks}: the number of racks must be from 1 to {most}");
        return Err(CommandFailure::usage(message)
            .hint("each rack needs a broker, as in --brokers 6 --racks 3"));
    }
    let has_combined = brokers.iter().any(|node| node.role.is_voter());
    let controllers = controllers.into_iter().filter(|_| !has_combined);
    let names = ('a'..='z').take(racks.into()).cycle();
    for (node, name) in brokers.into_iter().chain(controllers).zip(names) {
        node.rack = Some(name.to_string());
    }
    Ok(())
}

/// Gives each node a port for its console and metrics. One that is in use is changed when the node starts.
pub(super) fn add_http_ports(nodes: &mut [LabNode], base_port: u16) {
    let first = match base_port {
        client::DEFAULT_PORT => HttpConfig::DEFAULT_PORT,
        other => other.saturating_add(HTTP_PORTS_ABOVE),
    };
    for (node, port) in nodes.iter_mut().zip(first..u16::MAX) {
        node.http_port = Some(port);
    }
}

/// Gives each broker a schema registry, a REST proxy or both: with Kafka's usual port 8081 and 8082, then ten more for each.
/// A broker keeps the ones that it has.
pub(super) fn add_services(
    nodes: &mut [LabNode],
    base_port: u16,
    has_registry: bool,
    has_rest_proxy: bool,
) {
    let (first, step) = match base_port {
        client::DEFAULT_PORT => (REGISTRY_PORT, 10),
        other => (other.saturating_add(SERVICE_PORTS_ABOVE), 2),
    };
    let brokers = nodes.iter_mut().filter(|node| node.role.is_broker());
    for (node, port) in brokers.zip((first..u16::MAX).step_by(step)) {
        node.registry_port = node.registry_port.or(has_registry.then_some(port));
        node.rest_proxy_port = node.rest_proxy_port.or(has_rest_proxy.then_some(port + 1));
    }
}

/// `default.replication.factor`: topics created without a replication factor survive the loss of a broker, too.
pub(super) fn replicas(nodes: &[LabNode]) -> usize {
    let brokers = nodes.iter().filter(|node| node.role.is_broker());
    brokers.count().min(REPLICAS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(brokers: u8, controllers: Option<u8>, base_port: u16) -> Result<Vec<LabNode>> {
        super::plan(brokers, controllers, base_port, Path::new("/dev"))
    }

    fn roles(brokers: u8, controllers: Option<u8>) -> Vec<(i32, LabNodeRole)> {
        let nodes = plan(brokers, controllers, 9092).expect("possible");
        nodes.iter().map(|node| (node.id, node.role)).collect()
    }

    #[test]
    fn three_brokers_are_three_voters() {
        let all = [1, 2, 3].map(|id| (id, LabNodeRole::Combined));
        assert_eq!(roles(3, None), all);
    }

    #[test]
    fn two_brokers_get_a_third_voter_beside_them() {
        let expected = [
            (1, LabNodeRole::Combined),
            (2, LabNodeRole::Combined),
            (101, LabNodeRole::Controller),
        ];
        assert_eq!(roles(2, None), expected);
    }

    #[test]
    fn voters_are_an_odd_number_however_many_brokers_there_are() {
        for brokers in 1..=12 {
            let voters = roles(brokers, None)
                .iter()
                .filter(|(_, role)| role.is_voter())
                .count();
            assert_eq!(voters % 2, 1, "{brokers} brokers have {voters} voters");
        }
    }

    #[test]
    fn a_topic_has_a_replica_on_each_broker_up_to_three() {
        for (brokers, expected) in [(1, 1), (2, 2), (3, 3), (5, 3)] {
            assert_eq!(
                replicas(&plan(brokers, None, 9092).expect("possible")),
                expected
            );
        }
    }

    #[test]
    fn controllers_may_stand_apart() {
        let expected = [
            (1, LabNodeRole::Broker),
            (2, LabNodeRole::Broker),
            (101, LabNodeRole::Controller),
        ];
        assert_eq!(roles(2, Some(1)), expected);
    }

    #[test]
    fn what_makes_no_cluster_is_refused() {
        assert!(plan(0, None, 9092).is_err());
        assert!(plan(3, Some(0), 9092).is_err());
        assert!(plan(200, None, 9092).is_err());
        assert!(plan(3, None, 65_534).is_err());
    }

    #[test]
    fn add_racks_leaves_a_majority_of_voters_outside_each_rack() {
        for (brokers, controllers, racks) in [
            (2, None, 2),
            (4, None, 3),
            (6, None, 3),
            (9, None, 4),
            (4, Some(3), 3),
            (6, Some(5), 3),
        ] {
            let mut nodes = plan(brokers, controllers, 9092).expect("possible");
            assert!(add_racks(&mut nodes, 0).is_err());
            assert!(add_racks(&mut nodes, brokers + 1).is_err());
            add_racks(&mut nodes, racks).expect("possible");
            nodes.retain(|node| node.role.is_voter());
            for voter in &nodes {
                let lost = nodes.iter().filter(|node| node.rack == voter.rack);
                assert!(2 * lost.count() < nodes.len(), "{nodes:?}");
            }
        }
    }
}
