//! Converts JSON to Avro's binary encoding.
//!
//! A value of a union is `{"branch": value}`, as in Avro's JSON encoding, or the bare value.

use serde_json::Value;

use super::decimal::AvroDecimal;
use super::model::{AvroField, AvroPrimitive, AvroSchema, AvroType, AvroTypeId};
use crate::budget::DEPTH_MAX;
use crate::json_document::{JsonDocument, JsonObject, JsonValue};
use crate::memory::{BoundedOutput, is_exceeded};
use crate::number::{self, FloatingPoint};
use crate::wire::zigzag;
use crate::{Error, Result, WorkBudget};

pub(crate) fn encode(
    schema: &AvroSchema,
    json: &str,
    out: &mut Vec<u8>,
    is_from_display: bool,
    budget: &mut WorkBudget,
) -> Result<()> {
    let mut writer = Writer {
        schema,
        out: BoundedOutput::new(out, json.len()),
        budget,
        is_from_display,
        is_in_default: false,
    };
    writer.document(schema.root, json, 0)
}

struct Writer<'a> {
    schema: &'a AvroSchema,
    out: BoundedOutput<'a>,
    budget: &'a mut WorkBudget,
    /// Whether a decimal is given as a number. Defaults always have Avro's JSON encoding.
    is_from_display: bool,
    /// An integer in a default is rounded to a `float` or `double` rather than refused, because the producer cannot
    /// change it.
    is_in_default: bool,
}

impl Writer<'_> {
    /// Writes the record itself, or a default.
    fn document(&mut self, id: AvroTypeId, json: &str, depth: usize) -> Result<()> {
        self.budget.spend(json.len() / 4)?;
        let document = JsonDocument::parse(json)?;
        self.out.take_memory(document.size_bytes())?;
        let written = self.value(id, document.root(), depth);
        self.out.release_memory(document.size_bytes());
        written
    }

    fn value(&mut self, id: AvroTypeId, value: JsonValue<'_>, depth: usize) -> Result<()> {
        // A union may convert the same value once for each branch.
        let text_bytes = match value {
            JsonValue::String(text) | JsonValue::Number(text) => text.len(),
            _ => 0,
        };
        self.budget.spend(4 + text_bytes / 4)?;
        if depth > DEPTH_MAX {
            return Err(Error::too_deep());
        }
        let schema = self.schema;
        if self.is_from_display
            && !self.is_in_default
            && let Some(decimal) = schema.decimals.get(&id)
        {
            return self.decimal(*decimal, value);
        }
        let mismatch = || Error::invalid(format_args!("{} is expected", schema.name_of(id)));
        match (&schema.types[id], value) {
            (AvroType::Primitive(primitive), _) => {
                (self.primitive(*primitive, value)).unwrap_or_else(|| Err(mismatch()))
            }
            (AvroType::Record(_, fields), JsonValue::Object(object)) => {
                self.record(fields, object, depth)
            }
            (AvroType::Enum(_, symbols), JsonValue::String(symbol)) => {
                self.count(*symbols.indexes.get(symbol).ok_or_else(mismatch)?)
            }
            (AvroType::Fixed(_, size), JsonValue::String(text))
                if text.chars().count() == *size =>
            {
                self.characters_as_bytes(text)
            }
            (AvroType::Array(of), JsonValue::Array(array)) => {
                self.block(*of, array.items().map(|item| (None, item)), depth)
            }
            (AvroType::Map(of), JsonValue::Object(object)) => {
                let entries = object.members().map(|(key, item)| (Some(key), item));
                self.block(*of, entries, depth)
            }
            (AvroType::Union(branches), _) => self.union(branches, value, depth),
            _ => Err(mismatch()),
        }
    }

    /// Returns `None` if the value has the wrong JSON type.
    fn primitive(&mut self, primitive: AvroPrimitive, value: JsonValue<'_>) -> Option<Result<()>> {
        // `1.0` and `-0` are left to the `double` branch of a union.
        let is_integer = |text: &str| !text.contains(['.', 'e', 'E']) && text != "-0";
        Some(match (primitive, value) {
            (AvroPrimitive::Null, JsonValue::Null) => Ok(()),
            (AvroPrimitive::Boolean, JsonValue::Bool(value)) => self.out.push(&[value.into()]),
            (AvroPrimitive::Int, JsonValue::Number(text)) if is_integer(text) => {
                number::integer::<i32>(text).and_then(|number| self.long(number.into()))
            }
            (AvroPrimitive::Long, JsonValue::Number(text)) if is_integer(text) => {
                number::integer(text).and_then(|number| self.long(number))
            }
            (AvroPrimitive::Float, _) => (self.floating::<f32>(value)?)
                .and_then(|number| self.out.push(&number.to_le_bytes())),
            (AvroPrimitive::Double, _) => (self.floating::<f64>(value)?)
                .and_then(|number| self.out.push(&number.to_le_bytes())),
            (AvroPrimitive::Bytes, JsonValue::String(text)) => {
                (self.count(text.chars().count())).and_then(|()| self.characters_as_bytes(text))
            }
            (AvroPrimitive::String, JsonValue::String(text)) => self.string(text),
            _ => return None,
        })
    }

    /// A string is refused, because the characters of `"19.90"` would be taken as the bytes of another number.
    fn decimal(&mut self, decimal: AvroDecimal, value: JsonValue<'_>) -> Result<()> {
        let JsonValue::Number(text) = value else {
            return Err(Error::invalid("a number is expected for a decimal"));
        };
        let bytes = decimal.encode(text)?;
        self.budget.spend(bytes.len())?;
        if decimal.size_bytes.is_none() {
            self.count(bytes.len())?;
        }
        self.out.push(&bytes)
    }

    fn floating<T: FloatingPoint>(&self, value: JsonValue<'_>) -> Option<Result<T>> {
        match value {
            JsonValue::Number(text) if self.is_in_default => Some(number::nearest(text)),
            JsonValue::Number(text) => Some(number::floating(text)),
            JsonValue::String(text) if number::is_non_finite(text) => Some(number::nearest(text)),
            _ => None,
        }
    }

    fn record(&mut self, fields: &[AvroField], object: JsonObject<'_>, depth: usize) -> Result<()> {
        let mut given = 0;
        for field in fields {
            let written = match (object.get(&field.name), &field.default) {
                (Some(value), _) => {
                    given += 1;
                    self.value(field.of, value, depth + 1)
                }
                (None, Some(default)) => self.default(field.of, default, depth + 1),
                (None, None) => Err(Error::invalid("the field is missing")),
            };
            written.map_err(|error| error.within(&field.name))?;
        }
        if given == object.len() {
            return Ok(());
        }
        self.budget.spend(fields.len() * given / 4 + object.len())?;
        if let Some(name) = object.repeated_names().next() {
            return Err(Error::invalid("the field occurs more than once").within(name));
        }
        let mut names = object.members().map(|(name, _)| name);
        let unknown = names.find(|name| fields.iter().all(|field| field.name != *name));
        Err(Error::invalid("the schema has no such field").within(unknown.unwrap_or_default()))
    }

    fn default(&mut self, id: AvroTypeId, default: &Value, depth: usize) -> Result<()> {
        if default.is_null() {
            return self.value(id, JsonValue::Null, depth);
        }
        // A default may leave out fields that have defaults themselves, so many of these texts can exist at once.
        let json = default.to_string();
        self.out.take_memory(json.capacity())?;
        let was_in_default = std::mem::replace(&mut self.is_in_default, true);
        let written = self.document(id, &json, depth);
        self.is_in_default = was_in_default;
        self.out.release_memory(json.capacity());
        written
    }

    fn block<'v>(
        &mut self,
        of: AvroTypeId,
        items: impl ExactSizeIterator<Item = (Option<&'v str>, JsonValue<'v>)>,
        depth: usize,
    ) -> Result<()> {
        if items.len() > 0 {
            self.count(items.len())?;
        }
        for (index, (key, item)) in items.enumerate() {
            if let Some(key) = key {
                self.budget.spend_bytes(key.len())?;
                self.string(key)?;
            }
            self.value(of, item, depth + 1).map_err(|error| match key {
                Some(key) => error.within(key),
                None => error.within_item(index),
            })?;
        }
        self.count(0)
    }

    /// Writes the branch that the value names, else the first that keeps the bare value as it is, else the first that
    /// takes it.
    fn union(&mut self, branches: &[AvroTypeId], value: JsonValue<'_>, depth: usize) -> Result<()> {
        self.budget.spend(branches.len())?;
        let (schema, start) = (self.schema, self.out.len());
        let named = branches
            .iter()
            .enumerate()
            .filter_map(|(index, id)| match value {
                JsonValue::Object(object) if object.len() == 1 => {
                    Some((index, object.get(schema.name_of(*id))?))
                }
                _ => None,
            });
        let is_in_default = self.is_in_default;
        let bare = [0, 1, 2].into_iter().flat_map(|wanted| {
            let has_rank = move |index: &usize| {
                let of = &schema.types[branches[*index]];
                wanted == if is_in_default { 0 } else { rank(of, value) }
            };
            (0..branches.len()).filter(has_rank)
        });
        let mut refusal = None;
        for (index, value) in named.chain(bare.map(|index| (index, value))) {
            self.count(index)?;
            match self.value(branches[index], value, depth + 1) {
                Err(error) if is_exceeded(&error) => return Err(error),
                // The error of another branch says more than "null is expected".
                Err(Error::Invalid(_)) if schema.name_of(branches[index]) == "null" => {}
                Err(error @ Error::Invalid(_)) => drop(refusal.get_or_insert(error)),
                done => return done,
            }
            self.out.truncate(start);
        }
        Err(refusal.unwrap_or_else(|| Error::invalid("no branch of the union matches")))
    }

    fn characters_as_bytes(&mut self, text: &str) -> Result<()> {
        let too_large =
            |_large| Error::invalid("a character that stands for a byte is above U+00FF");
        text.chars().try_for_each(|character| {
            self.out
                .push(&[u8::try_from(character).map_err(too_large)?])
        })
    }

    fn string(&mut self, text: &str) -> Result<()> {
        self.count(text.len())?;
        self.out.push(text.as_bytes())
    }

    fn count(&mut self, count: usize) -> Result<()> {
        self.long(i64::try_from(count).unwrap_or(i64::MAX))
    }

    fn long(&mut self, number: i64) -> Result<()> {
        self.out.push_varint(zigzag(number))
    }
}

/// The order in which the branches of a union are tried for a bare value: 0 if the branch does not change the value, 1
/// if it reads a string as a number, and 2 if it loses digits that a `double` keeps.
fn rank(of: &AvroType, value: JsonValue<'_>) -> u8 {
    match (of, value) {
        (
            AvroType::Primitive(AvroPrimitive::Float | AvroPrimitive::Double),
            JsonValue::String(_),
        ) => 1,
        (AvroType::Primitive(AvroPrimitive::Float), JsonValue::Number(text)) => {
            let is_exact = text
                .parse()
                .is_ok_and(|float: f32| number::is_exact(float, text));
            if is_exact { 0 } else { 2 }
        }
        _ => 0,
    }
}
