//! An Avro schema as a list of types that refer to each other by index.

use std::collections::HashMap;

use serde_json::Value;

use super::decimal::AvroDecimal;

pub(super) type AvroTypeId = usize;

#[derive(Debug)]
pub(crate) struct AvroSchema {
    pub(super) types: Vec<AvroType>,
    /// The `bytes` and `fixed` types that have the logical type `decimal`.
    pub(super) decimals: HashMap<AvroTypeId, AvroDecimal>,
    pub(crate) root: AvroTypeId,
    /// The schema as Java's `Schema.toString` writes it.
    pub(super) text: String,
    /// The same text with additional properties in alphabetical order.
    pub(super) normalised: String,
}

#[derive(Debug)]
pub(super) enum AvroType {
    Primitive(AvroPrimitive),
    Record(AvroName, Vec<AvroField>),
    Enum(AvroName, AvroSymbols),
    Fixed(AvroName, usize),
    Array(AvroTypeId),
    Map(AvroTypeId),
    Union(Vec<AvroTypeId>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AvroPrimitive {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
}

/// They are the first types of every schema, in the order of [`AvroPrimitive`].
pub(super) const PRIMITIVES: [(&str, AvroPrimitive); 8] = [
    ("null", AvroPrimitive::Null),
    ("boolean", AvroPrimitive::Boolean),
    ("int", AvroPrimitive::Int),
    ("long", AvroPrimitive::Long),
    ("float", AvroPrimitive::Float),
    ("double", AvroPrimitive::Double),
    ("bytes", AvroPrimitive::Bytes),
    ("string", AvroPrimitive::String),
];

/// The full name of a named type, and its aliases.
#[derive(Clone, Debug)]
pub(super) struct AvroName {
    pub(super) name: String,
    pub(super) aliases: Vec<String>,
}

#[derive(Debug)]
pub(super) struct AvroField {
    pub(super) name: String,
    pub(super) aliases: Vec<String>,
    pub(super) of: AvroTypeId,
    pub(super) default: Option<Value>,
}

#[derive(Debug)]
pub(super) struct AvroSymbols {
    pub(super) names: Vec<String>,
    pub(super) indexes: HashMap<String, usize>,
    pub(super) has_default: bool,
}

impl AvroSchema {
    pub(crate) fn canonical(&self, is_normalised: bool) -> String {
        if is_normalised {
            self.normalised.clone()
        } else {
            self.text.clone()
        }
    }

    pub(crate) fn name_of(&self, id: AvroTypeId) -> &str {
        self.types[id].name()
    }
}

impl AvroType {
    /// What a branch of a union is called in JSON.
    pub(super) fn name(&self) -> &str {
        match self {
            Self::Primitive(primitive) => PRIMITIVES[*primitive as usize].0,
            Self::Record(named, _) | Self::Enum(named, _) | Self::Fixed(named, _) => &named.name,
            Self::Array(_) => "array",
            Self::Map(_) => "map",
            Self::Union(_) => "union",
        }
    }
}

/// The namespace and the rest of a full name.
pub(super) fn split_name(name: &str) -> (&str, &str) {
    name.rsplit_once('.').unwrap_or(("", name))
}
