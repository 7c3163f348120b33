//! Encodes the leader's messages. Prost would copy every record into a buffer of its own. Here the pieces of an append
//! go to the connection without a copy, and only the bytes between them are written. The resulting bytes are the same.
//!
//! ```text
//!   LeaderFrame ─► [tags, small pieces] [piece] [tags] [piece] …
//!                    copied             not copied
//! ```

use bytes::Bytes;
use prost::Message as _;
use prost::encoding::{WireType, encode_key, encode_varint, encoded_len_varint, key_len};

use super::decode::field;
use crate::http2::SliceQueue;
use crate::proto::replication::v1::leader_item::Item;
use crate::proto::replication::v1::leader_message::Message;
use crate::proto::replication::v1::{Append, LeaderFrame, LeaderItem, LeaderMessage};

/// Smaller pieces are copied, which is cheaper than sending them separately: one write takes only a limited number of
/// pieces.
const PIECE_COPIED_MAX_BYTES: usize = 4 << 10;

/// Writes a message of [`encoded_len`](prost::Message::encoded_len) bytes.
pub(super) fn encode(message: LeaderMessage, out: &mut SliceQueue) {
    match message.message {
        Some(Message::Frame(content)) => {
            header(out, field::MESSAGE_FRAME, content.encoded_len());
            frame(out, content);
        }
        other => put(out, &LeaderMessage { message: other }),
    }
}

fn frame(out: &mut SliceQueue, frame: LeaderFrame) {
    for item in frame.items {
        header(out, field::FRAME_ITEMS, item.encoded_len());
        match item.item {
            Some(Item::Append(content)) => {
                header(out, field::ITEM_APPEND, content.encoded_len());
                append(out, content);
            }
            other => put(out, &LeaderItem { item: other }),
        }
    }
    if let Some(reference) = frame.reference {
        header(out, field::FRAME_REFERENCE, reference.encoded_len());
        put(out, &reference);
    }
}

fn append(out: &mut SliceQueue, mut append: Append) {
    let batches: Vec<Bytes> = std::mem::take(&mut append.batches);
    put(out, &append);
    // Batches are the last field, so that the order is the same as in every other encoder.
    for piece in batches {
        header(out, field::APPEND_BATCHES, piece.len());
        if piece.len() <= PIECE_COPIED_MAX_BYTES {
            out.write(|out| out.extend_from_slice(&piece));
        } else {
            out.push_as_it_is(piece);
        }
    }
}

/// Writes the tag and the length of a field.
fn header(out: &mut SliceQueue, field: u32, len: usize) {
    let all = key_len(field) + encoded_len_varint(len as u64);
    out.write_exactly(all, |out| {
        encode_key(field, WireType::LengthDelimited, out);
        encode_varint(len as u64, out);
    });
}

fn put(out: &mut SliceQueue, message: &impl prost::Message) {
    out.write_exactly(message.encoded_len(), |out| message.encode_raw(out));
}

#[cfg(test)]
mod tests {
    use std::io::IoSlice;

    use bytes::Buf as _;

    use super::*;
    use crate::proto::replication::v1::{Close, Hello, ObjectReference, Open};

    fn append(sizes: &[usize]) -> Item {
        let piece = |(i, size): (usize, &usize)| {
            Bytes::from(vec![u8::try_from(i % 256).expect("a byte"); *size])
        };
        Item::Append(Append {
            handle: 300,
            base_offset: 1 << 40,
            high_watermark: 0,
            log_start_offset: 7,
            batches: sizes.iter().enumerate().map(piece).collect(),
        })
    }

    fn frame(items: Vec<Item>) -> LeaderMessage {
        let items = items
            .into_iter()
            .map(|item| LeaderItem { item: Some(item) });
        LeaderMessage {
            message: Some(Message::Frame(LeaderFrame {
                items: items.collect(),
                reference: None,
            })),
        }
    }

    fn samples() -> Vec<LeaderMessage> {
        let open = Item::Open(Open {
            handle: 1,
            topic_id: vec![9; 16].into(),
            partition: 3,
            leader_epoch: 0,

            missing: vec![4, 90],
        });
        let close = Item::Close(Close { handle: 0 });
        vec![
            LeaderMessage { message: None },
            LeaderMessage {
                message: Some(Message::Hello(Hello {
                    cluster_id: "c".to_owned(),
                    ..Hello::default()
                })),
            },
            LeaderMessage {
                message: Some(Message::Frame(LeaderFrame {
                    items: vec![LeaderItem {
                        item: Some(append(&[])),
                    }],
                    reference: Some(ObjectReference {
                        id: 7,
                        ranges: vec![0, 16, 300],
                        ..ObjectReference::default()
                    }),
                })),
            },
            frame(vec![]),
            frame(vec![open.clone(), close.clone()]),
            frame(vec![append(&[16, 100_000, 16, 65_536, 65_537])]),
            frame(vec![
                open,
                append(&[70_000]),
                close,
                append(&[1]),
                append(&[90_000, 1]),
            ]),
        ]
    }

    fn encoded(message: LeaderMessage) -> SliceQueue {
        let mut out = SliceQueue::default();
        encode(message, &mut out);
        out
    }

    #[test]
    fn the_bytes_are_those_of_every_other_encoder() {
        for message in samples() {
            let bytes = encoded(message.clone());
            let mut slices = [IoSlice::new(&[]); 64];
            let count = bytes.chunks_vectored(&mut slices);
            let slices: Vec<&[u8]> = slices[..count].iter().map(|slice| &**slice).collect();
            assert_eq!(slices.concat(), message.encode_to_vec());
            for step in [1, 7, 70_001] {
                let mut rest = encoded(message.clone());
                let mut seen = Vec::new();
                while rest.has_remaining() {
                    let len = step.min(rest.chunk().len());
                    seen.extend_from_slice(&rest.chunk()[..len]);
                    rest.advance(len);
                }
                assert_eq!(seen, message.encode_to_vec());
            }
        }
    }

    #[test]
    fn large_pieces_are_not_copied() {
        let message = frame(vec![append(&[16, 100_000])]);
        let Some(Message::Frame(content)) = &message.message else {
            panic!("a frame");
        };
        let Some(Item::Append(sent)) = &content.items[0].item else {
            panic!("an append");
        };
        let large = sent.batches[1].as_ptr();
        let sent = encoded(message);
        let mut slices = [IoSlice::new(&[]); 8];
        let count = sent.chunks_vectored(&mut slices);
        assert!(slices[..count].iter().any(|slice| slice.as_ptr() == large));
    }
}
