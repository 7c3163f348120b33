//! Applies the acknowledgements of a request, and waits for their commit.

use delivery::{
    AcknowledgeError, AcknowledgementBatch, SessionPartition, validate_acknowledgements,
};
use security::acl::Operation;
use types::{ErrorCode, LeaderEpoch};

use super::without_message;
use crate::api::lookup::{self, TopicRef};
use crate::api::{RequestContext, dead_letter_access};
use crate::shares::{PendingCommit, ShareSession};

/// The acknowledgements of one request, by partition.
#[derive(Debug, Default)]
pub(super) struct AppliedAcknowledgements(
    Vec<(SessionPartition, Result<PendingCommit, AcknowledgeError>)>,
);

impl AppliedAcknowledgements {
    pub(super) fn apply(
        &mut self,
        ctx: &RequestContext<'_>,
        session: &ShareSession,
        id: SessionPartition,
        batches: &[AcknowledgementBatch<'_>],
        is_renew_ack: bool,
    ) {
        self.0
            .push((id, apply(ctx, session, id, batches, is_renew_ack)));
    }

    /// The result for each partition, with [`ErrorCode::None`] once its acknowledgements are committed.
    pub(super) async fn outcomes(self) -> Vec<(SessionPartition, AcknowledgeError)> {
        let mut outcomes = Vec::with_capacity(self.0.len());
        for (id, applied) in self.0 {
            let outcome = match applied {
                Ok(pending) => without_message(pending.outcome().await),
                Err(error) => error,
            };
            outcomes.push((id, outcome));
        }
        outcomes
    }
}

fn apply(
    ctx: &RequestContext<'_>,
    session: &ShareSession,
    id: SessionPartition,
    batches: &[AcknowledgementBatch<'_>],
    is_renew_ack: bool,
) -> Result<PendingCommit, AcknowledgeError> {
    let topic = TopicRef::Id(id.0);
    ctx.check_topic(Operation::Read, topic)
        .and_then(|()| dead_letter_access::check_member(ctx, &session.key.group))
        .map_err(without_message)?;
    let share = ctx.state.shares.get(&session.key_of(id));
    // The share partition of a deleted topic may still be in memory.
    if let Some(share) =
        share.filter(|_| !batches.is_empty() && ctx.image().topic_by_id(id.0).is_some())
    {
        return share.acknowledge(
            &ctx.state.shares,
            &session.key.member,
            batches,
            is_renew_ack,
        );
    }
    validate_acknowledgements(batches, is_renew_ack)?;
    let partition = lookup::find(ctx.state, &ctx.image(), topic, id.1).map_err(without_message)?;
    if batches.is_empty() {
        return Ok(PendingCommit::NONE);
    }
    // Kafka's code for a share partition that its leader has not loaded.
    let denied = partition.readable(LeaderEpoch::NONE).err();
    Err(without_message(denied.map_or(
        ErrorCode::UnknownTopicOrPartition,
        lookup::code_of,
    )))
}
