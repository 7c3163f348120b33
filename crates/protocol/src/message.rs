//! The functions of every generated message.

use std::fmt::Debug;
use std::time::Duration;

use crate::ApiKey;
use crate::wire::{DecodeError, EncodeError, Reader, Writer};

/// The body of a request or a response, in every version that Kafka calls stable.
///
/// A field that a version does not have gets its default when decoded. Encoding such a field fails if it has another
/// value, unless Kafka's schema calls it ignorable.
pub trait Message: Sized + Clone + Debug + Default + PartialEq {
    /// Decodes the body from its first byte on. Bytes after it stay in the reader.
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError>;

    /// Encodes the body. After an error the writer's contents are useless.
    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError>;

    /// An upper limit for the size of the body in any version. Record sets that are written by reference do not count.
    fn encoded_len(&self) -> usize;

    /// How long the client is ignored after this response.
    fn throttle_time_ms(&self) -> i32 {
        0
    }

    /// Tells the client how long it is ignored after this response, if the message has a place for it.
    fn set_throttle_time_ms(&mut self, _ms: i32) {}

    /// As [`Message::throttle_time_ms`].
    fn pause(&self) -> Duration {
        Duration::from_millis(u64::try_from(self.throttle_time_ms()).unwrap_or(0))
    }

    /// As [`Message::set_throttle_time_ms`].
    fn set_pause(&mut self, pause: Duration) {
        self.set_throttle_time_ms(i32::try_from(pause.as_millis()).unwrap_or(i32::MAX));
    }
}

/// A body that has flexible versions but no known tagged fields. Its [`Message`] implementation adds the tag section.
pub(crate) trait UntaggedMessage: Clone + Debug + Default + PartialEq {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError>;

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError>;

    fn fields_len(&self) -> usize;

    fn throttle_time_ms(&self) -> i32 {
        0
    }

    fn set_throttle_time_ms(&mut self, _ms: i32) {}
}

impl<T: UntaggedMessage> Message for T {
    #[inline]
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let message = Self::decode_fields(r, version)?;
        r.skip_tags()?;
        Ok(message)
    }

    #[inline]
    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        self.encode_fields(w, version)?;
        w.no_tags();
        Ok(())
    }

    #[inline]
    fn encoded_len(&self) -> usize {
        self.fields_len() + 1
    }

    #[inline]
    fn throttle_time_ms(&self) -> i32 {
        UntaggedMessage::throttle_time_ms(self)
    }

    #[inline]
    fn set_throttle_time_ms(&mut self, ms: i32) {
        UntaggedMessage::set_throttle_time_ms(self, ms);
    }
}

/// The body of a request, with its API key and the type of its response.
pub trait Request: Message {
    /// The key in the header.
    const KEY: ApiKey;
    /// The body of the response.
    type Response: Message;
}
