//! A broker tells the controller in which log directories it keeps its replicas (KIP-858).

use types::{BrokerEpoch, DirectoryId, NodeId, PartitionIndex, TopicId};

use crate::Error;
use crate::error::{InvalidRequest, invalid};
use crate::proto::control::v1 as wire;
use crate::wire_uuid::{required_uuid, uuid_to_wire};
use wire::assign_directories_response::Result as Outcome;

/// The largest number of assignments in one request.
pub const ASSIGNMENTS_MAX: usize = 10_000;

/// The log directory of one replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DirectoryAssignment {
    /// The topic.
    pub topic_id: TopicId,
    /// The partition.
    pub index: PartitionIndex,
    /// The directory.
    pub directory: DirectoryId,
    /// An operator chose the directory, which pins the partition.
    pub pins: bool,
}

/// Why the controller does not record an assignment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AssignDirectoryError {
    /// There is no topic with that id.
    #[error("unknown topic id")]
    UnknownTopicId,
    /// The topic has no such partition.
    #[error("the topic has no such partition")]
    UnknownPartition,
    /// The sender has no replica of the partition.
    #[error("the broker is not a replica of the partition")]
    NotReplica,
    /// The directory is missing, or the broker has not registered it.
    #[error("the broker has not registered the directory")]
    UnknownDirectory,
}

/// The result of one assignment; `Ok` once it is committed.
pub type AssignDirectoryOutcome = Result<(), AssignDirectoryError>;

pub(crate) fn request_to_wire(
    broker: NodeId,
    epoch: BrokerEpoch,
    assignments: &[DirectoryAssignment],
) -> wire::AssignDirectoriesRequest {
    let assignment = |given: &DirectoryAssignment| wire::DirectoryAssignment {
        topic_id: uuid_to_wire(given.topic_id.0),
        partition: given.index,
        directory_id: uuid_to_wire(given.directory.0),
        pins: given.pins,
    };
    wire::AssignDirectoriesRequest {
        broker_id: broker.0,
        broker_epoch: epoch.0,
        assignments: assignments.iter().map(assignment).collect(),
    }
}

pub(crate) fn request_from_wire(
    request: &wire::AssignDirectoriesRequest,
) -> Result<(NodeId, BrokerEpoch, Vec<DirectoryAssignment>), InvalidRequest> {
    if request.assignments.len() > ASSIGNMENTS_MAX {
        return Err(invalid("the number of assignments"));
    }
    let assignments = request.assignments.iter().map(|given| {
        Ok(DirectoryAssignment {
            topic_id: TopicId(required_uuid(&given.topic_id, "topic id")?),
            index: given.partition,
            directory: DirectoryId(required_uuid(&given.directory_id, "directory id")?),
            pins: given.pins,
        })
    });
    Ok((
        NodeId(request.broker_id),
        BrokerEpoch(request.broker_epoch),
        assignments.collect::<Result<_, _>>()?,
    ))
}

pub(crate) fn response_to_wire(
    answers: &[AssignDirectoryOutcome],
) -> wire::AssignDirectoriesResponse {
    let outcome = |answer: &AssignDirectoryOutcome| match answer {
        Ok(()) => Outcome::Committed,
        Err(AssignDirectoryError::UnknownTopicId) => Outcome::UnknownTopicId,
        Err(AssignDirectoryError::UnknownPartition) => Outcome::UnknownPartition,
        Err(AssignDirectoryError::NotReplica) => Outcome::NotReplica,
        Err(AssignDirectoryError::UnknownDirectory) => Outcome::UnknownDirectory,
    };
    wire::AssignDirectoriesResponse {
        results: answers.iter().map(|a| outcome(a).into()).collect(),
    }
}

/// Converts the answers to `count` assignments.
pub(crate) fn response_from_wire(
    response: &wire::AssignDirectoriesResponse,
    count: usize,
) -> Result<Vec<AssignDirectoryOutcome>, Error> {
    let given = response.results.len();
    if given != count {
        let message = format!("{given} results for {count} assignments");
        return Err(Error::Malformed(message));
    }
    response.results().map(answer_from_wire).collect()
}

fn answer_from_wire(outcome: Outcome) -> Result<AssignDirectoryOutcome, Error> {
    Ok(match outcome {
        Outcome::Committed => Ok(()),
        Outcome::UnknownTopicId => Err(AssignDirectoryError::UnknownTopicId),
        Outcome::UnknownPartition => Err(AssignDirectoryError::UnknownPartition),
        Outcome::NotReplica => Err(AssignDirectoryError::NotReplica),
        Outcome::UnknownDirectory => Err(AssignDirectoryError::UnknownDirectory),
        Outcome::Unspecified => {
            let message = "an empty result for an assignment".to_owned();
            return Err(Error::Malformed(message));
        }
    })
}

#[cfg(test)]
mod tests {
    use types::Uuid;

    use super::*;

    #[test]
    fn assignments_and_their_answers_survive_the_wire() {
        let given = vec![DirectoryAssignment {
            topic_id: TopicId(Uuid::ONE),
            index: 7,
            directory: DirectoryId(Uuid::from_bytes([9; 16])),
            pins: true,
        }];
        let wire = request_to_wire(NodeId(2), BrokerEpoch(4), &given);
        let read = request_from_wire(&wire);
        assert_eq!(read, Ok((NodeId(2), BrokerEpoch(4), given)));

        let answers = vec![
            Ok(()),
            Err(AssignDirectoryError::UnknownTopicId),
            Err(AssignDirectoryError::UnknownPartition),
            Err(AssignDirectoryError::NotReplica),
            Err(AssignDirectoryError::UnknownDirectory),
        ];
        let read = response_from_wire(&response_to_wire(&answers), 5);
        assert_eq!(read.expect("five answers"), answers);
        assert!(response_from_wire(&response_to_wire(&answers), 4).is_err());
    }

    #[test]
    fn a_directory_id_of_another_length_is_refused() {
        let wire = wire::AssignDirectoriesRequest {
            assignments: vec![wire::DirectoryAssignment::default()],
            ..Default::default()
        };
        assert!(request_from_wire(&wire).is_err());
    }
}
