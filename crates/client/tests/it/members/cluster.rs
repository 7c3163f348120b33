//! One broker with one topic and a group with at most one member. It follows Kafka's rules for commits, and keeps
//! offsets by topic id. A second broker never responds, and leads partition 1 during [`Outage::HangingLeader`].

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use client::{Address, Client, Config, ConsumerConfig, GroupConfig};
use parking_lot::Mutex;
use protocol::frame::{self, RequestHeader};
use protocol::messages::consumer_group_heartbeat::{
    Assignment, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, TopicPartitions,
};
use protocol::messages::fetch::{
    FetchRequest, FetchResponse, FetchableTopicResponse, PartitionData,
};
use protocol::messages::find_coordinator::{Coordinator, FindCoordinatorResponse};
use protocol::messages::heartbeat::HeartbeatResponse;
use protocol::messages::join_group::{
    JoinGroupRequest, JoinGroupResponse, JoinGroupResponseMember,
};
use protocol::messages::leave_group::LeaveGroupResponse;
use protocol::messages::list_offsets::{
    ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopicResponse,
};
use protocol::messages::metadata::{MetadataResponse, MetadataResponsePartition};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitResponse, OffsetCommitResponsePartition,
    OffsetCommitResponseTopic,
};
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchResponse, OffsetFetchResponseGroup,
    OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};
use protocol::records::{BatchBuilder, Compression};
use protocol::wire::Reader;
use protocol::{ApiKey, Request, Segments, Str};
use tokio::net::TcpListener;
use tokio::sync::watch;
use types::{ErrorCode, Uuid};

use crate::fake::{all_versions, listener, metadata, reply, serve};

const NODE: i32 = 1;
const MEMBER: Str = Str::from_static("m");
/// The timestamp in `ListOffsets` that stands for the end of the log.
const LATEST: i64 = -1;

/// What is wrong with partition 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outage {
    Offline,
    HangingLeader,
}

/// The state of the broker.
#[derive(Debug, Default)]
pub(crate) struct State {
    pub(crate) topic_id: Uuid,
    /// The number of records in each partition of topic `t`.
    pub(crate) record_counts: Vec<i64>,
    /// Committed offsets by topic id and partition.
    pub(crate) committed: HashMap<(Uuid, i32), i64>,
    pub(crate) commit_count: u32,
    /// While this is set, `ListOffsets` fails because there is no leader.
    pub(crate) has_no_leader: bool,
    pub(crate) outage: Option<Outage>,
    /// The partition and the offset that a lookup by time finds.
    pub(crate) first_new: Option<(i32, i64)>,
    /// The leader epoch of partition 1 without an outage.
    leader_epoch: i32,
    generation: i32,
    has_member: bool,
    /// The assignment that the group's leader has sent.
    assignment: bytes::Bytes,
}

/// The broker, and the requests that it has answered.
#[derive(Clone)]
pub(crate) struct Cluster {
    pub(crate) state: Arc<Mutex<State>>,
    asked: watch::Sender<BTreeMap<ApiKey, u32>>,
    address: std::net::SocketAddr,
    /// The listener of broker 2, whose connections are never read.
    hanging: Arc<TcpListener>,
}

impl Cluster {
    pub(crate) async fn start(record_counts: &[i64]) -> Self {
        let hanging = Arc::new(listener().await.0);
        let (listener, address) = listener().await;
        let state = State {
            topic_id: Uuid::from_bytes([1; 16]),
            record_counts: record_counts.to_vec(),
            ..State::default()
        };
        let cluster = Self {
            state: Arc::new(Mutex::new(state)),
            asked: watch::channel(BTreeMap::new()).0,
            address,
            hanging,
        };
        let broker = cluster.clone();
        serve(listener, move |header, body| {
            let answer = broker.answer(header, body);
            broker.asked.send_modify(|asked| {
                *asked.entry(header.api_key).or_default() += 1;
            });
            answer
        });
        cluster
    }

    pub(crate) async fn client(&self) -> Client {
        let bootstrap = Address::new(self.address.ip().to_string(), self.address.port());
        let mut config = Config::new(vec![bootstrap]);
        // No test passes because the client has given up on the hanging broker.
        config.connect_timeout = Duration::from_secs(600);
        config.retry_backoff = Duration::from_millis(5);
        config.retry_backoff_max = Duration::from_millis(20);
        Client::connect(config).await.expect("connects")
    }

    /// Waits until the broker has answered one more request of this kind.
    pub(crate) async fn next(&self, key: ApiKey) {
        let mut asked = self.asked.subscribe();
        let count = |asked: &BTreeMap<ApiKey, u32>| asked.get(&key).copied();
        let before = count(&asked.borrow_and_update());
        let more = asked.wait_for(|asked| count(asked) > before).await;
        drop(more.expect("the broker runs"));
    }

    /// Deletes the topic and creates another one with the same name.
    pub(crate) fn recreate(&self, record_counts: &[i64]) {
        let mut state = self.state.lock();
        state.topic_id = Uuid::from_bytes([2; 16]);
        state.record_counts = record_counts.to_vec();
    }

    /// Makes broker 1 the new leader of partition 1.
    pub(crate) fn end_outage(&self) {
        let mut state = self.state.lock();
        state.outage = None;
        state.leader_epoch += 2;
    }

    /// Deletes the topic.
    pub(crate) fn delete(&self) {
        let mut state = self.state.lock();
        state.topic_id = Uuid::ZERO;
        state.record_counts.clear();
    }

    fn answer(&self, header: &RequestHeader, body: Reader) -> Option<Segments> {
        let state = &mut *self.state.lock();
        match header.api_key {
            ApiKey::ApiVersions => reply(header, &all_versions()),
            ApiKey::Metadata => {
                let hanging = self.hanging.local_addr().expect("bound");
                reply(header, &state.metadata(self.address, hanging))
            }
            ApiKey::FindCoordinator => reply(header, &coordinator(self.address)),
            ApiKey::JoinGroup => reply(header, &state.join(&read(header, body))),
            ApiKey::SyncGroup => reply(header, &state.sync(&read(header, body))),
            ApiKey::Heartbeat => reply(header, &HeartbeatResponse::default()),
            ApiKey::ConsumerGroupHeartbeat => {
                reply(header, &state.send_heartbeat(&read(header, body)))
            }
            ApiKey::LeaveGroup => {
                state.has_member = false;
                reply(header, &LeaveGroupResponse::default())
            }
            ApiKey::OffsetFetch => reply(header, &state.offsets(&read(header, body))),
            ApiKey::OffsetCommit => reply(header, &state.commit(&read(header, body))),
            ApiKey::ListOffsets => reply(header, &state.list(&read(header, body))),
            ApiKey::Fetch => reply(header, &state.fetch(&read(header, body))),
            _ => None,
        }
    }
}

fn read<R: Request>(header: &RequestHeader, mut body: Reader) -> R {
    frame::decode_request(&mut body, header.api_version).expect("decodes")
}

fn coordinator(address: std::net::SocketAddr) -> FindCoordinatorResponse {
    FindCoordinatorResponse {
        coordinators: vec![Coordinator {
            key: Str::from_static("g"),
            node_id: NODE,
            host: Str::from(address.ip().to_string()),
            port: address.port().into(),
            ..Coordinator::default()
        }],
        ..FindCoordinatorResponse::default()
    }
}

/// A batch with the record at this offset.
fn record(offset: i64) -> bytes::Bytes {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_base_offset(offset);
    let appended = builder.append(1_000, None, Some(b"v"), &[]);
    appended.expect("appends");
    builder.build().expect("builds").bytes
}

impl State {
    fn metadata(
        &self,
        address: std::net::SocketAddr,
        hanging: std::net::SocketAddr,
    ) -> MetadataResponse {
        let mut brokers = vec![(NODE, address)];
        let second = match self.outage {
            None => (NODE, self.leader_epoch),
            Some(Outage::Offline) => (-1, self.leader_epoch + 1),
            Some(Outage::HangingLeader) => {
                brokers.push((2, hanging));
                (2, self.leader_epoch + 1)
            }
        };
        let mut answer = metadata(&brokers, NODE, 0);
        let topic = &mut answer.topics[0];
        topic.topic_id = self.topic_id;
        if self.topic_id.is_zero() {
            topic.error_code = ErrorCode::UnknownTopicOrPartition.to_wire();
        }
        let first = topic.partitions.remove(0);
        let partitions = (0..).zip(&self.record_counts);
        let partitions = partitions.map(|(partition_index, _)| MetadataResponsePartition {
            partition_index,
            ..first.clone()
        });
        topic.partitions = partitions.collect();
        if let Some(partition) = topic.partitions.get_mut(1) {
            (partition.leader_id, partition.leader_epoch) = second;
        }
        answer
    }

    fn join(&mut self, request: &JoinGroupRequest) -> JoinGroupResponse {
        self.has_member = true;
        self.generation += 1;
        let protocol = &request.protocols[0];
        JoinGroupResponse {
            generation_id: self.generation,
            protocol_type: Some(Str::from_static("consumer")),
            protocol_name: Some(protocol.name.clone()),
            leader: MEMBER,
            member_id: MEMBER,
            members: vec![JoinGroupResponseMember {
                member_id: MEMBER,
                metadata: protocol.metadata.clone(),
                ..JoinGroupResponseMember::default()
            }],
            ..JoinGroupResponse::default()
        }
    }

    fn sync(&mut self, request: &SyncGroupRequest) -> SyncGroupResponse {
        if let Some(assignment) = request.assignments.first() {
            self.assignment = assignment.assignment.clone();
        }
        SyncGroupResponse {
            assignment: self.assignment.clone(),
            ..SyncGroupResponse::default()
        }
    }

    /// The member's epoch is the first byte of the topic's id.
    fn send_heartbeat(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest,
    ) -> ConsumerGroupHeartbeatResponse {
        self.has_member = request.member_epoch >= 0;
        self.generation = i32::from(self.topic_id.as_bytes()[0]);
        ConsumerGroupHeartbeatResponse {
            member_id: Some(request.member_id.clone()),
            member_epoch: match self.has_member {
                true => self.generation,
                false => request.member_epoch,
            },
            heartbeat_interval_ms: 20,
            assignment: Some(Assignment {
                topic_partitions: vec![TopicPartitions {
                    topic_id: self.topic_id,
                    partitions: (0..).zip(&self.record_counts).map(|(i, _)| i).collect(),
                }],
            }),
            ..ConsumerGroupHeartbeatResponse::default()
        }
    }

    /// Older versions send a name. It means the topic that has the name now.
    fn id_of(&self, asked: Uuid) -> Uuid {
        match asked.is_zero() {
            true => self.topic_id,
            false => asked,
        }
    }

    fn offsets(&self, request: &OffsetFetchRequest) -> OffsetFetchResponse {
        let group = &request.groups[0];
        let topics = group.topics.iter().flatten().map(|topic| {
            let id = self.id_of(topic.topic_id);
            let partitions = topic.partition_indexes.iter().map(|index| {
                let committed = self.committed.get(&(id, *index));
                let code = match id == self.topic_id {
                    true => ErrorCode::None,
                    false => ErrorCode::UnknownTopicId,
                };
                OffsetFetchResponsePartitions {
                    partition_index: *index,
                    committed_offset: committed.copied().unwrap_or(-1),
                    committed_leader_epoch: -1,
                    metadata: None,
                    error_code: code.to_wire(),
                }
            });
            OffsetFetchResponseTopics {
                name: topic.name.clone(),
                topic_id: topic.topic_id,
                partitions: partitions.collect(),
            }
        });
        OffsetFetchResponse {
            groups: vec![OffsetFetchResponseGroup {
                group_id: group.group_id.clone(),
                topics: topics.collect(),
                ..OffsetFetchResponseGroup::default()
            }],
            ..OffsetFetchResponse::default()
        }
    }

    fn commit(&mut self, request: &OffsetCommitRequest) -> OffsetCommitResponse {
        self.commit_count += 1;
        let generation = request.generation_id_or_member_epoch;
        let refused = match (self.has_member, generation) {
            // A consumer without group management, or an operator.
            (false, ..0) => ErrorCode::None,
            (true, generation) if generation == self.generation => ErrorCode::None,
            _ => ErrorCode::UnknownMemberId,
        };
        let mut topics = Vec::new();
        for topic in &request.topics {
            let id = self.id_of(topic.topic_id);
            let code = match id == self.topic_id {
                true => refused,
                false => ErrorCode::UnknownTopicId,
            };
            let mut partitions = Vec::new();
            for partition in &topic.partitions {
                let index = partition.partition_index;
                if code == ErrorCode::None {
                    self.committed
                        .insert((id, index), partition.committed_offset);
                }
                partitions.push(OffsetCommitResponsePartition {
                    partition_index: index,
                    error_code: code.to_wire(),
                });
            }
            topics.push(OffsetCommitResponseTopic {
                name: topic.name.clone(),
                topic_id: topic.topic_id,
                partitions,
            });
        }
        OffsetCommitResponse {
            topics,
            ..OffsetCommitResponse::default()
        }
    }

    fn end(&self, partition: i32) -> i64 {
        let partition = usize::try_from(partition).expect("an index");
        self.record_counts.get(partition).copied().unwrap_or(0)
    }

    fn list(&self, request: &ListOffsetsRequest) -> ListOffsetsResponse {
        let topics = request.topics.iter().map(|topic| {
            let partitions = topic.partitions.iter().map(|asked| {
                let end = self.end(asked.partition_index);
                ListOffsetsPartitionResponse {
                    partition_index: asked.partition_index,
                    error_code: match self.has_no_leader {
                        true => ErrorCode::NotLeaderOrFollower.to_wire(),
                        false => 0,
                    },
                    offset: match (asked.timestamp, self.first_new) {
                        (LATEST, _) => end,
                        (..0, _) => 0,
                        (_, Some((index, offset))) if index == asked.partition_index => offset,
                        _ => -1,
                    },
                    ..ListOffsetsPartitionResponse::default()
                }
            });
            ListOffsetsTopicResponse {
                name: topic.name.clone(),
                partitions: partitions.collect(),
            }
        });
        ListOffsetsResponse {
            topics: topics.collect(),
            ..ListOffsetsResponse::default()
        }
    }

    fn fetch(&self, request: &FetchRequest) -> FetchResponse {
        let responses = request.topics.iter().map(|topic| {
            let partitions = topic.partitions.iter().map(|asked| {
                let end = self.end(asked.partition);
                let code = match asked.fetch_offset {
                    _ if topic.topic_id != self.topic_id => ErrorCode::UnknownTopicId,
                    offset if offset > end => ErrorCode::OffsetOutOfRange,
                    _ => ErrorCode::None,
                };
                let is_there = code == ErrorCode::None && asked.fetch_offset < end;
                PartitionData {
                    partition_index: asked.partition,
                    error_code: code.to_wire(),
                    high_watermark: end,
                    records: is_there.then(|| record(asked.fetch_offset).into()),
                    ..PartitionData::default()
                }
            });
            FetchableTopicResponse {
                topic_id: topic.topic_id,
                partitions: partitions.collect(),
                ..FetchableTopicResponse::default()
            }
        });
        FetchResponse {
            responses: responses.collect(),
            ..FetchResponse::default()
        }
    }
}

pub(crate) fn group() -> GroupConfig {
    GroupConfig {
        group_id: "g".to_owned(),
        heartbeat_interval: Duration::from_millis(20),
        auto_commit_interval: Duration::from_millis(20),
        ..GroupConfig::default()
    }
}

pub(crate) fn consumer(reset: Option<client::Reset>) -> ConsumerConfig {
    ConsumerConfig {
        reset,
        ..ConsumerConfig::default()
    }
}
