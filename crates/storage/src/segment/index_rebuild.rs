//! Decides which batches get index entries, for appends and when an index is rebuilt.

use protocol::records::BatchHeader;
use types::{Offset, TimestampMs};

use super::index::{OffsetEntry, TimeEntry};
use super::{LogSegment, scan::ScanStopReason};
use crate::Error;
use crate::files::names::LogFileKind;

/// Selects the batches that get index entries: about one every `index.interval.bytes`, as in Kafka. Batches must be
/// passed in the order of the file.
#[derive(Debug, Clone, Default)]
pub(crate) struct IndexBuilder {
    base_offset: Offset,
    interval_bytes: u64,
    bytes_since_entry: u64,
    max: Option<TimeEntry>,
}

impl IndexBuilder {
    pub(crate) fn new(base_offset: Offset, interval_bytes: u64) -> Self {
        Self {
            base_offset,
            interval_bytes,
            bytes_since_entry: 0,
            max: None,
        }
    }

    /// Continues after existing entries. `max` is the last entry of the time index.
    pub(crate) fn resume(mut self, max: Option<TimeEntry>) -> Self {
        self.max = max;
        self
    }

    /// Continues so many bytes behind the last entry.
    pub(crate) fn after(mut self, bytes_since_entry: u64) -> Self {
        self.bytes_since_entry = bytes_since_entry;
        self
    }

    pub(crate) fn bytes_since_entry(&self) -> u64 {
        self.bytes_since_entry
    }

    pub(crate) fn set_interval_bytes(&mut self, interval_bytes: u64) {
        self.interval_bytes = interval_bytes;
    }

    /// Processes the batch at `position`. Returns the entries for both indexes, if the batch gets any.
    pub(crate) fn on_batch(
        &mut self,
        position: u64,
        header: &BatchHeader,
    ) -> Option<(OffsetEntry, Option<TimeEntry>)> {
        let relative_offset = i32::try_from(header.last_offset() - self.base_offset).ok()?;
        let is_newer = self
            .max
            .is_none_or(|max| header.max_timestamp > max.timestamp);
        // Compaction may have left a batch without records, whose timestamp must not be found.
        if is_newer && header.max_timestamp >= 0 && header.record_count > 0 {
            self.max = Some(TimeEntry {
                timestamp: header.max_timestamp,
                relative_offset,
            });
        }
        let is_due = self.bytes_since_entry > self.interval_bytes;
        if is_due {
            self.bytes_since_entry = 0;
        }
        self.bytes_since_entry += header.size_in_bytes() as u64;
        let position = i32::try_from(position).ok().filter(|_| is_due)?;
        let entry = OffsetEntry {
            relative_offset,
            position,
        };
        Some((entry, self.max))
    }

    /// The largest timestamp so far, with the end of its batch. When a segment is closed, this becomes the last entry
    /// of its time index.
    pub(crate) fn max(&self) -> Option<TimeEntry> {
        self.max
    }

    pub(crate) fn max_timestamp(&self) -> Option<TimestampMs> {
        self.max.map(|max| max.timestamp)
    }
}

/// The index entries of a whole segment.
#[derive(Debug, Default)]
pub(crate) struct BuiltIndexes {
    pub(crate) offsets: Vec<OffsetEntry>,
    pub(crate) times: Vec<TimeEntry>,
}

impl BuiltIndexes {
    pub(crate) fn push(&mut self, (offset, time): (OffsetEntry, Option<TimeEntry>)) {
        self.offsets.push(offset);
        self.push_time(time);
    }

    pub(crate) fn push_time(&mut self, time: Option<TimeEntry>) {
        let last = self.times.last().map(|last| last.timestamp);
        self.times
            .extend(time.filter(|time| last.is_none_or(|last| time.timestamp > last)));
    }
}

impl LogSegment {
    /// Rebuilds both index files from the batch headers, durably. Any thread may do this for a sealed segment.
    pub(crate) fn rebuild_indexes(&self, interval_bytes: u64) -> Result<(), Error> {
        let mut builder = IndexBuilder::new(self.base_offset(), interval_bytes);
        let mut built = BuiltIndexes::default();
        let scan = self.scan(0, self.base_offset());
        let mut scan = scan.map_err(|e| self.corrupt(ScanStopReason::Io(e)))?;
        while let Some(scanned) = scan.next().map_err(|stop| self.corrupt(stop))? {
            if let Some(entries) = builder.on_batch(scanned.position, &scanned.header) {
                built.push(entries);
            }
        }
        built.push_time(builder.max());
        self.cursors.clear();
        {
            let mut indexes = self.indexes.write();
            let result = indexes.offsets.replace_unless_disk_full(built.offsets);
            result.map_err(|e| Error::io(indexes.offsets.path(), e))?;
            let result = indexes.times.replace_unless_disk_full(built.times);
            result.map_err(|e| Error::io(indexes.times.path(), e))?;
        }
        // Synced without the lock, because appends may wait for it, and must not wait for the disk.
        self.sync_index(LogFileKind::OffsetIndex)?;
        self.sync_index(LogFileKind::TimeIndex)
    }

    fn sync_index(&self, kind: LogFileKind) -> Result<(), Error> {
        let path = self.path(kind);
        match self.disk().open(&path).and_then(|file| file.sync()) {
            // The disk was full, so the file was not written.
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
            result => result.map_err(|e| Error::io(&path, e)),
        }
    }
}
