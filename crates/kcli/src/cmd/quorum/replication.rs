//! `kcli quorum replication`.

use client::admin::QuorumReplica;

use crate::context::CommandContext;
use crate::failure::Result;
use crate::output::{ColorTone, RowFields, TableCell, fact};
use crate::time_spec;

/// Shows each replica of the metadata log.
pub(crate) async fn run(context: &CommandContext) -> Result {
    let quorum = super::describe(context).await?;
    let end = inspect::reasons::log_end(&quorum);
    let lag = |replica: &QuorumReplica| (end - replica.log_end_offset).max(0);
    let ago = |at: i64| match at {
        ..=0 => TableCell::from("-"),
        at => TableCell::from(format!("{} ago", time_spec::age(at, context.now_ms()))),
    };
    let voters = quorum.voters.iter().map(|replica| {
        let is_leader = replica.node_id == quorum.leader_id;
        (replica, if is_leader { "leader" } else { "voter" })
    });
    let observers = quorum.observers.iter().map(|replica| (replica, "observer"));
    let replicas: Vec<_> = voters.chain(observers).collect();
    let rows = RowFields::new(|(replica, _): &(&QuorumReplica, &str)| replica.node_id.to_string())
        .number("NODE", "nodeId", |(replica, _)| fact(replica.node_id))
        .text("ROLE", "role", |(_, role)| match *role {
            "leader" => fact(role).toned(ColorTone::Good),
            role => fact(role),
        })
        .number("LOG END", "logEndOffset", |(replica, _)| {
            fact(replica.log_end_offset)
        })
        .number("LAG", "lag", |(replica, _)| match lag(replica) {
            0 => fact(0),
            lag => fact(lag).toned(ColorTone::Warn),
        })
        .text("LAST FETCH", "lastFetchTimestamp", |(replica, _)| {
            fact(replica.last_fetch_ms).shown(ago(replica.last_fetch_ms))
        })
        .text("CAUGHT UP", "lastCaughtUpTimestamp", |(replica, _)| {
            fact(replica.last_caught_up_ms).shown(ago(replica.last_caught_up_ms))
        })
        .wide("DIRECTORY", "directoryId", |(replica, _)| {
            fact(replica.directory_id.to_string())
        });
    context.output.print(&rows.report(&replicas))
}
