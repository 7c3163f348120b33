//! A group with everything around it that a shard would give.

use std::sync::Arc;
use std::time::Duration;

use metadata::MetadataImage;

use crate::classic;
use crate::env::{CoordinatorResult, GroupCall, GroupEnvironment};
use crate::group::CoordinatedGroup;
use crate::record::{GroupId, GroupRecord, ReplayMode};
use crate::request::{GroupRequest, GroupResponse};
use crate::runtime::{CoordinatorTime, RequestId};
use crate::settings::GroupCoordinatorConfig;
use crate::testing::caller;
use crate::timers::GroupTimers;

/// What came out of one step.
#[derive(Debug, Default)]
pub(super) struct Came {
    pub(super) records: Vec<GroupRecord>,
    pub(super) answers: Vec<(RequestId, GroupResponse)>,
}

#[derive(Debug)]
pub(super) struct Room {
    pub(super) id: GroupId,
    pub(super) slot: CoordinatedGroup,
    pub(super) settings: GroupCoordinatorConfig,
    pub(super) now: Duration,
    pub(super) timers: GroupTimers,
    image: MetadataImage,
    asked: u64,
}

/// Wall clock at the beginning.
pub(super) const START_MS: i64 = 1_000_000;

impl Room {
    pub(super) fn new(settings: GroupCoordinatorConfig) -> Self {
        Self {
            id: Arc::from("g"),
            slot: CoordinatedGroup::Absent,
            settings,
            now: Duration::ZERO,
            timers: GroupTimers::default(),
            image: MetadataImage::default(),
            asked: 0,
        }
    }

    /// Asks; the id that it may hand out ends in the number of the question, from 1.
    pub(super) fn ask(
        &mut self,
        client_id: &str,
        version: i16,
        request: &GroupRequest,
    ) -> (RequestId, Came) {
        self.asked += 1;
        let token = RequestId(self.asked);
        let caller = caller(client_id, "/10.0.0.1", version, self.asked);
        let id = Arc::clone(&self.id);
        let came = self.step(|slot, env| {
            let call = GroupCall {
                id: &id,
                caller: &caller,
                token,
            };
            match request {
                GroupRequest::Join(request) => classic::join(slot, &call, env, request),
                GroupRequest::Sync(request) => classic::sync(slot, &call, env, request),
                GroupRequest::Heartbeat(request) => classic::heartbeat(slot, &call, env, request),
                GroupRequest::Leave(request) => classic::leave(slot, &call, env, request),
                GroupRequest::Describe(_) => {
                    let answer = GroupResponse::Describe(slot.describe(&call));
                    env.out.answer(call.id, token, answer);
                }
                other => panic!("not of a classic group: {other:?}"),
            }
        });
        (token, came)
    }

    /// Fires the next timer that is due by `until`, at its time. `None` when there is none.
    pub(super) fn fire(&mut self, until: Duration) -> Option<Came> {
        loop {
            let next = self.timers.next_deadline().filter(|at| *at <= until)?;
            self.now = self.now.max(next);
            if let Some(key) = self.timers.pop_due(self.now) {
                return Some(self.step(|slot, env| classic::on_time(slot, &key, env)));
            }
        }
    }

    /// Another coordinator takes over, with what the log says.
    pub(super) fn fail_over(&mut self, last: Option<&GroupRecord>) {
        self.slot = CoordinatedGroup::Absent;
        self.timers = GroupTimers::default();
        if let Some(GroupRecord::ClassicGroup { value, .. }) = last {
            let id = Arc::clone(&self.id);
            classic::replay(&mut self.slot, &id, value.as_ref(), ReplayMode::Loading);
        }
        let came = self.step(|slot, env| {
            if let CoordinatedGroup::Classic(group) = slot {
                group.on_loaded(env);
            }
        });
        assert!(came.records.is_empty() && came.answers.is_empty());
    }

    pub(super) fn step(
        &mut self,
        act: impl FnOnce(&mut CoordinatedGroup, &mut GroupEnvironment<'_>),
    ) -> Came {
        let mut out = CoordinatorResult::default();
        let elapsed = i64::try_from(self.now.as_millis()).unwrap();
        let mut env = GroupEnvironment {
            now: CoordinatorTime {
                monotonic: self.now,
                wall_ms: START_MS + elapsed,
            },
            image: &self.image,
            settings: &self.settings,
            timers: &mut self.timers,
            out: &mut out,
        };
        act(&mut self.slot, &mut env);
        if let CoordinatedGroup::Classic(group) = &self.slot {
            group.assert_consistent();
        }
        Came {
            records: out.records,
            answers: out.answers.into_iter().map(|(_, t, a)| (t, a)).collect(),
        }
    }

    pub(super) fn group(&self) -> &classic::ClassicGroup {
        match &self.slot {
            CoordinatedGroup::Classic(group) => group,
            other => panic!("no classic group: {other:?}"),
        }
    }
}
