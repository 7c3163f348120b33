//! The changes to the metadata of tiered storage that brokers request. Each of them can be repeated safely.

use metadata::{BucketClaim, MetadataOffset, PurgeStage, TieredState, v1};
use types::{BrokerEpoch, ErrorCode, LeaderEpoch, NodeId, PartitionIndex, TopicId};

use crate::Error;
use crate::error::{InvalidRequest, invalid};
use crate::proto::control::v1 as wire;
use crate::proto::control::v1::alter_remote_storage_request::{
    Announce, Change, Claim, CreateGeneration, Proposal, Proposals, RestoreTopic,
};
use crate::wire_uuid::{uuid_from_wire, uuid_to_wire};

/// The largest number of proposals in one request.
pub const PROPOSALS_MAX: usize = 2000;

/// A broker's request.
#[derive(Clone, Debug, PartialEq)]
pub struct RemoteStorageRequest {
    /// The broker.
    pub broker: NodeId,
    /// The epoch of its registration.
    pub broker_epoch: BrokerEpoch,
    /// The client on whose behalf the broker asks, and which it has authorized. Empty for the broker's own requests.
    pub cause: v1::Cause,
    /// What the controller is asked to commit.
    pub change: RemoteStorageChange,
}

/// One change to the metadata of tiered storage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RemoteStorageChange {
    /// Replace the pointers of partitions that the broker leads.
    TieredStates(Vec<TieredStateProposal>),
    /// Create the cluster's first generation, unless it has one.
    CreateGeneration,
    /// Advance the purge of a deleted topic. Without a stage, the purge is complete.
    Purge(TopicId, Option<PurgeStage>),
    /// Recreate a deleted topic from its pointers.
    RestoreTopic(TopicRestoration),
    /// Let this generation delete the objects of its ancestors.
    TakeOver(i64),
    /// Record the sender's bucket and address.
    Announce {
        /// Its `raudal.remote.url`.
        url: Option<String>,
        /// Its first advertised listener.
        address: String,
    },
    /// Replace the claim on this generation by its successor.
    Claim(i64, BucketClaim),
    /// Leave this generation for a new one, which owns all earlier ones.
    RenewGeneration(i64),
}

/// A leader's next pointer into the bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TieredStateProposal {
    /// The topic.
    pub topic_id: TopicId,
    /// The partition.
    pub partition: PartitionIndex,
    /// The epoch in which the sender leads.
    pub leader_epoch: LeaderEpoch,
    /// The successor of the committed state.
    pub state: TieredState,
}

/// Names a deleted topic, and the topic that is created from it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicRestoration {
    /// The ID of the deleted topic.
    pub former_topic_id: TopicId,
    /// The new ID. The broker chooses it, so that the controller recognizes a retry.
    pub topic_id: TopicId,
    /// The new topic's name.
    pub name: String,
}

/// Why the controller rejects a [`TieredStateProposal`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TieredStateError {
    /// Tiered storage is not active yet.
    #[error("the cluster has no generation in the bucket")]
    NoGeneration,
    /// The topic was deleted, or never had the partition.
    #[error("the partition does not exist")]
    UnknownPartition,
    /// The sender was deposed.
    #[error("the broker does not lead the partition in this epoch")]
    NotLeader,
    /// Another state was committed first.
    #[error("the state does not follow the committed one")]
    StaleSequence,
    /// The state violates an invariant, which is a bug in the sender.
    #[error("the state is invalid: {0}")]
    Invalid(&'static str),
}

impl TieredStateError {
    /// The code in the response.
    #[must_use]
    pub const fn code(self) -> ErrorCode {
        match self {
            Self::NoGeneration => ErrorCode::UnsupportedVersion,
            Self::UnknownPartition => ErrorCode::UnknownTopicOrPartition,
            Self::NotLeader => ErrorCode::NotLeaderOrFollower,
            Self::StaleSequence => ErrorCode::InvalidUpdateVersion,
            Self::Invalid(_) => ErrorCode::InvalidRequest,
        }
    }
}

/// The controller's response, which it sends after the commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteStorageResponse {
    /// One code for each proposal, in their order. Empty for other changes.
    pub error_codes: Vec<ErrorCode>,
    /// An image at this offset shows the change, or the reason why a proposal was rejected.
    pub metadata_offset: MetadataOffset,
}

impl RemoteStorageRequest {
    pub(crate) fn to_wire(&self) -> wire::AlterRemoteStorageRequest {
        let change = match &self.change {
            RemoteStorageChange::TieredStates(proposals) => Change::TieredStates(Proposals {
                proposals: proposals.iter().map(proposal_to_wire).collect(),
            }),
            RemoteStorageChange::CreateGeneration => Change::CreateGeneration(CreateGeneration {}),
            RemoteStorageChange::Purge(topic_id, stage) => {
                Change::Purge(v1::RemoteTopicChange::new(*topic_id, *stage))
            }
            RemoteStorageChange::RestoreTopic(topic) => Change::RestoreTopic(RestoreTopic {
                former_topic_id: uuid_to_wire(topic.former_topic_id.0),
                topic_id: uuid_to_wire(topic.topic_id.0),
                name: topic.name.clone(),
            }),
            RemoteStorageChange::TakeOver(generation) => Change::TakeOver(*generation),
            RemoteStorageChange::Announce { url, address } => Change::Announce(Announce {
                url: url.clone(),
                address: address.clone(),
            }),
            RemoteStorageChange::Claim(generation, claim) => Change::Claim(Claim {
                generation: *generation,
                claim: Some(claim.into()),
            }),
            RemoteStorageChange::RenewGeneration(former) => Change::RenewGeneration(*former),
        };
        wire::AlterRemoteStorageRequest {
            broker_id: self.broker.0,
            broker_epoch: self.broker_epoch.0,
            cause: Some(self.cause.clone()),
            change: Some(change),
        }
    }

    /// Parses a request.
    ///
    /// # Errors
    /// A field is malformed, or there are more than [`PROPOSALS_MAX`] proposals.
    pub fn from_wire(request: wire::AlterRemoteStorageRequest) -> Result<Self, InvalidRequest> {
        let change = request.change.and_then(change_from_wire);
        Ok(Self {
            broker: NodeId(request.broker_id),
            broker_epoch: BrokerEpoch(request.broker_epoch),
            cause: request.cause.unwrap_or_default(),
            change: change.ok_or(invalid("change"))?,
        })
    }
}

fn change_from_wire(change: Change) -> Option<RemoteStorageChange> {
    let topic_id = |bytes: &[u8]| {
        uuid_from_wire(bytes)
            .ok()
            .filter(|id| !id.is_zero())
            .map(TopicId)
    };
    Some(match change {
        Change::TieredStates(list) if list.proposals.len() > PROPOSALS_MAX => return None,
        Change::TieredStates(list) => {
            let proposals = list.proposals.iter().map(proposal_from_wire);
            RemoteStorageChange::TieredStates(proposals.collect::<Option<_>>()?)
        }
        Change::CreateGeneration(_) => RemoteStorageChange::CreateGeneration,
        Change::Purge(purge) => {
            let (topic_id, stage) = purge.parse().ok()?;
            RemoteStorageChange::Purge(topic_id, stage)
        }
        Change::RestoreTopic(topic) => RemoteStorageChange::RestoreTopic(TopicRestoration {
            former_topic_id: topic_id(&topic.former_topic_id)?,
            topic_id: topic_id(&topic.topic_id)?,
            name: topic.name,
        }),
        Change::TakeOver(generation) => RemoteStorageChange::TakeOver(generation),
        Change::Announce(Announce { url, address }) => {
            RemoteStorageChange::Announce { url, address }
        }
        Change::Claim(Claim { generation, claim }) => {
            RemoteStorageChange::Claim(generation, (&claim?).into())
        }
        Change::RenewGeneration(former) => RemoteStorageChange::RenewGeneration(former),
    })
}

fn proposal_to_wire(proposal: &TieredStateProposal) -> Proposal {
    let state = v1::TieredPartition::new(proposal.topic_id, proposal.partition, &proposal.state);
    Proposal {
        leader_epoch: proposal.leader_epoch.0,
        state: Some(state),
    }
}

fn proposal_from_wire(proposal: &Proposal) -> Option<TieredStateProposal> {
    let (topic_id, partition, state) = proposal.state.as_ref()?.parse().ok()?;
    Some(TieredStateProposal {
        topic_id,
        partition,
        leader_epoch: LeaderEpoch(proposal.leader_epoch),
        state,
    })
}

impl RemoteStorageResponse {
    /// The response as a protobuf message.
    #[must_use]
    pub fn to_wire(&self) -> wire::AlterRemoteStorageResponse {
        let codes = self.error_codes.iter();
        wire::AlterRemoteStorageResponse {
            error_codes: codes.map(|code| code.to_wire().into()).collect(),
            metadata_offset: self.metadata_offset,
        }
    }

    pub(crate) fn from_wire(
        response: &wire::AlterRemoteStorageResponse,
        change: &RemoteStorageChange,
    ) -> Result<Self, Error> {
        if let RemoteStorageChange::TieredStates(proposals) = change
            && proposals.len() != response.error_codes.len()
        {
            return Err(Error::Malformed(
                "the numbers of proposals and results differ".to_owned(),
            ));
        }
        let codes = response.error_codes.iter().map(|code| {
            i16::try_from(*code)
                .ok()
                .and_then(ErrorCode::from_wire)
                .unwrap_or(ErrorCode::UnknownServerError)
        });
        Ok(Self {
            error_codes: codes.collect(),
            metadata_offset: response.metadata_offset,
        })
    }
}
