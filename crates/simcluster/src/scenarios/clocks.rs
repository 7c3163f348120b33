//! Wall clocks that jump.

use std::time::Duration;

use anyhow::Result;
use tokio::time::sleep;

use crate::cluster::SimCluster;
use crate::topic::TrackedTopic;
use crate::violation::check;

scenarios![retention_keeps_new_records_while_a_clock_catches_up_in_steps];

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
