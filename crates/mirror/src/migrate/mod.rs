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
mod gate;
mod ledger;
mod offsets;
mod plan;
mod settings;
mod snapshot;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use client::{Client, IsolationLevel};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::board::Board;
use crate::flow::{Seat, Work};
use crate::journal::{self, Past};
use crate::settings::names::{Naming, Renamed};
use crate::settings::{Choice, OwnTopics, Patterns, Purpose, Rules};
use crate::{Error, Listener, Pair, Result, Side, topics};
pub use cut_over::{CutOver, Summary};
pub use gate::Reopened;
use ledger::MigrationLedger;
pub use plan::Plan;
use snapshot::SourceSnapshot;

const LOOK_EVERY: Duration = Duration::from_millis(500);
/// How often the flow lists the topics, and how often it syncs their settings.
const REFRESH_EVERY: Duration = Duration::from_secs(2);
const SYNC_CONFIGS_EVERY: Duration = Duration::from_secs(30);

/// Where a migration is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Progress {
    /// Records are copied.
    Copying {
        /// Offsets of the source that are not copied yet.
        left_count: i64,
    },
    /// The cut-over waits for this.
    Waiting(String),
    /// Both clusters are read.
    Comparing {
        /// Partitions that are compared.
        done_count: usize,
        /// All partitions.
        count: usize,
    },
}

/// The move of a cluster to another one.
#[derive(Clone, Debug)]
pub struct Migration {
    pair: Pair,
    copies_acls: bool,
}

/// The flow of a migration. It writes nothing to the source.
pub(crate) fn rules(source_alias: &str, topics: Choice, groups: Choice) -> Rules {
    Rules {
        purpose: Purpose::Migration,
        naming: Naming {
            renamed: Renamed::None,
            ..Naming::default()
        },
        topics,
        groups,
        configs_excluded: Patterns::default(),
        copies_defaults: false,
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

impl Migration {
    /// A move of these topics and groups. Without `copies_acls` the ACLs stay behind.
    #[must_use]
    pub fn new(
        source: Client,
        target: Client,
        (topics, groups): (Choice, Choice),
        copies_acls: bool,
    ) -> Self {
        // With the id in the alias, several clusters can move into one.
        let id = source.cluster().cluster_id.clone().unwrap_or_default();
        let id: String = id
            .chars()
            .filter(char::is_ascii_alphanumeric)
            .take(8)
            .collect();
        let alias = format!("kafka-{id}");
        let pair = Pair {
            rules: Arc::new(rules(&alias, topics, groups)),
            source: Side::new(&alias, source),
            target: Side::new("raudal", target),
        };
        Self { pair, copies_acls }
    }

    /// Copies until `stop`, or with a `cut_over` until the move is complete; then it returns what has moved. The plan must
    /// have no obstacles.
    ///
    /// # Errors
    /// The copying cannot begin, or the cut-over has failed. Running it again resumes it.
    pub async fn run(
        &self,
        cut_over: Option<CutOver>,
        (listener, progress): (Listener, &dyn Fn(Progress)),
        stop: &CancellationToken,
    ) -> Result<Option<Summary>> {
        let (target, own) = (&self.pair.target, &self.pair.rules.own_topics);
        journal::ensure(target, &own.positions, None, Past::Short).await?;
        let board = Arc::new(Board::new(listener));
        let mut seat = Seat::new(target, &own.group, &own.positions).await?;
        let mut work = None;
        let running = async {
            seat.take(&board).await?;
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
                settings::record(&self.pair).await?;
                if let Some(cut_over) = cut_over {
                    return Box::pin(self.cut_over(cut_over, &mut work, &board, progress)).await;
                }
                let started = work.insert(Work::start(&self.pair, &board).await?);
                tokio::select! {
                    error = started.failed() => Err(error),
                    never = Box::pin(self.tend_settings(&board)) => match never {},
                    never = self.follow(&board, progress) => match never {},
                }
            };
            let seated = async {
                match seat.lost().await {
                    // The copied ACLs may deny this principal its own topics. If that matters, `moving` fails, too.
                    Err(error) if access::is_denied(&error) => std::future::pending().await,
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
        seat.leave().await;
        outcome.transpose()
    }

    /// Takes the cut-over back: the source's topics take records again.
    ///
    /// # Errors
    /// A cluster cannot be reached, or refuses.
    pub async fn reopen(&self) -> Result<Reopened> {
        let (pair, ledger) = (&self.pair, MigrationLedger::read(&self.pair).await?);
        let target = Some((&pair.target, &ledger));
        let reopened = gate::open(&pair.source, target, &pair.rules.topics).await?;
        let (moved, lost) = self.moved(&ledger).await?;
        self.record_moved(&[moved, lost].concat(), false).await?;
        Ok(reopened)
    }

    /// Reports how much is left, for as long as it is polled.
    async fn follow(&self, board: &Board, progress: &dyn Fn(Progress)) -> Infallible {
        loop {
            // The flow reports what is wrong with a cluster.
            if let Ok(snapshot) = SourceSnapshot::take(&self.pair).await {
                let left_count = snapshot.left_count(board);
                progress(Progress::Copying { left_count });
            }
            sleep(LOOK_EVERY).await;
        }
    }

    /// Does the part of the settings that the flow does not do, for as long as it is polled.
    async fn tend_settings(&self, board: &Board) -> Infallible {
        let (pair, mut recorded_at) = (&self.pair, Instant::now());
        loop {
            sleep(REFRESH_EVERY).await;
            let Ok(listed) = topics::list(pair).await else {
                continue;
            };
            let tended = async {
                settings::admit_rejected(pair, board, &listed).await?;
                if recorded_at.elapsed() >= SYNC_CONFIGS_EVERY {
                    settings::record(pair).await?;
                    recorded_at = Instant::now();
                }
                Ok(())
            };
            board.on_outcome("topic configs", tended.await);
        }
    }

    /// The chosen topics whose cut-over is done, by name: those that the target has, and those that were deleted there since.
    async fn moved(&self, ledger: &MigrationLedger) -> Result<(Vec<String>, Vec<String>)> {
        let target = &self.pair.target;
        let there = target.client().all_topics().await.map_err(target.blame())?;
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

/// Opens the source's topics while the target cannot be asked, which knows their former limits.
///
/// # Errors
/// The source cannot be reached, or refuses.
pub async fn reopen_alone(source: Client, topics: &Choice) -> Result<Reopened> {
    gate::open(&Side::new("kafka", source), None, topics).await
}
