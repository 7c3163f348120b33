//! The reads with which a restore finds its objects and their damage. The audit and the repair of a log use them as well.
//!
//! A missing or damaged object adds a sentence to `problems`. Any other failure is an error, because it may be temporary.

use std::collections::BTreeSet;

use metadata::RemoteObjectId;
use metadata::backup::{self, BackupFileError, MetadataBackup};
use tiering::names::backup_prefix;
use tiering::{
    PartitionFolder, RemoteManifest, RemoteObject, RemoteObjectSizes, RemoteSegment,
    RemoteSegmentIndex,
};
use tokio::task::spawn_blocking;

use crate::{BucketClient, Error};

/// The result of a read; `None` if the object is missing or damaged.
pub fn if_intact<T>(
    read: Result<T, Error>,
    problems: &mut Vec<String>,
) -> Result<Option<T>, Error> {
    match read {
        Err(Error::NotFound(problem) | Error::Corrupt(problem)) => {
            problems.push(problem);
            Ok(None)
        }
        other => other.map(Some),
    }
}

impl BucketClient {
    /// The newest metadata backup of a generation that can be decoded. Fails at one that a later version has written.
    pub async fn newest_backup(
        &self,
        cluster_id: &str,
        generation: i64,
        problems: &mut Vec<String>,
    ) -> Result<Option<MetadataBackup>, Error> {
        let prefix = backup_prefix(cluster_id, generation);
        let objects = self.list(&prefix).await?;
        for name in objects.into_iter().rev().map(|object| object.name) {
            if !backup::is_object_name(&prefix, &name) {
                continue;
            }
            let bytes = match self.get(&name).await {
                Err(Error::NotFound(_)) => continue,
                other => other?,
            };
            let decoded = spawn_blocking(move || backup::decode(&bytes)).await;
            let problem = match decoded.map_err(|error| Error::Other(error.to_string()))? {
                Ok(backup) => {
                    let own = backup.image.remote_generation().map(|own| own.current);
                    if backup.image.cluster_id() == Some(cluster_id) && own == Some(generation) {
                        return Ok(Some(backup));
                    }
                    "it belongs to another cluster or generation".to_owned()
                }
                // An older backup would undo the upgrade.
                Err(error @ (BackupFileError::Newer | BackupFileError::NewerCluster { .. })) => {
                    return Err(Error::Other(format!("{name}: {error}")));
                }
                Err(error) => error.to_string(),
            };
            problems.push(format!("{name}: {problem}"));
        }
        Ok(None)
    }

    /// The manifests of a partition in one generation, and the `known` one, which may be an ancestor's.
    pub async fn manifest_ids(
        &self,
        folder: &PartitionFolder<'_>,
        generation: i64,
        known: Option<RemoteObjectId>,
    ) -> Result<BTreeSet<RemoteObjectId>, Error> {
        let objects = self.list(&folder.manifest_prefix(generation)).await?;
        let listed = (objects.iter()).filter_map(|object| folder.parse(generation, &object.name));
        Ok(listed.map(RemoteObject::id).chain(known).collect())
    }

    /// The intact manifest with the greatest of these IDs.
    pub async fn newest_manifest(
        &self,
        folder: &PartitionFolder<'_>,
        ids: &BTreeSet<RemoteObjectId>,
        problems: &mut Vec<String>,
    ) -> Result<Option<RemoteManifest>, Error> {
        for id in ids.iter().rev() {
            if let Some(manifest) = if_intact(self.manifest(folder, *id).await, problems)? {
                return Ok(Some(manifest));
            }
        }
        Ok(None)
    }

    /// Lists the objects of these segments.
    pub async fn object_sizes(
        &self,
        folder: &PartitionFolder<'_>,
        segments: &[RemoteSegment],
    ) -> Result<RemoteObjectSizes, Error> {
        let mut sizes = RemoteObjectSizes::default();
        for prefix in RemoteObjectSizes::prefixes(folder, segments) {
            let objects = self.list(&prefix).await?.into_iter();
            (sizes.0).extend(objects.map(|object| (object.name, object.bytes)));
        }
        Ok(sizes)
    }

    /// Checks the sizes of a segment's objects, and reads its index. `None` if it has found a problem.
    pub async fn intact_index(
        &self,
        folder: &PartitionFolder<'_>,
        segment: &RemoteSegment,
        sizes: &RemoteObjectSizes,
        problems: &mut Vec<String>,
    ) -> Result<Option<RemoteSegmentIndex>, Error> {
        let listed = sizes.problems(folder, segment);
        if !listed.is_empty() {
            problems.extend(listed);
            return Ok(None);
        }
        let read = self.segment_index(folder, segment).await.and_then(|index| {
            if index.log_bytes() == segment.bytes {
                return Ok(index);
            }
            let name = folder.name(segment.log());
            Err(Error::Corrupt(format!(
                "the index of {name} does not match its size"
            )))
        });
        if_intact(read, problems)
    }
}
