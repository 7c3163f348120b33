//! A compiled .proto file, and the messages that it describes.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost_reflect::{FileDescriptor, MessageDescriptor};

use super::compile::DeclaredFile;
use super::from_json::from_json;
use super::print::{PrintStyle, print};
use super::to_json::to_json;
use super::walk;
use crate::wire::{SchemaPayload, read_long};
use crate::{Error, Result, SchemaDependency, WorkBudget};

#[derive(Debug)]
pub(crate) struct ProtobufSchema {
    /// For records and comparisons: the features of editions have been applied to its fields.
    pub(crate) file: FileDescriptor,
    declared: DeclaredFile,
}

impl ProtobufSchema {
    pub(crate) fn parse(text: &str, dependencies: &[SchemaDependency]) -> Result<Self> {
        // The printed text is what a registry stores, so that has to compile. A descriptor may say what no text can.
        let printed = print(
            &DeclaredFile::compile(text, dependencies)?,
            PrintStyle::Exact,
            false,
        );
        let declared = DeclaredFile::compile(&printed, dependencies)?;
        let file = declared.lowered()?;
        Ok(Self { file, declared })
    }

    pub(crate) fn canonical(&self, is_normalised: bool) -> String {
        print(&self.declared, PrintStyle::Exact, is_normalised)
    }

    pub(crate) fn rounded(&self, is_normalised: bool) -> String {
        print(&self.declared, PrintStyle::Compiled, is_normalised)
    }

    pub(crate) fn serialized(&self) -> String {
        STANDARD.encode(self.declared.encode())
    }

    pub(crate) fn message_name(&self, payload: SchemaPayload<'_>) -> Option<String> {
        let message = self.message(payload).map(|(message, _)| message);
        let message = message.or_else(|| self.file.messages().next())?;
        Some(message.full_name().to_owned())
    }

    pub(crate) fn check(&self, payload: SchemaPayload<'_>, budget: &mut WorkBudget) -> Result<()> {
        self.checked(payload, budget).map(drop)
    }

    fn checked<'p>(
        &self,
        payload: SchemaPayload<'p>,
        budget: &mut WorkBudget,
    ) -> Result<(MessageDescriptor, &'p [u8])> {
        let no_message =
            || Error::invalid("its message indexes do not identify a message of the schema");
        let (message, bytes) = self.message(payload).ok_or_else(no_message)?;
        walk::check(&message, bytes, budget)?;
        Ok((message, bytes))
    }

    pub(crate) fn decode(
        &self,
        payload: SchemaPayload<'_>,
        json: &mut Vec<u8>,
        budget: &mut WorkBudget,
    ) -> Result<()> {
        let (message, bytes) = self.checked(payload, budget)?;
        to_json(&message, bytes, json, budget)
    }

    pub(crate) fn encode(
        &self,
        json: &str,
        out: &mut Vec<u8>,
        budget: &mut WorkBudget,
    ) -> Result<()> {
        let first = self.file.messages().next();
        let first = first.ok_or_else(|| Error::invalid("the schema has no message"))?;
        out.push(0);
        let start = out.len();
        from_json(&first, json, out, budget)?;
        // Finds required fields that are missing.
        walk::check(&first, &out[start..], budget)
    }

    /// The message that the indexes lead to, and its bytes. They are a count and a place on each level of nesting; the
    /// count 0 stands for the first message.
    fn message<'p>(&self, payload: SchemaPayload<'p>) -> Option<(MessageDescriptor, &'p [u8])> {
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
