//! The ledger of every record that was sent, with its outcome. Records of a partition are numbered
//! from 0 without gaps, so a record's number is its index.

use std::collections::BTreeMap;
use std::time::Duration;

use types::{Offset, PartitionIndex};

/// The largest number of records in one ledger.
pub const RECORDS_MAX: usize = 20_000_000;

/// The outcome of sending a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SendOutcome {
    /// The send has not completed yet.
    None,
    /// The record was acknowledged at this time, with this offset (-1 if the broker did not return one).
    Acked {
        /// The record's offset.
        offset: Offset,
        /// When it was acknowledged.
        at: Duration,
    },
    /// The producer gave up. The record may or may not have been written.
    Failed {
        /// When it gave up.
        at: Duration,
    },
}

/// A record that was sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SendLedgerEntry {
    /// When it was sent.
    pub sent: Duration,
    /// The outcome of the send.
    pub send_outcome: SendOutcome,
}

impl SendLedgerEntry {
    /// When it was acknowledged.
    #[must_use]
    pub fn acked_at(&self) -> Option<Duration> {
        match self.send_outcome {
            SendOutcome::Acked { at, .. } => Some(at),
            _ => None,
        }
    }
}

/// The records of one partition, by sequence number.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PartitionSendLedger {
    /// The end offset of the log before the first record.
    pub start_offset: Offset,
    /// The records.
    pub entries: Vec<SendLedgerEntry>,
}

impl PartitionSendLedger {
    /// The sequence number of the next record.
    #[must_use]
    pub fn next_sequence(&self) -> u64 {
        self.entries.len() as u64
    }

    /// The times of all acknowledgements, in order.
    #[must_use]
    pub fn ack_times(&self) -> Vec<Duration> {
        let mut times: Vec<_> = self
            .entries
            .iter()
            .filter_map(SendLedgerEntry::acked_at)
            .collect();
        times.sort_unstable();
        times
    }

    /// The number of acknowledged records.
    #[must_use]
    pub fn acked_count(&self) -> u64 {
        self.entries
            .iter()
            .filter(|entry| entry.acked_at().is_some())
            .count() as u64
    }

    /// The sequence numbers of acknowledged records, as ranges with both ends inclusive.
    #[must_use]
    pub fn acked_ranges(&self) -> Vec<(u64, u64)> {
        let mut ranges: Vec<(u64, u64)> = Vec::new();
        for (sequence, entry) in (0..).zip(&self.entries) {
            if entry.acked_at().is_none() {
                continue;
            }
            match ranges.last_mut() {
                Some((_, last)) if *last + 1 == sequence => *last = sequence,
                _ => ranges.push((sequence, sequence)),
            }
        }
        ranges
    }
}

/// The ledgers of all partitions.
pub type SendLedger = BTreeMap<PartitionIndex, PartitionSendLedger>;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acknowledged_numbers_become_ranges() {
        let acked = SendOutcome::Acked {
            offset: 7,
            at: Duration::ZERO,
        };
        let failed = SendOutcome::Failed { at: Duration::ZERO };
        let send_outcomes = [acked, acked, failed, acked, SendOutcome::None, acked];
        let entries = send_outcomes.map(|send_outcome| SendLedgerEntry {
            sent: Duration::ZERO,
            send_outcome,
        });
        let ledger = PartitionSendLedger {
            start_offset: 0,
            entries: entries.into(),
        };
        assert_eq!(ledger.acked_ranges(), [(0, 1), (3, 3), (5, 5)]);
        assert_eq!(ledger.acked_count(), 4);
    }
}
