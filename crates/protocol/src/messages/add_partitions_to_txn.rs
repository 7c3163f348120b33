//! `AddPartitionsToTxn` (key 24): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `AddPartitionsToTxn` request, versions 0-5.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AddPartitionsToTxnRequest {
    /// `[]AddPartitionsToTxnTransaction`, versions 4+.
    pub transactions: Vec<AddPartitionsToTxnTransaction>,
    /// `string`, versions 0-3.
    pub v3_and_below_transactional_id: Str,
    /// `int64`, versions 0-3.
    pub v3_and_below_producer_id: i64,
    /// `int16`, versions 0-3.
    pub v3_and_below_producer_epoch: i16,
    /// `[]AddPartitionsToTxnTopic`, versions 0-3.
    pub v3_and_below_topics: Vec<AddPartitionsToTxnTopic>,
}

impl UntaggedMessage for AddPartitionsToTxnRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("AddPartitionsToTxnRequest", version, 0..=5, version >= 3)?;
        Ok(Self {
            transactions: r.field(version >= 4, |r| r.array(version))?,
            v3_and_below_transactional_id: r.field(version <= 3, Reader::string)?,
            v3_and_below_producer_id: r.field(version <= 3, Reader::i64)?,
            v3_and_below_producer_epoch: r.field(version <= 3, Reader::i16)?,
            v3_and_below_topics: r.field(version <= 3, |r| r.array(version))?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("AddPartitionsToTxnRequest", version, 0..=5, version >= 3)?;
        w.strict_field(version >= 4, &self.transactions, "Transactions", version)?;
        w.strict_field(
            version <= 3,
            &self.v3_and_below_transactional_id,
            "V3AndBelowTransactionalId",
            version,
        )?;
        w.strict_field(
            version <= 3,
            &self.v3_and_below_producer_id,
            "V3AndBelowProducerId",
            version,
        )?;
        w.strict_field(
            version <= 3,
            &self.v3_and_below_producer_epoch,
            "V3AndBelowProducerEpoch",
            version,
        )?;
        w.strict_field(
            version <= 3,
            &self.v3_and_below_topics,
            "V3AndBelowTopics",
            version,
        )?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        15 + array_len(&self.transactions)
            + self.v3_and_below_transactional_id.len()
            + array_len(&self.v3_and_below_topics)
    }
}

impl Request for AddPartitionsToTxnRequest {
    const KEY: ApiKey = ApiKey::AddPartitionsToTxn;
    type Response = AddPartitionsToTxnResponse;
}

/// `Transactions` in `AddPartitionsToTxnRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AddPartitionsToTxnTransaction {
    /// `string`.
    pub transactional_id: Str,
    /// `int64`.
    pub producer_id: i64,
    /// `int16`.
    pub producer_epoch: i16,
    /// `bool`.
    pub verify_only: bool,
    /// `[]AddPartitionsToTxnTopic`.
    pub topics: Vec<AddPartitionsToTxnTopic>,
}

impl UntaggedPart for AddPartitionsToTxnTransaction {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            transactional_id: r.string()?,
            producer_id: r.i64()?,
            producer_epoch: r.i16()?,
            verify_only: r.bool()?,
            topics: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.transactional_id)?;
        w.i64(self.producer_id);
        w.i16(self.producer_epoch);
        w.bool(self.verify_only);
        w.array(&self.topics, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        16 + self.transactional_id.len() + array_len(&self.topics)
    }
}

/// `Transactions.Topics` in `AddPartitionsToTxnRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AddPartitionsToTxnTopic {
    /// `string`.
    pub name: Str,
    /// `[]int32`.
    pub partitions: Vec<i32>,
}

impl UntaggedPart for AddPartitionsToTxnTopic {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            name: r.string()?,
            partitions: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.name)?;
        w.array(&self.partitions, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.name.len() + array_len(&self.partitions)
    }
}

/// Body of a `AddPartitionsToTxn` response, versions 0-5.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AddPartitionsToTxnResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `int16`, versions 4+, ignorable.
    pub error_code: i16,
    /// `[]AddPartitionsToTxnResult`, versions 4+.
    pub results_by_transaction: Vec<AddPartitionsToTxnResult>,
    /// `[]AddPartitionsToTxnTopicResult`, versions 0-3.
    pub results_by_topic_v3_and_below: Vec<AddPartitionsToTxnTopicResult>,
}

impl UntaggedMessage for AddPartitionsToTxnResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("AddPartitionsToTxnResponse", version, 0..=5, version >= 3)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: r.field(version >= 4, Reader::i16)?,
            results_by_transaction: r.field(version >= 4, |r| r.array(version))?,
            results_by_topic_v3_and_below: r.field(version <= 3, |r| r.array(version))?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("AddPartitionsToTxnResponse", version, 0..=5, version >= 3)?;
        w.i32(self.throttle_time_ms);
        if version >= 4 {
            w.error_code(self.error_code);
        }
        w.strict_field(
            version >= 4,
            &self.results_by_transaction,
            "ResultsByTransaction",
            version,
        )?;
        w.strict_field(
            version <= 3,
            &self.results_by_topic_v3_and_below,
            "ResultsByTopicV3AndBelow",
            version,
        )?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6 + array_len(&self.results_by_transaction) + array_len(&self.results_by_topic_v3_and_below)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `ResultsByTransaction` in `AddPartitionsToTxnResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AddPartitionsToTxnResult {
    /// `string`.
    pub transactional_id: Str,
    /// `[]AddPartitionsToTxnTopicResult`.
    pub topic_results: Vec<AddPartitionsToTxnTopicResult>,
}

impl UntaggedPart for AddPartitionsToTxnResult {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            transactional_id: r.string()?,
            topic_results: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.transactional_id)?;
        w.array(&self.topic_results, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.transactional_id.len() + array_len(&self.topic_results)
    }
}

/// `ResultsByTransaction.TopicResults` in `AddPartitionsToTxnResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AddPartitionsToTxnTopicResult {
    /// `string`.
    pub name: Str,
    /// `[]AddPartitionsToTxnPartitionResult`.
    pub results_by_partition: Vec<AddPartitionsToTxnPartitionResult>,
}

impl UntaggedPart for AddPartitionsToTxnTopicResult {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            name: r.string()?,
            results_by_partition: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.name)?;
        w.array(&self.results_by_partition, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.name.len() + array_len(&self.results_by_partition)
    }
}

/// `ResultsByTransaction.TopicResults.ResultsByPartition` in `AddPartitionsToTxnResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AddPartitionsToTxnPartitionResult {
    /// `int32`.
    pub partition_index: i32,
    /// `int16`.
    pub partition_error_code: i16,
}

impl UntaggedPart for AddPartitionsToTxnPartitionResult {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            partition_index: r.i32()?,
            partition_error_code: r.i16()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.i32(self.partition_index);
        w.i16(self.partition_error_code);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6
    }
}
