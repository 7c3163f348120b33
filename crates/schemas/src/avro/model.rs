//! An Avro schema as a list of types that refer to each other by their places.

use std::collections::HashMap;

use serde_json::Value;

pub(super) type Id = usize;

#[derive(Debug)]
pub(crate) struct Schema {
    pub(super) types: Vec<Type>,
    pub(crate) root: Id,
    /// As Java's `Schema.toString` writes it.
    pub(super) text: String,
    /// The same with further properties in alphabetical order.
    pub(super) normalised: String,
}

#[derive(Debug)]
pub(super) enum Type {
    Primitive(Primitive),
    Record(Named, Vec<Field>),
    Enum(Named, Symbols),
    Fixed(Named, usize),
    Array(Id),
    Map(Id),
    Union(Vec<Id>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Primitive {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
}

/// They are the first types of every schema, in the order of [`Primitive`].
pub(super) const PRIMITIVES: [(&str, Primitive); 8] = [
    ("null", Primitive::Null),
    ("boolean", Primitive::Boolean),
    ("int", Primitive::Int),
    ("long", Primitive::Long),
    ("float", Primitive::Float),
    ("double", Primitive::Double),
    ("bytes", Primitive::Bytes),
    ("string", Primitive::String),
];

/// The full name of a type, and the full names that it had before.
#[derive(Clone, Debug)]
pub(super) struct Named {
    pub(super) name: String,
    pub(super) aliases: Vec<String>,
}

#[derive(Debug)]
pub(super) struct Field {
    pub(super) name: String,
    pub(super) aliases: Vec<String>,
    pub(super) of: Id,
    pub(super) default: Option<Value>,
}

#[derive(Debug)]
pub(super) struct Symbols {
    pub(super) names: Vec<String>,
    pub(super) indexes: HashMap<String, usize>,
    pub(super) has_default: bool,
}

impl Schema {
    pub(crate) fn canonical(&self, is_normalised: bool) -> String {
        if is_normalised {
            self.normalised.clone()
        } else {
            self.text.clone()
        }
    }

    pub(crate) fn name_of(&self, id: Id) -> &str {
        self.types[id].name()
    }
}

impl Type {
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
