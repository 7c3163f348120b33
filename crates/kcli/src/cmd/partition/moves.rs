//! Carries out moves: checks that the plan still holds, sets throttles, starts the moves, waits until each partition
//! has arrived, and removes the throttles.

use std::collections::BTreeMap;
use std::io::IsTerminal as _;
use std::time::Duration;

use client::Admin;
use client::admin::Reassignment;
use indicatif::{ProgressBar, ProgressStyle};
use inspect::reassignments::{self, ReplicaSizes};
use tokio::time::Instant;
use types::TopicPartition;

use super::list::text;
use super::placement::{PlacementSnapshot, arrived, replicas};
use super::plan::{LocalPlan, PlannedReassignment};
use super::throttle::ReassignmentThrottle;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::items::ItemResult;
use crate::output::{RowFields, TableCell, TableColumn, fact};

const LOOK_EVERY: Duration = Duration::from_millis(200);
/// How long a broker may take to show the final replicas of a partition after its move.
const SHOWN_WITHIN: Duration = Duration::from_secs(5);
/// The interval for measuring sizes on disk, which costs more than listing moves.
const MEASURE_EVERY: Duration = Duration::from_secs(1);

/// Options for carrying out moves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MoveOptions {
    /// The bytes per second that each broker may copy.
    pub(crate) throttle: Option<u64>,
    /// Whether to wait until all moves are done.
    pub(crate) is_waiting: bool,
    /// Whether to replace moves of the same partitions that are already under way.
    pub(crate) replaces_moves: bool,
    /// Whether the operator chose or excluded brokers, so that the balancer must not undo the moves.
    pub(crate) pins: bool,
}

/// The fields of a planned move.
pub(crate) fn plan<'a>() -> RowFields<'a, PlannedReassignment> {
    RowFields::new(|change: &PlannedReassignment| text(&change.partition))
        .json_only("topic", |change| fact(&*change.partition.topic))
        .json_only("partition", |change| fact(change.partition.partition))
        .column_only(TableColumn::new("PARTITION"), |change| {
            TableCell::from(text(&change.partition))
        })
        .text("NOW", "from", |change| fact(&change.from))
        .text("THEN", "to", |change| fact(&change.to))
        .text("COPIED TO", "adding", |change| fact(change.adding()))
        .json_only("removing", |change| fact(change.removing()))
}

/// The fields of [`plan`], followed by the planner's explanation.
pub(crate) fn explained(local: &LocalPlan) -> RowFields<'_, PlannedReassignment> {
    let step = |change: &PlannedReassignment| local.steps.get(&change.partition);
    plan()
        .number("SIZE", "bytes", move |change| {
            let bytes = step(change).and_then(|step| step.bytes.try_into().ok());
            fact(bytes).shown(TableCell::bytes(bytes))
        })
        .wide("GOAL", "goal", move |change| {
            fact(step(change).map(|step| step.goal))
        })
        .text("REASON", "reason", move |change| {
            fact(step(change).map(|step| &step.reason))
        })
}

/// Carries out moves, and returns the result of each. Partitions that have changed since the plan was made are not
/// moved, and fail.
///
/// # Errors
/// No move could be started, or waiting was interrupted or timed out. Moves that were accepted go on in the cluster.
pub(crate) async fn carry_out(
    context: &CommandContext,
    admin: &Admin,
    changes: &[PlannedReassignment],
    manner: MoveOptions,
) -> Result<Vec<ItemResult>> {
    let mut failed: BTreeMap<TopicPartition, CommandFailure> = BTreeMap::new();
    let now = PlacementSnapshot::snapshot(admin).await?;
    if !manner.replaces_moves {
        let outdated = changes.iter().filter_map(|change| {
            let failure = CommandFailure::failed(now.check(change).err()?)
                .hint("run the command again to make a new plan");
            Some((change.partition.clone(), failure))
        });
        failed.extend(outdated);
    }
    let open = open(changes, &failed);
    warn_about_leaderless(context, &now, &open);
    let throttle = match manner.throttle {
        Some(rate) if !open.is_empty() => {
            Some(ReassignmentThrottle::set(admin, &open, rate).await?)
        }
        _ => None,
    };
    let mut left = Vec::new();
    match order(admin, &open, manner).await {
        Ok(refused) => failed.extend(refused),
        Err(failure) => {
            if let Some(throttle) = throttle {
                left = throttle.clear(admin).await;
            }
            let failure = match left.is_empty() {
                true => failure,
                false => failure.hint(
                    "the replication throttle is still set; remove it with `kcli partition \
                     unthrottle`",
                ),
            };
            // A request without an answer may have been accepted, and one of two requests may have been answered.
            return Err(failure
                .hint("some reassignments may have started anyway: see `kcli partition status`"));
        }
    }
    if manner.is_waiting {
        let accepted = self::open(changes, &failed);
        let watched = Watch::new(context, admin, &accepted).await.run().await;
        let strayed = watched.map_err(|failure| left_alone(failure, throttle.as_ref()))?;
        if let Some(mut throttle) = throttle {
            throttle.was_cancelled = !strayed.is_empty();
            left = throttle.clear(admin).await;
        }
        failed.extend(strayed);
    } else if let Some(throttle) = &throttle {
        // Moves that go on without kcli keep their throttle.
        for line in throttle_stays(throttle) {
            context.remark(&format!("note: {line}"));
        }
    }
    let done = if manner.is_waiting { "moved" } else { "moving" };
    let items = changes.iter().map(|change| {
        let name = text(&change.partition);
        match failed.remove(&change.partition) {
            Some(failure) => ItemResult::failed(name, failure),
            None => ItemResult::done(name, done)
                .with("FROM", ids(&change.from))
                .with("TO", ids(&change.to)),
        }
    });
    let mut items: Vec<_> = items.collect();
    items.extend(left.into_iter().map(|(name, failure)| {
        let failure = failure.hint(
            "the replication throttle is still set; remove it with `kcli partition unthrottle`",
        );
        ItemResult::failed(name, failure)
    }));
    Ok(items)
}

/// Warns about partitions without a leader: their replicas cannot be copied, so the moves may never end.
fn warn_about_leaderless(
    context: &CommandContext,
    now: &PlacementSnapshot,
    changes: &[&PlannedReassignment],
) {
    let waits = |change: &&&PlannedReassignment| {
        !change.adding().is_empty() && now.is_leaderless(&change.partition)
    };
    let waiting: Vec<_> = changes.iter().filter(waits).collect();
    if let Some(first) = waiting.first() {
        context.remark(&format!(
            "note: {} of these partitions have no leader, for example {}; their reassignment \
             waits until they have one",
            waiting.len(),
            text(&first.partition)
        ));
    }
}

/// The changes that have not failed.
fn open<'a>(
    changes: &'a [PlannedReassignment],
    failed: &BTreeMap<TopicPartition, CommandFailure>,
) -> Vec<&'a PlannedReassignment> {
    let is_open = |change: &&PlannedReassignment| !failed.contains_key(&change.partition);
    changes.iter().filter(is_open).collect()
}

/// Starts the moves. Returns those that were refused.
async fn order(
    admin: &Admin,
    changes: &[&PlannedReassignment],
    options: MoveOptions,
) -> Result<Vec<(TopicPartition, CommandFailure)>> {
    let results = if options.pins {
        reassignments::start(admin, changes).await?
    } else {
        reassignments::start_planned(admin, changes).await?
    };
    Ok(results
        .into_iter()
        .filter_map(|(partition, result)| Some((partition, CommandFailure::from(result.err()?))))
        .collect())
}

/// Ids as JSON.
fn ids(ids: &[i32]) -> serde_json::Value {
    ids.into()
}

fn left_alone(failure: CommandFailure, throttle: Option<&ReassignmentThrottle>) -> CommandFailure {
    let failure = failure.hint(
        "the reassignments continue: see `kcli partition status`, or run `kcli partition cancel \
         --all`",
    );
    let lines = throttle.into_iter().flat_map(throttle_stays);
    lines.fold(failure, CommandFailure::hint)
}

/// How to remove a throttle after the moves.
fn throttle_stays(throttle: &ReassignmentThrottle) -> Vec<String> {
    let mut lines = vec![
        "the replication throttle is still set; run `kcli partition unthrottle` when they are \
         complete"
            .to_owned(),
    ];
    let others = throttle.to_be_restored().into_iter();
    lines.extend(others.map(|order| {
        format!("that also removes the throttle that was set before; to restore it: {order}")
    }));
    lines
}

struct Watch<'a> {
    context: &'a CommandContext,
    admin: &'a Admin,
    open: BTreeMap<TopicPartition, &'a PlannedReassignment>,
    /// Partitions that are no longer moving but not where they were sent, with the time when this was first seen.
    strayed_since: BTreeMap<TopicPartition, Instant>,
    total_count: usize,
    /// Replicas to copy, by partition and broker, with their sizes.
    adding: BTreeMap<(TopicPartition, i32), i64>,
    bar: Option<ProgressBar>,
    until: Option<Instant>,
}

impl<'a> Watch<'a> {
    async fn new(
        context: &'a CommandContext,
        admin: &'a Admin,
        accepted: &[&'a PlannedReassignment],
    ) -> Self {
        let sizes =
            ReplicaSizes::measure(admin, accepted.iter().flat_map(|c| c.from.iter().copied()))
                .await;
        let mut adding = BTreeMap::new();
        for change in accepted {
            let size = sizes.largest(&change.partition, &change.from).unwrap_or(0);
            let pairs = change.adding().into_iter();
            adding.extend(pairs.map(|id| ((change.partition.clone(), id), size)));
        }
        let is_shown = std::io::stderr().is_terminal() && !context.is_quiet;
        Self {
            context,
            admin,
            open: accepted
                .iter()
                .map(|change| (change.partition.clone(), *change))
                .collect(),
            strayed_since: BTreeMap::new(),
            total_count: accepted.len(),
            bar: is_shown.then(|| bar(adding.values().sum())),
            adding,
            until: context
                .timeout_given
                .map(|allowed| Instant::now() + allowed),
        }
    }

    /// Waits until no partition is moving. Returns the partitions that are not where they were sent.
    async fn run(mut self) -> Result<Vec<(TopicPartition, CommandFailure)>> {
        let mut strayed = Vec::new();
        let mut measure_at = Instant::now() + MEASURE_EVERY;
        while !self.open.is_empty() {
            let moving = self.admin.list_reassignments(None).await?;
            strayed.extend(self.close_finished(&moving).await?);
            if self.open.is_empty() {
                break;
            }
            if Instant::now() >= measure_at {
                measure_at = Instant::now() + MEASURE_EVERY;
                self.measure().await;
            }
            if self.until.is_some_and(|until| Instant::now() >= until) {
                let message = still_moving(self.open.len(), self.total_count);
                return Err(CommandFailure::new(ExitReason::Unreachable, message));
            }
            tokio::select! {
                () = tokio::time::sleep(LOOK_EVERY) => {}
                () = self.context.interrupt.cancelled() => {
                    let message = format!("interrupted: {}", still_moving(self.open.len(), self.total_count));
                    return Err(CommandFailure::new(ExitReason::Interrupted, message));
                }
            }
        }
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
        Ok(strayed)
    }

    /// A partition that is no longer moving has arrived, or its move was cancelled. Its replicas tell which.
    async fn close_finished(
        &mut self,
        moving: &[Reassignment],
    ) -> Result<Vec<(TopicPartition, CommandFailure)>> {
        let is_moving =
            |partition: &TopicPartition| moving.iter().any(|m| m.partition == *partition);
        let (still, ended): (Vec<_>, Vec<_>) = self.open.keys().cloned().partition(is_moving);
        for partition in &still {
            self.strayed_since.remove(partition);
        }
        let mut strayed = Vec::new();
        if ended.is_empty() {
            return Ok(strayed);
        }
        let cluster = self.admin.client().all_topics().await?;
        for partition in ended {
            let arrived = match self.open.get(&partition) {
                Some(change) => arrived(change, replicas(&cluster, &partition)),
                None => continue,
            };
            let since = self.strayed_since.entry(partition.clone());
            let since = *since.or_insert_with(Instant::now);
            // The broker's metadata may be a moment old.
            if arrived.is_err() && since.elapsed() < SHOWN_WITHIN {
                continue;
            }
            self.open.remove(&partition);
            let is = if arrived.is_ok() { "is" } else { "is NOT" };
            let count = self.total_count - self.open.len();
            let line = format!(
                "{} {is} reassigned ({count} of {})",
                text(&partition),
                self.total_count
            );
            match &self.bar {
                Some(bar) => bar.set_message(line),
                None if self.total_count > 1 => self.context.remark(&line),
                None => {}
            }
            let failure = arrived.err().map(CommandFailure::failed);
            strayed.extend(failure.map(|failure| (partition, failure)));
        }
        Ok(strayed)
    }

    /// Updates the progress from the sizes of the new replicas on disk.
    async fn measure(&self) {
        let Some(bar) = &self.bar else { return };
        let sizes = ReplicaSizes::measure(self.admin, self.adding.keys().map(|(_, id)| *id)).await;
        let copied = self.adding.iter().map(|((partition, id), total)| {
            let is_done = !self.open.contains_key(partition);
            if is_done {
                *total
            } else {
                sizes.get(partition, *id).unwrap_or(0).min(*total)
            }
        });
        bar.set_position(u64::try_from(copied.sum::<i64>()).unwrap_or(0));
    }
}

fn still_moving(open_count: usize, total_count: usize) -> String {
    match total_count {
        1 => "the reassignment is still in progress".to_owned(),
        _ => format!(
            "{open_count} of {total_count} partitions {} still being reassigned",
            if open_count == 1 { "is" } else { "are" }
        ),
    }
}

fn bar(total_bytes: i64) -> ProgressBar {
    let bar = ProgressBar::new(u64::try_from(total_bytes).unwrap_or(0));
    let style = ProgressStyle::with_template(
        "{bar:30} {binary_bytes}/{binary_total_bytes} {binary_bytes_per_sec} {msg}",
    );
    if let Ok(style) = style {
        bar.set_style(style);
    }
    bar
}
