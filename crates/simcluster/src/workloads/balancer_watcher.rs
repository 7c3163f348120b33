//! Follows the committed metadata log, and checks each step of the balancer without the planner's code.
//!
//! The balancer plans on an older image than the one that the controller decides on. The controller's rules are checked
//! against the latter. The planner's rules must hold for one of the recent images in which the partition was the same.
//! The log has no disk usage, so a step whose reason is a disk needs no other justification.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use balance::settings::{BalanceMode, BalanceSettings};
use config::Properties;
use metadata::{
    Kind, MetadataImage, MetadataRecord, PartitionRegistration, replay, replay_more, v1,
};
use rpc::ControllerClient;
use rpc::client::{ClientConfig, ControllerEndpoint, MetadataTail, TailEvent};
use rpc::transport::PeerConnector;
use tokio::sync::watch;
use tokio::task::JoinSet;
use types::{Clock as _, NodeId, PartitionEpoch, PartitionIndex, SystemClock, TopicId};

use crate::cluster::{CONTROLLER_PORT, MOVED_CONTROLLER_PORT, SimCluster};
use crate::topic::TrackedTopic;
use crate::violation::{report, within};

const INVARIANT: &str = "balancer";
/// No proposal is decided later than this after its image was replaced. It is longer than any fault.
const PLAN_AGE_MAX: Duration = Duration::from_secs(20);
/// The time in a `Cause` is trusted only if it is this recent, because a controller's clock may have jumped.
const CAUSE_AGE_MAX_MS: u64 = 250;
const COOLDOWN_INTERVALS: u32 = 360;

/// Reports the violation `balancer` until it is dropped.
#[derive(Debug)]
pub(crate) struct BalancerWatcher {
    checked: watch::Receiver<MetadataImage>,
    _task: JoinSet<()>,
}

impl BalancerWatcher {
    /// `large_topics` have enough data for their moves to take slots.
    pub(crate) fn start(cluster: &SimCluster, large_topics: &[TrackedTopic]) -> Self {
        let endpoints = cluster.controller_ids.iter().flat_map(|&id| {
            let host = cluster.node(id).host.address();
            [CONTROLLER_PORT, MOVED_CONTROLLER_PORT].map(|port| ControllerEndpoint {
                node_id: None,
                connector: PeerConnector::tcp(format!("{host}:{port}")),
            })
        });
        let client = ControllerClient::new(endpoints.collect(), ClientConfig::default());
        let checker = StepChecker {
            file: cluster.nodes[0].properties.borrow().clone(),
            large_topics: large_topics
                .iter()
                .map(|topic| topic.name.clone())
                .collect(),
            ..StepChecker::default()
        };
        let ((sender, checked), mut task) =
            (watch::channel(MetadataImage::empty()), JoinSet::new());
        task.spawn(async move {
            if let Err(error) = checker.run(client.tail(0, NodeId::NONE), &sender).await {
                report(INVARIANT, format_args!("{error:#}"));
            }
        });
        Self {
            checked,
            _task: task,
        }
    }

    /// Waits for an image that reaches the goal, for at most a minute. All steps before it have been checked.
    pub(crate) async fn wait_until(
        &self,
        goal: &str,
        is_reached: impl Fn(&MetadataImage) -> bool,
    ) -> MetadataImage {
        within(INVARIANT, 60, async || {
            let image = self.checked.borrow().clone();
            ensure!(is_reached(&image), "still waiting until {goal}");
            Ok(image)
        })
        .await
    }
}

/// The watcher may lag, so it knows only bounds for the time of an entry: `earliest`, and when it has read the entry.
#[derive(Default)]
struct StepChecker {
    file: Properties,
    large_topics: BTreeSet<String>,
    /// The newest entry was not decided before this time.
    earliest: Duration,
    /// Oldest first.
    images: VecDeque<CommittedImage>,
    /// The latest step of each partition, unless it has cancelled or redirected a move.
    steps: BTreeMap<(TopicId, PartitionIndex), CommittedStep>,
}

struct CommittedImage {
    image: MetadataImage,
    /// The watcher has missed the images before it.
    is_snapshot: bool,
    /// The earliest time since which each broker may have been down.
    down_since: BTreeMap<NodeId, Duration>,
    /// When the next entry was read.
    replaced_at: Duration,
}

struct CommittedStep {
    partition_epoch: PartitionEpoch,
    controller_epoch: Option<i32>,
    earliest: Duration,
}

/// What one decision has done to a partition.
struct PartitionChange<'a> {
    key: (TopicId, PartitionIndex),
    old: &'a PartitionRegistration,
    new: &'a PartitionRegistration,
    min_isr: usize,
    cause: &'a v1::Cause,
    /// The image after the decision.
    image: &'a MetadataImage,
}

impl StepChecker {
    async fn run(
        mut self,
        mut tail: MetadataTail,
        checked: &watch::Sender<MetadataImage>,
    ) -> Result<()> {
        let mut image = MetadataImage::empty();
        loop {
            let event = tail.next().await?;
            let is_snapshot = matches!(event, TailEvent::Snapshot { .. });
            match event {
                TailEvent::HighWatermark(_) => continue,
                TailEvent::Snapshot { offset, records } => {
                    image = replay(&MetadataImage::empty(), offset, &records)?.0;
                    self.steps.clear();
                }
                TailEvent::Entry { offset, records } => {
                    image = replay(&image, offset, &[])?.0;
                    for decision in records.split_inclusive(|record| cause_of(record).is_some()) {
                        image = self.on_decision(&image, decision)?;
                    }
                }
            }
            self.remember(&image, is_snapshot);
            checked.send_replace(image.clone());
        }
    }

    fn remember(&mut self, image: &MetadataImage, is_snapshot: bool) {
        let mut down_since = BTreeMap::new();
        if let Some(last) = self.images.back_mut() {
            last.replaced_at = simos::now();
            down_since.clone_from(&last.down_since);
        }
        down_since.retain(|id, _| !image.is_live(*id));
        for broker in image.brokers().filter(|broker| !broker.is_live()) {
            down_since.entry(broker.id).or_insert(self.earliest);
        }
        let oldest = self.earliest.saturating_sub(PLAN_AGE_MAX);
        self.images.retain(|known| known.replaced_at >= oldest);
        self.images.push_back(CommittedImage {
            image: image.clone(),
            is_snapshot,
            down_since,
            replaced_at: Duration::MAX,
        });
    }

    /// Checks the records of one decision, which end with its `Cause`, and returns the next image.
    fn on_decision(
        &mut self,
        before: &MetadataImage,
        records: &[MetadataRecord],
    ) -> Result<MetadataImage> {
        let (image, _) = replay_more(before, records)?;
        let Some(cause) = records.last().and_then(cause_of) else {
            return Ok(image);
        };
        if SystemClock::default().wall_ms().abs_diff(cause.at_ms) < CAUSE_AGE_MAX_MS {
            self.earliest =
                simos::now().saturating_sub(Duration::from_millis(2 * CAUSE_AGE_MAX_MS));
        }
        for topic in image.topics() {
            for (index, new) in topic.partitions() {
                let Some(old) = before
                    .partition(topic.id(), index)
                    .filter(|old| *old != new)
                else {
                    continue;
                };
                let change = PartitionChange {
                    key: (topic.id(), index),
                    old,
                    new,
                    min_isr: image.min_insync_replicas(topic.name(), new.replication_factor()),
                    cause,
                    image: &image,
                };
                if let Err(problem) = self.on_change(&change) {
                    bail!(
                        "{problem}: {}-{index} from {old:?} to {new:?} for {cause:?}",
                        topic.name()
                    );
                }
            }
        }
        Ok(image)
    }

    fn on_change(&mut self, change: &PartitionChange<'_>) -> Result<()> {
        if !change.cause.reason.starts_with("balancer: ") {
            return change.check_other_decision();
        }
        tracing::info!("checking a step of the {}", change.cause.reason);
        change.check_step()?;
        let previous = self.steps.remove(&change.key);
        if change.old.is_reassigning() {
            return Ok(());
        }
        let settings = self.settings(change.image);
        let step = CommittedStep {
            partition_epoch: change.new.partition_epoch,
            controller_epoch: change.image.controller().map(|active| active.epoch),
            earliest: self.earliest,
        };
        // A new controller knows of no cooldowns.
        let is_cooling_down = previous.is_some_and(|previous| {
            previous.controller_epoch == step.controller_epoch
                && simos::now() < previous.earliest + settings.interval * COOLDOWN_INTERVALS
        });
        self.steps.insert(change.key, step);
        for &id in &change.new.adding_replicas {
            let count = self.count_moves_to(change.image, id);
            ensure!(
                count <= settings.moves_per_broker,
                "broker {id} is the target of {count} moves"
            );
        }
        if is_for_disk(&change.cause.reason) {
            return Ok(());
        }
        let mut problems = BTreeSet::new();
        for known in self.images.iter().rev() {
            let partition = known.image.partition(change.key.0, change.key.1);
            if partition.is_none_or(|partition| **partition != *change.old) {
                break;
            }
            match change.check_plan(known, &self.settings(&known.image), is_cooling_down) {
                Err(problem) if !known.is_snapshot => problems.insert(problem.to_string()),
                _ => return Ok(()),
            };
        }
        bail!("no image with this partition allows the step {problems:?}")
    }

    /// Counts only the moves that have certainly held a slot since they began. One that is blocked, or is about to be
    /// redirected, holds none.
    fn count_moves_to(&self, image: &MetadataImage, id: NodeId) -> usize {
        let moves = image
            .reassigning_partitions()
            .filter(|(topic, index, partition)| {
                let step = self.steps.get(&(topic.id(), *index));
                self.large_topics.contains(&**topic.name())
                    && step.is_some_and(|step| step.partition_epoch == partition.partition_epoch)
                    && without(&targets(partition), &partition.isr) == [id]
            });
        moves.count()
    }

    fn settings(&self, image: &MetadataImage) -> BalanceSettings {
        BalanceSettings::of(image, |key| self.file.get(key))
    }
}

impl PartitionChange<'_> {
    /// The controller's rules for a step of the balancer.
    fn check_step(&self) -> Result<()> {
        let Self { old, new, .. } = self;
        ensure!(
            !old.is_reassigning() || old.is_moved_by_balancer,
            "an operator's reassignment is changed"
        );
        ensure!(old.is_online(), "the partition has no leader");
        ensure!(old.is_pinned == new.is_pinned, "the pin changes");
        ensure!(
            new.is_moved_by_balancer == new.is_reassigning(),
            "the move is not marked as the balancer's"
        );
        ensure!(
            targets(new).len() == targets(old).len(),
            "the replication factor changes"
        );
        ensure!(
            without(&new.replicas, &old.replicas)
                .iter()
                .all(|id| is_in_service(self.image, *id)),
            "the target is not in service"
        );
        ensure!(
            new.isr.len() >= without(&old.isr, &old.adding_replicas).len(),
            "the ISR is smaller than without the move"
        );
        self.check_min_isr()
    }

    /// An operator takes a partition over from the balancer, and a move completes only if that is safe.
    fn check_other_decision(&self) -> Result<()> {
        let Self {
            old, new, cause, ..
        } = self;
        if !cause.principal.is_empty() {
            let starts = new.is_reassigning() && targets(old) != targets(new);
            ensure!(
                !starts || (new.is_pinned && !new.is_moved_by_balancer),
                "an operator's reassignment is left to the balancer"
            );
        } else if old.is_moved_by_balancer && !new.is_reassigning() && new.replicas == targets(old)
        {
            ensure!(
                without(&old.adding_replicas, &new.isr).is_empty(),
                "the move completes before its target is in sync"
            );
            // A leader's own shrink of the ISR may complete the move, and is then the reason for fewer replicas.
            if !cause.reason.is_empty() || !without(&new.isr, &old.isr).is_empty() {
                self.check_min_isr()?;
            }
        }
        Ok(())
    }

    fn check_min_isr(&self) -> Result<()> {
        let Self { old, new, .. } = self;
        let mut complete = old.isr.iter().chain(&old.elr);
        ensure!(
            complete.all(|id| new.replicas.contains(id))
                || new.isr.len() + new.elr.len() >= self.min_isr,
            "a removal leaves fewer complete replicas than min ISR"
        );
        Ok(())
    }

    /// The planner's rules for a new move or a reordering, if it was planned on `known`.
    fn check_plan(
        &self,
        known: &CommittedImage,
        settings: &BalanceSettings,
        is_cooling_down: bool,
    ) -> Result<()> {
        let (image, from, to) = (&known.image, &self.old.replicas, &targets(self.new));
        let removed = without(from, to);
        if removed.iter().any(|id| image.is_leaving(*id)) {
            return Ok(());
        }
        ensure!(settings.mode >= BalanceMode::Heal, "the mode moves nothing");
        if let Some(since) = removed
            .iter()
            .filter_map(|id| known.down_since.get(id))
            .min()
        {
            ensure!(
                known.replaced_at >= *since + settings.dead_after,
                "the source is not dead yet"
            );
            ensure!(
                !is_wide_outage(image),
                "healing starts during a wide outage"
            );
            return Ok(());
        }
        ensure!(!self.old.is_pinned, "the partition is pinned");
        let mut ids = image.brokers().map(|broker| broker.id);
        ensure!(
            ids.all(|id| is_in_service(image, id) || !has_replicas(image, id)),
            "a broker is fenced, draining or leaving"
        );
        let (racks_before, racks_after) = (rack_count(image, from), rack_count(image, to));
        ensure!(racks_after >= racks_before, "the replicas span fewer racks");
        if racks_after == racks_before {
            ensure!(
                settings.mode == BalanceMode::Auto,
                "the mode does not even out the load"
            );
            ensure!(!is_cooling_down, "the partition is in its cooldown");
        }
        Ok(())
    }
}

fn cause_of(record: &MetadataRecord) -> Option<&v1::Cause> {
    match &record.kind {
        Some(Kind::Cause(cause)) => Some(cause),
        _ => None,
    }
}

/// Whether a step is made for a disk that is full, has failed, or is above `raudal.balance.disk.percent`.
fn is_for_disk(reason: &str) -> bool {
    let is_above_limit = reason.contains(" is at ") && !reason.contains("of the mean");
    is_above_limit || reason.ends_with("a full disk") || reason.ends_with("a failed log directory")
}

fn is_in_service(image: &MetadataImage, id: NodeId) -> bool {
    image.is_live(id) && !image.is_draining(id) && !image.is_leaving(id)
}

fn has_replicas(image: &MetadataImage, id: NodeId) -> bool {
    image.partitions_of(id).next().is_some()
}

/// Whether more than a third of the brokers or a whole rack is down. Brokers that are down and empty do not count.
fn is_wide_outage(image: &MetadataImage) -> bool {
    let mut all: Vec<_> = image.brokers().map(|broker| broker.id).collect();
    all.retain(|id| image.is_live(*id) || has_replicas(image, *id));
    let live: Vec<_> = all
        .iter()
        .copied()
        .filter(|id| image.is_live(*id))
        .collect();
    live.len() * 3 < all.len() * 2 || rack_count(image, &live) < rack_count(image, &all)
}

fn rack_count(image: &MetadataImage, ids: &[NodeId]) -> usize {
    let racks = ids.iter().filter_map(|id| image.broker(*id)?.rack.as_ref());
    racks.collect::<BTreeSet<_>>().len()
}

/// The replicas after the ongoing reassignment.
fn targets(partition: &PartitionRegistration) -> Vec<NodeId> {
    without(&partition.replicas, &partition.removing_replicas)
}

fn without(ids: &[NodeId], excluded: &[NodeId]) -> Vec<NodeId> {
    let kept = ids.iter().filter(|id| !excluded.contains(id));
    kept.copied().collect()
}
