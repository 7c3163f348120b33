//! `kcli dev start --secure`: a cluster as `kcli security init` sets it up, on this machine.

use std::path::{Path, PathBuf};

use client::{Address, Security, SettingError};
use config::Properties;
use lab::cluster::{HOST, Life, Node, SavedCluster};

use super::place::Place;
use crate::cmd::security::{BrokerPorts, Member, Shared, is_reserved_key, write_all};
use crate::failure::{Failure, Result};
use crate::text_file::{self, NotUnicode};

/// A broker's port for other brokers is its port for clients plus this.
const INTERNAL_PORTS_ABOVE: u16 = 200;

/// Gives brokers a port for each other.
pub(super) fn add_ports(nodes: &mut [Node]) -> Result {
    for node in nodes {
        let Some(port) = node.port else { continue };
        let above = port.checked_add(INTERNAL_PORTS_ABOVE);
        node.internal_port = Some(above.ok_or_else(|| {
            Failure::usage(format!("port {port} of node {} is too high", node.id))
                .hint("choose a lower --base-port")
        })?);
    }
    Ok(())
}

/// Writes certificates, settings and the administrator's file. `extra` are keys for all nodes.
pub(super) fn write(cluster: &mut SavedCluster, extra: &[(String, String)]) -> Result {
    let members: Vec<Member> = cluster.nodes.iter().map(member).collect();
    let shared = Shared::of(&cluster.dir);
    write_all(&cluster.dir, &members, extra)?;
    cluster.admin = Some(shared.admin);
    cluster.files = vec![shared.issuer, shared.key];
    Ok(())
}

/// Whether the key is one of the settings that `--secure` generates for these nodes. The HTTP listeners are not.
pub(super) fn is_security_key(nodes: &[Node], key: &str) -> bool {
    let without_http = |node| Member {
        http: Vec::new(),
        ..member(node)
    };
    is_reserved_key(&nodes.iter().map(without_http).collect::<Vec<_>>(), key)
}

fn member(node: &Node) -> Member {
    let ports = node.port.zip(node.internal_port);
    let console = node.console().map(|it| ("http.listeners".to_owned(), it));
    Member {
        id: node.id,
        host: HOST.to_owned(),
        bind: HOST,
        broker: ports.map(|(clients, internal)| BrokerPorts { clients, internal }),
        controller: node.controller_port,
        http: console.into_iter().chain(node.service_keys()).collect(),
        install_dir: node.home().display().to_string(),
        data_dir: node.data().display().to_string(),
    }
}

/// How clients of this cluster log in as its administrator; `None` if it asks for no login.
pub(super) fn security_of(cluster: &SavedCluster) -> Result<Option<Security>> {
    cluster.admin.as_deref().map(read).transpose()
}

/// The administrator's login, if these are addresses of the cluster in that place, and it is up: another cluster may have
/// taken its ports.
pub(crate) fn login_for(place: &Place, bootstrap: &[Address]) -> Result<Option<Security>> {
    let is_up = |cluster: &SavedCluster| cluster.nodes.iter().any(|node| node.life() == Life::Up);
    match place.load()? {
        Some(cluster) if is_at(&cluster, bootstrap) && is_up(&cluster) => security_of(&cluster),
        _ => Ok(None),
    }
}

/// What to say to those who reached the cluster in the usual place without a login.
pub(crate) fn login_hint(bootstrap: &[Address]) -> Option<String> {
    let cluster = Place::default().load().ok()??;
    let admin: PathBuf = cluster
        .admin
        .clone()
        .filter(|_| is_at(&cluster, bootstrap))?;
    Some(format!(
        "the cluster of `kcli dev start --secure` requires authentication: export \
         KCLI_COMMAND_CONFIG={}",
        admin.display()
    ))
}

fn is_at(cluster: &SavedCluster, bootstrap: &[Address]) -> bool {
    let ports: Vec<u16> = cluster.nodes.iter().filter_map(|node| node.port).collect();
    let is_own =
        |it: &Address| (it.host == HOST || it.host == "localhost") && ports.contains(&it.port);
    !bootstrap.is_empty() && bootstrap.iter().all(is_own)
}

/// The keys for connections in a client's properties file.
fn read(path: &Path) -> Result<Security> {
    let text = text_file::read(path, NotUnicode::ReadAsLatin1).map_err(Failure::failed)?;
    let properties = Properties::parse(&text)
        .map_err(|error| Failure::failed(format!("{}: {error}", path.display())))?;
    let mut security = Security::default();
    for (key, value) in properties.iter() {
        match security.set(key, value) {
            Ok(()) | Err(SettingError::UnknownKey(_)) => {}
            Err(error) => return Err(Failure::from(error).at(&path.display())),
        }
    }
    Ok(security)
}
