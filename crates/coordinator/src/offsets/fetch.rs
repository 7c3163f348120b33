//! `OffsetFetch` for one group.

use protocol::Str;
use protocol::messages::offset_fetch::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopics, OffsetFetchResponseGroup,
    OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
};
use types::{ErrorCode, PartitionIndex, TopicId};

use super::{OffsetAndMetadata, OffsetMetadataManager, Topic};
use crate::env::{GroupCall, GroupEnvironment};
use crate::group::CoordinatedGroup;
use crate::request::GroupResponse;

/// No offset, no leader epoch.
const NONE: i32 = -1;

impl OffsetMetadataManager {
    /// `OffsetFetch` for one group. An offset that was never committed is no error. With `require_stable`, one that an
    /// open transaction may still replace is: the consumer asks again.
    pub(crate) fn fetch(
        &self,
        group: &CoordinatedGroup,
        call: &GroupCall<'_>,
        env: &mut GroupEnvironment<'_>,
        request: &OffsetFetchRequestGroup,
        require_stable: bool,
    ) {
        let allowed =
            group.validate_offset_fetch(request.member_id.as_deref(), request.member_epoch);
        let mut topics = match (&allowed, &request.topics) {
            (Err(_), _) => Vec::new(),
            (Ok(()), Some(topics)) => {
                let fetch = |topic| self.fetch_topic(call, env, topic);
                topics.iter().map(fetch).collect()
            }
            (Ok(()), None) => self.fetch_all(call, env),
        };
        for topic in &mut topics {
            self.lower_to_restored_ends(call, env, topic);
        }
        if require_stable && self.pending.has_any(call.id) {
            topics
                .iter_mut()
                .for_each(|topic| self.hide_unstable(call, topic));
        }
        let answer = OffsetFetchResponseGroup {
            group_id: request.group_id.clone(),
            topics,
            error_code: allowed.err().unwrap_or(ErrorCode::None).to_wire(),
        };
        env.out
            .answer(call.id, call.token, GroupResponse::OffsetFetch(answer));
    }

    fn lower_to_restored_ends(
        &self,
        call: &GroupCall<'_>,
        env: &GroupEnvironment<'_>,
        topic: &mut OffsetFetchResponseTopics,
    ) {
        let known = env.image.topic(&topic.name);
        for fetched in &mut topic.partitions {
            let index = fetched.partition_index;
            let Some(registration) = known.and_then(|known| known.partition(index)) else {
                continue;
            };
            let awaits_end = registration.awaits_logs() && env.image.restored_ms().is_some();
            if !awaits_end && registration.restored_ends.is_empty() {
                continue;
            }
            let Some(committed) = self.get(call.id, &topic.name, index) else {
                continue;
            };
            let offset = committed.resume_offset(registration);
            if awaits_end {
                // Only the election determines the restored end. The consumer retries.
                *fetched = partition(index, None);
                fetched.error_code = ErrorCode::UnstableOffsetCommit.to_wire();
            } else if offset < fetched.committed_offset {
                (fetched.committed_offset, fetched.committed_leader_epoch) = (offset, NONE);
            }
        }
    }

    fn hide_unstable(&self, call: &GroupCall<'_>, topic: &mut OffsetFetchResponseTopics) {
        for fetched in &mut topic.partitions {
            if self
                .pending
                .has(call.id, &topic.name, fetched.partition_index)
            {
                *fetched = partition(fetched.partition_index, None);
                fetched.error_code = ErrorCode::UnstableOffsetCommit.to_wire();
            }
        }
    }

    fn fetch_topic(
        &self,
        call: &GroupCall<'_>,
        env: &GroupEnvironment<'_>,
        topic: &OffsetFetchRequestTopics,
    ) -> OffsetFetchResponseTopics {
        let of_partition = |index: &PartitionIndex| {
            let committed = self.get(call.id, &topic.name, *index);
            let committed = committed.filter(|it| {
                let is_asked = topic.topic_id.is_zero() || it.belongs_to(TopicId(topic.topic_id));
                is_asked && Topic::of(it, &topic.name, env.image) != Topic::Recreated
            });
            partition(*index, committed)
        };
        OffsetFetchResponseTopics {
            name: topic.name.clone(),
            topic_id: topic.topic_id,
            partitions: topic.partition_indexes.iter().map(of_partition).collect(),
        }
    }

    fn fetch_all(
        &self,
        call: &GroupCall<'_>,
        env: &GroupEnvironment<'_>,
    ) -> Vec<OffsetFetchResponseTopics> {
        let mut fetched = Vec::new();
        for (name, partitions) in self.groups.get(call.id).into_iter().flatten() {
            let current = partitions
                .iter()
                .filter(|(_, it)| Topic::of(it, name, env.image) != Topic::Recreated);
            let topic = env.image.topic(name);
            let topic = OffsetFetchResponseTopics {
                name: Str::from(&**name),
                topic_id: topic.map(|topic| topic.id().0).unwrap_or_default(),
                partitions: current
                    .map(|(index, committed)| partition(*index, Some(committed)))
                    .collect(),
            };
            if !topic.partitions.is_empty() {
                fetched.push(topic);
            }
        }
        fetched
    }
}

fn partition(
    index: PartitionIndex,
    committed: Option<&OffsetAndMetadata>,
) -> OffsetFetchResponsePartitions {
    let metadata = committed.map_or("", |it| &*it.metadata);
    OffsetFetchResponsePartitions {
        partition_index: index,
        committed_offset: committed.map_or(NONE.into(), |it| it.offset),
        committed_leader_epoch: committed.map_or(NONE, |it| it.leader_epoch),
        metadata: Some(Str::from(metadata)),
        error_code: ErrorCode::None.to_wire(),
    }
}
