//! After the faults, the balancer reaches its goals and comes to rest.
//!
//! Brokers in an outage stay down until the balancer has done what it can without them. Then they return, so that the
//! usual liveness check applies.

use std::time::Duration;

use balance::settings::{BalanceMode, BalanceSettings};
use metadata::{PartitionRegistration, TopicImage};
use types::NodeId;

use super::proposals::{COOLDOWN_INTERVALS, is_disturbed, is_in_service, is_wide_outage, require};
use super::reassignments::{rack_count, targets, without};
use crate::broker::load_reports::partition_bytes;
use crate::event::SimEvent;
use crate::message::SimPartitionKey;
use crate::plan::LARGE_DISK;
use crate::random::ms;
use crate::world::SimWorld;

/// Its name in reports.
pub const NAME: &str = "the balancer converges";
/// Leaves time for about ten cooldowns.
const CONVERGED_BY: Duration = ms(240_000);
/// Longer than an imbalance must last before the balancer reduces it.
const QUIET_MIN: Duration = ms(6000);

impl SimWorld {
    /// Returns whether the run is over. Called regularly after the faults have ended.
    pub fn check_convergence(&mut self, settings: &BalanceSettings) -> bool {
        let mut problem = self.unreached_goal(settings);
        if problem.is_none() && !self.absent.is_empty() {
            for node in std::mem::take(&mut self.absent) {
                if self.truth.newest.partitions_of(node).next().is_none() {
                    self.truth.count("broker empty after its outage");
                }
                self.queue.push(self.now, SimEvent::Start(node));
            }
            return false;
        }
        // A shorter pause could be the cooldown between two steps of an endless cycle.
        let cooldown = if settings.mode == BalanceMode::Auto {
            settings.interval * COOLDOWN_INTERVALS
        } else {
            Duration::ZERO
        };
        let (proposed_at, changed_at) = (self.truth.proposed_at, self.truth.changed_at);
        if self.now < (proposed_at + cooldown).max(changed_at) + QUIET_MIN {
            problem.get_or_insert_with(|| format!("the last proposal was at {proposed_at:?}, and the last change at {changed_at:?}"));
        }
        let Some(problem) = problem.or_else(|| self.unwell()) else {
            return true;
        };
        if self.now > CONVERGED_BY {
            self.violated(
                NAME,
                format!("{problem}; unmet goals: {:?}", self.truth.unmet_goals),
            );
        }
        false
    }

    fn unreached_goal(&self, settings: &BalanceSettings) -> Option<String> {
        let image = &self.truth.newest;
        if let Some(id) = self
            .absent
            .iter()
            .find(|id| self.is_up(**id) || image.is_live(**id))
        {
            return Some(format!("broker {id} is not fenced"));
        }
        let open: Vec<_> = self
            .plan
            .brokers()
            .filter(|id| is_in_service(image, *id))
            .collect();
        for topic in image.topics() {
            for (index, partition) in topic.partitions() {
                let key = (topic.id(), index);
                let is_operators = partition.is_reassigning() && !partition.is_moved_by_balancer;
                if !partition.is_online() || is_operators || self.truth.is_excused(key) {
                    continue;
                }
                let result = self
                    .check_evacuated(settings, &open, key, partition)
                    .and_then(|()| self.check_spread(settings.mode, &open, topic, partition));
                if let Err(problem) = result {
                    return Some(format!("{problem}: {} {partition:?}", self.name(key)));
                }
            }
        }
        None
    }

    fn check_evacuated(
        &self,
        settings: &BalanceSettings,
        open: &[NodeId],
        key: SimPartitionKey,
        partition: &PartitionRegistration,
    ) -> Result<(), &'static str> {
        let image = &self.truth.newest;
        let is_absent = |id: &NodeId| self.absent.contains(id);
        let adding = &partition.adding_replicas;
        // Cancelling would discard a new replica that has caught up.
        let has_caught_up = adding
            .iter()
            .any(|id| partition.isr.contains(id) || partition.elr.contains(id));
        require(
            has_caught_up || !adding.iter().any(is_absent),
            "a move to a dead broker is not cancelled",
        )?;
        let heals = settings.mode >= BalanceMode::Heal && !is_wide_outage(image);
        let must_go = |id: &NodeId| image.is_leaving(*id) || (heals && is_absent(id));
        let (going, staying): (Vec<_>, Vec<_>) = targets(partition).into_iter().partition(must_go);
        let has_room = |id: &&NodeId| {
            let stored = image
                .partitions_of(**id)
                .map(|(topic, index, _)| partition_bytes((topic.id(), index)));
            // The margin covers the growth during the move.
            (stored.sum::<u64>() + partition_bytes(key)) * 100
                < self.plan.capacity(**id) * u64::from(settings.disk_percent - 10)
        };
        let candidates = without(open, &partition.replicas)
            .iter()
            .filter(has_room)
            .count();
        // A replica that is being removed can stay instead, which needs no room.
        let removing = partition.removing_replicas.iter();
        let candidates = candidates
            + removing
                .filter(|id| open.contains(id) && partition.isr.contains(id))
                .count();
        let topic = image.topic_by_id(key.0).expect("the partition exists");
        let min_isr = image.min_insync_replicas(topic.name(), partition.replication_factor());
        let (down, up): (Vec<_>, Vec<_>) = staying.into_iter().partition(is_absent);
        // A reassignment waits for its new replicas, and for enough others to keep min ISR.
        let is_blocked =
            down.iter().any(|id| adding.contains(id)) || up.len() + going.len() < min_isr;
        require(
            !partition.replicas.iter().any(must_go) || candidates < going.len() || is_blocked,
            "a replica stays on a dead or leaving broker",
        )
    }

    /// Checks racks and replica counts where no earlier goal can be in their way.
    fn check_spread(
        &self,
        mode: BalanceMode,
        open: &[NodeId],
        topic: &TopicImage,
        partition: &PartitionRegistration,
    ) -> Result<(), &'static str> {
        let image = &self.truth.newest;
        let has_small_disk = open.iter().any(|id| self.plan.capacity(*id) < LARGE_DISK);
        if mode < BalanceMode::Heal
            || partition.is_pinned
            || has_small_disk
            || !self.absent.is_empty()
            || is_disturbed(image)
        {
            return Ok(());
        }
        let replicas = &partition.replicas;
        require(
            rack_count(image, replicas) >= rack_count(image, open).min(replicas.len()),
            "the replicas could span more racks",
        )?;
        let count = |id| {
            topic
                .partitions()
                .filter(|(_, other)| other.replicas.contains(&id))
                .count()
        };
        let is_uneven = without(open, replicas).into_iter().any(|to| {
            let mut followers = replicas.iter().skip(1);
            followers.any(|from| {
                self.plan.rack(*from) == self.plan.rack(to) && count(*from) >= count(to) + 2
            })
        });
        require(
            mode < BalanceMode::Auto || !is_uneven,
            "moving a follower would even out the topic",
        )
    }
}
