//! The faults that tests inject into the in-memory disk.

use std::io;

/// The kind of call that fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DiskOperation {
    /// Opening an existing file, or a directory in order to sync it.
    Open,
    /// `DiskFile::write_at`.
    Write,
    /// `DiskFile::read_at` and `Disk::read`.
    Read,
    /// `DiskFile::reserve`.
    Reserve,
    /// `DiskFile::set_len`.
    SetLen,
    /// `DiskFile::write_back`.
    Writeback,
    /// `DiskFile::sync`.
    Sync,
    /// `Disk::sync_dir`.
    SyncDir,
    /// `DiskLock::sync_file_system`.
    SyncFileSystem,
    /// Creating, renaming and removing files and directories.
    Names,
}

/// What happens instead of the call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DiskFault {
    /// The call fails and changes nothing. Only a sync loses what it should have written.
    Error(io::ErrorKind),
    /// The same with an error number of the operating system that has no `ErrorKind`.
    Errno(i32),
    /// A write stores only this many bytes. That is no error: the caller has to notice.
    Short(usize),
    /// The process was killed before the call did anything. So even a sync loses nothing.
    Killed,
}

/// The error of every call after the process was killed.
#[derive(Debug, thiserror::Error)]
#[error("the process was killed")]
pub(super) struct ProcessKilledError;

#[derive(Debug)]
pub(super) struct PlannedFault {
    pub(super) op: Option<DiskOperation>,
    /// The number of matching calls that succeed first.
    pub(super) skip: u64,
    /// The number of calls that fail after those.
    pub(super) times: u64,
    pub(super) fault: DiskFault,
}
