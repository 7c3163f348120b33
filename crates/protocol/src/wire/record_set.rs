//! Record batches in a request or response. Their bytes are not copied.

use std::fmt;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use smallvec::{SmallVec, smallvec};

use super::FileRegion;

/// Pieces up to this size are copied when they are written. That is cheaper than two more pieces in a vectored write.
pub(super) const COPIED_PIECE_BYTES_MAX: usize = 256;

/// Consecutive record batches, in one or more pieces of memory. In a broker's response they may instead be a
/// [`FileRegion`], which can only be measured and encoded.
///
/// Cloning shares the pieces. Sets are equal if their bytes are, whatever their pieces are.
#[derive(Clone, Default)]
pub struct RecordSet {
    pieces: SmallVec<[Bytes; 2]>,
    /// Follows the pieces.
    pub(super) region: Option<Arc<dyn FileRegion>>,
}

impl RecordSet {
    /// A set without batches.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Appends bytes without copying them.
    pub fn push(&mut self, piece: Bytes) {
        if !piece.is_empty() {
            self.pieces.push(piece);
        }
    }

    /// The number of bytes.
    #[must_use]
    pub fn len(&self) -> usize {
        let region_bytes = self.region.as_ref().map_or(0, |region| region.size_bytes());
        self.pieces.iter().map(Bytes::len).sum::<usize>() + region_bytes
    }

    /// Whether there are no bytes.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.pieces.is_empty() && self.region.is_none()
    }

    /// The number of bytes that a writer copies, because their pieces are small.
    pub(crate) fn copied_len(&self) -> usize {
        let lengths = self.pieces.iter().map(Bytes::len);
        lengths.filter(|len| *len <= COPIED_PIECE_BYTES_MAX).sum()
    }

    /// The pieces in order, none of them empty.
    pub fn pieces(&self) -> impl ExactSizeIterator<Item = &Bytes> {
        self.pieces.iter()
    }

    /// All bytes in one piece. Copies them, unless there is only one piece.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        debug_assert!(self.region.is_none(), "the batches are not in memory");
        match self.pieces.as_slice() {
            [] => Bytes::new(),
            [one] => one.clone(),
            many => {
                let mut whole = BytesMut::with_capacity(self.len());
                many.iter().for_each(|piece| whole.extend_from_slice(piece));
                whole.freeze()
            }
        }
    }
}

impl From<Bytes> for RecordSet {
    fn from(bytes: Bytes) -> Self {
        if bytes.is_empty() {
            return Self::new();
        }
        Self {
            pieces: smallvec![bytes],
            region: None,
        }
    }
}

impl From<Arc<dyn FileRegion>> for RecordSet {
    fn from(region: Arc<dyn FileRegion>) -> Self {
        Self {
            region: Some(region),
            ..Self::default()
        }
    }
}

impl FromIterator<Bytes> for RecordSet {
    fn from_iter<I: IntoIterator<Item = Bytes>>(pieces: I) -> Self {
        let mut set = Self::new();
        pieces.into_iter().for_each(|piece| set.push(piece));
        set
    }
}

impl PartialEq for RecordSet {
    fn eq(&self, other: &Self) -> bool {
        self.to_bytes() == other.to_bytes()
    }
}

impl Eq for RecordSet {}

impl fmt::Debug for RecordSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RecordSet({} bytes)", self.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_piece_is_handed_out_without_a_copy() {
        let bytes = Bytes::from(vec![7u8; 100]);
        let set = RecordSet::from(bytes.clone());
        assert_eq!(set.to_bytes().as_ptr(), bytes.as_ptr());
        assert_eq!(set.len(), 100);
    }

    #[test]
    fn sets_are_equal_however_they_are_cut() {
        let whole = RecordSet::from(Bytes::from_static(b"abcdef"));
        let cut: RecordSet = [&b"ab"[..], b"", b"cdef"]
            .into_iter()
            .map(Bytes::from_static)
            .collect();
        assert_eq!(whole, cut);
        assert_eq!(cut.pieces().len(), 2);
        assert_ne!(whole, RecordSet::new());
    }
}
