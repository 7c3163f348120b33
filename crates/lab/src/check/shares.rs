//! Checks the history of a share group that consumes numbered records.
//!
//! Two guarantees are checked: every record that was acknowledged to the producer is delivered until a member accepts
//! it, and a record is never delivered after the leader has confirmed that it was accepted.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;
use types::PartitionIndex;

use crate::ledger::SendLedger;

/// The largest number of violations that are described.
const SAMPLES_MAX: usize = 10;

/// A numbered record: its partition and its sequence number.
pub type NumberedRecordKey = (PartitionIndex, u64);

/// What happened to one record.
#[derive(Debug, Default)]
struct RecordDeliveries {
    count: u64,
    released_count: u64,
    /// When the latest fetch that returned the record was sent. The arrival would prove nothing, because the response
    /// of one member can be overtaken by a later delivery to another.
    last_requested_at: Duration,
    /// When a member first learned that the record was accepted.
    confirmed_at: Option<Duration>,
}

impl RecordDeliveries {
    /// Whether a member has sent an accept. A failed one may have taken effect, too.
    fn has_accept(&self) -> bool {
        self.count > self.released_count
    }
}

/// The deliveries and acknowledgements of all members of a share group.
#[derive(Debug, Default)]
pub struct ShareHistory {
    records: BTreeMap<NumberedRecordKey, RecordDeliveries>,
    delivery_count: u64,
}

/// The result of checking a [`ShareHistory`].
#[derive(Debug, Default, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ShareVerdict {
    /// Records whose accept was confirmed.
    pub accepted: u64,
    /// Records whose accept failed, and that were not delivered again: the response was lost.
    pub unconfirmed: u64,
    /// Deliveries that the members released on purpose.
    pub released: u64,
    /// Deliveries that repeated an earlier one whose accept had not been confirmed. At-least-once delivery allows them.
    pub delivered_again: u64,
    /// Records that were delivered after their accept had been confirmed. A violation.
    pub delivered_after_accept: u64,
    /// Acknowledged records that were never delivered, or not again after a release. A violation.
    pub lost: u64,
    /// The longest time between two confirmed accepts of one partition.
    pub longest_pause_ms: f64,
    /// Descriptions of the first violations.
    pub samples: Vec<String>,
}

impl ShareVerdict {
    /// Whether both guarantees held.
    #[must_use]
    pub fn is_clean(&self) -> bool {
        self.lost == 0 && self.delivered_after_accept == 0
    }

    fn describe(&mut self, (partition, sequence): NumberedRecordKey, what: &str) {
        if self.samples.len() < SAMPLES_MAX {
            self.samples
                .push(format!("record {sequence} of partition {partition} {what}"));
        }
    }
}

impl ShareHistory {
    /// Notes a delivery, which the member is about to release or else to accept.
    pub fn on_delivery(
        &mut self,
        key: NumberedRecordKey,
        requested_at: Duration,
        is_released: bool,
    ) {
        let record = self.records.entry(key).or_default();
        record.count += 1;
        record.released_count += u64::from(is_released);
        record.last_requested_at = record.last_requested_at.max(requested_at);
        self.delivery_count += 1;
    }

    /// Notes that a leader has confirmed an accept.
    pub fn on_confirmation(&mut self, key: NumberedRecordKey, at: Duration) {
        let record = self.records.entry(key).or_default();
        record.confirmed_at.get_or_insert(at);
    }

    /// The number of deliveries so far.
    #[must_use]
    pub fn delivery_count(&self) -> u64 {
        self.delivery_count
    }

    /// The records that were acknowledged to the producer, and that no member has tried to accept.
    pub fn outstanding<'a>(
        &'a self,
        ledger: &'a SendLedger,
    ) -> impl Iterator<Item = NumberedRecordKey> + 'a {
        let acknowledged = ledger.iter().flat_map(|(partition, sent)| {
            let ranges = sent.acked_ranges().into_iter();
            ranges
                .flat_map(|(first, last)| first..=last)
                .map(|sequence| (*partition, sequence))
        });
        acknowledged.filter(|key| {
            !self
                .records
                .get(key)
                .is_some_and(RecordDeliveries::has_accept)
        })
    }

    /// Checks the history against the producer's ledger.
    #[must_use]
    pub fn judge(&self, ledger: &SendLedger) -> ShareVerdict {
        let mut verdict = ShareVerdict::default();
        let mut confirmations: BTreeMap<PartitionIndex, Vec<Duration>> = BTreeMap::new();
        for (key, record) in &self.records {
            verdict.released += record.released_count;
            let repeated_count = (record.count - record.released_count).saturating_sub(1);
            let Some(confirmed_at) = record.confirmed_at else {
                verdict.unconfirmed += u64::from(record.has_accept());
                verdict.delivered_again += repeated_count;
                continue;
            };
            verdict.accepted += 1;
            confirmations.entry(key.0).or_default().push(confirmed_at);
            if record.last_requested_at > confirmed_at {
                verdict.delivered_after_accept += 1;
                verdict.describe(*key, "was delivered after its accept had been confirmed");
            } else {
                verdict.delivered_again += repeated_count;
            }
        }
        for key in self.outstanding(ledger) {
            verdict.lost += 1;
            if self.records.contains_key(&key) {
                verdict.describe(key, "was released and never delivered again");
            } else {
                verdict.describe(key, "was never delivered to the share group");
            }
        }
        let pauses = confirmations.into_values().filter_map(|mut times| {
            times.sort_unstable();
            times.windows(2).map(|pair| pair[1] - pair[0]).max()
        });
        verdict.longest_pause_ms = pauses.max().unwrap_or_default().as_secs_f64() * 1000.0;
        verdict
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::{PartitionSendLedger, SendLedgerEntry, SendOutcome};

    const fn at(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    /// Partition 0 with this many acknowledged records, and then one whose send failed.
    fn ledger(count: i64) -> SendLedger {
        let acked = (0..count).map(|offset| SendOutcome::Acked { offset, at: at(0) });
        let outcomes = acked.chain([SendOutcome::Failed { at: at(0) }]);
        let entries = outcomes.map(|send_outcome| SendLedgerEntry {
            sent: at(0),
            send_outcome,
        });
        let sent = PartitionSendLedger {
            start_offset: 0,
            entries: entries.collect(),
        };
        SendLedger::from([(0, sent)])
    }

    #[test]
    fn redeliveries_before_the_confirmation_and_lost_responses_are_allowed() {
        let mut history = ShareHistory::default();
        history.on_delivery((0, 0), at(1), false);
        history.on_confirmation((0, 0), at(10));
        // Requested before the confirmation, and received after it.
        history.on_delivery((0, 0), at(2), false);
        history.on_delivery((0, 1), at(11), true);
        history.on_delivery((0, 1), at(12), false);
        history.on_confirmation((0, 1), at(510));
        history.on_delivery((0, 2), at(600), false);
        let expected = ShareVerdict {
            accepted: 2,
            unconfirmed: 1,
            released: 1,
            delivered_again: 1,
            longest_pause_ms: 500.0,
            ..ShareVerdict::default()
        };
        assert_eq!(history.judge(&ledger(3)), expected);
    }

    #[test]
    fn a_delivery_after_a_confirmed_accept_is_a_violation() {
        let mut history = ShareHistory::default();
        for requested_at in [1, 20] {
            history.on_delivery((0, 0), at(requested_at), false);
            history.on_confirmation((0, 0), at(requested_at + 1));
        }
        let verdict = history.judge(&ledger(1));
        assert_eq!(
            (verdict.delivered_after_accept, verdict.is_clean()),
            (1, false)
        );
    }

    #[test]
    fn a_record_is_lost_if_it_never_comes_or_does_not_come_back() {
        let mut history = ShareHistory::default();
        history.on_delivery((0, 1), at(1), true);
        let verdict = history.judge(&ledger(2));
        assert_eq!(
            (verdict.lost, verdict.samples.len(), verdict.is_clean()),
            (2, 2, false)
        );
    }
}
