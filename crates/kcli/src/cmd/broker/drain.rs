//! `kcli broker drain` and `resume`.

use std::time::Duration;

use clap::Args;
use clap_complete::ArgValueCompleter;
use client::metadata::Cluster;
use client::{Admin, Error};
use inspect::brokers::{DESCRIBE_TIMEOUT, is_draining};
use tokio::time::{Instant, timeout};
use types::ErrorCode;

use super::find::find;
use super::{draining, leaving, maintenance};
use crate::complete;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli broker drain 2                 transfer its leaderships; its replicas stay in the ISR
  kcli broker drain 2 --timeout 2m    use a longer timeout
  kcli broker resume 2                let it lead again; then run `kcli partition elect-preferred`";

const LOOK_EVERY: Duration = Duration::from_millis(100);

/// A broker to drain or to resume.
#[derive(Debug, Args)]
pub(crate) struct BrokerDrainArgs {
    /// The broker ID
    #[arg(value_name = "ID", value_parser = crate::notation::node_id, add = ArgValueCompleter::new(complete::brokers))]
    id: i32,
    /// Do not wait until the leaderships have been transferred
    #[arg(long)]
    no_wait: bool,
}

/// Resumes a broker.
#[derive(Debug, Args)]
pub(crate) struct BrokerResumeArgs {
    /// The broker ID
    #[arg(value_name = "ID", value_parser = crate::notation::node_id, add = ArgValueCompleter::new(complete::brokers))]
    id: i32,
    /// Also transfer its leaderships back to the broker
    #[arg(long)]
    elect: bool,
}

/// Drains it and waits until it leads nothing.
pub(super) async fn drain(drain: &BrokerDrainArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    find(&admin, drain.id).await?;
    draining::require_support(&admin, drain.id).await?;
    let leads = leads(&*admin.client().all_topics().await?, drain.id);
    let name = drain.id.to_string();
    if context.is_dry_run {
        let item = ItemResult::done(name, "would be drained").with("LEADS", leads.len());
        return items::finish(context, "BROKER", &[item]);
    }
    draining::set(&admin, drain.id, true).await?;
    if drain.no_wait {
        let item = ItemResult::done(name, "draining").with("LEADS", leads.len());
        return items::finish(context, "BROKER", &[item]);
    }
    let left = wait_until_drained(&admin, drain.id, context).await?;
    let item = ItemResult::done(
        name,
        if left.is_empty() {
            "drained"
        } else {
            "draining"
        },
    );
    let item = item
        .with("MOVED", leads.len().saturating_sub(left.len()))
        .with("LEADS", left.len());
    items::finish(context, "BROKER", &[item])?;
    require_no_leaderships(drain.id, &left)
}

/// Fails if partitions are `left` that the broker still leads.
pub(super) fn require_no_leaderships(id: i32, left: &[String]) -> Result {
    if left.is_empty() {
        return Ok(());
    }
    let shown: Vec<_> = left.iter().take(5).map(String::as_str).collect();
    let failure = CommandFailure::new(
        ExitReason::Failed,
        format!("broker {id} still leads {}", shown.join(", ")),
    )
    .hint(
        "these partitions have no other in-sync replica that could become leader: see `kcli \
         partition list --unhealthy`",
    );
    Err(failure)
}

/// Waits until no partition led by the broker could be led by another one. Returns the partitions it still leads when
/// time is up.
pub(super) async fn wait_until_drained(
    admin: &Admin,
    id: i32,
    context: &CommandContext,
) -> Result<Vec<String>> {
    let timeout = context.settings.client.api_timeout;
    tokio::select! {
        left = drained(admin, id, timeout) => left,
        () = context.interrupt.cancelled() => Err(CommandFailure::reported(ExitReason::Interrupted)),
    }
}

/// The same, whatever Ctrl-C says.
pub(crate) async fn drained(admin: &Admin, id: i32, timeout: Duration) -> Result<Vec<String>> {
    let until = Instant::now() + timeout;
    loop {
        let cluster = admin.client().all_topics().await?;
        let left = leads(&cluster, id);
        let is_stuck = !left.is_empty() && left.len() == alone(&cluster, id);
        if left.is_empty() || is_stuck || Instant::now() + LOOK_EVERY >= until {
            return Ok(left);
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

/// Partitions that a broker leads.
pub(crate) fn leads(cluster: &Cluster, id: i32) -> Vec<String> {
    let all = cluster
        .topics
        .values()
        .flat_map(|topic| topic.partitions.iter().map(move |p| (topic, p)));
    let own = all.filter(|(_, partition)| partition.leader == id);
    let mut own: Vec<_> = own
        .map(|(topic, p)| format!("{}/{}", topic.name, p.index))
        .collect();
    own.sort();
    own
}

/// The number of partitions that a broker leads as the only replica in sync.
fn alone(cluster: &Cluster, id: i32) -> usize {
    let all = cluster.topics.values().flat_map(|topic| &topic.partitions);
    all.filter(|partition| partition.leader == id && partition.isr == [id])
        .count()
}

/// Ends draining, maintenance and decommissioning.
pub(super) async fn resume(resume: &BrokerResumeArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let broker = find(&admin, resume.id).await?;
    draining::require_support(&admin, resume.id).await?;
    let (is_leaving, reported) = tokio::join!(
        leaving::is_set(&admin, &broker),
        timeout(DESCRIBE_TIMEOUT, is_draining(&admin, resume.id))
    );
    let is_leaving = is_leaving?;
    let had_maintenance = maintenance::end(&admin, resume.id, context).await?;
    let may_be_draining = is_leaving || had_maintenance || reported != Ok(Some(false));
    let finish = |result| {
        let item = ItemResult::done(resume.id.to_string(), result);
        items::finish(context, "BROKER", &[item])
    };
    if context.is_dry_run {
        return finish(if may_be_draining {
            "would be resumed"
        } else {
            "was not draining"
        });
    }
    if is_leaving {
        leaving::cancel(&admin, resume.id).await?;
        context.remark("note: decommissioning is cancelled; replicas that have already moved stay where they are");
    } else {
        // This is done whatever the broker has reported, because its metadata may be outdated.
        draining::set(&admin, resume.id, false).await?;
    }
    if !may_be_draining {
        return finish("was not draining");
    }
    if resume.elect {
        for refused in lead_again(&admin, resume.id).await? {
            context.remark(&format!("note: {refused}"));
        }
    } else {
        context.remark(
            "note: the broker regains leadership at the next automatic leader rebalance, or when \
             you run `kcli partition elect-preferred`",
        );
    }
    finish("resumed")
}

/// Gives a broker the partitions back that it leads by preference. Returns the elections that were refused.
pub(crate) async fn lead_again(admin: &Admin, id: i32) -> Result<Vec<Error>> {
    let cluster = admin.client().all_topics().await?;
    let topics = cluster.topics.values();
    let own = topics.flat_map(|topic| {
        let partitions = topic.partitions.iter();
        let own = partitions.filter(|p| p.replicas.first() == Some(&id) && p.leader != id);
        own.map(|p| types::TopicPartition::new(&*topic.name, p.index))
    });
    let own: Vec<_> = own.collect();
    if own.is_empty() {
        return Ok(Vec::new());
    }
    let preferred = client::admin::Election::Preferred;
    let elected = admin.elect_leaders(preferred, Some(&own)).await?;
    let refused = elected.into_iter().filter_map(|(_, result)| result.err());
    let is_needless = |error: &Error| error.code() == Some(ErrorCode::ElectionNotNeeded);
    Ok(refused.filter(|error| !is_needless(error)).collect())
}
