//! Schemas as people read them: on many lines, and beside an earlier version.

use std::iter::repeat_n;
use std::time::Duration;

use serde::Serialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use similar::{ChangeTag, TextDiff};
use utoipa::ToSchema;

/// After this the differences that are left are shown as whole blocks.
const COMPARE_WITHIN: Duration = Duration::from_millis(500);
/// Indentation grows with the square of the depth.
const DEPTH_MAX: usize = 128;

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

/// Indents valid JSON without parsing its numbers, which could lose digits. `None` if it is nested too deeply.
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
        if depth > DEPTH_MAX {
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

/// All lines of two texts.
#[must_use]
pub fn differences(old: &str, new: &str) -> Vec<SchemaLine> {
    let diff = TextDiff::configure()
        .timeout(COMPARE_WITHIN)
        .diff_lines(old, new);
    let lines = diff.iter_all_changes().map(|line| SchemaLine {
        change: match line.tag() {
            ChangeTag::Equal => LineChange::Same,
            ChangeTag::Delete => LineChange::Removed,
            ChangeTag::Insert => LineChange::Added,
        },
        text: line.value().trim_end_matches(['\r', '\n']).to_owned(),
    });
    lines.collect()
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
