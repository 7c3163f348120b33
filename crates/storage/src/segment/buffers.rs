//! A pool of memory for reads.
//!
//! Allocating a fresh mebibyte costs more than reading into it, because it causes 256 page faults, and the kernel
//! zeroes every page. A buffer from this pool has its pages already. The one that was returned last is used first,
//! because it is most likely still in the CPU's cache.

use bytes::Bytes;
use parking_lot::Mutex;

/// Smaller reads allocate their memory, which is cheap for them.
const POOLED_MIN_BYTES: usize = 32 * 1024;

/// One pool for the whole process.
static BUFFERS: Buffers = Buffers::new();

/// Idle buffers, 27 MiB at most. From 256 KiB on, each size is about half as large again as the one before, because a
/// response keeps its whole buffer and is charged only for its records. Locked for a push or a pop only.
#[derive(Debug)]
struct Buffers {
    size_classes: [SizeClass; 7],
}

#[derive(Debug)]
struct SizeClass {
    buffer_bytes: usize,
    idle_max: usize,
    idle: Mutex<Vec<Box<[u8]>>>,
}

impl SizeClass {
    const fn new(buffer_bytes: usize, idle_max: usize) -> Self {
        Self {
            buffer_bytes,
            idle_max,
            idle: Mutex::new(Vec::new()),
        }
    }
}

impl Buffers {
    const fn new() -> Self {
        Self {
            size_classes: [
                SizeClass::new(64 * 1024, 16),
                SizeClass::new(136 * 1024, 8),
                SizeClass::new(272 * 1024, 8),
                SizeClass::new(400 * 1024, 4),
                SizeClass::new(544 * 1024, 4),
                SizeClass::new(784 * 1024, 4),
                // Enough for the 1 MiB that a consumer requests per partition, and for the bytes in front that a search
                // has to read.
                SizeClass::new((1024 + 64) * 1024, 15),
            ],
        }
    }

    fn take(&self, len: usize) -> Box<[u8]> {
        let size_class = self.size_classes.iter().find(|s| s.buffer_bytes >= len);
        let Some(size_class) = size_class.filter(|_| len >= POOLED_MIN_BYTES) else {
            return zeroed(len);
        };
        let idle = size_class.idle.lock().pop();
        idle.unwrap_or_else(|| zeroed(size_class.buffer_bytes))
    }

    fn put_back(&self, bytes: Box<[u8]>) {
        let size_class = self
            .size_classes
            .iter()
            .find(|s| s.buffer_bytes == bytes.len());
        if let Some(size_class) = size_class {
            let mut idle = size_class.idle.lock();
            if idle.len() < size_class.idle_max {
                idle.push(bytes);
            }
        }
    }

    fn trim(&self) {
        for size_class in &self.size_classes {
            let idle = std::mem::take(&mut *size_class.idle.lock());
            drop(idle);
        }
    }
}

fn zeroed(len: usize) -> Box<[u8]> {
    vec![0; len].into_boxed_slice()
}

/// Frees the idle buffers. Call it from time to time.
pub(crate) fn trim() {
    BUFFERS.trim();
}

/// The memory of one read. Its contents are arbitrary at first. When the last slice of it is dropped, it returns to the
/// pool.
#[derive(Debug)]
pub(super) struct PooledReadBuffer {
    bytes: Box<[u8]>,
    len: usize,
}

impl PooledReadBuffer {
    pub(super) fn new(len: usize) -> Self {
        Self {
            bytes: BUFFERS.take(len),
            len,
        }
    }

    pub(super) fn as_mut(&mut self) -> &mut [u8] {
        &mut self.bytes[..self.len]
    }

    /// Shares the memory without copying it.
    pub(super) fn freeze(self) -> Bytes {
        Bytes::from_owner(self)
    }
}

impl AsRef<[u8]> for PooledReadBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.bytes[..self.len]
    }
}

impl Drop for PooledReadBuffer {
    fn drop(&mut self) {
        BUFFERS.put_back(std::mem::take(&mut self.bytes));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LARGE: usize = 1 << 20;

    #[test]
    fn a_returned_buffer_is_used_again() {
        let buffers = Buffers::new();
        let first = buffers.take(LARGE);
        let second = buffers.take(LARGE + 4096);
        let (place, other) = (first.as_ptr(), second.as_ptr());
        assert_ne!(place, other);
        buffers.put_back(second);
        buffers.put_back(first);
        // The buffer that was returned last comes first.
        let first = buffers.take(LARGE - 1);
        let second = buffers.take(LARGE);
        assert_eq!((first.as_ptr(), second.as_ptr()), (place, other));
    }

    #[test]
    fn small_and_huge_reads_have_memory_of_their_own_and_exactly_enough() {
        let buffers = Buffers::new();
        for len in [0, 1, POOLED_MIN_BYTES - 1, 50 << 20] {
            let bytes = buffers.take(len);
            assert_eq!(bytes.len(), len);
            buffers.put_back(bytes);
        }
        assert!(
            buffers
                .size_classes
                .iter()
                .all(|s| s.idle.lock().is_empty())
        );
    }

    #[test]
    fn few_buffers_are_idle_and_none_after_a_trim() {
        let buffers = Buffers::new();
        for len in buffers.size_classes.iter().map(|it| it.buffer_bytes) {
            let many: Vec<_> = (0..40).map(|_| buffers.take(len)).collect();
            many.into_iter().for_each(|bytes| buffers.put_back(bytes));
        }
        let idle_bytes =
            |size_class: &SizeClass| size_class.idle.lock().len() * size_class.buffer_bytes;
        let sum = || buffers.size_classes.iter().map(idle_bytes).sum::<usize>();
        assert!((26 << 20..=27 << 20).contains(&sum()), "{}", sum());
        buffers.trim();
        assert_eq!(sum(), 0);
    }

    #[test]
    fn the_last_slice_gives_the_buffer_back() {
        let mut buffer = PooledReadBuffer::new(3);
        buffer.as_mut().copy_from_slice(b"abc");
        let slice = buffer.freeze().slice(1..);
        assert_eq!(&slice[..], b"bc");
    }

    #[test]
    fn a_large_buffer_is_at_most_half_as_large_again_as_its_read() {
        let buffers = Buffers::new();
        for len in (256 << 10..=LARGE).step_by(10_000) {
            assert!(buffers.take(len).len() <= len * 3 / 2, "{len}");
        }
    }
}
