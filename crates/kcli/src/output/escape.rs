//! Keeps records and names from controlling a terminal, posing as a row, or running as a spreadsheet's formula.

use std::borrow::Cow;
use std::io::IsTerminal as _;

/// The destination of output, which decides whether it is escaped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OutputDevice {
    /// Gets control characters as JSON's escapes, so that JSON and YAML keep their meaning, and invalid UTF-8 as `\xNN`.
    Terminal,
    /// A pipe or a file, which gets the exact bytes.
    Pipe,
}

impl OutputDevice {
    pub(crate) fn of_stdout() -> Self {
        if std::io::stdout().is_terminal() {
            Self::Terminal
        } else {
            Self::Pipe
        }
    }

    /// Escapes text whose line breaks and tabs are its layout.
    pub(crate) fn text(self, bytes: &[u8]) -> Cow<'_, [u8]> {
        self.escape(bytes, &['\n', '\t'])
    }

    /// Escapes a key, a value or a header, including the line breaks and tabs with which it could pose as another one.
    pub(crate) fn field(self, bytes: &[u8]) -> Cow<'_, [u8]> {
        self.escape(bytes, &[])
    }

    fn escape<'b>(self, bytes: &'b [u8], kept: &[char]) -> Cow<'b, [u8]> {
        if self == Self::Pipe {
            return bytes.into();
        }
        let mut shown = String::with_capacity(bytes.len());
        for chunk in bytes.utf8_chunks() {
            for c in chunk.valid().chars() {
                let is_direction_mark = matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}');
                if kept.contains(&c) || !(is_control(c) || is_direction_mark) {
                    shown.push(c);
                } else if matches!(c, '\n' | '\r' | '\t') {
                    shown.extend(c.escape_default());
                } else {
                    shown += &format!("\\u{:04x}", u32::from(c));
                }
            }
            shown += &chunk.invalid().escape_ascii().to_string();
        }
        shown.into_bytes().into()
    }
}

/// Whether this is a C0 or C1 control, DEL, or a bidirectional embedding, override or isolate.
fn is_control(c: char) -> bool {
    c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// The text with control characters and bidirectional overrides as escapes, except for those in `kept`.
pub(crate) fn printable<'t>(text: &'t str, kept: &[char]) -> Cow<'t, str> {
    let is_unsafe = |c: char| is_control(c) && !kept.contains(&c);
    if !text.contains(is_unsafe) {
        return text.into();
    }
    let mut shown = String::with_capacity(text.len());
    for c in text.chars() {
        if is_unsafe(c) {
            shown.extend(c.escape_default());
        } else {
            shown.push(c);
        }
    }
    shown.into()
}

/// The text of a CSV field, with `'` before a formula. Numbers, lists of numbers and `-` stay as they are.
pub(super) fn inert_field(text: &str) -> Cow<'_, str> {
    let is_numeric = text
        .trim_start_matches(['+', '-'])
        .split(',')
        .all(|item| item.is_empty() || item.parse::<f64>().is_ok());
    let text = printable(text, &['\n', '\t']);
    if text.trim_start().starts_with(['=', '+', '-', '@']) && !is_numeric {
        return format!("'{text}").into();
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_text() {
        assert_eq!(
            printable("a\n\u{1b}[2J \u{202e}ñ", &[]),
            r"a\n\u{1b}[2J \u{202e}ñ"
        );
        let fields = [
            "=1+1", "@x", "-1+1", " +cmd", "-", "-1", "-1,-1", "a=b", "a\nb\r",
        ]
        .map(inert_field);
        assert_eq!(
            fields,
            [
                "'=1+1", "'@x", "'-1+1", "' +cmd", "-", "-1", "-1,-1", "a=b", "a\nb\\r"
            ]
        );
    }
}
