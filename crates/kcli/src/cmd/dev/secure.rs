//! `kcli dev start --secure`: a cluster as `kcli security init` sets it up, on this machine.

use lab::cluster::{HOST, LabNode, SavedCluster};

use crate::cmd::security::{
    BrokerPorts, SecuredNode, SharedSecurityFiles, is_reserved_key, write_all,
};
use crate::failure::{CommandFailure, Result};

/// A broker's port for other brokers is its port for clients plus this.
const INTERNAL_PORTS_ABOVE: u16 = 200;

/// Gives brokers a port for each other.
pub(super) fn add_ports(nodes: &mut [LabNode]) -> Result {
    for node in nodes {
        let Some(port) = node.port else { continue };
        let above = port.checked_add(INTERNAL_PORTS_ABOVE);
        node.internal_port = Some(above.ok_or_else(|| {
            CommandFailure::usage(format!("port {port} of node {} is too high", node.id))
                .hint("choose a lower --base-port")
        })?);
    }
    Ok(())
}

/// Writes certificates, settings and the administrator's file. `extra` are keys for all nodes.
pub(super) fn write(cluster: &mut SavedCluster, extra: &[(String, String)]) -> Result {
    let members: Vec<SecuredNode> = cluster.nodes.iter().map(member).collect();
    let shared = SharedSecurityFiles::of(&cluster.dir);
    write_all(&cluster.dir, &members, extra)?;
    cluster.admin = Some(shared.admin);
    cluster.files = vec![shared.issuer, shared.key];
    Ok(())
}

/// Whether the key is one of the settings that `--secure` generates for these nodes. The HTTP listeners and the rack are not.
pub(super) fn is_security_key(nodes: &[LabNode], key: &str) -> bool {
    let without_optional = |node| SecuredNode {
        optional_keys: Vec::new(),
        ..member(node)
    };
    is_reserved_key(&nodes.iter().map(without_optional).collect::<Vec<_>>(), key)
}

fn member(node: &LabNode) -> SecuredNode {
    let ports = node.port.zip(node.internal_port);
    SecuredNode {
        id: node.id,
        host: HOST.to_owned(),
        bind: HOST,
        broker: ports.map(|(clients, internal)| BrokerPorts { clients, internal }),
        controller: node.controller_port,
        optional_keys: node.optional_keys().collect(),
        install_dir: node.home().display().to_string(),
        data_dir: node.data().display().to_string(),
    }
}
