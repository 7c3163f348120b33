//! The Kafka wire protocol: frames, message codecs, record batches and compression.
//!
//! This crate converts bytes into values and back. It knows nothing of sockets, files, or the meaning of a request. It
//! never copies the payload: strings and record sets are slices of the frame in which they arrived, and a response is a
//! list of segments that refer to its records.
//!
//! ```text
//! frame ─ size ─┬─ header ── ApiKey, version ── messages::<api> ── wire::Reader ── Str, RecordSet
//!               └─ body                                            wire::Writer ── Segments
//! ```
//!
//! # Malicious input
//!
//! Decoding never panics, and never allocates more than sixteen times the input plus 64 KiB. Every count and length is
//! compared with the remaining bytes before memory is allocated for it, and the [`wire::Reader`] adds up all of them.
//!
//! # Generated code
//!
//! `messages/`, `data/` and `api_key/table.rs` are generated from the tables in `schema/` by `cargo run -p xtask --
//! codegen`. To add an API, mark its line in `schema/apis.tsv`. `data/` has structures that are not messages of their
//! own: records of internal topics, and bytes inside of other messages.
//!
//! A struct with flexible versions but no known tagged fields has code only for its fields. The private traits
//! `UntaggedMessage` and `UntaggedPart` add the empty tag section, and so implement [`Message`] or [`wire::Part`].

pub mod broker_query;
pub mod data;
pub mod frame;
mod message;
pub mod messages;
pub mod mirror_append;
pub mod mirror_batch;
pub mod records;
pub mod wire;

mod api_key;

pub use api_key::ApiKey;
pub use bytestring::ByteString as Str;
pub(crate) use message::UntaggedMessage;
pub use message::{Message, Request};
pub use wire::{DecodeError, EncodeError, RecordSet, Segments};
