//! Reads JSON as text, without a tree, so that numbers keep their digits and memory stays proportional to the input.
//!
//! [`read`] gives every request type the rules of Confluent's proxy, which binds bodies with Jackson:
//! - An unknown field is an error that names its path.
//! - A number or Boolean may be quoted, and a string may be given as a number or Boolean.
//! - A struct must be an object. serde alone would also take an array of its fields.
//!
//! A field of the type `Box<RawValue>` gets its text unchanged. Request types must not use `#[serde(flatten)]` or
//! `#[serde(untagged)]`, which build a tree and bypass these rules.

use std::fmt::{self, Display};

use inspect::schema_records::raw_json::parts;
use serde::de::{self, DeserializeSeed, Error as _, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, forward_to_deserialize_any};
use serde_json::value::RawValue;

/// Of one array or map. An item of two bytes may take a hundred in memory. Longer lists are read with [`children`].
const ITEMS_MAX: usize = 10_000;
/// Of a user's text in an error message.
const QUOTED_CHARS_MAX: usize = 100;

/// Why a value does not fit its type, and where it is in the body.
#[derive(Debug)]
pub(super) struct FieldError {
    /// As in `.records[0].value`.
    path: String,
    reason: String,
}

impl FieldError {
    /// Prepends a step such as `.value` or `[0]` to the path.
    pub(super) fn within(mut self, step: impl Display) -> Self {
        self.path = format!("{step}{}", self.path);
        self
    }
}

impl Display for FieldError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.path.trim_start_matches('.') {
            "" => write!(f, "Invalid body: {}", self.reason),
            path => write!(f, "Invalid field `{path}`: {}", self.reason),
        }
    }
}

impl std::error::Error for FieldError {}

impl de::Error for FieldError {
    fn custom<T: Display>(reason: T) -> Self {
        Self {
            path: String::new(),
            reason: reason.to_string().chars().take(1000).collect(),
        }
    }
}

/// Deserializes a value by the rules of this module.
pub(super) fn read<'de, T: Deserialize<'de>>(json: &'de RawValue) -> Result<T, FieldError> {
    T::deserialize(CoercingDeserializer(json))
}

/// The items of an array, which are neither copied nor collected.
pub(super) fn children(json: &RawValue) -> Result<impl Iterator<Item = &RawValue>, FieldError> {
    parts(json, '[').ok_or_else(|| mismatch("an array", json))
}

fn mismatch(expected: &str, json: &RawValue) -> FieldError {
    let found = json.get();
    FieldError::custom(format_args!(
        "expected {expected}, found {found:.QUOTED_CHARS_MAX$}"
    ))
}

#[derive(Clone, Copy)]
struct CoercingDeserializer<'de>(&'de RawValue);

impl<'de> CoercingDeserializer<'de> {
    /// The content of a string, or the text of a number or Boolean.
    fn scalar(self, expected: &str) -> Result<String, FieldError> {
        let json = self.0.get();
        match json.as_bytes().first() {
            Some(b'"') => serde_json::from_str(json)
                .map_err(|_surrogate| mismatch("a string of valid Unicode", self.0)),
            Some(b'{' | b'[' | b'n') => Err(mismatch(expected, self.0)),
            _ => Ok(json.to_owned()),
        }
    }

    /// Takes `2.0` for 2, but unlike Jackson does not truncate `2.5`. The visitor checks the range of its own type.
    fn integer<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, FieldError> {
        let text = self.scalar("an integer")?;
        let digits = match text.trim().split_once('.') {
            Some((whole, fraction)) if fraction.bytes().all(|digit| digit == b'0') => whole,
            _ => text.trim(),
        };
        match (digits.parse(), digits.parse()) {
            (Ok(signed), _) => visitor.visit_i64(signed),
            (_, Ok(unsigned)) => visitor.visit_u64(unsigned),
            _ => Err(mismatch("an integer of at most 64 bits", self.0)),
        }
    }

    /// `fields` is `None` for a map, which takes any key.
    fn object<V: Visitor<'de>>(
        self,
        fields: Option<&'static [&'static str]>,
        visitor: V,
    ) -> Result<V::Value, FieldError> {
        visitor.visit_map(ContainerAccess {
            parts: parts(self.0, '{').ok_or_else(|| mismatch("an object", self.0))?,
            fields,
            count: 0,
            key: String::new(),
        })
    }
}

macro_rules! deserialize_integers {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, FieldError> {
            self.integer(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for CoercingDeserializer<'de> {
    type Error = FieldError;

    deserialize_integers! {
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64
    }

    forward_to_deserialize_any! {
        f32 f64 char bytes byte_buf unit unit_struct tuple tuple_struct ignored_any
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, FieldError> {
        self.0.deserialize_any(visitor).map_err(FieldError::custom)
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, FieldError> {
        let expected = "true or false";
        match self.scalar(expected)?.trim().to_ascii_lowercase().as_str() {
            "true" | "1" => visitor.visit_bool(true),
            "false" | "0" => visitor.visit_bool(false),
            _ => Err(mismatch(expected, self.0)),
        }
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, FieldError> {
        visitor.visit_string(self.scalar("a string")?)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, FieldError> {
        self.deserialize_string(visitor)
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, FieldError> {
        self.deserialize_string(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, FieldError> {
        if self.0.get() == "null" {
            visitor.visit_none()
        } else {
            visitor.visit_some(self)
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, FieldError> {
        // `RawValue` identifies itself to serde_json by a name that no Rust type can have.
        if name.starts_with('$') {
            let raw = self.0.deserialize_newtype_struct(name, visitor);
            raw.map_err(FieldError::custom)
        } else {
            visitor.visit_newtype_struct(self)
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, FieldError> {
        visitor.visit_seq(ContainerAccess {
            parts: children(self.0)?,
            fields: None,
            count: 0,
            key: String::new(),
        })
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, FieldError> {
        self.object(None, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, FieldError> {
        self.object(Some(fields), visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _name: &'static str,
        _variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, FieldError> {
        visitor.visit_enum(de::value::StringDeserializer::new(self.scalar("a string")?))
    }
}

/// The position in an array or object.
struct ContainerAccess<I> {
    parts: I,
    fields: Option<&'static [&'static str]>,
    /// Of the items or keys so far.
    count: usize,
    /// The last key, as a step of a path.
    key: String,
}

impl<'de, I: Iterator<Item = &'de RawValue>> ContainerAccess<I> {
    fn advance(&mut self) -> Result<Option<CoercingDeserializer<'de>>, FieldError> {
        let part = self.parts.next();
        self.count += 1;
        if part.is_some() && self.count > ITEMS_MAX {
            return Err(FieldError::custom(format_args!(
                "it has more than {ITEMS_MAX} items"
            )));
        }
        Ok(part.map(CoercingDeserializer))
    }
}

impl<'de, I: Iterator<Item = &'de RawValue>> SeqAccess<'de> for ContainerAccess<I> {
    type Error = FieldError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, FieldError> {
        let index = self.count;
        let item = self.advance()?.map(|item| seed.deserialize(item));
        item.transpose()
            .map_err(|error| error.within(format_args!("[{index}]")))
    }
}

impl<'de, I: Iterator<Item = &'de RawValue>> MapAccess<'de> for ContainerAccess<I> {
    type Error = FieldError;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, FieldError> {
        let Some(key) = self.advance()? else {
            return Ok(None);
        };
        let name = key.scalar("a string")?;
        self.key = format!(".{name:.QUOTED_CHARS_MAX$}");
        let value = match self.fields {
            Some(fields) if !fields.contains(&name.as_str()) => Err(FieldError::custom(
                format_args!("unknown field, expected one of {}", fields.join(", ")),
            )),
            _ => seed.deserialize(key).map(Some),
        };
        value.map_err(|error| error.within(&self.key))
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(
        &mut self,
        seed: V,
    ) -> Result<V::Value, FieldError> {
        let value = CoercingDeserializer(self.parts.next().unwrap_or(RawValue::NULL));
        seed.deserialize(value)
            .map_err(|error| error.within(&self.key))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[derive(Debug, Default, Deserialize)]
    #[serde(default)]
    struct Sample {
        #[serde(alias = "count")]
        number: Option<i32>,
        flag: bool,
        text: String,
        raw: Option<Box<RawValue>>,
        list: Vec<Self>,
        map: BTreeMap<i32, i64>,
    }

    fn sample(json: &str) -> Result<Sample, String> {
        read(serde_json::from_str(json).unwrap()).map_err(|error| error.to_string())
    }

    #[test]
    fn scalars_are_coerced_in_both_directions_at_any_depth() {
        let json = r#" { "list" : [ {"count": " -7", "flag": "TRUE", "text": 19.90, "map": {"1": "9007199254740993"}} ,
            {"number": 2.0, "text": false, "raw": [1.10, "2"]} ], "number": null, "raw": null } "#;
        let outer = sample(json).unwrap();
        assert!(outer.number.is_none() && outer.raw.is_none());
        let [first, second] = &outer.list[..] else {
            panic!("{outer:?}");
        };
        assert_eq!((first.number, first.flag), (Some(-7), true));
        assert_eq!((&*first.text, &*second.text), ("19.90", "false"));
        assert_eq!(first.map[&1], 9_007_199_254_740_993);
        assert_eq!(second.number, Some(2));
        assert_eq!(second.raw.as_ref().unwrap().get(), r#"[1.10, "2"]"#);
    }

    #[test]
    fn an_error_names_the_path_of_its_field() {
        let too_many = format!(r#"{{"list": [{}{{}}]}}"#, "{},".repeat(ITEMS_MAX));
        for (json, expected) in [
            (r#"{"list": [{}, {"Text": 1}]}"#, "`list[1].Text`: unknown"),
            (r#"{"list": [[1, true]]}"#, "`list[0]`: expected an object"),
            (r#"{"list": {}}"#, "`list`: expected an array"),
            (r#"{"number": 2.5}"#, "`number`: expected an integer"),
            (r#"{"number": "2147483648"}"#, "`number`: invalid value"),
            (r#"{"flag": "yes"}"#, "`flag`: expected true or false"),
            (r#"{"text": {}}"#, "`text`: expected a string"),
            (r#"{"text": "a", "text": "b"}"#, "duplicate field `text`"),
            (&too_many, "`list`: it has more than 10000 items"),
        ] {
            let error = sample(json).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
