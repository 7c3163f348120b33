//! Converts a classic group to and from a [`ClassicGroupSnapshot`], for online migration between
//! the classic and the consumer protocol (KIP-848).

use std::sync::Arc;

use bytes::Bytes;

use super::members::{AwaitedResponse, ClassicGroupMember};
use super::state::{ClassicGroup, ClassicGroupState};
use super::subscription;
use crate::env::GroupEnvironment;
use crate::record::GroupId;
use crate::timers::{GroupTimerKey, GroupTimerKind};

/// A classic group without its waiting requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClassicGroupSnapshot {
    /// Counts completed join phases; the epoch, seen as a consumer group.
    pub(crate) generation: i32,
    pub(crate) protocol_type: Option<Arc<str>>,
    /// The selected protocol.
    pub(crate) protocol: Option<Arc<str>>,
    pub(crate) leader: Option<Arc<str>>,
    pub(crate) members: Vec<ClassicMemberSnapshot>,
}

/// A member of a [`ClassicGroupSnapshot`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClassicMemberSnapshot {
    pub(crate) id: Arc<str>,
    pub(crate) instance_id: Option<Arc<str>>,
    pub(crate) client_id: Arc<str>,
    pub(crate) client_host: Arc<str>,
    pub(crate) rebalance_timeout_ms: i32,
    pub(crate) session_timeout_ms: i32,
    /// Names with metadata, in the order the member prefers them.
    pub(crate) protocols: Vec<(Arc<str>, Bytes)>,
    /// As the consumer protocol embeds it.
    pub(crate) assignment: Bytes,
}

impl ClassicGroup {
    /// Whether it has no members.
    pub(crate) fn is_empty(&self) -> bool {
        self.state == ClassicGroupState::Empty
    }

    /// What the consumer protocol has to know of the group.
    pub(crate) fn portrait(&self) -> ClassicGroupSnapshot {
        ClassicGroupSnapshot {
            generation: self.generation,
            protocol_type: self.protocol_type.clone(),
            protocol: self.protocol.clone(),
            leader: self.leader.clone(),
            members: self
                .members
                .iter()
                .map(ClassicGroupMember::portrait)
                .collect(),
        }
    }

    /// Ends the group in memory, not in the log: members that wait have to join again, and no timer of it fires
    /// any more. The caller puts something else in its place.
    pub(crate) fn dissolve(&mut self, env: &mut GroupEnvironment<'_>) {
        for id in self.members.ids() {
            self.wait(&id, AwaitedResponse::Nothing, env);
            let session = GroupTimerKey::member(&self.id, &id, GroupTimerKind::Session);
            env.timers.disarm(&session);
        }
        for id in std::mem::take(&mut self.pending) {
            let unused = GroupTimerKey::member(&self.id, &id, GroupTimerKind::PendingMember);
            env.timers.disarm(&unused);
        }
        env.timers.disarm(&self.timer(GroupTimerKind::Join));
        env.timers.disarm(&self.timer(GroupTimerKind::Sync));
    }

    /// Creates a stable group from the snapshot and writes its record. Members get a full session
    /// timeout. With `rebalance` all have to join again, which they learn by their next heartbeat.
    ///
    /// A protocol that is not given is voted for, a leader that is not given is chosen.
    pub(crate) fn from_portrait(
        portrait: ClassicGroupSnapshot,
        id: &GroupId,
        env: &mut GroupEnvironment<'_>,
        rebalance: bool,
    ) -> Self {
        let mut group = Self::empty(id, env.now.wall_ms);
        group.generation = portrait.generation.max(0);
        group.protocol_type = portrait.protocol_type;
        for member in portrait.members {
            group.members.insert(ClassicGroupMember::from(member));
        }
        if !group.members.is_empty() {
            group.state = ClassicGroupState::Stable;
            let leader = portrait.leader.filter(|it| group.members.get(it).is_some());
            group.leader = leader.or_else(|| group.next_leader());
            let vote = || group.members.vote(group.leader.as_deref());
            group.protocol = portrait.protocol.or_else(vote);
        }
        group.subscribed = subscription::of(&group);
        // In the log it has no leader then: another coordinator that takes over has them join again, too.
        let leader = group.leader.take_if(|_| rebalance);
        group.write(env);
        group.leader = leader.or(group.leader);
        for id in group.members.ids() {
            group.hear(&id, env);
        }
        if rebalance && !group.is_empty() {
            group.rebalance(env);
        }
        group
    }
}
