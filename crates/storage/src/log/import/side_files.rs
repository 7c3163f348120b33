//! The files that version 0.5.0 keeps in a log's folder in place of a manifest.

use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::Path;

use bytes::Buf;
use types::{Offset, crc32c};

use crate::disk::Disk;
use crate::error::Error;
use crate::files::{SMALL_FILE_BYTES_MAX, checkpoint};
use crate::manifest::{KnownAborts, LogManifest, SegmentAborts};

/// One line for the base offset of each segment, repeated if the segment before ends exactly there. Two offsets are a range that
/// the leader lacked, or, if they are equal, where the producer snapshots begin to lack batches.
const KNOWN_SEGMENTS: &str = "known-segments";
const PREVIOUS_SEGMENTS: &str = "known-segments.previous";
/// A limit for the checkpointed recovery point, and without a `+` also for the log start offset.
const LOWERED: &str = "recovery-point-lowered";
const KNOWN_ABORTS: &str = "known-aborts";

/// No batch after a gap ends beyond the offset in this name.
fn gap_limit(name: &str) -> Option<Offset> {
    name.strip_prefix("gap-limit-")?
        .strip_suffix(".deleted")?
        .parse()
        .ok()
}

pub(in crate::log) fn is_side_file(name: &str) -> bool {
    [KNOWN_SEGMENTS, PREVIOUS_SEGMENTS, LOWERED, KNOWN_ABORTS].contains(&name)
        || gap_limit(name).is_some()
}

/// What the side files of one log say.
#[derive(Debug, Default)]
pub(super) struct SideFiles {
    /// Base offsets, ascending.
    pub(super) bases: Vec<Offset>,
    /// Those of `bases` at which the segment before ends without a gap.
    pub(super) ends: Vec<Offset>,
    pub(super) lost_at_leader: Vec<Range<Offset>>,
    pub(super) unreplayed_from: Option<Offset>,
    pub(super) gap_limit: Option<Offset>,
    pub(super) recovery_point_max: Option<Offset>,
    pub(super) log_start_max: Option<Offset>,
    pub(super) aborts: Option<KnownAborts>,
}

impl SideFiles {
    pub(super) fn read(disk: &dyn Disk, dir: &Path, names: &[String]) -> Result<Self, Error> {
        let read = |name: &str| {
            let (path, is_listed) = (dir.join(name), names.iter().any(|listed| listed == name));
            match is_listed
                .then(|| disk.read(&path, SMALL_FILE_BYTES_MAX))
                .transpose()
            {
                Err(error) if error.kind() == ErrorKind::FileTooLarge => Ok(None),
                read => read.map_err(|error| Error::io(&path, error)),
            }
        };
        let mut files = Self {
            gap_limit: names.iter().filter_map(|name| gap_limit(name)).max(),
            aborts: read(KNOWN_ABORTS)?.map(|bytes| decode_aborts(&bytes).unwrap_or_default()),
            ..Self::default()
        };
        if let Some(text) = read(LOWERED)? {
            let text = String::from_utf8_lossy(&text);
            files.recovery_point_max = Some(text.trim().parse().unwrap_or(0));
            files.log_start_max = files.recovery_point_max.filter(|_| !text.starts_with('+'));
        }
        let mut text = read(KNOWN_SEGMENTS)?.unwrap_or_default();
        if !checkpoint::parse_segments(&text).is_ok_and(|lines| !lines.is_empty()) {
            text = read(PREVIOUS_SEGMENTS)?.unwrap_or(text);
        }
        for (from, to) in checkpoint::parse_leading_segments(&text) {
            match to {
                Some(to) if to == from => files.unreplayed_from = Some(from),
                Some(to) => files.lost_at_leader.push(from..to),
                None if files.bases.last() == Some(&from) => files.ends.push(from),
                None => files.bases.push(from),
            }
        }
        files.bases.sort_unstable();
        files.ends.sort_unstable();
        Ok(files)
    }
}

/// `None` if the bytes are damaged, or of an unknown version.
fn decode_aborts(mut bytes: &[u8]) -> Option<KnownAborts> {
    if bytes.try_get_u32().ok()? != crc32c(bytes) || bytes.try_get_i16().ok()? != 0 {
        return None;
    }
    let (start_offset, end_offset) = (bytes.try_get_i64().ok()?, bytes.try_get_i64().ok()?);
    let mut segments = Vec::new();
    while bytes.has_remaining() {
        segments.push(SegmentAborts {
            base_offset: bytes.try_get_i64().ok()?,
            count: bytes.try_get_u64().ok()?,
            checksum: bytes.try_get_u32().ok()?,
        });
    }
    Some(KnownAborts {
        start_offset,
        end_offset,
        segments,
    })
}

/// Stores the lost offsets in the folder of a log that may be opened without its manifest: as a stray, or after a rollback. Durable
/// on return.
pub(crate) fn write_known_segments(
    disk: &dyn Disk,
    dir: &Path,
    manifest: &LogManifest,
) -> io::Result<()> {
    let lost = manifest.lost.as_slice();
    if lost.is_empty() {
        return Ok(());
    }
    let bases = manifest.segments.iter().map(|segment| segment.base_offset);
    let mut lines: Vec<_> = bases
        .chain(lost.iter().map(|range| range.start))
        .map(|base| (base, None))
        .collect();
    lines.sort_unstable();
    lines.dedup();
    lines.extend(lost.iter().map(|range| (range.start, Some(range.end))));
    lines.extend(
        manifest
            .state
            .unreplayed_from
            .map(|from| (from, Some(from))),
    );
    disk.replace(
        &dir.join(KNOWN_SEGMENTS),
        &checkpoint::format_segments(&lines),
        true,
    )
}
