//! `kcli broker decommission`: moves all replicas off a broker, then unregisters it.

use std::collections::BTreeSet;
use std::time::Duration;

use balance::steps::BalanceGoal;
use clap::Args;
use clap_complete::ArgValueCompleter;
use client::Admin;
use client::admin::{DescribedBroker, Reassignment};
use tokio::time::Instant;
use types::TopicPartition;

use super::find::find;
use super::{drain, draining, leaving};
use crate::cmd::partition::moves::{self, MoveOptions};
use crate::cmd::partition::placement::PlacementSnapshot;
use crate::cmd::partition::plan::{self, LocalPlan, PartitionPlacement, PlannedReassignment};
use crate::cmd::partition::{rebalance, throttle};
use crate::complete;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli broker decommission 4 --dry-run            only show the reassignment plan
  kcli broker decommission 4 --throttle 20MB/s    confirm the plan, reassign, then unregister the broker
  kcli broker decommission 4 5                    remove two brokers with one plan

When the broker has no replicas left, stop its process. The command waits for that (--timeout) and
then unregisters the broker. If it is interrupted, run it again to resume.

On Raudal, the controller moves the replicas, and continues if this command ends. To cancel, run
`kcli broker resume ID`.";

const LOOK_EVERY: Duration = Duration::from_millis(250);
/// How often the broker is checked for partitions that were created while others moved away.
const ROUNDS_MAX: u32 = 20;
const AGAIN: &str = "run the command again to reassign the new partitions";

/// Reassign all replicas of a broker, then unregister it.
#[derive(Debug, Args)]
pub(crate) struct BrokerDecommissionArgs {
    /// The broker IDs
    #[arg(id = "id", required = true, value_name = "ID", value_parser = crate::notation::node_id, add = ArgValueCompleter::new(complete::brokers))]
    ids: Vec<i32>,
    /// Skip brokers that are not registered
    #[arg(long)]
    if_exists: bool,
    /// Limit replication to this many bytes per second on each broker, such as 10MB/s
    #[arg(long, value_name = "RATE", value_parser = throttle::rate)]
    throttle: Option<u64>,
    /// Keep the broker registered after its replicas have been reassigned
    #[arg(long)]
    keep_registered: bool,
    /// Unregister the broker while it is running; its process then exits with an error
    #[arg(long, conflicts_with = "keep_registered")]
    while_running: bool,
    #[command(flatten)]
    disk_limit: rebalance::DiskLimitArgs,
}

/// Shows the plan and asks, drains the broker, moves its replicas until none is left, waits for the process to end,
/// and unregisters the broker.
pub(super) async fn run(command: &BrokerDecommissionArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let mut brokers = Vec::new();
    let mut results = Vec::new();
    let registered = admin.describe_cluster().await?.brokers;
    for id in command.ids.iter().copied().collect::<BTreeSet<_>>() {
        if command.if_exists && registered.iter().all(|listed| listed.broker.id != id) {
            refuse_if_assigned(id, &admin).await?;
            results.push(ItemResult::done(id.to_string(), "not registered"));
        } else {
            brokers.push(find(&admin, id).await?);
        }
    }
    let ids: Vec<i32> = brokers.iter().map(|listed| listed.broker.id).collect();
    let has_balancer = inspect::balancer::is_supported(&admin).await?;
    let planned = plan(command, &ids, has_balancer, &admin, context).await?;
    if context.is_dry_run {
        return context
            .output
            .print(&moves::explained(&planned).report(&planned.changes));
    }
    if ids.is_empty() {
        return items::finish(context, "BROKER", &results);
    }
    ask(&ids, &planned, context).await?;
    let drained = drain_all(&brokers, &admin, context).await?;
    // The controller never passes the disk limit, so kcli itself carries out a plan that does.
    let is_delegated = has_balancer
        && planned.ignored_disk_percent.is_none()
        && delegate(&brokers, command.throttle, &admin).await?;
    let moved = if is_delegated {
        for id in &ids {
            leaving::wait_until_empty(&admin, *id, context).await?;
        }
        for id in ids.iter().filter(|_| !command.keep_registered) {
            leaving::finish(&admin, *id).await?;
        }
        planned.changes
    } else {
        reassign(command, &ids, planned, &admin, context).await?
    };
    for id in ids {
        let result = forget(
            command,
            id,
            drained.contains(&id),
            has_balancer,
            &admin,
            context,
        )
        .await?;
        let own = moved.iter().filter(|change| change.from.contains(&id));
        let copies: usize = own.clone().map(|change| change.adding().len()).sum();
        let item = ItemResult::done(id.to_string(), result).with("PARTITIONS", own.count());
        results.push(item.with("COPIED", copies));
    }
    items::finish(context, "BROKER", &results)
}

/// Fails if an unregistered broker still has replicas, because a script may delete its data after a success.
async fn refuse_if_assigned(id: i32, admin: &Admin) -> Result {
    if inspect::brokers::replicas(&*admin.client().all_topics().await?, id) == 0 {
        return Ok(());
    }
    Err(CommandFailure::failed(format!(
        "broker {id} is not registered, but still has replicas"
    ))
    .hint("start the broker, then run the command again"))
}

/// Drains the brokers that are running and support it, and returns their IDs.
async fn drain_all(
    brokers: &[DescribedBroker],
    admin: &Admin,
    context: &CommandContext,
) -> Result<Vec<i32>> {
    let mut drained = Vec::new();
    for listed in brokers
        .iter()
        .filter(|listed| listed.is_fenced != Some(true))
    {
        let id = listed.broker.id;
        let is_draining = inspect::brokers::is_draining(admin, id).await;
        if is_draining == Some(false) {
            draining::set(admin, id, true).await?;
            // A partition whose replicas all leave has no other leader until it is reassigned.
            if brokers.len() == 1 {
                drain::wait_until_drained(admin, id, context).await?;
            }
        }
        drained.extend(is_draining.map(|_| id));
    }
    Ok(drained)
}

/// Asks the controller to empty the brokers. Returns `false` if the user may not.
async fn delegate(
    brokers: &[DescribedBroker],
    throttle: Option<u64>,
    admin: &Admin,
) -> Result<bool> {
    for broker in brokers {
        match leaving::set(admin, broker, throttle).await {
            // Reassignments need only Alter on the cluster, and no access to its configs.
            Err(failure) if failure.exit == ExitReason::Denied => return Ok(false),
            result => result?,
        }
    }
    Ok(true)
}

/// `broker 4`, or `brokers 4, 5`.
fn named(ids: &[i32]) -> String {
    inspect::brokers::named(&ids.iter().copied().collect())
}

/// Empties the broker without the controller's balancer, and returns the reassignments.
async fn reassign(
    command: &BrokerDecommissionArgs,
    ids: &[i32],
    mut planned: LocalPlan,
    admin: &Admin,
    context: &CommandContext,
) -> Result<Vec<PlannedReassignment>> {
    let mut done = Vec::new();
    for round in 1.. {
        let changes = planned.changes;
        if !changes.is_empty() {
            let manner = MoveOptions {
                throttle: command.throttle,
                is_waiting: true,
                replaces_moves: false,
                pins: false,
            };
            let moved = moves::carry_out(context, admin, &changes, manner).await?;
            if moved.iter().any(|item| item.failure.is_some()) {
                items::finish(context, "PARTITION", &moved)?;
            }
            done.extend(changes);
        }
        // Partitions may have been created on the broker while the question was open, and a broker that cannot drain
        // still gets new ones.
        planned = plan(command, ids, false, admin, context).await?;
        if planned.changes.is_empty() {
            if let Some(obstacle) = planned.evacuation_obstacle() {
                return Err(CommandFailure::failed(format!(
                    "{} still {} replicas: {obstacle}",
                    named(ids),
                    if ids.len() == 1 { "has" } else { "have" }
                )));
            }
            break;
        }
        if round >= ROUNDS_MAX {
            let message = format!("new partitions keep being assigned to {}", named(ids));
            return Err(CommandFailure::failed(message).hint(AGAIN));
        }
        context.remark("new partitions were assigned to the broker in the meantime");
        ask(ids, &planned, context).await.map_err(|no| {
            // Something has been done by now, so the exit code for "not confirmed, nothing was done" would be wrong.
            let exit = match no.exit {
                ExitReason::Interrupted => ExitReason::Interrupted,
                _ => ExitReason::Failed,
            };
            let message = format!(
                "not confirmed: the new partitions stay on {}, and no broker was unregistered",
                named(ids)
            );
            CommandFailure::new(exit, message)
        })?;
    }
    Ok(done)
}

/// Shows which replicas will move, and asks.
async fn ask(ids: &[i32], planned: &LocalPlan, context: &CommandContext) -> Result {
    if !planned.changes.is_empty() {
        rebalance::show(context, planned)?;
    }
    let question = rebalance::question(&planned.changes);
    let question = format!("decommission {}: {question}", named(ids));
    context.confirm(&question).await
}

/// The moves after which the broker has no replicas. A balancer also handles partitions that are being reassigned.
async fn plan(
    command: &BrokerDecommissionArgs,
    ids: &[i32],
    has_balancer: bool,
    admin: &Admin,
    context: &CommandContext,
) -> Result<LocalPlan> {
    let now = PlacementSnapshot::snapshot(admin).await?;
    let mut seen = BTreeSet::new();
    let mut placements: Vec<_> = ids.iter().flat_map(|id| now.on(*id)).collect();
    placements.retain(|placed| seen.insert(placed.partition.clone()));
    let held = Held::sort(ids, placements, |partition| now.moving(partition));
    if let Some(first) = held.busy.first().filter(|_| !has_balancer) {
        let others = and_others(held.busy.len());
        let message = format!(
            "{first}{others} on {}: a reassignment is in progress",
            named(ids)
        );
        return Err(CommandFailure::failed(message).hint(
            "wait for the reassignments (`kcli partition status`) or cancel them (`kcli partition \
             cancel`)",
        ));
    }
    let mut planned = LocalPlan::default();
    if !held.staying.is_empty() {
        let cluster = admin.describe_cluster().await?;
        let mut inventory = rebalance::brokers(admin, &cluster, ids).await;
        inventory.read_min_isr(admin, &now).await;
        // Other partitions count towards the load, unless the planner would also move them off an unlisted broker.
        let is_listed = |id: &i32| cluster.brokers.iter().any(|listed| listed.broker.id == *id);
        let model = inventory.model(&now, |name| {
            now.replicas(name).is_some_and(|replicas| {
                replicas.iter().any(|id| ids.contains(id)) || replicas.iter().all(is_listed)
            })
        });
        // Replicas that cannot move yet need room too, because the controller moves them as soon as it can.
        let mut recovered = model.clone();
        plan::assume_recovery(&mut recovered);
        plan::check_broker_count(&model).map_err(|too_few| rebalance::explain(&too_few))?;
        planned = LocalPlan::new(&recovered, &inventory.settings, BalanceGoal::Evacuation);
        command.disk_limit.check(&planned, &inventory)?;
        if has_balancer && recovered != model {
            planned = LocalPlan::new(&model, &inventory.settings, BalanceGoal::Evacuation);
        }
        rebalance::print_notes(context, &planned, &inventory);
    }
    planned.changes.extend(held.leaving);
    Ok(planned)
}

/// The partitions on a broker.
#[derive(Debug, Default, PartialEq, Eq)]
struct Held {
    /// Partitions that are not being moved.
    staying: Vec<PartitionPlacement>,
    /// Partitions that are already moving to other brokers, as an interrupted run may have left them.
    leaving: Vec<PlannedReassignment>,
    /// Partitions that are moving and will have a replica on this broker afterwards.
    busy: Vec<String>,
}

impl Held {
    fn sort<'a>(
        ids: &[i32],
        all: Vec<PartitionPlacement>,
        moving: impl Fn(&TopicPartition) -> Option<&'a Reassignment>,
    ) -> Self {
        let mut held = Self::default();
        for placed in all {
            match moving(&placed.partition) {
                None => held.staying.push(placed),
                Some(moving) if moving.target().iter().any(|id| ids.contains(id)) => {
                    let TopicPartition { topic, partition } = &placed.partition;
                    held.busy.push(format!("{topic}/{partition}"));
                }
                Some(moving) => held.leaving.push(PlannedReassignment {
                    partition: placed.partition,
                    from: moving.origin(),
                    to: moving.target(),
                }),
            }
        }
        held
    }
}

/// Unregisters the broker once its process has ended, and ends its draining if possible.
async fn forget(
    command: &BrokerDecommissionArgs,
    id: i32,
    drains: bool,
    has_balancer: bool,
    admin: &Admin,
    context: &CommandContext,
) -> Result<&'static str> {
    if command.keep_registered {
        return Ok("empty");
    }
    if !command.while_running {
        wait_until_down(id, admin, context).await?;
    }
    // A broker that no longer drains gets new partitions, so draining ends as late as possible. Without the balancer,
    // only a running broker accepts a change of its configs.
    let is_resumed = if has_balancer {
        refuse_if_in_use(id, admin).await?;
        leaving::cancel(admin, id).await.is_ok()
    } else {
        command.while_running && drains && draining::set(admin, id, false).await.is_ok()
    };
    refuse_if_in_use(id, admin).await?;
    if let Err(error) = admin.unregister_broker(id).await {
        // If the first answer was lost and the request was repeated, the controller no longer knows the broker: it is
        // unregistered.
        let cluster = admin.describe_cluster().await?;
        if cluster.brokers.iter().any(|b| b.broker.id == id) {
            return Err(error.into());
        }
    }
    if drains && !is_resumed {
        context.remark(&format!(
            "note: if a broker {id} registers again, it stays drained until you run `kcli broker \
             resume {id}`"
        ));
    }
    Ok("decommissioned")
}

/// Text for the items beside the one that is named.
fn and_others(count: usize) -> String {
    match count {
        0 | 1 => String::new(),
        2 => " and another partition".to_owned(),
        count => format!(" and {} other partitions", count - 1),
    }
}

/// The last check before unregistering: partitions that still have replicas here would lose them.
async fn refuse_if_in_use(id: i32, admin: &Admin) -> Result {
    let held = PlacementSnapshot::snapshot(admin).await?.on(id);
    let Some(first) = held.first() else {
        return Ok(());
    };
    let TopicPartition { topic, partition } = &first.partition;
    let others = and_others(held.len());
    Err(CommandFailure::failed(format!(
        "{topic}/{partition}{others} came to broker {id} in the meantime, so it was NOT \
         unregistered"
    ))
    .hint("restart the broker if it is down")
    .hint(AGAIN))
}

async fn wait_until_down(id: i32, admin: &Admin, context: &CommandContext) -> Result {
    let until = Instant::now() + context.settings.client.api_timeout;
    let mut is_told = false;
    loop {
        let cluster = admin.describe_cluster().await?;
        let broker = cluster.brokers.iter().find(|b| b.broker.id == id);
        if broker.is_none_or(|broker| broker.is_fenced == Some(true)) {
            return Ok(());
        }
        if !std::mem::replace(&mut is_told, true) {
            context.remark(&format!(
                "broker {id} has no replicas left: stop its process now"
            ));
        }
        if Instant::now() + LOOK_EVERY >= until {
            let message = format!(
                "broker {id} has no replicas but is still running, so it was not unregistered"
            );
            return Err(CommandFailure::new(ExitReason::Failed, message)
                .hint("stop its process and run the command again, or add --while-running"));
        }
        tokio::select! {
            () = tokio::time::sleep(LOOK_EVERY) => {}
            () = context.interrupt.cancelled() => return Err(CommandFailure::reported(ExitReason::Interrupted)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_moves_already_is_not_given_a_replica_more() {
        let partition = |index| TopicPartition::new("t", index);
        let placed = |index, replicas: &[i32]| PartitionPlacement {
            partition: partition(index),
            replicas: replicas.to_vec(),
        };
        let moving = |index, added, removed| Reassignment {
            partition: partition(index),
            replicas: vec![added, 1, removed],
            adding: vec![added],
            removing: vec![removed],
        };
        let moves = [moving(1, 3, 4), moving(2, 4, 3)];
        let all = vec![
            placed(0, &[1, 4]),
            placed(1, &[3, 1, 4]),
            placed(2, &[4, 1, 3]),
        ];
        let held = Held::sort(&[4], all, |name| {
            moves.iter().find(|it| it.partition == *name)
        });
        assert_eq!(held.staying, [placed(0, &[1, 4])]);
        assert_eq!(held.leaving[0].from, [1, 4]);
        assert_eq!(held.leaving[0].to, [3, 1]);
        assert_eq!(held.busy, ["t/2"]);
    }
}
