//! JSON as text. A `serde_json::Value` rounds numbers and forgets how they were written, but a registry must return them
//! unchanged.

use serde_json::value::RawValue;
use serde_json::{Number, Value};

pub use crate::lexer::without_comments;
use crate::lexer::{LexerToken, LexerTokenKind, tokens};
use crate::{Error, Result};

/// A JSON tree that keeps the spelling of its numbers: each number in `tree` is an index into `literals`.
pub(crate) struct LiteralTree<'t> {
    pub(crate) tree: Value,
    literals: Vec<&'t str>,
}

impl<'t> LiteralTree<'t> {
    pub(crate) fn parse(text: &'t str) -> Result<Self> {
        // Checked first, so that errors have the positions of the original text.
        serde_json::from_str::<&RawValue>(text).map_err(Error::not_json)?;
        let mut literals = Vec::new();
        let indexed = replace(text, LexerToken::is_number, |literal| {
            literals.push(literal);
            (literals.len() - 1).to_string()
        });
        let tree = serde_json::from_str(&indexed).map_err(Error::not_json)?;
        Ok(Self { tree, literals })
    }

    /// Writes a value that is made of parts of `tree`, without white space.
    pub(crate) fn write(&self, value: &Value) -> String {
        replace(&value.to_string(), LexerToken::is_number, |index| {
            let literal = index
                .parse()
                .ok()
                .and_then(|index: usize| self.literals.get(index));
            (*literal.unwrap_or(&index)).to_owned()
        })
    }
}

/// The number of array items and object members at all levels, counted without building a tree. An empty array or object
/// counts as having one.
#[must_use]
pub fn value_count(text: &str) -> usize {
    let begins_value = |token: &LexerToken<'_>| matches!(token.text, "," | "[" | "{");
    tokens(text).filter(begins_value).count()
}

/// Turns the numbers and booleans of valid JSON into strings.
#[must_use]
pub fn with_quoted_scalars(text: &str) -> String {
    let is_scalar =
        |token: &LexerToken<'_>| token.kind == LexerTokenKind::Word && token.text != "null";
    replace(text, is_scalar, |scalar| format!("\"{scalar}\""))
}

/// Whether the text has a number that is not a 64-bit integer.
#[must_use]
pub fn has_inexact_number(text: &str) -> bool {
    tokens(text).any(|token| is_inexact(&token))
}

/// Writes each number with a fraction or an exponent as the nearest double. Integers of any size stay.
pub(crate) fn rounded(text: &str) -> String {
    let is_float =
        |token: &LexerToken<'_>| token.is_number() && token.text.contains(['.', 'e', 'E']);
    replace(text, is_float, |literal| {
        write_double(literal.parse().ok(), literal)
    })
}

/// Writes numbers as Raudal 0.2.0 stored them in Avro and JSON schemas.
#[must_use]
pub fn rounded_as_by_0_2(text: &str) -> String {
    replace(text, is_inexact, |literal| {
        write_double(double_of_0_2(literal), literal)
    })
}

fn is_inexact(token: &LexerToken<'_>) -> bool {
    let is_integer = token.text.parse::<u64>().is_ok() || token.text.parse::<i64>().is_ok();
    token.is_number() && (!is_integer || token.text == "-0")
}

fn write_double(double: Option<f64>, literal: &str) -> String {
    let number = double.and_then(Number::from_f64);
    number.map_or_else(|| literal.to_owned(), |number| number.to_string())
}

/// The result of `serde_json` without its feature `float_roundtrip`: the digits that fit 64 bits, times a power of ten. It
/// rounds twice, and may therefore miss the nearest double.
fn double_of_0_2(literal: &str) -> Option<f64> {
    let (digits, exponent) = literal.split_once(['e', 'E']).unwrap_or((literal, "0"));
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let whole = whole.trim_start_matches('-');
    let mut significand = 0_u64;
    let mut take = |part: &str| {
        let append = |digit: char| {
            let digit = u64::from(digit.to_digit(10)?);
            significand = significand.checked_mul(10)?.checked_add(digit)?;
            Some(())
        };
        part.chars().map_while(append).count()
    };
    let dropped_count = i32::try_from(whole.len() - take(whole)).ok()?;
    let shift = dropped_count - i32::try_from(take(fraction)).ok()?;
    let mut exponent = exponent.parse::<i32>().ok()?.saturating_add(shift);
    let mut double = significand as f64;
    while exponent < -308 && double != 0.0 {
        (double, exponent) = (double / 1e308, exponent + 308);
    }
    let power: f64 = format!("1e{}", exponent.unsigned_abs()).parse().ok()?;
    let double = match exponent {
        _ if double == 0.0 => double,
        ..0 => double / power,
        _ => double * power,
    };
    Some(if literal.starts_with('-') {
        -double
    } else {
        double
    })
}

fn replace<'t>(
    text: &'t str,
    is_meant: impl Fn(&LexerToken<'t>) -> bool,
    mut with: impl FnMut(&'t str) -> String,
) -> String {
    let mut out = String::with_capacity(text.len());
    for token in tokens(text) {
        if is_meant(&token) {
            out.push_str(&with(token.text));
        } else {
            out.push_str(token.text);
        }
    }
    out
}
