//! Converts a message to Protobuf's JSON mapping. Fields without presence are written even if they have their default.
//!
//! The text is written directly from the bytes: prost-reflect's `DynamicMessage` can take a hundred times their size.

use base64::display::Base64Display;
use base64::engine::general_purpose::STANDARD;
use prost_reflect::prost::Message as _;
use prost_reflect::prost::encoding::{WireType, decode_varint};
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, MessageDescriptor};

use super::field::{
    DEPTH_MAX, JsonMapping, LIBRARY_FACTOR, MessageField, held_type, is_null_value, is_packed_run,
    read_field, read_key, read_value,
};
use crate::memory::BoundedOutput;
use crate::wire::from_zigzag;
use crate::{Error, Result, WorkBudget};

pub(super) fn to_json(
    of: &MessageDescriptor,
    record: &[u8],
    json: &mut Vec<u8>,
    budget: &mut WorkBudget,
) -> Result<()> {
    let whole = Occurrence {
        number: 0,
        wire: WireType::LengthDelimited,
        start: 0,
        end: u32::try_from(record.len()).map_err(Error::invalid)?,
    };
    let mut printer = Printer {
        record,
        json: BoundedOutput::for_decoding(json, record.len()),
        budget,
    };
    printer.message(of, &[whole], 0)?;
    printer.budget.spend(printer.json.len() / 4)
}

/// One value of a field, by its place in the record. A field may occur many times: a list has all values, a scalar has
/// the last, and a message is the merger of all.
#[derive(Clone, Copy, Debug)]
struct Occurrence {
    number: u32,
    wire: WireType,
    start: u32,
    end: u32,
}

struct Printer<'a> {
    record: &'a [u8],
    json: BoundedOutput<'a>,
    budget: &'a mut WorkBudget,
}

impl<'a> Printer<'a> {
    fn message(
        &mut self,
        of: &MessageDescriptor,
        parts: &[Occurrence],
        depth: usize,
    ) -> Result<()> {
        let mapping = JsonMapping::of(of);
        if mapping == JsonMapping::Text {
            return self.text_message(of, parts);
        }
        self.with_fields(parts, depth, |this, all| match mapping {
            JsonMapping::FirstField => {
                this.field(&MessageField::expected(of, 1)?, numbered(all, 1), depth)
            }
            JsonMapping::Value => this.dynamic_value(of, all, depth),
            JsonMapping::Any => this.any(of, all, depth),
            _ => {
                this.json.push(b"{")?;
                this.members(of, all, depth)?;
                this.json.push(b"}")
            }
        })
    }

    /// Calls `print` with the occurrences of all fields in these parts of one message, by number and then by place.
    fn with_fields(
        &mut self,
        parts: &[Occurrence],
        depth: usize,
        print: impl FnOnce(&mut Self, &[Occurrence]) -> Result<()>,
    ) -> Result<()> {
        if depth > DEPTH_MAX {
            return Err(Error::too_deep());
        }
        let mut count = 0;
        self.scan(parts, depth, |_| count += 1)?;
        self.json.take_memory(count * size_of::<Occurrence>())?;
        let mut all = Vec::with_capacity(count);
        self.scan(parts, depth, |occurrence| all.push(occurrence))?;
        all.sort_unstable_by_key(|occurrence| (occurrence.number, occurrence.start));
        print(self, &all)?;
        self.json.release_memory(count * size_of::<Occurrence>());
        Ok(())
    }

    fn scan(
        &mut self,
        parts: &[Occurrence],
        depth: usize,
        mut on_field: impl FnMut(Occurrence),
    ) -> Result<()> {
        for part in parts {
            let mut rest = self.bytes(part);
            while !rest.is_empty() {
                self.budget.spend(1)?;
                let (number, wire) = read_key(&mut rest)?;
                let value = read_field((number, wire), &mut rest, depth + 1, self.budget)?;
                let start = value.as_ptr().addr() - self.record.as_ptr().addr();
                on_field(Occurrence {
                    number,
                    wire,
                    start: u32::try_from(start).map_err(Error::invalid)?,
                    end: u32::try_from(start + value.len()).map_err(Error::invalid)?,
                });
            }
        }
        Ok(())
    }

    fn members(&mut self, of: &MessageDescriptor, all: &[Occurrence], depth: usize) -> Result<()> {
        self.budget
            .spend(of.fields().len() + of.extensions().len())?;
        for field in of.fields() {
            let own = self.effective(&field, all)?;
            if !own.is_empty() || !field.supports_presence() {
                self.member(&MessageField::Declared(field), own, depth)?;
            }
        }
        for extension in of.extensions() {
            let own = numbered(all, extension.number());
            if !own.is_empty() {
                self.member(&MessageField::Extension(extension), own, depth)?;
            }
        }
        Ok(())
    }

    /// The occurrences of a field that no other field of its `oneof` has cleared.
    fn effective<'o>(
        &mut self,
        field: &FieldDescriptor,
        all: &'o [Occurrence],
    ) -> Result<&'o [Occurrence]> {
        let own = numbered(all, field.number());
        let Some(oneof) = field.containing_oneof().filter(|_| !own.is_empty()) else {
            return Ok(own);
        };
        self.budget.spend(oneof.fields().len())?;
        let others = oneof
            .fields()
            .filter(|other| other.number() != field.number());
        let lasts = others.filter_map(|other| numbered(all, other.number()).last());
        let cleared_at = lasts.map(|last| last.start).max();
        Ok(&own[own.partition_point(|occurrence| Some(occurrence.start) < cleared_at)..])
    }

    fn member(&mut self, field: &MessageField, own: &[Occurrence], depth: usize) -> Result<()> {
        self.json.push_json_name(field.json_name())?;
        let printed = self.field(field, own, depth);
        printed.map_err(|error| error.within(field.name()))
    }

    fn field(&mut self, field: &MessageField, own: &[Occurrence], depth: usize) -> Result<()> {
        self.budget.spend(2 + own.len())?;
        let kind = field.kind();
        for occurrence in own {
            is_packed_run(field, &kind, occurrence.wire)?;
        }
        match &kind {
            Kind::Message(entry) if field.is_map() => self.map(entry, own, depth),
            _ if field.is_list() => self.list(field, &kind, own, depth),
            Kind::Message(message) => self.message(message, own, depth + 1),
            _ => self.scalar(&kind, own.last().map(|last| self.bytes(last))),
        }
    }

    fn list(
        &mut self,
        field: &MessageField,
        kind: &Kind,
        own: &[Occurrence],
        depth: usize,
    ) -> Result<()> {
        self.json.push(b"[")?;
        for occurrence in own {
            let mut bytes = self.bytes(occurrence);
            if is_packed_run(field, kind, occurrence.wire)? {
                while !bytes.is_empty() {
                    self.json.push_json_separator()?;
                    self.scalar(kind, Some(read_value(kind.wire_type(), &mut bytes)?))?;
                }
                continue;
            }
            self.json.push_json_separator()?;
            match kind {
                Kind::Message(message) => self.message(message, &[*occurrence], depth + 1)?,
                _ => self.scalar(kind, Some(bytes))?,
            }
        }
        self.json.push(b"]")
    }

    fn map(&mut self, entry: &MessageDescriptor, own: &[Occurrence], depth: usize) -> Result<()> {
        let key = MessageField::expected(entry, 1)?;
        let value = MessageField::expected(entry, 2)?;
        self.json.push(b"{")?;
        for occurrence in own {
            self.with_fields(&[*occurrence], depth + 1, |this, all| {
                this.json.push_json_separator()?;
                let start = this.json.len();
                this.field(&key, numbered(all, 1), depth + 1)?;
                if this.json.as_slice()[start] != b'"' {
                    this.json.insert(start, b"\"")?;
                    this.json.push(b"\"")?;
                }
                this.json.push(b":")?;
                this.field(&value, numbered(all, 2), depth + 1)
            })?;
        }
        self.json.push(b"}")
    }

    /// Writes the default for `None`. 64-bit integers are strings, because JavaScript would round them.
    #[expect(
        clippy::cast_possible_truncation,
        reason = "Protobuf defines a 32-bit field as the low bits of its varint"
    )]
    fn scalar(&mut self, kind: &Kind, value: Option<&[u8]>) -> Result<()> {
        self.budget.spend(1)?;
        let mut bytes = value.unwrap_or_default();
        let bits = match kind.wire_type() {
            WireType::Varint if value.is_some() => {
                decode_varint(&mut bytes).map_err(Error::invalid)?
            }
            WireType::LengthDelimited => 0,
            _ => (bytes.iter().rev()).fold(0, |bits, byte| bits << 8 | u64::from(*byte)),
        };
        let (json, low) = (&mut self.json, bits as u32);
        match kind {
            Kind::Double => json.push_json_double(f64::from_bits(bits)),
            Kind::Float => json.push_json_float(f32::from_bits(low)),
            Kind::Int32 | Kind::Sfixed32 => json.push_text(low.cast_signed()),
            Kind::Uint32 | Kind::Fixed32 => json.push_text(low),
            Kind::Sint32 => json.push_text(from_zigzag(low.into())),
            Kind::Int64 | Kind::Sfixed64 => {
                json.push_text(format_args!("\"{}\"", bits.cast_signed()))
            }
            Kind::Uint64 | Kind::Fixed64 => json.push_text(format_args!("\"{bits}\"")),
            Kind::Sint64 => json.push_text(format_args!("\"{}\"", from_zigzag(bits))),
            Kind::Bool => json.push_text(bits != 0),
            Kind::String => json.push_json_string(utf8(bytes)?),
            Kind::Bytes => {
                json.push_text(format_args!("\"{}\"", Base64Display::new(bytes, &STANDARD)))
            }
            Kind::Enum(_) if is_null_value(kind) => json.push(b"null"),
            Kind::Enum(symbols) => {
                let default = || Some(symbols.default_value());
                match value.map_or_else(default, |_| symbols.get_value(low.cast_signed())) {
                    Some(symbol) => json.push_json_string(symbol.name()),
                    None => json.push_text(low.cast_signed()),
                }
            }
            Kind::Message(_) => Err(Error::invalid("it has the wrong type")),
        }
    }

    fn dynamic_value(
        &mut self,
        of: &MessageDescriptor,
        all: &[Occurrence],
        depth: usize,
    ) -> Result<()> {
        self.budget.spend(of.fields().len())?;
        for field in of.fields() {
            let own = self.effective(&field, all)?;
            if own.is_empty() {
                continue;
            }
            let (start, is_number) = (self.json.len(), field.kind() == Kind::Double);
            self.field(&MessageField::Declared(field), own, depth)?;
            if is_number && self.json.as_slice()[start] == b'"' {
                let reason = "a google.protobuf.Value that is NaN or infinite has no JSON form";
                return Err(Error::invalid(reason));
            }
            return Ok(());
        }
        self.json.push(b"null")
    }

    fn any(&mut self, of: &MessageDescriptor, all: &[Occurrence], depth: usize) -> Result<()> {
        let url = numbered(all, 1).last().map(|last| self.bytes(last));
        let url = utf8(url.unwrap_or_default())?;
        let content = numbered(all, 2);
        let content = &content[content.len().saturating_sub(1)..];
        if url.is_empty() && content.is_empty() {
            return self.json.push(b"{}");
        }
        let held = held_type(of, url)?;
        self.json.push(b"{\"@type\":")?;
        self.json.push_json_string(url)?;
        if JsonMapping::of(&held) == JsonMapping::Fields {
            self.with_fields(content, depth + 1, |this, all| {
                this.members(&held, all, depth + 1)
            })?;
        } else {
            self.json.push_json_name("value")?;
            self.message(&held, content, depth + 1)?;
        }
        self.json.push(b"}")
    }

    fn text_message(&mut self, of: &MessageDescriptor, parts: &[Occurrence]) -> Result<()> {
        let size_bytes: usize = parts.iter().map(|part| self.bytes(part).len()).sum();
        self.budget.spend(16 + 4 * size_bytes)?;
        self.json.take_memory(LIBRARY_FACTOR * size_bytes)?;
        let mut message = DynamicMessage::new(of.clone());
        for part in parts {
            message.merge(self.bytes(part)).map_err(Error::invalid)?;
        }
        let text = serde_json::to_vec(&message).map_err(Error::invalid)?;
        drop(message);
        self.json.release_memory(LIBRARY_FACTOR * size_bytes);
        self.json.push(&text)
    }

    fn bytes(&self, occurrence: &Occurrence) -> &'a [u8] {
        &self.record[occurrence.start as usize..occurrence.end as usize]
    }
}

fn numbered(all: &[Occurrence], number: u32) -> &[Occurrence] {
    let start = all.partition_point(|occurrence| occurrence.number < number);
    &all[start..all.partition_point(|occurrence| occurrence.number <= number)]
}

fn utf8(bytes: &[u8]) -> Result<&str> {
    str::from_utf8(bytes).map_err(|_other| Error::invalid("it is not valid UTF-8"))
}
