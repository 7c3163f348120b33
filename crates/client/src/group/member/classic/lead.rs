//! The leader's part: assigns the partitions.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use protocol::Str;
use protocol::messages::join_group::JoinGroupResponseMember;
use protocol::messages::sync_group::SyncGroupRequestAssignment;

use super::super::{Moment, Step};
use super::Classic;
use crate::Result;
use crate::group::assignor::{AssignorMember, PartitionCounts};
use crate::group::protocol::{self as wire, ClassicSubscription};

impl Classic {
    /// Whether the leader knows all topics that members subscribe to. A topic that does not exist counts as known,
    /// with 0 partitions.
    pub(super) fn is_known(&self, members: &[JoinGroupResponseMember]) -> bool {
        let mut topics = all_topics(members).into_iter();
        topics.all(|topic| self.known.contains_key(&topic))
    }

    /// Makes the assignment with the assignor that the members have voted for.
    pub(super) fn assign_partitions(
        &mut self,
        now: Moment,
        members: &[JoinGroupResponseMember],
        is_done: bool,
    ) -> Step {
        let Some(assignor) = self.assignor else {
            return self.fail_with("the coordinator selected no assignor");
        };
        let counts = self.counts(&all_topics(members));
        let rejoin_by = now + self.config.session_timeout;
        let candidates: Vec<_> = members.iter().map(candidate).collect();
        let mut assignment = assignor.assign(&candidates, &counts);
        if is_done {
            // The coordinator keeps the existing assignment. Only the former leader knew which partitions were held
            // back, and for which topics it was made.
            match assignor.is_cooperative() {
                true => self.rejoin_by = Some(rejoin_by),
                false => {
                    let own = assignment.remove(&self.member_id).unwrap_or_default();
                    self.expected = Some(own.into_iter().collect());
                }
            }
            self.assigned_counts = Some(counts);
            return self.sync(Vec::new());
        }
        let assigned_count: usize = assignment.values().map(Vec::len).sum();
        let all = counts
            .values()
            .map(|count| usize::try_from(*count).unwrap_or(0));
        self.rejoin_by = (assigned_count < all.sum()).then_some(rejoin_by);
        let encoded = assignment.into_iter().map(|(member_id, partitions)| {
            Ok(SyncGroupRequestAssignment {
                member_id: Str::from(member_id),
                assignment: wire::encode_assignment(&partitions)?,
            })
        });
        let encoded: Result<Vec<_>, protocol::EncodeError> = encoded.collect();
        self.assigned_counts = Some(counts);
        match encoded {
            Ok(assignments) => self.sync(assignments),
            Err(error) => self.fail_with(&error.to_string()),
        }
    }

    /// The number of partitions of each topic, 0 if it does not exist.
    pub(super) fn counts(&self, names: &BTreeSet<Arc<str>>) -> PartitionCounts {
        let count = |name: &Arc<str>| {
            self.known
                .get(name)
                .map_or(0, |facts| facts.partition_count)
        };
        let counted = names.iter().map(|name| (Arc::clone(name), count(name)));
        counted.collect()
    }
}

/// A member's subscription. One that cannot be decoded counts as empty.
fn subscription(metadata: &Bytes) -> ClassicSubscription {
    ClassicSubscription::decode(metadata).unwrap_or_else(|error| {
        tracing::warn!(%error, "a member's subscription cannot be decoded");
        ClassicSubscription::default()
    })
}

fn candidate(member: &JoinGroupResponseMember) -> AssignorMember {
    let subscription = subscription(&member.metadata);
    AssignorMember {
        member_id: member.member_id.to_string(),
        instance_id: member.group_instance_id.as_ref().map(ToString::to_string),
        topics: subscription.topics.into_iter().collect(),
        owned: subscription.owned,
        generation: subscription.generation,
    }
}

pub(super) fn all_topics(members: &[JoinGroupResponseMember]) -> BTreeSet<Arc<str>> {
    let subscriptions = members.iter().map(|member| subscription(&member.metadata));
    subscriptions
        .flat_map(|subscription| subscription.topics)
        .collect()
}
