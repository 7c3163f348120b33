//! A JSON text with an index of its values.
//!
//! The index takes 12 bytes for each value, where a `serde_json::Value` takes 72 and more. Numbers keep
//! their text, so each is converted once, to the type that the schema gives it. `serde_json` checks the syntax.

use std::cmp::Ordering;
use std::ops::Range;

use serde_json::value::RawValue;

use crate::{Error, Result};

/// The limit of `serde_json`, which applies to schemas and thus to their defaults and constants.
const DEPTH_MAX: usize = 128;

/// A parsed JSON text.
#[derive(Debug)]
pub(crate) struct JsonDocument<'t> {
    text: &'t str,
    /// In the order of the text. A member of an object is its name followed by its value.
    tokens: Vec<Token>,
    /// The strings that contain escape sequences, decoded.
    unescaped: String,
    /// For each object, its number of members, followed by the tokens of their names in alphabetical order.
    members: Vec<u32>,
}

/// `end` of an array or an object is the index of the first token after its contents.
#[derive(Clone, Copy, Debug)]
enum Token {
    Null,
    Bool(bool),
    Number { start: u32, end: u32 },
    String { start: u32, end: u32 },
    Unescaped { start: u32, end: u32 },
    Array { length: u32, end: u32 },
    Object { members: u32, end: u32 },
}

/// A value in a [`JsonDocument`].
#[derive(Clone, Copy, Debug)]
pub(crate) enum JsonValue<'d> {
    Null,
    Bool(bool),
    Number(&'d str),
    String(&'d str),
    Array(JsonArray<'d>),
    Object(JsonObject<'d>),
}

/// An array in a [`JsonDocument`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct JsonArray<'d> {
    document: &'d JsonDocument<'d>,
    first: u32,
    length: u32,
}

/// An object in a [`JsonDocument`]. A name may occur more than once.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JsonObject<'d> {
    document: &'d JsonDocument<'d>,
    first: u32,
    members: u32,
}

impl<'t> JsonDocument<'t> {
    pub(crate) fn parse(text: &'t str) -> Result<Self> {
        serde_json::from_str::<&RawValue>(text).map_err(Error::not_json)?;
        u32::try_from(text.len()).map_err(Error::not_json)?;
        // Each token but the first follows one of these marks. With exact capacities, no buffer has to grow.
        let count = |marks: &[u8]| text.bytes().filter(|byte| marks.contains(byte)).count();
        let mut document = Self {
            text,
            tokens: Vec::with_capacity(count(b",:[{").min(text.len() / 2) + 1),
            unescaped: String::new(),
            members: Vec::with_capacity(count(b":{").min(text.len() / 2)),
        };
        document.index_value(&mut 0, 1)?;
        Ok(document)
    }

    pub(crate) fn root(&self) -> JsonValue<'_> {
        self.value(0)
    }

    /// The memory that the index takes.
    pub(crate) const fn size_bytes(&self) -> usize {
        self.tokens.capacity() * size_of::<Token>()
            + self.members.capacity() * size_of::<u32>()
            + self.unescaped.capacity()
    }

    /// Adds the tokens of the value at `position`, and moves past it. The text is known to be valid JSON.
    fn index_value(&mut self, position: &mut usize, depth: usize) -> Result<()> {
        let first = self.skip_separators(position);
        let (start, rest) = (*position, &self.text.as_bytes()[*position..]);
        let (token, length) = match first {
            b'[' | b'{' => return self.index_container(position, depth),
            b'"' => self.index_string(start)?,
            b'n' => (Token::Null, 4),
            b't' => (Token::Bool(true), 4),
            b'f' => (Token::Bool(false), 5),
            _ => {
                let is_part =
                    |byte: &&u8| matches!(byte, b'0'..=b'9' | b'+' | b'-' | b'.' | b'e' | b'E');
                let length = rest.iter().take_while(is_part).count();
                let (start, end) = (narrow(start), narrow(start + length));
                (Token::Number { start, end }, length)
            }
        };
        self.tokens.push(token);
        *position += length;
        Ok(())
    }

    /// Returns the token of the string at `start`, and its length in the text.
    fn index_string(&mut self, start: usize) -> Result<(Token, usize)> {
        let (bytes, mut end, mut is_escaped) = (self.text.as_bytes(), start + 1, false);
        while bytes[end] != b'"' {
            is_escaped |= bytes[end] == b'\\';
            end += if bytes[end] == b'\\' { 2 } else { 1 };
        }
        let length = end + 1 - start;
        if !is_escaped {
            let (start, end) = (narrow(start + 1), narrow(end));
            return Ok((Token::String { start, end }, length));
        }
        let decoded = serde_json::from_str::<String>(&self.text[start..=end]);
        let start = narrow(self.unescaped.len());
        self.unescaped += &decoded.map_err(Error::not_json)?;
        let end = narrow(self.unescaped.len());
        Ok((Token::Unescaped { start, end }, length))
    }

    fn index_container(&mut self, position: &mut usize, depth: usize) -> Result<()> {
        if depth >= DEPTH_MAX {
            return Err(Error::too_deep());
        }
        let is_array = self.text.as_bytes()[*position] == b'[';
        let (own, mut length) = (self.tokens.len(), 0);
        self.tokens.push(Token::Null);
        *position += 1;
        while !matches!(self.skip_separators(position), b']' | b'}') {
            self.index_value(position, depth + 1)?;
            length += 1;
        }
        *position += 1;
        let end = narrow(self.tokens.len());
        self.tokens[own] = if is_array {
            Token::Array { length, end }
        } else {
            let members = self.index_members(narrow(own + 1), length / 2);
            Token::Object { members, end }
        };
        Ok(())
    }

    fn index_members(&mut self, first: u32, count: u32) -> u32 {
        let mut members = std::mem::take(&mut self.members);
        let start = members.len();
        members.push(count);
        members.extend(self.siblings(first, 2 * count).step_by(2));
        members[start + 1..].sort_unstable_by_key(|name| (self.string(*name), *name));
        self.members = members;
        narrow(start)
    }

    /// Moves to the next value or closing bracket, and returns its first byte.
    fn skip_separators(&self, position: &mut usize) -> u8 {
        loop {
            match self.text.as_bytes()[*position] {
                b' ' | b'\t' | b'\n' | b'\r' | b',' | b':' => *position += 1,
                byte => return byte,
            }
        }
    }

    /// The indexes of `count` consecutive tokens of one level.
    fn siblings(&self, first: u32, count: u32) -> impl ExactSizeIterator<Item = u32> + '_ {
        let mut next = first;
        (0..count).map(move |_| {
            let current = next;
            next = match self.tokens[current as usize] {
                Token::Array { end, .. } | Token::Object { end, .. } => end,
                _ => current + 1,
            };
            current
        })
    }

    fn value(&self, index: u32) -> JsonValue<'_> {
        let (document, first) = (self, index + 1);
        match self.tokens[index as usize] {
            Token::Null => JsonValue::Null,
            Token::Bool(value) => JsonValue::Bool(value),
            Token::Number { start, end } => JsonValue::Number(&self.text[range(start, end)]),
            Token::String { .. } | Token::Unescaped { .. } => JsonValue::String(self.string(index)),
            Token::Array { length, .. } => JsonValue::Array(JsonArray {
                document,
                first,
                length,
            }),
            Token::Object { members, .. } => JsonValue::Object(JsonObject {
                document,
                first,
                members,
            }),
        }
    }

    fn string(&self, index: u32) -> &str {
        match self.tokens[index as usize] {
            Token::String { start, end } => &self.text[range(start, end)],
            Token::Unescaped { start, end } => &self.unescaped[range(start, end)],
            _ => "",
        }
    }
}

impl<'d> JsonValue<'d> {
    pub(crate) const fn as_str(self) -> Option<&'d str> {
        match self {
            Self::String(text) => Some(text),
            _ => None,
        }
    }
}

impl<'d> JsonArray<'d> {
    pub(crate) const fn len(self) -> usize {
        self.length as usize
    }

    pub(crate) fn items(self) -> impl ExactSizeIterator<Item = JsonValue<'d>> {
        let indexes = self.document.siblings(self.first, self.length);
        indexes.map(move |index| self.document.value(index))
    }
}

impl<'d> JsonObject<'d> {
    pub(crate) fn len(self) -> usize {
        self.names().len()
    }

    /// In the order of the text.
    pub(crate) fn members(self) -> impl ExactSizeIterator<Item = (&'d str, JsonValue<'d>)> {
        let indexes = self.document.siblings(self.first, 2 * narrow(self.len()));
        indexes.step_by(2).map(move |name| self.member(name))
    }

    pub(crate) fn sorted_members(self) -> impl Iterator<Item = (&'d str, JsonValue<'d>)> {
        self.names().iter().map(move |name| self.member(*name))
    }

    /// Each further occurrence of a name.
    pub(crate) fn repeated_names(self) -> impl Iterator<Item = &'d str> {
        self.names().windows(2).filter_map(move |pair| {
            let name = self.document.string(pair[0]);
            (name == self.document.string(pair[1])).then_some(name)
        })
    }

    /// The last value with this name.
    pub(crate) fn get(self, name: &str) -> Option<JsonValue<'d>> {
        let names = self.names();
        let after = names
            .partition_point(|index| self.document.string(*index).cmp(name) != Ordering::Greater);
        let (found, value) = self.member(*names[..after].last()?);
        (found == name).then_some(value)
    }

    fn member(self, name: u32) -> (&'d str, JsonValue<'d>) {
        (self.document.string(name), self.document.value(name + 1))
    }

    fn names(self) -> &'d [u32] {
        let own = &self.document.members[self.members as usize..];
        &own[1..=own[0] as usize]
    }
}

/// For positions and counts in a text whose length fits.
fn narrow(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

const fn range(start: u32, end: u32) -> Range<usize> {
    start as usize..end as usize
}
