//! Computes a drill's statistics from its ledger: gaps between acknowledgements, latencies before,
//! during and after the fault, and the events of the timeline. Pure.

use std::collections::BTreeMap;
use std::time::Duration;

use hdrhistogram::Histogram;
use serde::Serialize;
use types::PartitionIndex;

use super::event::{DrillEvent, DrillEventKind};
use crate::ledger::{PartitionSendLedger, SendLedger};
use crate::load::numbered::{DeliveredRecord, LiveReads};

/// Latencies up to ten minutes, with three significant digits.
const LATENCY_US_MAX: u64 = 600_000_000;
/// The largest number of bars in the chart.
const BUCKETS_MAX: u32 = 600;
/// A gap counts as caused by a fault if it is at most this far from the leader change, or from the fault if there is none.
const GAP_WITHIN: Duration = Duration::from_millis(500);
const BUCKET_MIN: Duration = Duration::from_millis(100);

/// A fault that was injected into one node.
#[derive(Debug, Clone)]
pub struct InjectedFault {
    /// The node.
    pub node: i32,
    /// The kind of fault in one word, such as `killed` or `paused`.
    pub how: &'static str,
    /// When the fault was injected.
    pub at: Duration,
    /// When the node was started again.
    pub restored_at: Option<Duration>,
}

/// A time without an acknowledgement, or without a record for the reader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DrillGap {
    /// When it began.
    pub start: Duration,
    /// When it ended, or when the drill ended if it is still open.
    pub end: Duration,
    /// Whether the gap was still open when the drill ended.
    pub is_open: bool,
}

impl DrillGap {
    /// The length of the gap.
    #[must_use]
    pub fn length(&self) -> Duration {
        self.end.saturating_sub(self.start)
    }
}

/// A gap that is attributed to a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FaultGap {
    /// The gap.
    pub gap: DrillGap,
    /// Whether the partition lost its leader. Otherwise the gap is due to a failed follower, or is an ordinary one.
    pub is_at_leader_change: bool,
}

impl FaultGap {
    /// The key by which the failover gap is selected: a gap at a leader change outranks a longer one without.
    #[must_use]
    pub fn rank(&self) -> (bool, Duration) {
        (self.is_at_leader_change, self.gap.length())
    }
}

/// The statistics of one partition.
#[derive(Debug, Clone)]
pub struct PartitionStatistics {
    /// The partition.
    pub partition: PartitionIndex,
    /// The leader before the first fault, or -1 for none.
    pub leader_before: i32,
    /// The last known leader, or -1 for none.
    pub leader_after: i32,
    /// Whether a fault was injected into its leader.
    pub is_struck: bool,
    /// When a new leader was seen after the first fault.
    pub new_leader_at: Option<Duration>,
    /// Records that were sent.
    pub sent: u64,
    /// Those that were acknowledged.
    pub acked: u64,
    /// The longest gap at a leader change, or at a fault if the leader stayed.
    pub failover_gap: Option<FaultGap>,
    /// The longest gap that ended after the first fault.
    pub longest_gap: Option<DrillGap>,
    /// The longest such gap for the reader.
    pub longest_read_gap: Option<DrillGap>,
}

/// Percentiles in milliseconds.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LatencyPercentiles {
    /// The number of samples.
    pub count: u64,
    /// The median.
    pub p50: f64,
    /// The 99th percentile.
    pub p99: f64,
    /// The maximum.
    pub max: f64,
}

/// Latencies before, during and after a fault.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PhaseLatencies {
    /// Until the first fault.
    pub before: LatencyPercentiles,
    /// Until all partitions acknowledged again.
    pub during: LatencyPercentiles,
    /// After that.
    pub after: LatencyPercentiles,
}

/// A bar of the chart.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ChartBucket {
    /// When it begins, in milliseconds.
    pub at_ms: f64,
    /// Records sent in it.
    pub sent: u64,
    /// Records acknowledged in it.
    pub acked: u64,
    /// Records read in it.
    pub read: u64,
}

/// The statistics and the timeline of a drill.
#[derive(Debug, Clone)]
pub struct DrillAnalysis {
    /// The statistics of each partition.
    pub partitions: Vec<PartitionStatistics>,
    /// All events, in order of time.
    pub timeline: Vec<DrillEvent>,
    /// When all partitions acknowledged records again.
    pub recovered_at: Option<Duration>,
    /// Times from sending a record to its acknowledgement.
    pub acks: PhaseLatencies,
    /// Times from sending a record to its arrival at the reader.
    pub reads: PhaseLatencies,
    /// The chart.
    pub buckets: Vec<ChartBucket>,
}

/// The input of the analysis.
#[derive(Debug)]
pub struct DrillRecording<'a> {
    /// What was sent and acknowledged.
    pub ledger: &'a SendLedger,
    /// What was read meanwhile.
    pub live: &'a LiveReads,
    /// What was observed of the cluster.
    pub events: Vec<DrillEvent>,
    /// The producer's errors.
    pub troubles: &'a [(Duration, String)],
    /// The injected faults, in order.
    pub injected_faults: &'a [InjectedFault],
    /// The leaders before the first fault.
    pub leaders: &'a BTreeMap<PartitionIndex, i32>,
    /// When the last record was sent.
    pub ended: Duration,
}

impl DrillRecording<'_> {
    /// Computes all figures.
    #[must_use]
    pub fn analyse(mut self) -> DrillAnalysis {
        self.events.sort_by_key(|event| event.at);
        let first_fault = self
            .injected_faults
            .first()
            .map(|injected_fault| injected_fault.at);
        let partitions: Vec<_> = self
            .ledger
            .iter()
            .map(|(partition, ledger)| self.figures(*partition, ledger, first_fault))
            .collect();
        let recovered_at = self.recovered_at();
        let window = first_fault.zip(recovered_at);
        let acks = phases(self.ledger.values().flat_map(acked), window);
        let reads = phases(
            self.live.by_partition.values().flat_map(|all| read(all)),
            window,
        );
        let buckets = self.buckets();
        DrillAnalysis {
            timeline: self.timeline(&partitions),
            partitions,
            recovered_at,
            acks,
            reads,
            buckets,
        }
    }

    /// When the faulty node lost the leadership of the partition. It may serve writes until then, as with a corrupt log.
    fn leader_change(&self, partition: PartitionIndex, fault: &InjectedFault) -> Option<Duration> {
        let during = fault.at..=fault.restored_at.unwrap_or(Duration::MAX);
        self.events.iter().find_map(|event| match event.what {
            DrillEventKind::Leader {
                partition: changed,
                from,
                ..
            } if changed == partition && from == fault.node && during.contains(&event.at) => {
                Some(event.at)
            }
            _ => None,
        })
    }

    /// The producer's first error since a fault.
    fn first_error(&self, fault: &InjectedFault) -> Option<&(Duration, String)> {
        self.troubles.iter().filter(|(at, _)| *at >= fault.at).min()
    }

    /// For each fault, the longest gap of a partition around its leader change, or around the fault if the leader stayed.
    fn fault_gaps(&self, partition: PartitionIndex, ledger: &PartitionSendLedger) -> Vec<FaultGap> {
        let gaps = gaps(&ledger.ack_times(), self.ended);
        let longest_gap_of = |fault: &InjectedFault| {
            let changed_at = self.leader_change(partition, fault);
            let at = changed_at.unwrap_or(fault.at);
            // An earlier error shows that the failover had begun before the drill's poll saw the new leader.
            let first_error = self.first_error(fault).map_or(at, |(at, _)| *at);
            let from = at.saturating_sub(GAP_WITHIN).min(first_error).max(fault.at);
            let near = gaps.iter().copied();
            let near = near.filter(|gap| gap.end >= from && gap.start <= at + GAP_WITHIN);
            Some(FaultGap {
                gap: near.max_by_key(DrillGap::length)?,
                is_at_leader_change: changed_at.is_some(),
            })
        };
        self.injected_faults
            .iter()
            .filter_map(longest_gap_of)
            .collect()
    }

    /// When the last gap caused by a fault ended.
    fn recovered_at(&self) -> Option<Duration> {
        let all: Vec<FaultGap> = self
            .ledger
            .iter()
            .flat_map(|(partition, ledger)| self.fault_gaps(*partition, ledger))
            .collect();
        // Unaffected partitions have short gaps, too: the times between two acknowledgements. So without a leader change,
        // only gaps of at least half the length of the longest one count.
        let longest = all.iter().map(|found| found.gap.length()).max()?;
        all.iter()
            .filter(|found| found.is_at_leader_change || found.gap.length() >= longest / 2)
            .map(|found| found.gap.end)
            .max()
    }

    fn figures(
        &self,
        partition: PartitionIndex,
        ledger: &PartitionSendLedger,
        first_fault: Option<Duration>,
    ) -> PartitionStatistics {
        let leader_before = self.leaders.get(&partition).copied().unwrap_or(-1);
        let changes = self.events.iter().filter_map(|event| match &event.what {
            DrillEventKind::Leader {
                partition: p, to, ..
            } if *p == partition && *to >= 0 => Some((event.at, *to)),
            _ => None,
        });
        let changes: Vec<_> = changes.collect();
        let from = first_fault.unwrap_or_default();
        let new_leader = changes
            .iter()
            .find(|(at, to)| *at >= from && *to != leader_before);
        let delivered = self.live.by_partition.get(&partition);
        let reads = delivered.map(|all| all.iter().map(|it| it.at).collect::<Vec<_>>());
        let is_struck = self
            .injected_faults
            .iter()
            .any(|injected_fault| injected_fault.node == leader_before);
        PartitionStatistics {
            partition,
            leader_before,
            leader_after: changes.last().map_or(leader_before, |(_, to)| *to),
            is_struck,
            new_leader_at: new_leader.map(|(at, _)| *at),
            sent: ledger.next_sequence(),
            acked: ledger.acked_count(),
            failover_gap: self
                .fault_gaps(partition, ledger)
                .into_iter()
                .max_by_key(FaultGap::rank),
            longest_gap: longest_gap(&ledger.ack_times(), from, self.ended),
            longest_read_gap: longest_gap(&reads.unwrap_or_default(), from, self.ended),
        }
    }

    /// All events: those that were observed, and those that follow from the figures.
    fn timeline(&self, partitions: &[PartitionStatistics]) -> Vec<DrillEvent> {
        let mut all = self.events.clone();
        let errors = self.live.errors.iter();
        all.extend(errors.map(|(at, text)| DrillEvent {
            at: *at,
            what: DrillEventKind::Reader { text: text.clone() },
        }));
        for injected_fault in self.injected_faults {
            if let Some((at, text)) = self.first_error(injected_fault) {
                let what = DrillEventKind::FirstError { text: text.clone() };
                let event = DrillEvent { at: *at, what };
                if !all.contains(&event) {
                    all.push(event);
                }
            }
        }
        let gap = failover(partitions).map(|(figures, found)| (figures.partition, found.gap));
        let gap = gap.or_else(|| longest(partitions, |it| it.longest_gap));
        if let Some((partition, gap)) = gap {
            all.push(DrillEvent {
                at: gap.start,
                what: DrillEventKind::LastAck { partition },
            });
            if !gap.is_open {
                all.push(DrillEvent {
                    at: gap.end,
                    what: DrillEventKind::FirstAck { partition },
                });
            }
        }
        all.sort_by_key(|event| event.at);
        all
    }

    fn buckets(&self) -> Vec<ChartBucket> {
        let last_ack = self
            .ledger
            .values()
            .flat_map(|ledger| {
                ledger
                    .entries
                    .iter()
                    .filter_map(crate::ledger::SendLedgerEntry::acked_at)
            })
            .max();
        let total = self.ended.max(last_ack.unwrap_or_default());
        let width = BUCKET_MIN.max(total / BUCKETS_MAX);
        let place = |at: Duration| usize::try_from(at.as_micros() / width.as_micros()).unwrap_or(0);
        let mut buckets = vec![ChartBucket::default(); place(total) + 1];
        for (i, bucket) in (0u32..).zip(&mut buckets) {
            bucket.at_ms = ms(width * i);
        }
        for entry in self.ledger.values().flat_map(|ledger| &ledger.entries) {
            if let Some(bucket) = buckets.get_mut(place(entry.sent)) {
                bucket.sent += 1;
            }
            let acked = entry.acked_at().map(place);
            if let Some(bucket) = acked.and_then(|index| buckets.get_mut(index)) {
                bucket.acked += 1;
            }
        }
        for delivered in self.live.by_partition.values().flatten() {
            if let Some(bucket) = buckets.get_mut(place(delivered.at)) {
                bucket.read += 1;
            }
        }
        buckets
    }
}

/// The failover gap of the whole drill, and its partition.
#[must_use]
pub fn failover(partitions: &[PartitionStatistics]) -> Option<(&PartitionStatistics, FaultGap)> {
    partitions
        .iter()
        .filter_map(|figures| Some((figures, figures.failover_gap?)))
        .max_by_key(|(_, found)| found.rank())
}

/// The longest gap that `of` selects, and its partition.
#[must_use]
pub fn longest(
    partitions: &[PartitionStatistics],
    of: impl Fn(&PartitionStatistics) -> Option<DrillGap>,
) -> Option<(PartitionIndex, DrillGap)> {
    let gaps = partitions
        .iter()
        .filter_map(|it| Some((it.partition, of(it)?)));
    gaps.max_by_key(|(_, gap)| gap.length())
}

/// Milliseconds with their fraction.
#[must_use]
pub fn ms(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1000.0
}

/// The longest gap that ends at or after `from`.
fn longest_gap(times: &[Duration], from: Duration, until: Duration) -> Option<DrillGap> {
    let gaps = gaps(times, until).into_iter();
    gaps.filter(|gap| gap.end >= from)
        .max_by_key(DrillGap::length)
}

/// The gaps between times. The last gap is open and lasts until `until`.
fn gaps(times: &[Duration], until: Duration) -> Vec<DrillGap> {
    let mut times = times.to_vec();
    times.sort_unstable();
    let closed = times.windows(2).map(|pair| DrillGap {
        start: pair[0],
        end: pair[1],
        is_open: false,
    });
    let last = times.last().copied().filter(|last| *last < until);
    let open = last.map(|start| DrillGap {
        start,
        end: until,
        is_open: true,
    });
    closed.chain(open).collect()
}

/// When a record was sent, and when it was acknowledged or read.
type Span = (Duration, Duration);

fn acked(ledger: &PartitionSendLedger) -> impl Iterator<Item = Span> {
    let entries = ledger.entries.iter();
    entries.filter_map(|entry| Some((entry.sent, entry.acked_at()?)))
}

fn read(delivered: &[DeliveredRecord]) -> impl Iterator<Item = Span> {
    delivered.iter().map(|it| (it.sent, it.at))
}

fn phases(
    spans: impl Iterator<Item = Span>,
    window: Option<(Duration, Duration)>,
) -> PhaseLatencies {
    let (mut before, mut during, mut after) = (histogram(), histogram(), histogram());
    for (sent, answered) in spans {
        let histogram = match window {
            Some((fault, _)) if answered < fault => &mut before,
            Some((_, recovered)) if sent <= recovered => &mut during,
            Some(_) => &mut after,
            None => &mut before,
        };
        let micros = answered.saturating_sub(sent).as_micros();
        let micros = u64::try_from(micros).unwrap_or(LATENCY_US_MAX);
        if let Some(histogram) = histogram {
            histogram.saturating_record(micros.clamp(1, LATENCY_US_MAX));
        }
    }
    PhaseLatencies {
        before: latency(before),
        during: latency(during),
        after: latency(after),
    }
}

fn histogram() -> Option<Histogram<u64>> {
    Histogram::new_with_bounds(1, LATENCY_US_MAX, 3).ok()
}

#[expect(clippy::cast_precision_loss, reason = "milliseconds for people")]
fn latency(histogram: Option<Histogram<u64>>) -> LatencyPercentiles {
    let Some(histogram) = histogram.filter(|histogram| !histogram.is_empty()) else {
        return LatencyPercentiles::default();
    };
    let at = |percentile| histogram.value_at_percentile(percentile) as f64 / 1000.0;
    LatencyPercentiles {
        count: histogram.len(),
        p50: at(50.0),
        p99: at(99.0),
        max: histogram.max() as f64 / 1000.0,
    }
}

#[cfg(test)]
#[path = "analysis_tests.rs"]
mod tests;
