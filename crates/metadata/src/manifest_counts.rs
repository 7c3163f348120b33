//! How many entries the manifests of a broker's log directories have. A lower count than before reveals a reverted disk
//! (ADR 40).

use std::collections::BTreeMap;

use bytes::Bytes;
use types::{DirectoryId, NodeId, Uuid};

use crate::{MetadataRecord, v1};

/// The count of each log directory of one broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ManifestCounts(BTreeMap<DirectoryId, u64>);

impl ManifestCounts {
    /// The directories with their counts.
    pub fn iter(&self) -> impl Iterator<Item = (DirectoryId, u64)> {
        self.0.iter().map(|(directory, count)| (*directory, *count))
    }

    /// The counts that are higher than those of the same directories in `other`.
    #[must_use]
    pub fn above(&self, other: &Self) -> Self {
        let is_higher = |(directory, count): &(DirectoryId, u64)| {
            other.0.get(directory).is_some_and(|known| count > known)
        };
        self.iter().filter(is_higher).collect()
    }

    /// The record that stores these counts; `None` if none of them is new, or higher than the `stored` one.
    #[must_use]
    pub fn record(&self, broker: NodeId, stored: Option<&Self>) -> Option<MetadataRecord> {
        let stored = |directory| stored?.0.get(&directory).copied();
        let has_risen = self
            .iter()
            .any(|(directory, count)| Some(count) > stored(directory));
        has_risen.then(|| {
            v1::ManifestCounts {
                broker_id: broker.0,
                counts: self.to_wire(),
            }
            .into()
        })
    }

    pub(crate) fn raise(&mut self, newer: &Self) {
        for (directory, count) in newer.iter() {
            let known = self.0.entry(directory).or_default();
            *known = count.max(*known);
        }
    }

    /// The counts as protobuf messages.
    #[must_use]
    pub fn to_wire(&self) -> Vec<v1::ManifestCount> {
        let to_wire = |(directory, count): (DirectoryId, u64)| v1::ManifestCount {
            directory: Bytes::copy_from_slice(directory.0.as_bytes()),
            count,
        };
        self.iter().map(to_wire).collect()
    }

    /// `None` if a directory ID does not have 16 bytes.
    #[must_use]
    pub fn from_wire(counts: &[v1::ManifestCount]) -> Option<Self> {
        let from_wire = |entry: &v1::ManifestCount| {
            let id = Uuid::from_bytes(entry.directory[..].try_into().ok()?);
            Some((DirectoryId(id), entry.count))
        };
        counts.iter().map(from_wire).collect()
    }
}

impl FromIterator<(DirectoryId, u64)> for ManifestCounts {
    fn from_iter<I: IntoIterator<Item = (DirectoryId, u64)>>(counts: I) -> Self {
        Self(counts.into_iter().collect())
    }
}
