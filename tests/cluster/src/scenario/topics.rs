//! Scenarios in which topics are deleted and recreated while brokers are down.

use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use lab::cluster::ServerInstallation;
use testlab::cluster::ClusterLayout;
use testlab::history::TopicAction;
use testlab::load::LoadSpec;
use tokio::time::{Instant, sleep};

use crate::admin::{create_topic, delete_topic, leader};
use crate::run::{RESUMES_WITHIN, Run};

const TOPIC: &str = "again";
const WITHIN: Duration = Duration::from_secs(60);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// A leftover replica is identified by its topic's id, not by its name.
pub(super) async fn a_topic_deleted_and_made_again_without_a_broker_starts_empty_there(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let layout = ClusterLayout::default().with("file.delete.delay.ms", "500");
    let run = run.insert(Run::with_load(target, layout, 3).await?);
    let labelled = |label: &str| LoadSpec {
        label: label.to_owned(),
        ..LoadSpec::new(TOPIC, 2)
    };
    let first = run.load_for_a_moment(labelled("first")).await?;
    let victim = leader(&run.admin().await?, TOPIC, 0).await?;
    run.breaks("kill");
    run.cluster.kill(victim).await?;
    run.until_acked(RESUMES_WITHIN).await?;
    let admin = run.admin().await?;
    delete_topic(&admin, TOPIC).await?;
    run.topic(TopicAction::Deleted, TOPIC, &first);
    let second = create_when_gone(run).await?;
    ensure!(second != first, "the new topic has the old one's id");
    run.topic(TopicAction::Created, TOPIC, &second);
    run.cluster.start_node(victim)?;
    run.heals("kill");
    run.load_on(labelled("second")).await?;
    run.until_in_sync().await
}

/// Creates the topic once the deletion of the former one has finished.
async fn create_when_gone(run: &Run) -> Result<String> {
    let admin = run.admin().await?;
    let deadline = Instant::now() + WITHIN;
    loop {
        match create_topic(&admin, TOPIC, 2).await {
            Ok(id) => return Ok(id.to_string()),
            Err(error) if Instant::now() >= deadline => return Err(error),
            Err(_) => sleep(LOOK_EVERY).await,
        }
    }
}

/// Waits until a partition of `t` has these replicas.
pub(super) async fn until_moved(run: &Run, index: i32, replicas: &[i32]) -> Result<()> {
    let admin = run.admin().await?;
    let deadline = Instant::now() + WITHIN;
    loop {
        let cluster = admin.client().all_topics().await?;
        let topic = cluster.topics.get("t").context("the topic is there")?;
        let partition = topic.partition(index).context("the partition is there")?;
        if partition.replicas == replicas {
            return Ok(());
        }
        if Instant::now() >= deadline {
            bail!(
                "t-{index} is still on {:?} and not on {replicas:?}",
                partition.replicas
            );
        }
        sleep(LOOK_EVERY).await;
    }
}
