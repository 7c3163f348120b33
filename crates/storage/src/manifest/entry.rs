//! The entries of a manifest, and the contents that result from them. Nothing here touches a disk.

use std::collections::HashMap;

use bytes::Bytes;
use types::{LeaderEpoch, Offset, TopicId, TopicPartition, Uuid};

use super::model::{
    DirectoryEntry, DiscardedRecords, KnownAborts, LogManifest, LogStateEntry, SegmentEntry,
};
use crate::offset_ranges::OffsetRanges;

/// The payload of a frame. What is absent stays as it was.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct ManifestEntry {
    #[prost(string, tag = "1")]
    topic: String,
    #[prost(int32, tag = "2")]
    partition: i32,
    #[prost(message, optional, tag = "3")]
    state: Option<LogStateEntry>,
    #[prost(bytes = "bytes", optional, tag = "4")]
    topic_id: Option<Bytes>,
    /// The base offsets of the segments that are gone.
    #[prost(int64, repeated, tag = "5")]
    removed_segments: Vec<Offset>,
    /// The segments that are new or have changed.
    #[prost(message, repeated, tag = "6")]
    segments: Vec<SegmentEntry>,
    #[prost(message, optional, tag = "7")]
    epochs: Option<NumberPairs>,
    #[prost(message, optional, tag = "8")]
    lost: Option<NumberPairs>,
    #[prost(message, optional, tag = "9")]
    accepted: Option<NumberPairs>,
    #[prost(message, optional, tag = "10")]
    aborts: Option<KnownAborts>,
    #[prost(bytes = "bytes", optional, tag = "11")]
    summary: Option<Bytes>,
    #[prost(bool, tag = "12")]
    is_log_removed: bool,
    #[prost(message, optional, tag = "13")]
    directory: Option<DirectoryEntry>,
    #[prost(message, optional, tag = "14")]
    note: Option<NoteEntry>,
    /// Replaces the number of entries so far.
    #[prost(uint64, optional, tag = "15")]
    count: Option<u64>,
}

/// Epochs with their start offsets, or the starts and ends of ranges.
#[derive(Clone, PartialEq, prost::Message)]
struct NumberPairs {
    #[prost(sint64, repeated, tag = "1")]
    numbers: Vec<i64>,
}

impl NumberPairs {
    fn of(pairs: impl Iterator<Item = [i64; 2]>) -> Self {
        Self {
            numbers: pairs.flatten().collect(),
        }
    }

    fn of_ranges(ranges: &OffsetRanges) -> Self {
        Self::of(
            ranges
                .as_slice()
                .iter()
                .map(|range| [range.start, range.end]),
        )
    }

    fn pairs(&self) -> impl Iterator<Item = [i64; 2]> {
        self.numbers.as_chunks().0.iter().copied()
    }

    fn to_ranges(&self) -> OffsetRanges {
        self.pairs().map(|[start, end]| start..end).collect()
    }
}

/// Adds or removes [`DiscardedRecords`].
#[derive(Clone, PartialEq, prost::Message)]
struct NoteEntry {
    #[prost(bytes = "bytes", tag = "1")]
    topic_id: Bytes,
    #[prost(int64, tag = "2")]
    start_offset: Offset,
    #[prost(int64, tag = "3")]
    end_offset: Offset,
    #[prost(sint32, tag = "4")]
    last_epoch: i32,
    #[prost(string, tag = "5")]
    stray: String,
    #[prost(bool, tag = "6")]
    is_removed: bool,
}

pub(crate) fn encode_topic_id(id: TopicId) -> Bytes {
    Bytes::copy_from_slice(id.0.as_bytes())
}

pub(crate) fn decode_topic_id(bytes: &[u8]) -> Option<TopicId> {
    Some(TopicId(Uuid::from_bytes(bytes.try_into().ok()?)))
}

impl ManifestEntry {
    fn of_log(name: &TopicPartition) -> Self {
        Self {
            topic: name.topic.to_string(),
            partition: name.partition,
            ..Self::default()
        }
    }

    /// The entry that turns `old` into `new`.
    pub(super) fn change(name: &TopicPartition, old: &LogManifest, new: &LogManifest) -> Self {
        let find = |segments: &[SegmentEntry], base| {
            let index = segments.binary_search_by_key(&base, |segment| segment.base_offset);
            index.ok().map(|index| segments[index])
        };
        let bases = old.segments.iter().map(|segment| segment.base_offset);
        let is_changed =
            |segment: &SegmentEntry| find(&old.segments, segment.base_offset) != Some(*segment);
        let epochs = new
            .epochs
            .iter()
            .map(|(epoch, start)| [epoch.0.into(), *start]);
        Self {
            state: Some(new.state),
            topic_id: (old.topic_id != new.topic_id)
                .then(|| new.topic_id.map(encode_topic_id).unwrap_or_default()),
            removed_segments: bases
                .filter(|base| find(&new.segments, *base).is_none())
                .collect(),
            segments: new.segments.iter().copied().filter(is_changed).collect(),
            epochs: (old.epochs != new.epochs).then(|| NumberPairs::of(epochs)),
            lost: (old.lost != new.lost).then(|| NumberPairs::of_ranges(&new.lost)),
            accepted: (old.accepted != new.accepted).then(|| NumberPairs::of_ranges(&new.accepted)),
            aborts: (old.aborts != new.aborts).then(|| new.aborts.clone().unwrap_or_default()),
            ..Self::of_log(name)
        }
    }

    pub(super) fn removal(name: &TopicPartition) -> Self {
        Self {
            is_log_removed: true,
            ..Self::of_log(name)
        }
    }

    pub(super) fn of_summary(name: &TopicPartition, summary: Bytes) -> Self {
        Self {
            summary: Some(summary),
            ..Self::of_log(name)
        }
    }

    pub(super) fn of_directory(directory: DirectoryEntry) -> Self {
        Self {
            directory: Some(directory),
            ..Self::default()
        }
    }

    pub(super) fn of_note(note: &DiscardedRecords, is_removed: bool) -> Self {
        Self {
            partition: note.partition,
            note: Some(NoteEntry {
                topic_id: encode_topic_id(note.topic_id),
                start_offset: note.offsets.start,
                end_offset: note.offsets.end,
                last_epoch: note.last_epoch.0,
                stray: note.stray.clone(),
                is_removed,
            }),
            ..Self::default()
        }
    }

    pub(super) fn of_count(count: u64) -> Self {
        Self {
            count: Some(count),
            ..Self::default()
        }
    }
}

/// The result of all entries of a manifest.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ManifestContents {
    pub(crate) logs: HashMap<TopicPartition, LogManifest>,
    /// See [`LogStateSummary`](crate::log::LogStateSummary).
    pub(crate) summaries: HashMap<TopicPartition, Bytes>,
    pub(crate) directory: DirectoryEntry,
    pub(crate) notes: Vec<DiscardedRecords>,
    /// The number of entries that the directory has had, in this file and in earlier ones.
    pub(crate) count: u64,
}

impl ManifestContents {
    pub(super) fn apply(&mut self, mut entry: ManifestEntry) {
        self.count = entry.count.unwrap_or(self.count + 1);
        if let Some(directory) = entry.directory.take() {
            self.directory = directory;
        }
        if let Some(note) = entry.note.take() {
            self.apply_note(entry.partition, note);
        }
        let name = TopicPartition::new(entry.topic.as_str(), entry.partition);
        if entry.is_log_removed {
            self.logs.remove(&name);
            self.summaries.remove(&name);
        }
        if let Some(summary) = entry.summary.take() {
            self.summaries.insert(name.clone(), summary);
        }
        if let Some(state) = entry.state {
            apply_change(self.logs.entry(name).or_default(), state, entry);
        }
    }

    fn apply_note(&mut self, partition: i32, entry: NoteEntry) {
        let note = DiscardedRecords {
            topic_id: decode_topic_id(&entry.topic_id).unwrap_or(TopicId::ZERO),
            partition,
            offsets: entry.start_offset..entry.end_offset,
            last_epoch: LeaderEpoch(entry.last_epoch),
            stray: entry.stray,
        };
        self.notes.retain(|other| *other != note);
        self.notes.extend((!entry.is_removed).then_some(note));
    }

    /// The entries of a new file with these contents. The count comes last, so that a shortened file has a low one.
    pub(super) fn entries(&self) -> impl Iterator<Item = ManifestEntry> {
        let mut logs: Vec<_> = self.logs.iter().collect();
        logs.sort_unstable_by_key(|(name, _)| *name);
        let logs = logs.into_iter().map(|(name, log)| ManifestEntry {
            summary: self.summaries.get(name).cloned(),
            ..ManifestEntry::change(name, &LogManifest::default(), log)
        });
        let notes = self
            .notes
            .iter()
            .map(|note| ManifestEntry::of_note(note, false));
        let entries = [ManifestEntry::of_directory(self.directory.clone())]
            .into_iter()
            .chain(logs)
            .chain(notes);
        let uncounted = entries.map(|entry| ManifestEntry {
            count: Some(0),
            ..entry
        });
        uncounted.chain([ManifestEntry::of_count(self.count)])
    }
}

fn apply_change(log: &mut LogManifest, state: LogStateEntry, entry: ManifestEntry) {
    log.state = state;
    if let Some(id) = &entry.topic_id {
        log.topic_id = decode_topic_id(id);
    }
    (log.segments).retain(|segment| {
        entry
            .removed_segments
            .binary_search(&segment.base_offset)
            .is_err()
    });
    for segment in entry.segments {
        match (log.segments).binary_search_by_key(&segment.base_offset, |other| other.base_offset) {
            Ok(index) => log.segments[index] = segment,
            Err(index) => log.segments.insert(index, segment),
        }
    }
    if let Some(epochs) = entry.epochs {
        let epoch = |number| i32::try_from(number).map_or(LeaderEpoch::NONE, LeaderEpoch);
        log.epochs = epochs
            .pairs()
            .map(|[number, start]| (epoch(number), start))
            .collect();
    }
    if let Some(lost) = entry.lost {
        log.lost = lost.to_ranges();
    }
    if let Some(accepted) = entry.accepted {
        log.accepted = accepted.to_ranges();
    }
    if let Some(aborts) = entry.aborts {
        log.aborts = Some(aborts);
    }
}
