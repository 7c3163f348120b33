//! Moves a cluster that is in use: one flow in which everything keeps its name, and a cut-over that ends it.
//!
//! ```text
//! copy ─▶ caught up ─▶ clients stop ─▶ source closed ─▶ the rest ─▶ compared ─▶ offsets, settings, rules ─▶ done
//!  └──── may be interrupted at any point, and run again ─────────────────────────────────────────────────┘
//! ```

mod cut_over;
mod gate;
mod plan;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use client::{Client, IsolationLevel, OffsetSpec};
use serde_json::{Value, json};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use types::{Offset, TopicPartition};

use crate::board::Board;
use crate::flow::{Seat, Work};
use crate::formats::Position;
use crate::journal::{self, Past, Pen};
use crate::pair::partitions_of;
use crate::records::Item;
use crate::settings::names::{Naming, Renamed};
use crate::settings::{Choice, OwnTopics, Patterns, Purpose, Rules};
use crate::topics::{self, Listed};
use crate::{Error, Listener, Pair, Result, Side};
pub use cut_over::{CutOver, Summary};
pub use gate::Reopened;
pub use plan::Plan;

/// The topic of positions says under this name which topics have moved. Kafka Connect would take it for a connector that
/// it does not run.
const MOVED: &str = "RaudalMigration";
const LOOK_EVERY: Duration = Duration::from_millis(500);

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
        refresh_topics: Some(Duration::from_secs(2)),
        sync_configs: Some(Duration::from_secs(30)),
        sync_acls: None,
        emit_heartbeats: None,
        emit_checkpoints: None,
        sync_group_offsets: None,
    }
}

impl Migration {
    /// A move of these topics and groups. Without `copies_acls` the rules of access stay behind.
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
    /// The copying cannot begin, or the cut-over has failed. Running it again goes on from there.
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
            if let Some(topic) = self.moved().await?.first() {
                return Err(Error::State(format!("{topic} has moved already")));
            }
            let moving = async {
                let started = work.insert(Work::start(&self.pair, &board).await?);
                let Some(cut_over) = cut_over else {
                    return Err(tokio::select! {
                        error = started.failed() => error,
                        never = self.follow(&board, progress) => match never {},
                    });
                };
                Box::pin(self.cut_over(cut_over, &mut work, &board, progress)).await
            };
            tokio::select! {
                moved = moving => moved,
                lost = seat.lost() => Err(lost.err().unwrap_or_else(|| {
                    Error::State(format!("this process has lost its place in group {}", own.group))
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
        let pair = &self.pair;
        let reopened = gate::open(&pair.source, Some(&pair.target), &pair.rules.topics).await?;
        self.note_moved(&self.moved().await?, false).await?;
        Ok(reopened)
    }

    /// Tells how much is left, for as long as it is polled.
    async fn follow(&self, board: &Board, progress: &dyn Fn(Progress)) -> std::convert::Infallible {
        loop {
            // The flow tells what is wrong with a cluster.
            if let Ok(look) = self.look(board).await {
                progress(Progress::Copying {
                    left_count: look.left_count,
                });
            }
            sleep(LOOK_EVERY).await;
        }
    }

    async fn look(&self, board: &Board) -> Result<Look> {
        let listed = topics::list(&self.pair).await?;
        let partitions: Vec<_> = listed
            .iter()
            .flat_map(|it| partitions_of(&it.source))
            .collect();
        let ends = async |isolation_level| {
            let found = self
                .pair
                .source
                .offsets(&partitions, OffsetSpec::Latest, isolation_level);
            let found = found.await?.into_iter().map(|(key, end)| Ok((key, end?)));
            found.collect::<Result<Vec<_>>>()
        };
        let stable = ends(IsolationLevel::ReadCommitted).await?;
        let ends = ends(IsolationLevel::ReadUncommitted).await?;
        let mut both = stable.iter().zip(&ends);
        let open = both
            .find(|(stable, end)| stable.1 < end.1)
            .map(|(it, _)| it.0.clone());
        // A partition counts as one offset at least until it has been compared with its copy.
        let left = stable
            .iter()
            .map(|(partition, end)| match board.copied_end(partition) {
                Some(copied_end) => (end - copied_end).max(0),
                None => {
                    let stored = board.track(partition, |it| {
                        it.position.as_ref().map(Position::copied_end)
                    });
                    (end - stored.unwrap_or(0)).max(1)
                }
            });
        Ok(Look {
            left_count: left.sum(),
            open,
            ends,
            listed,
        })
    }

    /// The chosen topics whose cut-over is done, by name.
    async fn moved(&self) -> Result<Vec<String>> {
        let mut moved = BTreeSet::new();
        let see = |item: Item| {
            let key = item
                .record
                .key
                .and_then(|key| serde_json::from_slice::<Value>(&key).ok());
            let key = key.filter(|key| key[0] == MOVED);
            let value = item
                .record
                .value
                .and_then(|it| serde_json::from_slice::<Value>(&it).ok());
            if let Some(topic) = key.as_ref().and_then(|key| key[1]["topic"].as_str()) {
                match value.is_some_and(|value| value["moved"] == true) {
                    true => moved.insert(topic.to_owned()),
                    false => moved.remove(topic),
                };
            }
        };
        journal::read(
            &self.pair.target,
            &self.pair.rules.own_topics.positions,
            see,
        )
        .await?;
        Ok(moved
            .into_iter()
            .filter(|it| topics::is_chosen(&self.pair, it))
            .collect())
    }

    async fn note_moved(&self, topics: &[String], has_moved: bool) -> Result<()> {
        let entry = |topic| {
            let (key, value) = (
                json!([MOVED, {"topic": topic}]),
                json!({"moved": has_moved}),
            );
            (key.to_string().into(), value.to_string().into())
        };
        let pen = Pen::new(&self.pair.target, &self.pair.rules.own_topics.positions)?;
        pen.write(topics.iter().map(entry).collect()).await
    }
}

/// Opens the source's topics while the target cannot be asked, which knows their former limits.
///
/// # Errors
/// The source cannot be reached, or refuses.
pub async fn reopen_alone(source: Client, topics: &Choice) -> Result<Reopened> {
    gate::open(&Side::new("kafka", source), None, topics).await
}

/// The source at one moment.
struct Look {
    listed: Vec<Listed>,
    /// The high watermark of each partition.
    ends: Vec<(TopicPartition, Offset)>,
    /// A partition with an open transaction.
    open: Option<TopicPartition>,
    left_count: i64,
}
