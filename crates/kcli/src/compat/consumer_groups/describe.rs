//! `--describe`.

use std::collections::BTreeMap;

use client::Admin;
use client::admin::{GroupDescription, GroupMember, GroupType};
use inspect::groups::{GroupLag, PartitionProgress, group_lags};
use types::TopicPartition;

use crate::compat::columns::{self, or_dash, row};
use crate::compat::message::refused_with_class as refused;
use crate::failure::{CommandFailure, Result};
use crate::output::{note, print_text};
use crate::partial;

/// How far groups have read.
pub(super) async fn offsets(groups: &[String], verbose: bool, admin: &Admin) -> Result {
    let mut missing = Vec::new();
    for (name, group_lag) in group_lags(admin, groups).await? {
        let group_lag = match group_lag {
            Err(error) if error.is_unavailable() => {
                missing.push(CommandFailure::of_item(&format!("group {name}"), error));
                continue;
            }
            group_lag => group_lag.map_err(refused)?,
        };
        if let GroupType::Share | GroupType::Streams = group_lag.group.group_type {
            // Kafka's tool fails for these groups, with the broker's error for the APIs of consumer groups.
            described(&[name], admin).await?;
        }
        remark(&group_lag.group);
        if group_lag.partitions.is_empty() {
            continue;
        }
        let title = [
            "GROUP",
            "TOPIC",
            "PARTITION",
            "LEADER-EPOCH",
            "CURRENT-OFFSET",
            "LOG-END-OFFSET",
            "LAG",
            "CONSUMER-ID",
            "HOST",
            "CLIENT-ID",
        ];
        let mut rows = vec![row(title)];
        rows.extend(
            in_order(&group_lag)
                .into_iter()
                .map(|progress| of_partition(&group_lag, progress)),
        );
        print(
            &[15, 15, 10, 15, 15, 15, 15, 15, 15, 0],
            rows,
            (!verbose).then_some(3),
        )?;
    }
    partial::finish(missing)
}

/// First what members read, the busiest first, then what none of them reads.
fn in_order(group_lag: &GroupLag) -> Vec<&PartitionProgress> {
    let mut partitions: Vec<&PartitionProgress> = group_lag.partitions.iter().collect();
    partitions.sort_by_key(|progress| {
        let reader = group_lag.reader(progress);
        let count = reader.map_or(0, |member| member.assignment.len());
        (
            std::cmp::Reverse(count),
            reader.map(|member| member.member_id.clone()),
        )
    });
    partitions
}

fn of_partition(group_lag: &GroupLag, progress: &PartitionProgress) -> Vec<String> {
    let reader = group_lag.reader(progress);
    let committed = progress.committed.as_ref();
    vec![
        group_lag.group.group_id.clone(),
        progress.partition.topic.to_string(),
        progress.partition.partition.to_string(),
        or_dash(
            committed
                .map(|it| it.leader_epoch)
                .filter(|epoch| *epoch >= 0),
        ),
        or_dash(committed.map(|it| it.offset)),
        or_dash(progress.log_end),
        or_dash(progress.lag()),
        or_dash(reader.map(|member| &member.member_id)),
        or_dash(reader.map(|member| &member.client_host)),
        or_dash(reader.map(|member| &member.client_id)),
    ]
}

/// Who is in groups.
pub(super) async fn members(groups: &[String], verbose: bool, admin: &Admin) -> Result {
    for group in described(groups, admin).await? {
        remark(&group);
        let title = [
            "GROUP",
            "CONSUMER-ID",
            "GROUP-INSTANCE-ID",
            "HOST",
            "CLIENT-ID",
            "#PARTITIONS",
            "CURRENT-EPOCH",
            "CURRENT-ASSIGNMENT",
            "TARGET-EPOCH",
            "TARGET-ASSIGNMENT",
        ];
        let mut rows = vec![row(title)];
        rows.extend(group.members.iter().map(|member| of_member(&group, member)));
        let mut widths = vec![15, 15, 17, 15, 15, 15, 15, 20, 15, 20];
        if !verbose {
            // The last column has a blank behind it.
            widths.splice(6.., [0]);
            rows.iter_mut()
                .for_each(|row| drop(row.splice(6.., [String::new()])));
        }
        let has_instances = group
            .members
            .iter()
            .any(|member| member.instance_id.is_some());
        print(&widths, rows, (!has_instances).then_some(2))?;
    }
    Ok(())
}

fn of_member(group: &GroupDescription, member: &GroupMember) -> Vec<String> {
    vec![
        group.group_id.clone(),
        member.member_id.clone(),
        member.instance_id.clone().unwrap_or_default(),
        member.client_host.clone(),
        member.client_id.clone(),
        member.assignment.len().to_string(),
        or_dash(member.epoch),
        assignment(&member.assignment),
        or_dash(group.assignment_epoch),
        member.target.as_deref().map_or("-".to_owned(), assignment),
    ]
}

/// `cities:0,1;people:2`.
pub(in crate::compat) fn assignment(partitions: &[TopicPartition]) -> String {
    let mut topics: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for partition in partitions {
        topics
            .entry(&partition.topic)
            .or_default()
            .push(partition.partition.to_string());
    }
    let topics: Vec<_> = topics
        .iter()
        .map(|(topic, indexes)| format!("{topic}:{}", indexes.join(",")))
        .collect();
    if topics.is_empty() {
        "-".to_owned()
    } else {
        topics.join(";")
    }
}

/// In which state groups are.
pub(super) async fn states(groups: &[String], verbose: bool, admin: &Admin) -> Result {
    let cluster = admin.client().cluster();
    for group in described(groups, admin).await? {
        remark(&group);
        let coordinator = group.coordinator.and_then(|id| cluster.brokers.get(&id));
        let coordinator = coordinator.map(|broker| format!("{}  ({})", broker.address, broker.id));
        let title = [
            "GROUP",
            "COORDINATOR (ID)",
            "ASSIGNMENT-STRATEGY",
            "STATE",
            "GROUP-EPOCH",
            "TARGET-ASSIGNMENT-EPOCH",
            "#MEMBERS",
        ];
        let assignor = Some(&group.assignor).filter(|assignor| !assignor.is_empty());
        let values = vec![
            group.group_id.clone(),
            or_dash(coordinator),
            or_dash(assignor),
            group.state.clone(),
            or_dash(group.group_epoch),
            or_dash(group.assignment_epoch),
            group.members.len().to_string(),
        ];
        let mut rows = vec![row(title), values];
        if !verbose {
            rows.iter_mut().for_each(|row| drop(row.drain(4..6)));
        }
        let widths: &[usize] = if verbose {
            &[15, 25, 20, 20, 15, 25, 0]
        } else {
            &[15, 25, 20, 20, 0]
        };
        print(widths, rows, None)?;
    }
    Ok(())
}

async fn described(groups: &[String], admin: &Admin) -> Result<Vec<GroupDescription>> {
    let names: Vec<&str> = groups.iter().map(String::as_str).collect();
    let described = admin.describe_groups(&names).await.map_err(refused)?;
    described
        .into_values()
        .map(|group| group.map_err(refused))
        .collect()
}

/// Says what explains an empty table, as Kafka's tool does.
fn remark(group: &GroupDescription) {
    let name = &group.group_id;
    match &*group.state {
        "Empty" => note(&format!("\nConsumer group '{name}' has no active members.")),
        "PreparingRebalance" | "CompletingRebalance" | "Assigning" | "Reconciling" => {
            note(&format!(
                "\nWarning: Consumer group '{name}' is rebalancing."
            ));
        }
        _ => {}
    }
}

/// Prints a table below an empty line, without one of its columns.
fn print(widths: &[usize], mut rows: Vec<Vec<String>>, left_out: Option<usize>) -> Result {
    let mut widths = widths.to_vec();
    if let Some(column) = left_out {
        widths.remove(column);
        rows.iter_mut().for_each(|row| drop(row.remove(column)));
    }
    print_text(&format!(
        "\n{}\n",
        columns::lines(&widths, &rows).join("\n")
    ))
}
