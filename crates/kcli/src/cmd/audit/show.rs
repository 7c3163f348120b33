//! The output of an audit.

use std::collections::BTreeSet;

use lab::check::replicas::{Audited, Difference, State};
use serde_json::{Value, json};

use crate::context::Context;
use crate::failure::Result;
use crate::output::{Cell, Column, Fact, Report, Rows, Tone, fact, note};

/// Prints the table, then a line for each problem.
pub(super) fn print(topic: &str, all: &[Audited], context: &Context) -> Result {
    let rows = rows(topic);
    let json = json!({ "topic": topic, "partitions": rows.objects(all) });
    context.output.print(&Report::new(&json, rows.table(all)))?;
    for it in all {
        let name = format!("{topic}-{}", it.partition);
        for (broker, why) in &it.notes {
            context.remark(&format!("note: {name} on broker {broker}: {why}"));
        }
        for (broker, why) in &it.missing {
            let compared = match it.compared.iter().any(|(compared, _)| compared == broker) {
                true => "was compared only in part",
                false => "was not compared",
            };
            note(&format!(
                "error: {name} on broker {broker} {compared}: {why}"
            ));
        }
        if let State::Differs(difference) = &it.state {
            note(&format!(
                "error: {name}: replicas diverge at offset {}: {}",
                difference.offset,
                difference.fields().join(", ")
            ));
            difference
                .lines()
                .iter()
                .for_each(|line| note(&format!("  {line}")));
        }
    }
    Ok(())
}

/// The fields of a partition's row.
fn rows(topic: &str) -> Rows<'_, Audited> {
    Rows::new(move |it: &Audited| format!("{topic}-{}", it.partition))
        .number("PARTITION", "partition", |it| fact(it.partition))
        .text("BROKERS", "compared", |it| {
            let compared = it.compared.iter();
            let json = compared.map(|(broker, way)| json!({ "broker": broker, "by": way }));
            let brokers: Vec<_> = it.compared.iter().map(|(broker, _)| *broker).collect();
            fact(json.collect::<Vec<_>>()).shown(Cell::list(&brokers))
        })
        .column_only(Column::new("BY"), |it| {
            let ways: BTreeSet<_> = it.compared.iter().map(|(_, way)| *way).collect();
            Cell::list(&ways.into_iter().collect::<Vec<_>>())
        })
        .json_only("notCompared", |it| reasons(&it.missing))
        .json_only("notes", |it| reasons(&it.notes))
        .number("FROM", "from", |it| fact(it.from))
        .number("END", "end", |it| fact(it.end))
        .number("BATCHES", "batches", |it| fact(it.batches))
        .number("BYTES", "bytes", |it| fact(it.bytes))
        .text("RESULT", "result", |it| {
            let tone = match it.state {
                State::Same | State::Alone => Tone::Good,
                State::Incomplete => Tone::Warn,
                State::Differs(_) | State::Damaged => Tone::Bad,
            };
            fact(it.state.name().to_lowercase()).shown(Cell::toned(it.state.name(), tone))
        })
        .json_only("firstDifference", |it| match &it.state {
            State::Differs(difference) => fact(difference_json(difference)),
            State::Same | State::Damaged | State::Incomplete | State::Alone => fact(()),
        })
}

/// A list of brokers with a reason each, for JSON.
fn reasons(list: &[(i32, String)]) -> Fact {
    let reasons = list.iter();
    let reasons = reasons.map(|(broker, why)| json!({ "broker": broker, "why": why }));
    fact(reasons.collect::<Vec<_>>())
}

/// A difference for programs.
fn difference_json(difference: &Difference) -> Value {
    let versions = difference.versions.iter().map(|version| {
        let batch = version.batch.map(|batch| {
            json!({
                "baseOffset": batch.base_offset,
                "lastOffset": batch.last_offset,
                "leaderEpoch": batch.leader_epoch.0,
                "sizeBytes": batch.size_bytes,
                "checksum": format!("{:08x}", batch.crc),
                "isDamaged": batch.is_damaged,
            })
        });
        json!({ "brokers": version.brokers, "batch": batch })
    });
    json!({
        "offset": difference.offset,
        "differs": difference.fields(),
        "versions": versions.collect::<Vec<_>>(),
    })
}
