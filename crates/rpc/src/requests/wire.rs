//! The messages of `requests.proto`. Requests and answers are decoded one at a time, and their bodies are slices of the
//! message. So decoding needs no more memory than the message, however many items it has.

use std::marker::PhantomData;

use bytes::{Buf as _, Bytes};
use prost::DecodeError;
use prost::encoding::{DecodeContext, decode_key, message, skip_field};
use tonic::Status;

use super::model::BODY_BYTES_MAX;
use crate::http2::SliceQueue;
pub(super) use crate::proto::requests::v1::{
    Answer, CalleeMessage, CallerMessage, Failure, Hello, Request, Welcome,
};

/// The largest message: the largest body, and room for the small ones that have accumulated before it.
pub(super) const MESSAGE_BYTES_MAX: usize = BODY_BYTES_MAX + (2 << 20);
/// The most that a request or an answer adds to its body: tags, lengths, its id, and two negative numbers.
const ITEM_BYTES_MAX: usize = 48;

/// Field numbers, which are the same in both directions.
const GREETING: u32 = 1;
const ITEMS: u32 = 2;

/// The most that a request or an answer with this body adds to a message.
pub(super) const fn item_bytes(body: &Bytes) -> usize {
    ITEM_BYTES_MAX + body.len()
}

/// A message that is not decoded yet.
#[derive(Debug)]
pub(super) struct UndecodedMessage(Bytes);

impl UndecodedMessage {
    /// Removes a message of `len` bytes. It is copied only if it has arrived in several slices.
    pub(super) fn take(bytes: &mut SliceQueue, len: usize) -> Result<Self, Status> {
        let whole = bytes.take_whole(len);
        Ok(Self(whole.unwrap_or_else(|| bytes.copy_to_bytes(len))))
    }

    /// The `Hello` or the `Welcome`.
    pub(super) fn greeting<T: prost::Message + Default>(&self) -> Result<Option<T>, Status> {
        self.fields(GREETING).next().transpose()
    }

    /// The requests or the answers. Stop at the first error.
    pub(super) fn items<T: prost::Message + Default>(&self) -> ProtobufFields<T> {
        self.fields(ITEMS)
    }

    fn fields<T>(&self, number: u32) -> ProtobufFields<T> {
        ProtobufFields {
            rest: self.0.clone(),
            number,
            kind: PhantomData,
        }
    }
}

/// The occurrences of one field. All other fields are skipped.
#[derive(Debug)]
pub(super) struct ProtobufFields<T> {
    rest: Bytes,
    number: u32,
    kind: PhantomData<T>,
}

impl<T: prost::Message + Default> ProtobufFields<T> {
    fn decode_next(&mut self) -> Result<Option<T>, DecodeError> {
        while self.rest.has_remaining() {
            let (number, wire_type) = decode_key(&mut self.rest)?;
            if number == self.number {
                let mut field = T::default();
                message::merge(
                    wire_type,
                    &mut field,
                    &mut self.rest,
                    DecodeContext::default(),
                )?;
                return Ok(Some(field));
            }
            skip_field(wire_type, number, &mut self.rest, DecodeContext::default())?;
        }
        Ok(None)
    }
}

impl<T: prost::Message + Default> Iterator for ProtobufFields<T> {
    type Item = Result<T, Status>;

    fn next(&mut self) -> Option<Self::Item> {
        let malformed = |error: DecodeError| Status::invalid_argument(error.to_string());
        self.decode_next().map_err(malformed).transpose()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use prost::Message as _;

    use super::*;

    fn largest(body: Bytes) -> Request {
        Request {
            id: u64::MAX,
            api_key: -1,
            version: -1,
            body,
        }
    }

    #[test]
    fn an_item_takes_no_more_than_is_counted_for_it() {
        let body = Bytes::from(vec![0; BODY_BYTES_MAX]);
        let message = CallerMessage {
            hello: None,
            requests: vec![largest(body.clone())],
        };
        assert!(message.encoded_len() <= item_bytes(&body));
    }

    #[test]
    fn bodies_are_slices_of_the_message_and_unknown_fields_are_skipped() {
        let sent = CallerMessage {
            hello: Some(Hello::default()),
            requests: vec![largest("one".into()), largest("two".into())],
        };
        let bytes = Bytes::from([&[0x78, 1], &sent.encode_to_vec()[..], &[0x78, 2]].concat());
        let received = UndecodedMessage(bytes.clone());
        assert_eq!(received.greeting().expect("sound"), sent.hello);
        let requests: Result<Vec<Request>, _> = received.items().collect();
        let requests = requests.expect("sound");
        assert_eq!(requests, sent.requests);
        let within = bytes.as_ptr_range();
        assert!(requests.iter().all(|it| within.contains(&it.body.as_ptr())));
    }

    proptest! {
        #[test]
        fn damaged_messages_never_panic_and_decode_as_with_prost(
            bodies in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..9), 1..5),
            at in any::<prop::sample::Index>(),
            byte in any::<u8>(),
        ) {
            let requests = bodies.into_iter().map(|body| largest(body.into())).collect();
            let mut bytes = CallerMessage { hello: None, requests }.encode_to_vec();
            *at.get_mut(&mut bytes) = byte;
            let ours: Result<Vec<Request>, _> = UndecodedMessage(bytes.clone().into()).items().collect();
            if let Ok(theirs) = CallerMessage::decode(&bytes[..]) {
                prop_assert_eq!(ours.ok(), Some(theirs.requests));
            }
        }
    }
}
