//! The ISR changes that leaders propose (Kafka's `AlterPartition`), the controller's responses, and
//! their conversion to and from protobuf.

use types::{BrokerEpoch, LeaderEpoch, NodeId, PartitionEpoch, PartitionIndex, TopicId, Uuid};

use crate::Error;
use crate::error::{InvalidRequest, invalid};
use crate::proto::control::v1 as wire;
use crate::wire_uuid::uuid_to_wire;
use wire::partition_answer::Answer;
use wire::partition_refusal::Reason;

/// The largest number of updates in one request.
pub const UPDATES_MAX: usize = 10_000;
/// The largest number of members of an ISR, and of replicas of a partition.
const MEMBERS_MAX: usize = 1_000;

/// A member of the proposed ISR.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IsrMember {
    /// The replica.
    pub node: NodeId,
    /// The broker epoch under which the leader saw the replica in sync. [`BrokerEpoch::NONE`] if the leader could not
    /// know it; then the controller does not check it.
    pub broker_epoch: BrokerEpoch,
}

/// A proposal for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionUpdate {
    /// The topic.
    pub topic_id: TopicId,
    /// The partition.
    pub index: PartitionIndex,
    /// The leader epoch of the sender.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch on which the proposal is based.
    pub partition_epoch: PartitionEpoch,
    /// The replicas in sync. They include the leader, unless it gives the partition up.
    pub isr: Vec<IsrMember>,
    /// Replicas that lack committed records: they came back without them, or are new and still copy. Includes the
    /// leader itself if it gives the partition up, so that another replica has to lead.
    pub incomplete: Vec<NodeId>,
    /// The leader that gives the partition up has all committed records after all, and only cannot write.
    pub stays_eligible: bool,
    /// Members that leave the ISR without having followed in this leader epoch.
    pub silent: Vec<NodeId>,
}

/// The partition after the change was committed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionState {
    /// The leader, if there is one.
    pub leader: Option<NodeId>,
    /// Its leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch, which grows with each change.
    pub partition_epoch: PartitionEpoch,
    /// All assigned replicas, the preferred leader first.
    pub replicas: Vec<NodeId>,
    /// The replicas in sync.
    pub isr: Vec<NodeId>,
    /// The eligible leader replicas: complete, but not in sync (KIP-966).
    pub elr: Vec<NodeId>,
}

/// Why the controller refuses a proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AlterPartitionError {
    /// There is no topic with that id.
    #[error("unknown topic id")]
    UnknownTopicId,
    /// The topic has no such partition.
    #[error("the topic has no such partition")]
    UnknownPartition,
    /// Another broker is the leader.
    #[error("another broker is the leader of the partition")]
    NotLeader,
    /// The leader epoch of the sender has been replaced.
    #[error("the leader epoch is stale")]
    FencedLeaderEpoch,
    /// The sender has newer metadata than the controller.
    #[error("the request is based on newer metadata than the controller has")]
    Ahead,
    /// The partition has changed since the sender's partition epoch.
    #[error("the partition epoch is stale")]
    StalePartitionEpoch,
    /// The proposal is not valid.
    #[error("the proposed ISR change is invalid")]
    Invalid,
    /// A member is fenced, shutting down, or has registered again since it was in sync. Or it cannot leave yet,
    /// because it may still act as the leader.
    #[error("broker {0} cannot join or leave the ISR at present")]
    Ineligible(NodeId),
}

impl AlterPartitionError {
    /// Whether the proposal will certainly never be applied, so that the leader may forget it. After any other refusal
    /// the leader has to count the replicas of both the old and the proposed ISR, until newer metadata shows the
    /// result.
    #[must_use]
    pub const fn proves_not_applied(self) -> bool {
        matches!(self, Self::Ineligible(_) | Self::Invalid)
    }
}

/// The result for one partition: its new state, or why the change was rejected.
pub type AlterPartitionOutcome = Result<PartitionState, AlterPartitionError>;

pub(crate) fn request_to_wire(
    broker: NodeId,
    epoch: BrokerEpoch,
    updates: &[PartitionUpdate],
) -> wire::AlterPartitionsRequest {
    let member = |member: &IsrMember| wire::IsrMember {
        node_id: member.node.0,
        broker_epoch: member.broker_epoch.0,
    };
    let update = |update: &PartitionUpdate| wire::PartitionUpdate {
        topic_id: uuid_to_wire(update.topic_id.0),
        partition: update.index,
        leader_epoch: update.leader_epoch.0,
        partition_epoch: update.partition_epoch.0,
        isr: update.isr.iter().map(member).collect(),
        incomplete: update.incomplete.iter().map(|node| node.0).collect(),
        stays_eligible: update.stays_eligible,
        silent: update.silent.iter().map(|node| node.0).collect(),
    };
    wire::AlterPartitionsRequest {
        broker_id: broker.0,
        broker_epoch: epoch.0,
        updates: updates.iter().map(update).collect(),
        number: 0,
    }
}

/// The proposals of one leader in one request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IsrProposals {
    /// The leader that sends the request.
    pub broker: NodeId,
    /// The leader's broker epoch.
    pub broker_epoch: BrokerEpoch,
    /// Grows with every request of a process; 0 from brokers that do not number them.
    pub number: u64,
    /// The proposed change for each partition.
    pub updates: Vec<PartitionUpdate>,
}

pub(crate) fn request_from_wire(
    request: wire::AlterPartitionsRequest,
) -> Result<IsrProposals, InvalidRequest> {
    if request.updates.len() > UPDATES_MAX {
        return Err(invalid("the number of updates"));
    }
    let updates = request.updates.into_iter().map(update_from_wire);
    Ok(IsrProposals {
        broker: NodeId(request.broker_id),
        broker_epoch: BrokerEpoch(request.broker_epoch),
        number: request.number,
        updates: updates.collect::<Result<_, _>>()?,
    })
}

fn update_from_wire(update: wire::PartitionUpdate) -> Result<PartitionUpdate, InvalidRequest> {
    if update
        .isr
        .len()
        .max(update.incomplete.len())
        .max(update.silent.len())
        > MEMBERS_MAX
    {
        return Err(invalid("the size of the ISR"));
    }
    let topic_id = <[u8; 16]>::try_from(&update.topic_id[..]);
    let topic_id = topic_id.map_err(|_length| invalid("topic id"))?;
    let members = update.isr.iter().map(|member| IsrMember {
        node: NodeId(member.node_id),
        broker_epoch: BrokerEpoch(member.broker_epoch),
    });
    Ok(PartitionUpdate {
        topic_id: TopicId(Uuid::from_bytes(topic_id)),
        index: update.partition,
        leader_epoch: LeaderEpoch(update.leader_epoch),
        partition_epoch: PartitionEpoch(update.partition_epoch),
        isr: members.collect(),
        incomplete: update.incomplete.into_iter().map(NodeId).collect(),
        stays_eligible: update.stays_eligible,
        silent: update.silent.into_iter().map(NodeId).collect(),
    })
}

pub(crate) fn response_to_wire(
    answers: Vec<AlterPartitionOutcome>,
) -> wire::AlterPartitionsResponse {
    let answer = |answer: AlterPartitionOutcome| wire::PartitionAnswer {
        answer: Some(match answer {
            Ok(state) => Answer::State(state_to_wire(state)),
            Err(error) => Answer::Refusal(refusal_to_wire(error)),
        }),
    };
    wire::AlterPartitionsResponse {
        answers: answers.into_iter().map(answer).collect(),
    }
}

fn state_to_wire(state: PartitionState) -> wire::PartitionState {
    let ids = |nodes: Vec<NodeId>| nodes.into_iter().map(|node| node.0).collect();
    wire::PartitionState {
        leader_id: state.leader.unwrap_or(NodeId::NONE).0,
        leader_epoch: state.leader_epoch.0,
        partition_epoch: state.partition_epoch.0,
        replicas: ids(state.replicas),
        isr: ids(state.isr),
        elr: ids(state.elr),
    }
}

fn refusal_to_wire(error: AlterPartitionError) -> wire::PartitionRefusal {
    let (reason, node) = match error {
        AlterPartitionError::UnknownTopicId => (Reason::UnknownTopicId, NodeId::NONE),
        AlterPartitionError::UnknownPartition => (Reason::UnknownPartition, NodeId::NONE),
        AlterPartitionError::NotLeader => (Reason::NotLeader, NodeId::NONE),
        AlterPartitionError::FencedLeaderEpoch => (Reason::FencedLeaderEpoch, NodeId::NONE),
        AlterPartitionError::Ahead => (Reason::Ahead, NodeId::NONE),
        AlterPartitionError::StalePartitionEpoch => (Reason::StalePartitionEpoch, NodeId::NONE),
        AlterPartitionError::Invalid => (Reason::Invalid, NodeId::NONE),
        AlterPartitionError::Ineligible(node) => (Reason::Ineligible, node),
    };
    wire::PartitionRefusal {
        reason: reason.into(),
        node_id: node.0,
    }
}

/// Converts the answers to `count` updates.
pub(crate) fn response_from_wire(
    response: wire::AlterPartitionsResponse,
    count: usize,
) -> Result<Vec<AlterPartitionOutcome>, Error> {
    if response.answers.len() != count {
        let given = response.answers.len();
        return Err(Error::Malformed(format!(
            "{given} results for {count} updates"
        )));
    }
    response.answers.into_iter().map(answer_from_wire).collect()
}

fn answer_from_wire(answer: wire::PartitionAnswer) -> Result<AlterPartitionOutcome, Error> {
    match answer.answer {
        Some(Answer::State(state)) => Ok(Ok(state_from_wire(state)?)),
        Some(Answer::Refusal(error)) => Ok(Err(refusal_from_wire(error)?)),
        None => Err(Error::Malformed("an empty result for an update".to_owned())),
    }
}

fn state_from_wire(state: wire::PartitionState) -> Result<PartitionState, Error> {
    let longest = state.replicas.len().max(state.isr.len());
    if longest.max(state.elr.len()) > MEMBERS_MAX {
        return Err(Error::Malformed("too many replicas".to_owned()));
    }
    let nodes = |ids: Vec<i32>| ids.into_iter().map(NodeId).collect();
    Ok(PartitionState {
        leader: Some(NodeId(state.leader_id)).filter(|node| node.0 >= 0),
        leader_epoch: LeaderEpoch(state.leader_epoch),
        partition_epoch: PartitionEpoch(state.partition_epoch),
        replicas: nodes(state.replicas),
        isr: nodes(state.isr),
        elr: nodes(state.elr),
    })
}

fn refusal_from_wire(error: wire::PartitionRefusal) -> Result<AlterPartitionError, Error> {
    Ok(match error.reason() {
        Reason::UnknownTopicId => AlterPartitionError::UnknownTopicId,
        Reason::UnknownPartition => AlterPartitionError::UnknownPartition,
        Reason::NotLeader => AlterPartitionError::NotLeader,
        Reason::FencedLeaderEpoch => AlterPartitionError::FencedLeaderEpoch,
        Reason::Ahead => AlterPartitionError::Ahead,
        Reason::StalePartitionEpoch => AlterPartitionError::StalePartitionEpoch,
        Reason::Invalid => AlterPartitionError::Invalid,
        Reason::Ineligible => AlterPartitionError::Ineligible(NodeId(error.node_id)),
        Reason::Unspecified => {
            return Err(Error::Malformed("an error without a reason".to_owned()));
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn update() -> PartitionUpdate {
        PartitionUpdate {
            topic_id: TopicId(Uuid::ONE),
            index: 3,
            leader_epoch: LeaderEpoch(5),
            partition_epoch: PartitionEpoch(9),
            isr: vec![
                IsrMember {
                    node: NodeId(1),
                    broker_epoch: BrokerEpoch(17),
                },
                IsrMember {
                    node: NodeId(2),
                    broker_epoch: BrokerEpoch::NONE,
                },
            ],
            incomplete: vec![NodeId(3)],
            stays_eligible: true,
            silent: vec![NodeId(4)],
        }
    }

    #[test]
    fn a_proposal_survives_the_wire() {
        let updates = vec![update(), update()];
        let wire = request_to_wire(NodeId(1), BrokerEpoch(17), &updates);
        let read = request_from_wire(wire);
        let proposals = IsrProposals {
            broker: NodeId(1),
            broker_epoch: BrokerEpoch(17),
            number: 0,
            updates,
        };
        assert_eq!(read, Ok(proposals));
    }

    #[test]
    fn every_answer_survives_the_wire() {
        use AlterPartitionError;
        let state = PartitionState {
            leader: None,
            leader_epoch: LeaderEpoch(6),
            partition_epoch: PartitionEpoch(10),
            replicas: vec![NodeId(1), NodeId(2)],
            isr: vec![NodeId(2)],
            elr: vec![NodeId(1)],
        };
        let refusals = [
            AlterPartitionError::UnknownTopicId,
            AlterPartitionError::UnknownPartition,
            AlterPartitionError::NotLeader,
            AlterPartitionError::FencedLeaderEpoch,
            AlterPartitionError::Ahead,
            AlterPartitionError::StalePartitionEpoch,
            AlterPartitionError::Invalid,
            AlterPartitionError::Ineligible(NodeId(3)),
        ];
        let refusals = refusals.map(Err);
        let answers: Vec<_> = refusals.into_iter().chain([Ok(state)]).collect();
        let read = response_from_wire(response_to_wire(answers.clone()), answers.len());
        assert_eq!(read.expect("what was written"), answers);
    }

    #[test]
    fn answers_that_do_not_match_the_updates_are_refused() {
        let empty = wire::PartitionAnswer { answer: None };
        let nameless = wire::PartitionAnswer {
            answer: Some(Answer::Refusal(wire::PartitionRefusal::default())),
        };
        for answers in [vec![], vec![empty], vec![nameless]] {
            let response = wire::AlterPartitionsResponse { answers };
            assert!(matches!(
                response_from_wire(response, 1),
                Err(Error::Malformed(_))
            ));
        }
    }

    #[test]
    fn proposals_out_of_range_are_refused() {
        let good = || request_to_wire(NodeId(1), BrokerEpoch(1), &[update()]);
        let mut short_id = good();
        short_id.updates[0].topic_id = vec![1; 15].into();
        let mut crowd = good();
        crowd.updates[0].isr = vec![wire::IsrMember::default(); MEMBERS_MAX + 1];
        let mut many_incomplete = good();
        many_incomplete.updates[0].incomplete = vec![1; MEMBERS_MAX + 1];
        for request in [short_id, crowd, many_incomplete] {
            assert!(request_from_wire(request).is_err());
        }
    }
}
