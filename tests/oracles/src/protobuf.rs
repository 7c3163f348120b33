//! Protobuf against prost-reflect's `DynamicMessage`: which bytes are a message, its JSON, and the way back.

use std::sync::LazyLock;

use fastrand::Rng;
use prost_reflect::prost::encoding::{WireType, encode_key, encode_varint};
use prost_reflect::{DynamicMessage, Kind, MessageDescriptor, SerializeOptions};
use protox::file::{ChainFileResolver, File, FileResolver, GoogleFileResolver};
use schemas::{ParsedSchema, SchemaFormat};
use serde_json::Value;

use crate::{
    Agreements, Outcome, check, damaged, decode, encode, is_refused_for, pick, random_long,
    random_text,
};

const TEXT: &str = r#"syntax = "proto3";
import "google/protobuf/any.proto"; import "google/protobuf/duration.proto"; import "google/protobuf/empty.proto";
import "google/protobuf/struct.proto"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
message M {
  double a_double = 1; float a_float = 2; int32 c = 3; int64 d = 4; uint32 e = 5; uint64 f = 6; sint32 g = 7; sint64 h = 8;
  fixed32 i = 9; fixed64 j = 10; sfixed32 k = 11; sfixed64 l = 12; bool m = 13; string n = 14; bytes o = 15; E p = 16; M q = 17;
  optional int32 r = 18; oneof choice { M s = 19; string t = 20; E u = 21; }
  repeated sint64 v = 22; repeated float w = 23 [packed = false]; repeated M x = 24; repeated bytes y = 25; repeated E z = 26;
  map<string, M> by_name = 27; map<sint64, E> by_number = 28; map<bool, double> by_flag = 29;
  google.protobuf.Any any = 30; google.protobuf.Duration duration = 31; google.protobuf.Empty empty = 32;
  google.protobuf.Struct struct = 33; google.protobuf.Value value = 34; google.protobuf.Timestamp timestamp = 35;
  google.protobuf.UInt64Value wrapped_number = 36; repeated google.protobuf.StringValue wrapped_texts = 37;
}
enum E { ZERO = 0; ONE = 1; MINUS = -1; }"#;

/// The map fields, with that of `Struct`.
const MAPS: [&str; 4] = ["by_name", "by_number", "by_flag", "fields"];

struct OwnFile;

impl FileResolver for OwnFile {
    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        match name {
            "own" => File::from_source(name, TEXT),
            _ => Err(protox::Error::file_not_found(name)),
        }
    }
}

static SCHEMAS: LazyLock<(ParsedSchema, MessageDescriptor)> = LazyLock::new(|| {
    let mut files = ChainFileResolver::new();
    files.add(OwnFile);
    files.add(GoogleFileResolver::new());
    let mut compiler = protox::Compiler::with_file_resolver(files);
    compiler.open_file("own").expect("a valid file");
    let theirs = compiler
        .descriptor_pool()
        .get_message_by_name("M")
        .expect("the message");
    (
        ParsedSchema::parse(SchemaFormat::Protobuf, TEXT, &[]).expect("a valid file"),
        theirs,
    )
});

fn push_delimited(number: u32, content: &[u8], out: &mut Vec<u8>) {
    encode_key(number, WireType::LengthDelimited, out);
    encode_varint(content.len() as u64, out);
    out.extend(content);
}

/// Fields come in any order and may repeat, as after concatenating two messages.
fn random_message(rng: &mut Rng, of: &MessageDescriptor, depth: u8) -> Vec<u8> {
    let (mut out, fields) = (Vec::new(), of.fields().collect::<Vec<_>>());
    if of.name() == "Any" {
        let name = pick(
            rng,
            &[
                "M",
                "google.protobuf.Duration",
                "google.protobuf.Empty",
                "google.protobuf.Value",
            ],
        );
        let held = of
            .parent_pool()
            .get_message_by_name(name)
            .expect("an imported message");
        push_delimited(
            1,
            format!("type.googleapis.com/{name}").as_bytes(),
            &mut out,
        );
        push_delimited(
            2,
            &random_message(rng, &held, depth.saturating_sub(1)),
            &mut out,
        );
        return out;
    }
    let near = rng.usize(..=fields.len());
    for _ in 0..if depth == 0 || fields.is_empty() {
        0
    } else {
        rng.usize(..6)
    } {
        let field = &fields[(near + rng.usize(..4)) % fields.len()];
        let (kind, mut value) = (field.kind(), Vec::new());
        let is_time = ["Duration", "Timestamp"].contains(&of.name());
        match (&kind, kind.wire_type()) {
            (Kind::Message(inner), _) => value = random_message(rng, inner, depth - 1),
            (_, WireType::LengthDelimited) => value = random_text(rng).into_bytes(),
            (_, WireType::Varint) if is_time => encode_varint(rng.u64(..1_000_000_000), &mut value),
            (_, WireType::Varint) => encode_varint(random_long(rng).cast_unsigned(), &mut value),
            (_, WireType::ThirtyTwoBit) => value.extend(rng.u32(..).to_le_bytes()),
            _ => value.extend(rng.u64(..).to_le_bytes()),
        }
        if kind.wire_type() == WireType::LengthDelimited {
            push_delimited(field.number(), &value, &mut out);
        } else if field.is_list() && rng.bool() {
            push_delimited(field.number(), &value.repeat(rng.usize(..3)), &mut out);
        } else {
            encode_key(field.number(), kind.wire_type(), &mut out);
            out.extend(value);
        }
    }
    out
}

fn their_json(message: &DynamicMessage) -> Option<Value> {
    let (mut text, options) = (
        Vec::new(),
        SerializeOptions::new().skip_default_fields(false),
    );
    message
        .serialize_with_options(&mut serde_json::Serializer::new(&mut text), &options)
        .ok()?;
    serde_json::from_slice(&text).ok()
}

pub(crate) fn compare_records(rng: &mut Rng, agreements: &mut Agreements) -> Outcome {
    let (ours, theirs) = &*SCHEMAS;
    let valid = random_message(rng, theirs, 4);
    for bytes in [damaged(rng, &valid), valid] {
        let record = [&[0], &bytes[..]].concat();
        let (checked, message) = (
            check(ours, &record),
            DynamicMessage::decode(theirs.clone(), &bytes[..]),
        );
        // prost-reflect does not look at the wire type of a map's entry.
        let is_wrong_entry =
            |map: &&str| is_refused_for(&checked, &format!("{map}: it has the wrong type"));
        if message.is_ok() && MAPS.iter().any(is_wrong_entry) {
            continue;
        }
        agreements.compare(checked.is_ok(), message.is_ok(), || {
            format!("{bytes:?}: {checked:?}, {:?}", message.as_ref().err())
        })?;
        let Some(expected) = message.ok().as_ref().and_then(their_json) else {
            continue;
        };
        let json = match decode(ours, &record) {
            // Raudal also converts a map's entry that a later one with the same key replaces.
            Err(error) if error.ends_with("has no JSON form") => continue,
            decoded => decoded?,
        };
        let again = DynamicMessage::decode(theirs.clone(), &encode(ours, &json)?[1..]);
        let again = again.ok().as_ref().and_then(their_json);
        if serde_json::from_str(&json).ok().as_ref() != Some(&expected)
            || again.as_ref() != Some(&expected)
        {
            return Err(format!(
                "{expected}\nis decoded as\n{json}\nand encoded as\n{}",
                again.unwrap_or_default()
            ));
        }
    }
    Ok(())
}
