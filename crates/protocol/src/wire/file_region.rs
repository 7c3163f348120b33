//! Record batches that stay in their file until they are sent.

use std::fmt;
use std::io;
use std::os::fd::BorrowedFd;

use bytes::Bytes;

/// Complete record batches in a file, which a response sends without holding them in memory. Kafka: `FileRecords`.
///
/// `read_at` and `send_to` never wait for a disk. If they fail with [`io::ErrorKind::Other`], the bytes may have left the
/// page cache since the region was found, and the caller has to [`load`](Self::load) them.
pub trait FileRegion: fmt::Debug + Send + Sync {
    /// The number of bytes, never 0.
    fn size_bytes(&self) -> usize;

    /// Fills `buffer` with the bytes from `offset` on.
    fn read_at(&self, buffer: &mut [u8], offset: usize) -> io::Result<()>;

    /// Sends up to `max_bytes` from `offset` on to a non-blocking socket, and returns how many it accepted.
    /// `WouldBlock` means that the socket is full.
    fn send_to(&self, socket: BorrowedFd<'_>, offset: usize, max_bytes: usize)
    -> io::Result<usize>;

    /// Reads and verifies some bytes from `offset` on, at least one. Waits for the disk. `offset` must not be less than
    /// the end of the previous load.
    fn load(&self, offset: usize) -> io::Result<Bytes>;
}
