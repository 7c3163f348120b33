//! Checks the bytes of a message without building it. Fields that the schema lacks pass, as in every reader.

use prost_reflect::prost::encoding::WireType;
use prost_reflect::prost_types::field_descriptor_proto::Label;
use prost_reflect::{Kind, MessageDescriptor};

use super::field::{DEPTH_MAX, MessageField, is_packed_run, read_field, read_key, read_value};
use crate::{Error, Result, WorkBudget};

pub(super) fn check(
    of: &MessageDescriptor,
    mut bytes: &[u8],
    budget: &mut WorkBudget,
) -> Result<()> {
    Walk { budget }.message(of, &mut bytes, None, 0)
}

struct Walk<'b> {
    budget: &'b mut WorkBudget,
}

impl Walk<'_> {
    /// Reads to the end of the bytes, or to that of the group with this number.
    fn message(
        &mut self,
        of: &MessageDescriptor,
        rest: &mut &[u8],
        group: Option<u32>,
        depth: usize,
    ) -> Result<()> {
        if depth > DEPTH_MAX {
            return Err(Error::too_deep());
        }
        let mut required = Vec::new();
        while group.is_some() || !rest.is_empty() {
            self.budget.spend(2)?;
            let (number, wire) = read_key(rest)?;
            if wire == WireType::EndGroup && group == Some(number) {
                break;
            }
            let Some(field) = MessageField::numbered(of, number, self.budget)? else {
                read_field((number, wire), rest, depth + 1, self.budget)?;
                continue;
            };
            let checked = self.field(&field, wire, rest, depth);
            checked.map_err(|error| error.within(field.name()))?;
            if matches!(field, MessageField::Declared(field) if field.is_required()) {
                required.push(number);
            }
        }
        self.required_fields(of, required)
    }

    fn required_fields(&mut self, of: &MessageDescriptor, mut present: Vec<u32>) -> Result<()> {
        let fields = &of.descriptor_proto().field;
        self.budget.spend(fields.len() / 8)?;
        present.sort_unstable();
        let is_missing = |number: i32| present.binary_search(&number.cast_unsigned()).is_err();
        let mut required = fields
            .iter()
            .filter(|field| field.label() == Label::Required);
        match required.find(|field| is_missing(field.number())) {
            Some(field) => Err(Error::invalid("it is missing").within(field.name())),
            None => Ok(()),
        }
    }

    fn field(
        &mut self,
        field: &MessageField,
        wire: WireType,
        rest: &mut &[u8],
        depth: usize,
    ) -> Result<()> {
        let kind = field.kind();
        let is_run = is_packed_run(field, &kind, wire)?;
        if let (Kind::Message(group), WireType::StartGroup) = (&kind, wire) {
            return self.message(group, rest, Some(field.number()), depth + 1);
        }
        let mut bytes = read_value(wire, rest)?;
        match kind {
            _ if is_run => {
                self.budget.spend(bytes.len() / 2)?;
                while !bytes.is_empty() {
                    read_value(kind.wire_type(), &mut bytes)?;
                }
            }
            Kind::Message(message) => self.message(&message, &mut bytes, None, depth + 1)?,
            Kind::String => {
                self.budget.spend(bytes.len() / 256)?;
                str::from_utf8(bytes).map_err(|_other| Error::invalid("it is not valid UTF-8"))?;
            }
            _ => {}
        }
        Ok(())
    }
}
