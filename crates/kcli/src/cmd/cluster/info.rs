//! `kcli cluster info`.

use futures_util::future::join;
use inspect::brokers::ClusterCounts;

use crate::cmd::broker::list;
use crate::context::CommandContext;
use crate::controllers::CorrectedTopics;
use crate::failure::Result;
use crate::output::{ColorTone, CommandReport, ObjectFields, ReportPage, fact};
use crate::partial;

/// Shows the cluster.
pub(crate) async fn run(context: &CommandContext) -> Result {
    let admin = partial::admin(context).await?;
    let description = admin.describe_cluster().await?;
    let shown = admin.client().all_topics().await?;
    let status = Box::pin(list::BrokerStatus::query(&admin, &description));
    let (broker_status, corrected) =
        join(status, Box::pin(CorrectedTopics::of(&admin, shown))).await;
    let (topics, controller) = (corrected.cluster, corrected.controller);
    let (counts, broker_status) = (ClusterCounts::new(&corrected.regular), &broker_status);
    let brokers = list::json(&description, &topics, broker_status);
    let worry = |n: usize, tone| fact(n).toned(if n == 0 { ColorTone::Plain } else { tone });
    let topics_text = format!("{} and {} internal", counts.topics, counts.internal_topics);
    let (json, facts) = ObjectFields::default()
        .with("cluster id", "clusterId", fact(&description.cluster_id))
        .with("controller", "controller", fact(controller))
        .json_only("brokers", fact(brokers))
        .with("topics", "topics", fact(counts.topics).shown(topics_text))
        .json_only("internalTopics", fact(counts.internal_topics))
        .with("partitions", "partitions", fact(counts.partitions))
        .with(
            "without leader",
            "leaderlessPartitions",
            worry(counts.leaderless, ColorTone::Bad),
        )
        .with(
            "under-replicated",
            "underReplicatedPartitions",
            worry(counts.under_replicated, ColorTone::Warn),
        )
        .into_parts();
    let page =
        ReportPage::default()
            .facts(facts)
            .table(list::table(&description, &topics, broker_status));
    context.output.print(&CommandReport::new(&json, page))
}
