//! A compiled .proto file, and the messages that it describes.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost_reflect::prost::Message as _;
use prost_reflect::{DynamicMessage, FileDescriptor, MessageDescriptor, SerializeOptions};
use serde_json::Value;

use super::imports::{Imports, OWN_NAME};
use super::print::print;
use super::walk::Walk;
use crate::wire::{Payload, read_long};
use crate::{Budget, Dependency, Error, Result};

#[derive(Debug)]
pub(crate) struct Schema {
    pub(crate) file: FileDescriptor,
}

impl Schema {
    pub(crate) fn parse(text: &str, dependencies: &[Dependency]) -> Result<Self> {
        let compile = |text: &str| {
            let mut compiler =
                protox::Compiler::with_file_resolver(Imports::new(text, dependencies));
            // Only this form of the error has the line and the column.
            let opened = compiler.open_file(OWN_NAME);
            opened.map_err(|error| Error::invalid(format_args!("{error:?}")))?;
            let file = compiler.descriptor_pool().get_file_by_name(OWN_NAME);
            file.ok_or_else(|| Error::invalid("it has no file"))
        };
        // The printed text is what a registry stores, so that has to compile. A descriptor may say what no text can.
        let file = compile(&print(&compile(text)?, false))?;
        Ok(Self { file })
    }

    pub(crate) fn canonical(&self, is_normalised: bool) -> String {
        print(&self.file, is_normalised)
    }

    pub(crate) fn serialized(&self) -> String {
        STANDARD.encode(self.file.encode_to_vec())
    }

    pub(crate) fn message_name(&self, payload: Payload<'_>) -> Option<String> {
        let message = self.message(payload).map(|(message, _)| message);
        let message = message.or_else(|| self.file.messages().next())?;
        Some(message.full_name().to_owned())
    }

    pub(crate) fn check(&self, payload: Payload<'_>, budget: &mut Budget) -> Result<()> {
        self.walk(payload, false, budget).map(drop)
    }

    fn walk<'p>(
        &self,
        payload: Payload<'p>,
        is_for_json: bool,
        budget: &mut Budget,
    ) -> Result<(MessageDescriptor, &'p [u8])> {
        let no_message = || Error::invalid("its message indexes name no message of the schema");
        let (message, bytes) = self.message(payload).ok_or_else(no_message)?;
        Walk {
            budget,
            is_for_json,
        }
        .message(&message, &mut &bytes[..], None, 0)?;
        Ok((message, bytes))
    }

    pub(crate) fn decode(&self, payload: Payload<'_>, budget: &mut Budget) -> Result<Value> {
        let options = SerializeOptions::new().skip_default_fields(false);
        let (message, bytes) = self.walk(payload, true, budget)?;
        let message = DynamicMessage::decode(message, bytes).map_err(Error::invalid)?;
        let json = message.serialize_with_options(serde_json::value::Serializer, &options);
        json.map_err(Error::invalid)
    }

    pub(crate) fn encode(&self, value: &Value, out: &mut Vec<u8>) -> Result<()> {
        let first = self.file.messages().next();
        let first = first.ok_or_else(|| Error::invalid("the schema has no message"))?;
        let message = DynamicMessage::deserialize(first, value).map_err(Error::invalid)?;
        out.push(0);
        message.encode(out).map_err(Error::invalid)
    }

    /// The message that the indexes lead to, and its bytes. They are a count and a place on each level of nesting; the
    /// count 0 stands for the first message.
    fn message<'p>(&self, payload: Payload<'p>) -> Option<(MessageDescriptor, &'p [u8])> {
        let mut rest = payload.indexes.unwrap_or(payload.bytes);
        let mut next = || usize::try_from(read_long(&mut rest)?).ok();
        let count = next()?;
        let mut message = self
            .file
            .messages()
            .nth(if count == 0 { 0 } else { next()? })?;
        for _ in 1..count {
            let inner = message.child_messages().nth(next()?)?;
            message = inner;
        }
        Some((message, payload.indexes.map_or(rest, |_| payload.bytes)))
    }
}
