//! Regular expressions of schemas, for an engine that never backtracks.

use std::collections::HashMap;
use std::sync::Arc;

use regex_automata::meta::{Config, Regex};

use crate::{Budget, Error, Result};

/// Of one compiled pattern, and of all patterns of a schema.
const PATTERN_BYTES_MAX: usize = 2 << 20;
const SCHEMA_BYTES_MAX: usize = 16 << 20;
/// Of its text. A class of two characters may take 6 KiB before the limit above is looked at.
const TEXT_BYTES_MAX: usize = 4000;
/// What the engine may remember for a pattern on each thread that uses it.
const CACHE_BYTES: usize = 32 << 10;

#[derive(Debug)]
pub(crate) struct Pattern {
    /// As the schema has it.
    pub(crate) text: String,
    /// `None` if it needs backtracking, as look-ahead and back references do, or is too large.
    regex: Option<Regex>,
    /// Steps for two bytes of text.
    weight: usize,
}

impl Pattern {
    /// `None` for a pattern that cannot be checked.
    pub(crate) fn matches(&self, text: &str, budget: &mut Budget) -> Result<Option<bool>> {
        let Some(regex) = &self.regex else {
            return Ok(None);
        };
        budget.spend(self.weight.saturating_mul(text.len() / 2 + 1))?;
        Ok(Some(regex.is_match(text)))
    }
}

/// Whose syntax a pattern has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dialect {
    /// JavaScript's, which JSON Schema uses.
    Ecma,
    /// XML Schema's: it matches the whole text, and `^` and `$` are ordinary characters.
    Xml,
}

/// Compiles the patterns of one schema.
#[derive(Debug, Default)]
pub(crate) struct Patterns {
    known: HashMap<String, Arc<Pattern>>,
    pub(crate) size_bytes: usize,
}

impl Patterns {
    pub(crate) fn compile(&mut self, text: &str, dialect: Dialect) -> Result<Arc<Pattern>> {
        if let Some(known) = self.known.get(text) {
            return Ok(Arc::clone(known));
        }
        let config = Config::new()
            .nfa_size_limit(Some(PATTERN_BYTES_MAX))
            .hybrid_cache_capacity(CACHE_BYTES)
            .onepass(false);
        let build = || {
            Regex::builder()
                .configure(config)
                .build(&translate(text, dialect))
                .map_err(|it| it.size_limit())
        };
        let built = (text.len() <= TEXT_BYTES_MAX)
            .then(build)
            .unwrap_or(Err(None));
        // An attempt that has reached the limit counts, too: it has taken its time.
        let size_bytes = built
            .as_ref()
            .map_or_else(|limit| limit.unwrap_or(0) / 4, Regex::memory_usage);
        self.size_bytes += CACHE_BYTES + size_bytes;
        if self.size_bytes > SCHEMA_BYTES_MAX {
            let megabytes = SCHEMA_BYTES_MAX >> 20;
            return Err(Error::invalid(format_args!(
                "its patterns take more than {megabytes} MiB"
            )));
        }
        // At worst each byte visits every place of the pattern, with its repetitions written out.
        let counts = text.split(['{', ',', '}']).filter_map(|it| it.parse().ok());
        let places = text
            .len()
            .saturating_mul(counts.max().unwrap_or(1))
            .min(size_bytes / 64);
        let pattern = Arc::new(Pattern {
            text: text.to_owned(),
            regex: built.ok(),
            weight: 1 + places / 16,
        });
        self.known
            .insert(pattern.text.clone(), Arc::clone(&pattern));
        Ok(pattern)
    }
}

/// The same pattern in the syntax of the crate `regex`.
fn translate(text: &str, dialect: Dialect) -> String {
    let (mut out, mut class_depth) = (String::new(), 0_usize);
    let mut characters = text.chars().peekable();
    while let Some(character) = characters.next() {
        match (character, dialect) {
            ('\\', _) => match characters.next() {
                Some(name) if let Some(class) = class(name, dialect) => out.push_str(class),
                // `\<` and `\>` would be the ends of a word.
                Some(literal @ ('<' | '>')) => out.push(literal),
                other => out.extend(['\\'].into_iter().chain(other)),
            },
            // Subtraction: `[a-z-[aeiou]]`.
            ('-', Dialect::Xml) if class_depth > 0 && characters.peek() == Some(&'[') => {
                out.push_str("--");
            }
            ('[', Dialect::Ecma) | ('&' | '~', _) if class_depth > 0 => {
                out.extend(['\\', character]);
            }
            ('^' | '$', Dialect::Xml) if class_depth == 0 => out.extend(['\\', character]),
            _ => {
                match character {
                    '[' => class_depth += 1,
                    ']' => class_depth = class_depth.saturating_sub(1),
                    _ => {}
                }
                out.push(character);
            }
        }
    }
    match dialect {
        Dialect::Ecma => out,
        Dialect::Xml => format!("^(?:{out})$"),
    }
}

fn class(name: char, dialect: Dialect) -> Option<&'static str> {
    Some(match (dialect, name) {
        (Dialect::Ecma, 'd') => "[0-9]",
        (Dialect::Ecma, 'D') => "[^0-9]",
        (Dialect::Ecma, 'w') => "[0-9A-Za-z_]",
        (Dialect::Ecma, 'W') => "[^0-9A-Za-z_]",
        (Dialect::Xml, 's') => r"[ \t\n\r]",
        (Dialect::Xml, 'S') => r"[^ \t\n\r]",
        (Dialect::Xml, 'w') => r"[^\p{P}\p{Z}\p{C}]",
        (Dialect::Xml, 'W') => r"[\p{P}\p{Z}\p{C}]",
        (Dialect::Xml, 'i') => r"[_:A-Za-z\x{C0}-\x{EFFFF}]",
        (Dialect::Xml, 'I') => r"[^_:A-Za-z\x{C0}-\x{EFFFF}]",
        (Dialect::Xml, 'c') => r"[\-._:0-9A-Za-z\x{B7}\x{C0}-\x{EFFFF}]",
        (Dialect::Xml, 'C') => r"[^\-._:0-9A-Za-z\x{B7}\x{C0}-\x{EFFFF}]",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_dialect_keeps_its_meaning() {
        use Dialect::{Ecma, Xml};
        for (dialect, pattern, text, expected) in [
            (Ecma, "b", "abc", Some(true)),
            (Xml, "b", "abc", Some(false)),
            (Ecma, r"^\w+$", "año", Some(false)),
            (Xml, r"\w+", "año", Some(true)),
            (Xml, r"$\d", "$5", Some(true)),
            (Xml, "[a-z-[aeiou]]+", "xyz", Some(true)),
            (Xml, "[a-z-[aeiou]]+", "xa", Some(false)),
            (Ecma, r"^[[\d]+$", "[1", Some(true)),
            (Ecma, "^(?=a)", "b", None),
        ] {
            let compiled = Patterns::default().compile(pattern, dialect).unwrap();
            let matched = compiled.matches(text, &mut Budget::new(1000)).unwrap();
            assert_eq!(matched, expected, "{pattern} on {text}");
        }
    }

    #[test]
    fn a_short_pattern_cannot_take_much_memory() {
        let mut patterns = Patterns::default();
        let huge = patterns
            .compile("((a{100}){100}){100}", Dialect::Ecma)
            .unwrap();
        assert_eq!(huge.matches("b", &mut Budget::new(10)), Ok(None));
        assert!((0..1000).any(|it| patterns.compile(&it.to_string(), Dialect::Ecma).is_err()));
    }
}
