//! The stage of `Produce` that gets a verification guard for each transactional batch (KIP-890).

use std::sync::Arc;

use bytes::Bytes;
use coordinator::transaction::TransactionVersion;
use protocol::messages::produce::ProduceRequest;
use protocol::records::BatchHeader;
use types::ProducerIdAndEpoch;

use super::{ResolvedBatches, StageOutcome};
use crate::api::RequestContext;
use crate::coordinators::transaction::PendingVerification;
use crate::partition::VerificationGuard;

/// The first version of transaction protocol v2, in which the leader adds its partitions to the transaction.
const FIRST_VERSION_WITH_TRANSACTIONS_V2: i16 = 12;

/// Defers the request until the transaction coordinator has responded, unless the transaction is already open in all its
/// partitions, as for most requests of a large transaction.
pub(super) fn verify_transaction(
    ctx: &RequestContext<'_>,
    request: &ProduceRequest,
    mut batches: ResolvedBatches,
) -> StageOutcome {
    let Some(id) = &request.transactional_id else {
        return StageOutcome::Ready(batches);
    };
    let mut producers = (batches.iter().flatten())
        .filter_map(|batch| transactional_header(&batch.records))
        .map(|header| ProducerIdAndEpoch::new(header.producer_id.0, header.producer_epoch.0));
    let Some(producer) = producers.next() else {
        return StageOutcome::Ready(batches);
    };
    let is_verifiable = producers.all(|other| other == producer);
    let protocol = match ctx.version() {
        FIRST_VERSION_WITH_TRANSACTIONS_V2.. => TransactionVersion::V2,
        _ => TransactionVersion::V1,
    };
    let mut pending = PendingVerification::new(id.clone(), producer, protocol);
    let mut unverified = Vec::new();
    for (index, batch) in batches.iter_mut().enumerate() {
        if let Ok(batch) = batch
            && let Some(header) = transactional_header(&batch.records)
        {
            if !is_verifiable {
                // With this guard the log rejects any batch that would begin a transaction.
                batch.verification = Some(Ok(VerificationGuard::UNASKED));
            } else if let Some(guard) = pending.include(Arc::clone(&batch.partition)) {
                batch.verification = Some(Ok(guard));
            } else {
                unverified.push((index, header.base_sequence));
            }
        }
    }
    if unverified.is_empty() {
        return StageOutcome::Ready(batches);
    }
    let state = Arc::clone(ctx.state);
    StageOutcome::Deferred(Box::pin(async move {
        let results = pending.verify(&state.coordinators).await;
        for ((index, base_sequence), result) in unverified.into_iter().zip(results) {
            if let Some(Ok(batch)) = batches.get_mut(index) {
                // The log may still reject a verified batch, and in protocol v1 a producer may begin with any sequence.
                if result.is_err() || protocol == TransactionVersion::V1 {
                    batch.partition.on_unverified(producer, base_sequence);
                }
                batch.verification = Some(result);
            }
        }
        batches
    }))
}

/// The batch's header, if the batch is part of a transaction.
pub(super) fn transactional_header(records: &Bytes) -> Option<BatchHeader> {
    let header = BatchHeader::parse(records).ok()?;
    (header.is_transactional() && header.has_producer()).then_some(header)
}
