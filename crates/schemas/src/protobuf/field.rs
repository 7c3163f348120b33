//! What the checker and both converters need to know about fields and well-known types.

use prost_reflect::prost::encoding::{WireType, decode_key, decode_varint};
use prost_reflect::{ExtensionDescriptor, FieldDescriptor, Kind, MessageDescriptor};

use crate::{Error, Result, WorkBudget};

/// Java's and C++'s libraries read at most 100 levels.
pub(super) const DEPTH_MAX: usize = 90;
/// The memory that prost-reflect takes for each byte of a flat message, at worst.
pub(super) const LIBRARY_FACTOR: usize = 256;

/// A declared field or an extension. prost-reflect has no public trait for both.
#[derive(Clone, Debug)]
pub(super) enum MessageField {
    Declared(FieldDescriptor),
    Extension(ExtensionDescriptor),
}

macro_rules! forward {
    ($($method:ident -> $result:ty),*) => {$(
        pub(super) fn $method(&self) -> $result {
            match self {
                Self::Declared(field) => field.$method(),
                Self::Extension(field) => field.$method(),
            }
        }
    )*};
}

impl MessageField {
    forward!(
        number -> u32, name -> &str, json_name -> &str, kind -> Kind, is_list -> bool, is_map -> bool,
        is_group -> bool, is_packed -> bool, supports_presence -> bool
    );

    pub(super) fn numbered(
        message: &MessageDescriptor,
        number: u32,
        budget: &mut WorkBudget,
    ) -> Result<Option<Self>> {
        if let Some(field) = message.get_field(number) {
            return Ok(Some(Self::Declared(field)));
        }
        budget.spend(message.extensions().len())?;
        Ok(message.get_extension(number).map(Self::Extension))
    }

    /// A field that a map entry or a well-known type must have. A user's file may define such a type differently.
    pub(super) fn expected(message: &MessageDescriptor, number: u32) -> Result<Self> {
        let missing =
            || Error::invalid(format_args!("it has no field {number}")).within(message.full_name());
        message
            .get_field(number)
            .map(Self::Declared)
            .ok_or_else(missing)
    }
}

/// How a message is written in JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum JsonMapping {
    /// As an object with its fields.
    Fields,
    /// `Empty`: as [`JsonMapping::Fields`], but under `value` in an `Any`, like the other well-known types.
    Empty,
    /// The wrappers, `Struct` and `ListValue`: as the value of field 1.
    FirstField,
    /// `Value`: as the value of the field that is set.
    Value,
    /// `Any`: as the message that it holds, with `@type`.
    Any,
    /// `Timestamp`, `Duration` and `FieldMask`: as a string, which prost-reflect reads and writes.
    Text,
}

impl JsonMapping {
    pub(super) fn of(message: &MessageDescriptor) -> Self {
        match message.full_name().strip_prefix("google.protobuf.") {
            Some(
                "DoubleValue" | "FloatValue" | "Int32Value" | "Int64Value" | "UInt32Value"
                | "UInt64Value" | "BoolValue" | "StringValue" | "BytesValue" | "Struct"
                | "ListValue",
            ) => Self::FirstField,
            Some("Empty") => Self::Empty,
            Some("Value") => Self::Value,
            Some("Any") => Self::Any,
            Some("Timestamp" | "Duration" | "FieldMask") => Self::Text,
            _ => Self::Fields,
        }
    }
}

pub(super) fn is_null_value(kind: &Kind) -> bool {
    matches!(kind, Kind::Enum(symbols) if symbols.full_name() == "google.protobuf.NullValue")
}

/// The type of the message that an `Any` holds.
pub(super) fn held_type(any: &MessageDescriptor, url: &str) -> Result<MessageDescriptor> {
    let name = url.rsplit_once('/').map(|(_, name)| name);
    let held = name.and_then(|name| any.parent_pool().get_message_by_name(name));
    held.ok_or_else(|| Error::invalid("the schema has no such message").within(url))
}

pub(super) fn read_key(rest: &mut &[u8]) -> Result<(u32, WireType)> {
    decode_key(rest).map_err(Error::invalid)
}

/// Reads a value that is not a group, and returns its bytes without the length.
pub(super) fn read_value<'r>(wire: WireType, rest: &mut &'r [u8]) -> Result<&'r [u8]> {
    let start = *rest;
    let length = match wire {
        WireType::Varint => {
            decode_varint(rest).map_err(Error::invalid)?;
            return Ok(&start[..start.len() - rest.len()]);
        }
        WireType::SixtyFourBit => 8,
        WireType::ThirtyTwoBit => 4,
        WireType::LengthDelimited => decode_varint(rest).map_err(Error::invalid)?,
        WireType::StartGroup | WireType::EndGroup => {
            return Err(Error::invalid("a group begins or ends in the wrong place"));
        }
    };
    let length = usize::try_from(length).ok();
    let bytes = length.and_then(|length| rest.split_off(..length));
    bytes.ok_or_else(|| Error::invalid("the record ends early"))
}

/// Reads the value of a field without regard to its type. That of a group is what lies between its two keys.
pub(super) fn read_field<'r>(
    (number, wire): (u32, WireType),
    rest: &mut &'r [u8],
    depth: usize,
    budget: &mut WorkBudget,
) -> Result<&'r [u8]> {
    if wire != WireType::StartGroup {
        return read_value(wire, rest);
    }
    if depth > DEPTH_MAX {
        return Err(Error::too_deep());
    }
    let start = *rest;
    loop {
        budget.spend(1)?;
        let content = &start[..start.len() - rest.len()];
        match read_key(rest)? {
            key if key == (number, WireType::EndGroup) => return Ok(content),
            key => read_field(key, rest, depth + 1, budget)?,
        };
    }
}

/// Whether a value of this wire type is a packed run of the field's items.
///
/// # Errors
/// The field cannot have this wire type.
pub(super) fn is_packed_run(field: &MessageField, kind: &Kind, wire: WireType) -> Result<bool> {
    let own = if field.is_group() {
        WireType::StartGroup
    } else {
        kind.wire_type()
    };
    let is_run = wire == WireType::LengthDelimited && wire != kind.wire_type() && field.is_list();
    if is_run || wire == own {
        Ok(is_run)
    } else {
        Err(Error::invalid("it has the wrong type"))
    }
}
