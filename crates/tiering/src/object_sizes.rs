//! Compares the segments of a manifest with a listing, for the restore, the repair of a log and the audit.

use std::collections::{BTreeMap, BTreeSet};

use crate::{PartitionFolder, RemoteSegment};

/// The size of each listed object, by its full name.
#[derive(Clone, Debug, Default)]
pub struct RemoteObjectSizes(pub BTreeMap<String, u64>);

impl RemoteObjectSizes {
    /// The prefixes whose listings include all objects of these segments.
    #[must_use]
    pub fn prefixes(folder: &PartitionFolder<'_>, segments: &[RemoteSegment]) -> BTreeSet<String> {
        if let [only] = segments {
            let name = folder.name(only.log());
            return [name.trim_end_matches(|character| character != '/').into()].into();
        }
        let generations = segments.iter().map(|segment| segment.id.generation);
        generations
            .map(|generation| folder.prefix(generation))
            .collect()
    }

    /// A sentence for each object of the segment that is missing or has the wrong size.
    #[must_use]
    pub fn problems(&self, folder: &PartitionFolder<'_>, segment: &RemoteSegment) -> Vec<String> {
        let (log, index) = (folder.name(segment.log()), folder.name(segment.index()));
        let expected = segment.bytes;
        let of_log = match self.0.get(&log) {
            None if expected > 0 => Some(format!("{log} is missing")),
            Some(bytes) if *bytes != expected => {
                Some(format!("{log} has {bytes} bytes instead of {expected}"))
            }
            _ => None,
        };
        // A manifest does not have the sizes of indexes.
        let of_index = match self.0.get(&index) {
            None => Some(format!("{index} is missing")),
            Some(0) => Some(format!("{index} is empty")),
            Some(_) => None,
        };
        of_log.into_iter().chain(of_index).collect()
    }
}
