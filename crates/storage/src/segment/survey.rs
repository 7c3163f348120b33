//! Finds all intact batches of a damaged segment, without its indexes. After bytes that are no intact batch, each position is tried.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use protocol::records::{BatchHeader, HEADER_LEN, split_batches, verify_crc};
use types::Offset;

use super::LogSegment;
use crate::disk::DiskFile;
use crate::epochs::LeaderEpochCache;
use crate::error::Error;
use crate::files::names::LogFileKind;

/// A run of batches ends once it has this size, and the file is read in steps of it.
const RUN_BYTES: u64 = 1 << 20;

/// A sector that cannot be read costs this many bytes.
const BLOCK_BYTES: u64 = 4096;

/// Intact batches that follow each other in the file. The offsets include the gaps that compaction has left before them.
#[derive(Clone, Debug)]
struct IntactRun {
    offsets: Range<Offset>,
    positions: Range<u64>,
}

/// The intact parts of a segment's file.
#[derive(Debug)]
pub(crate) struct SegmentSurvey {
    runs: Vec<IntactRun>,
    /// The offset up to which the segment was surveyed.
    end_offset: Offset,
}

/// What a damaged segment has at an offset.
#[derive(Debug)]
pub(crate) enum SurveyedPiece {
    /// All batches from that offset up to the end of the last one.
    Batches(Bytes),
    /// Nothing below this offset.
    Unreadable { until: Offset },
}

impl LogSegment {
    /// Reads from a damaged segment that ends at `end_offset` at the latest. The first call reads the whole file.
    pub(crate) fn read_intact(
        &self,
        offset: Offset,
        end_offset: Offset,
        epochs: &LeaderEpochCache,
    ) -> Result<SurveyedPiece, Error> {
        let failed = |error| Error::io(&self.path(LogFileKind::Log), error);
        let file = self.file().map_err(failed)?;
        let mut reader = TolerantReader {
            file: &*file,
            // An older version of the file, from before a compaction, is longer.
            size_bytes: self.size_bytes().max(file.len().map_err(failed)?),
            window: Bytes::new(),
            position: 0,
        };
        let earlier = self
            .damage
            .survey
            .lock()
            .take()
            .filter(|survey| offset < survey.end_offset);
        let survey = match earlier {
            Some(survey) => survey,
            None => Arc::new(
                self.survey(&mut reader, end_offset, epochs)
                    .map_err(failed)?,
            ),
        };
        let run = survey
            .runs
            .get(survey.runs.partition_point(|run| run.offsets.end <= offset));
        let piece = match run {
            Some(run) if run.offsets.start <= offset => {
                let bytes = reader.read(run.positions.clone()).map_err(failed)?;
                // The next call surveys the file again.
                let changed = || Error::Invalid("a damaged segment has new damage".to_owned());
                SurveyedPiece::Batches(verified_from(&bytes, offset).ok_or_else(changed)?)
            }
            _ => SurveyedPiece::Unreadable {
                until: run.map_or(survey.end_offset, |run| run.offsets.start),
            },
        };
        *self.damage.survey.lock() = Some(survey);
        Ok(piece)
    }

    fn survey(
        &self,
        reader: &mut TolerantReader<'_>,
        end_offset: Offset,
        epochs: &LeaderEpochCache,
    ) -> io::Result<SegmentSurvey> {
        let entry = self.entry();
        let end = entry
            .known_end()
            .map_or(end_offset, |end| end.min(end_offset));
        let mut runs: Vec<IntactRun> = Vec::new();
        let mut position = 0;
        while position + HEADER_LEN as u64 <= reader.size_bytes {
            let (next_offset, next_position) = runs.last().map_or((self.base_offset, 0), |run| {
                (run.offsets.end, run.positions.end)
            });
            let size_bytes = reader.size_bytes;
            let fits = |header: &BatchHeader| {
                (next_offset..end).contains(&header.base_offset)
                    && (0..end - header.base_offset).contains(&header.last_offset_delta.into())
                    && position + header.size_in_bytes() as u64 <= size_bytes
                    && !epochs.contradicts(header)
            };
            let Some(header) = reader.header_at(position)?.filter(fits) else {
                position += 1;
                continue;
            };
            let batch_end = position + header.size_in_bytes() as u64;
            if !verify_crc(&reader.read(position..batch_end)?) {
                position += 1;
                continue;
            }
            // No checksum covers the base offset, so a neighbour has to confirm it.
            let (is_adjacent, gap) = (position == next_position, header.base_offset - next_offset);
            let following = reader
                .header_at(batch_end)?
                .map_or(end, |next| next.base_offset);
            let is_confirmed = if entry.is_contiguous() && is_adjacent {
                gap == 0
            } else {
                (is_adjacent && gap == 0)
                    || following == header.next_offset()
                    || (!entry.is_contiguous()
                        && following > header.next_offset()
                        && batch_end < reader.size_bytes)
            };
            match runs.last_mut() {
                _ if !is_confirmed => {}
                Some(run) if is_adjacent && run.positions.end - run.positions.start < RUN_BYTES => {
                    (run.offsets.end, run.positions.end) = (header.next_offset(), batch_end);
                }
                _ => runs.push(IntactRun {
                    offsets: if is_adjacent {
                        next_offset
                    } else {
                        header.base_offset
                    }..header.next_offset(),
                    positions: position..batch_end,
                }),
            }
            position = batch_end;
        }
        Ok(SegmentSurvey { runs, end_offset })
    }
}

/// The batches that reach `offset`; `None` unless all are intact.
fn verified_from(bytes: &Bytes, offset: Offset) -> Option<Bytes> {
    let mut skipped = 0;
    for batch in split_batches(bytes.clone()) {
        let batch = batch.ok().filter(|batch| batch.check_crc().is_ok())?;
        if batch.header.next_offset() <= offset {
            skipped += batch.bytes.len();
        }
    }
    Some(bytes.slice(skipped..))
}

/// Reads a file in which unreadable blocks, and the bytes beyond its end, count as zeros.
struct TolerantReader<'a> {
    file: &'a dyn DiskFile,
    size_bytes: u64,
    window: Bytes,
    position: u64,
}

impl TolerantReader<'_> {
    fn header_at(&mut self, position: u64) -> io::Result<Option<BatchHeader>> {
        if position + HEADER_LEN as u64 > self.size_bytes {
            return Ok(None);
        }
        Ok(BatchHeader::parse(&self.read(position..position + HEADER_LEN as u64)?).ok())
    }

    fn read(&mut self, range: Range<u64>) -> io::Result<Bytes> {
        let index = |position: u64| usize::try_from(position).unwrap_or(usize::MAX);
        if range.start < self.position || range.end > self.position + self.window.len() as u64 {
            let start = range.start - range.start % BLOCK_BYTES;
            let end = (start + RUN_BYTES).min(self.size_bytes).max(range.end);
            let mut window = vec![0; index(end - start)];
            if self.file.read_at(&mut window, start).is_err() {
                for (block, position) in window
                    .chunks_mut(index(BLOCK_BYTES))
                    .zip((start..).step_by(index(BLOCK_BYTES)))
                {
                    match self.file.read_at(block, position) {
                        Err(error)
                            if error.raw_os_error()
                                != Some(rustix::io::Errno::IO.raw_os_error()) =>
                        {
                            return Err(error);
                        }
                        Err(_) => block.fill(0),
                        Ok(_) => {}
                    }
                }
            }
            (self.window, self.position) = (window.into(), start);
        }
        Ok(self
            .window
            .slice(index(range.start - self.position)..index(range.end - self.position)))
    }
}
