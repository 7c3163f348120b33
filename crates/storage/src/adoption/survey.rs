//! Reads one log from its first byte to its last, and changes nothing.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use protocol::records::{BatchHeader, CompressionLevels};
use types::{LeaderEpoch, Offset, TimestampMs, TopicId};

use super::batches::{BatchFile, BatchFileError, FoundBatch};
use super::directory::KafkaShutdown;
use crate::Error;
use crate::disk::Disk;
use crate::files::names::{self, LogFileKind};
use crate::log::read_topic_id;

/// What a log has.
#[derive(Debug, Default)]
pub struct LogSurvey {
    /// Its folder.
    pub path: PathBuf,
    /// `None` in a folder that is older than topic ids.
    pub topic_id: Option<TopicId>,
    /// Where its first segment begins.
    pub first_offset: Offset,
    /// The offset that its next record would get.
    pub end_offset: Offset,
    /// Records in its segments, aborted ones included, and markers not.
    pub record_count: u64,
    /// The size of its segments.
    pub size_bytes: u64,
    /// Bytes behind the last whole batch, which a crash has left.
    pub torn_bytes: u64,
    pub(super) segments: Vec<SegmentSurvey>,
}

#[derive(Debug)]
pub(super) struct SegmentSurvey {
    pub(super) base_offset: Offset,
    pub(super) modified_ms: TimestampMs,
    /// The latest leader epoch in the segments before it.
    pub(super) epoch_before: LeaderEpoch,
    /// The levels that `upgraded_bytes` was computed with, and that the conversion has to use.
    pub(super) levels: CompressionLevels,
    /// Where its last batch ends in the file.
    pub(super) whole_bytes: u64,
    /// The size of its batches in format v2.
    pub(super) upgraded_bytes: u64,
    pub(super) has_old: bool,
}

impl LogSurvey {
    /// For each segment with messages in the formats v0 or v1: its size, and that after its conversion.
    pub fn old_segments(&self) -> impl Iterator<Item = (u64, u64)> {
        let old = self.segments.iter().filter(|it| it.has_old);
        old.map(|it| (it.whole_bytes, it.upgraded_bytes))
    }

    /// How much larger the conversion makes the log.
    #[must_use]
    pub fn growth_bytes(&self) -> u64 {
        self.old_segments()
            .map(|(now, then)| then.saturating_sub(now))
            .sum()
    }
}

/// Reads the log in that folder, and gives `act` each batch. Records below `recovery_point` were durable when Kafka ended.
/// Compressed messages of the old formats are converted at `levels`.
///
/// # Errors
/// The disk's; [`Error::Corrupt`] for damage that the way in which Kafka has ended does not explain; [`Error::Refused`] if
/// Kafka has not finished a compaction.
pub fn survey_log(
    disk: &Arc<dyn Disk>,
    path: &Path,
    ending: KafkaShutdown,
    recovery_point: Offset,
    levels: CompressionLevels,
    act: &mut dyn FnMut(&FoundBatch),
) -> Result<LogSurvey, Error> {
    let entries = disk.list(path).map_err(|e| Error::io(path, e))?;
    if entries.iter().any(|it| it.name.ends_with(names::SWAP)) {
        return Err(Error::Refused {
            path: path.to_owned(),
            reason: "Kafka stopped in the middle of a compaction".to_owned(),
        });
    }
    let segments = entries.iter().filter_map(|entry| {
        let (base, kind) = names::parse(&entry.name)?;
        (kind == LogFileKind::Log).then_some((base, entry))
    });
    let segments: Vec<_> = segments.collect();
    let mut log = LogSurvey {
        path: path.to_owned(),
        topic_id: read_topic_id(disk, path)?,
        first_offset: segments.first().map_or(0, |(base, _)| *base),
        ..LogSurvey::default()
    };
    let mut epoch = LeaderEpoch(0);
    for (i, (base_offset, entry)) in segments.iter().enumerate() {
        let next_base = segments.get(i + 1).map(|(base, _)| *base);
        let mut file = BatchFile::open(&**disk, &path.join(&entry.name))?;
        file.epoch = epoch;
        file.levels = levels;
        let mut segment = SegmentSurvey {
            base_offset: *base_offset,
            modified_ms: entry.modified_ms,
            epoch_before: epoch,
            levels,
            whole_bytes: 0,
            upgraded_bytes: 0,
            has_old: false,
        };
        match log.read_segment(&mut file, &mut segment, next_base, act) {
            Ok(()) => {}
            Err(BatchFileError::Disk(error)) => return Err(error),
            Err(BatchFileError::Damage(damage))
                if next_base.is_none()
                    && log.end_offset >= recovery_point
                    && ending.explains(&damage) =>
            {
                log.torn_bytes = entry.size_bytes.saturating_sub(file.position());
            }
            Err(BatchFileError::Damage(damage)) => {
                return Err(file.corrupt(log.end_offset, damage.to_string()));
            }
        }
        epoch = file.epoch;
        log.size_bytes += segment.whole_bytes;
        log.segments.push(segment);
    }
    if log.end_offset < recovery_point {
        return Err(Error::Corrupt {
            path: path.to_owned(),
            position: 0,
            offset: log.end_offset,
            reason: format!("the log was durable up to offset {recovery_point}"),
        });
    }
    Ok(log)
}

impl LogSurvey {
    fn read_segment(
        &mut self,
        file: &mut BatchFile,
        segment: &mut SegmentSurvey,
        next_base: Option<Offset>,
        act: &mut dyn FnMut(&FoundBatch),
    ) -> Result<(), BatchFileError> {
        self.end_offset = segment.base_offset;
        while let Some(found) = file.read()? {
            let header = &found.batch.header;
            segment.has_old |= found.is_old;
            // A conversion that was interrupted has moved the rest into segments of its own.
            if segment.has_old && next_base == Some(header.base_offset) {
                break;
            }
            if !self.continues_with(header, segment.base_offset, next_base) {
                let (base, last) = (header.base_offset, header.last_offset());
                let reason = format!("offsets {base} to {last} do not continue the log");
                return Err(BatchFileError::Disk(file.corrupt(self.end_offset, reason)));
            }
            self.end_offset = header.next_offset();
            if !header.is_control() {
                self.record_count += u64::try_from(header.record_count).unwrap_or(0);
            }
            segment.whole_bytes = file.position();
            segment.upgraded_bytes += found.batch.bytes.len() as u64;
            act(&found);
        }
        Ok(())
    }

    /// No checksum covers the offset of a batch.
    fn continues_with(&self, header: &BatchHeader, base: Offset, next: Option<Offset>) -> bool {
        header.base_offset >= self.end_offset
            && header.last_offset_delta >= 0
            && header.last_offset() - base <= i64::from(i32::MAX)
            && next.is_none_or(|next| header.last_offset() < next)
    }
}
