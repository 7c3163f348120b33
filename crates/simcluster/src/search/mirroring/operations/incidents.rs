//! Events after which a copy cannot be right. The mirror has to report them, and the operator then mends the copy.

use std::time::Duration;

use anyhow::{Result, ensure};
use mirror::same_offsets::resync;
use rand::random;
use tokio::time::sleep;
use tracing::info;

use super::OperationsRun;
use super::configs::TOMBSTONE_RETENTION;
use super::plan::DAY_MS;
use crate::search::choose;
use crate::search::mirroring::history::KEY_COUNT;
use crate::violation::within;
use crate::workloads::client_process::sleep_ms;

/// By then, the mirror has noticed an event, and the target has applied its retention.
const NOTICE_TIME: Duration = Duration::from_secs(4);
const BROKER_RETENTION: &str = "log.retention.ms";

#[derive(Clone, Copy, Debug)]
enum TopicIncident {
    RecreatedSource,
    ReplacedCopy,
    RejectedConfig,
    MissedTombstone,
    UncopiedDeletion,
    ShortRetentionInTarget,
}

impl OperationsRun<'_> {
    pub(super) async fn cause_incident(&mut self, topic: usize) -> Result<()> {
        let expected = &self.topics[topic];
        let mut incidents = vec![TopicIncident::RecreatedSource, TopicIncident::ReplacedCopy];
        if expected.is_compacted {
            incidents.push(TopicIncident::MissedTombstone);
        } else {
            incidents.extend([
                TopicIncident::UncopiedDeletion,
                TopicIncident::RejectedConfig,
            ]);
        }
        if expected.record_age_ms > 0 && !self.plan.preserves_offsets {
            incidents.extend([TopicIncident::ShortRetentionInTarget; 2]);
        }
        let (incident, standby) = (choose(&incidents), expected.standby());
        self.catch_up().await;
        info!("{incident:?} happens to {}", expected.name);
        match incident {
            TopicIncident::RecreatedSource => Box::pin(self.recreate_source(topic)).await?,
            TopicIncident::ReplacedCopy => self.replace_copy(topic).await?,
            TopicIncident::RejectedConfig => {
                self.exceed_policy(topic).await?;
                let compare = async || self.compare_configs(standby, topic).await;
                self.check_status_reports(topic, compare).await;
                self.lift_policy(standby).await?;
            }
            TopicIncident::MissedTombstone => Box::pin(self.miss_tombstone(topic)).await?,
            TopicIncident::UncopiedDeletion => Box::pin(self.delete_uncopied(topic)).await?,
            TopicIncident::ShortRetentionInTarget => {
                self.set_broker_config(standby, BROKER_RETENTION, Some(2 * DAY_MS))
                    .await?;
                self.replace_copy(topic).await?;
                self.check_difference_reported(topic).await;
                self.set_broker_config(standby, BROKER_RETENTION, None)
                    .await?;
                self.replace_copy(topic).await?;
            }
        }
        self.catch_up().await;
        Ok(())
    }

    async fn recreate_source(&mut self, topic: usize) -> Result<()> {
        let (home, name) = (self.topics[topic].home, self.topics[topic].name);
        self.with_mirror_stopped(random(), async |run| {
            run.testbed.clusters[home].delete_topic(name).await?;
            run.forget_records(topic);
            run.groups.forget(home, topic);
            sleep_ms(100..choose(&[200, 3000])).await;
            run.create_topic(topic).await?;
            run.produce(topic).await
        })
        .await?;
        self.check_difference_reported(topic).await;
        self.replace_copy(topic).await
    }

    async fn miss_tombstone(&mut self, topic: usize) -> Result<()> {
        // Ordinary records have lower keys.
        let (home, key) = (self.topics[topic].home, KEY_COUNT);
        self.set_config(topic, TOMBSTONE_RETENTION, Some(2000))
            .await?;
        self.produce_keys(topic, 0, &[(key, false)]).await?;
        self.catch_up().await;
        self.with_mirror_stopped(true, async |run| {
            run.produce_keys(topic, 0, &[(key, true)]).await?;
            within("compaction", 60, async || {
                sleep(Duration::from_secs(1)).await;
                run.produce_keys(topic, 0, &[(0, false)]).await?;
                let log = run.log(home, topic, 0).await;
                let mut keys = log
                    .records
                    .iter()
                    .filter_map(|record| record.key.as_deref());
                ensure!(keys.all(|found| found != [key]), "the key is still there");
                Ok(())
            })
            .await;
            Ok(())
        })
        .await?;
        self.check_difference_reported(topic).await;
        self.set_config(topic, TOMBSTONE_RETENTION, None).await?;
        self.replace_copy(topic).await
    }

    async fn delete_uncopied(&mut self, topic: usize) -> Result<()> {
        self.with_mirror_stopped(true, async |run| {
            run.produce(topic).await?;
            run.delete_records(topic).await?;
            run.produce(topic).await
        })
        .await?;
        self.topics[topic].has_uncopied_deletion = true;
        let compare = async || anyhow::bail!("records were deleted before they were copied");
        self.check_status_reports(topic, compare).await;
        if self.plan.preserves_offsets {
            return Ok(());
        }
        // A group could not fail back from the records that only the copy has.
        self.replace_copy(topic).await
    }

    async fn with_mirror_stopped(
        &mut self,
        is_stopped: bool,
        work: impl AsyncFnOnce(&mut Self) -> Result<()>,
    ) -> Result<()> {
        if is_stopped {
            self.testbed.mirrors.stop().await;
        }
        Box::pin(work(self)).await?;
        if is_stopped {
            self.testbed.mirrors.start();
        }
        Ok(())
    }

    /// Lets the mirror copy the topic again. A mirror topic may meanwhile have a client that allows its automatic creation.
    async fn replace_copy(&mut self, topic: usize) -> Result<()> {
        let (home, standby) = (self.topics[topic].home, self.topics[topic].standby());
        let (cluster, name) = (
            &self.testbed.clusters[standby],
            self.name_in(standby, topic),
        );
        self.groups.forget(standby, topic);
        if !self.plan.preserves_offsets {
            return cluster.delete_topic(&name).await;
        }
        info!("resyncing {name}");
        let (flow, names) = (&self.testbed.flows[home], std::slice::from_ref(&name));
        within("resync", 60, async || {
            Ok(Box::pin(resync(flow, names, false)).await?)
        })
        .await;
        if random() {
            let client = cluster.cluster.client().await?;
            let lookup = client.topic_or_create(&name, true);
            let found = tokio::time::timeout(Duration::from_secs(1), lookup).await;
            info!("a client has looked for {name}: {found:?}");
        }
        Ok(())
    }

    /// Both `status` and `verify` name the topic, unless its copy has the right records.
    async fn check_difference_reported(&self, topic: usize) {
        let (home, name) = (self.topics[topic].home, self.topics[topic].name);
        let compare = async || self.compare_records(topic).await;
        self.check_status_reports(topic, compare).await;
        within("verify-reports", 30, async || {
            if let Err(difference) = compare().await {
                let failures = self.verification_failures(home).await?;
                let is_named = failures.iter().any(|failure| failure.contains(name));
                ensure!(is_named, "{difference:#}, but verify reports {failures:?}");
            }
            Ok(())
        })
        .await;
    }

    /// `status` names the topic, unless `compare` succeeds.
    async fn check_status_reports(&self, topic: usize, compare: impl AsyncFn() -> Result<()>) {
        let (home, name) = (self.topics[topic].home, self.topics[topic].name);
        sleep(NOTICE_TIME).await;
        within("status-reports", 40, async || {
            let Err(difference) = Box::pin(compare()).await else {
                return Ok(());
            };
            let problems = self.status_problems(home).await?;
            if !problems.iter().any(|problem| problem.contains(name)) {
                sleep(Duration::from_secs(2)).await;
                anyhow::bail!("{difference:#}, but status reports {problems:?}");
            }
            Ok(())
        })
        .await;
    }
}
