//! A set of offsets.

use std::ops::Range;

use types::Offset;

/// Ranges of offsets that are ascending, and neither empty nor adjacent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OffsetRanges(Vec<Range<Offset>>);

impl OffsetRanges {
    /// Adds the offsets of a range.
    pub fn insert(&mut self, range: Range<Offset>) {
        if range.is_empty() {
            return;
        }
        let first = self.0.partition_point(|other| other.end < range.start);
        let end = self.0.partition_point(|other| other.start <= range.end);
        let merged = self.0[first..end].iter().fold(range, |all, other| {
            all.start.min(other.start)..all.end.max(other.end)
        });
        self.0.splice(first..end, [merged]);
    }

    /// Removes the offsets of a range.
    pub fn remove(&mut self, range: Range<Offset>) {
        if range.is_empty() {
            return;
        }
        let parts = self.0.iter().flat_map(|own| {
            [
                own.start..own.end.min(range.start),
                own.start.max(range.end)..own.end,
            ]
        });
        self.0 = parts.filter(|part| !part.is_empty()).collect();
    }

    /// The first range that has offsets from `offset` on.
    #[must_use]
    pub fn first_from(&self, offset: Offset) -> Option<Range<Offset>> {
        self.0
            .get(self.0.partition_point(|range| range.end <= offset))
            .cloned()
    }

    /// The range that has this offset.
    #[must_use]
    pub fn containing(&self, offset: Offset) -> Option<Range<Offset>> {
        self.first_from(offset)
            .filter(|range| range.start <= offset)
    }

    /// Whether any of these offsets is in the set.
    #[must_use]
    pub fn overlaps(&self, offsets: &Range<Offset>) -> bool {
        !offsets.is_empty()
            && (self.first_from(offsets.start)).is_some_and(|range| range.start < offsets.end)
    }

    /// Whether all of these offsets are in the set.
    #[must_use]
    pub fn covers(&self, offsets: &Range<Offset>) -> bool {
        offsets.is_empty()
            || (self.containing(offsets.start)).is_some_and(|range| range.end >= offsets.end)
    }

    /// Whether the set has no offset.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The ranges.
    #[must_use]
    pub fn as_slice(&self) -> &[Range<Offset>] {
        &self.0
    }
}

impl FromIterator<Range<Offset>> for OffsetRanges {
    fn from_iter<I: IntoIterator<Item = Range<Offset>>>(ranges: I) -> Self {
        let mut set = Self::default();
        ranges.into_iter().for_each(|range| set.insert(range));
        set
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn ranges_behave_as_a_set(steps in prop::collection::vec((any::<bool>(), 0..30_i64, 0..30_i64), 0..20)) {
            let (mut ranges, mut set) = (OffsetRanges::default(), BTreeSet::new());
            for (inserts, start, end) in steps {
                prop_assert_eq!(ranges.overlaps(&(start..end)), (start..end).any(|offset| set.contains(&offset)));
                prop_assert_eq!(ranges.covers(&(start..end)), (start..end).all(|offset| set.contains(&offset)));
                if inserts {
                    ranges.insert(start..end);
                    set.extend(start..end);
                } else {
                    ranges.remove(start..end);
                    set.retain(|offset| !(start..end).contains(offset));
                }
                prop_assert!(ranges.as_slice().iter().cloned().flatten().eq(set.iter().copied()));
                prop_assert!(ranges.as_slice().windows(2).all(|pair| pair[0].end < pair[1].start));
            }
        }
    }
}
