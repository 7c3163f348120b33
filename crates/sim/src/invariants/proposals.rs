//! The balancer proposes only safe steps. Each round is checked against the image and the reports that it had, without
//! the planner's model.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use balance::balancer::BalanceProposal;
use balance::load::BrokerLoadReport;
use balance::settings::{BalanceMode, BalanceSettings};
use balance::steps::BalanceGoal;
use metadata::{MetadataImage, PartitionRegistration};
use types::NodeId;

use super::reassignments::{rack_count, sources, targets, without};
use crate::broker::load_reports::partition_bytes;
use crate::message::SimPartitionKey;
use crate::plan::RunPlan;
use crate::world::SimWorld;

/// Its name in reports.
pub const NAME: &str = "the balancer's steps are safe";
/// The cooldown of a partition, in report intervals.
pub(super) const COOLDOWN_INTERVALS: u32 = 360;

/// What one controller has been able to learn during its term.
#[derive(Debug, Default)]
pub struct TermObservations {
    /// The replicas whose latest report has the size of the whole partition.
    complete: BTreeSet<(NodeId, SimPartitionKey)>,
    /// Whether each broker has reported a full disk.
    is_full: BTreeMap<NodeId, bool>,
    down_since: BTreeMap<NodeId, Duration>,
    changed_at: BTreeMap<SimPartitionKey, Duration>,
}

impl TermObservations {
    /// Notes a report that the controller has accepted.
    pub fn on_report(&mut self, report: &BrokerLoadReport) {
        let broker = report.header.broker;
        self.is_full.insert(broker, report.header.is_disk_full);
        if report.begins_full {
            self.complete.retain(|(id, _)| *id != broker);
        }
        for (key, load) in &report.replicas {
            if load.is_some_and(|load| load.bytes == partition_bytes(*key)) {
                self.complete.insert((broker, *key));
            } else {
                self.complete.remove(&(broker, *key));
            }
        }
    }

    /// Notes which brokers are down.
    pub fn on_image(&mut self, image: &MetadataImage, now: Duration) {
        self.down_since.retain(|id, _| !image.is_live(*id));
        for broker in image.brokers().filter(|broker| !broker.is_live()) {
            self.down_since.entry(broker.id).or_insert(now);
        }
    }

    /// Notes a committed step. A cancellation ends the cooldown.
    pub fn on_accepted(&mut self, proposal: &BalanceProposal, now: Duration) {
        match proposal.replicas {
            Some(_) => self.changed_at.insert(proposal.partition, now),
            None => self.changed_at.remove(&proposal.partition),
        };
    }

    /// How long the broker has been down during this term.
    #[must_use]
    pub fn downtime(&self, id: NodeId, now: Duration) -> Duration {
        self.down_since
            .get(&id)
            .map_or(Duration::ZERO, |since| now - *since)
    }

    /// The partition's size, or 0 if no replica has reported it.
    fn known_bytes(&self, key: SimPartitionKey, partition: &PartitionRegistration) -> u64 {
        let is_known = partition
            .replicas
            .iter()
            .any(|id| self.complete.contains(&(*id, key)));
        if is_known { partition_bytes(key) } else { 0 }
    }
}

struct RoundCheck<'a> {
    plan: &'a RunPlan,
    settings: &'a BalanceSettings,
    observed: &'a TermObservations,
    image: &'a MetadataImage,
    proposals: &'a [BalanceProposal],
    now: Duration,
}

impl SimWorld {
    /// Checks the proposals of a round that has just planned on `image`.
    pub fn check_proposals(
        &mut self,
        observed: &TermObservations,
        image: &MetadataImage,
        proposals: &[BalanceProposal],
    ) {
        let Some(balancing) = &self.plan.balancing else {
            return;
        };
        let check = RoundCheck {
            plan: &self.plan,
            settings: &balancing.settings,
            observed,
            image,
            proposals,
            now: self.now,
        };
        for proposal in proposals {
            let key = proposal.partition;
            let partition = image
                .partition(key.0, key.1)
                .expect("a partition of the image");
            if let Err(problem) = check.step(proposal, partition) {
                let text = format!(
                    "{problem}: {} to {:?} for {:?} from {partition:?}",
                    self.name(key),
                    proposal.replicas,
                    proposal.goal
                );
                return self.violated(NAME, text);
            }
        }
    }
}

impl RoundCheck<'_> {
    fn step(
        &self,
        proposal: &BalanceProposal,
        partition: &PartitionRegistration,
    ) -> Result<(), &'static str> {
        let (image, goal) = (self.image, proposal.goal);
        require(
            !partition.is_reassigning() || partition.is_moved_by_balancer,
            "an operator's reassignment is changed",
        )?;
        let Some(to) = &proposal.replicas else {
            return Ok(());
        };
        let from = sources(partition);
        require(partition.is_online(), "the partition has no leader")?;
        require(to.len() == from.len(), "the replication factor changes")?;
        require(
            goal <= self.settings.mode.last_goal(),
            "the mode does not pursue the goal",
        )?;
        if goal == BalanceGoal::Evacuation {
            let removed = without(&targets(partition), to);
            for id in removed
                .iter()
                .filter(|id| from.contains(id) && !image.is_leaving(**id))
            {
                // A replica that cannot catch up would block the evacuation of another one.
                if !partition.isr.contains(id) && self.observed.is_full.get(id) == Some(&true) {
                    continue;
                }
                require(
                    self.settings.mode >= BalanceMode::Heal,
                    "the mode does not heal",
                )?;
                // A partition has one step, which may also serve later goals.
                if is_in_service(image, *id) && !partition.is_pinned && removed.len() > 1 {
                    continue;
                }
                require(
                    self.observed.downtime(*id, self.now) >= self.settings.dead_after,
                    "the source is not dead",
                )?;
                require(
                    !is_wide_outage(image),
                    "healing starts during a wide outage",
                )?;
            }
        } else {
            require(!partition.is_pinned, "the partition is pinned")?;
            require(
                goal == BalanceGoal::DiskSpace || rack_count(image, to) >= rack_count(image, &from),
                "the replicas span fewer racks",
            )?;
        }
        require(
            goal <= BalanceGoal::DiskSpace || !is_disturbed(image),
            "a broker is fenced, draining or leaving",
        )?;
        let cooldown = self.settings.interval * COOLDOWN_INTERVALS;
        let changed_at = self.observed.changed_at.get(&proposal.partition);
        require(
            goal < BalanceGoal::LeaderTraffic
                || changed_at.is_none_or(|at| self.now >= *at + cooldown),
            "the partition is in its cooldown",
        )?;
        for id in without(to, &partition.replicas) {
            require(is_in_service(image, id), "the target is not in service")?;
            if self.observed.known_bytes(proposal.partition, partition) > 0 {
                self.target_limits(id)?;
            }
        }
        Ok(())
    }

    /// Checks the disk and the move slots of a target, with all ongoing and proposed moves counted.
    fn target_limits(&self, id: NodeId) -> Result<(), &'static str> {
        let (mut used, mut moves) = (0, 0);
        for topic in self.image.topics() {
            for (index, partition) in topic.partitions() {
                let key = (topic.id(), index);
                let bytes = self.observed.known_bytes(key, partition);
                let proposal = self
                    .proposals
                    .iter()
                    .find(|proposal| proposal.partition == key);
                let to = proposal.map_or(Some(&partition.replicas), |proposal| {
                    proposal.replicas.as_ref()
                });
                if sources(partition).contains(&id) {
                    used += bytes;
                } else if to.is_some_and(|to| to.contains(&id)) {
                    used += bytes;
                    let is_copying =
                        bytes > 0 && partition.is_online() && !partition.isr.contains(&id);
                    moves += usize::from(
                        is_copying && (proposal.is_some() || partition.is_moved_by_balancer),
                    );
                }
            }
        }
        require(
            used * 100 <= self.plan.capacity(id) * u64::from(self.settings.disk_percent),
            "the target passes the disk limit",
        )?;
        require(
            moves <= self.settings.moves_per_broker,
            "the target has too many moves",
        )
    }
}

pub(super) const fn require(holds: bool, problem: &'static str) -> Result<(), &'static str> {
    if holds { Ok(()) } else { Err(problem) }
}

pub(super) fn is_in_service(image: &MetadataImage, id: NodeId) -> bool {
    image.is_live(id) && !image.is_draining(id) && !image.is_leaving(id)
}

/// Whether a broker that has replicas is out of service.
pub(super) fn is_disturbed(image: &MetadataImage) -> bool {
    image.brokers().any(|broker| {
        !is_in_service(image, broker.id) && image.partitions_of(broker.id).next().is_some()
    })
}

/// Whether more than a third of the brokers or a whole rack is down. Brokers that are down and empty do not count.
pub(super) fn is_wide_outage(image: &MetadataImage) -> bool {
    let ids = image.brokers().map(|broker| broker.id);
    let all: Vec<_> = ids
        .filter(|id| image.is_live(*id) || image.partitions_of(*id).next().is_some())
        .collect();
    let live: Vec<_> = all
        .iter()
        .copied()
        .filter(|id| image.is_live(*id))
        .collect();
    live.len() * 3 < all.len() * 2 || rack_count(image, &live) < rack_count(image, &all)
}
