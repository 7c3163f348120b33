//! The requests and responses of groups, as protocol messages.
//!
//! A request that names many groups comes as one [`GroupRequest`] for each: they may live in different shards.

use std::sync::Arc;

use protocol::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse,
};
use protocol::messages::consumer_group_describe::DescribedGroup as ConsumerDescribedGroup;
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use protocol::messages::create_topics::CreatableTopic;
use protocol::messages::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse,
};
use protocol::messages::describe_groups::DescribedGroup;
use protocol::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupResponse};
use protocol::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse};
use protocol::messages::offset_commit::{OffsetCommitRequest, OffsetCommitResponse};
use protocol::messages::offset_delete::{OffsetDeleteRequest, OffsetDeleteResponse};
use protocol::messages::offset_fetch::{OffsetFetchRequestGroup, OffsetFetchResponseGroup};
use protocol::messages::share_group_describe::DescribedGroup as ShareDescribedGroup;
use protocol::messages::share_group_heartbeat::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};
use protocol::messages::streams_group_describe::DescribedGroup as StreamsDescribedGroup;
use protocol::messages::streams_group_heartbeat::StreamsGroupHeartbeatRequest;
use protocol::messages::streams_group_heartbeat::StreamsGroupHeartbeatResponse;
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};
use protocol::{Message as _, Str};
use types::{ErrorCode, PartitionIndex, ProducerIdAndEpoch, TopicId};

/// What a name takes in a record besides itself, at most.
const NAME_OVERHEAD_BYTES: usize = 5;

/// A request for one group.
#[derive(Clone, Debug, PartialEq)]
pub enum GroupRequest {
    /// `JoinGroup`.
    Join(JoinGroupRequest),
    /// `SyncGroup`.
    Sync(SyncGroupRequest),
    /// `Heartbeat`.
    Heartbeat(HeartbeatRequest),
    /// `LeaveGroup`.
    Leave(LeaveGroupRequest),
    /// `ConsumerGroupHeartbeat` (KIP-848).
    ConsumerHeartbeat(ConsumerGroupHeartbeatRequest),
    /// `OffsetCommit`.
    OffsetCommit(OffsetCommitRequest),
    /// `TxnOffsetCommit`, converted to an `OffsetCommit`. It counts once the transaction commits.
    TxnOffsetCommit {
        /// The transaction's producer.
        producer: ProducerIdAndEpoch,
        /// The group, its member and the offsets.
        commit: OffsetCommitRequest,
    },
    /// One group of an `OffsetFetch`. Versions before 8 are converted to this form.
    OffsetFetch {
        /// The group and the requested partitions.
        group: OffsetFetchRequestGroup,
        /// Whether offsets of open transactions are an error.
        require_stable: bool,
        /// Whether the broker has applied all metadata that was committed when the request arrived. If not, it may have
        /// been replaced as the coordinator.
        is_metadata_current: bool,
    },
    /// `OffsetDelete`.
    OffsetDelete(OffsetDeleteRequest),
    /// One group of a `DeleteGroups`.
    Delete(Str),
    /// One group of a `DescribeGroups`.
    Describe(Str),
    /// One group of a `ConsumerGroupDescribe`.
    ConsumerDescribe(Str),
    /// `ShareGroupHeartbeat` (KIP-932).
    ShareHeartbeat(ShareGroupHeartbeatRequest),
    /// One group of a `ShareGroupDescribe`.
    ShareDescribe(Str),
    /// The initialized partitions of a share group, for `DescribeShareGroupOffsets`.
    SharePartitions(Str),
    /// `AlterShareGroupOffsets`.
    AlterShareOffsets(AlterShareGroupOffsetsRequest),
    /// `DeleteShareGroupOffsets`.
    DeleteShareOffsets(DeleteShareGroupOffsetsRequest),
    /// `StreamsGroupHeartbeat` (KIP-1071).
    StreamsHeartbeat(StreamsGroupHeartbeatRequest),
    /// One group of a `StreamsGroupDescribe`.
    StreamsDescribe(Str),
}

/// The answer to a [`GroupRequest`].
#[derive(Clone, Debug, PartialEq)]
pub enum GroupResponse {
    /// To [`GroupRequest::Join`].
    Join(JoinGroupResponse),
    /// To [`GroupRequest::Sync`].
    Sync(SyncGroupResponse),
    /// To [`GroupRequest::Heartbeat`].
    Heartbeat(HeartbeatResponse),
    /// To [`GroupRequest::Leave`].
    Leave(LeaveGroupResponse),
    /// To [`GroupRequest::ConsumerHeartbeat`].
    ConsumerHeartbeat(ConsumerGroupHeartbeatResponse),
    /// To [`GroupRequest::OffsetCommit`] and [`GroupRequest::TxnOffsetCommit`].
    OffsetCommit(OffsetCommitResponse),
    /// To [`GroupRequest::OffsetFetch`].
    OffsetFetch(OffsetFetchResponseGroup),
    /// To [`GroupRequest::OffsetDelete`].
    OffsetDelete(OffsetDeleteResponse),
    /// To [`GroupRequest::Delete`].
    Delete(ErrorCode),
    /// To [`GroupRequest::Describe`].
    Describe(DescribedGroup),
    /// To [`GroupRequest::ConsumerDescribe`].
    ConsumerDescribe(ConsumerDescribedGroup),
    /// To [`GroupRequest::ShareHeartbeat`].
    ShareHeartbeat(ShareGroupHeartbeatResponse),
    /// To [`GroupRequest::ShareDescribe`].
    ShareDescribe(ShareDescribedGroup),
    /// To [`GroupRequest::SharePartitions`], sorted.
    SharePartitions(Result<Vec<(TopicId, PartitionIndex)>, ErrorCode>),
    /// To [`GroupRequest::AlterShareOffsets`].
    AlterShareOffsets(AlterShareGroupOffsetsResponse),
    /// To [`GroupRequest::DeleteShareOffsets`].
    DeleteShareOffsets(DeleteShareGroupOffsetsResponse),
    /// To [`GroupRequest::StreamsHeartbeat`].
    StreamsHeartbeat(StreamsHeartbeatResult),
    /// To [`GroupRequest::StreamsDescribe`].
    StreamsDescribe(StreamsDescribedGroup),
}

/// The response to a streams heartbeat, with the work that is left to the broker.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct StreamsHeartbeatResult {
    /// The response.
    pub response: Box<StreamsGroupHeartbeatResponse>,
    /// The internal topics that the broker should create as the member's principal.
    pub missing_topics: Arc<[CreatableTopic]>,
}

impl StreamsHeartbeatResult {
    /// A response that has only an error code.
    #[must_use]
    pub fn refused(code: ErrorCode) -> Self {
        let mut result = Self::default();
        result.response.error_code = code.to_wire();
        result
    }

    /// Replaces a successful response whose records were not committed.
    pub(crate) fn fail(&mut self, code: ErrorCode) {
        if self.response.error_code == ErrorCode::None.to_wire() {
            *self = Self::refused(code);
        }
    }
}

impl GroupRequest {
    /// The group that is asked.
    #[must_use]
    pub fn group_id(&self) -> &Str {
        match self {
            Self::Join(request) => &request.group_id,
            Self::Sync(request) => &request.group_id,
            Self::Heartbeat(request) => &request.group_id,
            Self::Leave(request) => &request.group_id,
            Self::ConsumerHeartbeat(request) => &request.group_id,
            Self::OffsetCommit(commit) | Self::TxnOffsetCommit { commit, .. } => &commit.group_id,
            Self::OffsetFetch { group, .. } => &group.group_id,
            Self::OffsetDelete(request) => &request.group_id,
            Self::ShareHeartbeat(request) => &request.group_id,
            Self::AlterShareOffsets(request) => &request.group_id,
            Self::DeleteShareOffsets(request) => &request.group_id,
            Self::StreamsHeartbeat(request) => &request.group_id,
            Self::Delete(group)
            | Self::Describe(group)
            | Self::ConsumerDescribe(group)
            | Self::ShareDescribe(group)
            | Self::SharePartitions(group)
            | Self::StreamsDescribe(group) => group,
        }
    }

    /// How much of what it says would be written down with its member, in bytes. Other requests have
    /// their own limits.
    pub(crate) fn written_bytes(&self) -> usize {
        match self {
            Self::Join(request) => {
                let protocols = request.protocols.iter();
                protocols.map(|it| it.name.len() + it.metadata.len()).sum()
            }
            Self::StreamsHeartbeat(request) => request.encoded_len(),
            Self::ConsumerHeartbeat(ConsumerGroupHeartbeatRequest {
                subscribed_topic_names,
                ..
            })
            | Self::ShareHeartbeat(ShareGroupHeartbeatRequest {
                subscribed_topic_names,
                ..
            }) => {
                let names = subscribed_topic_names.iter().flatten();
                names.map(|name| name.len() + NAME_OVERHEAD_BYTES).sum()
            }
            _ => 0,
        }
    }

    /// The answer that says only why there is none.
    #[must_use]
    pub fn refused(&self, code: ErrorCode) -> GroupResponse {
        let error_code = code.to_wire();
        match self {
            Self::Join(request) => GroupResponse::Join(join_refused(request, error_code)),
            Self::Sync(_) => GroupResponse::Sync(SyncGroupResponse {
                error_code,
                ..SyncGroupResponse::default()
            }),
            Self::Heartbeat(_) => GroupResponse::Heartbeat(HeartbeatResponse {
                error_code,
                ..HeartbeatResponse::default()
            }),
            Self::Leave(_) => GroupResponse::Leave(LeaveGroupResponse {
                error_code,
                ..LeaveGroupResponse::default()
            }),
            Self::ConsumerHeartbeat(_) => {
                GroupResponse::ConsumerHeartbeat(ConsumerGroupHeartbeatResponse {
                    error_code,
                    ..ConsumerGroupHeartbeatResponse::default()
                })
            }
            Self::OffsetCommit(commit) | Self::TxnOffsetCommit { commit, .. } => {
                GroupResponse::OffsetCommit(commit_refused(commit, error_code))
            }
            Self::OffsetFetch { group, .. } => {
                GroupResponse::OffsetFetch(OffsetFetchResponseGroup {
                    group_id: group.group_id.clone(),
                    error_code,
                    ..OffsetFetchResponseGroup::default()
                })
            }
            Self::OffsetDelete(_) => GroupResponse::OffsetDelete(OffsetDeleteResponse {
                error_code,
                ..OffsetDeleteResponse::default()
            }),
            Self::Delete(_) => GroupResponse::Delete(code),
            Self::Describe(group) => GroupResponse::Describe(DescribedGroup {
                error_code,
                group_id: group.clone(),
                ..DescribedGroup::default()
            }),
            Self::ConsumerDescribe(group) => {
                GroupResponse::ConsumerDescribe(ConsumerDescribedGroup {
                    error_code,
                    group_id: group.clone(),
                    ..ConsumerDescribedGroup::default()
                })
            }
            Self::ShareHeartbeat(_) => GroupResponse::ShareHeartbeat(ShareGroupHeartbeatResponse {
                error_code,
                ..ShareGroupHeartbeatResponse::default()
            }),
            Self::ShareDescribe(group) => GroupResponse::ShareDescribe(ShareDescribedGroup {
                error_code,
                group_id: group.clone(),
                ..ShareDescribedGroup::default()
            }),
            Self::SharePartitions(_) => GroupResponse::SharePartitions(Err(code)),
            Self::AlterShareOffsets(_) => {
                GroupResponse::AlterShareOffsets(AlterShareGroupOffsetsResponse {
                    error_code,
                    ..AlterShareGroupOffsetsResponse::default()
                })
            }
            Self::DeleteShareOffsets(_) => {
                GroupResponse::DeleteShareOffsets(DeleteShareGroupOffsetsResponse {
                    error_code,
                    ..DeleteShareGroupOffsetsResponse::default()
                })
            }
            Self::StreamsHeartbeat(_) => {
                GroupResponse::StreamsHeartbeat(StreamsHeartbeatResult::refused(code))
            }
            Self::StreamsDescribe(group) => GroupResponse::StreamsDescribe(StreamsDescribedGroup {
                error_code,
                group_id: group.clone(),
                ..StreamsDescribedGroup::default()
            }),
        }
    }
}

fn join_refused(request: &JoinGroupRequest, error_code: i16) -> JoinGroupResponse {
    JoinGroupResponse {
        error_code,
        generation_id: -1,
        protocol_name: None,
        // A copy: this is kept while the member waits, and a slice would keep its whole request.
        member_id: (*request.member_id).into(),
        ..JoinGroupResponse::default()
    }
}

fn commit_refused(request: &OffsetCommitRequest, error_code: i16) -> OffsetCommitResponse {
    use protocol::messages::offset_commit::{
        OffsetCommitResponsePartition, OffsetCommitResponseTopic,
    };
    let topics = request
        .topics
        .iter()
        .map(|topic| OffsetCommitResponseTopic {
            name: topic.name.clone(),
            topic_id: topic.topic_id,
            partitions: topic
                .partitions
                .iter()
                .map(|partition| OffsetCommitResponsePartition {
                    partition_index: partition.partition_index,
                    error_code,
                })
                .collect(),
        });
    OffsetCommitResponse {
        topics: topics.collect(),
        ..OffsetCommitResponse::default()
    }
}

impl GroupResponse {
    /// The same answer with the news that it is not certain: what it says had been decided, but was not
    /// on enough replicas in time. Errors that it held already stay.
    #[must_use]
    pub(crate) fn into_failed(mut self, code: ErrorCode) -> Self {
        let fail = |error_code: &mut i16| {
            if *error_code == ErrorCode::None.to_wire() {
                *error_code = code.to_wire();
            }
        };
        match &mut self {
            Self::Join(answer) => {
                let member_id = answer.member_id.clone();
                *answer = JoinGroupResponse {
                    error_code: answer.error_code,
                    generation_id: -1,
                    protocol_name: None,
                    member_id,
                    ..JoinGroupResponse::default()
                };
                fail(&mut answer.error_code);
            }
            Self::Sync(answer) => {
                answer.assignment.clear();
                fail(&mut answer.error_code);
            }
            Self::Heartbeat(answer) => fail(&mut answer.error_code),
            Self::Leave(answer) => {
                answer.members.clear();
                fail(&mut answer.error_code);
            }
            Self::ConsumerHeartbeat(answer) => {
                answer.assignment = None;
                fail(&mut answer.error_code);
            }
            Self::OffsetCommit(answer) => {
                let partitions = answer.topics.iter_mut().flat_map(|it| &mut it.partitions);
                partitions.for_each(|partition| fail(&mut partition.error_code));
            }
            Self::OffsetFetch(answer) => {
                answer.topics.clear();
                fail(&mut answer.error_code);
            }
            Self::OffsetDelete(answer) => {
                answer.topics.clear();
                fail(&mut answer.error_code);
            }
            Self::Delete(answer) => {
                if *answer == ErrorCode::None {
                    *answer = code;
                }
            }
            Self::Describe(answer) => {
                answer.members.clear();
                fail(&mut answer.error_code);
            }
            Self::ShareHeartbeat(answer) => {
                answer.assignment = None;
                fail(&mut answer.error_code);
            }
            Self::ShareDescribe(answer) => {
                answer.members.clear();
                fail(&mut answer.error_code);
            }
            Self::SharePartitions(answer) => *answer = Err(code),
            Self::AlterShareOffsets(answer) => {
                answer.responses.clear();
                fail(&mut answer.error_code);
            }
            Self::DeleteShareOffsets(answer) => {
                answer.responses.clear();
                fail(&mut answer.error_code);
            }
            Self::StreamsHeartbeat(answer) => answer.fail(code),
            Self::StreamsDescribe(answer) => {
                answer.members.clear();
                fail(&mut answer.error_code);
            }
            Self::ConsumerDescribe(answer) => {
                answer.members.clear();
                fail(&mut answer.error_code);
            }
        }
        self
    }
}
