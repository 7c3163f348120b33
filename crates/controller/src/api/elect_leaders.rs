//! `ElectLeaders` (key 43).

use metadata::MetadataImage;
use protocol::Str;
use protocol::messages::elect_leaders::{
    ElectLeadersRequest, ElectLeadersResponse, PartitionResult, ReplicaElectionResult,
};
use types::{ErrorCode, PartitionIndex};

use super::admin_api::{AdminApi, AdminRequestContext, error_fields};
use crate::decide::{ControllerResult, ElectLeaderError, LeaderElectionType, elect_leaders};

/// The first version with a type of election, and with an error code for the whole response.
const KINDS_FROM: i16 = 1;

pub(super) struct ElectLeadersApi;

impl AdminApi for ElectLeadersApi {
    type Request = ElectLeadersRequest;
    type Response = ElectLeadersResponse;

    fn timeout_ms(request: &Self::Request) -> Option<i32> {
        Some(request.timeout_ms)
    }

    fn evaluate(
        image: &MetadataImage,
        context: &AdminRequestContext<'_>,
        version: i16,
        request: &Self::Request,
    ) -> ControllerResult<Self::Response> {
        let election = match (version, request.election_type) {
            (..KINDS_FROM, _) | (_, 0) => LeaderElectionType::Preferred,
            (_, 1) => LeaderElectionType::Unclean,
            _ => {
                return ControllerResult::only(ElectLeadersResponse {
                    error_code: ErrorCode::InvalidRequest.to_wire(),
                    ..ElectLeadersResponse::default()
                });
            }
        };
        let asked = request.topic_partitions.as_deref();
        let ControllerResult { records, response } =
            elect_leaders(image, (context.reports, &context.damaged), election, asked);
        let replica_election_results =
            response
                .into_iter()
                .map(|(topic, answers)| ReplicaElectionResult {
                    topic,
                    partition_result: answers.iter().map(result).collect(),
                });
        let replica_election_results = replica_election_results.collect();
        ControllerResult {
            records,
            response: ElectLeadersResponse {
                replica_election_results,
                ..ElectLeadersResponse::default()
            },
        }
    }

    fn refuse(version: i16, request: &Self::Request, code: ErrorCode) -> Self::Response {
        let topics = request.topic_partitions.iter().flatten();
        let results = topics.map(|topic| ReplicaElectionResult {
            topic: topic.topic.clone(),
            partition_result: topic
                .partitions
                .iter()
                .map(|index| PartitionResult {
                    partition_id: *index,
                    error_code: code.to_wire(),
                    error_message: None,
                })
                .collect(),
        });
        ElectLeadersResponse {
            error_code: if version >= KINDS_FROM {
                code
            } else {
                ErrorCode::None
            }
            .to_wire(),
            replica_election_results: results.collect(),
            ..ElectLeadersResponse::default()
        }
    }
}

fn result((index, result): &(PartitionIndex, Result<(), ElectLeaderError>)) -> PartitionResult {
    let (error_code, error_message): (i16, Option<Str>) = error_fields(result, code);
    PartitionResult {
        partition_id: *index,
        error_code,
        error_message,
    }
}

const fn code(error: &ElectLeaderError) -> ErrorCode {
    match error {
        ElectLeaderError::UnknownTopic(_) | ElectLeaderError::UnknownPartition { .. } => {
            ErrorCode::UnknownTopicOrPartition
        }
        ElectLeaderError::NotNeeded => ErrorCode::ElectionNotNeeded,
        ElectLeaderError::PreferredNotAvailable => ErrorCode::PreferredLeaderNotAvailable,
        ElectLeaderError::NeedsUpgrade
        | ElectLeaderError::NoneAvailable
        | ElectLeaderError::Blocked(_) => ErrorCode::EligibleLeadersNotAvailable,
    }
}
