//! Reads an XML record as a stream of events, because a tree takes up to 60 times the size of the text. `xmlparser`
//! finds the tokens; this file checks nesting, namespaces and references.

use std::borrow::Cow;
use std::fmt::Display;

use roxmltree::NS_XML_URI;
use xmlparser::{ElementEnd, Reference, Stream, Token, Tokenizer};

use super::document::{ATTRIBUTES_MAX, DEPTH_MAX};
use crate::{Error, Result, WorkBudget};

const NS_XMLNS_URI: &str = "http://www.w3.org/2000/xmlns/";

/// The next part of an element's content.
#[derive(Debug)]
pub(super) enum XmlEvent<'t> {
    Start(StartTag<'t>),
    Text(Cow<'t, str>),
    End,
}

/// The start of an element. Its namespaces are looked up with [`XmlReader::namespace`] while the element is the innermost
/// open one.
#[derive(Debug)]
pub(super) struct StartTag<'t> {
    pub(super) prefix: &'t str,
    pub(super) local: &'t str,
    /// Without the declarations of namespaces.
    pub(super) attributes: Vec<TagAttribute<'t>>,
}

#[derive(Debug)]
pub(super) struct TagAttribute<'t> {
    pub(super) prefix: &'t str,
    pub(super) local: &'t str,
    pub(super) value: Cow<'t, str>,
}

struct OpenElement<'t> {
    name: (&'t str, &'t str),
    /// The length of [`XmlReader::bindings`] outside of it.
    outer_bindings: usize,
    /// Its attributes and those of the elements around it.
    attribute_count: usize,
}

/// A pull parser that accepts only well-formed XML without a DTD.
pub(super) struct XmlReader<'t> {
    tokens: Tokenizer<'t>,
    open: Vec<OpenElement<'t>>,
    /// Prefixes and their namespaces, innermost last. The default namespace has the empty prefix.
    bindings: Vec<(&'t str, Cow<'t, str>)>,
    /// The last event was the start of `<a/>`.
    is_empty_element: bool,
}

impl<'t> XmlReader<'t> {
    /// Reads up to the start of the root element.
    pub(super) fn open(text: &'t str, budget: &mut WorkBudget) -> Result<(Self, StartTag<'t>)> {
        let mut reader = Self {
            tokens: Tokenizer::from(text),
            open: Vec::new(),
            bindings: vec![("", "".into()), ("xml", NS_XML_URI.into())],
            is_empty_element: false,
        };
        match reader.next(budget)? {
            XmlEvent::Start(root) => Ok((reader, root)),
            _ => Err(malformed("it has no root element")),
        }
    }

    /// Checks what follows the root element. The tokenizer allows only comments and processing instructions there.
    pub(super) fn finish(mut self) -> Result<()> {
        self.tokens
            .try_for_each(|token| checked_token(token).map(drop))
    }

    pub(super) fn next(&mut self, budget: &mut WorkBudget) -> Result<XmlEvent<'t>> {
        if std::mem::take(&mut self.is_empty_element) {
            return Ok(self.close());
        }
        loop {
            budget.spend(1)?;
            return Ok(match self.token()? {
                Token::ElementStart { prefix, local, .. } => {
                    XmlEvent::Start(self.start_tag(prefix.as_str(), local.as_str(), budget)?)
                }
                Token::ElementEnd {
                    end: ElementEnd::Close(prefix, local),
                    ..
                } => {
                    let name = (prefix.as_str(), local.as_str());
                    if self.open.last().is_none_or(|open| open.name != name) {
                        return Err(malformed("an end tag does not match its start tag"));
                    }
                    self.close()
                }
                Token::Text { text } => XmlEvent::Text(unescape(text.as_str(), false)?),
                Token::Cdata { text, .. } => XmlEvent::Text(with_line_feeds(text.as_str())),
                Token::Declaration { .. }
                | Token::Comment { .. }
                | Token::ProcessingInstruction { .. } => continue,
                _ => return Err(malformed("a DTD is not allowed")),
            });
        }
    }

    /// Reads to the end of the innermost open element.
    pub(super) fn skip_content(&mut self, budget: &mut WorkBudget) -> Result<()> {
        let depth = self.open.len();
        while self.open.len() >= depth {
            self.next(budget)?;
        }
        Ok(())
    }

    /// The namespace of a prefix, or the default namespace for the empty prefix. No namespace is the empty string.
    pub(super) fn namespace(&self, prefix: &str) -> Result<&str> {
        let binding = self.bindings.iter().rfind(|(known, _)| *known == prefix);
        let undeclared = || malformed("a prefix is not declared").within(prefix);
        binding.map(|(_, space)| &**space).ok_or_else(undeclared)
    }

    /// The default namespace does not apply to attributes.
    pub(super) fn attribute_namespace(&self, attribute: &TagAttribute<'_>) -> Result<&str> {
        match attribute.prefix {
            "" => Ok(""),
            prefix => self.namespace(prefix),
        }
    }

    fn start_tag(
        &mut self,
        prefix: &'t str,
        local: &'t str,
        budget: &mut WorkBudget,
    ) -> Result<StartTag<'t>> {
        let (outer_bindings, mut attributes) = (self.bindings.len(), Vec::new());
        let mut attribute_count = self.open.last().map_or(0, |open| open.attribute_count);
        loop {
            match self.token()? {
                Token::Attribute { .. } if attribute_count == ATTRIBUTES_MAX => {
                    return Err(Error::invalid("an element has too many attributes"));
                }
                Token::Attribute {
                    prefix,
                    local,
                    value,
                    ..
                } => {
                    attribute_count += 1;
                    let value = unescape(value.as_str(), true)?;
                    match (prefix.as_str(), local.as_str()) {
                        ("", "xmlns") => self.bind("", value, outer_bindings)?,
                        ("xmlns", bound) => self.bind(bound, value, outer_bindings)?,
                        (prefix, local) => attributes.push(TagAttribute {
                            prefix,
                            local,
                            value,
                        }),
                    }
                }
                token => {
                    self.is_empty_element = matches!(
                        token,
                        Token::ElementEnd {
                            end: ElementEnd::Empty,
                            ..
                        }
                    );
                    break;
                }
            }
        }
        budget.spend((attributes.len() + 1) * (attribute_count / 8 + 1))?;
        if !self.is_empty_element && self.open.len() == DEPTH_MAX {
            return Err(Error::too_deep());
        }
        self.open.push(OpenElement {
            name: (prefix, local),
            outer_bindings,
            attribute_count,
        });
        self.namespace(prefix)?;
        self.check_distinct(&attributes, budget)?;
        Ok(StartTag {
            prefix,
            local,
            attributes,
        })
    }

    fn check_distinct(
        &self,
        attributes: &[TagAttribute<'_>],
        budget: &mut WorkBudget,
    ) -> Result<()> {
        for (index, attribute) in attributes.iter().enumerate() {
            let space = self.attribute_namespace(attribute)?;
            for earlier in attributes[..index]
                .iter()
                .filter(|earlier| earlier.local == attribute.local)
            {
                budget.spend(self.bindings.len() / 8 + space.len() / 64)?;
                if self.attribute_namespace(earlier)? == space {
                    return Err(malformed("an attribute occurs twice").within(attribute.local));
                }
            }
        }
        Ok(())
    }

    fn bind(&mut self, prefix: &'t str, space: Cow<'t, str>, outer_bindings: usize) -> Result<()> {
        if (prefix == "xml") != (space == NS_XML_URI) || prefix == "xmlns" || space == NS_XMLNS_URI
        {
            return Err(malformed("a reserved prefix or namespace is declared"));
        }
        if self.bindings[outer_bindings..]
            .iter()
            .any(|(known, _)| *known == prefix)
        {
            return Err(malformed("a prefix is declared twice").within(prefix));
        }
        self.bindings.push((prefix, space));
        Ok(())
    }

    fn close(&mut self) -> XmlEvent<'t> {
        if let Some(closed) = self.open.pop() {
            self.bindings.truncate(closed.outer_bindings);
        }
        XmlEvent::End
    }

    fn token(&mut self) -> Result<Token<'t>> {
        checked_token(
            self.tokens
                .next()
                .ok_or_else(|| malformed("it ends early"))?,
        )
    }
}

/// Adds a rule that the tokenizer does not check.
fn checked_token(token: Result<Token<'_>, xmlparser::Error>) -> Result<Token<'_>> {
    match token.map_err(malformed)? {
        Token::ProcessingInstruction {
            target,
            content: Some(content),
            ..
        } if content.start() == target.end() => Err(malformed(
            "no space follows the target of a processing instruction",
        )),
        token => Ok(token),
    }
}

/// Replaces references and normalises line ends. In an attribute, literal tabs and line ends become spaces.
fn unescape(text: &str, is_attribute: bool) -> Result<Cow<'_, str>> {
    let is_special =
        |byte| matches!(byte, b'&' | b'\r') || (is_attribute && matches!(byte, b'\n' | b'\t'));
    if !text.bytes().any(is_special) {
        return Ok(text.into());
    }
    let (mut out, mut rest) = (String::with_capacity(text.len()), text);
    loop {
        let (literal, references) = rest.split_at(rest.find('&').unwrap_or(rest.len()));
        out.extend(
            with_line_feeds(literal)
                .chars()
                .map(|character| match character {
                    '\n' | '\t' if is_attribute => ' ',
                    other => other,
                }),
        );
        if references.is_empty() {
            return Ok(out.into());
        }
        let mut stream = Stream::from(references);
        match stream.consume_reference() {
            Ok(Reference::Char(character))
                if !is_substitute(character, &references[..stream.pos()]) =>
            {
                out.push(character);
            }
            _ => {
                return Err(malformed(
                    "a reference is malformed or names an unknown entity",
                ));
            }
        }
        rest = &references[stream.pos()..];
    }
}

/// The tokenizer reads a reference to a number that is not a character, such as `&#xD800;`, as U+FFFD.
fn is_substitute(character: char, reference: &str) -> bool {
    let digits = reference.trim_start_matches(['&', '#', 'x', '0']);
    character == char::REPLACEMENT_CHARACTER
        && !digits.eq_ignore_ascii_case("fffd;")
        && digits != "65533;"
}

fn with_line_feeds(text: &str) -> Cow<'_, str> {
    if text.contains('\r') {
        text.replace("\r\n", "\n").replace('\r', "\n").into()
    } else {
        text.into()
    }
}

fn malformed(reason: impl Display) -> Error {
    Error::invalid(format_args!("it is not valid XML: {reason}"))
}
