//! The cut-over that ends a migration. Every step that can fail is run or validated once before the
//! source is closed.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::copies::{self, CopyReconciler};
use super::snapshot::{SourceSnapshot, ids};
use super::{ClusterMigration, MigrationProgress, POLL_INTERVAL, access};
use crate::flow::FlowTasks;
use crate::flow_state::FlowState;
use crate::groups::{self, CheckpointsByGroup, GroupWithOffsets};
use crate::hand_over::{HandOver, SourceClosing, TopicsToRecopy, write_block};
use crate::offset_ledger::OffsetLedger;
use crate::offset_translator::OffsetTranslator;
use crate::{Error, Result, acls, hidden_resources, topics};

/// With fewer offsets left, it is the producers that a cut-over waits for, not the copying.
const BEHIND_MAX: i64 = 100_000;
/// How long a step of closing the source is retried.
const CLOSING_TIMEOUT: Duration = Duration::from_mins(2);
/// The subject of warnings about requests that are retried.
const SUBJECT: &str = "the cut-over";

/// How a migration ends.
#[derive(Clone, Debug)]
pub struct CutOver {
    /// Producers count as stopped when no record has come for this long.
    pub quiet_for: Duration,
    /// Whether the source's topics are closed for further records.
    pub closes_source: bool,
    /// Whether all topics are read in both clusters and compared. Without it only the compacted ones are, once.
    pub compares: bool,
    /// The copies that may be deleted: those that the confirmed plan has named.
    pub deleted_topics: Vec<String>,
}

/// The totals of a completed migration.
#[derive(Clone, Debug, Default)]
pub struct MigrationSummary {
    /// The number of topics.
    pub topic_count: usize,
    /// The number of partitions.
    pub partition_count: usize,
    /// Records, or keys of compacted topics, that were found in both clusters; `None` if they were not compared.
    pub compared_count: Option<u64>,
    /// The number of groups with offsets.
    pub group_count: usize,
    /// The number of ACLs.
    pub acl_count: usize,
    /// The number of quota limits.
    pub quota_count: usize,
    /// Whether the records have kept their offsets.
    pub preserves_offsets: bool,
    /// The topics and groups that may have been skipped, because the principal may not describe them.
    pub warnings: Vec<String>,
}

/// The source without active clients, and wholly copied.
struct IdleSource {
    snapshot: SourceSnapshot,
    groups: Vec<GroupWithOffsets>,
}

impl IdleSource {
    fn is_same_as(&self, snapshot: &SourceSnapshot, groups: &[GroupWithOffsets]) -> bool {
        let all_ids = |snapshot: &SourceSnapshot| Vec::from_iter(snapshot.listed.iter().map(ids));
        self.snapshot.ends == snapshot.ends
            && all_ids(&self.snapshot) == all_ids(snapshot)
            && self.groups == groups
    }
}

/// How a try to close the source has ended.
enum ClosingOutcome {
    /// The records and the offsets of the groups are in the target.
    Closed(IdleSource),
    /// These topics have to be copied again first.
    Differs(TopicsToRecopy),
}

/// One run of a cut-over.
struct CutOverRun<'a> {
    migration: &'a ClusterMigration,
    how: CutOver,
    hand_over: HandOver<'a>,
    ledger: OffsetLedger,
    flow_state: &'a FlowState,
    progress: &'a dyn Fn(MigrationProgress),
    reconciler: CopyReconciler,
    translator: OffsetTranslator,
}

impl ClusterMigration {
    /// Waits for the clients to stop, and completes the move. `work` holds the flow while it runs, so that the caller can
    /// stop it after an interrupt.
    pub(super) async fn cut_over(
        &self,
        how: CutOver,
        work: &mut Option<FlowTasks>,
        flow_state: &Arc<FlowState>,
        progress: &dyn Fn(MigrationProgress),
    ) -> Result<MigrationSummary> {
        let pair = &self.pair;
        let on_retry = |why| progress(MigrationProgress::Waiting(format!("a retry: {why}")));
        let mut run = CutOverRun {
            migration: self,
            hand_over: HandOver {
                pair,
                flow_state,
                closing: if how.closes_source {
                    SourceClosing::SizeLimit
                } else {
                    SourceClosing::LeaveOpen
                },
                syncs_schemas: false,
                timeout: CLOSING_TIMEOUT,
                progress: &on_retry,
            },
            ledger: Box::pin(OffsetLedger::read(
                &pair.target,
                &pair.source.alias,
                &pair.rules,
            ))
            .await?,
            reconciler: CopyReconciler::new(how.compares, how.deleted_topics.clone()),
            how,
            flow_state,
            progress,
            translator: OffsetTranslator::default(),
        };
        loop {
            let running = work.insert(FlowTasks::start(&self.pair, flow_state).await?);
            let outcome = tokio::select! {
                error = running.failed() => return Err(error),
                never = Box::pin(self.tend_settings(flow_state)) => match never {},
                diverged = Box::pin(self.wait_for_divergence(flow_state)) => ClosingOutcome::Differs(diverged),
                outcome = Box::pin(run.close_source()) => outcome?,
            };
            if let Some(work) = work.take() {
                work.stop().await;
            }
            match outcome {
                ClosingOutcome::Closed(idle) => return Box::pin(run.finish(&idle)).await,
                ClosingOutcome::Differs(differences) => {
                    Box::pin(
                        run.reconciler
                            .recreate((&self.pair, flow_state), differences),
                    )
                    .await?;
                }
            }
        }
    }

    /// Returns the copies that cannot be continued, as soon as there are any and no moving group has members in the target.
    async fn wait_for_divergence(&self, flow_state: &FlowState) -> TopicsToRecopy {
        loop {
            sleep(POLL_INTERVAL).await;
            if !flow_state.diverged_topics().is_empty()
                && matches!(self.is_target_idle().await, Ok(true))
            {
                return flow_state.diverged_topics();
            }
        }
    }

    async fn is_target_idle(&self) -> Result<bool> {
        let groups = groups::read(&self.pair.source, &self.pair.rules.groups).await?;
        Ok(self
            .active_in_target(&self.moving_groups(groups))
            .await?
            .is_empty())
    }

    /// Keeps the offsets in the topics that move, and the groups that have any.
    pub(super) fn moving_groups(&self, groups: Vec<GroupWithOffsets>) -> Vec<GroupWithOffsets> {
        groups::with_offsets_in(groups, |partition| {
            topics::is_chosen(&self.pair, &partition.topic)
        })
    }

    /// Those of these groups that have members in the target, where a coordinator then rejects the cut-over's offsets.
    pub(super) async fn active_in_target(
        &self,
        groups: &[GroupWithOffsets],
    ) -> Result<Vec<String>> {
        let listed = groups::list(&self.pair.target).await?.into_iter();
        let active = listed
            .filter(groups::has_members)
            .map(|group| group.group_id);
        let moves = |name: &String| {
            groups
                .binary_search_by(|group| group.name.cmp(name))
                .is_ok()
        };
        Ok(active.filter(moves).collect())
    }
}

impl CutOverRun<'_> {
    /// Brings the records and the offsets of the groups to the target, and closes the source if it is to be closed.
    async fn close_source(&mut self) -> Result<ClosingOutcome> {
        let migration = self.migration;
        // The first comparison runs beside the source's clients, so that a topic is copied again without downtime. Members
        // in the target must not lose their topic, though.
        let snapshot = self.wait_for_copies().await;
        let differences = self.reconcile(&snapshot).await?;
        if !differences.is_empty() && migration.is_target_idle().await? {
            return Ok(ClosingOutcome::Differs(differences));
        }
        let mut idle = self.wait_until_idle(self.how.quiet_for).await;
        let mut is_closed = false;
        loop {
            if !is_closed {
                self.preflight().await?;
            }
            let differences = self.reconcile(&idle.snapshot).await?;
            if !differences.is_empty() {
                return Ok(ClosingOutcome::Differs(differences));
            }
            if !is_closed {
                Box::pin(self.move_groups(&idle, true)).await?;
            }
            let warnings = Box::pin(self.move_groups(&idle, false)).await?;
            // The comparison may have taken long enough for a client to come back.
            let now = self.wait_until_idle(Duration::ZERO).await;
            if !idle.is_same_as(&now.snapshot, &now.groups) {
                // A topic that was created since is still open.
                is_closed = false;
                idle = self.wait_until_idle(self.how.quiet_for).await;
            } else if self.how.closes_source && !is_closed {
                idle = Box::pin(self.close_topics(&idle)).await?;
                is_closed = true;
            } else {
                warnings
                    .into_iter()
                    .for_each(|warning| self.flow_state.warn(warning));
                return Ok(ClosingOutcome::Closed(idle));
            }
        }
    }

    /// Runs the checks of the plan again: much may have changed while the cut-over waited.
    async fn preflight(&self) -> Result<()> {
        let plan = Box::pin(self.migration.plan(self.how.closes_source)).await?;
        let obstacles = plan.all_obstacles();
        if obstacles.is_empty() {
            return Ok(());
        }
        let list = obstacles.join("\n  ");
        Err(Error::State(format!(
            "the cut-over cannot close the source:\n  {list}"
        )))
    }

    async fn reconcile(&mut self, snapshot: &SourceSnapshot) -> Result<TopicsToRecopy> {
        let progress = self.progress;
        let report =
            |done_count, count| progress(MigrationProgress::Comparing { done_count, count });
        Box::pin(self.reconciler.reconcile(&self.hand_over, snapshot, report)).await
    }

    /// Returns the warnings.
    async fn move_groups(&mut self, idle: &IdleSource, is_check: bool) -> Result<Vec<String>> {
        let (pair, listed) = (&self.migration.pair, &idle.snapshot.listed);
        let mut all = CheckpointsByGroup::new();
        for group in &idle.groups {
            let checkpoints = self
                .translator
                .checkpoints(pair, self.flow_state, group)
                .await?;
            let existing = group
                .offsets
                .keys()
                .filter(|partition| idle.snapshot.has(partition));
            let name = &group.name;
            if checkpoints.len() < existing.count() {
                return Err(Error::State(format!(
                    "a topic of group {name} has just changed; run the cut-over again"
                )));
            }
            all.extend((!checkpoints.is_empty()).then(|| (name.clone(), checkpoints)));
        }
        let moving =
            self.hand_over
                .move_groups(&mut self.ledger, listed, (&idle.groups, all), is_check);
        Ok(moving.await?.warnings)
    }

    /// Returns when all topics are closed, and the records that came before that are copied.
    async fn close_topics(&self, idle: &IdleSource) -> Result<IdleSource> {
        (self.progress)(MigrationProgress::Waiting("the topics to close".to_owned()));
        self.hand_over
            .close(&topics::source_names(&idle.snapshot.listed))
            .await?;
        self.flow_state
            .notify("the source topics are closed to writes".to_owned());
        Ok(self.wait_until_idle(Duration::ZERO).await)
    }

    /// Applies the settings, quotas and ACLs. The flow is stopped, so it does not undo the settings.
    async fn finish(&self, idle: &IdleSource) -> Result<MigrationSummary> {
        let (migration, pair) = (self.migration, &self.migration.pair);
        let (snapshot, groups) = self.read_source().await?;
        let compared_count = self.reconciler.same_count(&snapshot);
        if !idle.is_same_as(&snapshot, &groups) || (self.how.compares && compared_count.is_none()) {
            let message =
                "the source was used during the cut-over; stop its clients, and run it again";
            return Err(Error::State(message.to_owned()));
        }
        let ends = snapshot.ends.iter().cloned().collect();
        Box::pin(self.hand_over.sync(&snapshot.listed, &ends)).await?;
        let quotas = access::source_quotas(pair).await?.unwrap_or_default();
        access::copy_quotas(&pair.target, &quotas, false).await?;
        // The ACLs may deny the last record. This one keeps a later migration from deleting topics that are in use.
        let names = topics::source_names(&snapshot.listed);
        migration.record_moved(&names, false).await?;
        if pair.rules.preserves_offsets {
            let outliving = Box::pin(copies::outliving(pair, &snapshot)).await?;
            self.hand_over.open(&snapshot.listed, outliving).await?;
        }
        let mut acl_count = 0;
        if migration.copies_acls {
            let (all, _unknown_count) = access::moving_acls(pair).await?;
            acls::create(&pair.target, &all).await?;
            acl_count = all.len();
        }
        match migration.record_moved(&names, true).await {
            Err(error) if acl_count > 0 && error.is_denied() => {
                self.flow_state.warn(format!(
                    "the migration is complete, but the copied ACLs do not allow this principal to \
                 record that: {error}"
                ));
            }
            recorded => recorded?,
        }
        Ok(MigrationSummary {
            topic_count: snapshot.listed.len(),
            partition_count: snapshot.ends.len(),
            compared_count,
            group_count: groups.len(),
            acl_count,
            quota_count: quotas.quotas.iter().count(),
            preserves_offsets: pair.rules.preserves_offsets,
            warnings: hidden_resources::warnings(pair).await,
        })
    }

    /// Fails if a group may be missing.
    async fn read_source(&self) -> Result<(SourceSnapshot, Vec<GroupWithOffsets>)> {
        let pair = &self.migration.pair;
        let groups = groups::read(&pair.source, &pair.rules.groups).await?;
        Ok((
            SourceSnapshot::take(pair).await?,
            self.migration.moving_groups(groups),
        ))
    }

    /// Waits until all is copied, or nearly all while producers are active.
    async fn wait_for_copies(&self) -> SourceSnapshot {
        let mut first_ends = None;
        loop {
            let taken = SourceSnapshot::take(&self.migration.pair).await;
            if let Some(snapshot) = self.flow_state.on_outcome(SUBJECT, taken) {
                let left_count = snapshot.left_count(self.flow_state);
                let is_written_to =
                    *first_ends.get_or_insert_with(|| snapshot.ends.clone()) != snapshot.ends;
                if left_count == 0
                    || (is_written_to
                        && left_count < BEHIND_MAX
                        && snapshot.is_resumed(self.flow_state))
                {
                    return snapshot;
                }
                (self.progress)(MigrationProgress::Copying { left_count });
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until all is copied, no group has members in either cluster, no transaction is open, and nothing has been
    /// written for a while.
    async fn wait_until_idle(&self, quiet_for: Duration) -> IdleSource {
        let (pair, flow_state) = (&self.migration.pair, self.flow_state);
        let (mut ends, mut since) = (Vec::new(), Instant::now());
        let mut written_to = None;
        loop {
            let read = async {
                let (snapshot, groups) = self.read_source().await?;
                let active = self.migration.active_in_target(&groups).await?;
                Ok((snapshot, groups, active))
            };
            if let Some((snapshot, groups, active)) =
                flow_state.on_outcome(SUBJECT, Box::pin(read).await)
            {
                if snapshot.ends != ends {
                    let mut both = snapshot.ends.iter().zip(&ends);
                    let changed = both.find(|(now, before)| now != before);
                    written_to = changed.map(|(now, _)| Arc::clone(&now.0.topic));
                    (ends, since) = (snapshot.ends.clone(), Instant::now());
                }
                if snapshot.open_transaction().is_some() {
                    let admitted = write_block::admit_markers(pair, &snapshot.listed).await;
                    flow_state.on_outcome("allowing an open transaction to end", admitted);
                }
                let (is_quiet, left_count) = (
                    since.elapsed() >= quiet_for,
                    snapshot.left_count(flow_state),
                );
                let producers = written_to
                    .as_ref()
                    .filter(|_| !is_quiet && left_count < BEHIND_MAX);
                (self.progress)(if let Some(topic) = producers {
                    MigrationProgress::Waiting(format!("the producers of {topic} to stop"))
                } else if left_count > 0 {
                    MigrationProgress::Copying { left_count }
                } else if let Some(group) = groups.iter().find(|group| group.has_members) {
                    MigrationProgress::Waiting(format!(
                        "the members of group {} to stop",
                        group.name
                    ))
                } else if let Some(name) = active.first() {
                    MigrationProgress::Waiting(format!(
                        "the members of group {name} in the target to stop"
                    ))
                } else if let Some(partition) = snapshot.open_transaction() {
                    MigrationProgress::Waiting(format!("a transaction in {partition} to end"))
                } else if !is_quiet {
                    MigrationProgress::Waiting("the source to stay idle".to_owned())
                } else {
                    return IdleSource { snapshot, groups };
                });
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}
