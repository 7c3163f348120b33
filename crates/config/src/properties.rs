//! Values by key: a `server.properties` with its overrides.
//!
//! The file follows Java's rules, so that it means the same as in Kafka. `#` and `!` begin a comment. A key ends at
//! `=`, `:` or white space. A backslash at the end of a line joins it with the next one; elsewhere it escapes a
//! character (`\t`, `\u00e9`, or the next character itself). If a key occurs several times, the last value counts.

use std::collections::BTreeMap;
use std::fmt;

/// Values by key as the operator has set them, before they are checked.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Properties {
    values: BTreeMap<String, String>,
    /// The environment variables from which keys were set.
    variables: BTreeMap<String, String>,
    /// The placeholders of values that a config provider has found. Such values may be secrets.
    placeholders: BTreeMap<String, String>,
    /// Keys whose last line seems to continue but does not, with the number of that line.
    cut_short: BTreeMap<String, usize>,
    /// Keys that the file sets to different values, with the line of the last one.
    repeated: BTreeMap<String, usize>,
    /// Whether an environment variable has set `zookeeper.connect`, and was ignored.
    pub(crate) has_zookeeper_variable: bool,
}

/// Prints only names, because values may be secrets.
impl fmt::Debug for Properties {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.values.keys()).finish()
    }
}

impl Properties {
    /// A collection without values.
    #[must_use]
    pub const fn new() -> Self {
        Self {
            values: BTreeMap::new(),
            variables: BTreeMap::new(),
            placeholders: BTreeMap::new(),
            cut_short: BTreeMap::new(),
            repeated: BTreeMap::new(),
            has_zookeeper_variable: false,
        }
    }

    /// Parses a properties file.
    ///
    /// # Errors
    /// `\u` is not followed by four hexadecimal digits.
    pub fn parse(text: &str) -> Result<Self, ParsePropertiesError> {
        let mut properties = Self::new();
        let mut lines = lines(text).zip(1..);
        while let Some((line, number)) = lines.next() {
            // Files that were joined may have a byte order mark in the middle.
            let line = line.trim_start_matches('\u{feff}');
            let mut logical = line.trim_start_matches(is_space).to_owned();
            if logical.is_empty() || logical.starts_with(['#', '!']) {
                continue;
            }
            let mut last = number;
            while ends_in_continuation(&logical) {
                logical.pop();
                let Some((next, number)) = lines.next() else {
                    break;
                };
                logical.push_str(next.trim_start_matches(is_space));
                last = number;
            }
            let (key, value) = split(&logical);
            let unescape = |text| unescape(text).ok_or(ParsePropertiesError { line: number });
            let (key, value) = (unescape(key)?, unescape(value)?);
            let visible = logical.trim_end();
            let looks_joined = visible.len() < logical.len() && ends_in_continuation(visible);
            // Java writes a value of a single space in this way.
            let is_cut_short = looks_joined && !value.trim().is_empty();
            let is_repeated = properties.repeated.contains_key(&key)
                || properties.get(&key).is_some_and(|former| former != value);
            properties.set(key.clone(), value);
            if is_repeated {
                properties.repeated.insert(key.clone(), number);
            }
            if is_cut_short {
                properties.cut_short.insert(key, last);
            }
        }
        Ok(properties)
    }

    /// Sets a key from `key=value` on the command line. An empty value removes a `zookeeper.*` key, which is refused
    /// with any value in a file without a quorum.
    ///
    /// # Errors
    /// The text has no `=`, or no key before it. The error is the text.
    pub fn set_override<'t>(&mut self, text: &'t str) -> Result<(), &'t str> {
        match text.split_once('=') {
            Some((key, value)) if !key.trim().is_empty() => {
                let (key, value) = (key.trim(), value.trim());
                self.set(key, value);
                if key.starts_with("zookeeper.") && value.is_empty() {
                    self.values.remove(key);
                }
                Ok(())
            }
            _ => Err(text),
        }
    }

    /// The value of a key.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }

    /// Sets a key, and replaces its previous value.
    pub fn set(&mut self, name: impl Into<String>, value: impl Into<String>) {
        let name = name.into();
        self.variables.remove(&name);
        self.placeholders.remove(&name);
        self.cut_short.remove(&name);
        self.repeated.remove(&name);
        self.values.insert(name, value.into());
    }

    /// Whether the key has a value that is not blank.
    pub(crate) fn is_set(&self, name: &str) -> bool {
        self.get(name).is_some_and(|text| !text.trim().is_empty())
    }

    /// Replaces a value with an equivalent one, and keeps its variable or placeholder.
    pub(crate) fn rewrite(&mut self, name: &str, value: String) {
        self.values.insert(name.to_owned(), value);
    }

    /// Removes a key.
    pub fn remove(&mut self, name: &str) {
        self.values.remove(name);
    }

    /// Sets a key from an environment variable.
    pub(crate) fn set_from_variable(&mut self, name: String, value: &str, variable: &str) {
        self.set(name.clone(), value);
        self.variables.insert(name, variable.to_owned());
    }

    /// The environment variable from which the key was set, if it was.
    pub(crate) fn variable(&self, name: &str) -> Option<&str> {
        self.variables.get(name).map(String::as_str)
    }

    /// Keys whose last line has a space after its final backslash, so that the next line does not belong to the value.
    /// Returns them with the number of that line.
    pub(crate) fn cut_short(&self) -> impl Iterator<Item = (&str, usize)> {
        let lines = self.cut_short.iter();
        lines.map(|(name, line)| (name.as_str(), *line))
    }

    /// Keys that the file sets to different values, with the line of the last one, which counts.
    pub(crate) fn repeated(&self) -> impl Iterator<Item = (&str, usize)> {
        let lines = self.repeated.iter();
        lines.map(|(name, line)| (name.as_str(), *line))
    }

    /// Replaces a placeholder by the value that its provider has found.
    pub(crate) fn put_in(&mut self, name: &str, value: String) {
        if let Some(written) = self.values.insert(name.to_owned(), value) {
            self.placeholders.insert(name.to_owned(), written);
        }
    }

    /// Keys whose values come from providers, with their placeholders.
    pub(crate) fn found_elsewhere(&self) -> impl Iterator<Item = (&str, &str)> {
        let placeholders = self.placeholders.iter();
        placeholders.map(|(name, written)| (name.as_str(), written.as_str()))
    }

    /// All keys with their values, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.values
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()))
    }
}

/// The text is not a valid properties file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "line {line}: \\u is not followed by four hexadecimal digits (a lone backslash is written \\\\)"
)]
pub struct ParsePropertiesError {
    /// The line number, beginning with 1.
    pub line: usize,
}

/// The lines as Java separates them: by `
/// `, `\r` or both together.
fn lines(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.split('\n');
    lines.flat_map(|line| line.strip_suffix('\r').unwrap_or(line).split('\r'))
}

fn is_space(c: char) -> bool {
    matches!(c, ' ' | '\t' | '\u{c}')
}

/// Whether the line ends in an odd number of backslashes.
fn ends_in_continuation(line: &str) -> bool {
    line.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1
}

/// Splits a line into key and value, both still with escapes.
fn split(line: &str) -> (&str, &str) {
    let mut escaped = false;
    let end = line.find(|c: char| {
        let ends = !escaped && (is_space(c) || matches!(c, '=' | ':'));
        escaped = c == '\\' && !escaped;
        ends
    });
    let (key, rest) = line.split_at(end.unwrap_or(line.len()));
    let rest = rest.trim_start_matches(is_space);
    let value = rest.strip_prefix(['=', ':']).unwrap_or(rest);
    (key, value.trim_start_matches(is_space))
}

/// A value with its escapes applied, and its lines joined where they end in a backslash. `None` if an escape is incomplete.
pub(crate) fn unescape_value(text: &str) -> Option<String> {
    let mut joined = String::with_capacity(text.len());
    let mut is_continued = false;
    for line in text.split_inclusive('\n') {
        let line = if is_continued {
            line.trim_start_matches(is_space)
        } else {
            line
        };
        let content = line.trim_end_matches(['\r', '\n']);
        is_continued = content != line && ends_in_continuation(content);
        joined.push_str(if is_continued {
            &content[..content.len() - 1]
        } else {
            line
        });
    }
    unescape(&joined)
}

fn unescape(text: &str) -> Option<String> {
    let mut units: Vec<u16> = Vec::with_capacity(text.len());
    let mut chars = text.chars();
    let mut buffer = [0; 2];
    while let Some(c) = chars.next() {
        let plain = match c {
            '\\' => match chars.next()? {
                't' => '\t',
                'n' => '\n',
                'r' => '\r',
                'f' => '\u{c}',
                'u' => {
                    units.push(unicode_unit(&mut chars)?);
                    continue;
                }
                other => other,
            },
            other => other,
        };
        units.extend_from_slice(plain.encode_utf16(&mut buffer));
    }
    // Java strings may contain half of a surrogate pair, which Rust strings cannot.
    Some(String::from_utf16_lossy(&units))
}

fn unicode_unit(chars: &mut std::str::Chars<'_>) -> Option<u16> {
    let digits = chars.as_str().get(..4)?;
    chars.nth(3)?;
    let is_hex = digits.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_hex.then(|| u16::from_str_radix(digits, 16).ok())?
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Vec<(String, String)> {
        let properties = Properties::parse(text).expect("a properties file");
        let owned = |(key, value): (&str, &str)| (key.to_owned(), value.to_owned());
        properties.iter().map(owned).collect()
    }

    fn one(text: &str, key: &str, value: &str) {
        assert_eq!(
            parse(text),
            [(key.to_owned(), value.to_owned())],
            "{text:?}"
        );
    }

    #[test]
    fn keys_end_at_the_first_separator_that_is_not_escaped() {
        for text in [
            "a.b=c",
            "a.b = c",
            "a.b:c",
            "a.b c",
            "  a.b\t:  c",
            "a.b \t c",
        ] {
            one(text, "a.b", "c");
        }
        one("a.b", "a.b", "");
        one("a\\=b\\:c\\ d=e", "a=b:c d", "e");
        one("url=jdbc:x=y:z", "url", "jdbc:x=y:z");
        one("a==b", "a", "=b");
    }

    #[test]
    fn comments_and_blank_lines_are_ignored() {
        assert_eq!(parse("# a=b\n\n   ! c=d\n \t\n"), []);
        one("a=b # not a comment", "a", "b # not a comment");
    }

    #[test]
    fn a_backslash_at_the_end_joins_lines() {
        one("a=b,\\\n    c,\\\n  d", "a", "b,c,d");
        one("a=b\\\\\n", "a", "b\\");
        one("a=b\\", "a", "b");
        one("a=b\\\n# part of the value", "a", "b# part of the value");
    }

    #[test]
    fn escapes_become_characters() {
        one("a=x\\ty\\u00e9\\n\\q", "a", "x\tyé\nq");
        one("a=\\ud83d\\ude00", "a", "😀");
        one("a=C\\:\\\\data", "a", "C:\\data");
        for text in ["a=\\u12", "a=\\uxyzw", "b=1\na=\\u00é"] {
            assert!(Properties::parse(text).is_err(), "{text}");
        }
        assert_eq!(
            Properties::parse("\n\na=\\u"),
            Err(ParsePropertiesError { line: 3 })
        );
    }

    #[test]
    fn trailing_spaces_stay_and_the_last_value_counts() {
        one("a=b  ", "a", "b  ");
        one("a=1\r\na=2\r\n", "a", "2");
    }

    #[test]
    fn lines_end_as_any_system_ends_them() {
        let expected = parse("a=1,2\nb=3\n");
        for text in [
            "a=1,\\\r\n  2\r\nb=3\r\n",
            "a=1,\\\r  2\rb=3",
            "\u{feff}a=1,2\n\u{feff}b=3",
        ] {
            assert_eq!(parse(text), expected, "{text:?}");
        }
    }

    #[test]
    fn a_blank_after_a_backslash_is_warned_about() {
        let cut_short = |text| {
            let properties = Properties::parse(text).expect("a properties file");
            properties.cut_short().next().map(|(_, line)| line)
        };
        assert_eq!(cut_short("a=1,\\ \n  2"), Some(1));
        assert_eq!(cut_short("a=1,\\\n  2,\\\t\r\n  3"), Some(2));
        for text in ["a=b\\\\ ", "a=\\ ", "a=b ", "a=1,\\ \na=2"] {
            assert_eq!(cut_short(text), None, "{text}");
        }
        one("a=\\ ", "a", " ");
        one("a=b\\\\ ", "a", "b\\ ");
    }

    #[test]
    fn a_key_with_several_values_is_noticed() {
        let repeated = |text| {
            let mut properties = Properties::parse(text).expect("a properties file");
            properties.set("b", "from elsewhere");
            let repeated = properties.repeated();
            repeated
                .map(|(name, line)| format!("{name} {line}"))
                .collect::<Vec<_>>()
        };
        assert_eq!(repeated("a=1\nc=1\na=2\na=1\nb=1\nb=2"), ["a 4"]);
        assert_eq!(repeated("a=1\na=1\na.b=2"), [""; 0]);
    }

    #[test]
    fn overrides_need_a_key() {
        let mut properties = Properties::new();
        assert_eq!(properties.set_override("a=b=c"), Ok(()));
        assert_eq!(properties.get("a"), Some("b=c"));
        assert_eq!(properties.set_override("a"), Err("a"));
        assert_eq!(properties.set_override("=b"), Err("=b"));
    }
}
