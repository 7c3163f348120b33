//! The figures of a made-up failover.

use crate::ledger::{SendLedgerEntry, SendOutcome};

use super::*;

fn at(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

/// A record every 10 ms, acknowledged after 2 ms. Acknowledgements due during the outage come at its end.
fn ledger(total_ms: u64, outage: std::ops::Range<u64>) -> PartitionSendLedger {
    let entries = (0..total_ms / 10).map(|i| {
        let sent = i * 10;
        let due = sent + 2;
        let answered = if outage.contains(&due) {
            outage.end
        } else {
            due
        };
        SendLedgerEntry {
            sent: at(sent),
            send_outcome: SendOutcome::Acked {
                offset: i64::try_from(i).expect("small"),
                at: at(answered),
            },
        }
    });
    PartitionSendLedger {
        start_offset: 0,
        entries: entries.collect(),
    }
}

/// Node 1, which leads partition 0, fails at 1000 ms.
fn analyse(ledger: &SendLedger, events: Vec<DrillEvent>, first_error_at: u64) -> DrillAnalysis {
    let injected_faults = [InjectedFault {
        node: 1,
        how: "killed",
        at: at(1000),
        restored_at: None,
    }];
    let leaders = BTreeMap::from([(0, 1), (1, 2)]);
    let recorded = DrillRecording {
        ledger,
        live: &LiveReads::default(),
        events,
        troubles: &[
            (at(100), "before".to_owned()),
            (at(first_error_at), "refused".to_owned()),
        ],
        injected_faults: &injected_faults,
        leaders: &leaders,
        ended: at(3000),
    };
    recorded.analyse()
}

fn leader(ms: u64, to: i32) -> DrillEvent {
    let what = DrillEventKind::Leader {
        partition: 0,
        from: 1,
        to,
        epoch: 2,
    };
    DrillEvent { at: at(ms), what }
}

#[test]
fn the_outage_is_the_longest_gap_of_the_affected_partition() {
    let ledger = SendLedger::from([(0, ledger(3000, 1001..1300)), (1, ledger(3000, 0..0))]);
    let analysis = analyse(&ledger, vec![leader(1200, -1), leader(1250, 3)], 1003);
    let affected = &analysis.partitions[0];
    assert!(affected.is_struck);
    let gap = affected.longest_gap.expect("a gap");
    assert_eq!(
        (gap.start, gap.end, gap.is_open),
        (at(992), at(1300), false)
    );
    assert_eq!(
        (affected.new_leader_at, affected.leader_after),
        (Some(at(1250)), 3)
    );
    assert_eq!(analysis.recovered_at, Some(at(1300)));
    let other = &analysis.partitions[1];
    assert!(!other.is_struck);
    assert_eq!(other.longest_gap.map(|gap| gap.length()), Some(at(10)));
}

#[test]
fn phases_part_at_the_fault_and_at_the_recovery() {
    let ledger = SendLedger::from([(0, ledger(3000, 1001..1300))]);
    let analysis = analyse(&ledger, vec![], 1003);
    let phases = analysis.acks;
    assert_eq!(phases.before.count, 100);
    assert!((phases.before.max - 2.0).abs() < 0.1, "{phases:?}");
    assert!((phases.during.max - 300.0).abs() < 1.0, "{phases:?}");
    assert!((phases.after.max - 2.0).abs() < 0.1, "{phases:?}");
    let all = phases.before.count + phases.during.count + phases.after.count;
    assert_eq!(all, 300);
}

#[test]
fn the_timeline_names_first_error_and_the_borders_of_the_gap() {
    let ledger = SendLedger::from([(0, ledger(3000, 1001..1300))]);
    let analysis = analyse(&ledger, vec![leader(1250, 3)], 1003);
    let kinds: Vec<_> = analysis
        .timeline
        .iter()
        .map(|event| event.what.kind())
        .collect();
    assert_eq!(kinds, ["lastAck", "firstError", "leader", "firstAck"]);
}

#[test]
fn a_partition_that_never_answers_again_has_an_open_gap() {
    let mut dead = ledger(3000, 0..0);
    for entry in &mut dead.entries {
        if entry.sent >= at(1000) {
            entry.send_outcome = SendOutcome::None;
        }
    }
    let analysis = analyse(&SendLedger::from([(0, dead)]), vec![], 1003);
    let gap = analysis.partitions[0].longest_gap.expect("a gap");
    assert_eq!((gap.start, gap.end, gap.is_open), (at(992), at(3000), true));
    assert!(
        !analysis
            .timeline
            .iter()
            .any(|event| event.what.kind() == "firstAck")
    );
}

#[test]
fn the_chart_counts_every_record_once() {
    let ledger = SendLedger::from([(0, ledger(3000, 1001..1300))]);
    let analysis = analyse(&ledger, vec![], 1003);
    let sum = |of: fn(&ChartBucket) -> u64| analysis.buckets.iter().map(of).sum::<u64>();
    assert_eq!((sum(|it| it.sent), sum(|it| it.acked)), (300, 300));
    assert!(analysis.buckets.len() <= 31, "{}", analysis.buckets.len());
}

#[test]
fn the_failover_gap_is_at_the_leader_change_even_long_after_the_fault() {
    let ledger = SendLedger::from([(0, ledger(3000, 2001..2150)), (1, ledger(3000, 2001..2900))]);
    // The drill polls the leaders, so it can see the change before, during or after the gap.
    for seen_at in [1980, 2100, 2400] {
        let analysis = analyse(&ledger, vec![leader(seen_at, 3)], 1003);
        assert_eq!(failover_of(&analysis), (0, at(1992), at(2150)));
        assert_eq!(analysis.recovered_at, Some(at(2150)));
    }
}

#[test]
fn a_longer_gap_just_after_the_fault_is_not_the_failover_gap() {
    let (early, late) = (ledger(3000, 1001..1400), ledger(3000, 2001..2100));
    let mut both = late.clone();
    both.entries[..200].clone_from_slice(&early.entries[..200]);
    for ledger in [
        SendLedger::from([(0, late), (1, early)]),
        SendLedger::from([(0, both)]),
    ] {
        let analysis = analyse(&ledger, vec![leader(2050, 3)], 2003);
        assert_eq!(failover_of(&analysis), (0, at(1992), at(2100)));
        assert_eq!(analysis.recovered_at, Some(at(2100)));
    }
}

#[test]
fn a_leader_change_that_is_seen_late_has_the_gap_of_the_first_error() {
    let ledger = SendLedger::from([(0, ledger(3000, 1001..1100))]);
    let analysis = analyse(&ledger, vec![leader(2500, 3)], 1003);
    assert_eq!(failover_of(&analysis), (0, at(992), at(1100)));
}

fn failover_of(analysis: &DrillAnalysis) -> (PartitionIndex, Duration, Duration) {
    let (figures, FaultGap { gap, .. }) = failover(&analysis.partitions).expect("a gap");
    (figures.partition, gap.start, gap.end)
}
