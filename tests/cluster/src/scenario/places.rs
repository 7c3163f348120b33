//! Scenarios with thousands of committed offsets, while coordinators are killed and logs are compacted.
//!
//! These do not run against Apache Kafka: its coordinators answer before their high watermark is restored, and return
//! older offsets or none until then. Nothing is lost in the end.

use std::time::Duration;

use anyhow::Result;
use lab::cluster::ServerInstallation;
use testlab::cluster::ClusterLayout;
use testlab::load::LoadSpec;
use tokio::time::sleep;

use crate::admin::create_topic;
use crate::load::places::Places;
use crate::run::{RESUMES_WITHIN, Run};

const WRITERS: usize = 8;
const PARTITIONS: i32 = 4;
/// The topic has no records, because only committed offsets are checked.
const TOPIC: &str = "places";

/// A small internal topic that is compacted all the time.
fn layout() -> ClusterLayout {
    ClusterLayout::default()
        .with("offsets.topic.num.partitions", "3")
        .with("offsets.topic.segment.bytes", "1048576")
        .with("log.cleaner.backoff.ms", "300")
}

async fn begin<'a>(
    run: &'a mut Option<Run>,
    target: &ServerInstallation,
) -> Result<(&'a mut Run, Places)> {
    let run = run.insert(Run::start(target, layout()).await?);
    let load = LoadSpec::new(TOPIC, PARTITIONS);
    create_topic(&run.admin().await?, TOPIC, PARTITIONS).await?;
    let places = Places::start(WRITERS, &load, &run.cluster.bootstrap(), &run.recorder);
    places.until_committed(RESUMES_WITHIN).await?;
    Ok((run, places))
}

/// Coordinators are killed one after the other without a pause, so that some die while they load groups.
pub(super) async fn committed_offsets_survive_coordinators_that_die_again_and_again(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let (run, places) = begin(run, target).await?;
    for pause in [2500, 900, 200, 1500_u64] {
        for id in run.cluster.brokers() {
            run.breaks("kill");
            run.cluster.kill(id).await?;
            sleep(Duration::from_millis(pause / 4)).await;
            run.cluster.start_node(id)?;
            run.heals("kill");
            sleep(Duration::from_millis(pause / 2)).await;
        }
        places.until_committed(RESUMES_WITHIN).await?;
    }
    run.until_in_sync().await?;
    places.finish().await
}

pub(super) async fn committed_offsets_survive_the_death_of_the_whole_cluster(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let (run, places) = begin(run, target).await?;
    for _ in 0..3 {
        sleep(Duration::from_secs(2)).await;
        run.breaks("kill all");
        run.cluster.kill_all().await?;
        for id in run.cluster.layout().node_ids() {
            run.cluster.start_node(id)?;
        }
        run.heals("kill all");
        run.until_in_sync().await?;
        places.until_committed(RESUMES_WITHIN).await?;
    }
    places.finish().await
}
