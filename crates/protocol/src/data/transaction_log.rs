//! `transaction_log`: what is stored or embedded.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use std::ops::RangeInclusive;

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{Message, Str};

/// `TransactionLogKey`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TransactionLogKey {
    /// `string`.
    pub transactional_id: Str,
}

impl Message for TransactionLogKey {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("TransactionLogKey", version, 0..=0, false)?;
        Ok(Self {
            transactional_id: r.string()?,
        })
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("TransactionLogKey", version, 0..=0, false)?;
        w.string(&self.transactional_id)?;
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        5 + self.transactional_id.len()
    }
}

impl TransactionLogKey {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the key, which says what the record is.
    pub const RECORD_TYPE: i16 = 0;
}

/// `TransactionLogValue`, versions 0-1.
#[derive(Debug, Clone, PartialEq)]
pub struct TransactionLogValue {
    /// `int64`.
    pub producer_id: i64,
    /// `int64`, versions 1+, tag 0, default -1.
    pub previous_producer_id: i64,
    /// `int64`, versions 1+, tag 1, default -1.
    pub next_producer_id: i64,
    /// `int16`.
    pub producer_epoch: i16,
    /// `int16`, versions 1+, tag 3, default -1.
    pub next_producer_epoch: i16,
    /// `int32`.
    pub transaction_timeout_ms: i32,
    /// `int8`.
    pub transaction_status: i8,
    /// `[]PartitionsSchema`, nullable.
    pub transaction_partitions: Option<Vec<PartitionsSchema>>,
    /// `int64`.
    pub transaction_last_update_timestamp_ms: i64,
    /// `int64`.
    pub transaction_start_timestamp_ms: i64,
    /// `int16`, versions 1+, tag 2.
    pub client_transaction_version: i16,
    /// `int16`, versions 1+, tag 100, default -1.
    pub last_producer_epoch: i16,
}

impl Default for TransactionLogValue {
    fn default() -> Self {
        Self {
            producer_id: 0,
            previous_producer_id: -1,
            next_producer_id: -1,
            producer_epoch: 0,
            next_producer_epoch: -1,
            transaction_timeout_ms: 0,
            transaction_status: 0,
            transaction_partitions: Some(Vec::new()),
            transaction_last_update_timestamp_ms: 0,
            transaction_start_timestamp_ms: 0,
            client_transaction_version: 0,
            last_producer_epoch: -1,
        }
    }
}

impl Message for TransactionLogValue {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("TransactionLogValue", version, 0..=1, version >= 1)?;
        let mut message = Self {
            producer_id: r.i64()?,
            previous_producer_id: -1,
            next_producer_id: -1,
            producer_epoch: r.i16()?,
            next_producer_epoch: -1,
            transaction_timeout_ms: r.i32()?,
            transaction_status: r.i8()?,
            transaction_partitions: r.nullable_array(version)?,
            transaction_last_update_timestamp_ms: r.i64()?,
            transaction_start_timestamp_ms: r.i64()?,
            client_transaction_version: 0,
            last_producer_epoch: -1,
        };
        r.tags(|r, tag| {
            match tag {
                0 if version >= 1 => {
                    message.previous_producer_id = r.i64()?;
                }
                1 if version >= 1 => {
                    message.next_producer_id = r.i64()?;
                }
                3 if version >= 1 => {
                    message.next_producer_epoch = r.i16()?;
                }
                2 if version >= 1 => {
                    message.client_transaction_version = r.i16()?;
                }
                100 if version >= 1 => {
                    message.last_producer_epoch = r.i16()?;
                }
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("TransactionLogValue", version, 0..=1, version >= 1)?;
        w.i64(self.producer_id);
        w.i16(self.producer_epoch);
        w.i32(self.transaction_timeout_ms);
        w.i8(self.transaction_status);
        w.nullable_array(self.transaction_partitions.as_deref(), version)?;
        w.i64(self.transaction_last_update_timestamp_ms);
        w.i64(self.transaction_start_timestamp_ms);
        w.absent(
            version >= 1 || self.previous_producer_id == -1,
            "PreviousProducerId",
            version,
        )?;
        w.absent(
            version >= 1 || self.next_producer_id == -1,
            "NextProducerId",
            version,
        )?;
        w.absent(
            version >= 1 || self.client_transaction_version == 0,
            "ClientTransactionVersion",
            version,
        )?;
        w.absent(
            version >= 1 || self.next_producer_epoch == -1,
            "NextProducerEpoch",
            version,
        )?;
        w.absent(
            version >= 1 || self.last_producer_epoch == -1,
            "LastProducerEpoch",
            version,
        )?;
        if version >= 1 {
            let mut tags = w.begin_tags();
            if self.previous_producer_id != -1 {
                w.tag(&mut tags, 0, |w| {
                    w.i64(self.previous_producer_id);
                    Ok(())
                })?;
            }
            if self.next_producer_id != -1 {
                w.tag(&mut tags, 1, |w| {
                    w.i64(self.next_producer_id);
                    Ok(())
                })?;
            }
            if self.client_transaction_version != 0 {
                w.tag(&mut tags, 2, |w| {
                    w.i16(self.client_transaction_version);
                    Ok(())
                })?;
            }
            if self.next_producer_epoch != -1 {
                w.tag(&mut tags, 3, |w| {
                    w.i16(self.next_producer_epoch);
                    Ok(())
                })?;
            }
            if self.last_producer_epoch != -1 {
                w.tag(&mut tags, 100, |w| {
                    w.i16(self.last_producer_epoch);
                    Ok(())
                })?;
            }
        }
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        84 + array_len(self.transaction_partitions.as_deref().unwrap_or_default())
    }
}

impl TransactionLogValue {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=1;
}

/// `TransactionPartitions` in `TransactionLogValue`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct PartitionsSchema {
    /// `string`.
    pub topic: Str,
    /// `[]int32`.
    pub partition_ids: Vec<i32>,
}

impl UntaggedPart for PartitionsSchema {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            topic: r.string()?,
            partition_ids: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.topic)?;
        w.array(&self.partition_ids, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.topic.len() + array_len(&self.partition_ids)
    }
}
