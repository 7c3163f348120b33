//! `ListTransactions` (key 66): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `ListTransactions` request, versions 0-2.
#[derive(Debug, Clone, PartialEq)]
pub struct ListTransactionsRequest {
    /// `[]string`.
    pub state_filters: Vec<Str>,
    /// `[]int64`.
    pub producer_id_filters: Vec<i64>,
    /// `int64`, versions 1+, default -1.
    pub duration_filter: i64,
    /// `string`, versions 2+, nullable.
    pub transactional_id_pattern: Option<Str>,
}

impl Default for ListTransactionsRequest {
    fn default() -> Self {
        Self {
            state_filters: Vec::new(),
            producer_id_filters: Vec::new(),
            duration_filter: -1,
            transactional_id_pattern: None,
        }
    }
}

impl UntaggedMessage for ListTransactionsRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ListTransactionsRequest", version, 0..=2, true)?;
        Ok(Self {
            state_filters: r.array(version)?,
            producer_id_filters: r.array(version)?,
            duration_filter: r.field_or(version >= 1, -1, Reader::i64)?,
            transactional_id_pattern: r.field(version >= 2, Reader::nullable_string)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ListTransactionsRequest", version, 0..=2, true)?;
        w.array(&self.state_filters, version)?;
        w.array(&self.producer_id_filters, version)?;
        if version >= 1 {
            w.i64(self.duration_filter);
        } else {
            w.absent(self.duration_filter == -1, "DurationFilter", version)?;
        }
        w.strict_field(
            version >= 2,
            &self.transactional_id_pattern,
            "TransactionalIdPattern",
            version,
        )?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        13 + array_len(&self.state_filters)
            + array_len(&self.producer_id_filters)
            + self
                .transactional_id_pattern
                .as_ref()
                .map_or(0, |value| value.len())
    }
}

impl Request for ListTransactionsRequest {
    const KEY: ApiKey = ApiKey::ListTransactions;
    type Response = ListTransactionsResponse;
}

/// Body of a `ListTransactions` response, versions 0-2.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ListTransactionsResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `int16`.
    pub error_code: i16,
    /// `[]string`.
    pub unknown_state_filters: Vec<Str>,
    /// `[]TransactionState`.
    pub transaction_states: Vec<TransactionState>,
}

impl UntaggedMessage for ListTransactionsResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ListTransactionsResponse", version, 0..=2, true)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: r.i16()?,
            unknown_state_filters: r.array(version)?,
            transaction_states: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ListTransactionsResponse", version, 0..=2, true)?;
        w.i32(self.throttle_time_ms);
        w.error_code(self.error_code);
        w.array(&self.unknown_state_filters, version)?;
        w.array(&self.transaction_states, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6 + array_len(&self.unknown_state_filters) + array_len(&self.transaction_states)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `TransactionStates` in `ListTransactionsResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TransactionState {
    /// `string`.
    pub transactional_id: Str,
    /// `int64`.
    pub producer_id: i64,
    /// `string`.
    pub transaction_state: Str,
}

impl UntaggedPart for TransactionState {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            transactional_id: r.string()?,
            producer_id: r.i64()?,
            transaction_state: r.string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.transactional_id)?;
        w.i64(self.producer_id);
        w.string(&self.transaction_state)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        18 + self.transactional_id.len() + self.transaction_state.len()
    }
}
