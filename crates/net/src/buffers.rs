//! A pool of read buffers ([`BytesMut`]) in three sizes.
//!
//! Frames are slices of the buffer into which they were read, so a retired buffer may still be in use. The pool hands
//! it out again only after its last slice was dropped; [`BytesMut::try_reclaim`] finds that out without unsafe code.

use bytes::BytesMut;
use parking_lot::Mutex;

use crate::threads::PerThread;

/// The size of an ordinary read buffer: many small requests fit into one read.
pub(crate) const CHUNK_BYTES: usize = 64 * 1024;
/// The largest buffer that is kept for reuse. Larger ones are allocated and freed.
pub(crate) const MAX_POOLED_BYTES: usize = 1024 * 1024;

/// How many retired buffers are tried before a new one is allocated.
const MAX_PROBES: usize = 3;

/// Retired read buffers, shared by the connections of a listener that run on the same thread.
///
/// A connection locks it to take and to retire a buffer, and never holds the lock while it waits.
#[derive(Debug)]
pub struct BufferPool {
    size_classes: PerThread<[SizeClass; 3]>,
}

#[derive(Debug)]
struct SizeClass {
    buffer_bytes: usize,
    buffers_max: usize,
    buffers: Mutex<Vec<BytesMut>>,
}

impl SizeClass {
    const fn new(buffer_bytes: usize, buffers_max: usize) -> Self {
        Self {
            buffer_bytes,
            buffers_max,
            buffers: Mutex::new(Vec::new()),
        }
    }
}

impl BufferPool {
    /// An empty pool that keeps at most 8 MiB for each thread.
    #[must_use]
    pub fn new() -> Self {
        Self {
            size_classes: PerThread::new(|| {
                [
                    SizeClass::new(CHUNK_BYTES, 32),
                    SizeClass::new(256 * 1024, 8),
                    SizeClass::new(MAX_POOLED_BYTES, 4),
                ]
            }),
        }
    }

    /// An empty buffer with capacity for at least `bytes`.
    pub(crate) fn take(&self, bytes: usize) -> BytesMut {
        let Some(size_class) = self
            .size_classes
            .get()
            .iter()
            .find(|s| s.buffer_bytes >= bytes)
        else {
            return BytesMut::with_capacity(bytes);
        };
        let mut buffers = size_class.buffers.lock();
        // The buffer that was retired last comes first: it is most likely still in the CPU's cache.
        let last = buffers.len();
        for index in (last.saturating_sub(MAX_PROBES)..last).rev() {
            if buffers[index].try_reclaim(size_class.buffer_bytes) {
                return buffers.swap_remove(index);
            }
        }
        drop(buffers);
        BytesMut::with_capacity(size_class.buffer_bytes)
    }

    /// Gives a buffer back. Slices of it may still be in use.
    pub(crate) fn retire(&self, mut buffer: BytesMut, capacity: usize) {
        let Some(size_class) = self
            .size_classes
            .get()
            .iter()
            .find(|s| s.buffer_bytes == capacity)
        else {
            return;
        };
        buffer.clear();
        let mut buffers = size_class.buffers.lock();
        if buffers.len() == size_class.buffers_max {
            // The oldest buffer is the most likely to be still in use.
            buffers.remove(0);
        }
        buffers.push(buffer);
    }
}

impl Default for BufferPool {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_buffer_returns_only_after_its_last_slice_is_gone() {
        let pool = BufferPool::new();
        let mut buffer = pool.take(10);
        buffer.extend_from_slice(b"frame");
        let frame = buffer.split_to(5).freeze();
        let address = frame.as_ptr();
        pool.retire(buffer, CHUNK_BYTES);

        let other = pool.take(10);
        assert_ne!(other.as_ptr(), address, "still pinned by the frame");
        drop(frame);
        let again = pool.take(10);
        assert_eq!(again.as_ptr(), address);
        assert!(again.is_empty() && again.capacity() >= CHUNK_BYTES);
    }

    #[test]
    fn the_pool_keeps_a_bounded_number_of_buffers() {
        let pool = BufferPool::new();
        for _ in 0..100 {
            pool.retire(BytesMut::with_capacity(CHUNK_BYTES), CHUNK_BYTES);
        }
        assert_eq!(pool.size_classes.get()[0].buffers.lock().len(), 32);
    }
}
