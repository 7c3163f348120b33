//! Keeps batches without records out of consumers' fetches (ADR 42).
//!
//! Logs need them for leader epochs, producers and gaps. Kafka rarely serves one, and clients crash, spin or stop
//! committing at them. So they become gaps in the offsets, and a commit marker ends a gap that no record follows.

use net::server::ClientLibrary;
use protocol::records::{BatchHeader, EndTxnMarker, Outcome, patched_prefix};
use protocol::{RecordSet, mirror_batch};
use types::{Offset, ProducerEpoch, ProducerId};

use super::read::{FetchReadParams, FetchedRecords};

/// The version of kafka-go's `Reader` and `Conn`. They open no fetch session, unlike the clients of that version that
/// expose a position beyond their last record.
const KAFKA_GO_VERSION: i16 = 10;
/// No cluster assigns this ID, so the marker ends no real transaction.
const MARKER_PRODUCER: ProducerId = ProducerId(i64::MAX);

/// What a client gets in place of the empty batches at the end of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EmptyBatchPolicy {
    /// The batches themselves, here and everywhere else. Mirrors and audits read their headers.
    Stored,
    /// A commit marker at the last offset.
    Marker,
    /// A marker only where the source of a mirror has one, because kafka-go delivers markers as records. Otherwise the
    /// log seems to end before the gap.
    SourceMarker,
}

impl EmptyBatchPolicy {
    pub(super) fn of(library: ClientLibrary, version: i16, session_epoch: i32) -> Self {
        if library == ClientLibrary::Raudal {
            Self::Stored
        } else if version == KAFKA_GO_VERSION && session_epoch < 0 {
            Self::SourceMarker
        } else {
            Self::Marker
        }
    }

    /// Returns whether the read has found nothing but empty batches, and has to continue after them.
    pub(super) fn apply(
        self,
        found: &mut FetchedRecords,
        read: FetchReadParams,
        log_end_offset: Offset,
    ) -> bool {
        if self == Self::Stored || !found.may_have_empty_batch {
            return false;
        }
        let (records_end, Some(last)) = remove_empty(&mut found.records) else {
            return false;
        };
        if last.next_offset() < read.up_to {
            return found.records.is_empty();
        }
        // The leader's filler before a mirrored batch has the same header, but never ends the log.
        let is_source_marker =
            mirror_batch::replaces_marker(&last) && last.next_offset() == log_end_offset;
        if self == Self::Marker || is_source_marker {
            push_marker(&mut found.records, &last);
        } else {
            found.apparent_end = Some(records_end.unwrap_or(read.offset));
        }
        false
    }
}

/// Returns the offset after the last remaining batch, and the last batch if it was removed.
fn remove_empty(records: &mut RecordSet) -> (Option<Offset>, Option<BatchHeader>) {
    let bytes = std::mem::take(records).to_bytes();
    let (mut kept_from, mut position) = (0, 0);
    let (mut records_end, mut last_removed) = (None, None);
    while let Some(Ok(header)) = bytes.get(position..).map(BatchHeader::parse) {
        let end = position + header.size_in_bytes();
        if header.is_empty() {
            records.push(bytes.slice(kept_from..position));
            (kept_from, last_removed) = (end, Some(header));
        } else {
            (records_end, last_removed) = (Some(header.next_offset()), None);
        }
        position = end;
    }
    records.push(bytes.slice(kept_from..));
    (records_end, last_removed)
}

fn push_marker(records: &mut RecordSet, empty: &BatchHeader) {
    let commit = EndTxnMarker {
        outcome: Outcome::Commit,
        coordinator_epoch: 0,
    };
    let marker = commit.to_batch(MARKER_PRODUCER, ProducerEpoch(0), empty.max_timestamp);
    let marker = marker.expect("a marker is small and uncompressed");
    let (offset, epoch) = (empty.last_offset(), empty.partition_leader_epoch);
    let prefix = patched_prefix(&marker.header, offset, epoch);
    records.push([&prefix, &marker.bytes[prefix.len()..]].concat().into());
}
