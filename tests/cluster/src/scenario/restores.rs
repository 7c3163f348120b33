//! Scenarios in which the controllers lose all metadata and are founded anew from a backup that is older than the loss.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use lab::cluster::ServerInstallation;
use testlab::cluster::ClusterLayout;
use testlab::history::TopicAction;
use testlab::load::LoadSpec;
use tokio::time::{Instant, sleep};

use crate::admin::{create_topic, delete_topic, leader, reassign};
use crate::run::{RESUMES_WITHIN, Run};

const PARTITIONS: i32 = 3;
const WITHIN: Duration = Duration::from_secs(60);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The disks of the brokers are intact: theirs is the metadata's folder alone.
pub(super) async fn controllers_founded_anew_from_a_backup_lose_no_record(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = run.insert(Run::with_load(target, ClusterLayout::default(), PARTITIONS).await?);
    create_topic(&run.admin().await?, "deleted-later", 1).await?;
    let backup = back_up(run, target, 1)?;
    // What the backup does not know: leaders, topics, and that one is gone.
    let victim = leader(&run.admin().await?, "t", 0).await?;
    run.breaks("kill");
    run.cluster.kill(victim).await?;
    run.until_acked(RESUMES_WITHIN).await?;
    run.cluster.start_node(victim)?;
    run.heals("kill");
    let made_later = run
        .load_for_a_moment(LoadSpec::new("made-later", 1))
        .await?;
    delete_topic(&run.admin().await?, "deleted-later").await?;

    run.breaks("lose the metadata");
    run.cluster.kill_all().await?;
    run.topic(TopicAction::Deleted, "made-later", &made_later);
    let nodes: Vec<i32> = run.cluster.layout().node_ids().collect();
    for id in &nodes {
        fs::remove_dir_all(run.cluster.data_dir(*id).join("quorum"))?;
    }
    for id in nodes.iter().rev() {
        restore(run, target, *id, &backup)?;
        run.cluster.start_node(*id)?;
    }
    run.until_in_sync().await?;
    run.until_acked(RESUMES_WITHIN).await?;
    run.heals("lose the metadata");

    let admin = run.admin().await?;
    leader(&admin, "deleted-later", 0)
        .await
        .context("it comes back")?;
    let mut folders = nodes.iter().map(|id| run.cluster.data_dir(*id));
    ensure!(
        folders.all(|dir| dir.join("made-later-0-stray").is_dir()),
        "records of a topic that the backup does not know are not kept aside"
    );
    until_all_vote(run, nodes.len()).await
}

/// A partition has moved since the backup, and the brokers run with metadata that are newer than the backup.
pub(super) async fn brokers_that_run_on_while_their_controller_is_restored_lose_no_record(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let layout = ClusterLayout {
        broker_count: 4,
        controller_count: 1,
        ..ClusterLayout::default()
    };
    let run = run.insert(Run::with_load(target, layout, PARTITIONS).await?);
    let controller = 5;
    // Any node can take one.
    let backup = back_up(run, target, 2)?;
    let admin = run.admin().await?;
    let cluster = admin.client().all_topics().await?;
    let topic = cluster.topics.get("t").context("it exists")?;
    for partition in &topic.partitions {
        let spare = run
            .cluster
            .brokers()
            .find(|id| !partition.replicas.contains(id));
        let mut replicas = partition.replicas.clone();
        // The leader leaves.
        replicas.retain(|id| *id != partition.leader);
        replicas.extend(spare);
        reassign(&admin, "t", partition.index, &replicas).await?;
    }
    run.until_in_sync().await?;
    run.until_acked(RESUMES_WITHIN).await?;

    run.breaks("lose the metadata");
    run.cluster.kill(controller).await?;
    fs::remove_dir_all(run.cluster.data_dir(controller))?;
    restore(run, target, controller, &backup)?;
    run.cluster.start_node(controller)?;
    let deadline = Instant::now() + WITHIN;
    while run.cluster.running() != [controller] {
        ensure!(
            Instant::now() < deadline,
            "brokers go on with metadata that are no more"
        );
        sleep(LOOK_EVERY).await;
    }
    // As a supervisor does.
    for id in run.cluster.brokers() {
        run.cluster.start_node(id)?;
    }
    run.until_in_sync().await?;
    run.heals("lose the metadata");
    run.until_acked(RESUMES_WITHIN).await
}

/// Takes a backup beside that node.
fn back_up(run: &Run, target: &ServerInstallation, node: i32) -> Result<PathBuf> {
    let file = run.cluster.dir().join("metadata.backup");
    raudal(run, target, node, &["backup", "-c"], &[], &file)?;
    Ok(file)
}

pub(super) fn restore(
    run: &Run,
    target: &ServerInstallation,
    node: i32,
    backup: &Path,
) -> Result<()> {
    raudal(run, target, node, &["format", "-c"], &["--restore"], backup)
}

/// Runs the program with the configuration of that node.
fn raudal(
    run: &Run,
    target: &ServerInstallation,
    node: i32,
    before: &[&str],
    behind: &[&str],
    file: &Path,
) -> Result<()> {
    let home = run.cluster.dir().join(format!("node-{node}"));
    let mut command = Command::new(target.program());
    command
        .args(before)
        .arg(home.join("server.properties"))
        .args(behind)
        .arg(file)
        .current_dir(home);
    let output = command.output()?;
    let said = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?}: {said}");
    Ok(())
}

async fn until_all_vote(run: &Run, count: usize) -> Result<()> {
    let admin = run.admin().await?;
    let deadline = Instant::now() + WITHIN;
    loop {
        let voters = admin.describe_quorum().await?.voters.len();
        if voters == count {
            return Ok(());
        }
        ensure!(
            Instant::now() < deadline,
            "{voters} of {count} controllers vote"
        );
        sleep(LOOK_EVERY).await;
    }
}
