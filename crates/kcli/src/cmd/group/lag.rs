//! `kcli group lag`.

use clap::Args;
use inspect::groups::{Progress, Standing, TotalLag, host, standings};
use serde_json::{Value, json};

use super::names::{self, Groups};
use crate::context::Context;
use crate::exit::Exit;
use crate::failure::{Failure, Result};
use crate::output::{Cell, Column, Page, Report, Rows, Table, Tone, fact, note};

const EXAMPLES: &str = "\
Examples:
  kcli group lag teams                     show each partition's committed offset, end offset, lag and consumer
  kcli group lag --all -o json | jq '.[] | {group, totalLag}'

LAG is the log end offset minus the committed offset. A consumer commits every few seconds \
(auto.commit.interval.ms), so its position may be ahead of its committed offset. A transaction marker \
also takes an offset, so a group that has consumed every record can keep a lag of 1.

The total includes only partitions whose lag is known. The lag is unknown for an offline partition, and \
for one that has records but no committed offset. unknownPartitions counts these partitions; if there \
are any, totalLag is a lower bound.";

/// Show the committed offset and consumer lag of groups for each partition.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Lag {
    #[command(flatten)]
    groups: Groups,
}

/// Shows it.
pub(crate) async fn run(lag: Lag, context: &Context) -> Result {
    lag.groups.check()?;
    let admin = context.admin().await?;
    let names = lag.groups.names(&admin).await?;
    let (mut json, mut failures, mut shown) = (Vec::new(), Vec::new(), Vec::new());
    for (name, result) in standings(&admin, &names).await? {
        match result {
            Ok(standing) => {
                json.push(to_json(&standing));
                shown.push(standing);
            }
            Err(error) => {
                let failure = names::explain(&admin, &name, error).await;
                json.push(json!({ "group": name, "error": failure.to_json() }));
                failures.push(failure);
            }
        }
    }
    finish(&json, page(&shown), &failures, names.len(), context)
}

/// Prints the groups and the failures. If a single group was asked for, its failure is returned as it is.
pub(super) fn finish(
    json: &[Value],
    page: Page,
    failures: &[Failure],
    asked_count: usize,
    context: &Context,
) -> Result {
    if let ([failure], 1) = (failures, asked_count) {
        return Err(failure.clone());
    }
    context.output.print(&Report::new(&json, page))?;
    for failure in failures {
        note(&format!("error: {failure}"));
        failure
            .hints
            .iter()
            .for_each(|hint| note(&format!("  hint: {hint}")));
    }
    match failures {
        [] => Ok(()),
        [first, rest @ ..] if rest.iter().all(|f| f.exit == first.exit) => {
            Err(Failure::reported(first.exit))
        }
        _ => Err(Failure::reported(Exit::Failed)),
    }
}

fn page(standings: &[Standing]) -> Page {
    let all: Vec<_> = standings.iter().flat_map(partitions).collect();
    let page = Page::default().table(rows().table(&all));
    match standings {
        [] => page,
        _ => {
            let totals = standings.iter().map(Standing::total_lag);
            let total = totals.fold(TotalLag::default(), TotalLag::plus);
            page.facts(vec![("total lag", total_cell(total))])
        }
    }
}

/// A group and one of its partitions.
type Read<'a> = (&'a Standing, &'a Progress);

fn partitions(standing: &Standing) -> Vec<Read<'_>> {
    let partitions = standing.partitions.iter();
    partitions.map(|progress| (standing, progress)).collect()
}

/// The fields of a partition's row.
fn rows<'a>() -> Rows<'a, Read<'a>> {
    let reader = |(standing, it): &Read<'a>| standing.reader(it);
    Rows::new(|(_, it): &Read<'_>| it.partition.to_string())
        .column_only(Column::new("GROUP"), |(standing, _)| {
            Cell::from(standing.group.group_id.as_str())
        })
        .text("TOPIC", "topic", |(_, it)| fact(&*it.partition.topic))
        .number("PARTITION", "partition", |(_, it)| {
            fact(it.partition.partition)
        })
        .number("COMMITTED", "committed", |(_, it)| {
            fact(it.committed.as_ref().map(|c| c.offset))
        })
        .number("END", "logEnd", |(_, it)| fact(it.log_end))
        .number("LAG", "lag", |(_, it)| {
            fact(it.lag()).shown(lag_cell(it.lag()))
        })
        .text("CLIENT ID", "clientId", move |read| {
            fact(reader(read).map(|m| m.client_id.as_str()))
        })
        .text("HOST", "host", move |read| {
            fact(reader(read).map(|m| host(&m.client_host)))
        })
        .wide("MEMBER", "memberId", move |read| {
            fact(reader(read).map(|m| m.member_id.as_str()))
        })
        .json_only("instanceId", move |read| {
            fact(reader(read).and_then(|m| m.instance_id.as_deref()))
        })
        .wide("EPOCH", "leaderEpoch", |(_, it)| {
            let epoch = it.committed.as_ref().map(|c| c.leader_epoch);
            fact(epoch.filter(|epoch| *epoch >= 0)).shown(Cell::optional(epoch))
        })
        .wide("METADATA", "metadata", |(_, it)| {
            let metadata = it.committed.as_ref().map(|c| c.metadata.as_str());
            fact(metadata).shown(Cell::optional(metadata.filter(|text| !text.is_empty())))
        })
}

/// The partitions for people.
pub(super) fn table(standing: &Standing) -> Table {
    rows().table(&partitions(standing))
}

/// The lag in colour: green if there is none.
fn lag_cell(lag: Option<i64>) -> Cell {
    match lag {
        None => Cell::from("-"),
        Some(0) => Cell::toned("0", Tone::Good),
        Some(n) => Cell::toned(n.to_string(), Tone::Warn),
    }
}

/// The lag over several partitions, for people.
pub(super) fn total_cell(total: TotalLag) -> Cell {
    let partitions = match total.unknown_count {
        1 => "1 partition".to_owned(),
        count => format!("{count} partitions"),
    };
    match (total.known, total.unknown_count) {
        (None, 0) => Cell::from("-"),
        (Some(0), 0) => Cell::toned("0", Tone::Good),
        (Some(known), 0) => Cell::toned(known.to_string(), Tone::Warn),
        (known, _) => Cell::toned(
            format!("at least {}, {partitions} unknown", known.unwrap_or(0)),
            Tone::Warn,
        ),
    }
}

fn to_json(standing: &Standing) -> Value {
    json!({
        "group": standing.group.group_id,
        "state": standing.group.state,
        "totalLag": standing.total_lag().known,
        "unknownPartitions": standing.total_lag().unknown_count,
        "partitions": partitions_json(standing),
    })
}

/// The partitions for programs.
pub(super) fn partitions_json(standing: &Standing) -> Vec<Value> {
    rows().objects(&partitions(standing))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_total_says_how_many_partitions_are_unknown() {
        for (known, unknown_count, text) in [
            (None, 0, "-"),
            (Some(7), 0, "7"),
            (Some(7), 1, "at least 7, 1 partition unknown"),
            (None, 2, "at least 0, 2 partitions unknown"),
        ] {
            assert_eq!(
                total_cell(TotalLag {
                    known,
                    unknown_count
                })
                .text,
                text
            );
        }
    }
}
