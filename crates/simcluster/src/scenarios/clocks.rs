//! Wall clocks that jump.

use std::time::Duration;

use anyhow::{Context as _, Result};
use client::{Consumer, ConsumerConfig};
use tokio::time::sleep;
use types::{Clock as _, SystemClock};

use crate::cluster::SimCluster;
use crate::topic::TrackedTopic;
use crate::violation::check;

scenarios![
    retention_keeps_new_records_while_a_clock_catches_up_in_steps,
    a_broker_that_starts_with_a_slow_clock_stamps_no_record_with_it,
];

const HOUR_MS: i64 = 3_600_000;

/// By the second wrong time, the segment file is older than the retention, and its records are in the future.
async fn retention_keeps_new_records_while_a_clock_catches_up_in_steps() -> Result<()> {
    let cluster = SimCluster::start("log.retention.check.interval.ms=1000").await;
    let followed = TrackedTopic::create(&cluster, "followed", &[1, 2, 3], "").await?;
    let led = TrackedTopic::create(&cluster, "led", &[2], "").await?;
    sleep(Duration::from_secs(2)).await;
    let host = cluster.node(2).host;
    host.set_clock_offset_ms(-8 * 24 * HOUR_MS);
    tokio::try_join!(followed.produce(2), led.produce(2))?;
    for offset_ms in [-2 * HOUR_MS, 0] {
        host.set_clock_offset_ms(offset_ms);
        sleep(Duration::from_secs(3)).await;
    }
    for topic in [&followed, &led] {
        topic.wait_for_full_isr("R14").await;
        let fetched = topic.fetch_from(2).await;
        check!(
            "R14",
            fetched.is_ok(),
            "broker 2 has deleted the records of {}",
            topic.name
        );
        topic.check_records("R14").await;
    }
    Ok(())
}

/// At first the controller knows only its own clock and the slow one, and so reports no cluster time.
async fn a_broker_that_starts_with_a_slow_clock_stamps_no_record_with_it() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2], &[3], "").await;
    let configs = "message.timestamp.type=LogAppendTime";
    let topic = TrackedTopic::create(&cluster, "stamped", &[1], configs).await?;
    // The producer gets its ID.
    topic.produce(1).await?;
    for id in [1, 2, 3] {
        cluster.node(id).stop().await;
    }
    let host = cluster.node(1).host;
    host.set_clock_offset_ms(-8 * 24 * HOUR_MS);
    cluster.node(3).start();
    cluster.node(1).start();
    let start_late = async {
        sleep(Duration::from_secs(6)).await;
        cluster.start_all().await;
    };
    tokio::join!(topic.produce(1), start_late).0?;
    let mut consumer = Consumer::new(cluster.client().await?, ConsumerConfig::default());
    consumer.assign(topic.partition(), 1);
    let records = consumer.poll(Duration::from_secs(5)).await?;
    let stamped_ms = records.first().context("no record")?.timestamp_ms;
    let age_ms = SystemClock::new().wall_ms() - stamped_ms;
    check!("R14", age_ms < HOUR_MS, "the new record is {age_ms} ms old");
    Ok(())
}
