//! Scenarios in which the balancer moves replicas and leaders among four brokers under load.

mod placement;
mod tools;
mod workload;

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use balance::settings::MODE_KEY;
use client::Admin;
use client::admin::{AlterOp, Resource, ResourceKind};
use lab::cluster::ServerInstallation;
use testlab::cluster::ClusterLayout;
use testlab::load::LoadSpec;

use self::placement::{PlacementWatch, assignments, status};
use self::workload::BULK;
use super::wait::until;
use crate::admin::active_controller;
use crate::run::Run;

/// The broker that is added, killed or filled.
const SUBJECT: i32 = 4;
const DISK_BYTES: u64 = 192 << 20;
const RATE_KEY: &str = "raudal.balance.bytes.per.second";
const RATE: &str = "8000000";
/// Keeps moves in progress until a scenario raises the rate.
const SLOW_RATE: &str = "50000";
/// Longer than the cooldown of 360 intervals, after which a partition could move back.
const LONG_REST: Duration = Duration::from_secs(40);
/// Longer than the 6 intervals between rounds.
const SHORT_REST: Duration = Duration::from_secs(1);

/// The interval makes all periods of the balancer a hundred times shorter.
fn layout(mode: &str) -> ClusterLayout {
    let layout = ClusterLayout {
        broker_count: 4,
        controller_count: 1,
        small_disks: (1..=4).map(|id| (id, DISK_BYTES)).collect(),
        ..ClusterLayout::default()
    };
    layout
        .with(MODE_KEY, mode)
        .with(RATE_KEY, RATE)
        .with("raudal.balance.interval.ms", "100")
        .with("log.segment.delete.delay.ms", "500")
}

/// Writes the topics, and watches the placement from the moment at which it is balanced.
async fn load(run: &mut Run) -> Result<(Admin, PlacementWatch)> {
    let admin = run.admin().await?;
    workload::write_bulk(&admin).await?;
    run.add_load(LoadSpec {
        rate: 30,
        ..LoadSpec::new("t", 8)
    })
    .await?;
    let mut setup = PlacementWatch::begin(&admin).await?;
    setup
        .until_at_rest(SHORT_REST, |_status, _assignments| true)
        .await?;
    let watch = PlacementWatch::begin(&admin).await?;
    Ok((admin, watch))
}

/// Loads a cluster of three brokers, and adds the fourth.
async fn add_broker(run: &mut Run) -> Result<(Admin, PlacementWatch)> {
    run.cluster.stop(SUBJECT).await?;
    run.admin().await?.unregister_broker(SUBJECT).await?;
    run.cluster.wipe(SUBJECT).await?;
    let loaded = load(run).await?;
    run.cluster.start_node(SUBJECT)?;
    Ok(loaded)
}

async fn until_shared(run: &Run, mut watch: PlacementWatch, rest: Duration) -> Result<()> {
    watch
        .until_at_rest(rest, |status, _assignments| {
            // 40 partitions have three replicas each.
            status
                .brokers
                .iter()
                .all(|broker| broker.replicas.abs_diff(30) <= 1)
        })
        .await?;
    let percent = watch.conclude(run).await?;
    ensure!(
        percent <= 110.0 / 4.0,
        "{percent:.1} % of the bytes have moved"
    );
    Ok(())
}

async fn raise_rate(admin: &Admin) -> Result<()> {
    let cluster = Resource {
        kind: ResourceKind::Broker,
        name: String::new(),
    };
    let change = (RATE_KEY.to_owned(), AlterOp::Set(RATE.to_owned()));
    Ok(admin.alter_configs(&cluster, &[change], false).await?)
}

pub(super) async fn the_balancer_gives_a_new_broker_its_share(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = run.insert(Run::start(target, layout("auto")).await?);
    let (_admin, watch) = add_broker(run).await?;
    until_shared(run, watch, LONG_REST).await
}

pub(super) async fn the_balancer_finishes_its_moves_after_the_controller_is_killed(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    // Runs without root, on a disk that may be nearly full.
    let mut layout = layout("auto").with("raudal.balance.disk.percent", "100");
    layout.small_disks.clear();
    let layout = layout.with_controllers().with(RATE_KEY, SLOW_RATE);
    let run = run.insert(Run::start(target, layout).await?);
    let (admin, watch) = add_broker(run).await?;
    let is_copying = async || {
        Ok(status(&admin)
            .await?
            .moves
            .iter()
            .any(|ongoing| (1..ongoing.bytes).contains(&ongoing.copied_bytes)))
    };
    until("a replica is partly copied", is_copying).await?;
    run.breaks("controller");
    run.cluster.kill(active_controller(&admin).await?).await?;
    until("the next controller knows the progress", is_copying).await?;
    run.heals("controller");
    raise_rate(&admin).await?;
    until_shared(run, watch, SHORT_REST).await
}

pub(super) async fn the_balancer_recreates_the_replicas_of_a_dead_broker(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let layout = layout("heal").with("raudal.balance.dead.broker.ms", "2000");
    let run = run.insert(Run::start(target, layout).await?);
    let (admin, mut watch) = load(run).await?;
    run.breaks("kill");
    run.cluster.kill(SUBJECT).await?;
    watch
        .until_at_rest(LONG_REST, |_status, assignments| {
            assignments
                .values()
                .all(|assignment| !assignment.replicas.contains(&SUBJECT))
        })
        .await?;
    run.heals("kill");
    watch.conclude(run).await?;
    let registered = admin.describe_cluster().await?.brokers;
    ensure!(registered.len() == 4, "the dead broker was unregistered");
    // The final checks expect every broker to run.
    run.cluster.start_node(SUBJECT)
}

/// Another program fills the disk to the last block, and never frees it.
pub(super) async fn the_balancer_relieves_a_broker_that_is_fenced_for_a_full_disk(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let mut layout = layout("heal").with(RATE_KEY, SLOW_RATE);
    // The replicas take about half of this disk.
    layout.small_disks[3] = (SUBJECT, 48 << 20);
    let run = run.insert(Run::start(target, layout).await?);
    let (admin, mut watch) = load(run).await?;
    run.breaks("full disk");
    run.cluster.disk(SUBJECT).context("a small disk")?.fill()?;
    let is_fenced = async || {
        Ok(admin
            .describe_cluster()
            .await?
            .brokers
            .iter()
            .any(|broker| broker.is_fenced == Some(true)))
    };
    until("the broker is fenced", is_fenced).await?;
    raise_rate(&admin).await?;
    watch
        .until_at_rest(LONG_REST, |status, _assignments| {
            let mut disks = status.brokers.iter().flat_map(|broker| &broker.directories);
            disks.all(|disk| disk.used_bytes < disk.capacity_bytes / 100 * 80)
        })
        .await?;
    run.heals("full disk");
    let percent = watch.conclude(run).await?;
    ensure!(
        percent > 0.0 && !is_fenced().await?,
        "the broker was not relieved"
    );
    Ok(())
}

/// All brokers lead equally many partitions, but consumers read only those of one broker.
pub(super) async fn the_balancer_spreads_hot_leaders_without_copying(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = run.insert(Run::start(target, layout("auto")).await?);
    let (admin, mut watch) = load(run).await?;
    let mut hot = assignments(&admin).await?;
    hot.retain(|key, assignment| &*key.topic == BULK && assignment.leader == SUBJECT);
    let indexes = Vec::from_iter(hot.keys().map(|key| key.partition));
    let balancing = async {
        watch
            .until_at_rest(LONG_REST, |_status, assignments| {
                let led_by = |id| {
                    hot.keys()
                        .filter(|key| assignments[*key].leader == id)
                        .count()
                };
                // A partition can be led by only three of the brokers.
                (1..=4).all(|id| led_by(id) <= hot.len().div_ceil(3))
            })
            .await?;
        let percent = watch.conclude(run).await?;
        ensure!(percent == 0.0, "{percent:.1} % of the bytes have moved");
        Ok(())
    };
    tokio::select! {
        failed = workload::read_bulk_forever(&admin, &indexes) => failed,
        result = balancing => result,
    }
}

pub(super) async fn the_balancer_lets_kafka_tools_list_and_cancel_its_moves(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let layout = layout("auto")
        .with(RATE_KEY, SLOW_RATE)
        .with("raudal.balance.moves.per.broker", "100");
    let run = run.insert(Run::start(target, layout).await?);
    let (admin, watch) = add_broker(run).await?;
    until("moves have started", async || {
        Ok(status(&admin).await?.move_count > 0)
    })
    .await?;
    tools::check_no_throttle(run).await?;
    let moves = admin.list_reassignments(None).await?.into_iter();
    let largest = moves
        .filter(|ongoing| &*ongoing.partition.topic == BULK && ongoing.adding == [SUBJECT])
        .max_by_key(|ongoing| workload::bulk_bytes(ongoing.partition.partition));
    let largest = largest.context("no large partition is moving")?;
    tools::list_and_cancel(run, &largest).await?;
    raise_rate(&admin).await?;
    until_shared(run, watch, LONG_REST).await?;
    let replicas = &assignments(&admin).await?[&largest.partition].replicas;
    ensure!(
        !replicas.contains(&SUBJECT),
        "the balancer repeated the cancelled move"
    );
    tools::check_no_throttle(run).await
}
