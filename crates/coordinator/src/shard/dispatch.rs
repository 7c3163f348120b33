//! Passes requests and timers to the rules of their group's type.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::env::{GroupCall, GroupEnvironment};
use crate::group::CoordinatedGroup;
use crate::offsets::{self, OffsetMetadataManager};
use crate::record::GroupId;
use crate::request::{GroupRequest, GroupResponse};
use crate::share::ShareStateCounters;
use crate::timers::{GroupTimerKey, GroupTimerKind};
use crate::{classic, consumer, share, streams};

/// What a decision may change besides timers: the groups, and the progress of offset expiration. Committed offsets
/// change only by replay.
pub(super) struct GroupState<'a> {
    pub(super) groups: &'a mut BTreeMap<GroupId, CoordinatedGroup>,
    pub(super) offsets: &'a mut OffsetMetadataManager,
    pub(super) counters: &'a mut ShareStateCounters,
}

impl GroupState<'_> {
    pub(super) fn group_id(&self, name: &str) -> GroupId {
        match self.groups.get_key_value(name) {
            Some((id, _)) => Arc::clone(id),
            None => Arc::from(name),
        }
    }

    pub(super) fn dispatch(
        &mut self,
        call: &GroupCall<'_>,
        env: &mut GroupEnvironment<'_>,
        request: &GroupRequest,
    ) {
        let (offsets, counters) = (&*self.offsets, &mut *self.counters);
        with_group(self.groups, call.id, |group| match request {
            GroupRequest::Join(request) if group.is_consumer() => {
                consumer::classic_join(group, call, env, request);
            }
            GroupRequest::Join(request) => classic::join(group, call, env, request),
            GroupRequest::Sync(request) if group.is_consumer() => {
                consumer::classic_sync(group, call, env, request);
            }
            GroupRequest::Sync(request) => classic::sync(group, call, env, request),
            GroupRequest::Heartbeat(request) if group.is_consumer() => {
                consumer::classic_heartbeat(group, call, env, request);
            }
            GroupRequest::Heartbeat(request) => classic::heartbeat(group, call, env, request),
            GroupRequest::Leave(request) if group.is_consumer() => {
                consumer::classic_leave(group, call, env, request);
            }
            GroupRequest::Leave(request) => classic::leave(group, call, env, request),
            GroupRequest::ConsumerHeartbeat(request) => {
                consumer::heartbeat(group, call, env, request);
            }
            GroupRequest::OffsetCommit(request) => offsets.commit(group, call, env, request),
            GroupRequest::TxnOffsetCommit { commit, .. } => {
                offsets.commit_in_transaction(group, call, env, commit);
            }
            GroupRequest::OffsetFetch {
                group: request,
                require_stable,
                ..
            } => offsets.fetch(group, call, env, request, *require_stable),
            GroupRequest::OffsetDelete(request) => offsets.delete(group, call, env, request),
            GroupRequest::Delete(_) if group.as_share().is_some() => {
                share::delete_group(group, call, env, counters);
            }
            GroupRequest::Delete(_) => offsets.delete_group(group, call, env),
            GroupRequest::Describe(_) => {
                let response =
                    if matches!(group, CoordinatedGroup::Absent) && offsets.has_any(call.id) {
                        offsets::describe_without_group(call.id)
                    } else {
                        group.describe(call)
                    };
                env.out
                    .answer(call.id, call.token, GroupResponse::Describe(response));
            }
            GroupRequest::ConsumerDescribe(_) => {
                let response = group.consumer_describe(call, env);
                let response = GroupResponse::ConsumerDescribe(response);
                env.out.answer(call.id, call.token, response);
            }
            GroupRequest::ShareHeartbeat(request) => {
                share::heartbeat(group, offsets, call, env, counters, request);
            }
            GroupRequest::ShareDescribe(_) => {
                let response = GroupResponse::ShareDescribe(group.share_describe(call, env));
                env.out.answer(call.id, call.token, response);
            }
            GroupRequest::SharePartitions(_) => {
                let partitions = group.as_share().into_iter();
                let partitions = partitions.flat_map(share::ShareGroup::initialized_partitions);
                let response = GroupResponse::SharePartitions(Ok(partitions.collect()));
                env.out.answer(call.id, call.token, response);
            }
            GroupRequest::AlterShareOffsets(request) => {
                share::alter_offsets(group, offsets, call, env, counters, request);
            }
            GroupRequest::DeleteShareOffsets(request) => {
                share::delete_offsets(group, call, env, counters, request);
            }
            GroupRequest::StreamsHeartbeat(request) => {
                streams::heartbeat(group, call, env, request);
            }
            GroupRequest::StreamsDescribe(_) => {
                let response = GroupResponse::StreamsDescribe(group.streams_describe(call, env));
                env.out.answer(call.id, call.token, response);
            }
        });
    }

    pub(super) fn on_timer(&mut self, key: &GroupTimerKey, env: &mut GroupEnvironment<'_>) {
        if key.kind == GroupTimerKind::Expiration {
            return self.offsets.sweep(self.groups, env);
        }
        with_group(self.groups, &key.group, |group| match group {
            CoordinatedGroup::Absent => {}
            CoordinatedGroup::Classic(_) => classic::on_time(group, key, env),
            CoordinatedGroup::Consumer(_) => consumer::on_time(group, key, env),
            CoordinatedGroup::Share(group) => share::on_time(group, key, env, self.counters),
            CoordinatedGroup::Streams(_) => streams::on_time(group, key, env),
        });
    }
}

/// Calls `act` with the group, which may be absent, and removes the group if it is absent afterwards.
pub(super) fn with_group(
    groups: &mut BTreeMap<GroupId, CoordinatedGroup>,
    id: &GroupId,
    act: impl FnOnce(&mut CoordinatedGroup),
) {
    if let Some(group) = groups.get_mut(id) {
        act(group);
        if matches!(group, CoordinatedGroup::Absent) {
            groups.remove(id);
        }
        return;
    }
    let mut group = CoordinatedGroup::Absent;
    act(&mut group);
    if !matches!(group, CoordinatedGroup::Absent) {
        groups.insert(Arc::clone(id), group);
    }
}
