//! A queue of bytes in several slices, which are not copied together. Records that were read from a connection are
//! passed on as slices, so that they are copied for the first time when they are written to the page cache. Bytes to be
//! written are queued in the same way.

use std::collections::VecDeque;
use std::io::IoSlice;

use bytes::{Buf, Bytes, BytesMut};

/// Smaller slices are copied together, because each slice keeps its whole buffer in memory.
const SLICE_BYTES_MIN: usize = 16 << 10;

/// A queue of bytes. No slice in it is empty.
#[derive(Debug, Default)]
pub(crate) struct SliceQueue {
    slices: VecDeque<Bytes>,
    /// Small slices that were copied together. They come after the others.
    copied: BytesMut,
    len: usize,
}

impl SliceQueue {
    pub(crate) fn push(&mut self, slice: Bytes) {
        if slice.is_empty() {
            return;
        }
        let follows_small = !self.copied.is_empty()
            || (self.slices.back()).is_some_and(|last| last.len() < SLICE_BYTES_MIN);
        if slice.len() < SLICE_BYTES_MIN && follows_small {
            self.write(|copied| copied.extend_from_slice(&slice));
        } else {
            self.push_as_it_is(slice);
        }
    }

    /// Appends a slice without copying it. It must not be empty.
    pub(crate) fn push_as_it_is(&mut self, slice: Bytes) {
        self.len += slice.len();
        if !self.copied.is_empty() {
            self.slices.push_back(self.copied.split().freeze());
        }
        self.slices.push_back(slice);
    }

    /// Appends exactly `len` bytes.
    pub(crate) fn write_exactly(&mut self, len: usize, write: impl FnOnce(&mut &mut [u8])) {
        let before = self.copied.len();
        self.copied.resize(before + len, 0);
        let mut room = &mut self.copied[before..];
        write(&mut room);
        debug_assert!(room.is_empty(), "as long as announced");
        self.len += len;
    }

    /// Removes `len` bytes if they are in one slice.
    pub(crate) fn take_whole(&mut self, len: usize) -> Option<Bytes> {
        let whole = match self.slices.front_mut() {
            Some(first) if first.len() > len => first.split_to(len),
            Some(first) if first.len() == len => self.slices.pop_front()?,
            None if self.copied.len() >= len => self.copied.split_to(len).freeze(),
            _ => return None,
        };
        self.len -= len;
        Some(whole)
    }

    /// Appends bytes. `write` must not remove any.
    pub(crate) fn write(&mut self, write: impl FnOnce(&mut BytesMut)) {
        let before = self.copied.len();
        write(&mut self.copied);
        self.len += self.copied.len() - before;
    }

    /// Removes `len` bytes without copying them. Returns `None` and removes nothing if there are fewer.
    pub(crate) fn take_pieces(&mut self, mut len: usize, pieces: &mut Vec<Bytes>) -> Option<()> {
        if len > self.len {
            return None;
        }
        self.len -= len;
        while len > 0 {
            let Some(first) = self.slices.front_mut() else {
                pieces.push(self.copied.split_to(len).freeze());
                return Some(());
            };
            if first.len() > len {
                pieces.push(first.split_to(len));
                return Some(());
            }
            len -= first.len();
            pieces.extend(self.slices.pop_front());
        }
        Some(())
    }
}

impl Buf for SliceQueue {
    fn remaining(&self) -> usize {
        self.len
    }

    fn chunk(&self) -> &[u8] {
        self.slices.front().map_or(&*self.copied, |first| first)
    }

    fn chunks_vectored<'a>(&'a self, slices: &mut [IoSlice<'a>]) -> usize {
        let copied = Some(&*self.copied).filter(|copied| !copied.is_empty());
        let all = self.slices.iter().map(|slice| &**slice).chain(copied);
        let both = slices.iter_mut().zip(all);
        both.map(|(room, slice)| *room = IoSlice::new(slice))
            .count()
    }

    fn advance(&mut self, mut count: usize) {
        assert!(count <= self.len, "more than there is");
        self.len -= count;
        while let Some(first) = self.slices.front_mut() {
            if first.len() > count {
                return first.advance(count);
            }
            count -= first.len();
            self.slices.pop_front();
        }
        self.copied.advance(count);
    }
}
