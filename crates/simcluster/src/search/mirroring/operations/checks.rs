//! Compares both clusters with what the run expects, and with what `status` and `verify` say.

use anyhow::{Result, ensure};
use mirror::ClusterPair;
use tracing::info;

use super::OperationsRun;
use super::topics::TopicPhase;
use crate::violation::{check, within};
use crate::workloads::client_process::sleep_ms;

/// Longer than the takeover of a flow together with the backoffs after a few faults.
const CATCH_UP_SECONDS_MAX: u64 = 90;

impl OperationsRun<'_> {
    /// Waits until all copies are right and the mirror says so, and then checks the records and the groups.
    pub(super) async fn catch_up(&self) {
        info!("waiting for the copies");
        within("catch-up", CATCH_UP_SECONDS_MAX, async || {
            let outcome = Box::pin(self.compare_clusters()).await;
            if let Err(error) = &outcome {
                info!("the copies have not caught up: {error:#}");
                sleep_ms(500..1000).await;
            }
            outcome
        })
        .await;
        for (topic, expected) in self.topics.iter().enumerate() {
            let (home, name) = (expected.home, expected.name);
            if expected.phase == TopicPhase::Deleted {
                let lookup = async || self.partition_count(home, topic).await;
                let count = within("recovery", CATCH_UP_SECONDS_MAX, lookup).await;
                check!("stays-deleted", count.is_none(), "{name} is back");
                continue;
            }
            self.check_records(home, topic).await;
            self.check_groups(home, topic).await;
            if expected.phase == TopicPhase::Mirrored {
                self.check_groups(expected.standby(), topic).await;
            }
        }
    }

    async fn compare_clusters(&self) -> Result<()> {
        for (topic, expected) in self.topics.iter().enumerate() {
            if expected.phase == TopicPhase::Mirrored {
                self.compare_settings(expected.standby(), topic).await?;
                self.compare_records(topic).await?;
            }
            if expected.phase != TopicPhase::Deleted {
                self.compare_settings(expected.home, topic).await?;
            }
        }
        for side in [0, 1] {
            let has = |phase| {
                self.topics
                    .iter()
                    .any(|it| (it.home, it.phase) == (side, phase))
            };
            if has(TopicPhase::Mirrored) {
                let mut problems = self.status_problems(side).await?;
                problems.extend(self.verification_failures(side).await?);
                problems.retain(|problem| !self.is_true_of_right_copy(side, problem));
                ensure!(problems.is_empty(), "{problems:?}");
            }
        }
        Ok(())
    }

    /// A flow rightly reports a topic that is not reversed yet, and for a while the records that it could not copy.
    fn is_true_of_right_copy(&self, side: usize, problem: &str) -> bool {
        let mut named = self.topics.iter().filter(|it| problem.contains(it.name));
        named.any(|topic| {
            (topic.home, topic.phase) == (side, TopicPhase::Promoted)
                || (topic.has_uncopied_deletion && problem.contains("before they were copied"))
        })
    }

    pub(super) async fn compare_settings(&self, side: usize, topic: usize) -> Result<()> {
        self.compare_configs(side, topic).await?;
        self.compare_acls(side, topic).await
    }

    /// What `kcli mirror status` reports for the flow from this side, and the partitions that lag.
    pub(super) async fn status_problems(&self, side: usize) -> Result<Vec<String>> {
        let status = Box::pin(mirror::status::status(&self.testbed.flows[side])).await?;
        let mut problems = status.problems;
        let partitions = status.partitions.iter();
        // The summary names only the first stalled partition, and the table all of them.
        let stalled = partitions
            .clone()
            .filter_map(|it| Some(format!("{}: {}", it.partition, it.trouble.as_ref()?)));
        problems.extend(stalled);
        let mut lagging = partitions.filter(|it| it.trouble.is_none() && it.lag != Some(0));
        problems.extend(lagging.next().map(|_| "a partition lags".to_owned()));
        Ok(problems)
    }

    /// The reasons for which `kcli mirror verify` fails for the flow from this side.
    pub(super) async fn verification_failures(&self, side: usize) -> Result<Vec<String>> {
        let pair = Box::pin(ClusterPair::connect(&self.testbed.flows[side])).await?;
        let verified = Box::pin(mirror::verify::verify(&pair, |_| true, |_, _| ())).await?;
        let failed = verified.iter().filter(|partition| {
            !partition.findings.as_ref().is_ok_and(|findings| {
                let is_wrong = findings.missing.is_some() || findings.wrong_key_count > 0;
                !is_wrong && !findings.is_uncopied && findings.problem.is_none()
            })
        });
        Ok(failed.map(|partition| format!("{partition:?}")).collect())
    }
}
