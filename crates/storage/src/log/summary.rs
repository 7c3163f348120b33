//! Summaries of idle logs, which let a start open a log without reading its files.
//!
//! A summary is valid only for the folder listing that it records: the names, sizes and
//! modification times of all files. So nothing has to invalidate it before a write, whether by this
//! process, an older version or an operator. Only a log that is durable and has neither
//! transactions nor missing segments gets a summary.

use std::sync::Arc;

use bytes::{Buf, BufMut};
use twox_hash::XxHash3_64;
use types::TimestampMs;

use super::listing::ListedSegment;
use super::listing::LogFolderListing;
use super::{EpochsFile, LastShutdown, Log, LogDeps, LogOpenOptions};
use crate::dir_state::DirState;
use crate::disk::DirEntry;
use crate::epochs::LeaderEpochCache;
use crate::manifest::LogManifest;
use crate::producers::{ProducerExpiryFilter, snapshot};
use crate::segment::IndexBuilder;
use crate::segment::index::{IndexEnd, IndexEntry, OffsetEntry, TimeEntry};

/// A log with more producers gets no summary, because the summaries of all logs are rewritten and read together.
const PRODUCERS_MAX: usize = 256;

/// A log's state, and the folder listing for which it is valid.
#[derive(Debug)]
pub(crate) struct LogStateSummary {
    listing: LogFolderListing,
    pub(crate) manifest: LogManifest,
    /// The ends of the active segment's indexes.
    index_ends: (IndexEnd<OffsetEntry>, IndexEnd<TimeEntry>),
    bytes_since_entry: u64,
    max_timestamp: Option<TimeEntry>,
    epochs_file: EpochsFile,
    /// A valid producer snapshot at the log end offset.
    producers: Vec<u8>,
}

impl LogStateSummary {
    /// `None` unless the bytes were made for a folder with just these files, and these are as the manifest says.
    pub(crate) fn of_folder(
        mut bytes: &[u8],
        files: &[DirEntry],
        manifest: LogManifest,
    ) -> Option<Self> {
        let bytes = &mut bytes;
        let listing = LogFolderListing::of_settled(files)?;
        if bytes.try_get_u64().ok()? != fingerprint(files) || !is_settled(&manifest, &listing) {
            return None;
        }
        let log_end_offset = manifest.segments.last()?.end_offset;
        let none = ProducerExpiryFilter::open_transactions();
        Some(Self {
            listing,
            manifest,
            index_ends: (take_end(bytes)?, take_end(bytes)?),
            bytes_since_entry: bytes.try_get_u64().ok()?,
            max_timestamp: take_entry(bytes)?,
            epochs_file: match bytes.try_get_u8().ok()? {
                0 => EpochsFile::Deferred,
                _ => EpochsFile::Current,
            },

            producers: snapshot::decode_filtered(bytes, log_end_offset, &none)
                .map(|_| bytes.to_vec())
                .ok()?,
        })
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

        let indexes = self.active_segment().indexes.read();
        put_end(&mut out, indexes.offsets.end()?);
        put_end(&mut out, indexes.times.end()?);
        out.put_u64(self.active.builder.bytes_since_entry());
        put_entry(&mut out, self.active.builder.max());
        out.put_u8(is_file_current.into());

        out.extend(snapshot::encode(&self.producers));
        Some(out)
    }

    /// Whether these files are the whole log, and a start would have nothing to repair or remove.
    fn is_all_in(&self, listing: &LogFolderListing) -> bool {
        let indexes = self.active_segment().indexes.read();
        let counts = listing
            .segments
            .values()
            .next_back()
            .map(ListedSegment::entry_counts);
        is_settled(&self.describe_all(), listing)
            && counts.is_some_and(|it| it.0 >= indexes.offsets.len() && it.1 >= indexes.times.len())
            && !(self.aborts.is_kept || self.producers.has_transactions())
            && self.producers.len() <= PRODUCERS_MAX
    }

    /// Opens a log without reading its files.
    pub(crate) fn of_summary(
        summary: LogStateSummary,
        options: LogOpenOptions,
        deps: LogDeps,
        dir_state: DirState,
    ) -> Self {
        let (listing, manifest) = (summary.listing, summary.manifest);
        let synced = manifest.segments.last().copied().unwrap_or_default();
        let end = synced.end_offset;
        let are_indexes_synced = options.shutdown == LastShutdown::Clean;
        let mut log = Self {
            log_end_offset: end,
            recovery_point: end,
            synced,
            epochs: LeaderEpochCache::from_entries(manifest.epochs.clone()).unwrap_or_default(),
            epochs_file: summary.epochs_file,
            markers_known_from: end,
            snapshots: listing.snapshots,
            is_summarized: true,
            ..Self::blank(options, deps, dir_state)
        };
        // As after a start from a snapshot of the producers at the log's end.
        log.aborts.doubted_below = end;
        log.restore_state(&manifest);
        log.epochs.truncate_end(end);
        let listed = listing.segments.values().zip(&manifest.segments);
        let segments =
            listed.map(|(file, entry)| Arc::new(file.to_segment(log.disk(), &log.dir, *entry)));
        log.segments = segments.collect();
        let filter = log.stored_expiry_filter(listing.has_producer_expiry);
        log.producers =
            snapshot::decode_filtered(&summary.producers, end, &filter).unwrap_or_default();
        log.producers.on_rebuilt(&filter);
        log.on_producers_loaded();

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

/// Whether the manifest lists exactly these segments, and nothing that is missing or unfinished.
fn is_settled(manifest: &LogManifest, listing: &LogFolderListing) -> bool {
    let listed = listing
        .segments
        .iter()
        .map(|(base, file)| (*base, file.size_bytes, false));
    let state = &manifest.state;
    listed.eq(manifest
        .segments
        .iter()
        .map(|entry| (entry.base_offset, entry.size_bytes, entry.is_damaged)))
        && (manifest.segments.get(1))
            .is_none_or(|second| second.base_offset > state.log_start_offset)
        && manifest.lost.is_empty()
        && !(state.is_outdated || state.is_restarting || state.replacement.is_some())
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
