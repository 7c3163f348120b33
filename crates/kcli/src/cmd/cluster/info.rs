//! `kcli cluster info`.

use std::sync::Arc;

use inspect::brokers::{ClusterCounts, draining};
use inspect::controllers::ControllerAvailability;

use crate::cmd::broker::list;
use crate::context::CommandContext;
use crate::controllers;
use crate::failure::Result;
use crate::output::{ColorTone, CommandReport, ObjectFields, ReportPage, fact};

/// Shows the cluster.
pub(crate) async fn run(context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let description = admin.describe_cluster().await?;
    let mut topics = admin.client().all_topics().await?;
    let drains = draining(&admin, &description).await;
    let (controller, silent) = match ControllerAvailability::ask(&admin).await {
        ControllerAvailability::Decide(quorum) => (Some(quorum.leader_id), Vec::new()),
        ControllerAvailability::Unknown => (None, Vec::new()),
        ControllerAvailability::Silent(silent) => {
            controllers::tell(&silent);
            topics = Arc::new(silent.corrected(&topics));
            (None, silent.brokers)
        }
    };
    let counts =
        ClusterCounts::new(&inspect::reassignments::regular_replicas(&admin, &topics).await);
    let broker_status = &list::BrokerStatus { drains, silent };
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
