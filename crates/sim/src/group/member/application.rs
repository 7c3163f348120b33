//! What reads and commits: it follows what its member shows, in its own time.

use std::collections::BTreeSet;
use std::time::Duration;

use client::group::member::View;
use types::PartitionIndex;

use crate::client::node_of;
use crate::group::membership;
use crate::say;
use crate::world::SimWorld;

impl SimWorld {
    /// The application comes for records, and follows what the group says. Whether it has asked something.
    pub(super) fn application(&mut self, number: u32) -> bool {
        let now = self.now;
        let poll_interval_max = self.poll_interval_max(number);
        let member = self.member(number);
        if now < member.busy_until {
            let is_late = now.saturating_sub(member.polled_at) >= poll_interval_max;
            if is_late && member.machine.is_active() {
                member.machine.on_poll_expired(now);
            }
            return false;
        }
        member.polled_at = now;
        let view = member.machine.view().clone();
        if let Some(failure) = &view.failure {
            say!(self, node_of(number), "cannot be a member: {failure}");
            self.restart(number);
            return false;
        }
        if view.loss_count != member.loss_count {
            member.loss_count = view.loss_count;
            member.owned.clear();
            self.truth.owners.on_dropped(number);
        }
        self.follow_view(number, &view)
    }

    fn follow_view(&mut self, number: u32, view: &View) -> bool {
        let now = self.now;
        let seen = (view.revision, view.identity.generation);
        let member = self.member(number);
        if member.applied == seen {
            return false;
        }
        let partitions = view.partitions.iter().map(|it| it.partition);
        let partitions: BTreeSet<PartitionIndex> = partitions.collect();
        let revoked = member.owned.difference(&partitions).next().copied();
        if let Some(partition) = revoked
            && !std::mem::replace(&mut member.has_saved, true)
            && self.may_commit(number)
        {
            self.commit_offset(number, partition);
            return true;
        }
        let member = self.member(number);
        member.has_saved = false;
        member.applied = seen;
        member.owned.clone_from(&partitions);
        member.machine.on_applied(now, view.revision);
        let (plan, epoch) = (member.plan, view.identity.generation);
        if epoch >= 0 {
            say!(
                self,
                node_of(number),
                "owns {partitions:?} in generation {epoch}"
            );
        }
        let is_named = self.member(number).machine.wanted().1.is_empty();
        if epoch >= 0 && plan.is_modern && is_named {
            // What it has given up may be another's from now on.
            self.check_given(number, plan.group, epoch, &partitions);
        }
        false
    }

    /// The group has given these to the member, whenever its application will take them.
    pub(super) fn note_given(&mut self, number: u32, epoch: i32, given: BTreeSet<PartitionIndex>) {
        let member = self.member(number);
        let mut partitions = given;
        if member.plan.is_modern {
            // What it still reads goes to no application.
            partitions.extend(&member.owned);
        }
        let group = member.plan.group;
        self.check_given(number, group, epoch, &partitions);
    }

    fn poll_interval_max(&self, number: u32) -> Duration {
        let is_modern = self.groups.members.get(&number).map(|it| it.plan.is_modern);
        match (&self.plan.groups, is_modern) {
            (Some(groups), Some(false)) => membership::duration(groups.rebalance_timeout_ms),
            _ => membership::POLL_INTERVAL_MAX,
        }
    }

    /// Whether it may commit what its application has read, and as whom.
    pub(super) fn may_commit(&mut self, number: u32) -> bool {
        let member = self.member(number);
        let committer = member.machine.view().committer(member.loss_count);
        let Ok(identity) = committer.cloned() else {
            return false;
        };
        (member.id, member.epoch) = (identity.member_id, identity.generation);
        true
    }
}
