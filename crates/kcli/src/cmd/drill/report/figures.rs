//! Selects and sorts what is shown of a drill, both on the terminal and on the HTML page.

use lab::drill::{DrillEvent, DrillEventKind, LatencyPercentiles, PartitionStatistics};

use crate::cmd::drill::outcome::DrillOutcome;

/// The largest number of partitions shown to people. JSON has all of them.
const PARTITIONS_SHOWN: usize = 20;
/// The largest number of events shown to people. JSON has all of them.
const EVENTS_SHOWN: usize = 60;

/// The events to show. If there are too many, changes of the ISR are left out.
pub(super) fn shown_events(outcome: &DrillOutcome) -> Vec<&DrillEvent> {
    let all = &outcome.analysis.timeline;
    if all.len() <= EVENTS_SHOWN {
        return all.iter().collect();
    }
    let without_isr = all
        .iter()
        .filter(|event| !matches!(event.what, DrillEventKind::Isr { .. }));
    without_isr.take(EVENTS_SHOWN).collect()
}

/// Partitions, beginning with that of the failover gap.
pub(super) fn by_gap(outcome: &DrillOutcome) -> Vec<&PartitionStatistics> {
    let mut all: Vec<_> = outcome.analysis.partitions.iter().collect();
    all.sort_by_key(|it| {
        let longest = it.longest_gap.map(|gap| gap.length());
        std::cmp::Reverse((it.failover_gap.map(|found| found.rank()), longest))
    });
    all.truncate(PARTITIONS_SHOWN);
    all
}

/// Latencies of acknowledgements and reads, before, during and after the failure.
pub(super) fn all_latencies(
    outcome: &DrillOutcome,
) -> Vec<(&'static str, &'static str, &LatencyPercentiles)> {
    let (acks, reads) = (&outcome.analysis.acks, &outcome.analysis.reads);
    vec![
        ("acknowledgement", "before", &acks.before),
        ("acknowledgement", "during", &acks.during),
        ("acknowledgement", "after", &acks.after),
        ("reader", "before", &reads.before),
        ("reader", "during", &reads.during),
        ("reader", "after", &reads.after),
    ]
}

/// Escapes a text for HTML and SVG.
pub(super) fn escaped(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => safe.push_str("&amp;"),
            '<' => safe.push_str("&lt;"),
            '>' => safe.push_str("&gt;"),
            '"' => safe.push_str("&quot;"),
            '\'' => safe.push_str("&#39;"),
            c => safe.push(c),
        }
    }
    safe
}
