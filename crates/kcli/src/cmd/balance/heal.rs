//! `kcli balance heal`.

use std::collections::BTreeSet;

use balance::queries::{BrokerBalance, HealRequest};
use clap::Args;
use clap_complete::ArgValueCompleter;
use inspect::brokers::named;

use crate::complete;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli balance heal                 all brokers that are down, and all failed disks
  kcli balance heal 4 5 --dry-run   only count their replicas

For a running broker, only the replicas in its failed log directories are recreated. The request
holds until the broker or disk returns, or another controller becomes active. To remove a broker
permanently, use `kcli broker decommission`.";

/// Recreate the replicas of failed brokers and disks.
#[derive(Debug, Args)]
pub(crate) struct BalanceHealArgs {
    /// The broker IDs [default: all brokers with offline replicas]
    #[arg(value_name = "ID", value_parser = crate::notation::node_id, add = ArgValueCompleter::new(complete::brokers))]
    ids: Vec<i32>,
}

/// Asks for confirmation and sends the request.
pub(super) async fn run(args: BalanceHealArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    super::require(&admin).await?;
    // Unlike DescribeCluster, the status includes unregistered brokers that still have replicas.
    let known = inspect::balancer::status(&admin).await?.brokers;
    let described = admin.describe_cluster().await?.brokers;
    let is_live = |id: i32| {
        described
            .iter()
            .any(|found| found.broker.id == id && found.is_fenced != Some(true))
    };
    let metadata = admin.client().all_topics().await?;
    let offline_count = |broker: &BrokerBalance| {
        if !is_live(broker.id) {
            return broker.replicas;
        }
        let partitions = metadata.topics.values().flat_map(|topic| &topic.partitions);
        partitions
            .filter(|partition| partition.offline_replicas.contains(&broker.id))
            .count()
    };
    let affected = known.iter().filter(|broker| offline_count(broker) > 0);
    let affected: BTreeSet<_> = affected.map(|broker| broker.id).collect();
    let mut ids = BTreeSet::from_iter(args.ids);
    for &id in &ids {
        if is_live(id) && !affected.contains(&id) {
            return Err(
                CommandFailure::failed(format!("broker {id} is running")).hint(format!(
                    "to move its replicas, run `kcli broker decommission {id}`"
                )),
            );
        }
        if !known.iter().any(|broker| broker.id == id) {
            return Err(CommandFailure::failed(format!("there is no broker {id}")));
        }
    }
    if ids.is_empty() {
        ids = affected;
    }
    if ids.is_empty() {
        context.remark("no broker with replicas is down");
    } else if !context.is_dry_run {
        context
            .confirm(&format!(
                "recreate the replicas of {} on other brokers, if they are offline",
                named(&ids)
            ))
            .await?;
        let request = HealRequest {
            brokers: ids.iter().copied().collect(),
        };
        inspect::balancer::heal(&admin, &request).await?;
        context.remark("note: `kcli balance status` shows the progress and any obstacles");
    }
    let result = if context.is_dry_run {
        "would be requested"
    } else {
        "requested"
    };
    let chosen = known.iter().filter(|broker| ids.contains(&broker.id));
    let items = chosen.map(|broker| {
        ItemResult::done(broker.id.to_string(), result).with("REPLICAS", offline_count(broker))
    });
    items::finish(context, "BROKER", &items.collect::<Vec<_>>())
}
