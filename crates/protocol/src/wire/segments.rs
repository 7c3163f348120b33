//! An encoded message, in several pieces of memory.

use std::io::IoSlice;
use std::sync::Arc;

use bytes::{Buf, Bytes, BytesMut};
use smallvec::SmallVec;

use super::FileRegion;

/// An encoded message as a list of slices, for one vectored write.
///
/// It is a [`Buf`]: a writer advances it by the number of bytes that the socket has accepted. A response that
/// may contain a [`FileRegion`] has to be [split](Self::split) first.
#[derive(Debug, Clone, Default)]
pub struct Segments {
    /// No piece is empty.
    pieces: SmallVec<[Bytes; 4]>,
    /// Index of the first piece that is not completely written.
    first: usize,
    len: usize,
    /// Each region with the index of the piece that follows it, ascending.
    regions: Vec<(usize, Arc<dyn FileRegion>)>,
    pub(super) left_out: usize,
    pub(super) first_error_code: i16,
}

/// A part of an encoded message.
#[derive(Debug)]
pub enum MessagePart {
    /// Bytes in memory.
    Memory(Segments),
    /// Bytes in a file.
    File(Arc<dyn FileRegion>),
}

impl Segments {
    /// An empty message with space for this many pieces.
    #[must_use]
    pub fn with_capacity(pieces: usize) -> Self {
        Self {
            pieces: SmallVec::with_capacity(pieces),
            ..Self::default()
        }
    }

    /// Appends bytes without copying them.
    pub fn push(&mut self, piece: Bytes) {
        if !piece.is_empty() {
            self.len += piece.len();
            self.pieces.push(piece);
        }
    }

    /// Appends bytes that stay in their file.
    pub fn push_region(&mut self, region: Arc<dyn FileRegion>) {
        self.len += region.size_bytes();
        self.regions.push((self.pieces.len(), region));
    }

    /// Passes the parts of the message to `take` in order. None of them is empty.
    pub fn split(self, mut take: impl FnMut(MessagePart)) {
        if self.regions.is_empty() && !self.is_empty() {
            return take(MessagePart::Memory(self));
        }
        let regions = self
            .regions
            .into_iter()
            .map(|(at, region)| (at, Some(region)));
        let mut start = self.first;
        for (end, region) in regions.chain([(self.pieces.len(), None)]) {
            let mut memory = Self::default();
            for piece in self.pieces.get(start..end).unwrap_or_default() {
                memory.push(piece.clone());
            }
            if !memory.is_empty() {
                take(MessagePart::Memory(memory));
            }
            if let Some(region) = region {
                take(MessagePart::File(region));
            }
            start = end;
        }
    }

    /// How many elements of arrays were left out, because clients accept no arrays as long as these.
    #[must_use]
    pub fn left_out(&self) -> usize {
        self.left_out
    }

    /// The first error code other than 0 that was encoded, at any depth of the message; 0 if there is none.
    #[must_use]
    pub fn first_error_code(&self) -> i16 {
        self.first_error_code
    }

    /// The number of bytes that are left.
    #[must_use]
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether no bytes are left.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The pieces that are left, none of them empty.
    pub fn pieces(&self) -> impl ExactSizeIterator<Item = &Bytes> {
        debug_assert!(self.regions.is_empty(), "the message was not split");
        self.pieces.iter().skip(self.first)
    }

    /// The remaining bytes in one piece. Copies them, unless there is only one piece.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        let mut pieces = self.pieces();
        match (pieces.next(), pieces.len()) {
            (None, _) => Bytes::new(),
            (Some(one), 0) => one.clone(),
            _ => {
                let mut whole = BytesMut::with_capacity(self.len);
                self.pieces()
                    .for_each(|piece| whole.extend_from_slice(piece));
                whole.freeze()
            }
        }
    }
}

impl From<Bytes> for Segments {
    fn from(bytes: Bytes) -> Self {
        let mut segments = Self::default();
        segments.push(bytes);
        segments
    }
}

impl Buf for Segments {
    fn remaining(&self) -> usize {
        self.len
    }

    fn chunk(&self) -> &[u8] {
        self.pieces.get(self.first).map_or(&[], |piece| piece)
    }

    fn chunks_vectored<'a>(&'a self, slices: &mut [IoSlice<'a>]) -> usize {
        let filled = slices.iter_mut().zip(self.pieces());
        filled
            .map(|(slice, piece)| *slice = IoSlice::new(piece))
            .count()
    }

    /// # Panics
    ///
    /// If fewer than `count` bytes are left, as [`Buf`] requires.
    fn advance(&mut self, mut count: usize) {
        assert!(count <= self.len, "advanced past the end of a message");
        self.len -= count;
        while let Some(piece) = self.pieces.get_mut(self.first) {
            if count < piece.len() {
                piece.advance(count);
                return;
            }
            count -= piece.len();
            *piece = Bytes::new();
            self.first += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn three_pieces() -> Segments {
        let mut segments = Segments::default();
        for piece in [&b"abc"[..], b"", b"de", b"f"] {
            segments.push(Bytes::from_static(piece));
        }
        segments
    }

    #[test]
    fn advancing_drops_the_written_pieces() {
        let mut segments = three_pieces();
        assert_eq!((segments.len(), segments.pieces().len()), (6, 3));
        segments.advance(4);
        assert_eq!(segments.to_bytes(), Bytes::from_static(b"ef"));
        segments.advance(2);
        assert!(segments.is_empty());
        assert!(!segments.has_remaining());
    }

    #[test]
    fn a_vectored_write_sees_every_piece() {
        let mut segments = three_pieces();
        segments.advance(1);
        let mut slices = [IoSlice::new(&[]); 8];
        assert_eq!(segments.chunks_vectored(&mut slices), 3);
        assert_eq!(&*slices[0], b"bc");
        assert_eq!(&*slices[2], b"f");
    }

    #[test]
    #[should_panic(expected = "past the end")]
    fn advancing_past_the_end_panics() {
        three_pieces().advance(7);
    }
}
