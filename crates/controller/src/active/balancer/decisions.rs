//! The balancer's events on the deciding task.

use balance::balancer::BalanceProposal;
use balance::queries::UnpinRequest;
use metadata::v1;
use types::{ErrorCode, PartitionIndex};

use crate::active::decisions::not_recorded;
use crate::active::event::answer;
use crate::active::{ControllerReplySender, ControllerRequestError, DecisionBatch, cause};
use crate::decide;

/// Records each proposal as a decision of its own, so that each has its `Cause`.
pub(in crate::active) fn on_proposals(
    batch: &mut DecisionBatch,
    damaged: &decide::DamagedReplicas<'_>,
    proposals: &[BalanceProposal],
    reply: ControllerReplySender<Vec<bool>>,
) {
    let mut accepted = Vec::with_capacity(proposals.len());
    for proposal in proposals {
        let decision = decide::balance_partition(batch.image(), proposal, damaged);
        accepted.push(decision.is_ok());
        match decision {
            Ok(record) => {
                let cause = cause::of_reason(&format!("balancer: {}", proposal.reason));
                if let Err(error) = batch.record_for(vec![record], cause) {
                    return answer(reply, Err(not_recorded(&error)));
                }
            }
            Err(error) => tracing::debug!(%error, ?proposal, "dropping a balancer step"),
        }
    }
    batch.answer_at_commit(reply, |_commit| Ok(accepted));
}

pub(in crate::active) fn on_unpin(
    batch: &mut DecisionBatch,
    request: &UnpinRequest,
    cause: v1::Cause,
    reply: ControllerReplySender<Vec<PartitionIndex>>,
) {
    let decision = match decide::unpin(batch.image(), request) {
        Ok(decision) => decision,
        Err(error) => {
            let error = ControllerRequestError::code(ErrorCode::UnknownTopicOrPartition, &error);
            return batch.refuse_at_commit(reply, error);
        }
    };
    if let Err(error) = batch.record_for(decision.records, cause) {
        return answer(reply, Err(not_recorded(&error)));
    }
    batch.must_confirm();
    batch.answer_at_commit(reply, |_commit| Ok(decision.response));
}
