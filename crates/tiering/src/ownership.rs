//! Decides from a listing whether a generation still belongs to this cluster (ADR 33).
//!
//! The owner commits a new [`OwnerMarker`] again and again, and then writes it. A copy of its disks knows only the markers
//! from before the copy, so it finds one that it cannot explain. Markers have unique names, so no conditional write is needed:
//! two clusters that draw the same sequence number see each other's marker.

use std::collections::BTreeSet;

use metadata::OwnerMarker;
use metadata::backup::is_object_name;

/// The objects below the [`backup_prefix`](crate::names::backup_prefix) of one generation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GenerationListing {
    /// The owner's markers.
    pub markers: BTreeSet<OwnerMarker>,
    /// The generations that have sealed this one. A generation that is disputed has sealed itself.
    pub sealed_by: BTreeSet<i64>,
    /// The names of the metadata backups.
    pub backups: BTreeSet<String>,
}

/// What a [`GenerationListing`] shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnershipVerdict {
    /// The newest marker is the committed one.
    Owned,
    /// The newest marker precedes the committed one, which is not written yet.
    Unpublished,
    /// There is no marker, or only outdated ones. This may be the wrong bucket.
    Unmarked,
    /// Another history of this cluster has written a marker.
    Foreign,
    /// This generation has sealed it.
    Sealed(i64),
}

/// The full name of a marker.
#[must_use]
pub fn marker_name(prefix: &str, marker: OwnerMarker) -> String {
    let OwnerMarker {
        sequence,
        at_ms,
        nonce,
    } = marker;
    format!("{prefix}{sequence:020}_{at_ms}_{nonce}.owner")
}

/// The full name of the seal with which `successor` ends a generation.
#[must_use]
pub fn seal_name(prefix: &str, successor: i64) -> String {
    format!("{prefix}{successor}.sealed")
}

fn parse_marker(stem: &str) -> Option<OwnerMarker> {
    let (sequence, rest) = stem.split_once('_')?;
    let (at_ms, nonce) = rest.split_once('_')?;
    Some(OwnerMarker {
        sequence: sequence.parse().ok()?,
        at_ms: at_ms.parse().ok()?,
        nonce: nonce.parse().ok()?,
    })
}

impl GenerationListing {
    /// Sorts the full names below `prefix`, and ignores those that Raudal has not written.
    pub fn parse(prefix: &str, names: impl IntoIterator<Item = String>) -> Self {
        let mut listing = Self::default();
        for name in names {
            match name
                .strip_prefix(prefix)
                .and_then(|file| file.rsplit_once('.'))
            {
                Some((stem, "owner")) => listing.markers.extend(parse_marker(stem)),
                Some((stem, "sealed")) => listing.sealed_by.extend(stem.parse::<i64>()),
                _ if is_object_name(prefix, &name) => drop(listing.backups.insert(name)),
                _ => {}
            }
        }
        listing
    }

    /// `before` and `after` are the committed markers from before and after the request for this listing.
    #[must_use]
    pub fn judge(
        &self,
        before: Option<OwnerMarker>,
        after: Option<OwnerMarker>,
    ) -> OwnershipVerdict {
        if let Some(successor) = self.sealed_by.last() {
            return OwnershipVerdict::Sealed(*successor);
        }
        let sequence = |marker: Option<OwnerMarker>| marker.map_or(0, |marker| marker.sequence);
        let is_foreign =
            |marker: &OwnerMarker| marker.sequence >= sequence(after) && Some(*marker) != after;
        match self.markers.last() {
            _ if self.markers.iter().any(is_foreign) => OwnershipVerdict::Foreign,
            Some(newest) if Some(*newest) == after => OwnershipVerdict::Owned,
            Some(newest) if newest.sequence + 1 >= sequence(before) => {
                OwnershipVerdict::Unpublished
            }
            _ => OwnershipVerdict::Unmarked,
        }
    }
}
