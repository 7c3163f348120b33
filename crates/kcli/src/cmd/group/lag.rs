//! `kcli group lag`.

use std::collections::BTreeMap;
use std::slice;

use clap::Args;
use inspect::groups::{GroupLag, PartitionProgress, TotalLag, group_lags, host};
use serde_json::{Value, json};

use super::names::{self, GroupIdArgs};
use crate::context::CommandContext;
use crate::controllers;
use crate::failure::{CommandFailure, Result};
use crate::output::{
    ColorTone, CommandReport, ReportPage, RowFields, TableCell, TableColumn, TextTable, fact, note,
};
use crate::partial::{self, MissingBrokerData};

const EXAMPLES: &str = "\
Examples:
  kcli group lag teams                     show each partition's committed offset, end offset, lag and consumer
  kcli group lag --all -o json | jq '.[] | {group, totalLag}'

LAG is the log end offset minus the committed offset. A consumer commits every few seconds \
(auto.commit.interval.ms), so its position may be ahead of its committed offset. A transaction marker \
also takes an offset, so a group that has consumed every record can keep a lag of 1.

A share group has no committed offsets. All its records below START are finished, and LAG is the number of \
records from there on that are not. MEMBERS is the number of members that share the partition.

The total includes only partitions whose lag is known. The lag is unknown for an offline partition, and \
for one that has records but no committed offset. unknownPartitions counts these partitions; if there \
are any, totalLag is a lower bound.";

/// Show the committed offset and consumer lag of groups for each partition.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct GroupLagArgs {
    #[command(flatten)]
    groups: GroupIdArgs,
}

/// Shows it.
pub(crate) async fn run(lag: GroupLagArgs, context: &CommandContext) -> Result {
    lag.groups.check()?;
    let admin = partial::admin(context).await?;
    let (names, missing) = lag.groups.available_names(&admin).await?;
    let (mut json, mut failures, mut shown) = (Vec::new(), Vec::new(), Vec::new());
    let lags = Box::pin(group_lags(&admin, &names));
    for (name, result) in controllers::wait_for(&admin, lags).await? {
        match result {
            Ok(group_lag) => {
                json.push(to_json(&group_lag));
                shown.push(group_lag);
            }
            Err(error) => {
                let failure = names::explain(&admin, &name, error).await;
                json.push(json!({ "group": name, "error": failure.to_json() }));
                failures.push(failure);
            }
        }
    }
    if lag.groups.is_single() && shown.is_empty() {
        return failures.pop().map_or(Ok(()), Err);
    }
    let is_complete = missing.is_empty() && failures.is_empty();
    let report = CommandReport::of_rows(json, page(&shown, is_complete));
    partial::print(report, &missing, context)?;
    finish(&shown, missing, failures)
}

/// Reports the groups and the end offsets that are missing. A total lag is documented as a lower bound, so missing end
/// offsets fail the command only if no end offset is known.
pub(super) fn finish(
    shown: &[GroupLag],
    missing: Vec<MissingBrokerData>,
    mut failures: Vec<CommandFailure>,
) -> Result {
    let partitions = || shown.iter().flat_map(|group_lag| &group_lag.partitions);
    let has_end = partitions().any(|progress| progress.log_end.is_some());
    let unknown: BTreeMap<_, _> = partitions()
        .filter_map(|progress| Some((&progress.partition, progress.log_end_error.as_ref()?)))
        .collect();
    for (partition, error) in unknown {
        let message = format!("the end offset of {partition} is unknown: {error}");
        if has_end {
            note(&format!("warning: {message}"));
        } else {
            failures.push(CommandFailure::failed(message));
        }
    }
    partial::finish(
        missing
            .into_iter()
            .map(CommandFailure::from)
            .chain(failures),
    )
}

/// The total is left out if groups are missing.
fn page(group_lags: &[GroupLag], is_complete: bool) -> ReportPage {
    let all: Vec<_> = group_lags.iter().flat_map(partitions).collect();
    let page = ReportPage::default().table(rows(group_lags).table(&all));
    if group_lags.is_empty() || !is_complete {
        return page;
    }
    let totals = group_lags.iter().map(GroupLag::total_lag);
    let total = totals.fold(TotalLag::default(), TotalLag::plus);
    page.facts(vec![("total lag", total_cell(total))])
}

/// A group and one of its partitions.
type Read<'a> = (&'a GroupLag, &'a PartitionProgress);

fn partitions(group_lag: &GroupLag) -> Vec<Read<'_>> {
    let partitions = group_lag.partitions.iter();
    partitions.map(|progress| (group_lag, progress)).collect()
}

/// The fields of a partition's row. The fields of share groups are present only if one of the groups is one.
fn rows<'a>(groups: &[GroupLag]) -> RowFields<'a, Read<'a>> {
    let reader = |(group_lag, it): &Read<'a>| group_lag.reader(it);
    let mut rows = RowFields::new(|(_, it): &Read<'_>| it.partition.to_string())
        .column_only(TableColumn::new("GROUP"), |(group_lag, _)| {
            TableCell::from(group_lag.group.group_id.as_str())
        })
        .text("TOPIC", "topic", |(_, it)| fact(&*it.partition.topic))
        .number("PARTITION", "partition", |(_, it)| {
            fact(it.partition.partition)
        });
    let committed = |(_, it): &Read<'a>| fact(it.committed.as_ref().map(|c| c.offset));
    let has_share = groups.iter().any(GroupLag::is_share);
    rows = if has_share && groups.iter().all(GroupLag::is_share) {
        rows.json_only("committed", committed)
    } else {
        rows.number("COMMITTED", "committed", committed)
    };
    if has_share {
        rows = rows
            .number("MEMBERS", "memberCount", |(_, it)| fact(it.member_count()))
            .number("START", "startOffset", |(_, it)| fact(it.start_offset()));
    }
    rows.number("END", "logEnd", |(_, it)| fact(it.log_end))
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
            let epoch = epoch.or(it.share.and_then(|share| share.leader_epoch));
            fact(epoch.filter(|epoch| *epoch >= 0)).shown(TableCell::optional(epoch))
        })
        .wide("METADATA", "metadata", |(_, it)| {
            let metadata = it.committed.as_ref().map(|c| c.metadata.as_str());
            fact(metadata).shown(TableCell::optional(
                metadata.filter(|text| !text.is_empty()),
            ))
        })
}

/// The partitions for people.
pub(super) fn table(group_lag: &GroupLag) -> TextTable {
    rows(slice::from_ref(group_lag)).table(&partitions(group_lag))
}

/// The lag in colour: green if there is none.
fn lag_cell(lag: Option<i64>) -> TableCell {
    match lag {
        None => TableCell::from("-"),
        Some(0) => TableCell::toned("0", ColorTone::Good),
        Some(n) => TableCell::toned(n.to_string(), ColorTone::Warn),
    }
}

/// The lag over several partitions, for people.
pub(super) fn total_cell(total: TotalLag) -> TableCell {
    let partitions = match total.unknown_count {
        1 => "1 partition".to_owned(),
        count => format!("{count} partitions"),
    };
    match (total.known, total.unknown_count) {
        (None, 0) => TableCell::from("-"),
        (Some(0), 0) => TableCell::toned("0", ColorTone::Good),
        (Some(known), 0) => TableCell::toned(known.to_string(), ColorTone::Warn),
        (known, _) => TableCell::toned(
            format!("at least {}, {partitions} unknown", known.unwrap_or(0)),
            ColorTone::Warn,
        ),
    }
}

fn to_json(group_lag: &GroupLag) -> Value {
    json!({
        "group": group_lag.group.group_id,
        "state": group_lag.group.state,
        "totalLag": group_lag.total_lag().known,
        "unknownPartitions": group_lag.total_lag().unknown_count,
        "partitions": partitions_json(group_lag),
    })
}

/// The partitions for programs.
pub(super) fn partitions_json(group_lag: &GroupLag) -> Vec<Value> {
    rows(slice::from_ref(group_lag)).objects(&partitions(group_lag))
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
