//! A member begins, looks around, dies and comes back.

use std::collections::BTreeSet;
use std::time::Duration;

use client::group::member::{Interest, Step};
use types::PartitionIndex;

use super::talk::question;
use super::{GroupRequestKind, REQUEST_TIMEOUT, SimGroupMember};
use crate::client::node_of;
use crate::event::SimEvent;
use crate::group::{FIRST_MEMBER, READ, READ_PARTITIONS, coordinator, group_name, membership};
use crate::plan::{FAULTS_END, MemberPlan, topic_name};
use crate::random::ms;
use crate::say;
use crate::world::SimWorld;

impl SimWorld {
    /// All members begin.
    pub fn start_members(&mut self) {
        let plans = self.plan.groups.as_ref().map(|it| it.members.clone());
        for (number, plan) in (FIRST_MEMBER..).zip(plans.unwrap_or_default()) {
            let member = self.new_member(number, plan, 0);
            self.groups.members.insert(number, member);
            self.queue.push(ms(1700), SimEvent::Client(number));
        }
    }

    fn new_member(&self, number: u32, plan: MemberPlan, life: u32) -> SimGroupMember {
        let id = match plan.is_modern {
            true => format!("m{number}-{life}"),
            false => String::new(),
        };
        let mut machine = match (&self.plan.groups, plan.is_modern) {
            (_, true) => membership::modern(group_name(plan.group), id.clone()),
            (groups, false) => {
                let timeouts = groups
                    .as_ref()
                    .map(|it| (it.session_timeout_ms, it.rebalance_timeout_ms));
                let instance = plan.is_static.then(|| format!("instance-{number}"));
                // Most groups stop for every rebalance, and some hand partitions over one by one.
                let is_cooperative = self.plan.seed.is_multiple_of(3);
                let group = group_name(plan.group);
                membership::classic(
                    group,
                    instance,
                    timeouts.unwrap_or_default(),
                    is_cooperative,
                )
            }
        };
        let topics = BTreeSet::from([topic_name(READ).into()]);
        machine.on_interest(self.now, Interest::Names(topics));
        SimGroupMember {
            life,
            ..SimGroupMember::new(plan, machine, id)
        }
    }

    /// The member of that number.
    pub fn member(&mut self, number: u32) -> &mut SimGroupMember {
        self.groups
            .members
            .get_mut(&number)
            .expect("a member of the plan")
    }

    /// A member looks around.
    pub fn on_member(&mut self, number: u32) {
        let pause = self.random.duration(ms(10), ms(100));
        self.queue.push(self.now + pause, SimEvent::Client(number));
        self.trouble(number);
        let now = self.now;
        let member = self.member(number);
        if now < member.silent_until {
            return;
        }
        if let Some(asked) = &member.asked {
            if now.saturating_sub(asked.sent_at) < asked.timeout {
                return;
            }
            let is_about_membership = matches!(asked.what, GroupRequestKind::Membership);
            member.asked = None;
            member.coordinator = None;
            if is_about_membership {
                member.machine.on_trouble(now);
            }
        }
        if std::mem::take(&mut member.silent_until) > Duration::ZERO {
            // It hung with work in its hands, and knows nothing of it: it commits what it did.
            member.in_hands.clone_from(&member.owned);
        }
        if let Some(partition) = member.in_hands.pop_last()
            && self.may_commit(number)
        {
            return self.commit_offset(number, partition);
        }
        if self.application(number) || self.speak(number) {
            return;
        }
        if self.may_commit(number) {
            self.use_offsets(number);
        } else {
            let partition = self.random.below(READ_PARTITIONS);
            self.fetch_offset(number, partition);
        }
    }

    /// Members hang, are busy, die and leave as long as there are faults.
    fn trouble(&mut self, number: u32) {
        let once_in = self
            .plan
            .groups
            .as_ref()
            .map_or(1000, |groups| groups.trouble);
        if self.now > FAULTS_END || !self.random.one_in(once_in) {
            return;
        }
        let silence = *self.random.of(&[ms(200), ms(1000), ms(3000)]);
        let kind = self.random.below(4);
        let now = self.now;
        let member = self.member(number);
        if now < member.silent_until {
            return;
        }
        say!(self, node_of(number), "trouble {kind} for {silence:?}");
        let member = self.member(number);
        if kind == 3 {
            member.busy_until = now + silence;
            return;
        }
        member.silent_until = now + silence;
        match kind {
            // It hangs, and knows nothing of it.
            0 => {}
            // It dies, and another process takes its place.
            1 => self.restart(number),
            _ => {
                self.say_goodbye(number);
                self.restart(number);
            }
        }
    }

    /// Leaves without waiting for an answer. Static members do not.
    fn say_goodbye(&mut self, number: u32) {
        let now = self.now;
        let member = self.member(number);
        member.machine.leave("its process ends");
        if let Step::Send(said) = member.machine.step(now) {
            let (version, request) = question(*said);
            self.ask_group(
                number,
                version,
                request,
                GroupRequestKind::Membership,
                REQUEST_TIMEOUT,
            );
        }
    }

    pub(super) fn restart(&mut self, number: u32) {
        let member = self.member(number);
        let (plan, life) = (member.plan, member.life + 1);
        let (silent_until, newest_question) = (member.silent_until, member.newest_question);
        let fresh = self.new_member(number, plan, life);
        *self.member(number) = SimGroupMember {
            silent_until,
            newest_question,
            ..fresh
        };
        self.truth.owners.on_dropped(number);
    }

    /// Which member has nothing to do with the group although everything is well.
    #[must_use]
    pub fn unwell_members(&self) -> Option<String> {
        for group in 0..2 {
            let members = || {
                let all = self.groups.members.iter();
                all.filter(move |(_, member)| member.plan.group == group)
            };
            let Some((key, _)) = coordinator(&self.truth.newest, group) else {
                continue;
            };
            let is_empty = members().next().is_none();
            let has_topic = self.truth.newest.topic(&topic_name(READ)).is_some();
            if is_empty || !has_topic || self.truth.is_excused(key) {
                continue;
            }
            if let Some((number, member)) = members().find(|(_, it)| !it.is_in()) {
                return Some(format!("member {number} is not in its group: {member:?}"));
            }
            let mut owned: Vec<PartitionIndex> = members()
                .flat_map(|(_, member)| member.owned.iter().copied())
                .collect();
            owned.sort_unstable();
            if !owned.iter().copied().eq(0..READ_PARTITIONS) {
                return Some(format!("group {group}: {owned:?} are owned"));
            }
            let idle = |(_, member): &(&u32, &SimGroupMember)| {
                !member.owned.is_empty() && !member.has_committed_after
            };
            if let Some((number, member)) = members().find(idle) {
                return Some(format!("member {number} cannot commit: {member:?}"));
            }
        }
        None
    }
}
