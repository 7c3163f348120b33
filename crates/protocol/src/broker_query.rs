//! Raudal's own request, by which a client asks one broker about itself: events, history, charts.
//!
//! ```text
//! request   size  key  version  correlation id  client id  subject  question
//! response  size  correlation id  error code  answer, or the error's message
//! ```
//!
//! It travels on Kafka's listeners, so their TLS, logins and principals apply. It is in no table of Kafka's keys and not
//! in `ApiVersions`: a broker answers it if it supports level [`SINCE_LEVEL`] of `raudal.version`, and any other closes
//! the connection. Questions and answers are JSON, which this module does not look at.

use bytes::Bytes;

use crate::Str;
use crate::wire::{DecodeError, EncodeError, Reader, Segments, Writer};

/// Far above Kafka's keys, which are below 100.
const KEY: i16 = 32_000;
/// Subjects change by optional fields of their JSON, so the frame has one version.
const VERSION: i16 = 0;
/// What every such request begins with.
const PREFIX: [u8; 4] = {
    let (key, version) = (KEY.to_be_bytes(), VERSION.to_be_bytes());
    [key[0], key[1], version[0], version[1]]
};

/// The supported level of `raudal.version` from which on a broker answers. The finalized level does not matter.
pub const SINCE_LEVEL: i16 = 6;
/// A longer question is refused, unless it is for the schema registry.
pub const QUESTION_BYTES_MAX: usize = 64 << 10;
/// A longer answer is not sent.
pub const ANSWER_BYTES_MAX: usize = 16 << 20;

/// A request for information about one broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BrokerQuery {
    /// The response has the same id.
    pub correlation_id: i32,
    /// `client.id`.
    pub client_id: Option<Str>,
    /// The subject of the query, such as `events`.
    pub subject: Str,
    /// The parameters of the query, as JSON.
    pub body: Bytes,
}

impl BrokerQuery {
    /// Whether the bytes after a frame's size are such a request.
    #[must_use]
    pub fn is_in(frame: &[u8]) -> bool {
        frame.starts_with(&PREFIX)
    }

    /// Decodes the bytes after the size of a frame for which [`BrokerQuery::is_in`] holds.
    pub fn decode(frame: Bytes) -> Result<Self, DecodeError> {
        let mut r = Reader::new(frame);
        r.set_flexible(false);
        let _prefix = r.i32()?;
        Ok(Self {
            correlation_id: r.i32()?,
            client_id: r.nullable_string()?,
            subject: r.string()?,
            body: r.bytes()?,
        })
    }

    /// The whole frame, including its size.
    pub fn encode(&self) -> Result<Segments, EncodeError> {
        let mut w = begin_frame();
        w.i16(KEY);
        w.i16(VERSION);
        w.i32(self.correlation_id);
        w.nullable_string(self.client_id.as_ref())?;
        w.string(&self.subject)?;
        w.bytes(&self.body)?;
        w.finish_frame()
    }
}

/// The response to a [`BrokerQuery`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BrokerQueryResponse {
    /// The correlation id of the query.
    pub correlation_id: i32,
    /// Kafka's error code, or 0 on success.
    pub error_code: i16,
    /// The result as JSON, or the error message.
    pub body: Bytes,
}

impl BrokerQueryResponse {
    /// Decodes the bytes after a frame's size.
    pub fn decode(frame: Bytes) -> Result<Self, DecodeError> {
        let mut r = Reader::new(frame);
        r.set_flexible(false);
        Ok(Self {
            correlation_id: r.i32()?,
            error_code: r.i16()?,
            body: r.bytes()?,
        })
    }

    /// The whole frame, including its size.
    pub fn encode(&self) -> Result<Segments, EncodeError> {
        let mut w = begin_frame();
        w.i32(self.correlation_id);
        w.i16(self.error_code);
        w.bytes(&self.body)?;
        w.finish_frame()
    }
}

pub(crate) fn begin_frame() -> Writer {
    let mut w = Writer::with_capacity(64);
    w.set_flexible(false);
    w.i32(0);
    w
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ApiKey;

    #[test]
    fn the_frames_keep_their_bytes_and_cut_ones_are_errors() {
        let query = BrokerQuery {
            correlation_id: 7,
            client_id: Some(Str::from_static("k")),
            subject: Str::from_static("lag"),
            body: Bytes::from_static(b"{}"),
        };
        let frame = query.encode().expect("fits").to_bytes().slice(4..);
        assert_eq!(
            &frame[..],
            b"\x7d\0\0\0\0\0\0\x07\0\x01k\0\x03lag\0\0\0\x02{}"
        );
        assert!(BrokerQuery::is_in(&frame));
        assert!((0..frame.len()).all(|end| BrokerQuery::decode(frame.slice(..end)).is_err()));
        assert_eq!(BrokerQuery::decode(frame), Ok(query));

        let response = BrokerQueryResponse {
            correlation_id: 7,
            error_code: 31,
            body: Bytes::from_static(b"no"),
        };
        let frame = response.encode().expect("fits").to_bytes().slice(4..);
        assert_eq!(&frame[..], b"\0\0\0\x07\0\x1f\0\0\0\x02no");
        assert_eq!(BrokerQueryResponse::decode(frame), Ok(response));
    }

    #[test]
    fn the_key_is_none_of_kafkas() {
        assert_eq!(ApiKey::from_wire(KEY), None);
    }
}
