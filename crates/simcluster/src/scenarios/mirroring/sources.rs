//! Sources that are other products than the target, or have other defaults.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use client::Client;
use client::admin::GroupFilter;
use mirror::migrate::{ClusterMigration, CutOver};
use mirror::settings::NameFilter;
use parking_lot::Mutex;
use protocol::ApiKey;
use tokio_util::sync::CancellationToken;
use types::SCHEMAS_TOPIC;

use super::other_product::{ProductQuirks, advertised_listener, spawn_relay};
use super::steps::{COMPACTED, COPY, MirrorFixture, TOPIC, check_equal, check_reports};
use crate::mirrored_clusters::MirroredClusterLayout::SingleNode;
use crate::mirrored_clusters::{MirroredCluster, flows, log_notices};
use crate::topic::{create_topic, only_result};
use crate::workloads::client_process::ClientProcess;

scenarios![
    mirror_migration_from_another_product_closes_and_reopens_only_its_applications_topics,
    mirror_plans_name_what_the_source_lacks_and_what_stays,
    mirror_copy_gets_the_retention_that_the_targets_brokers_would_shorten,
];

const CANARY: &str = "__amazon_msk_canary";
const SIZE_LIMIT: &str = "max.message.bytes";

/// Two clusters, of which the source is behind the relay.
struct RelayedFixture {
    clusters: MirrorFixture,
    quirks: Arc<Mutex<ProductQuirks>>,
    _relay: ClientProcess,
}

impl RelayedFixture {
    async fn start(mirror_settings: &str) -> Result<Self> {
        let quirks = Arc::default();
        let relay = spawn_relay(Arc::clone(&quirks));
        let of_source = format!("log.retention.ms=-1 {}", advertised_listener());
        let clusters = start_clusters(&of_source, "", mirror_settings).await?;
        create_topic(&clusters.source.admin, CANARY, 1, "").await?;
        clusters.source.commit(TOPIC, 1).await?;
        Ok(Self {
            clusters,
            quirks,
            _relay: relay,
        })
    }

    async fn migration(&self, quirks: ProductQuirks) -> Result<ClusterMigration> {
        *self.quirks.lock() = quirks;
        let flow = &self.clusters.flow;
        let source = Client::connect(flow.source.config.clone()).await?;
        let target = Client::connect(flow.target.config.clone()).await?;
        let all = (NameFilter::all(), NameFilter::all());
        Ok(Box::pin(ClusterMigration::open(source, target, all, true)).await?)
    }
}

async fn start_clusters(
    of_source: &str,
    of_target: &str,
    of_mirror: &str,
) -> Result<MirrorFixture> {
    let [source, target] =
        MirroredCluster::start_pair((SingleNode, of_source), (SingleNode, of_target)).await?;
    create_topic(&source.admin, TOPIC, 1, "max.message.bytes=5000").await?;
    let [mut flow, back] = flows([&source, &target], of_mirror)?;
    // A client keeps using its connection to the bootstrap address.
    let brokers = source.admin.client().cluster().brokers.clone();
    flow.source.config.bootstrap = brokers.into_values().map(|broker| broker.address).collect();
    let clusters = MirrorFixture {
        source,
        target,
        flow,
        back,
    };
    clusters.produce(1..=3).await?;
    Ok(clusters)
}

async fn config(cluster: &MirroredCluster, topic: &str, key: &str) -> Result<String> {
    let described = cluster
        .admin
        .topic_configs(&[topic.to_owned()], &[key])
        .await?;
    let entry = only_result(described)?
        .into_iter()
        .find(|entry| entry.name == key);
    entry.and_then(|entry| entry.value).context("no value")
}

async fn mirror_migration_from_another_product_closes_and_reopens_only_its_applications_topics()
-> Result<()> {
    let fixture = RelayedFixture::start("").await?;
    let (source, target) = (&fixture.clusters.source, &fixture.clusters.target);
    create_topic(&source.admin, SCHEMAS_TOPIC, 1, COMPACTED).await?;
    let migration = fixture.migration(ProductQuirks::default()).await?;
    let plan = Box::pin(migration.plan(true)).await?;
    check_equal(plan.all_obstacles(), Vec::new());
    check_reports(&plan.remarks, "_schemas cannot be closed");
    check_equal(plan.groups, vec![("g".to_owned(), false)]);
    let cut_over = CutOver {
        quiet_for: Duration::from_secs(1),
        closes_source: true,
        compares: true,
        deleted_topics: Vec::new(),
    };
    let (listener, stop) = (
        log_notices("migration".to_owned()),
        CancellationToken::new(),
    );
    Box::pin(migration.run(Some(cut_over), (listener, &|_| ()), &stop)).await?;
    for (cluster, topic, key, expected) in [
        (target, TOPIC, "retention.ms", "-1"),
        (target, TOPIC, "delete.retention.ms", "9223372036854"),
        (source, TOPIC, SIZE_LIMIT, "1"),
        (source, CANARY, SIZE_LIMIT, "1048588"),
    ] {
        check_equal(&*config(cluster, topic, key).await?, expected);
    }

    for (hidden_key, ignores_changes, reason) in [
        (SIZE_LIMIT, false, "reports no max.message.bytes"),
        ("", true, "t still rejects records"),
    ] {
        *fixture.quirks.lock() = ProductQuirks {
            hidden_key,
            ignores_changes,
            ..ProductQuirks::default()
        };
        let outcome = Box::pin(migration.reopen()).await;
        check_reports(&[format!("{outcome:?}")], reason);
    }
    *fixture.quirks.lock() = ProductQuirks::default();
    check_equal(Box::pin(migration.reopen()).await?.count, 1);
    check_equal(&*config(source, TOPIC, SIZE_LIMIT).await?, "5000");
    fixture.clusters.produce(4..=4).await
}

async fn mirror_plans_name_what_the_source_lacks_and_what_stays() -> Result<()> {
    let fixture = RelayedFixture::start("preserve.offsets=true groups.exclude=g").await?;
    let quirks = ProductQuirks {
        missing_apis: &[ApiKey::DescribeAcls, ApiKey::IncrementalAlterConfigs],
        ..ProductQuirks::default()
    };
    let migration = fixture.migration(quirks).await?;
    let obstacles = Box::pin(migration.plan(true)).await?.all_obstacles();
    check_reports(
        &obstacles,
        "stop the producers yourself, and add --leave-open",
    );
    let of_migration = Box::pin(migration.plan(false)).await?;
    check_equal(of_migration.all_obstacles(), Vec::new());
    let of_mirror = Box::pin(mirror::flow::plan(&fixture.clusters.flow)).await?;
    for remarks in [&of_migration.remarks, &of_mirror.remarks] {
        check_reports(remarks, "lacks DescribeAcls");
        check_reports(remarks, "topics that are not copied: __amazon_msk_canary");
        check_reports(remarks, "redpanda.remote.write is not copied: t");
    }
    let advises = |warning: &String| warning.contains("allow DESCRIBE");
    check_equal(of_mirror.warnings.iter().any(advises), false);
    check_reports(&of_mirror.remarks, "in these topics are not copied: g");

    let admin =
        client::Admin::new(Client::connect(fixture.clusters.flow.source.config.clone()).await?);
    let groups = admin.list_groups(&GroupFilter::default()).await?.groups;
    check_equal(groups.first().map(|group| &*group.state), Some("Empty"));

    let quirks = ProductQuirks {
        hidden_key: "retention.ms",
        ..ProductQuirks::default()
    };
    let plan = Box::pin(fixture.migration(quirks).await?.plan(false)).await?;
    check_reports(&plan.obstacles, "retention.ms is not reported");
    Ok(())
}

async fn mirror_copy_gets_the_retention_that_the_targets_brokers_would_shorten() -> Result<()> {
    let of_target = "log.retention.hours=1 log.retention.bytes=9999999";
    let clusters = start_clusters("log.retention.ms=-1", of_target, "").await?;
    clusters.run_mirror().await;
    for key in ["retention.ms", "retention.bytes"] {
        check_equal(&*config(&clusters.target, COPY, key).await?, "-1");
    }
    Ok(())
}
