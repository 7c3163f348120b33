//! A shard in its runtime, and a share coordinator that is a map.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashSet};
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use metadata::{MetadataImage, MetadataRecord, replay, v1};
use protocol::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition,
    AlterShareGroupOffsetsRequestTopic,
};
use protocol::messages::share_group_describe::DescribedGroup;
use protocol::messages::share_group_heartbeat::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};
use types::{ErrorCode, Offset, PartitionIndex, TopicId, Uuid};

use crate::runtime::testing::{TestEvent, TestRuntime, context, millis};
use crate::testing::{caller, partition_record};
use crate::{
    GroupCoordinatorConfig, GroupRequest, GroupResponse, GroupShard, ShareStateOperation,
    ShareStateOperationKind,
};

pub(super) const GROUP: &str = "g";

pub(super) struct Fixture {
    pub(super) owner: TestRuntime<GroupShard>,
    pub(super) image: MetadataImage,
    pub(super) settings: GroupCoordinatorConfig,
    /// The operations that the shard has handed to the broker.
    pub(super) operations: Rc<RefCell<Vec<ShareStateOperation>>>,
    /// The state epoch and the start offset in the share coordinator.
    pub(super) stored: BTreeMap<(TopicId, PartitionIndex), (i32, Offset)>,
    /// Whether the high watermark follows every append.
    pub(super) commits: bool,
    now: Duration,
    client: u64,
}

/// Topics are named by one letter, which also makes their id.
pub(super) fn topic_id(name: &str) -> TopicId {
    TopicId(Uuid::from_bytes([name.as_bytes()[0]; 16]))
}

fn id_bytes(name: &str) -> Bytes {
    Bytes::copy_from_slice(topic_id(name).0.as_bytes())
}

impl Fixture {
    pub(super) fn new() -> Self {
        let mut fixture = Self {
            owner: TestRuntime::new(),
            image: MetadataImage::empty(),
            settings: GroupCoordinatorConfig::default(),
            operations: Rc::default(),
            stored: BTreeMap::new(),
            commits: true,
            now: Duration::from_secs(100),
            client: 0,
        };
        let operations = Rc::clone(&fixture.operations);
        fixture.owner.partition.perform = Box::new(move |action| {
            if let crate::GroupShardAction::ShareState(operation) = action {
                operations.borrow_mut().push(operation);
            }
        });
        fixture.fail_over();
        fixture
    }

    pub(super) fn run(&mut self, event: impl TestEvent<GroupShard, ()>) {
        let cx = context(self.now, millis(self.now), &self.image, &self.settings);
        self.owner.run(&cx, event);
        if self.commits {
            self.owner.commit_all(&cx);
        }
    }

    /// Another broker loads the log. The operations of the former one are dropped.
    pub(super) fn fail_over(&mut self) {
        self.operations.take();
        self.owner.elect_another_leader();
        let (shard, end) = (
            self.owner.replayed(0, &self.image),
            self.owner.partition.end(),
        );
        self.run(|runtime, log, cx| runtime.on_loaded(log, cx, shard, end));
    }

    /// Keeps the last record of each key.
    pub(super) fn compact_and_fail_over(&mut self) {
        let (log, mut seen) = (&mut self.owner.partition.log, HashSet::new());
        log.reverse();
        log.retain(|(key, _)| seen.insert(key.clone()));
        log.reverse();
        self.owner.partition.high_watermark = self.owner.partition.end();
        self.fail_over();
    }

    pub(super) fn apply(&mut self, records: &[MetadataRecord]) {
        let (image, delta) = replay(&self.image, self.image.offset() + 1, records).unwrap();
        self.image = image;
        self.run(|runtime, log, cx| runtime.on_metadata(log, cx, &delta));
    }

    pub(super) fn create_topic(
        &mut self,
        name: &str,
        created_at_level: i32,
        partition_count: usize,
    ) {
        let topic = v1::Topic {
            name: name.to_owned(),
            topic_id: id_bytes(name),
            created_at_level,
        };
        self.apply(&[topic.into()]);
        (0..partition_count).for_each(|_| self.add_partition(name));
    }

    pub(super) fn add_partition(&mut self, name: &str) {
        let count = self.image.topic(name).unwrap().partition_count();
        let index = count.try_into().unwrap();
        self.apply(&[partition_record(&id_bytes(name), index, None)]);
    }

    pub(super) fn delete_topic(&mut self, name: &str) {
        self.apply(&[v1::RemoveTopic {
            topic_id: id_bytes(name),
        }
        .into()]);
    }

    pub(super) fn advance(&mut self, seconds: u64) {
        self.now += Duration::from_secs(seconds);
        while (self.owner.runtime.next_deadline()).is_some_and(|due| due <= self.now) {
            self.run(|runtime, log, cx| runtime.on_timer(log, cx));
        }
    }

    /// Returns the response if it is ready.
    pub(super) fn send(&mut self, request: &GroupRequest) -> Option<GroupResponse> {
        let caller = caller("c", "/h", 1, 1);
        self.client += 1;
        let client = self.client;
        self.run(|runtime, log, cx| runtime.handle(log, cx, (&caller, request), client).unwrap());
        self.last_response()
    }

    pub(super) fn last_response(&self) -> Option<GroupResponse> {
        let mut responses = self.owner.responses.iter().rev();
        responses
            .find(|(client, _)| *client == self.client)?
            .1
            .clone()
    }

    /// Sends a request, and performs the operations that it needs.
    pub(super) fn complete(&mut self, request: &GroupRequest) -> GroupResponse {
        self.send(request);
        self.perform(ErrorCode::None);
        self.last_response().unwrap()
    }

    pub(super) fn heartbeat(
        &mut self,
        member: &str,
        epoch: i32,
        topics: &[&str],
    ) -> ShareGroupHeartbeatResponse {
        match self.send(&heartbeat(member, epoch, topics)) {
            Some(GroupResponse::ShareHeartbeat(response)) => response,
            other => panic!("{other:?}"),
        }
    }

    /// Joins, waits for the initialization, and returns the response with the assignment.
    pub(super) fn join(&mut self, member: &str, topics: &[&str]) -> ShareGroupHeartbeatResponse {
        let joined = self.heartbeat(member, 0, topics);
        self.perform(ErrorCode::None);
        self.advance(1);
        self.heartbeat(member, joined.member_epoch, topics)
    }

    pub(super) fn describe(&mut self) -> DescribedGroup {
        match self.send(&GroupRequest::ShareDescribe(GROUP.into())) {
            Some(GroupResponse::ShareDescribe(group)) => group,
            other => panic!("{other:?}"),
        }
    }

    pub(super) fn initialized(&mut self) -> Vec<(TopicId, PartitionIndex)> {
        match self.send(&GroupRequest::SharePartitions(GROUP.into())) {
            Some(GroupResponse::SharePartitions(Ok(partitions))) => partitions,
            other => panic!("{other:?}"),
        }
    }

    /// Performs the pending operations. With an error they take effect, but their responses are lost.
    pub(super) fn perform(&mut self, error: ErrorCode) {
        for operation in self.operations.take() {
            let mut codes = Vec::new();
            for &(topic, index, offset) in &operation.partitions {
                let key = (topic, index);
                match (operation.kind, self.stored.contains_key(&key)) {
                    (ShareStateOperationKind::Delete, _) => drop(self.stored.remove(&key)),
                    (
                        ShareStateOperationKind::Verify | ShareStateOperationKind::Initialize,
                        true,
                    ) => {}
                    _ => drop(self.stored.insert(key, (operation.state_epoch, offset))),
                }
                codes.push(error);
            }
            self.run(|runtime, log, cx| {
                runtime.execute(log, cx, |shard, step| {
                    shard.on_share_state_completed(step, &operation, &codes)
                });
            });
        }
    }
}

/// No topics means an unchanged subscription.
pub(super) fn heartbeat(member: &str, member_epoch: i32, topics: &[&str]) -> GroupRequest {
    GroupRequest::ShareHeartbeat(ShareGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: member.into(),
        member_epoch,
        rack_id: None,
        subscribed_topic_names: (!topics.is_empty())
            .then(|| topics.iter().map(|name| (*name).into()).collect()),
    })
}

pub(super) fn alter(
    topic: &str,
    partition_index: PartitionIndex,
    start_offset: Offset,
) -> GroupRequest {
    GroupRequest::AlterShareOffsets(AlterShareGroupOffsetsRequest {
        group_id: GROUP.into(),
        topics: vec![AlterShareGroupOffsetsRequestTopic {
            topic_name: topic.into(),
            partitions: vec![AlterShareGroupOffsetsRequestPartition {
                partition_index,
                start_offset,
            }],
        }],
    })
}

pub(super) fn delete_group() -> GroupRequest {
    GroupRequest::Delete(GROUP.into())
}

/// The partitions in a response that has an assignment.
pub(super) fn assigned(response: &ShareGroupHeartbeatResponse) -> Vec<(TopicId, PartitionIndex)> {
    let topics = response
        .assignment
        .as_ref()
        .unwrap()
        .topic_partitions
        .iter();
    topics
        .flat_map(|topic| (topic.partitions.iter()).map(|index| (TopicId(topic.topic_id), *index)))
        .collect()
}
