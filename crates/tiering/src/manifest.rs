//! The list of a partition's remote segments.
//!
//! The manifest object has only the newest segments, and links to immutable pages with the older ones. So an upload
//! does not write the whole list again. In memory a manifest has all of its segments.

use std::collections::BTreeSet;

use bytes::{Buf as _, BufMut as _, Bytes, TryGetError};
use metadata::{RemoteObjectId, TieredState, TieringMode};
use types::{LeaderEpoch, Offset, TimestampMs};

use crate::RemoteObject;
use crate::codec::{self, ObjectFormatError, get_list, put_list};

const MANIFEST_MAGIC: [u8; 4] = *b"RDMF";
const PAGE_MAGIC: [u8; 4] = *b"RDPG";

/// A segment in the bucket. Like a local one, it need not have a record at each of its offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RemoteSegment {
    /// The write that created its two objects.
    pub id: RemoteObjectId,
    /// Where the segment before it ends.
    pub base_offset: Offset,
    /// The exclusive end of its offsets.
    pub end_offset: Offset,
    /// The size of the `.log` object.
    pub bytes: u64,
    /// The largest timestamp of its records, or -1.
    pub max_timestamp: TimestampMs,
    /// The time from which retention counts its age. See [`LocalSegment::newest_ms`](crate::LocalSegment::newest_ms).
    pub newest_ms: TimestampMs,
}

impl RemoteSegment {
    /// The object with the batches.
    #[must_use]
    pub const fn log(&self) -> RemoteObject {
        RemoteObject::Log(self.id, self.base_offset)
    }

    /// The object with the index.
    #[must_use]
    pub const fn index(&self) -> RemoteObject {
        RemoteObject::Index(self.id, self.base_offset)
    }
}

/// A segment whose objects are complete, with what the uploader saw in its batches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UploadedSegment {
    /// The entry for the manifest.
    pub segment: RemoteSegment,
    /// The leader epochs of its batches, each with its first offset.
    pub epochs: Vec<(LeaderEpoch, Offset)>,
    /// The leader epoch of the batch that ends at the segment's end, or `NONE` if there is no such batch.
    pub last_epoch: LeaderEpoch,
    /// Whether an offset has no record, which shows that the cleaner has been there.
    pub has_gaps: bool,
}

/// The segments of one partition at one time, without overlap or hole.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RemoteManifest {
    /// The write that created it.
    pub id: RemoteObjectId,
    /// The mode when it was written.
    pub mode: TieringMode,
    /// The start offset when it was written. The committed one may be greater.
    pub start_offset: Offset,
    /// See [`TieredState::last_epoch`].
    pub last_epoch: LeaderEpoch,
    /// The leader epochs from the start offset on, each with its first offset.
    pub epochs: Vec<(LeaderEpoch, Offset)>,
    /// The pages, each with the end offset of its last segment.
    pages: Vec<(RemoteObjectId, Offset)>,
    /// All segments that end after the start offset, in order.
    pub segments: Vec<RemoteSegment>,
}

impl RemoteManifest {
    /// The exclusive end of its records.
    #[must_use]
    pub fn end_offset(&self) -> Offset {
        let last = self.segments.last();
        last.map_or(self.start_offset, |last| last.end_offset)
    }

    /// The segments that end after `offset`.
    #[must_use]
    pub fn segments_from(&self, offset: Offset) -> &[RemoteSegment] {
        let first = self
            .segments
            .partition_point(|segment| segment.end_offset <= offset);
        &self.segments[first..]
    }

    /// The leader epoch at `offset`, or `NONE` if it is unknown.
    #[must_use]
    pub fn epoch_at(&self, offset: Offset) -> LeaderEpoch {
        let found = self.epochs.iter().rfind(|(_, start)| *start <= offset);
        found.map_or(LeaderEpoch::NONE, |(epoch, _)| *epoch)
    }

    /// All objects that this manifest keeps alive, including its own.
    #[must_use]
    pub fn objects(&self) -> BTreeSet<RemoteObject> {
        let segments = self.segments.iter();
        segments
            .flat_map(|segment| [segment.log(), segment.index()])
            .chain(self.pages.iter().map(|(id, _)| RemoteObject::Page(*id)))
            .chain([RemoteObject::Manifest(self.id)])
            .collect()
    }

    /// The successor of `current` that points to this manifest. Records that `current` has deleted stay deleted.
    #[must_use]
    pub fn state_after(&self, current: &TieredState) -> TieredState {
        let start_offset = self.start_offset.max(current.start_offset);
        let segments = self.segments_from(start_offset);
        let mut state =
            TieredState::empty_after(Some(current), current.folder, self.mode, start_offset);
        state.manifest = Some(self.id);
        if let Some(oldest) = segments.first() {
            state.end_offset = self.end_offset();
            state.start_epoch = self.epoch_at(start_offset);
            state.last_epoch = self.last_epoch;
            state.segment_count = segments.len() as u64;
            state.oldest_bytes = oldest.bytes;
            state.oldest_ms = oldest.newest_ms;
        }
        for segment in segments {
            state.bytes = state.bytes.saturating_add(segment.bytes);
            state.newest_ms = state.newest_ms.max(segment.newest_ms);
        }
        state
    }

    /// This manifest without what was uploaded after `state`; `None` unless it still has all segments of `state`.
    pub(crate) fn rewound_to(mut self, state: &TieredState) -> Option<Self> {
        self.segments
            .retain(|segment| segment.end_offset <= state.end_offset);
        self.pages.retain(|(_, end)| *end <= state.end_offset);
        self.epochs.retain(|(_, start)| *start < state.end_offset);
        self.last_epoch = state.last_epoch;
        let (first, last) = (self.segments.first()?, self.segments.last()?);
        let is_complete =
            first.base_offset <= state.start_offset && last.end_offset == state.end_offset;
        (is_complete && Some(last.id) < state.manifest).then_some(self)
    }

    /// A new manifest with those segments of `base` that `state` has not deleted, followed by `uploaded`. An uploaded
    /// segment replaces one with the same base offset.
    pub(crate) fn derive(
        id: RemoteObjectId,
        base: Option<&Self>,
        state: &TieredState,
        uploaded: &[UploadedSegment],
        page_segments: usize,
    ) -> Self {
        let start_offset = state.start_offset;
        let mut next = Self {
            id,
            mode: state.mode,
            start_offset,
            ..base.cloned().unwrap_or_default()
        };
        for upload in uploaded {
            let base_offset = |segment: &RemoteSegment| segment.base_offset;
            if let Ok(index) =
                (next.segments).binary_search_by_key(&upload.segment.base_offset, base_offset)
            {
                next.segments[index] = upload.segment;
                // Pages are immutable, and one may name the former segment.
                next.pages.clear();
                continue;
            }
            next.segments.push(upload.segment);
            next.epochs.extend(&upload.epochs);
            next.last_epoch = upload.last_epoch;
        }
        next.segments
            .retain(|segment| segment.end_offset > start_offset);
        next.pages.retain(|(_, end)| *end > start_offset);
        next.epochs.dedup_by_key(|(epoch, _)| *epoch);
        let started = next
            .epochs
            .partition_point(|(_, start)| *start <= start_offset);
        next.epochs.drain(..started.saturating_sub(1));
        if next.segments_after(&next.pages).len() >= page_segments {
            next.pages.push((id, next.end_offset()));
        }
        next
    }

    fn segments_after(&self, pages: &[(RemoteObjectId, Offset)]) -> &[RemoteSegment] {
        self.segments_from(pages.last().map_or(self.start_offset, |(_, end)| *end))
    }

    /// The objects to write, in this order: a page if this manifest adds one, then the manifest.
    #[must_use]
    pub fn encode(&self) -> Vec<(RemoteObject, Bytes)> {
        let mut objects = Vec::new();
        if let Some(((id, _), older)) = self.pages.split_last()
            && *id == self.id
        {
            let segments = self.segments_after(older);
            let page = codec::seal(PAGE_MAGIC, |out| put_list(out, segments, put_segment));
            objects.push((RemoteObject::Page(*id), page));
        }
        let manifest = codec::seal(MANIFEST_MAGIC, |out| {
            put_id(self.id, out);
            out.put_u8(match self.mode {
                TieringMode::Disabled => 0,
                TieringMode::Copied => 1,
                TieringMode::Tiered => 2,
            });
            out.put_i64(self.start_offset);
            out.put_i32(self.last_epoch.0);
            put_list(out, &self.epochs, |(epoch, start), out| {
                out.put_i32(epoch.0);
                out.put_i64(*start);
            });
            put_list(out, &self.pages, |(id, end), out| {
                put_id(*id, out);
                out.put_i64(*end);
            });
            put_list(out, self.segments_after(&self.pages), put_segment);
        });
        objects.push((RemoteObject::Manifest(self.id), manifest));
        objects
    }

    /// The pages that [`decode`](Self::decode) needs besides this manifest object.
    ///
    /// # Errors
    /// See [`ObjectFormatError`].
    pub fn pages_of(object: &[u8]) -> Result<Vec<RemoteObject>, ObjectFormatError> {
        let pages = Self::decode_head(object)?.pages.into_iter();
        Ok(pages.map(|(id, _)| RemoteObject::Page(id)).collect())
    }

    /// Decodes a manifest object and its pages, which are in the order of [`pages_of`](Self::pages_of).
    ///
    /// # Errors
    /// See [`ObjectFormatError`].
    pub fn decode(object: &[u8], pages: &[Bytes]) -> Result<Self, ObjectFormatError> {
        let mut manifest = Self::decode_head(object)?;
        let mut segments: Vec<RemoteSegment> = Vec::new();
        for (page, (_, end_offset)) in pages.iter().zip(&manifest.pages) {
            segments.extend(get_list(&mut codec::open(PAGE_MAGIC, page)?, get_segment)?);
            if segments.last().map(|last| last.end_offset) != Some(*end_offset) {
                return Err(ObjectFormatError::Corrupt);
            }
        }
        segments.append(&mut manifest.segments);
        segments.retain(|segment| segment.end_offset > manifest.start_offset);
        let is_contiguous = segments.is_sorted_by(|a, b| a.end_offset == b.base_offset)
            && segments.iter().all(|one| one.base_offset < one.end_offset);
        if !is_contiguous || pages.len() != manifest.pages.len() {
            return Err(ObjectFormatError::Corrupt);
        }
        Ok(Self {
            segments,
            ..manifest
        })
    }

    fn decode_head(object: &[u8]) -> Result<Self, ObjectFormatError> {
        let input = &mut codec::open(MANIFEST_MAGIC, object)?;
        Ok(Self {
            id: get_id(input)?,
            mode: match input.try_get_u8()? {
                0 => TieringMode::Disabled,
                1 => TieringMode::Copied,
                2 => TieringMode::Tiered,
                _ => return Err(ObjectFormatError::Corrupt),
            },
            start_offset: input.try_get_i64()?,
            last_epoch: LeaderEpoch(input.try_get_i32()?),
            epochs: get_list(input, |input| {
                Ok((LeaderEpoch(input.try_get_i32()?), input.try_get_i64()?))
            })?,
            pages: get_list(input, |input| Ok((get_id(input)?, input.try_get_i64()?)))?,
            segments: get_list(input, get_segment)?,
        })
    }
}

fn put_id(id: RemoteObjectId, out: &mut Vec<u8>) {
    out.put_i64(id.generation);
    out.put_i32(id.leader_epoch.0);
    out.put_u64(id.number);
}

fn get_id(input: &mut &[u8]) -> Result<RemoteObjectId, TryGetError> {
    Ok(RemoteObjectId {
        generation: input.try_get_i64()?,
        leader_epoch: LeaderEpoch(input.try_get_i32()?),
        number: input.try_get_u64()?,
    })
}

fn put_segment(segment: &RemoteSegment, out: &mut Vec<u8>) {
    put_id(segment.id, out);
    out.put_i64(segment.base_offset);
    out.put_i64(segment.end_offset);
    out.put_u64(segment.bytes);
    out.put_i64(segment.max_timestamp);
    out.put_i64(segment.newest_ms);
}

fn get_segment(input: &mut &[u8]) -> Result<RemoteSegment, TryGetError> {
    Ok(RemoteSegment {
        id: get_id(input)?,
        base_offset: input.try_get_i64()?,
        end_offset: input.try_get_i64()?,
        bytes: input.try_get_u64()?,
        max_timestamp: input.try_get_i64()?,
        newest_ms: input.try_get_i64()?,
    })
}
