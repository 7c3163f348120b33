//! The folder of a dev cluster, and the cluster in it.

use std::path::PathBuf;

use clap::Args;
use lab::cluster::{Life, SavedCluster};

use crate::failure::{Failure, Result};

/// Where the cluster's files are.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct Place {
    /// The dev cluster's directory [default: `KCLI_DEV_DIR`, or raudal/dev in `XDG_STATE_HOME` or ~/.local/state]
    #[arg(long, value_name = "FOLDER")]
    pub(crate) dir: Option<PathBuf>,
}

impl Place {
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
    pub(super) fn find(&self) -> Result<SavedCluster> {
        let dir = dir_of(self)?;
        SavedCluster::load(&dir)?.ok_or_else(|| {
            Failure::failed(format!("there is no dev cluster in {}", dir.display()))
                .hint("create one with `kcli dev start`, or select another directory with --dir")
        })
    }
}

/// The bootstrap addresses of the cluster in the default place, if it is up and one of its brokers has Kafka's usual
/// port. With all addresses, kcli still connects after that broker was killed.
pub(crate) fn running_bootstrap() -> Option<String> {
    let cluster = Place::default().load().ok()??;
    let ports = cluster.nodes.iter().filter_map(|node| node.port);
    let owns_port = ports.into_iter().any(|port| port == client::DEFAULT_PORT);
    let is_up = || cluster.nodes.iter().any(|node| node.life() == Life::Up);
    (owns_port && is_up()).then(|| cluster.bootstrap())
}

/// The absolute path of the cluster's folder.
pub(super) fn dir_of(place: &Place) -> Result<PathBuf> {
    let dir = match &place.dir {
        Some(dir) => dir.clone(),
        None => default_dir(),
    };
    std::path::absolute(&dir)
        .map_err(|error| Failure::failed(format!("--dir {}: {error}", dir.display())))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_without_a_cluster_is_told() {
        let dir = tempfile::tempdir().expect("a folder");
        let place = Place {
            dir: Some(dir.path().to_owned()),
        };
        assert!(place.load().expect("readable").is_none());
        assert!(place.find().is_err());
    }
}
