//! Converts Protobuf's JSON mapping to a message.
//!
//! prost-reflect's conversion builds a tree, drops the sign of -0.0, refuses the largest float, and rounds large integers
//! that have an exponent.

use std::collections::HashSet;

use base64::Engine as _;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use prost_reflect::prost::Message as _;
use prost_reflect::prost::encoding::WireType;
use prost_reflect::{DynamicMessage, Kind, MessageDescriptor};
use serde_json::Value;

use super::field::{
    DEPTH_MAX, JsonMapping, LIBRARY_FACTOR, MessageField, held_type, is_null_value,
};
use crate::json_document::{JsonArray, JsonDocument, JsonObject, JsonValue};
use crate::memory::BoundedOutput;
use crate::number::{floating, integer};
use crate::wire::zigzag;
use crate::{Error, Result, WorkBudget};

const LENIENT: GeneralPurposeConfig = GeneralPurposeConfig::new()
    .with_decode_allow_trailing_bits(true)
    .with_decode_padding_mode(DecodePaddingMode::Indifferent);
const STANDARD: GeneralPurpose = GeneralPurpose::new(&base64::alphabet::STANDARD, LENIENT);
const URL_SAFE: GeneralPurpose = GeneralPurpose::new(&base64::alphabet::URL_SAFE, LENIENT);

/// The member of an `Any` that names its type.
const TYPE_MEMBER: &str = "@type";

pub(super) fn from_json(
    of: &MessageDescriptor,
    json: &str,
    out: &mut Vec<u8>,
    budget: &mut WorkBudget,
) -> Result<()> {
    budget.spend(json.len() / 4)?;
    let document = JsonDocument::parse(json)?;
    let mut out = BoundedOutput::new(out, json.len());
    out.take_memory(document.size_bytes())?;
    Writer { out, budget }.message(of, document.root(), 0)
}

struct Writer<'a> {
    out: BoundedOutput<'a>,
    budget: &'a mut WorkBudget,
}

impl Writer<'_> {
    fn message(
        &mut self,
        of: &MessageDescriptor,
        value: JsonValue<'_>,
        depth: usize,
    ) -> Result<()> {
        if depth > DEPTH_MAX {
            return Err(Error::too_deep());
        }
        match (JsonMapping::of(of), value) {
            (JsonMapping::FirstField, _) => {
                self.field(&MessageField::expected(of, 1)?, value, depth)
            }
            (JsonMapping::Value, _) => {
                let number = match value {
                    JsonValue::Null => 1,
                    JsonValue::Number(_) => 2,
                    JsonValue::String(_) => 3,
                    JsonValue::Bool(_) => 4,
                    JsonValue::Object(_) => 5,
                    JsonValue::Array(_) => 6,
                };
                self.field(&MessageField::expected(of, number)?, value, depth)
            }
            (JsonMapping::Text, JsonValue::String(text)) => self.text_message(of, text),
            (JsonMapping::Text, _) => Err(expected("a string")),
            (JsonMapping::Any, JsonValue::Object(object)) => self.any(of, object, depth),
            (_, JsonValue::Object(object)) => self.members(of, object, None, depth),
            _ => Err(expected("an object")),
        }
    }

    /// Writes the fields in the order of their numbers, as other libraries do, so that equal keys have equal bytes.
    fn members(
        &mut self,
        of: &MessageDescriptor,
        object: JsonObject<'_>,
        ignored: Option<&str>,
        depth: usize,
    ) -> Result<()> {
        let size_bytes = object.len() * size_of::<(MessageField, JsonValue<'_>)>();
        self.out.take_memory(size_bytes)?;
        let (mut fields, mut oneofs) = (Vec::with_capacity(object.len()), HashSet::new());
        for (name, value) in object.members().filter(|(name, _)| Some(*name) != ignored) {
            let field = self.named(of, name)?;
            if matches!(value, JsonValue::Null) && !takes_null(&field) {
                continue;
            }
            if let MessageField::Declared(declared) = &field
                && let Some(oneof) = declared
                    .containing_oneof()
                    .filter(|oneof| !oneof.is_synthetic())
                && !oneofs.insert(declared.field_descriptor_proto().oneof_index)
            {
                return Err(
                    Error::invalid("the oneof has more than one value").within(oneof.name())
                );
            }
            fields.push((field, value));
        }
        fields.sort_unstable_by_key(|(field, _)| field.number());
        let mut previous = None;
        for (field, value) in fields {
            let written = if previous.replace(field.number()) == Some(field.number()) {
                Err(Error::invalid("the field occurs more than once"))
            } else {
                self.field(&field, value, depth)
            };
            written.map_err(|error| error.within(field.name()))?;
        }
        self.out.release_memory(size_bytes);
        Ok(())
    }

    fn named(&mut self, of: &MessageDescriptor, name: &str) -> Result<MessageField> {
        self.budget.spend(4)?;
        let declared = of.get_field_by_json_name(name);
        if let Some(field) = declared.or_else(|| of.get_field_by_name(name)) {
            return Ok(MessageField::Declared(field));
        }
        self.budget.spend(of.extensions().len())?;
        let extension = of
            .get_extension_by_json_name(name)
            .map(MessageField::Extension);
        extension.ok_or_else(|| Error::invalid("the schema has no such field").within(name))
    }

    fn field(&mut self, field: &MessageField, value: JsonValue<'_>, depth: usize) -> Result<()> {
        let kind = field.kind();
        match (&kind, value) {
            (Kind::Message(entry), JsonValue::Object(object)) if field.is_map() => {
                self.map(field.number(), entry, object, depth)
            }
            _ if field.is_map() => Err(expected("an object")),
            (_, JsonValue::Array(array)) if field.is_list() => {
                self.list(field, &kind, array, depth)
            }
            _ if field.is_list() => Err(expected("an array")),
            _ => {
                let start = self.out.len();
                let value_start = self.occurrence(field, &kind, value, depth)?;
                // The default of every type is written as zeros. -0.0 is not.
                let is_default = self.out.as_slice()[value_start..]
                    .iter()
                    .all(|byte| *byte == 0);
                if is_default && !field.supports_presence() {
                    self.out.truncate(start);
                }
                Ok(())
            }
        }
    }

    fn list(
        &mut self,
        field: &MessageField,
        kind: &Kind,
        array: JsonArray<'_>,
        depth: usize,
    ) -> Result<()> {
        if field.is_packed() && array.len() > 0 {
            self.key(field.number(), WireType::LengthDelimited)?;
            return self.delimited(|this| {
                array.items().enumerate().try_for_each(|(index, item)| {
                    let written = this.scalar(kind, item);
                    written.map_err(|error| error.within_item(index))
                })
            });
        }
        array.items().enumerate().try_for_each(|(index, item)| {
            let written = self.occurrence(field, kind, item, depth);
            written.map(drop).map_err(|error| error.within_item(index))
        })
    }

    fn map(
        &mut self,
        number: u32,
        entry: &MessageDescriptor,
        object: JsonObject<'_>,
        depth: usize,
    ) -> Result<()> {
        let key_field = MessageField::expected(entry, 1)?;
        let value_field = MessageField::expected(entry, 2)?;
        let (key_kind, value_kind) = (key_field.kind(), value_field.kind());
        for (name, value) in object.members() {
            let key = match (&key_kind, name.parse()) {
                (Kind::Bool, Ok(key)) => JsonValue::Bool(key),
                _ => JsonValue::String(name),
            };
            self.key(number, WireType::LengthDelimited)?;
            let written = self.delimited(|this| {
                this.occurrence(&key_field, &key_kind, key, depth + 1)?;
                this.occurrence(&value_field, &value_kind, value, depth + 1)
                    .map(drop)
            });
            written.map_err(|error| error.within(name))?;
        }
        Ok(())
    }

    /// Writes a key and one value. Returns the position after the key.
    fn occurrence(
        &mut self,
        field: &MessageField,
        kind: &Kind,
        value: JsonValue<'_>,
        depth: usize,
    ) -> Result<usize> {
        let wire = if field.is_group() {
            WireType::StartGroup
        } else {
            kind.wire_type()
        };
        self.key(field.number(), wire)?;
        let value_start = self.out.len();
        match kind {
            Kind::Message(group) if field.is_group() => {
                self.message(group, value, depth + 1)?;
                self.key(field.number(), WireType::EndGroup)?;
            }
            Kind::Message(message) => {
                self.delimited(|this| this.message(message, value, depth + 1))?;
            }
            _ => self.scalar(kind, value)?,
        }
        Ok(value_start)
    }

    fn scalar(&mut self, kind: &Kind, value: JsonValue<'_>) -> Result<()> {
        self.budget.spend(4)?;
        let out = &mut self.out;
        let number = || match value {
            JsonValue::Number(text) | JsonValue::String(text) => Ok(text),
            _ => Err(expected("a number")),
        };
        let int32 = |number: i32| i64::from(number).cast_unsigned();
        match (kind, value) {
            (Kind::Double, _) => out.push(&floating::<f64>(number()?)?.to_le_bytes()),
            (Kind::Float, _) => out.push(&floating::<f32>(number()?)?.to_le_bytes()),
            (Kind::Int32, _) | (Kind::Enum(_), JsonValue::Number(_)) => {
                out.push_varint(int32(integer(number()?)?))
            }
            (Kind::Int64, _) => out.push_varint(integer::<i64>(number()?)?.cast_unsigned()),
            (Kind::Uint32, _) => out.push_varint(integer::<u32>(number()?)?.into()),
            (Kind::Uint64, _) => out.push_varint(integer(number()?)?),
            (Kind::Sint32, _) => out.push_varint(zigzag(integer::<i32>(number()?)?.into())),
            (Kind::Sint64, _) => out.push_varint(zigzag(integer(number()?)?)),
            (Kind::Fixed32, _) => out.push(&integer::<u32>(number()?)?.to_le_bytes()),
            (Kind::Fixed64, _) => out.push(&integer::<u64>(number()?)?.to_le_bytes()),
            (Kind::Sfixed32, _) => out.push(&integer::<i32>(number()?)?.to_le_bytes()),
            (Kind::Sfixed64, _) => out.push(&integer::<i64>(number()?)?.to_le_bytes()),
            (Kind::Bool, JsonValue::Bool(value)) => out.push(&[value.into()]),
            (Kind::Bool, _) => Err(expected("true or false")),
            (Kind::String, JsonValue::String(text)) => self.bytes(text.as_bytes()),
            (Kind::Bytes, JsonValue::String(text)) => {
                out.take_memory(text.len())?;
                let bytes = STANDARD
                    .decode(text)
                    .or_else(|_other| URL_SAFE.decode(text));
                self.bytes(&bytes.map_err(|_other| expected("Base64"))?)?;
                self.out.release_memory(text.len());
                Ok(())
            }
            (Kind::Enum(_), JsonValue::Null) if is_null_value(kind) => out.push(&[0]),
            (Kind::Enum(symbols), JsonValue::String(name)) => {
                let unknown = || Error::invalid("the enum has no such value").within(name);
                out.push_varint(int32(
                    symbols
                        .get_value_by_name(name)
                        .ok_or_else(unknown)?
                        .number(),
                ))
            }
            _ => Err(expected("a string")),
        }
    }

    fn any(&mut self, of: &MessageDescriptor, object: JsonObject<'_>, depth: usize) -> Result<()> {
        if object.len() == 0 {
            return Ok(());
        }
        let url = object.get(TYPE_MEMBER).and_then(JsonValue::as_str);
        let url = url.ok_or_else(|| expected("a string").within(TYPE_MEMBER))?;
        let held = held_type(of, url)?;
        self.key(1, WireType::LengthDelimited)?;
        self.bytes(url.as_bytes())?;
        let start = self.out.len();
        self.key(2, WireType::LengthDelimited)?;
        self.delimited(|this| match (JsonMapping::of(&held), object.get("value")) {
            (JsonMapping::Fields, _) | (JsonMapping::Empty, None) => {
                this.members(&held, object, Some(TYPE_MEMBER), depth + 1)
            }
            (_, Some(value)) if object.len() == 2 => this.message(&held, value, depth + 1),
            _ => Err(Error::invalid("exactly @type and value are expected")),
        })?;
        // Empty content is the default, which is left out.
        if self.out.len() == start + 2 {
            self.out.truncate(start);
        }
        Ok(())
    }

    fn text_message(&mut self, of: &MessageDescriptor, text: &str) -> Result<()> {
        self.budget.spend(16 + 4 * text.len())?;
        self.out.take_memory(LIBRARY_FACTOR * text.len())?;
        let message = DynamicMessage::deserialize(of.clone(), Value::from(text));
        let bytes = message.map_err(Error::invalid)?.encode_to_vec();
        self.out.release_memory(LIBRARY_FACTOR * text.len());
        self.out.push(&bytes)
    }

    /// Writes the content, and then inserts its length before it.
    fn delimited(&mut self, write: impl FnOnce(&mut Self) -> Result<()>) -> Result<()> {
        let start = self.out.len();
        write(self)?;
        let length = self.out.len() - start;
        self.budget.spend(1 + length / 256)?;
        self.out.insert_varint(start, length as u64)
    }

    fn bytes(&mut self, bytes: &[u8]) -> Result<()> {
        self.out.push_varint(bytes.len() as u64)?;
        self.out.push(bytes)
    }

    fn key(&mut self, number: u32, wire: WireType) -> Result<()> {
        self.out.push_varint(u64::from(number) << 3 | wire as u64)
    }
}

/// Whether `null` is a value of the field. For other fields it means that they are not set.
fn takes_null(field: &MessageField) -> bool {
    let kind = field.kind();
    let is_value = kind.as_message().map(JsonMapping::of) == Some(JsonMapping::Value);
    !field.is_list() && (is_value || is_null_value(&kind))
}

fn expected(what: &str) -> Error {
    Error::invalid(format_args!("{what} is expected"))
}
