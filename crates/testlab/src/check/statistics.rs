//! Statistics of a run, with its longest gaps.

use std::collections::{BTreeMap, HashMap};

use super::transactions::{self, TransactionStatistics};
use crate::history::{
    HistoryEvent, HistoryEventKind, HistoryPartition, HistoryValue, OperationPhase,
};

/// The statistics of a run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RunStatistics {
    /// The number of records given to producers.
    pub sent: usize,
    /// The number of acknowledged records.
    pub acked: usize,
    /// The number of records that certainly failed.
    pub failed: usize,
    /// The number of records whose outcome is unknown.
    pub unknown: usize,
    /// The number of records that readers got.
    pub polled: usize,
    /// The number of acknowledged commits of groups.
    pub committed: usize,
    /// The number of responses to requests for committed offsets.
    pub asked: usize,
    /// The numbers of transactions.
    pub transactions: TransactionStatistics,
    /// The longest time without an acknowledgement in a partition with waiting records.
    pub gap_ns: u64,
    /// The partition with that gap.
    pub gap_tp: Option<HistoryPartition>,
    /// The longest time from a record's acknowledgement to its first reader.
    pub lag_ns: u64,
    /// The errors that producers got instead of acknowledgements, with their counts.
    pub errors: BTreeMap<HistoryPartition, usize>,
    /// The faults, with their counts.
    pub faults: BTreeMap<HistoryPartition, usize>,
}

/// Computes the statistics of a history. Gaps are only counted in partitions that are written to all the time.
#[must_use]
pub fn figures(
    history: &[HistoryEvent],
    is_steady: impl Fn(&HistoryPartition) -> bool,
) -> RunStatistics {
    let mut figures = RunStatistics {
        transactions: transactions::figures(history),
        ..RunStatistics::default()
    };
    let mut first_read: HashMap<HistoryValue, u64> = HashMap::new();
    for event in history {
        match &event.what {
            HistoryEventKind::Send { phase, .. } => match phase {
                OperationPhase::Invoke => figures.sent += 1,
                OperationPhase::Ok => figures.acked += 1,
                OperationPhase::Fail => figures.failed += 1,
                OperationPhase::Info => figures.unknown += 1,
            },
            HistoryEventKind::Poll { records, .. } => {
                figures.polled += records.len();
                for observed_record in records {
                    first_read
                        .entry(observed_record.value)
                        .or_insert(event.t_ns);
                }
            }
            HistoryEventKind::Commit {
                phase: OperationPhase::Ok,
                ..
            } => figures.committed += 1,
            HistoryEventKind::Committed {
                phase: OperationPhase::Ok,
                ..
            } => figures.asked += 1,
            HistoryEventKind::Error { text } => {
                *figures
                    .errors
                    .entry(HistoryPartition::clone(text))
                    .or_default() += 1;
            }
            HistoryEventKind::Fault { name, is_over } if !is_over => {
                *figures
                    .faults
                    .entry(HistoryPartition::clone(name))
                    .or_default() += 1;
            }
            _ => {}
        }
    }
    for gap in gaps(history, 0, u64::MAX) {
        if gap.ns > figures.gap_ns && is_steady(&gap.tp) {
            (figures.gap_ns, figures.gap_tp) = (gap.ns, Some(gap.tp));
        }
    }
    for event in history {
        if let HistoryEventKind::Send {
            phase: OperationPhase::Ok,
            value,
            ..
        } = &event.what
            && let Some(read_ns) = first_read.get(value)
        {
            figures.lag_ns = figures.lag_ns.max(read_ns.saturating_sub(event.t_ns));
        }
    }
    figures
}

/// The longest time without an acknowledgement in one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LongestAckGap {
    /// The partition.
    pub tp: HistoryPartition,
    /// The length of the gap.
    pub ns: u64,
}

/// The longest gap of each partition that overlaps this time window. A gap needs a waiting record, so there is none
/// before the first send or after the last acknowledgement.
#[must_use]
pub fn gaps(history: &[HistoryEvent], from_ns: u64, to_ns: u64) -> Vec<LongestAckGap> {
    struct Series {
        last_ns: u64,
        waiting: usize,
        longest_ns: u64,
    }
    let mut all: BTreeMap<HistoryPartition, Series> = BTreeMap::new();
    for event in history {
        let HistoryEventKind::Send { phase, tp, .. } = &event.what else {
            continue;
        };
        let series = all.entry(HistoryPartition::clone(tp)).or_insert(Series {
            last_ns: event.t_ns,
            waiting: 0,
            longest_ns: 0,
        });
        match phase {
            // No other record was waiting, so the gap starts with this one.
            OperationPhase::Invoke => {
                if series.waiting == 0 {
                    series.last_ns = series.last_ns.max(event.t_ns);
                }
                series.waiting += 1;
                continue;
            }
            OperationPhase::Ok | OperationPhase::Info => {
                if event.t_ns >= from_ns && series.last_ns <= to_ns {
                    let ns = event.t_ns.saturating_sub(series.last_ns);
                    series.longest_ns = series.longest_ns.max(ns);
                }
                if *phase == OperationPhase::Ok {
                    series.last_ns = series.last_ns.max(event.t_ns);
                }
            }
            OperationPhase::Fail => {}
        }
        series.waiting = series.waiting.saturating_sub(1);
    }
    let gap = |(tp, series): (HistoryPartition, Series)| LongestAckGap {
        tp,
        ns: series.longest_ns,
    };
    all.into_iter().map(gap).collect()
}

#[cfg(test)]
mod tests {
    use super::super::script::history;
    use super::*;

    #[test]
    fn a_gap_is_counted_from_the_first_unanswered_send() {
        let events = history(
            "send 1 p a\n ok a 0\n wait 500\n send 1 p b\n wait 40\n ok b 1\n send 1 p c\n ok c 2",
        );
        assert_eq!(figures(&events, |_| true).gap_ns, 41_000_000);
        assert_eq!(figures(&events, |_| true).acked, 3);
    }

    #[test]
    fn gaps_outside_the_window_do_not_count() {
        let events = history("send 1 p a\n wait 90\n ok a 0\n send 1 p b\n wait 9\n ok b 1");
        let ns = |from, to| gaps(&events, from, to)[0].ns;
        assert_eq!(ns(0, u64::MAX), 91_000_000);
        assert_eq!(ns(95_000_000, u64::MAX), 10_000_000);
    }
}
