//! The regular expressions of a schema.
//!
//! No pattern makes parsing fail, because a schema that is already stored has to load. The registry decides from the
//! [`PatternReport`] whether it accepts a new one.

use std::collections::HashMap;
use std::sync::Arc;

pub(crate) use patterns::PatternSyntax as Dialect;
use patterns::{CompiledPattern, PatternBudget};

use crate::budget::shown;
use crate::{Result, WorkBudget};

/// For compiling one pattern, and all patterns of a schema.
const PATTERN_STEPS_MAX: usize = 1_000_000;
const SCHEMA_STEPS_MAX: usize = 5_000_000;
/// Of all compiled patterns of a schema.
const SCHEMA_BYTES_MAX: usize = 16 << 20;
/// Keeps the report small.
const UNCHECKED_MAX: usize = 100;

#[derive(Debug)]
pub(crate) struct SchemaPattern {
    /// The pattern as written in the schema.
    pub(crate) text: String,
    /// `None` if the [`PatternReport`] has a warning or an error about it.
    compiled: Option<CompiledPattern>,
}

impl SchemaPattern {
    /// `None` for a pattern that cannot be checked.
    pub(crate) fn matches(&self, text: &str, budget: &mut WorkBudget) -> Result<Option<bool>> {
        let Some(compiled) = &self.compiled else {
            return Ok(None);
        };
        let mut rest = PatternBudget::new(budget.left());
        let matched = compiled.is_match(text, &mut rest);
        let spent = budget.left() - rest.left();
        budget.spend(if matched.is_ok() { spent } else { usize::MAX })?;
        Ok(matched.ok())
    }
}

/// The outcome of compiling the patterns of a schema and of its references.
#[derive(Clone, Debug, Default)]
pub struct PatternReport {
    /// One sentence for each pattern that records are not checked against.
    pub warnings: Vec<String>,
    /// Why the schema must not be registered: a pattern is not a regular expression, or the patterns exceed a limit.
    pub error: Option<String>,
    /// The steps that compiling took.
    pub steps: usize,
    /// The approximate memory of the compiled patterns.
    pub size_bytes: usize,
}

/// Compiles the patterns of one schema.
#[derive(Debug, Default)]
pub(crate) struct PatternCompiler {
    known: HashMap<String, Arc<SchemaPattern>>,
    pub(crate) report: PatternReport,
}

impl PatternCompiler {
    pub(crate) fn compile(&mut self, text: &str, dialect: Dialect) -> Arc<SchemaPattern> {
        if let Some(known) = self.known.get(text) {
            return Arc::clone(known);
        }
        let pattern = Arc::new(SchemaPattern {
            text: text.to_owned(),
            compiled: self.report.compile(text, dialect),
        });
        self.known
            .insert(pattern.text.clone(), Arc::clone(&pattern));
        pattern
    }
}

impl PatternReport {
    fn compile(&mut self, text: &str, dialect: Dialect) -> Option<CompiledPattern> {
        if self.steps > SCHEMA_STEPS_MAX || self.size_bytes > SCHEMA_BYTES_MAX {
            let megabytes = SCHEMA_BYTES_MAX >> 20;
            self.error.get_or_insert_with(|| {
                format!("its patterns take more than {megabytes} MiB or too much work to compile")
            });
            self.warn(text, "the schema has too many patterns");
            return None;
        }
        let mut budget = PatternBudget::new(PATTERN_STEPS_MAX);
        let compiled = CompiledPattern::compile(text, dialect, &mut budget);
        self.steps += PATTERN_STEPS_MAX - budget.left();
        match &compiled {
            Ok(compiled) => self.size_bytes += compiled.size_bytes(),
            Err(reason) => {
                if matches!(reason, patterns::Error::Invalid(_)) {
                    self.error.get_or_insert_with(|| {
                        let text = shown(text);
                        format!("the pattern `{text}` is not a regular expression: {reason}")
                    });
                }
                self.warn(text, &reason.to_string());
            }
        }
        compiled.ok()
    }

    fn warn(&mut self, text: &str, reason: &str) {
        if self.warnings.len() < UNCHECKED_MAX {
            let text = shown(text);
            let warning = format!("records are not checked against the pattern `{text}`: {reason}");
            self.warnings.push(warning);
        } else {
            self.error.get_or_insert_with(|| {
                format!("more than {UNCHECKED_MAX} of its patterns cannot be checked")
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Dialect::{Ecma, Xml};
    use super::*;
    use crate::Error;

    fn report(texts: impl IntoIterator<Item = String>) -> PatternReport {
        let mut patterns = PatternCompiler::default();
        for text in texts {
            patterns.compile(&text, Ecma);
        }
        patterns.report
    }

    #[test]
    fn ordinary_patterns_are_checked() {
        for (dialect, text, matching, other) in [
            (Ecma, r"^[\p{L} ]{1,50}$", "José Peña", "123"),
            (Ecma, "^.{1,4000}$", "a", ""),
            (Ecma, "^{[a-z]+}$", "{a}", "a"),
            (Xml, r"\w{1,50}", "año", "!!!"),
            (Xml, r"\p{IsBasicLatin}{2}", "ab", "añ"),
        ] {
            let pattern = PatternCompiler::default().compile(text, dialect);
            let matches = |value| pattern.matches(value, &mut WorkBudget::new(1000));
            assert_eq!(matches(matching), Ok(Some(true)), "{text}");
            assert_eq!(matches(other), Ok(Some(false)), "{text}");
        }
    }

    #[test]
    fn a_pattern_is_charged_by_the_bytes_of_the_text() {
        let pattern = PatternCompiler::default().compile(r"^\S.{1,1000}$", Ecma);
        let (text, mut budget) = ("a".repeat(200), WorkBudget::new(50_000));
        assert!((0..1000).all(|_| pattern.matches(&text, &mut budget) == Ok(Some(true))));
        let long = "a".repeat(1 << 20);
        assert_eq!(pattern.matches(&long, &mut budget), Err(Error::TooCostly));
    }

    #[test]
    fn every_unchecked_pattern_is_reported() {
        let unchecked = report(["^(?=a)", "a", r"(a)\1", "((a{100}){100}){100}"].map(String::from));
        assert_eq!((unchecked.warnings.len(), unchecked.error), (3, None));
        assert!(report(["(".to_owned()]).error.is_some());
        assert!(
            report((0..101).map(|number| format!("(?={number})")))
                .error
                .is_some()
        );
    }

    #[test]
    fn the_patterns_of_a_schema_have_a_limit() {
        let many = report((0..1000).map(|number| number.to_string()));
        assert!(many.error.is_some() && many.size_bytes < SCHEMA_BYTES_MAX + (1 << 20));
    }
}
