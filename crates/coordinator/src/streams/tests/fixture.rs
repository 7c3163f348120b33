//! A shard that commits every step at once, and builders for the requests of the group `g`.
//!
//! A task is written `0_1`, and `s0_1` if it is a standby task.

use std::collections::BTreeSet;
use std::time::Duration;

use metadata::{MetadataImage, MetadataRecord, replay, v1};
use protocol::Str;
use protocol::messages::streams_group_describe::DescribedGroup;
use protocol::messages::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, Subtopology, TaskIds, TopicInfo,
    Topology,
};
use types::ErrorCode;

use crate::request::StreamsHeartbeatResult;
use crate::request::{GroupRequest, GroupResponse};
use crate::runtime::testing::{TestRuntime, context, millis};
use crate::runtime::{CoordinatorShard, ReplayEntry, ShardContext};
use crate::settings::GroupCoordinatorConfig;
use crate::shard::GroupShard;
use crate::testing::{caller, grow_topic};

pub(super) struct Fixture {
    pub(super) runtime: TestRuntime<GroupShard>,
    pub(super) settings: GroupCoordinatorConfig,
    image: MetadataImage,
    now: Duration,
    request_count: u64,
}

impl Fixture {
    /// With these topics, and without any delay of assignments.
    pub(super) fn with(topics: &[(&str, i32)]) -> Self {
        let mut fixture = Self {
            runtime: TestRuntime::new(),
            settings: GroupCoordinatorConfig::default(),
            image: MetadataImage::empty(),
            now: Duration::ZERO,
            request_count: 0,
        };
        fixture.settings.streams.initial_rebalance_delay = Duration::ZERO;
        fixture.settings.streams.assignment_interval.default = Duration::ZERO;
        fixture.fail_over();
        for (name, partition_count) in topics {
            fixture.grow(name, *partition_count);
        }
        fixture
    }

    fn run<T>(
        &mut self,
        event: impl FnOnce(&mut TestRuntime<GroupShard>, &ShardContext<'_, GroupCoordinatorConfig>) -> T,
    ) -> T {
        let wall_ms = 1_000_000 + millis(self.now);
        let cx = context(self.now, wall_ms, &self.image, &self.settings);
        let result = event(&mut self.runtime, &cx);
        self.runtime.commit_all(&cx);
        result
    }

    /// Loads the shard from the newest record of each key.
    pub(super) fn fail_over(&mut self) {
        self.runtime.elect_another_leader();
        let mut keys = BTreeSet::new();
        let log = self.runtime.partition.log.iter().rev();
        let newest: Vec<_> = log.filter(|(key, _)| keys.insert(key.to_vec())).collect();
        let mut shard = GroupShard::new(0, &self.image);
        for (key, value) in newest.into_iter().rev() {
            shard
                .replay(ReplayEntry::Record(key, value.as_ref()))
                .unwrap();
        }
        self.run(|runtime, cx| runtime.install(cx, shard));
    }

    /// Creates the topic, or adds partitions to it.
    pub(super) fn grow(&mut self, name: &str, partition_count: i32) {
        let id = format!("{name:.<16}").into_bytes();
        self.change(&grow_topic(&self.image, name, &id, partition_count));
    }

    pub(super) fn delete_topic(&mut self, name: &str) {
        let topic_id = format!("{name:.<16}").into_bytes().into();
        self.change(&[v1::RemoveTopic { topic_id }.into()]);
        self.pass(1);
    }

    pub(super) fn set_config(&mut self, key: &str, value: &str) {
        let config = v1::Config {
            resource_type: v1::ResourceType::Group.into(),
            resource_name: "g".to_owned(),
            key: key.to_owned(),
            value: Some(value.to_owned()),
        };
        self.change(&[config.into()]);
    }

    fn change(&mut self, records: &[MetadataRecord]) {
        let (image, delta) = replay(&self.image, self.image.offset() + 1, records).unwrap();
        self.image = image;
        self.run(|test, cx| test.run(cx, |runtime, log, cx| runtime.on_metadata(log, cx, &delta)));
    }

    pub(super) fn pass(&mut self, ms: u64) {
        let until = self.now + Duration::from_millis(ms);
        while let Some(next) = self
            .runtime
            .runtime
            .next_deadline()
            .filter(|at| *at <= until)
        {
            self.now = self.now.max(next);
            self.run(|test, cx| test.run(cx, |runtime, log, cx| runtime.on_timer(log, cx)));
        }
        self.now = until;
    }

    pub(super) fn request(&mut self, version: i16, request: &GroupRequest) -> GroupResponse {
        self.request_count += 1;
        let token = self.request_count;
        let caller = caller("c", "/127.0.0.1", version, token);
        self.run(|test, cx| {
            test.run(cx, |runtime, log, cx| {
                runtime.handle(log, cx, (&caller, request), token)
            })
        })
        .unwrap();
        if self.runtime.responses.is_empty() {
            // A classic join waits for the initial rebalance delay.
            self.pass(6_000);
        }
        self.runtime.responses.pop().unwrap().1.unwrap()
    }

    pub(super) fn heartbeat(
        &mut self,
        request: &StreamsGroupHeartbeatRequest,
    ) -> StreamsHeartbeatResult {
        match self.request(1, &GroupRequest::StreamsHeartbeat(request.clone())) {
            GroupResponse::StreamsHeartbeat(result) => result,
            other => panic!("{other:?}"),
        }
    }

    /// Sends a heartbeat, and summarizes the response as its error, or as its epoch, tasks and status codes.
    pub(super) fn send(&mut self, request: &StreamsGroupHeartbeatRequest) -> String {
        let response = self.heartbeat(request).response;
        if response.error_code != 0 {
            return format!("{:?}", ErrorCode::from_wire(response.error_code).unwrap());
        }
        let mut summary = format!("epoch {}", response.member_epoch);
        if let Some(tasks) = tasks_of(&response) {
            summary += &format!(" [{}]", Vec::from_iter(tasks).join(" "));
        }
        for status in response.status.iter().flatten() {
            summary += &format!(" status {}", status.status_code);
        }
        summary
    }

    pub(super) fn describe(&mut self) -> DescribedGroup {
        match self.request(1, &GroupRequest::StreamsDescribe("g".into())) {
            GroupResponse::StreamsDescribe(group) => group,
            other => panic!("{other:?}"),
        }
    }
}

pub(super) fn tasks_of(response: &StreamsGroupHeartbeatResponse) -> Option<BTreeSet<String>> {
    let mut tasks = BTreeSet::new();
    for (prefix, list) in [("", &response.active_tasks), ("s", &response.standby_tasks)] {
        for TaskIds {
            subtopology_id,
            partitions,
        } in list.as_ref()?
        {
            tasks.extend(
                partitions
                    .iter()
                    .map(|partition| format!("{prefix}{subtopology_id}_{partition}")),
            );
        }
    }
    Some(tasks)
}

pub(super) fn subtopology(
    id: &str,
    sources: &[&str],
    repartitioned: &[&str],
    sinks: &[&str],
    changelogs: &[&str],
) -> Subtopology {
    let topic = |name: &&str| TopicInfo {
        name: (*name).into(),
        ..TopicInfo::default()
    };
    Subtopology {
        subtopology_id: id.into(),
        source_topics: sources.iter().copied().map(Str::from).collect(),
        repartition_source_topics: repartitioned.iter().map(topic).collect(),
        repartition_sink_topics: sinks.iter().copied().map(Str::from).collect(),
        state_changelog_topics: changelogs.iter().map(topic).collect(),
        ..Subtopology::default()
    }
}

/// One subtopology that reads `in` and has the changelog `log`.
pub(super) fn stateful() -> Vec<Subtopology> {
    vec![subtopology("0", &["in"], &[], &[], &["log"])]
}

/// The first letter of a member id is its process.
pub(super) fn join(
    member_id: &str,
    subtopologies: Vec<Subtopology>,
) -> StreamsGroupHeartbeatRequest {
    StreamsGroupHeartbeatRequest {
        rebalance_timeout_ms: 10_000,
        process_id: Some(member_id[..1].into()),
        topology: Some(Topology {
            epoch: 0,
            subtopologies,
        }),
        ..owning(member_id, 0, "")
    }
}

pub(super) fn beat(member_id: &str, member_epoch: i32) -> StreamsGroupHeartbeatRequest {
    StreamsGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: member_id.into(),
        member_epoch,
        ..StreamsGroupHeartbeatRequest::default()
    }
}

pub(super) fn owning(
    member_id: &str,
    member_epoch: i32,
    tasks: &str,
) -> StreamsGroupHeartbeatRequest {
    let list = |is_standby| {
        let tasks = tasks
            .split_whitespace()
            .filter(|task| task.starts_with('s') == is_standby);
        let tasks = tasks.map(|task| task.trim_start_matches('s').split_once('_').unwrap());
        let tasks = tasks.map(|(id, partition)| TaskIds {
            subtopology_id: id.into(),
            partitions: vec![partition.parse().unwrap()],
        });
        Some(tasks.collect())
    };
    StreamsGroupHeartbeatRequest {
        active_tasks: list(false),
        standby_tasks: list(true),
        warmup_tasks: Some(Vec::new()),
        ..beat(member_id, member_epoch)
    }
}
