//! The balancer of the active controller, as a state machine. Times are monotonic.
//!
//! After each metadata change and each load report, its owner calls [`Balancer::is_round_due`]. If a round is due, it
//! calls [`Balancer::round`] away from the deciding task, gives the instructions to [`LoadTable::instruct`], has the
//! proposals committed, and calls [`Balancer::on_accepted`] for each accepted one before the next round. Load reports
//! arrive regularly, so the balancer needs no timer.

mod brokers;
mod cluster_model;
mod failed_disks;
mod ongoing;
mod peak_sizes;
mod status;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use metadata::{MetadataImage, MetadataOffset};
use types::{DirectoryId, NodeId, PartitionEpoch};

pub use self::brokers::HealRequestError;
pub(crate) use self::brokers::wide_outage;
use self::brokers::{BrokerAssessment, BrokerHistory};
use self::failed_disks::FailedDisks;
use self::peak_sizes::PeakSizes;
pub use self::status::describe_plan;
use crate::load::{DirectoryMoveOrder, LoadKey, LoadReportResponse, LoadTable};
use crate::model::{ClusterModel, PlacementRole};
use crate::plan::plan;
use crate::settings::{BalanceMode, BalanceSettings};
use crate::steps::{
    BalanceGoal, BalancePlan, ImbalanceKey, MeasuredImbalance, PlanRules, PlannedStep, StepAction,
    UnmetGoal,
};

/// The maximum number of reassignments and reorderings in flight. It limits those of empty partitions, which need no slot.
const ROUND_STEPS_MAX: usize = 1000;

/// What the balancer sees at one moment.
#[derive(Clone, Copy, Debug)]
pub struct BalancerInput<'a> {
    /// The committed metadata.
    pub image: &'a MetadataImage,
    /// The brokers' reports.
    pub loads: &'a LoadTable,
    /// The configuration.
    pub settings: &'a BalanceSettings,
    /// The monotonic time.
    pub now: Duration,
}

/// A change of a partition's replicas that the balancer asks the controller to commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BalanceProposal {
    /// The partition.
    pub partition: LoadKey,
    /// The epoch that the step was planned for. The proposal is dropped if the partition has changed since.
    pub partition_epoch: PartitionEpoch,
    /// The target replicas, which may be the current ones in another order. `None` cancels the balancer's reassignment.
    pub replicas: Option<Vec<NodeId>>,
    /// The log directories of new replicas.
    pub directories: Vec<(NodeId, DirectoryId)>,
    /// The goal that it improves.
    pub goal: BalanceGoal,
    /// The text of its `Cause` record.
    pub reason: String,
    /// The bytes that it copies.
    pub bytes: u64,
}

/// The result of one round.
#[derive(Clone, Debug, Default)]
pub struct BalanceRound {
    /// The changes of metadata.
    pub proposals: Vec<BalanceProposal>,
    /// What brokers learn in the responses to their next reports.
    pub instructions: BTreeMap<NodeId, LoadReportResponse>,
    /// The goal and the bytes of each move between log directories in the instructions.
    pub directory_steps: Vec<(BalanceGoal, u64)>,
    /// The goals that the mode pursues and cannot reach.
    pub unmet: Vec<UnmetGoal>,
    /// The number of steps and the bytes of the complete plan, in the rounds that compute it.
    pub planned: Option<(usize, u64)>,
}

/// The balancer's latest change of a partition.
#[derive(Clone, Debug)]
struct RecentChange {
    /// The last time at which the change was seen in progress.
    at: Duration,
    goal: BalanceGoal,
    reason: String,
    /// The size of one replica.
    replica_bytes: u64,
    /// The fewest bytes that were left to copy, and since when.
    least_remaining: (u64, Duration),
}

/// What a round depends on, apart from time.
#[derive(Clone, Debug, PartialEq, Eq)]
struct RoundBasis {
    offset: MetadataOffset,
    load_version: u64,
    assessment: BrokerAssessment,
    settings: BalanceSettings,
    /// The brokers that have a directory above the disk limit.
    above_limit: BTreeSet<NodeId>,
}

/// The timers of one controller term. Everything else is in the metadata or in the next load reports.
#[derive(Clone, Debug, Default)]
pub struct Balancer {
    brokers: BrokerHistory,
    failed_disks: FailedDisks,
    peak_sizes: PeakSizes,
    /// When each imbalance passed its start threshold.
    imbalanced_since: BTreeMap<ImbalanceKey, Duration>,
    recent: BTreeMap<LoadKey, RecentChange>,
    last_basis: Option<RoundBasis>,
    next_routine_round: Duration,
    /// Whether the last round saw moves, whose end frees slots.
    is_busy: bool,
    is_preview_outdated: bool,
}

impl Balancer {
    /// Notes the state of the brokers, and returns whether to call [`Self::round`]. It visits no partitions.
    pub fn is_round_due(&mut self, input: &BalancerInput<'_>) -> bool {
        self.brokers.observe(input);
        let (Some(last), basis) = (&self.last_basis, self.basis(input)) else {
            return true;
        };
        if (&last.assessment, &last.settings, &last.above_limit)
            != (&basis.assessment, &basis.settings, &basis.above_limit)
        {
            return true;
        }
        let has_changed = *last != basis;
        let has_timers = !self.recent.is_empty()
            || self.peak_sizes.is_period_over(input)
            || !self.failed_disks.brokers().is_empty()
            || self
                .imbalanced_since
                .values()
                .any(|since| input.now < *since + input.settings.imbalance_delay() * 2);
        if input.now >= self.next_routine_round {
            has_changed || has_timers || self.is_busy || self.is_preview_outdated
        } else {
            has_changed && self.is_busy
        }
    }

    /// Plans the steps that may start now. It visits all partitions.
    pub fn round(&mut self, input: &BalancerInput<'_>) -> BalanceRound {
        self.brokers.observe(input);
        let (basis, settings) = (self.basis(input), input.settings);
        let assessment = &basis.assessment;
        let is_routine = input.now >= self.next_routine_round;
        if is_routine {
            self.next_routine_round = input.now + settings.round_period();
        }
        self.is_preview_outdated = !is_routine;
        let moving_count = input
            .image
            .reassigning_partitions()
            .filter(|(_, _, partition)| partition.is_moved_by_balancer)
            .count();
        let acts =
            settings.mode >= BalanceMode::Heal || assessment.has_evacuation || moving_count > 0;
        let previews = is_routine && settings.mode != BalanceMode::Off;
        let mut round = BalanceRound {
            planned: is_routine.then_some((0, 0)),
            ..BalanceRound::default()
        };
        self.is_busy = moving_count > 0 || assessment.has_evacuation;
        self.peak_sizes.expire(input);
        if acts || previews {
            self.failed_disks.observe(input);
            let mut model = self.model_of(input, assessment);
            for broker in &model.brokers {
                self.brokers.observe_one(input, broker.id);
            }
            self.peak_sizes.observe(input, &model);
            self.watch_moves(input, &model, &mut round);
            if previews {
                let preview = self.preview(input, &model, assessment);
                round.planned = Some((
                    preview.steps.len(),
                    preview.steps.iter().map(|step| step.bytes).sum(),
                ));
                self.note_imbalances(&preview.imbalances, input);
            }
            if acts && !assessment.awaits_report {
                let rules = PlanRules {
                    // A move that takes less time than a round would leave its slot unused for most of the time.
                    slot_bytes_min: settings.bytes_per_second / 25,
                    moves_per_broker: Some(settings.moves_per_broker),
                    // Some steps remain possible, so that blocked moves can be cancelled.
                    steps_max: ROUND_STEPS_MAX
                        .saturating_sub(moving_count)
                        .max(settings.moves_per_broker),
                    ..self.rules(input, assessment.last_goal.min(settings.mode.last_goal()))
                };
                self.act(input, &mut model, &rules, &mut round);
            }
        }
        if settings.mode >= BalanceMode::Heal {
            round.unmet.extend(assessment.storm.clone());
        }
        let cooling_count = self.recent.len();
        self.recent
            .retain(|_, change| input.now < change.at + settings.cooldown());
        // This round has still skipped the partitions whose cooldown ends now.
        self.is_preview_outdated |= self.recent.len() < cooling_count;
        self.last_basis = Some(basis);
        round
    }

    /// Starts the cooldown of a partition whose proposal was committed.
    pub fn on_accepted(&mut self, proposal: &BalanceProposal, now: Duration) {
        // A cancelled move has changed nothing, so it may be planned again when its target returns.
        if proposal.replicas.is_none() {
            self.recent.remove(&proposal.partition);
            return;
        }
        let replica_bytes = proposal.bytes / proposal.directories.len().max(1) as u64;
        let change = RecentChange {
            at: now,
            goal: proposal.goal,
            reason: proposal.reason.clone(),
            replica_bytes,
            least_remaining: (u64::MAX, now),
        };
        self.recent.insert(proposal.partition, change);
    }

    /// Treats these brokers as dead until they return, whatever the mode and however many others are down.
    /// For a running broker, this applies to its failed log directories.
    ///
    /// # Errors
    /// One of them is unknown, or running with all its replicas. Nothing changes.
    pub fn heal(
        &mut self,
        input: &BalancerInput<'_>,
        brokers: &[NodeId],
    ) -> Result<(), HealRequestError> {
        self.brokers.observe(input);
        self.failed_disks.observe(input);
        let damaged = self.failed_disks.brokers();
        let (running, others): (Vec<NodeId>, Vec<NodeId>) = brokers
            .iter()
            .partition(|id| damaged.contains(id) && input.image.is_live(**id));
        self.brokers.request_healing(input, &others)?;
        self.failed_disks.request_healing(running);
        self.last_basis = None;
        Ok(())
    }

    /// The cluster as the planner sees it.
    #[must_use]
    pub fn model(&self, input: &BalancerInput<'_>) -> ClusterModel {
        self.model_of(input, &self.assess(input))
    }

    fn assess(&self, input: &BalancerInput<'_>) -> BrokerAssessment {
        let mut assessment = self.brokers.assess(input);
        let mut ids = assessment.roles.keys();
        assessment.has_evacuation |= ids.any(|id| self.failed_disks.is_healing_requested(*id));
        assessment
    }

    /// Treats the dead brokers and failed disks that the mode does not heal as away.
    fn apply_mode(&self, input: &BalancerInput<'_>, model: &mut ClusterModel) {
        if input.settings.mode < BalanceMode::Heal {
            let partitions = model
                .topics
                .iter_mut()
                .flat_map(|topic| &mut topic.partitions);
            for replica in partitions.flat_map(|partition| &mut partition.replicas) {
                replica.is_lost &= self.failed_disks.is_healing_requested(replica.broker);
            }
            for broker in &mut model.brokers {
                if broker.role == PlacementRole::Dead
                    && !self.brokers.is_healing_requested(broker.id)
                {
                    broker.role = PlacementRole::Away;
                }
            }
        }
    }

    fn basis(&self, input: &BalancerInput<'_>) -> RoundBasis {
        let limit = u64::from(input.settings.disk_percent);
        let above_limit = input.loads.brokers.iter().filter(|(_, load)| {
            let mut directories = load.header.directories.iter();
            directories
                .any(|directory| directory.used_bytes > directory.capacity_bytes / 100 * limit)
        });
        RoundBasis {
            offset: input.image.offset(),
            load_version: input.loads.version,
            assessment: self.assess(input),
            settings: *input.settings,
            above_limit: above_limit.map(|(id, _)| *id).collect(),
        }
    }

    fn rules(&self, input: &BalancerInput<'_>, last_goal: BalanceGoal) -> PlanRules {
        let active = self
            .imbalanced_since
            .iter()
            .filter(|(key, since)| is_active(**key, **since, input));
        PlanRules {
            active_imbalances: Some(active.map(|(key, _)| *key).collect()),
            ..input.settings.rules(last_goal)
        }
    }

    /// The complete plan of the mode `auto`.
    fn preview(
        &self,
        input: &BalancerInput<'_>,
        model: &ClusterModel,
        assessment: &BrokerAssessment,
    ) -> BalancePlan {
        let mut rules = self.rules(input, assessment.last_goal);
        if input.settings.mode == BalanceMode::Off {
            rules.active_imbalances = None;
        }
        plan(model, &rules)
    }

    fn note_imbalances(&mut self, measured: &[MeasuredImbalance], input: &BalancerInput<'_>) {
        let former = std::mem::take(&mut self.imbalanced_since);
        for imbalance in measured {
            let since = former.get(&imbalance.key).copied();
            if imbalance.is_above_start
                || since.is_some_and(|since| is_active(imbalance.key, since, input))
            {
                self.imbalanced_since
                    .insert(imbalance.key, since.unwrap_or(input.now));
            }
        }
    }

    fn act(
        &mut self,
        input: &BalancerInput<'_>,
        model: &mut ClusterModel,
        rules: &PlanRules,
        round: &mut BalanceRound,
    ) {
        self.apply_mode(input, model);
        let planned = plan(model, rules);
        // Relief has to continue down to the stop threshold even if it began between two previews.
        for imbalance in planned
            .imbalances
            .iter()
            .filter(|imbalance| imbalance.is_above_start)
        {
            self.imbalanced_since
                .entry(imbalance.key)
                .or_insert(input.now);
        }
        self.is_busy |= !planned.steps.is_empty();
        round.unmet.extend(planned.unmet);
        for step in planned.steps {
            self.propose(input, model, step, round);
        }
    }

    fn propose(
        &mut self,
        input: &BalancerInput<'_>,
        model: &ClusterModel,
        step: PlannedStep,
        round: &mut BalanceRound,
    ) -> Option<()> {
        let topic = input.image.topic(&step.partition.topic)?;
        let index = step.partition.partition;
        let directory_id = |broker, position| Some(status::directory(model, broker, position)?.id);
        let mut proposal = BalanceProposal {
            partition: (topic.id(), index),
            partition_epoch: topic.partition(index)?.partition_epoch,
            replicas: Some(step.to),
            directories: Vec::new(),
            goal: step.goal,
            reason: step.reason,
            bytes: step.bytes,
        };
        match step.action {
            StepAction::Reorder => {}
            StepAction::Cancel => proposal.replicas = None,
            StepAction::Move { directories } => {
                let ids = directories.into_iter().filter_map(|(broker, position)| {
                    Some((broker, directory_id(broker, position)?))
                });
                proposal.directories = ids.collect();
            }
            StepAction::MoveToDirectory { broker, directory } => {
                self.on_accepted(&proposal, input.now);
                round.directory_steps.push((proposal.goal, proposal.bytes));
                let order = DirectoryMoveOrder {
                    partition: proposal.partition,
                    directory: directory_id(broker, directory)?,
                    reason: proposal.reason,
                };
                round
                    .instructions
                    .entry(broker)
                    .or_default()
                    .directory_moves
                    .push(order);
                return Some(());
            }
        }
        round.proposals.push(proposal);
        Some(())
    }
}

/// Whether an imbalance has lasted long enough to be reduced.
fn is_active(key: ImbalanceKey, since: Duration, input: &BalancerInput<'_>) -> bool {
    matches!(key, ImbalanceKey::DiskSpace(..))
        || input.now >= since + input.settings.imbalance_delay()
}
