//! `ConsumerGroupHeartbeat`: a member joins, goes on, or leaves.
//!
//! ```text
//! check the request ─▶ find the group, or make it (from a classic one) ─▶ find the member, or make it
//!   ─▶ what it said of itself ─▶ group epoch ─▶ target ─▶ one step towards the target ─▶ answer
//! ```
//!
//! Everything that can be refused is refused before the first record is written.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use patterns::{CompiledPattern, PatternBudget};
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, TopicPartitions,
};
use types::ErrorCode;

use super::error::ConsumerGroupError;
use super::member::{
    ConsumerGroupMember, ConsumerMemberMetadata, ConsumerMemberState, LEFT, LEFT_FOR_NOW, word,
};
use super::state::ConsumerGroup;
use super::update::ConsumerGroupUpdate;
use super::upgrade::GroupUpgrade;
use super::{assign, group_config, leave, request as said, topic_cache};
use crate::env::{GroupCall, GroupEnvironment};
use crate::group::CoordinatedGroup;
use crate::record::ConsumerGroupPart;

/// How soon a member comes back that waits for a target, or for partitions others have still to give
/// up. Kafka lets it wait for a whole heartbeat interval.
const UNSETTLED_INTERVAL: Duration = Duration::from_secs(1);

/// The result of looking up a request's member in the group.
pub(crate) enum MemberLookup {
    /// An existing member.
    Member(Arc<str>),
    /// A new member.
    Newcomer(Arc<str>),
    /// A new member that replaces the static member `of`.
    Successor { of: Arc<str>, id: Arc<str> },
}

impl MemberLookup {
    pub(crate) const fn id(&self) -> &Arc<str> {
        match self {
            Self::Member(id) | Self::Newcomer(id) | Self::Successor { id, .. } => id,
        }
    }
}

/// Decides a heartbeat.
pub(crate) fn decide(
    slot: &mut CoordinatedGroup,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    request: &ConsumerGroupHeartbeatRequest,
) -> Result<ConsumerGroupHeartbeatResponse, ConsumerGroupError> {
    said::check(request, call.caller.version, env.settings)?;
    if matches!(request.member_epoch, LEFT | LEFT_FOR_NOW) {
        return leave::decide(slot, call, env, request);
    }
    let is_joining = request.member_epoch == 0;
    let mut upgrade = match slot {
        CoordinatedGroup::Consumer(_) => None,
        CoordinatedGroup::Absent if is_joining => Some(GroupUpgrade::from_nothing()),
        CoordinatedGroup::Classic(classic) if is_joining => {
            Some(GroupUpgrade::of(classic, call.id, env.image, env.settings)?)
        }
        CoordinatedGroup::Absent | CoordinatedGroup::Classic(_) => {
            return Err(ConsumerGroupError::no_group(call.id));
        }
        CoordinatedGroup::Share(_) | CoordinatedGroup::Streams(_) => {
            let message = format!("Group {} is not a consumer group.", call.id);
            return Err(ConsumerGroupError::new(ErrorCode::GroupIdNotFound, message));
        }
    };
    let group = match (&*slot, &upgrade) {
        (_, Some(upgrade)) => &upgrade.group,
        (CoordinatedGroup::Consumer(group), None) => group,
        _ => return Err(ConsumerGroupError::no_group(call.id)),
    };
    check_size(group, request, env.settings.consumer_max_size)?;
    let member_lookup = look_up_member(group, call, request)?;
    let before = group.members.get(match &member_lookup {
        MemberLookup::Successor { of, .. } => of,
        MemberLookup::Member(id) | MemberLookup::Newcomer(id) => id,
    });
    let before = before
        .map(|member| Arc::clone(&member.member_metadata))
        .unwrap_or_default();
    let news = said::merge(&before, request, call.caller);
    let compiled = compile_new_regex(group, &before, news.as_ref())?;

    if let Some(upgrade) = upgrade.take() {
        upgrade.carry_out(slot, call.id, env);
    }
    let CoordinatedGroup::Consumer(group) = slot else {
        return Err(ConsumerGroupError::no_group(call.id));
    };
    let id = call.id;
    let mut work = ConsumerGroupUpdate { id, group, env };
    if let Some((expression, filter)) = news
        .as_ref()
        .unwrap_or(&before)
        .regex()
        .zip(call.caller.topic_filter.clone())
    {
        let former = work
            .group
            .remembered
            .filters
            .insert(Arc::clone(expression), filter);
        if former.is_none() && work.group.matched.contains_key(expression) {
            work.match_soon();
        }
    }
    work.member_said(&member_lookup, &before, news, compiled, request)
}

impl ConsumerGroupUpdate<'_, '_> {
    fn member_said(
        &mut self,
        member_lookup: &MemberLookup,
        before: &Arc<ConsumerMemberMetadata>,
        news: Option<ConsumerMemberMetadata>,
        compiled: Option<CompiledPattern>,
        request: &ConsumerGroupHeartbeatRequest,
    ) -> Result<ConsumerGroupHeartbeatResponse, ConsumerGroupError> {
        let id = member_lookup.id();
        let claimed = request.topic_partitions.as_deref();
        let had = self
            .group
            .members
            .get(id)
            .map(|member| member.current.assigned.clone());
        let after = news.map_or_else(|| Arc::clone(before), Arc::new);
        let votes_anew = before.server_assignor != after.server_assignor;
        let assignor = |work: &Self| {
            let configured = &work.env.settings.consumer_assignors;
            votes_anew.then(|| assign::preferred(work.group, configured))
        };
        let former_assignor = assignor(self);
        let has_new_subscription = self.take_in(member_lookup, before, &after, compiled);
        self.raise_epoch_if(has_new_subscription || assignor(self) != former_assignor);
        self.assign_when_due();
        self.reconcile(id, claimed, has_new_subscription);
        self.restart_session(id);

        let Some(member) = self.group.members.get(id) else {
            return Err(ConsumerGroupError::unknown_member(id));
        };
        let assigned = &member.current.assigned;
        let is_news = had.as_ref() != Some(assigned);
        Ok(ConsumerGroupHeartbeatResponse {
            member_id: Some(word(id)),
            member_epoch: member.current.epoch,
            heartbeat_interval_ms: self.next_heartbeat_ms(member),
            assignment: (is_news || said::is_full(request)).then(|| assigned.to_answer()),
            ..ConsumerGroupHeartbeatResponse::default()
        })
    }

    /// Writes what the member is now. Returns whether it subscribes other topics than before; an expression that
    /// matches the same ones is no news.
    ///
    /// `compiled` is the expression of `after`, if the caller has compiled it already.
    pub(crate) fn take_in(
        &mut self,
        member_lookup: &MemberLookup,
        before: &Arc<ConsumerMemberMetadata>,
        after: &Arc<ConsumerMemberMetadata>,
        compiled: Option<CompiledPattern>,
    ) -> bool {
        let id = member_lookup.id();
        if let MemberLookup::Successor { of, id } = member_lookup {
            self.succeed(of, id, after);
        } else if before != after || !self.group.members.contains_key(id) {
            let value = after.to_record();
            self.write(ConsumerGroupPart::Member(Arc::clone(id), Some(value)));
        }
        let mut has_new_topics = before.topic_names != after.topic_names;
        if before.regex() != after.regex() {
            let former = self.matched_by(before);
            if let Some(expression) = before.regex() {
                self.forget_expression(Arc::clone(expression));
            }
            if let Some(expression) = after.regex()
                && !self.group.matched.contains_key(expression)
            {
                self.match_topics(expression, compiled);
            }
            has_new_topics |= former != self.matched_by(after);
            self.keep_matching();
        }
        has_new_topics
    }

    /// The topics that the member's expression matches.
    fn matched_by(&self, member_metadata: &ConsumerMemberMetadata) -> BTreeSet<Arc<str>> {
        let matched = member_metadata
            .regex()
            .and_then(|it| self.group.matched.get(it));
        matched.map(|it| it.topics.clone()).unwrap_or_default()
    }

    /// A static member comes back under another id: it gets what the old one had.
    fn succeed(
        &mut self,
        old: &Arc<str>,
        new: &Arc<str>,
        member_metadata: &ConsumerMemberMetadata,
    ) {
        let Some(member) = self.group.members.get(old).cloned() else {
            return;
        };
        let target = self.group.target_of(old);
        self.bury(old);
        for kind in super::update::MEMBER_TIMERS {
            self.disarm(old, kind);
        }
        let mut current = member.current;
        current.epoch = 0;
        current.previous_epoch = 0;
        let target = assign::to_record(&target);
        self.write(ConsumerGroupPart::Member(
            Arc::clone(new),
            Some(member_metadata.to_record()),
        ));
        self.write(ConsumerGroupPart::Target(Arc::clone(new), Some(target)));
        self.write(ConsumerGroupPart::Current(
            Arc::clone(new),
            Some(current.to_record()),
        ));
    }

    pub(crate) fn raise_epoch_if(&mut self, has_new_subscription: bool) {
        // Topics that changed raise the epoch when they do; nothing to look for in every heartbeat.
        if has_new_subscription {
            self.raise_epoch(true);
        }
    }

    fn next_heartbeat_ms(&self, member: &ConsumerGroupMember) -> i32 {
        let interval = group_config::heartbeat_interval(self.id, self.env);
        let current = &member.current;
        let waits_for_target = self.group.target_epoch < self.group.epoch;
        // One that has to give up partitions says so as soon as it did.
        let interval = if waits_for_target || current.state == ConsumerMemberState::Unreleased {
            interval.min(UNSETTLED_INTERVAL)
        } else {
            interval
        };
        i32::try_from(interval.as_millis()).unwrap_or(i32::MAX)
    }
}

fn check_size(
    group: &ConsumerGroup,
    request: &ConsumerGroupHeartbeatRequest,
    max: usize,
) -> Result<(), ConsumerGroupError> {
    let is_static = request.instance_id.as_ref();
    let is_known = group.members.contains_key(&*request.member_id)
        || is_static.is_some_and(|instance| group.static_members.contains_key(&**instance));
    if is_known || group.members.len() < max {
        return Ok(());
    }
    let message = format!("The consumer group has reached its maximum capacity of {max} members.");
    Err(ConsumerGroupError::new(
        ErrorCode::GroupMaxSizeReached,
        message,
    ))
}

fn look_up_member(
    group: &ConsumerGroup,
    call: &GroupCall<'_>,
    request: &ConsumerGroupHeartbeatRequest,
) -> Result<MemberLookup, ConsumerGroupError> {
    let is_joining = request.member_epoch == 0;
    let id: Arc<str> = match request.member_id.is_empty() {
        true => Arc::from(call.caller.fresh_id.to_string()),
        false => Arc::from(&*request.member_id),
    };
    let Some(instance) = &request.instance_id else {
        return match group.members.get(&id) {
            Some(member) => {
                check_epoch(member, request)?;
                Ok(MemberLookup::Member(id))
            }
            None if is_joining => Ok(MemberLookup::Newcomer(id)),
            None => Err(ConsumerGroupError::unknown_member(&id)),
        };
    };
    let Some((owner, member)) = group.static_member(instance) else {
        if !is_joining {
            return Err(ConsumerGroupError::unknown_member(instance));
        }
        return Ok(match group.members.contains_key(&id) {
            true => MemberLookup::Member(id),
            false => MemberLookup::Newcomer(id),
        });
    };
    if is_joining {
        if member.current.epoch != LEFT_FOR_NOW && !member.member_metadata.is_classic() {
            if *owner == id {
                // The response to its first join was an error, although the join was committed.
                return Ok(MemberLookup::Member(id));
            }
            return Err(ConsumerGroupError::instance_in_use(
                ErrorCode::UnreleasedInstanceId,
                instance,
                owner,
            ));
        }
        let of = Arc::clone(owner);
        return Ok(MemberLookup::Successor { of, id });
    }
    if *owner != id {
        return Err(ConsumerGroupError::instance_in_use(
            ErrorCode::FencedInstanceId,
            instance,
            owner,
        ));
    }
    check_epoch(member, request)?;
    Ok(MemberLookup::Member(id))
}

/// A member is believed if it knows its epoch, or the one before and has nothing that the answer it
/// missed may have taken away.
fn check_epoch(
    member: &ConsumerGroupMember,
    request: &ConsumerGroupHeartbeatRequest,
) -> Result<(), ConsumerGroupError> {
    let (said, known) = (request.member_epoch, member.current.epoch);
    if said == 0 {
        return Ok(());
    }
    if member.current.state == ConsumerMemberState::Unknown {
        return Err(ConsumerGroupError::fenced(
            "The member is in a state that is not known.",
        ));
    }
    let covers = |claimed: &[TopicPartitions]| member.current.assigned.covers(claimed);
    let owns_no_more = || request.topic_partitions.as_deref().is_some_and(covers);
    if member.current.accepts_epoch(said, owns_no_more) {
        return Ok(());
    }
    let relation = if said > known { "greater" } else { "smaller" };
    let why = format!("The member has a {relation} epoch ({said}) than the one known ({known}).");
    Err(ConsumerGroupError::fenced(&why))
}

/// Compiles the member's expression if the group does not know it yet, so that an invalid one is rejected.
fn compile_new_regex(
    group: &ConsumerGroup,
    before: &ConsumerMemberMetadata,
    after: Option<&ConsumerMemberMetadata>,
) -> Result<Option<CompiledPattern>, ConsumerGroupError> {
    match after.and_then(ConsumerMemberMetadata::regex) {
        Some(expression)
            if before.regex() != Some(expression) && !group.matched.contains_key(expression) =>
        {
            let compiled = topic_cache::compile(expression, &mut PatternBudget::for_request());
            compiled.map(Some).map_err(|error| {
                let message = format!(
                    "SubscribedTopicRegex `{expression}` is not a valid regular expression: {error}."
                );
                ConsumerGroupError::new(ErrorCode::InvalidRegularExpression, message)
            })
        }
        _ => Ok(None),
    }
}
