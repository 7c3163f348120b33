//! An open file of the disk in memory.

use std::io::{self, IoSlice};
use std::ops::Range;
use std::sync::Arc;

use parking_lot::Mutex;

use super::contents::{FaultFileContents, write_into};
use super::{DiskOperation, FaultDisk};
use crate::disk::{DiskFile, WritebackPhase, fsync_failed};

#[derive(Debug)]
pub(super) struct FaultFile {
    pub(super) disk: FaultDisk,
    pub(super) contents: Arc<Mutex<FaultFileContents>>,
}

fn index(position: u64) -> io::Result<usize> {
    usize::try_from(position).map_err(io::Error::other)
}

impl FaultFile {
    /// A planned fault loses what the operation should have written.
    fn before_transfer(&self, operation: DiskOperation) -> io::Result<()> {
        self.disk.before(operation).map(drop).map_err(|error| {
            self.disk.on_failed_sync(&mut self.contents.lock(), &error);
            fsync_failed(error)
        })
    }

    /// How many of `wanted` more bytes fit on the disk.
    fn free_space_for(&self, wanted: usize) -> usize {
        let mut faults = self.disk.state.faults.lock();
        let room = faults.capacity_bytes.map_or(u64::MAX, |capacity| {
            capacity.saturating_sub(faults.used_bytes)
        });
        let granted = usize::try_from(room).unwrap_or(usize::MAX).min(wanted);
        faults.used_bytes += granted as u64;
        granted
    }
}

impl DiskFile for FaultFile {
    fn write_at(&self, parts: &[IoSlice<'_>], position: u64) -> io::Result<usize> {
        let short = self.disk.before(DiskOperation::Write)?;
        let position = index(position)?;
        let mut bytes = Vec::new();
        for part in parts {
            bytes.extend_from_slice(part);
        }
        bytes.truncate(short.unwrap_or(usize::MAX));
        let mut file = self.contents.lock();
        let growth = (position + bytes.len()).saturating_sub(file.blocks_end());
        let granted = self.free_space_for(growth);
        if granted < growth {
            bytes.truncate(bytes.len().saturating_sub(growth - granted));
            if bytes.is_empty() {
                return Err(io::ErrorKind::StorageFull.into());
            }
        }
        write_into(&mut file.current, position, &bytes);
        file.modified_ms = self.disk.state.clock.wall_ms();
        let written = bytes.len();
        file.lost
            .retain(|lost| !(position..position + written).contains(lost));
        file.unsynced.push((position, bytes));
        Ok(written)
    }

    fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        self.disk.before(DiskOperation::Read)?;
        let file = self.contents.lock();
        let rest = file.current.get(index(position)?..).unwrap_or_default();
        let read = rest.len().min(buffer.len());
        buffer[..read].copy_from_slice(&rest[..read]);
        Ok(read)
    }

    fn read_cached_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        if self.disk.state.faults.lock().is_cold {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        self.read_at(buffer, position)
    }

    fn reserve(&self, position: u64, size_bytes: u64) -> io::Result<()> {
        self.disk.before(DiskOperation::Reserve)?;
        let end = index(position + size_bytes)?;
        let mut file = self.contents.lock();
        let growth = end.saturating_sub(file.blocks_end());
        let granted = self.free_space_for(growth);
        if granted > 0 {
            file.reserved_end = end - (growth - granted);
        }
        if granted < growth {
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }

    fn set_len(&self, size_bytes: u64) -> io::Result<()> {
        self.disk.before(DiskOperation::SetLen)?;
        let size = index(size_bytes)?;
        let mut file = self.contents.lock();
        (file.reserved_end, file.is_resized) = (0, true);
        file.current.resize(size, 0);
        file.lost.retain(|lost| *lost < size);
        // Bytes that were cut off do not come back, even if the file grows beyond them again.
        for (position, bytes) in &mut file.unsynced {
            bytes.truncate(size.saturating_sub(*position));
        }
        Ok(())
    }

    fn set_modified_ms(&self, modified_ms: i64) -> io::Result<()> {
        self.contents.lock().modified_ms = modified_ms;
        Ok(())
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.contents.lock().current.len() as u64)
    }

    fn write_back(&self, _range: &Range<u64>, _phase: WritebackPhase) -> io::Result<()> {
        self.before_transfer(DiskOperation::Writeback)
    }

    fn sync(&self) -> io::Result<()> {
        self.before_transfer(DiskOperation::Sync)?;
        self.contents.lock().sync();
        Ok(())
    }
}
