//! One shard of `__consumer_offsets` with a thousand groups of one member each.

use std::time::Duration;

use coordinator::runtime::{
    AppendFailed, CoordinatorShard, CoordinatorTime, EncodedRecords, PartitionWriter, ShardContext,
    ShardRuntime,
};
use coordinator::{
    GroupCaller, GroupCoordinatorConfig, GroupRequest, GroupResponse, GroupShard, GroupShardAction,
};
use divan::counter::ItemsCount;
use divan::{Bencher, bench};
use metadata::{MetadataImage, replay, v1};
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use types::{ErrorCode, LeaderEpoch, Offset, ProducerIdAndEpoch, TimestampMs, Uuid};

use crate::input::NOW_MS;

const GROUPS: usize = 1000;
const TOPIC: Uuid = Uuid::from_bytes([5; 16]);

/// A partition that counts batches and does not encode them.
struct CountingWriter {
    log_end_offset: Offset,
}

impl PartitionWriter<GroupShard> for CountingWriter {
    fn check_writable(&mut self) -> Result<(), ErrorCode> {
        Ok(())
    }

    fn has_leader_lease(&mut self) -> bool {
        true
    }

    fn leader_epoch(&mut self) -> Option<LeaderEpoch> {
        Some(LeaderEpoch(0))
    }

    fn append(&mut self, _: EncodedRecords<'_>, _: TimestampMs) -> Result<Offset, AppendFailed> {
        self.log_end_offset += 1;
        Ok(self.log_end_offset)
    }

    fn append_in_transaction(
        &mut self,
        _: EncodedRecords<'_>,
        _: ProducerIdAndEpoch,
        _: TimestampMs,
    ) -> Result<Offset, ErrorCode> {
        Err(ErrorCode::InvalidTxnState)
    }

    fn load(&mut self, _delay: Duration) {
        unreachable!("no append fails");
    }

    fn perform(&mut self, _: GroupShardAction) {
        unreachable!("there is no share group");
    }
}

/// A shard in its runtime.
struct World {
    runtime: ShardRuntime<GroupShard, ()>,
    image: MetadataImage,
    settings: GroupCoordinatorConfig,
    caller: GroupCaller,
    writer: CountingWriter,
    /// The member id and epoch of each group's member.
    members: Vec<(String, i32)>,
}

impl World {
    fn new() -> Self {
        let topic_id: &[u8] = TOPIC.as_bytes();
        let topic = v1::Topic {
            name: "t".to_owned(),
            topic_id: topic_id.to_vec().into(),
            ..v1::Topic::default()
        };
        let replayed = replay(&MetadataImage::empty(), 1, &[topic.into()]);
        let mut world = Self {
            runtime: ShardRuntime::new(LeaderEpoch(0), Duration::ZERO, |()| false),
            image: replayed.expect("records that fit").0,
            settings: GroupCoordinatorConfig::default(),
            caller: GroupCaller {
                client_id: "bench".into(),
                client_host: "/127.0.0.1".into(),
                version: 1,
                fresh_id: Uuid::from_bytes([6; 16]),
                topic_filter: None,
            },
            writer: CountingWriter { log_end_offset: 0 },
            members: Vec::new(),
        };
        let at = context(&world.image, &world.settings);
        let shard = GroupShard::new(0, &world.image);
        world.runtime.on_loaded(&mut world.writer, &at, shard, 0);
        world.commit_all();
        for group in 0..GROUPS {
            world.join(group);
        }
        world
    }

    /// Sends heartbeats until the member has its assignment.
    fn join(&mut self, group: usize) {
        let member = format!("member-{group:04}-of-the-group");
        self.members.push((member, 0));
        for turn in 0..3 {
            let mut request = self.heartbeat(group);
            if turn == 0 {
                request.rebalance_timeout_ms = 60_000;
                request.subscribed_topic_names = Some(vec!["t".into()]);
                request.topic_partitions = Some(Vec::new());
            }
            let answers = self.ask(&GroupRequest::ConsumerHeartbeat(request), true);
            for ((), answer) in answers {
                let Some(GroupResponse::ConsumerHeartbeat(answer)) = answer else {
                    continue;
                };
                assert_eq!(answer.error_code, 0, "{:?}", answer.error_message);
                self.members[group].1 = answer.member_epoch;
            }
        }
    }

    /// The heartbeat of a member without changes.
    fn heartbeat(&self, group: usize) -> ConsumerGroupHeartbeatRequest {
        let (member, epoch) = &self.members[group];
        ConsumerGroupHeartbeatRequest {
            group_id: name(group),
            member_id: member.as_str().into(),
            member_epoch: *epoch,
            rebalance_timeout_ms: -1,
            ..ConsumerGroupHeartbeatRequest::default()
        }
    }

    /// Uses the oldest version in which members of this protocol can commit.
    fn speak_commits(&mut self) {
        self.caller.version = 9;
    }

    fn commit(&self, group: usize) -> OffsetCommitRequest {
        let (member, epoch) = &self.members[group];
        let partition = OffsetCommitRequestPartition {
            partition_index: 0,
            committed_offset: 4711,
            ..OffsetCommitRequestPartition::default()
        };
        OffsetCommitRequest {
            group_id: name(group),
            generation_id_or_member_epoch: *epoch,
            member_id: member.as_str().into(),
            topics: vec![OffsetCommitRequestTopic {
                name: "t".into(),
                topic_id: TOPIC,
                partitions: vec![partition],
            }],
            ..OffsetCommitRequest::default()
        }
    }

    /// Passes one request through the shard. The append succeeds at once, and is committed if `is_committed`.
    fn ask(
        &mut self,
        request: &GroupRequest,
        is_committed: bool,
    ) -> Vec<((), Option<GroupResponse>)> {
        let at = context(&self.image, &self.settings);
        let handled = (self.runtime).handle(&mut self.writer, &at, (&self.caller, request), ());
        handled.expect("the shard is active");
        if is_committed {
            self.commit_all();
        }
        self.runtime.take_responses().collect()
    }

    fn commit_all(&mut self) {
        let at = context(&self.image, &self.settings);
        let end = self.writer.log_end_offset;
        self.runtime.on_high_watermark(&mut self.writer, &at, end);
    }
}

fn name(group: usize) -> protocol::Str {
    format!("group-{group:04}").into()
}

fn context<'a>(
    image: &'a MetadataImage,
    settings: &'a GroupCoordinatorConfig,
) -> ShardContext<'a, GroupCoordinatorConfig> {
    ShardContext {
        now: CoordinatorTime {
            monotonic: Duration::from_secs(1),
            wall_ms: NOW_MS,
        },
        image,
        settings,
    }
}

/// One heartbeat in a stable group. Nothing is written.
#[bench]
fn heartbeat(bencher: Bencher<'_, '_>) {
    let mut world = World::new();
    let all: Vec<_> = (0..GROUPS)
        .map(|group| GroupRequest::ConsumerHeartbeat(world.heartbeat(group)))
        .collect();
    let mut next = 0;
    bencher.counter(ItemsCount::new(1_u32)).bench_local(|| {
        next = (next + 1) % GROUPS;
        assert_eq!(world.ask(&all[next], true).len(), 1);
    });
}

/// One offset commit, written and replayed.
#[bench]
fn offset_commit(bencher: Bencher<'_, '_>) {
    let mut world = World::new();
    world.speak_commits();
    let all: Vec<_> = (0..GROUPS)
        .map(|group| GroupRequest::OffsetCommit(world.commit(group)))
        .collect();
    let mut next = 0;
    bencher.counter(ItemsCount::new(1_u32)).bench_local(|| {
        next = (next + 1) % GROUPS;
        let before = world.writer.log_end_offset;
        assert_eq!(world.ask(&all[next], true).len(), 1);
        assert_eq!(world.writer.log_end_offset, before + 1);
    });
}

/// The high watermark advances, and a thousand commits that waited for it are answered.
#[bench(sample_size = 1)]
fn high_watermark_with_a_thousand_waiters(bencher: Bencher<'_, '_>) {
    let mut world = World::new();
    world.speak_commits();
    let all: Vec<_> = (0..GROUPS)
        .map(|group| GroupRequest::OffsetCommit(world.commit(group)))
        .collect();
    let world = std::cell::RefCell::new(world);
    bencher
        .counter(ItemsCount::new(GROUPS))
        .with_inputs(|| {
            for request in &all {
                let early = world.borrow_mut().ask(request, false);
                assert!(early.is_empty(), "nothing is committed yet");
            }
        })
        .bench_local_values(|()| {
            let mut world = world.borrow_mut();
            world.commit_all();
            Vec::from_iter(world.runtime.take_responses())
        });
}
