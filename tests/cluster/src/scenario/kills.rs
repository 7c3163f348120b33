//! Scenarios in which one node is killed or suspended.

use std::time::Duration;

use anyhow::{Context as _, Result};
use lab::cluster::ServerInstallation;
use testlab::cluster::{self, ClusterLayout};
use testlab::load::LoadSpec;
use tokio::time::sleep;

use crate::admin::{active_controller, leader};
use crate::load::java::JavaProducer;
use crate::run::{RESUMES_WITHIN, Run};

/// Each broker leads one.
const PARTITIONS: i32 = 3;
/// Ten seconds of writing.
const JAVA_RECORDS: u32 = 5000;
const LOOK_EVERY: Duration = Duration::from_millis(20);
/// How long the cluster runs without the node.
const WITHOUT: Duration = Duration::from_secs(1);

/// Starts three brokers with load.
async fn begin<'a>(run: &'a mut Option<Run>, target: &ServerInstallation) -> Result<&'a mut Run> {
    let started = Run::with_load(target, ClusterLayout::default(), PARTITIONS).await?;
    Ok(run.insert(started))
}

/// Kills a node, waits until all partitions take records again, and starts the node.
pub(super) async fn kill_and_restart(run: &mut Run, id: i32) -> Result<()> {
    run.breaks("kill");
    run.cluster.kill(id).await?;
    run.until_acked(RESUMES_WITHIN).await?;
    sleep(WITHOUT).await;
    run.cluster.start_node(id)?;
    run.heals("kill");
    run.until_in_sync().await
}

pub(super) async fn a_killed_leader_loses_nothing_acknowledged(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = begin(run, target).await?;
    let controller = active_controller(&run.admin().await?).await?;
    let victim = run.cluster.brokers().find(|id| *id != controller);
    kill_and_restart(run, victim.context("three brokers")?).await
}

pub(super) async fn a_killed_follower_loses_nothing_acknowledged(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let started = Run::with_load(target, ClusterLayout::default(), 1).await?;
    let run = run.insert(started);
    let admin = run.admin().await?;
    let busy = [
        active_controller(&admin).await?,
        leader(&admin, "t", 0).await?,
    ];
    let victim = run.cluster.brokers().find(|id| !busy.contains(id));
    kill_and_restart(run, victim.context("three brokers")?).await
}

pub(super) async fn a_killed_active_controller_loses_nothing_acknowledged(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let layout = ClusterLayout::default().with_controllers();
    let run = run.insert(Run::with_load(target, layout, PARTITIONS).await?);
    for _ in 0..2 {
        let controller = active_controller(&run.admin().await?).await?;
        kill_and_restart(run, controller).await?;
    }
    Ok(())
}

/// The same with Apache Kafka's client.
pub(super) async fn a_java_producer_loses_nothing_when_its_leader_dies(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let libs = cluster::java_libs().context("needs KAFKA_LIBS")?;
    let run = begin(run, target).await?;
    let spec = LoadSpec {
        producer_count: 0,
        ..LoadSpec::new("java", PARTITIONS)
    };
    run.add_load(spec.clone()).await?;
    let dir = run.cluster.dir().to_owned();
    let bootstrap = run.cluster.bootstrap();
    let recorder = &run.recorder;
    let java = JavaProducer::start(
        &libs,
        &dir,
        spec.clone(),
        &bootstrap,
        recorder,
        JAVA_RECORDS,
    )?;
    let java = tokio::spawn(java.finish());
    let victim = leader(&run.admin().await?, "java", 0).await?;
    while run.recorder.last_acked_ns(&spec.tp(0)).is_none() && !java.is_finished() {
        sleep(LOOK_EVERY).await;
    }
    kill_and_restart(run, victim).await?;
    java.await?
}
