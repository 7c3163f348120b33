//! Unclean elections and recreated topics. The copies have caught up before, and do so again afterwards.

use std::time::Duration;

use anyhow::{Result, ensure};
use mirror::same_offsets::resync;
use rand::seq::IndexedRandom as _;
use tokio::time::sleep;
use tracing::info;

use super::MirrorSearch;
use super::history::LossCause;
use super::plan::{PLAIN_TOPIC, TopicPlan};
use crate::cluster::RECOVERY_SECONDS_MAX;
use crate::mirrored_clusters::MirroredClusterLayout;
use crate::search::choose;
use crate::violation::within;
use crate::workloads::client_process::sleep_ms;

#[derive(Clone, Copy, Debug)]
enum MirrorIncident {
    None,
    RecreatedSource,
    DeletedCopy,
    UncleanElectionInSource,
    UncleanElectionInTarget,
}

impl MirrorSearch<'_> {
    pub(super) async fn cause_incident(&self) -> Result<()> {
        let (source, target) = (self.active.get(), self.standby());
        let mut incidents = vec![
            MirrorIncident::None,
            MirrorIncident::RecreatedSource,
            MirrorIncident::DeletedCopy,
        ];
        for (side, incident) in [
            (source, MirrorIncident::UncleanElectionInSource),
            (target, MirrorIncident::UncleanElectionInTarget),
        ] {
            if self.testbed.clusters[side].layout == MirroredClusterLayout::TwoBrokers {
                incidents.extend([incident; 2]);
            }
        }
        let incident = choose(&incidents);
        let topic = self.plan.topics.choose(&mut rand::rng());
        let topic = topic.expect("there are topics");
        info!("the incident is {incident:?}");
        if !matches!(incident, MirrorIncident::None) {
            self.testbed.wait_for_recovery().await;
        }
        match incident {
            MirrorIncident::None => return Ok(()),
            MirrorIncident::RecreatedSource => Box::pin(self.recreate_source(topic)).await?,
            MirrorIncident::DeletedCopy => {
                let deletion = async {
                    sleep_ms(0..1500).await;
                    self.maybe_pause_mirrors();
                    self.testbed.clusters[target].delete_topic(topic.name).await
                };
                self.with_applications(deletion).await?;
                self.work_beside_paused_mirrors().await;
            }
            MirrorIncident::UncleanElectionInSource => Box::pin(self.truncate_source()).await,
            MirrorIncident::UncleanElectionInTarget => {
                Box::pin(self.elect_unclean(target, |name| {
                    self.plan.topics.iter().any(|t| t.name == name)
                }))
                .await;
                self.work_beside_paused_mirrors().await;
            }
        }
        Box::pin(self.catch_up()).await;
        Ok(())
    }

    async fn recreate_source(&self, topic: &TopicPlan) -> Result<()> {
        let (source, target) = (self.active.get(), self.standby());
        let mut losses = Vec::new();
        for partition in topic.partitions() {
            let copy = self.checked_log(target, topic, &partition).await;
            losses.push((partition, LossCause::Recreation(copy.topic_id)));
        }
        self.with_applications(async {
            sleep_ms(0..1500).await;
            self.maybe_pause_mirrors();
        })
        .await;
        // The applications' last requests arrive.
        sleep_ms(100..200).await;
        self.testbed.clusters[source]
            .delete_topic(topic.name)
            .await?;
        for (partition, cause) in losses {
            self.history.borrow_mut().add_loss(partition, 0, cause);
        }
        sleep_ms(0..choose(&[10, 3000])).await;
        self.create_topic(topic).await?;
        self.work_beside_paused_mirrors().await;
        Box::pin(self.resync(topic)).await;
        Ok(())
    }

    async fn truncate_source(&self) {
        let (source, target) = (self.active.get(), self.standby());
        let topic = self.plan.topics.iter().find(|t| t.name == PLAIN_TOPIC);
        let topic = topic.expect("every run has it");
        let partition = topic.partitions().next().expect("it has one partition");
        Box::pin(self.elect_unclean(source, |name| name == PLAIN_TOPIC)).await;
        let end = within("election", 60, async || {
            Ok(self.testbed.clusters[source].read(&partition).await?.end)
        })
        .await;
        let cause = LossCause::UncleanElection;
        self.history
            .borrow_mut()
            .add_loss(partition.clone(), end, cause);
        self.work_beside_paused_mirrors().await;
        // The copy may have ended before the lost records.
        let has_diverged = within("catch-up", RECOVERY_SECONDS_MAX, async || {
            let copy = self.checked_log(target, topic, &partition).await;
            let history = self.history.borrow();
            let mut records = copy.records.iter().map(super::history::serial_of);
            let loss = history.losses.last().expect("it was just added");
            let has_diverged = records.any(|serial| loss.covers(&history.records[serial]));
            ensure!(
                has_diverged || copy.end > end,
                "the copy ends at {}",
                copy.end
            );
            Ok(has_diverged)
        })
        .await;
        if has_diverged {
            Box::pin(self.resync(topic)).await;
        }
    }

    /// The chosen topics lose the records of about a second.
    async fn elect_unclean(&self, side: usize, is_chosen: impl Fn(&str) -> bool) {
        let (cluster, supervisor) = (
            &self.testbed.clusters[side],
            &self.testbed.supervisors[side],
        );
        let lagging = self.with_applications(async {
            cluster.kill_second_broker().await;
            sleep_ms(500..2000).await;
            self.maybe_pause_mirrors();
        });
        let election = async {
            Box::pin(supervisor.keep_down(cluster.cluster.node(2), async {
                Box::pin(lagging).await;
                cluster.cluster.node(1).kill();
            }))
            .await;
            let electing = async {
                cluster.swap_brokers().await;
                cluster.elect_unclean(is_chosen).await;
            };
            Box::pin(supervisor.keep_down(cluster.cluster.node(1), electing)).await;
        };
        Box::pin(election).await;
    }

    /// Waits until `status` reports the topic, and then copies it again.
    async fn resync(&self, topic: &TopicPlan) {
        let flow = &self.testbed.flows[self.active.get()];
        within("divergence-reported", 60, async || {
            let problems = Box::pin(mirror::status::status(flow)).await?.problems;
            let is_reported = |text: &String| text.contains(topic.name) && text.contains("resync");
            ensure!(problems.iter().any(is_reported), "{problems:?}");
            Ok(())
        })
        .await;
        for partition in topic.partitions() {
            self.checked_log(self.standby(), topic, &partition).await;
        }
        self.maybe_pause_mirrors();
        info!("resyncing {}", topic.name);
        within("resync", 60, async || {
            Ok(Box::pin(resync(flow, &[topic.name.to_owned()], false)).await?)
        })
        .await;
        self.work_beside_paused_mirrors().await;
    }

    pub(super) fn maybe_pause_mirrors(&self) {
        if rand::random_bool(0.3) {
            self.testbed.mirrors.pause();
        }
    }

    async fn work_beside_paused_mirrors(&self) {
        let waiting = async {
            sleep_ms(0..3000).await;
            self.testbed.mirrors.resume();
            sleep(Duration::from_secs(2)).await;
        };
        self.with_applications(self.with_checks(self.standby(), waiting))
            .await;
    }
}
