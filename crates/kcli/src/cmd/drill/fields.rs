//! The fields of a drill's events and partitions, for tables and for JSON.

use std::time::Duration;

use lab::drill::{DrillEvent, DrillEventKind, DrillGap, InjectedFault, PartitionStatistics, ms};
use lab::ledger::{PartitionSendLedger, SendLedger};
use serde_json::json;

use crate::output::{ColorTone, FieldValue, RowFields, TableCell, TableColumn, fact};

/// The fields of an event.
pub(super) fn events(injected_faults: &[InjectedFault]) -> RowFields<'_, DrillEvent> {
    RowFields::new(|event: &DrillEvent| event.what.kind().to_owned())
        .number("SECONDS", "atMs", |event| {
            fact(ms(event.at)).shown(format!("{:.3}", event.at.as_secs_f64()))
        })
        .column_only(
            TableColumn::number("SINCE BLOW").on_terminals("SINCE FAULT"),
            |event| {
                let since = since_fault(injected_faults, event.at);
                TableCell::optional(since.map(|since| format!("{:.0} ms", ms(since))))
            },
        )
        .json_only("kind", |event| fact(event.what.kind()))
        .json_only("node", |event| fact(event.what.node()))
        .json_only("partition", |event| fact(event.what.partition()))
        .text("EVENT", "text", |event| {
            fact(event.what.to_string()).toned(match event.what {
                DrillEventKind::Struck { .. }
                | DrillEventKind::FirstError { .. }
                | DrillEventKind::Reader { .. } => ColorTone::Bad,
                DrillEventKind::FirstAck { .. } | DrillEventKind::Whole => ColorTone::Good,
                _ => ColorTone::Plain,
            })
        })
}

/// The fields of a partition.
pub(super) fn partitions<'a>(
    injected_faults: &'a [InjectedFault],
    ledger: &'a SendLedger,
) -> RowFields<'a, PartitionStatistics> {
    let ledger = |it: &PartitionStatistics| ledger.get(&it.partition);
    RowFields::new(|it: &PartitionStatistics| it.partition.to_string())
        .number("PARTITION", "partition", |it| fact(it.partition))
        .number("LEADER", "leaderBefore", |it| fact(it.leader_before))
        .field(
            TableColumn::number("THEN").on_terminals("FINAL LEADER"),
            "leaderAfter",
            |it| fact(it.leader_after),
        )
        .json_only("isStruck", |it| fact(it.is_struck))
        .number("SENT", "sent", |it| fact(it.sent))
        .number("ACKED", "acknowledgedCount", |it| fact(it.acked))
        .field(
            TableColumn::number("NEW LEADER").on_terminals("ELECTED AFTER"),
            "newLeaderAtMs",
            |it| {
                let at = it.new_leader_at;
                let since = at.and_then(|at| since_fault(injected_faults, at));
                fact(at.map(ms)).shown(TableCell::optional(since.map(shown)))
            },
        )
        .json_only("failoverGap", |it| {
            gap(it.failover_gap.map(|found| found.gap))
        })
        .number("LONGEST GAP", "longestGap", |it| gap(it.longest_gap))
        .number("READ GAP", "longestReadGap", |it| gap(it.longest_read_gap))
        .json_only("startOffset", move |it| {
            fact(ledger(it).map(|ledger| ledger.start_offset))
        })
        .json_only("acknowledged", move |it| {
            fact(ledger(it).map(PartitionSendLedger::acked_ranges))
        })
}

fn gap(gap: Option<DrillGap>) -> FieldValue {
    let Some(gap) = gap else { return fact(()) };
    let length = shown(gap.length());
    let cell = match gap.is_open {
        true => TableCell::toned(format!("{length}, ongoing"), ColorTone::Bad),
        false => TableCell::from(length),
    };
    let json = json!({
        "startMs": ms(gap.start),
        "endMs": ms(gap.end),
        "lengthMs": ms(gap.length()),
        "isOpen": gap.is_open,
    });
    fact(json).shown(cell)
}

/// The time since the latest fault before `at`.
pub(super) fn since_fault(injected_faults: &[InjectedFault], at: Duration) -> Option<Duration> {
    let before = injected_faults
        .iter()
        .map(|injected_fault| injected_fault.at);
    let latest = before.filter(|fault| *fault <= at).max();
    latest.map(|fault| at - fault)
}

/// A duration for people.
pub(super) fn shown(time: Duration) -> String {
    match time.as_millis() {
        0..1000 => format!("{:.0} ms", ms(time)),
        _ => format!("{:.2} s", time.as_secs_f64()),
    }
}
