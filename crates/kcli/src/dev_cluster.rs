//! Finds the cluster of `kcli dev` in its directory, with its addresses and its administrator's credentials.

use std::path::{Path, PathBuf};

use clap::Args;
use client::{Address, Security, SettingError};
use config::Properties;
use lab::cluster::{HOST, ProcessState, SavedCluster};

use crate::failure::{CommandFailure, Result};
use crate::text_file::{self, NonUnicodePolicy};

/// Where the cluster's files are.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct DevClusterDir {
    /// The dev cluster's directory [default: `KCLI_DEV_DIR`, or raudal/dev in `XDG_STATE_HOME` or ~/.local/state]
    #[arg(long, value_name = "FOLDER")]
    pub(crate) dir: Option<PathBuf>,
}

impl DevClusterDir {
    /// Loads the cluster in this place, if there is one.
    ///
    /// # Errors
    /// The state file exists and cannot be read.
    pub(crate) fn load(&self) -> Result<Option<SavedCluster>> {
        Ok(SavedCluster::load(&dir_of(self)?)?)
    }

    /// Loads the cluster in this place.
    ///
    /// # Errors
    /// There is none.
    pub(crate) fn find(&self) -> Result<SavedCluster> {
        let dir = dir_of(self)?;
        SavedCluster::load(&dir)?.ok_or_else(|| {
            CommandFailure::failed(format!("there is no dev cluster in {}", dir.display()))
                .hint("create one with `kcli dev start`, or select another directory with --dir")
        })
    }
}

/// The bootstrap addresses of the cluster in the default place, if it is up and one of its brokers has Kafka's usual
/// port. With all addresses, kcli still connects after that broker was killed.
pub(crate) fn running_bootstrap() -> Option<String> {
    let cluster = DevClusterDir::default().load().ok()??;
    let ports = cluster.nodes.iter().filter_map(|node| node.port);
    let owns_port = ports.into_iter().any(|port| port == client::DEFAULT_PORT);
    let is_up = || {
        cluster
            .nodes
            .iter()
            .any(|node| node.life() == ProcessState::Up)
    };
    (owns_port && is_up()).then(|| cluster.bootstrap())
}

/// The absolute path of the cluster's folder.
pub(crate) fn dir_of(cluster_dir: &DevClusterDir) -> Result<PathBuf> {
    let dir = match &cluster_dir.dir {
        Some(dir) => dir.clone(),
        None => default_dir(),
    };
    std::path::absolute(&dir)
        .map_err(|error| CommandFailure::failed(format!("--dir {}: {error}", dir.display())))
}

fn default_dir() -> PathBuf {
    let set = |name| {
        let value = std::env::var_os(name).filter(|value| !value.is_empty());
        value.map(PathBuf::from)
    };
    if let Some(dir) = set("KCLI_DEV_DIR") {
        return dir;
    }
    let home = set("HOME").map(|home| home.join(".local/state"));
    let state = set("XDG_STATE_HOME").or(home);
    state
        .unwrap_or_else(|| ".local/state".into())
        .join("raudal/dev")
}

/// How clients of this cluster log in as its administrator; `None` if it asks for no login.
pub(crate) fn security_of(cluster: &SavedCluster) -> Result<Option<Security>> {
    cluster.admin.as_deref().map(read).transpose()
}

/// The administrator's login, if these are addresses of the cluster in that place, and it is up: another cluster may have
/// taken its ports.
pub(crate) fn login_for(
    cluster_dir: &DevClusterDir,
    bootstrap: &[Address],
) -> Result<Option<Security>> {
    let is_up = |cluster: &SavedCluster| {
        cluster
            .nodes
            .iter()
            .any(|node| node.life() == ProcessState::Up)
    };
    match cluster_dir.load()? {
        Some(cluster) if is_at(&cluster, bootstrap) && is_up(&cluster) => security_of(&cluster),
        _ => Ok(None),
    }
}

/// What to say to those who reached the cluster in the usual place without a login.
pub(crate) fn login_hint(bootstrap: &[Address]) -> Option<String> {
    let cluster = DevClusterDir::default().load().ok()??;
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
    let text =
        text_file::read(path, NonUnicodePolicy::ReadAsLatin1).map_err(CommandFailure::failed)?;
    let properties = Properties::parse(&text)
        .map_err(|error| CommandFailure::failed(format!("{}: {error}", path.display())))?;
    let mut security = Security::default();
    for (key, value) in properties.iter() {
        match security.set(key, value) {
            Ok(()) | Err(SettingError::UnknownKey(_)) => {}
            Err(error) => return Err(CommandFailure::from(error).at(&path.display())),
        }
    }
    Ok(security)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_without_a_cluster_is_told() {
        let dir = tempfile::tempdir().expect("a folder");
        let cluster_dir = DevClusterDir {
            dir: Some(dir.path().to_owned()),
        };
        assert!(cluster_dir.load().expect("readable").is_none());
        assert!(cluster_dir.find().is_err());
    }
}
