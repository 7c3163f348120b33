//! What a manifest says of each log and of its directory. The types with `prost` attributes are the stored format.

use std::ops::Range;

use bytes::Bytes;
use protocol::records::{BatchHeader, NO_TIMESTAMP};
use types::{LeaderEpoch, Offset, PartitionIndex, TimestampMs, TopicId, crc32c};

use crate::offset_ranges::OffsetRanges;

/// What one log must contain.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct LogManifest {
    pub(crate) topic_id: Option<TopicId>,
    pub(crate) state: LogStateEntry,
    /// By base offset. Only the synced part of the last one is described, and later segments not at all.
    pub(crate) segments: Vec<SegmentEntry>,
    /// These include the epochs of unsynced records.
    pub(crate) epochs: Vec<(LeaderEpoch, Offset)>,
    /// The offsets whose records no file has.
    pub(crate) lost: OffsetRanges,
    /// The missing offsets that an operator has given up, until a repair has closed them.
    pub(crate) accepted: OffsetRanges,
    pub(crate) aborts: Option<KnownAborts>,
}

/// The small fields of a [`LogManifest`], which each of its entries repeats.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct LogStateEntry {
    #[prost(int64, tag = "1")]
    pub(crate) log_start_offset: Offset,
    #[prost(int64, tag = "2")]
    pub(crate) high_watermark: Offset,
    /// No unsynced batch that follows a gap ends beyond this offset.
    #[prost(int64, tag = "3")]
    pub(crate) gaps_end: Offset,
    #[prost(int64, optional, tag = "4")]
    pub(crate) clean_offset: Option<Offset>,
    /// The producer snapshots after this offset lack batches.
    #[prost(int64, optional, tag = "5")]
    pub(crate) unreplayed_from: Option<Offset>,
    /// The leader epoch of the last accepted loss that this log has been reconciled with.
    #[prost(int32, optional, tag = "6")]
    pub(crate) accepted_loss_epoch: Option<i32>,
    /// Whether the log may have had records beyond its end.
    #[prost(bool, tag = "7")]
    pub(crate) is_end_unknown: bool,
    /// Whether all segment files are being removed, so that the log starts again.
    #[prost(bool, tag = "8")]
    pub(crate) is_restarting: bool,
    /// Whether the files may have changed without the manifest, and have to be imported again.
    #[prost(bool, tag = "9")]
    pub(crate) is_outdated: bool,
    #[prost(message, optional, tag = "10")]
    pub(crate) replacement: Option<SegmentReplacement>,
    /// Only the journal's entries with this number belong to the log. A fence sets it to 0, which no entry has.
    #[prost(uint64, tag = "11")]
    pub(crate) journal_epoch: u64,
    /// The end of the records that the journal has made durable; 0 if the segments have all of them.
    #[prost(int64, tag = "12")]
    pub(crate) journal_end: Offset,
    /// Whether the replica has acknowledged only durable records, so that a power failure takes none of them.
    #[prost(bool, tag = "13")]
    pub(crate) is_durable: bool,
}

/// What one segment file must contain. An imported segment has no digests, because they would have to be read.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct SegmentEntry {
    #[prost(int64, tag = "1")]
    pub(crate) base_offset: Offset,
    /// The exclusive end of the last batch. It equals the base offset if there is none, or if it is unknown.
    #[prost(int64, tag = "2")]
    pub(crate) end_offset: Offset,
    #[prost(uint64, tag = "3")]
    pub(crate) size_bytes: u64,
    /// No record has a later timestamp. It is [`NO_TIMESTAMP`] if none has one.
    #[prost(sint64, optional, tag = "4")]
    pub(crate) max_timestamp: Option<TimestampMs>,
    /// A digest of the gaps between its batches; 0 if there are none. No checksum covers a base offset, but a wrong one changes the gaps.
    #[prost(uint32, optional, tag = "5")]
    pub(crate) gaps: Option<u32>,
    /// The checksum of the last batch, which distinguishes the file from that of another log.
    #[prost(fixed32, optional, tag = "6")]
    pub(crate) last_crc: Option<u32>,
    #[prost(bool, tag = "7")]
    pub(crate) is_damaged: bool,
}

impl SegmentEntry {
    pub(crate) fn empty(base_offset: Offset) -> Self {
        Self {
            max_timestamp: Some(NO_TIMESTAMP),
            gaps: Some(0),
            ..Self::imported(base_offset, 0)
        }
    }

    /// A file of which only the name and the size are known.
    pub(crate) fn imported(base_offset: Offset, size_bytes: u64) -> Self {
        Self {
            base_offset,
            end_offset: base_offset,
            size_bytes,
            ..Self::default()
        }
    }

    /// Adds the next batch of the file.
    pub(crate) fn push(&mut self, header: &BatchHeader) {
        if header.base_offset != self.end_offset {
            let digest = |earlier: u32| {
                [earlier.into(), self.end_offset, header.base_offset].map(i64::to_be_bytes)
            };
            self.gaps = self
                .gaps
                .map(|earlier| crc32c(digest(earlier).as_flattened()).max(1));
        }
        // Compaction may have left a batch without records, whose timestamp belongs to none.
        if header.record_count > 0 {
            self.max_timestamp = self.max_timestamp.map(|max| max.max(header.max_timestamp));
        }
        self.end_offset = header.next_offset();
        self.size_bytes += header.size_in_bytes() as u64;
        self.last_crc = Some(header.crc);
    }

    pub(crate) fn is_contiguous(&self) -> bool {
        self.gaps == Some(0)
    }

    pub(crate) fn has_gaps(&self) -> bool {
        self.gaps.is_some_and(|digest| digest != 0)
    }

    pub(crate) fn known_end(&self) -> Option<Offset> {
        (self.end_offset > self.base_offset).then_some(self.end_offset)
    }

    /// Whether the batches that were `found` in a file agree with all that is known of them.
    pub(crate) fn matches(&self, found: &Self) -> bool {
        self.size_bytes == found.size_bytes
            && self.known_end().is_none_or(|end| end == found.end_offset)
            && self.gaps.is_none_or(|gaps| Some(gaps) == found.gaps)
            && self.last_crc.is_none_or(|crc| Some(crc) == found.last_crc)
    }
}

/// A compacted or repaired segment that is about to be swapped in. A start accepts either it or the segments that it replaces.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct SegmentReplacement {
    #[prost(message, required, tag = "1")]
    pub(crate) segment: SegmentEntry,
    /// The exclusive end of the replaced segments.
    #[prost(int64, tag = "2")]
    pub(crate) end_offset: Offset,
}

/// Validates the `.txnindex` files: every abort with its marker between these offsets has its entry there.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub(crate) struct KnownAborts {
    #[prost(int64, tag = "1")]
    pub(crate) start_offset: Offset,
    #[prost(int64, tag = "2")]
    pub(crate) end_offset: Offset,
    /// By base offset. Segments without aborts are left out.
    #[prost(message, repeated, tag = "3")]
    pub(crate) segments: Vec<SegmentAborts>,
}

/// The number and the checksum of one segment's aborted transactions.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct SegmentAborts {
    #[prost(int64, tag = "1")]
    pub(crate) base_offset: Offset,
    #[prost(uint64, tag = "2")]
    pub(crate) count: u64,
    #[prost(fixed32, tag = "3")]
    pub(crate) checksum: u32,
}

/// What concerns the whole directory.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub(crate) struct DirectoryEntry {
    /// Whether the directory was given the folder that reveals a run of version 0.5.0.
    #[prost(bool, tag = "1")]
    pub(crate) has_rollback_marker: bool,
    /// See [`ScrubProgress`](crate::ScrubProgress).
    #[prost(int64, tag = "2")]
    pub(crate) scrub_completed_ms: TimestampMs,
    /// Empty between two passes.
    #[prost(bytes = "bytes", tag = "3")]
    pub(crate) scrub_topic_id: Bytes,
    #[prost(int32, tag = "4")]
    pub(crate) scrub_partition: PartitionIndex,
    #[prost(int64, tag = "5")]
    pub(crate) scrub_offset: Offset,
    /// Whether the logs are being imported because their manifest was lost. Their segments then have no gaps between them.
    #[prost(bool, tag = "6")]
    pub(crate) is_replacement: bool,
    /// The files of the journal, in the order in which they are written.
    #[prost(message, repeated, tag = "7")]
    pub(crate) journal: Vec<JournalFileEntry>,
}

/// One use of a file of the journal.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct JournalFileEntry {
    #[prost(uint32, tag = "1")]
    pub(crate) number: u32,
    /// Random, so that neither the frames of an earlier use nor a client's records pass for frames of this one.
    #[prost(fixed64, tag = "2")]
    pub(crate) salt: u64,
}

/// Records that were truncated below the high watermark, or set aside with their log, although they may have been acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiscardedRecords {
    /// The topic.
    pub topic_id: TopicId,
    /// The partition.
    pub partition: PartitionIndex,
    /// Their offsets.
    pub offsets: Range<Offset>,
    /// The leader epoch of the last record, by which a leader can show that it has them. [`LeaderEpoch::NONE`] if it is
    /// certain that no leader has.
    pub last_epoch: LeaderEpoch,
    /// The name of the stray folder that has the records. The note ends with that folder. Empty if there is none.
    pub stray: String,
}
