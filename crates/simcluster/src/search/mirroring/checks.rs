//! The invariants, as clients of both clusters see them. An error means that a check has to be repeated.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use mirror::ClusterPair;
use tracing::{debug, info};
use types::{Offset, TopicPartition};

use super::MirrorSearch;
use super::applications::CONSUMER_GROUP;
use super::history::{LossCause, RecordHistory, RecordSerial, WriteOutcome, serial_of};
use super::plan::{TopicCleanup, TopicPlan};
use crate::cluster::RECOVERY_SECONDS_MAX;
use crate::mirrored_clusters::LogContents;
use crate::share_group::GROUP as SHARE_GROUP;
use crate::violation::{check, within};
use crate::workloads::client_process::sleep_ms;

impl MirrorSearch<'_> {
    /// Checks one side about every second until `work` is done.
    pub(super) async fn with_checks<T>(&self, side: usize, work: impl Future<Output = T>) -> T {
        let checking = async {
            loop {
                sleep_ms(200..2000).await;
                for (topic, partition) in self.plan.partitions() {
                    if let Err(error) = self.check_partition(side, topic, &partition).await {
                        debug!("{partition} cannot be checked now: {error:#}");
                    }
                }
            }
        };
        tokio::select! {
            outcome = Box::pin(work) => outcome,
            () = Box::pin(checking) => unreachable!("the checks never end"),
        }
    }

    /// Checks what the consumers of other client libraries get from one side.
    pub(super) async fn check_fetches(&self, side: usize) {
        within("recovery", RECOVERY_SECONDS_MAX, async || {
            crate::consumer_fetches::check_logs(&self.testbed.clusters[side].cluster).await
        })
        .await;
    }

    /// Waits until the partition can be read, and checks it.
    pub(super) async fn checked_log(
        &self,
        side: usize,
        topic: &TopicPlan,
        partition: &TopicPartition,
    ) -> LogContents {
        within("recovery", RECOVERY_SECONDS_MAX, async || {
            self.check_partition(side, topic, partition).await
        })
        .await
    }

    /// Checks the records and the groups' offsets in one cluster.
    async fn check_partition(
        &self,
        side: usize,
        topic: &TopicPlan,
        partition: &TopicPartition,
    ) -> Result<LogContents> {
        let cluster = &self.testbed.clusters[side];
        let log = Box::pin(cluster.read(partition)).await?;
        let place = format!("{partition} in {}", self.testbed.flows[side].source.alias);
        let is_active = side == self.active.get();
        check_records(
            &mut self.history.borrow_mut(),
            (topic, partition),
            &log,
            &place,
            is_active,
        );

        let committed = cluster.committed_offset(CONSUMER_GROUP, partition).await?;
        let committed = committed.map(|at| (CONSUMER_GROUP, at.offset, at.leader_epoch));
        let mut positions = Vec::from_iter(committed);
        if self.plan.has_share_group {
            let start = cluster.share_start_offset(SHARE_GROUP, partition).await?;
            positions.extend(start.map(|offset| (SHARE_GROUP, offset, -1)));
        }
        let metadata = cluster.admin.client().all_topics().await?;
        let id = metadata.topics.get(topic.name).map(|topic| topic.id);
        ensure!(id == Some(log.topic_id), "{place} was recreated");
        for position in positions {
            check_group(&self.history.borrow(), topic, &log, &place, position);
        }
        Ok(log)
    }

    /// Waits until the standby has what the idle source has, and until the mirror says so too.
    pub(super) async fn catch_up(&self) {
        info!("waiting for the copies");
        within("catch-up", RECOVERY_SECONDS_MAX, async || {
            let outcome = Box::pin(self.compare_clusters()).await;
            if let Err(error) = &outcome {
                info!("the copies have not caught up: {error:#}");
                sleep_ms(500..1000).await;
            }
            outcome
        })
        .await;
    }

    pub(super) async fn compare_clusters(&self) -> Result<()> {
        let source = self.active.get();
        for (topic, partition) in self.plan.partitions() {
            // A deletion that has timed out may have reached only the former leader and the mirror.
            let deletion = self.last_deletion(&partition);
            let original = self.check_partition(source, topic, &partition).await?;
            if let Some(start) = deletion.filter(|&start| original.start < start) {
                self.testbed.clusters[source]
                    .delete_records(&partition, start)
                    .await?;
            }
            let latest = crate::share_group::high_watermark(
                &self.testbed.clusters[source].admin,
                &partition,
            );
            ensure!(
                latest.await? == original.end,
                "{partition} has an open transaction"
            );
            let copy = self
                .check_partition(self.standby(), topic, &partition)
                .await?;
            // `status` rightly reports a former source that has deleted more, until the operator trims the new one too.
            let is_reversed = self.history.borrow().is_reversed;
            if is_reversed
                && topic.cleanup == TopicCleanup::DeleteRecords
                && copy.start > original.start
            {
                let cluster = &self.testbed.clusters[source];
                cluster.delete_records(&partition, copy.start).await?;
            }
            compare_logs(&self.history.borrow(), topic, &original, &copy)?;
        }
        let status = Box::pin(mirror::status::status(&self.testbed.flows[source])).await?;
        let is_current = status.partitions.iter().all(|p| p.lag == Some(0));
        let mut problems = status.problems.iter();
        let is_healthy = problems.all(|problem| self.is_about_overtaking(problem));
        ensure!(is_healthy && is_current, "{status:?}");
        let pair = Box::pin(ClusterPair::connect(&self.testbed.flows[source])).await?;
        for verified in Box::pin(mirror::verify::verify(&pair, |_| true, |_, _| ())).await? {
            let findings = verified.findings?;
            ensure!(
                findings.missing.is_none(),
                "{}: {findings:?}",
                verified.partition
            );
        }
        Ok(())
    }

    /// Whether the problem is that the source's own trimming has overtaken the mirror. It is rightly reported for a while.
    fn is_about_overtaking(&self, problem: &str) -> bool {
        self.plan.partitions().any(|(topic, partition)| {
            matches!(
                topic.cleanup,
                TopicCleanup::DeleteRecords | TopicCleanup::Retention
            ) && problem.starts_with(&format!("{partition}: the source has deleted offsets"))
        })
    }

    /// The start that the latest `DeleteRecords` has requested in the current history of the partition.
    fn last_deletion(&self, partition: &TopicPartition) -> Option<Offset> {
        let history = self.history.borrow();
        let mut deletions = history.deletions.iter();
        let (_, start, count) = deletions.rfind(|(deleted, ..)| deleted == partition)?;
        let mut losses = history.losses.iter();
        let is_outdated =
            losses.any(|loss| loss.partition == *partition && loss.next_serial >= *count);
        (!is_outdated).then_some(*start)
    }
}

/// Each record is a committed one at its own offset, and none is missing before the log's end.
fn check_records(
    history: &mut RecordHistory,
    (topic, partition): (&TopicPlan, &TopicPartition),
    log: &LogContents,
    place: &str,
    is_active: bool,
) {
    let found: BTreeSet<RecordSerial> = log.records.iter().map(|r| history.identify(r)).collect();
    if is_active {
        for &serial in &found {
            history.records[serial].outcome = WriteOutcome::Committed;
        }
    }
    // A copy with records that its source has lost must get no later ones.
    let mut losses = history.losses.iter();
    let divergence = losses.find(|loss| match loss.cause {
        LossCause::ForcedPromotion => false,
        LossCause::UncleanElection => found.iter().any(|&s| loss.covers(&history.records[s])),
        LossCause::Recreation(copy_id) => loss.partition == *partition && copy_id == log.topic_id,
    });
    let serial_end = divergence.map_or(RecordSerial::MAX, |loss| loss.next_serial);
    let later = found.range(serial_end..).next();
    let later = later.map(|&serial| &history.records[serial]);
    check!(
        "one-history",
        later.is_none(),
        "{place} has {later:?} despite {divergence:?}"
    );

    let missing = history.surviving(partition).find(|record| {
        record.serial < serial_end
            && record.offset < Some(log.end)
            && !found.contains(&record.serial)
            && !history.may_be_cleaned(topic, record)
    });
    let bounds = log.start..log.end;
    check!(
        "no-missing-record",
        missing.is_none(),
        "{place} has the offsets {bounds:?}, but not {missing:?}"
    );
}

/// The group has received all records before its offset. With a leader epoch, a consumer returns to those of later epochs.
fn check_group(
    history: &RecordHistory,
    topic: &TopicPlan,
    log: &LogContents,
    place: &str,
    (group, offset, leader_epoch): (&'static str, Offset, i32),
) {
    let passed = log.records.iter().filter(|record| {
        record.offset < offset && (leader_epoch < 0 || record.leader_epoch <= leader_epoch)
    });
    let mut passed = passed.map(|record| &history.records[serial_of(record)]);
    let skipped = passed.find(|record| {
        !history.received.contains(&(group, record.serial))
            && !history.may_be_cleaned(topic, record)
            && !history.is_left_behind(record)
    });
    check!(
        "no-skipped-record",
        skipped.is_none(),
        "group {group} is at offset {offset} of {place}, but has not read {skipped:?}"
    );
}

/// Both logs have the same bounds, and the same records or the same newest record of each key.
fn compare_logs(
    history: &RecordHistory,
    topic: &TopicPlan,
    original: &LogContents,
    copy: &LogContents,
) -> Result<()> {
    let bounds = [original, copy].map(|log| log.start..log.end);
    let has_start =
        copy.start == original.start || (history.is_reversed && copy.start > original.start);
    ensure!(
        has_start && copy.end == original.end,
        "{} has the offsets {bounds:?}",
        topic.name
    );
    let is_compacted = topic.cleanup == TopicCleanup::Compaction;
    let [originals, copies] = [original, copy].map(|log| {
        let mut newest = BTreeMap::new();
        for record in log
            .records
            .iter()
            .filter(|record| record.offset >= copy.start)
        {
            let serial = serial_of(record);
            if is_compacted || !history.is_left_behind(&history.records[serial]) {
                newest.insert(
                    (record.key.clone(), (!is_compacted).then_some(serial)),
                    record.offset,
                );
            }
        }
        BTreeSet::from_iter(newest.into_values())
    });
    let differences = &originals ^ &copies;
    ensure!(
        differences.is_empty(),
        "{} differs at the offsets {differences:?}",
        topic.name
    );
    Ok(())
}
