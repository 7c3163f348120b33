//! Writes Avro's binary encoding of a value in JSON.
//!
//! A value of a union is `{"branch": value}`, as Avro wants it, or the value alone, as people write it.

use serde_json::{Map, Value};

use super::model::{Field, Id, Primitive, Schema, Type};
use crate::budget::DEPTH_MAX;
use crate::wire::write_long;
use crate::{Budget, Error, Result};

pub(crate) fn encode(
    schema: &Schema,
    value: &Value,
    out: &mut Vec<u8>,
    budget: &mut Budget,
) -> Result<()> {
    let mut writer = Writer {
        schema,
        out,
        budget,
    };
    writer.value(schema.root, value, 0)
}

struct Writer<'a> {
    schema: &'a Schema,
    out: &'a mut Vec<u8>,
    budget: &'a mut Budget,
}

impl Writer<'_> {
    fn value(&mut self, id: Id, value: &Value, depth: usize) -> Result<()> {
        // Defaults make bytes that the request does not have, so each of them is paid for.
        self.budget.spend(4 + value.as_str().map_or(0, str::len))?;
        if depth > DEPTH_MAX {
            return Err(Error::too_deep());
        }
        let schema = self.schema;
        let mismatch = || Error::invalid(format_args!("{} is expected", schema.name_of(id)));
        match (&schema.types[id], value) {
            (Type::Primitive(primitive), _) => {
                self.primitive(*primitive, value).ok_or_else(mismatch)?;
            }
            (Type::Record(_, fields), Value::Object(object)) => {
                self.record(fields, object, depth)?;
            }
            (Type::Enum(_, symbols), Value::String(symbol)) => {
                self.count(*symbols.indexes.get(symbol).ok_or_else(mismatch)?);
            }
            (Type::Fixed(_, size), _) => {
                let bytes = bytes_of(value).filter(|it| it.len() == *size);
                self.out.extend(bytes.ok_or_else(mismatch)?);
            }
            (Type::Array(of), Value::Array(items)) => {
                self.block(*of, items.iter().map(|it| (None, it)), depth)?;
            }
            (Type::Map(of), Value::Object(entries)) => {
                self.block(*of, entries.iter().map(|(key, it)| (Some(key), it)), depth)?;
            }
            (Type::Union(branches), _) => self.union(branches, value, depth)?,
            _ => return Err(mismatch()),
        }
        Ok(())
    }

    fn primitive(&mut self, primitive: Primitive, value: &Value) -> Option<()> {
        match primitive {
            Primitive::Null => value.as_null()?,
            Primitive::Boolean => self.out.push(value.as_bool()?.into()),
            Primitive::Int => write_long(i32::try_from(value.as_i64()?).ok()?.into(), self.out),
            Primitive::Long => write_long(value.as_i64()?, self.out),
            #[expect(
                clippy::cast_possible_truncation,
                reason = "the nearest float is meant"
            )]
            Primitive::Float => self.out.extend((number_of(value)? as f32).to_le_bytes()),
            Primitive::Double => self.out.extend(number_of(value)?.to_le_bytes()),
            Primitive::Bytes => self.bytes(&bytes_of(value)?),
            Primitive::String => self.bytes(value.as_str()?.as_bytes()),
        }
        Some(())
    }

    fn record(
        &mut self,
        fields: &[Field],
        object: &Map<String, Value>,
        depth: usize,
    ) -> Result<()> {
        let mut given = 0;
        for field in fields {
            given += usize::from(object.contains_key(&field.name));
            let written = match object.get(&field.name).or(field.default.as_ref()) {
                Some(value) => self.value(field.of, value, depth + 1),
                None => Err(Error::invalid("the field is missing")),
            };
            written.map_err(|it| it.within(&field.name))?;
        }
        if given == object.len() {
            return Ok(());
        }
        self.budget.spend(fields.len() * given / 4)?;
        let mut keys = object.keys();
        let unknown = keys.find(|key| fields.iter().all(|field| field.name != **key));
        Err(Error::invalid("the schema has no such field").within(unknown.map_or("", |it| it)))
    }

    fn block<'v>(
        &mut self,
        of: Id,
        items: impl ExactSizeIterator<Item = (Option<&'v String>, &'v Value)>,
        depth: usize,
    ) -> Result<()> {
        if items.len() > 0 {
            self.count(items.len());
        }
        for (key, item) in items {
            if let Some(key) = key {
                self.budget.spend(key.len())?;
                self.bytes(key.as_bytes());
            }
            self.value(of, item, depth + 1)?;
        }
        self.count(0);
        Ok(())
    }

    fn union(&mut self, branches: &[Id], value: &Value, depth: usize) -> Result<()> {
        self.budget.spend(branches.len())?;
        let (schema, start) = (self.schema, self.out.len());
        let wrapped = value.as_object().filter(|it| it.len() == 1);
        let named = branches.iter().enumerate().filter_map(|(index, id)| {
            let inner = wrapped?.get(schema.name_of(*id))?;
            Some((index, inner))
        });
        let bare = (0..branches.len()).map(|index| (index, value));
        let mut refusal = None;
        for (index, value) in named.chain(bare) {
            self.count(index);
            match self.value(branches[index], value, depth + 1) {
                // That it is not null is no news.
                Err(Error::Invalid(_)) if schema.name_of(branches[index]) == "null" => {}
                Err(error @ Error::Invalid(_)) => drop(refusal.get_or_insert(error)),
                done => return done,
            }
            self.out.truncate(start);
        }
        Err(refusal.unwrap_or_else(|| Error::invalid("no branch of the union matches")))
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.count(bytes.len());
        self.out.extend(bytes);
    }

    fn count(&mut self, count: usize) {
        write_long(i64::try_from(count).unwrap_or(i64::MAX), self.out);
    }
}

fn bytes_of(value: &Value) -> Option<Vec<u8>> {
    let characters = value.as_str()?.chars();
    characters.map(|it| u8::try_from(it).ok()).collect()
}

fn number_of(value: &Value) -> Option<f64> {
    match value.as_str() {
        Some("NaN") => Some(f64::NAN),
        Some("Infinity") => Some(f64::INFINITY),
        Some("-Infinity") => Some(f64::NEG_INFINITY),
        _ => value.as_f64(),
    }
}
