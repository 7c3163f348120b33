//! The files `journal-0` to `journal-18`. They are written in full before their first use, so that a frame changes no metadata of the
//! file system, and needs no free space.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::frame::{BLOCK_BYTES, FRAME_BYTES_MAX};
use crate::disk::{Disk, DiskFile, FileSystemSpace, write_all_at};
use crate::{Error, free_space};

/// Together they have just under [`TOTAL_BYTES_MAX`].
pub(super) const FILE_COUNT: u32 = 19;
const TOTAL_BYTES_MAX: usize = 128 << 20;
/// The journal takes at most this share of a small disk.
const DISK_DIVISOR: u64 = 32;

pub(super) fn path(dir: &Path, number: u32) -> PathBuf {
    dir.join(format!("journal-{number}"))
}

/// 0.5, 1, 2 and 4 MiB, and then 8 MiB, so that a broker with little traffic has a small journal.
pub(super) fn size_bytes(number: u32) -> usize {
    FRAME_BYTES_MAX << number.min(4)
}

pub(super) fn total_bytes_max(space: Option<FileSystemSpace>) -> usize {
    let total_bytes = space
        .map(|space| space.total_bytes)
        .filter(|bytes| *bytes > 0);
    let share = total_bytes.and_then(|bytes| usize::try_from(bytes / DISK_DIVISOR).ok());
    share.unwrap_or(TOTAL_BYTES_MAX).min(TOTAL_BYTES_MAX)
}

/// Opens a file, and first creates or completes it. Durable on return.
pub(super) fn prepare(
    disk: &dyn Disk,
    dir: &Path,
    number: u32,
) -> Result<Arc<dyn DiskFile>, Error> {
    let (path, size_bytes) = (path(dir, number), size_bytes(number) as u64);
    let io_error = |error| Error::io(&path, error);
    let file = disk.create_direct(&path).map_err(io_error)?;
    let step_bytes = FRAME_BYTES_MAX as u64;
    let complete_bytes = file.len().map_err(io_error)? / step_bytes * step_bytes;
    if complete_bytes < size_bytes {
        free_space::check_for_move(disk, dir, size_bytes - complete_bytes)?;
        let mut zeros = AlignedBuffer::default();
        let zeros = zeros.fill(FRAME_BYTES_MAX, |out| {
            out.resize(out.len() + FRAME_BYTES_MAX, 0);
        });
        for position in (complete_bytes..size_bytes).step_by(FRAME_BYTES_MAX) {
            write(&*file, zeros, position).map_err(io_error)?;
        }
    }
    file.sync()
        .and_then(|()| disk.sync_dir(dir))
        .map_err(io_error)?;
    Ok(file)
}

pub(super) fn write(file: &dyn DiskFile, blocks: &[u8], position: u64) -> io::Result<()> {
    write_all_at(file, &mut [IoSlice::new(blocks)], position)
}

/// Memory for a write with `O_DIRECT`.
#[derive(Debug, Default)]
pub(super) struct AlignedBuffer(Vec<u8>);

impl AlignedBuffer {
    /// Returns what `append` has added, which must be at most `size_bytes`.
    pub(super) fn fill(&mut self, size_bytes: usize, append: impl FnOnce(&mut Vec<u8>)) -> &[u8] {
        self.0.clear();
        self.0.reserve(size_bytes + BLOCK_BYTES);
        let start = BLOCK_BYTES - self.0.as_ptr().addr() % BLOCK_BYTES;
        self.0.resize(start, 0);
        append(&mut self.0);
        &self.0[start..]
    }
}
