//! Reads Avro's binary encoding: to check it, which allocates nothing, or to convert it to Avro's JSON encoding.

use super::model::{AvroPrimitive, AvroSchema, AvroType, AvroTypeId};
use crate::budget::DEPTH_MAX;
use crate::memory::BoundedOutput;
use crate::wire::read_long;
use crate::{Error, Result, WorkBudget};

/// The limit of Java's library for an array or a map.
const ITEMS_MAX: u64 = i32::MAX as u64;

pub(crate) fn check(schema: &AvroSchema, bytes: &[u8], budget: &mut WorkBudget) -> Result<()> {
    Reader::read_record(schema, bytes, None, false, budget)
}

pub(crate) fn decode(
    schema: &AvroSchema,
    bytes: &[u8],
    json: &mut Vec<u8>,
    is_for_display: bool,
    budget: &mut WorkBudget,
) -> Result<()> {
    let json = BoundedOutput::for_decoding(json, bytes.len());
    Reader::read_record(schema, bytes, Some(json), is_for_display, budget)
}

struct Reader<'a> {
    schema: &'a AvroSchema,
    rest: &'a [u8],
    /// `None` if the record is only checked.
    json: Option<BoundedOutput<'a>>,
    /// Whether a decimal is written as a number, and a union with only one branch besides null without that branch's name.
    is_for_display: bool,
    budget: &'a mut WorkBudget,
}

impl<'a> Reader<'a> {
    fn read_record(
        schema: &'a AvroSchema,
        rest: &'a [u8],
        json: Option<BoundedOutput<'a>>,
        is_for_display: bool,
        budget: &'a mut WorkBudget,
    ) -> Result<()> {
        let mut reader = Self {
            schema,
            rest,
            json,
            is_for_display,
            budget,
        };
        reader.value(schema.root, 0)?;
        match reader.rest.len() {
            0 => Ok(()),
            count => Err(Error::invalid(format_args!(
                "{count} bytes follow the record"
            ))),
        }
    }

    fn value(&mut self, id: AvroTypeId, depth: usize) -> Result<()> {
        self.budget.spend(1)?;
        if depth > DEPTH_MAX {
            return Err(Error::too_deep());
        }
        let schema = self.schema;
        if self.is_for_display
            && let Some(decimal) = schema.decimals.get(&id)
        {
            let bytes = match decimal.size_bytes {
                Some(size) => self.take(size)?,
                None => self.bytes()?,
            };
            self.budget.spend(bytes.len())?;
            let number = decimal.decode(bytes)?;
            return self.emit(|json| json.push(number.as_bytes()));
        }
        match &schema.types[id] {
            AvroType::Primitive(primitive) => self.primitive(*primitive),
            AvroType::Record(_, fields) => {
                self.emit(|json| json.push(b"{"))?;
                for field in fields {
                    self.emit(|json| json.push_json_name(&field.name))?;
                    let read = self.value(field.of, depth + 1);
                    read.map_err(|error| error.within(&field.name))?;
                }
                self.emit(|json| json.push(b"}"))
            }
            AvroType::Enum(_, symbols) => {
                let symbol = self.choose(&symbols.names, "symbol")?;
                self.emit(|json| json.push_json_string(symbol))
            }
            AvroType::Fixed(_, size) => {
                let bytes = self.take(*size)?;
                self.emit(|json| push_json_bytes(json, bytes))
            }
            AvroType::Array(items) => self.collection(*items, false, depth),
            AvroType::Map(values) => self.collection(*values, true, depth),
            AvroType::Union(branches) => {
                let branch = *self.choose(branches, "branch")?;
                let is_null = |id: &AvroTypeId| {
                    matches!(schema.types[*id], AvroType::Primitive(AvroPrimitive::Null))
                };
                if is_null(&branch) {
                    return self.primitive(AvroPrimitive::Null);
                }
                if self.is_for_display && branches.iter().filter(|id| !is_null(id)).nth(1).is_none()
                {
                    return self.value(branch, depth + 1);
                }
                self.emit(|json| json.push(b"{"))?;
                self.emit(|json| json.push_json_name(schema.name_of(branch)))?;
                self.value(branch, depth + 1)?;
                self.emit(|json| json.push(b"}"))
            }
        }
    }

    fn primitive(&mut self, primitive: AvroPrimitive) -> Result<()> {
        match primitive {
            AvroPrimitive::Null => self.emit(|json| json.push(b"null")),
            AvroPrimitive::Boolean => match self.array()? {
                [byte @ (0 | 1)] => self.emit(|json| json.push_text(byte == 1)),
                _ => Err(Error::invalid("a boolean must be 0 or 1")),
            },
            AvroPrimitive::Int => {
                let number = i32::try_from(self.long()?);
                let number = number.map_err(|_large| Error::invalid("an int exceeds 32 bits"))?;
                self.emit(|json| json.push_text(number))
            }
            AvroPrimitive::Long => {
                let number = self.long()?;
                self.emit(|json| json.push_text(number))
            }
            AvroPrimitive::Float => {
                let number = f32::from_le_bytes(self.array()?);
                self.emit(|json| json.push_json_float(number))
            }
            AvroPrimitive::Double => {
                let number = f64::from_le_bytes(self.array()?);
                self.emit(|json| json.push_json_double(number))
            }
            AvroPrimitive::Bytes => {
                let bytes = self.bytes()?;
                self.emit(|json| push_json_bytes(json, bytes))
            }
            AvroPrimitive::String => {
                let text = self.text()?;
                self.emit(|json| json.push_json_string(text))
            }
        }
    }

    /// Arrays and maps come in blocks, each with a count; a negative count is followed by the block's size.
    fn collection(&mut self, of: AvroTypeId, is_map: bool, depth: usize) -> Result<()> {
        self.emit(|json| json.push(if is_map { b"{" } else { b"[" }))?;
        let mut total = 0;
        loop {
            let count = self.long()?;
            match count {
                0 => return self.emit(|json| json.push(if is_map { b"}" } else { b"]" })),
                ..0 => drop(self.long()?),
                _ => {}
            }
            total += count.unsigned_abs();
            if total > ITEMS_MAX {
                return Err(Error::invalid(format_args!(
                    "it has more than {ITEMS_MAX} items"
                )));
            }
            for _ in 0..count.unsigned_abs() {
                let before = self.rest.len();
                if is_map {
                    let key = self.text()?;
                    self.emit(|json| json.push_json_name(key))?;
                } else {
                    self.emit(BoundedOutput::push_json_separator)?;
                }
                self.value(of, depth + 1)?;
                // An item without bytes, such as null, is followed by identical items that need no check.
                if self.rest.len() == before && self.json.is_none() {
                    break;
                }
            }
        }
    }

    /// Writes to the JSON text, if there is one, and pays for the bytes.
    fn emit(&mut self, write: impl FnOnce(&mut BoundedOutput<'a>) -> Result<()>) -> Result<()> {
        let Some(json) = &mut self.json else {
            return Ok(());
        };
        let before = json.len();
        write(json)?;
        self.budget.spend((json.len() - before) / 4 + 1)
    }

    fn choose<'c, T>(&mut self, choices: &'c [T], what: &str) -> Result<&'c T> {
        let index = self.long()?;
        let position = usize::try_from(index).ok();
        let chosen = position.and_then(|position| choices.get(position));
        chosen.ok_or_else(|| Error::invalid(format_args!("there is no {what} {index}")))
    }

    fn text(&mut self) -> Result<&'a str> {
        let bytes = self.bytes()?;
        self.budget.spend(bytes.len() / 256)?;
        str::from_utf8(bytes).map_err(|_other| Error::invalid("a string is not valid UTF-8"))
    }

    fn bytes(&mut self) -> Result<&'a [u8]> {
        let length = usize::try_from(self.long()?);
        self.take(length.map_err(|_negative| Error::invalid("a length is negative"))?)
    }

    fn long(&mut self) -> Result<i64> {
        let has_room = self.rest.len() >= 10;
        read_long(&mut self.rest).ok_or_else(|| {
            if has_room {
                Error::invalid("a number has more than 64 bits")
            } else {
                ends_early()
            }
        })
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        self.take(N)?.try_into().map_err(Error::invalid)
    }

    fn take(&mut self, count: usize) -> Result<&'a [u8]> {
        self.rest.split_off(..count).ok_or_else(ends_early)
    }
}

/// Avro writes each byte as the character with that code point.
fn push_json_bytes(json: &mut BoundedOutput<'_>, bytes: &[u8]) -> Result<()> {
    json.take_memory(2 * bytes.len())?;
    let mut text = String::with_capacity(2 * bytes.len());
    text.extend(bytes.iter().copied().map(char::from));
    json.push_json_string(&text)?;
    json.release_memory(2 * bytes.len());
    Ok(())
}

fn ends_early() -> Error {
    Error::invalid("the record ends early")
}
