//! `kcli quorum voters`.

use client::admin::{QuorumDescription, QuorumReplica};
use types::Uuid;

use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{ColorTone, RowFields, TableCell, fact};
use crate::time_spec;

/// Lists voters.
pub(super) async fn list(context: &CommandContext) -> Result {
    let quorum = super::describe(context).await?;
    let end = end_of(&quorum);
    let ago = |at: i64| match at {
        ..=0 => TableCell::from("-"),
        at => TableCell::from(format!("{} ago", time_spec::age(at, context.now_ms()))),
    };
    let endpoints = |voter: &QuorumReplica| -> Vec<String> {
        let all = quorum.listeners.iter();
        let own = all.filter(|listener| listener.node_id == voter.node_id);
        own.map(|listener| format!("{}://{}", listener.name, listener.address))
            .collect()
    };
    let rows = RowFields::new(|voter: &QuorumReplica| voter.node_id.to_string())
        .number("NODE", "nodeId", |voter| fact(voter.node_id))
        .text("ROLE", "isLeader", |voter| {
            match voter.node_id == quorum.leader_id {
                true => fact(true).shown(TableCell::toned("leader", ColorTone::Good)),
                false => fact(false).shown("voter"),
            }
        })
        .text("ADDRESS", "endpoints", |voter| fact(endpoints(voter)))
        .number("LAG", "lag", |voter| {
            fact((end - voter.log_end_offset).max(0))
        })
        .text("LAST FETCH", "lastFetchTimestamp", |voter| {
            fact(voter.last_fetch_ms).shown(ago(voter.last_fetch_ms))
        })
        .json_only("lastCaughtUpTimestamp", |voter| {
            fact(voter.last_caught_up_ms)
        })
        .text("DIRECTORY", "directoryId", |voter| {
            fact(known(voter.directory_id).map(|id| id.to_string()))
        });
    context.output.print(&rows.report(&quorum.voters))
}

/// The directory id, unless it is zero: statically configured voters have none.
pub(super) fn known(directory_id: Uuid) -> Option<Uuid> {
    (!directory_id.is_zero()).then_some(directory_id)
}

/// The end offset of the leader's log, or the high watermark if there is no leader.
fn end_of(quorum: &QuorumDescription) -> i64 {
    let leader = quorum.voters.iter().find(|v| v.node_id == quorum.leader_id);
    leader.map_or(quorum.high_watermark, |leader| leader.log_end_offset)
}
