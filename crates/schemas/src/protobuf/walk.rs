//! Checks the bytes of a message without building it. Fields that the schema lacks pass, as in every reader.

use prost_reflect::prost::encoding::{WireType, decode_key, decode_varint};
use prost_reflect::prost_types::field_descriptor_proto::Label;
use prost_reflect::{Cardinality, FieldDescriptor, Kind, MessageDescriptor};

use crate::{Budget, Error, Result};

/// Below the limit of the library that builds messages.
const DEPTH_MAX: usize = 90;

pub(super) struct Walk<'b> {
    pub(super) budget: &'b mut Budget,
    /// The message is going to become JSON: that is paid for in advance, and what an `Any` holds is looked at, too.
    pub(super) is_for_json: bool,
}

impl Walk<'_> {
    /// Reads to the end of the bytes, or to that of the group with this number.
    pub(super) fn message(
        &mut self,
        of: &MessageDescriptor,
        rest: &mut &[u8],
        group: Option<u32>,
        depth: usize,
    ) -> Result<()> {
        if depth > DEPTH_MAX {
            return Err(Error::too_deep());
        }
        let (mut required, mut type_url, mut held) = (Vec::new(), &[][..], Vec::new());
        while group.is_some() || !rest.is_empty() {
            self.budget.spend(2)?;
            let (number, wire) = decode_key(rest).map_err(Error::invalid)?;
            if wire == WireType::EndGroup && group == Some(number) {
                break;
            }
            let Some(field) = of.get_field(number) else {
                self.budget.spend(if self.is_for_json {
                    of.extensions().len()
                } else {
                    0
                })?;
                take(wire, rest)?;
                continue;
            };
            let bytes = self
                .field(&field, wire, rest, depth)
                .map_err(|it| it.within(field.name()))?;
            required.extend((field.cardinality() == Cardinality::Required).then_some(number));
            match number {
                _ if !self.is_for_json || of.full_name() != "google.protobuf.Any" => {}
                1 => type_url = bytes,
                _ => held.push(bytes),
            }
        }
        let name = str::from_utf8(type_url)
            .ok()
            .and_then(|it| it.rsplit('/').next());
        if let Some(inner) = name.and_then(|it| of.parent_pool().get_message_by_name(it)) {
            held.into_iter()
                .try_for_each(|mut it| self.message(&inner, &mut it, None, depth + 1))?;
        }
        self.whole(of, required)
    }

    fn whole(&mut self, of: &MessageDescriptor, mut required: Vec<u32>) -> Result<()> {
        let fields = &of.descriptor_proto().field;
        self.budget.spend(match self.is_for_json {
            true => fields
                .iter()
                .map(|it| 16 + (it.json_name().len() + it.default_value().len()) / 4)
                .sum(),
            false => fields.len() / 8,
        })?;
        required.sort_unstable();
        let is_missing = |number: i32| required.binary_search(&number.cast_unsigned()).is_err();
        let mut wanted = fields.iter().filter(|it| it.label() == Label::Required);
        match wanted.find(|it| is_missing(it.number())) {
            Some(field) => Err(Error::invalid("it is missing").within(field.name())),
            None => Ok(()),
        }
    }

    /// Returns the bytes of its value.
    fn field<'r>(
        &mut self,
        field: &FieldDescriptor,
        wire: WireType,
        rest: &mut &'r [u8],
        depth: usize,
    ) -> Result<&'r [u8]> {
        let kind = field.kind();
        if self.is_for_json {
            // The library copies the default and clears the rest of a oneof for each occurrence.
            let siblings = field.containing_oneof().map_or(0, |it| it.fields().len());
            self.budget
                .spend(siblings + field.field_descriptor_proto().default_value().len() / 4)?;
        }
        if let (Kind::Message(group), WireType::StartGroup, true) = (&kind, wire, field.is_group())
        {
            return self
                .message(group, rest, Some(field.number()), depth + 1)
                .map(|()| &[][..]);
        }
        let bytes = take(wire, rest)?;
        let mut inner = bytes;
        match kind {
            _ if wire == WireType::LengthDelimited
                && wire != kind.wire_type()
                && field.is_list() =>
            {
                self.budget.spend(bytes.len() / 2)?;
                while !inner.is_empty() {
                    take(kind.wire_type(), &mut inner)?;
                }
            }
            _ if wire != kind.wire_type() || field.is_group() => {
                return Err(Error::invalid("it has another type"));
            }
            Kind::Message(message) => self.message(&message, &mut inner, None, depth + 1)?,
            Kind::String => {
                self.budget.spend(bytes.len() / 256)?;
                str::from_utf8(bytes).map_err(|_other| Error::invalid("it is no UTF-8"))?;
            }
            _ => {}
        }
        Ok(bytes)
    }
}

fn take<'r>(wire: WireType, rest: &mut &'r [u8]) -> Result<&'r [u8]> {
    let length = match wire {
        WireType::Varint => decode_varint(rest).map(|_| 0).map_err(Error::invalid)?,
        WireType::SixtyFourBit => 8,
        WireType::ThirtyTwoBit => 4,
        WireType::LengthDelimited => decode_varint(rest).map_err(Error::invalid)?,
        WireType::StartGroup | WireType::EndGroup => {
            return Err(Error::invalid("the schema has no such group"));
        }
    };
    let bytes = usize::try_from(length)
        .ok()
        .and_then(|it| rest.split_off(..it));
    bytes.ok_or_else(|| Error::invalid("the record ends early"))
}
