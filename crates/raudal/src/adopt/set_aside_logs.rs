//! Recovers the logs that Kafka has set aside between the adoption and the first start of Raudal.
//!
//! Raudal 0.2.0 adopted nodes without keeping Kafka off them. A Kafka that starts there has empty metadata, and renames
//! the folder of every partition to `…-delete` or `…-stray`. The server would remove the former, and serve empty replicas
//! in their place. Until the server has run, the kept metadata log says which logs this node must have.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use config::server::ServerConfig;
use metadata::MetadataImage;
use storage::adoption::{UnopenedLog, mark_unclean};
use storage::{LogDeps, LogDirs};
use tracing::warn;
use types::{PartitionIndex, TopicId, TopicPartition};

use super::findings::AdoptionFindings;
use super::{identity, kraft, translate};
use crate::data::KEPT_ASIDE;
use crate::failure::FatalError;

/// The folders of logs in all log directories.
#[derive(Default)]
struct LogFolders {
    in_use: BTreeMap<TopicPartition, (PathBuf, Option<TopicId>)>,
    /// By topic id, because a long topic name is shortened in these names. Of several, the one with the latest write.
    set_aside: BTreeMap<(TopicId, PartitionIndex), (i64, PathBuf)>,
}

/// Gives the folders of this node's replicas their names back. If there are any, or if a folder is gone, the node starts
/// as after a power loss: Kafka may have deleted records, and the marker of the clean shutdown is from its last run.
pub(super) fn recover(config: &ServerConfig, deps: &LogDeps) -> Result<(), FatalError> {
    let identities = LogDirs::identities(&config.log_dirs, deps)
        .map_err(|error| FatalError::Data(error.to_string()))?;
    let Some(cluster_id) = identities.iter().flatten().map(|id| &id.cluster_id).next() else {
        return Ok(());
    };
    let kafka = kraft::read(&config.metadata_log_dir.join(KEPT_ASIDE), false, deps)?;
    let reported = &mut AdoptionFindings::default();
    let image = translate::image(&kafka.state, cluster_id, &config.properties, reported)?;
    let formatted = config.log_dirs.iter().zip(&identities);
    let formatted = formatted.filter_map(|(path, identity)| identity.as_ref().and(Some(path)));
    let formatted: Vec<&PathBuf> = formatted.collect();
    let mut folders = LogFolders::default();
    for directory in &formatted {
        folders.add(directory, deps)?;
    }
    let (renames, lost) = folders.plan(config, &image);
    if renames.is_empty() && lost.is_empty() {
        return Ok(());
    }
    let lock = |directory: &&PathBuf| identity::lock(directory, deps);
    let _locks = formatted.iter().map(lock).collect::<Result<Vec<_>, _>>()?;
    // The markers go first, since a start after a crash in between would find nothing left to rename.
    for directory in &formatted {
        mark_unclean(&*deps.disk, directory).map_err(|error| failed(directory, &error))?;
    }
    for (from, to) in &renames {
        let renamed = deps.disk.rename(from, to);
        renamed.map_err(|error| failed(from, &error))?;
        warn!(
            from = %from.display(),
            to = %to.display(),
            "Kafka was started here after the adoption; renamed a directory"
        );
    }
    for directory in &formatted {
        let synced = deps.disk.sync_dir(directory);
        synced.map_err(|error| failed(directory, &error))?;
    }
    for partition in lost {
        warn!(%partition, "the directory of this replica has disappeared since the adoption");
    }
    Ok(())
}

impl LogFolders {
    fn add(&mut self, directory: &Path, deps: &LogDeps) -> Result<(), FatalError> {
        let list = |path: &Path| deps.disk.list(path).map_err(|error| failed(path, &error));
        for entry in list(directory)?.into_iter().filter(|entry| entry.is_dir) {
            let path = directory.join(&entry.name);
            // A folder with an unreadable id is left to the broker, which reports it.
            let topic_id = || UnopenedLog::topic_id(&deps.disk, &path).unwrap_or(None);
            if let Some(partition) = TopicPartition::from_dir_name(&entry.name) {
                self.in_use.insert(partition, (path.clone(), topic_id()));
            } else if let Some(partition) = UnopenedLog::set_aside_partition(&entry.name)
                && let Some(topic_id) = topic_id()
            {
                let written_ms = list(&path)?.iter().map(|file| file.modified_ms).max();
                let found = (written_ms.unwrap_or(0), path);
                let known = self.set_aside.entry((topic_id, partition.partition));
                let known = known.or_insert_with(|| found.clone());
                if found > *known {
                    *known = found;
                }
            }
        }
        Ok(())
    }

    /// The renames that bring logs back, in order, and the replicas that could lead but have no folder any more.
    fn plan(
        &self,
        config: &ServerConfig,
        image: &MetadataImage,
    ) -> (Vec<(PathBuf, PathBuf)>, Vec<TopicPartition>) {
        let (mut renames, mut lost) = (Vec::new(), Vec::new());
        for (topic, index, registration) in image.partitions_of(config.node_id) {
            let partition = TopicPartition::new(Arc::clone(topic.name()), index);
            let in_use = self.in_use.get(&partition);
            if in_use.is_some_and(|(_, id)| id.is_none_or(|id| id == topic.id())) {
                continue;
            }
            let Some((_, path)) = self.set_aside.get(&(topic.id(), index)) else {
                let is_eligible = registration.elr.contains(&config.node_id);
                lost.extend(is_eligible.then_some(partition));
                continue;
            };
            // Clients have had the empty Kafka create another topic of the same name.
            if let Some((other, Some(id))) = in_use {
                let name = format!("{partition}.{id}-stray");
                renames.push((other.clone(), other.with_file_name(name)));
            }
            renames.push((path.clone(), path.with_file_name(partition.to_string())));
        }
        (renames, lost)
    }
}

fn failed(path: &Path, error: &std::io::Error) -> FatalError {
    FatalError::Data(format!("{}: {error}", path.display()))
}
