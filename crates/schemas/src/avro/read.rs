//! Reads Avro's binary encoding: to check it, which allocates nothing, or into its encoding for JSON.

use serde_json::{Map, Value, json};

use super::model::{Id, Primitive, Schema, Type};
use crate::budget::DEPTH_MAX;
use crate::wire::read_long;
use crate::{Budget, Error, Result};

pub(crate) fn check(schema: &Schema, bytes: &[u8], budget: &mut Budget) -> Result<()> {
    Reader::<false>::whole(schema, bytes, budget).map(drop)
}

pub(crate) fn decode(schema: &Schema, bytes: &[u8], budget: &mut Budget) -> Result<Value> {
    Reader::<true>::whole(schema, bytes, budget)
}

/// Without `KEEPS` it returns null for all that would take memory.
struct Reader<'a, const KEEPS: bool> {
    schema: &'a Schema,
    rest: &'a [u8],
    budget: &'a mut Budget,
}

impl<'a, const KEEPS: bool> Reader<'a, KEEPS> {
    fn whole(schema: &'a Schema, rest: &'a [u8], budget: &'a mut Budget) -> Result<Value> {
        let mut reader = Self {
            schema,
            rest,
            budget,
        };
        let value = reader.value(schema.root, 0)?;
        match reader.rest.len() {
            0 => Ok(value),
            count => Err(Error::invalid(format_args!(
                "{count} bytes follow the record"
            ))),
        }
    }

    fn value(&mut self, id: Id, depth: usize) -> Result<Value> {
        // A value in memory costs more than one that is skipped: an array may have any number of nulls in no bytes.
        self.budget.spend(if KEEPS { 16 } else { 1 })?;
        if depth > DEPTH_MAX {
            return Err(Error::too_deep());
        }
        let schema = self.schema;
        match &schema.types[id] {
            Type::Primitive(primitive) => self.primitive(*primitive),
            Type::Record(_, fields) => {
                let mut object = KEEPS.then(Map::new);
                for field in fields {
                    let value = self.value(field.of, depth + 1);
                    let value = value.map_err(|it| it.within(&field.name))?;
                    if let Some(object) = &mut object {
                        object.insert(self.copy(&field.name)?, value);
                    }
                }
                Ok(object.map_or(Value::Null, Value::Object))
            }
            Type::Enum(_, symbols) => {
                let symbol = self.choose(&symbols.names, "symbol")?;
                self.kept(symbol)
            }
            Type::Fixed(_, size) => self.take(*size).map(Self::kept_bytes),
            Type::Array(items) => self.collection(*items, false, depth),
            Type::Map(values) => self.collection(*values, true, depth),
            Type::Union(branches) => {
                let branch = *self.choose(branches, "branch")?;
                match self.value(branch, depth + 1)? {
                    value if KEEPS && schema.name_of(branch) != "null" => {
                        Ok(json!({ self.copy(schema.name_of(branch))?: value }))
                    }
                    _ => Ok(Value::Null),
                }
            }
        }
    }

    fn primitive(&mut self, primitive: Primitive) -> Result<Value> {
        Ok(match primitive {
            Primitive::Null => Value::Null,
            Primitive::Boolean => match self.array()? {
                [byte @ (0 | 1)] => Value::Bool(byte == 1),
                _ => return Err(Error::invalid("a boolean is 0 or 1")),
            },
            Primitive::Int => i32::try_from(self.long()?)
                .map_err(|_large| Error::invalid("an int has 32 bits"))?
                .into(),
            Primitive::Long => self.long()?.into(),
            Primitive::Float => Self::kept_number(f32::from_le_bytes(self.array()?)),
            Primitive::Double => Self::kept_number(f64::from_le_bytes(self.array()?)),
            Primitive::Bytes => Self::kept_bytes(self.bytes()?),
            Primitive::String => {
                let text = self.text()?;
                self.kept(text)?
            }
        })
    }

    /// Arrays and maps come in blocks, each with a count; a negative count is followed by the block's size.
    fn collection(&mut self, of: Id, is_map: bool, depth: usize) -> Result<Value> {
        let (mut items, mut entries) = (Vec::new(), Vec::new());
        loop {
            let count = self.long()?;
            match count {
                0 if KEEPS && is_map => return Ok(Value::from_iter(entries)),
                0 => return Ok(Value::Array(items)),
                ..0 => drop(self.long()?),
                _ => {}
            }
            for _ in 0..count.unsigned_abs() {
                let key = is_map.then(|| self.text()).transpose()?;
                let value = self.value(of, depth + 1)?;
                match key {
                    Some(key) if KEEPS => entries.push((key, value)),
                    None if KEEPS => items.push(value),
                    _ => {}
                }
            }
        }
    }

    fn choose<'c, T>(&mut self, choices: &'c [T], what: &str) -> Result<&'c T> {
        let index = self.long()?;
        let chosen = usize::try_from(index).ok().and_then(|it| choices.get(it));
        chosen.ok_or_else(|| Error::invalid(format_args!("there is no {what} {index}")))
    }

    fn text(&mut self) -> Result<&'a str> {
        let bytes = self.bytes()?;
        self.budget.spend(bytes.len() / 256)?;
        str::from_utf8(bytes).map_err(|_other| Error::invalid("a string is no UTF-8"))
    }

    fn bytes(&mut self) -> Result<&'a [u8]> {
        let length = usize::try_from(self.long()?);
        self.take(length.map_err(|_negative| Error::invalid("a length is negative"))?)
    }

    fn long(&mut self) -> Result<i64> {
        read_long(&mut self.rest).ok_or_else(ends_early)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        self.take(N)?.try_into().map_err(Error::invalid)
    }

    fn take(&mut self, count: usize) -> Result<&'a [u8]> {
        self.rest.split_off(..count).ok_or_else(ends_early)
    }

    fn copy(&mut self, text: &str) -> Result<String> {
        self.budget.spend(text.len() / 4)?;
        Ok(text.to_owned())
    }

    fn kept(&mut self, text: &str) -> Result<Value> {
        match KEEPS {
            true => self.copy(text).map(Value::String),
            false => Ok(Value::Null),
        }
    }

    /// Each byte is the character of its number.
    fn kept_bytes(bytes: &[u8]) -> Value {
        let text = || bytes.iter().copied().map(char::from).collect();
        KEEPS.then(text).map_or(Value::Null, Value::String)
    }

    /// By way of its shortest text, so that the float 0.1 is not 0.10000000149011612. JSON has no number for NaN.
    fn kept_number(number: impl ToString) -> Value {
        let Some(text) = KEEPS.then(|| number.to_string()) else {
            return Value::Null;
        };
        match text.parse::<f64>() {
            Ok(number) if number.is_finite() => json!(number),
            _ => json!(text.replace("inf", "Infinity")),
        }
    }
}

fn ends_early() -> Error {
    Error::invalid("the record ends early")
}
