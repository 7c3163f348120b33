//! Requests about transactions: handed to the coordinator on this broker, and its answer handed back.
//!
//! What the APIs share is here. The decisions are made in [`coordinator::transaction`].

pub(super) mod add;
pub(super) mod describe;
pub(super) mod end;

use security::acl::{Operation, ResourceKind};
use types::ErrorCode;

use super::RequestContext;

/// Partitions in one request. Each takes four bytes there, and some fifty until it is answered.
const PARTITIONS_MAX: usize = 1_000_000;

/// Transactional ids in one request. A name of a few bytes becomes an answer of a few hundred.
const IDS_MAX: usize = 100_000;

/// Whether the client may be the producer of that transactional id.
///
/// # Errors
/// The code to answer.
pub(super) fn authorize_transactional_id(
    ctx: &RequestContext<'_>,
    id: &str,
) -> Result<(), ErrorCode> {
    match ctx.authorize(Operation::Write, ResourceKind::TransactionalId, id) {
        true => Ok(()),
        false => Err(ErrorCode::TransactionalIdAuthorizationFailed),
    }
}

/// The code on the wire, for a client that knows `PRODUCER_FENCED` or not (KIP-588).
pub(super) const fn to_wire(code: ErrorCode, knows_fenced: bool) -> i16 {
    match code {
        ErrorCode::ProducerFenced if !knows_fenced => ErrorCode::InvalidProducerEpoch.to_wire(),
        code => code.to_wire(),
    }
}
