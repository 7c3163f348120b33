//! Refuses a file before it is compiled if the compiler would take too much stack, time or memory for it.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost_reflect::prost::encoding::{
    DecodeContext, WireType, decode_key, decode_varint, skip_field,
};
use prost_reflect::prost_types::FileDescriptorProto;
use prost_reflect::{DynamicMessage, Kind, MessageDescriptor, ReflectMessage as _, Value};

use crate::lexer::tokens;
use crate::{Error, Result};

/// Of brackets, as protoc has it for messages, and of the parts of a name. The compiler goes into both by recursion.
const NESTING_MAX: usize = 32;
/// The recursion limit of prost's decoder.
const DECODER_DEPTH_MAX: usize = 100;
/// A full name is stored for each field in it.
const NAME_BYTES_MAX: usize = 500;
/// Lists of a descriptor whose items the compiler compares with each other.
const COUNTS_MAX: [(&str, usize, &str); 8] = [
    ("field", 2000, "fields in one message"),
    ("value", 10_000, "values in one enum"),
    ("extension", 500, "extensions in one scope"),
    ("oneof_decl", 500, "oneofs in one message"),
    (
        "reserved_range",
        200,
        "reserved ranges in one message or enum",
    ),
    ("extension_range", 20, "extension ranges in one message"),
    (
        "reserved_name",
        500,
        "reserved names in one message or enum",
    ),
    ("uninterpreted_option", 200, "options on one element"),
];

/// About how many declarations and options a .proto file or a descriptor in Base64 has, counted without parsing it. Each
/// takes up to 4 KiB while it is compiled.
#[must_use]
pub fn protobuf_element_count(text: &str) -> usize {
    let text = text.trim_start_matches('\u{feff}').trim();
    if let Ok(descriptor) = STANDARD.decode(text) {
        let mut count = 0;
        count_messages(
            &descriptor,
            &FileDescriptorProto::default().descriptor(),
            0,
            &mut count,
        );
        return count;
    }
    let weight = |text| match text {
        ";" | "," | "{" | "[" => 1,
        // A map brings a message with two fields.
        "<" => 2,
        _ => 0,
    };
    let written: usize = tokens(text).map(|token| weight(token.text)).sum();
    written.saturating_add(copied_token_count(text))
}

/// The parser copies the options of an `extensions` statement to each of its ranges. Returns the tokens in the further
/// copies; a long token counts as several.
fn copied_token_count(text: &str) -> usize {
    let (mut count, mut depth, mut copies) = (0_usize, 0_usize, None);
    for token in tokens(text) {
        match (token.text, depth) {
            ("[", _) => depth += 1,
            ("]", _) => depth = depth.saturating_sub(1),
            ("extensions", 0) => copies = Some(0_usize),
            (",", 0) => copies = copies.map(|copies| copies + 1),
            (";", 0) => copies = None,
            _ => {}
        }
        if let Some(copies) = copies.filter(|_| depth > 0) {
            count = count.saturating_add(copies.saturating_mul(1 + token.text.len() / 64));
        }
    }
    count
}

/// Stops at malformed or too deeply nested bytes, where the decoder fails as well.
fn count_messages(
    mut rest: &[u8],
    of: &MessageDescriptor,
    depth: usize,
    count: &mut usize,
) -> Option<()> {
    *count += 1;
    while !rest.is_empty() && depth <= DECODER_DEPTH_MAX {
        let (number, wire) = decode_key(&mut rest).ok()?;
        match of.get_field(number).map(|field| field.kind()) {
            Some(Kind::Message(inner)) if wire == WireType::LengthDelimited => {
                let length = usize::try_from(decode_varint(&mut rest).ok()?).ok()?;
                count_messages(rest.split_off(..length)?, &inner, depth + 1, count);
            }
            _ => skip_field(wire, number, &mut rest, DecodeContext::default()).ok()?,
        }
    }
    Some(())
}

pub(super) fn check_text(text: &str) -> Result<()> {
    let (mut depth, mut parts, mut rest) = (0_usize, 0, text.as_bytes());
    let skip_past = |rest: &mut &[u8], end: &[u8]| {
        let at = rest.windows(end.len()).position(|it| it == end);
        *rest = at.map_or(&[], |at| &rest[at + end.len()..]);
    };
    while let Some(byte) = rest.split_off_first() {
        match (byte, rest.first()) {
            (b'{' | b'[' | b'<', _) => depth += 1,
            (b'}' | b']' | b'>', _) => depth = depth.saturating_sub(1),
            (b'.', _) => parts += 1,
            (b';' | b',' | b'=' | b':', _) => parts = 0,
            (b'/', Some(b'/')) | (b'#', _) => skip_past(&mut rest, b"\n"),
            (b'/', Some(b'*')) => {
                rest = &rest[1..];
                skip_past(&mut rest, b"*/");
            }
            (quote @ (b'"' | b'\''), _) => {
                while let Some(inner) = rest
                    .split_off_first()
                    .filter(|it| ![*quote, b'\n'].contains(it))
                {
                    if *inner == b'\\' {
                        rest.split_off_first();
                    }
                }
            }
            _ => {}
        }
        if depth.max(parts) > NESTING_MAX {
            return Err(Error::invalid(format_args!(
                "it is nested too deeply: brackets and the parts of a name may have {NESTING_MAX} levels"
            )));
        }
    }
    Ok(())
}

/// `is_compiled`: a client has sent it, so its options have been read already.
pub(super) fn check_descriptor(file: &FileDescriptorProto, is_compiled: bool) -> Result<()> {
    if !["", "proto2", "proto3"].contains(&file.syntax()) {
        return Err(Error::invalid(
            "its syntax is not proto2, proto3 or an edition",
        ));
    }
    if file
        .public_dependency
        .iter()
        .any(|it| !usize::try_from(*it).is_ok_and(|it| it < file.dependency.len()))
    {
        return Err(Error::invalid("a public import is not one of its imports"));
    }
    let mut tree = DynamicMessage::new(file.descriptor());
    tree.transcode_from(file).map_err(Error::invalid)?;
    tree.clear_field_by_name("name");
    check_part(&tree, file.package().len(), is_compiled)
}

fn check_part(part: &DynamicMessage, mut name_bytes: usize, is_compiled: bool) -> Result<()> {
    name_bytes += part
        .get_field_by_name("name")
        .map_or(0, |it| it.as_str().map_or(0, str::len));
    if name_bytes > NAME_BYTES_MAX {
        return Err(Error::invalid(format_args!(
            "a full name has more than {NAME_BYTES_MAX} bytes"
        )));
    }
    for (field, value) in part.fields() {
        let items = value.as_list().unwrap_or(std::slice::from_ref(value));
        let most = COUNTS_MAX.iter().find(|it| it.0 == field.name());
        if let Some((_, most, what)) = most.filter(|it| items.len() > it.1) {
            return Err(Error::invalid(format_args!(
                "it has more than {most} {what}"
            )));
        }
        if is_compiled && field.name() == "uninterpreted_option" {
            return Err(Error::invalid(
                "the descriptor has options that were not compiled",
            ));
        }
        for inner in items.iter().filter_map(Value::as_message) {
            if inner
                .get_field_by_name("map_entry")
                .is_some_and(|it| it.as_bool() == Some(true))
            {
                check_map_entry(part)?;
            }
            check_part(inner, name_bytes, is_compiled)?;
        }
    }
    Ok(())
}

fn check_map_entry(message: &DynamicMessage) -> Result<()> {
    let fields = message.get_field_by_name("field");
    let fields = fields
        .as_deref()
        .and_then(Value::as_list)
        .into_iter()
        .flatten();
    let numbers = fields.map(|it| it.as_message()?.get_field_by_name("number")?.as_i32());
    let is_entry = numbers.eq([Some(1), Some(2)]);
    is_entry
        .then_some(())
        .ok_or_else(|| Error::invalid("a map entry must have the fields 1 and 2"))
}
