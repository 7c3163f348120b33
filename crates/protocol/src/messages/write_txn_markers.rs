//! `WriteTxnMarkers` (key 27): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `WriteTxnMarkers` request, versions 1-2.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct WriteTxnMarkersRequest {
    /// `[]WritableTxnMarker`.
    pub markers: Vec<WritableTxnMarker>,
}

impl UntaggedMessage for WriteTxnMarkersRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("WriteTxnMarkersRequest", version, 1..=2, true)?;
        Ok(Self {
            markers: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("WriteTxnMarkersRequest", version, 1..=2, true)?;
        w.array(&self.markers, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.markers)
    }
}

impl Request for WriteTxnMarkersRequest {
    const KEY: ApiKey = ApiKey::WriteTxnMarkers;
    type Response = WriteTxnMarkersResponse;
}

/// `Markers` in `WriteTxnMarkersRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct WritableTxnMarker {
    /// `int64`.
    pub producer_id: i64,
    /// `int16`.
    pub producer_epoch: i16,
    /// `bool`.
    pub transaction_result: bool,
    /// `[]WritableTxnMarkerTopic`.
    pub topics: Vec<WritableTxnMarkerTopic>,
    /// `int32`.
    pub coordinator_epoch: i32,
    /// `int8`, versions 2+, ignorable.
    pub transaction_version: i8,
}

impl UntaggedPart for WritableTxnMarker {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            producer_id: r.i64()?,
            producer_epoch: r.i16()?,
            transaction_result: r.bool()?,
            topics: r.array(version)?,
            coordinator_epoch: r.i32()?,
            transaction_version: r.field(version >= 2, Reader::i8)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.i64(self.producer_id);
        w.i16(self.producer_epoch);
        w.bool(self.transaction_result);
        w.array(&self.topics, version)?;
        w.i32(self.coordinator_epoch);
        w.field(version >= 2, &self.transaction_version, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        16 + array_len(&self.topics)
    }
}

/// `Markers.Topics` in `WriteTxnMarkersRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct WritableTxnMarkerTopic {
    /// `string`.
    pub name: Str,
    /// `[]int32`.
    pub partition_indexes: Vec<i32>,
}

impl UntaggedPart for WritableTxnMarkerTopic {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            name: r.string()?,
            partition_indexes: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.name)?;
        w.array(&self.partition_indexes, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.name.len() + array_len(&self.partition_indexes)
    }
}

/// Body of a `WriteTxnMarkers` response, versions 1-2.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct WriteTxnMarkersResponse {
    /// `[]WritableTxnMarkerResult`.
    pub markers: Vec<WritableTxnMarkerResult>,
}

impl UntaggedMessage for WriteTxnMarkersResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("WriteTxnMarkersResponse", version, 1..=2, true)?;
        Ok(Self {
            markers: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("WriteTxnMarkersResponse", version, 1..=2, true)?;
        w.array(&self.markers, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.markers)
    }
}

/// `Markers` in `WriteTxnMarkersResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct WritableTxnMarkerResult {
    /// `int64`.
    pub producer_id: i64,
    /// `[]WritableTxnMarkerTopicResult`.
    pub topics: Vec<WritableTxnMarkerTopicResult>,
}

impl UntaggedPart for WritableTxnMarkerResult {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            producer_id: r.i64()?,
            topics: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.i64(self.producer_id);
        w.array(&self.topics, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        8 + array_len(&self.topics)
    }
}

/// `Markers.Topics` in `WriteTxnMarkersResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct WritableTxnMarkerTopicResult {
    /// `string`.
    pub name: Str,
    /// `[]WritableTxnMarkerPartitionResult`.
    pub partitions: Vec<WritableTxnMarkerPartitionResult>,
}

impl UntaggedPart for WritableTxnMarkerTopicResult {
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

/// `Markers.Topics.Partitions` in `WriteTxnMarkersResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct WritableTxnMarkerPartitionResult {
    /// `int32`.
    pub partition_index: i32,
    /// `int16`.
    pub error_code: i16,
}

impl UntaggedPart for WritableTxnMarkerPartitionResult {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            partition_index: r.i32()?,
            error_code: r.i16()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.i32(self.partition_index);
        w.error_code(self.error_code);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6
    }
}
