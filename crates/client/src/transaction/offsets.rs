//! The group offsets that are sent to a transaction.

use std::collections::BTreeMap;

use types::{ErrorCode, TopicPartition, Uuid};

use crate::admin::NewOffset;
use crate::group::commit::{ConsumedPosition, OffsetsToCommit};
use crate::{Error, Result};

/// How far a group has read, and which member says so. With the member's generation the coordinator refuses offsets of
/// partitions that another member has taken over (KIP-447). [`GroupConsumer::offsets`](crate::GroupConsumer::offsets)
/// makes one.
#[derive(Debug, Clone)]
pub struct GroupOffsets {
    pub(crate) group_id: String,
    /// The member, or why it may not commit.
    pub(crate) member: Result<TxnGroupMember, &'static str>,
    pub(crate) offsets: OffsetsToCommit,
}

/// The identity under which offsets are committed.
#[derive(Debug, Clone)]
pub(crate) struct TxnGroupMember {
    pub(crate) member_id: String,
    pub(crate) instance_id: Option<String>,
    /// The generation of a classic group, or the member epoch of a consumer group.
    pub(crate) generation: i32,
}

impl GroupOffsets {
    /// The offsets of a consumer that assigns partitions itself. Only the transactional id then keeps two instances of
    /// the application apart.
    #[must_use]
    pub fn without_member(
        group_id: &str,
        offsets: impl IntoIterator<Item = (TopicPartition, NewOffset)>,
    ) -> Self {
        let topic_id = Uuid::ZERO;
        let offsets = offsets.into_iter();
        let offsets =
            offsets.map(|(partition, new)| (partition, ConsumedPosition { new, topic_id }));
        Self {
            group_id: group_id.to_owned(),
            member: Ok(TxnGroupMember {
                member_id: String::new(),
                instance_id: None,
                generation: -1,
            }),
            offsets: BTreeMap::from_iter(offsets),
        }
    }

    /// The group.
    #[must_use]
    pub fn group_id(&self) -> &str {
        &self.group_id
    }

    /// The offset from which each partition is read next.
    pub fn iter(&self) -> impl Iterator<Item = (&TopicPartition, &NewOffset)> {
        self.offsets.iter().map(|(key, it)| (key, &it.new))
    }

    /// Whether there is no partition.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.offsets.is_empty()
    }

    pub(super) fn member(&self) -> Result<&TxnGroupMember> {
        self.member.as_ref().map_err(|why| {
            let what = format!("commit of group {}", self.group_id);
            Error::refused(ErrorCode::RebalanceInProgress.to_wire(), Some(why), what)
        })
    }
}
