//! `kcli remote flush`.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::Duration;

use clap::Args;
use client::Admin;
use inspect::remote::ClusterRemoteStatus;
use tiering::queries::RemoteBrokerStatus;
use tiering::restore_queries::WRITE_RESTORE_POINTS_SUBJECT;
use tokio::time::{Instant, sleep};

use super::brokers;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};
use crate::time_spec;

pub(super) const NOTES: &str = "\
Closes the active segments, uploads them and the metadata, and waits until a restore would have everything \
that was written before the command. Topics without remote.storage.enable are not uploaded. An open \
transaction delays its partition. The command requires Alter on the cluster.";

const POLL_INTERVAL: Duration = Duration::from_millis(250);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// Upload all records and the metadata now.
#[derive(Debug, Args)]
pub(crate) struct RemoteFlushArgs {
    /// Fail if the uploads take longer than this
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = time_spec::duration)]
    wait: Duration,
}

/// Starts the uploads on every live broker, and waits for them.
pub(super) async fn run(args: &RemoteFlushArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let (remote, _) = brokers::with_bucket(&admin).await?;
    let bucket = remote.bucket().map(str::to_owned);
    let result = if context.is_dry_run {
        "would be flushed"
    } else {
        flush(&admin, remote, args.wait, context).await?;
        "flushed"
    };
    items::finish(
        context,
        "BUCKET",
        &[ItemResult::done(bucket.unwrap_or_default(), result)],
    )
}

async fn flush(
    admin: &Admin,
    mut remote: ClusterRemoteStatus,
    wait: Duration,
    context: &CommandContext,
) -> Result {
    let (began, mut reported_at) = (Instant::now(), Instant::now());
    // Each broker has its own time, because clocks differ.
    let mut targets: BTreeMap<i32, i64> = BTreeMap::new();
    loop {
        let mut waiting = Vec::new();
        for (&id, status) in &remote.brokers {
            if let Entry::Vacant(target) = targets.entry(id) {
                target.insert(
                    admin
                        .ask(id, RemoteBrokerStatus::FLUSH_SUBJECT, &())
                        .await?,
                );
                waiting.push(id);
            } else if !status
                .as_ref()
                .is_ok_and(|status| status.restorable_at >= targets.get(&id).copied())
            {
                waiting.push(id);
            }
        }
        let state = if waiting.is_empty() {
            let cluster = admin.client().all_topics().await?;
            let mut topics = cluster.topics.values();
            match topics.find(|topic| {
                topic
                    .partitions
                    .iter()
                    .any(|partition| partition.leader < 0)
            }) {
                Some(topic) => format!("topic {} has an offline partition", topic.name),
                None => break,
            }
        } else {
            format!(
                "waiting for the uploads of {}",
                inspect::brokers::named(&waiting.into_iter().collect())
            )
        };
        let failing = remote
            .failing()
            .into_iter()
            .next()
            .map(|reason| reason.message);
        if failing.is_some() || began.elapsed() >= wait {
            let message = format!("the bucket is not up to date: {}", failing.unwrap_or(state));
            return Err(CommandFailure::failed(message).hint("kcli remote status --partitions"));
        }
        if reported_at.elapsed() >= PROGRESS_INTERVAL {
            reported_at = Instant::now();
            context.remark(&state);
        }
        sleep(POLL_INTERVAL).await;
        (remote, _) = brokers::with_bucket(admin).await?;
    }
    // Only now may the bucket tell a restore that it is complete.
    for &id in remote.brokers.keys() {
        admin
            .ask::<()>(id, WRITE_RESTORE_POINTS_SUBJECT, &())
            .await?;
    }
    Ok(())
}
