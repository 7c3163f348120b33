//! Decides a broker's request about tiered storage, and maps its errors to Kafka's codes.

use metadata::{BrokerBucket, MetadataImage};
use rpc::{
    RemoteStorageChange, RemoteStorageRequest, RemoteStorageResponse, TieredStateError,
    TieredStateProposal,
};
use types::{ErrorCode, TimestampMs};

use super::batch::DecisionBatch;
use super::decisions::{heartbeat_refused, not_recorded};
use super::event::{ControllerReplySender, ControllerRequestError, answer};
use crate::decide::{
    self, ControllerResult, ControllerSettings, CreateTopicError, ProposingBroker,
    RemoteStorageError,
};

type Evaluation = Result<ControllerResult<Vec<ErrorCode>>, ControllerRequestError>;

pub(super) fn on_request(
    batch: &mut DecisionBatch,
    settings: &ControllerSettings,
    random: &mut dyn rand::Rng,
    request: RemoteStorageRequest,
    reply: ControllerReplySender<RemoteStorageResponse>,
) {
    let decision = match evaluate(batch.image(), settings, random, &request, batch.wall_ms()) {
        Ok(decision) => decision,
        Err(error) => return batch.refuse_at_commit(reply, error),
    };
    if let Err(error) = batch.record_for(decision.records, request.cause) {
        return answer(reply, Err(not_recorded(&error)));
    }
    batch.must_confirm();
    batch.answer_at_commit(reply, move |commit| {
        Ok(RemoteStorageResponse {
            error_codes: decision.response,
            metadata_offset: commit.offset,
        })
    });
}

fn evaluate(
    image: &MetadataImage,
    settings: &ControllerSettings,
    random: &mut dyn rand::Rng,
    request: &RemoteStorageRequest,
    now_ms: TimestampMs,
) -> Evaluation {
    let (broker, epoch) = (request.broker, request.broker_epoch);
    decide::registered_as(image, broker, epoch).map_err(|error| heartbeat_refused(&error))?;
    let records = match &request.change {
        RemoteStorageChange::TieredStates(proposals) => {
            return evaluate_proposals(image, ProposingBroker { broker, epoch }, proposals);
        }
        RemoteStorageChange::CreateGeneration => Ok(Vec::from_iter(
            decide::create_remote_generation(image, now_ms),
        )),
        RemoteStorageChange::Purge(topic_id, stage) => {
            decide::advance_purge(image, *topic_id, *stage).map(Vec::from_iter)
        }
        RemoteStorageChange::RestoreTopic(topic) => {
            decide::restore_topic(image, settings, random, topic)
        }
        RemoteStorageChange::TakeOver(generation) => {
            decide::take_over_ancestors(image, *generation).map(Vec::from_iter)
        }
        RemoteStorageChange::Announce { url, address } => {
            let announced = BrokerBucket {
                epoch,
                url: url.clone(),
                address: address.clone(),
            };
            decide::announce_bucket(image, broker, announced).map(Vec::from_iter)
        }
        RemoteStorageChange::Claim(generation, claim) => {
            decide::claim_bucket(image, *generation, claim).map(Vec::from_iter)
        }
        RemoteStorageChange::RenewGeneration(former) => {
            decide::renew_generation(image, *former, now_ms).map(Vec::from_iter)
        }
    };
    Ok(ControllerResult {
        records: records.map_err(|error| ControllerRequestError::code(code(&error), &error))?,
        response: Vec::new(),
    })
}

fn evaluate_proposals(
    image: &MetadataImage,
    sender: ProposingBroker,
    proposals: &[TieredStateProposal],
) -> Evaluation {
    let decision = decide::alter_tiered_states(image, sender, proposals);
    let decision = decision.map_err(|error| heartbeat_refused(&error))?;
    let mut codes = Vec::with_capacity(proposals.len());
    for (result, proposal) in decision.response.into_iter().zip(proposals) {
        if let Err(TieredStateError::Invalid(reason)) = result {
            let broker = sender.broker;
            tracing::error!(%broker, ?proposal, reason, "rejected an invalid tiered storage state");
        }
        codes.push(result.err().map_or(ErrorCode::None, TieredStateError::code));
    }
    Ok(ControllerResult {
        records: decision.records,
        response: codes,
    })
}

const fn code(error: &RemoteStorageError) -> ErrorCode {
    match error {
        RemoteStorageError::UnknownDeletedTopic(_) => ErrorCode::UnknownTopicId,
        RemoteStorageError::NoOwnership => ErrorCode::UnsupportedVersion,
        RemoteStorageError::StaleClaim => ErrorCode::InvalidUpdateVersion,
        RemoteStorageError::PurgeNotBegun(_) | RemoteStorageError::OtherGeneration(_) => {
            ErrorCode::InvalidRequest
        }
        RemoteStorageError::Creation(CreateTopicError::Exists(_)) => ErrorCode::TopicAlreadyExists,
        RemoteStorageError::Creation(CreateTopicError::Placement(_)) => {
            ErrorCode::InvalidReplicationFactor
        }
        RemoteStorageError::Creation(CreateTopicError::Policy(_)) => ErrorCode::PolicyViolation,
        RemoteStorageError::Creation(_) => ErrorCode::InvalidTopicException,
    }
}
