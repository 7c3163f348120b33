//! Scenarios in which links are cut while all nodes run.

use std::time::Duration;

use anyhow::{Context as _, Result};
use lab::cluster::ServerInstallation;
use testlab::cluster::ClusterLayout;
use testlab::proxy::{TrafficFlow, TrafficRule};
use tokio::time::sleep;

use crate::admin::{active_controller, leader};
use crate::run::{RESUMES_WITHIN, Run};

const PARTITIONS: i32 = 3;
/// How long a leader waits for followers that are cut off.
const LAG: (&str, &str) = ("replica.lag.time.max.ms", "3000");

/// Starts three brokers and three controllers, with all links through the proxy.
async fn begin<'a>(run: &'a mut Option<Run>, target: &ServerInstallation) -> Result<&'a mut Run> {
    let layout = ClusterLayout::default()
        .with_controllers()
        .proxied()
        .with(LAG.0, LAG.1);
    let started = Run::with_load(target, layout, PARTITIONS).await?;
    Ok(run.insert(started))
}

fn others(run: &Run, id: i32) -> Vec<i32> {
    run.cluster
        .layout()
        .node_ids()
        .filter(|other| *other != id)
        .collect()
}

/// Clients still reach the old leader, which names itself as the leader. They must find the new one all the same,
/// before the cut ends.
pub(super) async fn a_leader_cut_off_from_all_nodes_loses_nothing(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = begin(run, target).await?;
    let id = leader(&run.admin().await?, "t", 0).await?;
    let others = others(run, id).into_iter();
    let flows: Vec<TrafficFlow> = others
        .flat_map(|other| TrafficFlow::between(id, other))
        .collect();
    run.breaks("leader | all");
    let cut = flows.iter().copied();
    run.cluster
        .proxy()
        .rules()
        .set(cut.clone(), TrafficRule::Cut);
    run.until_acked(RESUMES_WITHIN).await?;
    run.cluster.proxy().rules().clear(cut);
    run.heals("leader | all");
    run.until_acked(RESUMES_WITHIN).await?;
    run.until_in_sync().await
}

/// The links between a leader and a follower, and between that follower and the active controller.
pub(super) async fn a_link_that_flaps_loses_nothing(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = begin(run, target).await?;
    let admin = run.admin().await?;
    let (id, controller) = (
        leader(&admin, "t", 0).await?,
        active_controller(&admin).await?,
    );
    let follower = run.cluster.brokers().find(|other| *other != id);
    let follower = follower.context("three brokers")?;
    let flows = [
        TrafficFlow::between(id, follower),
        TrafficFlow::between(follower, controller),
    ]
    .concat();
    run.breaks("flapping link");
    for pause in [200, 500, 300, 800, 250, 600, 400, 700_u64] {
        let pause = Duration::from_millis(pause);
        run.cluster
            .proxy()
            .rules()
            .set(flows.iter().copied(), TrafficRule::Cut);
        sleep(pause).await;
        run.cluster.proxy().rules().clear(flows.iter().copied());
        run.cluster.proxy().rules().reset(id, follower);
        sleep(pause / 2).await;
    }
    run.heals("flapping link");
    run.until_acked(RESUMES_WITHIN).await?;
    run.until_in_sync().await
}
