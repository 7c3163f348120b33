//! Moves one group to the other cluster with translated offsets.

use anyhow::{Result, ensure};
use futures_util::future::join_all;
use mirror::failover::{FailoverRequest, fail_over, resume};
use mirror::settings::NameFilter;
use rand::{random, random_bool};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::info;

use super::OperationsRun;
use super::groups::{GROUPS, OFFSET_SYNC_TIME, SINK_GROUP};
use super::topics::TopicPhase;
use crate::search::choose;
use crate::violation::{check, within};

impl OperationsRun<'_> {
    pub(super) async fn fail_over(&mut self, topic: usize) -> Result<()> {
        let group = choose(&GROUPS);
        let from = usize::from(self.groups.in_b.contains(group));
        self.commit(group, from, topic, random_bool(0.2)).await?;
        self.groups.stop_members(group).await;
        // As in MirrorMaker 2, the group of a sink connector gets no checkpoints.
        let is_source_lost = from == 0 && group != SINK_GROUP && random_bool(0.25);
        // A group that is ahead of the mirror may repeat records.
        let is_exact = is_source_lost || random();
        if is_exact {
            self.catch_up().await;
        }
        info!(is_source_lost, "{group} leaves side {from}");
        let flows = self.testbed.flows;
        let request = FailoverRequest {
            flow: &flows[from],
            back: (from == 1).then_some(&flows[0]),
            groups: Some(NameFilter::of_names(&[group.to_owned()]).map_err(anyhow::Error::msg)?),
            is_dry_run: false,
        };
        let command = async || {
            let outcome = Box::pin(fail_over(&request)).await?;
            // A failover during a fault may have used the checkpoints, which are then older.
            let is_complete = outcome.problems.is_empty()
                && outcome.groups.values().all(Result::is_ok)
                && outcome.source_error.is_some() == is_source_lost;
            ensure!(
                is_complete || self.names_deleted_topic(&outcome.problems),
                "{outcome:?}"
            );
            Ok(())
        };
        if is_source_lost {
            sleep(OFFSET_SYNC_TIME).await;
            Box::pin(self.without_source(within("failover", 60, command))).await;
        } else {
            Box::pin(self.testbed.repeat_command("failover", command)).await;
        }
        self.testbed.wait_for_recovery().await;
        within("resume", 60, async || Ok(resume(&flows[0]).await?)).await;
        if !self.groups.in_b.remove(group) {
            self.groups.in_b.insert(group);
        }
        self.check_failover(group, from, is_exact).await;
        Ok(())
    }

    /// A group rightly cannot fail back to a deleted topic.
    fn names_deleted_topic(&self, problems: &[String]) -> bool {
        let mut topics = self.topics.iter();
        let deleted = topics.find(|topic| topic.phase == TopicPhase::Deleted);
        let is_about = |name| problems.iter().all(|problem| problem.contains(name));
        !problems.is_empty() && deleted.is_some_and(|topic| is_about(topic.name))
    }

    async fn without_source(&self, work: impl Future<Output = ()>) {
        let done = CancellationToken::new();
        let nodes = self.testbed.clusters[0].cluster.nodes.iter();
        let outage = join_all(nodes.map(|node| {
            node.kill();
            self.testbed.supervisors[0].keep_down(node, done.cancelled())
        }));
        let working = async {
            work.await;
            done.cancel();
        };
        tokio::join!(outage, working);
    }

    /// The group has an offset wherever it had one. It keeps a later one that it already had.
    async fn check_failover(&mut self, group: &str, from: usize, is_exact: bool) {
        let to = 1 - from;
        self.groups.positions[to].retain(|key, _| key.group != group);
        for (&key, &position) in &self.groups.positions[from] {
            if key.group != group || self.topics[key.topic].phase == TopicPhase::Deleted {
                continue;
            }
            let log = self.log(to, key.topic, key.index).await;
            let offset = self.committed_offset(to, key).await;
            let repeated = self.first_repeated(&log, key.topic, offset, position);
            check!(
                "group-offset",
                offset.is_some() && (repeated.is_none() || !is_exact),
                "{key:?} is at {offset:?} on side {to}, so it repeats {repeated:?}"
            );
            self.check_groups(to, key.topic).await;
        }
    }
}
