//! `raudal.broker.leaving`: the controller empties the broker, and kcli only watches.

use std::collections::BTreeSet;
use std::time::Duration;

use balance::model::PlacementRole;
use balance::queries::BalanceStatus;
use balance::settings::{LEAVING_KEY, LEAVING_RATE_KEY};
use balance::steps::BalanceGoal;
use client::Admin;
use client::admin::{AlterOp, DescribedBroker, Resource};
use inspect::balancer;
use inspect::brokers::{DESCRIBE_TIMEOUT, DRAIN_KEY, replicas};
use inspect::quantity::size;
use tokio::time::{Instant, sleep, timeout};

use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::progress::ProgressLine;

/// A rate that no broker reaches: 1 TiB per second.
const UNTHROTTLED: u64 = 1 << 40;
const METADATA_INTERVAL: Duration = Duration::from_millis(250);
/// Longer than [`METADATA_INTERVAL`], because the controller computes a complete plan for each status.
const STATUS_INTERVAL: Duration = Duration::from_secs(2);

/// Whether the broker is marked as leaving. The controller answers for a broker that does not.
pub(super) async fn is_set(admin: &Admin, broker: &DescribedBroker) -> Result<bool> {
    let id = broker.broker.id;
    if !balancer::is_supported(admin).await? {
        return Ok(false);
    }
    if broker.is_fenced != Some(true)
        && let Ok(Ok(configs)) = timeout(
            DESCRIBE_TIMEOUT,
            admin.describe_configs(&Resource::broker(id), false),
        )
        .await
    {
        return Ok(configs
            .iter()
            .any(|config| config.name == LEAVING_KEY && config.value.as_deref() == Some("true")));
    }
    Ok(is_leaving(&balancer::status(admin).await?, id))
}

fn is_leaving(status: &BalanceStatus, id: i32) -> bool {
    status
        .brokers
        .iter()
        .any(|broker| broker.id == id && broker.role == PlacementRole::Leaving)
}

/// Marks the broker as leaving. Without a `throttle`, a broker that is already leaving keeps its rate.
pub(super) async fn set(admin: &Admin, broker: &DescribedBroker, throttle: Option<u64>) -> Result {
    if throttle.is_none() && is_set(admin, broker).await? {
        return Ok(());
    }
    let rate = throttle.unwrap_or(UNTHROTTLED).to_string();
    let changes = [(LEAVING_KEY, "true".to_owned()), (LEAVING_RATE_KEY, rate)]
        .map(|(key, value)| (key.to_owned(), AlterOp::Set(value)));
    Ok(admin
        .alter_configs_through_any_broker(&Resource::broker(broker.broker.id), &changes)
        .await?)
}

/// Removes the mark from a broker that is empty. It stays drained.
pub(super) async fn finish(admin: &Admin, id: i32) -> Result {
    delete(admin, id, &[LEAVING_KEY, LEAVING_RATE_KEY]).await
}

/// Removes the mark and ends draining. The controller then cancels its moves off the broker.
pub(super) async fn cancel(admin: &Admin, id: i32) -> Result {
    delete(admin, id, &[LEAVING_KEY, LEAVING_RATE_KEY, DRAIN_KEY]).await
}

async fn delete(admin: &Admin, id: i32, keys: &[&str]) -> Result {
    let changes: Vec<_> = keys
        .iter()
        .map(|key| ((*key).to_owned(), AlterOp::Delete))
        .collect();
    Ok(admin
        .alter_configs_through_any_broker(&Resource::broker(id), &changes)
        .await?)
}

/// Shows the progress and the obstacles until the broker has no replicas, or until `--timeout` or Ctrl-C.
pub(super) async fn wait_until_empty(admin: &Admin, id: i32, context: &CommandContext) -> Result {
    let exit = tokio::select! {
        result = watch(admin, id, context) => return result,
        () = context.interrupt.cancelled() => ExitReason::Interrupted,
        () = sleep(context.timeout_given.unwrap_or(Duration::MAX)) => ExitReason::Unreachable,
    };
    Err(CommandFailure::new(exit, format!("broker {id} still has replicas"))
        .hint("the controller continues to move them; run the command again to watch and to unregister the broker")
        .hint(format!("to cancel, run `kcli broker resume {id}`")))
}

async fn watch(admin: &Admin, id: i32, context: &CommandContext) -> Result {
    let progress = ProgressLine::new(context);
    let mut shown = BTreeSet::new();
    let mut status_due = Instant::now() + STATUS_INTERVAL;
    loop {
        sleep(METADATA_INTERVAL).await;
        if Instant::now() < status_due && replicas(&*admin.client().all_topics().await?, id) > 0 {
            continue;
        }
        // The controller decides whether the broker is empty: the metadata omits topics that the user may not describe.
        let status = balancer::status(admin).await?;
        status_due = Instant::now() + STATUS_INTERVAL;
        let Some(broker) = status
            .brokers
            .iter()
            .find(|broker| broker.id == id && broker.replicas > 0)
        else {
            return Ok(());
        };
        if !is_leaving(&status, id) {
            return Err(CommandFailure::failed(format!(
                "the decommissioning of broker {id} was cancelled"
            )));
        }
        let moves = status
            .moves
            .iter()
            .filter(|ongoing| ongoing.from.contains(&id));
        let copied: u64 = moves.clone().map(|ongoing| ongoing.copied_bytes).sum();
        progress.show(&format!(
            "replicas left on broker {id}: {}; moving: {} ({} copied)",
            broker.replicas,
            moves.count(),
            size(copied)
        ));
        for obstacle in obstacles(&status, id) {
            // An obstacle whose numbers have changed is not new.
            if shown.insert(obstacle.replace(|c: char| c.is_ascii_digit(), "")) {
                context.remark(&format!("note: {obstacle}"));
            }
        }
    }
}

fn obstacles(status: &BalanceStatus, id: i32) -> impl Iterator<Item = &String> {
    let unmet = status
        .unmet
        .iter()
        .filter(|unmet| unmet.goal == BalanceGoal::Evacuation);
    // The states of other brokers explain why there is no target. They do not matter while replicas move.
    let own = format!("broker {id} ");
    let waiting = status
        .waiting
        .iter()
        .filter(move |reason| status.move_count == 0 && !reason.starts_with(&own));
    unmet.map(|unmet| &unmet.reason).chain(waiting)
}
