//! Acknowledgements as clients send them, and their validation.

use types::{ErrorCode, Offset};

use crate::WriteId;

/// What a member reports about a record. The discriminants are those of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcknowledgeType {
    /// The offset has no record.
    Gap = 0,
    /// The record was processed.
    Accept = 1,
    /// The record is to be delivered again.
    Release = 2,
    /// The record cannot be processed.
    Reject = 3,
    /// The member needs more time.
    Renew = 4,
}

impl AcknowledgeType {
    fn from_code(code: i8) -> Option<Self> {
        [
            Self::Gap,
            Self::Accept,
            Self::Release,
            Self::Reject,
            Self::Renew,
        ]
        .into_iter()
        .find(|kind| *kind as i8 == code)
    }
}

/// An `AcknowledgementBatch` of a request, not yet validated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcknowledgementBatch<'a> {
    /// The first offset.
    pub first_offset: Offset,
    /// The last offset, inclusive.
    pub last_offset: Offset,
    /// One [`AcknowledgeType`] for all offsets, or one for each.
    pub types: &'a [i8],
}

impl AcknowledgementBatch<'_> {
    /// The runs of equal types in a valid batch, each with its first offset and its exclusive end.
    pub(crate) fn runs(&self) -> impl Iterator<Item = (Offset, Offset, AcknowledgeType)> {
        let mut next = self.first_offset;
        self.types.chunk_by(|a, b| a == b).filter_map(move |run| {
            let first = next;
            next = if run.len() == self.types.len() {
                self.last_offset + 1
            } else {
                first + Offset::try_from(run.len()).ok()?
            };
            Some((first, next, AcknowledgeType::from_code(*run.first()?)?))
        })
    }
}

/// The effect of acknowledgements that were applied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AcknowledgeOutcome {
    /// The response must wait until this write is committed.
    pub wait_for: Option<WriteId>,
    /// The number of records, indexed by [`AcknowledgeType`].
    pub records: [i64; 5],
}

/// Why the acknowledgements for a partition were rejected. None of them was applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcknowledgeError {
    /// The error code of the response.
    pub code: ErrorCode,
    /// The error message of the response.
    pub message: &'static str,
}

impl AcknowledgeError {
    pub(crate) fn invalid_request(message: &'static str) -> Self {
        Self {
            code: ErrorCode::InvalidRequest,
            message,
        }
    }

    pub(crate) fn invalid_state(message: &'static str) -> Self {
        Self {
            code: ErrorCode::InvalidRecordState,
            message,
        }
    }
}

/// Checks the form of one partition's acknowledgements. `is_renew_ack` is the request's `IsRenewAck`.
///
/// # Errors
///
/// `INVALID_REQUEST` if the batches overlap, are out of order, or have types that do not fit.
pub fn validate_acknowledgements(
    batches: &[AcknowledgementBatch<'_>],
    is_renew_ack: bool,
) -> Result<(), AcknowledgeError> {
    let mut next = 0;
    for batch in batches {
        if batch.first_offset < next
            || batch.last_offset < batch.first_offset
            || batch.last_offset == Offset::MAX
        {
            return Err(AcknowledgeError::invalid_request(
                "Acknowledgement batches must have ascending offsets and must not overlap.",
            ));
        }
        next = batch.last_offset + 1;
        if batch.types.len() != 1
            && usize::try_from(next - batch.first_offset) != Ok(batch.types.len())
        {
            return Err(AcknowledgeError::invalid_request(
                "An acknowledgement batch must have one type, or one for each offset.",
            ));
        }
        for code in batch.types {
            match AcknowledgeType::from_code(*code) {
                None => {
                    return Err(AcknowledgeError::invalid_request(
                        "The acknowledge type is unknown.",
                    ));
                }
                Some(AcknowledgeType::Renew) if !is_renew_ack => {
                    return Err(AcknowledgeError::invalid_request(
                        "A request that renews locks must set IsRenewAck.",
                    ));
                }
                Some(_) => {}
            }
        }
    }
    Ok(())
}
