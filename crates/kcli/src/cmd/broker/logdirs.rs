//! `kcli broker logdirs`.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use client::admin::{LogDir, ReplicaSize};
use futures_util::future::join_all;
use serde_json::{Value, json};

use crate::complete;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{
    ColorTone, CommandReport, FieldValue, RowFields, TableCell, TableColumn, TextTable, fact, note,
};
use crate::partial;

/// How long a fenced broker, which is usually down, may take to respond.
const FENCED_TIMEOUT: Duration = Duration::from_secs(2);

/// Show the log directories of brokers, with their contents and disk usage.
#[derive(Debug, Args)]
pub(crate) struct BrokerLogDirsArgs {
    /// The broker IDs [default: all brokers]
    #[arg(value_name = "ID", value_parser = crate::notation::node_id, add = ArgValueCompleter::new(complete::brokers))]
    ids: Vec<i32>,
    /// Print one row for each replica
    #[arg(long)]
    replicas: bool,
}

/// Shows them.
pub(crate) async fn run(command: BrokerLogDirsArgs, context: &CommandContext) -> Result {
    let admin = partial::admin(context).await?;
    let fenced = of_fenced_brokers(&admin, &command.ids).await;
    let mut ids = command.ids.clone();
    if ids.is_empty() {
        ids = admin.client().cluster().brokers.keys().copied().collect();
        ids.extend(fenced.keys());
        ids.sort_unstable();
        ids.dedup();
    }
    let (mut all, mut failures) = (Vec::new(), Vec::new());
    let live = ids.iter().filter(|id| !fenced.contains_key(id));
    let requests = live.map(|&id| {
        let admin = &admin;
        async move { (id, admin.describe_log_dirs(id).await) }
    });
    for (id, response) in join_all(requests).await {
        match response {
            Ok(dirs) => all.push((id, dirs)),
            Err(error) => {
                failures.push((id, CommandFailure::of_item(&format!("broker {id}"), error)));
            }
        }
    }
    all.extend(fenced);
    all.sort_by_key(|(id, _)| *id);
    if let ([(_, failure)], true) = (failures.as_slice(), all.is_empty()) {
        return Err(failure.clone());
    }
    let table = if command.replicas {
        replica_rows().table(&replicas(&of_brokers(&all)))
    } else {
        table(&all)
    };
    let with_replicas = command.replicas || context.output.format.is_json();
    let failed = failures
        .iter()
        .map(|(id, failure)| json!({ "broker": id, "error": failure.to_json() }));
    let mut json = json(&all, with_replicas);
    json.extend(failed);
    context.output.print(&CommandReport::new(&json, table))?;
    // Released versions exit with 1 even if all brokers have denied the request.
    partial::finish(failures.into_iter().map(|(_, failure)| failure))
        .map_err(|_reported| CommandFailure::reported(ExitReason::Failed))
}

/// The directories of the fenced brokers that still respond, as one with a full disk does. Empty `ids` select all of them.
async fn of_fenced_brokers(admin: &Admin, ids: &[i32]) -> BTreeMap<i32, Vec<LogDir>> {
    let Ok(cluster) = admin.describe_cluster().await else {
        return BTreeMap::new();
    };
    let requests = cluster.brokers.iter().map(|described| async move {
        let id = described.broker.id;
        let is_selected = ids.is_empty() || ids.contains(&id);
        if !is_selected || described.is_fenced != Some(true) {
            return None;
        }
        let direct = Admin::new(admin.client().with_broker(&described.broker));
        let dirs = tokio::time::timeout(FENCED_TIMEOUT, direct.describe_log_dirs(id)).await;
        let dirs = dirs.ok().and_then(Result::ok);
        if dirs.is_none() && ids.is_empty() {
            note(&format!(
                "warning: broker {id} is left out, because it is fenced"
            ));
        }
        Some((id, dirs?))
    });
    join_all(requests).await.into_iter().flatten().collect()
}

fn used_bytes(dir: &LogDir) -> i64 {
    dir.replicas.iter().map(|replica| replica.size_bytes).sum()
}

/// A log directory and its broker.
type Dir<'a> = (i32, &'a LogDir);

fn of_brokers(all: &[(i32, Vec<LogDir>)]) -> Vec<Dir<'_>> {
    let dirs = all.iter();
    dirs.flat_map(|(id, dirs)| dirs.iter().map(|dir| (*id, dir)))
        .collect()
}

/// The fields of a directory's row.
fn rows<'a>() -> RowFields<'a, Dir<'a>> {
    RowFields::new(|(_, dir): &Dir<'_>| dir.path.clone())
        .number("BROKER", "broker", |(id, _)| fact(id))
        .text("DIRECTORY", "directory", |(_, dir)| fact(&dir.path))
        .number("REPLICAS", "replicaCount", |(_, dir)| {
            fact(dir.replicas.len())
        })
        .number("BYTES", "sizeBytes", |(_, dir)| {
            bytes(Some(used_bytes(dir)))
        })
        .number("DISK FREE", "diskFreeBytes", |(_, dir)| {
            bytes(dir.usable_bytes)
        })
        .number("DISK SIZE", "diskSizeBytes", |(_, dir)| {
            bytes(dir.total_bytes)
        })
        .text("STATUS", "error", |(_, dir)| match &dir.error {
            None if inspect::is_log_dir_full(dir) => {
                fact(()).shown(TableCell::toned("online (FULL)", ColorTone::Bad))
            }
            None => fact(()).shown(TableCell::toned("online", ColorTone::Good)),
            Some(error) => {
                let name = error.refusal().map_or("no answer", client::Refusal::name);
                let status = TableCell::toned(format!("OFFLINE ({name})"), ColorTone::Bad);
                fact(error.to_string()).shown(status)
            }
        })
}

fn bytes(count: Option<i64>) -> FieldValue {
    fact(count).shown(TableCell::bytes(count))
}

/// Directories for people.
pub(super) fn table(all: &[(i32, Vec<LogDir>)]) -> TextTable {
    rows().table(&of_brokers(all))
}

/// Directories for programs.
pub(super) fn json(all: &[(i32, Vec<LogDir>)], with_replicas: bool) -> Vec<Value> {
    let rows = match with_replicas {
        true => rows().json_only("replicas", |(_, dir)| {
            fact(replica_rows().objects(&replicas(&[(0, dir)])))
        }),
        false => rows(),
    };
    rows.objects(&of_brokers(all))
}

/// A replica with its broker and directory.
type Replica<'a> = (i32, &'a LogDir, &'a ReplicaSize);

fn replicas<'a>(dirs: &[Dir<'a>]) -> Vec<Replica<'a>> {
    let of_dir = |(id, dir): &Dir<'a>| {
        let (id, dir) = (*id, *dir);
        dir.replicas.iter().map(move |replica| (id, dir, replica))
    };
    dirs.iter().flat_map(of_dir).collect()
}

/// The fields of a replica's row. In JSON replicas are nested in their directory.
fn replica_rows<'a>() -> RowFields<'a, Replica<'a>> {
    RowFields::new(|(_, _, replica): &Replica<'_>| replica.partition.to_string())
        .column_only(TableColumn::number("BROKER"), |(id, ..)| {
            TableCell::from(id.to_string())
        })
        .json_only("topic", |(_, _, replica)| fact(&*replica.partition.topic))
        .json_only("partition", |(_, _, replica)| {
            fact(replica.partition.partition)
        })
        .column_only(TableColumn::new("PARTITION"), |(_, _, replica)| {
            TableCell::from(replica.partition.to_string())
        })
        .number("BYTES", "sizeBytes", |(_, _, replica)| {
            bytes(Some(replica.size_bytes))
        })
        .number("LAG", "offsetLag", |(_, _, replica)| {
            fact(replica.offset_lag)
        })
        .json_only("isFuture", |(_, _, replica)| fact(replica.is_future))
        .column_only(TableColumn::new("DIRECTORY"), |(_, dir, _)| {
            TableCell::from(dir.path.as_str())
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_without_free_space_is_shown_as_full() {
        for (usable_bytes, is_full) in [(Some(0), true), (Some(1 << 30), false), (None, false)] {
            let dir = LogDir {
                path: "/data".to_owned(),
                error: None,
                total_bytes: Some(1 << 40),
                usable_bytes,
                is_cordoned: false,
                replicas: Vec::new(),
            };
            let shown = format!("{:?}", table(&[(1, vec![dir])]));
            assert_eq!(shown.contains("online (FULL)"), is_full, "{shown}");
        }
    }
}
