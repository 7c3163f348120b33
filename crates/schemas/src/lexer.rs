//! Splits JSON or a .proto file into tokens, for edits that a parser would not preserve. It does not check the grammar.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LexerTokenKind {
    Space,
    /// `//`, `/* */`, or the `#` of Protobuf's text format.
    Comment,
    /// A string literal with its quotes.
    String,
    /// A keyword, a name with its dots, or a number with its signs.
    Word,
    /// Any other character, or a comment or string that is not terminated.
    Symbol,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct LexerToken<'t> {
    pub(crate) kind: LexerTokenKind,
    pub(crate) text: &'t str,
    /// The byte offset in the whole text.
    pub(crate) start: usize,
}

impl LexerToken<'_> {
    pub(crate) const fn end(&self) -> usize {
        self.start + self.text.len()
    }

    pub(crate) fn is_number(&self) -> bool {
        let unsigned = self.text.trim_start_matches(['-', '+', '.']);
        self.kind == LexerTokenKind::Word
            && unsigned.starts_with(|first: char| first.is_ascii_digit())
    }
}

/// The tokens of a text. Joined, they are the text again.
pub(crate) fn tokens(text: &str) -> impl Iterator<Item = LexerToken<'_>> {
    let mut start = 0;
    std::iter::from_fn(move || {
        let (kind, length) = first_token(&text[start..])?;
        let token = LexerToken {
            kind,
            text: &text[start..start + length],
            start,
        };
        start = token.end();
        Some(token)
    })
}

/// Appends white space with the lines and columns of `text`, so that later errors keep their positions.
pub(crate) fn push_blank(out: &mut String, text: &str) {
    let blank = |byte| if byte == b'\n' { '\n' } else { ' ' };
    out.extend(text.bytes().map(blank));
}

fn first_token(rest: &str) -> Option<(LexerTokenKind, usize)> {
    let run = |belongs: fn(char) -> bool| rest.len() - rest.trim_start_matches(belongs).len();
    let is_space = |next: char| next.is_ascii_whitespace();
    let is_word = |next: char| next.is_ascii_alphanumeric() || "_.+-".contains(next);
    Some(match rest.chars().next()? {
        _ if rest.starts_with("//") || rest.starts_with('#') => {
            (LexerTokenKind::Comment, run(|next| next != '\n'))
        }
        _ if rest.starts_with("/*") => match rest[2..].find("*/") {
            Some(length) => (LexerTokenKind::Comment, length + 4),
            None => (LexerTokenKind::Symbol, rest.len()),
        },
        '"' | '\'' => string(rest.as_bytes()),
        first if is_space(first) => (LexerTokenKind::Space, run(is_space)),
        first if is_word(first) => (LexerTokenKind::Word, run(is_word)),
        first => (LexerTokenKind::Symbol, first.len_utf8()),
    })
}

fn string(rest: &[u8]) -> (LexerTokenKind, usize) {
    let mut is_escaped = false;
    for (at, &byte) in rest.iter().enumerate().skip(1) {
        if byte == b'\n' {
            return (LexerTokenKind::Symbol, at);
        }
        if byte == rest[0] && !is_escaped {
            return (LexerTokenKind::String, at + 1);
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    (LexerTokenKind::Symbol, rest.len())
}

/// Replaces `//` and `/* */` comments with white space.
#[must_use]
pub fn without_comments(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for token in tokens(text) {
        if token.kind == LexerTokenKind::Comment && token.text.starts_with('/') {
            push_blank(&mut out, token.text);
        } else {
            out.push_str(token.text);
        }
    }
    out
}
