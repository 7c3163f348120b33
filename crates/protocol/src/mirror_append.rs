//! Raudal's own request, by which a mirror appends batches at the offsets that they have in their source.
//!
//! ```text
//! request   size  key  version  correlation id  client id  timeout
//!           [topic id  partition  source  expected end  log start offset  batches]
//! response  size  correlation id  [error code  error message  outcome  log end offset]
//! ```
//!
//! Like [`broker_query`](crate::broker_query), it is not in `ApiVersions`: a broker answers it if it supports level
//! [`SINCE_LEVEL`] of `raudal.version`, and any other closes the connection.

use bytes::Bytes;
use types::{Offset, Uuid};

use crate::broker_query::begin_frame;
use crate::wire::{DecodeError, EncodeError, Part, Reader, Segments, Writer, bytes_len};
use crate::{RecordSet, Str};

const KEY: i16 = 32_001;
const VERSION: i16 = 0;
/// What every such request begins with.
const PREFIX: [u8; 4] = {
    let (key, version) = (KEY.to_be_bytes(), VERSION.to_be_bytes());
    [key[0], key[1], version[0], version[1]]
};
/// Stands for "no offset" on the wire.
const NO_OFFSET: Offset = -1;

/// The supported level of `raudal.version` from which on a broker answers.
pub const SINCE_LEVEL: i16 = 14;

/// Conditional appends to partitions that one broker leads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MirrorAppendRequest {
    /// The response has the same id.
    pub correlation_id: i32,
    /// `client.id`.
    pub client_id: Option<Str>,
    /// How long the broker waits for replicas.
    pub timeout_ms: i32,
    /// The appends, which the broker performs in this order.
    pub partitions: Vec<MirrorAppendPartition>,
}

/// The append to one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MirrorAppendPartition {
    /// The ID of the mirror topic.
    pub topic_id: Uuid,
    /// The partition's index.
    pub partition: i32,
    /// The value that the topic's `raudal.mirror.source` must have.
    pub source: Str,
    /// The log end offset that the leader must have.
    pub expected_end: Offset,
    /// The offset below which records are deleted once the append is committed.
    pub log_start_offset: Option<Offset>,
    /// Whole batches with their base offsets, or none.
    pub batches: RecordSet,
}

impl MirrorAppendRequest {
    /// Whether the bytes after a frame's size are such a request.
    #[must_use]
    pub fn is_in(frame: &[u8]) -> bool {
        frame.starts_with(&PREFIX)
    }

    /// Decodes the bytes after the size of a frame for which [`MirrorAppendRequest::is_in`] holds.
    pub fn decode(frame: Bytes) -> Result<Self, DecodeError> {
        let mut r = Reader::new(frame);
        let _prefix = r.i32()?;
        Ok(Self {
            correlation_id: r.i32()?,
            client_id: r.nullable_string()?,
            timeout_ms: r.i32()?,
            partitions: r.array(VERSION)?,
        })
    }

    /// The whole frame, including its size. It refers to the batches instead of copying them.
    pub fn encode(&self) -> Result<Segments, EncodeError> {
        let mut w = begin_frame();
        w.i16(KEY);
        w.i16(VERSION);
        w.i32(self.correlation_id);
        w.nullable_string(self.client_id.as_ref())?;
        w.i32(self.timeout_ms);
        w.array(&self.partitions, VERSION)?;
        w.finish_frame()
    }
}

impl Part for MirrorAppendPartition {
    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            source: r.string()?,
            expected_end: r.i64()?,
            log_start_offset: Some(r.i64()?).filter(|offset| *offset != NO_OFFSET),
            batches: r.records()?,
        })
    }

    fn encode(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.string(&self.source)?;
        w.i64(self.expected_end);
        w.i64(self.log_start_offset.unwrap_or(NO_OFFSET));
        w.records(&self.batches)
    }

    fn encoded_len(&self) -> usize {
        40 + bytes_len(self.source.as_bytes())
    }
}

/// The result of a conditional append that has not failed. Nothing is appended or deleted unless it is `Appended`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MirrorAppendOutcome {
    /// The conditions held, and the high watermark has reached the end of the batches, or the expected end if there
    /// were none.
    Appended,
    /// The leader's log ends at this offset, which may not be committed yet.
    OtherEnd(Offset),
    /// A transaction is open in the log.
    OpenTransaction,
    /// On the leader, `raudal.mirror.source` is not set or has another value.
    NotMirrored,
}

/// The error of one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MirrorAppendFailure {
    /// Kafka's error code, which is not 0.
    pub error_code: i16,
    /// The broker's explanation.
    pub message: Option<Str>,
}

/// The result for one partition.
pub type MirrorAppendResult = Result<MirrorAppendOutcome, MirrorAppendFailure>;

impl Part for MirrorAppendResult {
    fn decode(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        let (error_code, message) = (r.i16()?, r.nullable_string()?);
        Ok(match (error_code, r.i8()?, r.i64()?) {
            (0, 0, _) => Ok(MirrorAppendOutcome::Appended),
            (0, 1, end) => Ok(MirrorAppendOutcome::OtherEnd(end)),
            (0, 2, _) => Ok(MirrorAppendOutcome::OpenTransaction),
            (0, 3, _) => Ok(MirrorAppendOutcome::NotMirrored),
            (0, unknown, _) => Err(MirrorAppendFailure {
                error_code: types::ErrorCode::UnknownServerError.to_wire(),
                message: Some(format!("the outcome {unknown} is unknown").into()),
            }),
            _ => Err(MirrorAppendFailure {
                error_code,
                message,
            }),
        })
    }

    fn encode(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        let failure = self.as_ref().err();
        w.i16(failure.map_or(0, |failure| failure.error_code));
        w.nullable_string(failure.and_then(|failure| failure.message.as_ref()))?;
        let (outcome, end) = match self {
            Ok(MirrorAppendOutcome::Appended) => (0, NO_OFFSET),
            Ok(MirrorAppendOutcome::OtherEnd(end)) => (1, *end),
            Ok(MirrorAppendOutcome::OpenTransaction) => (2, NO_OFFSET),
            Ok(MirrorAppendOutcome::NotMirrored) => (3, NO_OFFSET),
            Err(_) => (-1, NO_OFFSET),
        };
        w.i8(outcome);
        w.i64(end);
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        let message = self.as_ref().err().and_then(|error| error.message.as_ref());
        11 + bytes_len(message.map_or(&[][..], |message| message.as_bytes()))
    }
}

/// The response to a [`MirrorAppendRequest`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MirrorAppendResponse {
    /// The correlation id of the request.
    pub correlation_id: i32,
    /// One result for each partition of the request, in its order.
    pub results: Vec<MirrorAppendResult>,
}

impl MirrorAppendResponse {
    /// Decodes the bytes after a frame's size.
    pub fn decode(frame: Bytes) -> Result<Self, DecodeError> {
        let mut r = Reader::new(frame);
        Ok(Self {
            correlation_id: r.i32()?,
            results: r.array(VERSION)?,
        })
    }

    /// The whole frame, including its size.
    pub fn encode(&self) -> Result<Segments, EncodeError> {
        let mut w = begin_frame();
        w.i32(self.correlation_id);
        w.array(&self.results, VERSION)?;
        w.finish_frame()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_keeps_its_bytes_and_a_cut_one_is_an_error() {
        let mut batches = RecordSet::new();
        batches.push(Bytes::from_static(b"ab"));
        let request = MirrorAppendRequest {
            correlation_id: 7,
            client_id: None,
            timeout_ms: 9,
            partitions: vec![MirrorAppendPartition {
                topic_id: Uuid::default(),
                partition: 1,
                source: Str::from_static("s"),
                expected_end: 2,
                log_start_offset: None,
                batches,
            }],
        };
        let frame = request.encode().expect("fits").to_bytes().slice(4..);
        let expected: [&[u8]; 5] = [
            b"\x7d\x01\0\0\0\0\0\x07\xff\xff\0\0\0\x09\0\0\0\x01",
            &[0; 16],
            b"\0\0\0\x01\0\x01s\0\0\0\0\0\0\0\x02",
            &[0xff; 8],
            b"\0\0\0\x02ab",
        ];
        assert_eq!(frame, expected.concat());
        assert!(MirrorAppendRequest::is_in(&frame));
        assert!((0..frame.len()).all(|n| MirrorAppendRequest::decode(frame.slice(..n)).is_err()));
        assert_eq!(MirrorAppendRequest::decode(frame), Ok(request));
        assert_eq!(crate::ApiKey::from_wire(KEY), None);
    }
}
