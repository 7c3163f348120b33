//! The contents of the bucket, and the invariants that are checked at each write and deletion.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use metadata::RemoteObjectId;
use tiering::{PartitionFolder, RemoteManifest, RemoteObject};

use crate::violation::check;

#[derive(Debug, Default)]
pub(crate) struct BucketObjects {
    existing: BTreeSet<String>,
    /// Includes the deleted objects.
    contents: BTreeMap<String, Bytes>,
    /// The greatest manifest of each partition, which a restore would use, with the names of its objects.
    manifests: BTreeMap<String, (RemoteObjectId, BTreeSet<String>)>,
}

impl BucketObjects {
    /// The names of all objects of partitions, without metadata backups, markers and restore points.
    pub(crate) fn of_partitions(&self) -> BTreeSet<String> {
        self.existing
            .iter()
            .filter(|name| parse(name).is_some())
            .cloned()
            .collect()
    }

    /// The names of the objects that carry records to followers.
    pub(crate) fn of_replication(&self) -> BTreeSet<String> {
        let names = self.existing.iter().filter(|name| is_of_replication(name));
        names.cloned().collect()
    }

    /// The objects that the greatest manifest of their partition does not name.
    pub(crate) fn garbage(&self) -> BTreeSet<String> {
        let mut names = self.of_partitions();
        names.retain(|name| {
            !self
                .manifests
                .values()
                .any(|(_, named)| named.contains(name))
        });
        names
    }

    /// Checks that all these objects still exist.
    pub(crate) fn check_kept(&self, guarantee: &str, names: &BTreeSet<String>) {
        let deleted = names - &self.existing;
        check!(
            guarantee,
            deleted.is_empty(),
            "the bucket has lost {deleted:?}"
        );
    }

    /// Removes the `.log` objects, as a wrong lifecycle rule would.
    pub(crate) fn lose_segments(&mut self) {
        self.existing
            .retain(|name| !matches!(parse(name), Some((_, RemoteObject::Log(..)))));
    }

    pub(super) fn get(&self, name: &str) -> Option<Bytes> {
        self.contents.get(self.existing.get(name)?).cloned()
    }

    pub(super) fn below(&self, prefix: &str) -> impl Iterator<Item = (&String, &Bytes)> {
        let names = self.existing.range(prefix.to_owned()..);
        names
            .take_while(move |name| name.starts_with(prefix))
            .map(|name| (name, &self.contents[name]))
    }

    pub(super) fn put(&mut self, name: &str, contents: Bytes) {
        self.existing.insert(name.to_owned());
        let former = self.contents.insert(name.to_owned(), contents);
        let Some((folder, object)) = parse(name) else {
            return;
        };
        let contents = &self.contents[name];
        check!(
            "unique-names",
            former.is_none_or(|former| former == contents),
            "{name} has two contents"
        );
        if let RemoteObject::Manifest(id) = object
            && self
                .manifests
                .get(&partition_key(&folder))
                .is_none_or(|(greatest, _)| *greatest < id)
        {
            let pages = RemoteManifest::pages_of(contents).expect("a valid manifest");
            let pages: Vec<_> = pages
                .iter()
                .filter_map(|&page| self.get(&folder.name(page)))
                .collect();
            let manifest =
                RemoteManifest::decode(contents, &pages).expect("pages precede their manifest");
            let named = manifest
                .objects()
                .into_iter()
                .map(|object| folder.name(object))
                .collect();
            self.check_kept("B3", &named);
            self.manifests.insert(partition_key(&folder), (id, named));
        }
    }

    /// No run lasts until a deleted topic is purged, so a partition's greatest manifest always has to be complete.
    pub(super) fn delete(&mut self, name: &str) {
        self.existing.remove(name);
        if let Some((id, named)) =
            parse(name).and_then(|(folder, _)| self.manifests.get(&partition_key(&folder)))
        {
            check!(
                "B3",
                !named.contains(name),
                "{name} is deleted, but the manifest {id:?} names it"
            );
        }
    }
}

pub(super) fn is_of_replication(name: &str) -> bool {
    name.contains("/replication/")
}

/// The same for all generations.
fn partition_key(folder: &PartitionFolder<'_>) -> String {
    folder.prefix(0)
}

fn parse(name: &str) -> Option<(PartitionFolder<'_>, RemoteObject)> {
    let mut parts = name.split('/');
    let (cluster_id, generation) = (parts.next()?, parts.next()?.parse().ok()?);
    let folder = PartitionFolder {
        cluster_id,
        folder: parts.next()?.parse::<types::Uuid>().ok()?.into(),
        partition: parts.next()?.parse().ok()?,
    };
    Some((folder, folder.parse(generation, name)?))
}
