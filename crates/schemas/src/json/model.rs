//! A JSON schema as a list of rules that refer to each other by index.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::{Number, Value};

use crate::json_text::LiteralTree;
use crate::pattern::{PatternReport, SchemaPattern};

pub(super) type JsonRuleId = usize;

/// The first two rules of every schema: `true` and `false`.
pub(super) const ANYTHING: JsonRuleId = 0;
pub(super) const NOTHING: JsonRuleId = 1;

#[derive(Debug)]
pub(crate) struct JsonSchema {
    pub(super) rules: Vec<JsonSchemaRule>,
    pub(super) root: JsonRuleId,
    pub(super) text: Box<str>,
    pub(super) title: Option<String>,
    pub(crate) patterns: PatternReport,
}

#[derive(Debug)]
pub(super) enum JsonSchemaRule {
    Plain(Box<JsonSchemaKeywords>),
    /// `allOf`, `$ref`, and the several rules of one object. Without any it allows everything.
    All(Vec<JsonRuleId>),
    /// `anyOf`. Without any it allows nothing.
    Any(Vec<JsonRuleId>),
    /// `oneOf`.
    One(Vec<JsonRuleId>),
    Not(JsonRuleId),
    /// `if`, `then` and `else`.
    If([JsonRuleId; 3]),
    /// Rules for the properties and items that `inner` has no rule for.
    Unevaluated {
        inner: JsonRuleId,
        properties: Option<JsonRuleId>,
        items: Option<JsonRuleId>,
    },
}

/// JSON's types as bits. A number is an integer or a fraction.
pub(super) mod types {
    pub(in crate::json) const NULL: u8 = 1;
    pub(in crate::json) const BOOLEAN: u8 = 2;
    pub(in crate::json) const INTEGER: u8 = 4;
    pub(in crate::json) const FRACTION: u8 = 8;
    pub(in crate::json) const STRING: u8 = 16;
    pub(in crate::json) const ARRAY: u8 = 32;
    pub(in crate::json) const OBJECT: u8 = 64;
    pub(in crate::json) const NUMBER: u8 = INTEGER | FRACTION;
    pub(in crate::json) const ALL: u8 = 127;
    pub(in crate::json) const NAMES: [(&str, u8); 7] = [
        ("null", NULL),
        ("boolean", BOOLEAN),
        ("number", NUMBER),
        ("integer", INTEGER),
        ("string", STRING),
        ("array", ARRAY),
        ("object", OBJECT),
    ];

    /// As in "string or null".
    pub(in crate::json) fn words(mut bits: u8) -> String {
        let mut words = Vec::new();
        for (name, own) in NAMES {
            if bits & own == own || (own == NUMBER && bits & FRACTION != 0) {
                words.push(name);
                bits &= !own;
            }
        }
        words.join(" or ")
    }
}

/// The keywords that look at one value by themselves.
#[derive(Debug, Default)]
pub(super) struct JsonSchemaKeywords {
    /// The allowed types; `None` allows all.
    pub(super) types: Option<u8>,
    /// `enum` or `const`, by their [`identity`](super::identity::identity).
    pub(super) values: Option<BTreeMap<String, Value>>,
    pub(super) minimum: Vec<NumberBound>,
    pub(super) maximum: Vec<NumberBound>,
    pub(super) multiple_of: Option<Number>,
    pub(super) length: CountBounds,
    pub(super) pattern: Option<Arc<SchemaPattern>>,
    pub(super) prefix_items: Vec<JsonRuleId>,
    /// The rule for items after the prefix.
    pub(super) items: Option<JsonRuleId>,
    pub(super) item_count: CountBounds,
    pub(super) has_unique_items: bool,
    pub(super) contains: Option<(JsonRuleId, CountBounds)>,
    pub(super) properties: BTreeMap<String, JsonRuleId>,
    pub(super) pattern_properties: Vec<(Arc<SchemaPattern>, JsonRuleId)>,
    pub(super) additional_properties: Option<JsonRuleId>,
    pub(super) property_names: Option<JsonRuleId>,
    pub(super) property_count: CountBounds,
    pub(super) required: BTreeSet<String>,
    /// The properties that have a `default`.
    pub(super) defaults: BTreeSet<String>,
    /// What an object must satisfy if it has a property.
    pub(super) dependencies: BTreeMap<String, Vec<JsonRuleId>>,
}

/// A limit for numbers.
#[derive(Debug)]
pub(super) struct NumberBound {
    pub(super) limit: Number,
    pub(super) is_exclusive: bool,
}

/// Limits for a count, both inclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CountBounds {
    pub(super) min: usize,
    pub(super) max: usize,
}

impl Default for CountBounds {
    fn default() -> Self {
        let (min, max) = (0, usize::MAX);
        Self { min, max }
    }
}

impl CountBounds {
    pub(super) fn allow(self, count: usize) -> bool {
        (self.min..=self.max).contains(&count)
    }
}

impl JsonSchema {
    pub(crate) fn canonical(&self, is_normalised: bool) -> String {
        let Ok(mut json) = LiteralTree::parse(&self.text) else {
            return self.text.to_string();
        };
        if is_normalised {
            json.tree.sort_all_objects();
        }
        json.write(&json.tree)
    }

    pub(crate) fn title(&self) -> Option<&str> {
        self.title.as_deref()
    }

    pub(crate) fn size_bytes(&self) -> usize {
        self.patterns.size_bytes + self.rules.len() * size_of::<JsonSchemaKeywords>()
    }
}

/// Integers are compared exactly, since a double has only 53 bits.
pub(super) fn order(one: &Number, other: &Number) -> Ordering {
    match (exact_integer(one), exact_integer(other)) {
        (Some(one), Some(other)) => one.cmp(&other),
        _ => (one.as_f64().partial_cmp(&other.as_f64())).unwrap_or(Ordering::Equal),
    }
}

/// The value of an integer of about 64 bits, also if it is written like `1.0` or `1e19`.
#[expect(
    clippy::cast_possible_truncation,
    reason = "the double is whole and in range"
)]
fn exact_integer(number: &Number) -> Option<i128> {
    let is_whole = |double: &f64| double.fract() == 0.0 && double.abs() < 2e19;
    (number.as_i128()).or_else(|| {
        number
            .as_f64()
            .filter(is_whole)
            .map(|double| double as i128)
    })
}

pub(super) fn is_multiple(number: &Number, of: &Number) -> bool {
    if let (Some(exact), Some(of)) = (exact_integer(number), exact_integer(of)) {
        let is_divisible = |integer: i128| integer.checked_rem(of) == Some(0);
        // A large double is written by its shortest digits: 1.234567890123457e18 ends in 000, and its exact value in 024.
        let shortest = || number.as_f64()?.to_string().parse().ok();
        return is_divisible(exact) || (number.is_f64() && shortest().is_some_and(is_divisible));
    }
    let quotient = number.as_f64().unwrap_or(f64::NAN) / of.as_f64().unwrap_or(f64::NAN);
    // 19.99 is a multiple of 0.01, although neither is exactly a double.
    (quotient - quotient.round()).abs() <= quotient.abs() * 4.0 * f64::EPSILON
}
