//! The output of an audit.

use std::collections::BTreeSet;

use lab::check::replicas::{PartitionAudit, ReplicaAuditState, ReplicaDifference};
use serde::Serialize;
use serde_json::{Value, json};

use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{
    ColorTone, CommandReport, FieldValue, RowFields, TableCell, TableColumn, fact, note,
};

/// Prints the table, then a line for each problem.
pub(super) fn print(topic: &str, all: &[PartitionAudit], context: &CommandContext) -> Result {
    let rows = rows(topic);
    let json = json!({ "topic": topic, "partitions": rows.objects(all) });
    context
        .output
        .print(&CommandReport::new(&json, rows.table(all)))?;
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
        if let ReplicaAuditState::Differs(difference) = &it.state {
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
fn rows(topic: &str) -> RowFields<'_, PartitionAudit> {
    RowFields::new(move |it: &PartitionAudit| format!("{topic}-{}", it.partition))
        .number("PARTITION", "partition", |it| fact(it.partition))
        .text("BROKERS", "compared", |it| {
            let compared = it.compared.iter();
            let json = compared.map(|(broker, way)| json!({ "broker": broker, "by": way }));
            let brokers: Vec<_> = it.compared.iter().map(|(broker, _)| *broker).collect();
            fact(json.collect::<Vec<_>>()).shown(TableCell::list(&brokers))
        })
        .column_only(TableColumn::new("BY"), |it| {
            let ways: BTreeSet<_> = it.compared.iter().map(|(_, way)| *way).collect();
            TableCell::list(&ways.into_iter().collect::<Vec<_>>())
        })
        .json_only("notCompared", |it| reasons(&it.missing))
        .json_only("notes", |it| reasons(&it.notes))
        .number("FROM", "from", |it| if_read(it, it.from))
        .number("END", "end", |it| if_read(it, it.end))
        .number("BATCHES", "batches", |it| if_read(it, it.batches))
        .number("BYTES", "bytes", |it| if_read(it, it.bytes))
        .text("RESULT", "result", |it| {
            let tone = match it.state {
                ReplicaAuditState::Same | ReplicaAuditState::Alone => ColorTone::Good,
                ReplicaAuditState::Incomplete => ColorTone::Warn,
                ReplicaAuditState::Differs(_) | ReplicaAuditState::Damaged => ColorTone::Bad,
            };
            fact(it.state.name().to_lowercase()).shown(TableCell::toned(it.state.name(), tone))
        })
        .json_only("firstDifference", |it| match &it.state {
            ReplicaAuditState::Differs(difference) => fact(difference_json(difference)),
            ReplicaAuditState::Same
            | ReplicaAuditState::Damaged
            | ReplicaAuditState::Incomplete
            | ReplicaAuditState::Alone => fact(()),
        })
}

/// A figure about the log, which is unknown if no replica could be read.
fn if_read(audit: &PartitionAudit, figure: impl Serialize) -> FieldValue {
    fact((!audit.compared.is_empty()).then_some(figure))
}

/// A list of brokers with a reason each, for JSON.
fn reasons(list: &[(i32, String)]) -> FieldValue {
    let reasons = list.iter();
    let reasons = reasons.map(|(broker, why)| json!({ "broker": broker, "why": why }));
    fact(reasons.collect::<Vec<_>>())
}

/// A difference for programs.
fn difference_json(difference: &ReplicaDifference) -> Value {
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
