//! Summaries of idle logs, which let a start open a log without reading its files.
//!
//! A summary is valid only for the folder listing that it records: the names, sizes and
//! modification times of all files. So nothing has to invalidate it before a write, whether by this
//! process, an older version or an operator. Only a log that is durable and has neither
//! transactions nor missing segments gets a summary.

use std::sync::Arc;

use bytes::{Buf, BufMut};
use twox_hash::XxHash3_64;
use types::{LeaderEpoch, Offset, TimestampMs, TopicId, Uuid};

use super::known_segments::{self, KnownSegments};
use super::listing::LogFolderListing;
use super::{EpochsFile, LastShutdown, Log, LogDeps, LogOpenOptions};
use crate::dir_state::DirState;
use crate::disk::DirEntry;
use crate::epochs::LeaderEpochCache;
use crate::producers::{ProducerExpiryFilter, snapshot};
use crate::segment::IndexBuilder;
use crate::segment::index::{IndexEnd, IndexEntry, OffsetEntry, TimeEntry};

/// A log with more producers gets no summary, because the summaries of all logs are rewritten and read together.
const PRODUCERS_MAX: usize = 256;

/// A log's state, and the folder listing for which it is valid.
#[derive(Debug)]
pub(crate) struct LogStateSummary {
    listing: LogFolderListing,
    pub(crate) topic_id: TopicId,
    log_start_offset: Offset,
    log_end_offset: Offset,
    /// The ends of the active segment's indexes.
    index_ends: (IndexEnd<OffsetEntry>, IndexEnd<TimeEntry>),
    bytes_since_entry: u64,
    max_timestamp: Option<TimeEntry>,
    epochs_file: EpochsFile,
    epochs: LeaderEpochCache,
    /// A valid producer snapshot at the log end offset.
    producers: Vec<u8>,
}

impl LogStateSummary {
    /// `None` unless the bytes were made for a folder with just these files.
    pub(crate) fn of_folder(mut bytes: &[u8], files: &[DirEntry]) -> Option<Self> {
        let bytes = &mut bytes;
        if bytes.try_get_u64().ok()? != fingerprint(files) {
            return None;
        }
        let topic_id = TopicId(Uuid::from_bytes(bytes.try_get_u128().ok()?.to_be_bytes()));
        let (log_start_offset, log_end_offset) =
            (bytes.try_get_i64().ok()?, bytes.try_get_i64().ok()?);
        let none = ProducerExpiryFilter::open_transactions();
        Some(Self {
            listing: LogFolderListing::of_settled(files)?,
            topic_id,
            log_start_offset,
            log_end_offset,
            index_ends: (take_end(bytes)?, take_end(bytes)?),
            bytes_since_entry: bytes.try_get_u64().ok()?,
            max_timestamp: take_entry(bytes)?,
            epochs_file: match bytes.try_get_u8().ok()? {
                0 => EpochsFile::Deferred,
                _ => EpochsFile::Current,
            },
            epochs: take_epochs(bytes)?,
            producers: snapshot::decode_filtered(bytes, log_end_offset, &none)
                .map(|_| bytes.to_vec())
                .ok()?,
        })
    }

    /// Whether the directory's checkpoints agree. They are written at other times, and may be older or newer.
    pub(crate) fn fits(&self, options: &LogOpenOptions) -> bool {
        let first = self.listing.segments.keys().next().copied().unwrap_or(0);
        options.log_start_offset.max(first) == self.log_start_offset
            && options.recovery_point <= self.log_end_offset
    }
}

impl Log {
    /// Whether the log has changed since [`Log::summarize`], is durable, and has had no records since `quiet_since_ms`.
    pub(crate) fn wants_summary(&self, quiet_since_ms: TimestampMs) -> bool {
        let active = self.active_segment();
        !self.is_summarized
            && self.log_end_offset > 0
            && active.modified_ms() <= quiet_since_ms
            && !(self.is_offline() || self.has_chores() || self.active.is_torn)
            && self.syncing.flush_count == 0
            && self.unsynced.folder.is_none()
            && self.lowered.is_none()
            // A start has to give these blocks back.
            && !self.active.reservation.has(active.size_bytes() + 1)
    }

    /// The bytes for [`LogStateSummary::of_folder`]; `None` for a log that has to be read from its files. List the folder first:
    /// if a file has changed since, the summary fits no folder.
    pub(crate) fn summarize(&mut self, files: &[DirEntry]) -> Option<Vec<u8>> {
        if !self.wants_summary(TimestampMs::MAX) {
            return None;
        }
        self.is_summarized = true;
        let listing = LogFolderListing::of_settled(files).filter(|it| self.is_all_in(it))?;
        let mut epochs = self.epochs.clone();
        let is_file_current = !epochs.truncate_end(self.log_end_offset)
            && self.epochs_file == EpochsFile::Current
            && listing.has_epochs;

        let mut out = Vec::new();
        out.put_u64(fingerprint(files));
        out.put_slice(self.topic_id?.0.as_bytes());
        out.put_i64(self.log_start_offset);
        out.put_i64(self.log_end_offset);
        let indexes = self.active_segment().indexes.read();
        put_end(&mut out, indexes.offsets.end()?);
        put_end(&mut out, indexes.times.end()?);
        out.put_u64(self.active.builder.bytes_since_entry());
        put_entry(&mut out, self.active.builder.max());
        out.put_u8(is_file_current.into());
        out.put_u32(epochs.entries().len().try_into().ok()?);
        for (epoch, start) in epochs.entries() {
            out.put_i32(epoch.0);
            out.put_i64(*start);
        }
        out.extend(snapshot::encode(&self.producers));
        Some(out)
    }

    /// Whether these files are the whole log, and a start would have nothing to repair or remove.
    fn is_all_in(&self, listing: &LogFolderListing) -> bool {
        let listed = listing.segments.iter();
        let listed = listed.map(|(base, it)| (*base, it.size_bytes));
        let own = self.segments.iter();
        let indexes = self.active_segment().indexes.read();
        let counts = listing
            .segments
            .values()
            .next_back()
            .map(|it| it.entry_counts());
        let second = self.segments.get(1);
        listed.eq(own.map(|it| (it.base_offset(), it.size_bytes())))
            && counts.is_some_and(|it| it.0 >= indexes.offsets.len() && it.1 >= indexes.times.len())
            && second.is_none_or(|it| it.base_offset() > self.log_start_offset)
            && !(self.aborts.is_kept || self.producers.has_transactions())
            && self.producers.len() <= PRODUCERS_MAX
            && self.missing.files.is_empty()
            && self.missing.at_leader.is_empty()
            && self.missing.unreplayed_from.is_none()
    }

    /// Opens a log without reading more than its list of segments. The summary must [fit](LogStateSummary::fits).
    pub(crate) fn of_summary(
        summary: LogStateSummary,
        options: LogOpenOptions,
        deps: LogDeps,
        dir_state: DirState,
    ) -> Self {
        let (listing, end) = (summary.listing, summary.log_end_offset);
        let are_indexes_synced = options.shutdown == LastShutdown::Clean;
        let mut log = Self {
            log_start_offset: summary.log_start_offset,
            log_end_offset: end,
            recovery_point: end,
            gap_limit: listing.gap_limit,
            epochs: summary.epochs,
            epochs_file: summary.epochs_file,
            markers_known_from: end,
            snapshots: listing.snapshots,
            is_summarized: true,
            ..Self::blank(options, deps, dir_state)
        };
        // As after a start from a snapshot of the producers at the log's end.
        log.aborts.doubted_below = end;
        log.missing.has_list = listing.has_known_segments;
        let listed = listing.segments.iter();
        let segments =
            listed.map(|(base, it)| Arc::new(it.to_segment(log.disk(), &log.dir, *base)));
        log.segments = segments.collect();
        let filter = log.stored_expiry_filter(listing.has_producer_expiry);
        log.producers =
            snapshot::decode_filtered(&summary.producers, end, &filter).unwrap_or_default();
        log.producers.on_rebuilt(&filter);
        log.on_producers_loaded();
        if log.segments.len() > 1
            && let Ok(Some(known)) =
                KnownSegments::read(log.disk(), &log.dir.join(known_segments::NAME))
        {
            log.restore_known_ends(&known);
        }
        let active = Arc::clone(log.active_segment());
        let mut indexes = active.indexes.write();
        let (offset, time) = summary.index_ends;
        indexes.offsets.resume(offset, are_indexes_synced);
        indexes.times.resume(time, are_indexes_synced);
        log.active.builder =
            IndexBuilder::new(active.base_offset(), log.config.index_interval_bytes)
                .resume(summary.max_timestamp)
                .after(summary.bytes_since_entry);
        log
    }
}

/// A hash of the names, sizes and modification times of the files.
pub(crate) fn fingerprint(files: &[DirEntry]) -> u64 {
    let mut bytes = Vec::new();
    for file in files {
        bytes.put_slice(file.name.as_bytes());
        bytes.put_u8(0);
        bytes.put_u64(file.size_bytes);
        bytes.put_i64(file.modified_ms);
    }
    XxHash3_64::oneshot(&bytes)
}

fn put_end(out: &mut Vec<u8>, end: IndexEnd<impl IndexEntry>) {
    out.put_u64(end.count);
    put_entry(out, end.last);
}

fn take_end<E: IndexEntry>(bytes: &mut &[u8]) -> Option<IndexEnd<E>> {
    let (count, last) = (bytes.try_get_u64().ok()?, take_entry(bytes)?);
    Some(IndexEnd { count, last })
}

fn put_entry(out: &mut Vec<u8>, entry: Option<impl IndexEntry>) {
    out.put_u8(entry.is_some().into());
    if let Some(entry) = entry {
        entry.encode(out);
    }
}

/// `None` if the bytes end early.
fn take_entry<E: IndexEntry>(bytes: &mut &[u8]) -> Option<Option<E>> {
    match bytes.try_get_u8().ok()? {
        0 => Some(None),
        _ => E::decode(bytes.split_off(..E::SIZE)?).map(Some),
    }
}

fn take_epochs(bytes: &mut &[u8]) -> Option<LeaderEpochCache> {
    let count = bytes.try_get_u32().ok()?;
    let entry = |_| {
        Some((
            LeaderEpoch(bytes.try_get_i32().ok()?),
            bytes.try_get_i64().ok()?,
        ))
    };
    LeaderEpochCache::from_entries((0..count).map(entry).collect::<Option<_>>()?)
}
