//! Flows with `preserve.offsets`.

use std::convert::Infallible;
use std::time::Duration;

use anyhow::Result;
use mirror::same_offsets::{PromoteOptions, promote, promote_by_force};
use simos::LinkFault;
use tokio::time::sleep;

use super::steps::{DEFAULTS, FlowOptions, MirrorFixture, POSITIONS, SETTLE, TOPIC, check_equal};
use crate::cluster::heal_links;
use crate::mirrored_clusters::MirroredClusterLayout::{SingleNode, TwoBrokers};
use crate::mirrored_clusters::{MIRROR_HOST, flows};
use crate::violation::check;

scenarios![
    mirror_promotion_waits_for_the_last_records_of_the_source,
    mirror_promotion_appends_one_gap_although_a_broker_has_stale_configs,
    mirror_trims_an_idle_copy_again_whose_start_has_moved_back,
    mirror_replaces_the_state_that_a_deposed_mirror_has_written,
];

const SAME_OFFSETS: &str = "preserve.offsets=true";
const TWO_TARGET_BROKERS: FlowOptions = FlowOptions {
    layouts: [SingleNode, TwoBrokers],
    mirror_settings: SAME_OFFSETS,
    ..DEFAULTS
};

async fn mirror_promotion_waits_for_the_last_records_of_the_source() -> Result<()> {
    let options = FlowOptions {
        mirror_settings: SAME_OFFSETS,
        ..DEFAULTS
    };
    let clusters = MirrorFixture::new(options).await?;
    clusters.produce(1..=20).await?;
    let _mirror = clusters.start_mirror().await;
    let source = clusters.source.cluster.node(1).host;
    simos::add_link_fault(LinkFault::Delay(
        source,
        MIRROR_HOST,
        Duration::from_millis(500),
    ));
    let options = PromoteOptions {
        topics: vec![TOPIC.to_owned()],
        timeout: Duration::from_secs(30),
        is_dry_run: false,
        leaves_open: false,
    };
    let producing = async {
        while clusters.produce(0..=0).await.is_ok() {
            sleep(Duration::from_millis(50)).await;
        }
        std::future::pending::<Infallible>().await
    };
    tokio::select! {
        outcome = Box::pin(promote(&clusters.flow, &options, &|_progress| {})) => drop(outcome?),
        never = Box::pin(producing) => match never {},
    }
    let (end, source_end) = (
        clusters.target.log(TOPIC).await.end,
        clusters.source.log(TOPIC).await.end,
    );
    check!(
        "planned-promotion",
        end == source_end,
        "the promoted topic ends at {end}, and its source at {source_end}"
    );
    Ok(())
}

async fn mirror_promotion_appends_one_gap_although_a_broker_has_stale_configs() -> Result<()> {
    let clusters = MirrorFixture::new(TWO_TARGET_BROKERS).await?;
    clusters.produce(1..=20).await?;
    clusters.run_mirror().await;
    let (target, nodes) = (&clusters.target, &clusters.target.cluster);
    let leader = target.admin.client().all_topics().await?.topics[TOPIC].partitions[0].leader;
    let stale = 3 - leader;
    let (controller, delay) = (nodes.node(9).host, Duration::from_secs(1));
    simos::add_link_fault(LinkFault::Delay(controller, nodes.node(stale).host, delay));

    let options = PromoteOptions {
        topics: vec![TOPIC.to_owned()],
        timeout: Duration::from_secs(30),
        is_dry_run: false,
        leaves_open: false,
    };
    for broker in [leader, stale] {
        let address = &nodes.bootstrap()[usize::try_from(broker - 1)?];
        let settings = format!("{SAME_OFFSETS} B.bootstrap.servers={address}");
        let [flow, _] = flows([&clusters.source, target], &settings)?;
        let outcome = Box::pin(promote_by_force(&flow, &options, 100)).await?;
        check_equal(outcome.problems, Vec::new());
    }
    heal_links();
    let end = target.log(TOPIC).await.end;
    check!("gap", end == 120, "the promoted topic ends at {end}");
    Ok(())
}

async fn mirror_trims_an_idle_copy_again_whose_start_has_moved_back() -> Result<()> {
    let options = FlowOptions {
        mirror_settings: "preserve.offsets=true replication.factor=2",
        ..TWO_TARGET_BROKERS
    };
    let clusters = MirrorFixture::new(options).await?;
    clusters.produce(1..=20).await?;
    let _mirror = clusters.start_mirror().await;
    clusters.target.kill_second_broker().await;
    clusters.source.trim(TOPIC, 7).await?;
    sleep(SETTLE).await;
    check_equal(clusters.target.log(TOPIC).await.start, 7);
    clusters.target.lose_latest_records(TOPIC).await;
    sleep(SETTLE * 3).await;
    check_equal(clusters.target.log(TOPIC).await.start, 7);
    Ok(())
}

async fn mirror_replaces_the_state_that_a_deposed_mirror_has_written() -> Result<()> {
    let options = FlowOptions {
        mirror_settings: SAME_OFFSETS,
        ..DEFAULTS
    };
    let clusters = MirrorFixture::with_group_at(10, options).await?;
    let _mirror = clusters.start_mirror().await;
    let key = r#"["MirrorSourceConnector",{"cluster":"A","partition":0,"topic":"t"}]"#;
    let late = (1, key, r#"{"offset":3,"trouble":"timed out"}"#);
    clusters.target.append(POSITIONS, None, &[late]).await?;
    let before = clusters.status().await?;
    check_equal(before.problems.len(), 1);
    sleep(Duration::from_mins(1)).await;
    let after = clusters.status().await?;
    check_equal(after.problems, Vec::new());
    check_equal(after.checkpoints > before.checkpoints, true);
    Ok(())
}
