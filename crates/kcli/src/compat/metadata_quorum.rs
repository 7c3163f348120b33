//! `kafka-metadata-quorum`.

use std::ffi::OsString;

use clap::{Args, Parser, Subcommand};
use client::Admin;
use client::admin::{QuorumDescription, QuorumReplica};
use types::{Clock as _, SystemClock};

use super::cluster::CompatBootstrapArgs;
use super::{columns, options};
use crate::failure::{CommandFailure, Result};
use crate::output::print_text;

/// Describe the KRaft metadata quorum.
#[derive(Debug, Parser)]
#[command(name = "kafka-metadata-quorum")]
struct Options {
    #[command(flatten)]
    cluster: CompatBootstrapArgs,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show the status or the replication state of the quorum
    Describe(Describe),
    /// Not supported: use `kcli quorum add-voter`
    AddController(Others),
    /// Not supported: use `kcli quorum remove-voter`
    RemoveController(Others),
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false, args = ["status", "replication"])]
struct Describe {
    /// Show a summary of the quorum
    #[arg(long)]
    status: bool,
    /// Show the replication state of each voter and observer
    #[arg(long)]
    replication: bool,
    /// With --replication, show elapsed times instead of timestamps
    #[arg(long, requires = "replication")]
    human_readable: bool,
}

#[derive(Debug, Args)]
struct Others {
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, hide = true)]
    words: Vec<OsString>,
}

/// Runs the tool.
pub(super) fn run(words: &[OsString]) -> Result {
    let options: Options = options::parse_plain(words)?;
    let instead = |verb: &str, of_kcli: &str| {
        CommandFailure::usage(format!("kafka-metadata-quorum {verb}: not supported"))
            .hint(format!("see `kcli quorum {of_kcli}`"))
    };
    let describe = match options.command {
        Command::Describe(describe) => describe,
        Command::AddController(_) => return Err(instead("add-controller", "add-voter")),
        Command::RemoveController(_) => return Err(instead("remove-controller", "remove-voter")),
    };
    options.cluster.work(async |admin| {
        let text = match describe.status {
            true => status(admin).await?,
            false => replication(&admin.describe_quorum().await?, describe.human_readable),
        };
        print_text(&text)
    })
}

async fn status(admin: &Admin) -> Result<String> {
    let cluster = admin.describe_cluster().await?;
    let quorum = admin.describe_quorum().await?;
    let leader = leader(&quorum)?;
    let slowest = quorum
        .voters
        .iter()
        .min_by_key(|voter| voter.log_end_offset)
        .unwrap_or(leader);
    let lag_ms = match (leader.last_caught_up_ms, slowest.last_caught_up_ms) {
        _ if slowest.node_id == leader.node_id => 0,
        (leader, slowest) if leader >= 0 && slowest >= 0 => leader - slowest,
        _ => -1,
    };
    let facts = [
        ("ClusterId", cluster.cluster_id),
        ("LeaderId", quorum.leader_id.to_string()),
        ("LeaderEpoch", quorum.leader_epoch.to_string()),
        ("HighWatermark", quorum.high_watermark.to_string()),
        (
            "MaxFollowerLag",
            (leader.log_end_offset - slowest.log_end_offset).to_string(),
        ),
        ("MaxFollowerLagTimeMs", lag_ms.to_string()),
        ("CurrentVoters", replicas(&quorum, &quorum.voters)),
        ("CurrentObservers", replicas(&quorum, &quorum.observers)),
    ];
    Ok(facts
        .map(|(name, value)| format!("{:<24}{value}\n", format!("{name}:")))
        .concat())
}

fn leader(quorum: &QuorumDescription) -> Result<&QuorumReplica> {
    let leader = quorum
        .voters
        .iter()
        .find(|voter| voter.node_id == quorum.leader_id);
    leader.ok_or_else(|| {
        CommandFailure::failed("the quorum has no leader").hint("see `kcli cluster health`")
    })
}

/// Replicas as a list of objects, with Kafka's blanks.
fn replicas(quorum: &QuorumDescription, replicas: &[QuorumReplica]) -> String {
    let one = |replica: &QuorumReplica| {
        let directory = match replica.directory_id.is_zero() {
            true => "null".to_owned(),
            false => format!("\"{}\"", replica.directory_id),
        };
        let listeners = quorum
            .listeners
            .iter()
            .filter(|listener| listener.node_id == replica.node_id);
        let listeners: Vec<_> = listeners
            .map(|it| format!("\"{}://{}\"", it.name, it.address))
            .collect();
        let endpoints = match listeners.is_empty() {
            true => String::new(),
            false => format!(", \"endpoints\": [{}]", listeners.join(", ")),
        };
        format!(
            "{{\"id\": {}, \"directoryId\": {directory}{endpoints}}}",
            replica.node_id
        )
    };
    format!(
        "[{}]",
        replicas.iter().map(one).collect::<Vec<_>>().join(", ")
    )
}

/// A table with tabs between its columns, each filled up to its longest cell.
fn replication(quorum: &QuorumDescription, is_for_people: bool) -> String {
    let end = quorum
        .voters
        .iter()
        .find(|voter| voter.node_id == quorum.leader_id);
    let end = end.map_or(quorum.high_watermark, |leader| leader.log_end_offset);
    let now_ms = SystemClock::new().wall_ms();
    let time = |at: i64| match is_for_people && at >= 0 {
        true => format!("{} ms ago", (now_ms - at).max(0)),
        false => at.to_string(),
    };
    let row = |replica: &QuorumReplica, role: &str| {
        [
            replica.node_id.to_string(),
            replica.directory_id.to_string(),
            replica.log_end_offset.to_string(),
            (end - replica.log_end_offset).to_string(),
            time(replica.last_fetch_ms),
            time(replica.last_caught_up_ms),
            role.to_owned(),
        ]
    };
    let titles = [
        "NodeId",
        "DirectoryId",
        "LogEndOffset",
        "Lag",
        "LastFetchTimestamp",
        "LastCaughtUpTimestamp",
        "Status",
    ];
    let mut rows = vec![titles.map(str::to_owned)];
    let (leader, followers): (Vec<_>, Vec<_>) = quorum
        .voters
        .iter()
        .partition(|it| it.node_id == quorum.leader_id);
    rows.extend(leader.into_iter().map(|it| row(it, "Leader")));
    rows.extend(followers.into_iter().map(|it| row(it, "Follower")));
    rows.extend(quorum.observers.iter().map(|it| row(it, "Observer")));
    columns::with_tabs(&rows)
}
