//! Passes the batches of a log to its producers again.

use std::ops::Range;
use std::sync::Arc;

use protocol::records::{Batch, ControlRecord};
use types::Offset;

use crate::producers::{ProducerExpiryFilter, ProducerStateManager};
use crate::segment::LogSegment;
use crate::segment::scan::ScanStopReason;
use crate::{AbortedTransaction, Error};

/// Replays the batches that have offsets in this range. Of records it reads only the headers. `on_aborted` gets each
/// aborted transaction, with the segment of its marker.
pub(super) fn replay(
    segments: &[Arc<LogSegment>],
    offsets: Range<Offset>,
    producers: &mut ProducerStateManager,
    filter: &ProducerExpiryFilter,
    mut on_aborted: impl FnMut(&LogSegment, AbortedTransaction),
) -> Result<(), Error> {
    let first = segments.partition_point(|it| it.base_offset() <= offsets.start);
    for segment in segments.iter().skip(first.saturating_sub(1)) {
        if offsets.is_empty() || segment.base_offset() >= offsets.end {
            break;
        }
        let mut scan = segment.scan_near(offsets.start)?;
        while let Some(scanned) = scan.next().map_err(|stop| segment.corrupt(stop))? {
            let header = &scanned.header;
            if header.base_offset >= offsets.end {
                break;
            }
            if header.next_offset() <= offsets.start {
                continue;
            }
            // The flag in the header may be what is damaged.
            let known = producers.get(header.producer_id);
            let is_transactional = header.is_transactional()
                || known
                    .is_some_and(|it| it.coordinator_epoch >= 0 || it.transaction_start.is_some());
            if !header.is_control() && !is_transactional {
                if header.has_producer() {
                    producers.on_batch(header, header.max_timestamp);
                    producers.filter(header.producer_id, filter);
                }
                continue;
            }
            let bytes = scan.read_batch(&scanned);
            let bytes = bytes.map_err(|e| segment.corrupt(e.into()))?;
            // One flipped bit makes a commit of an abort, or begins a transaction that never ends.
            let batch = Batch::parse(&bytes).and_then(|batch| batch.check_crc().map(|()| batch));
            let batch = batch.map_err(|error| {
                segment.corrupt(ScanStopReason::Bad {
                    position: scanned.position,
                    offset: header.base_offset,
                    reason: error.to_string(),
                })
            })?;
            if !header.is_control() {
                producers.on_batch(header, header.max_timestamp);
            } else if let Ok(Some(ControlRecord::EndTxn(marker))) = batch.control_record()
                && let Some(entry) = producers.on_marker(header, marker, header.max_timestamp)
            {
                on_aborted(segment, entry);
            }
            producers.filter(header.producer_id, filter);
        }
    }
    Ok(())
}
