//! One decision about one group: records are written and take effect at once.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use patterns::CompiledPattern;
use protocol::data::consumer_group_metadata::ConsumerGroupMetadataValue;
use protocol::data::consumer_group_regular_expression::ConsumerGroupRegularExpressionValue;
use protocol::data::consumer_group_target_assignment_metadata::ConsumerGroupTargetAssignmentMetadataValue;
use protocol::messages::consumer_group_heartbeat::TopicPartitions;
use types::TopicId;

use super::member::{ConsumerMemberState, word};
use super::reconcile::ReconciliationInput;
use super::state::ConsumerGroup;
use super::{assign, group_config};
use crate::env::GroupEnvironment;
use crate::record::{ConsumerGroupPart, GroupId, GroupRecord};
use crate::timers::{GroupTimerKey, GroupTimerKind};

/// Expressions are matched anew at most so often, however many topics come and go.
const MATCH_INTERVAL: Duration = Duration::from_secs(10);
/// Leaves the thread to other clients between two slices of matching.
const MATCH_PAUSE: Duration = Duration::from_millis(50);

/// What [`ConsumerGroupUpdate::match_topics`] has spent.
pub(crate) struct MatchCost {
    /// Of a [`patterns::PatternBudget`].
    pub(crate) steps: usize,
    /// The approximate size of the record.
    pub(crate) written_bytes: usize,
}

/// A consumer group that is being changed, with the environment that collects its records.
pub(crate) struct ConsumerGroupUpdate<'a, 'e> {
    pub(crate) id: &'a GroupId,
    pub(crate) group: &'a mut ConsumerGroup,
    pub(crate) env: &'a mut GroupEnvironment<'e>,
}

impl ConsumerGroupUpdate<'_, '_> {
    /// Writes a record. An append that fails drops the whole shard, so the group may follow at once.
    pub(crate) fn write(&mut self, part: ConsumerGroupPart) {
        self.group.apply(&part);
        let group = Arc::clone(self.id);
        self.env
            .out
            .record(GroupRecord::ConsumerGroup { group, part });
    }

    /// Raises the group epoch if it has to be, or if topics are not what they were.
    pub(crate) fn raise_epoch(&mut self, has_to: bool) {
        let mut remembered = std::mem::take(&mut self.group.remembered);
        let metadata_hash = remembered.hash_of(&self.group.subscribed(), self.env.image);
        self.group.remembered = remembered;
        if !has_to && metadata_hash == self.group.metadata_hash {
            return;
        }
        self.write(ConsumerGroupPart::Metadata(Some(
            ConsumerGroupMetadataValue {
                epoch: self.group.epoch.saturating_add(1),
                metadata_hash,
            },
        )));
    }

    /// Computes a new target if the group needs one and the last is old enough; else sees to it that
    /// it is computed when it is.
    pub(crate) fn assign_when_due(&mut self) {
        if self.group.target_epoch >= self.group.epoch || self.group.members.is_empty() {
            return;
        }
        let wait = self.wait_for_target();
        if !wait.is_zero() {
            return self.arm_assignment(wait);
        }
        let assignor = assign::preferred(self.group, &self.env.settings.consumer_assignors);
        for (member, target) in assign::compute(self.group, assignor, self.env.image) {
            if self
                .group
                .targets
                .get(&member)
                .is_none_or(|old| **old != target)
            {
                let value = assign::to_record(&target);
                self.write(ConsumerGroupPart::Target(member, Some(value)));
            }
        }
        let computed_ms = self.env.now.wall_ms;
        self.write_target_epoch(computed_ms);
    }

    pub(crate) fn write_target_epoch(&mut self, computed_ms: i64) {
        let value = ConsumerGroupTargetAssignmentMetadataValue {
            assignment_epoch: self.group.epoch,
            assignment_timestamp: computed_ms,
        };
        self.write(ConsumerGroupPart::TargetMetadata(Some(value)));
    }

    /// Sees to it that the target is looked at soon, outside this decision: many members that go at
    /// once cost one assignment.
    pub(crate) fn assign_soon(&mut self) {
        let wait = self.wait_for_target();
        self.arm_assignment(wait);
    }

    /// How long the last target has still to stand.
    fn wait_for_target(&self) -> Duration {
        let interval = group_config::assignment_interval(self.id, self.env);
        remaining_interval(
            interval,
            self.group.target_computed_ms,
            self.env.now.wall_ms,
        )
    }

    fn arm_assignment(&mut self, wait: Duration) {
        let key = GroupTimerKey::group(self.id, GroupTimerKind::Assignment);
        self.env.timers.arm(key, self.env.now.monotonic + wait);
    }

    /// Matches an expression against all topics and writes what it found, if it is new. If one slice is not enough, it
    /// writes nothing yet and arms the timer for the next. The expression is compiled unless it is passed as `compiled`.
    pub(crate) fn match_topics(
        &mut self,
        expression: &Arc<str>,
        compiled: Option<CompiledPattern>,
    ) -> MatchCost {
        let (image, known) = (self.env.image, self.group.matched.get(expression));
        let filter = self.group.remembered.filters.get(expression).cloned();
        let is_visible = |topic: &&Arc<str>| match &filter {
            Some(filter) => filter.may_describe(image, topic),
            // After a load, no topic is added before a subscriber's heartbeat has brought its filter.
            None => {
                !self.env.settings.has_authorizer
                    || known.is_some_and(|known| known.topics.contains(*topic))
            }
        };
        let stored = known.map(|known| &known.topics);
        let remembered = &mut self.group.remembered;
        let (matching, steps) = remembered.matching(expression, compiled, image, stored);
        let cost = |written_bytes| MatchCost {
            steps,
            written_bytes,
        };
        let Some(matching) = matching else {
            self.match_after_pause();
            return cost(0);
        };
        let topics: Vec<&Arc<str>> = matching.iter().filter(is_visible).collect();
        if known.is_some_and(|known| known.topics.iter().eq(topics.iter().copied())) {
            return cost(0);
        }
        let names = topics.iter().map(|topic| topic.len());
        let bytes = names.sum::<usize>() + expression.len();
        let value = ConsumerGroupRegularExpressionValue {
            topics: topics.into_iter().map(word).collect(),
            version: self.env.image.offset(),
            timestamp: self.env.now.wall_ms,
        };
        self.write(ConsumerGroupPart::Regex(
            Arc::clone(expression),
            Some(value),
        ));
        cost(bytes)
    }

    pub(crate) fn has_matched_topics(&self, expression: &str) -> bool {
        let matched = self.group.matched.get(expression);
        matched.is_some_and(|matched| !matched.topics.is_empty())
    }

    /// Goes on with matching after [`MATCH_PAUSE`].
    pub(crate) fn match_after_pause(&mut self) {
        let key = GroupTimerKey::group(self.id, GroupTimerKind::Regex);
        let deadline = self.env.now.monotonic + MATCH_PAUSE;
        self.env.timers.arm(key, deadline);
    }

    /// Matches all expressions again, soon but not too often.
    pub(crate) fn match_soon(&mut self) {
        let matched = self.group.matched.values();
        let last_ms = matched.map(|matched| matched.at_ms).max().unwrap_or(0);
        let age_ms = self.env.now.wall_ms.saturating_sub(last_ms);
        let age = u64::try_from(age_ms).map_or(MATCH_INTERVAL, Duration::from_millis);
        let key = GroupTimerKey::group(self.id, GroupTimerKind::Regex);
        let deadline = self.env.now.monotonic + MATCH_INTERVAL.saturating_sub(age);
        // An earlier deadline stays, because it may be that of the next slice.
        let armed = self.env.timers.deadline(&key).unwrap_or(deadline);
        self.env.timers.arm(key, deadline.min(armed));
    }

    /// Sees to it that expressions are matched again in any case, `group.consumer.regex.refresh.interval.ms`
    /// from now at the latest.
    pub(crate) fn keep_matching(&mut self) {
        let key = GroupTimerKey::group(self.id, GroupTimerKind::Regex);
        if self.group.expressions.is_empty() {
            self.env.timers.disarm(&key);
        } else if self.env.timers.deadline(&key).is_none() {
            let interval = self.env.settings.consumer_regex_refresh_interval;
            self.env.timers.arm(key, self.env.now.monotonic + interval);
        }
    }

    /// Moves a member as far towards its target as what it says it has allows.
    pub(crate) fn reconcile(
        &mut self,
        member_id: &Arc<str>,
        claimed: Option<&[TopicPartitions]>,
        has_new_subscription: bool,
    ) {
        let group = &*self.group;
        let Some(member) = group.members.get(member_id) else {
            return;
        };
        if !has_new_subscription && member.current.is_reconciled_to(group.target_epoch) {
            return;
        }
        let image = self.env.image;
        let member_metadata = &*member.member_metadata;
        let is_subscribed = |topic: &TopicId| {
            let topic = image.topic_by_id(*topic);
            topic.is_some_and(|topic| group.is_member_subscribed(member_metadata, topic.name()))
        };
        let next = ReconciliationInput {
            target_epoch: group.target_epoch,
            target: &group.target_of(member_id).partitions().collect(),
            claimed,
            has_new_subscription,
            is_subscribed: &is_subscribed,
            is_held: &|topic, partition| group.is_held(*topic, partition),
        }
        .take(&member.current);
        if next == member.current {
            return;
        }
        let is_classic = member_metadata.is_classic();
        let timeout = member_metadata.rebalance_timeout();
        let must_revoke = next.state == ConsumerMemberState::Unrevoked;
        let value = next.to_record();
        self.write(ConsumerGroupPart::Current(
            Arc::clone(member_id),
            Some(value),
        ));
        // A classic member that has to give something up is asked to rejoin, with a timer of its own.
        if must_revoke && !is_classic {
            self.arm(member_id, GroupTimerKind::Rebalance, timeout);
        } else {
            self.disarm(member_id, GroupTimerKind::Rebalance);
        }
    }

    pub(crate) fn arm(&mut self, member: &Arc<str>, kind: GroupTimerKind, wait: Duration) {
        let key = GroupTimerKey::member(self.id, member, kind);
        self.env.timers.arm(key, self.env.now.monotonic + wait);
    }

    pub(crate) fn disarm(&mut self, member: &Arc<str>, kind: GroupTimerKind) {
        let key = GroupTimerKey::member(self.id, member, kind);
        self.env.timers.disarm(&key);
    }

    /// The member was heard of.
    pub(crate) fn restart_session(&mut self, member_id: &Arc<str>) {
        let member = self.group.members.get(member_id);
        let classic = member.and_then(|member| member.member_metadata.classic.as_ref());
        let timeout = match classic {
            Some(classic) => classic.session_timeout(),
            None => group_config::session_timeout(self.id, self.env),
        };
        self.arm(member_id, GroupTimerKind::Session, timeout);
    }

    /// Removes members for good, and what was kept for them alone.
    pub(crate) fn remove(&mut self, members: &BTreeSet<Arc<str>>) {
        let mut expressions = BTreeSet::new();
        for id in members {
            let member = self.group.members.get(id);
            expressions.extend(member.and_then(|member| member.member_metadata.regex().cloned()));
            self.bury(id);
            for kind in MEMBER_TIMERS {
                self.disarm(id, kind);
            }
        }
        for expression in expressions {
            self.forget_expression(expression);
        }
        self.raise_epoch(true);
        if self.group.members.is_empty() {
            // The next member need not wait for the interval.
            self.write_target_epoch(0);
        } else {
            self.assign_soon();
        }
    }

    /// Writes the tombstones of a member.
    pub(crate) fn bury(&mut self, id: &Arc<str>) {
        self.write(ConsumerGroupPart::Current(Arc::clone(id), None));
        self.write(ConsumerGroupPart::Target(Arc::clone(id), None));
        self.write(ConsumerGroupPart::Member(Arc::clone(id), None));
    }

    /// Drops what an expression matched if no member subscribes it any more.
    pub(crate) fn forget_expression(&mut self, expression: Arc<str>) {
        if self.group.expressions.contains_key(&expression) {
            return;
        }
        self.group.remembered.forget(&expression);
        if self.group.matched.contains_key(&expression) {
            self.write(ConsumerGroupPart::Regex(expression, None));
        }
    }
}

/// Timers that belong to one member.
pub(crate) const MEMBER_TIMERS: [GroupTimerKind; 4] = [
    GroupTimerKind::Session,
    GroupTimerKind::Rebalance,
    GroupTimerKind::Join,
    GroupTimerKind::Sync,
];

/// How much of the assignment interval is left for a target that was computed at `computed_ms`.
pub(crate) fn remaining_interval(interval: Duration, computed_ms: i64, now_ms: i64) -> Duration {
    match u64::try_from(now_ms.saturating_sub(computed_ms)) {
        Ok(age_ms) if computed_ms > 0 => interval.saturating_sub(Duration::from_millis(age_ms)),
        // Never computed; or the clock was set back, and waiting could take any time.
        _ => Duration::ZERO,
    }
}
