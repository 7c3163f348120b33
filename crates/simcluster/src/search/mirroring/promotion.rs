//! Planned and forced promotions, and the reversal of the flow.

use std::time::Duration;

use anyhow::Result;
use futures_util::future::join_all;
use mirror::same_offsets::{self, DEFAULT_GAP, PromoteOptions};
use rand::{random, random_bool};
use tokio::time::sleep;
use tracing::info;
use types::{Offset, TopicPartition};

use super::MirrorSearch;
use super::applications::CONSUMER_GROUP;
use super::history::{LossCause, serial_of};
use super::plan::{TopicCleanup, TopicPlan};
use super::testbed::interrupt;
use crate::cluster::RECOVERY_SECONDS_MAX;
use crate::search::choose;
use crate::violation::{check, within};
use crate::workloads::client_process::sleep_ms;

/// The uncopied records of the source often do not fit into this gap.
const SMALL_GAP: i32 = 3;

impl MirrorSearch<'_> {
    /// Makes the standby active, and lets applications work there. Returns whether the promotion was forced.
    pub(super) async fn promote(&self) -> bool {
        let (source, target) = (self.active.get(), self.standby());
        let is_forced = random();
        if is_forced {
            Box::pin(self.promote_by_force()).await;
        } else {
            let promoting = self
                .testbed
                .repeat_command("promotion", async || self.promote_as_planned().await);
            Box::pin(self.with_producers(source, promoting)).await;
            Box::pin(self.check_nothing_lost()).await;
        }
        self.active.set(target);
        let first_serial = self.history.borrow().records.len();
        let mut ends = Vec::new();
        for (topic, partition) in self.plan.partitions() {
            ends.push(self.checked_log(target, topic, &partition).await.end);
        }
        let waking = async {
            sleep_ms(0..2000).await;
            self.testbed.mirrors.resume();
            sleep(Duration::from_secs(3)).await;
        };
        let working = self.with_applications(self.with_checks(target, waking));
        // Some applications have not noticed the promotion. After a planned one, the source rejects their records.
        let unaware = self.with_producers(source, Box::pin(working));
        if is_forced {
            Box::pin(self.with_groups(source, Box::pin(unaware))).await;
        } else {
            Box::pin(unaware).await;
            let history = self.history.borrow();
            let mut later = history.records[first_serial..].iter();
            let accepted = later.find(|record| record.side == source && record.offset.is_some());
            check!(
                "planned-promotion",
                accepted.is_none(),
                "the closed source has accepted {accepted:?}"
            );
        }
        for ((topic, partition), end) in self.plan.partitions().zip(ends) {
            Box::pin(self.check_no_mirror_appends(topic, &partition, end, first_serial)).await;
        }
        is_forced
    }

    async fn promote_as_planned(&self) -> Result<()> {
        let flow = &self.testbed.flows[self.active.get()];
        let (options, progress) = (self.options(), |text| info!("promotion: {text:?}"));
        Box::pin(same_offsets::promote(flow, &options, &progress)).await?;
        Ok(())
    }

    async fn promote_by_force(&self) {
        let (source, target) = (self.active.get(), self.standby());
        let gap = choose(&[DEFAULT_GAP, DEFAULT_GAP, SMALL_GAP]);
        let is_begun_as_planned = random_bool(0.2);
        let (cluster, options) = (&self.testbed.clusters[source], self.options());
        let promoting = async {
            if is_begun_as_planned {
                interrupt(self.promote_as_planned()).await;
            }
            self.maybe_pause_mirrors();
            sleep_ms(0..choose(&[10, 1000])).await;
            let is_source_down = random();
            let nodes = cluster.cluster.nodes.iter().filter(|_| is_source_down);
            let done = tokio_util::sync::CancellationToken::new();
            let outage = join_all(nodes.map(|node| {
                node.cut_power();
                self.testbed.supervisors[source].keep_down(node, done.cancelled())
            }));
            let forcing = async {
                let command = async || {
                    let forced =
                        same_offsets::promote_by_force(&self.testbed.flows[source], &options, gap);
                    Ok(Box::pin(forced).await.map(drop)?)
                };
                Box::pin(self.testbed.repeat_command("forced promotion", command)).await;
                done.cancel();
            };
            tokio::join!(outage, forcing);
        };
        Box::pin(self.with_producers(source, promoting)).await;
        for (topic, partition) in self.plan.partitions() {
            let copy = within("recovery", RECOVERY_SECONDS_MAX, async || {
                self.testbed.clusters[target].read(&partition).await
            })
            .await;
            let last = copy.records.last();
            let copied_end = last.map_or(copy.start, |record| record.offset + 1);
            // Cleanup may already have moved the start into the gap.
            let has_gap = copy.end >= copied_end + Offset::from(gap)
                || (last.is_none() && topic.cleanup == TopicCleanup::Retention);
            check!(
                "gap",
                has_gap || is_begun_as_planned,
                "{partition} has records up to {copied_end}, and ends at {}",
                copy.end
            );
            // An empty log does not show where its gap began. It has none if it ends where its closed source does.
            let read_source = async || cluster.read(&partition).await;
            let from = if is_begun_as_planned
                && (last.is_some()
                    || within("recovery", RECOVERY_SECONDS_MAX, read_source)
                        .await
                        .end
                        == copy.end)
            {
                copied_end
            } else {
                copy.end - Offset::from(gap)
            };
            let mut history = self.history.borrow_mut();
            history.add_loss(partition, from, LossCause::ForcedPromotion);
        }
    }

    /// After a planned promotion, the target has every committed record and the consumer group's offsets.
    async fn check_nothing_lost(&self) {
        let (source, target) = (self.active.get(), self.standby());
        for (topic, partition) in self.plan.partitions() {
            self.checked_log(source, topic, &partition).await;
            let end = self.checked_log(target, topic, &partition).await.end;
            let offsets = within("recovery", RECOVERY_SECONDS_MAX, async || {
                let mut offsets = Vec::new();
                for side in [source, target] {
                    let committed =
                        self.testbed.clusters[side].committed_offset(CONSUMER_GROUP, &partition);
                    offsets.push(committed.await?.map(|at| at.offset));
                }
                Ok(offsets)
            })
            .await;
            check!(
                "planned-promotion",
                offsets[0].is_none() || offsets[1].is_some(),
                "the group has the offsets {offsets:?} for {partition}"
            );
            let history = self.history.borrow();
            let lost = history
                .surviving(&partition)
                .find(|record| record.offset >= Some(end));
            check!(
                "planned-promotion",
                lost.is_none(),
                "the copy ends at {end}, before {lost:?}"
            );
        }
    }

    /// From the end at the promotion on, the log has only what applications have written to it since.
    async fn check_no_mirror_appends(
        &self,
        topic: &TopicPlan,
        partition: &TopicPartition,
        promoted_end: Offset,
        first_serial: usize,
    ) {
        let log = self.checked_log(self.active.get(), topic, partition).await;
        let history = self.history.borrow();
        let mut next = promoted_end.max(log.start);
        for record in log.records.iter().filter(|r| r.offset >= promoted_end) {
            let written = &history.records[serial_of(record)];
            let is_own = written.side == self.active.get() && written.serial >= first_serial;
            check!(
                "no-append-after-promotion",
                is_own,
                "{written:?} follows offset {promoted_end}"
            );
            next += 1;
        }
        let has_own_gaps = topic.has_transactions || topic.cleanup == TopicCleanup::Compaction;
        check!(
            "no-append-after-promotion",
            has_own_gaps || next == log.end,
            "{partition} has a gap between the offsets {promoted_end} and {}",
            log.end
        );
    }

    /// Makes the former source the standby. What it keeps inside the gap must be reported.
    pub(super) async fn reverse(&self, is_forced: bool) {
        let former = self.standby();
        let (flow, back) = (
            &self.testbed.flows[former],
            &self.testbed.flows[self.active.get()],
        );
        let options = self.options();
        let command =
            async || Ok(Box::pin(same_offsets::reverse(flow, back, &options, is_forced)).await?);
        let reversed = self
            .with_applications(self.testbed.repeat_command("reversal", command))
            .await;
        info!("{reversed:?}");
        self.history.borrow_mut().is_reversed = true;
        for (topic, partition) in self.plan.partitions() {
            let report = reversed.iter().find(|report| report.name == topic.name);
            if report.is_some_and(|report| report.recopy_reason.is_some()) {
                continue;
            }
            let log = self.checked_log(former, topic, &partition).await;
            let uncopied = report.iter().flat_map(|report| &report.uncopied);
            let ranges = uncopied.filter(|range| range.partition == partition.partition);
            let ranges = Vec::from_iter(ranges.map(|range| range.offsets.clone()));
            let history = self.history.borrow();
            let unreported = log.records.iter().find(|record| {
                history.is_left_behind(&history.records[serial_of(record)])
                    && !ranges.iter().any(|range| range.contains(&record.offset))
            });
            check!(
                "uncopied-reported",
                unreported.is_none(),
                "{reversed:?} lacks {unreported:?}"
            );
        }
    }

    fn options(&self) -> PromoteOptions {
        let names = self.plan.topics.iter().map(|topic| topic.name.to_owned());
        PromoteOptions {
            topics: names.collect(),
            timeout: Duration::from_secs(30),
            is_dry_run: false,
            leaves_open: false,
        }
    }
}
