//! Moves a cluster that is in use: one flow in which everything keeps its name, and a cut-over that ends it.
//!
//! ```text
//! preflight ─▶ copy ─▶ trim, compare ─▶ clients stop ─▶ preflight, trim, compare, offsets ─▶ source closed ─┐
//!                ▲            │                                                                             │
//!                └─ differs ◀─┘     done ◀─ settings, quotas, ACLs ◀─ the same for what has changed since ◀─┘
//! ```
//!
//! A run may be interrupted at any point, and the next one resumes it.

mod access;
mod copies;
mod cut_over;
mod plan;
mod plugins;
mod snapshot;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use client::{Client, IsolationLevel};
use security::acl::Operation;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::flow::{FlowTasks, LeaderElection};
use crate::flow_state::FlowState;
use crate::hand_over::ledger::{self, MigrationLedger};
pub use crate::hand_over::write_block::ReopenedTopics;
use crate::hand_over::{settings, write_block};
use crate::journal::{self, HistoryRetention};
use crate::settings::names::{RenamedTopics, ReplicationPolicy};
use crate::settings::{FlowPolicy, FlowPurpose, NameFilter, NamePatterns, OwnTopics};
use crate::{AliasedCluster, ClusterPair, Error, FlowNoticeListener, Result, mirror_topic, topics};
pub use cut_over::{CutOver, MigrationSummary};
pub use plan::MigrationPlan;
use snapshot::SourceSnapshot;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How often the flow lists the topics, and how often it syncs their settings.
const REFRESH_EVERY: Duration = Duration::from_secs(2);
const SYNC_CONFIGS_EVERY: Duration = Duration::from_secs(30);

/// The current stage of a migration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MigrationProgress {
    /// Records are copied.
    Copying {
        /// Offsets of the source that are not copied yet.
        left_count: i64,
    },
    /// The cut-over is waiting, for the given reason.
    Waiting(String),
    /// The logs of both clusters are being compared.
    Comparing {
        /// The number of partitions compared so far.
        done_count: usize,
        /// The total number of partitions.
        count: usize,
    },
}

/// The move of a cluster to another one.
#[derive(Clone, Debug)]
pub struct ClusterMigration {
    pair: ClusterPair,
    copies_acls: bool,
}

/// The flow of a migration. It writes nothing to the source.
pub(crate) fn rules(source_alias: &str, topics: NameFilter, groups: NameFilter) -> FlowPolicy {
    FlowPolicy {
        purpose: FlowPurpose::Migration,
        preserves_offsets: false,
        naming: ReplicationPolicy {
            renamed: RenamedTopics::None,
            ..ReplicationPolicy::default()
        },
        topics,
        groups,
        configs_excluded: NamePatterns::default(),
        defaults: crate::settings::TopicDefaultsOrigin::Target,
        copies_heartbeats: false,
        isolation_level: IsolationLevel::ReadCommitted,
        replication_factor: None,
        own_topics: OwnTopics {
            are_syncs_in_target: true,
            ..OwnTopics::of(source_alias)
        },
        refresh_topics: Some(REFRESH_EVERY),
        sync_configs: Some(SYNC_CONFIGS_EVERY),
        sync_acls: None,
        emit_heartbeats: None,
        emit_checkpoints: None,
        sync_group_offsets: None,
    }
}

impl ClusterMigration {
    /// A move of these topics and groups. Without `copies_acls` the ACLs stay behind. It preserves offsets if the target
    /// supports that, unless it has begun with translated offsets.
    ///
    /// # Errors
    /// A cluster cannot be queried.
    pub async fn open(
        source: Client,
        target: Client,
        (topics, groups): (NameFilter, NameFilter),
        copies_acls: bool,
    ) -> Result<Self> {
        // With the id in the alias, several clusters can move into one.
        let id = source.cluster().cluster_id.clone().unwrap_or_default();
        let id: String = id
            .chars()
            .filter(char::is_ascii_alphanumeric)
            .take(8)
            .collect();
        let alias = format!("kafka-{id}");
        let mut pair = ClusterPair {
            rules: Arc::new(rules(&alias, topics, groups)),
            source: AliasedCluster::new(&alias, source),
            target: AliasedCluster::new("raudal", target),
            promotions: Arc::default(),
        };
        if Box::pin(can_preserve_offsets(&pair)).await? {
            let rules = Arc::make_mut(&mut pair.rules);
            (rules.preserves_offsets, rules.own_topics.has_syncs) = (true, false);
        }
        Ok(Self { pair, copies_acls })
    }

    /// Copies until `stop`, or with a `cut_over` until the move is complete; then it returns what has moved. The plan must
    /// have no obstacles.
    ///
    /// # Errors
    /// The copying cannot begin, or the cut-over has failed. Running it again resumes it.
    pub async fn run(
        &self,
        cut_over: Option<CutOver>,
        (listener, progress): (FlowNoticeListener, &dyn Fn(MigrationProgress)),
        stop: &CancellationToken,
    ) -> Result<Option<MigrationSummary>> {
        let (target, own) = (&self.pair.target, &self.pair.rules.own_topics);
        journal::ensure(target, &own.positions, None, HistoryRetention::Short).await?;
        let flow_state = Arc::new(FlowState::new(listener));
        let mut election = LeaderElection::new(target, &own.group, &own.positions).await?;
        let mut work = None;
        let running = async {
            election.take(&flow_state).await?;
            // The process that this one has waited for may have finished the move.
            let ledger = MigrationLedger::claim(&self.pair).await?;
            let (moved, lost) = self.moved(&ledger).await?;
            if let Some(topic) = moved.first() {
                return Err(Error::State(format!("{topic} has already been migrated")));
            }
            self.record_moved(&lost, false).await?;
            for empty in ledger.recreating.values() {
                copies::create_again(&self.pair, empty).await?;
            }
            let moving = async {
                Box::pin(copies::adopt(&self.pair)).await?;
                settings::record(&self.pair).await?;
                if let Some(cut_over) = cut_over {
                    return Box::pin(self.cut_over(cut_over, &mut work, &flow_state, progress))
                        .await;
                }
                let started = work.insert(FlowTasks::start(&self.pair, &flow_state).await?);
                tokio::select! {
                    error = started.failed() => Err(error),
                    never = Box::pin(self.tend_settings(&flow_state)) => match never {},
                    never = self.follow(&flow_state, progress) => match never {},
                }
            };
            let seated = async {
                match election.lost().await {
                    // The copied ACLs may deny this principal its own topics. If that matters, `moving` fails, too.
                    Err(error) if error.is_denied() => std::future::pending().await,
                    lost => lost,
                }
            };
            tokio::select! {
                moved = moving => moved,
                lost = seated => Err(lost.err().unwrap_or_else(|| {
                    Error::State(format!("this process is no longer in group {}", own.group))
                })),
            }
        };
        let outcome = stop.run_until_cancelled(Box::pin(running)).await;
        if let Some(work) = work {
            work.stop().await;
        }
        election.leave().await;
        outcome.transpose()
    }

    /// Takes the cut-over back: the source's topics take records again.
    ///
    /// # Errors
    /// A cluster cannot be reached, or refuses.
    pub async fn reopen(&self) -> Result<ReopenedTopics> {
        let (pair, ledger) = (&self.pair, MigrationLedger::read(&self.pair).await?);
        let target = Some((&pair.target, &ledger));
        let reopened = write_block::open(&pair.source, target, &pair.rules.topics).await?;
        let (moved, lost) = self.moved(&ledger).await?;
        self.record_moved(&[moved, lost].concat(), false).await?;
        Ok(reopened)
    }

    /// Reports how much is left, for as long as it is polled.
    async fn follow(
        &self,
        flow_state: &FlowState,
        progress: &dyn Fn(MigrationProgress),
    ) -> Infallible {
        loop {
            // The flow reports what is wrong with a cluster.
            if let Ok(snapshot) = SourceSnapshot::take(&self.pair).await {
                let left_count = snapshot.left_count(flow_state);
                progress(MigrationProgress::Copying { left_count });
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Does the part of the settings that the flow does not do, for as long as it is polled.
    async fn tend_settings(&self, flow_state: &FlowState) -> Infallible {
        let (pair, mut recorded_at) = (&self.pair, Instant::now());
        loop {
            sleep(REFRESH_EVERY).await;
            let Ok(listed) = topics::list(pair).await else {
                continue;
            };
            let tended = async {
                settings::admit_rejected(pair, flow_state, &listed).await?;
                if recorded_at.elapsed() >= SYNC_CONFIGS_EVERY {
                    settings::record(pair).await?;
                    recorded_at = Instant::now();
                }
                Ok(())
            };
            flow_state.on_outcome("topic configs", tended.await);
        }
    }

    /// The chosen topics whose cut-over is done, by name: those that the target has, and those that were deleted there since.
    async fn moved(&self, ledger: &MigrationLedger) -> Result<(Vec<String>, Vec<String>)> {
        let target = &self.pair.target;
        let there = target.all_topics().await?;
        let moved = ledger.moved.iter();
        let moved =
            moved.filter(|(name, has_moved)| **has_moved && topics::is_chosen(&self.pair, name));
        let names = moved.map(|(name, _)| name.clone());
        Ok(names.partition(|name| there.topics.contains_key(name.as_str())))
    }

    async fn record_moved(&self, topics: &[String], has_moved: bool) -> Result<()> {
        let entries = topics.iter().map(|topic| ledger::moved(topic, has_moved));
        ledger::write(&self.pair, entries.collect()).await
    }
}

/// A migration stays in the mode in which it has begun. Without `Alter`, which `MirrorAppend` needs, a new one translates.
async fn can_preserve_offsets(pair: &ClusterPair) -> Result<bool> {
    if !mirror_topic::is_supported(&pair.target).await? {
        return Ok(false);
    }
    let positions = match journal::positions(&pair.target, &pair.source.alias, &pair.rules).await {
        // The plan names the missing permission.
        Err(error) if error.is_denied() => BTreeMap::new(),
        positions => positions?,
    };
    if let Some(position) = positions.values().find(|it| it.target_end.is_some()) {
        return Ok(position.preserves_offsets);
    }
    let names = topics::remote_names(&topics::list(pair).await?);
    let missing = access::missing_on_topics(&pair.target, &names, &[Operation::Alter]).await?;
    Ok(missing.is_empty())
}

/// Opens the source's topics while the target cannot be asked, which knows their former limits.
///
/// # Errors
/// The source cannot be reached, or refuses.
pub async fn reopen_alone(source: Client, topics: &NameFilter) -> Result<ReopenedTopics> {
    write_block::open(&AliasedCluster::new("kafka", source), None, topics).await
}
