//! Schemas as people read them: on many lines, and beside an earlier version.

use std::iter::repeat_n;
use std::time::Duration;

use serde::Serialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use similar::ChangeTag;
use similar::algorithms::{Capture, Compact, Replace, myers};
use tokio::time::Instant;
use utoipa::ToSchema;

/// After this the differences that are left are shown as whole blocks.
const COMPARE_WITHIN: Duration = Duration::from_millis(500);
/// Indentation grows with the square of the depth.
const DEPTH_MAX: usize = 128;
/// Indentation can make a schema more than a hundred times as large.
const INDENTED_BYTES_MAX: usize = 4 << 20;
/// The most lines of one text in a diff. Each line takes far more memory than a short line's text does.
const LINES_MAX: usize = 100_000;

/// A line in the diff of two schema versions.
#[derive(Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct SchemaLine {
    /// Which of the two versions contain the line.
    pub change: LineChange,
    /// The text, without the line terminator.
    pub text: String,
}

/// How a line has changed from one version to the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum LineChange {
    /// Both have it.
    Same,
    /// Only the first one has it.
    Removed,
    /// Only the second one has it.
    Added,
}

/// A version as the registry shows it, as a text: its references, then its schema. Registries store JSON on one line.
#[must_use]
pub fn of_version(version: &Value) -> String {
    let references = version["references"].as_array().into_iter().flatten();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let references = references.map(|it| {
        let (name, subject, number) = (text(&it["name"]), text(&it["subject"]), &it["version"]);
        format!("refers to {name}: version {number} of {subject}\n")
    });
    references
        .chain([readable(&text(&version["schema"]))])
        .collect()
}

/// A schema with a line end at its end, and on many lines if it is JSON.
#[must_use]
pub fn readable(schema: &str) -> String {
    let json = serde_json::from_str::<IgnoredAny>(schema).ok();
    let indented = json.and_then(|_valid| indented(schema));
    format!("{}\n", indented.as_deref().unwrap_or(schema.trim_end()))
}

/// Indents valid JSON without parsing its numbers, which could lose digits. `None` if it is nested too deeply,
/// or if the result would be too large.
fn indented(json: &str) -> Option<String> {
    let mut text = String::with_capacity(json.len());
    let (mut depth, mut previous) = (0, ' ');
    let mut characters = json.chars();
    while let Some(character) = characters.find(|character| !character.is_ascii_whitespace()) {
        let (has_opened, closes) = (
            matches!(previous, '{' | '['),
            matches!(character, '}' | ']'),
        );
        depth = depth + usize::from(has_opened) - usize::from(closes);
        if depth > DEPTH_MAX || text.len() > INDENTED_BYTES_MAX {
            return None;
        }
        // An empty object or array stays on one line.
        if has_opened != closes || previous == ',' {
            text.push('\n');
            text.extend(repeat_n("  ", depth));
        }
        text.push(character);
        match character {
            ':' => text.push(' '),
            '"' => loop {
                let inner = characters.next()?;
                text.push(inner);
                match inner {
                    '\\' => text.push(characters.next()?),
                    '"' => break,
                    _ => {}
                }
            },
            _ => {}
        }
        previous = character;
    }
    Some(text)
}

/// Splits a text into at most [`LINES_MAX`] lines, the last of which holds all the rest.
fn split_lines(text: &str) -> Vec<&str> {
    let mut lines: Vec<&str> = text.split_inclusive('\n').take(LINES_MAX - 1).collect();
    let (_, rest) = text.split_at(lines.iter().map(|line| line.len()).sum());
    if !rest.is_empty() {
        lines.push(rest);
    }
    lines
}

/// All lines of two texts. The end of a text with very many lines is compared as one block.
#[must_use]
pub fn differences(old: &str, new: &str) -> Vec<SchemaLine> {
    let (old, new) = (split_lines(old), split_lines(new));
    // `capture_diff` would compile every algorithm of the crate.
    let mut diff = Compact::new(Replace::new(Capture::new()), &old, &new);
    let deadline = Some(Instant::now().into_std() + COMPARE_WITHIN);
    let Ok(()) = myers::diff_deadline(&mut diff, &old, 0..old.len(), &new, 0..new.len(), deadline);
    let operations = diff.into_inner().into_inner().into_ops();
    let changes = operations.iter().flat_map(|it| it.iter_changes(&old, &new));
    let lines = changes.map(|line| SchemaLine {
        change: match line.tag() {
            ChangeTag::Equal => LineChange::Same,
            ChangeTag::Delete => LineChange::Removed,
            ChangeTag::Insert => LineChange::Added,
        },
        text: line.value().trim_end_matches(['\r', '\n']).to_owned(),
    });
    lines.collect()
}

/// A message of a compatibility check, without the braces and quotes of Confluent's format.
#[must_use]
pub fn plain_reason(message: &str) -> String {
    let inner = message.strip_prefix('{');
    let Some(fields) = inner.and_then(|rest| rest.strip_suffix('}')) else {
        return message.to_owned();
    };
    match fields.split_once("description:'") {
        Some((_, text)) => text.strip_suffix('\'').unwrap_or(text).to_owned(),
        None => fields.replace('\'', ""),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn indented_json_keeps_every_digit() {
        let json = json!({ "a": [1, {}, [], { "b": " {\\\", :" }], "c": null });
        assert_eq!(readable(&json.to_string()), format!("{json:#}\n"));
        assert_eq!(
            readable("[19.90, 123456789012345678901234567890]"),
            "[\n  19.90,\n  123456789012345678901234567890\n]\n"
        );
    }

    #[test]
    fn indentation_and_the_number_of_lines_are_bounded() {
        let (open, close) = ("[".repeat(100), "]".repeat(100));
        let nested = format!("{open}{}0{close}", "0,".repeat(30_000));
        assert_eq!(readable(&nested).len(), nested.len() + 1);
        let lines = differences("", &format!("{}a\nb\n", "\n".repeat(LINES_MAX - 1)));
        assert_eq!(lines.len(), LINES_MAX);
        assert_eq!(lines[LINES_MAX - 1].text, "a\nb");
    }

    #[test]
    fn schemas_on_one_line_differ_by_their_parts_and_by_their_references() {
        let version = |symbols: &str, number: i32| {
            let references = json!([{ "name": "a", "subject": "b", "version": number }]);
            of_version(
                &json!({ "schema": format!(r#"{{"symbols":[{symbols}]}}"#), "references": references }),
            )
        };
        let lines = differences(&version(r#""B""#, 1), &version(r#""A","B""#, 2));
        let changed = lines.iter().filter(|it| it.change != LineChange::Same);
        let changed: Vec<_> = changed.map(|it| (it.change, it.text.trim())).collect();
        let expected = [
            (LineChange::Removed, "refers to a: version 1 of b"),
            (LineChange::Added, "refers to a: version 2 of b"),
            (LineChange::Added, r#""A","#),
        ];
        assert_eq!(changed, expected);
    }
}
