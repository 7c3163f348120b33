//! Asks each broker which records its replicas have lost because segment files were removed.

use std::time::Duration;

use client::Admin;
use client::admin::ClusterDescription;
use client::metadata::Cluster;
use futures_util::future::join_all;
use types::{Offset, TopicPartition};

use crate::audit::audit_service;

/// How long a broker may take to answer. Other checks report brokers that do not answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);

/// Records that a replica should have and has lost.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Missing {
    /// The replica's partition.
    pub partition: TopicPartition,
    /// The replica's broker.
    pub broker: i32,
    /// The first missing offset.
    pub from_offset: Offset,
    /// The end of the missing range (exclusive).
    pub end_offset: Offset,
}

/// The missing records on all live brokers, in order of partition. The brokers must be Raudal's. Where there is an
/// authorizer, they respond only to users who may audit.
pub(crate) async fn records(
    admin: &Admin,
    cluster: &ClusterDescription,
    topics: &Cluster,
    within: Duration,
) -> Vec<Missing> {
    let within = within.min(ANSWER_WITHIN);
    let up = cluster.brokers.iter().filter(|b| b.is_fenced != Some(true));
    let asked = up.map(|broker| async {
        let broker = &broker.broker;
        let service = audit_service(admin.client(), &broker.address);
        let answer = tokio::time::timeout(within, service.missing(within)).await;
        match answer {
            Ok(Ok(missing)) => missing.into_iter().map(|it| (broker.id, it)).collect(),
            answer => {
                tracing::debug!(broker = broker.id, ?answer, "missing records are not told");
                Vec::new()
            }
        }
    });
    let told = join_all(asked).await.into_iter().flatten();
    let named = told.filter_map(|(broker, missing)| {
        let id = missing.partition.topic_id.0;
        // The topic was deleted in between.
        let topic = topics.topics.values().find(|topic| topic.id == id)?;
        Some(Missing {
            partition: TopicPartition::new(&*topic.name, missing.partition.partition),
            broker,
            from_offset: missing.from_offset,
            end_offset: missing.end_offset,
        })
    });
    let mut all: Vec<_> = named.collect();
    all.sort();
    all
}
