//! Rewrites the text of a .proto file into what protox can parse, and keeps what was taken out.
//!
//! - Each option becomes the placeholder `_=INDEX`, so that an option without a declaration can stay as it was written.
//! - A file with an `edition` becomes proto2: fields get a label, reserved names get quotes, and the keywords `export`,
//!   `local` and `import option` are noted.
//!
//! Lines stay where they are, so errors have the lines of the original text. Malformed statements are left for protox to
//! report.

use std::collections::HashSet;

use protox::file::File;

use super::editions::ProtobufEdition;
use crate::lexer::{LexerToken, LexerTokenKind, push_blank, tokens, without_comments};
use crate::{Error, Result};

/// The name of the option that stands for an item of [`ProtobufSource::options`].
pub(super) const PLACEHOLDER: &str = "_";
/// protox acts on these options while it parses, so they stay in the text.
const PARSED_OPTIONS: [&str; 3] = ["default", "json_name", "message_set_wire_format"];

#[derive(Default)]
pub(super) struct ProtobufSource {
    pub(super) text: String,
    pub(super) edition: Option<ProtobufEdition>,
    /// Each is `name = value`, or the keyword `export` or `local` of the message or enum that has the placeholder.
    pub(super) options: Vec<String>,
    /// The files of `import option`.
    pub(super) option_imports: HashSet<String>,
}

struct Rewriter<'t> {
    original: &'t str,
    /// Without white space and comments.
    tokens: Vec<LexerToken<'t>>,
    /// How many bytes of `original` have been handled.
    copied: usize,
    source: ProtobufSource,
}

pub(super) fn rewrite(text: &str) -> Result<ProtobufSource> {
    let is_significant = |token: &LexerToken<'_>| {
        !matches!(token.kind, LexerTokenKind::Space | LexerTokenKind::Comment)
    };
    let mut rewriter = Rewriter {
        original: text,
        tokens: tokens(text).filter(is_significant).collect(),
        copied: 0,
        source: ProtobufSource::default(),
    };
    // The first keyword of each open block.
    let (mut blocks, mut at) = (Vec::new(), rewriter.edition()?);
    while at < rewriter.tokens.len() {
        at = rewriter.statement(at, &mut blocks)?;
    }
    rewriter.copy_to(text.len());
    Ok(rewriter.source)
}

impl<'t> Rewriter<'t> {
    /// Returns the index of the first token after the `edition` statement.
    fn edition(&mut self) -> Result<usize> {
        if [self.text(0), self.text(1), self.text(3)] != ["edition", "=", ";"] {
            return Ok(0);
        }
        self.source.edition = Some(ProtobufEdition::named(unquoted(self.text(2)))?);
        self.replace(0, 4, "");
        Ok(4)
    }

    /// Rewrites the tokens up to the next `;`, `{` or `}`, and returns the index after it.
    fn statement(&mut self, mut at: usize, blocks: &mut Vec<&'t str>) -> Result<usize> {
        let mut visibility = None;
        if self.source.edition.is_some() {
            let is_type =
                matches!(self.text(at + 1), "message" | "enum") && self.text(at + 3) == "{";
            if is_type && matches!(self.text(at), "export" | "local") {
                visibility = Some(self.text(at));
                self.replace(at, at + 1, "");
                at += 1;
            }
            self.edition_statement(at, blocks.last().copied())?;
        }
        let keyword = self.text(at);
        if keyword == "option" {
            at = self.option(at + 1, &[";"]);
        }
        loop {
            match self.text(at) {
                "[" => {
                    at = self.option(at + 1, &[",", "]"]);
                    while self.text(at) == "," {
                        at = self.option(at + 1, &[",", "]"]);
                    }
                    continue;
                }
                "{" => {
                    blocks.push(keyword);
                    if let Some(visibility) = visibility {
                        let placeholder = self.placeholder(visibility.to_owned());
                        self.replace(at, at + 1, &format!("{{option {placeholder};"));
                    }
                }
                "}" => drop(blocks.pop()),
                ";" | "" => {}
                _ => {
                    at += 1;
                    continue;
                }
            }
            return Ok(at + 1);
        }
    }

    fn edition_statement(&mut self, at: usize, block: Option<&str>) -> Result<()> {
        let has_labels = matches!(block, Some("message" | "extend"));
        let is_field = has_labels || block == Some("oneof");
        let forbidden = |what: &str, feature: &str| {
            let line = 1 + self.original[..self.tokens[at].start].matches('\n').count();
            Err(Error::invalid(format_args!(
                "line {line}: editions have no {what}; use features.{feature}"
            )))
        };
        match (self.text(at), self.text(at + 1)) {
            ("import", "option") if block.is_none() => {
                let name = unquoted(self.text(at + 2));
                self.source.option_imports.insert(name.to_owned());
                self.replace(at + 1, at + 2, "");
            }
            ("reserved", _) => {
                let mut name = at + 1;
                while self
                    .text(name)
                    .starts_with(|first: char| first == '_' || first.is_ascii_alphabetic())
                {
                    self.replace(name, name + 1, &format!("'{}'", self.text(name)));
                    if self.text(name + 1) != "," {
                        break;
                    }
                    name += 2;
                }
            }
            ("optional" | "required", _) if is_field => {
                return forbidden("labels optional and required", "field_presence");
            }
            ("group", _) | ("repeated", "group") if is_field => {
                return forbidden("groups", "message_encoding");
            }
            ("message" | "enum" | "oneof" | "option" | "extensions" | "extend" | "repeated", _)
            | (";" | "}", _)
            | ("map", "<") => {}
            (type_name, _) if has_labels => {
                self.replace(at, at + 1, &format!("optional {type_name}"));
            }
            _ => {}
        }
        Ok(())
    }

    /// Replaces the option that begins at `first`, and returns the index of the token that ends it. Returns `first` if
    /// the option is malformed.
    fn option(&mut self, first: usize, terminators: &[&str]) -> usize {
        let is_name =
            |at: &usize| self.is(*at, LexerTokenKind::Word) || matches!(self.text(*at), "(" | ")");
        let equals = (first..).find(|at| !is_name(at)).unwrap_or(first);
        let end = (equals > first && self.text(equals) == "=").then(|| self.value_end(equals + 1));
        let Some(end) = end
            .flatten()
            .filter(|end| terminators.contains(&self.text(*end)))
        else {
            return first;
        };
        let parts: Vec<_> = (first..equals).map(|at| self.text(at)).collect();
        if File::from_source("option", &format!("option {} = 0;", parts.join(" "))).is_err() {
            return first;
        }
        let name = parts.concat();
        let written = format!("{name} = {}", spaced(&self.tokens[equals + 1..end]));
        if !PARSED_OPTIONS.contains(&name.as_str()) {
            let placeholder = self.placeholder(written);
            self.replace(first, end, &placeholder);
        } else if name == "default" && self.text(end) != ";" && self.tokens[end - 1].is_number() {
            let placeholder = self.placeholder(written);
            self.copy_to(self.tokens[end].start);
            self.source.text.extend([",", &placeholder]);
        }
        end
    }

    /// The index after a scalar, adjacent strings, a message or a list.
    fn value_end(&self, at: usize) -> Option<usize> {
        let at = at + usize::from(matches!(self.text(at), "-" | "+"));
        match self.tokens.get(at)?.kind {
            LexerTokenKind::Word => return Some(at + 1),
            LexerTokenKind::String => {
                return (at..).find(|next| !self.is(*next, LexerTokenKind::String));
            }
            _ => {}
        }
        let mut open = Vec::new();
        for (index, token) in self.tokens.iter().enumerate().skip(at) {
            match token.text {
                "{" => open.push("}"),
                "[" => open.push("]"),
                "<" => open.push(">"),
                closing if open.last() == Some(&closing) => drop(open.pop()),
                ":" | "," | ";" | "/" if !open.is_empty() => {}
                _ if token.kind == LexerTokenKind::Symbol => return None,
                _ => {}
            }
            if open.is_empty() {
                return Some(index + 1);
            }
        }
        None
    }

    fn placeholder(&mut self, written: String) -> String {
        self.source.options.push(written);
        format!("{PLACEHOLDER}={}", self.source.options.len() - 1)
    }

    /// Replaces the tokens from `first` up to `end`. A shorter replacement is padded, and line breaks stay.
    fn replace(&mut self, first: usize, end: usize, with: &str) {
        let (start, end) = (self.tokens[first].start, self.tokens[end - 1].end());
        self.copy_to(start);
        let old = &self.original[start..end];
        let overwritten = with.len().min(old.find('\n').unwrap_or(old.len()));
        self.source.text.push_str(with);
        push_blank(
            &mut self.source.text,
            &old[old.floor_char_boundary(overwritten)..],
        );
        self.copied = end;
    }

    /// Comments are left out: they are not stored, and protox rejects `/*` within one.
    fn copy_to(&mut self, end: usize) {
        let part = without_comments(&self.original[self.copied..end]);
        self.source.text.push_str(&part);
        self.copied = end;
    }

    /// Empty after the last token.
    fn text(&self, at: usize) -> &'t str {
        self.tokens.get(at).map_or("", |token| token.text)
    }

    fn is(&self, at: usize, kind: LexerTokenKind) -> bool {
        self.tokens.get(at).is_some_and(|token| token.kind == kind)
    }
}

fn unquoted(literal: &str) -> &str {
    literal.trim_matches(['"', '\''])
}

/// Joins the tokens of a value, so that its layout makes no difference to the stored text.
fn spaced(value: &[LexerToken<'_>]) -> String {
    let (mut out, mut previous) = (String::new(), "[");
    for token in value {
        let is_attached = matches!(previous, "[" | "/" | "-" | "+")
            || matches!(token.text, "]" | "/" | ":" | "," | ";");
        // Two slashes in a row would begin a comment.
        if !is_attached || (previous, token.text) == ("/", "/") {
            out.push(' ');
        }
        out.push_str(token.text);
        previous = token.text;
    }
    out
}
