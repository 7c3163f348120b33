//! A consumer group member: its metadata and its current assignment.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use protocol::Str;
use protocol::data::consumer_group_current_member_assignment::ConsumerGroupCurrentMemberAssignmentValue;
use protocol::data::consumer_group_member_metadata::{
    ClassicMemberMetadata, ClassicProtocol, ConsumerGroupMemberMetadataValue,
};
use types::{PartitionIndex, TopicId};

use super::owned_partitions::OwnedPartitions;

/// The epoch of a static member that left and is expected back.
pub(crate) const LEFT_FOR_NOW: i32 = -2;
/// The epoch of a member that is gone.
pub(crate) const LEFT: i32 = -1;

/// A member of a consumer group. Hard state: exactly what the log says.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ConsumerGroupMember {
    /// Changes seldom; shared so that a changed epoch does not copy it.
    pub(crate) member_metadata: Arc<ConsumerMemberMetadata>,
    pub(crate) current: CurrentAssignment,
}

/// A member's subscription and client details.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ConsumerMemberMetadata {
    pub(crate) instance_id: Option<Arc<str>>,
    pub(crate) rack_id: Option<Arc<str>>,
    pub(crate) client_id: Arc<str>,
    pub(crate) client_host: Arc<str>,
    pub(crate) topic_names: BTreeSet<Arc<str>>,
    /// As it was given; use [`ConsumerMemberMetadata::regex`] to know whether there is one.
    pub(crate) topic_regex: Option<Arc<str>>,
    pub(crate) rebalance_timeout_ms: i32,
    pub(crate) server_assignor: Option<Arc<str>>,
    /// Set for a member that uses the classic protocol.
    pub(crate) classic: Option<ClassicMemberInfo>,
}

/// The details from a classic member's `JoinGroup`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ClassicMemberInfo {
    pub(crate) session_timeout_ms: i32,
    /// Names with the embedded subscriptions, the preferred one first.
    pub(crate) protocols: Vec<(Arc<str>, Bytes)>,
}

/// A member's progress in reconciling with its target assignment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CurrentAssignment<K = TopicId> {
    /// The member epoch that its next heartbeat should carry.
    pub(crate) epoch: i32,
    /// Also accepted, in case the response with `epoch` was lost.
    pub(crate) previous_epoch: i32,
    pub(crate) state: ConsumerMemberState,
    /// The partitions that it may consume.
    pub(crate) assigned: OwnedPartitions<K>,
    /// The partitions whose revocation it has yet to acknowledge.
    pub(crate) revoking: OwnedPartitions<K>,
}

/// A member's reconciliation state, numbered as Kafka's `MemberState`.
///
/// ```text
///            target moved on, nothing to give up
///          ┌──────────────────────────────┐
///          │                              ▼
///       Stable ──▶ Unrevoked ──▶ Unreleased ──▶ Stable
///             must give up    others have not given up yet what it is to get
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ConsumerMemberState {
    /// The member has its whole assignment for its epoch.
    #[default]
    Stable,
    /// The member has not acknowledged the revocation of some partitions.
    Unrevoked,
    /// The member waits for partitions that other members have yet to revoke.
    Unreleased,
    /// Written by a version that knows more states than this one.
    Unknown,
}

impl ConsumerMemberState {
    pub(crate) const fn to_wire(self) -> i8 {
        match self {
            Self::Stable => 0,
            Self::Unrevoked => 1,
            Self::Unreleased => 2,
            Self::Unknown => 127,
        }
    }

    pub(crate) const fn from_wire(number: i8) -> Self {
        match number {
            0 => Self::Stable,
            1 => Self::Unrevoked,
            2 => Self::Unreleased,
            _ => Self::Unknown,
        }
    }
}

impl Default for ConsumerMemberMetadata {
    fn default() -> Self {
        Self {
            instance_id: None,
            rack_id: None,
            client_id: Arc::from(""),
            client_host: Arc::from(""),
            topic_names: BTreeSet::new(),
            topic_regex: Some(Arc::from("")),
            rebalance_timeout_ms: -1,
            server_assignor: None,
            classic: None,
        }
    }
}

impl ConsumerMemberMetadata {
    /// The regular expression it subscribed, if any.
    pub(crate) fn regex(&self) -> Option<&Arc<str>> {
        self.topic_regex.as_ref().filter(|regex| !regex.is_empty())
    }

    pub(crate) const fn is_classic(&self) -> bool {
        self.classic.is_some()
    }

    pub(crate) fn rebalance_timeout(&self) -> Duration {
        millis(self.rebalance_timeout_ms)
    }

    pub(crate) fn from_record(value: &ConsumerGroupMemberMetadataValue) -> Self {
        Self {
            instance_id: value.instance_id.as_ref().map(own),
            rack_id: value.rack_id.as_ref().map(own),
            client_id: own(&value.client_id),
            client_host: own(&value.client_host),
            topic_names: value.subscribed_topic_names.iter().map(own).collect(),
            topic_regex: value.subscribed_topic_regex.as_ref().map(own),
            rebalance_timeout_ms: value.rebalance_timeout_ms,
            server_assignor: value.server_assignor.as_ref().map(own),
            classic: value
                .classic_member_metadata
                .as_ref()
                .map(ClassicMemberInfo::from_record),
        }
    }

    pub(crate) fn to_record(&self) -> ConsumerGroupMemberMetadataValue {
        ConsumerGroupMemberMetadataValue {
            instance_id: self.instance_id.as_ref().map(word),
            rack_id: self.rack_id.as_ref().map(word),
            client_id: word(&self.client_id),
            client_host: word(&self.client_host),
            subscribed_topic_names: self.topic_names.iter().map(word).collect(),
            subscribed_topic_regex: self.topic_regex.as_ref().map(word),
            rebalance_timeout_ms: self.rebalance_timeout_ms,
            server_assignor: self.server_assignor.as_ref().map(word),
            classic_member_metadata: self.classic.as_ref().map(ClassicMemberInfo::to_record),
        }
    }
}

impl ClassicMemberInfo {
    pub(crate) fn session_timeout(&self) -> Duration {
        millis(self.session_timeout_ms)
    }

    fn from_record(value: &ClassicMemberMetadata) -> Self {
        let protocols = value.supported_protocols.iter();
        Self {
            session_timeout_ms: value.session_timeout_ms,
            protocols: protocols
                // A slice of the log would keep the whole batch in memory.
                .map(|p| (own(&p.name), Bytes::copy_from_slice(&p.metadata)))
                .collect(),
        }
    }

    fn to_record(&self) -> ClassicMemberMetadata {
        let protocols = self.protocols.iter();
        ClassicMemberMetadata {
            session_timeout_ms: self.session_timeout_ms,
            supported_protocols: protocols
                .map(|(name, metadata)| ClassicProtocol {
                    name: word(name),
                    metadata: metadata.clone(),
                })
                .collect(),
        }
    }
}

impl<K> Default for CurrentAssignment<K> {
    fn default() -> Self {
        Self {
            epoch: 0,
            previous_epoch: 0,
            state: ConsumerMemberState::default(),
            assigned: OwnedPartitions::default(),
            revoking: OwnedPartitions::default(),
        }
    }
}

impl<K: Clone + Ord> CurrentAssignment<K> {
    /// What no other member may have: what the member may read, and what it has not given up yet.
    pub(crate) fn held(&self) -> impl Iterator<Item = (K, PartitionIndex, i32)> {
        self.assigned.iter().chain(self.revoking.iter())
    }

    /// Whether there is nothing left to do until the target moves on.
    pub(crate) fn is_reconciled_to(&self, target_epoch: i32) -> bool {
        self.state == ConsumerMemberState::Stable && self.epoch == target_epoch
    }

    /// Whether a heartbeat may carry this epoch. The previous one is accepted in case a response was lost, but only if
    /// the member owns no more than it is assigned now.
    pub(crate) fn accepts_epoch(&self, epoch: i32, owns_no_more: impl FnOnce() -> bool) -> bool {
        epoch == self.epoch
            || (epoch < self.epoch && epoch == self.previous_epoch && owns_no_more())
    }

    /// Whether the member has had the partition ever since an earlier `epoch`, so that a commit with that epoch is
    /// still valid (KIP-1251).
    pub(crate) fn has_held_since(&self, epoch: i32, topic: K, partition: PartitionIndex) -> bool {
        let since = self.assigned.since(topic.clone(), partition);
        let since = since.or_else(|| self.revoking.since(topic, partition));
        since.is_some_and(|since| (since..self.epoch).contains(&epoch))
    }

    /// The assignment of a static member that has left and is expected back.
    pub(crate) fn left_for_now(&self) -> Self {
        Self {
            epoch: LEFT_FOR_NOW,
            previous_epoch: self.previous_epoch,
            state: self.state,
            // A member that comes back under this name has had them from the beginning.
            assigned: self.assigned.since_all(0),
            revoking: OwnedPartitions::default(),
        }
    }
}

impl CurrentAssignment {
    pub(crate) fn from_record(value: &ConsumerGroupCurrentMemberAssignmentValue) -> Self {
        let owned = |topics| OwnedPartitions::from_record(topics, value.member_epoch);
        Self {
            epoch: value.member_epoch,
            previous_epoch: value.previous_member_epoch,
            state: ConsumerMemberState::from_wire(value.state),
            assigned: owned(&value.assigned_partitions),
            revoking: owned(&value.partitions_pending_revocation),
        }
    }

    pub(crate) fn to_record(&self) -> ConsumerGroupCurrentMemberAssignmentValue {
        ConsumerGroupCurrentMemberAssignmentValue {
            member_epoch: self.epoch,
            previous_member_epoch: self.previous_epoch,
            state: self.state.to_wire(),
            assigned_partitions: self.assigned.to_record(),
            partitions_pending_revocation: self.revoking.to_record(),
        }
    }
}

/// A name that does not keep the request it came in.
pub(crate) fn own(name: &Str) -> Arc<str> {
    Arc::from(&**name)
}

/// A name for the wire.
pub(crate) fn word(name: &Arc<str>) -> Str {
    Str::from(&**name)
}

/// Milliseconds of the wire, nothing for negative ones.
pub(crate) fn millis(ms: i32) -> Duration {
    Duration::from_millis(u64::try_from(ms).unwrap_or(0))
}
