//! Keeps names that clients chose from moving the cursor, posing as a row, or running as a spreadsheet's formula.

use std::borrow::Cow;

/// The text with control characters and bidirectional overrides as escapes, except for those in `kept`.
pub(crate) fn printable<'t>(text: &'t str, kept: &[char]) -> Cow<'t, str> {
    let is_unsafe = |c: char| {
        (c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}'))
            && !kept.contains(&c)
    };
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
