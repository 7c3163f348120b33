//! A what-if forecast names exactly the partitions that become offline or read-only.
//!
//! The outcome is measured without the metadata: each running broker gets a record with `acks=all` for each partition.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, Result};
use balance::whatif::{FailureTarget, PartitionSample, WhatIfQuery};
use client::Admin;
use client::admin::{NewTopic, ResourceKind};
use futures_util::future::{join_all, try_join_all};
use protocol::messages::produce::ProduceRequest;
use protocol::records::{BatchBuilder, Compression};
use rand::seq::SliceRandom as _;
use tokio::time::sleep;
use tracing::info;
use types::{ErrorCode, TopicPartition};

use crate::cluster::{SimCluster, pairs, rack_of};
use crate::raw_requests::{PRODUCE_VERSION, produce_request, request_once};
use crate::search::choose;
use crate::topic::{only_result, set_configs};
use crate::violation::{check, within};

scenarios![
    forecast_matches_a_random_outage,
    forecast_matches_the_loss_of_a_second_voter,
];

const CONTROLLERS: &[u8] = &[11, 12, 13];
/// The replication factor and `min.insync.replicas` of each topic.
const TOPICS: [(usize, usize); 4] = [(1, 1), (2, 1), (3, 2), (3, 3)];
const PARTITION_COUNT: i32 = 2;
/// Longer than an election of the quorum and a broker's session together.
const FAILOVER_TIME: Duration = Duration::from_secs(6);

/// Each seed draws a layout, what is impaired already, and up to three brokers, racks and controllers that crash or stop.
async fn forecast_matches_a_random_outage() -> Result<()> {
    let drill = OutageDrill::start(rand::random_range(3..=5)).await?;
    let (cluster, admin) = (&drill.cluster, &drill.admin);
    let (broker, controller) = (
        || choose(&cluster.broker_ids),
        || choose(&cluster.controller_ids),
    );
    if rand::random_ratio(1, 3) {
        let name = broker().to_string();
        set_configs(
            admin,
            ResourceKind::Broker,
            &name,
            "raudal.broker.drain=true",
        )
        .await?;
    }
    let mut down = vec![broker(), controller()];
    down.retain(|_| rand::random());
    drill.crash(&down).await;
    // A reassignment to a broker that is down stays unfinished.
    let partition = drill.partitions[rand::random_range(..drill.partitions.len())].clone();
    let order = (partition, Some(draw_replicas(cluster, 2)));
    let outcome = admin
        .alter_reassignments(std::slice::from_ref(&order))
        .await?;
    info!("reassigning {order:?}: {outcome:?}");
    sleep(Duration::from_secs(2)).await;

    let (mut targets, mut nodes) = (Vec::new(), Vec::new());
    for _ in 0..rand::random_range(1..=3) {
        let id = choose(&[broker(), broker(), controller()]);
        if cluster.broker_ids.contains(&id) && rand::random_ratio(1, 3) {
            targets.push(FailureTarget::Rack(format!("zone-{}", rack_of(id))));
            let brokers = cluster.broker_ids.iter();
            nodes.extend(brokers.filter(|other| rack_of(**other) == rack_of(id)));
        } else {
            targets.push(FailureTarget::Broker(id));
            nodes.push(id);
        }
    }
    let is_permanent = rand::random();
    let query = if rand::random_ratio(1, 3) {
        WhatIfQuery::Stop { targets }
    } else {
        WhatIfQuery::Lose {
            targets,
            is_permanent,
        }
    };
    drill.compare(&query, &nodes).await
}

/// Without a quorum, no other replica takes over from the broker, and no ISR shrinks.
async fn forecast_matches_the_loss_of_a_second_voter() -> Result<()> {
    let drill = OutageDrill::start(3).await?;
    drill.crash(&[11]).await;
    let nodes = [12, 1];
    let query = WhatIfQuery::Lose {
        targets: nodes.map(FailureTarget::Broker).into(),
        is_permanent: false,
    };
    drill.compare(&query, &nodes).await
}

/// A cluster with racks, dedicated controllers and randomly placed partitions.
struct OutageDrill {
    cluster: SimCluster,
    admin: Admin,
    partitions: Vec<TopicPartition>,
}

#[derive(Debug, Default, PartialEq, Eq)]
struct UnavailablePartitions {
    offline: BTreeSet<String>,
    read_only: BTreeSet<String>,
}

impl OutageDrill {
    async fn start(broker_count: u8) -> Result<Self> {
        let brokers: Vec<_> = (1..=broker_count).collect();
        let cluster = SimCluster::new(&brokers, CONTROLLERS, 0, "");
        cluster.assign_racks();
        cluster.start_all().await;
        let (admin, mut partitions) = (cluster.admin().await?, Vec::new());
        for (factor, min_isr) in TOPICS {
            let (name, indexes) = (format!("min-{min_isr}-of-{factor}"), 0..PARTITION_COUNT);
            let assignment = indexes.clone().map(|_| draw_replicas(&cluster, factor));
            partitions.extend(indexes.map(|index| TopicPartition::new(name.as_str(), index)));
            let topic = NewTopic {
                name,
                assignment: assignment.collect(),
                configs: pairs(&format!("min.insync.replicas={min_isr}")).collect(),
                ..NewTopic::default()
            };
            only_result(admin.create_topics(&[topic], false).await?)?;
        }
        cluster.wait_for_recovery().await;
        Ok(Self {
            cluster,
            admin,
            partitions,
        })
    }

    async fn crash(&self, nodes: &[i32]) {
        for &id in nodes {
            self.cluster.node(id).kill();
        }
        sleep(FAILOVER_TIME).await;
    }

    /// Gets the forecast, and then takes the nodes down that the query names.
    async fn compare(&self, query: &WhatIfQuery, nodes: &[i32]) -> Result<()> {
        let response = inspect::balancer::what_if(&self.admin, query).await?;
        let scenario = response.scenarios.first().context("no scenario")?;
        let (existing, caused) = (&response.existing, &scenario.partitions);
        let union = |old: &PartitionSample, new: &PartitionSample| -> BTreeSet<String> {
            old.names.iter().chain(&new.names).cloned().collect()
        };
        let offline = union(&existing.offline, &caused.offline);
        let read_only = &union(&existing.read_only, &caused.read_only) - &offline;
        let forecast = UnavailablePartitions { offline, read_only };
        info!("{query}: {forecast:?}, {:?}", scenario.quorum);

        if matches!(query, WhatIfQuery::Stop { .. }) {
            // Controllers go first, because the forecast assumes the worst order.
            for ids in [&self.cluster.controller_ids, &self.cluster.broker_ids] {
                let stopping = ids.iter().filter(|id| nodes.contains(id));
                join_all(stopping.map(|&id| self.cluster.node(id).stop())).await;
            }
        }
        self.crash(nodes).await;
        // A leader without a quorum and without in-sync followers closes its connections now and then.
        let found = within("probe", 30, async || self.probe().await).await;
        check!(
            "forecast",
            found == forecast,
            "{query}: forecast {forecast:?}, found {found:?}"
        );
        Ok(())
    }

    /// A partition is offline if every running broker denies that it leads it.
    async fn probe(&self) -> Result<UnavailablePartitions> {
        let mut running = self.cluster.broker_ids.clone();
        running.retain(|&id| self.cluster.node(id).process().is_some());
        let probes = self.partitions.iter().map(|partition| {
            try_join_all(running.iter().map(|&id| self.produce_at(id, partition)))
        });
        let mut found = UnavailablePartitions::default();
        for (partition, codes) in self.partitions.iter().zip(try_join_all(probes).await?) {
            if codes
                .iter()
                .all(|code| *code == ErrorCode::NotLeaderOrFollower.to_wire())
            {
                found.offline.insert(partition.to_string());
            } else if !codes.contains(&0) {
                found.read_only.insert(partition.to_string());
            }
        }
        Ok(found)
    }

    /// Returns the error code.
    async fn produce_at(&self, broker: i32, partition: &TopicPartition) -> Result<i16> {
        let batch = BatchBuilder::new(Compression::None);
        let request = ProduceRequest {
            timeout_ms: 500,
            ..produce_request(&partition.topic, partition.partition, batch)?
        };
        let response = request_once(&self.admin, broker, &request, PRODUCE_VERSION).await?;
        let mut topics = response.responses.iter();
        let result = topics.find_map(|topic| topic.partition_responses.first());
        Ok(result.context("the response is empty")?.error_code)
    }
}

fn draw_replicas(cluster: &SimCluster, count: usize) -> Vec<i32> {
    let mut replicas = cluster.broker_ids.clone();
    replicas.shuffle(&mut rand::rng());
    replicas.truncate(count);
    replicas
}
