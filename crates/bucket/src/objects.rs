//! Downloads and decodes the objects whose formats `tiering` defines.

use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use metadata::RemoteObjectId;
use tiering::{
    ObjectFormatError, PartitionFolder, RemoteManifest, RemoteObject, RemoteSegment,
    RemoteSegmentIndex,
};

use crate::{BucketClient, Error};

const CONCURRENT_PAGES_MAX: usize = 8;

impl BucketClient {
    /// Reads a manifest with all of its pages.
    pub async fn manifest(
        &self,
        folder: &PartitionFolder<'_>,
        id: RemoteObjectId,
    ) -> Result<RemoteManifest, Error> {
        let name = folder.name(RemoteObject::Manifest(id));
        let corrupt = |error| corrupt(&name, &error);
        let head = self.get(&name).await?;
        let pages: Vec<Bytes> = stream::iter(RemoteManifest::pages_of(&head).map_err(corrupt)?)
            .map(|page| async move { self.get(&folder.name(page)).await })
            .buffered(CONCURRENT_PAGES_MAX)
            .boxed()
            .try_collect()
            .await?;
        let manifest = RemoteManifest::decode(&head, &pages).map_err(corrupt)?;
        if manifest.id != id {
            return Err(corrupt(ObjectFormatError::Corrupt));
        }
        Ok(manifest)
    }

    /// Reads the index of a segment.
    pub async fn segment_index(
        &self,
        folder: &PartitionFolder<'_>,
        segment: &RemoteSegment,
    ) -> Result<RemoteSegmentIndex, Error> {
        let name = folder.name(segment.index());
        RemoteSegmentIndex::decode(&self.get(&name).await?).map_err(|error| corrupt(&name, &error))
    }
}

fn corrupt(name: &str, error: &ObjectFormatError) -> Error {
    Error::Corrupt(format!("cannot read {name}: {error}"))
}
