//! Faults of a node of `kcli dev`: isolation, a power cut, and damage to a replica.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use rpc::transport::isolation::SOCKET_NAME;
use storage::dirs::POWER_CUT_SOCKET;
use storage::disk::{Disk as _, RealDisk};
use tokio::io::AsyncReadExt as _;
use tokio::net::UnixStream;
use tokio::time::timeout;

use crate::cluster::{LabNode, ProcessState};

const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(10);
const FIRST_SEGMENT: &str = "00000000000000000000.log";
/// The highest byte of a batch's length. Every read checks the length, whereas a broker does not verify the checksum
/// of a batch that it has written and that is still in the page cache.
const FLIPPED_BYTE: u8 = 8;
const FLIPPED_BIT: u8 = 0x40;
/// An entry of the offset index for the first record, whose position is in the middle of a batch header.
const WRONG_OFFSET_ENTRY: [u8; 8] = [0, 0, 0, 0, 0, 0, 0, 1];
/// An entry of the time index, according to which the segment's newest record is from 1970.
const WRONG_TIME_ENTRY: [u8; 12] = [0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 1];

/// Keeps a node cut off from all other nodes, until this value is dropped or this process ends.
#[derive(Debug)]
pub struct NodeIsolation {
    _connection: UnixStream,
}

impl NodeIsolation {
    /// Returns when the node has confirmed that it is isolated.
    ///
    /// # Errors
    /// The node is down, has no isolation socket, or is isolated by another drill.
    pub async fn begin(node: &LabNode) -> io::Result<Self> {
        Ok(Self {
            _connection: request_fault(node, SOCKET_NAME).await?,
        })
    }
}

/// Has a node discard its unsynced records and kill itself. Returns when it has ended.
///
/// # Errors
/// The node is down, or was started without the socket for this.
pub async fn cut_power(node: &LabNode) -> io::Result<()> {
    request_fault(node, POWER_CUT_SOCKET).await?;
    let has_ended = node
        .wait_for(ProcessState::Gone, CONFIRMATION_TIMEOUT)
        .await;
    has_ended
        .then_some(())
        .ok_or_else(|| io::ErrorKind::TimedOut.into())
}

/// Connects to one of the node's sockets, and waits for its confirmation.
async fn request_fault(node: &LabNode, socket_name: &str) -> io::Result<UnixStream> {
    let process = node.process.as_ref().ok_or(io::ErrorKind::NotFound)?;
    let mut connection = match UnixStream::connect(node.home().join(socket_name)).await {
        // The path of a socket is limited to 107 bytes.
        Err(error) if error.kind() == io::ErrorKind::InvalidInput => {
            UnixStream::connect(format!("/proc/{}/cwd/{socket_name}", process.pid)).await?
        }
        connected => connected?,
    };
    timeout(CONFIRMATION_TIMEOUT, connection.read_u8()).await??;
    Ok(connection)
}

/// The first batch of a replica, in which one bit was flipped.
#[derive(Debug)]
pub struct CorruptedBatch {
    segment: PathBuf,
    original: Bytes,
}

impl CorruptedBatch {
    /// Flips a bit in the replica in `partition_dir`, whose log must begin with the batch `original`.
    ///
    /// # Errors
    /// The log begins with other bytes, or cannot be written. It is then unchanged.
    pub fn inject(partition_dir: &Path, original: Bytes) -> io::Result<Self> {
        let segment = partition_dir.join(FIRST_SEGMENT);
        let batch = Self { segment, original };
        let is_expected = batch.matches_file()?;
        let byte = batch.original.get(usize::from(FLIPPED_BYTE)).copied();
        let byte = byte
            .filter(|_| is_expected)
            .ok_or_else(|| io::Error::other("the log does not begin with the drill's records"))?;
        let file = RealDisk.open(&batch.segment)?;
        file.write_at(&[IoSlice::new(&[byte ^ FLIPPED_BIT])], FLIPPED_BYTE.into())?;
        Ok(batch)
    }

    /// Whether the file has the original batch again.
    #[must_use]
    pub fn is_repaired(&self) -> bool {
        self.matches_file().unwrap_or(false)
    }

    fn matches_file(&self) -> io::Result<bool> {
        let mut stored = vec![0; self.original.len()];
        let file = RealDisk.open_to_read(&self.segment)?;
        Ok(file.read_at(&mut stored, 0)? == stored.len() && self.original == stored)
    }
}

/// Removes all files of a stopped broker's replica, and `partition_dir` itself unless `keeps_folder` is set.
///
/// # Errors
/// The folder cannot be listed, or a file cannot be removed.
pub fn remove_log_files(partition_dir: &Path, keeps_folder: bool) -> io::Result<()> {
    if !keeps_folder {
        return RealDisk.remove_dir(partition_dir);
    }
    for entry in RealDisk.list(partition_dir)? {
        RealDisk.remove(&partition_dir.join(entry.name))?;
    }
    Ok(())
}

/// Replaces both indexes of the first segment of a stopped broker's replica with well-formed but wrong ones.
///
/// # Errors
/// An index cannot be written.
pub fn damage_indexes(partition_dir: &Path) -> io::Result<()> {
    let segment = partition_dir.join(FIRST_SEGMENT);
    RealDisk.replace(&segment.with_extension("index"), &WRONG_OFFSET_ENTRY, false)?;
    RealDisk.replace(
        &segment.with_extension("timeindex"),
        &WRONG_TIME_ENTRY,
        false,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn corrupted_batch_changes_only_the_expected_log_and_notices_its_repair() {
        let dir = tempfile::tempdir().expect("a folder");
        let segment = dir.path().join(FIRST_SEGMENT);
        std::fs::write(&segment, [1; 100]).expect("written");
        assert!(CorruptedBatch::inject(dir.path(), Bytes::from_static(&[2; 70])).is_err());
        let batch = CorruptedBatch::inject(dir.path(), Bytes::from_static(&[1; 70]));
        let batch = batch.expect("the refusal has changed nothing");
        assert!(!batch.is_repaired());
        std::fs::write(&segment, [1; 100]).expect("written");
        assert!(batch.is_repaired());
    }
}
