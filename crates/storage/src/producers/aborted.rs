//! Aborted transactions, and the search for those that a fetch has to name.

use types::{Offset, ProducerId};

/// A transaction that was aborted: an entry of a `.txnindex` file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AbortedTransaction {
    /// Its producer.
    pub producer_id: ProducerId,
    /// Offset of its first record.
    pub first_offset: Offset,
    /// Offset of its marker. Inclusive.
    pub last_offset: Offset,
    /// Every transaction that began below this offset had ended with that marker, or before it.
    pub last_stable_offset: Offset,
}

/// Collects the aborted transactions that overlap a range of offsets.
#[derive(Debug, Clone)]
pub struct AbortedSearch {
    pub(crate) from: Offset,
    /// Exclusive.
    pub(crate) end: Offset,
    found: Vec<AbortedTransaction>,
    is_complete: bool,
}

impl AbortedSearch {
    /// A search from `from` to `end`, which is exclusive.
    #[must_use]
    pub fn new(from: Offset, end: Offset) -> Self {
        Self {
            from,
            end,
            found: Vec::new(),
            is_complete: from >= end,
        }
    }

    /// Looks at the next entries. All entries come in the order of their markers.
    pub fn look_at(&mut self, entries: impl IntoIterator<Item = AbortedTransaction>) {
        for entry in entries {
            if self.is_complete {
                return;
            }
            if entry.last_offset >= self.from && entry.first_offset < self.end {
                self.found.push(entry);
            }
            self.pass(entry.last_stable_offset);
        }
    }

    /// Passes over entries that do not overlap the range, and whose last one has this last stable offset.
    pub(crate) fn pass(&mut self, last_stable_offset: Offset) {
        self.is_complete |= last_stable_offset >= self.end;
    }

    /// Whether later entries cannot overlap the range.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// What was found, in the order of the markers.
    #[must_use]
    pub fn finish(self) -> Vec<AbortedTransaction> {
        self.found
    }
}
